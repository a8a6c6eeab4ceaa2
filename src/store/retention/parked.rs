//! Decides when *parked* messages are rolled, that is, written again at the log's end (INV-RET-4). Parked are the open
//! dead letters and the undecided given-up transactions: they wait for a person, for however long.

use super::{Hold, Segment};
use crate::proto::PhysicalOffset;

/// The parked messages of a log.
#[derive(Debug, Default)]
pub(crate) struct Parked {
    /// The oldest one of each queue.
    pub holds: Vec<Hold>,
    /// An estimate of where they lie, and of the bytes that rolling them writes.
    pub bytes: Vec<(PhysicalOffset, u64)>,
}

impl Parked {
    /// Whether they take more than half of the `finished` segments. Rolling would then write more than it frees, and a
    /// log that has nothing else would be rewritten without end.
    pub(crate) fn fill(&self, finished: &[Segment]) -> bool {
        2 * self.bytes_below(PhysicalOffset(u64::MAX)) > finished.iter().map(|segment| segment.len).sum()
    }

    /// The position below which they are rolled, if retention wants the first `wanted` of the `finished` segments.
    ///
    /// Nothing is rolled until they hold the oldest segment, since copies would pile up while that cannot be deleted. The
    /// copies take about one segment at most, so that a nearly full disk has room for them.
    pub(crate) fn roll_below(&self, finished: &[Segment], wanted: usize) -> Option<PhysicalOffset> {
        let (oldest, later) = finished[..wanted].split_first()?;
        if self.fill(finished) || self.holds.iter().all(|hold| hold.position >= oldest.end()) {
            return None;
        }
        let fitting = later.iter().take_while(|segment| self.bytes_below(segment.end()) <= segment.len);
        Some(fitting.last().unwrap_or(oldest).end())
    }

    fn bytes_below(&self, end: PhysicalOffset) -> u64 {
        self.bytes.iter().filter(|(position, _)| *position < end).map(|(_, bytes)| bytes).sum()
    }
}

#[cfg(test)]
mod tests {
    use super::super::Waiter;
    use super::*;
    use crate::env::Millis;

    /// Where the rolling ends in a log of segments of 100 bytes, which have these bytes of parked messages.
    fn roll_below(bytes: &[u64], wanted: usize) -> Option<u64> {
        let bases = (0..).step_by(100).map(PhysicalOffset).take(bytes.len());
        let finished = Vec::from_iter(bases.clone().map(|base| Segment { base, len: 100, modified: Millis(0) }));
        let bytes = Vec::from_iter(bases.zip(bytes.iter().copied()).filter(|(_, bytes)| *bytes > 0));
        let holds = Vec::from_iter(bytes.first().map(|(at, _)| Hold::new(*at, "%DLQ%g".into(), Waiter::DeadLetters)));
        Parked { holds, bytes }.roll_below(&finished, wanted).map(|end| end.0)
    }

    #[test]
    fn parked_messages_leave_the_segments_that_retention_wants() {
        assert_eq!([0, 1, 3].map(|wanted| roll_below(&[1, 0, 1, 1], wanted)), [None, Some(100), Some(300)]);
    }

    #[test]
    fn nothing_is_rolled_while_an_older_segment_stays() {
        assert_eq!(roll_below(&[0, 1, 0, 0], 4), None);
    }

    #[test]
    fn one_roll_writes_about_a_segment() {
        assert_eq!(roll_below(&[50, 50, 1, 0], 4), Some(200));
        assert_eq!(roll_below(&[120, 50, 0, 0], 4), Some(100));
    }

    #[test]
    fn a_log_that_has_little_else_is_not_rewritten() {
        assert_eq!(roll_below(&[100, 100, 0, 0], 4), Some(100));
        assert_eq!(roll_below(&[100, 100, 1, 0], 4), None);
    }
}
