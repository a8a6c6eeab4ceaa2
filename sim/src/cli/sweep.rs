//! `sim sweep`: runs scenarios with many seeds, and prints a summary.

use std::collections::BTreeSet;
use std::io::{IsTerminal, Write};
use std::ops::Range;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use anyhow::ensure;
use metaq::env::Canary;
use parking_lot::Mutex;
use sim::campaign::{Campaign, Extent, Summary, seed_of};
use sim::children::{ChildRun, INTERRUPTS};
use sim::files;
use sim::report::{commit, failure, flags, program};
use sim::scenarios::{self, SUBJECTS};

use crate::{canary, find, seeds};

/// The exit code of an interrupted sweep in which nothing has failed.
const INTERRUPTED: u8 = 130;

/// The command's arguments.
#[derive(clap::Args)]
pub struct Sweep {
    /// Scenarios (`slave_lag`) or subjects (`replication/`), joined by commas, or `all`.
    #[arg(default_value = "all")]
    scenario: String,
    /// How long, in minutes of real time. Seeds then come from the commit. Each scenario gets one run, even if that takes longer.
    #[arg(long, conflicts_with_all = ["seeds", "new_seeds"])]
    minutes: Option<f64>,
    /// Runs each scenario with this many seeds, which come from the commit.
    #[arg(long, conflicts_with = "seeds", value_name = "COUNT")]
    new_seeds: Option<u32>,
    /// Seeds, the last one not included.
    #[arg(long, default_value = "0..100", value_parser = seeds)]
    seeds: Range<u64>,
    /// Runs at the same time.
    #[arg(long, default_value_t = 2)]
    jobs: usize,
    /// Prints the summary as JSON. Progress and failures go to standard error.
    #[arg(long)]
    json: bool,
    /// Switches a planted bug on.
    #[arg(long, value_parser = canary)]
    canary: Vec<Canary>,
}

impl Sweep {
    pub fn run(self) -> anyhow::Result<ExitCode> {
        let campaign = Campaign {
            binary: std::env::current_exe()?,
            scenarios: chosen(&self.scenario)?,
            extent: self.extent()?,
            jobs: self.jobs,
            canaries: self.canary.iter().copied().collect(),
            interrupted: catch_interrupts()?,
        };
        let known = Mutex::new(BTreeSet::new());
        let failed = |run: &ChildRun| match campaign.extent {
            Extent::Time { .. } => self.report(run, &known),
            Extent::Seeds(_) => self.report_briefly(run, &campaign.canaries),
        };
        let summary = campaign.run(&failed, &progress);
        if std::io::stderr().is_terminal() {
            eprintln!();
        }
        self.print(&summary)?;

        if !summary.is_good() {
            return Ok(ExitCode::FAILURE);
        }
        Ok(if summary.interrupted { ExitCode::from(INTERRUPTED) } else { ExitCode::SUCCESS })
    }

    fn extent(&self) -> anyhow::Result<Extent> {
        if let Some(minutes) = self.minutes {
            let lasts = Duration::try_from_secs_f64(minutes * 60.0)?;
            return Ok(Extent::Time { first_seed: seed_of(&commit()), lasts });
        }
        let seeds = match self.new_seeds {
            Some(count) => {
                let first = seed_of(&commit());
                first..first + u64::from(count)
            }
            None => self.seeds.clone(),
        };
        ensure!(!seeds.is_empty(), "no seeds in {}..{}", seeds.start, seeds.end);
        Ok(Extent::Seeds(seeds))
    }

    fn print(&self, summary: &Summary) -> anyhow::Result<()> {
        if self.json {
            println!("{}", serde_json::to_string_pretty(summary)?);
        } else if self.minutes.is_some() || self.new_seeds.is_some() {
            print!("{}", summary.text());
        } else {
            if summary.scenarios.contains_key("production") {
                print!("{}", summary.pairs_table());
            }
            print!("{}", summary.scenario_table());
            if self.scenario == "all" {
                println!("settings never varied: {}", summary.never_varied.join(", "));
            }
            print!("{}", summary.conclusion());
        }
        Ok(())
    }

    /// Prints a failure in one line, and the command that replays it.
    fn report_briefly(&self, run: &ChildRun, canaries: &BTreeSet<Canary>) {
        let ChildRun { scenario, seed, line, .. } = run;
        let text = format!("{scenario} {seed}: {line}\n    {} replay {scenario} {seed}{}", program(), flags(canaries));
        if self.json {
            eprintln!("{text}");
        } else {
            println!("{text}");
        }
    }

    /// Prints a failure in full, and saves the plan of each checker's first failure. `known` holds the checkers that
    /// have already failed.
    fn report(&self, run: &ChildRun, known: &Mutex<BTreeSet<String>>) {
        let Ok(scenario) = find(&run.scenario) else { return };
        let mut plan = scenario.plan(run.seed);
        plan.canaries = self.canary.iter().copied().collect();
        eprintln!("\n{}", failure(&plan, &run.report, &format!("{} {}", run.scenario, run.seed)));
        let checker = run.checker().unwrap_or_default().to_owned();
        let is_new = known.lock().insert(checker);
        if is_new && plan.canaries.is_empty() {
            let path = files::plans().join(format!("{}-{}.json", run.scenario, run.seed));
            match files::write(&path, &plan.text()) {
                Ok(()) => eprintln!("  kept as {}; shrink it", path.display()),
                Err(error) => eprintln!("  the plan could not be kept: {error:#}"),
            }
        }
    }
}

/// Resolves a comma-separated list of scenarios and subjects (folders of scenarios). A scenario takes precedence over a
/// subject of the same name; `transactions/` is the subject.
fn chosen(names: &str) -> anyhow::Result<Vec<&'static str>> {
    let mut chosen = Vec::new();
    for name in names.split(',') {
        let subject = SUBJECTS.iter().find(|subject| subject.name == name.trim_end_matches('/'));
        match subject.filter(|_| scenarios::find(name).is_none()) {
            Some(subject) => chosen.extend(subject.scenarios.iter().map(|(scenario, _)| scenario.name)),
            None if name == "all" => chosen.extend(scenarios::ALL.iter().map(|scenario| scenario.name)),
            None => chosen.push(find(name)?.name),
        }
    }
    let mut seen = BTreeSet::new();
    chosen.retain(|name| seen.insert(*name));
    Ok(chosen)
}

/// A signal sets the returned flag, so that the sweep ends with its summary.
fn catch_interrupts() -> std::io::Result<Arc<AtomicBool>> {
    let interrupted = Arc::new(AtomicBool::new(false));
    for signal in INTERRUPTS {
        signal_hook::flag::register(signal, Arc::clone(&interrupted))?;
    }
    Ok(interrupted)
}

fn progress(summary: &Summary) {
    if std::io::stderr().is_terminal() {
        eprint!("\r{}   ", summary.progress());
        let _ = std::io::stderr().flush();
    } else if (summary.wall_s as u64).is_multiple_of(10) {
        eprintln!("{}", summary.progress());
    }
}
