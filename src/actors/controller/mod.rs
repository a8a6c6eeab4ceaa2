//! The controller, which elects the master of each replica group. It runs in every NameServer that has peers, and the
//! controllers agree by Raft.
//!
//! The rules are in [`crate::controller`]. The actor feeds them heartbeats and proposes what they decide. Requests that
//! wait for a majority do so in their own futures, so the actor never waits.

mod actor;
pub(crate) mod apache;
mod raft;
mod relay;
pub(crate) mod service;

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use futures::future::Either;

use self::actor::{Arguments, ControllerActor, Message, Reports};
use self::raft::Consensus;
#[cfg(any(test, fuzzing))]
#[cfg(feature = "tokio")]
pub(crate) use self::raft::fuzzing;
pub(crate) use self::raft::{Founding, Setup, address_in_cluster, folder_in};
#[cfg(feature = "operations")]
pub(crate) use self::raft::{former_groups, has_state, set_state_aside};
use super::address::{Address, Stopping};
use crate::controller::{Change, Ordered, Refusal, Step, check_size};
use crate::env::{Canaries, Canary, Clock, ConnectionId, Retry, spawn_actor};
use crate::nameserver::ManagedGroup;
use crate::proto::controller::{Group, Heartbeat, HeartbeatAnswer, MasterRequest, Order, Overview, Wish};
use crate::proto::marks::MissedChange;
use crate::proto::standby::{StandbyAnswer, StandbyHeartbeat};

/// How long an operator's command waits for the master to hand its role over.
const HAND_OVER_LIMIT: Duration = Duration::from_secs(5);
/// How many times a master's request to hand its role to a slave is proposed again, when another change of the replica
/// group has been committed first.
const HAND_OVER_REPEATS: u32 = 2;
/// The pause between the two steps of a forced promotion in a replica group that the controllers do not manage yet. The
/// first step puts the group under their management, and its brokers need this time to react.
const FIRST_STEP_PAUSE: Duration = Duration::from_secs(1);

/// A running controller.
#[derive(Clone)]
pub struct ControllerHandle {
    actor: Address<Message>,
    consensus: Arc<Consensus>,
    clock: Arc<dyn Clock>,
    /// The longest time that a heartbeat's long poll is held. The broker sends no other heartbeat meanwhile.
    wait_max: Duration,
    has_inner_credentials: bool,
    canaries: Canaries,
}

/// The controller's options, taken from its NameServer's settings.
#[derive(Clone, Copy)]
pub(crate) struct Options {
    /// The time without heartbeats after which a broker counts as dead (`controllerHeartBeatTimeoutMills`).
    pub timeout_ms: u64,
    /// Whether the controllers move masters so that they are spread over the hosts (`spreadMasters`).
    pub spreads_masters: bool,
    pub has_inner_credentials: bool,
}

/// A controller's role in the Raft cluster, and its current problem, if any.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Status {
    /// The leader's address, if this controller has had contact with it within the last second.
    pub leader: Option<String>,
    /// Whether this controller is the leader, and a majority responds to it.
    pub is_leader: bool,
    /// Whether this controller is a Raft voter.
    pub is_voter: bool,
    /// Raft's term.
    pub term: u64,
    /// The peers that this controller waits for, or a misconfiguration and how to correct it.
    pub trouble: Option<String>,
}

/// Why a controller did not execute a request.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Declined {
    /// This controller is not the leader, and proposed nothing. Send the request to the leader.
    #[error("this controller is not the leader; {}", .leader.as_ref().map_or("no leader is known".to_owned(), |it| format!("ask {it}")))]
    NotLeader {
        /// The leader's address, if it is known.
        leader: Option<String>,
    },
    /// The outcome is unknown: the change may still take effect.
    #[error("the outcome is unknown: {0}")]
    Unsure(String),
    /// The controller's rules forbid the change.
    #[error(transparent)]
    Refused(#[from] Refusal),
}

impl From<Stopping> for Declined {
    fn from(_: Stopping) -> Declined {
        Declined::NotLeader { leader: None }
    }
}

/// Lets the simulator's checkers see inside a controller.
pub type Observer = Arc<dyn Fn(Observation) + Send + Sync>;

/// An event in a controller's Raft node, as reported to an [`Observer`]. Votes are ordered by term, then by candidate.
#[derive(Clone, Debug)]
#[cfg_attr(not(feature = "internals"), expect(dead_code, reason = "only the simulator reads the fields"))]
pub enum Observation {
    /// A voter has started, with this state from its files.
    Started { voter: u64, term: u64, voted_for: Option<u64>, last_index: Option<u64> },
    /// A voter has received a vote request. Overlapping requests may be observed as granted in any order.
    Asked { voter: u64, term: u64, candidate: u64 },
    /// A voter has granted its vote.
    Voted { voter: u64, term: u64, candidate: u64 },
    /// A voter acknowledges to the leader of `term` that it has stored the entries up to `index`.
    Stored { voter: u64, term: u64, index: u64 },
    /// The groups that an entry or a snapshot has changed, by broker name. A restart repeats some.
    Applied { cluster: u64, index: u64, groups: Vec<(String, Group)> },
}

impl ControllerHandle {
    /// Starts the controller. Does not wait for its peers.
    pub(crate) async fn start(setup: Setup, options: Options) -> Result<ControllerHandle> {
        let env = setup.env.clone();
        let folder = setup.folder.clone();
        let actor = Address::default();
        let notified = actor.clone();
        let consensus = Consensus::start(setup, Box::new(move || notified.tell(Message::Applied)))
            .await
            .with_context(|| format!("cannot use the controller's folder {}", folder.display()))?;
        let clock = Arc::clone(&env.clock);
        let canaries = env.canaries();
        let arguments = Arguments { env, consensus: Arc::clone(&consensus), options };
        actor.bind(spawn_actor(ControllerActor, arguments, None).await?);
        let wait_max = Duration::from_millis(options.timeout_ms / 2);
        let has_inner_credentials = options.has_inner_credentials;
        Ok(ControllerHandle { actor, consensus, clock, wait_max, has_inner_credentials, canaries })
    }

    /// This controller's Raft status, from local state alone.
    pub fn status(&self) -> Status {
        self.consensus.status()
    }

    /// The controllers and the replica groups, as this controller knows them.
    ///
    /// # Errors
    /// If the controller has stopped.
    pub async fn overview(&self) -> Result<Overview, Declined> {
        let Reports { groups, standbys } = self.actor.ask(Message::Reports).await?;
        let Status { leader, is_leader, trouble, .. } = self.status();
        let mut retired: std::collections::BTreeSet<String> = self.consensus.view(|view| {
            view.groups.iter().filter(|(_, group)| group.retired).map(|(name, _)| name.to_owned()).collect()
        });
        retired.extend(self.consensus.founding().retired.into_keys());
        let controllers = self.consensus.controllers();
        Ok(Overview { leads: is_leader, leader, controllers, groups, trouble, retired, standbys })
    }

    /// How far each standby is behind, as this controller has heard.
    #[cfg(feature = "tokio")]
    pub(crate) async fn standby_lags(&self) -> Result<Vec<crate::proto::standby::StandbyLag>, Declined> {
        Ok(self.actor.ask(Message::Reports).await?.standbys)
    }

    async fn standby_heartbeat(&self, heartbeat: StandbyHeartbeat) -> Result<StandbyAnswer, Declined> {
        self.actor.ask(|reply| Message::StandbyHeartbeat(heartbeat, reply)).await?
    }

    /// The [`Group::id`] of this broker name, if this controller can tell.
    pub(crate) fn group_id(&self, name: &str) -> Option<u64> {
        self.consensus.view(|view| view.groups.managed(name).filter(|_| view.is_informed).map(|group| group.id))
    }

    /// The replica groups whose master the controllers elect, except those that an operator has retired.
    pub(crate) fn managed_groups(&self) -> Vec<ManagedGroup> {
        self.consensus.view(|view| {
            let managed = view.groups.iter().filter(|(_, group)| !group.manual && !group.retired);
            managed
                .map(|(name, group)| ManagedGroup { name: name.to_owned(), cluster: group.cluster.clone() })
                .collect()
        })
    }

    /// Records a change of topics, consumer groups or users as pending for the replica groups that have missed it.
    async fn defer_change(&self, missed: MissedChange) -> Result<(), Declined> {
        check_size(&missed)?;
        if !self.has_inner_credentials && missed.edits.iter().any(|(row, _)| row.is_about_users()) {
            return Err(Refusal::Because("brokers copy users only with inner credentials".to_owned()).into());
        }
        let step = self.consensus.view(|view| view.groups.step_for(missed));
        self.consensus.propose(Change { name: String::new(), step }).await
    }

    /// Carries out an operator's order, and returns the group afterwards.
    ///
    /// # Errors
    /// Any [`Declined`].
    pub async fn order(&self, order: Order) -> Result<Group, Declined> {
        let group = self.carry_out(&order).await?;
        let has_others = self.consensus.view(|view| view.groups.all_managed().count() > 1);
        if matches!(order, Order::Promote { .. }) && has_others {
            let choice = Change { name: order.name().to_owned(), step: Step::Choose { epoch: group.epoch } };
            if let Err(why) = self.consensus.propose(choice).await {
                tracing::warn!(broker = order.name(), %why, "cannot record the chosen master; the balancer may move it");
            }
        }
        Ok(group)
    }

    async fn carry_out(&self, order: &Order) -> Result<Group, Declined> {
        let judge = || self.actor.ask(|reply| Message::Order(order.clone(), reply));
        match judge().await?? {
            Ordered::First(change) => self.consensus.propose(change).await?,
            ordered => return self.finish(order, ordered).await,
        }
        let first = self.group(order.name())?;
        self.clock.sleep(FIRST_STEP_PAUSE).await;
        // The first step has put the replica group under the controllers' management, which leads to an election. That
        // election may itself choose the requested master: before the second step, in a race with it, or once a slow
        // member is ready.
        let is_requested = |master| matches!(*order, Order::Promote { id, .. } if id.is_none_or(|id| id == master));
        let is_done = |group: &Group| group.epoch > first.epoch && group.master.is_some_and(is_requested);
        let group = self.group(order.name())?;
        if is_done(&group) {
            return Ok(group);
        }
        let second_step = async { self.finish(order, judge().await??).await };
        let declined = match second_step.await {
            Ok(group) => return Ok(group),
            Err(declined) => declined,
        };
        let mut retry = Retry::every(&self.clock, Duration::from_millis(20)).within(HAND_OVER_LIMIT - FIRST_STEP_PAUSE);
        while !is_done(&self.group(order.name())?) {
            if retry.is_over() {
                return Err(declined);
            }
            retry.pause().await;
        }
        self.group(order.name())
    }

    /// Executes the last step of an operator's command, and returns the replica group afterwards.
    async fn finish(&self, order: &Order, ordered: Ordered) -> Result<Group, Declined> {
        match ordered {
            Ordered::Propose(change) => self.consensus.propose(change).await?,
            Ordered::First(_) => return Err(Refusal::Stale.into()),
            Ordered::Await { epoch } => {
                let mut retry = Retry::every(&self.clock, Duration::from_millis(20)).within(HAND_OVER_LIMIT);
                while self.group(order.name())?.epoch <= epoch {
                    if retry.is_over() {
                        let reason = "the master has not handed over in time; --force elects without it";
                        return Err(Declined::Unsure(reason.to_owned()));
                    }
                    retry.pause().await;
                }
            }
        }
        self.group(order.name())
    }

    /// Executes a master's request, such as a change of its in-sync set, and returns the replica group afterwards.
    async fn change_group(&self, request: MasterRequest) -> Result<Group, Declined> {
        if request.wish == Wish::Probe {
            self.consensus.catch_up().await?;
        }
        // A hand-over is decided for one version of the group. If another change commits first, it is decided again.
        let mut repeats = if matches!(request.wish, Wish::HandOver(_)) { HAND_OVER_REPEATS } else { 0 };
        if self.canaries.has(Canary::OvertakenHandOverDropped) {
            repeats = 0;
        }
        loop {
            let change = match self.actor.ask(|reply| Message::Request(request.clone(), reply)).await?? {
                Either::Left(change) => change,
                Either::Right(group) => return Ok(group),
            };
            match self.consensus.propose(change).await {
                Ok(()) => return self.group(&request.name),
                Err(Declined::Refused(Refusal::Stale)) if repeats > 0 => repeats -= 1,
                Err(declined) => return Err(declined),
            }
        }
    }

    fn group(&self, name: &str) -> Result<Group, Declined> {
        let group = self.consensus.view(|view| view.groups.get(name).cloned());
        group.ok_or_else(|| Declined::Unsure("this controller is restarting".to_owned()))
    }

    /// Serves a heartbeat as a long poll. Returns when something has changed for the broker, or the wait is over.
    async fn heartbeat(&self, connection: ConnectionId, heartbeat: Heartbeat) -> Result<HeartbeatAnswer, Declined> {
        let wait = Duration::from_millis(heartbeat.wait_ms).min(self.wait_max);
        let mut answer = pin!(self.actor.ask(|reply| Message::Heartbeat(connection, Box::new(heartbeat), reply)));
        match self.clock.timeout(wait, answer.as_mut()).await {
            Some(answer) => answer?,
            None => {
                self.actor.tell(Message::Due(connection));
                answer.await?
            }
        }
    }

    /// Reports that a connection which carried heartbeats has closed.
    pub(crate) fn closed(&self, connection: ConnectionId) {
        self.actor.tell(Message::Closed(connection));
    }

    /// Stops the controller, after transferring the leadership if it leads. Its port must stay open meanwhile.
    pub(crate) async fn stop(&self) {
        self.consensus.stop().await;
        if let Some(actor) = self.actor.actor() {
            actor.stop(None);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::env::real;
    use crate::server::for_tests::LIMIT;
    use crate::server::members_for_tests::closing_peer;

    /// The broker sends no other heartbeat meanwhile, so it would count as dead.
    #[tokio::test]
    async fn a_heartbeat_is_not_held_for_longer_than_the_controllers_timeout_allows() {
        let env = real::env();
        let folder = tempfile::tempdir().unwrap();
        let listens_on = closing_peer().await;
        let setup = Setup {
            env: env.clone(),
            folder: folder.path().to_owned(),
            peers: vec![listens_on.to_string()],
            listens_on,
            observer: None,
            founding: Founding::default(),
        };
        let options = Options { timeout_ms: 100, spreads_masters: false, has_inner_credentials: false };
        let controller = ControllerHandle::start(setup, options).await.unwrap();

        let heartbeat = Heartbeat { name: "broker-a".to_owned(), wait_ms: 3_600_000, ..Heartbeat::default() };
        let answer = env.clock.timeout(LIMIT, controller.heartbeat(ConnectionId(1), heartbeat)).await;
        assert!(matches!(answer, Some(Ok(_))));
        controller.stop().await;
    }
}
