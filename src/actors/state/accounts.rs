//! Keeps the consumer groups' accounts in step with what happens to their queues: a master takes over, a topic is
//! created, a queue is removed, or retention deletes messages.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::Tables;
use crate::broker::migration::migrate;
use crate::broker::offsets::{First, TakeOver, is_accounted};
use crate::broker::topics::TopicView;
use crate::broker::{Effect, QueueKey};
use crate::env::Canary;
use crate::proto::body::group_history::Readers;
use crate::proto::body::misses::{Miss, MissCause};
use crate::proto::message::names::retry_topic;
use crate::proto::message::system::is_internal_topic;
use crate::store::Store;

/// The most consumer groups whose lost messages are logged after one deletion.
pub(super) const LOGGED_MAX: usize = 20;

impl Tables {
    /// Call it before a master serves: at its start, and in its promotion. With `may_reuse`, consumers may have read
    /// more of the log than it has. With `may_lack_retries`, they may also have passed failed messages whose retries it
    /// lacks. Returns whether the offsets have to be saved before it stores a message.
    pub(crate) fn take_over_groups(&self, store: &Store, may_reuse: bool, may_lack_retries: bool) -> bool {
        let may_reuse = may_reuse && !self.node.env.canary(Canary::ReusedOffsetsTrusted);
        let mut broadcasting = BTreeSet::new();
        let mut begun = BTreeSet::new();
        for (group, topic, start) in self.groups().starts() {
            if start.readers == Readers::Broadcasting {
                broadcasting.insert((group.to_string(), topic.to_owned()));
            }
            begun.insert((Arc::clone(group), topic.to_owned()));
            begun.insert((Arc::clone(group), retry_topic(group)));
        }
        migrate(&mut self.groups(), &self.offsets());
        self.begin_in_created_topics(store, None, &mut Vec::new());
        let mut offsets = self.offsets();
        for group in offsets.groups() {
            begun.extend(offsets.topics_of(group).map(|topic| (Arc::clone(group), topic.to_string())));
        }
        for (group, topic) in begun.iter().filter(|(group, _)| is_accounted(group)) {
            let queues = self.topic_directory.get(topic).map_or(0, |topic| topic.read_queues());
            (0..queues).for_each(|id| offsets.expect_readers(group, (topic, id)));
            // A broadcasting member keeps its offset in a removed queue, which may return.
            if broadcasting.contains(&(group.to_string(), topic.clone())) {
                store.queues_of(topic).iter().for_each(|it| offsets.expect_readers(group, (topic, it.id() as i32)));
            }
        }
        let has_marks = offsets.take_over(TakeOver {
            may_reuse,
            may_lack_retries: may_lack_retries && !self.node.env.canary(Canary::LostRetriesPassed),
            slaves_serve: self.node.settings().pull.slave_read,
            is_log_empty: store.end().0 == 0,
            offsets_of: &|topic, id| store.hold_origin(topic, id)..store.stored_end(topic, id),
            broadcasts: &|group, topic| broadcasting.contains(&(group.to_owned(), topic.to_owned())),
            now: self.node.now(),
            wall: self.node.wall(),
        });
        has_marks && may_reuse
    }

    /// Calls [`Tables::begin_awaited`] for each awaited topic that exists, and returns those. With `seen`, looks only at
    /// the topics that have changed since that change of the topic table.
    pub(crate) fn begin_in_created_topics(
        &self,
        store: &Store,
        seen: Option<u64>,
        out: &mut Vec<Effect>,
    ) -> Vec<String> {
        if self.groups().awaited_topics().next().is_none() {
            return Vec::new();
        }
        let changed = |seen| Some(Vec::from_iter(self.topics().changes_since(seen)?.iter().map(|it| it.0.to_string())));
        let mut topics =
            seen.and_then(changed).unwrap_or_else(|| self.groups().awaited_topics().map(str::to_owned).collect());
        topics.retain(|topic| self.topic_directory.get(topic).is_some());
        topics.iter().for_each(|topic| self.begin_awaited(store, topic, out));
        topics
    }

    /// Gives all of a topic to the groups that consumed an earlier topic of this name, or subscribed before it existed
    /// (INV-OFF-5).
    pub(crate) fn begin_awaited(&self, store: &Store, topic: &str, out: &mut Vec<Effect>) {
        let groups = self.groups();
        let Some(view) = self.topic_directory.get(topic) else { return };
        let mut offsets = self.offsets();
        for (group, start) in groups.awaiting(topic) {
            let broadcasts = start.readers == Readers::Broadcasting;
            for queue in (0..view.read_queues()).map(|id| QueueKey::new(Arc::clone(view.name()), id)) {
                let origin = store.hold_origin(topic, queue.queue_id);
                // The old end may be lost, or the members may have read another master's log beyond it.
                if start.deletion.is_some_and(|deletion| deletion.is_outlived) && is_accounted(group) {
                    offsets.begin_anew((group, &queue), origin, broadcasts, self.node.now(), self.node.wall());
                }
                if !broadcasts {
                    offsets.begin_at(
                        group,
                        &queue,
                        First::provisional_if(start.readers == Readers::Choosing, origin),
                        out,
                    );
                }
            }
        }
    }

    /// Records the messages that were deleted before their groups had finished them. Call it after each deletion in the
    /// log or the bucket. Locks the offsets for one queue at a time.
    pub(crate) fn note_losses(&self, store: &Store) {
        if !self.is_master() {
            return;
        }
        let groups = Vec::from_iter(self.offsets().groups().cloned());
        let mut effects = Vec::new();
        let mut logged = 0..LOGGED_MAX;
        for group in groups {
            for (topic, messages) in self.account(store, &group, None, &mut effects) {
                if logged.next().is_some() {
                    log_loss(&group, &topic, messages);
                }
            }
        }
        self.submit(effects);
        self.note_cut_incarnations(store);
    }

    /// Records what a group has missed in removed queues and by retention, in one topic or in all. Returns the number of
    /// deleted messages that were not recorded before, by topic.
    pub(crate) fn account(
        &self,
        store: &Store,
        group: &str,
        only: Option<&str>,
        out: &mut Vec<Effect>,
    ) -> BTreeMap<Arc<str>, i64> {
        let mut deleted = BTreeMap::new();
        if !self.is_master() || !is_accounted(group) {
            return deleted;
        }
        let topics = match only {
            Some(topic) => vec![Arc::from(topic)],
            None => Vec::from_iter(self.offsets().topics_of(group).cloned()),
        };
        // A broadcasting group does not use the offsets that a reset has stored for it.
        let topics = topics.iter().filter(|topic| !is_internal_topic(topic) && !self.broadcasts(group, topic));
        for topic in topics.filter_map(|topic| self.topic_directory.get(topic)) {
            let ids = Vec::from_iter(self.offsets().offsets(group, topic.name()).map(|(id, _)| id));
            let messages: i64 = ids.into_iter().map(|id| self.account_queue(store, group, &topic, id, out)).sum();
            if messages > 0 {
                deleted.insert(Arc::clone(topic.name()), messages);
            }
        }
        deleted
    }

    pub(super) fn broadcasts(&self, group: &str, topic: &str) -> bool {
        self.groups().start_of(group, topic).is_some_and(|it| it.readers == Readers::Broadcasting)
    }

    /// Whether a queue is removed, and so out of the group's reach. POP consumers go on reading it.
    pub(super) fn is_stranded(&self, group: &str, topic: &TopicView, id: i32) -> bool {
        id >= topic.read_queues()
            && !self.has_ledger(group, &QueueKey::new(Arc::clone(topic.name()), id))
            && !self.receives(group, topic.name())
    }

    fn account_queue(&self, store: &Store, group: &str, topic: &TopicView, id: i32, out: &mut Vec<Effect>) -> i64 {
        let Some(queue) = u32::try_from(id).ok().and_then(|id| store.queue(topic.name(), id)) else { return 0 };
        let key = QueueKey::new(Arc::clone(topic.name()), id);
        let mut min = store.oldest(&queue).0 as i64;
        if min > 0 && self.node.env.canary(Canary::KeptMessageMissed) {
            min += 1;
        }
        let wall = self.node.wall();
        let is_stranded = self.is_stranded(group, topic, id) && !self.node.env.canary(Canary::RemovedQueueUnrecorded);
        let unfinished = self.ledgers.read(|book| {
            let ledger = book.get(group, &key)?;
            let open = ledger.open_offsets().map(|offset| offset as i64).take_while(|offset| *offset < min);
            Some(Vec::from_iter(
                open.map(|offset| offset..offset + 1).chain(std::iter::once(ledger.next() as i64..min)),
            ))
        });
        let mut offsets = self.offsets();
        offsets.note_stranded((group, &key), is_stranded.then(|| min..queue.max().0 as i64), wall, out);
        let Some(unfinished) = unfinished.flatten() else { return offsets.note_deleted((group, &key), min, wall, out) };
        // Ending such a miss moves the position, but not the POP state.
        let position = offsets.committed_offset(group, topic.name(), id).unwrap_or(0);
        let misses =
            unfinished.into_iter().map(|it| Miss::new(it.start.max(position)..it.end, MissCause::Retention, wall));
        misses.map(|miss| offsets.add_miss(group, &key, miss, out)).sum()
    }
}

pub(super) fn log_loss(group: &str, topic: &str, messages: i64) {
    tracing::warn!(messages, topic, group, "retention has deleted unread messages");
}
