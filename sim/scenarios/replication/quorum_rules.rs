//! A SYNC_MASTER is compared with a model of its quorum: the response to each send and its time, the in-sync set, and what
//! consumers can see.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};
use metaq::ha::{HEARTBEAT_MS, SILENCE_MS};
use metaq::proto::remoting::response::{FLUSH_SLAVE_TIMEOUT, SLAVE_NOT_AVAILABLE, SUCCESS, SYSTEM_ERROR};

use crate::checkers::Violation;
use crate::cluster::Cluster;
use crate::faults::heal;
use crate::kit::replication::calm::{self, AT_ONCE, REJOINED, all_caught_up, becomes, configure, visible};
use crate::kit::replication::ending::slaves_are_copies;
use crate::kit::replication::slaves::{replication_at, send_to};
use crate::kit::script::{MASTER, Script, at_step, hang, kill};
use crate::plan::Plan;
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::TOPIC;
use crate::world::{Verdict, World};

pub const RULES: Scenario = Scenario {
    name: "quorum_rules",
    mark: "sends got SEND_OK, FLUSH_SLAVE_TIMEOUT, SLAVE_NOT_AVAILABLE and a refusal",
    story: "SYNC_MASTER: slaves hang and die while the quorum's settings change; each send gets exactly the response that \
            follows from them, in time, and consumers see exactly what enough replicas have",
    draft: |d| {
        d.lan().slaves(2..=3).flush(&[SyncFlush, AsyncFlush]).set("mappedFileSizeCommitLog", 65_536);
        d.set("brokerRole", "SYNC_MASTER").draw("inSyncReplicas", &[0, 2, 3, 3]).draw("minInSyncReplicas", &[1, 2]);
        d.draw("slaveTimeout", &TIMEOUTS_MS).draw("haMaxGapNotInSync", &[300, 256 << 20]);
        // The model knows only records of one size.
        d.set("changesReservedTime", 0);
        let mut random = d.random("rounds");
        let slaves = d.plan().roster().slaves;
        for round in 1..=ROUNDS {
            for slave in &slaves {
                match random.below(8) {
                    0..=3 => at_step(d, ROUND, round, 0, hang(slave)),
                    4 => at_step(d, ROUND, round, 0, kill(slave)),
                    _ => {}
                }
            }
        }
        at_step(d, IDLE, 1, 0, hang(&slaves[0]));
        at_step(d, IDLE, 2, 0, hang(MASTER));
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// This checker and the next two tolerate 200 ms.
const RESPONSE: &str = "a SYNC_MASTER responds as its quorum dictates";
const IN_SYNC: &str = "the in-sync set follows the slaves' reports";
const VISIBLE: &str = "consumers see exactly what is confirmed";
/// It tolerates one heartbeat interval.
const SILENCE: &str = "an HA connection ends after 20 s of silence, and only then";

const ROUND: &str = "a round begins";
const IDLE: &str = "nothing is sent";
const ROUNDS: u32 = 7;
const TIMEOUTS_MS: [u64; 3] = [300, 700, 1_500];

/// What the master must know. Offsets are physical.
#[derive(Clone, Debug)]
struct Model {
    needed: usize,
    in_sync_min: usize,
    gap_max: u64,
    timeout: Duration,
    /// Of each record: all are alike.
    size: u64,
    end: u64,
    confirmed: u64,
    /// The connected slaves by id: what each has reported, and whether it runs.
    slaves: BTreeMap<u64, (u64, bool)>,
}

impl Model {
    fn in_sync(&self) -> usize {
        1 + self.slaves.values().filter(|(reported, _)| self.end - reported <= self.gap_max).count()
    }

    /// Takes a send, and gives the code of its response.
    fn send(&mut self) -> i32 {
        if self.in_sync() < self.in_sync_min || self.end - self.confirmed > self.gap_max {
            return SYSTEM_ERROR;
        }
        self.end += self.size;
        let waits = self.in_sync() >= self.needed;
        let running = self.slaves.values_mut().filter(|(_, runs)| *runs);
        let mut holders = 1;
        for (reported, _) in running {
            *reported = self.end;
            holders += 1;
        }
        if holders >= self.needed {
            self.confirmed = self.end;
        }
        match (waits, holders >= self.needed) {
            (false, _) => SLAVE_NOT_AVAILABLE,
            (true, true) => SUCCESS,
            (true, false) => FLUSH_SLAVE_TIMEOUT,
        }
    }
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = calm::begin(&world, &plan).await?;
    let mut random = world.random("quorum");
    let mut script = Script::begin(&world, &plan);
    let master = cluster.brokers[0];
    let config = &cluster.config;
    calm::send_some(&cluster, 1).await?;
    let size = replication_at(&cluster, master).await.unwrap_or_default().master_commit_log_max_offset as u64;
    let mut model = Model {
        needed: config.replicas_needed(),
        in_sync_min: config.min_in_sync_replicas as usize,
        gap_max: config.ha_max_gap_not_in_sync,
        timeout: Duration::from_millis(config.slave_timeout),
        size,
        end: size,
        confirmed: size,
        slaves: BTreeMap::new(),
    };
    let mut codes = Vec::new();
    for round in 0..ROUNDS {
        heal(&world);
        all_caught_up(&cluster, REJOINED).await?;
        // The first rounds test the settings of the start.
        if round > 1 {
            change_settings(&cluster, &mut model, &mut random).await?;
        }
        script.step(ROUND, &[]).await;
        world.sleep(AT_ONCE).await;
        let connected = cluster.slaves.iter().filter(|slave| world.is_alive(slave.node));
        model.slaves = connected.map(|slave| (slave.id, (model.end, world.is_up(slave.node)))).collect();
        model.confirmed = model.end;
        for _ in 0..4 {
            codes.push(send(&cluster, &mut model).await?);
            shows_the_model(&cluster, &model).await?;
        }
    }
    let has_all = [SUCCESS, FLUSH_SLAVE_TIMEOUT, SLAVE_NOT_AVAILABLE, SYSTEM_ERROR].iter().all(|it| codes.contains(it));
    sometimes!(has_all, "sends got SEND_OK, FLUSH_SLAVE_TIMEOUT, SLAVE_NOT_AVAILABLE and a refusal");
    for _ in 0..2 {
        heal(&world);
        all_caught_up(&cluster, REJOINED).await?;
        idle(&cluster, &mut script).await?;
    }
    heal(&world);
    all_caught_up(&cluster, REJOINED).await?;
    slaves_are_copies(&cluster, AT_ONCE).await
}

/// The gap is often a whole number of records or one byte less, so that sends meet the limit exactly.
async fn change_settings(cluster: &Cluster, model: &mut Model, random: &mut Stream) -> Verdict {
    model.needed = random.between(2, cluster.slaves.len() as u64 + 1) as usize;
    model.in_sync_min = *random.pick(&[1, 1, 2, model.needed]);
    model.gap_max = random.pick(&[1, 2, 2, 3, 100]) * model.size - random.below(2);
    model.timeout = Duration::from_millis(*random.pick(&TIMEOUTS_MS));
    let Model { needed, in_sync_min, gap_max, timeout, .. } = model;
    let text = format!(
        "inSyncReplicas={needed}\nminInSyncReplicas={in_sync_min}\nhaMaxGapNotInSync={gap_max}\nslaveTimeout={}",
        timeout.as_millis()
    );
    configure(cluster, cluster.brokers[0], text).await
}

async fn send(cluster: &Cluster, model: &mut Model) -> Result<i32, Violation> {
    let world = &cluster.world;
    let before = model.clone();
    let expected = model.send();
    let sent = world.now();
    let code = send_to(cluster, cluster.brokers[0], TOPIC).await;
    let took = world.now() - sent;
    let due = if expected == FLUSH_SLAVE_TIMEOUT { model.timeout } else { Duration::ZERO };
    if code == Some(expected) && (due..due + AT_ONCE).contains(&took) {
        return Ok(expected);
    }
    let master = world.name(cluster.brokers[0]);
    let finding =
        format!("{master} responds with {code:?} after {took:?}, not with {expected} after {due:?}: {before:?}");
    Err(Violation::new(RESPONSE, finding))
}

/// The master's HA status is the model's, and it and its running slaves show the confirmed messages and no others.
async fn shows_the_model(cluster: &Cluster, model: &Model) -> Verdict {
    let world = &cluster.world;
    let master = cluster.brokers[0];
    // Something that must not become visible gets the time to do so.
    world.sleep(AT_ONCE / 4).await;
    let status = || async {
        let status = replication_at(cluster, master).await.unwrap_or_default();
        let slaves = status.ha_connection_info.iter();
        let slaves = slaves.map(|it| (it.broker_id.unwrap_or(0) as u64, it.slave_ack_offset as u64, it.in_sync));
        (status.master_commit_log_max_offset as u64, status.in_sync_slave_nums as usize, slaves.collect::<Vec<_>>())
    };
    let slaves = model.slaves.iter().map(|(id, (has, _))| (*id, *has, model.end - has <= model.gap_max));
    let expected = (model.end, model.in_sync() - 1, slaves.collect());
    let what = "the master's (log end, slaves in sync, [(brokerId, reported offset, in sync)])";
    becomes(cluster, (IN_SYNC, what), AT_ONCE, expected, status).await?;
    for node in cluster.members().into_iter().filter(|node| world.is_up(*node)) {
        let what = format!("the max offset of queue 0 at {}", world.name(node));
        let expected = Some(model.confirmed / model.size);
        becomes(cluster, (VISIBLE, &what), AT_ONCE, expected, || visible(cluster, node)).await?;
    }
    Ok(())
}

/// Heartbeats keep the connections between running brokers open. The peer of one that hangs gives its connection up.
async fn idle(cluster: &Cluster, script: &mut Script) -> Verdict {
    let world = &cluster.world;
    let master = cluster.brokers[0];
    let before = connections(cluster).await;
    script.step(IDLE, &[(MASTER, master)]).await;
    let ends = world.now() + Duration::from_millis(SILENCE_MS) + AT_ONCE;
    // The last heartbeat may be a whole interval older than the fault.
    world.sleep(Duration::from_millis(SILENCE_MS - HEARTBEAT_MS) - AT_ONCE).await;
    for is_over in [false, true] {
        if is_over {
            world.sleep(ends - world.now()).await;
        }
        let stays = |node| !is_over || world.is_up(node);
        if world.is_up(master) {
            let staying = cluster.slaves.iter().filter(|slave| stays(slave.node));
            let expected = staying.filter_map(|slave| Some((slave.id, before.get(&slave.id)?.clone()))).collect();
            let what = "the master's list of connections";
            becomes(cluster, (SILENCE, what), Duration::ZERO, expected, || connections(cluster)).await?;
        }
        for slave in cluster.slaves.iter().filter(|slave| world.is_up(slave.node)) {
            let follows =
                || async { Some(replication_at(cluster, slave.node).await?.ha_client_runtime_info.activated) };
            let what = format!("`activated` in the HA status of {}", world.name(slave.node));
            becomes(cluster, (SILENCE, &what), Duration::ZERO, Some(stays(master)), follows).await?;
        }
    }
    Ok(())
}

/// The address and port of each slave's connection, by its id.
async fn connections(cluster: &Cluster) -> BTreeMap<u64, String> {
    let status = replication_at(cluster, cluster.brokers[0]).await.unwrap_or_default();
    status.ha_connection_info.into_iter().map(|slave| (slave.broker_id.unwrap_or(0) as u64, slave.addr)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The responses to four sends of 100 bytes, with slaves that run or hang.
    fn codes(needed: usize, in_sync_min: usize, gap_max: u64, slaves: &[bool]) -> [i32; 4] {
        let slaves = (1..).zip(slaves.iter().map(|runs| (0, *runs))).collect();
        let timeout = Duration::ZERO;
        let mut model = Model { needed, in_sync_min, gap_max, timeout, size: 100, end: 0, confirmed: 0, slaves };
        [(); 4].map(|()| model.send())
    }

    #[test]
    fn the_model_gives_the_documented_responses() {
        assert_eq!(codes(2, 1, 1_000, &[true, false]), [SUCCESS; 4]);
        assert_eq!(codes(3, 1, 1_000, &[true, false]), [FLUSH_SLAVE_TIMEOUT; 4]);
        assert_eq!(codes(3, 1, 1_000, &[true]), [SLAVE_NOT_AVAILABLE; 4]);
        assert_eq!(codes(2, 2, 1_000, &[]), [SYSTEM_ERROR; 4]);
        assert_eq!(codes(2, 1, 100, &[false]), [FLUSH_SLAVE_TIMEOUT, SLAVE_NOT_AVAILABLE, SYSTEM_ERROR, SYSTEM_ERROR]);
        assert_eq!(codes(2, 3, 199, &[true, false]), [SUCCESS, SUCCESS, SYSTEM_ERROR, SYSTEM_ERROR]);
    }
}
