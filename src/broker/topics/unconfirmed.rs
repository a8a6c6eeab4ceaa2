//! Tracks the new topics and queues that a crash or an election could still take. Messages in them would not be found, so
//! their sends wait for the table.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::Arc;

use super::TopicTable;

#[derive(Debug, Default)]
pub(super) struct Unconfirmed {
    /// Whether there is any. Sessions read it without the table's lock.
    any: Arc<AtomicBool>,
    /// Nothing is confirmed in this run yet. An unacknowledged topic of an earlier master may have reached only this broker.
    all: bool,
    /// Topics that it has created or given more queues as the master.
    made: BTreeMap<Arc<str>, Made>,
    /// With failover, the whole in-sync set has to save a change. Otherwise the own disk is enough.
    pub needs_set: bool,
}

#[derive(Debug)]
struct Made {
    change: u64,
    /// So many queues were there before. Their sends do not wait, which also keeps them in order.
    old_queues: i32,
}

impl Unconfirmed {
    /// Call it before the topic is published.
    pub(super) fn on_made(&mut self, topic: &Arc<str>, change: u64, old_queues: i32) {
        self.made.entry(Arc::clone(topic)).or_insert(Made { change, old_queues }).change = change;
        self.any.store(true, Ordering::Release);
    }

    pub(super) fn on_deleted(&mut self, topic: &str) {
        self.made.remove(topic);
    }

    pub(super) fn any(&self) -> bool {
        self.any.load(Ordering::Acquire)
    }
}

impl TopicTable {
    /// From now on a topic counts only once [`TopicTable::on_confirmed`] covers it.
    pub(crate) fn await_confirmations(&mut self) {
        self.unconfirmed.all = true;
        self.unconfirmed.needs_set = true;
        self.unconfirmed.any.store(true, Ordering::Release);
    }

    /// While this is `false`, no topic [is unconfirmed](TopicTable::is_unconfirmed).
    pub(crate) fn unconfirmed_flag(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.unconfirmed.any)
    }

    /// Whether this broker's disk, or a member of the in-sync set, may lack this queue. A negative id stands for any.
    pub(crate) fn is_unconfirmed(&self, topic: &str, queue_id: i32) -> bool {
        let is_new = |made: &Made| !(0..made.old_queues).contains(&queue_id);
        self.unconfirmed.all || self.unconfirmed.made.get(topic).is_some_and(is_new)
    }

    /// So many changes are on this broker's disk.
    pub(crate) fn saved_changes(&self) -> u64 {
        self.saved
    }

    /// All that have to save the first so many changes have done so.
    pub(crate) fn on_confirmed(&mut self, changes: u64) {
        let Unconfirmed { any, all, made, .. } = &mut self.unconfirmed;
        made.retain(|_, made| made.change > changes);
        *all = false;
        any.store(!made.is_empty(), Ordering::Release);
    }
}
