//! Checks that the simulator is deterministic: each run is executed twice, in two processes, by the same build or by
//! two different builds.

use std::ops::Range;
use std::path::PathBuf;

use parking_lot::Mutex;

use crate::children::{ChildRun, child, in_parallel};

/// The settings of a determinism audit, which executes each run twice and compares the results.
pub struct Audit {
    /// The simulator executable for the first execution of each run.
    pub binary: PathBuf,
    /// The simulator executable for the second execution: the same one, or another build of the same sources.
    pub other: PathBuf,
    /// The names of the scenarios, which are run round-robin.
    pub scenarios: Vec<&'static str>,
    /// The numbers of the runs. Run `n` has the scenario `n % scenarios.len()` and the seed `n / scenarios.len()`.
    pub runs: Range<u64>,
    /// How many runs are compared in parallel.
    pub jobs: usize,
}

/// The results of a determinism audit.
#[derive(Clone, Debug, Default)]
pub struct Summary {
    /// The number of runs that were executed twice.
    pub compared: u64,
    /// The runs whose two executions differed, each with its scenario, seed and both result lines.
    pub differed: Vec<String>,
    /// The runs that failed in the same way in both executions.
    pub failed: Vec<String>,
    /// The total simulated time in seconds, with each run counted once.
    pub simulated_s: f64,
    /// The total CPU time of all executions, in milliseconds.
    pub cpu_ms: u64,
}

impl Summary {
    fn add(&mut self, first: &ChildRun, second: &ChildRun) {
        self.compared += 1;
        self.simulated_s += first.report.simulated_us as f64 / 1e6;
        self.cpu_ms += first.report.cpu_ms + second.report.cpu_ms;
        let name = format!("{} {}", first.scenario, first.seed);
        if first.line != second.line || first.report.marks != second.report.marks {
            self.differed.push(format!("{name}: {} | {}", first.line, second.line));
        } else if !first.passed {
            self.failed.push(format!("{name}: {}", first.line));
        }
    }

    /// True if both executions of every run were identical, and no run failed.
    pub fn is_good(&self) -> bool {
        self.differed.is_empty() && self.failed.is_empty()
    }

    /// Formats the summary as one line.
    pub fn text(&self) -> String {
        let hours = self.simulated_s / 3_600.0;
        let cpu = self.cpu_ms as f64 / 1e3;
        let differed = self.differed.len();
        let failed = self.failed.len();
        format!(
            "{} runs made twice, {differed} differed, {failed} failed; {hours:.1} simulated hours, {cpu:.0} s of CPU",
            self.compared
        )
    }
}

impl Audit {
    /// Executes all runs twice. After each run, `on_progress` is called with the summary so far.
    pub fn run(&self, on_progress: &(dyn Fn(&Summary) + Sync)) -> Summary {
        let summary = Mutex::new(Summary::default());
        let lock = || summary.lock();
        let count = self.runs.end.saturating_sub(self.runs.start);
        let scenarios = self.scenarios.len() as u64;
        in_parallel(self.jobs, count as usize, &|index| {
            let number = self.runs.start + index as u64;
            let scenario = self.scenarios[(number % scenarios) as usize];
            let seed = number / scenarios;
            let runs = [&self.binary, &self.other].map(|binary| child(binary, scenario, seed, &Default::default()));
            let mut summary = lock();
            summary.add(&runs[0], &runs[1]);
            on_progress(&summary);
            true
        });
        summary.into_inner()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::Report;

    fn run(line: &str, mark: &str) -> ChildRun {
        let marks = [(mark.to_owned(), 1)].into();
        let report = Report { line: line.to_owned(), simulated_us: 1_800_000_000, marks, ..Report::default() };
        ChildRun { scenario: "s".to_owned(), seed: 1, passed: true, interrupted: false, line: line.to_owned(), report }
    }

    #[test]
    fn lines_and_marks_are_compared() {
        let mut summary = Summary::default();
        summary.add(&run("ok 1", "a"), &run("ok 1", "a"));
        assert!(summary.is_good());
        summary.add(&run("ok 1", "a"), &run("ok 2", "a"));
        summary.add(&run("ok 1", "a"), &run("ok 1", "b"));
        assert_eq!((summary.compared, summary.differed.len()), (3, 2), "{}", summary.text());
    }
}
