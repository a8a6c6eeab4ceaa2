//! A client of one broker with a method for each common request. Failed requests are repeated as a [`Retry`] policy
//! allows, and the failure of the last attempt is a violation.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use metaq::proto::body::{ConsumerData, HeartbeatData, LockBatchResponseBody, MessageQueue, from_slice};
use metaq::proto::filter::{ExpressionType, SubscriptionData};
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::proto::remoting::{Command, response};

use crate::checkers::Violation;
use crate::client::Remote;
use crate::client::requests::{self, Pull, SendMessage};
use crate::payload::{body_of, message_of};
use crate::well_known::TOPIC;
use crate::world::{NodeId, Verdict, World};

const ANSWERS: &str = "a broker without faults answers";
/// The default timeout of a request. It is longer than any long poll of the scenarios.
const CALL_LIMIT: Duration = Duration::from_secs(30);
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// How long a [`Peer`] tries to get a response.
#[derive(Clone, Copy)]
pub(crate) struct Retry {
    /// The timeout of each attempt.
    pub limit: Duration,
    /// For how long a failed request is repeated, each time over a new connection.
    pub within: Option<Duration>,
    /// The name of the checker under which a failure of the last attempt is reported.
    pub checker: &'static str,
}

impl Retry {
    /// One attempt, for a broker without faults.
    pub const fn never(limit: Duration) -> Retry {
        Retry { limit, within: None, checker: ANSWERS }
    }
}

/// A client of one broker. Its methods for specific requests use the topic [`TOPIC`].
pub(crate) struct Peer {
    /// The client id, which is the machine's name.
    pub name: String,
    pub remote: Remote,
    world: World,
    node: NodeId,
    locate: Box<dyn Fn() -> String + Send + Sync>,
    retry: Retry,
}

/// The response to a pull.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Pulled {
    pub code: i32,
    pub next: Option<u64>,
    /// Queue offset and number of each message.
    pub messages: Vec<(u64, u64)>,
}

/// A member's pull of one message of [`TOPIC`], without waiting or committing.
pub(crate) fn pull_one(group: &str, queue: u32, from: u64) -> Pull<'_> {
    Pull { most: 1, sub_version: 1, expression_type: Some("TAG"), ..Pull::new(group, TOPIC, queue, from) }
}

impl Pulled {
    pub fn of(answer: &Command) -> Result<Pulled, Violation> {
        let mut messages = Vec::new();
        for record in iterate(&answer.body, BodyCrc::Verify) {
            let corrupt = |what: String| Violation::new("messages arrive whole", what);
            let record = record.map_err(|error| corrupt(error.to_string()))?;
            messages.push((record.queue_offset().0, message_of(&record).map_err(corrupt)?));
        }
        Ok(Pulled { code: answer.code, next: number(answer, "nextBeginOffset"), messages })
    }

    /// A response without messages.
    pub fn empty(code: i32, next: u64) -> Pulled {
        Pulled { code, next: Some(next), messages: Vec::new() }
    }
}

/// One consumer group's part of a heartbeat.
pub(crate) fn subscriber(group: &str, topics: &[&str], tags: &str, version: i64) -> ConsumerData {
    let subscribe = |topic: &&str| SubscriptionData::new(topic, ExpressionType::Tag, tags, version).expect("tags");
    ConsumerData {
        group_name: group.to_owned(),
        subscription_data_set: topics.iter().map(subscribe).collect(),
        ..ConsumerData::default()
    }
}

impl Peer {
    pub fn new(world: &World, node: NodeId, address: &str) -> Peer {
        let address = address.to_owned();
        Peer::following(world, node, move || address.clone())
    }

    /// A client that calls `locate` for the broker's address now and before each retry.
    pub fn following(world: &World, node: NodeId, locate: impl Fn() -> String + Send + Sync + 'static) -> Peer {
        let name = world.name(node);
        let remote = Remote::new(world.env(node), locate());
        Peer { name, remote, world: world.clone(), node, locate: Box::new(locate), retry: Retry::never(CALL_LIMIT) }
    }

    pub fn with_retry(self, retry: Retry) -> Peer {
        Peer { retry, ..self }
    }

    /// Sends a request and returns the response, whatever its code.
    pub async fn call(&mut self, command: Command) -> Result<Command, Violation> {
        self.call_until(command, |_| true).await
    }

    /// Sends a request and returns the response, which has to be a success.
    pub async fn ask(&mut self, command: Command) -> Result<Command, Violation> {
        self.call_until(command, |answer| answer.code == response::SUCCESS).await
    }

    /// Repeats a request, as the [`Retry`] policy allows, until `is_final` accepts a response.
    pub async fn call_until(&mut self, command: Command, is_final: fn(&Command) -> bool) -> Result<Command, Violation> {
        let deadline = self.retry.within.map(|within| self.world.now() + within);
        loop {
            let failure = match self.remote.call(command.clone(), self.retry.limit).await {
                Ok(answer) if is_final(&answer) => return Ok(answer),
                Ok(answer) => format!("code {} {:?}", answer.code, answer.remark),
                Err(error) => error.to_string(),
            };
            if deadline.is_none_or(|deadline| self.world.now() > deadline) {
                let finding = format!("request {} of {}: {failure}", command.code, self.name);
                return Err(Violation::new(self.retry.checker, finding));
            }
            self.remote.disconnect();
            self.world.sleep(RETRY_PAUSE).await;
            self.remote = Remote::new(self.world.env(self.node), (self.locate)());
        }
    }

    pub fn heartbeat(&self, data: HeartbeatData) -> Command {
        requests::heartbeat(&self.name, data)
    }

    /// Sends a heartbeat that joins these consumer groups, or stays in them, with a subscription to the whole topic.
    pub async fn join(&mut self, groups: &[&str]) -> Verdict {
        let consumer_data_set = groups.iter().map(|group| subscriber(group, &[TOPIC], "*", 1)).collect();
        self.ask(self.heartbeat(HeartbeatData { consumer_data_set, ..HeartbeatData::default() })).await.map(drop)
    }

    /// Leaves the consumer group and the producer group of this name. The connection stays.
    pub async fn leave(&mut self, group: &str) -> Verdict {
        self.ask(requests::unregister(&self.name, Some(group), Some(group))).await.map(drop)
    }

    /// Stores a message and returns its queue offset.
    pub async fn send(&mut self, queue: u32, message: u64, tag: &str) -> Result<u64, Violation> {
        let send = SendMessage { born_ms: 1, ..SendMessage::new(TOPIC, queue as i32) }.with("TAGS", tag);
        required(&self.ask(send.command(body_of(message, 20))).await?, "queueOffset")
    }

    pub async fn pull(&mut self, pull: Pull<'_>) -> Result<Pulled, Violation> {
        Pulled::of(&self.call(pull.command()).await?)
    }

    /// Pulls the messages at these offsets. A push consumer may commit past them only then (INV-ACC-2).
    pub async fn read(&mut self, group: &str, queue: u32, offsets: Range<u64>) -> Verdict {
        for from in offsets {
            self.pull(pull_one(group, queue, from)).await?;
        }
        Ok(())
    }

    pub async fn max_offset(&mut self, queue: u32) -> Result<u64, Violation> {
        required(&self.ask(requests::max_offset(TOPIC, queue)).await?, "offset")
    }

    /// Commits an offset. True if the response is a success, which it also is for a commit that the broker ignores.
    pub async fn commit(&mut self, group: &str, queue: u32, offset: u64) -> Result<bool, Violation> {
        Ok(self.call(requests::commit(group, TOPIC, queue, offset)).await?.code == response::SUCCESS)
    }

    /// The committed offset, if there is one.
    pub async fn offset(&mut self, group: &str, queue: u32) -> Result<Option<u64>, Violation> {
        let answer = self.call(requests::query_offset(group, TOPIC, queue, false)).await?;
        match answer.code {
            response::QUERY_NOT_FOUND => Ok(None),
            _ => required(&answer, "offset").map(Some),
        }
    }

    /// Locks queues, and returns the ids of those that were granted.
    pub async fn lock(&mut self, group: &str, queues: &[u32]) -> Result<BTreeSet<u32>, Violation> {
        let answer = self.ask(requests::lock(group, &self.name, queues.iter().map(named))).await?;
        let body = from_slice::<LockBatchResponseBody>(&answer.body);
        let granted = body.map_err(|error| Violation::new(ANSWERS, error.to_string()))?.lock_ok_mq_set;
        Ok(granted.iter().map(|queue| queue.queue_id as u32).collect())
    }

    pub async fn unlock(&mut self, group: &str, queues: &[u32]) -> Verdict {
        self.ask(requests::unlock(group, &self.name, queues.iter().map(named))).await.map(drop)
    }
}

fn named(id: &u32) -> MessageQueue {
    requests::queue("broker-0", TOPIC, *id)
}

/// A numeric field of a response.
pub(crate) fn number(answer: &Command, name: &str) -> Option<u64> {
    answer.ext(name).and_then(|value| value.parse().ok())
}

fn required(answer: &Command, name: &str) -> Result<u64, Violation> {
    let missing = || format!("a response with code {} {:?} has no {name}", answer.code, answer.remark);
    number(answer, name).ok_or_else(|| Violation::new(ANSWERS, missing()))
}
