//! The events of a history: the operations of clients and their results, in order.

use std::cmp::Ordering;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The number that identifies a message in a history. Each send attempt has a separate number, so a retry does not look
/// like a duplicate.
pub type Message = u64;

/// A queue of a broker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Queue {
    pub broker: Arc<str>,
    pub topic: Arc<str>,
    /// The queue id within the topic.
    pub id: u32,
}

impl Queue {
    pub fn new(broker: &str, topic: &str, id: u32) -> Queue {
        Queue { broker: broker.into(), topic: topic.into(), id }
    }
}

/// Orders by broker, topic and id. Checkers compare queues very often, so names that share one `Arc` skip the string
/// comparison.
impl Ord for Queue {
    fn cmp(&self, other: &Queue) -> Ordering {
        let names =
            |one: &Arc<str>, other: &Arc<str>| if Arc::ptr_eq(one, other) { Ordering::Equal } else { one.cmp(other) };
        names(&self.broker, &other.broker).then_with(|| names(&self.topic, &other.topic)).then(self.id.cmp(&other.id))
    }
}

impl PartialOrd for Queue {
    fn partial_cmp(&self, other: &Queue) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for Queue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{}", self.broker, self.topic, self.id)
    }
}

/// The location of a message: its queue and its offset in that queue.
pub type Place = (Queue, u64);

/// One thing that a client did or saw.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    /// A producer started to send the message.
    Sending(Message),
    /// The broker acknowledged the send, with this queue and offset.
    Acknowledged(Message, Place),
    /// The broker acknowledged a delayed message, to be delivered after this delay.
    Scheduled(Message, Duration),
    /// The broker acknowledged a timed message, to be delivered within a second after this delay.
    TimedFor(Message, Duration),
    /// A producer started to recall a timed message.
    Recalling(Message),
    /// The broker acknowledged the recall of the message.
    Recalled(Message),
    /// The send failed, and the message is certainly not stored.
    Refused(Message),
    /// The send's outcome is unknown: there was no response, or one that leaves open whether the message is stored.
    Unknown(Message),
    /// A consumer of the named group received the message from this queue and offset.
    Consumed(Arc<str>, Message, Place),
    /// The broker acknowledged that a consumer of the named group sent the message back for a retry.
    HandedBack(Arc<str>, Message),
    /// The final read, after all faults had ended, found the message at this queue and offset.
    Found(Message, Place),
    /// A consumer of the named group starts reading at this queue and offset, after it fetched the committed offset or
    /// was moved.
    Began(Arc<str>, Place),
    /// A consumer of the named group received a corrupt message, or one of another queue. The string describes the
    /// defect.
    Damaged(Arc<str>, Queue, String),
    /// A consumer of the named group received the message with this retry count.
    Tried(Arc<str>, Message, u32),
    /// A consumer of the named group started to send the message back for a retry.
    HandingBack(Arc<str>, Message),
    /// The broker acknowledged that the message was sent back after the last retry that the named group allows.
    GivenUp(Arc<str>, Message),
    /// The message was in the named group's dead-letter queue after all faults had ended.
    DeadLetter(Arc<str>, Message),
    /// A member of the named group started to commit this offset.
    Committing(Arc<str>, Place),
    /// The broker acknowledged the named group's offset commit.
    Committed(Arc<str>, Place),
    /// A broker returned the named group's committed offset in the queue, or that there is none.
    Offset(Arc<str>, Queue, Option<u64>),
    /// A queue lock was granted. The fields are the group, the client, the queue, and the time until which the client
    /// relies on the lock.
    Locked(Arc<str>, Arc<str>, Queue, Duration),
    /// A client has stopped consuming a queue and releases its lock. The fields are the group, the client and the
    /// queue.
    Unlocking(Arc<str>, Arc<str>, Queue),
    /// A client joined a group: its heartbeat was acknowledged. The fields are the group and the client.
    Joined(Arc<str>, Arc<str>),
    /// A client left a group, by crashing or unregistering. The fields are the group and the client.
    Left(Arc<str>, Arc<str>),
    /// A broker returned this member list for the named group.
    Members(Arc<str>, Vec<Arc<str>>),
    /// The creation of the named topic was acknowledged.
    TopicMade(Arc<str>),
    /// A lookup returned whether the named topic exists.
    TopicSeen(Arc<str>, bool),
    /// A NameServer returned a topic's route. The fields are the NameServer and the brokers in the route.
    Route(Arc<str>, Vec<Arc<str>>),
    /// The named broker has started to serve requests.
    Up(Arc<str>),
    /// The named broker's process has ended, by a crash or a shutdown.
    Down(Arc<str>),
    /// A broker returned a queue's minimum offset and its exclusive maximum offset. The last field is the time of the
    /// request.
    Range(Queue, u64, u64, Duration),
    /// All faults have ended.
    Healed,
    /// The broker acknowledged a transaction's half message.
    Prepared(Message),
    /// A producer started to commit (`true`) or roll back (`false`) the message's transaction.
    Deciding(Message, bool),
    /// The broker acknowledged the commit (`true`) or rollback (`false`) of the message's transaction.
    Decided(Message, bool),
    /// After all faults had ended, the half message was in the topic for transactions whose back-checks were given up.
    KeptAside(Message),
    /// A client started to write a register, which is a small value that clients share. The fields are the operation's
    /// number, the register's name, and the new value or `None` to delete it.
    Writing(u64, Arc<str>, Option<u64>),
    /// The register write with this operation number succeeded (`true`) or was refused (`false`).
    Wrote(u64, bool),
    /// A client started to read a register. The fields are the operation's number and the register's name.
    Reading(u64, Arc<str>),
    /// The register read with this operation number returned this value.
    Read(u64, Option<u64>),
    /// From here on, earlier messages may be missing from the ends of queues without violating the configured
    /// guarantees. Causes are a power cut under ASYNC_FLUSH, the promotion of an asynchronous slave, and the deletion
    /// of a topic.
    MayLose,
}

impl Event {
    /// The place and the number of a message that was found at the end of the run.
    pub fn found(&self) -> Option<(&Place, Message)> {
        match self {
            Event::Found(message, place) => Some((place, *message)),
            _ => None,
        }
    }

    /// The message that the event is about. `None` for events without one, and for those of timed messages and recalls.
    pub fn message(&self) -> Option<Message> {
        // Reuses `message_mut`, so that there is only one list of variants to maintain.
        self.clone().message_mut().copied()
    }

    /// Like [`Event::message`], but mutable, for renumbering the message.
    pub fn message_mut(&mut self) -> Option<&mut Message> {
        match self {
            Event::Sending(message)
            | Event::Acknowledged(message, _)
            | Event::Scheduled(message, _)
            | Event::Refused(message)
            | Event::Unknown(message)
            | Event::Consumed(_, message, _)
            | Event::HandedBack(_, message)
            | Event::Found(message, _)
            | Event::Tried(_, message, _)
            | Event::HandingBack(_, message)
            | Event::GivenUp(_, message)
            | Event::DeadLetter(_, message)
            | Event::Prepared(message)
            | Event::Deciding(message, _)
            | Event::Decided(message, _)
            | Event::KeptAside(message) => Some(message),
            _ => None,
        }
    }

    /// The queue and offset at which the event reports its message.
    pub fn place(&self) -> Option<&Place> {
        match self {
            Event::Acknowledged(_, place) | Event::Consumed(_, _, place) | Event::Found(_, place) => Some(place),
            _ => None,
        }
    }
}

/// Formats the event as one line of a report.
impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Event::Sending(message) => write!(f, "sending        {message}"),
            Event::Acknowledged(message, (queue, at)) => write!(f, "acknowledged   {message} at {at} of {queue}"),
            Event::Scheduled(message, delay) => write!(f, "scheduled      {message} in {delay:?}"),
            Event::Refused(message) => write!(f, "refused        {message}"),
            Event::Unknown(message) => write!(f, "unknown        {message}"),
            Event::Consumed(group, message, (queue, at)) => {
                write!(f, "consumed       {message} at {at} of {queue} by {group}")
            }
            Event::HandingBack(group, message) => write!(f, "sending back   {message} by {group}"),
            Event::HandedBack(group, message) => write!(f, "sent back      {message} by {group}"),
            Event::Found(message, (queue, at)) => write!(f, "found          {message} at {at} of {queue}"),
            Event::Tried(group, message, times) => write!(f, "retried        {message} {times} times by {group}"),
            Event::GivenUp(group, message) => write!(f, "given up       {message} by {group}"),
            Event::DeadLetter(group, message) => write!(f, "dead letter    {message} of {group}"),
            Event::Began(group, (queue, at)) => write!(f, "starts         {group} at {at} of {queue}"),
            Event::Committing(group, (queue, at)) => write!(f, "committing     {group} at {at} of {queue}"),
            Event::Committed(group, (queue, at)) => write!(f, "committed      {group} at {at} of {queue}"),
            Event::Offset(group, queue, at) => write!(f, "offset read    {group} is at {at:?} of {queue}"),
            Event::Damaged(group, queue, what) => write!(f, "corrupt        {what}, in {queue}, to {group}"),
            Event::Up(broker) => write!(f, "up             {broker}"),
            Event::Down(broker) => write!(f, "down           {broker}"),
            Event::Healed => write!(f, "healed"),
            other => write!(f, "{other:?}"),
        }
    }
}

/// An event and its time, measured from an origin that all events of the history share.
pub type Timed = (Duration, Event);
