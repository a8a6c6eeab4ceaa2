//! `TierActor`: runs object storage. At every broker it replays the catalog, the list of uploaded objects, from the
//! log. At a master it also starts the jobs that access the bucket, and appends their changes to the catalog.
//!
//! The actor itself never waits for the bucket (INV-TIER-6). So during an outage it still releases uploaded segments to
//! retention.

mod retention_policy;
pub(crate) mod check;
mod history;
mod jobs;
mod members;
mod rebuild;
mod repair;
mod work;

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use ractor::{Actor, ActorProcessingErr, ActorRef};

use self::work::Worker;
use crate::actors::log_maintenance::MaintenanceHandle;
use crate::actors::offloaded::Offloaded;
use crate::actors::state::tier::{Concern, TierMessage};
use crate::actors::state::{Log, Node, Replication, Tables};
use crate::broker::tier::{LogFacts, RESTORE_PAUSE_MS, must_rewrite_state};
use crate::env::{Canary, Millis, Point, pause_point};
use crate::proto::tier::{Catalog, Change, Dropped};
use crate::store::tier::{Follower, TierError, journal};

const TICK_MS: u64 = 1_000;
/// The tick interval while a backup or a catalog change waits for an fsync or for slaves.
const SHORT_TICK_MS: u64 = 200;
/// How often a corrupt catalog is read again, since a record may have been repaired.
const REREAD_MS: u64 = 10_000;

/// The most topics that the log line about expired messages lists.
const LOGGED_MAX: usize = 20;

pub(crate) struct TierActor;

#[derive(Clone)]
pub(crate) struct TierParts {
    pub node: Arc<Node>,
    pub log: Arc<Log>,
    pub tables: Arc<Tables>,
    pub replication: Arc<Replication>,
}

pub(crate) struct State {
    parts: TierParts,
    maintenance: MaintenanceHandle,
    follower: Follower,
    read_at: Millis,
    /// Runs the jobs that access the bucket. `None` with `tieredStoreUrl=forget`, with which an operator gives the
    /// bucket up.
    worker: Option<Worker>,
    /// Catalog changes that have yet to be appended to the log.
    unwritten: VecDeque<Change>,
    is_stopped: bool,
}

impl Actor for TierActor {
    type Msg = TierMessage;
    type State = Offloaded<State>;
    type Arguments = (TierParts, Follower, MaintenanceHandle);

    async fn pre_start(
        &self,
        myself: ActorRef<TierMessage>,
        (parts, follower, maintenance): Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        let env = parts.node.env.clone();
        let tier = parts.log.tier.get().cloned();
        if let Some(tier) = tier.as_ref().filter(|_| env.canary(Canary::StartWaitsForBucket)) {
            while tier.objects.list("none/").await.is_err() {}
        }
        let worker = tier.map(|tier| Worker::new(&parts, tier, myself.clone()));
        let read_at = parts.node.now();
        myself.cast(TierMessage::Tick)?;
        let state =
            State { parts, maintenance, follower, read_at, worker, unwritten: VecDeque::new(), is_stopped: false };
        Ok(Offloaded::new(env.disk, state))
    }

    async fn handle(
        &self,
        myself: ActorRef<TierMessage>,
        message: TierMessage,
        state: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        if state.here().is_stopped {
            return Ok(());
        }
        let is_tick = matches!(message, TierMessage::Tick);
        match message {
            TierMessage::Tick | TierMessage::Wake => {}
            TierMessage::Ended { work, changes, result } => {
                let State { worker, unwritten, .. } = state.here();
                unwritten.extend(changes);
                worker.iter_mut().for_each(|worker| worker.on_ended(work, &result));
            }
            TierMessage::Rebuilt { catalog, done } => {
                let _ = done.send(state.run(|state| Box::pin(state.adopt(catalog))).await);
            }
            TierMessage::TakeOver => state.here().take_over(),
            TierMessage::Stop { done } => {
                state.here().is_stopped = true;
                state.here().worker = None;
                let _ = done.send(());
                return Ok(());
            }
        }
        let pause = state.run(|state| Box::pin(state.step())).await;
        if is_tick {
            myself.send_after(Duration::from_millis(pause), || TierMessage::Tick);
        }
        Ok(())
    }
}

impl State {
    /// Replays the catalog, starts the next job and updates the status. Returns the milliseconds until the next tick.
    async fn step(&mut self) -> u64 {
        let TierParts { node, log, .. } = self.parts.clone();
        if self.follower.flaw().is_some() && node.now().since(self.read_at) >= REREAD_MS {
            self.follower = Follower::default();
            self.read_at = node.now();
        }
        let result = self.advance().await;
        let held = log.store.tier.hold();
        let is_master = node.role.takes_writes();
        self.follower.publish(&log.store, is_master, is_master && self.writes());
        // If uploads have released a segment that retention wants, run retention now: its next pass is seconds away.
        let free = |hold: u64| hold.min(log.store.unwanted().0) / log.store.segment_size();
        if free(log.store.tier.hold()) > free(held) {
            self.maintenance.clean(false);
        }
        let facts = self.facts();
        let writes = is_master && self.writes();
        let Some(worker) = &mut self.worker else { return TICK_MS };
        worker.tier.note(Concern::Journal, result.err().map(|error| format!("cannot update the catalog: {error}")));
        let flaw = self.follower.flaw();
        let cure =
            "no segment and no object is deleted until a replica has repaired it, or `metaq tier check` has rebuilt it";
        worker.tier.note(Concern::Catalog, flaw.map(|flaw| format!("{flaw}; {cure}")));
        worker.report(&facts, writes, flaw.is_some() && self.follower.restored().0);
        let tick = TICK_MS.min(node.settings().config.tiered_backup_interval);
        if worker.is_waiting() || self.follower.is_waiting() { tick.min(SHORT_TICK_MS) } else { tick }
    }

    async fn advance(&mut self) -> Result<(), TierError> {
        let TierParts { node, log, .. } = self.parts.clone();
        let is_master = node.role.takes_writes();
        self.follower.follow(&log.store, is_master)?;
        if !is_master || self.follower.flaw().is_some() && self.worker.is_some() {
            self.unwritten.clear();
            self.worker.iter_mut().for_each(Worker::give_up);
            self.worker.iter_mut().filter(|_| !is_master).for_each(Worker::try_key);
            return Ok(());
        }
        if self.worker.is_none() && !self.follower.is_empty() {
            crate::sometimes!("a master gave up its bucket");
            tracing::warn!("giving up the bucket: its messages count as expired, and its objects stay where they are");
            return self.write(self.follower.id().unwrap_or_default(), &Change::Forget).await;
        }
        if self.follower.is_empty() && self.writes() {
            // Block retention before reading the log's minimum, at which the new catalog begins.
            self.follower.publish(&log.store, true, true);
            let awaited = members::without_bucket(&node).await;
            self.worker.iter().for_each(|worker| worker.tier.note(Concern::Members, awaited.as_ref()));
            if awaited.is_some() {
                crate::sometimes!("uploads waited for a member without the bucket's URL");
                return Ok(());
            }
            let catalog = Catalog::new(node.env.rng.next_u64(), log.store.min().0, node.wall());
            tracing::info!(id = format!("{:016x}", catalog.id), "creating the catalog for object storage");
            self.write(catalog.id, &Change::State(Box::new(catalog))).await?;
        }
        let Some((id, _)) = self.follower.id().zip(self.follower.state_at()) else { return Ok(()) };
        self.take_over_after_recovery();
        loop {
            while let Some(change) = self.unwritten.pop_front() {
                self.write(id, &change).await.inspect_err(|_| self.unwritten.push_front(change))?;
            }
            self.rewrite_state(id).await?;
            let facts = self.facts();
            let writes = self.writes();
            let Some(worker) = self.worker.as_mut().filter(|_| writes) else { return Ok(()) };
            let Some(change) = worker.next(id, &facts).await else { return Ok(()) };
            self.unwritten.push_back(change);
        }
    }

    async fn rewrite_state(&mut self, id: u64) -> Result<(), TierError> {
        let Some(state_at) = self.follower.state_at() else { return Ok(()) };
        let store = &self.parts.log.store;
        let facts = self.facts();
        let unwanted = store.unwanted().0;
        let state = |it: &Catalog| must_rewrite_state(it, &facts, state_at, unwanted).then(|| Box::new(it.clone()));
        let Some(state) = store.tier.catalog(state).flatten() else { return Ok(()) };
        crate::sometimes!("the catalog's State was written again");
        self.write(id, &Change::State(state)).await
    }

    /// Whether this broker may change the bucket, once it is the master.
    fn writes(&self) -> bool {
        let is_copy = self.parts.log.store.tier.catalog(|catalog| catalog.is_read_only) == Some(true);
        self.worker.is_some() && !is_copy && !self.parts.node.settings().config.tiered_store_read_only
    }

    fn facts(&self) -> LogFacts {
        let store = &self.parts.log.store;
        let safe = match store.env.canary(Canary::UnconfirmedUploaded) {
            true => store.end().0,
            false => store.confirmed().min(store.flushed()).0,
        };
        let payload_end = self.follower.payload_end(store.end().0);
        let segment_size = store.segment_size();
        LogFacts { min: store.min().0, safe, payload_end, segment_size }
    }

    /// Appends a catalog change to the log and applies it. The deletions that it allows wait until it is confirmed and
    /// fsynced.
    async fn write(&mut self, id: u64, change: &Change) -> Result<(), TierError> {
        let TierParts { node, log, .. } = &self.parts;
        tracing::debug!(target: "metaq::catalog", "the catalog changes: {change}");
        if let Change::Drop(dropped) = change {
            log.store.tier.catalog(|catalog| log_expiry(catalog, dropped));
        }
        let mut written = Ok(());
        for batch in journal::batches(&log.store, node.advertised, id, change)? {
            let stopped = |_| TierError::Other("the log writer has stopped".to_owned());
            pause_point!(node.env, Catalog);
            let appended = log.writer.append_regardless(Point::Catalog, batch).await.map_err(stopped)?;
            written = appended.results.into_iter().try_for_each(|stored| stored.map(drop));
            if written.is_err() {
                break;
            }
        }
        // Ignore an error: the next step applies the change, which must not be written twice.
        let _ = self.follower.follow(&log.store, true);
        if matches!(change, Change::Drop(dropped) if !dropped.raised.is_empty()) {
            self.parts.tables.note_losses(&log.store);
        }
        Ok(written?)
    }

    /// Makes this store the bucket's owner, for `metaq tier take-over`. As after a restore, nothing expires for a day.
    fn take_over(&mut self) {
        let (is_copy, own) = self.follower.restored();
        let rival = self.worker.as_ref().and_then(|worker| worker.tier.governance().rival);
        if is_copy || rival.is_some() {
            tracing::warn!("taking the bucket over");
            let before = rival.map_or(own, |rival| rival.max(own));
            let paused_until = self.parts.node.wall().plus(RESTORE_PAUSE_MS).max(before.plus(1));
            self.unwritten.push_back(Change::Restored { is_read_only: false, paused_until });
        }
    }

    /// Makes a recovered replica group the bucket's owner before its first job, so that brokers from before the recovery
    /// stop writing and deleting there (INV-SB-5).
    fn take_over_after_recovery(&mut self) {
        let node = &self.parts.node;
        let Some(recovered_at) = node.member().and_then(|member| member.group()?.recovered_at) else { return };
        let (_, own) = self.follower.restored();
        let is_due = own < recovered_at.plus(RESTORE_PAUSE_MS) && !node.env.canary(Canary::BucketNotTakenOver);
        if is_due && self.writes() && self.unwritten.is_empty() {
            crate::sometimes!("a recovered replica group took its bucket over");
            tracing::info!("taking the bucket over after the recovery");
            let paused_until = node.wall().max(recovered_at).plus(RESTORE_PAUSE_MS);
            self.unwritten.push_back(Change::Restored { is_read_only: false, paused_until });
        }
    }

    async fn adopt(&mut self, mut catalog: Box<Catalog>) -> Result<(), TierError> {
        if self.follower.flaw().is_none() || !self.parts.node.role.takes_writes() {
            return Ok(());
        }
        (catalog.is_read_only, catalog.paused_until) = self.follower.restored();
        // The rebuilt catalog lists objects to delete. Keep them until there is a newer backup, since the existing
        // backups may still refer to them.
        let end = self.parts.log.store.end().0;
        catalog.trash.iter_mut().for_each(|trash| trash.dropped_at = end + 1);
        crate::sometimes!("a corrupt catalog was rebuilt from the bucket");
        self.write(catalog.id, &Change::State(catalog)).await
    }
}

fn log_expiry(catalog: &Catalog, dropped: &Dropped) {
    let mut by_topic = BTreeMap::<&str, u64>::new();
    for (queue, kept) in &dropped.raised {
        *by_topic.entry(&queue.0).or_default() +=
            catalog.queues.get(queue).map_or(0, |old| kept.lowest.saturating_sub(old.lowest));
    }
    by_topic.retain(|_, messages| *messages > 0);
    if !by_topic.is_empty() {
        let topics =
            Vec::from_iter(by_topic.iter().take(LOGGED_MAX).map(|(topic, count)| format!("{topic}:{count}"))).join(" ");
        tracing::info!(messages = by_topic.values().sum::<u64>(), topics, "messages have expired in the bucket");
    }
}
