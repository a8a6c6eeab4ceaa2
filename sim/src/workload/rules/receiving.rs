//! Checks the gRPC responses to receives, acks and changes of the invisible time.

use std::time::Duration;

use futures::future::try_join;
use metaq::client::grpc::Channel;
use metaq::proto::body::{ConsumeStats, from_slice};
use metaq::proto::grpc::{Message, NotifyClientTerminationRequest, ReceiveMessageRequest, Resource, code};
use metaq::proto::remoting::{Command, request};

use super::{BROKER, Client, RETRIES};
use crate::checkers::Violation;
use crate::client::requests::{self, SendMessage};
use crate::kit::calls;
use crate::payload::body_of;
use crate::world::Verdict;

const STALE: i32 = code::INVALID_RECEIPT_HANDLE;
/// An invisible time so long that it never expires during a check.
const LONG_MS: u64 = 600_000;

impl Client<'_> {
    pub(super) fn receive(&self, invisible_ms: u64) -> ReceiveMessageRequest {
        calls::receive(self.topic, self.topic, BROKER, Some(invisible_ms), 0)
    }

    /// Expects exactly these messages with these attempts, and returns their handles.
    pub(super) async fn gets<const N: usize>(
        &mut self,
        what: &str,
        request: ReceiveMessageRequest,
        expected: [(u64, i32); N],
    ) -> Result<[String; N], Violation> {
        let batch = self.sdk.receive(&request).await;
        let key =
            |it: &Message| (calls::number_of(it), it.system_properties.as_ref().map_or(0, |it| it.delivery_attempt()));
        self.expect(what, batch.as_ref().map(|batch| batch.iter().map(key).collect()), Some(expected.to_vec()))?;
        let batch = batch.unwrap_or_default();
        Ok(std::array::from_fn(|index| calls::handle_of(&batch[index]).to_owned()))
    }

    async fn ack(&mut self, what: &str, handle: &str, expected: i32) -> Verdict {
        self.gets_code(what, calls::ack(self.topic, self.topic, [handle]), expected).await
    }

    async fn has_lag(&self, expected: i64) -> Verdict {
        let request = Command::request(request::GET_CONSUME_STATS).with("consumerGroup", self.topic);
        let stats = from_slice::<ConsumeStats>(&self.stage.insist(0, request).await?.body);
        self.expect("the lag", stats.ok().map(|stats| stats.total_diff()), Some(expected))
    }

    async fn has_offset(&self, what: &str, request: Command, expected: &str) -> Verdict {
        self.expect(what, self.stage.insist(0, request).await?.ext("offset"), Some(expected))
    }

    async fn has_dead_letters(&self, count: &str) -> Verdict {
        // A receive moves messages that have no attempts left to the dead-letter queue, but responds before they are
        // stored.
        self.sleep(500).await;
        self.has_offset("the dead letters", requests::max_offset(&format!("%DLQ%{}", self.topic), 0), count).await
    }
}

pub(super) async fn handles(c: &mut Client<'_>) -> Verdict {
    let topic = c.topic;
    let [a, b, d, e] = c.send_several(|_| {}).await?;
    for ms in [999, 13 * 3_600_000] {
        c.gets_code("an invisible time out of range", c.receive(ms), code::ILLEGAL_INVISIBLE_TIME).await?;
    }
    let three = ReceiveMessageRequest { batch_size: 3, ..c.receive(2_000) };
    let [forgotten, extended, done] = c.gets("a new group's first batch", three, [(a, 1), (b, 1), (d, 1)]).await?;
    c.ack("an ack", &done, code::OK).await?;
    c.ack("the same ack again", &done, code::OK).await?;
    let changed = c.sdk.call(&calls::change(topic, topic, &extended, LONG_MS)).await.unwrap_or_default();
    c.sleep(2_100).await;
    c.has_lag(3).await?;
    c.has_offset("the offset", requests::query_offset(topic, topic, 0, true), "0").await?;
    c.gets_code("a change after the invisible time", calls::change(topic, topic, &forgotten, LONG_MS), STALE).await?;
    let both = c.sdk.call(&calls::ack(topic, topic, [&*forgotten, &changed.receipt_handle])).await.unwrap_or_default();
    let statuses = both.entries.into_iter().map(|entry| entry.status).chain([both.status]).flatten();
    let codes = statuses.map(|status| status.code).collect();
    c.expect("an ack of a late and a new handle", codes, vec![STALE, code::OK, code::MULTIPLE_RESULTS])?;

    let [again, _] = c.gets("a retry and a new message", c.receive(LONG_MS), [(a, 2), (e, 1)]).await?;
    c.ack("an ack of the earlier delivery", &forgotten, STALE).await?;
    c.has_lag(2).await?;
    c.stage.insist(0, requests::reset(topic, topic, 0, Some(2), 0)).await?;
    c.gets_code("a change after a reset", calls::change(topic, topic, &again, 1_000), STALE).await?;
    c.gets("after a reset", c.receive(LONG_MS), [(d, 1), (e, 1)]).await?;
    c.has_lag(2).await
}

pub(super) async fn polls(c: &mut Client<'_>) -> Verdict {
    let stage = c.stage;
    let topic = c.topic;
    let world = &c.stage.world;
    let waits = |poll_ms| calls::receive(topic, topic, BROKER, Some(1_000), poll_ms);
    let seconds_since = |began: Duration| (world.now() - began).as_secs_f64().round() as u64;

    let began = world.now();
    let ended = c.sdk.with_channel(async |it: &Channel| it.receive(&waits(20_000), Duration::from_secs(2)).await).await;
    c.expect("a receive that asks for more than its deadline", (ended.is_ok(), seconds_since(began)), (true, 1))?;

    let began = world.now();
    let number = world.next_message();
    let send = async {
        world.sleep(Duration::from_secs(1)).await;
        stage.insist(0, SendMessage::new(topic, 0).command(body_of(number, 8))).await
    };
    try_join(send, c.gets("a waiting receive", waits(5_000), [(number, 1)])).await?;
    c.gets("a receive that waits for a retry", waits(5_000), [(number, 2)]).await?;
    c.expect("the seconds until a message came twice", seconds_since(began), 2)?;
    c.gets("after the last attempt", waits(2_000), []).await?;
    c.has_dead_letters("1").await?;
    c.has_lag(0).await
}

pub(super) async fn repeats(c: &mut Client<'_>) -> Verdict {
    let topic = c.topic;
    let [a, b] = c.send_several(|_| {}).await?;
    let pushed = |id: &str| ReceiveMessageRequest {
        attempt_id: Some(id.to_owned()),
        ..calls::receive(topic, topic, BROKER, None, 0)
    };
    c.gets("a push consumer's receive", pushed("first"), [(a, 1), (b, 1)]).await?;
    c.gets("another attempt id", pushed("second"), []).await?;
    c.gets("a repeated attempt id", pushed("first"), [(a, 1), (b, 1)]).await?;
    let goodbye = NotifyClientTerminationRequest { group: Resource::named(topic) };
    c.gets_code("a termination", goodbye, code::OK).await?;
    c.sleep(1_500).await;

    let [new, _] = c.send_several(|_| {}).await?;
    let two = ReceiveMessageRequest { batch_size: 2, ..c.receive(LONG_MS) };
    // Message `a` is at attempt 1 again, because a delivery that the client's termination ended uses up no attempt.
    c.gets("retries take half of a batch", two, [(a, 1), (new, 1)]).await.map(drop)
}

pub(super) async fn fifo(c: &mut Client<'_>) -> Verdict {
    let topic = c.topic;
    for (group, expected) in [(topic, vec![0, 1]), ("polls", vec![-1])] {
        let all = c.sdk.call(&calls::assignment(group, topic)).await.unwrap_or_default().assignments;
        c.expect(
            "the assigned queues",
            all.into_iter().filter_map(|it| Some(it.message_queue?.id)).collect(),
            expected,
        )?;
    }
    let settings =
        c.sdk.call(&calls::settings(Some(topic), topic)).await.unwrap_or_default().settings.unwrap_or_default();
    let settings = (settings.subscription.and_then(|it| it.fifo), settings.backoff_policy.map(|it| it.max_attempts));
    c.expect("the settings: FIFO, and attempts", settings, (Some(true), Some(RETRIES + 1)))?;

    let [a, b, d, e] = c.send_several(|it| it.message_group = Some("key".to_owned())).await?;
    let three = ReceiveMessageRequest { batch_size: 3, ..c.receive(2_000) };
    let [first, _, third] = c.gets("a batch", three, [(a, 1), (b, 1), (d, 1)]).await?;
    c.ack("an ack", &first, code::OK).await?;
    c.ack("an ack behind an open message", &third, code::OK).await?;
    c.gets("while a batch is out", c.receive(2_000), []).await?;
    c.sleep(2_100).await;
    let [second, third] = c.gets("the rest of the batch", c.receive(LONG_MS), [(b, 2), (d, 2)]).await?;
    c.gets_code("giving up", calls::give_up(topic, topic, &second), code::OK).await?;
    c.sdk.call(&calls::give_up(topic, topic, &second)).await;
    c.ack("the batch's last ack", &third, code::OK).await?;
    c.gets("the next batch", c.receive(LONG_MS), [(e, 1)]).await?;
    c.has_dead_letters("1").await
}

pub(super) async fn priority(c: &mut Client<'_>) -> Verdict {
    let [low] = c.send_several(|it| it.priority = Some(0)).await?;
    let [high] = c.send_several(|it| it.priority = Some(9)).await?;
    let [middle] = c.send_several(|it| it.priority = Some(1)).await?;
    for next in [high, middle, low] {
        c.gets("the highest priority", ReceiveMessageRequest { batch_size: 1, ..c.receive(LONG_MS) }, [(next, 1)])
            .await?;
    }
    Ok(())
}
