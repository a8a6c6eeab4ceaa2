//! Sends one encoded message or batch: picks a queue, sends, and retries as
//! [`rules::retry`](crate::client::rules::retry) decides.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::SemaphorePermit;

use super::packet::Packet;
use super::result::{Attempt, Durability, SendError, Sent};
use super::{Choices, Inner, Target};
use crate::client::MessageQueue;
use crate::client::error::{ConnectionFailure, Error};
use crate::client::instance::refusal;
use crate::client::rules::choice::{RoundRobin, by_key};
use crate::client::rules::retry::{Attempts, Failure, certainly_not_stored};
use crate::client::rules::route::{Route, TEMPLATE_TOPIC};
use crate::client::timing::Deadline;
use crate::env::{Canary, Retry};
use crate::net::Request;
use crate::proto::message::{RecallHandle, names};
use crate::proto::remoting::requests::{RecallMessage, SendHeader, SendNames, SendResponse, StoredAs};
use crate::proto::remoting::{Command, Text, request, response};

/// The region in traces if the broker's response names none.
const DEFAULT_REGION: &str = "DefaultRegion";
/// The pause between fetches of a route that has disappeared or lacks a master.
const ROUTE_PAUSE: Duration = Duration::from_millis(100);
/// The most topics for which a producer keeps a round-robin counter.
const ROUND_ROBINS_MAX: usize = 10_000;

/// Where the broker has stored a packet, from the response to an attempt.
#[derive(Clone)]
struct Stored {
    offset_ids: String,
    queue_id: i32,
    offset: i64,
    /// An [`Error::Unconfirmed`], if the response is not `SEND_OK`.
    shortfall: Option<Error>,
    is_duplicate: bool,
    takes_turns: bool,
    recall_handle: Option<String>,
    trace_region: Option<String>,
}

impl Inner {
    /// Returns the route for a send. A topic that does not exist yet gets the route of the template topic.
    pub async fn route(&self, topic: &str) -> Result<Arc<Route>, Error> {
        self.client.route_to_send(topic, self.settings.default_queues).await
    }

    /// Returns the route for a send, before `deadline`. It waits out two temporary conditions: a route that has
    /// disappeared because its only broker restarts, and a route without a master while a slave takes over.
    pub async fn route_in_time(&self, topic: &str, deadline: Deadline) -> Result<Arc<Route>, Error> {
        let clock = &*self.client.env.clock;
        if let Some(route) = self.client.known_route(topic).filter(|route| !route.lacks_master()) {
            return Ok(route);
        }
        let mut had_route = self.choices().round_robins.contains_key(topic);
        let mut route = clock.timeout(deadline.left(clock), self.route(topic)).await;
        // The last pause has to end before the deadline.
        let mut retry =
            Retry::every(&self.client.env.clock, ROUTE_PAUSE).within(deadline.left(clock).saturating_sub(ROUTE_PAUSE));
        let mut last_fetched = None;
        loop {
            let is_temporary = match &route {
                Some(Ok(route)) => route.lacks_master() && !self.client.env.canary(Canary::StaleRouteKept),
                Some(Err(Error::NoRoute { .. } | Error::NoNameServer { .. })) => had_route,
                Some(Err(_)) | None => false,
            };
            if !is_temporary || retry.is_over() {
                return route.unwrap_or_else(|| Err(self.route_timeout()));
            }
            retry.pause().await;
            had_route = true;
            route = match route {
                Some(Ok(_)) => clock.timeout(deadline.left(clock), self.client.fresh_route(topic)).await,
                _ => clock.timeout(deadline.left(clock), self.route(topic)).await,
            };
            // If the deadline cuts a fetch off, the cause is what the one before has found.
            route = route.or(last_fetched);
            last_fetched = route.clone();
        }
    }

    /// Sends a packet before the deadline; one [`Sent`] for each message in it.
    pub async fn deliver(&self, packet: Packet, target: Target, deadline: Deadline) -> Result<Vec<Sent>, SendError> {
        let clock = &*self.client.env.clock;
        let _permits = self.permits(&packet, deadline).await?;
        let target = self.pinned(&packet, target, deadline).await?;
        let mut attempts = Attempts::new(self.settings.retries, deadline.at(), matches!(target, Target::Queue(_)));
        let mut failed: Vec<Attempt> = Vec::new();
        loop {
            let route = match self.route_in_time(&packet.topic, deadline).await {
                Ok(route) => route,
                Err(error) => return Err(SendError::after(failed, error)),
            };
            let began = clock.monotonic();
            let before = failed.last().map(|attempt| &*attempt.broker);
            let chosen = self.choose(&route, &target, &packet, before, began);
            let Some(queue) = chosen else {
                return Err(SendError::after(failed, Error::NoRoute { topic: packet.topic }));
            };
            let others = route.writable.iter().any(|other| other.broker_name != queue.broker_name);
            let Some(limit) = attempts.begin(began, others) else {
                let error = failed.last().map_or_else(|| self.route_timeout(), |attempt| attempt.error.clone());
                return Err(SendError::after(failed, error));
            };
            let error = match self.attempt(&packet, queue, limit).await {
                Ok(mut stored) => {
                    let now = clock.monotonic();
                    let took = now.saturating_sub(began);
                    self.choices().latency.on_answer(&queue.broker_name, took, now);
                    let Some(error) = stored.shortfall.take() else {
                        return Ok(results(packet, queue, stored, failed));
                    };
                    // A retry would store a second copy beside one that will probably be delivered.
                    let unconfirmed = results(packet, queue, stored, failed.clone());
                    failed.push(Attempt { broker: queue.broker_name.clone(), took, error: error.clone() });
                    return Err(SendError { error, attempts: failed, unconfirmed });
                }
                Err(error) => error,
            };
            let now = clock.monotonic();
            let failure = failure_of(&error);
            if failure != Failure::Final {
                self.choices().latency.on_failure(&queue.broker_name, now);
            }
            let is_elected = failure != Failure::Final && self.client.has_failover(&queue.broker_name);
            let is_refunded = reached_no_master(&error);
            if is_refunded {
                attempts.refund();
            }
            // With no other broker to try, the send waits for the election or the restart, as it does for a missing route.
            let has_failed_before = failed.iter().any(|attempt| attempt.broker == queue.broker_name);
            let has_no_other = !others || has_failed_before || matches!(target, Target::Queue(_));
            let awaits_master = (is_elected || is_refunded) && has_no_other;
            if awaits_master && is_elected {
                clock.timeout(deadline.left(clock), self.client.fresh_route(&packet.topic)).await;
            } else {
                clock.timeout(deadline.left(clock), self.refresh_route_after(&packet.topic, &error)).await;
            }
            tracing::debug!(topic = packet.topic, broker = queue.broker_name, %error, "a send attempt failed");
            let took = now.saturating_sub(began);
            let error = add_attempt(&mut failed, Attempt { broker: queue.broker_name.clone(), took, error });
            match attempts.failed(failure, clock.monotonic(), others && !awaits_master) {
                Some(pause) if pause.is_zero() => {}
                Some(pause) => clock.sleep(pause).await,
                None => return Err(SendError::after(failed, error)),
            }
        }
    }

    /// Sends a packet one-way: a single attempt, without a response.
    pub async fn deliver_oneway(&self, packet: &Packet) -> Result<(), SendError> {
        let deadline = self.deadline();
        let route = self.route_in_time(&packet.topic, deadline).await?;
        let target = self.pinned(packet, Target::Any, deadline).await?;
        let queue = self.choose(&route, &target, packet, None, self.client.env.clock.monotonic());
        let queue = queue.ok_or_else(|| Error::NoRoute { topic: packet.topic.clone() })?;
        let address = self.client.master(&queue.broker_name)?;
        let command = self.command(packet, queue).oneway();
        let request = Request::with_shared_body(command, Arc::clone(&packet.body));
        Ok(self.client.connections.send_one_way(&address, request, deadline.left(&*self.client.env.clock)).await?)
    }

    /// Each broker de-duplicates only its own sends, so a chosen id goes to the queue that it hashes to, and to no other.
    /// Retry topics have no de-duplication.
    async fn pinned(&self, packet: &Packet, target: Target, deadline: Deadline) -> Result<Target, Error> {
        if !matches!(target, Target::Any) || !packet.has_chosen_id || names::is_retry_topic(&packet.topic) {
            return Ok(target);
        }
        self.select_queue(&packet.topic, deadline, |all| by_key(&packet.ids[0], all.len())).await.map(Target::Queue)
    }

    fn choose<'q>(
        &self,
        route: &'q Route,
        target: &'q Target,
        packet: &Packet,
        failed: Option<&str>,
        now: Duration,
    ) -> Option<&'q MessageQueue> {
        let mut choices = self.choices();
        let Choices { latency, round_robins } = &mut *choices;
        // Every send leaves a counter, by which `route_in_time` knows that its topic has had a route.
        if !round_robins.contains_key(&packet.topic) {
            if round_robins.len() >= ROUND_ROBINS_MAX {
                round_robins.clear();
            }
            round_robins.insert(packet.topic.clone(), RoundRobin::starting_at(self.client.env.rng.next_u64() as u32));
        }
        match target {
            Target::Queue(queue) if !self.client.env.canary(Canary::OrderedSendsSpread) => Some(queue),
            _ => round_robins.get_mut(&packet.topic)?.pick(&route.writable, failed, latency, now),
        }
    }

    /// The writable queue of `topic` whose index `select` returns.
    pub async fn select_queue(
        &self,
        topic: &str,
        deadline: Deadline,
        select: impl FnOnce(&[MessageQueue]) -> usize,
    ) -> Result<MessageQueue, Error> {
        let route = self.route_in_time(topic, deadline).await?;
        if route.writable.is_empty() {
            return Err(Error::NoRoute { topic: topic.to_owned() });
        }
        let chosen = select(&route.writable);
        route.writable.get(chosen).cloned().ok_or_else(|| {
            let have = route.writable.len();
            Error::Invalid(format!("the selector chose queue {chosen} of topic `{topic}`, which has {have} queues"))
        })
    }

    async fn attempt(&self, packet: &Packet, queue: &MessageQueue, limit: Duration) -> Result<Stored, Error> {
        let address = self.client.master(&queue.broker_name)?;
        let command = self.command(packet, queue);
        let body = Arc::clone(&packet.body);
        let answer = self.client.connections.call_with_body(&address, command, Some(body), limit).await?;
        let lacking = Durability::of_code(answer.code);
        if answer.code != response::SUCCESS && lacking.is_none() {
            return Err(refusal(&address, answer));
        }
        let malformed = |what: String| Error::Malformed { address: address.clone(), what };
        let fields = answer.ext_fields().map_err(|error| malformed(error.to_string()))?;
        let fields = SendResponse::decode(&fields).map_err(|error| malformed(error.to_string()))?;
        Ok(Stored {
            offset_ids: fields.msg_id.into_owned(),
            queue_id: fields.queue_id,
            offset: fields.queue_offset,
            shortfall: lacking.map(|durability| Error::Unconfirmed { address: address.clone(), durability }),
            is_duplicate: fields.is_duplicate.unwrap_or(false),
            takes_turns: fields.takes_turns.unwrap_or(false),
            recall_handle: fields.recall_handle.map(std::borrow::Cow::into_owned),
            trace_region: fields
                .trace_on
                .unwrap_or(false)
                .then(|| fields.region.unwrap_or(DEFAULT_REGION.into()).into_owned()),
        })
    }

    /// Recalls a timed message at the broker that holds it, and returns its message id.
    pub async fn recall(&self, topic: &str, handle: &str) -> Result<String, Error> {
        let invalid = || Error::Invalid(format!("`{handle}` is not a valid recall handle"));
        let broker = RecallHandle::decode(handle).ok_or_else(invalid)?.broker;
        let deadline = self.deadline();
        self.route_in_time(topic, deadline).await?;
        let address = self.client.master(&broker)?;
        let request = Command::request(request::RECALL_MESSAGE).with_ext(&RecallMessage {
            producer_group: Some(self.group.as_str().into()),
            topic: topic.into(),
            recall_handle: handle.into(),
        });
        let left = deadline.left(&*self.client.env.clock);
        let answer = self.client.connections.call(&address, request, left).await?;
        if answer.code != response::SUCCESS {
            return Err(refusal(&address, answer));
        }
        Ok(StoredAs::of(&answer).msg_id.unwrap_or_default().into_owned())
    }

    /// Builds the send request for a packet, without the body.
    fn command(&self, packet: &Packet, queue: &MessageQueue) -> Command {
        let header = SendHeader {
            producer_group: self.group.as_str().into(),
            topic: packet.topic.as_str().into(),
            default_topic: TEMPLATE_TOPIC.into(),
            default_topic_queue_nums: self.settings.default_queues,
            queue_id: queue.queue_id,
            sys_flag: packet.sys_flag,
            born_timestamp: packet.born_at.0,
            flag: packet.flag,
            properties: Text::plain(&packet.properties),
            batch: packet.is_batch,
            broker_name: Some(queue.broker_name.as_str().into()),
            ..SendHeader::default()
        };
        let code = match packet {
            Packet { is_batch: true, .. } => request::SEND_BATCH_MESSAGE,
            Packet { is_reply: true, .. } => request::SEND_REPLY_MESSAGE_V2,
            _ => request::SEND_MESSAGE_V2,
        };
        Command::request(code).with_ext(&(SendNames::V2, &header))
    }

    /// Refreshes the route after an error that a stale route may have caused. Waits for it only if the next attempt
    /// needs it.
    async fn refresh_route_after(&self, topic: &str, error: &Error) {
        match error {
            Error::NoBroker { .. } | Error::Refused { code: response::TOPIC_NOT_EXIST, .. } => {
                let _ = self.client.fresh_route(topic).await;
            }
            Error::Unreachable { .. } | Error::Disconnected { .. } => self.client.refresh_soon(topic),
            _ if error.retryable() && self.client.topic_has_failover(topic) => self.client.refresh_soon(topic),
            _ => {}
        }
    }

    async fn permits(
        &self,
        packet: &Packet,
        deadline: Deadline,
    ) -> Result<(SemaphorePermit<'_>, SemaphorePermit<'_>), SendError> {
        let clock = &*self.client.env.clock;
        let kib = (packet.body.len() / 1024).min(self.settings.in_flight_bytes_max / 1024) as u32;
        // Fast path: usually permits are free, and no other send waits for them.
        if let (Ok(message), Ok(kib)) = (self.messages.try_acquire(), self.kib.try_acquire_many(kib)) {
            return Ok((message, kib));
        }
        let acquired = clock.timeout(deadline.left(clock), async {
            Ok((self.messages.acquire().await?, self.kib.acquire_many(kib).await?))
        });
        match acquired.await {
            Some(Ok(permits)) => Ok(permits),
            Some(Err::<_, tokio::sync::AcquireError>(_)) => Err(Error::Closed.into()),
            None => Err(Error::Busy { address: "the brokers".into() }.into()),
        }
    }

    fn route_timeout(&self) -> Error {
        let reason = format!("no route within {} ms", self.settings.timeout.as_millis());
        Error::NoNameServer { reason, failure: None }
    }

    fn choices(&self) -> parking_lot::MutexGuard<'_, Choices> {
        self.choices.lock()
    }
}

/// Whether an attempt failed before any master accepted the request, for a cause that waiting can remove.
fn reached_no_master(error: &Error) -> bool {
    match error {
        Error::Unreachable { failure, .. } => *failure != Some(ConnectionFailure::Certificate),
        Error::NoBroker { .. } | Error::Refused { code: response::GO_AWAY, .. } => true,
        _ => false,
    }
}

/// Adds a failed attempt as the last of `failed`, and returns the error to report for it. A broker that cannot be reached
/// has one entry, with its first error: the later ones may only say that the client is backing off.
fn add_attempt(failed: &mut Vec<Attempt>, mut attempt: Attempt) -> Error {
    let is_alike = |earlier: &Attempt| earlier.broker == attempt.broker && reached_no_master(&earlier.error);
    if reached_no_master(&attempt.error)
        && let Some(at) = failed.iter().position(is_alike)
    {
        let earlier = failed.remove(at);
        attempt = Attempt { took: earlier.took + attempt.took, ..earlier };
    }
    let error = attempt.error.clone();
    failed.push(attempt);
    error
}

fn failure_of(error: &Error) -> Failure {
    match error {
        _ if !error.retryable() => Failure::Final,
        Error::Refused { code, .. } if !certainly_not_stored(*code) => Failure::Unknown,
        _ if error.outcome_unknown() => Failure::Unknown,
        _ => Failure::NotStored,
    }
}

fn results(packet: Packet, queue: &MessageQueue, mut stored: Stored, failed: Vec<Attempt>) -> Vec<Sent> {
    let broker_name = queue.broker_name.clone();
    let queue = MessageQueue { topic: packet.topic, broker_name, queue_id: stored.queue_id };
    match packet.ids.into_inner() {
        Ok([id]) => vec![stored.sent(id, queue, failed)],
        Err(ids) => {
            let offset_ids = std::mem::take(&mut stored.offset_ids);
            let mut offset_ids = offset_ids.split(',');
            let sent = ids.into_iter().zip(stored.offset..).map(|(id, offset)| {
                let offset_ids = offset_ids.next().unwrap_or_default().to_owned();
                Stored { offset_ids, offset, ..stored.clone() }.sent(id, queue.clone(), failed.clone())
            });
            sent.collect()
        }
    }
}

impl Stored {
    /// Builds the send result of one message.
    fn sent(self, message_id: String, queue: MessageQueue, failed_attempts: Vec<Attempt>) -> Sent {
        Sent {
            message_id,
            offset_message_id: self.offset_ids,
            queue,
            offset: self.offset,
            recall_handle: self.recall_handle,
            is_duplicate: self.is_duplicate,
            takes_turns: self.takes_turns,
            trace_region: self.trace_region,
            failed_attempts,
        }
    }
}
