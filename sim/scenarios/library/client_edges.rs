//! Single stories of the client library: a lock that is lost in the middle of a call, and routes that a NameServer forgets.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::FutureExt;
use futures::future::join;
use metaq::client::{Client, ConsumeFrom, Message, MessageQueue, OrderlyAction, PushConsumer};
use metaq::config::broker::FlushDiskType;
use parking_lot::Mutex;

use crate::checkers::Violation;
use crate::client::peer::{Peer, Retry};
use crate::client::requests;
use crate::cluster::Cluster;
use crate::draft::Draft;
use crate::faults::{Fault, NetFault, ProcessFault};
use crate::kit::library::client_in;
use crate::kit::library::converge::converge;
use crate::kit::library::members::{Listening, Member};
use crate::kit::library::producers::produce;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::stage::run_faults_and_heal;
use crate::well_known::{GROUP, TOPIC};
use crate::world::{NodeId, Verdict, World};

/// A lock that is lost.
pub const LOCK_LOST: Scenario = Scenario {
    name: "client_lock_lost",
    mark: "a client lost the lock of a queue",
    story: "another takes the lock while a call runs: the call is dropped, is not committed, and comes again",
    draft: |d| {
        d.nameservers(1..=1).brokers(1..=1).flush(&[FlushDiskType::SyncFlush]);
    },
    play: |world, plan| lock_lost(world, plan).boxed_local(),
};

/// Routes that are not true.
pub const STALE_ROUTES: Scenario = Scenario {
    name: "client_stale_routes",
    mark: "a silent broker expired",
    story: "a NameServer forgets living brokers; clients ask the other one, and neither sends nor deliveries end",
    draft: |d| {
        deaf_nameserver(d.nameservers(2..=2).brokers(2..=2));
    },
    play: |world, plan| stale_routes(world, plan).boxed_local(),
};

async fn lock_lost(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let mut plan = world.random("plan");
    let node = world.add_node("member");
    let thief = world.add_node("thief");
    let addresses = cluster.nameserver_addresses().join(";");
    let calls: Arc<Mutex<Vec<(i64, i32)>>> = Arc::default();
    let finished = Arc::new(AtomicUsize::new(0));
    let ids = {
        let env = world.env(node);
        let calls = Arc::clone(&calls);
        let finished = Arc::clone(&finished);
        let world = world.clone();
        world.clone().spawn(node, async move {
            let client = client_in(&env, &addresses);
            let producer = client.producer("producers").start().expect("the only one");
            let sent = producer.send_with(Message::new(TOPIC, "a"), |_, _| 0).await.expect("no fault yet");
            producer.send_to(Message::new(TOPIC, "b"), &sent.queue).await.expect("no fault yet");
            let consumer = client.push_consumer(GROUP).subscribe(TOPIC, "*").consume_from(ConsumeFrom::First);
            let listen = move |message: Arc<metaq::client::Received>| {
                let first = calls.lock().is_empty();
                calls.lock().push((message.offset, message.reconsume_times));
                let finished = Arc::clone(&finished);
                let world = world.clone();
                async move {
                    if first {
                        // Longer than the lock is held by its thief, had it not been dropped.
                        world.sleep(Duration::from_secs(100)).await;
                    } else if message.offset == 2 {
                        // The broker is paused meanwhile, so no periodic commit covers this message.
                        world.sleep(Duration::from_millis(500)).await;
                    }
                    finished.fetch_add(1, Ordering::SeqCst);
                    OrderlyAction::Done
                }
            };
            let consumer = consumer.orderly(listen).await.expect("it can be set up");
            (client, consumer, sent.queue)
        })
    };
    let (client, consumer, queue) = ids.await.map_err(|_| Violation::new("clients live", "the member was killed"))?;
    let seen = || calls.lock().clone();
    while seen().is_empty() {
        world.sleep(Duration::from_millis(10)).await;
    }
    world.sleep(Duration::from_millis(plan.below(15_000))).await;
    let broker = format!("{}:10911", world.ip(cluster.brokers[0]));
    let mut peer = Peer::new(&world, thief, &broker).with_retry(Retry::never(Duration::from_secs(3)));
    peer.call(requests::unlock(GROUP, client.id(), [queue.clone()])).await?;
    peer.call(requests::lock(GROUP, "thief", [queue.clone()])).await?;
    // The member renews every 20 s: until then it cannot know, from then on it must stop.
    world.sleep(Duration::from_secs(25)).await;
    if finished.load(Ordering::SeqCst) > 0 || seen().len() > 1 {
        let finding = format!("{:?} called, {} ended", seen(), finished.load(Ordering::SeqCst));
        return Err(Violation::new("no call outlives its lock", finding));
    }
    let committed = client.admin().committed(GROUP, &queue).await;
    if !matches!(committed, Ok(Some(0) | None)) {
        return Err(Violation::new("what a lost lock covered is not committed", format!("{committed:?}")));
    }
    peer.call(requests::unlock(GROUP, "thief", [queue.clone()])).await?;
    world.sleep(Duration::from_secs(5)).await;
    if seen() != [(0, 0), (0, 0), (1, 0)] {
        return Err(Violation::new("a dropped call comes again, and not as a failure", format!("{:?}", seen())));
    }
    let producer = client.producer("late").start().expect("the only one");
    producer.send_to(Message::new(TOPIC, "c"), &queue).await.expect("the broker is up");
    while seen().len() < 4 {
        world.sleep(Duration::from_millis(10)).await;
    }
    stop_at_paused_broker(&cluster, (node, client, consumer), &queue, plan.chance(500)).await
}

/// Stops a member whose last call still runs, while the broker is paused. If the broker `returns` within the grace, the
/// stop has to commit offset 3. Otherwise it has to report that offset.
async fn stop_at_paused_broker(
    cluster: &Cluster,
    (node, client, consumer): (NodeId, Client, PushConsumer),
    queue: &MessageQueue,
    returns: bool,
) -> Verdict {
    let world = &cluster.world;
    world.pause(cluster.brokers[0]);
    let grace = Duration::from_secs(if returns { 15 } else { 1 });
    let stopping = world.spawn(node, async move { consumer.stop(grace).await });
    world.sleep(Duration::from_secs(if returns { 5 } else { 15 })).await;
    world.resume(cluster.brokers[0]);
    let stopped = stopping.await.map_err(|_| Violation::new("clients live", "the member was killed"))?;
    let committed = client.admin().committed(GROUP, queue).await;
    let is_right = match &stopped {
        Ok(()) => returns && committed == Ok(Some(3)),
        Err(error) => !returns && error.offsets.get(queue) == Some(&3),
    };
    if !is_right {
        let finding = format!("with a grace of {grace:?}, it gave {stopped:?}, and the broker has {committed:?}");
        return Err(Violation::new("a stop commits", finding));
    }
    Ok(())
}

/// One NameServer hears no broker any more, and forgets them all after two minutes; clients still reach it.
fn deaf_nameserver(d: &mut Draft) {
    let mut random = d.random("deaf");
    let deaf = random.below(2);
    let for_us = random.between(170, 200) * 1_000_000;
    for broker in ["broker-0", "broker-1"] {
        d.push(5_000_000, None, Fault::Net(NetFault::Cut { a: format!("ns-{deaf}"), b: broker.to_owned(), for_us }));
    }
    if random.chance(500) {
        // The other one goes too, for a while: what clients know already has to do.
        let machine = format!("ns-{}", 1 - deaf);
        let down_us = random.between(1, 20) * 1_000_000;
        d.push(random.between(130, 170) * 1_000_000, None, Fault::Process(ProcessFault::Kill { machine, down_us }));
    }
}

/// The client may fail 15 sends while no NameServer has the route.
async fn stale_routes(world: World, plan: Arc<Plan>) -> Verdict {
    const COUNT: u64 = 100;
    let cluster = Cluster::start(&world, &plan).await;
    let listening = Listening::Concurrently(0);
    let first = Member::start(&world, &cluster, "member-0", &listening);
    let sending = produce(&world, &cluster, "producer", COUNT, Duration::from_secs(4));
    let joining = async {
        world.sleep(Duration::from_secs(world.random("plan").between(100, 160))).await;
        Member::start(&world, &cluster, "member-1", &listening)
    };
    let (healed, second) = join(run_faults_and_heal(&cluster, &plan), joining).await;
    healed?;
    let stored = sending.await.map_err(|_| Violation::new("clients live", "the producer was killed"))?;
    // A send may fail only while no NameServer has the route.
    let may_fail = if plan.faults.iter().any(|timed| timed.fault.kind().name == "kill") { 15 } else { 0 };
    if stored + may_fail < COUNT {
        return Err(Violation::new("living brokers are found", format!("only {stored} of {COUNT} were stored")));
    }
    converge(&cluster, 2).await?;
    for mut member in [first, second] {
        member.stop(&world).await;
    }
    Ok(())
}
