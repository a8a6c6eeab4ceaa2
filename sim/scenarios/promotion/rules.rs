//! When a promotion is refused, and what holds right after one.

use std::sync::Arc;

use futures::FutureExt;
use metaq::proto::remoting::response;
use metaq::store::epoch::Epochs;

use crate::checkers::Violation;
use crate::client::{Routes, requests};
use crate::cluster::{Cluster, Slave};
use crate::commit_log::log_length;
use crate::kit::replication::calm::{self, AT_ONCE, REJOINED, becomes, send_some, visible};
use crate::kit::replication::ending::slaves_are_copies;
use crate::kit::replication::one_master::send_once;
use crate::kit::replication::slaves::{PROMOTED, ask, offsets, promote_despite, replication_at, send_to, started};
use crate::kit::script::{HELD_US, MASTER, Script, at_step, crash, kill, power_cut, restart, stop};
use crate::kit::tables::commit;
use crate::plan::Plan;
use crate::replicas::log_index::LogIndex;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::{BROKER_PORT, GROUP, TOPIC};
use crate::world::{NodeId, Verdict, World};

const FOLLOWS_AGAIN: &str = "a slave whose promotion was refused follows again";

pub const RULES: Scenario = Scenario {
    name: "promotion_rules",
    mark: "a promotion was refused for a slave that is away, and for one that has more",
    story: "SYNC_MASTER: a promotion is refused while the master is registered, and while another slave is away or has more; \
            then the master returns, the better slave is promoted, or the other one by force; all of it takes seconds",
    draft: |d| {
        d.lan().slaves(2..=2).set("brokerRole", "SYNC_MASTER").draw("inSyncReplicas", &[0, 0, 2]);
        let mut random = d.random("faults");
        at_step(d, FOLLOW, 1, 0, crash(BEHIND, &mut random));
        at_step(d, SENT, 1, 0, kill(MASTER));
        at_step(d, SENT, 1, 0, crash(AHEAD, &mut random));
        at_step(d, PROMOTED, 1, 0, power_cut(MASTER, HELD_US));
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// A forced promotion is exempt.
const REFUSED: &str = "a promotion that may lose messages is refused";
/// It tolerates 200 ms.
const TAKES_OVER: &str = "a promoted slave takes over at once";
const STAYS: &str = "a promotion survives a power cut";
const BEHIND: &str = "behind";
const AHEAD: &str = "ahead";
const FOLLOW: &str = "both slaves follow";
const SENT: &str = "messages were sent";

/// A slave whose promotion was refused gets 4 s to follow again.
async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = calm::begin(&world, &plan).await?;
    let mut random = world.random("rules");
    let mut script = Script::begin(&world, &plan);
    let first = random.below(2) as usize;
    let master = cluster.brokers[0];
    let behind = cluster.slaves[first];
    let ahead = cluster.slaves[1 - first];
    let roles = [(MASTER, master), (BEHIND, behind.node), (AHEAD, ahead.node)];
    is_refused(&cluster, behind, false, "its master is registered").await?;
    send_some(&cluster, 2).await?;
    world.sleep(AT_ONCE).await;
    script.step(FOLLOW, &roles).await;
    send_some(&cluster, 3).await?;
    script.step(SENT, &roles).await;
    started(&cluster, behind.node).await;
    world.sleep(REJOINED).await;
    let is_away = !world.is_alive(ahead.node);
    if is_away {
        is_refused(&cluster, behind, true, "the other slave is away").await?;
    }
    started(&cluster, ahead.node).await;
    world.sleep(REJOINED).await;
    if log_length(&world, ahead.node) > log_length(&world, behind.node) {
        is_refused(&cluster, behind, true, "the other slave has a longer log").await?;
        sometimes!(is_away, "a promotion was refused for a slave that is away, and for one that has more");
    }
    let chosen = match random.below(4) {
        0 => {
            world.boot(master);
            return acknowledges(&cluster, FOLLOWS_AGAIN).await;
        }
        1 => behind,
        _ => ahead,
    };
    let (messages, epoch) = takes_over(&mut cluster, chosen, chosen.id == behind.id).await?;
    script.step(PROMOTED, &[(MASTER, chosen.node)]).await;
    stop(&world, chosen.node);
    if log_length(&world, ahead.node) > log_length(&world, chosen.node) {
        // A master that has stored nothing since its forced promotion may start only without the slave that has more.
        stop(&world, ahead.node);
    }
    cluster.boot_once_as_slave(chosen);
    started(&cluster, chosen.node).await;
    let state = || async {
        let status = replication_at(&cluster, chosen.node).await?;
        Some((status.master, status.nodes_needed?, last_epoch(&cluster, chosen.node).await > epoch))
    };
    let what = "the promoted broker's (is master, replicas needed, has a later epoch)";
    becomes(&cluster, (STAYS, what), AT_ONCE, Some((true, 2, true)), state).await?;
    has_offset(&cluster, STAYS, messages).await?;
    // The old master is started as a master by mistake, then as a slave. A slave that has more parks it at a start.
    stop(&world, master);
    cluster.boot_once_as_master(master, 0);
    started(&cluster, master).await;
    send_once(&cluster, master).await;
    restart(&world, master);
    if chosen.id == behind.id {
        restart(&world, ahead.node);
    }
    acknowledges(&cluster, STAYS).await?;
    slaves_are_copies(&cluster, REJOINED).await
}

async fn is_refused(cluster: &Cluster, slave: Slave, despite_master: bool, why: &str) -> Verdict {
    match ask(cluster, slave.node, requests::promote(despite_master, false)).await {
        Some(_) => Err(Violation::new(REFUSED, format!("{} was promoted, and {why}", cluster.world.name(slave.node)))),
        None => Ok(()),
    }
}

/// Promotes a slave at which the group's offset is beyond the queue's end. Returns that end, and the epoch of the promotion.
async fn takes_over(cluster: &mut Cluster, slave: Slave, is_forced: bool) -> Result<(u64, i32), Violation> {
    let world = cluster.world.clone();
    let name = cluster.world.name(slave.node);
    let before = last_epoch(cluster, slave.node).await;
    ask(cluster, slave.node, commit(GROUP, 100)).await;
    promote_despite(cluster, slave, is_forced).await.map_err(|why| Violation::new("a slave can be promoted", why))?;
    let cluster = &*cluster;
    let epoch = last_epoch(cluster, slave.node).await;
    if epoch <= before {
        return Err(Violation::new(
            TAKES_OVER,
            format!("{name} had the epoch {before}, and has {epoch} as the master"),
        ));
    }
    let route = || async {
        let route = Routes::new(world.env(cluster.admin), &cluster.nameserver_addresses()).route(TOPIC).await.ok()?;
        Some((route.broker_datas.first()?.broker_addrs.get(&0)?.clone(), route.queue_datas.first()?.perm))
    };
    let expected = Some((format!("{}:{BROKER_PORT}", world.ip(slave.node)), 6));
    becomes(cluster, (TAKES_OVER, "the route's (master, permission)"), AT_ONCE, expected, route).await?;
    // It confirms its whole log, and no group is beyond that.
    let messages = LogIndex::default().update(&world.disk(slave.node)).of(0).len() as u64;
    let what = format!("the max offset of queue 0 at {name}");
    becomes(cluster, (TAKES_OVER, &what), AT_ONCE, Some(messages), || visible(cluster, slave.node)).await?;
    has_offset(cluster, TAKES_OVER, messages).await?;
    Ok((messages, epoch))
}

async fn has_offset(cluster: &Cluster, checker: &'static str, expected: u64) -> Verdict {
    let offset = || async { offsets(cluster, cluster.brokers[0]).await?.get(&0).copied() };
    becomes(cluster, (checker, "the group's offset at the new master"), AT_ONCE, Some(expected as i64), offset).await
}

/// The master gets a slave back, and so acknowledges sends again.
async fn acknowledges(cluster: &Cluster, checker: &'static str) -> Verdict {
    let code = || send_to(cluster, cluster.brokers[0], TOPIC);
    becomes(cluster, (checker, "the master's response to a send"), REJOINED, Some(response::SUCCESS), code).await
}

async fn last_epoch(cluster: &Cluster, node: NodeId) -> i32 {
    let text = replication_at(cluster, node).await.and_then(|status| status.epochs).unwrap_or_default();
    Epochs::decode(text.as_bytes()).ok().and_then(|epochs| epochs.last()).map_or(0, |epoch| epoch.number)
}
