//! Makes the candidate runs, and records what each costs, reaches and finds.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use anyhow::ensure;
use serde::{Deserialize, Serialize};

use super::select::seeds_min;
use super::{Kills, Reach, Run, Tier, SEEDS_FOR_A_MARK};
use crate::canaries::Hunt;
use crate::files;
use crate::scenarios::{self, Scenario, SUBJECTS};
use crate::sweep::{child, child_of_plan, in_parallel, ChildRun};

/// A scenario gets at least one in so many of the seeds that its subject lists.
const LISTED_SHARE: u64 = 16;
/// It gets further seeds until its runs have taken this much CPU time and enough of them have reached its mark.
const SCENARIO_CPU_MS: u64 = 600;
/// But no further ones beyond this.
const SEEDS_MAX: u64 = 16;

/// A candidate run.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Measured {
    pub(super) run: Run,
    pub(super) cpu_ms: u64,
    /// The marks that it reaches, and the kinds of faults that have an effect in it.
    pub(super) marks: BTreeSet<String>,
    /// The planted bugs that it is known to find.
    pub(super) finds: BTreeSet<String>,
}

impl Measured {
    fn new(run: Run, made: ChildRun, finds: BTreeSet<String>) -> anyhow::Result<Measured> {
        ensure!(made.passed, "{} {} fails without a planted bug: {}", made.scenario, made.seed, made.line);
        let faults = made.report.mattered.into_keys().map(|kind| format!("fault {kind}"));
        let marks = made.report.marks.into_keys().chain(faults).collect();
        // The system counts in ticks of 10 ms.
        Ok(Measured { run, cpu_ms: made.report.cpu_ms.max(10), marks, finds })
    }
}

/// Runs every kept plan, each scenario's first seeds, and the seeds at which `hunts` found their bugs.
/// `binary` is the simulator.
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
        results.lock().unwrap_or_else(PoisonError::into_inner).push(result);
        true
    });
    let results = results.into_inner().unwrap_or_else(PoisonError::into_inner);
    let failures = Vec::from_iter(results.iter().filter_map(|result| Some(format!("{:#}", result.as_ref().err()?))));
    ensure!(failures.is_empty(), "{}", failures.join("\n"));
    let mut all = Vec::from_iter(results.into_iter().flatten().flatten());
    all.sort_by(|a, b| a.run.cmp(&b.run));
    Ok(all)
}

/// Adds the seeds of `kills` that `measured` lacks. A scenario that is gone is passed over.
///
/// # Errors
/// If a run fails.
pub fn measure_for_kills(binary: &Path, kills: &Kills, measured: &mut Vec<Measured>) -> anyhow::Result<()> {
    for run in kills.0.keys() {
        let Run::Seed(scenario, seed) = run else { continue };
        if scenarios::find(scenario).is_some() && !measured.iter().any(|it| it.run == *run) {
            let made = child(binary, scenario, *seed, &BTreeSet::new());
            measured.push(Measured::new(run.clone(), made, BTreeSet::new())?);
        }
    }
    Ok(())
}

/// For each mark that `measured` lacks, adds further seeds of the scenario that `reach` names.
///
/// # Errors
/// If a run fails.
pub fn measure_for_marks(binary: &Path, reach: &Reach, measured: &mut Vec<Measured>) -> anyhow::Result<()> {
    for mark in reach.owed(Tier::Long) {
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
        let on_target = runs.iter().filter(|run| run.marks.contains(scenario.mark)).count();
        cpu_ms >= SCENARIO_CPU_MS && on_target >= seeds_min(scenario.name).max(1)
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

/// The plan's own test shows that it finds the planted bugs that it names.
fn measure_plan(binary: &Path, path: &Path) -> anyhow::Result<Measured> {
    let mut plan = files::read_plan(path)?;
    let finds = std::mem::take(&mut plan.canaries).iter().map(|canary| format!("{canary:?}")).collect();
    Measured::new(Run::Plan(files::plan_name(path)), child_of_plan(binary, &plan, None), finds)
}
