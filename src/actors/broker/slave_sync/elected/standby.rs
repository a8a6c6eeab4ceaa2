//! What differs when a standby copies its master's tables: consumer offsets wait for their log.

use super::MetadataSyncArguments;
use crate::actors::ha::StandbyCopy;
use crate::actors::state::lock;
use crate::ha::standby::held_offsets::FetchedOffsets;
use crate::proto::body::ConsumerOffsetSerializeWrapper as Offsets;

/// Holds the master's offsets, and returns those that may be applied at once.
pub(super) fn hold_offsets(parts: &MetadataSyncArguments, copy: &StandbyCopy, fetched: FetchedOffsets) -> Offsets {
    let store = &parts.log.store;
    let own = parts.tables.offsets();
    let bound = |key: &str, queue_id: i32| {
        let Some((topic, group)) = Offsets::split_key(key) else { return 0 };
        let first = || store.queue(topic, queue_id as u32).map_or(0, |queue| store.oldest(&queue).0 as i64);
        own.committed_offset(group, topic, queue_id).unwrap_or_else(first)
    };
    lock(&copy.offsets).hold(fetched, bound)
}

/// Applies the held offsets whose log is confirmed and fsynced here. Returns whether none are left.
pub(super) fn release_offsets(parts: &MetadataSyncArguments, copy: &StandbyCopy) -> bool {
    let MetadataSyncArguments { node, log, tables, .. } = parts;
    let released = lock(&copy.offsets).release(log.store.confirmed().min(log.store.flushed()).0);
    if let Some(offsets) = released {
        let mut effects = Vec::new();
        tables.offsets().mirror(&offsets, node.now(), &mut effects);
        tables.submit(effects);
    }
    lock(&copy.offsets).is_empty()
}
