//! The outcome of a run, and the report of a failure.

use std::fmt::{self, Write};
use std::time::Duration;

use super::SEEDS_VARIABLE;

/// The most faults and exits that a report lists. A service that fails at each start has one exit a second.
const EVENTS_MAX: usize = 40;

/// What a run has shown. Two runs of a seed have equal outcomes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Outcome {
    pub seed: u64,
    /// Why the run has failed, if it has.
    pub finding: Option<String>,
    pub ended: Duration,
    pub digest: u32,
    /// The faults, and the exits of services.
    pub events: Vec<(Duration, String)>,
    /// The events of the messages that the finding concerns.
    pub fates: Vec<(Duration, String)>,
}

/// The result of seeds that have all passed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Passed {
    /// The simulated time of all seeds, without repeats.
    pub simulated: Duration,
    /// For each seed, a checksum of all bytes that were sent, and of their times.
    pub digests: Vec<u32>,
}

/// The first seed that has failed. It displays as a report: the finding, the faults, the fate of the messages concerned,
/// and the command that replays the seed.
#[derive(Clone)]
pub struct Failure {
    seed: u64,
    repeats: bool,
    report: String,
}

impl Failure {
    /// `first` and `second` are two runs of one seed. One has failed, or they differ.
    pub(super) fn new(first: &Outcome, second: &Outcome) -> Failure {
        let shown = if first.finding.is_some() { first } else { second };
        let Outcome { seed, ended, .. } = *shown;
        let mut report = match &shown.finding {
            Some(finding) => {
                format!("seed {seed} fails after {:.0} simulated seconds: {finding}\n\n", ended.as_secs_f64())
            }
            None => format!("seed {seed} passes, but not in the same way twice\n\n"),
        };

        let mut lines: Vec<_> = shown.events.iter().take(EVENTS_MAX).map(|(at, what)| (at, "", what)).collect();
        lines.extend(shown.fates.iter().map(|(at, what)| (at, "  ", what)));
        lines.sort_by_key(|(at, ..)| *at);
        for (at, indent, what) in lines {
            let _ = writeln!(report, "{:>9.3}  {indent}{what}", at.as_secs_f64());
        }
        if shown.events.len() > EVENTS_MAX {
            let _ = writeln!(report, "and {} later faults and exits", shown.events.len() - EVENTS_MAX);
        }

        let repeats = first == second;
        if !repeats {
            let _ = writeln!(
                report,
                "\nThis seed does not replay exactly: two runs had the digests {:08x} and {:08x}. Something escapes the \
                 simulation, such as `tokio::select!` without `biased`, the order of a `HashMap`, the system's clock, \
                 a thread, or state that outlives a run.",
                first.digest, second.digest
            );
        }
        let _ = write!(report, "\nreplay: {}", replay_command(seed));
        Failure { seed, repeats, report }
    }

    /// The seed that has failed.
    pub fn seed(&self) -> u64 {
        self.seed
    }

    /// Whether a second run of the seed was exactly like the first.
    pub fn repeats(&self) -> bool {
        self.repeats
    }
}

/// cargo tells a test its package, and the harness names the thread after the test.
fn replay_command(seed: u64) -> String {
    let package = std::env::var("CARGO_PKG_NAME").map_or_else(|_| String::new(), |name| format!(" -p {name}"));
    let thread = std::thread::current();
    let test = thread.name().filter(|name| *name != "main");
    let filter = test.map_or_else(String::new, |name| format!(" -- --exact {name} --include-ignored"));
    format!("{SEEDS_VARIABLE}={seed} cargo test{package}{filter}")
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.report)
    }
}

/// The same as `Display`, so that `unwrap` and `?` in a test print the report.
impl fmt::Debug for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.report)
    }
}

impl std::error::Error for Failure {}
