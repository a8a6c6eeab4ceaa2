//! Picks the runs of the long test tier among the measured ones.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::list::{Entry, FIXED};
use super::{List, Measured, Run, Tier};
use crate::scenarios;

/// The CPU budget up to which further seeds are added, with all other runs. It is a multiple of the median cost of a
/// scenario's first seed, and so independent of the machine.
const BUDGET: u64 = 1_250;

/// Selects the tests' runs. The fixed runs of `former` keep their tiers. The long tier adds a run for each planted bug,
/// scenario and coverage mark, every checked-in plan, and further seeds of cheap scenarios.
pub fn select(measured: &[Measured], former: &List) -> List {
    let all = Vec::from_iter(measured);
    let mut selection = Selection::default();
    selection.keep_fixed(&all, former);
    selection.cover_planted_bugs(&all);
    selection.add_kept_plans(&all);
    selection.cover_scenarios(&all);
    selection.cover_marks(&all);
    selection.add_further_seeds(&all, BUDGET * unit_ms(measured.iter().map(|it| (&it.run, it.cpu_ms))));
    List(selection.entries.into_values().collect())
}

fn unit_ms<'a>(runs: impl Iterator<Item = (&'a Run, u64)>) -> u64 {
    let first_runs = runs.filter(|(run, _)| matches!(run, Run::Seed(_, 0)));
    let mut costs = Vec::from_iter(first_runs.map(|(_, cpu_ms)| cpu_ms));
    costs.sort_unstable();
    costs.get(costs.len() / 2).copied().unwrap_or(0)
}

impl Measured {
    /// The name of the run's scenario, if the run reaches the coverage mark that this scenario exists for.
    fn on_target(&self) -> Option<&str> {
        let Run::Seed(name, _) = &self.run else { return None };
        self.marks.contains(scenarios::find(name)?.mark).then_some(name)
    }
}

/// The runs selected so far, and the planted bugs and marks that they cover.
#[derive(Default)]
struct Selection<'a> {
    entries: BTreeMap<&'a Run, Entry>,
    cpu_ms: u64,
    found: BTreeSet<&'a String>,
    reached: BTreeSet<&'a String>,
    /// For each scenario, the CPU times of the selected runs that reach its coverage mark.
    costs: BTreeMap<&'a str, Vec<u64>>,
}

impl<'a> Selection<'a> {
    fn keep_fixed(&mut self, candidates: &[&'a Measured], former: &List) {
        for entry in former.fixed() {
            if let Some(measured) = candidates.iter().find(|it| it.run == entry.run) {
                self.add_to(entry.tier, measured, FIXED);
            }
        }
    }

    fn cover_planted_bugs(&mut self, candidates: &[&'a Measured]) {
        while let Some(best) = best(candidates, |it| missing(&it.finds, &self.found).count()) {
            let names = Vec::from_iter(best.finds.iter().map(String::as_str));
            self.add(best, &format!("finds {}", names.join(", ")));
        }
    }

    /// Adds a run for each scenario that has none. It takes the lowest seed, because the cheapest one would test the
    /// least.
    fn cover_scenarios(&mut self, candidates: &[&'a Measured]) {
        for candidate in candidates {
            if candidate.on_target().is_some_and(|name| self.costs_of(name).is_empty()) {
                self.add(candidate, "its scenario");
            }
        }
    }

    fn cover_marks(&mut self, candidates: &[&'a Measured]) {
        while let Some(best) = best(candidates, |it| missing(&it.marks, &self.reached).count()) {
            let marks = Vec::from_iter(missing(&best.marks, &self.reached));
            let reason = match marks.len() - 1 {
                0 => format!("reaches \"{}\"", marks[0]),
                more => format!("reaches \"{}\" and {more} more", marks[0]),
            };
            self.add(best, &reason);
        }
    }

    fn add_kept_plans(&mut self, candidates: &[&'a Measured]) {
        for plan in candidates.iter().filter(|it| matches!(it.run, Run::Plan(_))) {
            self.add(plan, "a kept plan");
        }
    }

    /// Adds seeds until the budget is spent. It evens out the scenarios' CPU times, so cheap scenarios get the most
    /// seeds.
    fn add_further_seeds(&mut self, candidates: &[&'a Measured], budget_ms: u64) {
        loop {
            let with_total =
                |it: &'a Measured| Some((self.costs_of(it.on_target()?).iter().sum::<u64>() + it.cpu_ms, it));
            let open = candidates.iter().copied().filter(|it| self.fits(it, budget_ms));
            let Some((_, next)) = open.filter_map(with_total).min_by_key(|(total, _)| *total) else { return };
            self.add(next, "a further seed");
        }
    }

    fn fits(&self, candidate: &Measured, budget_ms: u64) -> bool {
        !self.entries.contains_key(&candidate.run) && self.cpu_ms + candidate.cpu_ms <= budget_ms
    }

    fn costs_of(&self, scenario: &str) -> &[u64] {
        self.costs.get(scenario).map_or(&[], Vec::as_slice)
    }

    fn add(&mut self, measured: &'a Measured, reason: &str) {
        self.add_to(Tier::Long, measured, reason);
    }

    /// Adds a run. A run that is already selected keeps its tier and reason.
    fn add_to(&mut self, tier: Tier, measured: &'a Measured, reason: &str) {
        let Measured { run, cpu_ms, marks, finds } = measured;
        if self.entries.contains_key(run) {
            return;
        }
        self.entries.insert(run, Entry { run: run.clone(), tier, cpu_ms: *cpu_ms, reason: reason.to_owned() });
        self.cpu_ms += cpu_ms;
        self.found.extend(finds);
        self.reached.extend(marks);
        if let Some(scenario) = measured.on_target() {
            self.costs.entry(scenario).or_default().push(*cpu_ms);
        }
    }
}

/// The candidate with the greatest `gain` per CPU time, among those that have any gain.
fn best<'a>(candidates: &[&'a Measured], gain: impl Fn(&Measured) -> usize) -> Option<&'a Measured> {
    let gains = candidates.iter().map(|it| (gain(it) as u64, *it));
    let best = gains.filter(|(gain, _)| *gain > 0).min_by_key(|(gain, it)| (it.cpu_ms / gain, Reverse(*gain)));
    best.map(|(_, candidate)| candidate)
}

fn missing<'a>(names: &'a BTreeSet<String>, covered: &'a BTreeSet<&String>) -> impl Iterator<Item = &'a String> {
    names.iter().filter(|name| !covered.contains(name))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenarios::SUBJECTS;

    const UNIT: u64 = 100;
    const DEAR: u64 = UNIT * BUDGET;
    /// The time limit of a quick run, as a multiple of the median cost of a scenario's first seed. The machine that has
    /// written the list does not change it.
    const QUICK_UNITS_MAX: u64 = 7;

    fn seed(scenario: &str, seed: u64, cpu_ms: u64) -> Measured {
        let marks = [scenarios::find(scenario).unwrap().mark.to_owned()].into();
        Measured { run: Run::Seed(scenario.to_owned(), seed), cpu_ms, marks, finds: [].into() }
    }

    fn plan(name: &str) -> Measured {
        Measured { run: Run::Plan(name.to_owned()), ..seed("ping", 0, UNIT) }
    }

    fn finding(run: Measured) -> Measured {
        Measured { finds: ["Bug".to_owned()].into(), ..run }
    }

    fn reaching(mark: &str, mut run: Measured) -> Measured {
        run.marks.insert(mark.to_owned());
        run
    }

    fn fixed(measured: &Measured, tier: Tier) -> Entry {
        Entry { run: measured.run.clone(), tier, cpu_ms: 1, reason: FIXED.to_owned() }
    }

    #[test]
    fn the_long_tier_leaves_nothing_uncovered() {
        let measured = [
            seed("ping", 0, UNIT),
            reaching("rare", seed("ping", 1, DEAR)),
            seed("ping", 2, DEAR),
            finding(seed("ping", 999, DEAR)),
            seed("ping", 4, DEAR),
            seed("calm", 1, DEAR),
            plan("kept"),
        ];
        let list = select(&measured, &List(vec![fixed(&measured[0], Tier::Quick), fixed(&measured[4], Tier::Long)]));
        assert_eq!(list.seeds("ping", Tier::Quick), [0]);
        assert_eq!(list.seeds("ping", Tier::Long), [0, 1, 4, 999]);
        assert_eq!([Tier::Quick, Tier::Long].map(|tier| list.seeds("calm", tier)), [vec![], vec![1]]);
        assert_eq!([Tier::Quick, Tier::Long].map(|tier| list.has_plan("kept", tier)), [false, true]);
    }

    #[test]
    fn the_quick_tier_has_every_subject_and_several_seeds_of_the_main_scenarios() {
        let list = List::read().unwrap();
        let quick_seeds = |scenario: &str| list.seeds(scenario, Tier::Quick).len();
        for subject in SUBJECTS {
            assert!(subject.scenarios.iter().any(|(scenario, _)| quick_seeds(scenario.name) > 0), "{}", subject.name);
        }
        let first = SUBJECTS[0].scenarios.iter().map(|(scenario, _)| scenario.name);
        for scenario in first.chain(["accounting", "generated", "production"]) {
            assert!(quick_seeds(scenario) >= 3, "{scenario}");
        }
    }

    #[test]
    fn no_quick_run_exceeds_the_time_limit() {
        let entries = List::read().unwrap().0;
        let limit_ms = QUICK_UNITS_MAX * unit_ms(entries.iter().map(|it| (&it.run, it.cpu_ms)));
        for entry in entries {
            assert!(entry.tier == Tier::Long || entry.cpu_ms <= limit_ms, "{entry:?}");
        }
    }
}
