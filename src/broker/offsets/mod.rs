//! Consumer offsets: what each group has consumed of each queue, and what it pulled.
//!
//! One table, changed by one call at a time, so two first commits of a new group cannot replace each other.
//! Written to `consumerOffset.json` every few seconds when dirty; what a crash loses of it is consumed again. A commit
//! that [waits for its response](awaited) is saved at once.

mod accounts;
#[cfg(test)]
mod accounts_tests;
mod awaited;
mod check;
#[cfg(test)]
mod check_tests;
mod first;
mod follow;
mod hand_over;
mod misses;
mod pace;
mod position;
mod reset;
mod reuse;
mod snapshot;
#[cfg(test)]
mod tests;

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use crate::env::{Canaries, Canary, Millis};
use crate::proto::body::DataVersion;

use super::changes::Changes;
use super::role::Role;
use super::topics::TopicView;
use super::{BrokerError, Effect, QueueKey, Report};

use accounts::Marks;
pub(crate) use accounts::{TakeOver, is_accounted};
pub(crate) use check::{Admission, Lead, Reader, Visit};
pub(crate) use first::First;
use follow::Following;
pub use follow::Teller;
pub(crate) use hand_over::HandOver;
pub(crate) use pace::{Activity, PACE_WINDOW_MS, Pace};
use position::Position;
pub use position::{Commit, RESET_GUARD_MS, Who};
pub use reset::{ResetRequest, reset_target};
pub use snapshot::{Lowered, lower_to_ends};

/// The offsets of all groups. `now` is monotonic time.
#[derive(Debug)]
pub struct OffsetTable {
    /// The positions by group, topic and queue. Those of a broadcasting group are stored under its name plus
    /// `@broadcast`.
    groups: BTreeMap<Arc<str>, Topics>,
    count: usize,
    limit: usize,
    dirty: bool,
    updates: u64,
    canaries: Canaries,
    version_step: u64,
    version: DataVersion,
    changes: u64,
    /// The keys, `topic@group`, of the last commits that have waited for a response.
    awaited: Changes,
    /// The value of `changes` after the last reset, or the last commit that lowered an offset.
    last_rewind: u64,
    /// Whether any queue has switched from POP to pulling. Until then, pulls skip the lookup of a [`HandOver`].
    has_handed_over: bool,
    marks: Marks,
    log_began: Option<Millis>,
    /// From the take-over of a log that may lack its end, for as long as consumers of groups that it lacks may return.
    outlived: Range<Millis>,
    /// The groups with recorded misses, and some whose misses have ended.
    may_have_missed: BTreeSet<Arc<str>>,
    role: Role,
    following: Following,
}

type Topics = BTreeMap<Arc<str>, BTreeMap<i32, Position>>;

/// The store's state of a queue, as needed for QUERY_CONSUMER_OFFSET.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QueueFacts {
    /// The topic has a configuration.
    pub topic_exists: bool,
    /// The first offset that has not been deleted.
    pub min: i64,
    /// The next offset to be written.
    pub max: i64,
    /// The queue has had no message, or its very first one is recent, that is, presumably still in memory.
    pub is_young: bool,
}

/// The parts of a pull request that affect the offset table.
#[derive(Clone, Copy, Debug)]
pub struct PullStep<'a> {
    pub group: &'a str,
    pub topic: &'a Arc<str>,
    pub queue_id: i32,
    /// The offset at which the pull starts reading.
    pub from: i64,
    /// The offset to commit, if the pull carries one. `None` when a suspended long poll is executed again.
    pub commit: Option<i64>,
    /// The sender of the pull.
    pub by: Who<'a>,
    /// The client that holds the queue's lock.
    pub holder: Option<&'a str>,
}

/// What becomes of a pull.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Arrival {
    Served,
    Led(Lead),
    /// The group may not have begun in the queue. Nothing was recorded: begin the group, and pass the pull again.
    NotBegun,
}

impl Arrival {
    pub(crate) fn lead(self) -> Option<Lead> {
        match self {
            Arrival::Led(lead) => Some(lead),
            Arrival::Served | Arrival::NotBegun => None,
        }
    }
}

impl OffsetTable {
    /// An empty table of at most `limit` queues (`offsetsMax`). The data version steps once per `version_step` updates
    /// (`consumerOffsetUpdateVersionStep`).
    pub fn new(version_step: u64, limit: usize) -> OffsetTable {
        OffsetTable {
            groups: BTreeMap::new(),
            count: 0,
            limit,
            dirty: false,
            updates: 0,
            canaries: Canaries::default(),
            version_step: version_step.max(1),
            version: DataVersion::default(),
            changes: 0,
            awaited: Changes::default(),
            last_rewind: 0,
            has_handed_over: false,
            marks: Marks::default(),
            log_began: None,
            outlived: Millis(0)..Millis(0),
            may_have_missed: BTreeSet::new(),
            role: Role::master(),
            following: Following::default(),
        }
    }

    /// Enables planted bugs, with which the simulator tests its own checks.
    pub fn with_canaries(mut self, canaries: Canaries) -> OffsetTable {
        if canaries.has(Canary::ResetsForgotten) {
            let topics = self.groups.values_mut().flat_map(BTreeMap::values_mut);
            for position in topics.flat_map(BTreeMap::values_mut) {
                position.follow_reset(None);
            }
        }
        OffsetTable { canaries, ..self }
    }

    /// Sets the broker's role: master or slave.
    pub fn with_role(self, role: Role) -> OffsetTable {
        OffsetTable { role, ..self }
    }

    /// The number of offset changes so far.
    pub fn changes(&self) -> u64 {
        self.changes
    }

    /// Handles UPDATE_CONSUMER_OFFSET, after [`check_commit`] has accepted it. An offset of −1 reads back as "none".
    pub fn commit(
        &mut self,
        group: &str,
        queue: (&str, i32),
        offset: i64,
        (by, holder): (Who<'_>, Option<&str>),
        now: Millis,
        out: &mut Vec<Effect>,
    ) -> Commit {
        let by = if self.canaries.has(Canary::LateCommitCounts) { Who::Other } else { by };
        let holder = holder.filter(|_| !self.canaries.has(Canary::FencingOff));
        let keep = self.keeps_until(now);
        let Some(position) = self.position(group, queue, out) else { return Commit::NoRoom };
        let applied = apply_commit(position, offset, (by, holder), now, keep);
        self.committed((group, queue), applied, out, || late(group, queue, by, offset))
    }

    /// Records the start of a pull. `Some(offset)` means that the group was reset: respond with PULL_OFFSET_MOVED and
    /// that offset. Otherwise the pull's commit is applied, and the pulling member becomes the queue's owner.
    pub fn pull(&mut self, step: PullStep<'_>, now: Millis, out: &mut Vec<Effect>) -> Option<i64> {
        let (Lead::Moved(target) | Lead::Retry(target)) = self.on_pull(step, None, false, now, out).lead()?;
        Some(target)
    }

    /// [`OffsetTable::pull`], which also [checks](check) the pull if it is a `visit`. With `may_begin`, a consumer's
    /// first pull of a queue may yield [`Arrival::NotBegun`].
    #[inline]
    pub(crate) fn on_pull(
        &mut self,
        step: PullStep<'_>,
        visit: Option<&Visit<'_>>,
        may_begin: bool,
        now: Millis,
        out: &mut Vec<Effect>,
    ) -> Arrival {
        let PullStep { group, topic, queue_id, from, mut commit, by, holder } = step;
        let queue = (&**topic, queue_id);
        let holder = holder.filter(|_| !self.canaries.has(Canary::FencingOff));
        let keep = self.keeps_until(now);
        let Some(mut position) = self.position(group, queue, out) else { return Arrival::Served };
        if may_begin && visit.is_some_and(|visit| position.awaits_start(visit)) {
            return Arrival::NotBegun;
        }
        let pending = position.pending_reset();
        if let Some(target) = position.redirect(from, by, now) {
            crate::sometimes!("a group was reset while it pulled");
            return Arrival::Led(
                visit.map_or(Lead::Moved(target), |visit| position.lead_to_reset(from, target, visit)),
            );
        }
        let is_taken_up = pending != position.pending_reset();
        let visit = visit.filter(|visit| !position.is_plain(from, commit, visit));
        if is_taken_up || visit.is_some() {
            if is_taken_up {
                self.updated();
            }
            if let Some(visit) = visit {
                if let Some(lead) = self.check_pull((group, queue), from, visit, out) {
                    return Arrival::Led(lead);
                }
                commit = commit.filter(|offset| self.admit(group, queue, *offset, visit, out) == Admission::Admitted);
            }
            let Some(again) = self.get_mut(group, queue) else { return Arrival::Served };
            position = again;
        }
        position.on_pull(from, by, now);
        if let Some(offset) = commit {
            let applied = apply_commit(position, offset, (by, holder), now, keep);
            self.committed((group, queue), applied, out, || late(group, queue, by, offset));
        }
        Arrival::Served
    }

    /// QUERY_CONSUMER_OFFSET. `None` is QUERY_NOT_FOUND, on which clients apply their start policy.
    ///
    /// A group that has never committed in a queue begins with its first message while that is recent. Unlike in
    /// RocketMQ, it also does while the queue is empty: there, a message sent between this response and the client's
    /// next request was skipped. A retry queue always begins at its first message, because all of its messages
    /// await a retry.
    pub fn query(&self, group: &str, queue: (&str, i32), zero_if_none: bool, facts: QueueFacts) -> Option<i64> {
        let offset_of = if self.canaries.has(Canary::PullsForCommits) { Position::pulled } else { Position::committed };
        if let Some(offset) = self.get(group, queue).and_then(offset_of) {
            return Some(offset);
        }
        if !zero_if_none || !facts.topic_exists {
            return None;
        }
        if queue.0.starts_with("%RETRY%") {
            return Some(facts.min.max(0));
        }
        if self.canaries.has(Canary::NewGroupAtEnd) {
            return Some(facts.max);
        }
        facts.is_young.then_some(facts.min)
    }

    /// Resets a group's offset to `target`. Commits from before the reset are ignored until the group has moved there.
    pub fn reset(&mut self, group: &str, queue: (&str, i32), target: i64, out: &mut Vec<Effect>) {
        if let Some(position) = self.position(group, queue, out) {
            position.reset(target);
            self.rewound();
        }
    }

    /// Sets the offset of a queue that the group consumes by POP: all messages below `offset` are finished.
    pub(crate) fn follow_ledger(&mut self, group: &str, queue: &QueueKey, offset: i64, out: &mut Vec<Effect>) {
        let Some(position) = self.position(group, (&queue.topic, queue.queue_id), out) else { return };
        let before = (position.saved(), position.provisional());
        position.follow_ledger(offset);
        if before != (position.saved(), None) {
            self.updated();
        }
    }

    /// Whether all of the group's offsets in a topic are still the first ones that this broker assigned, with no commit
    /// since.
    pub(crate) fn is_untouched(&self, group: &str, topic: &str) -> bool {
        let queues = self.groups.get(group).and_then(|topics| topics.get(topic));
        queues.is_some_and(|queues| queues.values().all(Position::is_untouched))
    }

    /// Switches a queue from POP to pulling by `member`. `hand_over` lists the messages that are already acknowledged.
    pub(crate) fn hand_over(
        &mut self,
        (group, member): (&str, &Arc<str>),
        queue: &QueueKey,
        hand_over: HandOver,
        now: Millis,
        out: &mut Vec<Effect>,
    ) {
        if let Some(position) = self.position(group, (&queue.topic, queue.queue_id), out) {
            position.hand_over(member, hand_over, now);
            self.has_handed_over = true;
            self.updated();
        }
    }

    /// Takes the record of already acknowledged messages, when a queue switches from pulling back to POP.
    pub(crate) fn take_hand_over(&mut self, group: &str, queue: &QueueKey) -> Option<HandOver> {
        self.get_mut(group, (&queue.topic, queue.queue_id))?.take_hand_over()
    }

    /// The range of offsets that a pull at `from` may read, if POP consumers of the group have already acknowledged
    /// some.
    #[inline]
    pub(crate) fn required_from(&self, group: &str, queue: &QueueKey, from: i64) -> Option<Range<i64>> {
        self.has_handed_over.then(|| self.get(group, (&queue.topic, queue.queue_id))?.required_from(from))?
    }

    /// Whether a recent reset of this queue is still protected against older commits.
    pub fn is_resetting(&self, group: &str, queue: (&str, i32)) -> bool {
        self.get(group, queue).is_some_and(Position::is_resetting)
    }

    /// The target of a reset of this queue, while no pull has come since.
    pub(crate) fn untold_reset(&self, group: &str, queue: (&str, i32)) -> Option<i64> {
        self.get(group, queue).filter(|position| position.is_reset_untold())?.pending_reset()
    }

    /// The committed offset of a queue.
    pub fn committed_offset(&self, group: &str, topic: &str, queue_id: i32) -> Option<i64> {
        self.get(group, (topic, queue_id))?.committed()
    }

    pub(crate) fn activity(&self, group: &str, topic: &str, queue_id: i32) -> Option<&Activity> {
        self.get(group, (topic, queue_id))?.activity()
    }

    /// Where the group last began a pull.
    pub fn pulled_offset(&self, group: &str, topic: &str, queue_id: i32) -> Option<i64> {
        self.get(group, (topic, queue_id))?.pulled()
    }

    /// The queues of a topic in which a group committed, with their offsets.
    pub fn offsets<'a>(&'a self, group: &str, topic: &str) -> impl Iterator<Item = (i32, i64)> + use<'a> {
        let queues = self.groups.get(group).and_then(|topics| topics.get(topic));
        queues.into_iter().flatten().filter_map(|(queue_id, position)| Some((*queue_id, position.committed()?)))
    }

    /// The topics in which a group has committed an offset.
    pub fn topics_of<'a>(&'a self, group: &str) -> impl Iterator<Item = &'a Arc<str>> + use<'a> {
        let topics = self.groups.get(group).into_iter().flatten();
        topics.filter(|(_, queues)| has_commit(queues)).map(|(topic, _)| topic)
    }

    /// The groups that have committed an offset in a topic, those of broadcasting positions left out.
    pub fn groups_of<'a>(&'a self, topic: &'a str) -> impl Iterator<Item = &'a Arc<str>> {
        self.groups
            .iter()
            .filter(move |(group, topics)| !group.contains('@') && topics.get(topic).is_some_and(has_commit))
            .map(|g| g.0)
    }

    /// Handles CLONE_GROUP_OFFSET: `destination` gets the offsets of `source` in `topics`, or in all its topics if none
    /// is named. (RocketMQ copies nothing then.) As after a reset, running members of `destination` are moved there,
    /// and their older commits are ignored. Returns how many queues were copied.
    pub fn clone_group(&mut self, source: &str, destination: &str, topics: &[&str], out: &mut Vec<Effect>) -> usize {
        let Some(from) = self.groups.get(source) else { return 0 };
        let is_selected = |topic: &str| topics.is_empty() || topics.contains(&topic);
        let copied: Vec<(Arc<str>, i32, i64)> = from
            .iter()
            .filter(|(topic, _)| is_selected(topic))
            .flat_map(|(topic, queues)| queues.iter().map(move |(id, position)| (topic, *id, position)))
            .filter_map(|(topic, id, position)| Some((topic.clone(), id, position.committed()?)))
            .collect();
        for (topic, queue_id, offset) in &copied {
            if let Some(position) = self.position(destination, (topic, *queue_id), out) {
                position.reset(*offset);
            }
        }
        self.rewound();
        copied.len()
    }

    /// Removes all offsets of a deleted topic, so that a new topic of that name starts afresh.
    pub fn remove_topic(&mut self, topic: &str) {
        self.remove_topics(&BTreeSet::from([topic]));
    }

    /// Removes all offsets of several deleted topics, in one pass over the table.
    pub(crate) fn remove_topics(&mut self, deleted: &BTreeSet<&str>) {
        self.groups.retain(|_, topics| {
            topics.retain(|topic, _| !deleted.contains(&**topic));
            !topics.is_empty()
        });
        self.marks.forget_told(deleted);
        self.recount();
    }

    /// Removes one group's offsets in one topic.
    pub(crate) fn remove_topic_of(&mut self, group: &str, topic: &str) {
        if self.groups.get_mut(group).is_some_and(|topics| topics.remove(topic).is_some() && topics.is_empty()) {
            self.groups.remove(group);
        }
        self.recount();
    }

    /// Removes all offsets of a deleted group.
    pub fn remove_group(&mut self, group: &str) {
        self.remove_groups(&BTreeSet::from([group]));
    }

    /// Removes all offsets of several deleted groups.
    pub(crate) fn remove_groups(&mut self, deleted: &BTreeSet<&str>) {
        for group in deleted {
            self.groups.remove(*group);
            self.groups.remove(&*format!("{group}@broadcast"));
        }
        self.recount();
    }

    /// The groups that have positions, those of broadcasting left out.
    pub(crate) fn groups(&self) -> impl Iterator<Item = &Arc<str>> {
        self.groups.keys().filter(|group| !group.contains('@'))
    }

    /// Whether the table has changed since [`OffsetTable::take_dirty`].
    pub(crate) fn is_dirty(&self) -> bool {
        self.dirty
    }

    pub(crate) fn version(&self) -> DataVersion {
        self.version
    }

    /// Returns and clears the flag that the table has changed. If it was set, the caller must write the file.
    pub fn take_dirty(&mut self) -> bool {
        std::mem::take(&mut self.dirty)
    }

    /// Marks the table as unsaved again after a failed write.
    pub fn mark_dirty(&mut self) {
        self.dirty = true;
    }

    /// The number of pairs of group and queue in the table.
    pub fn len(&self) -> usize {
        self.count
    }

    #[cfg(feature = "internals")]
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    fn get(&self, group: &str, (topic, queue_id): (&str, i32)) -> Option<&Position> {
        self.groups.get(group)?.get(topic)?.get(&queue_id)
    }

    fn get_mut(&mut self, group: &str, (topic, queue_id): (&str, i32)) -> Option<&mut Position> {
        self.groups.get_mut(group)?.get_mut(topic)?.get_mut(&queue_id)
    }

    fn position(
        &mut self,
        group: &str,
        (topic, queue_id): (&str, i32),
        out: &mut Vec<Effect>,
    ) -> Option<&mut Position> {
        if self.get(group, (topic, queue_id)).is_none() {
            if self.count >= self.limit {
                crate::sometimes!("an offset was refused at offsetsMax");
                out.push(Effect::Report(Report::TableFull { setting: "offsetsMax", limit: self.limit }));
                return None;
            }
            let topics = self.groups.entry(group.into()).or_default();
            topics.entry(topic.into()).or_default().insert(queue_id, Position::default());
            self.count += 1;
        }
        self.get_mut(group, (topic, queue_id))
    }

    /// Handles a commit's result. The table becomes dirty only if the offset moved: clients commit every few seconds
    /// and with every pull, even without progress.
    fn committed(
        &mut self,
        (group, (topic, _)): (&str, (&str, i32)),
        Applied { commit, moved, was_provisional }: Applied,
        out: &mut Vec<Effect>,
        report: impl FnOnce() -> Option<LateCommit>,
    ) -> Commit {
        if was_provisional {
            if let Some(queues) = self.groups.get_mut(group).and_then(|topics| topics.get_mut(topic)) {
                first::end_following(queues);
            }
            self.updated();
        }
        crate::sometimes!(
            matches!(commit, Commit::Locked),
            "a commit was left out because another client has the lock"
        );
        crate::sometimes!(matches!(commit, Commit::Resetting), "a commit from before a reset was left out");
        match commit {
            Commit::Stored if moved.is_lt() => self.rewound(),
            Commit::Stored if moved.is_gt() => self.updated(),
            Commit::Stored | Commit::Resetting | Commit::Locked | Commit::NoRoom => {}
            Commit::Late { kept } => {
                crate::sometimes!("a late commit was left out");
                out.extend(report().map(|late| {
                    let LateCommit { group, queue, client, wanted } = late;
                    Effect::Report(Report::LateCommit { group, queue, client, wanted, kept })
                }));
            }
        }
        commit
    }

    fn updated(&mut self) {
        self.dirty = true;
        self.changes += 1;
        self.updates += 1;
    }

    fn rewound(&mut self) {
        self.updated();
        self.last_rewind = self.changes;
    }

    fn recount(&mut self) {
        self.may_have_missed.retain(|group| self.groups.contains_key(group));
        self.count = self.groups.values().flat_map(BTreeMap::values).map(BTreeMap::len).sum();
        self.updated();
    }
}

/// The outcome of a commit at one position.
struct Applied {
    commit: Commit,
    moved: Ordering,
    was_provisional: bool,
}

#[inline]
fn apply_commit(
    position: &mut Position,
    offset: i64,
    (by, holder): (Who<'_>, Option<&str>),
    now: Millis,
    keep: Option<Millis>,
) -> Applied {
    let before = position.saved();
    let commit = position.commit(offset, by, holder, now);
    position.keep(commit, keep);
    let was_provisional = commit == Commit::Stored && position.end_provisional();
    Applied { commit, moved: position.saved().cmp(&before), was_provisional }
}

/// Whether any of the queues has a committed offset. A pull without a commit creates a position too, which monitoring
/// must not show.
fn has_commit(queues: &BTreeMap<i32, Position>) -> bool {
    queues.values().any(|position| position.committed().is_some())
}

/// Validates a commit. The group and the topic must exist (a commit creates neither). The queue must belong to the
/// topic or hold messages, as a removed queue can. The offset must not exceed `max`, the queue's end, or the group
/// would skip the messages in between; a client has such an offset after a crash lost messages, until its next pull
/// corrects it. RocketMQ accepts any queue id and any offset.
pub fn check_commit(
    (group, group_known): (&str, bool),
    (topic, view): (&str, Option<&TopicView>),
    (queue_id, max): (i32, Option<i64>),
    offset: i64,
) -> Result<(), BrokerError> {
    if !group_known {
        return Err(BrokerError::CommitGroupNotExist { group: group.to_owned() });
    }
    let Some(view) = view else { return Err(BrokerError::CommitTopicNotExist { topic: topic.to_owned() }) };
    if !view.has_queue(queue_id) && max.is_none() {
        return Err(BrokerError::QueueId { topic: topic.to_owned(), queue_id, queues: view.queues() });
    }
    let max = max.unwrap_or(0);
    if !(-1..=max).contains(&offset) {
        return Err(BrokerError::CommitOffset { topic: topic.to_owned(), queue_id, offset, max });
    }
    Ok(())
}

struct LateCommit {
    group: Arc<str>,
    queue: QueueKey,
    client: Arc<str>,
    wanted: i64,
}

fn late(group: &str, (topic, queue_id): (&str, i32), by: Who<'_>, wanted: i64) -> Option<LateCommit> {
    let Who::Member(client) = by else { return None };
    Some(LateCommit { group: group.into(), queue: QueueKey::new(topic, queue_id), client: client.clone(), wanted })
}
