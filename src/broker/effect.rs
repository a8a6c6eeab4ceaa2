//! [`Effect`]: the I/O that the broker's state machines ask their callers to perform.

use std::fmt;
use std::sync::Arc;

use crate::proto::QueueOffset;

use super::ConnectionId;
use super::transaction::{Decision, TransactionId};

/// An action that a state machine needs its caller to perform. Perform effects in order; none returns a result.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Effect {
    /// Write `topics.json`, before the request that caused it is answered.
    PersistTopics,
    /// Write `subscriptionGroup.json`, before the request that caused it is answered.
    PersistGroups,
    /// Write `consumerOffset.json` now and not with the next regular save.
    PersistOffsets,
    /// Save the offsets whose commits wait for a response, at a cost that does not depend on the size of their table.
    PersistCommits,
    /// Write `queueLocks.json` before a newly granted lock is reported to its client.
    PersistLocks,
    /// Register with all NameServers now, with the topics as they are when this effect is performed.
    Register,
    /// Drop the queues of a deleted topic from the store.
    DropQueues { topic: Arc<str> },
    /// Drop all offsets of a deleted topic.
    ForgetTopicOffsets { topic: Arc<str> },
    /// Drop all offsets of a deleted group.
    ForgetGroupOffsets { group: Arc<str> },
    /// Send NOTIFY_CONSUMER_IDS_CHANGED, one-way, to each connection.
    NotifyIdsChanged {
        /// The group whose members or topics changed.
        group: Arc<str>,
        /// The group's members, including the one that caused the change.
        connections: Vec<ConnectionId>,
    },
    /// Close a connection.
    Close(ConnectionId),
    /// Write a log line and count it.
    Report(Report),
    /// Write `messageRequestMode.json`, before the request that caused it is answered.
    PersistModes,
}

/// An event that is logged for the operator. Its `Display` is the log text.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Report {
    /// A group member's offset commit was stale and was ignored.
    LateCommit {
        group: Arc<str>,
        queue: super::QueueKey,
        client: Arc<str>,
        /// The offset that the member tried to commit.
        wanted: i64,
        /// The committed offset, which is unchanged.
        kept: i64,
    },
    /// Members of a group subscribe to different things.
    SubscriptionConflict(super::clients::Conflict),
    /// Two connections are members of a group under one client id.
    SameClientId {
        group: Arc<str>,
        client: Arc<str>,
        /// The addresses of the two connections.
        peers: [std::net::SocketAddr; 2],
    },
    /// A client has sent no heartbeat for too long.
    ClientExpired {
        client: Arc<str>,
        /// Milliseconds since the client's last heartbeat.
        idle_ms: u64,
    },
    /// The saved offset of a delay level was outside its queue.
    DelayProgressCorrected {
        level: i32,
        saved: QueueOffset,
        /// The offset at which delivery continues.
        corrected: QueueOffset,
    },
    /// Entries of a delay level cannot be delivered any more.
    DelayedLost {
        level: i32,
        /// The offset of the first lost entry.
        from: QueueOffset,
        /// The end of the lost range (exclusive).
        to: QueueOffset,
        why: &'static str,
    },
    /// A timed message cannot be delivered any more.
    TimedLost {
        /// The record's offset in the timer topic.
        number: QueueOffset,
        why: &'static str,
    },
    /// A consumer pulled from an offset outside its queue, and the offset was corrected.
    OffsetMoved {
        group: Arc<str>,
        queue: super::QueueKey,
        /// The offset that the consumer requested.
        from: i64,
        /// The offset at which the consumer continues.
        to: i64,
    },
    /// A producer tried to commit or roll back a transaction that had already been decided otherwise.
    LateEnd {
        id: TransactionId,
        /// The decision in the producer's request.
        wanted: Decision,
        /// The earlier decision, which remains in force; `None` if it is not remembered.
        stands: Option<Decision>,
    },
    /// A transaction stayed undecided for too long, and its message was moved to `TRANS_CHECK_MAX_TIME_TOPIC`.
    TransactionGivenUp {
        id: TransactionId,
        /// The number of back-checks that were sent.
        checks: u32,
    },
    /// A back-check is due, but no producer of the group is connected.
    NobodyToAsk { group: Arc<str> },
    /// Half messages were lost before their transactions were decided.
    HalfMessagesLost {
        /// The offset of the first lost half message.
        from: QueueOffset,
        /// The end of the lost range (exclusive).
        to: QueueOffset,
        why: &'static str,
    },
    /// Messages that POP consumers had not acknowledged have expired or are corrupt.
    OpenMessagesLost { group: Arc<str>, queue: super::QueueKey, count: usize },
    /// A POP message stays unacknowledged because it cannot be stored in the dead-letter queue.
    NoDeadLetter { group: Arc<str>, why: String },
    /// A POP consumer keeps repeating the same request, so it probably cannot read the response.
    ResponseUnread {
        group: Arc<str>,
        /// The queue of the response's first message.
        queue: super::QueueKey,
        /// The offset of the response's first message.
        offset: u64,
    },
    /// Some members of a group pull a topic, and others receive it by POP.
    MixedMembers {
        group: Arc<str>,
        topic: Arc<str>,
        /// The client id of a member that pulls.
        puller: Arc<str>,
    },
    /// A group that is not ordered begins to receive a FIFO topic.
    FifoTopicUnordered { group: Arc<str>, topic: Arc<str> },
    /// A request was refused because a table has reached its size limit.
    TableFull {
        /// The name of the setting that limits the table.
        setting: &'static str,
        /// The value of that setting.
        limit: usize,
    },
}

impl Report {
    /// The kind of report and the group, client or level that it is about. Log lines are rate-limited by this key.
    pub fn subject(&self) -> (&'static str, Arc<str>) {
        match self {
            Report::LateCommit { group, .. } => ("late commit", Arc::clone(group)),
            Report::SubscriptionConflict(conflict) => ("subscription conflict", conflict.to_string().into()),
            Report::SameClientId { client, .. } => ("same client id", Arc::clone(client)),
            Report::ClientExpired { client, .. } => ("client expired", Arc::clone(client)),
            Report::DelayProgressCorrected { level, .. } => ("delay progress", level.to_string().into()),
            Report::DelayedLost { level, .. } => ("delayed lost", level.to_string().into()),
            Report::TimedLost { .. } => ("timed lost", "".into()),
            Report::OffsetMoved { group, .. } => ("offset moved", Arc::clone(group)),
            Report::LateEnd { id, .. } => ("late end", Arc::clone(&id.group)),
            Report::TransactionGivenUp { id, .. } => ("transaction given up", Arc::clone(&id.group)),
            Report::NobodyToAsk { group } => ("no producer for a back-check", Arc::clone(group)),
            Report::HalfMessagesLost { .. } => ("half messages lost", "".into()),
            Report::OpenMessagesLost { group, .. } => ("open messages lost", Arc::clone(group)),
            Report::NoDeadLetter { group, .. } => ("no dead letter", Arc::clone(group)),
            Report::ResponseUnread { group, .. } => ("response unread", Arc::clone(group)),
            Report::MixedMembers { group, .. } => ("mixed members", Arc::clone(group)),
            Report::FifoTopicUnordered { group, .. } => ("FIFO topic unordered", Arc::clone(group)),
            Report::TableFull { setting, .. } => ("table full", (*setting).into()),
        }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Report::LateCommit { group, queue, client, wanted, kept } => write!(
                out,
                "ignored a stale commit of offset {wanted} by {client} in group {group}: {} queue {} stays at {kept}",
                queue.topic, queue.queue_id
            ),
            Report::SubscriptionConflict(conflict) => write!(out, "{conflict}"),
            Report::SameClientId { group, client, peers: [first, second] } => write!(
                out,
                "{first} and {second} are both in group {group} as client {client}, so both consume the same queues; give each \
                 process its own instance name"
            ),
            Report::ClientExpired { client, idle_ms } => {
                write!(out, "no heartbeat from {client} for {idle_ms} ms, closed its connection")
            }
            Report::DelayProgressCorrected { level, saved, corrected } => {
                write!(
                    out,
                    "saved offset {} of delay level {level} is outside its queue, corrected to {}",
                    saved.0, corrected.0
                )
            }
            Report::DelayedLost { level, from, to, why } => {
                write!(out, "delay level {level}: messages {} to {} are lost: {why}", from.0, to.0.saturating_sub(1))
            }
            Report::TimedLost { number, why } => write!(out, "timer: message {} is lost: {why}", number.0),
            Report::OffsetMoved { group, queue, from, to } => write!(
                out,
                "group {group} pulled offset {from} of {} queue {}, which is out of range: moved to {to}",
                queue.topic, queue.queue_id
            ),
            Report::LateEnd { id, wanted, stands } => {
                write!(out, "transaction {} of group {} cannot be {wanted}: it ", id.key, id.group)?;
                match stands {
                    Some(stands) => write!(out, "was already {stands}; the first decision stands"),
                    None => out.write_str("has already ended; the first decision stands"),
                }
            }
            Report::TransactionGivenUp { id, checks } => write!(
                out,
                "transaction {} of group {} was given up after {checks} back-checks: its message is in \
                 TRANS_CHECK_MAX_TIME_TOPIC",
                id.key, id.group
            ),
            Report::NobodyToAsk { group } => {
                write!(out, "no producer of group {group} is connected for a back-check: its transactions stay open")
            }
            Report::HalfMessagesLost { from, to, why } => {
                write!(out, "half messages {} to {} are lost: {why}", from.0, to.0.saturating_sub(1))
            }
            Report::OpenMessagesLost { group, queue, count } => write!(
                out,
                "{count} unacknowledged messages of group {group} in {} queue {} are lost: expired or corrupt",
                queue.topic, queue.queue_id
            ),
            Report::NoDeadLetter { group, why } => {
                write!(out, "cannot store a dead letter of group {group}, retrying: {why}")
            }
            Report::ResponseUnread { group, queue, offset } => write!(
                out,
                "a consumer of group {group} cannot read the response with offset {offset} of {} queue {}: a message may \
                 be too large for its SDK, and then becomes a dead letter after its retries",
                queue.topic, queue.queue_id
            ),
            Report::MixedMembers { group, topic, puller } => write!(
                out,
                "members of group {group} consume {topic} in different ways: {puller} pulls over remoting, so the gRPC and POP \
                 members stand by until the last pulling member has left"
            ),
            Report::FifoTopicUnordered { group, topic } => write!(
                out,
                "group {group} is not ordered, so messages of the FIFO topic {topic} can overtake each other; run `metaq group \
                 update {group} --orderly true`, and restart its consumers"
            ),
            Report::TableFull { setting, limit } => write!(out, "request refused: limit reached, {setting} is {limit}"),
        }
    }
}
