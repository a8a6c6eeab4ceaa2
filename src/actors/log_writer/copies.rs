//! Second copies of messages, for `Embedded::deliver_twice`. A copy in the log reaches every kind of consumer.

use std::sync::atomic::Ordering;

use crate::env::Env;
use crate::proto::message::{names, seal, system};
use crate::store::{AppendBatch, AppendItem, AppendResult};

#[inline]
pub(super) fn are_wanted(env: &Env) -> bool {
    env.stores_twice.as_ref().is_some_and(|is_on| is_on.load(Ordering::Relaxed))
}

/// Copies the records of `batch` that were stored in an application's topic. A half message or a delayed one gets its
/// copy when it reaches that topic.
#[cold]
pub(super) fn of(batch: &AppendBatch, results: &[AppendResult]) -> AppendBatch {
    let mut copies = AppendBatch::default();
    for (item, result) in batch.items.iter().zip(results) {
        let is_new = result.as_ref().is_ok_and(|stored| stored.repeated.is_none());
        let topic = item.queue.topic();
        if !is_new || system::is_system_topic(topic) || names::holds_failed_messages(topic) {
            continue;
        }
        let start = copies.bytes.len();
        let group = copies.next_group();
        copies.bytes.extend_from_slice(&batch.bytes[item.start..item.start + item.len]);
        seal::unlink(&mut copies.bytes[start..]);
        copies.items.push(AppendItem { start, group, unique: None, ..item.clone() });
    }
    copies
}
