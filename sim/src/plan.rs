//! A run as data: what a scenario and a seed expand into, and what a failure is kept as.
//!
//! Everything random that a person may want to take out or change stands here: machines, settings, what clients do, what
//! goes wrong and when. Each part was drawn from a stream of its own and is absolute, so taking one out leaves the
//! others as they were. What is left to the seed while the plan runs (latencies, how a write tears, the order of tasks)
//! also comes from streams by purpose.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::time::Duration;

use anyhow::Context;
use metaq::config::broker::{BrokerConfig, FlushDiskType};
use metaq::config::nameserver::NameServerSettings;
use metaq::env::Canary;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::draft::usual_settings;
use crate::faults::{role, Fault, Harm, ProcessFault, Roster};
use crate::interruptions::Interruptions;
use crate::scenarios::{self, Scenario};
use crate::security::Security;
use crate::thresholds::Thresholds;
use crate::triggers::Trigger;
use crate::workload::generated::{Script, Step};
use crate::workload::Work;

/// The one key of [`Plan::settings`] that [`BrokerConfig`] lacks.
pub(crate) const RECORD_HOURS: &str = "changesReservedTime";
/// A key of [`Layout::members`].
pub(crate) const MIN_IN_SYNC: &str = "minInSyncReplicas";

/// A run as data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Plan {
    /// The scenario that plays it.
    pub scenario: String,
    /// Fixes latencies, torn writes and what programs draw.
    pub seed: u64,
    /// Fixes the order of tasks.
    pub schedule: u64,
    /// Whether this plan must fail, and by which checker: for a planted bug. A kept plan without it must pass.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub violates: Option<String>,
    /// Planted bugs that are on.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub canaries: BTreeSet<Canary>,
    /// Number of NameServers: `ns-0` and so on.
    pub nameservers: usize,
    /// Number of brokers: `broker-0` and so on.
    pub brokers: usize,
    /// Number of slaves of each broker: `broker-0-slave-1` and so on.
    #[serde(default, skip_serializing_if = "is_default")]
    pub slaves: usize,
    /// Controllers elect the masters. Each broker then has `1 + slaves` equal members: `broker-0-a` and so on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failover: Option<Layout>,
    /// What all servers enforce.
    #[serde(default, skip_serializing_if = "is_default")]
    pub security: Security,
    /// How links are.
    pub network: Quality,
    /// Whether rare but legal behaviour inside the product is forced (`Env::buggify`).
    pub quirks: bool,
    /// Page sizes, round sizes and other thresholds of the product that are smaller than in the shipped build.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub thresholds: Thresholds,
    /// Whether NameServers are called by their machines' names, not by addresses.
    #[serde(default, skip_serializing_if = "is_default")]
    pub named: bool,
    /// Settings of all brokers, by RocketMQ's keys, where they are not the usual ones of simulations.
    pub settings: BTreeMap<String, String>,
    /// Settings of all NameServers, where they are not the defaults.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub nameserver_settings: BTreeMap<String, String>,
    /// Producers and consumers.
    pub clients: Vec<Client>,
    /// Applications and operators, each with its own topics and checkers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub workloads: Vec<Work>,
    /// Commands, and where they are interrupted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interruptions: Option<Interruptions>,
    /// What goes wrong, and when.
    pub faults: Vec<Timed>,
    /// What stays broken while the rest must go on: it begins when the faults above have ended.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lasting: Vec<Fault>,
    /// How long the run goes on at least, from the workload's begin.
    #[serde(default, skip_serializing_if = "is_default")]
    pub rest_ms: u64,
    /// What must hold besides the promises of every run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub expect: Vec<Expect>,
}

/// A cluster with automatic failover.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Layout {
    /// NameServers have machines of their own. Otherwise they run in the processes of the first members.
    #[serde(skip_serializing_if = "is_default")]
    pub apart: bool,
    /// The last member of the first broker is an `asyncLearner`.
    #[serde(skip_serializing_if = "is_default")]
    pub learner: bool,
    /// Everything starts without the flags for failover, and the first member is a SYNC_MASTER.
    #[serde(skip_serializing_if = "is_default")]
    pub by_hand: bool,
    /// Further settings of all members.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub members: BTreeMap<String, String>,
    /// Settings of all controllers.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub controllers: BTreeMap<String, String>,
}

impl Layout {
    /// The least size of an in-sync set.
    pub(crate) fn min_in_sync(&self) -> usize {
        self.members.get(MIN_IN_SYNC).and_then(|value| value.parse().ok()).unwrap_or(2)
    }
}

/// How links are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Quality {
    /// All as in a good data centre.
    Lan,
    /// Each as the seed gives it, from good to poor.
    Mixed,
}

/// A fault and its time after the workload's begin, in microseconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timed {
    /// When it happens, or begins to wait for its trigger.
    pub at_us: u64,
    /// The event that it waits for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<Trigger>,
    /// What happens.
    #[serde(flatten)]
    pub fault: Fault,
}

/// A client machine and what it does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Client {
    /// Sends messages, one after the other.
    Producer {
        /// The machine.
        name: String,
        /// What it sends.
        sends: Vec<Send>,
    },
    /// A consumer group on one machine.
    Consumer {
        /// The machine.
        name: String,
        /// The group.
        group: String,
        /// Of 1,000 messages, how many it hands back once.
        #[serde(default, skip_serializing_if = "is_default")]
        hands_back_per_mille: u64,
        /// When it starts.
        #[serde(default, skip_serializing_if = "is_default")]
        at_us: u64,
    },
    /// Looks messages up at every broker and slave while producers send.
    Seeker {
        /// The machine.
        name: String,
        /// The longest pause between two looks at one of them.
        pause_ms: u64,
    },
}

/// One message to be sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Send {
    /// Pause before it.
    pub after_us: u64,
    /// The message's number, which no other of the plan has.
    pub message: u64,
    /// Size of its body.
    pub bytes: u32,
    /// Which queue, counted through the queues the client knows.
    pub queue: u32,
    /// The delay level, from 1 on.
    #[serde(default, skip_serializing_if = "is_default")]
    pub delay_level: u32,
    /// Milliseconds that it waits in the timer; 0 is no time of its own.
    #[serde(default, skip_serializing_if = "is_default")]
    pub timer_ms: u32,
    /// Milliseconds after its answer at which it is taken back; 0 is never.
    #[serde(default, skip_serializing_if = "is_default")]
    pub recall_ms: u32,
    /// How it follows the one before.
    #[serde(default, skip_serializing_if = "is_default")]
    pub manner: Manner,
}

/// How a send follows the one before it. All but the first have no pause, and go to the same broker in the same write.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Manner {
    /// When that has ended.
    #[default]
    Alone,
    /// In one batch with it.
    Batched,
    /// In a request of its own.
    Pipelined,
    /// In a request of its own that gets no answer.
    Oneway,
}

/// What must hold in a run besides the promises of every run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Expect {
    /// Every send is acknowledged.
    NoFailures,
    /// Nothing is delivered twice.
    NoDuplicates,
    /// Timed messages come within so many milliseconds of their time.
    TimedWithin(u64),
    /// Of 1,000 sends, at least so many are acknowledged.
    AcknowledgedPerMille(u64),
    /// The first master stays.
    NoElection,
}

/// A broker's name, which is also its master's machine.
pub fn broker_name(index: usize) -> String {
    format!("broker-{index}")
}

/// The machine of a broker's slave.
pub fn slave_name(broker: &str, id: u64) -> String {
    format!("{broker}-slave-{id}")
}

pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// A line of the text form is broken up when it would be longer.
const LINE_MAX: usize = 110;

impl Plan {
    /// Reads the text form.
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

    /// The text form: JSON, one fault, client operation or setting a line.
    pub fn text(&self) -> String {
        let mut text = String::new();
        lay_out(&serde_json::to_value(self).expect("a plan is plain data"), 0, &mut text);
        text.push('\n');
        text
    }

    /// The scenario that plays it.
    pub fn scenario(&self) -> anyhow::Result<&'static Scenario> {
        scenarios::find(&self.scenario)
            .with_context(|| format!("no scenario `{}`; `sim list` names them", self.scenario))
    }

    /// The brokers' settings.
    pub fn config(&self) -> anyhow::Result<BrokerConfig> {
        thread_local! {
            /// The last answer. A run asks a dozen times, which took a quarter of a short one's time.
            static LAST: RefCell<Option<(BTreeMap<String, String>, BrokerConfig)>> = const { RefCell::new(None) };
        }
        if let Some((_, config)) = LAST.with_borrow(Clone::clone).filter(|(settings, _)| *settings == self.settings) {
            return Ok(config);
        }
        let mut config = BrokerConfig::default();
        for (key, value) in usual_settings() {
            config.set(key, &value)?;
        }
        for (key, value) in self.settings.iter().filter(|(key, _)| *key != RECORD_HOURS) {
            config.set(key, value)?;
        }
        LAST.set(Some((self.settings.clone(), config.clone())));
        Ok(config)
    }

    /// The NameServers' settings.
    pub fn nameserver_config(&self) -> anyhow::Result<NameServerSettings> {
        let mut settings = NameServerSettings::default();
        for (key, value) in &self.nameserver_settings {
            if let Some(ignored) = settings.apply(&format!("{key}={value}"))?.pop() {
                return Err(ignored.into());
            }
        }
        Ok(settings)
    }

    /// True if a send is answered only after a sync.
    pub fn is_sync_flush(&self) -> bool {
        self.config().is_ok_and(|config| config.flush_disk_type == FlushDiskType::SyncFlush)
    }

    /// Its machines by role.
    pub fn roster(&self) -> Roster {
        let mut roster = self.roster_by_hand();
        if let Some(layout) = &self.failover {
            roster.brokers = (0..self.brokers).flat_map(|broker| self.members_of(broker)).collect();
            roster.slaves.clear();
            if !layout.apart {
                roster.nameservers = roster.brokers.iter().take(self.nameservers).cloned().collect();
            }
        }
        roster
    }

    /// The machines of one broker with failover.
    pub fn members_of(&self, broker: usize) -> Vec<String> {
        let learners = usize::from(broker == 0 && self.failover.as_ref().is_some_and(|layout| layout.learner));
        ('a'..='z').take(1 + self.slaves + learners).map(|letter| format!("{}-{letter}", broker_name(broker))).collect()
    }

    /// What faults are drawn for: machines, or with failover the roles that they have when the fault strikes.
    pub fn targets(&self) -> Roster {
        let roster = self.roster_by_hand();
        if self.failover.is_none() {
            return roster;
        }
        let of_each = |roles: &[&str]| {
            (0..self.brokers).flat_map(|broker| roles.iter().map(move |role| role::of(role, broker))).collect()
        };
        let nameservers = vec![role::LEADER.to_owned(), role::FOLLOWER.to_owned()];
        let brokers = of_each(&[role::MASTER]);
        let slaves = of_each(&[role::SLAVE, role::LAST_SLAVE]);
        Roster { nameservers, brokers, slaves, ..roster }
    }

    fn roster_by_hand(&self) -> Roster {
        Roster {
            nameservers: (0..self.nameservers).map(|index| format!("ns-{index}")).collect(),
            brokers: (0..self.brokers).map(broker_name).collect(),
            slaves: (0..self.brokers)
                .flat_map(|broker| (1..=self.slaves as u64).map(move |id| slave_name(&broker_name(broker), id)))
                .collect(),
            clients: self
                .clients
                .iter()
                .map(|client| client.name().to_owned())
                .chain(self.workloads.iter().flat_map(Work::machines))
                .collect(),
        }
    }

    /// How long clients take if nothing hinders them.
    pub fn workload_us(&self) -> u64 {
        self.clients.iter().map(|client| client.sends().iter().map(|send| send.after_us).sum()).max().unwrap_or(0)
    }

    /// When the last fault with a fixed time has ended, and the last trigger has had its time.
    pub fn faults_end(&self) -> Duration {
        let lasts = |timed: &Timed| match &timed.after {
            Some(trigger) => Duration::from_micros(trigger.within_us),
            None => timed.fault.lasts(),
        };
        let end = |timed: &Timed| Duration::from_micros(timed.at_us) + lasts(timed);
        self.faults.iter().map(end).max().unwrap_or_default()
    }

    /// The groups of its consumers.
    pub fn groups(&self) -> Vec<&str> {
        let groups = self.clients.iter().filter_map(|client| match client {
            Client::Consumer { group, .. } => Some(group.as_str()),
            Client::Producer { .. } | Client::Seeker { .. } => None,
        });
        groups.collect()
    }

    /// Number of messages to be sent, and of steps to be taken.
    pub fn operations(&self) -> usize {
        self.clients.iter().map(|client| client.sends().len()).sum::<usize>() + self.steps().len()
    }

    /// That of its generated workload.
    pub(crate) fn script(&self) -> Option<&Script> {
        self.workloads.iter().find_map(|work| if let Work::Generated(script) = work { Some(script) } else { None })
    }

    pub(crate) fn steps(&self) -> &[Step] {
        self.script().map_or(&[], |script| &script.steps)
    }

    /// A copy with the steps that `keep` accepts, given each with its index.
    pub(crate) fn with_steps(&self, keep: impl Fn(usize, &Step) -> bool) -> Plan {
        let mut plan = self.clone();
        for work in &mut plan.workloads {
            if let Work::Generated(script) = work {
                let steps = script.steps.drain(..).enumerate().filter(|(at, step)| keep(*at, step));
                script.steps = Vec::from_iter(steps.map(|(_, step)| step));
            }
        }
        plan
    }

    pub(crate) fn has_fault(&self, kind: &str) -> bool {
        self.faults.iter().any(|timed| timed.fault.kind().name == kind)
    }

    /// True if a fault may take what was not synced, from a broker that acknowledged it.
    pub fn may_lose(&self) -> bool {
        !self.is_sync_flush() && self.harms().any(Harm::takes_unsynced)
    }

    /// For how long, at most, faults keep a master that runs from its syncs.
    pub fn syncs_held_up(&self) -> Duration {
        let holds_up = |fault: &&Fault| match fault {
            Fault::Process(fault) => matches!(fault, ProcessFault::Pause { .. } | ProcessFault::Stutter { .. }),
            Fault::Net(_) | Fault::Wire(_) | Fault::Client(_) | Fault::Clock(_) | Fault::Bucket(_) => false,
            Fault::Outage(_) | Fault::Point(_) => false,
            Fault::Disk(_) | Fault::Data(_) | Fault::Group(_) | Fault::Site(_) => true,
        };
        self.of_masters().filter(holds_up).map(Fault::lasts).sum()
    }

    /// True if a master's disk misbehaves, so that a change of its tables may stay unsaved.
    pub(crate) fn has_disk_faults(&self) -> bool {
        self.of_masters().any(|fault| matches!(fault, Fault::Disk(_)))
    }

    /// True if a master goes by a clock that is set or goes wrong.
    pub fn moves_clocks(&self) -> bool {
        self.of_masters().any(|fault| fault.harm() == Harm::Time && !self.outvotes(fault))
    }

    fn outvotes(&self, fault: &Fault) -> bool {
        self.failover.is_some() && matches!(fault, Fault::Clock(fault) if fault.is_outvoted())
    }

    fn harms(&self) -> impl Iterator<Item = Harm> + '_ {
        self.of_masters().map(Fault::harm)
    }

    /// The faults that may hit a master. What befalls another machine releases it from no promise.
    fn of_masters(&self) -> impl Iterator<Item = &Fault> {
        let masters = self.roster().brokers;
        let all = self.faults.iter().map(|timed| &timed.fault).chain(&self.lasting);
        all.filter(move |fault| fault.machine().is_none_or(|machine| masters.contains(&machine)))
    }
}

impl Client {
    /// Its machine.
    pub fn name(&self) -> &str {
        match self {
            Client::Producer { name, .. } | Client::Consumer { name, .. } | Client::Seeker { name, .. } => name,
        }
    }

    /// What it sends.
    pub fn sends(&self) -> &[Send] {
        match self {
            Client::Producer { sends, .. } => sends,
            Client::Consumer { .. } | Client::Seeker { .. } => &[],
        }
    }
}

/// Writes JSON so that what belongs together stands on one line.
fn lay_out(value: &Value, depth: usize, out: &mut String) {
    let compact = spaced(value);
    let parts: Vec<String> = match value {
        Value::Array(items) if depth == 0 || compact.len() > LINE_MAX => {
            items.iter().map(|item| nested(item, depth)).collect()
        }
        Value::Object(fields) if depth == 0 || compact.len() > LINE_MAX => fields
            .iter()
            .map(|(key, value)| format!("{}: {}", Value::from(key.as_str()), nested(value, depth)))
            .collect(),
        _ => return out.push_str(&compact),
    };
    let (open, close) = if value.is_array() { ('[', ']') } else { ('{', '}') };
    let _ = writeln!(out, "{open}");
    for (index, part) in parts.iter().enumerate() {
        let comma = if index + 1 < parts.len() { "," } else { "" };
        let _ = writeln!(out, "{}{part}{comma}", "  ".repeat(depth + 1));
    }
    let _ = write!(out, "{}{close}", "  ".repeat(depth));
}

fn nested(value: &Value, depth: usize) -> String {
    let mut out = String::new();
    lay_out(value, depth + 1, &mut out);
    out
}

/// JSON on one line with a space behind each comma and colon.
fn spaced(value: &Value) -> String {
    match value {
        Value::Array(items) => format!("[{}]", items.iter().map(spaced).collect::<Vec<_>>().join(", ")),
        Value::Object(fields) => {
            let field = |(key, value): (&String, &Value)| format!("{}: {}", Value::from(key.as_str()), spaced(value));
            format!("{{{}}}", fields.iter().map(field).collect::<Vec<_>>().join(", "))
        }
        plain => plain.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::forms::short_or_long;

    #[test]
    fn every_plan_survives_its_text_form() {
        for scenario in scenarios::ALL {
            // Swarms draw every kind of fault; the plans of other scenarios differ in numbers.
            let is_swarm = scenario.name.starts_with("swarm") || ["everything", "production"].contains(&scenario.name);
            for seed in 0..if is_swarm { short_or_long(5, 20) } else { short_or_long(1, 2) } {
                let plan = scenario.plan(seed);
                let text = plan.text();
                assert_eq!(Plan::parse(&text).expect(&text), plan);
                assert!(text.lines().all(|line| line.len() < 200), "{text}");
            }
        }
    }

    #[test]
    fn a_seed_always_gives_the_same_plan_and_another_seed_another() {
        for scenario in scenarios::ALL {
            assert_eq!(scenario.plan(7), scenario.plan(7));
            assert_ne!(scenario.plan(7), scenario.plan(8), "{}", scenario.name);
        }
    }

    #[test]
    fn nonsense_is_refused_with_a_reason() {
        let good = scenarios::ALL[0].plan(1).text();
        for (from, to) in [
            (format!("\"scenario\": \"{}\"", scenarios::ALL[0].name), "\"scenario\": \"no such\"".to_owned()),
            ("\"seed\"".to_owned(), "\"sead\"".to_owned()),
            ("\"settings\": {".to_owned(), "\"settings\": {\"noSuchKey\": \"1\",".to_owned()),
        ] {
            let bad = good.replacen(&from, &to, 1);
            assert!(bad != good && Plan::parse(&bad).is_err(), "{from}");
        }
    }
}
