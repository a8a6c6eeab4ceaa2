//! Picks the runs of each test tier among the measured ones.
//!
//! Budgets of CPU time are multiples of a *unit*: the median cost of a scenario's first seed. This makes them
//! independent of the machine.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::list::Entry;
use super::{Kills, List, Measured, Run, Tier};
use crate::scenarios::{self, SUBJECTS};

/// The CPU budget up to which the quick tier adds runs that kill mutants, in multiples of a median run's cost.
const QUICK_BUDGET: u64 = 120;
/// The CPU budget up to which the long tier adds further seeds, in multiples of a median run's cost. It includes the
/// quick runs.
const LONG_BUDGET: u64 = 1_250;
/// How many runs the quick test tier gives each of the main scenarios, which are those that the README names.
const SEVERAL: usize = 3;

/// The minimum number of quick runs of a scenario, whatever they cost.
pub(super) fn seeds_min(scenario: &str) -> usize {
    let is_first = SUBJECTS[0].scenarios.iter().any(|(first, _)| first.name == scenario);
    match scenario {
        "accounting" | "generated" | "production" => SEVERAL,
        // Mutation testing does not change the CLI commands, which this scenario tests. So it kills no mutants, and
        // would never be selected otherwise.
        "interrupted" => 1,
        // Without this, the quick tier would have no run of the subject `swarm/`.
        "swizzle" => 1,
        _ if is_first => SEVERAL,
        _ => 0,
    }
}

/// Selects the tests' runs. The quick tier gets the README's scenarios, and the runs that kill the most mutants for
/// their cost. The long tier adds a run for each planted bug, scenario and coverage mark, every checked-in plan, every
/// run that kills a mutant, and further seeds of cheap scenarios.
pub fn select(measured: &[Measured], kills: &Kills) -> List {
    let unit_ms = unit_ms(measured);
    let all = Vec::from_iter(measured);

    let mut selection = Selection::new();
    selection.add_readme_scenarios(&all);
    selection.add_killers(&all, kills, QUICK_BUDGET * unit_ms);

    selection.tier = Tier::Long;
    selection.cover_planted_bugs(&all);
    selection.add_kept_plans(&all);
    selection.add_killers(&all, kills, u64::MAX);
    selection.cover_scenarios(&all);
    selection.cover_marks(&all);
    selection.add_further_seeds(&all, LONG_BUDGET * unit_ms);
    List(selection.entries.into_values().collect())
}

fn unit_ms(measured: &[Measured]) -> u64 {
    let first_runs = measured.iter().filter(|it| matches!(it.run, Run::Seed(_, 0)));
    let mut costs = Vec::from_iter(first_runs.map(|it| it.cpu_ms));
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
struct Selection<'a> {
    /// The tier to which further runs are added.
    tier: Tier,
    entries: BTreeMap<&'a Run, Entry>,
    cpu_ms: u64,
    found: BTreeSet<&'a String>,
    reached: BTreeSet<&'a String>,
    /// For each scenario, the CPU times of the selected runs that reach its coverage mark.
    costs: BTreeMap<&'a str, Vec<u64>>,
}

impl<'a> Selection<'a> {
    fn new() -> Selection<'a> {
        Selection {
            tier: Tier::Quick,
            entries: BTreeMap::new(),
            cpu_ms: 0,
            found: BTreeSet::new(),
            reached: BTreeSet::new(),
            costs: BTreeMap::new(),
        }
    }

    fn cover_planted_bugs(&mut self, candidates: &[&'a Measured]) {
        while let Some(best) = self.best(candidates, u64::MAX, |it| missing(&it.finds, &self.found).count()) {
            let names = Vec::from_iter(best.finds.iter().map(String::as_str));
            self.add(best, &format!("finds {}", names.join(", ")));
        }
    }

    fn add_readme_scenarios(&mut self, candidates: &[&'a Measured]) {
        let mut candidates = candidates.to_vec();
        candidates.sort_by_key(|it| it.cpu_ms);
        for candidate in candidates {
            if candidate.on_target().is_some_and(|name| self.costs_of(name).len() < seeds_min(name)) {
                self.add(candidate, "its scenario");
            }
        }
    }

    fn add_killers(&mut self, candidates: &[&'a Measured], kills: &Kills, budget_ms: u64) {
        while let Some(best) = self.best(candidates, budget_ms, |it| kills.of(&it.run)) {
            self.add(best, &format!("kills {}", kills.of(&best.run)));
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
        while let Some(best) = self.best(candidates, u64::MAX, |it| missing(&it.marks, &self.reached).count()) {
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

    /// The candidate with the greatest `gain` per CPU time, among those that fit the budget and have any gain.
    fn best(
        &self,
        candidates: &[&'a Measured],
        budget_ms: u64,
        gain: impl Fn(&Measured) -> usize,
    ) -> Option<&'a Measured> {
        let gains = candidates.iter().filter(|it| self.fits(it, budget_ms)).map(|it| (gain(it) as u64, *it));
        let best = gains.filter(|(gain, _)| *gain > 0).min_by_key(|(gain, it)| (it.cpu_ms / gain, Reverse(*gain)));
        best.map(|(_, candidate)| candidate)
    }

    fn fits(&self, candidate: &Measured, budget_ms: u64) -> bool {
        !self.entries.contains_key(&candidate.run) && self.cpu_ms + candidate.cpu_ms <= budget_ms
    }

    fn costs_of(&self, scenario: &str) -> &[u64] {
        self.costs.get(scenario).map_or(&[], Vec::as_slice)
    }

    /// Adds a run. A run that is already selected keeps its tier and reason.
    fn add(&mut self, measured: &'a Measured, reason: &str) {
        let Measured { run, cpu_ms, marks, finds } = measured;
        if self.entries.contains_key(run) {
            return;
        }
        self.entries
            .insert(run, Entry { run: run.clone(), tier: self.tier, cpu_ms: *cpu_ms, reason: reason.to_owned() });
        self.cpu_ms += cpu_ms;
        self.found.extend(finds);
        self.reached.extend(marks);
        if let Some(scenario) = measured.on_target() {
            self.costs.entry(scenario).or_default().push(*cpu_ms);
        }
    }
}

fn missing<'a>(names: &'a BTreeSet<String>, covered: &'a BTreeSet<&String>) -> impl Iterator<Item = &'a String> {
    names.iter().filter(|name| !covered.contains(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    const UNIT: u64 = 100;
    const DEAR: u64 = UNIT * LONG_BUDGET;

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

    fn kills(rows: &[(&Measured, usize)]) -> Kills {
        Kills(rows.iter().map(|(measured, kills)| (measured.run.clone(), *kills)).collect())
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
        let list = select(&measured, &kills(&[(&measured[0], 1), (&measured[4], 9)]));
        assert_eq!(list.seeds("ping", Tier::Quick), [0]);
        assert_eq!(list.seeds("ping", Tier::Long), [0, 1, 4, 999]);
        assert_eq!([Tier::Quick, Tier::Long].map(|tier| list.seeds("calm", tier)), [vec![], vec![1]]);
        assert_eq!([Tier::Quick, Tier::Long].map(|tier| list.has_plan("kept", tier)), [false, true]);
    }

    #[test]
    fn the_quick_budget_goes_to_the_most_kills_for_their_cost() {
        let half = UNIT * QUICK_BUDGET / 2;
        let measured =
            [seed("ping", 0, UNIT), seed("ping", 1, half), seed("ping", 2, half), seed("ping", 3, UNIT), plan("kept")];
        let list =
            select(&measured, &kills(&[(&measured[1], 5), (&measured[2], 6), (&measured[3], 1), (&measured[4], 1)]));
        assert_eq!(list.seeds("ping", Tier::Quick), [2, 3]);
        assert!(list.has_plan("kept", Tier::Quick));
    }

    #[test]
    fn the_kept_list_runs_every_subject_and_several_seeds_of_readmes_scenarios() {
        let list = List::read().unwrap();
        for subject in SUBJECTS {
            let mut runs = 0;
            for (scenario, _) in subject.scenarios {
                let seeds = list.seeds(scenario.name, Tier::Quick);
                assert!(seeds.len() >= seeds_min(scenario.name), "{}: {seeds:?}", scenario.name);
                runs += seeds.len();
            }
            assert!(runs > 0, "{}", subject.name);
        }
    }
}
