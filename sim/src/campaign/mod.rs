//! A sweep: many simulated runs, each in a child process, and a summary of their failures and coverage. Some runs are
//! repeated to check determinism.

mod shares;
mod summary;

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use metaq::env::Canary;
use parking_lot::Mutex;

use self::shares::Shares;
pub use self::summary::{Effect, Failure, Part, Summary};
use crate::children::{ChildRun, child, in_parallel};
use crate::files::Stopwatch;
use crate::report::commit;
use crate::scenarios::SUBJECTS;
use crate::trace::Fnv;

/// One run in this many is repeated and compared, to check determinism. The number is prime because the scenarios run
/// round-robin: if it shared a divisor with their number, some scenarios would never be repeated.
const AUDIT_EVERY: usize = 47;

/// The parameters of a sweep over many simulated runs.
pub struct Campaign {
    /// The simulator's executable, which is started once for each run.
    pub binary: PathBuf,
    /// At least one scenario, and none twice.
    pub scenarios: Vec<&'static str>,
    pub extent: Extent,
    /// The number of runs in parallel.
    pub jobs: usize,
    /// The bugs planted in the product that are switched on for all runs.
    pub canaries: BTreeSet<Canary>,
    /// Once this flag is set, no further run begins.
    pub interrupted: Arc<AtomicBool>,
}

/// The size of a sweep: a range of seeds, or a time limit.
pub enum Extent {
    /// Runs each scenario with each of these seeds.
    Seeds(Range<u64>),
    /// One run of each scenario, and further runs until the time is up.
    Time {
        /// The seed of the first run; each further run has the next seed.
        first_seed: u64,
        /// Real time from the beginning of the sweep.
        lasts: Duration,
    },
}

/// A callback that gets each failed run, or the summary so far.
type Listener<'a, T> = &'a (dyn Fn(&T) + Sync);

/// Derives a sweep's first seed from a commit hash. The seed is short enough to be typed.
pub fn seed_of(commit: &str) -> u64 {
    let mut hash = Fnv::EMPTY;
    hash.bytes(commit.as_bytes());
    hash.0 >> 34
}

impl Campaign {
    /// Runs the sweep. Calls `failed` for each failure at once, and `progress` about once a second.
    pub fn run(&self, failed: Listener<'_, ChildRun>, progress: Listener<'_, Summary>) -> Summary {
        let first_seed = match &self.extent {
            Extent::Seeds(seeds) => seeds.start,
            Extent::Time { first_seed, .. } => *first_seed,
        };
        let summary = Mutex::new(Summary::new(commit(), first_seed, &self.scenarios));
        let sweep = Running { campaign: self, stopwatch: Stopwatch::start(), summary, failed, progress };
        match &self.extent {
            Extent::Seeds(seeds) => sweep.with_seeds(seeds),
            Extent::Time { first_seed, lasts } => sweep.for_time(*first_seed, *lasts),
        }

        let mut summary = sweep.summary.into_inner();
        summary.wall_s = sweep.stopwatch.elapsed().as_secs_f64();
        summary.interrupted = self.is_interrupted();
        summary.finish();
        summary
    }

    fn is_interrupted(&self) -> bool {
        self.interrupted.load(Ordering::Relaxed)
    }

    /// The chosen scenarios, each with its weight: the number of seeds that [`SUBJECTS`] lists for it.
    fn weights(&self) -> Vec<(&'static str, u64)> {
        let all = SUBJECTS.iter().flat_map(|subject| subject.scenarios);
        all.map(|(scenario, seeds)| (scenario.name, *seeds)).filter(|(name, _)| self.scenarios.contains(name)).collect()
    }
}

/// A sweep in progress.
struct Running<'a> {
    campaign: &'a Campaign,
    stopwatch: Stopwatch,
    summary: Mutex<Summary>,
    failed: Listener<'a, ChildRun>,
    progress: Listener<'a, Summary>,
}

impl Running<'_> {
    fn with_seeds(&self, seeds: &Range<u64>) {
        let Campaign { scenarios, jobs, .. } = self.campaign;
        let count = ((seeds.end - seeds.start) as usize).saturating_mul(scenarios.len());
        in_parallel(*jobs, count, &|index| {
            let seed = seeds.start + (index / scenarios.len()) as u64;
            self.make_run(index, scenarios[index % scenarios.len()], seed)
        });
    }

    fn for_time(&self, first_seed: u64, lasts: Duration) {
        let shares = Mutex::new(Shares::new(&self.campaign.weights()));
        in_parallel(self.campaign.jobs, usize::MAX, &|index| {
            let began = self.stopwatch.elapsed();
            let Some(turn) = shares.lock().next(began < lasts) else { return false };
            let goes_on = self.make_run(index, turn.scenario, first_seed + index as u64);
            shares.lock().charge(turn, self.stopwatch.elapsed() - began);
            goes_on
        });
    }

    /// Executes the sweep's run of this index and adds it to the summary. Returns false once the sweep is interrupted.
    fn make_run(&self, index: usize, scenario: &str, seed: u64) -> bool {
        let Some(run) = self.child(scenario, seed) else { return false };
        let again = if index.is_multiple_of(AUDIT_EVERY) { self.child(scenario, seed) } else { None };

        let mut summary = self.summary.lock();
        if !run.passed {
            (self.failed)(&run);
        }
        summary.add(&run, again.as_ref());
        let wall_s_before = std::mem::replace(&mut summary.wall_s, self.stopwatch.elapsed().as_secs_f64());
        if summary.wall_s.trunc() > wall_s_before.trunc() {
            (self.progress)(&summary);
        }
        true
    }

    /// Executes one run in a child process; `None` if the sweep is interrupted. Ctrl-C also ends the children, perhaps
    /// before this process has seen the signal.
    fn child(&self, scenario: &str, seed: u64) -> Option<ChildRun> {
        let Campaign { binary, canaries, interrupted, .. } = self.campaign;
        if self.campaign.is_interrupted() {
            return None;
        }
        let run = child(binary, scenario, seed, canaries);
        if run.interrupted {
            interrupted.store(true, Ordering::Relaxed);
            return None;
        }
        Some(run)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_commit_has_seeds_of_its_own() {
        assert_ne!(seed_of("a320a33"), seed_of("a320a34"));
        assert!(seed_of("a320a33") < 1 << 30);
    }
}
