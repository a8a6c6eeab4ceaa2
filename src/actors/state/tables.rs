//! [`Tables`]: a broker's topics, groups, clients, queue locks and offsets, each behind its own lock.

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::{Mutex, MutexGuard};

use super::lite_losses::LostBelow;
use super::{FlusherHandle, Ledgers, Neighbours, Node, NotApplied, Throttles};
use crate::broker::BrokerError;
use crate::broker::admin::last_hour::LastHour;
use crate::broker::clients::Clients;
use crate::broker::delay::DelayScheduler;
use crate::broker::directory::Directory;
use crate::broker::groups::{GroupTable, GroupView};
use crate::broker::locks::{Holder, QueueLocks};
use crate::broker::metadata_sync::Marks;
use crate::broker::modes::ModeTable;
use crate::broker::offsets::OffsetTable;
use crate::broker::pop::Ledger;
use crate::broker::send_back::SendBacks;
use crate::broker::table_copy::TableMarks;
use crate::broker::topics::{TopicTable, TopicView};
use crate::broker::{Effect, QueueKey};
use crate::env::{Canary, ConnectionId, Millis};
use crate::proto::body::accounts::StoredOffsets;

/// A broker's state outside the log, each table behind a short-lived lock. Code that holds several locks takes them in
/// the order of the fields.
pub struct Tables {
    topics: Mutex<TopicTable>,
    groups: Mutex<GroupTable>,
    clients: Mutex<Clients>,
    locks: Mutex<QueueLocks>,
    offsets: Mutex<OffsetTable>,
    delays: Mutex<DelayScheduler>,
    modes: Mutex<ModeTable>,
    /// Topics, for lookups without the table's lock.
    pub topic_directory: Arc<Directory<TopicView>>,
    /// Consumer groups, for lookups without the table's lock.
    pub group_directory: Arc<Directory<GroupView>>,
    /// The state of POP consumers.
    pub(crate) ledgers: Ledgers,
    /// The state of groups that have a rate.
    pub(crate) throttles: Arc<Throttles>,
    pub(crate) send_backs: Mutex<SendBacks>,
    /// Carries out what a change of any table requires, such as saving its file or notifying consumers.
    pub(crate) flusher: FlusherHandle,
    /// Reaches the actor that keeps these tables consistent with the other replica groups.
    pub(crate) neighbours: Neighbours,
    /// With automatic failover: the time until which this master may grant queue locks. Locked while the lease is being
    /// renewed.
    pub lease: futures::lock::Mutex<Option<Millis>>,
    has_unconfirmed_topics: Arc<AtomicBool>,
    /// Counts offset resets and deletions, which slaves must copy at once. See [`TableMarks::resets`].
    resets: AtomicU64,
    pub(super) lost_below: Mutex<LostBelow>,
    /// The samples for the console's charts.
    pub(super) last_hour: Mutex<LastHour>,
    pub(super) node: Arc<Node>,
}

/// The tables that the broker loads from files at its start.
pub(crate) struct LoadedTables {
    pub topics: TopicTable,
    pub groups: GroupTable,
    pub locks: QueueLocks,
    pub offsets: OffsetTable,
    pub delays: DelayScheduler,
    pub modes: ModeTable,
}

impl Tables {
    pub(crate) fn new(node: &Arc<Node>, loaded: LoadedTables) -> Arc<Tables> {
        let LoadedTables { mut topics, groups, mut locks, offsets, delays, modes } = loaded;
        if node.member().is_some() {
            topics.await_confirmations();
            locks.follow_elected();
        }
        let has_unconfirmed_topics = match node.member().is_none() && node.env.canary(Canary::UnsavedTopicTakesSends) {
            true => Arc::default(),
            false => topics.unconfirmed_flag(),
        };
        let config = &node.settings().config;
        Arc::new(Tables {
            lease: futures::lock::Mutex::default(),
            has_unconfirmed_topics,
            resets: AtomicU64::new(0),
            lost_below: Mutex::default(),
            last_hour: Mutex::default(),
            topic_directory: Arc::clone(topics.directory()),
            group_directory: Arc::clone(groups.directory()),
            throttles: Throttles::new(node, groups.directory()),
            topics: Mutex::new(topics),
            groups: Mutex::new(groups),
            clients: Mutex::new(Clients::new(config.clients_max, config.subscription_expired_timeout)),
            locks: Mutex::new(locks),
            offsets: Mutex::new(offsets),
            delays: Mutex::new(delays),
            modes: Mutex::new(modes),
            ledgers: Ledgers::default(),
            send_backs: Mutex::default(),
            flusher: FlusherHandle::default(),
            neighbours: Neighbours::default(),
            node: Arc::clone(node),
        })
    }

    /// In a simulation, asserts that no later table is locked. A single thread would never show the deadlock that a
    /// wrong lock order causes.
    #[inline]
    #[track_caller]
    fn check_order(&self, taken: usize) {
        if self.node.env.is_simulated() {
            let Tables { groups, clients, locks, offsets, delays, .. } = self;
            let later =
                [groups.is_locked(), clients.is_locked(), locks.is_locked(), offsets.is_locked(), delays.is_locked()];
            assert!(!later[taken..].contains(&true), "a table is locked while a later one is held");
        }
    }

    #[cfg_attr(feature = "sim", track_caller)]
    pub fn topics(&self) -> MutexGuard<'_, TopicTable> {
        self.check_order(0);
        self.topics.lock()
    }

    /// Locks the table of consumer groups, which RocketMQ calls subscription groups.
    #[cfg_attr(feature = "sim", track_caller)]
    pub fn groups(&self) -> MutexGuard<'_, GroupTable> {
        self.check_order(1);
        self.groups.lock()
    }

    /// Locks the table of connected producers and consumers.
    #[cfg_attr(feature = "sim", track_caller)]
    pub fn clients(&self) -> MutexGuard<'_, Clients> {
        self.check_order(2);
        self.clients.lock()
    }

    /// The monotonic time by which the tables' entries age.
    pub(crate) fn now(&self) -> Millis {
        self.node.now()
    }

    /// Queue locks of orderly consumers.
    #[cfg_attr(feature = "sim", track_caller)]
    pub(crate) fn locks(&self) -> MutexGuard<'_, QueueLocks> {
        self.check_order(3);
        self.locks.lock()
    }

    /// Consumer offsets.
    #[cfg_attr(feature = "sim", track_caller)]
    pub fn offsets(&self) -> MutexGuard<'_, OffsetTable> {
        self.check_order(4);
        self.offsets.lock()
    }

    /// For an offset commit on `connection`: returns the id of the committing client, and the id of the client that
    /// holds the queue's lock.
    ///
    /// `member` is the client that has sent a heartbeat there. If none has, but the lock was granted on this
    /// same connection, it is taken to be the lock's holder.
    pub(crate) fn committer(
        &self,
        group: &str,
        queue: &QueueKey,
        connection: ConnectionId,
        member: Option<Arc<str>>,
    ) -> (Option<Arc<str>>, Option<Arc<str>>) {
        let Some(Holder { client, connection: locked_over }) = self.locks().holder(group, queue, self.node.now())
        else {
            return (member, None);
        };
        (member.or_else(|| (locked_over == Some(connection)).then(|| Arc::clone(&client))), Some(client))
    }

    /// Whether this broker accepts writes. A former master keeps its POP ledgers, but they are stale.
    pub(crate) fn is_master(&self) -> bool {
        self.node.role.takes_writes()
    }

    /// Whether a group consumes a topic by POP. Only the topic's current read queues count: the POP state of a removed
    /// queue stays even after the group has switched to pulling, because no consumer pulls that queue.
    pub(crate) fn receives(&self, group: &str, topic: &str) -> bool {
        let queues = self.topic_directory.get(topic).map_or(0, |topic| topic.read_queues());
        self.ledgers.read(|book| book.consumes(group, topic, queues)) == Some(true)
    }

    /// Whether an orderly group is there to consume a topic: one that has begun in this topic, or in none yet.
    pub(crate) fn has_orderly_group(&self, topic: &str) -> bool {
        let orderly = Vec::from_iter(self.groups().iter().filter(|it| it.config().consume_message_orderly).cloned());
        let offsets = self.offsets();
        orderly.iter().any(|group| {
            offsets.topics_of(group.name()).next().is_none() || offsets.offsets(group.name(), topic).next().is_some()
        })
    }

    /// Whether a group consumes this queue by POP.
    #[inline]
    pub(crate) fn has_ledger(&self, group: &str, queue: &QueueKey) -> bool {
        self.ledgers.has_any() && self.ledgers.read(|book| book.get(group, queue).is_some()) == Some(true)
    }

    /// Drops the group's POP ledger for this queue, if it has one, because a tool or the broker is setting its offset.
    #[inline]
    pub(crate) fn end_ledger(&self, group: &str, queue: &QueueKey) {
        if self.ledgers.has_any() && self.is_master() {
            let _ = self.ledgers.change(|book| {
                book.get(group, queue).map(|ledger| ledger.number).map(|number| book.drop_ledger(number))
            });
        }
    }

    /// Drops the POP ledgers of a deleted topic or group, and returns once that is stored.
    pub(crate) async fn end_ledgers(&self, is_deleted: impl Fn(&Ledger) -> bool) -> Result<(), BrokerError> {
        match self.is_master() && self.ledgers.change(|book| book.drop_where(is_deleted)) == Ok(true) {
            true => self.ledgers.saved().await,
            false => Ok(()),
        }
    }

    /// Builds the content of `consumerOffset.json`. Each group's offsets are read at one moment, but not all groups at
    /// the same one.
    pub(crate) fn offsets_file(&self) -> StoredOffsets {
        let mut file = StoredOffsets { is_copy: self.node.role.is_slave(), ..StoredOffsets::default() };
        let mut after = None;
        loop {
            after = self.offsets().add_groups(&mut file, after, self.node.wall());
            if after.is_none() {
                file.offsets.derive_group_topic_map();
                return file;
            }
        }
    }

    /// Progress of the delay levels.
    pub(crate) fn delays(&self) -> MutexGuard<'_, DelayScheduler> {
        self.delays.lock()
    }

    /// Locks the table of consume modes, which says which groups consume by POP.
    pub(crate) fn modes(&self) -> MutexGuard<'_, ModeTable> {
        self.modes.lock()
    }

    /// The change counters of the tables that slaves copy.
    pub(crate) fn marks(&self) -> Marks {
        let mut marks =
            Marks { incarnation: self.node.incarnation, topics: self.topics().changes(), ..Marks::default() };
        marks.groups = self.groups().changes();
        // Slaves copy the modes together with the groups.
        marks.groups += self.modes().changes();
        marks.offsets = self.offsets().changes();
        marks.delays = self.delays().changes();
        if self.node.env.canary(Canary::SlaveMissesChanges) {
            marks.groups = 0;
        }
        marks
    }

    /// The change counters of the tables that slaves copy under automatic failover.
    pub(crate) fn table_marks(&self) -> TableMarks {
        // Read `resets` first, because it is raised after the offsets have changed.
        let resets = self.resets.load(Ordering::Acquire);
        let Marks { incarnation, topics, offsets, delays, .. } = self.marks();
        let groups = self.groups().recent_changes().count();
        let locks = self.locks().changes();
        let modes = self.modes().changes();
        let users = self.node.access.table().revision;
        TableMarks { run: incarnation as i64, topics, groups, modes, locks, users, resets, offsets, delays }
    }

    /// Notes an offset reset or a deletion, which slaves with automatic failover must copy before they acknowledge the
    /// next table change.
    pub(crate) fn on_reset(&self) {
        self.resets.fetch_add(1, Ordering::AcqRel);
    }

    /// Records that a consumer uses `group`, or that an operator moves it. At a master, also clears the stored mark
    /// that says since when the group has been unused.
    #[inline]
    pub(crate) fn note_use(&self, group: &GroupView) {
        if group.note_use(self.node.wall(), || self.node.now()) && self.is_master() {
            let mut effects = Vec::new();
            self.groups().end_idleness(group.name(), &mut effects);
            self.submit(effects);
        }
    }

    /// Marks the consumer groups that are no longer used as idle. Also drops the starts that have waited a day
    /// for their topic.
    pub(crate) fn scan_groups(&self) {
        let wall = self.node.wall();
        let mut effects = Vec::new();
        let mut groups = self.groups();
        groups.find_idle(wall, self.node.now(), |group| self.clients().consumers.has_members(group), &mut effects);
        groups.expire_starts(wall, |topic| self.topic_directory.get(topic).is_some(), &mut effects);
        self.offsets().on_scan(self.node.now(), wall);
        effects.dedup();
        self.submit(effects);
    }

    /// Whether this queue was created so recently that its topic config may not be saved on this disk, or at a member
    /// of the in-sync set ([`TopicTable::is_unconfirmed`]). Takes a lock only while there is such a topic.
    #[inline]
    pub(crate) fn is_unconfirmed(&self, topic: &str, queue_id: i32) -> bool {
        self.has_unconfirmed_topics.load(Ordering::Acquire) && self.topics().is_unconfirmed(topic, queue_id)
    }

    /// Queues the effects of a table change, such as saving a file or notifying consumers, in order. Does not wait for
    /// them.
    pub fn submit(&self, effects: Vec<Effect>) {
        if !effects.is_empty() {
            self.flusher.submit(effects);
        }
    }

    /// Queues effects at once. The future completes when they are applied and their files are fsynced: at an
    /// elected master, by the whole in-sync set.
    pub fn apply(&self, effects: Vec<Effect>) -> impl Future<Output = Result<(), NotApplied>> + use<> {
        let applied = (!effects.is_empty()).then(|| self.flusher.apply(effects));
        async move {
            let Some(applied) = applied else { return Ok(()) };
            applied.await
        }
    }
}
