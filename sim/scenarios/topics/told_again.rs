//! A tool's change that fails at the disk, or with its broker, and is asked for again.
//!
//! The second request finds the change in memory, or in a file that nobody has synced, and may seem to have nothing to do.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::join;
use metaq::config::properties;
use metaq::proto::body::{GroupForbidden, SubscriptionGroupConfig, from_slice};
use metaq::proto::remoting::{Command, request, response};

use crate::checkers::Violation;
use crate::client::requests;
use crate::cluster::Cluster;
use crate::disk::Drive;
use crate::inspect::Tables;
use crate::kit::replication::slaves::{ask, send_to, started, tables};
use crate::plan::Plan;
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::TOPIC;
use crate::world::{NodeId, Verdict, World};

/// Topics, groups and settings.
pub const TOLD_AGAIN: Scenario = Scenario {
    name: "told_again",
    mark: "a tool's change failed at the disk",
    story: "SYNC_FLUSH: a tool's change fails at the disk or with its broker, and is asked for again; the power goes as soon \
            as that is answered, and the change stays",
    draft: |d| {
        d.lan();
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const STAYS: &str = "what a tool was told is done stays";
const CHANGES: usize = 10;
/// More than calls fail.
const TRIES: usize = 8;
const NAMES: [&str; 2] = ["one", "other"];
/// A setting that changes nothing here.
const SETTING: &str = "topicsMax";

/// What the broker has been told.
struct Told {
    tables: Tables,
    /// Messages in the first queue of the topics of [`NAMES`] that are there.
    messages: BTreeMap<&'static str, u64>,
    /// Groups that may not read.
    forbidden: BTreeSet<&'static str>,
    setting: Option<String>,
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let mut random = world.random("tool");
    let broker = cluster.brokers[0];
    let tables = tables(&cluster, broker).await.ok_or_else(silent)?;
    let mut told = Told { tables, messages: BTreeMap::new(), forbidden: BTreeSet::new(), setting: None };
    for _ in 0..CHANGES {
        for (topic, messages) in &mut told.messages {
            *messages += u64::from(send_to(&cluster, broker, topic).await == Some(response::SUCCESS));
        }
        let change = told.change(&mut random);
        insist(&cluster, broker, &change, &mut random).await?;
        world.power_cut(broker);
        started(&cluster, broker).await;
        told.holds(&cluster, broker)
            .await
            .map_err(|what| Violation::new(STAYS, format!("after {} it {what}", words(&change))))?;
    }
    Ok(())
}

fn words(change: &Command) -> String {
    format!("request {} {:?}", change.code, change.ext.iter().take(1).collect::<Vec<_>>())
}

fn silent() -> Violation {
    Violation::new("a broker without faults answers", "it does not tell its tables")
}

/// Asks until the answer is that it is done. The first time goes wrong, as far as that can be arranged.
async fn insist(cluster: &Cluster, broker: NodeId, change: &Command, random: &mut Stream) -> Verdict {
    let world = &cluster.world;
    let disk = cluster.world.disk(broker);
    let fail = *random.pick(&[Drive::fail_writes, Drive::fail_renames, Drive::fail_dir_syncs, Drive::fail_syncs]);
    let delay = random.below(3) * random.below(8_000);
    let count = random.between(1, 3) as u32;
    let dies = random.chance(400);
    let trouble = async {
        world.sleep(Duration::from_micros(delay)).await;
        match dies {
            true => world.kill(broker),
            false => fail(&disk, count),
        }
    };
    world.excuse(broker);
    let (mut answer, ()) = join(ask(cluster, broker, change.clone()), trouble).await;
    sometimes!(answer.is_none() && !dies, "a tool's change failed at the disk");
    for tried in 0..TRIES {
        if answer.is_some() {
            disk.repair();
            world.end_excuse(broker);
            return Ok(());
        }
        if dies || tried == TRIES / 2 {
            // A store whose sync has failed needs that.
            world.kill(broker);
            disk.repair();
            started(cluster, broker).await;
        }
        answer = ask(cluster, broker, change.clone()).await;
    }
    Err(Violation::new(STAYS, format!("{} is refused on a disk that is well", words(change))))
}

/// Asks whether a group may read.
fn forbidden(group: &str) -> Command {
    Command::request(request::UPDATE_AND_GET_GROUP_FORBIDDEN).with("group", group).with("topic", TOPIC)
}

impl Told {
    /// Draws a change, and notes it as done.
    fn change(&mut self, random: &mut Stream) -> Command {
        let name = *random.pick(&NAMES);
        let number = random.between(1, 4) as i32;
        match random.below(10) {
            0 | 1 => {
                self.tables.topics.insert(name.to_owned(), number);
                self.messages.entry(name).or_default();
                requests::make_topic(name, number as u32)
            }
            2 | 3 => {
                self.tables.topics.remove(name);
                self.messages.remove(name);
                requests::delete_topic(name)
            }
            4..=6 if self.tables.groups.contains_key(name) && number > 1 => {
                let readable = self.forbidden.remove(name) || !self.forbidden.insert(name);
                forbidden(name).with("readable", &readable.to_string())
            }
            4..=6 => {
                self.tables.groups.insert(name.to_owned(), number);
                let group = SubscriptionGroupConfig { retry_max_times: number, ..SubscriptionGroupConfig::new(name) };
                requests::put_group(&group)
            }
            7 | 8 => {
                self.tables.groups.remove(name);
                self.forbidden.remove(name);
                requests::delete_group(name, true)
            }
            _ => {
                let value = self.setting.insert((1_000 + number).to_string());
                requests::configure(format!("{SETTING}={value}\n"))
            }
        }
    }

    /// Compares the broker with it.
    async fn holds(&self, cluster: &Cluster, broker: NodeId) -> Result<(), String> {
        let asked = |command| async { ask(cluster, broker, command).await.ok_or("does not answer") };
        tables(cluster, broker).await.ok_or("does not answer")?.are_those_of(&self.tables)?;
        for (topic, messages) in &self.messages {
            // A topic that is created again continues at its old end.
            let offset =
                |answer: Command| answer.ext("offset").and_then(|it| it.parse::<u64>().ok()).ok_or("has no offset");
            let first = offset(asked(requests::min_offset(topic, 0)).await?)?;
            let end = offset(asked(requests::max_offset(topic, 0)).await?)?;
            if first + messages != end {
                return Err(format!("has the offsets {first}..{end} of {topic}, and {messages} messages were sent"));
            }
        }
        for group in NAMES.into_iter().filter(|name| self.tables.groups.contains_key(*name)) {
            let told = from_slice::<GroupForbidden>(&asked(forbidden(group)).await?.body)
                .map_err(|error| error.to_string())?;
            if told.readable == self.forbidden.contains(group) {
                return Err(format!("says {} to whether {group} may read", told.readable));
            }
        }
        let settings = asked(Command::request(request::GET_BROKER_CONFIG)).await?.body;
        let settings = properties::parse(&String::from_utf8_lossy(&settings));
        match &self.setting {
            Some(value) if !settings.contains(&(SETTING.to_owned(), value.clone())) => {
                Err(format!("lacks {SETTING}={value}"))
            }
            _ => Ok(()),
        }
    }
}
