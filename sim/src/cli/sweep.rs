//! `sim sweep`

use std::collections::BTreeSet;
use std::io::{IsTerminal, Write};
use std::ops::Range;
use std::process::ExitCode;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use anyhow::bail;
use metaq::env::Canary;
use sim::campaign::{seed_of, Campaign, Summary};
use sim::files;
use sim::report::{commit, failure, flags, program};
use sim::scenarios::{self, SUBJECTS};
use sim::sweep::{sweep, ChildRun};

use crate::{canary, find, seeds};

/// The command's arguments.
#[derive(clap::Args)]
pub struct Sweep {
    /// Scenarios (`slave_lag`) or subjects (`replication/`), joined by commas, or `all`.
    #[arg(default_value = "all")]
    scenario: String,
    /// How long, in minutes of real time. Seeds then come from the commit.
    #[arg(long, conflicts_with = "seeds")]
    minutes: Option<f64>,
    /// Seeds, the last one not included.
    #[arg(long, default_value = "0..100", value_parser = seeds)]
    seeds: Range<u64>,
    /// Runs at the same time.
    #[arg(long, default_value_t = 2)]
    jobs: usize,
    /// Prints the summary as JSON. Progress and failures go to standard error.
    #[arg(long, requires = "minutes")]
    json: bool,
    /// Switches a planted bug on.
    #[arg(long, value_parser = canary)]
    canary: Vec<Canary>,
}

impl Sweep {
    /// Sweeps.
    pub fn run(self) -> anyhow::Result<ExitCode> {
        let scenarios = chosen(&self.scenario)?;
        let canaries: BTreeSet<Canary> = self.canary.iter().copied().collect();
        let good = match self.minutes {
            Some(minutes) => self.for_minutes(minutes, turns(&scenarios), canaries)?,
            None => self.for_seeds(&scenarios, &canaries)?,
        };
        Ok(if good { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    }

    fn for_seeds(&self, scenarios: &[&str], canaries: &BTreeSet<Canary>) -> anyhow::Result<bool> {
        if self.seeds.is_empty() {
            bail!("no seeds in {}..{}", self.seeds.start, self.seeds.end);
        }
        let binary = std::env::current_exe()?;
        let summary = Mutex::new(Summary::default());
        sweep(&binary, scenarios, self.seeds.clone(), self.jobs, canaries, &|run| {
            summary.lock().unwrap_or_else(PoisonError::into_inner).add(run, None);
            if !run.passed {
                println!("{} {}: {}", run.scenario, run.seed, run.line);
                println!("    {} replay {} {}{}", program(), run.scenario, run.seed, flags(canaries));
            }
        });
        let mut summary = summary.into_inner().unwrap_or_else(PoisonError::into_inner);
        summary.finish();
        if scenarios.contains(&"production") {
            print!("{}", summary.pairs_table());
        }
        print!("{}", summary.scenario_table());
        if self.scenario == "all" {
            println!("settings never varied: {}", summary.never_varied.join(", "));
        }
        let failed = summary.failures.len() as u64;
        let passed = summary.runs - failed;
        println!("{passed} passed, {failed} failed");
        Ok(failed == 0)
    }

    fn for_minutes(
        &self,
        minutes: f64,
        scenarios: Vec<&'static str>,
        canaries: BTreeSet<Canary>,
    ) -> anyhow::Result<bool> {
        let binary = std::env::current_exe()?;
        let first_seed = seed_of(&commit());
        let lasts = Duration::try_from_secs_f64(minutes * 60.0)?;
        let campaign = Campaign { binary, scenarios, first_seed, lasts, jobs: self.jobs, canaries };
        let known = Mutex::new(BTreeSet::new());
        let summary = campaign.run(&|run| self.report(run, &known), &progress);
        if std::io::stderr().is_terminal() {
            eprintln!();
        }
        if self.json {
            println!("{}", serde_json::to_string_pretty(&summary)?);
        } else {
            print!("{}", summary.text());
        }
        Ok(summary.is_good())
    }

    /// Tells of a failure, and keeps the plan of the first one that a checker found.
    fn report(&self, run: &ChildRun, known: &Mutex<BTreeSet<String>>) {
        let Ok(scenario) = find(&run.scenario) else { return };
        let mut plan = scenario.plan(run.seed);
        plan.canaries = self.canary.iter().copied().collect();
        eprintln!("\n{}", failure(&plan, &run.report, &format!("{} {}", run.scenario, run.seed)));
        let checker = run.checker().unwrap_or_default().to_owned();
        let is_new = known.lock().is_ok_and(|mut known| known.insert(checker));
        if is_new && plan.canaries.is_empty() {
            let path = files::plans().join(format!("{}-{}.json", run.scenario, run.seed));
            match files::write(&path, &plan.text()) {
                Ok(()) => eprintln!("  kept as {}; shrink it", path.display()),
                Err(error) => eprintln!("  the plan could not be kept: {error:#}"),
            }
        }
    }
}

/// The scenarios that a list of names stands for. A scenario goes before a subject of the same name; `transactions/` is the subject.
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
    Ok(chosen)
}

/// One round of a sweep: each scenario has as many turns as its subject lists seeds, spread evenly over the round.
fn turns(chosen: &[&str]) -> Vec<&'static str> {
    let all = SUBJECTS.iter().flat_map(|subject| subject.scenarios);
    let mut turns = Vec::new();
    for (index, (scenario, count)) in all.filter(|(scenario, _)| chosen.contains(&scenario.name)).enumerate() {
        // A place between 0 and 1 for each scenario, so that subjects are mixed in a sweep that ends within a round.
        let phase = (index as f64 * 0.618).fract();
        turns.extend((0..*count).map(|turn| ((turn as f64 + phase) / *count as f64, scenario.name)));
    }
    turns.sort_by(|a, b| a.0.total_cmp(&b.0));
    turns.into_iter().map(|(_, name)| name).collect()
}

fn progress(summary: &Summary) {
    if std::io::stderr().is_terminal() {
        eprint!("\r{}   ", summary.progress());
        let _ = std::io::stderr().flush();
    } else if (summary.wall_s as u64).is_multiple_of(10) {
        eprintln!("{}", summary.progress());
    }
}
