//! Decides from where a standby keeps its log.
//!
//! Before a master deletes a segment, it appends again what still waits there, such as timed messages. A standby that is
//! behind has those only in the old segment. So it follows the master's deletions only as far as its log does.

/// The position below which retention may delete.
#[derive(Debug, Default)]
pub(crate) struct Pin {
    in_force: u64,
    /// A start of the master's log, and where that log was confirmed then.
    awaited: Option<(u64, u64)>,
}

impl Pin {
    /// The master's log begins at `master_min`, and is confirmed up to `master_end`. The standby has fsynced it up to
    /// `safe`. Returns the pin.
    pub(crate) fn on_master(&mut self, master_min: u64, master_end: u64, safe: u64) -> u64 {
        if safe >= master_end {
            return self.force(master_min);
        }
        if let Some((min, _)) = self.awaited.take_if(|(_, end)| *end <= safe) {
            self.in_force = min;
        }
        self.awaited.get_or_insert((master_min, master_end));
        self.in_force.min(master_min)
    }

    /// Follows the master at once, and returns the pin.
    pub(crate) fn force(&mut self, master_min: u64) -> u64 {
        *self = Pin { in_force: master_min, awaited: None };
        master_min
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_segment_stays_until_the_log_has_what_the_master_had_when_it_was_gone() {
        let mut pin = Pin::default();
        let steps = [(100, 900, 300), (200, 1_000, 899), (300, 1_100, 900), (400, 1_200, 1_000), (400, 1_200, 1_200)];
        assert_eq!(steps.map(|(min, end, safe)| pin.on_master(min, end, safe)), [0, 0, 100, 100, 400]);
    }

    #[test]
    fn a_new_master_that_keeps_more_counts_at_once() {
        let mut pin = Pin::default();
        pin.on_master(200, 900, 900);
        assert_eq!(pin.on_master(100, 1_000, 900), 100);
    }
}
