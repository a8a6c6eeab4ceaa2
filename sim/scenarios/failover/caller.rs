//! A client whose requests are built by hand, for the scenarios about tables. All of them concern queues of their own topic.

use std::collections::BTreeSet;
use std::time::Duration;

use metaq::proto::body::{from_slice, to_vec, LockBatchRequestBody, LockBatchResponseBody, MessageQueue};
use metaq::proto::message::properties;
use metaq::proto::remoting::requests::{SendHeader, SendNames};
use metaq::proto::remoting::{request, response, Command, Text};

use crate::checkers::Violation;
use crate::client::{body_of, Remote};
use crate::plan::broker_name;
use crate::scenarios::transactions::transaction_support::PRODUCERS;
use crate::scenarios::Verdict;
use crate::stage::failover::checkers::LIVELY;
use crate::stage::failover::WHOLE_WITHIN;
use crate::stage::Stage;
use crate::world::NodeId;

pub const TOPIC: &str = "ledger";
pub const GROUP: &str = "billing";

pub struct Caller {
    pub stage: Stage,
    node: NodeId,
}

impl Caller {
    /// Creates [`TOPIC`] and [`GROUP`].
    pub async fn start(stage: &Stage) -> Result<Caller, Violation> {
        let caller = Caller { stage: stage.clone(), node: stage.world.add_node("caller") };
        caller.insist(make_topic(TOPIC)).await?;
        caller.insist(make_group(GROUP)).await?;
        Ok(caller)
    }

    pub fn master(&self) -> NodeId {
        self.stage.cluster().brokers[0]
    }

    /// The members but `master`, and the controllers on other machines.
    pub fn peers_of(&self, master: NodeId) -> BTreeSet<NodeId> {
        self.stage.servers().into_iter().filter(|node| *node != master).collect()
    }

    pub fn connect(&self, member: NodeId) -> Remote {
        Remote::new(self.stage.world.env(self.node), self.stage.address(member))
    }

    /// One attempt, over a new connection.
    pub async fn call(&self, member: NodeId, command: Command) -> Option<Command> {
        self.connect(member).call(command, Duration::from_secs(4)).await.ok()
    }

    /// Asks the master of each moment until it responds with success.
    pub async fn insist(&self, command: Command) -> Result<Command, Violation> {
        self.insist_until(command, |answer| answer.code == response::SUCCESS).await
    }

    pub async fn insist_until(&self, command: Command, is_final: fn(&Command) -> bool) -> Result<Command, Violation> {
        let world = &self.stage.world;
        let deadline = world.now() + WHOLE_WITHIN;
        loop {
            match self.call(self.master(), command.clone()).await {
                Some(answer) if is_final(&answer) => return Ok(answer),
                last if world.now() > deadline => {
                    let last = last.map(|answer| (answer.code, answer.remark));
                    return Err(Violation::new(LIVELY, format!("request {} keeps failing: {last:?}", command.code)));
                }
                _ => world.sleep(Duration::from_millis(100)).await,
            }
        }
    }

    /// Waits until another member than `old` serves as the master.
    pub async fn await_successor(&self, old: NodeId) -> Verdict {
        let serves = |node| self.stage.status(node).is_some_and(|status| status.counted.is_some());
        let check = || (self.master() != old && serves(self.master())).then_some(());
        self.stage.wait(WHOLE_WITHIN, LIVELY, || check().ok_or_else(|| "there is no new master".to_owned())).await
    }

    /// Stores so many messages in queue 0.
    pub async fn fill(&self, count: u64) -> Verdict {
        for _ in 0..count {
            self.insist(send(TOPIC, self.stage.world.next_message(), &[])).await?;
        }
        Ok(())
    }

    /// [`GROUP`]'s offset in queue 0.
    pub async fn offset(&self) -> Result<Option<i64>, Violation> {
        let answer = self.insist(of_queue(request::QUERY_CONSUMER_OFFSET)).await?;
        Ok(answer.ext("offset").and_then(|offset| offset.parse().ok()))
    }
}

pub fn make_topic(topic: &str) -> Command {
    let fields = [("readQueueNums", "4"), ("writeQueueNums", "4"), ("perm", "6"), ("topicFilterType", "SINGLE_TAG")];
    with(Command::request(request::UPDATE_AND_CREATE_TOPIC).with("topic", topic), &fields)
}

pub fn make_group(group: &str) -> Command {
    Command::request(request::UPDATE_AND_CREATE_SUBSCRIPTIONGROUP).with_body(format!(r#"{{"groupName":"{group}"}}"#))
}

pub fn with(command: Command, fields: &[(&str, &str)]) -> Command {
    fields.iter().fold(command, |command, (name, value)| command.with(name, value))
}

/// A request of [`GROUP`] about queue 0.
pub fn of_queue(code: i32) -> Command {
    with(Command::request(code), &[("consumerGroup", GROUP), ("topic", TOPIC), ("queueId", "0")])
}

pub fn commit(offset: i64) -> Command {
    of_queue(request::UPDATE_CONSUMER_OFFSET).with("commitOffset", &offset.to_string())
}

pub fn reset(offset: i64) -> Command {
    let fields = [("group", GROUP), ("timestamp", "0"), ("isForce", "true"), ("offset", &offset.to_string())];
    with(of_queue(request::INVOKE_BROKER_TO_RESET_OFFSET), &fields)
}

/// A send to queue 0, which creates its topic if need be.
pub fn send(topic: &str, message: u64, pairs: &[(&str, &str)]) -> Command {
    let mut text = String::new();
    pairs.iter().for_each(|(name, value)| properties::append(&mut text, name, value));
    let is_half = properties::find(&text, properties::TRANSACTION_PREPARED).is_some();
    let header = SendHeader {
        producer_group: PRODUCERS.into(),
        topic: topic.into(),
        default_topic: "TBW102".into(),
        default_topic_queue_nums: 4,
        sys_flag: if is_half { 4 } else { 0 },
        properties: Text::plain(&text),
        ..SendHeader::default()
    };
    let code = request::SEND_MESSAGE_V2;
    Command::request(code).with_ext(&(SendNames::of(code), &header)).with_body(body_of(message, 20))
}

pub fn lock(client: &str, queue_id: i32) -> Command {
    let body = LockBatchRequestBody {
        client_id: client.to_owned(),
        consumer_group: GROUP.to_owned(),
        mq_set: [MessageQueue { broker_name: broker_name(0), queue_id, topic: TOPIC.to_owned() }].into(),
        only_this_broker: false,
    };
    Command::request(request::LOCK_BATCH_MQ).with_body(to_vec(&body))
}

/// Whether the response to [`lock`] grants the queue.
pub fn is_granted(answer: &Command) -> bool {
    from_slice::<LockBatchResponseBody>(&answer.body).is_ok_and(|body| !body.lock_ok_mq_set.is_empty())
}
