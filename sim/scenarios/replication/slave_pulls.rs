//! What a slave responds to pulls and sends, with its master and without.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};
use metaq::proto::remoting::Command;
use metaq::proto::remoting::response::{
    PULL_NOT_FOUND, PULL_OFFSET_MOVED, PULL_RETRY_IMMEDIATELY, SUCCESS, SYSTEM_BUSY,
};

use crate::checkers::Violation;
use crate::client::requests::Pull;
use crate::cluster::Cluster;
use crate::faults::{DiskFault, Fault};
use crate::kit::replication::calm::{self, AT_ONCE, REJOINED, becomes, configure, send_some, visible};
use crate::kit::replication::slaves::{call, send_to};
use crate::kit::script::{MASTER, Script, at_step, kill};
use crate::plan::Plan;
use crate::replicas::log_index::LogIndex;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::{GROUP, TOPIC};
use crate::world::{NodeId, Verdict, World};

pub const PULLS: Scenario = Scenario {
    name: "slave_pulls",
    mark: "a slave's pulls were checked without its master",
    story: "ASYNC_MASTER: a slave shows only what its master has synced, and responds to pulls as slaveReadEnable and \
            offsetCheckInSlave say, while the master is there, dead, and back",
    draft: |d| {
        d.lan().slaves(1..=1).flush(&[AsyncFlush, AsyncFlush, AsyncFlush, SyncFlush]).in_memory();
        d.draw("slaveReadEnable", &[false, true]).draw("offsetCheckInSlave", &[false, true]);
        at_step(d, SENDS, 1, 0, Fault::Disk(DiskFault::Stall { machine: MASTER.to_owned(), for_us: STALL_US }));
        at_step(d, PULLED, 1, 0, kill(MASTER));
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const SAFE: &str = "a slave shows nothing that its master may lose";
/// The 4 s after the master goes or returns are exempt.
const RULES: &str = "a slave responds to pulls as its settings say";
const SENDS: &str = "sends begin";
const PULLED: &str = "the slave was read";
const STALL_US: u64 = 1_000_000;
const MESSAGES: i64 = 5;
/// How long a pull asks to be held, and how long a slave holds one that its master should serve.
const HOLD: Duration = Duration::from_millis(1_200);
const HOLD_FOR_MASTER: Duration = Duration::from_millis(500);

/// What decides a slave's response.
#[derive(Clone, Copy, Debug)]
struct Rules {
    slave_read_enable: bool,
    offset_check_in_slave: bool,
    has_master: bool,
}

impl Rules {
    /// The code, `nextBeginOffset` and delay of the response to a pull of one message.
    fn response(self, from: i64) -> (i32, Option<i64>, Duration) {
        let (waited, hold) = match self.has_master {
            true => (PULL_RETRY_IMMEDIATELY, HOLD_FOR_MASTER),
            false => (PULL_NOT_FOUND, HOLD),
        };
        if self.has_master && !self.slave_read_enable {
            (SYSTEM_BUSY, None, Duration::ZERO)
        } else if from < MESSAGES {
            (SUCCESS, Some(from + 1), Duration::ZERO)
        } else if from > MESSAGES && self.offset_check_in_slave {
            (if self.has_master { PULL_RETRY_IMMEDIATELY } else { PULL_OFFSET_MOVED }, Some(MESSAGES), Duration::ZERO)
        } else {
            (waited, Some(from), hold)
        }
    }
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = calm::begin(&world, &plan).await?;
    let mut script = Script::begin(&world, &plan);
    let master = cluster.brokers[0];
    let slave = cluster.slaves[0].node;
    script.step(SENDS, &[(MASTER, master)]).await;
    send_some(&cluster, MESSAGES as u64).await?;
    shows_what_is_synced(&cluster).await?;
    let slave_read_enable = cluster.config.slave_read_enable;
    let offset_check_in_slave = cluster.config.offset_check_in_slave;
    let mut rules = Rules { slave_read_enable, offset_check_in_slave, has_master: true };
    under_all_settings(&cluster, &mut rules).await?;
    script.step(PULLED, &[(MASTER, master)]).await;
    world.sleep(REJOINED).await;
    rules.has_master = world.is_alive(master);
    under_all_settings(&cluster, &mut rules).await?;
    sometimes!(!rules.has_master, "a slave's pulls were checked without its master");
    if send_to(&cluster, slave, TOPIC).await == Some(SUCCESS) {
        let finding = format!("{} has acknowledged a message, and is not the master", world.name(slave));
        return Err(Violation::new("a broker has one master", finding));
    }
    world.boot(master);
    world.sleep(REJOINED).await;
    rules.has_master = true;
    under_all_settings(&cluster, &mut rules).await?;
    far_behind(&cluster).await
}

/// The slave shows each message when the master has synced it: not earlier, and not only with the next heartbeat.
async fn shows_what_is_synced(cluster: &Cluster) -> Verdict {
    let world = &cluster.world;
    let slave = cluster.slaves[0].node;
    let disk = world.disk(cluster.brokers[0]);
    let mut log = LogIndex::default();
    let interval = Duration::from_millis(cluster.config.flush_interval_commit_log);
    let deadline = world.now() + Duration::from_micros(STALL_US) + interval + AT_ONCE;
    while world.now() < deadline {
        let shown = visible(cluster, slave).await.unwrap_or(0);
        let synced = log.update(&disk).of(0).iter().filter(|record| record.is_durable_on(&disk)).count() as u64;
        if shown > synced {
            let finding = format!("{} shows {shown} messages, and its master has synced {synced}", world.name(slave));
            return Err(Violation::new(SAFE, finding));
        }
        if synced == MESSAGES as u64 {
            break;
        }
        world.sleep(AT_ONCE).await;
    }
    let about = ("consumers see exactly what is confirmed", "the max offset of queue 0 at the slave");
    becomes(cluster, about, AT_ONCE, Some(MESSAGES as u64), || visible(cluster, slave)).await
}

/// Pulls within the queue, at its end and beyond it, under each combination of the two settings, the present one first.
async fn under_all_settings(cluster: &Cluster, rules: &mut Rules) -> Verdict {
    let world = &cluster.world;
    let slave = cluster.slaves[0].node;
    for turn in 0..4 {
        for from in [MESSAGES - 1, MESSAGES, MESSAGES + 3] {
            let asked = world.now();
            let (code, next, due) = rules.response(from);
            let response = pull(cluster, slave, from).await;
            let seen = response.map(|response| (response.code, number(&response, "nextBeginOffset")));
            let took = world.now() - asked;
            // Brokers count time in whole milliseconds.
            if seen != Some((code, next)) || took + Duration::from_millis(2) < due || took > due + AT_ONCE {
                let finding = format!(
                    "{} has {MESSAGES} messages and responds to a pull from {from} with (code, next offset) {seen:?} after \
                     {took:?}, not with {:?} after {due:?}: {rules:?}",
                    world.name(slave),
                    (code, next)
                );
                return Err(Violation::new(RULES, finding));
            }
        }
        let (key, value) = match turn % 2 {
            0 => ("slaveReadEnable", &mut rules.slave_read_enable),
            _ => ("offsetCheckInSlave", &mut rules.offset_check_in_slave),
        };
        *value = !*value;
        configure(cluster, slave, format!("{key}={value}")).await?;
    }
    Ok(())
}

/// A group is sent to the slave only if it is far behind and slaves serve pulls.
async fn far_behind(cluster: &Cluster) -> Verdict {
    let master = cluster.brokers[0];
    let slave = cluster.slaves[0].node;
    for (node, reads, ratio, expected) in
        [(master, true, 40, 0), (master, false, 0, 0), (master, true, 0, 1), (slave, true, 40, 0), (slave, true, 0, 1)]
    {
        let text = format!("slaveReadEnable={reads}\naccessMessageInMemoryMaxRatio={ratio}");
        let what = format!("suggestWhichBrokerId of {} with {text:?}", cluster.world.name(node));
        configure(cluster, node, text).await?;
        let suggested = || async { number(&pull(cluster, node, 0).await?, "suggestWhichBrokerId") };
        becomes(cluster, (RULES, &what), Duration::ZERO, Some(expected), suggested).await?;
    }
    Ok(())
}

async fn pull(cluster: &Cluster, node: NodeId, from: i64) -> Option<Command> {
    let pull = Pull { most: 1, hold: Some(HOLD), ..Pull::new(GROUP, TOPIC, 0, from as u64) };
    call(cluster, node, pull.command()).await
}

fn number(response: &Command, name: &str) -> Option<i64> {
    response.ext(name)?.parse().ok()
}
