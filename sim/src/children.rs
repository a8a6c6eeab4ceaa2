//! Executes runs in child processes of the simulator, several in parallel.

use std::collections::BTreeSet;
use std::io::Write;
use std::os::unix::process::ExitStatusExt;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};

use metaq::env::Canary;
use signal_hook::consts::{SIGINT, SIGTERM};

use crate::plan::Plan;
use crate::report::Report;

/// The signals with which a user interrupts a sweep.
pub const INTERRUPTS: [i32; 2] = [SIGINT, SIGTERM];

/// The result of a run in a child process.
#[derive(Clone, Debug)]
pub struct ChildRun {
    pub scenario: String,
    pub seed: u64,
    /// Whether the child process exited successfully.
    pub passed: bool,
    /// Whether one of [`INTERRUPTS`] ended the process.
    pub interrupted: bool,
    /// The run's one-line result, or the child's error output if it printed no report.
    pub line: String,
    pub report: Report,
}

impl ChildRun {
    /// The name of the checker that failed, if any.
    pub fn checker(&self) -> Option<&str> {
        self.report.checker.as_deref()
    }
}

/// Runs a scenario and seed in a child process of the program at `binary`.
pub fn child(binary: &Path, scenario: &str, seed: u64, canaries: &BTreeSet<Canary>) -> ChildRun {
    let mut command = Command::new(binary);
    command.args(["run", "--json", scenario, &seed.to_string()]).stdin(Stdio::null());
    for canary in canaries {
        command.args(["--canary", &format!("{canary:?}")]);
    }
    child_run_from(scenario, seed, command.output())
}

/// Runs a plan in a child process of the program at `binary`. With a `branch` (a time in microseconds and a number),
/// the run uses other random streams from that time on.
pub fn child_of_plan(binary: &Path, plan: &Plan, branch: Option<(u64, u64)>) -> ChildRun {
    let mut command = Command::new(binary);
    command.args(["run", "--json", "-"]).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    if let Some((at_us, number)) = branch {
        command.args(["--branch", &format!("{at_us}:{number}")]);
    }
    let output = command.spawn().and_then(|mut child| {
        let written = child.stdin.take().map(|mut stdin| stdin.write_all(plan.text().as_bytes()));
        let output = child.wait_with_output()?;
        written.transpose()?;
        Ok(output)
    });
    child_run_from(&plan.scenario, plan.seed, output)
}

fn child_run_from(scenario: &str, seed: u64, output: std::io::Result<Output>) -> ChildRun {
    let signal = output.as_ref().ok().and_then(|output| output.status.signal());
    let interrupted = signal.is_some_and(|signal| INTERRUPTS.contains(&signal));
    let (passed, report) = match output {
        Ok(output) => (output.status.success(), parse_report(&output)),
        Err(error) => (false, failure_report(format!("the simulation did not start: {error}"))),
    };
    ChildRun { scenario: scenario.to_owned(), seed, passed, interrupted, line: report.line.clone(), report }
}

fn parse_report(output: &Output) -> Report {
    let stdout = String::from_utf8_lossy(&output.stdout);
    let report = stdout.lines().last().and_then(|line| serde_json::from_str::<Report>(line).ok());
    report.unwrap_or_else(|| {
        let errors = String::from_utf8_lossy(&output.stderr).replace('\n', " ");
        failure_report(format!("{} {errors}", output.status))
    })
}

/// Builds a failing report for a child process that printed none.
fn failure_report(finding: String) -> Report {
    let line = format!("FAIL {finding}");
    Report { line, checker: Some("the simulator".to_owned()), finding: Some(finding), ..Report::default() }
}

/// Calls `work` for each index below `count`, on `jobs` threads. A thread stops when its call returns false.
pub fn in_parallel(jobs: usize, count: usize, work: &(dyn Fn(usize) -> bool + Sync)) {
    let next = AtomicUsize::new(0);
    std::thread::scope(|scope| {
        for _ in 0..jobs.clamp(1, count.max(1)) {
            scope.spawn(|| {
                loop {
                    let index = next.fetch_add(1, Ordering::Relaxed);
                    if index >= count || !work(index) {
                        return;
                    }
                }
            });
        }
    });
}
