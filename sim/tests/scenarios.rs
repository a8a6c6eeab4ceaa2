//! Each scenario, and each plan that is kept in `plans/`, as a test of its own name.
//!
//! `runs.txt` lists the seeds and plans. Those of its long tier show as ignored. `--include-ignored`
//! runs them, and so does a filter that is a test's whole name, if the quick tier lacks that test.
//!
//! `METAQ_SIM_SEED=7` or `METAQ_SIM_SEED=0..500` chooses the seeds. `METAQ_SIM_CANARY=NoDirectorySync` switches a
//! planted bug on, to see what a failure looks like.
//!
//! After all of them, `every_mark_is_reached` judges what they have reached together. So it does not run with a filter.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, ensure};
use libtest_mimic::{Arguments, Failed, Trial};
use metaq::env::Canary;
use parking_lot::Mutex;
use sim::children::{ChildRun, child, child_of_plan};
use sim::files;
use sim::report::failure;
use sim::scenarios::{self, Scenario};
use sim::selection::{List, Reach, SEEDS_FOR_A_MARK, Tier};

/// While fewer than half of a scenario's runs have reached its mark, it gets more seeds, up to this many.
const SEEDS_FOR_THE_MARK: usize = 40;

/// The marks that the runs without a planted bug have reached so far.
static REACHED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

fn main() -> ExitCode {
    let mut arguments = Arguments::from_args();
    // A former name selects its scenario too.
    if let Some(scenario) = arguments.filter.as_deref().and_then(scenarios::find) {
        arguments.filter = Some(scenario.name.to_owned());
    }
    run_tests(&arguments).unwrap_or_else(|error| {
        eprintln!("error: {error:#}");
        ExitCode::from(2)
    })
}

fn run_tests(arguments: &Arguments) -> anyhow::Result<ExitCode> {
    let reach = Reach::read()?;
    let (trials, whole_tier) = trials(arguments)?;
    let count = trials.iter().filter(|trial| !trial.has_ignored_flag()).count() as u64;
    let mut conclusion = libtest_mimic::run(arguments, trials);
    if let Some(tier) = whole_tier.filter(|_| conclusion.num_passed == count && !arguments.ignored) {
        let last = Trial::test("every_mark_is_reached", move || every_mark_is_reached(&reach, tier));
        conclusion = libtest_mimic::run(arguments, vec![last]);
    }
    Ok(conclusion.exit_code())
}

/// The tests, and their tier unless a variable has changed its runs.
fn trials(arguments: &Arguments) -> anyhow::Result<(Vec<Trial>, Option<Tier>)> {
    let filter = arguments.filter.as_deref();
    let chosen = variable("METAQ_SIM_SEED", seeds)?;
    let canary = variable("METAQ_SIM_CANARY", |name| {
        serde_json::from_value::<Canary>(name.into()).ok().context("no planted bug has this name; see sim/canaries.txt")
    })?;
    let tier = if arguments.include_ignored { Tier::Long } else { Tier::Quick };
    let list = List::read()?;

    let mut trials = Vec::new();
    for scenario in scenarios::ALL {
        let listed = list.seeds(scenario.name, tier);
        let mut left_out = list.seeds(scenario.name, Tier::Long);
        let seeds = match chosen.clone() {
            Some(chosen) => chosen.collect(),
            None if listed.is_empty() && filter == Some(scenario.name) => left_out.clone(),
            None => listed,
        };
        left_out.retain(|seed| chosen.is_none() && !seeds.contains(seed));
        let canaries = BTreeSet::from_iter(canary);
        let mut name = scenario.name.to_owned();
        if !seeds.is_empty() {
            trials.push(scenario_trial(&name, scenario, seeds, chosen.is_some(), canaries.clone()));
            name += "::further_seeds";
        }
        if !left_out.is_empty() {
            trials.push(scenario_trial(&name, scenario, left_out, false, canaries).with_ignored_flag(true));
        }
    }
    // A plan has its own seed and planted bugs.
    let is_as_listed = chosen.is_none() && canary.is_none();
    if is_as_listed {
        let plans = files::kept_plans()?;
        ensure!(!plans.is_empty(), "there are no plans in {}", files::plans().display());
        for path in plans {
            let name = files::plan_name(&path);
            let is_run = list.has_plan(&name, tier) || filter == Some(&name);
            trials.push(kept_plan(path).with_ignored_flag(!is_run));
        }
    }
    Ok((trials, is_as_listed.then_some(tier)))
}

fn scenario_trial(
    name: &str,
    scenario: &'static Scenario,
    seeds: Vec<u64>,
    is_chosen: bool,
    canaries: BTreeSet<Canary>,
) -> Trial {
    let label = match seeds[..] {
        [seed] => format!("seed {seed}"),
        _ => format!("{} seeds", seeds.len()),
    };
    let test = move || {
        let reached = run(scenario, &seeds, &canaries)?;
        // Seeds that somebody chose say nothing about the scenario's aim.
        if is_chosen {
            return Ok(());
        }
        reach_the_mark(scenario, reached, seeds, &canaries)
    };
    Trial::test(name, test).with_kind(label)
}

/// A plan that once failed must pass. If it names a planted bug, it must also go on failing with that bug, by its checker.
fn kept_plan(path: PathBuf) -> Trial {
    let name = files::plan_name(&path);
    let which = format!("sim/plans/{name}.json");
    let test = move || {
        let mut plan = files::read_plan(&path).map_err(|error| format!("{error:#}"))?;
        if let Some(expected) = plan.violates.take() {
            let run = child_of_plan(binary(), &plan, None);
            match run.checker() {
                Some(found) if found == expected => plan.canaries.clear(),
                Some(_) => return Err(failure(&plan, &run.report, &which).into()),
                None => return Err(format!("{which} passes, but must fail by \"{expected}\"").into()),
            }
        }
        let run = child_of_plan(binary(), &plan, None);
        note_marks(&run);
        match run.passed {
            true => Ok(()),
            false => Err(failure(&plan, &run.report, &which).into()),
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
fn run(scenario: &Scenario, seeds: &[u64], canaries: &BTreeSet<Canary>) -> Result<usize, Failed> {
    let mut reached = 0;
    for &seed in seeds {
        let run = child(binary(), scenario.name, seed, canaries);
        if !run.passed {
            let mut plan = scenario.plan(seed);
            plan.canaries.clone_from(canaries);
            return Err(failure(&plan, &run.report, &format!("{} {seed}", scenario.name)).into());
        }
        note_marks(&run);
        reached += usize::from(run.report.marks.contains_key(scenario.mark));
    }
    Ok(reached)
}

fn reach_the_mark(
    scenario: &Scenario,
    mut reached: usize,
    mut seeds: Vec<u64>,
    canaries: &BTreeSet<Canary>,
) -> Result<(), Failed> {
    while reached * 2 < seeds.len() {
        let runs = seeds.len();
        if runs >= SEEDS_FOR_THE_MARK {
            let name = scenario.name;
            let mark = scenario.mark;
            let finding = format!("only {reached} of {runs} runs reached the mark \"{mark}\"");
            return Err(format!("{finding}\n  cargo run -p sim -- sweep {name} --seeds 0..{runs}").into());
        }
        let next = (0..u64::MAX).find(|seed| !seeds.contains(seed)).expect("a seed is left");
        reached += run(scenario, &[next], canaries)?;
        seeds.push(next);
    }
    Ok(())
}

fn note_marks(run: &ChildRun) {
    REACHED.lock().extend(run.report.marks.keys().cloned());
}

fn every_mark_is_reached(reach: &Reach, tier: Tier) -> Result<(), Failed> {
    let is_missed = |mark: &&str| !REACHED.lock().contains(*mark);
    let mut tried = BTreeSet::new();
    for mark in reach.required_marks(tier) {
        let Some(scenario) = reach.scenario(mark).and_then(scenarios::find) else { continue };
        for seed in 0..SEEDS_FOR_A_MARK {
            if is_missed(&mark) && tried.insert((scenario.name, seed)) {
                run(scenario, &[seed], &BTreeSet::new())?;
            }
        }
    }
    let missed = Vec::from_iter(reach.required_marks(tier).filter(is_missed));
    if missed.is_empty() {
        return Ok(());
    }
    let remedy =
        "Give each a line in sim/marks.txt with the scenario or the test that reaches it (sim/README.md, Marks).";
    Err(format!("no run reached these marks:\n  {}\n{remedy}", missed.join("\n  ")).into())
}
