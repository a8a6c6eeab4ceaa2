//! A client that follows the master, for the scenarios about tables. All of them concern queues of their own topic.

use std::collections::BTreeSet;
use std::time::Duration;

use metaq::proto::body::{LockBatchResponseBody, from_slice};
use metaq::proto::remoting::{Command, response};

use crate::checkers::Violation;
use crate::client::Remote;
use crate::client::peer::Retry;
use crate::client::requests::{self, SendMessage, make_group};
use crate::kit::transactions::sellers::PRODUCERS;
use crate::payload::body_of;
use crate::plan::broker_name;
use crate::stage::Stage;
use crate::stage::failover::WHOLE_WITHIN;
use crate::stage::failover::checkers::LIVELY;
use crate::world::{NodeId, Verdict};

pub const TOPIC: &str = "ledger";
pub const GROUP: &str = "billing";

const RETRY: Retry = Retry { limit: Duration::from_secs(4), within: Some(WHOLE_WITHIN), checker: LIVELY };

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
        self.connect(member).call(command, RETRY.limit).await.ok()
    }

    /// Asks the master of each moment until it responds with success.
    pub async fn insist(&self, command: Command) -> Result<Command, Violation> {
        self.insist_until(command, |answer| answer.code == response::SUCCESS).await
    }

    /// The same at any replica group.
    pub async fn insist_at(&self, broker: usize, command: Command) -> Result<Command, Violation> {
        let mut follower = self.stage.follower(self.node, broker).with_retry(RETRY);
        follower.call_until(command, |answer| answer.code == response::SUCCESS).await
    }

    pub async fn insist_until(&self, command: Command, is_final: fn(&Command) -> bool) -> Result<Command, Violation> {
        self.stage.follower(self.node, 0).with_retry(RETRY).call_until(command, is_final).await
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
        let answer = self.insist(requests::query_offset(GROUP, TOPIC, 0, true)).await?;
        Ok(answer.ext("offset").and_then(|offset| offset.parse().ok()))
    }
}

pub fn make_topic(topic: &str) -> Command {
    requests::make_topic(topic, 4)
}

pub fn commit(offset: i64) -> Command {
    requests::commit(GROUP, TOPIC, 0, offset as u64)
}

pub fn reset(offset: i64) -> Command {
    requests::reset(GROUP, TOPIC, 0, Some(offset as u64), 0)
}

/// A send to queue 0, which creates its topic if need be.
pub fn send(topic: &str, message: u64, pairs: &[(&str, &str)]) -> Command {
    let send = SendMessage { group: PRODUCERS, ..SendMessage::new(topic, 0) };
    pairs.iter().fold(send, |send, (name, value)| send.with(name, value)).command(body_of(message, 20))
}

pub fn lock(client: &str, queue_id: i32) -> Command {
    requests::lock(GROUP, client, [requests::queue(&broker_name(0), TOPIC, queue_id as u32)])
}

/// Whether the response to [`lock`] grants the queue.
pub fn is_granted(answer: &Command) -> bool {
    from_slice::<LockBatchResponseBody>(&answer.body).is_ok_and(|body| !body.lock_ok_mq_set.is_empty())
}
