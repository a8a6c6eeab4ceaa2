//! Tells each master of a topic when a consumer subscribed to it, so that a new group begins everywhere at that moment (INV-OFF-3).
//!
//! A master that cannot be told at once is told with the client's next heartbeat, and in any case before its first receive there.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::acks::Consuming;
use super::calls::Call;
use super::client::Client;
use super::links::{Forwarder, WRITE_LIMIT_MS, successful};
use super::members::TOPICS_MAX;
use super::places::{self, Place};
use crate::access::{Actions, Need};
use crate::env::{Millis, spawn};
use crate::net::Charge;
use crate::proto::grpc::Status;
use crate::proto::remoting::requests::{QueryConsumerOffset, Subscribed};
use crate::proto::remoting::{Command, request, response};

/// How long a consumer's start waits for the masters. SDKs give a call 3 s.
const WAIT: Duration = Duration::from_secs(1);
/// Approximate memory of one [`Start`].
const START_BYTES: usize = 1 << 10;
/// Maximum number of topics in [`Starts::routed`].
const ROUTED_MAX: usize = 16;

/// One client's subscriptions.
#[derive(Default)]
pub(super) struct Starts {
    /// The subscriptions, by group and topic.
    all: Mutex<BTreeMap<(String, String), Start>>,
    /// When the client requested each route, until its settings arrive. Some SDKs finish starting before their settings
    /// are acknowledged.
    routed: Mutex<BTreeMap<String, Millis>>,
}

struct Start {
    /// When the client subscribed, by the wall clock.
    at: Millis,
    /// The masters that have been told, by broker name.
    told: BTreeMap<String, Place>,
    /// Whether a task is informing the other masters.
    is_announcing: bool,
    _charge: Charge,
}

impl Starts {
    pub(super) fn clear(&self) {
        self.all.lock().clear();
    }

    pub(super) fn topics(&self) -> Vec<String> {
        self.all.lock().keys().map(|(_, topic)| topic.clone()).collect()
    }

    fn with<T>(&self, of: Consuming<'_>, change: impl FnOnce(&mut Start) -> T) -> Option<T> {
        self.all.lock().get_mut(&(of.group.to_owned(), of.topic.to_owned())).map(change)
    }
}

/// Records the subscriptions of a consumer that has sent its settings with these topics.
pub(super) async fn on_settings(call: &Call, group: &str, mut topics: Vec<String>) {
    topics.extend(call.client.starts.routed.lock().keys().filter(|topic| may_consume(call, topic)).cloned());
    join_all(topics.iter().map(|topic| on_subscription(call, Consuming { group, topic }))).await;
}

/// Treats a consumer's route request as a subscription. A running consumer that adds a topic only requests its route,
/// and its next settings can be minutes away.
pub(super) async fn on_route(call: &Call, topic: &str) {
    let membership = call.client.state.lock().membership.as_ref().map(|(data, _)| data.clone());
    let Some(membership) = membership else {
        let mut routed = call.client.starts.routed.lock();
        if routed.len() < ROUTED_MAX {
            routed.entry(topic.to_owned()).or_insert(call.node().wall());
        }
        return;
    };
    let Some(member) = membership.consumer_data_set.first() else { return };
    if may_consume(call, topic) {
        on_subscription(call, Consuming { group: &member.group_name, topic }).await;
    }
}

fn may_consume(call: &Call, topic: &str) -> bool {
    let need = Need::topic(topic, Actions::SUB);
    call.ticket.as_ref().is_none_or(|ticket| ticket.seen.rules.permit(&ticket.caller, ticket.code, &need).is_ok())
}

/// Records that the client consumes a topic. The first time, this waits briefly until the masters know.
pub(super) async fn on_subscription(call: &Call, of: Consuming<'_>) {
    if note(&call.client, of) {
        call.node().env.clock.timeout(WAIT, announce(call.forwarder(), of)).await;
    }
}

/// Records a subscription. Returns `true` if it is new and within the limits.
fn note(client: &Client, of: Consuming<'_>) -> bool {
    let key = (of.group.to_owned(), of.topic.to_owned());
    let mut all = client.starts.all.lock();
    if all.contains_key(&key) || all.len() >= TOPICS_MAX || client.receives.is_lite_group(of.group) {
        return false;
    }
    let Ok(_charge) = client.backend.grpc.keep(START_BYTES) else { return false };
    let at = client.starts.routed.lock().remove(of.topic).unwrap_or_else(|| client.backend.node.wall());
    all.insert(key, Start { at, told: BTreeMap::new(), is_announcing: false, _charge });
    true
}

/// Informs the remaining masters of a subscription, in a task of its own. The receiver completes when that has ended.
pub(super) fn announce(by: Forwarder, of: Consuming<'_>) -> oneshot::Receiver<()> {
    let (done, over) = oneshot::channel();
    if by.client.starts.with(of, |start| std::mem::replace(&mut start.is_announcing, true)) != Some(false) {
        return over;
    }
    let [group, topic] = [of.group, of.topic].map(str::to_owned);
    spawn(async move {
        let of = Consuming { group: &group, topic: &topic };
        let backend = &by.client.backend;
        let route = places::route(backend, &topic).await.unwrap_or_default();
        let masters = places::masters(&places::holders(&route), &backend.node);
        join_all(masters.iter().map(|(name, place)| tell(&by, of, name, place))).await;
        by.client.starts.with(of, |start| start.is_announcing = false);
        let _ = done.send(());
    });
    over
}

/// Tells one master, unless it knows. A new master is told again: its predecessor may have failed before the offsets were copied.
pub(super) async fn tell(by: &Forwarder, of: Consuming<'_>, broker_name: &str, place: &Place) -> Result<(), Status> {
    let client = &by.client;
    let untold = |start: &mut Start| (start.told.get(broker_name) != Some(place)).then_some(start.at);
    let Some(at) = client.starts.with(of, untold).flatten() else { return Ok(()) };
    Box::pin(begin_at(by, of, place, at)).await?;
    client.starts.with(of, |start| start.told.insert(broker_name.to_owned(), place.clone()));
    Ok(())
}

async fn begin_at(
    by: &Forwarder,
    Consuming { group, topic }: Consuming<'_>,
    place: &Place,
    at: Millis,
) -> Result<(), Status> {
    let backend = &by.client.backend;
    let Place::There(master) = place else {
        let lane = backend.log.cold_reads.lane(None);
        return Ok(backend.starts().subscribe(&lane, group, topic, at.0).await?);
    };
    let header = QueryConsumerOffset {
        consumer_group: group.into(),
        topic: topic.into(),
        queue_id: 0,
        set_zero_if_not_found: false,
    };
    let link = by.client.link(master).await?;
    let subscribed = Subscribed { at: Some(at.0.to_string().into()), ms_ago: Some(backend.node.wall().since(at)) };
    let command = Command::request(request::QUERY_CONSUMER_OFFSET).with_ext(&header).with_ext(&subscribed);
    match link.call(by, command, WRITE_LIMIT_MS).await? {
        // Apache's brokers ignore the field.
        answer if answer.code == response::QUERY_NOT_FOUND => Ok(()),
        answer => successful(answer).map(drop),
    }
}
