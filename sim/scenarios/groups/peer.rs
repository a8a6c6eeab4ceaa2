//! One connection to a broker that has no fault: a request without a response is a violation.

use std::collections::BTreeSet;
use std::time::Duration;

use metaq::proto::body::{
    from_slice, to_vec, ConsumerData, HeartbeatData, LockBatchRequestBody, LockBatchResponseBody, MessageQueue,
};
use metaq::proto::filter::{ExpressionType, SubscriptionData};
use metaq::proto::message::record::{iterate, BodyCrc};
use metaq::proto::remoting::requests::{
    GetMaxOffset, PullHeader, QueryConsumerOffset, SendHeader, SendNames, UnregisterClient, UpdateConsumerOffset,
};
use metaq::proto::remoting::{request, response, Command, Text};

use crate::checkers::Violation;
use crate::client::{body_of, message_of, Remote};
use crate::cluster::TOPIC;
use crate::scenarios::Verdict;
use crate::world::{NodeId, World};

const ANSWERS: &str = "a broker without faults answers";
/// Longer than any pull of these stories is held.
const CALL_LIMIT: Duration = Duration::from_secs(30);

/// See the module's text. The client id is the machine's name.
pub(crate) struct Peer {
    pub name: String,
    pub remote: Remote,
}

/// A pull request.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pull<'a> {
    pub group: &'a str,
    pub topic: &'a str,
    pub queue: u32,
    pub from: u64,
    pub most: u32,
    /// `None` leaves the filter to the member's heartbeat.
    pub tags: Option<&'a str>,
    pub sub_version: i64,
    pub commit: Option<u64>,
    pub hold: Option<Duration>,
}

/// The response to a pull.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Pulled {
    pub code: i32,
    pub next: Option<u64>,
    /// Queue offset and number of each message.
    pub messages: Vec<(u64, u64)>,
}

impl<'a> Pull<'a> {
    /// For any message, without waiting or committing.
    pub fn new(group: &'a str, queue: u32, from: u64) -> Pull<'a> {
        Pull { group, topic: TOPIC, queue, from, most: 1, tags: Some("*"), sub_version: 1, commit: None, hold: None }
    }

    pub fn command(&self) -> Command {
        let flags = [self.commit.is_some(), self.hold.is_some(), self.tags.is_some()];
        Command::request(request::PULL_MESSAGE).with_ext(&PullHeader {
            consumer_group: self.group.into(),
            topic: self.topic.into(),
            queue_id: self.queue as i32,
            queue_offset: self.from as i64,
            max_msg_nums: self.most as i32,
            sys_flag: flags.iter().enumerate().map(|(bit, is_set)| i32::from(*is_set) << bit).sum(),
            commit_offset: self.commit.unwrap_or(0) as i64,
            suspend_timeout_millis: self.hold.map_or(15_000, |hold| hold.as_millis() as i64),
            subscription: self.tags.map(Into::into),
            sub_version: self.sub_version,
            expression_type: Some("TAG".into()),
            max_msg_bytes: None,
            request_source: None,
            proxy_forward_client_id: None,
        })
    }
}

impl Pulled {
    pub fn of(answer: &Command) -> Result<Pulled, Violation> {
        let mut messages = Vec::new();
        for record in iterate(&answer.body, BodyCrc::Verify) {
            let damaged = |what: String| Violation::new("messages arrive whole", what);
            let record = record.map_err(|error| damaged(error.to_string()))?;
            messages.push((record.queue_offset().0, message_of(&record).map_err(damaged)?));
        }
        Ok(Pulled { code: answer.code, next: number(answer, "nextBeginOffset"), messages })
    }

    /// A response without messages.
    pub fn empty(code: i32, next: u64) -> Pulled {
        Pulled { code, next: Some(next), messages: Vec::new() }
    }
}

/// One group's part of a heartbeat.
pub(super) fn subscriber(group: &str, topics: &[&str], tags: &str, version: i64) -> ConsumerData {
    let subscribe = |topic: &&str| SubscriptionData::new(topic, ExpressionType::Tag, tags, version).expect("tags");
    ConsumerData {
        group_name: group.to_owned(),
        subscription_data_set: topics.iter().map(subscribe).collect(),
        ..ConsumerData::default()
    }
}

impl Peer {
    pub fn new(world: &World, node: NodeId, address: &str) -> Peer {
        Peer { name: world.name(node), remote: Remote::new(world.env(node), address) }
    }

    /// The response, whatever its code.
    pub async fn call(&mut self, command: Command) -> Result<Command, Violation> {
        let code = command.code;
        let answer = self.remote.call(command, CALL_LIMIT).await;
        answer.map_err(|error| Violation::new(ANSWERS, format!("request {code} of {}: {error}", self.name)))
    }

    /// The response, which has to be a success.
    pub async fn ask(&mut self, command: Command) -> Result<Command, Violation> {
        let code = command.code;
        let answer = self.call(command).await?;
        if answer.code != response::SUCCESS {
            let finding = format!("request {code} of {}: code {} {:?}", self.name, answer.code, answer.remark);
            return Err(Violation::new(ANSWERS, finding));
        }
        Ok(answer)
    }

    pub fn heartbeat(&self, data: HeartbeatData) -> Command {
        Command::request(request::HEART_BEAT).with_body(to_vec(&HeartbeatData { client_id: self.name.clone(), ..data }))
    }

    /// Joins these groups, or stays in them, with a subscription to the whole topic.
    pub async fn join(&mut self, groups: &[&str]) -> Verdict {
        let consumer_data_set = groups.iter().map(|group| subscriber(group, &[TOPIC], "*", 1)).collect();
        self.ask(self.heartbeat(HeartbeatData { consumer_data_set, ..HeartbeatData::default() })).await.map(drop)
    }

    /// Leaves the consumer group and the producer group of this name. The connection stays.
    pub async fn leave(&mut self, group: &str) -> Verdict {
        let command = Command::request(request::UNREGISTER_CLIENT).with_ext(&UnregisterClient {
            client_id: self.name.as_str().into(),
            producer_group: Some(group.into()),
            consumer_group: Some(group.into()),
        });
        self.ask(command).await.map(drop)
    }

    /// Stores a message and returns its queue offset.
    pub async fn send(&mut self, queue: u32, message: u64, tag: &str) -> Result<u64, Violation> {
        let properties = format!("TAGS\u{1}{tag}\u{2}");
        let header = SendHeader {
            properties: Text::plain(&properties),
            producer_group: "producers".into(),
            topic: TOPIC.into(),
            default_topic: "TBW102".into(),
            default_topic_queue_nums: 4,
            queue_id: queue as i32,
            born_timestamp: 1,
            ..SendHeader::default()
        };
        let command = Command::request(request::SEND_MESSAGE_V2).with_ext(&(SendNames::V2, &header));
        required(&self.ask(command.with_body(body_of(message, 20))).await?, "queueOffset")
    }

    pub async fn pull(&mut self, pull: Pull<'_>) -> Result<Pulled, Violation> {
        Pulled::of(&self.call(pull.command()).await?)
    }

    pub async fn max_offset(&mut self, queue: u32) -> Result<u64, Violation> {
        let header = GetMaxOffset { topic: TOPIC.into(), queue_id: queue as i32, committed: true };
        required(&self.ask(Command::request(request::GET_MAX_OFFSET).with_ext(&header)).await?, "offset")
    }

    /// True if the response is a success, which it also is for a commit that is ignored.
    pub async fn commit(&mut self, group: &str, queue: u32, offset: u64) -> Result<bool, Violation> {
        let command = Command::request(request::UPDATE_CONSUMER_OFFSET).with_ext(&UpdateConsumerOffset {
            consumer_group: group.into(),
            topic: TOPIC.into(),
            queue_id: Some(queue as i32),
            commit_offset: Some(offset as i64),
        });
        Ok(self.call(command).await?.code == response::SUCCESS)
    }

    /// The committed offset, if there is one.
    pub async fn offset(&mut self, group: &str, queue: u32) -> Result<Option<u64>, Violation> {
        let command = Command::request(request::QUERY_CONSUMER_OFFSET).with_ext(&QueryConsumerOffset {
            consumer_group: group.into(),
            topic: TOPIC.into(),
            queue_id: queue as i32,
            set_zero_if_not_found: false,
        });
        let answer = self.call(command).await?;
        match answer.code {
            response::QUERY_NOT_FOUND => Ok(None),
            _ => required(&answer, "offset").map(Some),
        }
    }

    /// Returns the queues that were granted.
    pub async fn lock(&mut self, group: &str, queues: &[u32]) -> Result<BTreeSet<u32>, Violation> {
        let answer = self.ask(self.about_locks(request::LOCK_BATCH_MQ, group, queues)).await?;
        let body = from_slice::<LockBatchResponseBody>(&answer.body);
        let granted = body.map_err(|error| Violation::new(ANSWERS, error.to_string()))?.lock_ok_mq_set;
        Ok(granted.iter().map(|queue| queue.queue_id as u32).collect())
    }

    pub async fn unlock(&mut self, group: &str, queues: &[u32]) -> Verdict {
        self.ask(self.about_locks(request::UNLOCK_BATCH_MQ, group, queues)).await.map(drop)
    }

    fn about_locks(&self, code: i32, group: &str, queues: &[u32]) -> Command {
        let queue =
            |id: &u32| MessageQueue { broker_name: "broker-0".into(), queue_id: *id as i32, topic: TOPIC.into() };
        Command::request(code).with_body(to_vec(&LockBatchRequestBody {
            client_id: self.name.clone(),
            consumer_group: group.to_owned(),
            mq_set: queues.iter().map(queue).collect(),
            only_this_broker: false,
        }))
    }
}

fn number(answer: &Command, name: &str) -> Option<u64> {
    answer.ext(name).and_then(|value| value.parse().ok())
}

fn required(answer: &Command, name: &str) -> Result<u64, Violation> {
    let missing = || format!("a response with code {} {:?} has no {name}", answer.code, answer.remark);
    number(answer, name).ok_or_else(|| Violation::new(ANSWERS, missing()))
}
