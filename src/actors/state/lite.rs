//! A broker's background work for lite topics: it wakes their consumers, and expires idle lite topics.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::{Log, Tables};
use crate::broker::groups::GroupView;
use crate::broker::lite::{LiteGroup, idle_ms_max};
use crate::env::{Canary, Threshold};
use crate::proto::message::lite;
use crate::proto::message::system::LITE_ENDS_TOPIC;
use crate::store::lite::{Change, Ends, IncarnationView};
use crate::store::{AppendBatch, StoreError, SystemTopic};

/// The most lite topics whose expiry is written in one log record. The record is also limited to a quarter of a
/// segment.
const RECORD_INCARNATIONS_MAX: usize = 4096;
/// The most lite topics that one pass expires. The others wait for the next pass.
const PASS_INCARNATIONS_MAX: usize = 100_000;

/// The lite groups that are bound to the parent `topic`. Unlike other groups, they cannot be found by their offsets.
pub(crate) fn groups_of(tables: &Tables, topic: &str) -> Vec<Arc<GroupView>> {
    if !tables.topic_directory.get(topic).is_some_and(|topic| topic.is_lite()) {
        return Vec::new();
    }
    let is_bound = |group: &&Arc<GroupView>| LiteGroup::of(group.config()).is_some_and(|lite| lite.parent == topic);
    tables.groups().iter().filter(is_bound).cloned().collect()
}

/// Registers the callback that wakes consumers and updates the ledgers at each confirmed change of a lite topic.
pub(crate) fn listen(log: &Log, tables: &Arc<Tables>) {
    let tables = Arc::downgrade(tables);
    log.store.lite.on_confirmed(move |change| {
        let Some(tables) = tables.upgrade() else { return };
        match change {
            Change::Message { parent, name } => {
                tables.ledgers.wake_lite(parent, None, name);
                // Also wake the long-polling pulls of this lite topic, which wait under its name.
                tables.ledgers.lines.wake(name);
            }
            Change::Ended { incarnations, master } if tables.is_master() => {
                // Count unread messages as lost only if this broker expired the lite topics. If a former master did,
                // this broker's promotion has dropped the groups' offsets in them.
                if *master == tables.node.advertised {
                    tables.note_ended_incarnations(incarnations);
                }
                let ids = Vec::from_iter(incarnations.iter().map(|incarnation| incarnation.id));
                drop(tables.ledgers.change(|book| book.end_incarnations(&ids)));
            }
            Change::Ended { .. } => {}
        }
    });
}

/// Drops the subscriptions of silent clients and, at a master, expires the lite topics that are idle or have no message
/// left. Scans all lite topics, so call it on a thread that may block.
pub(crate) fn expire(log: &Log, tables: &Tables) -> Result<(), StoreError> {
    tables.ledgers.subscriptions().end_silent(log.node.now());
    if !log.store.lite.is_used() || !tables.is_master() {
        return Ok(());
    }
    let ended = over(log, tables);
    let record_incarnations =
        RECORD_INCARNATIONS_MAX.min(log.store.segment_size() as usize / 4 / Ends::INCARNATION_BYTES);
    for incarnations in ended.chunks(record_incarnations) {
        // Do not wait for the append: if it fails, the next pass finds the same lite topics.
        drop(log.writer.append(record_of(log, &Ends(incarnations.to_vec()))?, false));
    }
    if !ended.is_empty() {
        tracing::info!(count = ended.len(), "expiring lite topics that are idle or have no message left");
    }
    Ok(())
}

fn over(log: &Log, tables: &Tables) -> Vec<(u64, u64)> {
    let env = &log.node.env;
    let now = env.expiry_time();
    let log_min = log.store.min().0;
    let at_least_ms = if env.canary(Canary::LiteEndsEarly) { 0 } else { log.node.settings().config.min_lite_t_tl };
    let mut idle_ms = BTreeMap::new();
    let mut is_over = |incarnation: &&IncarnationView| {
        let of_parent = || idle_ms_max(tables.topic_directory.get(&incarnation.parent)?.config(), at_least_ms);
        let idle_ms = *idle_ms.entry(Arc::clone(&incarnation.parent)).or_insert_with(of_parent);
        incarnation.last.position < log_min
            || idle_ms.is_some_and(|idle_ms| now.since(incarnation.last.stored) > idle_ms)
    };
    let over_max = log.store.env.threshold(Threshold::LiteEndsPerPass, PASS_INCARNATIONS_MAX);
    let mut over = Vec::new();
    log.store.lite.each_piece(|incarnations| {
        let room = over_max - over.len();
        over.extend(
            incarnations.iter().filter(&mut is_over).map(|incarnation| (incarnation.id, incarnation.next)).take(room),
        );
    });
    over
}

fn record_of(log: &Log, ends: &Ends) -> Result<AppendBatch, StoreError> {
    let topic = SystemTopic::open(&log.store, LITE_ENDS_TOPIC, 0, log.node.advertised)?;
    // The end of a lite topic releases its unread messages, so a full disk accepts the record.
    let mut batch = AppendBatch { makes_room: true, ..AppendBatch::default() };
    topic.append_to(&mut batch, log.node.wall(), &ends.encode(), lite::MARK)?;
    Ok(batch)
}
