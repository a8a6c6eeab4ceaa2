//! What the simulator itself promises, each run in a process of its own.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;
use std::process::Command;

use metaq::env::Canary;
use parking_lot::Mutex;
use sim::canaries;
use sim::children::{ChildRun, child, child_of_plan, in_parallel};
use sim::files;
use sim::plan::Plan;
use sim::scenarios;
use sim::shrink::{Effort, shrink};
use sim::workload::generated::{UNDRAWN, served};

const JOBS: usize = 2;

fn binary() -> &'static Path {
    Path::new(env!("CARGO_BIN_EXE_sim"))
}

/// Runs a scenario with these seeds; the runs in order of their seeds.
fn runs(scenario: &str, seeds: &Range<u64>) -> Vec<ChildRun> {
    let runs = Mutex::new(Vec::new());
    in_parallel(JOBS, (seeds.end - seeds.start) as usize, &|index| {
        let run = child(binary(), scenario, seeds.start + index as u64, &BTreeSet::new());
        runs.lock().push(run);
        true
    });
    let mut runs = runs.into_inner();
    runs.sort_by_key(|run| run.seed);
    runs
}

fn assert_passed(runs: &[ChildRun]) {
    let failed: Vec<_> = runs.iter().filter(|run| !run.passed).collect();
    assert!(failed.is_empty(), "cargo run -p sim -- replay <scenario> <seed>: {failed:#?}");
}

#[test]
fn every_seed_replays() {
    replay(&[("ping", 0..3), ("store_power_cut", 0..3), ("broker_power_cut", 0..1), ("failover_leader", 0..1)]);
}

#[test]
#[ignore = "long tier"]
fn further_seeds_replay() {
    replay(&[("ping", 3..10), ("store_power_cut", 3..10), ("broker_power_cut", 1..3)]);
}

fn replay(scenarios: &[(&str, Range<u64>)]) {
    for (scenario, seeds) in scenarios {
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

#[test]
#[ignore = "long tier"]
fn every_request_and_command_is_drawn_or_listed_with_a_reason() {
    const SEEDS_MAX: u64 = 24;
    let listed = Vec::from_iter(UNDRAWN.iter().flat_map(|(_, names)| names.split(", ")));
    let fits = |entry: &str, name: &str| entry.strip_suffix('*').map_or(entry == name, |start| name.starts_with(start));
    let mut open = served();
    let outdated = Vec::from_iter(listed.iter().filter(|entry| !open.iter().any(|name| fits(entry, name))));
    assert!(outdated.is_empty(), "UNDRAWN lists what is not served: {outdated:?}");

    open.retain(|name| !listed.iter().any(|entry| fits(entry, name)));
    for seed in 0..SEEDS_MAX {
        let run = child(binary(), "every_row", seed, &BTreeSet::new());
        assert!(run.passed, "{run:?}");
        open.retain(|name| !run.report.marks.contains_key(name));
        if open.is_empty() {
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

/// One of the store's gravest, and those that prove the simulator itself. `.ci/full` hunts all: `cargo run -p sim -- canaries --quick`.
#[test]
fn planted_bugs_are_found() {
    hunt(&["TrustFileLength", "FailOnPurpose", "RealEntropy"]);
}

#[test]
#[ignore = "long tier"]
fn planted_bugs_of_fsyncs_are_found() {
    hunt(&["AcknowledgeBeforeSync", "NoDirectorySync"]);
}

fn hunt(names: &[&str]) {
    for name in names {
        let hunts = canaries::hunt_all(binary(), name, canaries::KEPT_TABLE, JOBS, &|_| {});
        assert!(!hunts.is_empty() && hunts.iter().all(|hunt| hunt.found), "{name}\n{}", canaries::table(&hunts));
    }
}

#[test]
fn a_plan_and_its_seed_are_the_same_run() {
    let seed = 3;
    // That each scenario's plans survive their text form is a test of `plan`.
    for name in ["ping", "store_power_cut", "swarm", "replication"] {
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
#[ignore = "long tier"]
fn a_failure_is_traced_to_the_moment_that_decided_it() {
    let plan = files::plans().join("broker_power_cut-2.json");
    let output = Command::new(binary()).arg("why").arg(plan).args(["--branches", "3"]).output().expect("it starts");
    let text = String::from_utf8_lossy(&output.stdout);
    let (_, decided) = text.split_once("it could not:").unwrap_or_else(|| panic!("{text}"));
    assert!(decided.lines().any(|line| line.contains("broker-0") && line.contains("power cut")), "{text}");
}

fn shrinking_effort() -> Effort {
    Effort { binary: binary().to_owned(), jobs: JOBS, runs_max: 300, cpu_ms_max: 120_000, schedules: 2 }
}

#[test]
#[ignore = "long tier"]
fn a_failure_becomes_a_small_plan() {
    let canaries = BTreeSet::from([Canary::NoDirectorySync]);
    let fails = |seed: &u64| !child(binary(), "broker_death", *seed, &canaries).passed;
    let seed = (0..50).find(fails).expect("a planted bug is found");
    let mut plan = scenarios::find("broker_death").expect("a scenario").plan(seed);
    plan.canaries = canaries;
    let effort = shrinking_effort();
    let small = shrink(&plan, &effort, &|_, _| {}).expect("this plan fails");
    assert!(small.plan.faults.len() <= 5 && small.plan.operations() <= 20, "{}", small.plan.text());
    assert_eq!(small.run.checker(), Some("acknowledged messages are kept"));
    let good = scenarios::find("calm").expect("a scenario").plan(2);
    assert!(shrink(&good, &effort, &|_, _| {}).is_none(), "a plan that passes cannot be shrunk");
}

#[test]
#[ignore = "long tier"]
fn a_failure_of_the_generated_workload_becomes_two_steps() {
    let mut plan = scenarios::find("deleted_topic").expect("a scenario").plan(1);
    plan.canaries.insert(Canary::DueIntoDeletedTopic);
    let effort = shrinking_effort();
    let small = shrink(&plan, &effort, &|_, _| {}).expect("this plan fails");
    assert!(small.plan.faults.is_empty() && small.plan.operations() == 2, "{}", small.plan.text());
    assert!(small.plan.text().contains("delete_topic"), "{}", small.plan.text());
}
