//! What the client library does by the clock: heartbeats, lock renewals, the end of a lease, commits, the periodic rebalance.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::pending;
use metaq::client::{ConsumeFrom, OrderlyAction};
use metaq::proto::body::SubscriptionGroupConfig;
use parking_lot::Mutex;

use crate::checkers::Violation;
use crate::client::requests;
use crate::cluster::Cluster;
use crate::faults::{Fault, NetFault, ProcessFault};
use crate::kit::exact::{DISK_SLACK, at_step};
use crate::kit::library::client_in;
use crate::kit::library::converge::{admin_at, are_committed, are_shared, queues, send, until};
use crate::kit::library::members::{Listening, Member};
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::begin_faults;
use crate::trace::What;
use crate::well_known::{BROKER_PORT, GROUP, QUEUES, TOPIC};
use crate::world::{NodeId, Verdict, World};

/// A lease that is renewed, and one that runs out.
pub const LEASE: Scenario = Scenario {
    name: "client_lease",
    mark: "a call was dropped when its lease ran out",
    story: "an orderly call runs for minutes, then its member is cut off: the call lasts exactly as long as the lock can be trusted",
    draft: |d| {
        let cut = NetFault::Cut { a: "member".to_owned(), b: "broker-0".to_owned(), for_us: CUT.as_micros() as u64 };
        d.lan().push(0, at_step(STEP, 1), Fault::Net(cut));
    },
    play: |world, plan| lease(world, plan).boxed_local(),
};

/// What a member makes good without being told.
pub const UNTOLD: Scenario = Scenario {
    name: "client_untold",
    mark: "a broker died with commits that it had not saved",
    story: "a broker loses unsaved commits, and a member joins a group without notifications; the members repair both by themselves",
    draft: |d| {
        let kill = ProcessFault::Kill { machine: "broker-0".to_owned(), down_us: 500_000 };
        d.lan().set("flushConsumerOffsetInterval", 60_000).push(0, at_step(STEP, 1), Fault::Process(kill));
    },
    play: |world, plan| untold(world, plan).boxed_local(),
};

const KEPT: &str = "a healthy member keeps its connection and its locks";
/// It tolerates 0.5 s.
const ENDS: &str = "no call outlives its lock";
const STEP: &str = "the member is at work";
/// Longer than the broker waits for a heartbeat, with its scan.
const QUIET: Duration = Duration::from_secs(135);
const CUT: Duration = Duration::from_secs(35);
/// A client trusts a lock for this long after it asked for it, and asks every 10 s.
const TRUST: Duration = Duration::from_secs(30);
const RENEWAL: Duration = Duration::from_secs(10);
const REBALANCE: Duration = Duration::from_secs(20);
/// Clients fetch routes and send heartbeats this often.
const UPKEEP: Duration = Duration::from_secs(30);
const COMMITS: Duration = Duration::from_secs(5);

/// When each call began, and when it was dropped.
type Calls = Arc<Mutex<Vec<(Duration, Option<Duration>)>>>;

struct Running(World, Calls, usize);

impl Drop for Running {
    fn drop(&mut self) {
        self.1.lock()[self.2].1 = Some(self.0.now());
    }
}

/// Runs an orderly member whose calls never end.
fn hang(cluster: &Cluster, node: NodeId, calls: &Calls) {
    let listener = cluster.world.clone();
    let seen = Arc::clone(calls);
    let nameservers = cluster.nameserver_addresses().join(";");
    cluster.world.spawn(node, async move {
        let client = client_in(&listener.env(node), &nameservers);
        let builder = client.push_consumer(GROUP).subscribe(TOPIC, "*").consume_from(ConsumeFrom::First);
        let hang = move |_| {
            let mut calls = seen.lock();
            calls.push((listener.now(), None));
            let running = Running(listener.clone(), Arc::clone(&seen), calls.len() - 1);
            async move {
                let _running = running;
                pending::<OrderlyAction>().await
            }
        };
        let _consumer = builder.orderly(hang).await.expect("the options are valid");
        pending::<()>().await;
    });
}

async fn lease(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    // The client waits a second for a lock, which a slow fsync may take.
    world.disk(cluster.brokers[0]).make_steady();
    begin_faults(&world, &plan);
    send(&cluster, 0, QUEUES - 1).await?;
    let node = world.add_node("member");
    let calls = Calls::default();
    hang(&cluster, node, &calls);
    world.sleep(QUIET / 2).await;
    if plan.seed.is_multiple_of(2) {
        // The last queue becomes the newcomer's, who has to wait for the call all the same.
        hang(&cluster, world.add_node("newcomer"), &calls);
    }
    let seen = || calls.lock().clone();

    world.sleep(QUIET / 2 + Duration::from_millis(world.random("lease").below(10_000))).await;
    let to_broker = |port: Option<&u64>| port == Some(&u64::from(BROKER_PORT));
    let connects =
        world.noted(node, |it| (it.what == What::NetConnect && to_broker(it.numbers.last())).then_some(it.at));
    if connects.len() != 1 || !matches!(seen()[..], [(_, None)]) {
        let finding = format!("member connected at {connects:.1?}; its calls began and ended at {:.1?}", seen());
        return Err(Violation::new(KEPT, finding));
    }

    let cut_at = world.now();
    world.step(STEP);
    world.sleep(CUT - Duration::from_secs(1)).await;
    if world.is_linked(node, cluster.brokers[0]) {
        return Ok(());
    }
    let margin = Duration::from_millis(500);
    let in_time = cut_at + TRUST - RENEWAL - margin..cut_at + TRUST + margin;
    if !matches!(seen()[..], [(_, Some(dropped)), ref next @ ..] if next.iter().all(|(began, _)| *began > dropped) && in_time.contains(&dropped))
    {
        let finding = format!("member was cut off at {cut_at:.1?}; its calls began and ended at {:.1?}", seen());
        return Err(Violation::new(ENDS, finding));
    }
    sometimes!("a call was dropped when its lease ran out");
    let again = || Violation::new("a dropped call comes again, and not as a failure", format!("{:.1?}", seen()));
    until(&world, UPKEEP * 3, async || matches!(seen()[..], [_, (_, None)]).then_some(()).ok_or_else(again)).await
}

async fn untold(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    begin_faults(&world, &plan);
    let config =
        SubscriptionGroupConfig { notify_consumer_ids_changed_enable: false, ..SubscriptionGroupConfig::new(GROUP) };
    admin_at(&cluster, 0).ask(requests::put_group(&config)).await?;
    let join = |name| Member::start(&world, &cluster, name, &Listening::ConsumedAtStart);
    // A member may replace its consumer within its first 20 s, which is a rebalance too.
    join("member-0");
    world.sleep(REBALANCE + DISK_SLACK).await;
    for (broker, queue) in queues(&cluster) {
        send(&cluster, broker, queue).await?;
    }
    // A call may take 12 s.
    until(&world, Duration::from_secs(13) + COMMITS, async || are_committed(&cluster).await).await?;

    world.step(STEP);
    world.sleep(Duration::from_millis(1)).await;
    sometimes!(!world.is_alive(cluster.brokers[0]), "a broker died with commits that it had not saved");
    until(&world, UPKEEP + COMMITS + DISK_SLACK * 2, async || are_committed(&cluster).await).await?;

    world.sleep(UPKEEP + DISK_SLACK).await;
    join("member-1");
    until(&world, REBALANCE * 2 + DISK_SLACK, async || are_shared(&cluster, 2, true).await).await
}
