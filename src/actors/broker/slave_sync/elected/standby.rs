//! What differs when a standby copies its master's tables: consumer offsets and deletions of segments wait for their log.

use std::collections::BTreeSet;

use super::MetadataSyncArguments;
use crate::actors::failover::Failover;
use crate::actors::ha::StandbyCopy;
use crate::actors::state::lock;
use crate::broker::table_copy::TableChanges;
use crate::env::Canary;
use crate::ha::standby::held_offsets::FetchedOffsets;
use crate::proto::body::{ConsumerOffsetSerializeWrapper as Offsets, DeletedTopics};
use crate::proto::controller::Fitness;
use crate::store::Store;

/// The position below which the standby's retention may delete.
pub(super) fn pin(store: &Store, failover: &Failover, copy: &StandbyCopy, news: &TableChanges) -> u64 {
    let Some((_, master_end)) = news.moment else { return news.log_min };
    let mut pin = lock(&copy.pin);
    let safe = pin.on_master(news.log_min, master_end, store.confirmed().min(store.flushed()).0);
    if safe == news.log_min || store.min().0 >= news.log_min || failover.fitness() != Fitness::Refusing {
        return safe;
    }
    // With a full disk the log would never get there.
    lock(&copy.freshness).on_gap();
    pin.force(news.log_min)
}

/// The topics among the master's deleted ones whose offsets here may be those of the deleted topic.
pub(super) async fn newly_deleted(store: &Store, of_master: &DeletedTopics) -> BTreeSet<String> {
    let known = store.deletions().await;
    let is_new = |topic: &str, at: u64| known.get(topic).is_none_or(|own| own.0 != at) || at > store.confirmed().0;
    of_master.deleted.iter().filter(|(topic, at)| is_new(topic, **at)).map(|(topic, _)| topic.clone()).collect()
}

/// Holds the master's offsets, and returns those that may be applied at once.
pub(super) fn hold_offsets(
    parts: &MetadataSyncArguments,
    copy: &StandbyCopy,
    fetched: FetchedOffsets,
    newly_deleted: &BTreeSet<String>,
) -> Offsets {
    let store = &parts.log.store;
    let own = parts.tables.offsets();
    let is_deleted = |key: &str| Offsets::split_key(key).is_some_and(|(topic, _)| newly_deleted.contains(topic));
    let bound = |key: &str, queue_id: i32| {
        let Some((topic, group)) = Offsets::split_key(key).filter(|_| !is_deleted(key)) else { return 0 };
        let first = || store.queue(topic, queue_id as u32).map_or(0, |queue| store.oldest(&queue).0 as i64);
        own.committed_offset(group, topic, queue_id).unwrap_or_else(first)
    };
    let mut held = lock(&copy.offsets);
    held.forget(is_deleted);
    held.hold(fetched, bound)
}

/// Applies the held offsets whose log is confirmed and fsynced here. Returns whether none are left.
pub(super) fn release_offsets(parts: &MetadataSyncArguments, copy: &StandbyCopy) -> bool {
    let MetadataSyncArguments { node, log, tables, .. } = parts;
    let safe = match node.env.canary(Canary::StandbyOffsetsAtOnce) {
        true => u64::MAX,
        false => log.store.confirmed().min(log.store.flushed()).0,
    };
    let released = lock(&copy.offsets).release(safe);
    if let Some(offsets) = released {
        let mut effects = Vec::new();
        tables.offsets().mirror(&offsets, node.now(), &mut effects);
        tables.submit(effects);
    }
    lock(&copy.offsets).is_empty()
}
