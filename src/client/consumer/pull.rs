//! The pull loop of one queue: one long poll at a time, for as long as the queue is owned.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::{Either, select};
use futures::pin_mut;

use super::concurrent;
use super::core::{Core, Handler};
use super::owned::OwnedQueue;
use super::rebalance::RebalanceMessage;
use crate::client::MessageQueue;
use crate::client::error::Error;
use crate::client::instance::{Shared, refusal};
use crate::client::message::Received;
use crate::env::spawn;
use crate::proto::filter::{ExpressionType, SubscriptionData};
use crate::proto::remoting::requests::{PullHeader, PullResponse};
use crate::proto::remoting::{Command, request, response};

/// Added to the long-polling time for a pull's timeout: Apache's broker may respond a few seconds late.
const HOLD_SLACK: Duration = Duration::from_secs(15);
/// The pause after an error.
const AFTER_ERROR: Duration = Duration::from_secs(1);
/// The pause after a FLOW_CONTROL response.
const AFTER_FLOW_CONTROL: Duration = Duration::from_millis(20);
/// Bits of a pull's `sysFlag`: the broker may suspend the pull, and the pull carries its subscription.
const MAY_BE_HELD: i32 = 2;
pub(super) const HAS_SUBSCRIPTION: i32 = 4;

/// The result of a pull.
pub(super) enum Pulled {
    /// Zero or more messages. The next pull starts at offset `next`, at the replica `broker_id`.
    Messages { messages: Vec<Arc<Received>>, next: i64, broker_id: i64 },
    /// PULL_OFFSET_MOVED: discard the buffered messages, and continue at offset `next`.
    Moved { next: i64 },
}

/// Pulls until the queue is revoked, the broker moves its offset, or the consumer stops.
pub(super) async fn run(core: Arc<Core>, owned: Arc<OwnedQueue>) {
    let mut broker_id = 0;
    loop {
        wait_for_room(&core, &owned).await;
        if owned.is_dropped() || core.is_stopping() {
            return;
        }
        let pulled = {
            let subscription = core.subscription(&owned.queue.topic).unwrap_or_default();
            let interrupted = interrupted(&core, &owned, subscription.sub_version);
            let pull = pull(&core, &owned, broker_id, &subscription);
            pin_mut!(pull, interrupted);
            match select(pull, interrupted).await {
                Either::Left((pulled, _)) => pulled,
                Either::Right(_) => continue,
            }
        };
        let pause = match pulled {
            Ok(Pulled::Messages { messages, next, broker_id: id }) => {
                broker_id = id;
                deliver(&core, &owned, messages, next);
                continue;
            }
            Ok(Pulled::Moved { next }) => return core.tell(RebalanceMessage::Moved { owned, next }),
            Err(Error::Closed) => return,
            Err(error) => after_error(&core, &owned, &error),
        };
        core.client.env.clock.timeout(pause, revoked(&owned)).await;
    }
}

/// Flow control: waits while the queue's buffer is full, or pulling is paused.
async fn wait_for_room(core: &Core, owned: &OwnedQueue) {
    while !owned.is_dropped() && (core.is_paused(&owned.queue) || owned.process().is_full(&core.settings.limits)) {
        // A paused queue makes no pull that could end its failure.
        core.note(&owned.pull_failure, None);
        owned.room.notified().await;
    }
}

/// Waits until the queue is revoked. It swallows wake-ups of `room`, which is safe because [`wait_for_room`] checks
/// before it waits.
pub(super) async fn revoked(owned: &OwnedQueue) {
    while !owned.is_dropped() {
        owned.room.notified().await;
    }
}

/// Completes when a running pull must be abandoned: the queue is revoked, or the subscription has changed. A long poll
/// with the old filter would skip messages that the new one wants.
async fn interrupted(core: &Core, owned: &OwnedQueue, version: i64) {
    let current = || core.subscriptions().get(&owned.queue.topic).map_or(0, |subscription| subscription.sub_version);
    while !owned.is_dropped() && current() == version {
        owned.room.notified().await;
    }
}

/// Buffers pulled messages, and notifies the workers or the waiting poll.
fn deliver(core: &Arc<Core>, owned: &Arc<OwnedQueue>, messages: Vec<Arc<Received>>, next: i64) {
    let any = !messages.is_empty();
    owned.put(messages.clone(), next);
    match &core.handler {
        Handler::Concurrent(_) if any => concurrent::dispatch(core, owned, messages),
        Handler::Poll(arrived) if any => arrived.notify_one(),
        _ => {}
    }
}

/// Makes one pull, and records its outcome in the consumer's status.
pub(super) async fn pull(
    core: &Core,
    owned: &OwnedQueue,
    broker_id: i64,
    subscription: &SubscriptionData,
) -> Result<Pulled, Error> {
    let pulled = request_messages(core, owned, broker_id, subscription).await;
    let is_throttled = pulled.as_ref().is_err_and(|error| error.code() == Some(response::FLOW_CONTROL));
    core.note(&owned.pull_failure, if is_throttled { None } else { pulled.as_ref().err() });
    pulled
}

async fn request_messages(
    core: &Core,
    owned: &OwnedQueue,
    broker_id: i64,
    subscription: &SubscriptionData,
) -> Result<Pulled, Error> {
    let queue = &owned.queue;
    let reader = core.client.routes().reader(&queue.broker_name, broker_id).map(|(_, address)| address.to_owned());
    let address = reader.ok_or_else(|| Error::NoBroker { broker: queue.broker_name.clone() })?;
    let command = pull_command(core, owned, subscription);
    let answer = core.client.connections.call(&address, command, core.settings.hold + HOLD_SLACK).await?;
    read_answer(&core.client, queue, subscription, &address, answer)
}

/// Decodes the response to a pull from the broker at `address`.
pub(super) fn read_answer(
    client: &Arc<Shared>,
    queue: &MessageQueue,
    subscription: &SubscriptionData,
    address: &str,
    answer: Command,
) -> Result<Pulled, Error> {
    match answer.code {
        response::SUCCESS | response::PULL_NOT_FOUND | response::PULL_RETRY_IMMEDIATELY => {}
        response::PULL_OFFSET_MOVED => {}
        _ => return Err(refusal(address, answer)),
    }
    let malformed = |what: String| Error::Malformed { address: address.to_owned(), what };
    let fields = answer.ext_fields().map_err(|error| malformed(error.to_string()))?;
    let fields = PullResponse::decode(&fields).map_err(|error| malformed(error.to_string()))?;
    let next = fields.next_begin_offset;
    let broker_id = fields.suggest_which_broker_id;
    let known = || client.routes().reader(&queue.broker_name, broker_id).is_some_and(|(id, _)| id == broker_id);
    if answer.code == response::PULL_RETRY_IMMEDIATELY && !known() {
        // A slave redirects to a master that the cached route does not have yet.
        client.refresh_soon(&queue.topic);
    }
    match answer.code {
        response::PULL_OFFSET_MOVED => Ok(Pulled::Moved { next }),
        response::SUCCESS => {
            let delta = fields.offset_delta.unwrap_or(0);
            let mut messages = Received::all_in(&queue.broker_name, &answer.body)?;
            messages.retain(|message| matches_tags(subscription, message));
            let place = |mut message: Received| {
                message.offset += delta;
                Arc::new(message)
            };
            let messages = messages.into_iter().map(place).collect();
            Ok(Pulled::Messages { messages, next, broker_id })
        }
        _ => Ok(Pulled::Messages { messages: Vec::new(), next, broker_id }),
    }
}

/// Whether a message has a subscribed tag. Brokers compare only tag hashes, which can collide.
pub(in crate::client) fn matches_tags(subscription: &SubscriptionData, message: &Received) -> bool {
    subscription.expression_type != ExpressionType::Tag
        || subscription.tags_set.is_empty()
        || message.tag().is_some_and(|tag| subscription.tags_set.contains(tag))
}

fn pull_command(core: &Core, owned: &OwnedQueue, subscription: &SubscriptionData) -> Command {
    // A push consumer sends its subscriptions in heartbeats. A pull consumer may have no group, so each pull carries
    // one.
    let sends_subscription = core.handler.is_pull_consumer();
    // The pull after a failure does not wait for messages, so that the status shows a recovery at once.
    let waits = !matches!(core.handler, Handler::Scheduled(_)) && owned.pull_failure.get().is_none();
    let header = PullHeader {
        consumer_group: core.group.as_str().into(),
        topic: owned.queue.topic.as_str().into(),
        queue_id: owned.queue.queue_id,
        queue_offset: owned.process().pulled_to(),
        max_msg_nums: core.settings.pull_batch,
        sys_flag: if waits { MAY_BE_HELD } else { 0 } | if sends_subscription { HAS_SUBSCRIPTION } else { 0 },
        commit_offset: 0,
        suspend_timeout_millis: core.settings.hold.as_millis() as i64,
        subscription: sends_subscription.then(|| subscription.sub_string.as_str().into()),
        sub_version: subscription.sub_version,
        expression_type: Some(subscription.expression_type.name().into()),
        max_msg_bytes: Some(core.settings.pull_bytes),
        request_source: None,
        proxy_forward_client_id: None,
    };
    Command::request(request::PULL_MESSAGE).with_ext(&header)
}

/// Handles a failed pull: starts a heartbeat or a route refresh if that may help, and returns the pause before the
/// retry.
pub(super) fn after_error(core: &Arc<Core>, owned: &OwnedQueue, error: &Error) -> Duration {
    tracing::debug!(queue = ?owned.queue, %error, "a pull failed");
    match error.code() {
        Some(response::FLOW_CONTROL) => return AFTER_FLOW_CONTROL,
        // A broker that restarted has forgotten its members.
        Some(response::SUBSCRIPTION_NOT_EXIST | response::SUBSCRIPTION_NOT_LATEST) => {
            let client = Arc::clone(&core.client);
            spawn(async move { drop(client.heartbeat_all().await) });
        }
        None => {
            owned.commit_in_doubt.store(true, Ordering::Release);
            core.client.refresh_soon(&owned.queue.topic);
        }
        Some(response::SYSTEM_ERROR | response::GO_AWAY) if core.client.has_failover(&owned.queue.broker_name) => {
            owned.commit_in_doubt.store(true, Ordering::Release);
            core.client.refresh_soon(&owned.queue.topic);
        }
        Some(_) => return AFTER_ERROR,
    }
    core.client.pause_after_error(&owned.queue.broker_name, AFTER_ERROR)
}
