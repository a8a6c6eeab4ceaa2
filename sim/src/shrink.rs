//! Shrinks a failing plan: removes faults, messages, clients, machines and settings, and shortens times, as long as the
//! same checker still fails.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use metaq::config::broker::BrokerSettings;
use metaq::config::nameserver::NameServerSettings;
use parking_lot::Mutex;

use crate::children::{ChildRun, child_of_plan, in_parallel};
use crate::net::Quality;
use crate::plan::{Client, Plan};
use crate::security::Security;
use crate::settings::is_drawn;

/// The result of shrinking a plan.
pub struct Shrunk {
    /// The smallest plan found that still fails.
    pub plan: Plan,
    /// The failing run of the shrunk plan.
    pub run: ChildRun,
    /// The number of runs that shrinking took.
    pub runs: usize,
    /// The CPU time that shrinking took, in milliseconds.
    pub cpu_ms: u64,
}

/// The budget for shrinking a plan.
#[derive(Clone, Debug)]
pub struct Effort {
    /// The simulator executable.
    pub binary: PathBuf,
    /// The number of parallel runs.
    pub jobs: usize,
    /// The approximate limit on the number of runs.
    pub runs_max: usize,
    /// The approximate limit on the total CPU time, in milliseconds.
    pub cpu_ms_max: u64,
    /// How many task schedules are tried for each candidate plan. A smaller plan may fail only under another schedule.
    pub schedules: u64,
}

struct Shrinker<'a> {
    effort: &'a Effort,
    checker: String,
    runs: AtomicUsize,
    cpu_ms: AtomicU64,
    best: Plan,
}

/// Shrinks a plan; `None` if it does not fail.
pub fn shrink(plan: &Plan, effort: &Effort, progress: &dyn Fn(&Plan, usize)) -> Option<Shrunk> {
    let first = child_of_plan(&effort.binary, plan, None);
    let checker = first.checker()?.to_owned();
    let runs = AtomicUsize::new(1);
    let cpu_ms = AtomicU64::new(first.report.cpu_ms);
    let mut shrinker = Shrinker { effort, checker, runs, cpu_ms, best: plan.clone() };
    shrinker.cut_the_tail(&first);
    loop {
        let before = shrinker.best.clone();
        for step in [
            Shrinker::fewer_workloads,
            Shrinker::fewer_faults,
            Shrinker::fewer_steps,
            Shrinker::earlier_triggers,
            Shrinker::fewer_clients,
            Shrinker::fewer_sends,
            Shrinker::fewer_machines,
            Shrinker::usual_settings,
            Shrinker::shorter,
        ] {
            step(&mut shrinker);
            progress(&shrinker.best, shrinker.runs.load(Ordering::Relaxed));
        }
        if shrinker.best == before || shrinker.is_budget_spent() {
            break;
        }
    }
    let Shrinker { best, runs, cpu_ms, .. } = shrinker;
    let run = child_of_plan(&effort.binary, &best, None);
    let cpu_ms = cpu_ms.into_inner() + run.report.cpu_ms;
    Some(Shrunk { plan: best, run, runs: runs.into_inner() + 1, cpu_ms })
}

impl Shrinker<'_> {
    fn is_budget_spent(&self) -> bool {
        self.runs.load(Ordering::Relaxed) >= self.effort.runs_max
            || self.cpu_ms.load(Ordering::Relaxed) >= self.effort.cpu_ms_max
    }

    /// Runs `candidate` under several task schedules, and returns it with the first schedule under which the same
    /// checker fails.
    fn failing(&self, candidate: &Plan) -> Option<Plan> {
        for number in 0..self.effort.schedules {
            if self.is_budget_spent() {
                return None;
            }
            let mut candidate = candidate.clone();
            candidate.schedule = candidate.schedule.wrapping_add(number);
            self.runs.fetch_add(1, Ordering::Relaxed);
            let run = child_of_plan(&self.effort.binary, &candidate, None);
            self.cpu_ms.fetch_add(run.report.cpu_ms, Ordering::Relaxed);
            if run.checker() == Some(&self.checker) {
                return Some(candidate);
            }
        }
        None
    }

    /// Makes the first candidate that still fails the best plan, and returns its index.
    fn take_first(&mut self, candidates: &[Plan]) -> Option<usize> {
        let jobs = self.effort.jobs.max(1);
        for (round, some) in candidates.chunks(jobs).enumerate() {
            let results = Mutex::new(vec![None; some.len()]);
            in_parallel(jobs, some.len(), &|index| {
                let failing = self.failing(&some[index]);
                results.lock()[index] = failing;
                true
            });
            let results = results.into_inner();
            if let Some((index, Some(plan))) = results.into_iter().enumerate().find(|(_, plan)| plan.is_some()) {
                self.best = plan;
                return Some(round * jobs + index);
            }
        }
        None
    }

    /// Delta debugging: removes as many of the best plan's `count` parts as possible. `without` returns a copy of a
    /// plan that keeps only the parts with the given indexes.
    fn minimise(&mut self, count: usize, without: &dyn Fn(&Plan, &[usize]) -> Plan) {
        let whole = self.best.clone();
        let mut kept: Vec<usize> = (0..count).collect();
        if kept.is_empty() || self.take_first(&[without(&whole, &[])]).is_some() {
            return;
        }
        let mut pieces = 2;
        while kept.len() > 1 && !self.is_budget_spent() {
            let size = kept.len().div_ceil(pieces);
            let rests: Vec<Vec<usize>> = (0..kept.len())
                .step_by(size)
                .map(|from| [&kept[..from], &kept[(from + size).min(kept.len())..]].concat())
                .collect();
            let candidates: Vec<Plan> = rests.iter().map(|rest| without(&whole, rest)).collect();
            match self.take_first(&candidates) {
                Some(index) => {
                    kept = rests[index].clone();
                    pieces = (pieces - 1).max(2);
                }
                None if size == 1 => return,
                None => pieces = (pieces * 2).min(kept.len()),
            }
        }
    }

    /// Removes the faults that are scheduled after the violation, since they cannot have caused it.
    fn cut_the_tail(&mut self, first: &ChildRun) {
        let end = first.report.simulated_us.saturating_sub(first.report.began_us);
        let mut plan = self.best.clone();
        plan.faults.retain(|timed| timed.at_us <= end);
        if plan != self.best {
            self.take_first(&[plan]);
        }
    }

    fn fewer_faults(&mut self) {
        self.minimise(self.best.faults.len(), &|plan, kept| {
            let mut plan = plan.clone();
            plan.faults = kept.iter().map(|index| plan.faults[*index].clone()).collect();
            plan
        });
        self.minimise(self.best.lasting.len(), &|plan, kept| {
            let mut plan = plan.clone();
            plan.lasting = kept.iter().map(|index| plan.lasting[*index].clone()).collect();
            plan
        });
    }

    /// Makes triggers fire at an earlier occurrence of their event, so that more work can be removed. A fault that
    /// waits for the ninth commit needs nine transactions.
    fn earlier_triggers(&mut self) {
        for index in 0..self.best.faults.len() {
            let mut set_nth = |nth: &dyn Fn(u32) -> u32| {
                self.change(|plan| {
                    plan.faults[index].after.iter_mut().for_each(|trigger| trigger.nth = nth(trigger.nth).max(1))
                })
            };
            if !set_nth(&|_| 1) {
                while set_nth(&|nth| nth / 2) {}
            }
        }
    }

    fn fewer_workloads(&mut self) {
        self.minimise(self.best.workloads.len(), &|plan, kept| {
            let mut plan = plan.clone();
            plan.workloads = kept.iter().map(|index| plan.workloads[*index].clone()).collect();
            plan
        });
        // Try the plan without security, or at least without TLS, since a trace cannot decode encrypted frames.
        if !self.best.workloads.is_empty()
            && !self.change(|plan| plan.security = Security::Open)
            && self.best.security == Security::Tls
        {
            self.change(|plan| plan.security = Security::Users);
        }
    }

    /// Removes steps of the generated workload: first whole kinds of operations, then single steps. Each step has its
    /// own time and random numbers, so the others stay unchanged.
    fn fewer_steps(&mut self) {
        let rows = Vec::from_iter(BTreeSet::from_iter(self.best.steps().iter().map(|step| step.row.clone())));
        self.minimise(rows.len(), &|plan, kept| plan.with_steps(|_, step| kept.iter().any(|at| rows[*at] == step.row)));
        self.minimise(self.best.steps().len(), &|plan, kept| plan.with_steps(|at, _| kept.binary_search(&at).is_ok()));
    }

    fn fewer_clients(&mut self) {
        self.minimise(self.best.clients.len(), &|plan, kept| {
            let mut plan = plan.clone();
            plan.clients = kept.iter().map(|index| plan.clients[*index].clone()).collect();
            plan
        });
    }

    /// Removes sends. The pause before a removed send is added to the next one, so that all others keep their times.
    fn fewer_sends(&mut self) {
        let sends = self.best.clients.iter().map(|client| client.sends().len()).sum();
        self.minimise(sends, &|plan, kept| {
            let mut plan = plan.clone();
            let mut number = 0;
            for client in &mut plan.clients {
                let Client::Producer { sends, .. } = client else { continue };
                let mut pause = 0;
                sends.retain_mut(|send| {
                    pause += send.after_us;
                    let keep = kept.binary_search(&number).is_ok();
                    number += 1;
                    if keep {
                        send.after_us = std::mem::take(&mut pause);
                    }
                    keep
                });
            }
            plan
        });
    }

    fn fewer_machines(&mut self) {
        let least = |plan: &Plan| 1 + usize::from(plan.script().is_some_and(|script| script.has_spare));
        while self.best.brokers > least(&self.best) && self.change(|plan| plan.brokers -= 1) {}
        while self.best.failover.is_none() && self.best.nameservers > 1 && self.change(|plan| plan.nameservers -= 1) {}
    }

    /// Resets settings and options to their usual values. Settings that the scenario always sets are kept: its timeouts
    /// depend on them, and without them the same checker may fail for another reason.
    fn usual_settings(&mut self) {
        let keys = optional_settings(&self.best);
        self.minimise(keys.len(), &|plan, kept| {
            let mut plan = plan.clone();
            for (_, key) in keys.iter().enumerate().filter(|(index, _)| !kept.contains(index)) {
                plan.settings.remove(key);
                plan.nameserver_settings.remove(key);
            }
            plan
        });
        let thresholds = Vec::from_iter(self.best.thresholds.clone());
        self.minimise(thresholds.len(), &|plan, kept| Plan {
            thresholds: kept.iter().map(|index| thresholds[*index]).collect(),
            ..plan.clone()
        });
        if self.best.quirks {
            self.change(|plan| plan.quirks = false);
        }
        if self.best.named {
            self.change(|plan| plan.named = false);
        }
        if self.best.network != Quality::Lan {
            self.change(|plan| plan.network = Quality::Lan);
        }
        if !self.best.expect.is_empty() {
            self.change(|plan| plan.expect.clear());
        }
    }

    /// Shortens the plan's times, and makes its messages small and undelayed.
    fn shorter(&mut self) {
        while self.best.workload_us() > 1_000 && self.change(|plan| scale(plan, 2)) {}
        self.change(|plan| each_send(plan, &|send| send.bytes = send.bytes.min(20)));
        self.change(|plan| each_send(plan, &|send| send.delay_level = 0));
        self.change(|plan| each_send(plan, &|send| send.recall_ms = 0));
        self.change(|plan| each_send(plan, &|send| send.timer_ms = 0));
    }

    fn change(&mut self, change: impl Fn(&mut Plan)) -> bool {
        let mut plan = self.best.clone();
        change(&mut plan);
        plan != self.best && self.take_first(&[plan]).is_some()
    }
}

/// How many plans of a scenario are sampled to find out which of its settings are optional.
const SAMPLES: u64 = 32;

/// The keys of a plan's settings that may be removed: those that every plan picks at random, and those that have the
/// default value in some plan of its scenario.
fn optional_settings(plan: &Plan) -> Vec<String> {
    let defaults = BrokerSettings::default().to_properties() + &NameServerSettings::default().to_properties();
    let defaults: BTreeSet<(&str, &str)> = defaults.lines().filter_map(|line| line.split_once('=')).collect();
    let samples: Vec<Plan> =
        plan.scenario().iter().flat_map(|scenario| (0..SAMPLES).map(|seed| scenario.plan(seed))).collect();
    let is_default_in = |sample: &Plan, key: &str| {
        let value = sample.settings.get(key).or(sample.nameserver_settings.get(key));
        value.is_some_and(|value| defaults.contains(&(key, value.as_str())))
    };
    let keys = plan.settings.keys().chain(plan.nameserver_settings.keys());
    keys.filter(|key| is_drawn(key) || samples.iter().any(|sample| is_default_in(sample, key))).cloned().collect()
}

fn each_send(plan: &mut Plan, change: &dyn Fn(&mut crate::plan::Send)) {
    for client in &mut plan.clients {
        if let Client::Producer { sends, .. } = client {
            sends.iter_mut().for_each(change);
        }
    }
}

fn scale(plan: &mut Plan, by: u64) {
    each_send(plan, &|send| send.after_us /= by);
    for timed in &mut plan.faults {
        timed.at_us /= by;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenarios;

    #[test]
    fn only_settings_that_the_scenario_can_do_without_are_optional() {
        let mut plan = scenarios::find("broker_async_power_cut").expect("a scenario").plan(1);
        plan.settings.insert("maxIndexNum".into(), "64".into());
        let optional = optional_settings(&plan);
        assert!(plan.settings.contains_key("flushDiskType") && !optional.contains(&"flushDiskType".into()));
        assert!(optional.contains(&"maxIndexNum".into()), "{optional:?}");
    }
}
