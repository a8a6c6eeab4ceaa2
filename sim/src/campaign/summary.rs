//! The failures and the coverage of a sweep, as text and as JSON.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use serde::Serialize;

use crate::children::ChildRun;
use crate::faults;
use crate::marks;
use crate::pairs::{ANYTHING, Pairs};
use crate::scenarios;
use crate::settings::Varied;

/// The totals of one scenario in a sweep.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Part {
    pub runs: u64,
    pub failed: u64,
    pub simulated_s: f64,
    /// The number of runs that reached the scenario's mark: the coverage point that it is written to exercise.
    pub reached: u64,
    /// Processor time, in milliseconds.
    pub cpu_ms: u64,
}

#[derive(Clone, Debug, Serialize)]
pub struct Failure {
    pub scenario: String,
    pub seed: u64,
    /// The hash of all events of the run.
    pub hash: String,
    /// The name of the checker that failed.
    pub checker: String,
    /// The checker's description of the violation.
    pub finding: String,
}

/// How often a kind of fault was injected, and how often it had an effect.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub struct Effect {
    /// The number of times that the fault was injected.
    pub fired: u64,
    /// The number of times that the fault had an effect.
    pub mattered: u64,
}

/// The results of a sweep over many simulated runs.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Summary {
    /// The commit of the sources.
    pub commit: String,
    pub first_seed: u64,
    /// The sweep's duration in seconds of real time.
    pub wall_s: f64,
    /// The simulated seconds of all runs, without the repetitions that check determinism.
    pub simulated_s: f64,
    pub runs: u64,
    /// The fewest runs that any chosen scenario got.
    pub fewest_runs: u64,
    /// Whether a signal ended the sweep early.
    pub interrupted: bool,
    /// The number of runs that were repeated to check determinism.
    pub audited: u64,
    /// The runs whose repetition gave a different result. Each is a bug of the simulator.
    pub mismatched: Vec<String>,
    pub failures: Vec<Failure>,
    /// The totals by scenario name.
    pub scenarios: BTreeMap<String, Part>,
    /// For each mark (a named coverage point) that was reached, the number of runs that reached it.
    pub marks: BTreeMap<String, u64>,
    /// The marks (named coverage points) that no run reached.
    pub never_reached: Vec<String>,
    /// The counts for every kind of fault, by its name.
    pub faults: BTreeMap<String, Effect>,
    /// Settings that had the same value in all runs.
    pub never_varied: Vec<String>,
    #[serde(skip)]
    varied: Varied,
    /// The gaps in pairwise coverage. For each feature of a plan (such as its cluster layout, security level or a
    /// workload) and each kind of fault: the features that never occurred in the same run. Only runs with workloads
    /// (simulated applications) count.
    pub never_met: BTreeMap<String, Vec<String>>,
    #[serde(skip)]
    pairs: Pairs,
}

impl Summary {
    /// A summary without runs, which already lists each of `scenarios`.
    pub fn new(commit: String, first_seed: u64, scenarios: &[&str]) -> Summary {
        let scenarios = scenarios.iter().map(|name| ((*name).to_owned(), Part::default())).collect();
        Summary { commit, first_seed, scenarios, ..Summary::default() }
    }

    /// Adds a run to the summary. `again` is its repetition, if it was repeated to check determinism.
    pub fn add(&mut self, run: &ChildRun, again: Option<&ChildRun>) {
        let simulated_s = run.report.simulated_us as f64 / 1e6;
        self.runs += 1;
        self.simulated_s += simulated_s;
        let part = self.scenarios.entry(run.scenario.clone()).or_default();
        part.runs += 1;
        part.simulated_s += simulated_s;
        part.cpu_ms += run.report.cpu_ms;
        if let Some(scenario) = scenarios::find(&run.scenario) {
            part.reached += u64::from(run.report.marks.contains_key(scenario.mark));
            let plan = scenario.plan(run.seed);
            self.varied.add(&plan);
            self.pairs.add(&plan, run.report.fired.keys());
        }
        if !run.passed {
            part.failed += 1;
            self.failures.push(Failure {
                scenario: run.scenario.clone(),
                seed: run.seed,
                hash: run.report.hash.clone(),
                checker: run.checker().unwrap_or_default().to_owned(),
                finding: run.report.finding.clone().unwrap_or_default(),
            });
        }
        if let Some(again) = again {
            self.audited += 1;
            if again.line != run.line {
                self.mismatched.push(format!("{} {}: {} | {}", run.scenario, run.seed, run.line, again.line));
            }
        }
        for mark in run.report.marks.keys() {
            *self.marks.entry(mark.clone()).or_default() += 1;
        }
        for (kind, count) in &run.report.fired {
            self.faults.entry(kind.clone()).or_default().fired += count;
        }
        for (kind, count) in &run.report.mattered {
            self.faults.entry(kind.clone()).or_default().mattered += count;
        }
    }

    /// Fills in the fields that need all runs, such as the coverage points never reached and the settings never varied.
    pub fn finish(&mut self) {
        self.fewest_runs = self.scenarios.values().map(|part| part.runs).min().unwrap_or(0);
        self.never_varied = self.varied.never();
        self.never_met = self.pairs.never_met();
        let never = marks::all().filter(|mark| !self.marks.contains_key(*mark));
        self.never_reached = never.map(str::to_owned).collect();
        for kind in faults::kinds() {
            self.faults.entry(kind.name.to_owned()).or_default();
        }
    }

    /// True if no run failed and every repeated run gave the same result twice.
    pub fn is_good(&self) -> bool {
        self.failures.is_empty() && self.mismatched.is_empty()
    }

    /// A one-line progress report.
    pub fn progress(&self) -> String {
        let hours = self.simulated_s / 3_600.0;
        let speed = self.simulated_s / self.wall_s.max(0.001);
        let failed = self.failures.len();
        format!("{} runs, {failed} failed, {hours:.1} simulated hours, {speed:.0} times real time", self.runs)
    }

    /// A table with each scenario's runs, the share of them that reached its target coverage point (mark), and the CPU
    /// time of one run.
    pub fn scenario_table(&self) -> String {
        let mut text = format!(
            "{:<32} {:>6} {:>6} {:>11} {:>6} {:>6}\n",
            "scenario", "runs", "failed", "simulated h", "mark", "ms/run"
        );
        for (name, Part { runs, failed, simulated_s, reached, cpu_ms }) in &self.scenarios {
            let hours = simulated_s / 3_600.0;
            let percent = (reached * 100).checked_div(*runs).unwrap_or(0);
            let each_ms = cpu_ms.checked_div(*runs).unwrap_or(0);
            let _ = writeln!(text, "{name:<32} {runs:>6} {failed:>6} {hours:>11.2} {percent:>4} % {each_ms:>6}");
        }
        text
    }

    /// Lists the pairs of a fault or a plan's feature (such as its cluster layout) and another feature that never
    /// occurred in the same run. Only runs with workloads (simulated applications) count; without any, the text is
    /// empty. Only `--json` prints the full list.
    pub fn pairs_table(&self) -> String {
        const SHOWN: usize = 3;
        const ROWS: usize = 20;
        let (absent, mut rows): (Vec<_>, Vec<_>) =
            self.never_met.iter().partition(|(_, others)| *others == &[ANYTHING]);
        if absent.is_empty() && rows.is_empty() {
            return String::new();
        }
        let pairs: usize = rows.iter().map(|(_, others)| others.len()).sum();
        let mut text = format!("\n{pairs} pairs never met in a run with workloads; `--json` lists all:\n");
        rows.sort_by_key(|(_, others)| std::cmp::Reverse(others.len()));
        for (one, others) in rows.into_iter().take(ROWS) {
            let (shown, more) = others.split_at(others.len().min(SHOWN));
            let more = if more.is_empty() { String::new() } else { format!(" and {} more", more.len()) };
            let _ = writeln!(text, "  {one:<28} never met {}{more}", shown.join(", "));
        }
        let absent: Vec<&str> = absent.into_iter().map(|(one, _)| one.trim_start_matches("fault ")).collect();
        let _ = writeln!(text, "in no such run: {}\n", absent.join(", "));
        text
    }

    /// The whole summary as readable text.
    pub fn text(&self) -> String {
        let mut text = String::new();
        let _ = writeln!(text, "commit {}, seeds from {} on, {:.0} s", self.commit, self.first_seed, self.wall_s);
        let _ = writeln!(text, "{}", self.progress());
        let _ = write!(text, "\n{}", self.scenario_table());
        let _ = writeln!(text, "\n{:<24} {:>7} {:>9}", "fault", "fired", "mattered");
        for (name, effect) in &self.faults {
            let _ = writeln!(text, "{name:<24} {:>7} {:>9}", effect.fired, effect.mattered);
        }
        let reached = marks::all().filter(|mark| self.marks.contains_key(*mark)).count();
        let _ = writeln!(text, "\n{reached} of {} marks reached", marks::all().count());
        for mark in &self.never_reached {
            let _ = writeln!(text, "  never: {mark}");
        }
        let _ = writeln!(text, "\nsettings never varied: {}", self.never_varied.join(", "));
        text.push_str(&self.pairs_table());
        text + &self.conclusion()
    }

    /// The last lines of every sweep: what failed, and how far the sweep got.
    pub fn conclusion(&self) -> String {
        let mut text = String::from("\n");
        for failure in &self.failures {
            let Failure { scenario, seed, checker, finding, .. } = failure;
            let _ = writeln!(text, "FAIL {scenario} {seed}: {checker}: {finding}\n");
        }
        let _ = writeln!(text, "{} made twice, {} of them differed", self.audited, self.mismatched.len());
        for line in &self.mismatched {
            let _ = writeln!(text, "  differs: {line}");
        }
        let _ = writeln!(text, "fewest runs of a scenario: {}", self.fewest_runs);
        if self.interrupted {
            let _ = writeln!(text, "interrupted after {:.0} s", self.wall_s);
        }
        let failed = self.failures.len() as u64;
        let _ = writeln!(text, "{} passed, {failed} failed", self.runs - failed);
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::Report;

    fn run(line: &str, passed: bool) -> ChildRun {
        let report = Report {
            line: line.to_owned(),
            simulated_us: 7_200_000_000,
            checker: (!passed).then(|| "c".to_owned()),
            marks: BTreeMap::from([(marks::ALL[0].to_owned(), 3)]),
            fired: BTreeMap::from([("kill".to_owned(), 2)]),
            ..Report::default()
        };
        ChildRun { scenario: "s".to_owned(), seed: 1, passed, interrupted: false, line: line.to_owned(), report }
    }

    #[test]
    fn a_summary_counts_and_names_what_was_never_reached() {
        let mut summary = Summary::default();
        summary.add(&run("ok 1", true), Some(&run("ok 1", true)));
        summary.finish();
        assert!(summary.is_good());
        assert_eq!((summary.runs, summary.audited, summary.simulated_s), (1, 1, 7_200.0));
        assert_eq!(summary.never_reached.len(), marks::all().count() - 1);
        assert_eq!((summary.faults["kill"].fired, summary.faults["power_cut"].fired), (2, 0));
    }

    #[test]
    fn a_second_run_that_differs_is_a_failure() {
        let mut summary = Summary::default();
        summary.add(&run("ok 1", true), Some(&run("ok 2", true)));
        assert!(!summary.is_good());
        let mut summary = Summary::default();
        summary.add(&run("FAIL", false), None);
        assert!(!summary.is_good() && summary.text().contains("FAIL s 1"));
    }

    #[test]
    fn a_scenario_without_a_run_counts_as_the_fewest() {
        let mut summary = Summary::new(String::new(), 0, &["s", "t"]);
        summary.add(&run("ok 1", true), None);
        summary.finish();
        assert!(summary.text().contains("fewest runs of a scenario: 0\n"));
    }
}
