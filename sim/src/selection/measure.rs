//! Executes the candidates for the tests' runs, and records the CPU time, coverage marks and planted bugs of each.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::ensure;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use super::{List, Reach, Run, SEEDS_FOR_A_MARK, Tier};
use crate::canaries::Hunt;
use crate::children::{ChildRun, child, child_of_plan, in_parallel};
use crate::files;
use crate::scenarios::{self, SUBJECTS, Scenario};

/// Each scenario is measured with at least 1/`LISTED_SHARE` of the number of seeds that [`SUBJECTS`] gives it.
const LISTED_SHARE: u64 = 16;
/// A scenario is measured with further seeds until its runs have taken this much CPU time, and one of them has
/// reached its coverage mark.
const SCENARIO_CPU_MS: u64 = 600;
/// Once a scenario has been measured with this many seeds, no more are added to use up [`SCENARIO_CPU_MS`] or to reach
/// its coverage mark.
const SEEDS_MAX: u64 = 16;

/// The cost and coverage of a run that is a candidate for the tests.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Measured {
    pub(super) run: Run,
    pub(super) cpu_ms: u64,
    /// The coverage marks that the run reaches, and the kinds of faults that have an effect in it.
    pub(super) marks: BTreeSet<String>,
    /// The planted bugs that the run is known to find.
    pub(super) finds: BTreeSet<String>,
}

impl Measured {
    fn new(run: Run, made: ChildRun, finds: BTreeSet<String>) -> anyhow::Result<Measured> {
        ensure!(made.passed, "{} {} fails without a planted bug: {}", made.scenario, made.seed, made.line);
        let faults = made.report.mattered.into_keys().map(|kind| format!("fault {kind}"));
        let marks = made.report.marks.into_keys().chain(faults).collect();
        // The kernel measures CPU time in ticks of 10 ms, so count at least one tick.
        Ok(Measured { run, cpu_ms: made.report.cpu_ms.max(10), marks, finds })
    }
}

/// Measures every checked-in plan, each scenario's first seeds, and the seeds at which `hunts` found their planted
/// bugs. `binary` is the simulator executable.
///
/// # Errors
/// Names the runs that fail, one for each scenario.
pub fn measure(binary: &Path, hunts: &[Hunt], jobs: usize) -> anyhow::Result<Vec<Measured>> {
    let scenarios = Vec::from_iter(SUBJECTS.iter().flat_map(|subject| subject.scenarios));
    let plans = files::kept_plans()?;
    let results = Mutex::new(Vec::new());
    in_parallel(jobs, scenarios.len() + plans.len(), &|index| {
        let result = match scenarios.get(index) {
            Some((scenario, listed)) => measure_scenario(binary, scenario, *listed, hunts),
            None => measure_plan(binary, &plans[index - scenarios.len()]).map(|plan| vec![plan]),
        };
        results.lock().push(result);
        true
    });
    let results = results.into_inner();
    let failures = Vec::from_iter(results.iter().filter_map(|result| Some(format!("{:#}", result.as_ref().err()?))));
    ensure!(failures.is_empty(), "{}", failures.join("\n"));
    let mut all = Vec::from_iter(results.into_iter().flatten().flatten());
    all.sort_by(|a, b| a.run.cmp(&b.run));
    Ok(all)
}

/// Measures the fixed seeds of `list` that `measured` lacks. Scenarios that no longer exist are skipped.
///
/// # Errors
/// If a run fails.
pub fn measure_fixed(binary: &Path, list: &List, measured: &mut Vec<Measured>) -> anyhow::Result<()> {
    for run in list.fixed().map(|entry| &entry.run) {
        let Run::Seed(scenario, seed) = run else { continue };
        if scenarios::find(scenario).is_some() && !measured.iter().any(|it| it.run == *run) {
            let made = child(binary, scenario, *seed, &BTreeSet::new());
            measured.push(Measured::new(run.clone(), made, BTreeSet::new())?);
        }
    }
    Ok(())
}

/// For each coverage mark that no measured run reaches, measures further seeds of the scenario that `reach` lists for
/// it.
///
/// # Errors
/// If a run fails.
pub fn measure_for_marks(binary: &Path, reach: &Reach, measured: &mut Vec<Measured>) -> anyhow::Result<()> {
    for mark in reach.required_marks(Tier::Long) {
        let Some(scenario) = reach.scenario(mark) else { continue };
        for seed in 0..SEEDS_FOR_A_MARK {
            let run = Run::Seed(scenario.to_owned(), seed);
            if !measured.iter().any(|it| it.marks.contains(mark) || it.run == run) {
                measured.push(Measured::new(run, child(binary, scenario, seed, &BTreeSet::new()), BTreeSet::new())?);
            }
        }
    }
    measured.sort_by(|a, b| a.run.cmp(&b.run));
    Ok(())
}

fn measure_scenario(binary: &Path, scenario: &Scenario, listed: u64, hunts: &[Hunt]) -> anyhow::Result<Vec<Measured>> {
    let hunts = Vec::from_iter(hunts.iter().filter(|hunt| hunt.found && hunt.scenario == scenario.name));
    let measure = |seed: u64| {
        let finds = hunts.iter().filter(|hunt| hunt.seeds - 1 == seed).map(|hunt| hunt.canary.clone());
        let made = child(binary, scenario.name, seed, &BTreeSet::new());
        Measured::new(Run::Seed(scenario.name.to_owned(), seed), made, finds.collect())
    };
    let is_enough = |runs: &[Measured]| {
        let cpu_ms: u64 = runs.iter().map(|run| run.cpu_ms).sum();
        let is_on_target = runs.iter().any(|run| run.marks.contains(scenario.mark));
        cpu_ms >= SCENARIO_CPU_MS && is_on_target
    };
    let mut runs = Vec::new();
    let mut next = 0;
    while next < listed / LISTED_SHARE || next < SEEDS_MAX && !is_enough(&runs) {
        runs.push(measure(next)?);
        next += 1;
    }
    for seed in BTreeSet::from_iter(hunts.iter().map(|hunt| hunt.seeds - 1)).range(next..) {
        runs.push(measure(*seed)?);
    }
    Ok(runs)
}

/// Measures a checked-in plan with its planted bugs disabled. The plan's own test verifies that it finds them.
fn measure_plan(binary: &Path, path: &Path) -> anyhow::Result<Measured> {
    let mut plan = files::read_plan(path)?;
    let finds = std::mem::take(&mut plan.canaries).iter().map(|canary| format!("{canary:?}")).collect();
    Measured::new(Run::Plan(files::plan_name(path)), child_of_plan(binary, &plan, None), finds)
}
