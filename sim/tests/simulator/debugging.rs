//! The commands that a person debugs with, run as that person runs them.

use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use sim::faults::{Fault, ProcessFault};
use sim::files;
use sim::plan::{Client, Plan};
use sim::scenarios;
use sim::triggers::{Moment, Trigger};

/// One message, then a power cut, with a planted bug that skips the fsync of the commit log's directory.
const LOST: &str = "plans/broker_power_cut-2.json";

fn command(arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_sim"));
    command.args(arguments).current_dir(env!("CARGO_MANIFEST_DIR"));
    command
}

fn run(arguments: &[&str]) -> Output {
    command(arguments).output().expect("the simulator starts")
}

/// Standard output, without the padding of its columns.
fn sim(arguments: &[&str]) -> String {
    let text = String::from_utf8_lossy(&run(arguments).stdout).into_owned();
    text.lines().map(|line| Vec::from_iter(line.split_whitespace()).join(" ") + "\n").collect()
}

fn assert_in_order(text: &str, parts: &[&str]) {
    let mut rest = text;
    for part in parts {
        rest = rest.split_once(part).unwrap_or_else(|| panic!("`{part}` is missing or too early in\n{text}")).1;
    }
}

fn lost_plan() -> Plan {
    files::read_plan(&Path::new(env!("CARGO_MANIFEST_DIR")).join(LOST)).expect("a kept plan")
}

fn written(plan: &Plan, directory: &Path) -> String {
    let path = directory.join("plan.json");
    files::write(&path, &plan.text()).expect("a temporary file");
    path.display().to_string()
}

#[test]
fn a_shown_run_has_the_hash_of_an_unshown_one() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    for (scenario, frame) in [("half_message_back_check", "END_TRANSACTION commit #"), ("slave_lag", "HA_TRANSFER #")] {
        let mut plan = scenarios::find(scenario).expect("a scenario").plan(1);
        plan.clients.retain(|client| !matches!(client, Client::Seeker { .. }));
        let path = written(&plan, directory.path());
        let verdict = sim(&["run", &path]);
        let trace = sim(&["replay", &path]);
        assert!(verdict.contains("hash") && trace.ends_with(&verdict), "{scenario}: {verdict}");
        assert!(trace.starts_with("time (s) machine event") && trace.contains(frame), "{scenario} shows no {frame}");
    }
}

#[test]
fn the_report_names_the_power_cut_and_a_command_that_follows_the_message() {
    let report = sim(&["run", LOST]);
    assert_in_order(&report, &["sending #40048", "acknowledged #40048", "broker-0 loses power", "VIOLATION"]);
    let follow = report.lines().find_map(|line| line.strip_prefix("follow cargo run -p sim -- ")).expect("a command");
    let trace = sim(&Vec::from_iter(follow.split(' ')));
    let life = [
        "producer-3 -> broker-0 SEND_MESSAGE_V2 #40048 topic=orders",
        "broker-0 write commitlog/000…0 #40048",
        "broker-0 fsync commitlog/000…0 #40048",
        "broker-0 -> producer-3 SEND_MESSAGE_V2 response SUCCESS #40048",
        "broker-0 power cut",
        "broker-0 LOST file commitlog/000…0 #40048",
        "VIOLATION",
    ];
    assert_in_order(&trace, &life);
    assert!(!trace.contains("REGISTER_BROKER"), "{trace}");
}

#[test]
fn a_trace_is_filtered_by_node_and_time() {
    let trace = sim(&["replay", LOST, "--node", "ns-0", "--from", "0.001", "--to", "0.1"]);
    let lines = Vec::from_iter(trace.lines().skip(1).take_while(|line| !line.starts_with("FAIL")));
    assert_in_order(&lines.join("\n"), &["broker-0 -> ns-0 REGISTER_BROKER", "ns-0 INFO broker registered"]);
    for line in lines {
        let seconds: f64 = line.split(' ').next().and_then(|time| time.parse().ok()).expect("a time");
        assert!(line.contains("ns-0") && (0.001..=0.1).contains(&seconds), "{line}");
    }
    let refused = run(&["replay", LOST, "--node", "broker-7"]);
    assert_eq!(refused.status.code(), Some(2));
    assert_in_order(&String::from_utf8_lossy(&refused.stderr), &["no machine `broker-7`", "broker-0"]);
}

#[test]
fn a_closed_pipe_is_success() {
    let directory = tempfile::tempdir().expect("a temporary directory");
    let out = directory.path().join("out").display().to_string();
    let commands: [&[&str]; 11] = [
        &["list"],
        &["faults"],
        &["plan", LOST],
        &["run", LOST],
        &["replay", LOST],
        &["why", LOST],
        &["show", LOST, "--out", &out],
        &["shrink", LOST, "--runs", "1", "--out", &out],
        &["sweep", "ping", "--seeds", "0..1"],
        &["audit", "--runs", "0..1"],
        &["canaries", "LateGoodbye"],
    ];
    for arguments in commands {
        let (reader, writer) = std::io::pipe().expect("a pipe");
        drop(reader);
        let errors = writer.try_clone().expect("a second handle");
        let status = command(arguments).stdin(Stdio::null()).stdout(writer).stderr(errors).status();
        assert_eq!(status.expect("the simulator starts").code(), Some(0), "sim {}", arguments.join(" "));
    }
}

#[test]
fn the_list_of_checkers_has_promises_and_no_marks_or_steps() {
    let list = sim(&["checkers"]);
    assert!(list.contains("src/audit/checkers/kept.rs: acknowledged messages are kept\n"), "{list}");
    assert!(list.contains(".rs: only force elects outside the rules\n"), "{list}");
    for other in ["all workloads were judged", "a member may die", "the set shrinks"] {
        assert!(!list.contains(other), "`{other}` is no checker");
    }
}

#[test]
fn a_sweep_gives_each_scenario_its_runs() {
    let timed = sim(&["sweep", "ping,client_expired", "--minutes", "0"]);
    assert_in_order(&timed, &["client_expired 1 0", "ping 1 0", "fewest runs of a scenario: 1", "2 passed, 0 failed"]);
    let counted = sim(&["sweep", "ping", "--new-seeds", "2"]);
    assert_in_order(&counted, &["ping 2 0", "fewest runs of a scenario: 2", "2 passed, 0 failed"]);
}

/// Ctrl-C signals the whole process group, and `kill` only the sweep.
#[test]
fn an_interrupted_sweep_prints_its_summary() {
    for (kill, extent) in [("kill -s INT -- -", "--minutes=5"), ("kill -s TERM ", "--seeds=0..10000")] {
        let mut sweep = command(&["sweep", "ping", extent]);
        let sweep = sweep.process_group(0).stdout(Stdio::piped()).spawn().expect("the simulator starts");
        // The sweep starts its jobs after it has installed its signal handlers.
        let status = format!("/proc/{}/status", sweep.id());
        while std::fs::read_to_string(&status).is_ok_and(|it| it.contains("Threads:\t1\n") && !it.contains("zombie")) {
            std::thread::yield_now();
        }
        let killed = Command::new("sh").args(["-c", &format!("{kill}{}", sweep.id())]).status();
        assert!(killed.expect("a shell starts").success());

        let output = sweep.wait_with_output().expect("the sweep ends");
        let text = String::from_utf8_lossy(&output.stdout);
        assert_in_order(&text, &["ms/run", "fewest runs of a scenario", "interrupted after", "passed, 0 failed"]);
        assert_eq!(output.status.code(), Some(130));
    }
}

#[test]
#[ignore = "long tier"]
fn why_and_shrink_handle_a_fault_with_a_trigger() {
    let mut plan = lost_plan();
    let trigger = |event, nth| Some(Trigger { event, on: None, nth, delay_us: 500, within_us: 1_000_000 });
    let mut needless = plan.faults[0].clone();
    needless.after = trigger(Moment::Restart, 1);
    needless.fault = Fault::Process(ProcessFault::Pause { machine: "ns-0".into(), for_us: 1_000 });
    plan.faults[0].at_us = 0;
    plan.faults[0].after = trigger(Moment::Acknowledged, 1);
    plan.faults.push(needless);
    let directory = tempfile::tempdir().expect("a temporary directory");
    let path = written(&plan, directory.path());

    let answer = sim(&["why", &path, "--branches", "2"]);
    assert_in_order(&answer, &["it could not:", "broker-0 loses power", "LOST file commitlog/000…0 #40048"]);
    assert!(!answer.contains("the scenario's code"), "{answer}");

    assert!(run(&["shrink", &path, "--runs", "12", "--out", &path]).status.success());
    let small = files::read_plan(path.as_ref()).expect("a plan");
    assert_eq!(small.faults, plan.faults[..1]);
}
