//! Decides which scenario runs next in a sweep (a batch of simulated runs) that has a time limit.
//!
//! Each scenario first gets one run. After that, half of the time is shared equally, so that a cheap scenario sees many
//! seeds. In the other half, each scenario's number of runs is in proportion to its weight. The halves alternate, so a
//! sweep that ends early has had both.

use std::time::Duration;

/// The real time that each scenario has used so far in a sweep, which is a batch of simulated runs.
pub(super) struct Shares {
    scenarios: Vec<Share>,
    /// The number of scenarios whose first run has begun.
    begun: usize,
    /// The order of the runs in the half of the time that is shared by the scenarios' weights, as indexes into
    /// `scenarios`. It repeats when its end is reached.
    round: Vec<usize>,
    /// The number of runs begun in the half of the time that is shared by the scenarios' weights.
    weighted_runs: usize,
    equal_time: Duration,
    weighted_time: Duration,
}

struct Share {
    name: &'static str,
    /// The real time that the scenario's runs took. Runs in the half of the time that is shared by weight do not count.
    used: Duration,
    /// The number of the scenario's runs in progress. Runs in the half of the time that is shared by weight do not
    /// count.
    running: usize,
}

/// The next run to execute. Pass it to [`Shares::charge`] when the run has ended.
#[derive(Clone, Copy)]
pub(super) struct Turn {
    pub scenario: &'static str,
    index: usize,
    reason: Reason,
}

#[derive(Clone, Copy, PartialEq)]
enum Reason {
    First,
    Equal,
    Weighted,
}

impl Shares {
    /// Takes at least one scenario, each with its weight.
    pub fn new(weights: &[(&'static str, u64)]) -> Shares {
        let scenarios = weights.iter().map(|(name, _)| Share { name, used: Duration::ZERO, running: 0 }).collect();
        Shares {
            scenarios,
            begun: 0,
            round: round(weights),
            weighted_runs: 0,
            equal_time: Duration::ZERO,
            weighted_time: Duration::ZERO,
        }
    }

    /// Picks the next run. If `has_time` is false, only a scenario's first run still begins.
    pub fn next(&mut self, has_time: bool) -> Option<Turn> {
        if self.begun < self.scenarios.len() {
            self.begun += 1;
            return Some(self.begin(self.begun - 1, Reason::First));
        }
        if !has_time {
            return None;
        }
        if self.weighted_time < self.equal_time {
            let index = self.round[self.weighted_runs % self.round.len()];
            self.weighted_runs += 1;
            return Some(self.begin(index, Reason::Weighted));
        }
        // Pick the scenario that has used the least time. One with a run in progress comes last, because that run's
        // time is not counted yet and may be long.
        let indexes = 0..self.scenarios.len();
        let least_used = indexes.min_by_key(|index| (self.scenarios[*index].running, self.scenarios[*index].used))?;
        Some(self.begin(least_used, Reason::Equal))
    }

    fn begin(&mut self, index: usize, reason: Reason) -> Turn {
        let share = &mut self.scenarios[index];
        if reason != Reason::Weighted {
            share.running += 1;
        }
        Turn { scenario: share.name, index, reason }
    }

    /// Adds the duration of a finished run to the time used.
    pub fn charge(&mut self, turn: Turn, took: Duration) {
        if turn.reason == Reason::Weighted {
            self.weighted_time += took;
            return;
        }
        let share = &mut self.scenarios[turn.index];
        share.running -= 1;
        share.used += took;
        if turn.reason == Reason::Equal {
            self.equal_time += took;
        }
    }
}

/// Lists each scenario's index as many times as its weight, spread evenly over the list.
fn round(weights: &[(&'static str, u64)]) -> Vec<usize> {
    let mut turns = Vec::new();
    for (index, (_, weight)) in weights.iter().enumerate() {
        // Each scenario gets a different phase between 0 and 1, so that a sweep that uses only the beginning of the
        // list still runs a mix of scenarios.
        let phase = (index as f64 * 0.618).fract();
        turns.extend((0..*weight).map(|turn| ((turn as f64 + phase) / *weight as f64, index)));
    }
    turns.sort_by(|a, b| a.0.total_cmp(&b.0));
    turns.into_iter().map(|(_, index)| index).collect()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    /// The runs that each scenario gets in a sweep with one job. A scenario has a name, a weight, and the seconds of a run.
    fn runs_within(seconds: u64, scenarios: &[(&'static str, u64, u64)]) -> BTreeMap<&'static str, u64> {
        let mut shares = Shares::new(&Vec::from_iter(scenarios.iter().map(|(name, weight, _)| (*name, *weight))));
        let mut runs = BTreeMap::new();
        let mut now = 0;
        while let Some(turn) = shares.next(now < seconds) {
            let (_, _, cost) = scenarios[turn.index];
            now += cost;
            shares.charge(turn, Duration::from_secs(cost));
            *runs.entry(turn.scenario).or_default() += 1;
        }
        runs
    }

    #[test]
    fn each_scenario_gets_one_run_even_after_the_time_is_up() {
        let runs = runs_within(1, &[("heavy", 100, 5), ("light", 1, 1), ("last", 1, 1)]);
        assert_eq!(runs, [("heavy", 1), ("light", 1), ("last", 1)].into());
    }

    #[test]
    fn half_of_the_time_is_shared_equally_and_half_by_weight() {
        let runs = runs_within(6_000, &[("heavy", 1_000, 10), ("cheap", 1, 1), ("dear", 1, 20)]);
        // Each scenario gets 1,000 s of the equally shared time, and `heavy` gets nearly all of the time that goes by
        // weight.
        for (name, expected) in [("heavy", 400), ("cheap", 1_000), ("dear", 50)] {
            assert!(runs[name].abs_diff(expected) <= expected / 20, "{runs:?}");
        }
    }

    #[test]
    fn a_second_job_does_not_take_a_scenario_whose_cost_is_still_unknown() {
        let mut shares = Shares::new(&[("slow", 1), ("quick", 1)]);
        shares.next(true).unwrap();
        let quick = shares.next(true).unwrap();
        shares.charge(quick, Duration::from_secs(1));
        assert_eq!(shares.next(true).unwrap().scenario, "quick");
    }
}
