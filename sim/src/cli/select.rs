//! `sim select`: chooses the runs that the test suite executes.

use std::process::ExitCode;

use sim::selection::{List, Measured, Reach, Tier, measure, measure_fixed, measure_for_marks, select, summary};
use sim::{canaries, files};

/// The command's arguments.
#[derive(clap::Args)]
pub struct Select {
    /// Runs at the same time.
    #[arg(long, default_value_t = 2)]
    jobs: usize,
    /// Selects among the runs that were measured last, after a change of the budget, the fixed runs or marks.txt.
    #[arg(long)]
    reuse: bool,
}

impl Select {
    /// Measures the candidate runs, selects among them, and writes the lists. Fails if a planted bug is not found or a
    /// mark (a named coverage point) is not reached, but writes the lists all the same.
    pub fn run(self) -> anyhow::Result<ExitCode> {
        let mut reach = Reach::read()?;
        let former = List::read()?;
        let all_found = self.reuse || self.hunt_and_measure()?;
        let mut measured: Vec<Measured> = serde_json::from_str(&files::read(&files::measured_runs())?)?;
        let binary = std::env::current_exe()?;
        measure_fixed(&binary, &former, &mut measured)?;
        measure_for_marks(&binary, &reach, &mut measured)?;
        files::write(&files::measured_runs(), &serde_json::to_string(&measured)?)?;
        let list = select(&measured, &former);
        let unreached = reach.update(&list, &measured);
        unreached.iter().for_each(|mark| eprintln!("NOT REACHED {mark}"));
        files::write(&files::reach(), &reach.to_string())?;
        let [quick, long] = [Tier::Quick, Tier::Long].map(|tier| summary(&list, &measured, tier));
        let path = files::selected_runs();
        let head = "The runs of the tests. `cargo sim select` keeps the fixed ones, and writes the rest. Times are of its optimized build.";
        files::write(&path, &format!("# {head}\n# {quick}\n# {long}\n\n{list}"))?;
        println!("{quick}\n{long}\nwritten to {}", path.display());
        Ok(if all_found && unreached.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    }

    /// Searches for seeds that expose the planted bugs, and measures the candidate runs. Returns whether every planted
    /// bug was found.
    fn hunt_and_measure(&self) -> anyhow::Result<bool> {
        let binary = std::env::current_exe()?;
        eprintln!("hunting the planted bugs");
        let hunts = canaries::hunt_all(&binary, "", &files::read(&files::hunts())?, self.jobs, &|hunt| {
            if !hunt.found {
                eprintln!("NOT FOUND {} in {} after {} seeds", hunt.canary, hunt.scenario, hunt.seeds);
            }
        });
        files::write(&files::hunts(), &canaries::table(&hunts))?;
        eprintln!("measuring the scenarios and kept plans");
        let measured = measure(&binary, &hunts, self.jobs)?;
        files::write(&files::measured_runs(), &serde_json::to_string(&measured)?)?;
        Ok(hunts.iter().all(|hunt| hunt.found))
    }
}
