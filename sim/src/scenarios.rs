//! The scenarios, by name and by subject.

use std::sync::Arc;

use anyhow::Context;
use futures::future::{FutureExt, LocalBoxFuture};

use crate::draft::Draft;
use crate::plan::Plan;
use crate::stage;
use crate::world::Verdict;
use crate::world::World;

#[path = "../scenarios/broker_death.rs"]
mod broker_death;
#[path = "../scenarios/heartbeat_timeout.rs"]
mod heartbeat_timeout;
#[path = "../scenarios/slave_lag.rs"]
mod slave_lag;
#[path = "../scenarios/half_message_back_check.rs"]
mod half_message_back_check;

#[path = "../scenarios/access/mod.rs"]
mod access;
#[path = "../scenarios/accounting/mod.rs"]
pub(crate) mod accounting;
#[path = "../scenarios/commands/mod.rs"]
pub(crate) mod commands;
#[path = "../scenarios/failover/mod.rs"]
pub(crate) mod failover;
#[path = "../scenarios/groups/mod.rs"]
mod groups;
#[path = "../scenarios/library/mod.rs"]
mod library;
#[path = "../scenarios/nameserver/mod.rs"]
pub(crate) mod nameserver;
#[path = "../scenarios/pop/mod.rs"]
pub(crate) mod pop;
#[path = "../scenarios/production/mod.rs"]
pub(crate) mod production;
#[path = "../scenarios/promotion/mod.rs"]
mod promotion;
#[path = "../scenarios/replication/mod.rs"]
pub(crate) mod replication;
#[path = "../scenarios/store/mod.rs"]
pub(crate) mod store;
#[path = "../scenarios/swarm/mod.rs"]
mod swarm;
#[path = "../scenarios/tier/mod.rs"]
mod tier;
#[path = "../scenarios/timers/mod.rs"]
mod timers;
#[path = "../scenarios/topics/mod.rs"]
pub(crate) mod topics;
#[path = "../scenarios/transactions/mod.rs"]
mod transactions;

/// A kind of simulated test. Each seed turns it into one run.
#[derive(Clone, Copy)]
pub struct Scenario {
    /// The scenario's name on the command line.
    pub name: &'static str,
    /// The coverage mark (one of [`crate::marks::all`]) of the state that the scenario exists to test. At least half of
    /// its runs must reach it.
    pub mark: &'static str,
    /// A one-line description of the scenario.
    pub story: &'static str,
    /// Declares the machines, clients and faults of the scenario's plans.
    pub draft: fn(&mut Draft),
    /// Executes a plan in a fresh world.
    pub play: fn(World, Arc<Plan>) -> LocalBoxFuture<'static, Verdict>,
}

impl Scenario {
    /// Creates a scenario whose plans [`stage::play`] executes: a cluster with clients and faults.
    pub const fn new(name: &'static str, story: &'static str, draft: fn(&mut Draft)) -> Scenario {
        Scenario { name, mark: "", story, draft, play: |world, plan| stage::play(world, plan).boxed_local() }
    }

    /// Sets the [`Scenario::mark`] that the runs must reach.
    pub const fn reaches(self, mark: &'static str) -> Scenario {
        Scenario { mark, ..self }
    }

    /// Builds the scenario's plan for a seed.
    pub fn plan(&self, seed: u64) -> Plan {
        let mut draft = Draft::new(self.name, seed);
        (self.draft)(&mut draft);
        draft.finish()
    }
}

/// The scenarios of one subject: a folder of `scenarios/`.
#[non_exhaustive]
pub struct Subject {
    /// The folder's name.
    pub name: &'static str,
    /// The subject's heading in `sim list`.
    pub about: &'static str,
    /// Each scenario with its weight in a timed sweep, as a number of seeds. `runs.txt` lists the seeds of the tests.
    pub scenarios: &'static [(Scenario, u64)],
}

/// The four scenarios to read first. Their files are directly in `scenarios/`.
const FIRST: Subject = Subject {
    name: "first",
    about: "Start here",
    scenarios: &[
        (broker_death::SCENARIO, 5),
        (heartbeat_timeout::SCENARIO, 5),
        (slave_lag::SCENARIO, 5),
        (half_message_back_check::SCENARIO, 5),
    ],
};

/// Scenarios that were renamed: the former name and the present one.
const FORMER_NAMES: &[(&str, &str)] = &[("heartbeat_time_out", "heartbeat_timeout")];

/// All subjects (folders of scenarios), in reading order.
pub const SUBJECTS: &[Subject] = &[
    FIRST,
    production::SUBJECT,
    store::SUBJECT,
    topics::SUBJECT,
    nameserver::SUBJECT,
    replication::SUBJECT,
    promotion::SUBJECT,
    failover::SUBJECT,
    commands::SUBJECT,
    tier::SUBJECT,
    timers::SUBJECT,
    transactions::SUBJECT,
    groups::SUBJECT,
    accounting::SUBJECT,
    pop::SUBJECT,
    library::SUBJECT,
    access::SUBJECT,
    swarm::SUBJECT,
];

/// All scenarios, in the order of [`SUBJECTS`].
pub const ALL: &[Scenario] = &{
    let mut all = [SUBJECTS[0].scenarios[0].0; count()];
    let mut next = 0;
    let mut subject = 0;
    while subject < SUBJECTS.len() {
        let mut index = 0;
        while index < SUBJECTS[subject].scenarios.len() {
            all[next] = SUBJECTS[subject].scenarios[index].0;
            next += 1;
            index += 1;
        }
        subject += 1;
    }
    all
};

const fn count() -> usize {
    let mut count = 0;
    let mut subject = 0;
    while subject < SUBJECTS.len() {
        count += SUBJECTS[subject].scenarios.len();
        subject += 1;
    }
    count
}

/// Finds a scenario by its current or former name.
pub fn find(name: &str) -> Option<&'static Scenario> {
    let name = FORMER_NAMES.iter().find(|(former, _)| *former == name).map_or(name, |(_, present)| present);
    ALL.iter().find(|scenario| scenario.name == name)
}

impl Plan {
    /// Parses and validates a plan in JSON.
    pub fn parse(text: &str) -> anyhow::Result<Plan> {
        let plan: Plan = serde_json::from_str(text)
            .map_err(|error| {
                let misspelt = serde_json::from_str(text).ok().and_then(|json| crate::faults::misspelt(&json));
                misspelt.map_or_else(|| error.into(), anyhow::Error::msg)
            })
            .context("this is no plan")?;
        plan.scenario()?;
        plan.config()?;
        plan.nameserver_config()?;
        anyhow::ensure!(plan.brokers > 0 && plan.nameservers > 0, "a plan needs a NameServer and a broker");
        crate::workload::validate(&plan)?;
        plan.faults
            .iter()
            .map(|timed| &timed.fault)
            .chain(&plan.lasting)
            .try_for_each(|fault| fault.validate(plan.brokers))?;
        Ok(plan)
    }

    /// Looks up the scenario that executes the plan.
    pub fn scenario(&self) -> anyhow::Result<&'static Scenario> {
        find(&self.scenario).with_context(|| format!("no scenario `{}`; `sim list` names them", self.scenario))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn every_scenario_has_a_name_of_its_own_and_a_known_mark() {
        let names = ALL.iter().map(|scenario| scenario.name).chain(FORMER_NAMES.iter().map(|(former, _)| *former));
        assert_eq!(names.collect::<BTreeSet<_>>().len(), ALL.len() + FORMER_NAMES.len());
        for scenario in ALL {
            assert!(crate::marks::all().any(|mark| mark == scenario.mark), "{}: `{}`", scenario.name, scenario.mark);
        }
    }

    #[test]
    fn former_names_are_found() {
        for (former, present) in FORMER_NAMES {
            assert_eq!(find(former).map(|scenario| scenario.name), Some(*present));
        }
    }
}
