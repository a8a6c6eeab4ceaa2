//! SyncLiteSubscription: sends each change of a client's set of lite topics to every master of the parent topic.
//!
//! Masters keep sets only in memory. So this broker remembers the set, and repeats it to a master that lacks it.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::future::join_all;
use parking_lot::Mutex;

use super::super::acks::Consuming;
use super::super::calls::Call;
use super::super::client::Client;
use super::super::links::SHORT_LIMIT_MS;
use super::super::members;
use super::super::places::{self, Place};
use crate::broker::lite::{Contact, Names};
use crate::net::{CallError, Charge};
use crate::ops::pop::lite::{self, Subscribe};
use crate::proto::body::lite::{LiteAction, LiteSubscription, LiteSubscriptionBody, Start};
use crate::proto::body::{TopicRouteData, to_vec};
use crate::proto::grpc::{
    OffsetOption, Status, StatusResponse, SyncLiteSubscriptionRequest, TelemetryCommand, UnsubscribeLite, code, inbound,
};
use crate::proto::key_queues;
use crate::proto::remoting::requests::LiteSubscriptionResponse;
use crate::proto::remoting::{Command, Language, request};

/// Approximate memory of one name in a set.
const NAME_BYTES: usize = 128;
/// Maximum number of lite topics that other members have taken from a client and that are still in its set. Masters
/// repeat the notices that are dropped.
const DISPLACED_MAX: usize = 4096;

/// What this broker knows of one client's subscriptions.
#[derive(Default)]
pub(in super::super) struct LiteSet {
    /// The consumer group and the parent topic.
    of: (String, String),
    names: Names,
    /// Names whose addition a master has missed. They are sent to it as an addition, since only that displaces another
    /// member.
    added: Names,
    /// Names that another member has taken since the client's last complete set. They do not count as new in its next
    /// one.
    lost: Names,
    /// Whether the client has sent its complete set here. Until then, it may have added other names through another
    /// broker.
    is_complete: bool,
    _charge: Option<Charge>,
}

/// Where a client's [`LiteSet`] and the masters' copies of it are out of step.
#[derive(Default)]
pub(in super::super) struct Behind {
    /// The broker names that have missed a change of the set.
    brokers: Mutex<BTreeSet<String>>,
    /// Lite topics that another member of the exclusive group has taken, and that are still in the set.
    displaced: Mutex<Names>,
}

/// SyncLiteSubscription. It succeeds if a master has accepted the change and none has refused it. An unreachable master
/// gets the change before its next receive. An offset option is not kept for that, so it needs every master.
pub(in super::super) async fn sync(
    mut call: Call,
    request: SyncLiteSubscriptionRequest,
) -> Result<StatusResponse, Status> {
    let of = Consuming::of(&mut call, &request.group, &request.topic)?;
    let call = &call;
    let unknown = || Status::refusal(code::BAD_REQUEST, format!("unknown action {}", request.action));
    let action = LiteAction::of_number(request.action).ok_or_else(unknown)?;
    let start = request.offset_option.as_ref().and_then(start_of).filter(|start| *start != Start::LAST);
    let names = request.lite_topic_set.iter().map(|name| inbound::lite_topic(name).map(Arc::from));
    let names = names.collect::<Result<Names, _>>()?;
    members::note_held(&call.client, of.topic);

    let route = places::route(call.backend(), of.topic).await?;
    let holders = places::holders(&route).into_iter().filter(|holder| holder.readable() > 0);
    let masters = Vec::from_iter(holders.map(|holder| (&holder.queues.broker_name, holder.place(call.node()))));
    if start.is_some() {
        reach_all(call, of, &route, &masters).await?;
    }
    let behind = &call.client.lite_behind.brokers;
    let mark_all = || behind.lock().extend(masters.iter().map(|(name, _)| (*name).clone()));
    let is_whole = matches!(action, LiteAction::CompleteAdd | LiteAction::CompleteRemove);
    let mut set = call.client.lite_set.lock().await;
    set.update(&call.client, of);
    let charge = call.backend().grpc.keep((set.names.len() + set.lost.len() + names.len()) * NAME_BYTES)?;
    let (new, names): (Names, Names) = match action {
        LiteAction::CompleteAdd if !announces_additions(call.client.language) && !set.is_resumed(&call.client) => {
            names.into_iter().partition(|name| !set.names.contains(name) && !set.lost.contains(name))
        }
        _ => (Names::new(), names),
    };
    let were_behind = behind.lock().clone();
    // Mark all masters as behind until they confirm, since the call can be cancelled.
    mark_all();
    let told = join_all(masters.iter().map(async |(name, place)| {
        let place = place.as_ref().ok_or_else(|| no_master(name))?;
        let had_set = tell(call, of, place, (action, start), &names).await?;
        // Only an addition displaces another member. It is sent second, when the removed names no longer count against
        // the quota.
        if !new.is_empty() {
            tell(call, of, place, (LiteAction::PartialAdd, None), &new).await?;
        }
        // Clear the mark at once, so that receives at this master do not wait for a slower one.
        if is_whole || had_set && !were_behind.contains(*name) {
            behind.lock().remove(*name);
        }
        Ok(())
    }));
    let told: Vec<Result<(), Status>> = told.await;
    let mut failures = told.iter().filter_map(|told| told.as_ref().err());
    let is_taken = told.iter().any(Result::is_ok);
    if let Some(refusal) =
        failures.find(|status| !is_taken || start.is_some() || status.code < code::INTERNAL_SERVER_ERROR)
    {
        mark_all();
        return Err(refusal.clone());
    }
    if !is_taken {
        return Err(Status::refusal(code::FORBIDDEN, format!("topic `{}` has no readable queue", of.topic)));
    }
    set.apply(action, names);
    set.add(new);
    set.keep(charge);
    for ((name, place), told) in masters.iter().zip(told) {
        let (Some(place), Ok(())) = (place, told) else { continue };
        let lacks_earlier = behind.lock().contains(*name);
        if lacks_earlier && set.repeat(call, of, place).await.is_ok() {
            behind.lock().remove(*name);
        }
    }
    if behind.lock().is_empty() {
        set.added.clear();
    }
    Ok(StatusResponse { status: Some(Status::ok()) })
}

/// Whether an SDK sends each new name as PARTIAL_ADD. Its complete set then only repeats old names, even to a broker
/// that has not seen them. Python's SDK adds names through its complete set.
fn announces_additions(language: Language) -> bool {
    matches!(language, Language::Java | Language::Go | Language::NodeJs)
}

/// Fails unless every master responds, so that an offset option does not take effect at some only. A replica group that is down
/// has left the route, but not the parent's list of queues.
async fn reach_all(
    call: &Call,
    of: Consuming<'_>,
    route: &TopicRouteData,
    masters: &[(&String, Option<Place>)],
) -> Result<(), Status> {
    let is_routed = |name: &String| route.broker_datas.iter().any(|broker| broker.broker_name == *name);
    if let Some(name) = key_queues::in_route(route).into_keys().find(|name| !is_routed(name)) {
        return Err(no_master(&name));
    }
    let asked = masters.iter().map(async |(name, place)| {
        let place = place.as_ref().ok_or_else(|| no_master(name))?;
        // This empty removal creates an empty set at a master that lacks one, so the real set must be sent again.
        if !tell(call, of, place, (LiteAction::PartialRemove, None), &Names::new()).await? {
            call.client.lite_behind.brokers.lock().insert((*name).clone());
        }
        Ok(())
    });
    join_all(asked).await.into_iter().collect()
}

fn no_master(broker_name: &str) -> Status {
    Status::refusal(code::HA_NOT_AVAILABLE, format!("broker {broker_name} has no master"))
}

/// Sends the client's set to a master that has missed a change, or where the client `is_unknown`.
pub(in super::super) async fn catch_up(
    call: &Call,
    of: Consuming<'_>,
    broker_name: &str,
    place: &Place,
    is_unknown: bool,
) -> Result<(), Status> {
    let behind = &call.client.lite_behind.brokers;
    if !is_unknown && !behind.lock().contains(broker_name) {
        return Ok(());
    }
    let mut set = call.client.lite_set.lock().await;
    // Check again: the change that held the lock may have reached this master.
    if is_unknown || behind.lock().contains(broker_name) {
        set.update(&call.client, of);
        crate::sometimes!("lite subscriptions were repeated to a master that lacked them");
        set.repeat(call, of, place).await?;
        behind.lock().remove(broker_name);
    }
    Ok(())
}

/// Notifies the client that another member of its exclusive group has taken this lite topic.
pub(in super::super) fn displaced(client: &Client, name: &str) -> Result<(), CallError> {
    let mut displaced = client.lite_behind.displaced.lock();
    if displaced.len() < DISPLACED_MAX {
        displaced.extend(inbound::lite_topic(name).ok().map(Arc::from));
    }
    drop(displaced);
    let unsubscribe_lite = Some(UnsubscribeLite { lite_topic: name.to_owned() });
    client.push(&TelemetryCommand { unsubscribe_lite, ..TelemetryCommand::default() })
}

fn start_of(option: &OffsetOption) -> Option<Start> {
    let policy = option.policy.map(|policy| Start::Policy(policy.into()));
    policy
        .or(option.offset.map(Start::Offset))
        .or(option.tail_n.map(Start::TailN))
        .or(option.timestamp.map(Start::Timestamp))
}

impl LiteSet {
    /// Removes the displaced names; call it before each use of the set. A displaced name must not go to a new master,
    /// where this client could claim it first.
    fn update(&mut self, client: &Client, Consuming { group, topic }: Consuming<'_>) {
        for name in std::mem::take(&mut *client.lite_behind.displaced.lock()) {
            self.lost.extend(self.names.take(&name));
            self.added.remove(&name);
        }
        if (&*self.of.0, &*self.of.1) != (group, topic) {
            *self = LiteSet { of: (group.to_owned(), topic.to_owned()), ..LiteSet::default() };
        }
    }

    /// Whether the client has switched from another endpoint, and has changed nothing since. Its first complete set
    /// then has no new names. Such a client sends heartbeats or receives, but no settings.
    fn is_resumed(&self, client: &Client) -> bool {
        let has_received = client.receives.is_lite_group(&self.of.0);
        let state = client.state.lock();
        let is_running = state.commands.is_none() && (has_received || state.membership.is_some());
        is_running && !self.is_complete && self.names.is_empty()
    }

    fn apply(&mut self, action: LiteAction, names: Names) {
        self.lost.retain(|name| !names.contains(name));
        match action {
            LiteAction::PartialAdd => self.add(names),
            LiteAction::PartialRemove => {
                for name in &names {
                    self.names.remove(name);
                }
            }
            LiteAction::CompleteAdd => self.names = names,
            LiteAction::CompleteRemove => self.names.clear(),
        }
        self.added.retain(|name| self.names.contains(name));
        if matches!(action, LiteAction::CompleteAdd | LiteAction::CompleteRemove) {
            self.is_complete = true;
            self.lost.clear();
        }
    }

    fn add(&mut self, names: Names) {
        self.added.extend(names.iter().cloned());
        self.names.extend(names);
    }

    /// Keeps `charge`, resized to the set's memory.
    fn keep(&mut self, mut charge: Charge) {
        charge.set((self.names.len() + self.lost.len()) * NAME_BYTES);
        self._charge = Some(charge);
    }

    async fn repeat(&self, call: &Call, of: Consuming<'_>, place: &Place) -> Result<(), Status> {
        if self.is_complete && !self.added.is_empty() {
            tell(call, of, place, (LiteAction::PartialAdd, None), &self.added).await?;
        }
        let action = if self.is_complete { LiteAction::CompleteAdd } else { LiteAction::PartialAdd };
        tell(call, of, place, (action, None), &self.names).await.map(drop)
    }
}

/// Sends one change of the set to a master. Returns `true` if that master already had a set for the client.
async fn tell(
    call: &Call,
    of: Consuming<'_>,
    place: &Place,
    (action, start): (LiteAction, Option<Start>),
    names: &Names,
) -> Result<bool, Status> {
    let Place::There(master) = place else {
        let contact = Contact { client_id: call.client.name.as_str().into(), connection: call.client.id };
        let request =
            Subscribe { group: of.group, parent: of.topic, client: call.client.holder, contact, action, names, start };
        let backend = call.backend();
        return Ok(lite::subscribe(backend.pop_context(), (&backend.peers, &call.connection.lane), &request).await?);
    };
    let change = LiteSubscription {
        action,
        client_id: call.client.name.clone(),
        group: of.group.to_owned(),
        topic: of.topic.to_owned(),
        lite_topic_set: names.iter().map(|name| name.to_string()).collect(),
        offset_option: start,
    };
    let body = to_vec(&LiteSubscriptionBody { subscription_set: vec![change] });
    let command = Command::request(request::LITE_SUBSCRIPTION_CTL).with_body(body);
    let response = call.forwarder().ask(master, command, SHORT_LIMIT_MS).await?;
    Ok(!LiteSubscriptionResponse::of(&response).is_new_set)
}
