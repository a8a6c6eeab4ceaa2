//! What the agent tells the controllers, and what it saves of their decisions.

use super::member_file::Stage;
use super::{Agent, Parts};
use crate::actors::broker::members::members_of;
use crate::actors::broker::promotion_record::{PromotionRecord, SavedRole};
use crate::actors::failover::Phase;
use crate::broker::role::MASTER_ID;
use crate::ha::group::ReplicaGroup;
use crate::proto::controller::{Application, Group, Heartbeat, HeartbeatAnswer, Member, Report};
use crate::store::FlushMode;

/// A start that waits says why after this many ms, and then only when the reason changes.
const SAY_AFTER_MS: u64 = 2_000;
/// The same while it copies the master, when the reason is its progress.
const SAY_PROGRESS_AFTER_MS: u64 = 30_000;
/// How often a new store asks the NameServers whether a master runs without failover, in ms.
const LOOK_EVERY_MS: u64 = 1_000;

impl Agent {
    /// At the start of a run.
    pub(super) fn prepare_application(&mut self) {
        let Parts { failover, node, log, replication, .. } = &self.parts;
        let (record, config, store) = (self.file.record(), &node.settings().config, &log.store);
        if record.id.is_some() && store.min().0 > record.oldest {
            self.lost_before = store.min().0;
            tracing::warn!(
                "the log began at {} and now begins at {}; this member is trusted again once it has fetched the \
                 lost segments from the master",
                record.oldest,
                self.lost_before
            );
        }
        let member = Member {
            store: record.store,
            start: failover.standing().start,
            address: node.route_address(),
            ha_address: node.route_ha_address(),
            learner: node.settings().extra.async_learner,
            sync_flush: store.flush_mode() == FlushMode::Sync,
            min_in_sync: config.min_in_sync_replicas as usize,
        };
        let clean = record.clean.filter(|clean| store.end().0 >= clean.end && self.lost_before == 0);
        self.application = Application {
            cluster: config.broker_cluster_name.clone(),
            member,
            id: record.id.or(failover.wanted_id.filter(|_| node.role.broker_id() != MASTER_ID)),
            clean_start: clean.map(|clean| clean.start),
            ..Application::default()
        };
        if record.stage == Stage::MovingIn {
            let (past, known) = (&mut self.application.past, replication.group.get());
            past.was_master = node.role.broker_id() == MASTER_ID;
            past.expected = known.slaves;
            past.expected.insert(MASTER_ID);
        }
    }

    /// The application as it is now. It is sent again if the controllers have lost their files.
    async fn application(&mut self) -> Application {
        let Parts { node, tables, replication, .. } = &self.parts;
        let record = self.file.record();
        // A new store must not found a group beside a master that has yet to be restarted with failover.
        let is_new = record.group.is_none() && record.stage == Stage::Member;
        if is_new && replication.ha.epochs().last().is_some() {
            // Nor may a part of that master's log found one, while the master is down.
            self.application.past.expected.insert(MASTER_ID);
        } else if is_new && node.now().since(self.looked) >= LOOK_EVERY_MS {
            let members = members_of(&node.env, &node.settings().config).await;
            let masters = members.iter().filter(|(id, _)| *id == MASTER_ID as i64);
            self.application.past.expected = masters.map(|_| MASTER_ID).collect();
            self.looked = node.now();
        }
        let mut application = self.application.clone();
        (application.id, application.group) = (record.id.or(application.id), record.group);
        let past = &mut application.past;
        if record.group.is_some() {
            past.expected = record.members.clone();
        }
        past.version = record.version.max(self.acted.0);
        past.epoch =
            replication.ha.epochs().last().map_or(0, |epoch| epoch.number).max(self.parts.failover.standing().epoch());
        past.state_version = tables.topics().version().state_version;
        past.is_master = node.role.takes_writes();
        application
    }

    /// Sets what the next heartbeats say. What an election may wait for goes out at once.
    pub(super) async fn report(&mut self, leader: Option<&HeartbeatAnswer>) {
        let fitness = self.watch_fitness(leader);
        let standing = self.parts.failover.standing();
        if self.file.record().is_released() {
            return self.parts.failover.links.stop();
        }
        let behind = self.catch_up_with(leader.and_then(|answer| answer.running_master.as_ref()));
        let must_apply = standing.id.is_none() || leader.is_some_and(|answer| answer.apply);
        let application = if must_apply { Some(self.application().await) } else { None };
        if standing.id.is_none() {
            self.say_awaited(leader);
        }
        let Parts { failover, node, log, replication, .. } = &self.parts;
        let (now, ha, end) = (node.now(), &replication.ha, log.store.end().0);
        let follows = standing.phase == Phase::Slave && self.acted.1.is_some();
        let silence_max = node.settings().extra.controller_heart_beat_timeout_mills * 3 / 4;
        let misses_master = follows && ha.heard_master().is_none_or(|heard| now.since(heard) > silence_max);
        self.missing_since = self.missing_since.or(Some(now)).filter(|_| misses_master);
        self.unconfirmed.note(if follows { ha.master_confirmed() } else { end }, end, now);
        let has_failed = log.store.has_failed();
        let stuck_ms = match standing.phase {
            Phase::Master | Phase::HandingOver if has_failed => u64::from(u32::MAX),
            Phase::Master | Phase::HandingOver => ha.quorum().stuck_ms(),
            _ => self.unconfirmed.age(now).max(self.missing_since.map_or(0, |since| now.since(since))),
        };
        let report = Report {
            version: self.acted.0,
            epoch: standing.epoch(),
            ready: standing.phase == Phase::Slave && !has_failed,
            promoting: standing.phase == Phase::Promoting,
            misses_master,
            stuck_ms,
            end,
            behind,
            epochs: (standing.phase == Phase::Slave && !follows).then(|| ha.epochs().encode()),
            begin: log.store.min().0,
            fitness,
        };
        let Member { store, start, .. } = self.application.member;
        let new = Heartbeat { name: failover.name.clone(), store, start, application, report, ..Default::default() };
        let urgent = |it: &Heartbeat| {
            (it.start, it.application.is_some(), it.report.ready, it.report.misses_master, it.report.epochs.is_some())
        };
        failover.links.tell(new, |old, new| urgent(old) != urgent(new));
        let oldest = log.store.min().0;
        if standing.id.is_some() && self.lost_before == 0 {
            // A save that fails is logged, and tried again.
            let _ = self.file.change(|record| record.oldest = oldest).await;
        }
    }

    fn say_awaited(&mut self, leader: Option<&HeartbeatAnswer>) {
        let now = self.parts.node.now();
        if now.since(self.said.0) < if self.catch_up.is_copying() { SAY_PROGRESS_AFTER_MS } else { SAY_AFTER_MS } {
            return;
        }
        let troubles = self.parts.failover.links.troubles();
        let awaited = match leader.and_then(|answer| answer.awaited.clone()) {
            Some(awaited) => awaited,
            None if troubles.is_empty() => "the controllers".to_owned(),
            None => format!("a majority of the controllers; these do not respond: {}", troubles.join(", ")),
        };
        if awaited != self.said.1 {
            tracing::info!("before it joins its group, this broker waits for {}", awaited.escape_debug());
        }
        self.said = (now, awaited);
    }

    /// Saves who it is, before it acts as that.
    pub(super) async fn remember(&mut self, group: &Group, id: u64) -> Result<(), String> {
        let members: std::collections::BTreeSet<u64> = group.members.keys().copied().collect();
        let is_trusted = group.trusts(id) && self.acted.0 > 0;
        if is_trusted {
            self.lost_before = 0;
        }
        let oldest = self.parts.log.store.min().0;
        let change = self.file.change(|record| {
            if record.id.is_none() {
                record.oldest = oldest;
            }
            if (record.id, &record.members) != (Some(id), &members) {
                (record.stage, record.group, record.id) = (Stage::Member, Some(group.id), Some(id));
                (record.version, record.members) = (group.version, members);
            }
        });
        change.await
    }

    /// Saves the role that it has in `group` as settings, for promotion by hand.
    pub(super) async fn release(&mut self, group: &Group, id: u64) -> Result<(), String> {
        let Parts { node, tables, replication, .. } = &self.parts;
        let (master, state_version) = (group.master.unwrap_or(MASTER_ID), i64::from(group.epoch));
        let slaves = group.members.keys().copied().filter(|member| *member != master).collect();
        let known = ReplicaGroup { nodes_needed: group.min_in_sync, promoted_id: master, slaves, state_version };
        replication.group.change(|own| *own = known).await;
        let (stage, settings) = if master == id {
            let role = SavedRole::new(id, state_version, group.min_in_sync);
            PromotionRecord::of(&node.env, &node.settings().config).write(&role).await?;
            (Stage::ReleasedMaster, role.settings())
        } else {
            (Stage::ReleasedSlave, format!("brokerId={id}\nbrokerRole=SLAVE\n"))
        };
        if let Ok(Err(error)) = tables.flusher.update_settings(settings).await {
            tracing::warn!(%error, "cannot write the role to the settings file");
        }
        self.file.change(|record| (record.stage, record.id) = (stage, Some(id))).await
    }
}
