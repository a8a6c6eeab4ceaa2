//! The steps in which members of lite groups subscribe, receive and acknowledge, on either protocol. Over remoting, any
//! client may act under any member's id.

use std::time::Duration;

use metaq::proto::grpc::{ReceiveMessageRequest, Resource, SyncLiteSubscriptionRequest, code};
use metaq::proto::remoting::response;
use serde_json::json;

use super::super::super::client::{Client, Taken};
use super::super::super::intent::{Intent, To};
use super::super::super::model::{ABSENT, ANY, Call, Delivery, Fact, Hold, Name, SHOWN, Source, exactly};
use super::super::popping::{INVISIBLE_MS, STALE};
use super::{EXCLUSIVE, GROUPS, NAMES, PARENT, SHARED, WILDCARD, any_name, parent, place, places};
use crate::checkers::Violation;
use crate::client::requests;
use crate::client::sdk::Sdk;
use crate::kit::calls;
use crate::kit::lite::Member;
use crate::plan::broker_name;
use crate::sometimes;
use crate::trace::What;

const MEMBERS: [&str; 2] = ["left", "right"];
/// The one member id that the model uses for all gRPC clients. The brokers that these clients connect to resend the
/// clients' subscriptions to the masters, so the model tracks only which lite topics were ever subscribed.
const SDKS: &str = "sdks";
const ADD: &str = "PARTIAL_ADD";
const REMOVE: &str = "PARTIAL_REMOVE";
const REPLACE: &str = "COMPLETE_ADD";

fn member(group: Name, id: &'static str) -> Member<'static> {
    Member { group: group.name, parent: PARENT, id }
}

fn some_names(c: &mut Client) -> Vec<u32> {
    (0..NAMES.len() as u32).filter(|_| c.dice.chance(600)).collect()
}

fn texts(names: &[u32]) -> Vec<&'static str> {
    names.iter().map(|name| NAMES[*name as usize]).collect()
}

/// Describes to the model how `action` changes the set of lite topics that a group member subscribes to. The master
/// keeps that set only in memory. In an exclusive group, a lite topic has one subscriber, and only `PARTIAL_ADD` takes
/// it away from another member. So a set given with `COMPLETE_ADD` may end up without it.
fn changes_set(c: &Client, (group, id): (Name, &'static str), action: &str, names: &[u32]) -> Intent {
    let mut intent = Intent::new().to(To::AnyMember).needs_topic(parent(c));
    for name in 0..NAMES.len() as u32 {
        let is_named = names.contains(&name);
        if is_named || action == REPLACE {
            intent =
                intent.writes(Fact::Subscribed(group, id, name), exactly(is_named && action != REMOVE), Hold::Lazy);
        }
        let is_taken = is_named && action == ADD && group.name == EXCLUSIVE;
        for rival in MEMBERS.into_iter().filter(|rival| is_taken && *rival != id) {
            intent = intent.writes(Fact::Subscribed(group, rival, name), exactly(false), Hold::Lazy);
        }
    }
    intent
}

async fn change_set(c: &mut Client, who: (Name, &'static str), action: &str, names: &[u32]) -> Taken {
    let request = member(who.0, who.1).subscribe(action, &texts(names), None);
    c.ask(changes_set(c, who, action, names), request).await.map(drop)
}

pub async fn subscribe(c: &mut Client) -> Taken {
    let who = (c.group(&[SHARED, EXCLUSIVE]), *c.dice.pick(&MEMBERS));
    let action = *c.dice.pick(&[ADD, ADD, REMOVE, REPLACE]);
    let names = some_names(c);
    change_set(c, who, action, &names).await
}

/// Subscribes to a lite topic with an offset option, which moves the group's position in it.
pub async fn move_group(c: &mut Client) -> Taken {
    let (group, id) = (c.group(&[EXCLUSIVE]), *c.dice.pick(&MEMBERS));
    let names = [any_name(c)];
    let now = c.run.stage.world.env(c.node).clock.now().0;
    let options = [("POLICY", 1), ("POLICY", 2), ("OFFSET", 2), ("TAIL_N", 1), ("TIMESTAMP", now - 2_000)];
    let (kind, value) = *c.dice.pick(&options);
    let intent = changes_set(c, (group, id), ADD, &names);
    let intent = intent.may_set(Fact::Reset(group, PARENT), ANY).may_set(Fact::Leases(group, PARENT), ANY);
    let option = json!({ "type": kind, "value": value });
    c.ask(intent, member(group, id).subscribe(ADD, &texts(&names), Some(option))).await.map(drop)
}

pub async fn receive(c: &mut Client) -> Taken {
    let who = (c.group(&GROUPS), *c.dice.pick(&MEMBERS));
    let poll_ms = *c.dice.pick(&[0, 0, 1_000]);
    let batch = receive_as(c, who, poll_ms).await?;
    acknowledge_some(c, batch).await
}

/// Subscribes one member to all lite topics, and receives. Returns the indexes of the new deliveries in the model.
pub async fn receive_all(c: &mut Client, group: Name) -> Taken<Vec<usize>> {
    if group.name != WILDCARD {
        change_set(c, (group, MEMBERS[0]), ADD, &Vec::from_iter(0..NAMES.len() as u32)).await?;
    }
    receive_as(c, (group, MEMBERS[0]), 1_000).await
}

async fn receive_as(c: &mut Client, (group, id): (Name, &'static str), poll_ms: u64) -> Taken<Vec<usize>> {
    let invisible_ms = *c.dice.pick(&INVISIBLE_MS);
    let request = member(group, id).receive(*c.dice.pick(&[1, 4, 32]), invisible_ms, poll_ms);
    let intent = Intent::new().to(To::AnyMember).needs_topic(parent(c));
    let intent = intent.receives(Source { group: group.name, topic: PARENT, is_grpc: false });
    let (call, answer) =
        c.ask(intent.answered_by(&[response::POLLING_TIMEOUT, response::SUBSCRIPTION_NOT_EXIST]), request).await?;
    let batch = places(group.broker, &answer)?.into_iter().map(|(it, place)| Delivery {
        call,
        group,
        topic: PARENT,
        number: it.message,
        place,
        attempts: it.attempts,
        invisible: Duration::from_millis(invisible_ms),
        handle: it.handle,
        is_ordered: true,
        is_grpc: false,
    });
    got(c, (group, id), batch.collect())
}

/// Receives for a lite group over gRPC, sometimes after changing the subscription, and acknowledges some of the
/// messages.
pub async fn consume_grpc(c: &mut Client) -> Taken {
    let group = c.group(&GROUPS);
    if group.name != WILDCARD && c.dice.chance(600) {
        subscribe_grpc(c, group).await?;
    }
    let invisible_ms = *c.dice.pick(&INVISIBLE_MS);
    let request =
        calls::receive(group.name, PARENT, &broker_name(group.broker), Some(invisible_ms), *c.dice.pick(&[0, 1_000]));
    let receive = async |sdk: &mut Sdk| Some((code::OK, sdk.receive(&request).await?));
    let intent = assumes_all_parents(c).receives(Source { group: group.name, topic: PARENT, is_grpc: true });
    let (call, _, messages) = c.over_grpc::<ReceiveMessageRequest, _>(intent, receive).await?;
    let mut batch = Vec::new();
    for message in &messages {
        let system = message.system_properties.clone().unwrap_or_default();
        let handle = calls::handle_of(message);
        let (broker, offset) =
            origin(c, handle).ok_or_else(|| Violation::new(SHOWN, format!("{handle:?} is no handle")))?;
        if system.queue_offset() != offset as i64 {
            let finding = format!("offset {offset} of a name is delivered as {}", system.queue_offset());
            return Err(Violation::new(SHOWN, finding).into());
        }
        batch.push(Delivery {
            // `call.master` identifies the master of the group's broker, so clear it for a message from another broker.
            call: Call { master: call.master.filter(|_| broker == group.broker), ..call },
            group: Name { broker, ..group },
            topic: PARENT,
            number: calls::number_of(message),
            place: place(broker, system.lite_topic(), offset)?,
            attempts: system.delivery_attempt().into(),
            invisible: Duration::from_millis(invisible_ms),
            handle: handle.to_owned(),
            is_ordered: true,
            is_grpc: true,
        });
    }
    let batch = got(c, (group, SDKS), batch)?;
    acknowledge_some(c, batch).await
}

/// Parses a receipt handle into the index of the broker that the message came from, and its offset in the lite topic. A
/// gRPC receive does not choose the broker.
fn origin(c: &Client, handle: &str) -> Option<(usize, u64)> {
    let words = Vec::from_iter(handle.split(' '));
    let broker = (0..c.run.stage.members.len()).find(|broker| words.get(5) == Some(&&*broker_name(*broker)))?;
    Some((broker, words.get(7)?.parse().ok()?))
}

/// Makes a random change to a lite subscription over gRPC. The request is passed on to every master of the parent
/// topic.
async fn subscribe_grpc(c: &mut Client, group: Name) -> Taken {
    let names = some_names(c);
    let request = SyncLiteSubscriptionRequest {
        action: *c.dice.pick(&[0, 0, 1, 2]),
        topic: Resource::named(PARENT),
        group: Resource::named(group.name),
        lite_topic_set: texts(&names).into_iter().map(str::to_owned).collect(),
        offset_option: None,
    };
    let mut intent = assumes_all_parents(c);
    for broker in 0..c.run.stage.members.len() {
        let facts = names.iter().map(|name| Fact::Subscribed(Name { broker, ..group }, SDKS, *name));
        intent = facts.fold(intent, |intent, fact| intent.may_set(fact, exactly(true)));
    }
    // Treat a refusal as a normal response, so that the model still allows the subscription to have changed: one master
    // may accept the request while another refuses it.
    c.call(intent.answered_by(&[code::TOPIC_NOT_FOUND, code::FORBIDDEN]), request).await.map(drop)
}

fn assumes_all_parents(c: &Client) -> Intent {
    c.run.brokers().fold(Intent::new(), |intent, broker| intent.assumes_queue(Name { broker, name: PARENT }, 0))
}

fn got(c: &Client, (group, id): (Name, &'static str), batch: Vec<Delivery>) -> Taken<Vec<usize>> {
    let first = c.model(|model| model.deliveries.len());
    let indexes = Vec::from_iter(first..first + batch.len());
    for delivery in &batch {
        c.run.stage.world.note(c.node, What::Consumed, &[delivery.number, delivery.place.offset], PARENT);
        sometimes!(delivery.attempts > 1, "a message of a lite topic came again");
    }
    c.model(|model| model.saw_lite_batch((group.name != WILDCARD).then_some(id), batch))?;
    Ok(indexes)
}

/// Acknowledges none, the first or all of the deliveries in `batch`, at random.
async fn acknowledge_some(c: &mut Client, batch: Vec<usize>) -> Taken {
    let count = *c.dice.pick(&[0, 1, 32, 32]);
    for index in batch.into_iter().take(count) {
        use_handle(c, index, None).await?;
    }
    Ok(())
}

/// Acknowledges a recent lite delivery of any member, or changes its invisible time.
pub async fn ack(c: &mut Client) -> Taken {
    let broker = c.topic.broker;
    let is_here = |(_, it): &(usize, &Delivery)| (it.topic, it.place.broker) == (PARENT, broker);
    let candidates = c.model(|model| model.deliveries.iter().enumerate().filter(is_here).map(|(at, _)| at).collect());
    let Some(index) = c.recent(candidates) else { return Ok(()) };
    let hidden_ms = *c.dice.pick(&[None, None, None, Some(1), Some(3_000)]);
    use_handle(c, index, hidden_ms).await
}

pub async fn acknowledge(c: &mut Client, index: usize) -> Taken {
    use_handle(c, index, None).await
}

async fn use_handle(c: &mut Client, index: usize, hidden_ms: Option<u64>) -> Taken {
    let Delivery { group, place, handle, is_grpc, .. } = c.model(|model| model.deliveries[index].clone());
    let name = NAMES[place.queue as usize];
    c.topic.broker = place.broker;
    let fact = Fact::Handle(index);
    let intent = Intent::new().to(To::AnyMember).assumes_queue(parent(c), 0);
    let intent = intent.sets(fact.clone(), hidden_ms.map_or(ABSENT, |ms| ms as i64));
    let (call, is_stale) = if is_grpc {
        let intent = intent.answered_by(&[code::INVALID_RECEIPT_HANDLE]);
        let (call, code) = match hidden_ms {
            Some(ms) => c.call(intent, calls::change(group.name, PARENT, &handle, ms)).await?,
            None => c.call(intent, calls::ack(group.name, PARENT, [&*handle])).await?,
        };
        (call, code != code::OK)
    } else {
        let request = match hidden_ms {
            Some(ms) => requests::change_invisible_time(group.name, PARENT, 0, place.offset, &handle, ms),
            None => requests::ack(group.name, PARENT, 0, place.offset, &handle),
        };
        let (call, answer) =
            c.ask(intent.answered_by(&[response::NO_MESSAGE]), request.with("liteTopic", name)).await?;
        (call, answer.code != response::SUCCESS || answer.ext(STALE).is_some())
    };
    if is_stale {
        c.model(|model| model.retract(&call, &fact));
        c.model(|model| model.saw_stale(&call, index))?;
    }
    Ok(())
}
