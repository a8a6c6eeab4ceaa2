//! Removes what deleted topics and groups leave behind. All deletions of a request share one pass over each table.

use std::collections::BTreeSet;

use super::FlusherArguments;
use crate::broker::Effect;

/// Applies the deletions among `effects`. Continues after a failed step, and returns the first error.
pub(super) async fn apply(parts: &FlusherArguments, effects: &[Effect]) -> Result<(), String> {
    let mut queues = Vec::new();
    let mut topics = Vec::new();
    let mut groups = BTreeSet::new();
    for effect in effects {
        match effect {
            Effect::DropQueues { topic } => queues.push(&**topic),
            Effect::ForgetTopicOffsets { topic } => topics.push(&**topic),
            Effect::ForgetGroupOffsets { group } => drop(groups.insert(&**group)),
            Effect::PersistTopics
            | Effect::PersistGroups
            | Effect::PersistOffsets
            | Effect::PersistCommits
            | Effect::PersistLocks
            | Effect::PersistModes
            | Effect::Register
            | Effect::NotifyIdsChanged { .. }
            | Effect::Close(_)
            | Effect::Report(_) => {}
        }
    }
    let dropped = if queues.is_empty() { Ok(()) } else { parts.log.drop_queues(&queues).await };
    let of_topics = if topics.is_empty() { Ok(()) } else { forget_topics(parts, &topics).await };
    let of_groups = if groups.is_empty() { Ok(()) } else { forget_groups(parts, &groups).await };
    dropped.and(of_topics).and(of_groups)
}

async fn forget_topics(
    FlusherArguments { node, tables, .. }: &FlusherArguments,
    topics: &[&str],
) -> Result<(), String> {
    let deleted = BTreeSet::from_iter(topics.iter().copied());
    // Drop the topics' POP state first, or a POP group's progress would be written back into the offset table.
    let ended = tables.end_ledgers(|ledger| deleted.contains(&*ledger.queue.topic)).await;
    tables.offsets().remove_topics(&deleted);
    node.statistics.forget_topics(&deleted);
    tables.last_hour().forget_topics(&deleted);
    topics.iter().for_each(|topic| tables.topics().on_deleted(topic));
    ended.map_err(|error| error.to_string())
}

async fn forget_groups(
    FlusherArguments { node, tables, .. }: &FlusherArguments,
    deleted: &BTreeSet<&str>,
) -> Result<(), String> {
    let ended = tables.end_ledgers(|ledger| deleted.contains(&*ledger.group)).await;
    tables.ledgers.subscriptions().end_groups(deleted);
    tables.offsets().remove_groups(deleted);
    node.statistics.forget_groups(deleted);
    tables.last_hour().forget_groups(deleted);
    ended.map_err(|error| error.to_string())
}
