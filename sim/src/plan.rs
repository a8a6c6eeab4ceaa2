//! A plan describes a simulated run as data. A scenario and a seed expand into a plan, and a failing run is saved as
//! one.
//!
//! A plan holds every random choice that a person may want to remove or change: machines, settings, client operations,
//! and faults with their times. Each part is drawn from its own random stream and does not refer to other parts, so
//! removing one leaves the others unchanged. The choices that are made during the run (latencies, torn writes, the
//! order of tasks) also come from one stream per purpose.

mod script;
mod work;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::time::Duration;

use metaq::config::broker::{BrokerConfig, BrokerSettings, FlushDiskType};
use metaq::config::nameserver::NameServerSettings;
use metaq::env::Canary;
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use self::script::Script;
pub(crate) use self::script::{Phase, Step};
pub use self::work::{Consumes, Filter, Flow, Sends, Tiering, Via, Work};
use crate::faults::{Fault, Harm, ProcessFault, Roster, role};
use crate::interruptions::Interruptions;
use crate::net::Quality;
use crate::security::Security;
use crate::settings::usual_settings;
use crate::thresholds::Thresholds;
use crate::triggers::{Moment, Trigger};

/// The setting for how many hours a broker keeps its record of administrative changes.
pub(crate) const RECORD_HOURS: &str = "changesReservedTime";
/// The setting for whether retention waits for unread messages.
pub(crate) const KEEP_UNREAD: &str = "keepUnreadMessages";
/// The retention in object storage. A plan with this setting has a bucket, also without the workload `tier`.
pub(crate) const BUCKET_HOURS: &str = "tieredStoreFileReservedTime";
/// The setting for the minimum size of the in-sync set, as a key of [`Layout::members`].
pub(crate) const MIN_IN_SYNC: &str = "minInSyncReplicas";

/// The description of one simulated run: its machines, settings, client operations and faults.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Plan {
    /// The name of the scenario that executes the plan.
    pub scenario: String,
    /// The seed for latencies, torn writes and the random numbers of the simulated processes.
    pub seed: u64,
    /// The seed for the order in which tasks run.
    pub schedule: u64,
    /// For a plan with a planted bug, the checker that must fail. A checked-in plan without this field must pass.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub violates: Option<String>,
    /// The planted bugs that are enabled.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub canaries: BTreeSet<Canary>,
    /// Number of NameServers: `ns-0` and so on.
    pub nameservers: usize,
    /// Number of brokers: `broker-0` and so on.
    pub brokers: usize,
    /// Number of slaves of each broker: `broker-0-slave-1` and so on.
    #[serde(default, skip_serializing_if = "is_default")]
    pub slaves: usize,
    /// If set, controllers elect the masters. Each replica group then has `1 + slaves` equal members: `broker-0-a` and
    /// so on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failover: Option<Layout>,
    /// The authentication and TLS that all servers enforce.
    #[serde(default, skip_serializing_if = "is_default")]
    pub security: Security,
    /// The quality of the network links.
    pub network: Quality,
    /// Whether rare but legal behaviour inside the product is forced (`Env::buggify`).
    pub quirks: bool,
    /// The product's internal limits, such as how many items it handles at a time, that this run lowers so that a small
    /// workload exceeds them.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub thresholds: Thresholds,
    /// Whether NameServers are addressed by host name instead of IP address.
    #[serde(default, skip_serializing_if = "is_default")]
    pub named: bool,
    /// The settings of all brokers that differ from the simulator's usual ones, by RocketMQ's keys.
    pub settings: BTreeMap<String, String>,
    /// Settings of all NameServers, where they are not the defaults.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub nameserver_settings: BTreeMap<String, String>,
    /// Producers and consumers.
    pub clients: Vec<Client>,
    /// Simulated applications and operators, each with its own topics and checkers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub workloads: Vec<Work>,
    /// The CLI commands that the run interrupts, and where.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interruptions: Option<Interruptions>,
    /// The faults to inject, with their times.
    pub faults: Vec<Timed>,
    /// Faults that begin after those in `faults` have ended. The rest of the cluster must keep working while they last.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lasting: Vec<Fault>,
    /// The minimum duration of the run, from the start of the workload.
    #[serde(default, skip_serializing_if = "is_default")]
    pub rest_ms: u64,
    /// Conditions that this run must meet, besides the checkers of every run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub expect: Vec<Expect>,
}

/// The layout of a cluster with automatic failover.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Layout {
    /// Whether NameServers run on separate machines. Otherwise each shares a process with one of the first brokers.
    #[serde(skip_serializing_if = "is_default")]
    pub apart: bool,
    /// The last member of the first broker is an `asyncLearner`.
    #[serde(skip_serializing_if = "is_default")]
    pub learner: bool,
    /// Whether all servers start with automatic failover still switched off, and with each replica group's first member
    /// as a SYNC_MASTER.
    #[serde(skip_serializing_if = "is_default")]
    pub by_hand: bool,
    /// If set, a standby runs on the machine `standby` at a second site, with this round trip to the first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub standby_round_trip_ms: Option<u64>,
    /// Further settings of all members.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub members: BTreeMap<String, String>,
    /// Settings of all controllers.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub controllers: BTreeMap<String, String>,
}

impl Layout {
    /// The value of `minInSyncReplicas`.
    pub(crate) fn min_in_sync(&self) -> usize {
        self.members.get(MIN_IN_SYNC).and_then(|value| value.parse().ok()).unwrap_or(2)
    }
}

/// A fault and its time, in microseconds after the start of the workload.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timed {
    /// The time at which the fault strikes, or begins to wait for its trigger.
    pub at_us: u64,
    /// The event that triggers the fault, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub after: Option<Trigger>,
    #[serde(flatten)]
    pub fault: Fault,
}

impl Timed {
    /// Whether the fault waits for a named step of its scenario.
    pub(crate) fn waits_for_step(&self) -> bool {
        self.after.as_ref().is_some_and(|after| matches!(after.event, Moment::Step(_)))
    }
}

/// A simulated client machine and its work.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Client {
    /// Sends messages, one after the other.
    Producer {
        /// The name of the producer's machine.
        name: String,
        /// The messages to send, in order.
        sends: Vec<Send>,
    },
    /// A consumer group on one machine.
    Consumer {
        /// The name of the consumer's machine.
        name: String,
        group: String,
        /// How many of 1,000 messages the consumer sends back once for a retry.
        #[serde(default, skip_serializing_if = "is_default")]
        hands_back_per_mille: u64,
        /// The time at which the consumer starts.
        #[serde(default, skip_serializing_if = "is_default")]
        at_us: u64,
    },
    /// Looks messages up at every broker and slave while producers send.
    Seeker {
        /// The name of the client's machine.
        name: String,
        /// The longest pause between two look-ups at one broker.
        pause_ms: u64,
    },
}

/// One message to be sent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Send {
    /// The pause before this send.
    pub after_us: u64,
    /// The number that identifies the message, unique within the plan.
    pub message: u64,
    /// The size of the message's body.
    pub bytes: u32,
    /// Selects the queue, as an index into the queues that the client knows.
    pub queue: u32,
    /// RocketMQ's delay level, or 0 for no delay.
    #[serde(default, skip_serializing_if = "is_default")]
    pub delay_level: u32,
    /// The delay of a timed message in milliseconds, or 0 if the message is not timed.
    #[serde(default, skip_serializing_if = "is_default")]
    pub timer_ms: u32,
    /// How long after the send's response the timed message is recalled, or 0 for never.
    #[serde(default, skip_serializing_if = "is_default")]
    pub recall_ms: u32,
    /// Whether this send waits for the previous one, or is batched or pipelined with it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub manner: SendMode,
}

/// How a send follows the previous one. Except with `Alone`, it has no pause, and goes to the same broker in the same
/// socket write.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SendMode {
    /// The message is sent after the previous send has completed.
    #[default]
    Alone,
    /// The message is sent in one batch with the previous one.
    Batched,
    /// The message is sent in a separate request, without waiting for the previous response.
    Pipelined,
    /// The message is sent in a separate one-way request, which gets no response.
    Oneway,
}

/// A condition that a run must meet, besides the checkers of every run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Expect {
    /// Every send is acknowledged.
    NoFailures,
    /// Nothing is delivered twice.
    NoDuplicates,
    /// Timed messages are delivered within this many milliseconds of their due time.
    TimedWithin(u64),
    /// At least this many of 1,000 sends are acknowledged.
    AcknowledgedPerMille(u64),
    /// No election replaces the first master.
    NoElection,
    /// Of each batch, all messages are stored or none.
    WholeBatches,
}

/// The name of a broker, which is also the name of its master's machine.
pub fn broker_name(index: usize) -> String {
    format!("broker-{index}")
}

/// The name of the machine of a broker's slave.
pub fn slave_name(broker: &str, id: u64) -> String {
    format!("{broker}-slave-{id}")
}

pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// A JSON array or object in a plan's text is split over several lines if it is longer than this.
const LINE_MAX: usize = 110;

impl Plan {
    /// Formats the plan as JSON, with one fault, client operation or setting per line.
    pub fn text(&self) -> String {
        let mut text = String::new();
        lay_out(&serde_json::to_value(self).expect("a plan is plain data"), 0, &mut text);
        text.push('\n');
        text
    }

    /// The brokers' settings.
    pub fn config(&self) -> anyhow::Result<BrokerConfig> {
        thread_local! {
            /// Caches the last result. A run calls this function a dozen times, which would otherwise take a quarter of
            /// a short run's time.
            static LAST: RefCell<Option<(BTreeMap<String, String>, BrokerConfig)>> = const { RefCell::new(None) };
        }
        if let Some((_, config)) = LAST.with_borrow(Clone::clone).filter(|(settings, _)| *settings == self.settings) {
            return Ok(config);
        }
        let mut settings = BrokerSettings::default();
        for (key, value) in usual_settings() {
            settings.set(key, &value)?;
        }
        // The bucket's retention comes with its other keys, from `tier_settings`.
        for (key, value) in self.settings.iter().filter(|(key, _)| *key != BUCKET_HOURS) {
            settings.set(key, value)?;
        }
        LAST.set(Some((self.settings.clone(), settings.config.clone())));
        Ok(settings.config)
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

    /// True if brokers acknowledge a send only after an fsync.
    pub fn is_sync_flush(&self) -> bool {
        self.config().is_ok_and(|config| config.flush_disk_type == FlushDiskType::SyncFlush)
    }

    /// The names of the plan's machines, by role.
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

    /// The machine names of one replica group's members, in a plan with automatic failover.
    pub fn members_of(&self, broker: usize) -> Vec<String> {
        let learners = usize::from(broker == 0 && self.failover.as_ref().is_some_and(|layout| layout.learner));
        ('a'..='z').take(1 + self.slaves + learners).map(|letter| format!("{}-{letter}", broker_name(broker))).collect()
    }

    /// The possible targets of faults. These are machine names. With automatic failover, servers are named by roles
    /// such as `@master` instead, which are resolved to machines when the fault strikes.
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

    /// How long the producers take if nothing delays them: the largest sum of one producer's pauses.
    pub fn workload_us(&self) -> u64 {
        self.clients.iter().map(|client| client.sends().iter().map(|send| send.after_us).sum()).max().unwrap_or(0)
    }

    /// The time by which all faults with a fixed time have ended, and the waits for all triggers are over.
    pub fn faults_end(&self) -> Duration {
        let lasts = |timed: &Timed| match &timed.after {
            Some(trigger) => Duration::from_micros(trigger.within_us),
            None => timed.fault.lasts(),
        };
        let end = |timed: &Timed| Duration::from_micros(timed.at_us) + lasts(timed);
        self.faults.iter().map(end).max().unwrap_or_default()
    }

    /// The consumer groups of the plan's clients.
    pub fn groups(&self) -> Vec<&str> {
        let groups = self.clients.iter().filter_map(|client| match client {
            Client::Consumer { group, .. } => Some(group.as_str()),
            Client::Producer { .. } | Client::Seeker { .. } => None,
        });
        groups.collect()
    }

    /// The number of messages to send, plus the number of steps of the generated workload.
    pub fn operations(&self) -> usize {
        self.clients.iter().map(|client| client.sends().len()).sum::<usize>() + self.steps().len()
    }

    /// The script of the plan's generated workload, if it has one.
    pub(crate) fn script(&self) -> Option<&Script> {
        self.workloads.iter().find_map(|work| if let Work::Generated(script) = work { Some(script) } else { None })
    }

    pub(crate) fn steps(&self) -> &[Step] {
        self.script().map_or(&[], |script| &script.steps)
    }

    /// Returns a copy of the plan with only those steps of the generated workload that `keep` accepts. `keep` also gets
    /// each step's index.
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

    /// True if the plan may lose acknowledged messages: it has ASYNC_FLUSH, and a fault that destroys a master's
    /// unsynced data.
    pub fn may_lose(&self) -> bool {
        !self.is_sync_flush() && self.harms().any(Harm::takes_unsynced)
    }

    /// An upper bound on how long the plan's faults delay the fsyncs of a running master.
    pub fn syncs_held_up(&self) -> Duration {
        let holds_up = |fault: &&Fault| match fault {
            Fault::Process(fault) => matches!(fault, ProcessFault::Pause { .. } | ProcessFault::Stutter { .. }),
            Fault::Net(_) | Fault::Wire(_) | Fault::Client(_) | Fault::Clock(_) | Fault::Bucket(_) => false,
            Fault::Outage(_) | Fault::Point(_) => false,
            Fault::Disk(_) | Fault::Data(_) | Fault::Group(_) | Fault::Site(_) => true,
        };
        self.of_masters().filter(holds_up).map(Fault::lasts).sum()
    }

    /// True if a fault hits a master's disk, so that a change of its topics, groups or offsets may not be saved.
    pub(crate) fn has_disk_faults(&self) -> bool {
        self.of_masters().any(|fault| matches!(fault, Fault::Disk(_)))
    }

    /// True if a fault may make a master use a wrong clock.
    pub fn moves_clocks(&self) -> bool {
        self.of_masters().any(|fault| fault.harm() == Harm::Time && !self.outvotes(fault))
    }

    fn outvotes(&self, fault: &Fault) -> bool {
        self.failover.is_some() && matches!(fault, Fault::Clock(fault) if fault.is_outvoted())
    }

    fn harms(&self) -> impl Iterator<Item = Harm> + '_ {
        self.of_masters().map(Fault::harm)
    }

    /// The faults that may hit a master. Faults of other machines do not weaken a master's guarantees.
    fn of_masters(&self) -> impl Iterator<Item = &Fault> {
        let masters = self.roster().brokers;
        let all = self.faults.iter().map(|timed| &timed.fault).chain(&self.lasting);
        all.filter(move |fault| fault.machine().is_none_or(|machine| masters.contains(&machine)))
    }
}

impl Client {
    /// The name of the client's machine.
    pub fn name(&self) -> &str {
        match self {
            Client::Producer { name, .. } | Client::Consumer { name, .. } | Client::Seeker { name, .. } => name,
        }
    }

    /// The messages that the client sends. Only a producer has any.
    pub fn sends(&self) -> &[Send] {
        match self {
            Client::Producer { sends, .. } => sends,
            Client::Consumer { .. } | Client::Seeker { .. } => &[],
        }
    }
}

/// Pretty-prints JSON, but keeps each nested array or object on one line if it fits.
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

/// Formats JSON on one line, with a space after each comma and colon.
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
    use crate::scenarios;

    #[test]
    fn every_plan_survives_its_text_form() {
        check_text_forms(0..5, 0..1);
    }

    #[test]
    #[ignore = "long tier"]
    fn further_plans_survive_their_text_form() {
        check_text_forms(5..20, 1..2);
    }

    fn check_text_forms(swarm_seeds: std::ops::Range<u64>, other_seeds: std::ops::Range<u64>) {
        for scenario in scenarios::ALL {
            // Swarm scenarios draw every kind of fault, so they get more seeds. The plans of another scenario differ
            // only in numbers.
            let is_swarm = scenario.name.starts_with("swarm") || ["everything", "production"].contains(&scenario.name);
            for seed in if is_swarm { swarm_seeds.clone() } else { other_seeds.clone() } {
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
