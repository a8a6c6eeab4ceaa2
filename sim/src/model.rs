//! The reference model: a minimal broker without disk, network or concurrency.
//!
//! It shares no code with the real broker. The scenario `model` sends the same requests to it and to a broker, and
//! compares every response.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How long a queue lock lasts without renewal.
const LEASE: Duration = Duration::from_secs(60);
/// How long a queue lock lasts, from its last grant, once its holder's connection has closed.
const LEASE_WITHOUT_CONNECTION: Duration = Duration::from_secs(31);

/// A client's request to the model. Consumer groups need not be created first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Stores a message, with an optional tag.
    Send(Queue, u64, Option<String>),
    /// Reads the messages that have one of the tags, starting at the offset. An empty set matches all messages.
    Pull(Queue, u64, BTreeSet<String>),
    /// Queries a queue's minimum and maximum offsets.
    Range(Queue),
    /// Commits an offset. The fields are the group, the client, the queue and the offset.
    Commit(String, String, Queue, u64),
    /// Queries the named group's committed offset. If the flag is set, a group without one gets 0 in an existing topic.
    Offset(String, Queue, bool),
    /// Locks queues for orderly consumption. The fields are the group, the client and the queues.
    Lock(String, String, BTreeSet<Queue>),
    /// Releases queue locks. The fields are the group, the client and the queues.
    Unlock(String, String, BTreeSet<Queue>),
    /// Adds a member to a group. The fields are the group and the client.
    Join(String, String),
    /// Removes a member from a group, and releases its locks. The fields are the group and the client.
    Leave(String, String),
    /// Lists the members of the named group.
    Members(String),
    /// Creates the named topic.
    MakeTopic(String),
    /// Deletes the named topic, with its messages and committed offsets.
    DeleteTopic(String),
}

/// A topic's name and a queue id.
pub type Queue = (String, u32);

/// A broker's response to a [`Request`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The message was stored at this offset.
    Stored(u64),
    /// The pulled messages as (offset, message), and the offset for the next pull.
    Messages(Vec<(u64, u64)>, u64),
    /// The pull's offset is the end of the queue, so there is no message yet.
    NotFound,
    /// The pull's offset is outside the queue. The consumer should continue at this offset.
    Moved(u64),
    /// The queue has messages, but none below this offset matches the pull's tags.
    NoMatch(u64),
    /// A queue's minimum offset and its exclusive maximum offset.
    Range(u64, u64),
    /// A group's committed offset, if it has one.
    Offset(Option<u64>),
    /// The requested queues whose locks the client now holds.
    Held(BTreeSet<Queue>),
    /// The client ids of a group's members.
    Names(BTreeSet<String>),
    /// The request succeeded, and returns no data.
    Done,
    /// There is no such topic.
    NoTopic,
    /// The broker rejected the request, such as a commit beyond the end of the queue.
    Refused,
}

/// One message in a queue.
#[derive(Clone, Debug)]
struct Stored {
    offset: u64,
    message: u64,
    tag: Option<String>,
}

/// A queue's known messages, in offset order. Offsets that unrecorded messages took are missing.
#[derive(Clone, Debug, Default)]
struct Log {
    messages: Vec<Stored>,
    end: u64,
}

/// A client's lock on one queue, for one consumer group.
#[derive(Clone, Debug)]
struct Lock {
    client: String,
    granted: Duration,
    lease: Duration,
    /// Whether the connection on which the lock was granted is still open.
    connected: bool,
}

impl Lock {
    fn is_live(&self, now: Duration) -> bool {
        now <= self.granted + self.lease
    }
}

/// The reference model of a broker: its topics, queues, committed offsets, locks and group members.
#[derive(Clone, Debug, Default)]
pub struct Model {
    topics: BTreeSet<String>,
    queues: BTreeMap<Queue, Log>,
    offsets: BTreeMap<(String, Queue), u64>,
    locks: BTreeMap<(String, Queue), Lock>,
    members: BTreeMap<String, BTreeSet<String>>,
}

impl Model {
    /// Applies a request that arrives at `now`, and returns the expected response.
    pub fn answer(&mut self, request: &Request, now: Duration) -> Answer {
        match request {
            Request::Send(queue, ..) | Request::Pull(queue, ..) | Request::Commit(_, _, queue, _)
                if !self.topics.contains(&queue.0) =>
            {
                Answer::NoTopic
            }
            Request::Send(queue, message, tag) => {
                let log = self.queues.entry(queue.clone()).or_default();
                log.messages.push(Stored { offset: log.end, message: *message, tag: tag.clone() });
                log.end += 1;
                Answer::Stored(log.end - 1)
            }
            Request::Pull(queue, from, tags) => self.pull(queue, *from, tags),
            Request::Range(queue) => Answer::Range(0, self.end(queue)),
            // A commit beyond the queue's end would make the group skip the messages that later fill the gap.
            Request::Commit(_, _, queue, offset) if *offset > self.end(queue) => Answer::Refused,
            Request::Commit(group, client, queue, offset) => {
                let key = (group.clone(), queue.clone());
                let lock = self.locks.get(&key).filter(|lock| lock.is_live(now));
                let holds = lock.is_some_and(|lock| lock.client == *client);
                match lock {
                    // Another client holds the lock, so this member's commit is stale: acknowledge it, but ignore it.
                    Some(_) if !holds && self.is_member(group, client) => return Answer::Done,
                    // A commit from a non-member is refused, because it may come from a client that has lost the lock.
                    Some(lock) if !self.is_member(group, client) && (!holds || !lock.connected) => {
                        return Answer::Refused;
                    }
                    _ => {}
                }
                self.offsets.insert(key, *offset);
                Answer::Done
            }
            Request::Offset(group, queue, or_zero) => {
                let kept = self.offsets.get(&(group.clone(), queue.clone())).copied();
                let young = (*or_zero && self.topics.contains(&queue.0)).then_some(0);
                Answer::Offset(kept.or(young))
            }
            Request::Lock(group, client, queues) => {
                Answer::Held(queues.iter().filter(|queue| self.lock(group, client, queue, now)).cloned().collect())
            }
            Request::Unlock(group, client, queues) => {
                self.locks
                    .retain(|(of, queue), lock| !(of == group && lock.client == *client && queues.contains(queue)));
                Answer::Done
            }
            Request::Join(group, client) => {
                self.members.entry(group.clone()).or_default().insert(client.clone());
                Answer::Done
            }
            Request::Leave(group, client) => {
                // A member that unregisters releases its locks. The same request from a non-member has no effect.
                if self.members.entry(group.clone()).or_default().remove(client) {
                    self.locks.retain(|(of, _), lock| of != group || lock.client != *client);
                }
                Answer::Done
            }
            Request::Members(group) => Answer::Names(self.members.get(group).cloned().unwrap_or_default()),
            Request::MakeTopic(topic) => {
                self.topics.insert(topic.clone());
                Answer::Done
            }
            Request::DeleteTopic(topic) => {
                self.topics.remove(topic);
                self.queues.retain(|queue, _| queue.0 != *topic);
                self.offsets.retain(|(_, queue), _| queue.0 != *topic);
                Answer::Done
            }
        }
    }

    /// Handles the close of a client's connection: removes the client from its groups, and shortens the leases of its
    /// locks.
    pub fn disconnected(&mut self, client: &str) {
        for members in self.members.values_mut() {
            members.remove(client);
        }
        for lock in self.locks.values_mut().filter(|lock| lock.client == client) {
            lock.lease = LEASE_WITHOUT_CONNECTION;
            lock.connected = false;
        }
    }

    /// Models a broker restart followed by a wait long enough for all earlier queue locks to expire: clears the locks
    /// and the group members.
    pub fn restarted(&mut self) {
        self.locks.clear();
        self.members.clear();
    }

    /// Sets a group's offset in the model to `told`, the offset that the real broker returned. After a crash, the real
    /// broker may have gone back to the offset that it last saved.
    pub fn adopt_offset(&mut self, group: &str, queue: &Queue, told: Option<u64>) {
        let key = (group.to_owned(), queue.clone());
        match told {
            Some(told) => drop(self.offsets.insert(key, told)),
            None => drop(self.offsets.remove(&key)),
        }
    }

    pub fn is_member(&self, group: &str, client: &str) -> bool {
        self.members.get(group).is_some_and(|members| members.contains(client))
    }

    /// A group's committed offset in a queue.
    pub fn offset(&self, group: &str, queue: &Queue) -> Option<u64> {
        self.offsets.get(&(group.to_owned(), queue.clone())).copied()
    }

    /// The offset that the queue's next message will get.
    pub fn end(&self, queue: &Queue) -> u64 {
        self.queues.get(queue).map_or(0, |log| log.end)
    }

    fn messages_from(&self, queue: &Queue, from: u64) -> &[Stored] {
        let all = self.queues.get(queue).map_or(&[][..], |log| &log.messages);
        &all[all.partition_point(|stored| stored.offset < from)..]
    }

    fn pull(&self, queue: &Queue, from: u64, tags: &BTreeSet<String>) -> Answer {
        let end = self.end(queue);
        if from > end {
            return Answer::Moved(end);
        }
        let matches = |stored: &Stored| tags.is_empty() || stored.tag.as_ref().is_some_and(|tag| tags.contains(tag));
        let found = self.messages_from(queue, from).iter().filter(|stored| matches(stored));
        let found: Vec<(u64, u64)> = found.map(|stored| (stored.offset, stored.message)).collect();
        match found.is_empty() {
            true if from == end => Answer::NotFound,
            true => Answer::NoMatch(end),
            false => Answer::Messages(found, end),
        }
    }

    fn lock(&mut self, group: &str, client: &str, queue: &Queue, now: Duration) -> bool {
        let key = (group.to_owned(), queue.clone());
        let foreign = self.locks.get(&key).is_some_and(|lock| lock.client != client && lock.is_live(now));
        if !foreign {
            self.locks.insert(key, Lock { client: client.to_owned(), granted: now, lease: LEASE, connected: true });
        }
        !foreign
    }
}

/// Whether the real broker's response `got` is consistent with the model's. A pull may return only a prefix of the
/// expected messages, but at least one, and its next offset must skip none of the rest.
pub fn allows(expected: &Answer, got: &Answer) -> bool {
    match (expected, got) {
        (Answer::Messages(all, end), Answer::Messages(some, next)) => {
            let left_out = all.get(some.len()).map_or(*end, |(offset, _)| *offset);
            let last = some.last().map_or(0, |(offset, _)| offset + 1);
            !some.is_empty() && all.starts_with(some) && (last..=left_out).contains(next)
        }
        (Answer::NoMatch(end), Answer::NoMatch(next)) => next <= end,
        (expected, got) => expected == got,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn queue() -> Queue {
        ("orders".to_owned(), 0)
    }

    fn model() -> Model {
        let mut model = Model::default();
        model.answer(&Request::MakeTopic("orders".to_owned()), Duration::ZERO);
        for (message, tag) in [(1, Some("a")), (2, None), (3, Some("b"))] {
            let tag = tag.map(str::to_owned);
            model.answer(&Request::Send(queue(), message, tag), Duration::ZERO);
        }
        model
    }

    fn pull(model: &mut Model, from: u64, tags: &[&str]) -> Answer {
        let tags = tags.iter().map(|tag| (*tag).to_owned()).collect();
        model.answer(&Request::Pull(queue(), from, tags), Duration::ZERO)
    }

    #[test]
    fn pulls_find_what_was_sent() {
        let mut model = model();
        assert_eq!(pull(&mut model, 0, &[]), Answer::Messages(vec![(0, 1), (1, 2), (2, 3)], 3));
        assert_eq!(pull(&mut model, 1, &["b"]), Answer::Messages(vec![(2, 3)], 3));
        assert_eq!(pull(&mut model, 1, &["a"]), Answer::NoMatch(3));
        assert_eq!(pull(&mut model, 3, &[]), Answer::NotFound);
        assert_eq!(pull(&mut model, 4, &[]), Answer::Moved(3));
        model.answer(&Request::DeleteTopic("orders".to_owned()), Duration::ZERO);
        assert_eq!(pull(&mut model, 0, &[]), Answer::NoTopic);
    }

    #[test]
    fn a_pull_may_bring_less_but_not_something_else() {
        let all = Answer::Messages(vec![(0, 1), (2, 3)], 4);
        for (got, right) in [
            (Answer::Messages(vec![(0, 1), (2, 3)], 4), true),
            (Answer::Messages(vec![(0, 1), (2, 3)], 3), true),
            (Answer::Messages(vec![(0, 1)], 2), true),
            (Answer::Messages(vec![(0, 1)], 3), false),
            (Answer::Messages(vec![(0, 1)], 0), false),
            (Answer::Messages(vec![(2, 3)], 4), false),
            (Answer::Messages(vec![], 0), false),
            (Answer::NotFound, false),
        ] {
            assert_eq!(allows(&all, &got), right, "{got:?}");
        }
    }

    #[test]
    fn locks_last_a_minute_or_as_long_as_a_lost_client_trusts_in_them() {
        let mut model = model();
        let second = Duration::from_secs(1);
        let lock = |model: &mut Model, client: &str, at: u32| {
            let group = "g".to_owned();
            let queues = BTreeSet::from([queue()]);
            let request = Request::Lock(group, client.to_owned(), queues);
            matches!(model.answer(&request, second * at), Answer::Held(held) if !held.is_empty())
        };
        assert!(lock(&mut model, "a", 0));
        assert!(!lock(&mut model, "b", 60));
        assert!(lock(&mut model, "b", 61));
        model.disconnected("b");
        assert!(!lock(&mut model, "a", 92));
        assert!(lock(&mut model, "a", 93));
        model.restarted();
        assert!(lock(&mut model, "b", 94));
    }
}
