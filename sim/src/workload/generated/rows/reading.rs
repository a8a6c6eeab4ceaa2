//! The steps that read queues: pulls, offset queries and message lookups.

use std::time::Duration;

use metaq::proto::body::TopicStatsTable;
use metaq::proto::message::properties::{self, TAGS};
use metaq::proto::message::record::{BodyCrc, RecordView, iterate};
use metaq::proto::remoting::{Command, request, response};

use super::super::QUEUES;
use super::super::client::{Client, Stop, Taken};
use super::super::intent::{Intent, To};
use super::super::model::{Call, Kind, Name, Place, Pulled, SHOWN, tag_of};
use super::sending::{self, key_of};
use super::{body, number};
use crate::checkers::Violation;
use crate::client::requests::{self, Pull};
use crate::history::Message;
use crate::manual::RECOVERY;
use crate::payload::message_of;
use crate::trace::What;
use crate::well_known::AUDITORS;

const ANSWERS: [i32; 3] = [response::PULL_NOT_FOUND, response::PULL_RETRY_IMMEDIATELY, response::PULL_OFFSET_MOVED];

/// Returns the number of the message in a record, after checking that its body and tag are intact.
pub fn whole(record: &RecordView<'_>) -> Result<Message, Violation> {
    let number = message_of(record).map_err(|what| Violation::new(SHOWN, what))?;
    match properties::find(&record.properties(), TAGS) == Some(tag_of(number)) {
        true => Ok(number),
        false => Err(Violation::new(SHOWN, format!("#{number} has lost its tag"))),
    }
}

/// The messages in a response's body, each with its queue and offset.
pub fn records(broker: usize, answer: &Command) -> Result<Vec<(Message, Place)>, Violation> {
    let read = iterate(&answer.body, BodyCrc::Verify).map(|record| {
        let record = record.map_err(|error| Violation::new(SHOWN, format!("a record is corrupt: {error}")))?;
        Ok((whole(&record)?, Place { broker, queue: record.queue_id() as u32, offset: record.queue_offset().0 }))
    });
    read.collect()
}

/// Sends a pull, and checks the response against the model. Returns the call, the messages, and the next offset unless
/// the queue has ended.
pub async fn pull_with(
    c: &mut Client,
    intent: Intent,
    pull: Pull<'static>,
) -> Taken<(Call, Vec<Message>, Option<u64>)> {
    let topic = Name { name: pull.topic, ..c.topic };
    let mut request = pull.command();
    request.code = *c.dice.pick(&[request::PULL_MESSAGE, request::PULL_MESSAGE, request::LITE_PULL_MESSAGE]);
    let (call, answer) = c.ask(intent.answered_by(&ANSWERS), request).await?;

    // A slave that relays the pull to its master sends this response itself when it loses the master, so that the
    // client pulls again. The response says nothing about the queue.
    if answer.remark.as_deref().is_some_and(|remark| remark.starts_with("the master was lost")) {
        let retry_for = call.calm_since.map(|_| RECOVERY);
        return Err(Stop::Failed { what: "a relayed pull has lost its master".to_owned(), retry_for });
    }
    let next = number(&answer, "nextBeginOffset") as u64;
    let found = records(topic.broker, &answer)?;
    found
        .iter()
        .for_each(|(it, place)| c.run.stage.world.note(c.node, What::Consumed, &[*it, place.offset], topic.name));
    let passed = match answer.code {
        response::PULL_OFFSET_MOVED => 0..0,
        response::PULL_NOT_FOUND => pull.from..u64::MAX,
        _ => pull.from..next,
    };
    let messages = found.iter().map(|(number, place)| (place.offset, *number)).collect();
    let pulled = Pulled { queue: pull.queue, passed, tag: pull.tags.filter(|tag| *tag != "*"), messages };
    c.model(|model| {
        model.saw_pull(&call, topic, &pulled)?;
        model.saw_end(&call, topic, pull.queue, number(&answer, "maxOffset") as u64)
    })?;
    // After a crash, a group's first pull is led back to where the master took over.
    let is_led_back = next < pull.from && pull.from <= number(&answer, "maxOffset") as u64;
    let is_moved_to_origin = answer.code == response::PULL_OFFSET_MOVED && next > pull.from;
    let goes_on = is_led_back
        || is_moved_to_origin
        || [response::SUCCESS, response::PULL_RETRY_IMMEDIATELY].contains(&answer.code);
    Ok((call, found.into_iter().map(|(number, _)| number).collect(), goes_on.then_some(next)))
}

/// Picks a random queue of the step's topic, and an offset in it that is usually near its end.
pub fn somewhere(c: &mut Client) -> (u32, u64) {
    let queue = *c.dice.pick(&[0, 0, 0, 1, 1, 2, 3]);
    let look = c.look();
    let end = *c.model(|model| model.ends(c.topic, queue, &look)).start();
    let back = c.dice.below(end + 1);
    (queue, end - *c.dice.pick(&[0, back.min(2), back]))
}

async fn pull_as(c: &mut Client, intent: Intent) -> Taken {
    let topic = c.topic;
    let (queue, from) = somewhere(c);
    let mut pull = Pull::new(AUDITORS, topic.name, queue, from + *c.dice.pick(&[0, 0, 0, 0, 0, 0, 0, 50]));
    pull.most = *c.dice.pick(&[1, 3, 32]);
    pull.tags = Some(*c.dice.pick(&["*", "*", "red", "green"]));
    pull.hold = c.dice.chance(200).then(|| Duration::from_millis(c.dice.between(1, 1_500)));
    let intent = intent.needs_readable(topic, Name { name: AUDITORS, ..topic }).assumes_queue(topic, queue);
    pull_with(c, intent, pull).await.map(drop)
}

pub async fn pull(c: &mut Client) -> Taken {
    pull_as(c, Intent::new().to(To::AnyMember)).await
}

/// Pulls from the master or a slave. The pull may fail, because a slave may redirect its reader to the master.
pub async fn pull_at_slave(c: &mut Client) -> Taken {
    pull_as(c, Intent::new().to(To::AnyReader).may_fail(true)).await
}

pub async fn pull_as_tenant(c: &mut Client) -> Taken {
    pull_as(c, Intent::new().by_tenant(c.topic)).await
}

pub async fn ends(c: &mut Client) -> Taken {
    let topic = c.topic;
    let (queue, _) = somewhere(c);
    match c.dice.below(3) {
        0 => {
            let (call, answer) =
                c.ask(Intent::new().to(To::AnyMember), requests::max_offset(topic.name, queue)).await?;
            Ok(c.model(|model| model.saw_end(&call, topic, queue, number(&answer, "offset") as u64))?)
        }
        1 => {
            let (call, answer) = c.ask(Intent::new(), requests::min_offset(topic.name, queue)).await?;
            Ok(c.model(|model| model.saw_origin(&call, topic, queue, number(&answer, "offset") as u64))?)
        }
        _ => {
            let request = Command::request(request::GET_TOPIC_STATS_INFO).with("topic", topic.name);
            let (call, answer) = c.ask(Intent::new().needs_topic(topic), request).await?;
            let table = body::<TopicStatsTable>(&answer)?.offset_table;
            let mut ends = table.iter().map(|(queue, it)| (queue.queue_id as u32, it.max_offset as u64));
            Ok(c.model(|model| ends.try_for_each(|(queue, end)| model.saw_end(&call, topic, queue, end)))?)
        }
    }
}

/// Checks the result of a message lookup. If a stored message was not found, the step is retried, because the index may
/// lag briefly.
pub fn saw_lookup(c: &Client, call: &Call, number: Message, is_found: bool) -> Taken {
    let is_required = c.model(|model| model.required(c.topic, call).any(|(required, _)| required == number));
    match is_required && !is_found {
        true => {
            Err(Stop::Failed { what: format!("#{number} is not found"), retry_for: call.calm_since.map(|_| RECOVERY) })
        }
        false => Ok(()),
    }
}

pub async fn find(c: &mut Client) -> Taken {
    let topic = c.topic;
    let Some((target, sent)) = sending::choose(c, |_, sent| sent.kind == Kind::Plain) else { return Ok(()) };
    let request = match sent.position.filter(|_| c.dice.chance(400)) {
        Some(position) => Command::request(request::VIEW_MESSAGE_BY_ID).with("offset", &position.to_string()),
        None => [("maxNum", "8"), ("beginTimestamp", "0"), ("endTimestamp", "9000000000000")].into_iter().fold(
            Command::request(request::QUERY_MESSAGE).with("topic", topic.name).with("key", &key_of(target)),
            |request, (name, value)| request.with(name, value),
        ),
    };
    let (call, answer) = c.ask(Intent::new().answered_by(&[response::QUERY_NOT_FOUND]), request).await?;
    // The log keeps the records of a deleted topic, so a lookup may find more than the queues have.
    let found = records(topic.broker, &answer)?;
    match found.iter().find(|(number, _)| *number != target) {
        Some((other, _)) => Err(Violation::new(SHOWN, format!("a lookup of #{target} finds #{other}")).into()),
        None => saw_lookup(c, &call, target, !found.is_empty()),
    }
}

/// Searches a queue by timestamp. Time 0 must give its first offset, and a time far in the future the end of the queue.
pub async fn search(c: &mut Client) -> Taken {
    let topic = c.topic;
    let queue = c.dice.below(QUEUES.into()) as u32;
    let is_end = c.dice.chance(500);
    let request = Command::request(request::SEARCH_OFFSET_BY_TIMESTAMP).with("topic", topic.name);
    let request =
        request.with("queueId", &queue.to_string()).with("timestamp", if is_end { "9000000000000" } else { "0" });
    let (call, answer) = c.ask(Intent::new().to(To::AnyMember), request).await?;
    match number(&answer, "offset") {
        end if is_end => Ok(c.model(|model| model.saw_end(&call, topic, queue, end as u64))?),
        first => Ok(c.model(|model| model.saw_origin(&call, topic, queue, first as u64))?),
    }
}
