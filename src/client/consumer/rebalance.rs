//! [`RebalanceActor`]: client-side rebalancing, like `RebalanceService` and `RebalanceImpl` in RocketMQ's Java client.
//!
//! No coordinator assigns queues. For each topic, a consumer takes the queues from the route, and the group's members
//! from a broker. It applies the allocation strategy to both lists, releases the queues that it has lost, and acquires
//! its new ones. Members that see the same lists compute assignments that do not overlap.
//!
//! A rebalance runs at the start, every 20 s, when a broker reports a membership change, when a route or a subscription
//! changes, and one second after an incomplete rebalance.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::oneshot;
use tracing::Instrument;

use super::core::Core;
use super::owned::OwnedQueue;
use super::stop::CommitError;
use crate::client::MessageQueue;
use crate::client::error::ANY_BROKER;
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::client::remote::ANSWER_LIMIT;
use crate::client::status::gravest;
use crate::env::{send_every, spawn};
use crate::proto::body::TopicRouteData;
use crate::proto::body::small::GetConsumerListByGroupResponseBody;
use crate::proto::remoting::requests::GetConsumerListByGroup;
use crate::proto::remoting::{Command, request};

/// The interval of the periodic rebalance.
const PERIOD: Duration = Duration::from_secs(20);
/// How often offsets are committed.
const COMMIT_PERIOD: Duration = Duration::from_secs(5);
/// The pause before the rebalance that follows an incomplete one, or a lost lock.
const AGAIN_AFTER: Duration = Duration::from_secs(1);

/// Messages of the [`RebalanceActor`].
pub(super) enum RebalanceMessage {
    /// Rebalances because members, routes or subscriptions have changed, or as a retry. At most one is in the mailbox.
    Rebalance,
    /// Runs the periodic rebalance.
    Tick,
    /// Commits the consumed offsets of all owned queues, if auto-commit is on, and logs a failure that has lasted.
    Commit,
    /// A pull got PULL_OFFSET_MOVED. The queue is released, and acquired again at offset `next`.
    Moved { owned: Arc<OwnedQueue>, next: i64 },
    /// An operator has reset the group's offsets. Those of the queues that this consumer owns continue at `offsets`.
    Reset { offsets: BTreeMap<MessageQueue, i64> },
    /// An orderly consumer's queue lock has expired or was refused. The queue is released, and a rebalance follows.
    LockLost { owned: Arc<OwnedQueue> },
    /// The application seeks to `offset`. `done` gets whether this consumer owns the queue.
    Seek { queue: MessageQueue, offset: i64, done: oneshot::Sender<bool> },
    /// Rebalances, then signals `done`. Sent at the consumer's start, and when the application assigns queues manually.
    Assign { done: oneshot::Sender<()> },
    /// Asks whether the last rebalance acquired every queue that is assigned to this consumer.
    HasShare { done: oneshot::Sender<bool> },
    /// Waits up to `grace` for running listener calls, releases all queues, leaves the group, and stops the actor.
    Stop { grace: Duration, done: oneshot::Sender<Result<(), CommitError>> },
}

/// Computes which queues are assigned to a consumer, and acquires and releases them. Each consumer has one.
pub(super) struct RebalanceActor;

pub(super) struct State {
    pub core: Arc<Core>,
    began: Duration,
    /// Whether the last rebalance left nothing to retry.
    complete: bool,
    /// The failures of the running rebalance.
    pub failures: Vec<Error>,
    /// The offsets at which queues restart after a seek, a reset or a moved offset. An entry is removed when its queue
    /// is acquired again, or assigned to another member.
    pub seeks: BTreeMap<MessageQueue, i64>,
}

impl Actor for RebalanceActor {
    type Msg = RebalanceMessage;
    type State = State;
    type Arguments = Arc<Core>;

    async fn pre_start(&self, myself: ActorRef<Self::Msg>, core: Arc<Core>) -> Result<State, ActorProcessingErr> {
        send_every(&myself, PERIOD, || RebalanceMessage::Tick);
        send_every(&myself, COMMIT_PERIOD, || RebalanceMessage::Commit);
        let began = core.now();
        Ok(State { core, began, complete: false, failures: Vec::new(), seeks: BTreeMap::new() })
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: Self::Msg,
        state: &mut State,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            RebalanceMessage::Rebalance => {
                state.core.rebalance_pending.store(false, Ordering::Release);
                state.rebalance().await;
            }
            RebalanceMessage::Tick => state.rebalance().await,
            RebalanceMessage::Commit => {
                state.commit_all();
                state.core.review_status();
            }
            RebalanceMessage::Moved { owned, next } => {
                tracing::info!(queue = ?owned.queue, next, "the broker moved the consumer offset");
                // With auto-commit, the release commits `next` and the queue restarts there. Without it, remember
                // `next`.
                if !state.core.auto_commits() && !owned.is_dropped() {
                    state.seeks.insert(owned.queue.clone(), next);
                }
                state.release(vec![(owned, Some(next))]).await;
                state.rebalance().await;
            }
            RebalanceMessage::Reset { offsets } => {
                state.resume_at(offsets).await;
            }
            RebalanceMessage::LockLost { owned } => {
                state.release(vec![(owned, None)]).await;
                state.core.rebalance_after(AGAIN_AFTER);
            }
            RebalanceMessage::Seek { queue, offset, done } => {
                let is_owned = state.resume_at([(queue, offset)].into()).await;
                let _ = done.send(is_owned);
            }
            RebalanceMessage::Assign { done } => {
                state.rebalance().await;
                let _ = done.send(());
            }
            RebalanceMessage::HasShare { done } => {
                let _ = done.send(state.complete);
            }
            RebalanceMessage::Stop { grace, done } => {
                let _ = done.send(state.stop(grace).await);
                myself.stop(None);
            }
        }
        Ok(())
    }
}

impl State {
    /// Computes this consumer's assignment for each subscribed topic, and applies it. Schedules a retry if a step
    /// fails.
    pub async fn rebalance(&mut self) {
        let span = tracing::debug_span!("rebalance", group = self.core.group);
        self.reallocate().instrument(span).await;
    }

    async fn reallocate(&mut self) {
        if self.core.is_stopping() || self.core.client.is_closed() {
            return;
        }
        let mut complete = self.finish_leaving().await;
        let topics: BTreeSet<String> = self.core.topics();
        let gone: Vec<_> = self.core.owned().values().filter(|o| !topics.contains(&o.queue.topic)).cloned().collect();
        self.release(gone.into_iter().map(|owned| (owned, None)).collect()).await;
        self.seeks.retain(|queue, _| topics.contains(&queue.topic));
        self.core.paused_queues.lock().retain(|queue| topics.contains(&queue.topic));
        for topic in topics {
            match self.share(&topic).await {
                Ok(share) => complete &= self.apply(&topic, share).await,
                // A missing topic waits for the periodic rebalance. Only a new consumer's retry topic is expected
                // sooner.
                Err(Error::NoRoute { .. }) if topic == self.core.retry_topic() => {
                    complete &= self.is_retry_topic_overdue();
                }
                Err(error @ Error::NoRoute { .. }) => self.failures.push(error),
                Err(error) => {
                    tracing::debug!(topic, %error, "cannot compute the queue assignment of a topic");
                    self.failures.push(error);
                    complete = false;
                }
            }
        }
        self.core.note(&self.core.rebalance_failure, gravest(self.failures.drain(..)).as_ref());
        self.core.review_status();
        self.complete = complete;
        if !complete {
            self.core.rebalance_after(AGAIN_AFTER);
        }
    }

    /// Whether the broker has had enough time to create the group's retry topic. A group can be configured to have
    /// none.
    fn is_retry_topic_overdue(&self) -> bool {
        self.core.now().saturating_sub(self.began) > PERIOD
    }

    /// Computes the queues of `topic` that are assigned to this consumer.
    async fn share(&self, topic: &str) -> Result<Vec<MessageQueue>, Error> {
        let core = &self.core;
        let assigned = core.assigned.lock().clone();
        if let Some(assigned) = assigned {
            core.client.route(topic).await?;
            return Ok(assigned.into_iter().filter(|queue| queue.topic == topic).collect());
        }
        let route = core.client.route(topic).await?;
        if core.broadcasting {
            return Ok(route.readable.clone());
        }
        let members = self.members(&route.data).await?;
        if !members.contains(&core.client.id) {
            // The broker has no heartbeat from this client, perhaps after a restart. Its list may lack other members
            // too, so keep the current queues and retry.
            core.client.heartbeat_all().await;
            return Err(Error::Invalid("the broker does not list this client as a member yet".into()));
        }
        let share = core.settings.allocation.allocate(&core.client.id, &route.readable, &members);
        share.map_err(|error| Error::Invalid(error.to_string()))
    }

    /// Fetches the client ids of the group's members. Tries the topic's brokers in turn, starting at a random one.
    async fn members(&self, route: &TopicRouteData) -> Result<Vec<String>, Error> {
        let addresses: Vec<&String> =
            route.broker_datas.iter().filter_map(|broker| broker.broker_addrs.values().next()).collect();
        let first = self.core.client.env.rng.below(addresses.len() as u64) as usize;
        let header = GetConsumerListByGroup { consumer_group: self.core.group.as_str().into() };
        let command = Command::request(request::GET_CONSUMER_LIST_BY_GROUP).with_ext(&header);
        let mut last = Error::NoBroker { broker: ANY_BROKER.into() };
        for address in addresses.iter().cycle().skip(first).take(addresses.len()) {
            match self.core.client.ask(address, command.clone(), ANSWER_LIMIT).await {
                Ok(answer) => return Ok(read_body::<GetConsumerListByGroupResponseBody>(&answer)?.consumer_id_list),
                Err(error) => last = error,
            }
        }
        Err(last)
    }

    /// Releases the owned queues of `topic` that are not in `share`, and acquires the new ones. Returns false if some
    /// could not be acquired yet.
    async fn apply(&mut self, topic: &str, share: Vec<MessageQueue>) -> bool {
        let share: BTreeSet<MessageQueue> = share.into_iter().collect();
        // Forget the seeks of queues that go to another member. If one returns, it starts at its committed offset.
        self.seeks.retain(|queue, _| queue.topic != topic || share.contains(queue));
        let owned = self.core.owned().clone();
        let lost: Vec<_> = owned.values().filter(|o| o.queue.topic == topic && !share.contains(&o.queue)).collect();
        let new: Vec<_> = share.iter().filter(|queue| !owned.contains_key(*queue)).cloned().collect();
        if !lost.is_empty() || !new.is_empty() {
            tracing::info!(group = self.core.group, topic, lost = lost.len(), new = new.len(), "rebalanced queues");
        }
        self.release(lost.into_iter().map(|owned| (Arc::clone(owned), None)).collect()).await;
        self.core.paused_queues.lock().retain(|queue| queue.topic != topic || share.contains(queue));
        let (leaving, new): (Vec<_>, _) = new.into_iter().partition(|queue| self.core.leaving().contains_key(queue));
        self.acquire(new).await && leaving.is_empty()
    }

    /// Commits offsets in a separate task, so that an unresponsive broker does not block the actor.
    fn commit_all(&self) {
        let core = Arc::clone(&self.core);
        spawn(async move { core.commit_owned().await });
    }
}
