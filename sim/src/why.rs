//! Finds the moment at which a violation became inevitable. The run is repeated up to some moment and branches from
//! there: without the remaining faults, and with other latencies and another order of tasks.

use std::path::PathBuf;
use std::time::Duration;

use parking_lot::Mutex;

use crate::children::{child_of_plan, in_parallel};
use crate::faults::Fault;
use crate::plan::Plan;
use crate::runner::Outcome;
use crate::trace::Noted;
use crate::transcript::{Line, Strike, strikes};
use crate::triggers::{self, Trigger};

/// A fault's time in the plan and in the trace differ by less than this.
const TIMER_SLACK: Duration = Duration::from_millis(1);

/// The budget of the search for the moment at which a violation became inevitable.
#[derive(Clone, Debug)]
pub struct Effort {
    /// The simulator executable.
    pub binary: PathBuf,
    /// The number of parallel runs.
    pub jobs: usize,
    /// How many different continuations of the run are tried from each moment.
    pub branches: u64,
}

/// A moment of a failed run, and how many of the alternative continuations from it failed too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Moment {
    /// The simulated time at which the continuations branch off.
    pub at: Duration,
    /// How many continuations failed with the same checker as the original run.
    pub failed: u64,
}

/// The interval of a run in which its violation became inevitable.
pub struct Answer {
    /// All moments from which continuations were tried, sorted by time.
    pub curve: Vec<Moment>,
    /// The last moment from which some continuation still passes, or `None` if all fail from the beginning.
    pub open: Option<Duration>,
    /// The first moment from which every continuation fails, or `None` if some pass even from the last moment.
    pub inevitable: Option<Duration>,
    /// The first events between `open` and `inevitable`.
    pub between: Vec<Noted>,
}

impl Answer {
    /// The lines of the trace from the interval in which the violation became inevitable: from the last moment at which
    /// the run could still pass (`open`) to the first at which it could not (`inevitable`).
    pub fn deciding<'a>(&'a self, lines: &'a [Line]) -> impl Iterator<Item = &'a Line> {
        lines.iter().filter(|line| self.open.is_some_and(|open| line.at >= open) && Some(line.at) < self.inevitable)
    }
}

/// The faults of a run that its scenario's code injected. Unlike those of the plan, a branch cannot leave them out.
pub fn faults_in_code<'a>(plan: &Plan, outcome: &'a Outcome) -> Vec<&'a Noted> {
    let planned = || plan.faults.iter().map(|timed| &timed.fault).chain(&plan.lasting);
    let is_in_code = |strike: &&Strike| !strike.is_reaction && !planned().any(|fault| is_of(strike, fault));
    strikes(&outcome.recording)
        .iter()
        .filter(is_in_code)
        .map(|strike| &outcome.recording.events[strike.index])
        .collect()
}

/// Whether a fault in the trace is the `planned` one. The trace names machines where the plan may name roles.
fn is_of(strike: &Strike, planned: &Fault) -> bool {
    strike.fault.as_ref().is_some_and(|struck| planned.can_strike_as(struck))
}

/// Searches for the moment at which the violation in `outcome` became inevitable. Returns `None` if the run did not
/// fail.
pub fn why(plan: &Plan, outcome: &Outcome, effort: &Effort, progress: &dyn Fn(&Moment)) -> Option<Answer> {
    let checker = outcome.violation.as_ref()?.checker;
    let mut times: Vec<Duration> = outcome.recording.events.iter().map(|event| event.at).collect();
    times.retain(|at| *at >= outcome.began);
    times.dedup();
    let mut curve = Vec::new();
    let mut look = |at: Duration| {
        let failed = branches(&without_faults_from(plan, outcome, at), at, checker, effort);
        let moment = Moment { at, failed };
        progress(&moment);
        curve.push(moment);
        failed == effort.branches
    };
    // Bisect over the moments. Invariant: if the run is continued with other random choices from `low`, it sometimes
    // passes, and from `high` it always fails.
    let mut low = 0;
    let mut high = times.len().checked_sub(1)?;
    let lost_from_the_start = look(times[low]);
    let lost_at_the_end = look(times[high]);
    if !lost_from_the_start && lost_at_the_end {
        while high - low > 1 {
            let middle = low + (high - low) / 2;
            if look(times[middle]) {
                high = middle;
            } else {
                low = middle;
            }
        }
    }
    curve.sort_by_key(|moment| moment.at);
    let (open, inevitable) = match (lost_from_the_start, lost_at_the_end) {
        (true, _) => (None, Some(times[0])),
        (false, false) => (times.last().copied(), None),
        (false, true) => (Some(times[low]), Some(times[high])),
    };
    // `open` is the last tried time from which a rerun without further faults could still pass, and `inevitable` the
    // first from which all reruns fail. A rerun branches off before the events of its time, so the deciding event is at
    // or after `open`, and before `inevitable`.
    let within = |event: &&Noted| open.is_some_and(|open| event.at >= open) && Some(event.at) < inevitable;
    let between = outcome.recording.events.iter().filter(within).take(20).cloned().collect();
    Some(Answer { curve, open, inevitable, between })
}

/// Returns the plan for continuations that branch off at `at`. The run is the same until then, and no fault strikes
/// afterwards.
///
/// Later faults stay in the plan with a trigger that never fires, because scenarios derive the time of healing from
/// them. A trigger that is still armed at `at` does nothing after the branch.
fn without_faults_from(plan: &Plan, outcome: &Outcome, at: Duration) -> Plan {
    let mut plan = plan.clone();
    let mut earlier = strikes(&outcome.recording);
    earlier.retain(|strike| strike.at < at);
    // Timers fire slightly late, so only the trace shows whether a fault struck before `at`.
    let has_struck = |fault: &Fault, due: Duration| {
        earlier.iter().any(|strike| strike.at + TIMER_SLACK >= due && is_of(strike, fault))
    };
    for timed in &mut plan.faults {
        if timed.after.is_none() && !has_struck(&timed.fault, outcome.began + Duration::from_micros(timed.at_us)) {
            let event = triggers::Moment::Step(String::new());
            let within_us = timed.fault.lasts().as_micros() as u64;
            timed.after = Some(Trigger { event, on: None, nth: u32::MAX, delay_us: 0, within_us });
        }
    }
    if !plan.lasting.iter().any(|fault| has_struck(fault, outcome.began)) {
        plan.lasting.clear();
    }
    plan
}

/// Runs continuations that branch off at `at`, and returns how many of them fail with `checker`.
fn branches(plan: &Plan, at: Duration, checker: &str, effort: &Effort) -> u64 {
    let failed = Mutex::new(0);
    in_parallel(effort.jobs, effort.branches as usize, &|index| {
        let run = child_of_plan(&effort.binary, plan, Some((at.as_micros() as u64, index as u64)));
        *failed.lock() += u64::from(run.checker() == Some(checker));
        true
    });
    failed.into_inner()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::faults::ProcessFault;
    use crate::plan::Timed;
    use crate::scenarios;
    use crate::trace::Recording;
    use crate::trace::What;
    use crate::world::NodeId;

    /// A run with a kill from the plan at 2 s, and a power cut from the scenario's code at 5 s.
    fn failed_run() -> (Plan, Outcome) {
        let mut plan = scenarios::ALL[0].plan(1);
        let fault = Fault::Process(ProcessFault::Kill { machine: "broker-0".into(), down_us: 700 });
        let noted = |seconds, node, what, words: &str| Noted {
            at: Duration::from_secs(seconds),
            node: NodeId(node),
            what,
            numbers: Default::default(),
            words: words.into(),
        };
        let json = serde_json::to_string(&fault).unwrap();
        let events =
            vec![noted(2, 0, What::Fault, &json), noted(2, 1, What::Killed, ""), noted(5, 1, What::PowerCut, "")];
        plan.faults = vec![Timed { at_us: 999_999, after: None, fault }];
        let recording = Recording { names: vec!["world".into(), "broker-0".into()], events };
        let began = Duration::from_secs(1);
        let simulated = Duration::from_secs(9);
        (plan, Outcome { violation: None, hash: 0, events: 3, simulated, began, recording })
    }

    #[test]
    fn faults_in_code_are_those_that_the_plan_lacks() {
        let (plan, outcome) = failed_run();
        assert_eq!(Vec::from_iter(faults_in_code(&plan, &outcome).iter().map(|event| event.what)), [What::PowerCut]);
    }

    #[test]
    fn a_fault_on_a_role_is_the_one_that_struck_its_holder() {
        let (mut plan, outcome) = failed_run();
        let kill = |down_us| Fault::Process(ProcessFault::Kill { machine: "@master".into(), down_us });
        plan.faults[0].fault = kill(700);
        assert_eq!(faults_in_code(&plan, &outcome).len(), 1);
        assert_eq!(without_faults_from(&plan, &outcome, Duration::from_secs(3)).faults, plan.faults);
        plan.faults[0].fault = kill(800);
        assert_eq!(faults_in_code(&plan, &outcome).len(), 2);
    }

    #[test]
    fn a_branch_loses_later_faults_and_heals_at_the_same_time() {
        let (plan, outcome) = failed_run();
        let early = without_faults_from(&plan, &outcome, Duration::from_secs(2));
        assert!(early.faults[0].after.is_some());
        assert_eq!(early.faults_end(), plan.faults_end());
        assert_eq!(without_faults_from(&plan, &outcome, Duration::from_secs(3)).faults, plan.faults);
    }
}
