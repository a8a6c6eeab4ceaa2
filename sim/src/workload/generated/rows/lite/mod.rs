//! The steps for lite topics: one parent topic at each broker, three lite topics, and a lite group of each kind. The
//! model identifies a lite topic by its index in [`NAMES`].

mod consuming;

use metaq::proto::grpc::SendMessageRequest;
use metaq::proto::grpc::kinds::message_type;
use metaq::proto::remoting::{Command, response};

pub use self::consuming::{ack, acknowledge, consume_grpc, move_group, receive, receive_all, subscribe};
use super::super::client::{Client, Stop, Taken};
use super::super::intent::{Intent, To};
use super::super::model::{ABSENT, ANY, Fact, Name, Place, Pulled, SHOWN, Sent};
use super::number;
use crate::checkers::Violation;
use crate::client::requests;
use crate::client::sdk::Sdk;
use crate::history::Message;
use crate::kit::{calls, lite};
use crate::manual::RECOVERY;
use crate::sometimes;
use crate::trace::What;
use crate::well_known::AUDITORS;

pub const PARENT: &str = "chat";
pub const NAMES: [&str; 3] = ["ann", "bob", "eve"];
const SHARED: &str = "sharers";
const EXCLUSIVE: &str = "owners";
const WILDCARD: &str = "workers";
pub const GROUPS: [&str; 3] = [SHARED, EXCLUSIVE, WILDCARD];
/// The retry limit of the lite groups. It is so high that no message becomes a dead letter.
const RETRIES: i32 = 1_000;

fn parent(c: &Client) -> Name {
    Name { name: PARENT, ..c.topic }
}

fn any_name(c: &mut Client) -> u32 {
    *c.dice.pick(&[0, 0, 0, 1, 1, 2])
}

pub async fn put_parent(c: &mut Client) -> Taken {
    let intent = Intent::new().assumes_no_deletion(parent(c)).sets(Fact::Queues(parent(c)), 2);
    c.ask(intent, lite::make_parent(PARENT, -1)).await.map(drop)
}

pub async fn put_group(c: &mut Client, name: &'static str) -> Taken {
    let attribute = match name {
        EXCLUSIVE => Some(("+lite.sub.model", "Exclusive")),
        WILDCARD => Some(("+lite.sub.wildcard", "true")),
        _ => None,
    };
    let mut config = lite::group(name, PARENT);
    config.retry_max_times = RETRIES;
    config.attributes.extend(attribute.map(|(key, value)| (key.to_owned(), value.to_owned())));
    let intent = Intent::new().sets(Fact::Retries(Name { name, ..c.topic }), RETRIES);
    c.ask(intent, requests::put_group(&config)).await.map(drop)
}

/// Deletes the parent topic and creates it again, so that its lite topics restart at offset 0.
pub async fn recreate(c: &mut Client) -> Taken {
    let parent = parent(c);
    let deletes = Intent::new().sets(Fact::Queues(parent), ABSENT).sets(Fact::Deletion(parent), ABSENT);
    let leases = GROUPS.map(|name| Fact::Leases(Name { name, ..parent }, PARENT));
    c.ask(leases.into_iter().fold(deletes, |intent, fact| intent.may_set(fact, ANY)), requests::delete_topic(PARENT))
        .await?;
    put_parent(c).await
}

pub async fn send(c: &mut Client) -> Taken {
    let parent = parent(c);
    let name = any_name(c);
    let number = c.run.stage.world.next_message();
    let sent = Sent { broker: Some(parent.broker), queue: Some(name), ..Sent::default() };
    let intent = Intent::new().to(To::AnyMember).needs_writable(parent).sends(PARENT, number, sent);
    let (call, _) = c.ask(intent, lite::send(PARENT, NAMES[name as usize], number)).await?;
    c.run.stage.world.note(c.node, What::Acknowledged, &[number], PARENT);
    c.run.stage.must_keep(call.requested_at, number, None);
    Ok(())
}

pub async fn send_grpc(c: &mut Client) -> Taken {
    let name = any_name(c);
    let number = c.run.stage.world.next_message();
    let request = calls::send([calls::message(PARENT, number, |system| {
        system.lite_topic = Some(NAMES[name as usize].to_owned());
        system.message_type = message_type::LITE;
    })]);
    let parents = c.run.brokers().map(|broker| Name { broker, name: PARENT });
    let sent = Sent { broker: (c.run.stage.members.len() == 1).then_some(0), queue: Some(name), ..Sent::default() };
    let intent = parents.fold(Intent::new(), Intent::needs_writable).lenient().sends(PARENT, number, sent);
    let send = async |sdk: &mut Sdk| Some((sdk.call(&request).await?.status?.code, ()));
    let (call, ..) = c.over_grpc::<SendMessageRequest, _>(intent, send).await?;
    c.run.stage.must_keep(call.requested_at, number, None);
    Ok(())
}

/// The messages of a response, each with its lite topic and its offset in that lite topic.
pub fn places(broker: usize, answer: &Command) -> Result<Vec<(lite::Delivered, Place)>, Violation> {
    let delivered = lite::delivered(answer).map_err(|finding| Violation::new(SHOWN, finding))?;
    delivered.into_iter().map(|it| place(broker, &it.name, it.offset).map(|place| (it, place))).collect()
}

fn place(broker: usize, name: &str, offset: u64) -> Result<Place, Violation> {
    let queue = NAMES.iter().position(|own| *own == name);
    let queue = queue.ok_or_else(|| Violation::new(SHOWN, format!("nobody has sent to the name {name:?}")))?;
    Ok(Place { broker, queue: queue as u32, offset })
}

pub async fn pull(c: &mut Client) -> Taken {
    let name = any_name(c);
    let from = *c.dice.pick(&[0, 0, 1, 2, 5, 12]);
    pull_from(c, Intent::new().to(To::AnyMember), name, from).await.map(drop)
}

/// Pulls lite topic number `name` from offset `from`, checks the response against the model, and returns its messages.
pub async fn pull_from(c: &mut Client, intent: Intent, name: u32, from: u64) -> Taken<Vec<Message>> {
    let parent = parent(c);
    let intent = intent.needs_topic(parent);
    let intent =
        intent.answered_by(&[response::PULL_NOT_FOUND, response::PULL_OFFSET_MOVED, response::PULL_RETRY_IMMEDIATELY]);
    let (call, answer) = c.ask(intent, lite::pull(AUDITORS, PARENT, NAMES[name as usize], from)).await?;
    if answer.remark.as_deref().is_some_and(|remark| remark.starts_with("the master was lost")) {
        let retry_for = call.calm_since.map(|_| RECOVERY);
        return Err(Stop::Failed { what: "a relayed pull has lost its master".to_owned(), retry_for });
    }
    let found = places(parent.broker, &answer)?;
    let is_dense = found.iter().zip(from..).all(|((_, place), offset)| (place.queue, place.offset) == (name, offset));
    if !is_dense {
        return Err(Violation::new(SHOWN, format!("a pull of name {name} from {from} has {found:?}")).into());
    }
    let passed = from..if answer.code == response::PULL_NOT_FOUND { u64::MAX } else { from + found.len() as u64 };
    let messages = Vec::from_iter(found.iter().map(|(it, place)| (place.offset, it.message)));
    sometimes!(!messages.is_empty(), "the model has judged a pull of a lite topic");
    c.model(|model| {
        model.saw_pull(&call, parent, &Pulled { queue: name, passed, tag: None, messages })?;
        model.saw_lite_end(&call, parent, name, number(&answer, "maxOffset") as u64)
    })?;
    Ok(found.into_iter().map(|(it, _)| it.message).collect())
}

/// Runs `metaq topic lite`, and checks the end offset that it reports for each lite topic.
pub async fn report(c: &mut Client) -> Taken {
    let parent = parent(c);
    let (call, shown) = c.command(Intent::new().needs_topic(parent), "topic lite", PARENT).await?;
    for (name, text) in (0..).zip(NAMES) {
        let row = shown["lags"].as_array().into_iter().flatten().find(|row| row["name"] == text);
        let end = row.and_then(|row| row["end"].as_u64()).unwrap_or(0);
        c.model(|model| model.saw_lite_end(&call, parent, name, end))?;
    }
    Ok(())
}
