//! Checks that no committed consumer offset decreases at a slave.

use std::collections::BTreeMap;
use std::time::Duration;

/// How long an offset must not decrease. A slave keeps an offset for a minute even if its master has a lower one; the
/// other 5 s allow for the time that a query may take.
const KEPT: Duration = Duration::from_secs(55);

/// Checks repeated readings of a group's offsets at one slave, while one process follows one master.
#[derive(Default)]
pub struct SlaveOffsets {
    /// By queue id: the last offset seen, and until when it must not decrease.
    seen: BTreeMap<i32, (i64, Duration)>,
}

impl SlaveOffsets {
    /// Records and checks the `offset` that the slave reports for `queue` at `now`.
    ///
    /// # Errors
    /// If an offset has decreased less than a minute after it was set. The offset of the first reading may be of any
    /// age.
    pub fn look(&mut self, now: Duration, queue: i32, offset: i64) -> Result<(), String> {
        let (was, kept_until) = *self.seen.entry(queue).or_insert((offset, Duration::ZERO));
        if offset != was {
            self.seen.insert(queue, (offset, now + KEPT));
        }
        match offset < was && now < kept_until {
            true => Err(format!("queue {queue} went from {was} to {offset}")),
            false => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::judges;
    use super::*;

    /// Checks a series of readings, each given as (second, queue, offset).
    fn check(looks: &&[(u64, i32, i64)]) -> Result<(), String> {
        let mut offsets = SlaveOffsets::default();
        looks.iter().try_for_each(|(at, queue, offset)| offsets.look(Duration::from_secs(*at), *queue, *offset))
    }

    #[test]
    fn no_offset_goes_back() {
        judges(
            check,
            &[
                (&[(0, 0, 1), (1, 0, 5), (2, 0, 4)], "a stale table overwrites a commit"),
                (&[(0, 0, 1), (1, 0, 5), (2, 0, 0)], "it is reset"),
                (&[(0, 0, 1), (1, 0, 5), (50, 0, 5), (55, 0, 1)], "the minute is not over"),
                (&[(0, 0, 1), (1, 0, 5), (100, 0, 6), (101, 0, 5)], "a new commit counts anew"),
                (&[(0, 1, 1), (1, 1, 2), (1, 0, 9), (2, 1, 1)], "another queue is ahead"),
            ],
            &[
                (&[(0, 0, 1), (1, 0, 2), (2, 0, 9)], "it grows"),
                (&[(0, 0, 5), (1, 0, 5), (2, 0, 5)], "it stays"),
                (&[(0, 0, 5), (1, 0, 2)], "it began with an old one"),
                (&[(0, 0, 1), (1, 0, 5), (70, 0, 2)], "its master's counts after a minute"),
                (&[(0, 0, 1), (1, 0, 5), (2, 1, 0), (3, 1, 1)], "the queues differ"),
            ],
        );
    }
}
