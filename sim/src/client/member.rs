//! A client of one broker that says and asks everything beside sending: membership, locks, offsets, topics.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use metaq::proto::body::small::GetConsumerListByGroupResponseBody;
use metaq::proto::body::{from_slice, LockBatchResponseBody, MessageQueue};
use metaq::proto::remoting::requests::GetConsumerListByGroup;
use metaq::proto::remoting::{request, response, Command};

use super::routes::CALL_LIMIT;
use super::Remote;
use crate::cluster::TOPIC;
use crate::history::{Event, Queue};
use crate::kit::peer::{number, pull_one};
use crate::kit::requests::{self, Pull};
use crate::world::{NodeId, World};

/// How long a client trusts in a lock, counted from its request: RocketMQ's clients count from the answer, which is as
/// good while answers are quick.
pub const LOCK_TRUST: Duration = Duration::from_secs(30);

/// A member of a group, or an operator.
pub struct Member {
    world: World,
    node: NodeId,
    remote: Remote,
    broker: Arc<str>,
    group: Arc<str>,
    client: Arc<str>,
    held: BTreeSet<Queue>,
}

impl Member {
    /// A client on `node` of the broker called `broker` at `address`.
    pub fn new(world: &World, node: NodeId, (broker, address): (&str, &str), group: &str, client: &str) -> Member {
        Member {
            world: world.clone(),
            node,
            remote: Remote::new(world.env(node), address),
            broker: broker.into(),
            group: group.into(),
            client: client.into(),
            held: BTreeSet::new(),
        }
    }

    /// A queue of the topic at its broker.
    pub fn queue(&self, id: u32) -> Queue {
        Queue::new(&self.broker, TOPIC, id)
    }

    /// Which connection it uses: another number is another one.
    pub fn connection(&self) -> u64 {
        self.remote.connections()
    }

    /// Lets go of the connection, and so leaves the group until its next heartbeat; the next request makes a new one.
    pub fn disconnect(&mut self) {
        self.note(Event::Left(self.group.clone(), self.client.clone()));
        self.remote.disconnect();
    }

    /// Says that it is there; true if it was heard.
    pub async fn beat(&mut self) -> bool {
        // What the broker makes of a heartbeat is unknown if no answer comes, so it counts from here on.
        self.note(Event::Joined(self.group.clone(), self.client.clone()));
        self.ask(requests::consumer_heartbeat(&self.group, &self.client, &[TOPIC])).await.is_some()
    }

    /// Says goodbye to the group.
    pub async fn leave(&mut self) {
        let request = requests::unregister(&self.client, None, Some(&self.group));
        self.note(Event::Left(self.group.clone(), self.client.clone()));
        self.ask(request).await;
        self.remote.disconnect();
    }

    /// Asks who is in the group.
    pub async fn members(&mut self) {
        let ask = GetConsumerListByGroup { consumer_group: (*self.group).into() };
        let Some(answer) = self.ask(Command::request(request::GET_CONSUMER_LIST_BY_GROUP).with_ext(&ask)).await else {
            return;
        };
        let ids = from_slice::<GetConsumerListByGroupResponseBody>(&answer.body).map(|body| body.consumer_id_list);
        let ids = ids.unwrap_or_default().into_iter().map(Arc::from).collect();
        self.note(Event::Members(self.group.clone(), ids));
    }

    /// Locks queues, or renews what it holds of them.
    pub async fn lock(&mut self, queues: &[Queue]) {
        let until = self.world.now() + LOCK_TRUST;
        let Some(answer) = self.ask(requests::lock(&self.group, &self.client, queues.iter().map(named))).await else {
            return;
        };
        let granted = from_slice::<LockBatchResponseBody>(&answer.body).map(|body| body.lock_ok_mq_set);
        let granted = granted.unwrap_or_default();
        for queue in queues {
            if granted.iter().any(|granted| granted.queue_id == queue.id as i32 && granted.topic == *queue.topic) {
                self.note(Event::Locked(self.group.clone(), self.client.clone(), queue.clone(), until));
                self.held.insert(queue.clone());
            } else if self.held.remove(queue) {
                self.note(Event::Unlocking(self.group.clone(), self.client.clone(), queue.clone()));
            }
        }
    }

    /// Gives queues back, also ones that it does not hold.
    pub async fn unlock(&mut self, queues: &[Queue]) {
        for queue in queues {
            if self.held.remove(queue) {
                self.note(Event::Unlocking(self.group.clone(), self.client.clone(), queue.clone()));
            }
        }
        self.ask(requests::unlock(&self.group, &self.client, queues.iter().map(named))).await;
    }

    /// Whether it believes that it holds a queue.
    pub fn holds(&self, queue: &Queue) -> bool {
        self.held.contains(queue)
    }

    /// Believes in no lock any more; nobody is told.
    pub fn forget(&mut self) {
        self.held.clear();
    }

    /// Commits an offset; true if that was acknowledged.
    pub async fn commit(&mut self, queue: &Queue, offset: u64) -> bool {
        self.note(Event::Committing(self.group.clone(), (queue.clone(), offset)));
        let done = self.commit_late(queue, offset).await;
        if done {
            self.note(Event::Committed(self.group.clone(), (queue.clone(), offset)));
        }
        done
    }

    /// Commits an offset of a queue that another member has taken over; that must change nothing.
    pub async fn commit_late(&mut self, queue: &Queue, offset: u64) -> bool {
        self.ask(requests::commit(&self.group, &queue.topic, queue.id, offset)).await.is_some()
    }

    /// Asks for the group's offset.
    pub async fn offset(&mut self, queue: &Queue) -> Option<u64> {
        let request = requests::query_offset(&self.group, &queue.topic, queue.id, false);
        let answer = self.remote.call(request, CALL_LIMIT).await.ok()?;
        let told = match answer.code {
            response::SUCCESS => number(&answer, "offset"),
            response::QUERY_NOT_FOUND => None,
            _ => return None,
        };
        self.note(Event::Offset(self.group.clone(), queue.clone(), told));
        told
    }

    /// Pulls at an offset and drops what comes: from then on the queue is its own. True if there was an answer.
    pub async fn pull(&mut self, queue: &Queue, from: u64) -> bool {
        let request = Pull { topic: &queue.topic, ..pull_one(&self.group, queue.id, from) }.command();
        self.remote.call(request, CALL_LIMIT).await.is_ok()
    }

    /// Asks for a queue's range.
    pub async fn range(&mut self, queue: &Queue) -> Option<(u64, u64)> {
        let asked = self.world.now();
        let min = self.ask(requests::min_offset(&queue.topic, queue.id)).await?;
        let max = self.ask(requests::max_offset(&queue.topic, queue.id)).await?;
        let min = number(&min, "offset")?;
        let max = number(&max, "offset")?;
        self.note(Event::Range(queue.clone(), min, max, asked));
        Some((min, max))
    }

    /// Makes a topic, or changes it; true if that was acknowledged.
    pub async fn make_topic(&mut self, topic: &str) -> bool {
        let made = self.ask(requests::make_topic_as_mqadmin(topic, 1)).await.is_some();
        if made {
            self.note(Event::TopicMade(topic.into()));
        }
        made
    }

    /// Asks whether a topic is there.
    pub async fn see_topic(&mut self, topic: &str) {
        let mut ask = Command::request(request::GET_TOPIC_CONFIG);
        ask.ext.push("topic", topic);
        match self.remote.call(ask, CALL_LIMIT).await.map(|answer| answer.code) {
            Ok(response::SUCCESS) => self.note(Event::TopicSeen(topic.into(), true)),
            Ok(response::TOPIC_NOT_EXIST) => self.note(Event::TopicSeen(topic.into(), false)),
            _ => {}
        }
    }

    /// Asks the broker to delete files whose time is over, now.
    pub async fn delete_expired(&mut self) {
        self.ask(Command::request(request::DELETE_EXPIRED_COMMITLOG)).await;
    }

    /// The answer, if there is one and it is a success.
    async fn ask(&mut self, request: Command) -> Option<Command> {
        let answer = self.remote.call(request, CALL_LIMIT).await.ok()?;
        (answer.code == response::SUCCESS).then_some(answer)
    }

    fn note(&self, event: Event) {
        self.world.history().add(self.node, event);
    }
}

fn named(queue: &Queue) -> MessageQueue {
    requests::queue(&queue.broker, &queue.topic, queue.id)
}
