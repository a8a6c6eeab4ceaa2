//! Builds a broker's heartbeat to the controllers: its application to join after a start, and its current state.

use std::collections::BTreeSet;

use super::messages::{Command, Facts};
use super::record::{MemberRecord, Stage};
use super::standing::{Phase, Standing};
use super::{Member, State};
use crate::broker::role::MASTER_ID;
use crate::config::broker::{BrokerSettings, FlushDiskType};
use crate::env::{Canaries, Canary, Millis};
use crate::ha::in_sync::LagTimer;
use crate::ha::succession::Succession;
use crate::proto::controller::{self, Application, Heartbeat, Report};

/// The inputs for creating a [`Member`]: the state of a broker whose store has just been opened.
pub(crate) struct Start<'a> {
    pub settings: &'a BrokerSettings,
    pub standing: Standing,
    pub record: MemberRecord,
    pub succession: Succession,
    pub address: String,
    pub ha_address: String,
    /// The `brokerId` that the operator has set, if that is above 0.
    pub configured_id: Option<u64>,
    /// Whether the broker has opened its store as a master because of its settings, not by an election.
    pub is_manual_master: bool,
    /// The ids of the slaves that the broker knows from when it ran without automatic failover.
    pub manual_slaves: BTreeSet<u64>,
    pub log_min: u64,
    pub log_end: u64,
    pub canaries: Canaries,
}

impl Start<'_> {
    /// Returns the position before which the disk has lost the log; 0 if it has lost nothing.
    pub(crate) fn lost_before(&self) -> u64 {
        if self.record.id.is_some() && self.log_min > self.record.oldest { self.log_min } else { 0 }
    }

    pub(super) fn application(&self) -> Application {
        let config = &self.settings.config;
        let record = &self.record;
        let is_whole = |end| self.log_end >= end || self.canaries.has(Canary::ShortenedLogTrusted);
        let clean = record.clean.filter(|clean| is_whole(clean.end) && self.lost_before() == 0);
        let mut application = Application {
            cluster: config.broker_cluster_name.clone(),
            member: controller::Member {
                store: record.store,
                start: self.standing.start,
                address: self.address.clone(),
                ha_address: self.ha_address.clone(),
                learner: config.async_learner,
                sync_flush: config.flush_disk_type == FlushDiskType::SyncFlush,
                min_in_sync: config.min_in_sync_replicas as usize,
            },
            id: record.id.or(self.configured_id.filter(|_| !self.is_manual_master)),
            clean_start: clean.map(|clean| clean.start),
            ..Application::default()
        };
        if record.stage == Stage::MovingIn {
            application.past.was_master = self.is_manual_master;
            application.past.expected = self.manual_slaves.iter().copied().chain([MASTER_ID]).collect();
        }
        application
    }
}

/// A slave's view of the master that it follows.
pub(super) struct MasterLink {
    pub(super) epoch: i32,
    unconfirmed: LagTimer,
    missing_since: Option<Millis>,
}

impl MasterLink {
    pub(super) fn new(epoch: i32) -> MasterLink {
        MasterLink { epoch, unconfirmed: LagTimer::default(), missing_since: None }
    }

    fn report(&mut self, facts: &Facts, silence_ms_max: u64, now: Millis, report: &mut Report) {
        report.misses_master = facts.heard_master.is_none_or(|heard| now.since(heard) > silence_ms_max);
        self.missing_since = self.missing_since.or(Some(now)).filter(|_| report.misses_master);
        self.unconfirmed.note(facts.master_confirmed, facts.log_end, now);
        report.stuck_ms = self.unconfirmed.age(now).max(self.missing_since.map_or(0, |since| now.since(since)));
    }
}

/// Whether the heartbeat `new` must be sent to the controllers at once, because it differs from the previous one,
/// `old`, in something that an election may wait for.
pub(crate) fn is_urgent(old: &Heartbeat, new: &Heartbeat) -> bool {
    let awaited = |Heartbeat { start, application, report, .. }: &Heartbeat| {
        (*start, application.is_some(), report.ready, report.misses_master, report.epochs.is_some())
    };
    awaited(old) != awaited(new)
}

impl Member {
    /// Whether this broker still waits for the controllers to admit it to its replica group after its start.
    pub(crate) fn is_waiting_to_join(&self) -> bool {
        self.standing.id.is_none() && !self.record.is_released()
    }

    /// Returns the leading controller's description of the brokers that it waits for before it forms the replica group.
    pub(crate) fn awaited(&self) -> Option<&str> {
        self.leader.as_ref()?.awaited.as_deref()
    }

    pub(super) fn on_heartbeat_due(&mut self, facts: &Facts, now: Millis, out: &mut Vec<Command>) {
        if self.record.is_released() {
            return out.push(Command::StopHeartbeats);
        }
        // Controllers that have lost their files ask for the application again.
        let must_apply = self.standing.id.is_none() || self.leader.as_ref().is_some_and(|answer| answer.apply);
        out.push(Command::SendHeartbeat(Box::new(Heartbeat {
            name: self.name.clone(),
            store: self.record.store,
            start: self.standing.start,
            application: must_apply.then(|| self.application(facts)),
            report: self.report(facts, now),
            former_groups: self.record.former_groups.clone(),
            ..Heartbeat::default()
        })));
        if self.standing.id.is_some() && self.lost_before == 0 && self.record.oldest != facts.log_min {
            let mut record = self.record.clone();
            record.oldest = facts.log_min;
            out.push(Command::SaveRecord(record));
        }
    }

    fn application(&self, facts: &Facts) -> Application {
        let mut application = self.application.clone();
        let record = &self.record;
        application.id = record.id.or(application.id);
        application.group = record.group;
        let past = &mut application.past;
        if record.group.is_some() {
            past.expected = record.members.clone();
        }
        past.version = record.version.max(self.version);
        past.epoch = facts.epochs.last().map_or(0, |epoch| epoch.number).max(self.standing.epoch());
        past.state_version = facts.state_version;
        past.is_master = facts.takes_writes;
        past.recovery.clone_from(&record.recovery);
        application
    }

    fn report(&mut self, facts: &Facts, now: Millis) -> Report {
        let mut report = Report {
            version: self.version,
            epoch: self.standing.epoch(),
            ready: self.standing.phase == Phase::Slave && !facts.has_store_failed,
            end: facts.log_end,
            begin: facts.log_min,
            has_confirmed: facts.confirmed > 0,
            fitness: self.succession.reported(now),
            timer_lags: self.standing.phase == Phase::Slave && facts.timer_lags,
            promises_less: self.standing.phase == Phase::Slave && facts.promises_less,
            ..Report::default()
        };
        match &mut self.state {
            State::Manual(catch_up) | State::Joining(catch_up) => report.behind = catch_up.behind,
            State::Slave(Some(link)) => link.report(facts, self.silence_ms_max, now, &mut report),
            State::Slave(None) => report.epochs = Some(facts.epochs.encode()),
            State::Promoting(_) => report.promoting = true,
            State::Master(_) | State::HandingOver(_) => {
                report.stuck_ms = if facts.has_store_failed { u64::from(u32::MAX) } else { facts.stuck_ms };
            }
            State::Reopening(_) => {}
        }
        report
    }
}
