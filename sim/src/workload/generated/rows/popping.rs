//! The steps of POP consumers, on either protocol: receive, acknowledge, change the invisible time, and dead-letter.

use std::time::Duration;

use metaq::proto::grpc::{ReceiveMessageRequest, code};
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::proto::remoting::{Command, request, response};
use serde_json::json;

use super::super::client::{Client, Taken};
use super::super::intent::{Intent, To};
use super::super::model::{ABSENT, Delivery, Fact, Name, Outcome, Place, Source};
use super::POPPERS;
use super::reading::records;
use crate::client::requests::{self, Pop};
use crate::client::sdk::Sdk;
use crate::kit::calls;
use crate::plan::broker_name;
use crate::sometimes;
use crate::trace::What;

pub const INVISIBLE_MS: [u64; 2] = [2_000, 4_000];
/// The response field with which metaq reports that a remoting ack had no effect.
pub const STALE: &str = "staleHandle";

/// Sends a POP request as `group` for the client's current topic. Returns the indexes under which the workload's model
/// of the cluster has recorded the delivered messages.
pub async fn receive_as(c: &mut Client, group: Name, poll_ms: u64) -> Taken<Vec<usize>> {
    let topic = c.topic;
    let is_ordered = Some(&group.name) == POPPERS.last();
    let invisible_ms = *c.dice.pick(&INVISIBLE_MS);
    let most = *c.dice.pick(&[1, 4, 32]);
    let pop = Pop { most, poll_ms, is_ordered, ..Pop::new(group.name, topic.name, invisible_ms) };
    let intent = Intent::new().to(To::AnyMember).needs_readable(topic, group).answered_by(&[response::POLLING_TIMEOUT]);
    let intent = intent.receives(Source { group: group.name, topic: topic.name, is_grpc: false });
    let (call, answer) = c.ask(intent, pop.command()).await?;

    let terms = ["popTime", "invisibleTime", "reviveQid"].map(|name| answer.ext(name).unwrap_or("0")).join(" ");
    let retries = iterate(&answer.body, BodyCrc::Trust).flatten().map(|record| i64::from(record.reconsume_times()));
    let batch = records(topic.broker, &answer)?.into_iter().zip(retries).map(|((number, place), retries)| {
        let Place { queue, offset, .. } = place;
        let handle = format!("{offset} {terms} 0 {} {queue} {offset}", broker_name(topic.broker));
        let invisible = Duration::from_millis(invisible_ms);
        let attempts = retries + 1;
        Delivery {
            call,
            group,
            topic: topic.name,
            number,
            place,
            attempts,
            invisible,
            handle,
            is_ordered,
            is_grpc: false,
        }
    });
    got(c, batch.collect())
}

fn got(c: &Client, batch: Vec<Delivery>) -> Taken<Vec<usize>> {
    let first = c.model(|model| model.deliveries.len());
    let count = batch.len();
    for delivery in batch {
        c.run.stage.world.note(c.node, What::Consumed, &[delivery.number, delivery.place.offset], delivery.topic);
        sometimes!(delivery.attempts > 1, "a POP message came again");
        c.model(|model| model.saw_delivery(delivery))?;
    }
    Ok((first..first + count).collect())
}

pub async fn receive(c: &mut Client) -> Taken {
    let group = c.group(&[POPPERS[0], POPPERS[0], POPPERS[0], POPPERS[1]]);
    let poll_ms = *c.dice.pick(&[0, 0, 1_000]);
    receive_as(c, group, poll_ms).await.map(drop)
}

pub async fn receive_fifo(c: &mut Client) -> Taken {
    let group = c.group(&POPPERS[2..]);
    let poll_ms = *c.dice.pick(&[0, 0, 1_000]);
    receive_as(c, group, poll_ms).await.map(drop)
}

pub async fn receive_grpc(c: &mut Client) -> Taken {
    let topic = c.topic;
    let group = c.group(&POPPERS[..1]);
    let invisible_ms = *c.dice.pick(&INVISIBLE_MS);
    let poll_ms = *c.dice.pick(&[0, 0, 1_000]);
    // With several brokers, do not long-poll: a gRPC long poll waits at all brokers, but the model attributes each call
    // to one broker. The `Flow` workload tests such receives.
    let poll_ms = if c.run.stage.members.len() == 1 { poll_ms } else { 0 };
    let request = calls::receive(group.name, topic.name, &broker_name(topic.broker), Some(invisible_ms), poll_ms);
    // Never count a success as a violation: if a broker forwards the receive and loses the master, it responds with no
    // messages and no error, even where the master would have refused.
    let intent = Intent::new().needs_readable(topic, group).lenient().assumes_group(group);
    let intent = intent.receives(Source { group: group.name, topic: topic.name, is_grpc: true });
    let receive = async |sdk: &mut Sdk| Some((code::OK, sdk.receive(&request).await?));
    let (call, _, messages) = c.over_grpc::<ReceiveMessageRequest, _>(intent, receive).await?;

    let batch = messages.iter().map(|message| {
        let system = message.system_properties.clone().unwrap_or_default();
        Delivery {
            call,
            group,
            topic: topic.name,
            number: calls::number_of(message),
            place: Place { broker: topic.broker, queue: system.queue_id as u32, offset: system.queue_offset() as u64 },
            attempts: system.delivery_attempt().into(),
            invisible: Duration::from_millis(invisible_ms),
            handle: system.receipt_handle.unwrap_or_default(),
            is_ordered: false,
            is_grpc: true,
        }
    });
    got(c, batch.collect()).map(drop)
}

/// A request that a consumer makes with a receipt handle.
#[derive(Clone, Copy, PartialEq)]
pub enum Use {
    Ack,
    BatchAck,
    Hide(u64),
    /// Forwards the message to the dead-letter queue. Only gRPC has this call; over remoting it becomes an ack.
    GiveUp,
}

/// Sends `action` with the receipt handle of delivery `index`. If the broker refuses the handle as stale, checks that
/// the model allows the delivery's lease to have ended.
pub async fn use_handle(c: &mut Client, index: usize, action: Use) -> Taken {
    let Delivery { group, topic, number, place, handle, is_grpc, .. } =
        c.model(|model| model.deliveries[index].clone());
    let Place { queue, offset, .. } = place;
    let fact = Fact::Handle(index);
    let value = if let Use::Hide(ms) = action { ms as i64 } else { ABSENT };
    let intent = Intent::new().to(To::AnyMember).assumes_queue(c.topic, queue).assumes_group(group);
    let intent = intent.sets(fact.clone(), value);
    c.trace(&format!("uses a handle of #{number}"));
    let (call, is_stale) = if is_grpc {
        let intent = intent.answered_by(&[code::INVALID_RECEIPT_HANDLE]);
        let (call, code) = match action {
            Use::Ack | Use::BatchAck => c.call(intent, calls::ack(group.name, topic, [&*handle])).await?,
            Use::Hide(ms) => c.call(intent, calls::change(group.name, topic, &handle, ms)).await?,
            Use::GiveUp => c.call(intent, calls::give_up(group.name, topic, &handle)).await?,
        };
        (call, code != code::OK)
    } else {
        let request = match action {
            Use::Hide(ms) => requests::change_invisible_time(group.name, topic, queue, offset, &handle, ms),
            Use::BatchAck => batch_ack(group, topic, place, &handle),
            Use::Ack | Use::GiveUp => requests::ack(group.name, topic, queue, offset, &handle),
        };
        let (call, answer) = c.ask(intent.answered_by(&[response::NO_MESSAGE]), request).await?;
        if action == Use::BatchAck {
            // The response to a batch ack does not say whether the ack took effect.
            c.model(|model| model.calls[call.id].outcome = Outcome::Unknown);
        }
        (call, answer.code != response::SUCCESS || answer.ext(STALE).is_some())
    };
    if is_stale {
        c.model(|model| model.retract(&call, &fact));
        c.model(|model| model.saw_stale(&call, index))?;
    }
    Ok(())
}

fn batch_ack(group: Name, topic: &str, place: Place, handle: &str) -> Command {
    let terms: Vec<i64> = handle.split(' ').map_while(|part| part.parse().ok()).collect();
    let ack = json!({ "b": "AQ==", "c": group.name, "t": topic, "r": "0", "q": place.queue, "so": place.offset,
        "pt": terms[1], "it": terms[2], "rq": terms[3] });
    Command::request(request::BATCH_ACK_MESSAGE).with_body(json!({ "acks": [ack] }).to_string())
}

async fn use_any(c: &mut Client, action: Use) -> Taken {
    let topic = c.topic;
    let is_here = |(_, it): &(usize, &Delivery)| (it.topic, it.place.broker) == (topic.name, topic.broker);
    let candidates = c.model(|model| model.deliveries.iter().enumerate().filter(is_here).map(|(at, _)| at).collect());
    match c.recent(candidates) {
        Some(index) => use_handle(c, index, action).await,
        None => Ok(()),
    }
}

pub async fn ack(c: &mut Client) -> Taken {
    let action = *c.dice.pick(&[Use::Ack, Use::Ack, Use::Ack, Use::BatchAck, Use::GiveUp]);
    use_any(c, action).await
}

pub async fn hide(c: &mut Client) -> Taken {
    let action = Use::Hide(*c.dice.pick(&[1, 500, 4_000]));
    use_any(c, action).await
}

/// Extends a message's invisible time, and receives again when the original time is over, which must not return the
/// message. Then fails the message and receives once more.
pub async fn extend(c: &mut Client) -> Taken {
    // This step takes seconds and occurs many times in a run, so each client runs it in full only once.
    if std::mem::replace(&mut c.has_extended, true) {
        return hide(c).await;
    }
    let group = c.group(&POPPERS);
    let Some(&index) = receive_as(c, group, 0).await?.first() else {
        c.has_extended = false;
        return Ok(());
    };
    let invisible = c.model(|model| model.deliveries[index].invisible);
    use_handle(c, index, Use::Hide(3 * invisible.as_millis() as u64)).await?;
    c.sleep(invisible).await;
    receive_as(c, group, 200).await?;
    use_handle(c, index, Use::Hide(1)).await?;
    receive_as(c, group, 200).await.map(drop)
}

/// Sends a peek, a notification or a polling info request. None of them may change a lease or an attempt number.
pub async fn peek(c: &mut Client) -> Taken {
    let topic = c.topic;
    let group = c.group(&POPPERS[..2]);
    let code = *c.dice.pick(&[request::PEEK_MESSAGE, request::NOTIFICATION, request::POLLING_INFO]);
    let request = Command { code, ..Pop::new(group.name, topic.name, 1_000).command() };
    let empty = [response::POLLING_TIMEOUT, response::NO_MESSAGE, response::PULL_NOT_FOUND];
    let (call, answer) = c
        .ask(Intent::new().needs_readable(topic, group).lenient().assumes_group(group).answered_by(&empty), request)
        .await?;
    let mut found = records(topic.broker, &answer)?.into_iter();
    Ok(c.model(|model| found.try_for_each(|(number, place)| model.saw_message(&call, topic.name, number, place)))?)
}
