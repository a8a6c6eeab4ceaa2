//! A broker's part in switching its replica group to automatic failover (*adoption*), and back.
//!
//! Before a running group is adopted, its other brokers catch up with its master, which keeps serving. An existing
//! slave replicates from that master anyway. A broker with a new store replicates like an ordinary slave, but does not
//! register with the NameServers, and no send waits for it.

use super::messages::{Command, Facts};
use super::record::{MemberRecord, Stage};
use super::{Member, State};
use crate::broker::role::MASTER_ID;
use crate::env::Millis;
use crate::ha::group::ReplicaGroup;
use crate::ha::pace::Pace;
use crate::nameserver::Master;
use crate::proto::controller::Group;

/// How often a broker with a new, empty store asks the NameServers whether its broker name has a master that runs
/// without automatic failover, in ms.
const LOOK_UP_EVERY_MS: u64 = 1_000;

#[derive(Default)]
pub(super) struct CatchUp {
    /// The master, still running without automatic failover, from which this broker fills its new store.
    copied: Option<Master>,
    pace: Pace,
    /// The bytes that this broker lacks of the running master's log; `None` once it has caught up. See
    /// [`Report::behind`](crate::proto::controller::Report::behind).
    pub(super) behind: Option<u64>,
}

impl Member {
    pub(crate) fn is_copying_manual_master(&self) -> bool {
        matches!(&self.state, State::Joining(catch_up) if catch_up.copied.is_some())
    }

    pub(super) fn prepare_adoption(&mut self, facts: &Facts, now: Millis, out: &mut Vec<Command>) {
        if self.record.group.is_some() || self.record.is_released() || self.record.recovery.is_some() {
            return;
        }
        self.catch_up(facts, now, out);
        if self.record.stage == Stage::MovingIn {
            return;
        }
        // A broker with a new store must not form a replica group without the existing master, which may not have been
        // restarted with automatic failover yet.
        if facts.epochs.last().is_some() {
            // This broker has copied part of the existing master's log. It must not form a group while that master is
            // down.
            self.application.past.expected.insert(MASTER_ID);
        } else if self.looked_up.is_none_or(|at| now.since(at) >= LOOK_UP_EVERY_MS) {
            out.push(Command::LookUpManualMaster);
        }
    }

    pub(super) fn on_manual_master_looked_up(&mut self, is_registered: bool, now: Millis) {
        self.application.past.expected = is_registered.then_some(MASTER_ID).into_iter().collect();
        self.looked_up = Some(now);
    }

    fn catch_up(&mut self, facts: &Facts, now: Millis, out: &mut Vec<Command>) {
        let is_new_store = matches!(self.state, State::Joining(_));
        let (State::Joining(catch_up) | State::Manual(catch_up)) = &mut self.state else { return };
        catch_up.behind = match self.leader.as_ref().and_then(|answer| answer.running_master.as_ref()) {
            _ if facts.takes_writes => None,
            None => Some(0),
            Some(running) => {
                let master = Master { address: running.address.clone(), ha_address: running.ha_address.clone() };
                if is_new_store && catch_up.copied.as_ref() != Some(&master) {
                    catch_up.copied = Some(master.clone());
                    out.push(Command::CopyManualMaster(master));
                }
                let has_caught_up = catch_up.pace.note(facts.log_end, running.end, now) && facts.is_copying_all;
                (!has_caught_up).then(|| running.end.saturating_sub(facts.log_end))
            }
        };
    }

    /// Returns the command that saves this broker's current role in `group`, when the group goes back to manual
    /// promotion.
    pub(super) fn release(&self, group: &Group, id: u64) -> Command {
        let master = group.master.unwrap_or(MASTER_ID);
        let mut record: MemberRecord = self.record.clone();
        record.id = Some(id);
        record.stage = if master == id { Stage::ReleasedMaster } else { Stage::ReleasedSlave };
        let group = ReplicaGroup {
            nodes_needed: group.min_in_sync,
            promoted_id: master,
            slaves: group.members.keys().copied().filter(|member| *member != master).collect(),
            state_version: i64::from(group.epoch),
        };
        Command::SaveManualRole { id, group, record }
    }
}
