//! Queue locks and a reset outlast a master that is cut off, while clocks drift (INV-ORD-1).

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::join3;
use metaq::proto::remoting::{Command, response};

use super::caller::{Caller, GROUP, TOPIC, commit, is_granted, lock, reset};
use super::drafts::cluster;
use crate::checkers::Violation;
use crate::client::requests;
use crate::faults::{Fault, NetFault};
use crate::net::LinkSettings;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::stage::failover::checkers::TABLES;
use crate::world::{NodeId, Verdict, World};

pub const ORDER: Scenario = Scenario {
    name: "failover_order",
    mark: "a master was cut off right after a slow probe",
    story: "a master is cut off while it renews locks; its lease ends in time, and its successor keeps each lock for its holder",
    draft: |draft| {
        cluster(draft).set("useServerSideResetOffset", true);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

pub const LEASED: &str = "a cut-off master grants locks only within its lease";
const IN_DOUBT: &str = "a master in doubt calls no handle stale";
const HOLDER: &str = "a lock has one holder";
const NO_PAUSE: &str = "consumers in order go on at the next master";

/// 3 s, and a margin for drift and for the request's way.
const LEASE: Duration = Duration::from_millis(3_100);
/// How long a client trusts a lock.
const TRUST: Duration = Duration::from_secs(30);
/// 34 s, and a margin.
const FREE_AFTER: Duration = Duration::from_secs(36);
const DRIFT_PPM_MAX: u64 = 5_000;

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    let caller = Caller::start(&stage).await?;
    let mut random = world.random("clocks");
    for node in &stage.members[0] {
        world.oscillator(*node).drift(random.below(2 * DRIFT_PPM_MAX) as i64 - DRIFT_PPM_MAX as i64);
    }
    caller.fill(3).await?;
    caller.insist(commit(3)).await?;
    caller.insist(reset(1)).await?;
    caller.insist_until(lock("moves", 1), is_granted).await?;
    caller.insist_until(lock("stays", 2), is_granted).await?;
    let workload = stage.begin();
    let old = caller.master();
    // The next renewal needs a probe, and the slaves have no offsets to fetch before they confirm it.
    world.sleep(Duration::from_millis(7_000 + random.below(2_000))).await;

    let ((), trusted_until, doubted) =
        join3(cut_off_behind_a_probe(&caller, old), renew_at(&caller, old), ack_after_lease(&caller, old)).await;
    let trusted_until = trusted_until?;
    doubted?;
    caller.await_successor(old).await?;
    let elected = world.now();
    caller.insist_until(lock("moves", 1), is_granted).await?;
    caller.insist_until(lock("rival", 3), is_granted).await?;
    if world.now() > elected + Duration::from_secs(4) {
        return Err(Violation::new(NO_PAUSE, format!("the first locks took {:?}", world.now() - elected)));
    }
    caller.insist(commit(3)).await?;
    if caller.offset().await? != Some(1) {
        return Err(Violation::new(TABLES, "a commit from before the reset has moved the group"));
    }

    while !is_granted(&caller.insist(lock("rival", 2)).await?) {
        if world.now() > elected + FREE_AFTER {
            return Err(Violation::new(NO_PAUSE, "the queue of a holder that never came is still locked"));
        }
        world.sleep(Duration::from_millis(500)).await;
    }
    if world.now() < trusted_until {
        let finding = format!("a queue was granted {:?} before its holder distrusts it", trusted_until - world.now());
        return Err(Violation::new(HOLDER, finding));
    }
    caller.insist(stale_ack()).await?;
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

/// The probe gets out, its confirmation takes 600 ms, and nothing else passes between the master and the other servers.
async fn cut_off_behind_a_probe(caller: &Caller, master: NodeId) {
    let world = &caller.stage.world;
    let peers = caller.peers_of(master);
    let clog = |from, to| Fault::Net(NetFault::Clog { from: world.name(from), to: world.name(to), for_us: 8_000_000 });
    let latency = Duration::from_millis(600);
    let slow = LinkSettings { latency_min: latency, latency_max: latency, ..LinkSettings::LAN };
    peers.iter().for_each(|peer| world.network().degrade(*peer, master, Some((slow, "slow confirmations"))));
    world.sleep(Duration::from_millis(50)).await;
    peers.iter().for_each(|peer| clog(master, *peer).apply(world));
    world.sleep(latency).await;
    for peer in peers {
        clog(peer, master).apply(world);
        world.network().degrade(peer, master, None);
    }
}

/// For a message that the group has never received.
fn stale_ack() -> Command {
    requests::ack(GROUP, TOPIC, 0, 0, "0 1 1000 1000 0 broker-0 0 0")
}

/// The old master has to fail the ack, so that the client repeats it at the next one.
async fn ack_after_lease(caller: &Caller, old: NodeId) -> Verdict {
    let world = &caller.stage.world;
    world.sleep(LEASE + Duration::from_millis(100)).await;
    if caller.call(old, stale_ack()).await.is_some_and(|answer| answer.code == response::SUCCESS) {
        return Err(Violation::new(IN_DOUBT, format!("{} took a stale ack after its lease", world.name(old))));
    }
    Ok(())
}

/// Renews a lock at the old master for longer than its lease. Returns until when the client trusts the lock.
async fn renew_at(caller: &Caller, old: NodeId) -> Result<Duration, Violation> {
    let world = &caller.stage.world;
    let mut remote = caller.connect(old);
    let begun = world.now();
    let mut trusted_until = world.now();
    while world.now() < begun + LEASE + Duration::from_secs(1) {
        let asked = world.now();
        if remote.call(lock("stays", 2), Duration::from_secs(1)).await.is_ok_and(|answer| is_granted(&answer)) {
            sometimes!("a master was cut off right after a slow probe");
            trusted_until = world.now() + TRUST;
            if asked > begun + LEASE {
                let finding = format!("{} renewed a lock {:?} after its last probe", world.name(old), asked - begun);
                return Err(Violation::new(LEASED, finding));
            }
        }
        world.sleep(Duration::from_millis(100)).await;
    }
    Ok(trusted_until)
}
