//! Small values for the product's [`Threshold`]s.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;

use metaq::env::Threshold;

use crate::random::Stream;

/// The thresholds that a run lowers from their production values.
pub type Thresholds = BTreeMap<Threshold, NonZeroUsize>;

/// Each threshold with the small values that a plan may pick. A run with a few dozen messages or topics exceeds them.
const SMALL: &[(Threshold, &[usize])] = &[
    (Threshold::JournalEntries, &[1, 16]),
    (Threshold::JournalBytes, &[1]),
    (Threshold::PageBytes, &[600, 2_000]),
    (Threshold::ListEntries, &[1, 2]),
    (Threshold::TimerRound, &[2, 8]),
    (Threshold::TimerLoad, &[2, 8]),
    (Threshold::AppendBytes, &[500, 4_000]),
    (Threshold::BackCheckStep, &[2, 8]),
    (Threshold::HalfDistance, &[3, 20]),
    (Threshold::ReplayEntries, &[1, 3]),
    (Threshold::ScanBytes, &[300, 2_000]),
    (Threshold::QueuesPerPass, &[1, 3]),
    (Threshold::LiteEndsPerPass, &[2, 4]),
    (Threshold::CatalogPartBytes, &[32, 200]),
    (Threshold::ReceivePartBytes, &[100, 1_000]),
    (Threshold::SnapshotEntries, &[4, 8]),
];

/// Picks the thresholds to lower. One plan in four keeps all production values, and the others lower about half of
/// them.
pub(crate) fn draw(scenario: &str, seed: u64) -> Thresholds {
    // Mix in the scenario's name: the tests run most scenarios with seed 0, and these should not all get the same
    // values.
    let stream = |purpose: &str| Stream::new(seed, &format!("{purpose} of {scenario}"));
    if stream("thresholds").chance(250) {
        return Thresholds::new();
    }
    let small = |(threshold, values): &(Threshold, &[usize])| {
        let mut random = stream(&format!("{threshold:?}"));
        let value = NonZeroUsize::new(*random.pick(values))?;
        random.chance(500).then_some((*threshold, value))
    };
    SMALL.iter().filter_map(small).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_threshold_is_small_in_some_plans_and_some_plans_have_the_real_ones() {
        let plans = Vec::from_iter((0..40).map(|seed| draw("ping", seed)));
        assert!(plans.iter().any(Thresholds::is_empty));
        for (threshold, _) in SMALL {
            assert!(plans.iter().any(|plan| plan.contains_key(threshold)), "{threshold:?}");
        }
    }
}
