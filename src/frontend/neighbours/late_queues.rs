//! Gives the consumer groups that consume a topic at other brokers their first offsets in its queues here (INV-CL-4).

use std::sync::Arc;

use anyhow::{Context, Result};

use super::Parts;
use super::survey::{self, master_of, table_at};
use crate::actors::broker::other_starts::clock_shift_of;
use crate::actors::state::Tables;
use crate::broker::groups::start::shifted;
use crate::broker::neighbours::late_queues::{LateQueues, Queues, Reason, consumers, limited_groups};
use crate::broker::offsets::First;
use crate::broker::{Effect, QueueKey};
use crate::env::Canary;
use crate::ops::group_start::Starts;
use crate::proto::body::accounts::StoredOffsets;
use crate::proto::body::group_history::{Readers, StoredGroups};
use crate::proto::body::{ConsumerOffsetSerializeWrapper, SubscriptionGroupConfig};
use crate::proto::message::system::UNSEEDED_GROUP;
use crate::proto::remoting::request;
use crate::proto::roster::Listed;

/// Seeds the topics that are due: gives the groups that consume them elsewhere their first offsets here. Returns no
/// error, since a replica group that is down is no fault of this broker.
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
    if rules.is_first_pass() {
        restore_offsets(parts).await;
    }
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

/// Rewrites the offsets that follow from each group's recorded start, which a restart or an election may have lost.
async fn restore_offsets(parts @ Parts { log, tables, .. }: &Parts) {
    let lane = log.cold_reads.lane(None);
    let begun = Vec::from_iter(tables.groups().starts().map(|(group, topic, _)| (Arc::clone(group), topic.to_owned())));
    for (group, topic) in begun {
        // After a failure, the position is written when a member queries it.
        let _ = starts(parts).write_positions(&lane, &group, &topic).await;
    }
}

fn starts(Parts { node, log, tables, .. }: &Parts) -> Starts<'_> {
    Starts { node, log, tables }
}

/// Saves the names of the topics that still need seeding as offsets of a system group. Slaves copy offsets, so the next
/// master finds these topics.
fn save_unseeded(rules: &LateQueues, tables: &Tables) {
    let mut effects = Vec::new();
    for topic in rules.topics().iter().filter(|topic| tables.topic_directory.get(topic).is_some()) {
        tables.offsets().begin_at(UNSEEDED_GROUP, &QueueKey::new(Arc::clone(topic), 0), First::at(0), &mut effects);
    }
    effects.push(Effect::PersistOffsets);
    tables.submit(effects);
}

/// Seeds from each replica group that has not responded yet. One that fails does not hold up the others.
async fn seed_from_all(rules: &mut LateQueues, parts: &Parts) -> Result<()> {
    let env = &parts.node.env;
    let mut outcome = Ok(());
    for (name, listed) in survey::others(parts).await? {
        if rules.has_responded(&name) || env.canary(Canary::MoveSeedsNoOffsets) {
            continue;
        }
        match seed_from(rules, parts, &listed).await {
            Ok(()) => rules.on_responded(name),
            Err(error) => outcome = Err(error.context(name)),
        }
    }
    outcome
}

/// Creates those of another master's paused or rate-limited groups that this one lacks. A consumer would create them
/// without the limit.
async fn adopt_limited_groups(Parts { node, tables, .. }: &Parts, limited: Vec<SubscriptionGroupConfig>) -> Result<()> {
    let mut effects = Vec::new();
    for config in limited {
        tables.groups().adopt(config, node.wall(), &mut effects);
    }
    Ok(tables.apply(effects).await?)
}

/// Reads one replica group's tables, and saves offsets here for its consumer groups.
async fn seed_from(rules: &LateQueues, parts: &Parts, neighbour: &Listed) -> Result<()> {
    let Parts { node, log, tables, .. } = parts;
    let master = master_of(neighbour)?;
    let groups = match rules.is_first_pass() {
        true => table_at::<StoredGroups>(node, master, request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG).await?,
        false => StoredGroups::default(),
    };
    adopt_limited_groups(parts, limited_groups(neighbour, groups.subscription_group_table)).await?;
    // Without their recorded starts, groups get offsets only in new or young queues.
    let histories = if node.env.canary(Canary::StartNotAgreed) { Default::default() } else { groups.history_table };
    let theirs: StoredOffsets = table_at(node, master, request::GET_ALL_CONSUMER_OFFSET).await?;
    let shift_ms = if histories.values().any(|history| !history.starts.is_empty()) {
        clock_shift_of(node, master).await.with_context(|| format!("{master} does not tell its time"))?
    } else {
        0
    };
    let starts = starts(parts);
    let lane = log.cold_reads.lane(None);
    let mut effects = Vec::new();
    let mut has_seeded = false;
    // If a group consumed an earlier topic of the same name, mark the offsets as reused before giving it a position.
    for topic in rules.topics() {
        tables.begin_awaited(&log.store, topic, &mut effects);
    }
    for (topic, group) in consumers(neighbour, &theirs.offsets) {
        let Some(queues) = rules.queues_to_seed(&topic) else { continue };
        let Some(view) = tables.topic_directory.get(&topic) else { continue };
        let start = histories.get(&group).and_then(|history| history.starts.get(&topic));
        let start = start.filter(|start| start.readers != Readers::Broadcasting);
        let key = ConsumerOffsetSerializeWrapper::key(&topic, &group);
        let provisional = theirs.accounts.get(&key).map_or(0, |accounts| accounts.provisional.len());
        let zero =
            First::provisional_if(theirs.offsets.offset_table.get(&key).is_some_and(|it| it.len() == provisional), 0);
        let start = match (queues, start) {
            (Queues::Young { log_end }, Some(start)) => {
                Some(starts.adopt(&lane, (&group, &topic), shifted(*start, shift_ms), log_end).await?)
            }
            _ => None,
        };
        for queue in (0..view.read_queues()).map(|id| QueueKey::new(Arc::clone(view.name()), id)) {
            if tables.offsets().committed_offset(&group, &topic, queue.queue_id).is_some() {
                continue;
            }
            let first = match (queues, &start) {
                (Queues::All, _) => Some(zero),
                (_, Some(start)) => Some(starts.first_by(&lane, &queue, start).await?),
                (Queues::Young { log_end }, None) => {
                    starts.was_young(&lane, log.queue(&topic, queue.queue_id), log_end).await.then_some(zero)
                }
            };
            if let Some((start, first)) = start.zip(first)
                && first.offset > log.store.origin(&topic, queue.queue_id)
                && tables.group_directory.get(&group).is_none()
            {
                // Record the start too: without it, this offset could stand for a start at any earlier time.
                starts.ensure_group(&group);
                starts.adopt(&lane, (&group, &topic), start, start.log_end).await?;
            }
            if let Some(first) = first {
                crate::sometimes!("a group got the first offset of a queue that came later");
                starts.write(&group, &queue, first, &mut effects);
                has_seeded = true;
            }
        }
    }
    if has_seeded {
        effects.push(Effect::PersistOffsets);
    }
    Ok(tables.apply(effects).await?)
}
