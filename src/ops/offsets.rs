//! Commits consumer offsets, and looks up a queue's offsets.

use std::ops::Range;

use super::found_room;
use super::mixed_members::hand_over_to_puller;
use crate::actors::state::{Lane, Log, Node, Tables, store_failure};
use crate::broker::clients::Member;
use crate::broker::offsets::{Admission, Commit, OffsetTable, Reader, Visit, Who, check_commit, is_accounted};
use crate::broker::send_back::Keeps;
use crate::broker::topics::TopicView;
use crate::broker::{BrokerError, QueueKey};
use crate::env::{Canary, ConnectionId, Millis};
use crate::proto::QueueOffset;
use crate::store::{Boundary, ConsumeQueue, Store};

/// Identifies a consumer group's offset in one queue.
#[derive(Clone, Copy)]
pub(crate) struct GroupQueue<'a> {
    pub group: &'a str,
    pub topic: &'a str,
    pub queue_id: i32,
}

/// The sender of a commit.
#[derive(Clone, Copy)]
pub(crate) struct Committer {
    pub connection: ConnectionId,
    pub is_one_way: bool,
    pub keeps: Keeps,
}

#[inline]
pub(super) fn drops_failures(node: &Node, keeps: Keeps) -> bool {
    keeps == Keeps::Never && !node.env.canary(Canary::DroppedFailuresPassed)
}

/// Commits a consumer offset, and returns whether it was applied. A one-way commit is written to disk with the next
/// periodic save. Any other is saved when this returns: at an elected master, by the whole in-sync set (INV-OFF-6).
///
/// # Errors
/// If the commit is refused, or could not be saved. In the second case it stays in effect.
pub(crate) async fn commit(
    node: &Node,
    log: &Log,
    tables: &Tables,
    queue: GroupQueue<'_>,
    offset: i64,
    committer: Committer,
) -> Result<Commit, BrokerError> {
    let GroupQueue { group, topic, queue_id } = queue;
    let had_ledger = tables.is_master() && tables.has_ledger(group, &QueueKey::new(topic, queue_id));
    let commit = apply_commit(node, log, tables, queue, offset, committer)?;
    if committer.is_one_way || commit != Commit::Stored {
        return Ok(commit);
    }
    if had_ledger {
        // The commit has ended the queue's POP state. If a start found that state, it would replace the offset.
        tables.ledgers.saved().await?;
    }
    let mut effects = Vec::new();
    tables.offsets().await_save(group, topic, &mut effects);
    tables.apply(effects).await?;
    Ok(commit)
}

fn apply_commit(
    node: &Node,
    log: &Log,
    tables: &Tables,
    GroupQueue { group, topic, queue_id }: GroupQueue<'_>,
    mut offset: i64,
    Committer { connection, is_one_way, keeps }: Committer,
) -> Result<Commit, BrokerError> {
    let max = match node.role.is_slave() {
        // A slave's queue may lag behind what its groups have consumed at the master.
        true => Some(i64::MAX),
        false => log.queue(topic, queue_id).map(|queue| queue.stored_end().0 as i64),
    };
    check(tables, group, topic, (queue_id, max), offset)?;
    if offset >= 0 {
        // A member may still hold messages of a deleted topic of this name.
        offset = offset.max(log.store.origin(topic, queue_id));
    }
    let queue = QueueKey::new(topic, queue_id);
    let known = |it: &Member| (it.client.clone(), (it.reader(), it.is_of_library));
    let (member, habits) = tables.clients().consumers.member_over(group, connection).map(known).unzip();
    let (client, holder) = tables.committer(group, &queue, connection, member);
    let view = tables.group_directory.get(group);
    view.iter().for_each(|view| tables.note_use(view));
    let mut effects = Vec::new();
    if tables.is_master() && is_accounted(group) {
        // A tool waits for the response to its commit, and most consumers do not.
        let before_heartbeat = if is_one_way { Reader::Pull } else { Reader::Anonymous };
        let (reader, is_of_library) = habits.unwrap_or((before_heartbeat, false));
        let visit = Visit {
            reader,
            is_of_library,
            client: client.as_ref(),
            connection,
            drops_failures: drops_failures(node, keeps),
            finished: None,
            min: min(log, topic, queue_id).0 as i64,
            end: max.unwrap_or(0),
            now: node.now(),
            wall: node.wall(),
        };
        tables.offsets().begin_in_retries(group, &queue, offset, &visit);
        match tables.offsets().admit(group, (topic, queue_id), offset, &visit, &mut effects) {
            Admission::Admitted => {}
            Admission::Ignored => return Ok(Commit::Resetting),
            Admission::Refused => return Err(BrokerError::CommitReused { topic: topic.to_owned(), queue_id, offset }),
        }
    }
    // The Java client's last commit can arrive after it has unregistered. Unlike an admin tool's commit, it must not
    // undo the acknowledgements of POP consumers.
    let has_just_left = client.is_none() && tables.clients().consumers.has_left_to_receivers(group, connection, topic);
    match &client {
        Some(member) => hand_over_to_puller(node, tables, group, &queue, member),
        None if !has_just_left => tables.end_ledger(group, &queue),
        None if tables.has_ledger(group, &queue) => {
            return Ok(Commit::Late { kept: tables.offsets().committed_offset(group, topic, queue_id).unwrap_or(0) });
        }
        None => {
            offset = tables.offsets().required_from(group, &queue, offset).map_or(offset, |unconsumed| unconsumed.start)
        }
    }
    let is_tools_beginning = client.is_none() && holder.is_some() && offset == min(log, topic, queue_id).0 as i64;
    let commit = {
        let mut offsets = tables.offsets();
        // Setting a group's first offset to the start of the queue skips nothing and undoes nothing, so another
        // client's queue lock does not block it. `broker replace` sets such offsets, and an orderly consumer may
        // already hold the lock.
        let is_seed =
            is_tools_beginning && offsets.committed_offset(group, topic, queue_id).is_none_or(|it| it == offset);
        let by = (client.as_ref().map_or(Who::Other, Who::Member), holder.as_deref().filter(|_| !is_seed));
        offsets.commit(group, (topic, queue_id), offset, by, node.now(), &mut effects)
    };
    let room = found_room(&effects);
    tables.submit(effects);
    room?;
    match holder.filter(|_| matches!(commit, Commit::Locked)) {
        Some(holder) => {
            Err(BrokerError::CommitLocked { topic: topic.to_owned(), queue_id, holder: holder.to_string() })
        }
        None => Ok(commit),
    }
}

/// Returns the error for a commit request that lacks the queue id or the offset. An unknown group or topic takes
/// precedence.
pub(crate) fn incomplete_commit(tables: &Tables, group: &str, topic: &str) -> BrokerError {
    let unknown = check(tables, group, topic, (0, Some(0)), 0).err();
    unknown.unwrap_or_else(|| BrokerError::CommitOffsetMissing { topic: topic.to_owned() })
}

fn check(tables: &Tables, group: &str, topic: &str, queue: (i32, Option<i64>), offset: i64) -> Result<(), BrokerError> {
    let view = tables.topic_directory.get(topic);
    let group_known = tables.group_directory.get(group).is_some();
    check_commit((group, group_known), (topic, view.as_deref()), queue, offset)
}

/// Returns the offsets of a queue that the group has yet to consume: from its committed offset on, or all if it has
/// none.
pub(crate) fn unconsumed(store: &Store, offsets: &OffsetTable, group: &str, queue: &ConsumeQueue) -> Range<u64> {
    let committed = offsets.committed_offset(group, queue.topic(), queue.id() as i32).unwrap_or(0);
    (committed as u64).max(store.oldest(queue).0)..queue.max().0
}

/// Returns the ids of the queues that were removed from the topic before the group had consumed all their messages.
pub(crate) fn unfinished_removed_queues(
    store: &Store,
    offsets: &OffsetTable,
    group: &str,
    topic: &TopicView,
) -> Vec<i32> {
    let has_unconsumed = |id: i32| {
        store.queue(topic.name(), id as u32).is_some_and(|it| !unconsumed(store, offsets, group, &it).is_empty())
    };
    offsets
        .offsets(group, topic.name())
        .map(|(id, _)| id)
        .filter(|id| *id >= topic.read_queues() && has_unconsumed(*id))
        .collect()
}

/// The offset after the last message that consumers may read.
pub(crate) fn max(log: &Log, topic: &str, queue_id: i32) -> QueueOffset {
    log.queue(topic, queue_id).map_or(QueueOffset(0), |queue| queue.max())
}

/// Returns the offset of the queue's oldest message, including messages in object storage.
pub(crate) fn min(log: &Log, topic: &str, queue_id: i32) -> QueueOffset {
    log.queue(topic, queue_id).map_or(QueueOffset(0), |queue| log.store.oldest(&queue))
}

/// Returns the offset of the message stored at `time`, or of the nearest message on the side that `boundary` selects.
pub(crate) async fn at_time(
    log: &Log,
    lane: &Lane,
    topic: &str,
    queue_id: i32,
    time: Millis,
    boundary: Boundary,
) -> Result<QueueOffset, BrokerError> {
    let Some(queue) = log.queue(topic, queue_id) else { return Ok(QueueOffset(0)) };
    log.offset_by_time(lane, &queue, time, boundary).await.map_err(|error| store_failure(&error))
}

/// When the oldest message of a queue was stored.
pub(crate) async fn earliest_store_time(
    log: &Log,
    lane: &Lane,
    topic: &str,
    queue_id: i32,
) -> Result<Option<Millis>, BrokerError> {
    let Some(queue) = log.queue(topic, queue_id) else { return Ok(None) };
    log.earliest_store_time(lane, &queue).await.map_err(|error| store_failure(&error))
}
