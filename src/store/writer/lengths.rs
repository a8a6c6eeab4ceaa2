//! Lets another thread take a consistent [`QueueTable`] while the log writer keeps appending.
//!
//! If the writer read all queue lengths itself, it would stall in proportion to the number of queues. Instead, while a
//! snapshot is being taken, the writer saves a queue's length just before its first append to that queue. Every other
//! queue still has the length that it had at the snapshot's log position.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};

use crate::store::consume_queue::{ConsumeQueue, QueueExtent};
use crate::store::queue_table::QueueTable;

pub(super) struct Lengths {
    /// The log position at which the queue lengths are captured, as a [`QueueTable`] without any queues.
    pub position: QueueTable,
    /// For each queue that has grown since the snapshot began: its range of offsets at that time, by the queue's serial
    /// number.
    before: Mutex<BTreeMap<u32, QueueExtent>>,
}

impl Lengths {
    pub(super) fn at(position: QueueTable) -> Arc<Lengths> {
        Arc::new(Lengths { position, before: Mutex::default() })
    }

    /// Saves the queue's current range of offsets for the snapshot, unless that is already done. The writer calls this
    /// before adding entries.
    pub(super) fn note(&self, queue: &ConsumeQueue) {
        self.before().entry(queue.serial()).or_insert_with(|| queue.extent());
    }

    pub(super) fn table(&self, queues: &[Arc<ConsumeQueue>]) -> QueueTable {
        let extent = |queue: &ConsumeQueue| {
            // Read the queue's current offsets before looking for saved ones. If they include an entry added after the
            // snapshot began, the writer has already saved the older offsets, so the lookup finds those.
            let now = queue.extent();
            self.before().get(&queue.serial()).copied().unwrap_or(now)
        };
        QueueTable { queues: QueueTable::extents(queues, extent), ..self.position.clone() }
    }

    fn before(&self) -> MutexGuard<'_, BTreeMap<u32, QueueExtent>> {
        self.before.lock()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::PhysicalOffset;
    use crate::store::consume_queue::QueueEntry;

    #[test]
    fn entries_behind_the_position_do_not_count() {
        let queues = [0, 1, 2].map(|id| Arc::new(ConsumeQueue::new("T".into(), id, id)));
        let push = |id: usize, number, at| {
            queues[id].push([(number, QueueEntry { physical: PhysicalOffset(at), size: 100, tags_code: 0 })])
        };
        push(0, 0, 0);
        push(1, 0, 100);
        let expected = QueueTable { log_end: 200, ..QueueTable::of(&queues) };
        let lengths = Lengths::at(QueueTable { log_end: 200, ..QueueTable::default() });
        for (id, number, at) in [(1, 1, 200), (1, 2, 300), (2, 0, 400)] {
            lengths.note(&queues[id]);
            push(id, number, at);
        }
        assert_eq!(lengths.table(&queues), expected);
        assert_eq!(expected.queues.len(), 2);
    }
}
