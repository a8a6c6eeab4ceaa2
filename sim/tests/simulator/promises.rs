//! What the simulator itself promises, each run in a process of its own.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;
use std::sync::Mutex;

use metaq::env::Canary;
use sim::canaries;
use sim::children::{ChildRun, child, child_of_plan, in_parallel};
use sim::files;
use sim::plan::Plan;
use sim::scenarios;
use sim::shrink::{Effort, shrink};
use sim::workload::generated::{UNDRAWN, served};

use crate::forms::short_or_long;

const JOBS: usize = 2;

fn binary() -> &'static Path {
    Path::new(env!("CARGO_BIN_EXE_sim"))
}

/// Runs a scenario with the seeds `0..count`; the runs in order of their seeds.
fn runs(scenario: &str, count: u64) -> Vec<ChildRun> {
    let runs = Mutex::new(Vec::new());
    in_parallel(JOBS, count as usize, &|seed| {
        let run = child(binary(), scenario, seed as u64, &BTreeSet::new());
        runs.lock().expect("no report panics").push(run);
        true
    });
    let mut runs = runs.into_inner().expect("no report panics");
    runs.sort_by_key(|run| run.seed);
    runs
}

fn assert_passed(runs: &[ChildRun]) {
    let failed: Vec<_> = runs.iter().filter(|run| !run.passed).collect();
    assert!(failed.is_empty(), "cargo run -p sim -- replay <scenario> <seed>: {failed:#?}");
}

#[test]
fn every_seed_replays() {
    let counts = short_or_long([3, 3, 1, 1], [10, 10, 3, 1]);
    for (scenario, seeds) in ["ping", "store_power_cut", "broker_power_cut", "failover_leader"].into_iter().zip(counts)
    {
        let first = runs(scenario, seeds);
        let second = runs(scenario, seeds);
        assert_passed(&first);
        for (a, b) in first.iter().zip(&second) {
            assert_eq!(a.line, b.line, "seed {} of {scenario} ran differently in two processes", a.seed);
        }
        let different: BTreeSet<_> = first.iter().map(|run| &run.line).collect();
        assert_eq!(different.len(), first.len(), "every seed of {scenario} is a run of its own");
    }
}

/// One run cannot have what all rows need, so the short form asks only for half of them.
#[test]
fn every_request_and_command_is_drawn_or_listed_with_a_reason() {
    const SEEDS_MAX: u64 = 24;
    let listed = Vec::from_iter(UNDRAWN.iter().flat_map(|(_, names)| names.split(", ")));
    let fits = |entry: &str, name: &str| entry.strip_suffix('*').map_or(entry == name, |start| name.starts_with(start));
    let mut open = served();
    let outdated = Vec::from_iter(listed.iter().filter(|entry| !open.iter().any(|name| fits(entry, name))));
    assert!(outdated.is_empty(), "UNDRAWN lists what is not served: {outdated:?}");

    open.retain(|name| !listed.iter().any(|entry| fits(entry, name)));
    let open_max = short_or_long(open.len() / 2, 0);
    for seed in 0..SEEDS_MAX {
        let run = child(binary(), "every_row", seed, &BTreeSet::new());
        assert!(run.passed, "{run:?}");
        open.retain(|name| !run.report.marks.contains_key(name));
        if open.len() <= open_max {
            return;
        }
    }
    panic!("these never succeeded; give each a row in sim/src/workload/generated/table.rs, or a reason: {open:?}");
}

#[test]
fn an_unknown_scenario_is_refused() {
    let run = child(binary(), "no such story", 1, &BTreeSet::new());
    assert!(!run.passed, "{run:?}");
    assert!(scenarios::find("no such story").is_none());
}

/// The store's three gravest and those that prove the simulator itself. `.ci/full` hunts all: `cargo run -p sim -- canaries --quick`.
#[test]
fn planted_bugs_are_found() {
    for name in ["AcknowledgeBeforeSync", "NoDirectorySync", "TrustFileLength", "FailOnPurpose", "RealEntropy"]
        .into_iter()
        .skip(short_or_long(2, 0))
    {
        let hunts = canaries::hunt_all(binary(), name, canaries::KEPT_TABLE, JOBS, &|_| {});
        assert!(!hunts.is_empty() && hunts.iter().all(|hunt| hunt.found), "{name}\n{}", canaries::table(&hunts));
    }
}

#[test]
fn a_plan_and_its_seed_are_the_same_run() {
    let seed = 3;
    // That each scenario's plans survive their text form is a test of `plan`.
    for name in ["ping", "store_power_cut", "swarm", "replication"].into_iter().take(short_or_long(3, 4)) {
        let scenario = scenarios::find(name).expect("a scenario");
        let run = child(binary(), scenario.name, seed, &BTreeSet::new());
        let replayed = child_of_plan(binary(), &scenario.plan(seed), None);
        assert_eq!(run.line, replayed.line, "{}", scenario.name);
    }
}

#[test]
fn a_plan_without_its_faults_misses_their_marks() {
    const OF_FAILOVER: [&str; 3] =
        ["another master was elected", "a doubted member was elected", "the in-sync set shrank"];
    for name in ["failover_kill", "replication_all_cut", "half_open"] {
        let scenario = scenarios::find(name).expect("a scenario");
        let mut plan = scenario.plan(0);
        plan.faults.clear();
        let run = child_of_plan(binary(), &plan, None);
        assert!(run.passed, "{run:?}");
        for mark in OF_FAILOVER.into_iter().chain([scenario.mark]) {
            assert!(!run.report.marks.contains_key(mark), "{name} reaches `{mark}` without a fault");
        }
    }
}

#[test]
fn sends_go_on_at_the_successor_of_a_stuck_master() {
    let scenario = scenarios::find("failover_stuck").expect("a scenario");
    let run = child(binary(), scenario.name, 0, &BTreeSet::new());
    assert!(run.passed && run.report.marks.contains_key(scenario.mark), "{run:?}");
}

/// The events of a replay.
fn events(plan: &Plan) -> Vec<String> {
    let file = std::env::temp_dir().join(format!("sim-test-{}-{}.json", plan.scenario, std::process::id()));
    files::write(&file, &plan.text()).expect("a temporary file");
    let output = Command::new(binary()).arg("replay").arg(&file).output().expect("the simulator starts");
    String::from_utf8_lossy(&output.stdout).lines().map(str::to_owned).collect()
}

#[test]
fn without_its_last_fault_a_run_is_the_same_up_to_it() {
    let plan = scenarios::find("swizzle").expect("a scenario").plan(5);
    let mut shorter = plan.clone();
    let last = shorter.faults.pop().expect("a fault");
    let with = events(&plan);
    let without = events(&shorter);
    let differs = with.iter().zip(&without).position(|(a, b)| a != b).expect("the fault is missing");
    let text = format!("fault {}:", last.fault.kind().name);
    assert!(with[differs].contains(&text), "the first difference is {} against {}", with[differs], without[differs]);
    assert!(differs > 100, "the runs have a long beginning in common: {differs}");
}

/// A name that was not synced is lost in the power cut: until then the run can end well, afterwards it cannot.
#[test]
fn a_failure_is_traced_to_the_moment_that_decided_it() {
    let plan = files::plans().join("broker_power_cut-2.json");
    let output = Command::new(binary())
        .arg("why")
        .arg(plan)
        .args(["--branches", short_or_long("1", "3")])
        .output()
        .expect("it starts");
    let text = String::from_utf8_lossy(&output.stdout);
    let (_, decided) = text.split_once("it could not:").unwrap_or_else(|| panic!("{text}"));
    assert!(decided.lines().any(|line| line.contains("broker-0") && line.contains("power cut")), "{text}");
}

/// The short form ends after the first cuts.
fn shrinking_effort() -> Effort {
    let (jobs, runs_max, schedules) = short_or_long((1, 9, 1), (JOBS, 300, 2));
    Effort { binary: binary().to_owned(), jobs, runs_max, cpu_ms_max: 120_000, schedules }
}

#[test]
fn a_failure_becomes_a_small_plan() {
    let canaries = BTreeSet::from([Canary::NoDirectorySync]);
    let fails = |seed: &u64| !child(binary(), "broker_death", *seed, &canaries).passed;
    let seed = (0..50).find(fails).expect("a planted bug is found");
    let mut plan = scenarios::find("broker_death").expect("a scenario").plan(seed);
    plan.canaries = canaries;
    let effort = shrinking_effort();
    let small = shrink(&plan, &effort, &|_, _| {}).expect("this plan fails");
    let (faults_max, operations_max) = short_or_long((plan.faults.len() - 1, plan.operations()), (5, 20));
    assert!(
        small.plan.faults.len() <= faults_max && small.plan.operations() <= operations_max,
        "{}",
        small.plan.text()
    );
    assert_eq!(small.run.checker(), Some("acknowledged messages are kept"));
    let good = scenarios::find("calm").expect("a scenario").plan(2);
    assert!(shrink(&good, &effort, &|_, _| {}).is_none(), "a plan that passes cannot be shrunk");
}

#[test]
fn a_failure_of_the_generated_workload_becomes_two_steps() {
    let mut plan = scenarios::find("deleted_topic").expect("a scenario").plan(1);
    plan.canaries.insert(Canary::DueIntoDeletedTopic);
    let effort = shrinking_effort();
    let small = shrink(&plan, &effort, &|_, _| {}).expect("this plan fails");
    let steps = 2..=short_or_long(plan.operations() - 1, 2);
    assert!(small.plan.faults.is_empty() && steps.contains(&small.plan.operations()), "{}", small.plan.text());
    assert!(small.plan.text().contains("delete_topic"), "{}", small.plan.text());
}
