//! INV-POP-7 and 10, which no client sees: the ledgers in a master's memory, and what a start makes of the journal.

use std::time::Duration;

use metaq::broker::PopSnapshot;

use crate::checkers::Violation;
use crate::cluster::Cluster;
use crate::kit::replication::slaves::started;
use crate::sometimes;
use crate::world::Verdict;

/// INV-POP-7. They are compared once a run, without consumers. Deadlines are exempt.
pub(crate) const REPLAYED: &str = "a replay of the POP journal equals memory";
/// INV-POP-10. It is checked once a run.
pub(crate) const BOUNDED: &str = "POP state follows what is open";

/// Longer than the journal's tick, which rewrites old States.
const QUIET: Duration = Duration::from_millis(1_100);
const LOOKS_MAX: u32 = 30;
/// No record of the journal is smaller.
const RECORD_BYTES_MIN: u64 = 104;

/// The master's ledgers, once they have stayed the same for a while.
pub(super) async fn settled(cluster: &Cluster) -> Result<PopSnapshot, Violation> {
    let mut last = None;
    for _ in 0..LOOKS_MAX {
        let now = look(cluster).filter(|snapshot| !snapshot.is_ahead);
        if let Some(snapshot) = last.filter(|last| Some(last) == now.as_ref()) {
            return Ok(snapshot);
        }
        last = now;
        cluster.world.sleep(QUIET).await;
    }
    Err(Violation::new(REPLAYED, format!("without consumers, the ledgers do not settle: {:?}", look(cluster))))
}

pub(super) fn look(cluster: &Cluster) -> Option<PopSnapshot> {
    cluster.world.pop_probe(cluster.brokers[0])?.snapshot()
}

/// Kills the master while nobody consumes. Its next process has the same ledgers.
pub(super) async fn replay_equals_memory(cluster: &Cluster, before: &PopSnapshot) -> Verdict {
    let master = cluster.brokers[0];
    cluster.world.kill(master);
    started(cluster, master).await;
    sometimes!(before.open > 0, "a replay was compared with open messages");
    same_lines(&before.lines, &look(cluster).map(|after| after.lines).unwrap_or_default())
}

pub(super) fn same_lines(memory: &[String], replay: &[String]) -> Verdict {
    let only = |these: &[String], those: &[String]| these.iter().find(|line| !those.contains(line)).cloned();
    match (only(memory, replay), only(replay, memory)) {
        (None, None) => Ok(()),
        (lost, new) => Err(Violation::new(REPLAYED, format!("only in memory: {lost:?}; only in the replay: {new:?}"))),
    }
}

/// A State is rewritten once the journal behind it has a quarter of a segment, and twice the size of all States. A FIFO ledger
/// also remembers the offsets of some finished batches by their attempt ids.
pub(super) fn is_bounded(snapshot: &PopSnapshot, segment_bytes: u64, is_ordered: bool) -> Verdict {
    let PopSnapshot { ledgers, open, replayed_records, size, .. } = *snapshot;
    let states = (ledgers * 64 + open * 20) as u64;
    let records_max = ((segment_bytes / 4).max(2 * states) + states) / RECORD_BYTES_MIN + 2;
    let size_max = size_max(ledgers, open, is_ordered);
    if replayed_records <= records_max && size <= size_max {
        return Ok(());
    }
    let finding = format!(
        "with {ledgers} ledgers and {open} open messages, a start replays {replayed_records} records (limit {records_max}), \
         and the ledgers have size {size} (limit {size_max})"
    );
    Err(Violation::new(BOUNDED, finding))
}

/// In characters of the book's `Debug` text.
fn size_max(ledgers: usize, open: usize, is_ordered: bool) -> usize {
    535 + ledgers * if is_ordered { 5_060 } else { 660 } + open * 200
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ledgers_that_remember_thirty_finished_messages_are_too_large() {
        const FOUR_IDLE_LEDGERS: usize = 2_936;
        let remembered = 30 * "(Millis(60000), 17), ".len();
        assert!((FOUR_IDLE_LEDGERS..FOUR_IDLE_LEDGERS + remembered).contains(&size_max(4, 0, false)));
    }

    #[test]
    fn a_replay_may_have_neither_more_nor_less() {
        let lines = ["a".to_owned(), "b".to_owned()];
        assert!(same_lines(&lines, &lines).is_ok());
        assert!(same_lines(&lines, &lines[..1]).is_err() && same_lines(&lines[1..], &lines).is_err());
    }
}
