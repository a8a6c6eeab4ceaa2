//! Gives a consumer group its first offset in a queue, and keeps members from beginning behind it (INV-OFF-3, INV-OFF-5).

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use super::{OffsetTable, Who};
use crate::broker::{Effect, QueueKey};
use crate::env::{Canary, Millis};

/// Messages that were passed over are reported for a day.
const PASSED_KEPT_MS: u64 = 86_400_000;

/// A member was told of no offset, and chooses one itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Choice {
    /// The first message that its group is owed.
    pub owed_from: i64,
    pub remedy: Remedy,
}

/// What happens if a member chooses a later offset than its group is owed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Remedy {
    /// The group commits, so it is reset.
    Reset,
    /// The group has never committed, but an earlier member's pulls show what it has read. The member is moved there. No offset
    /// is stored, since nobody might ever move it.
    Move,
    /// The group may keep its offsets elsewhere, and have read those messages. They are only counted.
    Count,
}

/// By group and topic: the messages that were passed over, and when the last were. It has no more entries than the table.
pub(super) type Passed = BTreeMap<(Arc<str>, Arc<str>), (i64, Millis)>;

impl OffsetTable {
    /// The group begins at `offset`, unless it has an offset in this queue.
    pub(crate) fn begin_at(&mut self, group: &str, queue: &QueueKey, offset: i64, out: &mut Vec<Effect>) {
        if !self.may_begin(group, queue) {
            return;
        }
        if let Some(position) = self.position(group, (&queue.topic, queue.queue_id), out) {
            position.begin_at(offset);
            self.updated();
        }
    }

    /// Whether [`OffsetTable::begin_at`] would have an effect. Half of the table is left for the offsets that clients commit.
    pub(crate) fn may_begin(&self, group: &str, queue: &QueueKey) -> bool {
        self.count < self.limit / 2 && self.committed_offset(group, &queue.topic, queue.queue_id).is_none()
    }

    /// The group begins at 0, and its members may hold offsets from a deleted queue of this name. Those can lie within the new
    /// queue. A reset moves each member, and refuses its commits until it has moved.
    pub(crate) fn begin_anew(&mut self, group: &str, queue: &QueueKey, out: &mut Vec<Effect>) {
        let has_offset = self.committed_offset(group, &queue.topic, queue.queue_id).is_some();
        if !has_offset && !self.canaries.has(Canary::StaleOffsetCounts) {
            crate::sometimes!("a group that outlived its topic began anew");
            self.reset(group, (&queue.topic, queue.queue_id), 0, out);
        }
    }

    /// The group began earlier than this master knew, so it is `owed` the messages before its first offset.
    pub(crate) fn begin_earlier(&mut self, group: &str, queue: &QueueKey, owed: Range<i64>, now: Millis) {
        let key = (&*queue.topic, queue.queue_id);
        match self.get(group, key).filter(|position| position.committed() > Some(owed.start) && !owed.is_empty()) {
            Some(position) if position.is_untouched() => self.reset(group, key, owed.start, &mut Vec::new()),
            Some(_) => self.count_passed(group, &queue.topic, owed.end - owed.start, now),
            None => {}
        }
    }

    /// `member` was told of no offset. It `joined` its group at that monotonic time.
    pub(crate) fn leave_choice(
        &mut self,
        group: &str,
        queue: &QueueKey,
        (member, joined): (&str, Millis),
        choice: Option<Choice>,
        out: &mut Vec<Effect>,
    ) {
        let key = (&*queue.topic, queue.queue_id);
        let read = self.get(group, key).and_then(|position| position.pulled().zip(position.activity()));
        let choice = match (choice, read) {
            // Some applications ask before each pull.
            (_, Some((_, activity))) if activity.is_of(member, joined) => None,
            (Some(Choice { remedy: Remedy::Reset, .. }), _) | (_, None) => choice,
            (_, Some((owed_from, _))) => Some(Choice { owed_from, remedy: Remedy::Move }),
        };
        let Some(choice) = choice else { return };
        if let Some(position) = self.position(group, key, out) {
            position.choice = Some(Box::new(choice));
            self.has_left_choices = true;
        }
    }

    /// Precedes a pull at `offset`, or its commit. A member's first one shows what it has chosen. `Some`: move the member there.
    #[inline]
    pub(super) fn check_choice(
        &mut self,
        group: &str,
        queue: (&str, i32),
        by: Who<'_>,
        offset: i64,
        now: Millis,
    ) -> Option<i64> {
        if !self.has_left_choices || by == Who::Other {
            return None;
        }
        let position = self.get_mut(group, queue).filter(|position| position.committed().is_none())?;
        let Choice { owed_from, remedy } = *position.choice.take().filter(|choice| offset > choice.owed_from)?;
        crate::sometimes!(remedy != Remedy::Count, "a member that chose its first offset was moved back");
        match remedy {
            Remedy::Reset => self.reset(group, queue, owed_from, &mut Vec::new()),
            Remedy::Move => return Some(owed_from),
            Remedy::Count => self.count_passed(group, queue.0, offset - owed_from, now),
        }
        None
    }

    fn count_passed(&mut self, group: &str, topic: &str, messages: i64, now: Millis) {
        let before = self.passed_over(group, now).get(topic).copied().unwrap_or(0);
        self.passed.insert((group.into(), topic.into()), (before.saturating_add(messages), now));
    }

    /// By topic: the messages that were stored after the group began, and that it has lately passed over without a reset.
    pub(crate) fn passed_over(&self, group: &str, now: Millis) -> BTreeMap<String, i64> {
        let of_group = self.passed.range((Arc::from(group), Arc::from(""))..).take_while(|((of, _), _)| **of == *group);
        let recent = of_group.filter(|(_, (_, last))| now.since(*last) < PASSED_KEPT_MS);
        recent.map(|((_, topic), (messages, _))| (topic.to_string(), *messages)).collect()
    }
}
