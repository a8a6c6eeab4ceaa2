//! Writes a consumer group's first position in a queue (INV-ACC-1).
//!
//! If the group's members choose their first offsets themselves, that position is *provisional*. An offset query still
//! lets the member choose. A first pull below the position lowers it, and [one above it](super::check) is led back.
//! Until the group commits in the topic, the position then follows its pulls, so that a consumer with offsets of its own
//! has no lag. A member that asks for its offset still goes on where those pulls began.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use super::check::{Frontier, Visit};
use super::reuse::Reuse;
use super::{OffsetTable, Position};
use crate::broker::{Effect, QueueKey};
use crate::env::{Canary, Millis};
use crate::proto::body::accounts::Provisional;
use crate::proto::body::misses::{Miss, MissCause};
use crate::proto::message::names::group_of_retry_topic;

/// The most messages of a queue that a pull consumer fetches ahead of its application, by default.
const PREFETCHED_MAX: i64 = 10_000;

/// A group's first position in a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct First {
    pub offset: i64,
    /// If the position is provisional: the highest offset that a member may choose.
    pub choice: Option<i64>,
}

impl First {
    pub(crate) fn at(offset: i64) -> First {
        First { offset, choice: None }
    }

    pub(crate) fn provisional_if(is_provisional: bool, offset: i64) -> First {
        First { offset, choice: is_provisional.then_some(offset) }
    }
}

impl OffsetTable {
    /// Sets the group's first position in a queue, unless it already has one.
    pub(crate) fn begin_at(&mut self, group: &str, queue: &QueueKey, first: First, out: &mut Vec<Effect>) {
        if !self.may_begin(group, queue) {
            return;
        }
        if let Some(position) = self.position(group, (&queue.topic, queue.queue_id), out) {
            position.begin_at(first.offset);
            if let Some(owed_from) = first.choice {
                position.account().provisional = Some(Provisional { owed_from, is_pulled: false });
            }
            self.updated();
        }
    }

    /// Whether [`OffsetTable::begin_at`] would have an effect. Half of the table is left for the offsets that clients commit.
    pub(crate) fn may_begin(&self, group: &str, queue: &QueueKey) -> bool {
        self.count < self.limit / 2 && self.committed_offset(group, &queue.topic, queue.queue_id).is_none()
    }

    /// Marks the offsets of a queue as reused, `from` its origin on, because the group has read another queue of this name.
    /// Call it before the group gets its position there.
    pub(crate) fn begin_anew(
        &mut self,
        (group, queue): (&str, &QueueKey),
        from: i64,
        broadcasts: bool,
        now: Millis,
        wall: Millis,
    ) {
        if !self.may_begin(group, queue) || self.canaries.has(Canary::StaleOffsetCounts) {
            return;
        }
        let Some(position) = self.position(group, (&queue.topic, queue.queue_id), &mut Vec::new()) else { return };
        let reuse = &mut position.account().reuse;
        if reuse.is_none() {
            crate::sometimes!("a group that outlived its topic began anew");
            *reuse = Some(Reuse::mark(None, from, broadcasts, now, wall));
            self.on_marked(now);
        }
    }

    /// Begins a group in its retry topic if a member brings an `offset` there that no master of this log has handed out,
    /// as after the loss of a whole store. The group is owed all of its retries.
    pub(crate) fn begin_in_retries(&mut self, group: &str, queue: &QueueKey, offset: i64, visit: &Visit<'_>) {
        let is_foreign = offset > visit.min && visit.shares_offsets() && self.frontier(group, queue).is_none();
        if is_foreign && group_of_retry_topic(&queue.topic) == Some(group) {
            self.begin_anew((group, queue), 0, false, visit.now, visit.wall);
            self.begin_at(group, queue, First::at(visit.min), &mut Vec::new());
        }
    }

    /// Gives the groups that consume a topic their positions in its `added` queues, however late they first read them.
    /// Each queue's id comes with its first offset. `groups` names further consuming groups, which may have no position here yet.
    pub(crate) fn on_queues_added(
        &mut self,
        topic: &Arc<str>,
        added: &[(i32, i64)],
        mut groups: Vec<Arc<str>>,
        out: &mut Vec<Effect>,
    ) {
        if added.is_empty() {
            return;
        }
        groups.extend(self.groups_of(topic).cloned());
        for group in &groups {
            crate::sometimes!("a group was owed an added queue from its beginning");
            let is_provisional = self.is_all_provisional(group, topic);
            for &(id, origin) in added {
                let first = First::provisional_if(is_provisional, origin);
                self.begin_at(group, &QueueKey::new(Arc::clone(topic), id), first, out);
            }
        }
        if !groups.is_empty() && !out.contains(&Effect::PersistOffsets) {
            out.push(Effect::PersistOffsets);
        }
    }

    /// Handles the news that a group began earlier than this master knew, so that it is also owed the offsets in
    /// `owed`. `began_after` says that its first position here was their end. The group is then moved back if it is
    /// still there, and otherwise they are recorded as missed.
    pub(crate) fn begin_earlier(
        &mut self,
        (group, queue): (&str, &QueueKey),
        owed: Range<i64>,
        began_after: bool,
        wall: Millis,
        out: &mut Vec<Effect>,
    ) {
        let key = (&*queue.topic, queue.queue_id);
        let Some(position) = self.get_mut(group, key).filter(|_| !owed.is_empty()) else { return };
        let began_after = began_after && !position.is_rewound();
        match (position.provisional(), position.committed()) {
            (Some(Provisional { is_pulled: false, .. }), Some(offset)) => {
                position.set(offset.min(owed.start));
                position.account().provisional = Some(Provisional { owed_from: owed.start, is_pulled: false });
                self.updated();
            }
            (Some(Provisional { owed_from, .. }), _) if owed.start < owed_from && owed_from <= owed.end => {
                position.choose_again(owed.start);
                self.updated();
            }
            (None, Some(offset)) if offset == owed.end && (began_after || position.is_untouched()) => {
                self.reset(group, key, owed.start, out)
            }
            (None, Some(offset)) if offset > owed.end && began_after => {
                self.add_miss(group, queue, Miss::new(owed, MissCause::LateStart, wall), out);
            }
            _ => {}
        }
    }

    /// Whether the group's position in a queue is provisional, and a member could choose an earlier offset than it has
    /// to take. `min` is the queue's oldest offset.
    pub(crate) fn leaves_choice(&self, group: &str, queue: &QueueKey, min: i64) -> bool {
        let Some(position) = self.get(group, (&queue.topic, queue.queue_id)) else { return false };
        position.provisional().is_some_and(|it| position.committed().max(Some(it.owed_from)) > Some(min))
    }

    /// Where a member goes on that asks for its offset, if the group has pulled the queue but never committed in the topic.
    pub(crate) fn uncommitted_from(&self, group: &str, queue: &QueueKey) -> Option<i64> {
        let provisional = self.get(group, (&queue.topic, queue.queue_id))?.provisional()?;
        provisional.is_pulled.then_some(provisional.owed_from)
    }

    /// Records that an offset query was answered with "not found", so that the next pull shows a member's choice.
    pub(crate) fn await_choice(&mut self, group: &str, queue: &QueueKey) {
        let position = self.get_mut(group, (&queue.topic, queue.queue_id));
        if let Some(position) = position.filter(|position| position.provisional().is_some()) {
            position.account().is_choosing = true;
        }
    }

    /// The group's position in a queue, unless that is provisional.
    pub(crate) fn firm_offset(&self, group: &str, queue: &QueueKey) -> Option<i64> {
        self.get(group, (&queue.topic, queue.queue_id)).filter(|position| position.is_firm())?.committed()
    }

    /// The highest offset at which a member can pull a queue without a jump, if that is known.
    pub(crate) fn frontier(&self, group: &str, queue: &QueueKey) -> Option<i64> {
        self.get(group, (&queue.topic, queue.queue_id))?.frontier()
    }

    /// Whether the group has positions in the topic, and all of them are provisional.
    pub(crate) fn is_all_provisional(&self, group: &str, topic: &str) -> bool {
        let queues = self.groups.get(group).and_then(|topics| topics.get(topic));
        queues.is_some_and(|queues| super::has_commit(queues) && !queues.values().any(Position::is_firm))
    }
}

/// Call it after the commit that has made a provisional position firm. In the topic's other queues the group may have
/// pulled messages that it has not finished, so their positions go back to where its pulls began, by
/// [`PREFETCHED_MAX`] at most.
pub(super) fn end_following(queues: &mut BTreeMap<i32, Position>) {
    for position in queues.values_mut() {
        if let Some(Provisional { owed_from, is_pulled: true }) = position.provisional() {
            let pulled_at = position.committed().unwrap_or(owed_from);
            position.set(pulled_at.min(owed_from));
            // After a restart, only the position tells how much the group was handed.
            position.frontier.raise(pulled_at);
            position.end_provisional();
        }
    }
}

impl Position {
    #[inline]
    pub(super) fn provisional(&self) -> Option<Provisional> {
        self.account.as_deref()?.provisional
    }

    pub(super) fn is_firm(&self) -> bool {
        self.committed().is_some() && self.provisional().is_none()
    }

    /// Returns whether the position was provisional.
    #[inline]
    pub(super) fn end_provisional(&mut self) -> bool {
        let Some(account) = &mut self.account else { return false };
        account.is_choosing = false;
        account.provisional.take().is_some()
    }

    /// Raises a position that was copied from a deleted topic to the `origin` of the queue that continues it.
    pub(super) fn raise_to_origin(&mut self, origin: i64) {
        if self.committed().is_some_and(|offset| offset < origin) {
            self.follow_reset(None);
            self.set(origin);
        }
        if let Some(provisional) = self.account.as_mut().and_then(|account| account.provisional.as_mut()) {
            provisional.owed_from = provisional.owed_from.max(origin);
        }
    }

    /// Takes back a member's choice of its first offset, so that its next pull above `owed_from` is led back.
    fn choose_again(&mut self, owed_from: i64) {
        self.set(owed_from);
        self.frontier = Frontier::default();
        let account = self.account();
        account.provisional = Some(Provisional { owed_from, is_pulled: false });
        account.is_choosing = true;
    }

    /// Moves a provisional position to a pull at `from`. For a consumer that `will_commit`, it then stays there.
    pub(super) fn follow_pull(&mut self, from: i64, will_commit: bool) {
        let Some(before) = self.provisional() else { return };
        let owed_from = before.owed_from.clamp(from - PREFETCHED_MAX, from);
        let provisional = (!will_commit).then_some(Provisional { owed_from, is_pulled: true });
        let offset = if will_commit { owed_from } else { from };
        let is_moved = self.committed() != Some(offset);
        self.set(offset);
        let account = self.account();
        account.is_changed |= is_moved || provisional != Some(before);
        account.provisional = provisional;
        account.is_choosing = false;
    }
}
