//! The offset table's part in accounting for messages: it passes pulls and commits through the [check](super::check),
//! keeps the record of misses, and marks reused offsets when a master takes over.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;
use std::sync::Arc;

use super::check::{Admission, Frontier, Lead, Reader, Surroundings, Visit};
use super::reuse::{self, Reuse};
use super::{OffsetTable, Position};
use crate::broker::{Effect, QueueKey};
use crate::env::{ConnectionId, Millis};
use crate::proto::body::misses::{LITE_QUEUE, Miss, MissCause, QueueMisses};
use crate::proto::message::system::is_system_group;

/// The most responses to the requests 29 and 30 that are remembered.
const TOLD_MAX: usize = 16_384;

/// What the table keeps for all marks of reused offsets together.
#[derive(Debug, Default)]
pub(super) struct Marks {
    /// When the newest mark ends at the latest. `None` if there is no mark.
    until: Option<Millis>,
    /// The offsets that this master has told connections since, as a queue's end or for a time.
    told: VecDeque<(ConnectionId, i64, QueueKey)>,
}

impl Marks {
    /// Forgets the offsets that were told of `deleted` topics, since a new topic of the same name uses them again.
    pub(super) fn forget_told(&mut self, deleted: &BTreeSet<&str>) {
        self.told.retain(|(_, _, queue)| !deleted.contains(&*queue.topic));
    }
}

/// A master begins to serve: at its start, or after its promotion.
pub(crate) struct TakeOver<'a> {
    /// Consumers may have read more of the log than this master has.
    pub may_reuse: bool,
    /// The log may lack the retries of messages that it has, so no client's offset counts above its group's (INV-SB-2).
    pub may_lack_retries: bool,
    /// Consumers may go on reading at a slave until their routes list this master.
    pub slaves_serve: bool,
    pub is_log_empty: bool,
    /// The offsets that a topic's queue has used, from its origin to its end.
    pub offsets_of: &'a dyn Fn(&str, i32) -> Range<i64>,
    /// Whether a group broadcasts in a topic.
    pub broadcasts: &'a dyn Fn(&str, &str) -> bool,
    pub now: Millis,
    pub wall: Millis,
}

impl OffsetTable {
    /// Judges a pull that is not [plain](Position::is_plain). With `None` it is served.
    #[cold]
    pub(super) fn check_pull(
        &mut self,
        (group, queue): (&str, (&str, i32)),
        from: i64,
        visit: &Visit<'_>,
        out: &mut Vec<Effect>,
    ) -> Option<Lead> {
        let around = self.surroundings(group, queue, from, visit);
        self.change(group, queue, out, |position| position.check_pull(from, visit, around))?
    }

    /// Judges a commit at a master. Call it before [`OffsetTable::commit`].
    pub(crate) fn admit(
        &mut self,
        group: &str,
        queue: (&str, i32),
        offset: i64,
        visit: &Visit<'_>,
        out: &mut Vec<Effect>,
    ) -> Admission {
        // A reset has its own guard against older commits.
        if self.get(group, queue).is_none_or(|position| position.pending_reset().is_some()) {
            return Admission::Admitted;
        }
        let around = self.surroundings(group, queue, offset, visit);
        let admission = self.change(group, queue, out, |position| position.check_commit(offset, visit, around));
        admission.unwrap_or(Admission::Admitted)
    }

    fn surroundings(
        &self,
        group: &str,
        (topic, queue_id): (&str, i32),
        offset: i64,
        visit: &Visit<'_>,
    ) -> Surroundings {
        let mut around = Surroundings { is_told: false, has_pulled: false, has_committed: false };
        let Some(queues) = self.groups.get(group).and_then(|topics| topics.get(topic)) else { return around };
        let Some(position) = queues.get(&queue_id) else { return around };
        if position.provisional().is_some_and(|provisional| !provisional.is_pulled) {
            around.has_committed = queues.values().any(Position::is_firm);
            around.has_pulled = self.latest_start(visit.wall).is_some()
                || around.has_committed
                || queues.values().any(|it| it.provisional().is_some_and(|it| it.is_pulled));
        }
        let reuse = position.account.as_ref().and_then(|account| account.reuse.as_ref());
        let is_doubtful = |reuse: &Reuse| {
            reuse.limit(visit).is_some_and(|limit| offset > limit) || reuse.awaits_heartbeat(visit, offset)
        };
        if reuse.is_some_and(is_doubtful) {
            around.is_told = self.marks.told.iter().rev().any(|(connection, told, queue)| {
                (*connection, *told, queue.queue_id) == (visit.connection, offset, queue_id) && *queue.topic == *topic
            });
        }
        around
    }

    /// Records that a pull was answered with the offsets `read`, including those that its filter passed over.
    #[inline]
    pub(crate) fn on_handed(
        &mut self,
        group: &str,
        queue: (&str, i32),
        read: Range<i64>,
        (reader, connection): (Reader, ConnectionId),
    ) {
        let Some(position) = self.get_mut(group, queue) else { return };
        position.on_handed(read, reader, connection);
        if position.take_changes().0 {
            self.updated();
        }
    }

    /// Lets the group's members go on at any offset up to `offset`, which they learn from somebody else than this
    /// master. With `i64::MAX`, their next pull sets the frontier.
    pub(crate) fn allow(&mut self, group: &str, queue: (&str, i32), offset: i64) {
        self.change(group, queue, &mut Vec::new(), |position| {
            position.frontier.allow(offset);
            position.account().reuse = None;
        });
    }

    /// Has the group's members that drop failures resume at its positions, as if they came over new connections.
    pub(crate) fn expect_drops(&mut self, group: &str) {
        let queues = self.groups.get_mut(group).into_iter().flat_map(BTreeMap::values_mut);
        for account in queues.flat_map(BTreeMap::values_mut).filter_map(|position| position.account.as_mut()) {
            account.resumed.clear();
        }
    }

    /// Records that this master has told a connection an offset of its log, as a queue's end or for a time.
    pub(crate) fn on_told(&mut self, connection: ConnectionId, (topic, queue_id): (&str, i32), offset: i64) {
        if self.marks.until.is_some() && offset > 0 {
            if self.marks.told.len() == TOLD_MAX {
                self.marks.told.pop_front();
            }
            self.marks.told.push_back((connection, offset, QueueKey::new(topic, queue_id)));
        }
    }

    /// Makes an entry for a queue that the group may have read without a saved position, so that
    /// [`OffsetTable::take_over`] covers it.
    pub(crate) fn expect_readers(&mut self, group: &str, queue: (&str, i32)) {
        if self.count < self.limit / 2 {
            self.position(group, queue, &mut Vec::new());
        }
    }

    /// Sets each frontier to its queue's end, and marks that end as reused if it may be. Returns whether the table has
    /// changed.
    pub(crate) fn take_over(&mut self, take_over: TakeOver<'_>) -> bool {
        let TakeOver { may_reuse, may_lack_retries, slaves_serve, is_log_empty, offsets_of, broadcasts, now, wall } =
            take_over;
        self.log_began = is_log_empty.then_some(wall);
        if may_reuse && !is_log_empty {
            // After an election that is known to have lost messages, stopped consumers are awaited too.
            let awaited_ms = if may_lack_retries { reuse::KEPT_MS } else { reuse::RETURN_MS };
            self.outlived = wall..wall.plus(awaited_ms as i64);
        }
        let mut has_marks = false;
        for (group, topics) in self.groups.iter_mut().filter(|(group, _)| is_accounted(group)) {
            for (topic, queues) in topics {
                let broadcasts = broadcasts(group, topic);
                for (queue_id, position) in queues.iter_mut().filter(|(id, _)| **id != LITE_QUEUE) {
                    let Range { start: origin, end } = offsets_of(topic, *queue_id);
                    position.raise_to_origin(origin);
                    position.frontier = if slaves_serve { Frontier::OPEN } else { Frontier::allowing(end) };
                    let committed = position.committed().filter(|_| may_lack_retries && !broadcasts);
                    let from = committed.map_or(end, |committed| committed.min(end));
                    let account = position.account();
                    account.misses.end(end..i64::MAX, |_| true);
                    account.provisional.iter_mut().for_each(|it| it.owed_from = it.owed_from.min(end));
                    match &mut account.reuse {
                        reuse if may_reuse => *reuse = Some(Reuse::mark(reuse.take(), from, broadcasts, now, wall)),
                        Some(reuse) => reuse.resume(now),
                        None => {}
                    }
                    has_marks |= account.reuse.is_some();
                    position.take_changes();
                }
            }
        }
        self.marks = Marks::default();
        if has_marks {
            self.on_marked(now);
        }
        has_marks
    }

    /// When this master began to serve, if its log was empty then.
    pub(crate) fn log_began(&self) -> Option<Millis> {
        self.log_began
    }

    /// The latest start of a group that begins at `wall`, if the group may have been lost with the end of the log. Its
    /// consumers are owed all that this master has stored, and no protocol tells them from new ones.
    pub(crate) fn latest_start(&self, wall: Millis) -> Option<Millis> {
        self.outlived.contains(&wall).then(|| self.outlived.start.plus(-1))
    }

    pub(super) fn on_marked(&mut self, now: Millis) {
        self.marks.until = Some(now.plus(reuse::KEPT_MS as i64));
        self.updated();
    }

    /// Call it every few seconds. Once the newest mark has ended, drops those of the groups that have not come back.
    pub(crate) fn on_scan(&mut self, now: Millis, wall: Millis) {
        let ended = self.may_have_missed.iter().filter(|group| self.misses_of(group).next().is_none());
        for group in Vec::from_iter(ended.cloned()) {
            self.may_have_missed.remove(&group);
        }
        if self.marks.until.is_none_or(|until| now < until) {
            return;
        }
        self.marks = Marks::default();
        for position in self.groups.values_mut().flat_map(BTreeMap::values_mut).flat_map(BTreeMap::values_mut) {
            position.account.iter_mut().for_each(|account| account.expire(now, wall));
            position.take_changes();
        }
        self.updated();
    }

    /// Records a miss, and returns how many of its messages were not recorded before.
    pub(crate) fn add_miss(&mut self, group: &str, queue: &QueueKey, miss: Miss, out: &mut Vec<Effect>) -> i64 {
        let key = (&*queue.topic, queue.queue_id);
        if miss.count <= 0 || self.position(group, key, out).is_none() {
            return 0;
        }
        self.change(group, key, out, |position| position.account().add(miss)).unwrap_or(0)
    }

    /// Records as missed what retention has deleted of a queue before the group has finished it. `min` is the queue's
    /// oldest offset. Returns how many messages that is.
    pub(crate) fn note_deleted(
        &mut self,
        (group, queue): (&str, &QueueKey),
        min: i64,
        wall: Millis,
        out: &mut Vec<Effect>,
    ) -> i64 {
        self.change(group, (&queue.topic, queue.queue_id), out, |position| position.note_deleted(min, wall))
            .unwrap_or(0)
    }

    /// Brings the misses in a queue up to date after its removal from its topic, or its return. `stranded` are the
    /// queue's offsets if the group cannot read it.
    pub(crate) fn note_stranded(
        &mut self,
        (group, queue): (&str, &QueueKey),
        stranded: Option<Range<i64>>,
        wall: Millis,
        out: &mut Vec<Effect>,
    ) {
        self.change(group, (&queue.topic, queue.queue_id), out, |position| {
            let unread = position.unfinished_from().zip(stranded).map(|(unread, all)| unread.max(all.start)..all.end);
            let account = position.account();
            let gone = 0..unread.as_ref().map_or(i64::MAX, |unread| unread.start);
            account.is_changed |= account.misses.end(gone, |miss| miss.cause == MissCause::RemovedQueue);
            if let Some(unread) = unread.filter(|unread| !unread.is_empty()) {
                account.add(Miss::new(unread, MissCause::RemovedQueue, wall));
            }
        });
    }

    /// Ends the part of a recorded miss that `ended` names. If the group has nothing to read before those offsets, its
    /// position moves past them, so that they are not recorded again.
    pub(crate) fn end_miss(&mut self, group: &str, queue: &QueueKey, ended: &Miss, out: &mut Vec<Effect>) {
        self.change(group, (&queue.topic, queue.queue_id), out, |position| {
            let is_same = |miss: &Miss| miss.cause == ended.cause && miss.lite == ended.lite;
            let account = position.account();
            let recorded_to = account.misses.all().iter().filter(|miss| is_same(miss)).map(|miss| miss.to).max();
            if !account.misses.end(ended.from..ended.to, is_same) {
                return;
            }
            account.is_changed = true;
            let remains_below = account.misses.all().iter().any(|miss| is_same(miss) && miss.from < ended.from);
            let to = ended.to.min(recorded_to.unwrap_or(0));
            let Some(offset) = position.committed().filter(|offset| *offset < to) else { return };
            let moves = match ended.cause {
                MissCause::Retention | MissCause::RemovedQueue => !remains_below,
                // The member may still be retrying that message.
                MissCause::RefusedSendBack => false,
                MissCause::NotFollowed | MissCause::LateStart | MissCause::Seek => {
                    offset >= ended.from && !position.is_resetting()
                }
            };
            if moves {
                position.set(to);
            }
        });
    }

    /// Whether the group has read this queue or has a position in it.
    pub(crate) fn has_entry(&self, group: &str, queue: &QueueKey) -> bool {
        self.get(group, (&queue.topic, queue.queue_id)).is_some()
    }

    /// A group's misses, by topic and queue.
    pub(crate) fn misses(&self, group: &str) -> impl Iterator<Item = QueueMisses> + use<'_> {
        self.misses_of(group).map(|(topic, queue, misses)| QueueMisses {
            topic: topic.to_string(),
            queue,
            misses: misses.to_vec(),
        })
    }

    /// The offsets whose send-back was refused. A merged range is left out, since most of its messages may not have failed.
    pub(crate) fn refused_send_backs(&self, group: &str) -> Vec<(QueueKey, Range<i64>)> {
        let is_exact = |miss: &&Miss| miss.cause == MissCause::RefusedSendBack && miss.count == miss.to - miss.from;
        let mut refused = Vec::new();
        for (topic, queue_id, misses) in self.misses_of(group) {
            let queue = QueueKey::new(Arc::clone(topic), queue_id);
            refused.extend(misses.iter().filter(is_exact).map(|miss| (queue.clone(), miss.from..miss.to)));
        }
        refused
    }

    fn misses_of(&self, group: &str) -> impl Iterator<Item = (&Arc<str>, i32, &[Miss])> + use<'_> {
        let topics = self.groups.get(group).filter(|_| self.may_have_missed.contains(group));
        topics.into_iter().flatten().flat_map(|(topic, queues)| {
            let accounts = queues.iter().filter_map(|(id, position)| Some((*id, position.account.as_deref()?)));
            accounts.map(move |(id, account)| (topic, id, account.misses.all())).filter(|(.., all)| !all.is_empty())
        })
    }

    /// The number of messages that are recorded as missed, by group, topic and cause.
    pub(crate) fn miss_counts(&self) -> BTreeMap<(Arc<str>, Arc<str>, MissCause), i64> {
        let mut counts = BTreeMap::<_, i64>::new();
        for group in &self.may_have_missed {
            for (topic, _, misses) in self.misses_of(group) {
                for miss in misses {
                    let count = counts.entry((Arc::clone(group), Arc::clone(topic), miss.cause)).or_default();
                    *count = count.saturating_add(miss.count);
                }
            }
        }
        counts
    }

    /// Applies `change` to an existing position, and sees to it that changes of its account are saved. A miss of which
    /// health warns is saved at once.
    fn change<T>(
        &mut self,
        group: &str,
        queue: (&str, i32),
        out: &mut Vec<Effect>,
        change: impl FnOnce(&mut Position) -> T,
    ) -> Option<T> {
        let position = self.get_mut(group, queue)?;
        let result = change(position);
        let has_misses = position.account.as_ref().is_some_and(|account| !account.misses.all().is_empty());
        let (is_changed, has_new_warning) = position.take_changes();
        if is_changed {
            self.updated();
        }
        if has_misses && !self.may_have_missed.contains(group) {
            self.may_have_missed.insert(group.into());
        }
        if has_new_warning && !out.contains(&Effect::PersistOffsets) {
            out.push(Effect::PersistOffsets);
        }
        Some(result)
    }
}

/// Whether the broker accounts for the messages of a group in the offset table. Tools share the system groups, and
/// Apache's broker keeps a broadcasting group's offsets under a name with an `@`.
pub(crate) fn is_accounted(group: &str) -> bool {
    !is_system_group(group) && !group.contains('@')
}

impl Position {
    /// Returns and clears the account's flags `is_changed` and `has_new_warning`, and drops an empty account.
    #[inline]
    fn take_changes(&mut self) -> (bool, bool) {
        let Some(account) = &mut self.account else { return (false, false) };
        let changes = (std::mem::take(&mut account.is_changed), std::mem::take(&mut account.has_new_warning));
        if account.is_empty() {
            self.account = None;
        }
        changes
    }
}
