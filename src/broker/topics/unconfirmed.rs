//! Tracks the new topics and queues that a crash or an election could still lose. Messages in them would not be found,
//! so their sends wait until the topic table is saved.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use super::TopicTable;

#[derive(Debug, Default)]
pub(super) struct Unconfirmed {
    /// Whether any topic or queue is not durable yet. Sessions read this without the table's lock.
    any: Arc<AtomicBool>,
    /// Whether all topics are treated as not durable. Under automatic failover they are, until the in-sync set first
    /// confirms that it has saved the table: a topic that an earlier master created may have reached only this broker.
    all: bool,
    /// The topics that this broker has created or given more queues as the master, and that are not durable yet.
    made: BTreeMap<Arc<str>, Made>,
    /// Whether the whole in-sync set has to save a change, as under automatic failover. Otherwise the local disk is
    /// enough.
    pub needs_set: bool,
}

#[derive(Debug)]
struct Made {
    change: u64,
    /// The topic's number of queues before it was created or enlarged. Sends to those older queues do not wait for the
    /// save, which also keeps them in order.
    old_queues: i32,
}

impl Unconfirmed {
    /// Records that a topic was created or given more queues. Call it before the topic is published.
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
    /// Switches to the rule for automatic failover: no topic is durable until [`TopicTable::on_confirmed`] reports that
    /// the whole in-sync set has saved it.
    pub(crate) fn await_confirmations(&mut self) {
        self.unconfirmed.all = true;
        self.unconfirmed.needs_set = true;
        self.unconfirmed.any.store(true, Ordering::Release);
    }

    /// A flag for lock-free checks: while it is `false`, no topic [is unconfirmed](TopicTable::is_unconfirmed).
    pub(crate) fn unconfirmed_flag(&self) -> Arc<AtomicBool> {
        Arc::clone(&self.unconfirmed.any)
    }

    /// Whether this broker's disk, or a member of the in-sync set, may lack this queue. A negative id stands for any.
    pub(crate) fn is_unconfirmed(&self, topic: &str, queue_id: i32) -> bool {
        let is_new = |made: &Made| !(0..made.old_queues).contains(&queue_id);
        self.unconfirmed.all || self.unconfirmed.made.get(topic).is_some_and(is_new)
    }

    /// The number of changes that are saved on this broker's disk.
    pub(crate) fn saved_changes(&self) -> u64 {
        self.saved
    }

    /// Records that the first `changes` changes of the table are durable: saved here and, under automatic failover, by
    /// the whole in-sync set.
    pub(crate) fn on_confirmed(&mut self, changes: u64) {
        let Unconfirmed { any, all, made, .. } = &mut self.unconfirmed;
        made.retain(|_, made| made.change > changes);
        *all = false;
        any.store(!made.is_empty(), Ordering::Release);
    }
}
