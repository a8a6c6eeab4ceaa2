//! Reports the result of a run: as JSON for programs, and as text for people.

mod matters;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use metaq::env::Canary;
use serde::{Deserialize, Serialize};

pub(crate) use self::matters::{Matters, matters};
use crate::marks;
use crate::plan::{Client, Plan};
use crate::runner::Outcome;
use crate::transcript::HEADER;

/// The result of a run, which a child process prints as JSON.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Report {
    /// A one-line summary for people.
    pub line: String,
    /// Hash of all events, in hexadecimal digits.
    pub hash: String,
    /// The simulated duration of the run.
    pub simulated_us: u64,
    /// When the workload began.
    pub began_us: u64,
    /// The name of the checker that failed, if any.
    pub checker: Option<String>,
    /// The failed checker's description of the violation.
    pub finding: Option<String>,
    /// The failed checker's file and line.
    #[serde(default)]
    pub place: Option<String>,
    /// The trace lines that are most relevant to the violation.
    pub matters: Vec<String>,
    /// The messages that the finding names.
    #[serde(default)]
    pub messages: Vec<u64>,
    /// The coverage marks that were reached, each with its number of hits.
    pub marks: BTreeMap<String, u64>,
    /// Kinds of faults that were applied and how often.
    pub fired: BTreeMap<String, u64>,
    /// Kinds of faults that had an effect and how often.
    pub mattered: BTreeMap<String, u64>,
    /// Processor time of the process so far, in milliseconds.
    pub cpu_ms: u64,
}

impl Report {
    /// The report of a run that was made in this process.
    pub fn of(outcome: &Outcome) -> Report {
        let named = |map: BTreeMap<&'static str, u64>| map.into_iter().map(|(name, n)| (name.to_owned(), n)).collect();
        let violation = outcome.violation.as_ref();
        let Matters { lines, messages } =
            violation.map(|violation| matters(&outcome.recording, &violation.finding)).unwrap_or_default();
        Report {
            line: outcome.to_string(),
            hash: format!("{:016x}", outcome.hash),
            simulated_us: outcome.simulated.as_micros() as u64,
            began_us: outcome.began.as_micros() as u64,
            checker: violation.map(|violation| violation.checker.to_owned()),
            finding: violation.map(|violation| violation.finding.clone()),
            place: violation.map(|violation| format!("{}:{}", violation.place.file(), violation.place.line())),
            matters: lines,
            messages,
            marks: named(marks::reached()),
            fired: named(marks::all_fired()),
            mattered: named(marks::all_mattered()),
            cpu_ms: crate::files::cpu_ms(),
        }
    }
}

/// The git commit of the sources, or `unknown` outside a repository.
pub fn commit() -> String {
    let git = Command::new("git").args(["rev-parse", "--short=12", "HEAD"]).current_dir(sources()).output();
    match git {
        Ok(output) if output.status.success() => String::from_utf8_lossy(&output.stdout).trim().to_owned(),
        _ => "unknown".to_owned(),
    }
}

/// The folder of the crate `sim`.
pub fn sources() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

/// Formats a failure for people: seed, commit, hash, the violation, the events that led to it, and commands to
/// investigate it.
pub fn failure(plan: &Plan, report: &Report, which: &str) -> String {
    let mut text = String::new();
    let simulated = Duration::from_micros(report.simulated_us).as_secs_f64();
    let _ = writeln!(
        text,
        "FAIL {} seed {} commit {} hash {} after {simulated:.3} s simulated",
        plan.scenario,
        plan.seed,
        commit(),
        report.hash
    );
    let checker = report.checker.as_deref().unwrap_or("?");
    let _ = writeln!(text, "  broken: {checker}: {}", report.finding.as_deref().unwrap_or("?"));
    if let Some(place) = &report.place {
        let _ = writeln!(text, "  checked at {place}");
    }
    let _ = writeln!(text, "  what matters:\n  {HEADER}");
    for line in &report.matters {
        let _ = writeln!(text, "  {line}");
    }
    let canaries = flags(&plan.canaries);
    let mut suggest = |what: &str, command: &str, options: &str| {
        let _ = writeln!(text, "  {what:<7} {} {command} {which}{canaries}{options}", program());
    };
    suggest("replay", "replay", "");
    if !report.messages.is_empty() {
        let mut filters = String::from_iter(report.messages.iter().map(|number| format!(" --message {number}")));
        // Hide the look-up clients, which read the same messages hundreds of times, unless a look-up is what failed.
        let seekers = plan.clients.iter().filter(|client| matches!(client, Client::Seeker { .. }));
        filters.extend(
            seekers.filter(|_| !checker.contains("looked up")).map(|seeker| format!(" --without {}", seeker.name())),
        );
        suggest("follow", "replay", &filters);
    }
    suggest("shrink", "shrink", "");
    suggest("why", "why", "");
    suggest("look", "show", "");
    text
}

/// The command that starts this build of the simulator.
pub fn program() -> &'static str {
    let is_optimized = std::env::current_exe().is_ok_and(|path| path.parent().is_some_and(|it| it.ends_with("sweep")));
    if is_optimized { "cargo sim" } else { "cargo run -p sim --" }
}

/// Formats planted bugs as `--canary` flags for a command line.
pub fn flags(canaries: &BTreeSet<Canary>) -> String {
    canaries.iter().map(|canary| format!(" --canary {canary:?}")).collect()
}

/// The numbers in a text that may be message numbers: those from 10,000 on.
pub fn numbers(text: &str) -> BTreeSet<u64> {
    let words = text.split(|c: char| !c.is_ascii_digit());
    words.filter_map(|word| word.parse().ok()).filter(|number| *number >= 10_000).collect()
}
