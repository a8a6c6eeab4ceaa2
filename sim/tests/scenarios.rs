//! Each scenario, and each plan that is kept in `plans/`, as a test of its own name.
//!
//! `METAQ_SIM_SEED=7` or `METAQ_SIM_SEED=0..500` chooses the seeds. `METAQ_SIM_CANARY=NoDirectorySync` switches a
//! planted bug on, to see what a failure looks like. With `METAQ_SIM_FULL=1`, each scenario runs all seeds that its subject lists.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{ensure, Context};
use libtest_mimic::{Arguments, Failed, Trial};
use metaq::env::Canary;
use sim::files;
use sim::report::failure;
use sim::scenarios::{self, Scenario, SUBJECTS};
use sim::sweep::{child, child_of_plan};

/// While fewer than half of a scenario's runs have reached its mark, it gets more seeds, up to this many.
const SEEDS_FOR_THE_MARK: u64 = 40;

/// Without `METAQ_SIM_FULL`, a scenario begins with one in so many of its listed seeds, and one at least.
const QUICK_SHARE: u64 = 16;

fn main() -> ExitCode {
    let mut arguments = Arguments::from_args();
    // A former name selects its scenario too.
    if let Some(scenario) = arguments.filter.as_deref().and_then(scenarios::find) {
        arguments.filter = Some(scenario.name.to_owned());
    }
    match trials() {
        Ok(trials) => libtest_mimic::run(&arguments, trials).exit_code(),
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::from(2)
        }
    }
}

fn trials() -> anyhow::Result<Vec<Trial>> {
    let chosen = variable("METAQ_SIM_SEED", seeds)?;
    let canary = variable("METAQ_SIM_CANARY", |name| {
        serde_json::from_value::<Canary>(name.into()).ok().context("no planted bug has this name; see sim/canaries.txt")
    })?;
    let share = variable("METAQ_SIM_FULL", |_| Ok(1))?.unwrap_or(QUICK_SHARE);
    let trial = |(scenario, count): &'static (Scenario, u64)| {
        let seeds = chosen.clone().unwrap_or(0..(count / share).max(1));
        let is_chosen = chosen.is_some();
        let label = match seeds.end - seeds.start {
            1 => format!("seed {}", seeds.start),
            _ => format!("seeds {seeds:?}"),
        };
        let canaries = BTreeSet::from_iter(canary);
        let test = move || {
            let reached = run(scenario, seeds.clone(), &canaries)?;
            // Seeds that somebody chose say nothing about the scenario's aim.
            if is_chosen {
                return Ok(());
            }
            reach_the_mark(scenario, reached, seeds.end, &canaries)
        };
        Trial::test(scenario.name, test).with_kind(label)
    };
    let mut trials: Vec<Trial> = SUBJECTS.iter().flat_map(|subject| subject.scenarios).map(trial).collect();
    // A plan has its own seed and planted bugs.
    if chosen.is_none() && canary.is_none() {
        let plans = files::kept_plans()?;
        ensure!(!plans.is_empty(), "there are no plans in {}", files::plans().display());
        trials.extend(plans.into_iter().map(kept_plan));
    }
    Ok(trials)
}

/// A plan that once failed. With a planted bug it must go on failing by the checker that it names; otherwise it must pass.
fn kept_plan(path: PathBuf) -> Trial {
    let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
    let which = format!("sim/plans/{name}.json");
    let test = move || {
        let plan = files::read_plan(&path).map_err(|error| format!("{error:#}"))?;
        let run = child_of_plan(binary(), &plan, None);
        match (run.checker(), plan.violates.as_deref()) {
            (found, expected) if found == expected => Ok(()),
            (None, Some(expected)) => Err(format!("{which} passes, but must fail by \"{expected}\"").into()),
            _ => Err(failure(&plan, &run.report, &which).into()),
        }
    };
    Trial::test(name, test).with_kind("kept plan")
}

fn binary() -> &'static Path {
    Path::new(env!("CARGO_BIN_EXE_sim"))
}

fn variable<T>(name: &str, parse: impl Fn(&str) -> anyhow::Result<T>) -> anyhow::Result<Option<T>> {
    let value = std::env::var_os(name).filter(|value| !value.is_empty());
    value.map(|value| parse(&value.to_string_lossy()).with_context(|| format!("{name}={value:?}"))).transpose()
}

fn seeds(text: &str) -> anyhow::Result<Range<u64>> {
    let number = |text: &str| text.trim().parse::<u64>().context("write one seed (7) or a range (0..500)");
    let seeds = match text.split_once("..") {
        Some((from, to)) => number(from)?..number(to)?,
        None => number(text)?..number(text)?.saturating_add(1),
    };
    ensure!(!seeds.is_empty(), "this range holds no seed: its end is not included");
    Ok(seeds)
}

/// Runs the seeds until one fails, and counts those that reach the scenario's mark.
fn run(scenario: &Scenario, seeds: Range<u64>, canaries: &BTreeSet<Canary>) -> Result<u64, Failed> {
    let mut reached = 0;
    for seed in seeds {
        let run = child(binary(), scenario.name, seed, canaries);
        if !run.passed {
            let mut plan = scenario.plan(seed);
            plan.canaries.clone_from(canaries);
            return Err(failure(&plan, &run.report, &format!("{} {seed}", scenario.name)).into());
        }
        reached += u64::from(run.report.marks.contains_key(scenario.mark));
    }
    Ok(reached)
}

fn reach_the_mark(
    scenario: &Scenario,
    mut reached: u64,
    mut runs: u64,
    canaries: &BTreeSet<Canary>,
) -> Result<(), Failed> {
    while reached * 2 < runs {
        if runs >= SEEDS_FOR_THE_MARK {
            let name = scenario.name;
            let mark = scenario.mark;
            let finding = format!("only {reached} of {runs} runs reached the mark \"{mark}\"");
            return Err(format!("{finding}\n  cargo run -p sim -- sweep {name} --seeds 0..{runs}").into());
        }
        reached += run(scenario, runs..runs + 1, canaries)?;
        runs += 1;
    }
    Ok(())
}
