//! De-duplication: producers send each message until it is acknowledged, and it is stored once; half and timed messages get
//! their first answer each time.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType;
use metaq::proto::remoting::response;

use crate::bounds::Bounds;
use crate::checkers::{Violation, acknowledged_kept, messages_intact, offsets_dense, stored_once};
use crate::client::{Producer, Routes};
use crate::cluster::Cluster;
use crate::draft::Draft;
use crate::faults::{self, Fault, NetFault, ProcessFault};
use crate::history::Event;
use crate::kit::replication::slaves::{WORKING, promote_newest};
use crate::kit::script::{MASTER, Script, at_step, crash, restart};
use crate::kit::transactions::halves::waiting;
use crate::plan::{Plan, Send};
use crate::routes::routes_are_true;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::triggers::{self, Moment};
use crate::well_known::{QUEUES, TOPIC};
use crate::world::{Verdict, World};

/// One broker that dies between storing and answering.
pub const RETRIED: Scenario = Scenario {
    name: "retried_sends",
    mark: "a message was sent again until it was acknowledged",
    story: "SYNC_FLUSH, with a de-duplication window: answers are lost and the broker dies; each message is sent until it is \
            acknowledged, to another queue each time, and stored once",
    draft: |d| {
        window(d);
        d.faults(1..=4, &["kill", "power_cut", "cut", "cut_one_way", "clog", "stall"]);
        d.set("deduplicationMaxKeys", 2_000);
        // Between storing a message and responding.
        d.aimed_fault(1..=2, "unanswered", &[Moment::LogSync], |d| {
            Fault::Process(ProcessFault::Kill { machine: d.broker(), down_us: d.us_up_to(2_000) })
        });
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// A master whose slave takes its place.
pub const PROMOTED: Scenario = Scenario {
    name: "retried_sends_promoted",
    mark: "a message was sent again until it was acknowledged",
    story: "SYNC_MASTER, with a de-duplication window: the master dies and a slave is promoted; what was sent to the one and \
            not answered is sent to the other, and stored once",
    draft: |d| {
        window(d);
        d.slaves(1..=2).set("brokerRole", "SYNC_MASTER").set("inSyncReplicas", 2);
        let mut random = d.random("master");
        let delay_us = random.between(500_000, 6_000_000);
        let fault = crash(MASTER, &mut random);
        // The slaves' reports are held back, so they have messages that the master has not acknowledged.
        for from in d.plan().roster().slaves {
            let clog = NetFault::Clog { from, to: MASTER.to_owned(), for_us: 1_000_000 };
            at_step(d, WORKING, 1, delay_us - 300_000, Fault::Net(clog));
        }
        at_step(d, WORKING, 1, delay_us, fault);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// Producers, and how many messages each sends.
const PRODUCERS: u64 = 2;
const COUNT: u64 = 70;
/// Half and timed messages.
const WAITING: u64 = 6;
/// How long one of these may take.
const LIMIT: Duration = Duration::from_secs(3);
/// How long one message may take once nothing is wrong any more.
const SENT_WITHIN: Duration = Duration::from_secs(120);

fn window(d: &mut Draft) {
    d.flush(&[FlushDiskType::SyncFlush]).set("deduplicationWindowMs", 3_600_000).own_clients(&[], 7).rest(15_000);
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = Cluster::start(&world, &plan).await;
    routes_are_true(&cluster, Bounds::of(&plan).registered).await?;
    let sending: Vec<_> = (0..PRODUCERS).map(|index| send_until_acknowledged(&cluster, index)).collect();
    let repeating = repeat_waiting(&cluster);
    let mut script = Script::begin(&world, &plan);
    let master = cluster.brokers[0];
    if plan.slaves > 0 {
        script.step(WORKING, &[(MASTER, master)]).await;
        promote_newest(&mut cluster).await?;
        restart(&world, master);
    }
    let end = world.began() + plan.faults_end().max(Duration::from_millis(plan.rest_ms));
    world.sleep(end.saturating_sub(world.now())).await;
    triggers::end(&world).await;
    faults::heal(&world);
    let deadline = world.now() + SENT_WITHIN;
    for producer in sending.into_iter().chain([repeating]) {
        let late = world.sleep(deadline.saturating_sub(world.now()));
        futures::pin_mut!(late);
        let in_time = matches!(futures::future::select(producer, late).await, futures::future::Either::Left(_));
        if !in_time {
            return Err(Violation::new("clients go on", format!("messages are not stored after {SENT_WITHIN:?}")));
        }
    }
    routes_are_true(&cluster, Bounds::of(&plan).registered).await?;
    cluster.find_all().await;
    let mut events = world.history().events();
    // An attempt that was refused says nothing about the others.
    events.retain(|event| !matches!(event, Event::Refused(_)));
    messages_intact(&events)?;
    acknowledged_kept(&events)?;
    offsets_dense(&events)?;
    stored_once(&events)
}

fn send_until_acknowledged(cluster: &Cluster, index: u64) -> madsim::task::JoinHandle<()> {
    let world = cluster.world.clone();
    let nameservers = cluster.nameserver_addresses();
    let node = world.add_node(&format!("producer-{index}"));
    let mut random = world.random(&format!("producer-{index}"));
    world.clone().spawn(node, async move {
        let mut producer = Producer::new(world.clone(), node, &nameservers, TOPIC).with_keys();
        for number in 0..COUNT {
            let message = (index + 1) * 10_000 + number;
            let mut attempts = 0;
            loop {
                let send = Send { message, bytes: 100, queue: random.below(1_000) as u32, ..Send::default() };
                if producer.send(&send).await {
                    break;
                }
                attempts += 1;
                world.sleep(Duration::from_millis(random.below(300))).await;
            }
            sometimes!(attempts > 0, "a message was sent again until it was acknowledged");
            world.sleep(Duration::from_millis(random.below(200))).await;
        }
    })
}

/// Half messages and messages with a time of their own, sent again and again: each answer is the first one.
fn repeat_waiting(cluster: &Cluster) -> madsim::task::JoinHandle<()> {
    let world = cluster.world.clone();
    let nameservers = cluster.nameserver_addresses();
    let broker = cluster.broker_name(0);
    let node = world.add_node("repeats");
    let mut random = world.random("repeats");
    world.clone().spawn(node, async move {
        let mut routes = Routes::new(world.env(node), &nameservers);
        for number in 0..WAITING {
            let is_half = number % 2 == 0;
            let mut first = None;
            let mut left = random.between(2, 4);
            while left > 0 {
                world.sleep(Duration::from_millis(random.below(2_000))).await;
                let Ok(route) = routes.route(TOPIC).await else { continue };
                let command = waiting(number, is_half, random.below(u64::from(QUEUES)) as i32);
                let Ok(answer) = routes.ask(&route, &broker, command, LIMIT).await else { continue };
                if answer.code != response::SUCCESS {
                    continue;
                }
                let told = ["queueId", "queueOffset", "recallHandle"].map(|name| answer.ext(name).map(str::to_owned));
                left -= 1;
                if *first.get_or_insert(told.clone()) != told {
                    let finding = format!("{first:?} first, then {told:?} for message {number}, half: {is_half}");
                    world.violated(Violation::new("a repeated send gets its first answer", finding));
                }
            }
        }
    })
}
