//! A slave's side of [`metadata_sync`](crate::broker::metadata_sync): long-polls the master for changes, fetches the tables
//! that have changed, and applies them.
//!
//! One poll runs at a time, in its own task. The actor applies the result, so nothing from the old master is applied
//! after a promotion's [`MetadataSyncMessage::Stop`].

pub(super) mod poll;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ractor::ActorRef;

use self::poll::{Copied, poll};
use super::history::MasterConnection;
use super::{MetadataSyncArguments, MetadataSyncMessage, RELEASE_POLL_INTERVAL, users};
use crate::actors::broker::timed::ApacheProgress;
use crate::broker::Effect;
use crate::broker::log_progress::{HeldProgress, LogProgress};
use crate::broker::metadata_sync::{ASK_EVERY_MS, GROUP_EVERY_MS, Marks, RETRY_MS, rest_ms};
use crate::broker::offsets::Teller;
use crate::env::{Canary, spawn};
use crate::proto::PhysicalOffset;
use crate::proto::body::DeletedTopics;
use crate::store::Trouble;

/// The timeout for connecting to the master.
const CONNECT_LIMIT: Duration = Duration::from_secs(3);

pub(super) struct Poller {
    arguments: MetadataSyncArguments,
    master: Option<Arc<MasterConnection>>,
    round: u64,
    /// The versions of the master's tables that were applied last.
    seen: Option<Marks>,
    /// Identifies the master's process that the tables came from. It changes when the master restarts.
    incarnation: Option<u64>,
    /// An Apache master's timer checkpoint. It is saved once the delivered copies that it covers are replicated.
    timed: Option<ApacheProgress>,
    /// Whether this process has received consumer offsets from any master.
    has_received_offsets: bool,
    held: HeldProgress,
    /// Whether a `Release` message is scheduled.
    release_armed: bool,
    /// The start of this slave's log when it last fetched the next offsets of the master's queues whose messages have
    /// all expired.
    numbered_at: Option<PhysicalOffset>,
    /// The remainder of the pause between two copies of the tables, after the part that is being waited now.
    rest_left_ms: u64,
    copying: Trouble,
}

impl Poller {
    pub(super) fn new(arguments: MetadataSyncArguments) -> Poller {
        Poller {
            arguments,
            master: None,
            round: 0,
            seen: None,
            incarnation: None,
            timed: None,
            has_received_offsets: false,
            held: HeldProgress::default(),
            release_armed: false,
            numbered_at: None,
            rest_left_ms: 0,
            copying: Trouble::default(),
        }
    }

    pub(super) fn follow(&mut self, myself: &ActorRef<MetadataSyncMessage>, address: String) {
        if self.master.as_ref().is_some_and(|master| master.address() == address) {
            return;
        }
        if self.arguments.node.failover.is_some() {
            let mut effects = Vec::new();
            self.arguments.tables.locks().on_holders_unknown(&mut effects);
            self.arguments.tables.submit(effects);
        }
        tracing::info!(master = address, "copying topics, groups and offsets from the master");
        users::copy_from(&self.arguments.node, self.arguments.replication.ha.clone(), address.clone());
        let master = MasterConnection::new(&self.arguments.replication.ha, &address, CONNECT_LIMIT);
        if self.master.replace(Arc::new(master)).is_some() {
            self.master_is_away();
        }
        self.seen = None;
        self.timed = None;
        self.release_last(myself);
        self.round += 1;
        self.on_poll_due(myself, self.round);
    }

    pub(super) async fn stop(&mut self, myself: &ActorRef<MetadataSyncMessage>) {
        self.release_last(myself);
        if !self.arguments.node.env.canary(Canary::StaleOffsetsPushed) {
            self.round += 1;
        }
        self.master = None;
        self.seen = None;
        self.keep_timed().await;
    }

    pub(super) fn on_release_due(&mut self, myself: &ActorRef<MetadataSyncMessage>) {
        self.release_armed = false;
        self.release(myself);
    }

    pub(super) fn on_poll_due(&mut self, myself: &ActorRef<MetadataSyncMessage>, round: u64) {
        let Some(master) = self.master.clone().filter(|_| round == self.round) else { return };
        let MetadataSyncArguments { node, log, replication, .. } = &self.arguments;
        let node = Arc::clone(node);
        let log = Arc::clone(log);
        let replication = Arc::clone(replication);
        let seen = self.seen;
        let numbered_at = self.numbered_at;
        let rests = self.rest_left_ms > 0 && seen.is_some();
        let myself = myself.clone();
        spawn(async move {
            let outcome = poll(&node, &log, &replication, &master, seen, numbered_at, rests).await;
            let outcome = outcome.map(Box::new).inspect_err(|_| master.close());
            // An actor that is gone means that the broker is stopping.
            let _ = myself.cast(MetadataSyncMessage::Asked { round, outcome });
        });
    }

    pub(super) async fn on_polled(
        &mut self,
        myself: &ActorRef<MetadataSyncMessage>,
        round: u64,
        outcome: anyhow::Result<Box<Copied>>,
    ) {
        if round != self.round {
            return;
        }
        self.keep_timed().await;
        self.copying.note("copy topics, groups and offsets from the master", &outcome);
        let pause = match outcome {
            Ok(copied) => self.take_over(*copied).await,
            Err(_) => {
                self.seen = None;
                self.release_last(myself);
                self.master_is_away();
                // The master may be gone for good, so ask the NameServers for a successor.
                self.arguments.registrar.look_for_master();
                Duration::from_millis(RETRY_MS)
            }
        };
        self.release(myself);
        myself.send_after(pause, move || MetadataSyncMessage::Ask { round });
    }

    fn master_is_away(&self) {
        let MetadataSyncArguments { node, log, tables, .. } = &self.arguments;
        tables.offsets().master_is_away(node.now(), |topic, id| log.store.stored_end(topic, id));
    }

    /// Applies the copied delay and transaction progress whose log records are confirmed and fsynced, and so cannot be
    /// lost.
    fn release(&mut self, myself: &ActorRef<MetadataSyncMessage>) {
        let MetadataSyncArguments { node, log, tables, .. } = &self.arguments;
        let mut effects = Vec::new();
        let mut safe = log.store.confirmed().min(log.store.flushed());
        if node.env.canary(Canary::ProgressAheadOfLog) {
            safe = PhysicalOffset(u64::MAX);
        }
        while let Some(LogProgress { delays, transactions, .. }) = self.held.release(safe) {
            if let Some(transactions) = transactions {
                tables.offsets().follow_some(&transactions, node.now(), &mut effects);
            }
            if delays.is_some_and(|delays| tables.delays().follow(delays)) {
                self.arguments.delay.save();
            }
        }
        tables.submit(effects);
        if !self.held.is_empty() && !std::mem::replace(&mut self.release_armed, true) {
            myself.send_after(RELEASE_POLL_INTERVAL, || MetadataSyncMessage::Release);
        }
    }

    /// When copying from a master ends: applies the delay and transaction progress that was copied from it, as far as
    /// its log records are confirmed and fsynced here. Drops the rest, since the next master's log may lack those
    /// records.
    fn release_last(&mut self, myself: &ActorRef<MetadataSyncMessage>) {
        self.release(myself);
        self.held = HeldProgress::default();
    }

    /// Saves an Apache master's timer checkpoint, if the replicated log covers it. Otherwise a promotion would skip
    /// messages whose delivered copies never arrived.
    async fn keep_timed(&mut self) {
        let store = &self.arguments.log.store;
        let Some(timed) = self.timed.take_if(|timed| timed.is_covered(store)) else { return };
        if let Err(error) = timed.keep(store).await {
            tracing::warn!(%error, "cannot save the master's timer checkpoint");
        }
    }

    /// Applies the tables that a poll fetched. Returns the pause until the next poll.
    async fn take_over(&mut self, copied: Copied) -> Duration {
        let Copied {
            marks,
            connected,
            took,
            log_min,
            group,
            topics,
            deleted,
            mut expired,
            groups,
            modes,
            offsets,
            rewinds,
            progress,
            timed,
        } = copied;
        let incarnation = marks.map(|marks| marks.incarnation);
        // An Apache master does not report restarts, so assume one at every new connection.
        let anew = if marks.is_some() { incarnation != self.incarnation } else { connected };
        let promoted = group
            .as_ref()
            .is_some_and(|group| group.state_version != self.arguments.replication.group.get().state_version);
        let teller = match anew {
            false => Teller::Same,
            true if promoted || !self.has_received_offsets => Teller::Unknown,
            true => Teller::Restarted,
        };
        if anew {
            self.held = HeldProgress::default();
        }
        let mut effects = Vec::new();
        self.keep_log(log_min);
        if let Some(deleted) = deleted {
            self.delete(deleted, anew && offsets.is_some()).await;
        }
        let MetadataSyncArguments { node, log, tables, replication, .. } = &self.arguments;
        if offsets.is_some() {
            // The store lists the topics that were deleted and recreated, so that a promotion drops their old consumer
            // offsets. Clear that list: the fetched offsets already belong to the new topics.
            log.store.take_topics_begun_anew().await;
        }
        if node.env.canary(Canary::ExpiredQueuesForgotten) {
            expired = None;
        }
        if let Some((expired, own_min)) = expired {
            log.writer.number_on(expired);
            self.numbered_at = Some(own_min);
        }
        let known = replication.group.get().state_version;
        if anew && group.as_ref().is_some_and(|group| group.state_version > known) {
            // If this slave's own promotion failed, its tables have a raised state version. They must not outrank those of
            // the slave that was promoted instead.
            tables.topics().set_state_version(known);
            tables.groups().set_state_version(known);
        }
        if let Some(topics) = topics {
            tables.topics().follow(topics, anew, &mut effects);
        }
        if let Some(groups) = groups {
            let listed: BTreeSet<String> = groups.subscription_group_table.keys().cloned().collect();
            let deleted = tables.groups().follow(groups, anew, &mut effects);
            if let Some(modes) = modes {
                let is_lost = |group: &str| !listed.contains(group) && tables.group_directory.get(group).is_some();
                tables.modes().follow(modes, is_lost, &mut effects);
            }
            // Remove all offsets of deleted groups, even those that a slave otherwise keeps in case the master has lost
            // them. Any offsets that the master still has for these groups are applied below.
            for group in deleted.iter().filter(|_| offsets.is_some()) {
                tables.offsets().remove_group(group);
            }
            // Save the offsets at once: after a crash, the saved groups would not show that these offsets belong to a
            // deleted group.
            effects.extend((!deleted.is_empty()).then_some(Effect::PersistOffsets));
        }
        if let Some(master) = offsets {
            let mut offsets = tables.offsets();
            offsets.follow(master.offsets, teller, node.now(), &mut effects);
            offsets.follow_accounts(master.accounts, node.now());
            self.has_received_offsets = true;
        }
        if let Some(rewinds) = rewinds {
            tables.offsets().follow_rewinds(&rewinds, node.now());
        }
        if let Some(progress) = progress {
            self.held.hold(progress);
        }
        if timed.is_some() {
            self.timed = timed;
        }
        tables.submit(effects);
        if let Some(group) = group {
            replication.group.change(|own| *own = group).await;
        }
        replication.has_copied_tables.store(true, Ordering::Release);
        self.seen = marks;
        self.incarnation = incarnation;
        if anew {
            self.rest_left_ms = 0;
        }
        Duration::from_millis(if marks.is_some() { self.next_pause_ms(took) } else { ASK_EVERY_MS })
    }

    /// The pause until the next poll of the master. A long pause between two copies of the tables is split up, so that
    /// the slave can fetch the master's `replicaGroup.json` in between.
    fn next_pause_ms(&mut self, took: Duration) -> u64 {
        let rest = self.rest_left_ms.max(rest_ms(took.as_millis() as u64));
        let pause =
            if self.arguments.node.env.canary(Canary::RestHidesQuorum) { rest } else { rest.min(GROUP_EVERY_MS) };
        self.rest_left_ms = rest - pause;
        pause
    }

    /// Keeps retention from deleting the log that the master still has. Only the master knows which timed messages are
    /// pending.
    fn keep_log(&self, log_min: Option<PhysicalOffset>) {
        let MetadataSyncArguments { node, log, .. } = &self.arguments;
        if node.env.canary(Canary::SlaveDeletesFirst) {
            return;
        }
        if log_min.is_some() {
            log.store.pin(log_min);
        }
    }

    /// Drops the messages and offsets of topics that the master has deleted. A newer topic of the same name keeps its
    /// messages. `anew` is set for the first offsets from a new or restarted master.
    async fn delete(&self, deleted: DeletedTopics, anew: bool) {
        let MetadataSyncArguments { node, log, tables, .. } = &self.arguments;
        if anew {
            // Drop the offsets copied earlier for every topic that the master has ever deleted. The store may know of a
            // deletion from the replicated log alone, so knowing of it does not prove that the offsets were cleared.
            tables.offsets().forget_told(|topic| deleted.deleted.contains_key(topic), node.now());
        }
        log.knows_deletions.store(true, Ordering::Release);
        if let Err(error) = log.store.expect_deletions_of(deleted.epoch).await {
            tracing::error!(%error, "cannot clear the topic deletions recorded for a former master");
        }
        let deletions = Vec::from_iter(deleted.deleted.iter().map(|(topic, at)| (topic.as_str(), PhysicalOffset(*at))));
        // A disconnected slave may have missed that a topic was deleted and recreated, and still hold the old topic's
        // offsets.
        let mut missed = BTreeSet::new();
        for &(topic, deleted_at) in &deletions {
            if self.seen.is_none() && log.store.deleted_at(topic).await < deleted_at {
                missed.insert(topic);
            }
        }
        if !missed.is_empty() {
            tables.offsets().remove_topics(&missed);
        }
        if let Err(why) = log.drop_queues_below(&deletions).await {
            tracing::error!(why, "cannot remove the queues of a topic that the master deleted");
        }
    }
}
