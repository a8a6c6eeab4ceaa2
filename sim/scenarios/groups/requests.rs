//! Requests that are replied to.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::client::{Action, ConsumeFrom, Message};
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};
use parking_lot::Mutex;

use crate::checkers::Violation;
use crate::cluster::Cluster;
use crate::faults::{self, Fault, ProcessFault};
use crate::kit::draws::spread;
use crate::kit::library::client_in;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::begin_faults;
use crate::well_known::TOPIC;
use crate::world::{NodeId, Verdict, World};

/// Requests and replies.
pub const REQUESTS: Scenario = Scenario {
    name: "requests",
    mark: "a replier came back after a kill",
    story: "clients ask and a group replies while brokers and repliers die; each gets its own reply or an error in time",
    draft: |d| {
        d.nameservers(1..=1).brokers(1..=2).flush(&[SyncFlush, AsyncFlush]);
        d.draw("storeReplyMessageEnable", &[true, false]).faults(0..=3, &["kill", "kill", "crash_loop"]);
        d.fault(1..=2, "replier", |d| {
            Fault::Process(ProcessFault::Kill { machine: "replier".to_owned(), down_us: d.random.below(3_000_000) })
        });
        spread(d, 15);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const ASKERS: usize = 3;
const REQUESTS_EACH: u64 = 25;
/// How long a request waits for its reply, and what the machine may add.
const LIMIT: Duration = Duration::from_secs(5);
const SLACK: Duration = Duration::from_millis(200);
/// When all must work again after the last fault: brokers are back and everybody has told them who they are.
const WELL: Duration = Duration::from_secs(90);

/// What is true at any time: numbers that were asked, and how the last requests went.
#[derive(Default)]
struct Asked {
    sent: BTreeSet<u64>,
    replied: u64,
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let asked: Arc<Mutex<Asked>> = Arc::default();
    let replier = world.add_node("replier");
    let nameservers = cluster.nameserver_addresses().join(";");
    let known = Arc::clone(&asked);
    world.set_program(replier, move |world| reply(world, &nameservers, replier, &known));
    world.run_program(replier);
    let askers: Vec<_> = (0..ASKERS).map(|index| ask(&world, &cluster, index, &asked)).collect();
    begin_faults(&world, &plan);
    for asker in askers {
        asker.await.map_err(|_| Violation::new("clients live", "an asker was killed"))?;
    }
    let end = world.began() + plan.faults_end();
    world.sleep(end.saturating_sub(world.now())).await;
    faults::heal(&world);
    world.sleep(WELL).await;
    // Everything is well: the same clients are answered.
    asked.lock().replied = 0;
    let last = ask(&world, &cluster, ASKERS, &asked);
    last.await.map_err(|_| Violation::new("clients live", "an asker was killed"))?;
    let replied = asked.lock().replied;
    if replied < REQUESTS_EACH {
        let finding = format!("of {REQUESTS_EACH} requests without a fault {replied} were answered");
        return Err(Violation::new("requests are answered", finding));
    }
    Ok(())
}

/// Sends requests one after the other. A reply holds the number that was asked. During faults, a request may end with
/// an error.
fn ask(world: &World, cluster: &Cluster, index: usize, asked: &Arc<Mutex<Asked>>) -> madsim::task::JoinHandle<()> {
    let node = world.add_node(&format!("asker-{index}"));
    let world = world.clone();
    let nameservers = cluster.nameserver_addresses().join(";");
    let asked = Arc::clone(asked);
    let mut random = world.random(&format!("asker {index}"));
    world.clone().spawn(node, async move {
        let client = client_in(&world.env(node), &nameservers);
        let producer = client.producer(format!("asker-{index}")).start().expect("the only one");
        for _ in 0..REQUESTS_EACH {
            let number = world.next_message();
            asked.lock().sent.insert(number);
            let began = world.now();
            let reply = producer.request(Message::new(TOPIC, number.to_be_bytes().to_vec()), LIMIT).await;
            let took = world.now() - began;
            if took > LIMIT + SLACK {
                world.violated(Violation::new("requests end in time", format!("one took {took:?}: {reply:?}")));
            }
            if let Ok(reply) = reply {
                asked.lock().replied += 1;
                if reply.body[..] != number.to_be_bytes() {
                    let finding = format!("{number} was asked, and {:?} replied", reply.body);
                    world.violated(Violation::new("each request gets its own reply", finding));
                }
            }
            world.sleep(Duration::from_millis(random.below(1_000))).await;
        }
        client.close().await;
    })
}

/// A member that replies to each request with what it says.
fn reply(world: &World, nameservers: &str, node: NodeId, asked: &Arc<Mutex<Asked>>) {
    let world = world.clone();
    let nameservers = nameservers.to_owned();
    let asked = Arc::clone(asked);
    sometimes!(world.incarnation(node) > 1, "a replier came back after a kill");
    world.clone().spawn(node, async move {
        let client = client_in(&world.env(node), &nameservers);
        let producer = client.producer("repliers").start().expect("the only one");
        let listener = world.clone();
        let replier = producer.clone();
        let builder = client.push_consumer("repliers").subscribe(TOPIC, "*").consume_from(ConsumeFrom::First);
        let consumer = builder.concurrently(move |request| {
            let world = listener.clone();
            let replier = replier.clone();
            let asked = Arc::clone(&asked);
            async move {
                let number = request.body.first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes));
                if !asked.lock().sent.contains(&number) {
                    world.violated(Violation::new("each request gets its own reply", "a request that nobody sent"));
                }
                // The one who asked may not wait any more.
                let _ = replier.reply(&request, request.body.clone()).await;
                Action::Done
            }
        });
        let _consumer = consumer.await.map_err(|error| {
            world.violated(Violation::new("a member starts", error.to_string()));
        });
        futures::future::pending::<()>().await;
        drop(producer);
    });
}
