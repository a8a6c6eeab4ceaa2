//! A slave has each change of its master's tables within a known time, field by field, and keeps it over a power cut.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::broker::metadata_sync::PROGRESS_EVERY_MS;
use metaq::proto::body::SubscriptionGroupConfig;
use metaq::proto::remoting::Command;
use metaq::proto::remoting::requests::UpdateAndCreateTopic;

use crate::checkers::Violation;
use crate::client::Producer;
use crate::client::requests::{self, delete_topic};
use crate::cluster::Cluster;
use crate::faults::heal;
use crate::kit::replication::calm::{self, AT_ONCE, REJOINED, send_some};
use crate::kit::replication::slaves::{ask, started};
use crate::kit::script::{HELD_US, MASTER, Script, at_step, crash, hang, kill, power_cut};
use crate::kit::tables::{Entries, commit, entries};
use crate::plan::{Plan, Send};
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::TOPIC;
use crate::world::{Verdict, World};

pub const TABLES: Scenario = Scenario {
    name: "slave_tables",
    mark: "a slave had its master's tables after a power cut, without its master",
    story: "topics, groups, offsets and delay progress change at the master; the slave has each change within a second or \
            two, or when it is back, and keeps it over a power cut",
    draft: |d| {
        d.lan().slaves(1..=1).set("flushConsumerOffsetInterval", SAVED_MS).set("flushDelayOffsetInterval", SAVED_MS);
        let mut random = d.random("away");
        for round in [2, 4] {
            let fault = if random.chance(700) { crash(SLAVE, &mut random) } else { hang(SLAVE) };
            at_step(d, ROUND, round, 0, fault);
        }
        at_step(d, SAVED, 1, 0, kill(MASTER));
        at_step(d, SAVED, 1, 0, power_cut(SLAVE, HELD_US));
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// The 4 s after a slave's return are exempt.
const COPIED: &str = "a slave has each change of its master's tables in time";
/// Changes within the last save interval are exempt.
const KEPT: &str = "a slave saves the tables that it has copied";
const SLAVE: &str = "broker-0-slave-1";
const ROUND: &str = "a round begins";
const SAVED: &str = "the tables are saved";
const SAVED_MS: u64 = 1_000;
const CHANGES: [u64; 5] = [8, 4, 5, 4, 5];
const MESSAGES: i64 = 12;
/// Topics and groups are copied at once, after a rest of ten times the last copy's duration.
const SETTINGS_WITHIN: Duration = Duration::from_millis(500);
const PROGRESS_WITHIN: Duration = Duration::from_millis(PROGRESS_EVERY_MS as u64 + 700);

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = calm::begin(&world, &plan).await?;
    let mut script = Script::begin(&world, &plan);
    let master = cluster.brokers[0];
    let slave = cluster.slaves[0].node;
    let mut admin = Admin { cluster: &cluster, random: world.random("tables"), groups: BTreeMap::new(), made: 0 };
    send_some(&cluster, MESSAGES as u64).await?;
    for changes in CHANGES {
        let is_away = script.step(ROUND, &[]).await;
        for _ in 0..changes {
            let limit = admin.change().await?;
            if !is_away {
                is_copied(&cluster, limit).await?;
            }
        }
        if is_away {
            heal(&world);
            is_copied(&cluster, REJOINED).await?;
        }
    }
    admin.delay().await;
    is_copied(&cluster, PROGRESS_WITHIN).await?;
    world.sleep(Duration::from_millis(SAVED_MS) + AT_ONCE).await;
    let last = entries(&cluster, master).await;
    script.step(SAVED, &[(MASTER, master)]).await;
    started(&cluster, slave).await;
    // A change at a slave would be lost, so it must not take one.
    for change in [topic_of("at-slave", 1, 6), group("at-slave", 1), delete_topic(TOPIC)] {
        ask(&cluster, slave, change).await;
    }
    let own = entries(&cluster, slave).await;
    sometimes!(!world.is_alive(master), "a slave had its master's tables after a power cut, without its master");
    compare(own, last).map_err(|finding| Violation::new(KEPT, format!("after its restart {SLAVE} {finding}")))
}

/// Changes the master's tables.
struct Admin<'a> {
    cluster: &'a Cluster,
    random: Stream,
    /// Its groups and their offsets.
    groups: BTreeMap<String, i64>,
    made: u64,
}

impl Admin<'_> {
    /// Makes one change, and says how soon slaves must have it.
    async fn change(&mut self) -> Result<Duration, Violation> {
        let topic = format!("topic-{}", self.random.below(2));
        let known = self.groups.keys().nth(self.random.below(2) as usize).cloned();
        let number = self.random.between(1, 8) as i32;
        let (command, limit) = match (self.random.below(10), known) {
            (0..=2, _) => (topic_of(&topic, number, *self.random.pick(&[2, 4, 6])), SETTINGS_WITHIN),
            (3, _) => (delete_topic(&topic), SETTINGS_WITHIN),
            (4, Some(name)) => (group(&name, number), SETTINGS_WITHIN),
            (5, Some(name)) => {
                self.groups.remove(&name);
                (requests::delete_group(&name, true), SETTINGS_WITHIN)
            }
            (_, Some(name)) => {
                let offset = self.groups.entry(name.clone()).or_default();
                *offset = (*offset + 1).min(MESSAGES);
                (commit(&name, *offset), PROGRESS_WITHIN)
            }
            (_, None) => {
                self.made += 1;
                let name = format!("group-{}", self.made);
                self.groups.insert(name.clone(), 0);
                (group(&name, number), SETTINGS_WITHIN)
            }
        };
        self.cluster.ask(0, command).await.map(|_| limit)
    }

    /// Sends a message with the first delay level, and waits until it is due.
    async fn delay(&self) {
        let world = &self.cluster.world;
        let nameservers = self.cluster.nameserver_addresses();
        let send = Send { message: world.next_message(), bytes: 20, delay_level: 1, ..Send::default() };
        Producer::new(world.clone(), self.cluster.admin, &nameservers, TOPIC).send(&send).await;
        world.sleep(Duration::from_secs(1) + AT_ONCE).await;
    }
}

fn group(name: &str, retry_max_times: i32) -> Command {
    requests::put_group(&SubscriptionGroupConfig { retry_max_times, ..SubscriptionGroupConfig::new(name) })
}

/// Makes a topic, or changes it.
fn topic_of(name: &str, queues: i32, perm: i32) -> Command {
    requests::put_topic(&UpdateAndCreateTopic { perm, ..requests::topic_header(name, queues as u32) })
}

/// Looks once, after `limit`.
async fn is_copied(cluster: &Cluster, limit: Duration) -> Verdict {
    cluster.world.sleep(limit).await;
    let own = entries(cluster, cluster.slaves[0].node).await;
    compare(own, entries(cluster, cluster.brokers[0]).await)
        .map_err(|finding| Violation::new(COPIED, format!("after {limit:?} {SLAVE} {finding}")))
}

pub(crate) fn compare(own: Option<Entries>, masters: Option<Entries>) -> Result<(), String> {
    let (own, masters) = own.zip(masters).ok_or("or its master does not respond")?;
    match masters.keys().chain(own.keys()).find(|key| own.get(*key) != masters.get(*key)) {
        Some(key) => Err(format!("has {:?} for {key}, and its master {:?}", own.get(key), masters.get(key))),
        None => Ok(()),
    }
}
