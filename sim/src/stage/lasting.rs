//! Checks liveness during a plan's lasting faults, which strike after the temporary faults have healed and then stay in
//! force. The workloads have to finish and pass their checkers before the lasting faults end.

use std::time::Duration;

use metaq::actors::failover::Phase as MemberPhase;
use metaq::proto::remoting::{Command, request, response};
use parking_lot::MutexGuard;

use super::Stage;
use crate::checkers::Violation;
use crate::client::Remote;
use crate::client::requests::SendMessage;
use crate::faults::{DiskFate, Fault, GroupFault, OutageFault, role};
use crate::manual::RECOVERY;
use crate::payload::body_of;
use crate::plan::Phase;
use crate::world::{NodeId, Verdict};
use crate::{sometimes, workload};

/// The name of the checker that every replica group accepts a send within 20 s after the lasting faults strike.
pub(crate) const GOES_ON: &str = "a healthy majority goes on while a fault lasts";
const CARRIED_OUT: &str = "an administrator's request is carried out";

/// The time within which a master detects a full disk and hands over.
const NOTICED: Duration = Duration::from_secs(5);
/// The time after which a controller that lost its disk votes again. A lasting fault before then would be a second
/// simultaneous failure.
const VOTES_AGAIN: Duration = Duration::from_secs(5);
const LOOK_EVERY: Duration = Duration::from_millis(250);
const CALL_LIMIT: Duration = Duration::from_secs(4);

/// The progress of a run with workloads.
#[derive(Default)]
pub(crate) struct Progress {
    pub phase: Phase,
    /// When [`Phase::Struck`] began.
    pub struck_at: Duration,
    /// When [`Phase::Settled`] began.
    pub settled_at: Duration,
    /// Holds the generated workload between its preparation and its start.
    pub generated: Option<workload::generated::Prepared>,
    /// Holds the reference model of the workload `tier` between its preparation and its start.
    pub tier: workload::generated::model::Model,
    victims: Vec<NodeId>,
    /// The number of workloads that have not finished.
    running: usize,
}

fn empties_disk(fault: &Fault) -> bool {
    matches!(
        fault,
        Fault::Group(GroupFault::DiskEmptied { .. } | GroupFault::SnapshotRestored { .. })
            | Fault::Outage(OutageFault::Outage { disk: DiskFate::Emptied, .. })
    )
}

impl Stage {
    pub fn progress(&self) -> MutexGuard<'_, Progress> {
        self.progress.lock()
    }

    pub fn phase(&self) -> Phase {
        self.progress().phase
    }

    /// Waits for the beginning of a phase.
    pub async fn reach(&self, phase: Phase) {
        while self.phase() < phase {
            self.world.sleep(LOOK_EVERY).await;
        }
    }

    /// The machine of a broker's current master, with or without automatic failover.
    pub fn present_master(&self, broker: usize) -> NodeId {
        self.master(broker).unwrap_or_else(|| self.roles().brokers[broker])
    }

    /// True if no lasting fault has struck this machine.
    pub fn is_spared(&self, node: NodeId) -> bool {
        !self.progress().victims.contains(&node)
    }

    /// Whether a broker machine is serving and has no lasting fault. With automatic failover, its current process must
    /// also be in the in-sync set and eligible for election.
    pub fn is_well(&self, node: NodeId) -> bool {
        let is_trusted = || {
            let group = self.group(self.broker_of(node)?)?;
            let standing = self.status(node)?.standing;
            let is_this_start = group.members.get(&standing.id?)?.start == standing.start;
            let serves = matches!(standing.phase, MemberPhase::Master | MemberPhase::Slave);
            Some(is_this_start && serves && group.trusts(standing.id?))
        };
        self.world.is_serving(node)
            && self.is_spared(node)
            && (self.plan.failover.is_none() || is_trusted() == Some(true))
    }

    /// Sends one admin request to a broker's current master, and returns the response if it is a success.
    pub async fn ask_master(&self, broker: usize, request: Command) -> Option<Command> {
        self.call_master(broker, request).await.filter(|answer| answer.code == response::SUCCESS)
    }

    /// Retries an admin request to a broker's current master until it succeeds, or until the master responds that it
    /// has no messages to return.
    pub async fn insist(&self, broker: usize, request: Command) -> Result<Command, Violation> {
        self.insist_on(broker, request, &[response::SUCCESS, response::PULL_NOT_FOUND, response::POLLING_TIMEOUT]).await
    }

    /// Retries an admin request to a broker's current master until the response has one of `codes`, for up to
    /// [`RECOVERY`].
    pub async fn insist_on(&self, broker: usize, request: Command, codes: &[i32]) -> Result<Command, Violation> {
        let deadline = self.world.now() + RECOVERY;
        loop {
            match self.call_master(broker, request.clone()).await {
                Some(answer) if codes.contains(&answer.code) => return Ok(answer),
                // The request creates a user, and an earlier attempt, whose response was lost, has already succeeded.
                Some(answer) if answer.remark.as_ref().is_some_and(|it| it.ends_with("exists already")) => {
                    return Ok(answer);
                }
                last if self.world.now() > deadline => {
                    let describe =
                        |answer: Command| format!("code {}, {:?}", answer.code, answer.remark.unwrap_or_default());
                    let last = last.map_or("no response".to_owned(), describe);
                    let name = request::name(request.code).unwrap_or("a request");
                    let finding = format!("{name} to broker-{broker} keeps failing: {last}");
                    return Err(Violation::new(CARRIED_OUT, finding));
                }
                _ => self.world.sleep(LOOK_EVERY).await,
            }
        }
    }

    /// Calls [`Stage::insist`] for every broker.
    pub async fn insist_everywhere(&self, request: Command) -> Verdict {
        for broker in 0..self.members.len() {
            self.insist(broker, request.clone()).await?;
        }
        Ok(())
    }

    /// Reports a workload's violation, if `verdict` is one.
    pub fn report_violation(&self, verdict: Verdict) {
        if let Err(violation) = verdict {
            self.world.violated(violation);
        }
    }

    pub(super) fn start_workloads(&self) {
        self.progress().running = self.plan.workloads.len();
        for work in self.plan.workloads.clone() {
            let stage = self.clone();
            madsim::task::spawn_local(async move {
                stage.report_violation(workload::run(&stage, work).await);
                stage.progress().running -= 1;
            });
        }
    }

    /// Applies the lasting faults to a fully recovered cluster, and waits until the workloads have finished.
    pub(super) async fn outlast(&self) -> Verdict {
        let world = &self.world;
        let lasting = &self.plan.lasting;
        // Make the disks' latency steady, since a slow fsync would be an additional fault.
        self.servers().into_iter().for_each(|node| world.disk(node).make_steady());
        let is_emptied = self.plan.faults.iter().any(|it| empties_disk(&it.fault));
        if is_emptied && !lasting.is_empty() && self.plan.failover.is_some() {
            world.sleep(VOTES_AGAIN).await;
        }
        let victim = |fault: &Fault| role::find(world, &fault.machine()?);
        let victims = lasting.iter().filter_map(victim).collect();
        let mut stalled = Vec::new();
        let running = self.progress().running;
        *self.progress() =
            Progress { phase: Phase::Struck, struck_at: world.now(), victims, running, ..Progress::default() };
        if !lasting.is_empty() {
            world.sleep(LOOK_EVERY * 4).await;
            // Resolve the victims again: a role such as `@master` may have moved to another machine during the sleep.
            let struck = Vec::from_iter(lasting.iter().filter_map(victim));
            self.progress().victims.extend(struck);
            stalled.extend(lasting.iter().filter(|it| it.kind().name == "stall").filter_map(victim));
            lasting.iter().for_each(|fault| fault.apply(world));
            world.sleep(NOTICED).await;
            let probe = SendMessage::new("probes", 0).command(body_of(0, 8));
            let stuck = |refused: Violation| {
                let finding =
                    format!("no send succeeds, which is right if the plan leaves no majority: {}", refused.finding);
                Violation::new(GOES_ON, finding)
            };
            self.insist_everywhere(probe).await.map_err(stuck)?;
        }
        world.step("the servers have settled");
        self.progress().settled_at = world.now();
        self.progress().phase = Phase::Settled;
        while self.progress().running > 0 {
            world.sleep(LOOK_EVERY).await;
        }
        sometimes!(!self.losses().is_empty(), "workloads were judged after an allowed loss");
        sometimes!("all workloads were judged");
        sometimes!(!lasting.is_empty(), "workloads finished while a fault lasted");
        // Healing does not end an fsync that already hangs, so cut the power of the stalled machines.
        stalled.into_iter().for_each(|node| world.power_cut(node));
        Ok(())
    }

    pub(crate) async fn call_master(&self, broker: usize, request: Command) -> Option<Command> {
        let mut remote = Remote::new(self.world.env(self.clients.admin), self.address(self.present_master(broker)));
        remote.call(request, CALL_LIMIT).await.ok()
    }
}
