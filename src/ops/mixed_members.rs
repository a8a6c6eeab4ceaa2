//! Handles consumer groups that mix pulling and POP. A queue is read in one way at a time, and pulling takes precedence
//! (INV-OFF-4).

use std::sync::Arc;

use crate::actors::state::{Node, Tables};
use crate::broker::QueueKey;
use crate::broker::offsets::HandOver;
use crate::env::Canary;

/// Switches a queue from POP to pull consumption, when a member pulls it or commits in it. The group's POP state for
/// the queue is dropped, and the member gets the unacknowledged messages.
#[inline]
pub(super) fn hand_over_to_puller(node: &Node, tables: &Tables, group: &str, queue: &QueueKey, member: &Arc<str>) {
    if tables.has_ledger(group, queue) && tables.is_master() {
        hand_over(node, tables, group, queue, member);
    }
}

#[cold]
fn hand_over(node: &Node, tables: &Tables, group: &str, queue: &QueueKey, member: &Arc<str>) {
    let has_receiver = tables.clients().consumers.has_receiver(group, &queue.topic);
    if !tables.clients().consumers.note_pull(group, member, &queue.topic) {
        return;
    }
    let mut effects = Vec::new();
    // The change can fail only at a broker that keeps no POP state, where there is nothing to hand over.
    let _ = tables.ledgers.change(|book| {
        let Some(ledger) = book.get(group, queue) else { return };
        let mut offsets = tables.offsets();
        // A pull below the committed offset is normally a deliberate seek. But if the group still has POP consumers,
        // they may have advanced that offset since the pulling member queried it, so the offset is ignored.
        let committed = offsets.committed_offset(group, &queue.topic, queue.queue_id).filter(|_| !has_receiver);
        let hand_over = HandOver {
            received: committed.unwrap_or(0).min(ledger.oldest() as i64)..ledger.next() as i64,
            open: ledger.open_offsets().map(|offset| offset as i64).collect(),
        };
        crate::sometimes!(ledger.open_offsets().next().is_some(), "a pulling member took over unacknowledged messages");
        offsets.hand_over((group, member), queue, hand_over, node.now(), &mut effects);
        book.drop_ledger(ledger.number);
    });
    tables.submit(effects);
}

/// Whether POP receives must skip this queue, because other members of the group pull its topic.
pub(super) fn is_pulled(node: &Node, tables: &Tables, group: &str, queue: &QueueKey) -> bool {
    let owner =
        tables.offsets().activity(group, &queue.topic, queue.queue_id).and_then(|it| it.owner(node.now()).cloned());
    let mut effects = Vec::new();
    let is_pulled = tables.clients().consumers.is_left_to_pullers(group, &queue.topic, owner.as_ref(), &mut effects);
    tables.submit(effects);
    crate::sometimes!(is_pulled, "receivers stood by for a pulling member");
    is_pulled && !node.env.canary(Canary::ReceiversIgnorePullers)
}
