//! The `NeighboursActor` keeps a master consistent with its *neighbours*: the other replica groups of its cluster.
//!
//! The actor works in rounds. A round runs each of these jobs once, and a job asks other servers only if it has work:
//!
//! | module | job |
//! | --- | --- |
//! | [`first_users`] | copies the cluster's users to a new replica group |
//! | [`catch_up`] | applies the changes of topics, consumer groups and users that this replica group has missed |
//! | [`late_queues`] | gives offsets in new queues to the consumer groups that consume the topic elsewhere |
//! | [`key_lists`] | stores the key queues of ordered topics that have none |
//!
//! The rules are in [`crate::broker::neighbours`]. The actor is a child of `Broker`. It is in this layer because it changes
//! the tables through `ops`, as a client's request does.

mod catch_up;
mod first_users;
mod key_lists;
mod late_queues;
mod survey;

use std::sync::Arc;

use ractor::concurrency::JoinHandle;
use ractor::{Actor, ActorProcessingErr, ActorRef};

pub(crate) use self::first_users::settle_users;
use crate::actors::broker::registration::RegistrarHandle;
use crate::actors::state::{Log, NeighboursMessage, Node, Replication, RoundWaiter, Tables};
use crate::broker::neighbours::catch_up::CatchUp;
use crate::broker::neighbours::key_lists::KeyLists;
use crate::broker::neighbours::late_queues::LateQueues;
use crate::broker::neighbours::pace::Pace;
use crate::env::spawn;
use crate::store::Trouble;

pub(crate) struct NeighboursActor;

/// The parts of the broker that the actor uses.
pub(crate) struct Parts {
    pub node: Arc<Node>,
    pub log: Arc<Log>,
    pub tables: Arc<Tables>,
    pub replication: Arc<Replication>,
    pub registrar: RegistrarHandle,
}

pub(crate) struct State {
    parts: Parts,
    catch_up: CatchUp,
    late_queues: LateQueues,
    key_lists: KeyLists,
    pace: Pace,
    trouble: Trouble,
    /// The requests that wait for the queued round.
    waiters: Vec<RoundWaiter>,
    is_round_queued: bool,
    /// Wakes the actor when the pause between two rounds is over.
    timer: Option<JoinHandle<()>>,
}

impl Actor for NeighboursActor {
    type Msg = NeighboursMessage;
    type State = State;
    type Arguments = Parts;

    async fn pre_start(&self, myself: ActorRef<NeighboursMessage>, parts: Parts) -> Result<State, ActorProcessingErr> {
        let mut state = State {
            parts,
            catch_up: CatchUp::default(),
            late_queues: LateQueues::default(),
            key_lists: KeyLists::default(),
            pace: Pace::default(),
            trouble: Trouble::default(),
            waiters: Vec::new(),
            is_round_queued: false,
            timer: None,
        };
        state.queue_round(&myself);
        Ok(state)
    }

    async fn handle(
        &self,
        myself: ActorRef<NeighboursMessage>,
        message: NeighboursMessage,
        state: &mut State,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            NeighboursMessage::Wake { .. } => state.queue_round(&myself),
            NeighboursMessage::Wait(waiter) => {
                state.waiters.push(waiter);
                state.queue_round(&myself);
            }
            NeighboursMessage::Round => state.round().await,
        }
        Ok(())
    }
}

impl State {
    /// Queues a round, unless one is queued. The mailbox is FIFO, so one round serves all requests that are already in
    /// it.
    fn queue_round(&mut self, myself: &ActorRef<NeighboursMessage>) {
        if !std::mem::replace(&mut self.is_round_queued, true) {
            // This fails only while the broker stops.
            let _ = myself.cast(NeighboursMessage::Round);
        }
    }

    async fn round(&mut self) {
        self.is_round_queued = false;
        if let Some(timer) = &mut self.timer {
            timer.abort();
        }
        if self.parts.node.role.takes_writes() {
            // Boxed, since the jobs' futures are large and deeply nested.
            Box::pin(self.run_jobs()).await;
        }
        for waiter in self.waiters.drain(..) {
            let _ = waiter.done.send(());
        }

        let pause = self.parts.node.env.clock.sleep(self.pace.pause());
        let myself = self.parts.tables.neighbours.clone();
        self.timer = Some(spawn(async move {
            pause.await;
            myself.wake();
        }));
    }

    /// Runs each job once. A job that fails does not hold up the next.
    async fn run_jobs(&mut self) {
        let users = settle_users(&self.parts).await;
        let pending_changes = catch_up::round(&mut self.catch_up, &self.parts).await;
        late_queues::round(&mut self.late_queues, &self.parts).await;
        let lists = key_lists::round(&mut self.key_lists, &self.parts).await;

        let outcome = users.and(pending_changes).and(lists);
        match &outcome {
            Ok(()) => self.pace.on_success(),
            Err(_) => self.pace.on_failure(self.parts.node.now()),
        }
        if !self.pace.is_in_grace() {
            self.trouble.note("catch up with the other replica groups", &outcome.map_err(|error| format!("{error:#}")));
        }
    }
}
