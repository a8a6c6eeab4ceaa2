//! Gives a consumer group its first offset in a queue, and keeps members from starting at a later one. So the group
//! gets every message stored since it subscribed (INV-OFF-3), also in a topic that was deleted and created again
//! (INV-OFF-5).

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use super::{OffsetTable, Who};
use crate::broker::{Effect, QueueKey};
use crate::env::{Canary, Millis};
use crate::maps::CollectMap;

/// If a group begins to consume a queue at too late an offset, the messages that it skipped are reported for a day.
const PASSED_KEPT_MS: u64 = 86_400_000;

/// Marks that a member's offset query returned "not found", so that the member chooses its start offset itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Choice {
    /// The offset of the first message that the group must get.
    pub required_from: i64,
    pub remedy: Remedy,
}

/// The broker's reaction if a member chooses a start offset that skips messages which its group must get.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Remedy {
    /// Reset the group's offset. This is for groups that commit their offsets to the broker.
    Reset,
    /// Move the member to where an earlier member last pulled. This is for groups that have never committed. No offset
    /// is stored, because nobody might ever advance it.
    Move,
    /// Only count the skipped messages. The group may keep its offsets elsewhere, and may have read them.
    Count,
}

/// By group and topic: the number of messages that the group skipped by beginning at too late an offset, and the time
/// of the last skip. It has no more entries than the offset table.
pub(super) type Passed = BTreeMap<(Arc<str>, Arc<str>), (i64, Millis)>;

impl OffsetTable {
    /// Sets the group's first offset in a queue, unless it already has one.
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

    /// Resets a group to 0 in a queue of a re-created topic. Members may still hold offsets from the deleted queue,
    /// which can lie within the new one. The reset moves each member, and refuses its commits until it has moved.
    pub(crate) fn begin_anew(&mut self, group: &str, queue: &QueueKey, out: &mut Vec<Effect>) {
        let has_offset = self.committed_offset(group, &queue.topic, queue.queue_id).is_some();
        if !has_offset && !self.canaries.has(Canary::StaleOffsetCounts) {
            crate::sometimes!("a group that outlived its topic began anew");
            self.reset(group, (&queue.topic, queue.queue_id), 0, out);
        }
    }

    /// Handles the news that a group started earlier than this master knew, so that it must also get the offsets in
    /// `owed`. Resets the group if it has not consumed yet, and otherwise counts those messages as skipped.
    pub(crate) fn begin_earlier(&mut self, group: &str, queue: &QueueKey, owed: Range<i64>, now: Millis) {
        let key = (&*queue.topic, queue.queue_id);
        match self.get(group, key).filter(|position| position.committed() > Some(owed.start) && !owed.is_empty()) {
            Some(position) if position.is_untouched() => self.reset(group, key, owed.start, &mut Vec::new()),
            Some(_) => self.count_passed(group, &queue.topic, owed.end - owed.start, now),
            None => {}
        }
    }

    /// Records that `member`'s offset query returned "not found", so that its first pull or commit is checked. `joined`
    /// is the monotonic time at which it joined its group.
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
            // This member is already reading the queue: some applications query the offset before each pull.
            (_, Some((_, activity))) if activity.is_of(member, joined) => None,
            (Some(Choice { remedy: Remedy::Reset, .. }), _) | (_, None) => choice,
            (_, Some((required_from, _))) => Some(Choice { required_from, remedy: Remedy::Move }),
        };
        let Some(choice) = choice else { return };
        if let Some(position) = self.position(group, key, out) {
            position.choice = Some(Box::new(choice));
            self.has_left_choices = true;
        }
    }

    /// Call it before a pull or commit at `offset`. If the member's offset query returned "not found", its first pull
    /// or commit shows which start offset it has chosen. If that skips messages, applies the [`Remedy`]. Returns the
    /// offset to move the member to, if it must be moved.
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
        let Choice { required_from, remedy } =
            *position.choice.take().filter(|choice| offset > choice.required_from)?;
        crate::sometimes!(remedy != Remedy::Count, "a member that chose its first offset was moved back");
        match remedy {
            Remedy::Reset => self.reset(group, queue, required_from, &mut Vec::new()),
            Remedy::Move => return Some(required_from),
            Remedy::Count => self.count_passed(group, queue.0, offset - required_from, now),
        }
        None
    }

    fn count_passed(&mut self, group: &str, topic: &str, messages: i64, now: Millis) {
        let before = self.passed_over(group, now).get(topic).copied().unwrap_or(0);
        self.passed.insert((group.into(), topic.into()), (before.saturating_add(messages), now));
    }

    /// By topic: the number of messages that the group should have got, but skipped in the last day by beginning at too
    /// late an offset. Skips that a reset has undone are not counted.
    pub(crate) fn passed_over(&self, group: &str, now: Millis) -> BTreeMap<String, i64> {
        let of_group = self.passed.range((Arc::from(group), Arc::from(""))..).take_while(|((of, _), _)| **of == *group);
        let recent = of_group.filter(|(_, (_, last))| now.since(*last) < PASSED_KEPT_MS);
        recent.map(|((_, topic), (messages, _))| (topic.to_string(), *messages)).collect_map()
    }
}
