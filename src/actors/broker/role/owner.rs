//! Executes the commands of `ha::leadership` for the `Broker` actor, without waiting for any I/O.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use tokio::sync::oneshot;

use super::promotion::{PromotionHandle, nodes_needed};
use crate::actors::broker::delayed::{self, DelayHandle};
use crate::actors::broker::following;
use crate::actors::broker::handle::{Promoted, RoleHandle, RoleMessage};
use crate::actors::broker::members::standing_of;
use crate::actors::broker::promotion_record::forget_role;
use crate::actors::broker::registration::RegistrarHandle;
use crate::actors::broker::slave_sync::SlaveSyncHandle;
use crate::actors::broker::timed::TimerHandle;
use crate::actors::state::{Log, Node, Replication, Tables};
use crate::broker::Effect;
use crate::env::spawn;
use crate::ha::leadership::{Command, Event, Leadership, NotPromoted};
use crate::ha::replicas::Needed;
use crate::nameserver::Master;
use crate::proto::PhysicalOffset;

/// How often a slave without a master asks the NameServers for one.
const MASTER_LOOKUP_INTERVAL: Duration = Duration::from_secs(2);

/// What the `Broker` actor works on, and the addresses of the children that it directs.
pub(crate) struct RoleOwner {
    node: Arc<Node>,
    log: Arc<Log>,
    tables: Arc<Tables>,
    replication: Arc<Replication>,
    myself: RoleHandle,
    pub registrar: RegistrarHandle,
    pub slave_sync: SlaveSyncHandle,
    pub promotion: PromotionHandle,
    pub delay: DelayHandle,
    pub timer: TimerHandle,
}

impl RoleOwner {
    /// Creates the owner with unbound child addresses. Each is bound when its actor is spawned.
    pub(crate) fn new(
        node: &Arc<Node>,
        log: &Arc<Log>,
        tables: &Arc<Tables>,
        replication: &Arc<Replication>,
        myself: &RoleHandle,
    ) -> Arc<RoleOwner> {
        Arc::new(RoleOwner {
            node: Arc::clone(node),
            log: Arc::clone(log),
            tables: Arc::clone(tables),
            replication: Arc::clone(replication),
            myself: myself.clone(),
            registrar: RegistrarHandle::default(),
            slave_sync: SlaveSyncHandle::default(),
            promotion: PromotionHandle::default(),
            delay: DelayHandle::default(),
            timer: TimerHandle::default(),
        })
    }

    /// Whether this broker is a member of a replica group with automatic failover.
    pub(super) fn is_member(&self) -> bool {
        self.node.member().is_some()
    }

    /// The rules for this broker's role changes, in their first state.
    pub(super) fn new_leadership(&self) -> Leadership {
        Leadership::new(self.node.role.clone()).for_member(self.is_member())
    }

    /// Passes `event` to the rules, executes their commands, and notifies `done`. If the event ends a promotion,
    /// returns its result.
    pub(super) fn on(
        &self,
        leadership: &mut Leadership,
        event: Event,
        mut done: Option<oneshot::Sender<()>>,
    ) -> Option<Result<Promoted, NotPromoted>> {
        let mut commands = Vec::new();
        let mut promotion = None;
        leadership.on(event, self.node.now(), &mut commands);
        for command in commands {
            match command {
                Command::Follow { master, replaced } => self.follow(master, replaced),
                Command::Leave { master } => self.leave(master, done.take()),
                Command::MasterRegistered(true) => tracing::info!("a master is registered with the NameServers"),
                Command::MasterRegistered(false) => tracing::info!("no master is registered with the NameServers"),
                Command::LookForMasterLater => {
                    self.myself.tell_after(
                        MASTER_LOOKUP_INTERVAL,
                        RoleMessage::Report { event: Event::MasterLookupDue, done: None },
                    );
                }
                Command::LookForMaster => self.registrar.look_for_master(),
                Command::ProbeExcluded(master) => self.probe_excluded(master),
                Command::RenewLease { since } => {
                    self.replication.named_master.fetch_max(since.0, Ordering::AcqRel);
                }
                Command::StepDown { by } => self.step_down(&by),
                Command::RunStep { step, despite_others, old_master } => {
                    self.promotion.run(step, despite_others, old_master)
                }
                Command::Lead { old_master } => promotion = Some(Ok(self.lead(old_master))),
                Command::ResumeFollowing => self.log.writer.set_following(true),
                Command::RefusePromotion(why) => promotion = Some(Err(why)),
            }
        }
        if let Some(done) = done {
            let _ = done.send(());
        }
        promotion
    }

    /// Starts replicating from `master`. The setting `haMasterAddress` overrides its HA address, unless a promotion has
    /// `replaced` the master that the setting was meant for.
    fn follow(&self, master: Master, replaced: bool) {
        let settings = self.node.settings();
        let log_address = Some(settings.config.ha_master_address.as_str()).filter(|set| !set.is_empty() && !replaced);
        following::start(&self.replication, &self.slave_sync, master, log_address);
    }

    /// Stops replicating the log, then registers to learn of the next master. `done` is notified once nothing more of
    /// the old master's log can arrive.
    fn leave(&self, master: Option<Master>, done: Option<oneshot::Sender<()>>) {
        if let Some(master) = master {
            tracing::info!(master = master.address, "leaving the master: another slave is being promoted");
        }
        let stopped = self.replication.replica.begin_stop();
        let tables = Arc::clone(&self.tables);
        spawn(async move {
            stopped.await;
            tables.submit(vec![Effect::Register]);
            if let Some(done) = done {
                let _ = done.send(());
            }
        });
    }

    fn probe_excluded(&self, master: Master) {
        let env = self.node.env.clone();
        let myself = self.myself.clone();
        spawn(async move {
            if let Some(standing) = standing_of(&env, &master.address).await.filter(|standing| standing.is_master) {
                myself.notify(Event::ExcludedIsMaster { master, state_version: standing.state_version });
            }
        });
    }

    fn step_down(&self, by: &str) {
        let config = &self.node.settings().config;
        forget_role(&self.node.env, config);
        tracing::error!(
            broker = config.broker_name,
            by,
            "another broker was promoted to master: this one is fenced and takes no messages; restart it as a slave"
        );
    }

    /// Completes a promotion: starts delivering delayed and timed messages, registers as the master, and keeps fencing
    /// the old one.
    fn lead(&self, old_master: Option<String>) -> Promoted {
        let Self { node, log, tables, replication, .. } = self;
        // Nothing was written since the epoch began, so the log's end is the position of the promotion. The epoch's
        // start would not do: a log's first epoch starts earlier.
        let epoch = replication.ha.epochs().last().map_or(0, |epoch| i64::from(epoch.number));
        let promoted = Promoted { epoch, end: log.store.end() };
        tables.locks().on_promoted(node.now());
        replication.ha.signal().notify();
        replication.ha.quorum().set_needed(match nodes_needed(node, replication) {
            0 => Needed::WithSlave(node.settings().config.sync_replicas()),
            count => Needed::Now(count),
        });
        let mut effects = Vec::new();
        let progress = tables.delays().snapshot(node.wall());
        *tables.delays() = delayed::restored(&log.store, &node.settings().config, progress, &mut effects);
        tables.submit(effects);
        // Retention must keep the whole log until the timer knows which timed messages are pending.
        log.store.pin(Some(PhysicalOffset(0)));
        // The delay progress may have been lowered to the queues' ends. Save it before new messages reuse those
        // offsets.
        self.delay.save();
        self.delay.wake(node.now());
        self.timer.wake(node.now());
        self.registrar.register();
        if let Some(address) = old_master {
            self.promotion.keep_fencing(address);
        }
        tracing::warn!(epoch, end = promoted.end.0, "this broker is the master now");
        promoted
    }
}
