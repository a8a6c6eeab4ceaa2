//! A client of one broker for requests other than sends: group membership, queue locks, offsets and topics.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use metaq::proto::body::small::GetConsumerListByGroupResponseBody;
use metaq::proto::body::{LockBatchResponseBody, MessageQueue, from_slice};
use metaq::proto::remoting::requests::GetConsumerListByGroup;
use metaq::proto::remoting::{Command, request, response};

use super::Remote;
use super::peer::{number, pull_one};
use super::requests::{self, Pull};
use super::routes::CALL_LIMIT;
use crate::history::{Event, Queue};
use crate::well_known::TOPIC;
use crate::world::{NodeId, World};

/// How long a client assumes that it holds a queue lock, measured from its request. RocketMQ's clients measure from the
/// response, which is equivalent while responses are quick.
pub const LOCK_TRUST: Duration = Duration::from_secs(30);

/// A client that acts as a member of a consumer group, or as an operator.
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

    /// The queue `id` of [`TOPIC`] at this client's broker.
    pub fn queue(&self, id: u32) -> Queue {
        Queue::new(&self.broker, TOPIC, id)
    }

    /// A number that changes with each new connection.
    pub fn connection(&self) -> u64 {
        self.remote.connections()
    }

    /// Closes the connection, and so leaves the group until the next heartbeat. The next request reconnects.
    pub fn disconnect(&mut self) {
        self.note(Event::Left(self.group.clone(), self.client.clone()));
        self.remote.disconnect();
    }

    /// Sends a heartbeat; true if it was acknowledged.
    pub async fn beat(&mut self) -> bool {
        // A heartbeat may take effect even if no response comes, so the history records the join before the request.
        self.note(Event::Joined(self.group.clone(), self.client.clone()));
        self.ask(requests::consumer_heartbeat(&self.group, &self.client, &[TOPIC])).await.is_some()
    }

    /// Unregisters from the consumer group, and closes the connection.
    pub async fn leave(&mut self) {
        let request = requests::unregister(&self.client, None, Some(&self.group));
        self.note(Event::Left(self.group.clone(), self.client.clone()));
        self.ask(request).await;
        self.remote.disconnect();
    }

    /// Fetches the group's client ids, and records them in the history.
    pub async fn members(&mut self) {
        let ask = GetConsumerListByGroup { consumer_group: (*self.group).into() };
        let Some(answer) = self.ask(Command::request(request::GET_CONSUMER_LIST_BY_GROUP).with_ext(&ask)).await else {
            return;
        };
        let ids = from_slice::<GetConsumerListByGroupResponseBody>(&answer.body).map(|body| body.consumer_id_list);
        let ids = ids.unwrap_or_default().into_iter().map(Arc::from).collect();
        self.note(Event::Members(self.group.clone(), ids));
    }

    /// Locks queues, or renews the locks that this client holds.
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

    /// Unlocks queues, even ones that this client does not hold.
    pub async fn unlock(&mut self, queues: &[Queue]) {
        for queue in queues {
            if self.held.remove(queue) {
                self.note(Event::Unlocking(self.group.clone(), self.client.clone(), queue.clone()));
            }
        }
        self.ask(requests::unlock(&self.group, &self.client, queues.iter().map(named))).await;
    }

    /// Whether this client believes that it holds the queue's lock.
    pub fn holds(&self, queue: &Queue) -> bool {
        self.held.contains(queue)
    }

    /// Forgets all locks locally, without unlocking them at the broker.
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

    /// Commits an offset without recording it in the history. For a queue that another member has taken over, where the
    /// commit must change nothing.
    pub async fn commit_late(&mut self, queue: &Queue, offset: u64) -> bool {
        self.ask(requests::commit(&self.group, &queue.topic, queue.id, offset)).await.is_some()
    }

    /// Fetches the group's committed offset, and records it in the history.
    pub async fn offset(&mut self, queue: &Queue) -> Option<u64> {
        let request = requests::query_offset(&self.group, &queue.topic, queue.id, false);
        let answer = self.remote.call(request, CALL_LIMIT).await.ok()?;
        let offset = match answer.code {
            response::SUCCESS => number(&answer, "offset"),
            response::QUERY_NOT_FOUND => None,
            _ => return None,
        };
        self.note(Event::Offset(self.group.clone(), queue.clone(), offset));
        offset
    }

    /// Pulls at an offset and discards the result, so that the broker sees this client as the queue's consumer. True if
    /// there was a response.
    pub async fn pull(&mut self, queue: &Queue, from: u64) -> bool {
        let request = Pull { topic: &queue.topic, ..pull_one(&self.group, queue.id, from) }.command();
        self.remote.call(request, CALL_LIMIT).await.is_ok()
    }

    /// Pulls the messages at these offsets, and returns whether all came. The broker ignores a member's commit past a
    /// message that it has not handed out.
    pub async fn read(&mut self, queue: &Queue, offsets: Range<u64>) -> bool {
        for from in offsets {
            let request = Pull { topic: &queue.topic, ..pull_one(&self.group, queue.id, from) }.command();
            if self.ask(request).await.is_none() {
                return false;
            }
        }
        true
    }

    /// Fetches a queue's minimum and maximum offsets, and records them in the history.
    pub async fn range(&mut self, queue: &Queue) -> Option<(u64, u64)> {
        let asked = self.world.now();
        let min = self.ask(requests::min_offset(&queue.topic, queue.id)).await?;
        let max = self.ask(requests::max_offset(&queue.topic, queue.id)).await?;
        let min = number(&min, "offset")?;
        let max = number(&max, "offset")?;
        self.note(Event::Range(queue.clone(), min, max, asked));
        Some((min, max))
    }

    /// Creates or updates a topic; true if that was acknowledged.
    pub async fn make_topic(&mut self, topic: &str) -> bool {
        let made = self.ask(requests::make_topic_as_mqadmin(topic, 1)).await.is_some();
        if made {
            self.note(Event::TopicMade(topic.into()));
        }
        made
    }

    /// Queries whether a topic exists, and records the result in the history.
    pub async fn see_topic(&mut self, topic: &str) {
        let mut ask = Command::request(request::GET_TOPIC_CONFIG);
        ask.ext.push("topic", topic);
        match self.remote.call(ask, CALL_LIMIT).await.map(|answer| answer.code) {
            Ok(response::SUCCESS) => self.note(Event::TopicSeen(topic.into(), true)),
            Ok(response::TOPIC_NOT_EXIST) => self.note(Event::TopicSeen(topic.into(), false)),
            _ => {}
        }
    }

    /// Makes the broker delete its expired commit log segments now.
    pub async fn delete_expired(&mut self) {
        self.ask(Command::request(request::DELETE_EXPIRED_COMMITLOG)).await;
    }

    /// Sends a request, and returns the response if it is a success.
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
