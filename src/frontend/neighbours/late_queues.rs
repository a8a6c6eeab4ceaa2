//! Gives the consumer groups that consume a topic at other brokers the offset 0 in its new queues here (INV-CL-4).

use std::sync::Arc;

use anyhow::Result;

use super::survey::{self, master_of, table_at};
use super::Parts;
use crate::actors::state::Tables;
use crate::broker::neighbours::late_queues::{consumers, LateQueues, Queues, Reason};
use crate::broker::{Effect, QueueKey};
use crate::env::{offload, Canary};
use crate::proto::body::ConsumerOffsetSerializeWrapper;
use crate::proto::message::system::UNSEEDED_GROUP;
use crate::proto::remoting::request;
use crate::proto::roster::Listed;
use crate::proto::QueueOffset;

/// Seeds the topics that are due. It returns no error, since a replica group that is down is no fault of this broker.
pub(super) async fn round(rules: &mut LateQueues, parts: &Parts) {
    let Parts { node, tables, log, replication, .. } = parts;
    // Sends may have come before the first round.
    let log_end = replication.ha.epochs().last().map_or(log.store.end(), |epoch| epoch.start).0;
    let reason = {
        let mut table = tables.topics();
        if rules.is_first_pass() {
            table.add_unseeded(tables.offsets().topics_of(UNSEEDED_GROUP));
        }
        rules.on_round(table.unseeded(), table.changes(), log_end, node.now())
    };
    let Some(reason) = reason else { return };
    match seed_from_all(rules, parts).await {
        Ok(()) => {
            tables.topics().on_seeded(rules.topics());
            let mut offsets = tables.offsets();
            if offsets.topics_of(UNSEEDED_GROUP).next().is_some() {
                offsets.remove_group(UNSEEDED_GROUP);
            }
            rules.on_pass_completed();
        }
        Err(error) => {
            tracing::debug!(error = format!("{error:#}"), "cannot learn who consumes the topics elsewhere");
            rules.on_failure(node.now());
            if reason == Reason::NewTopics && tables.neighbours.exist() {
                save_unseeded(rules, tables);
            }
        }
    }
}

/// Saves the unseeded topics as offsets of a system group, which slaves copy. So the next master finds them.
fn save_unseeded(rules: &LateQueues, tables: &Tables) {
    let mut effects = Vec::new();
    for topic in rules.topics().iter().filter(|topic| tables.topic_directory.get(topic).is_some()) {
        tables.offsets().seed(UNSEEDED_GROUP, &QueueKey::new(Arc::clone(topic), 0), &mut effects);
    }
    effects.push(Effect::PersistOffsets);
    tables.submit(effects);
}

/// Asks each replica group that has not responded yet. One that fails does not hold up the others.
async fn seed_from_all(rules: &mut LateQueues, parts: &Parts) -> Result<()> {
    let env = &parts.node.env;
    let mut outcome = Ok(());
    for (name, listed) in survey::others(parts).await? {
        if rules.has_responded(&name)
            || env.canary(Canary::LateQueuesUnseeded)
            || env.canary(Canary::MoveSeedsNoOffsets)
        {
            continue;
        }
        match seed_from(rules, parts, &listed).await {
            Ok(()) => rules.on_responded(name),
            Err(error) => outcome = Err(error.context(name)),
        }
    }
    outcome
}

/// Reads one replica group's offset table, and saves offsets here for its consumer groups.
async fn seed_from(rules: &LateQueues, parts: &Parts, neighbour: &Listed) -> Result<()> {
    let Parts { node, tables, .. } = parts;
    let theirs: ConsumerOffsetSerializeWrapper =
        table_at(node, master_of(neighbour)?, request::GET_ALL_CONSUMER_OFFSET).await?;
    let mut effects = Vec::new();
    let mut has_seeded = false;
    for (topic, group) in consumers(neighbour, &theirs) {
        let Some(queues) = rules.queues_to_seed(&topic) else { continue };
        let Some(view) = tables.topic_directory.get(&topic) else { continue };
        for queue in (0..view.read_queues()).map(|id| QueueKey::new(Arc::clone(view.name()), id)) {
            if tables.offsets().committed_offset(&group, &topic, queue.queue_id).is_some() {
                continue;
            }
            let is_due = match queues {
                Queues::All => true,
                Queues::Young { log_end } => is_young(parts, &queue, log_end).await,
            };
            // The topic may have been deleted while `is_young` read the disk.
            if is_due && tables.topic_directory.get(&topic).is_some() {
                crate::sometimes!("a group got the first offset of a queue that came later");
                tables.offsets().seed(&group, &queue, &mut effects);
                has_seeded = true;
            }
        }
    }
    effects.extend(has_seeded.then_some(Effect::PersistOffsets));
    Ok(tables.apply(effects).await?)
}

/// Whether the queue is empty, or its first message was recent when the commit log ended at `log_end`.
async fn is_young(Parts { node, log, .. }: &Parts, key: &QueueKey, log_end: u64) -> bool {
    let Some(queue) = log.queue(&key.topic, key.queue_id).filter(|queue| queue.max().0 > 0) else { return true };
    let store = Arc::clone(&log.store);
    queue.min().0 == 0
        && offload(&*node.env.disk, async move { store.was_recent(&queue, QueueOffset(0), log_end) }).await
}
