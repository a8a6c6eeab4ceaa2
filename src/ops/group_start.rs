//! A new group gets its first offsets when it subscribes, not when a member first reads each queue (INV-OFF-3).

use std::sync::Arc;

use super::offsets::{self, GroupQueue};
use super::pull::{new_group, Reader};
use crate::actors::state::{store_failure, Lane, Log};
use crate::broker::lite::LiteGroup;
use crate::broker::offsets::start::{begins_at_subscription, owed_after};
use crate::broker::{BrokerError, Effect, QueueKey};
use crate::env::{Canary, Millis};
use crate::proto::body::HeartbeatData;
use crate::proto::message::{names, system};
use crate::proto::QueueOffset;
use crate::store::Boundary;

/// A group's subscription to one topic.
#[derive(Clone, Copy)]
pub(crate) struct Subscribed<'a> {
    pub group: &'a str,
    pub topic: &'a str,
    /// When it was made, by the clock of the client or of its gRPC endpoint.
    pub version: i64,
}

/// Begins the groups of a remoting client in all that they subscribe to. A slave leaves that to its master.
pub(crate) async fn on_heartbeat(reader: Reader<'_>, lane: &Lane, data: &HeartbeatData) -> Result<(), BrokerError> {
    let mut subscriptions = Vec::new();
    for member in data.consumer_data_set.iter().filter(|member| begins_at_subscription(member)) {
        for it in &member.subscription_data_set {
            subscriptions.push(Subscribed { group: &member.group_name, topic: &it.topic, version: it.sub_version });
        }
    }
    match reader.node.role.takes_writes() {
        true => begin(reader, lane, &subscriptions).await,
        false => Ok(()),
    }
}

/// Gives each group an offset in all queues in which it has none. The call that sets them waits for their save, even for an
/// offset of 0: after a crash its queue may no longer be young, and the group would begin at the end.
pub(crate) async fn begin(
    reader: Reader<'_>,
    lane: &Lane,
    subscriptions: &[Subscribed<'_>],
) -> Result<(), BrokerError> {
    let Reader { node, log, tables, .. } = reader;
    if !node.role.takes_writes() {
        return Err(BrokerError::PopOnSlave);
    }
    let mut effects = Vec::new();
    let mut needs_saving = false;
    for &Subscribed { group, topic, version } in subscriptions {
        for queue in new_queues(reader, group, topic) {
            let of = GroupQueue { group, topic, queue_id: queue.queue_id };
            let first = match offsets::query(log, tables, lane, of, true).await {
                Err(BrokerError::OffsetNotFound) => {
                    crate::sometimes!("a new group began in a queue that is no longer young");
                    first_after(log, lane, &queue, owed_after(version, node.wall())).await?
                }
                young => young?,
            };
            // The topic or the group may have been deleted meanwhile.
            let first = first.min(offsets::max(log, topic, queue.queue_id).0 as i64);
            let mut table = tables.offsets();
            if tables.topic_directory.get(topic).is_some() && tables.group_directory.get(group).is_some() {
                table.begin_at(group, &queue, first, &mut effects);
                needs_saving |= first > 0 || !node.env.canary(Canary::YoungStartNotSaved);
            }
        }
    }
    effects.extend(needs_saving.then_some(Effect::PersistOffsets));
    Ok(tables.apply(effects).await?)
}

/// The queues of a topic in which the group has neither an offset nor a POP ledger.
fn new_queues(Reader { node, tables, .. }: Reader<'_>, group: &str, topic: &str) -> Vec<QueueKey> {
    // A retry topic always begins at its first message.
    if names::is_retry_topic(topic)
        || system::is_internal_topic(topic)
        || node.env.canary(Canary::GroupBeginsAtFirstRead)
    {
        return Vec::new();
    }
    let Some(view) = tables.topic_directory.get(topic) else { return Vec::new() };
    let known = tables.group_directory.get(group).or_else(|| new_group(node, tables, group));
    if known.is_none_or(|group| LiteGroup::of(group.config()).is_some()) {
        return Vec::new();
    }
    let mut queues = Vec::from_iter((0..view.read_queues()).map(|id| QueueKey::new(Arc::clone(view.name()), id)));
    queues.retain(|queue| tables.offsets().may_begin(group, queue));
    queues.retain(|queue| !tables.has_ledger(group, queue));
    queues
}

/// The offset of the first message that was stored after `time`, or else the queue's end.
async fn first_after(log: &Log, lane: &Lane, key: &QueueKey, time: Option<Millis>) -> Result<i64, BrokerError> {
    let Some(queue) = log.queue(&key.topic, key.queue_id) else { return Ok(0) };
    let end = queue.max();
    let Some(time) = time.filter(|_| queue.min() < end) else { return Ok(end.0 as i64) };
    let store = Arc::clone(&log.store);
    // Looking at the last message first spares a quiet queue the search through old segments.
    let search = move || match store.store_time(&queue, QueueOffset(end.0 - 1))? {
        Some(last) if last <= time => Ok(end),
        _ => {
            crate::sometimes!("a new group was owed messages from before its first heartbeat");
            store.offset_by_time(&queue, time.plus(1), Boundary::Lower)
        }
    };
    Ok(lane.run(search).await.map_err(|error| store_failure(&error))?.0 as i64)
}
