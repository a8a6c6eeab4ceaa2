//! Groups of the client library that want only some of the messages.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::client::{Action, ConsumeFrom, Message, PushConsumerBuilder};
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};

use crate::bounds::Bounds;
use crate::checkers::{Violation, Wants, filtered, messages_intact};
use crate::cluster::Cluster;
use crate::faults::{self, Fault, ProcessFault};
use crate::history::Event;
use crate::kit::draws::spread;
use crate::kit::library::client_in;
use crate::kit::library::converge::until;
use crate::kit::library::members::{SETTLE, number_of, place_of};
use crate::payload::body_of;
use crate::plan::Plan;
use crate::routes::routes_are_true;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::begin_faults;
use crate::well_known::TOPIC;
use crate::world::{NodeId, Verdict, World};

/// SQL92, tags and a module.
pub const FILTERS: Scenario = Scenario {
    name: "filters",
    mark: "a member with a filter came back after a kill",
    story: "groups with SQL92 expressions, tags and a module, through deaths of brokers and members; each gets exactly what matches",
    draft: |d| {
        d.nameservers(1..=1).brokers(1..=2).flush(&[SyncFlush, AsyncFlush]).set("enablePropertyFilter", true);
        d.set("filterModulesDir", "/data");
        d.faults(0..=3, &["kill", "kill", "crash_loop"]);
        d.fault(3..=3, "members", |d| {
            let machine = format!("{}-0", d.random.pick(&GROUPS).wants.0);
            Fault::Process(ProcessFault::Kill { machine, down_us: d.random.below(3_000_000) })
        });
        spread(d, 15);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// Messages of each producer.
const COUNT: u64 = 80;
/// Messages that some runs begin with: more in each queue than one read looks at.
const BACKLOG: u64 = 4_200;

/// A group, how it subscribes, and what it is to get.
struct Filtered {
    wants: Wants<'static>,
    subscribe: fn(PushConsumerBuilder) -> PushConsumerBuilder,
}

/// Message `m` has the property `n` = m mod 100, `half` = n + 0.5, `kind` = `odd` if it is odd, `big` = m mod 5000, and as its
/// tag the last digit of m. Few match the first one, so that reads end and go on between two matches.
const GROUPS: [Filtered; 5] = [
    Filtered { wants: ("rare", |m| m % 5_000 == 4_100), subscribe: |to| to.subscribe_sql(TOPIC, "big = 4100") },
    Filtered {
        wants: ("range", |m| (10..40).contains(&(m % 100))),
        subscribe: |to| to.subscribe_sql(TOPIC, "half BETWEEN 10 AND 39.9 AND none IS NULL"),
    },
    Filtered {
        wants: ("either", |m| m % 100 > 90 || m % 2 == 1),
        subscribe: |to| to.subscribe_sql(TOPIC, "n > 90 OR kind = 'odd' OR kind > 5"),
    },
    Filtered { wants: ("module", |m| m % 8 < 2), subscribe: |to| to.subscribe_sql(TOPIC, "wasm:eighth") },
    Filtered { wants: ("tagged", |m| [3, 4].contains(&(m % 10))), subscribe: |to| to.subscribe(TOPIC, "t3 || t4") },
];

/// Wants the messages whose number, the first eight bytes of the body, is 0 mod 8. It fails on 1 mod 8, which delivers those
/// too and ends the read.
const EIGHTH: &str = r#"(module (memory (export "memory") 1)
    (func (export "room") (param i32) (result i32) (i32.const 0))
    (func (export "matches") (param i32) (param $properties i32) (param i32 i32) (result i32) (local $rest i32)
        (local.set $rest (i32.and (i32.load8_u offset=7 (local.get $properties)) (i32.const 7)))
        (if (i32.eq (local.get $rest) (i32.const 1)) (then (unreachable)))
        (i32.eqz (local.get $rest))))"#;

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let module = wat::parse_str(EIGHTH).expect("WebAssembly");
    let cluster = Cluster::start_with(&world, &plan, &[("/data/eighth.wasm", &module)]).await;
    let mut random = world.random("play");
    let pace = *random.pick(&[100, 400]);
    if plan.seed % 4 == 1 {
        send_backlog(&world, &cluster).await.map_err(|_| Violation::new("clients live", "a producer was killed"))?;
    }
    let producers: Vec<_> = (0..2).map(|index| produce(&world, &cluster, index, pace)).collect();
    for (index, group) in GROUPS.iter().enumerate() {
        for number in 0..random.between(1, 2) {
            let node = world.add_node(&format!("{}-{number}", group.wants.0));
            let nameservers = cluster.nameserver_addresses().join(";");
            world.set_program(node, move |world| consume(world, &nameservers, node, index));
            world.run_program(node);
        }
    }
    begin_faults(&world, &plan);
    let mut stored = 0;
    for producer in producers {
        stored += producer.await.map_err(|_| Violation::new("clients live", "a producer was killed"))?;
    }
    if stored < COUNT / 4 {
        return Err(Violation::new("producers go on", format!("only {stored} of {} were stored", 2 * COUNT)));
    }
    world.sleep((world.began() + plan.faults_end()).saturating_sub(world.now())).await;
    faults::heal(&world);
    routes_are_true(&cluster, Bounds::of(&plan).registered).await?;
    cluster.find_all().await;
    let wants = GROUPS.map(|group| group.wants);
    until(&world, SETTLE, async || filtered(&world.history().events(), &wants)).await?;
    messages_intact(&world.history().events())
}

fn message(number: u64, bytes: usize) -> Message {
    Message::new(TOPIC, body_of(number, bytes))
        .tag(format!("t{}", number % 10))
        .property("n", (number % 100).to_string())
        .property("half", format!("{}.5", number % 100))
        .property("kind", if number % 2 == 1 { "odd" } else { "even" })
        .property("big", (number % 5_000).to_string())
}

fn send_backlog(world: &World, cluster: &Cluster) -> madsim::task::JoinHandle<()> {
    let node = world.add_node("backlog");
    let world = world.clone();
    let nameservers = cluster.nameserver_addresses().join(";");
    world.clone().spawn(node, async move {
        let client = client_in(&world.env(node), &nameservers);
        let producer = client.producer("backlog").start().expect("the only one");
        for _ in 0..BACKLOG / 20 {
            let numbers: Vec<u64> = (0..20).map(|_| world.next_message()).collect();
            numbers.iter().for_each(|number| world.history().add(node, Event::Sending(*number)));
            let batch = numbers.into_iter().map(|number| message(number, 0)).collect();
            // As with all messages, those that are there at the end count.
            let _ = producer.send_batch(batch).await;
        }
        client.close().await;
    })
}

fn produce(world: &World, cluster: &Cluster, index: u64, pace_ms: u64) -> madsim::task::JoinHandle<u64> {
    let node = world.add_node(&format!("producer-{index}"));
    let world = world.clone();
    let nameservers = cluster.nameserver_addresses().join(";");
    let mut random = world.random(&format!("producer {index}"));
    world.clone().spawn(node, async move {
        let client = client_in(&world.env(node), &nameservers);
        let producer = client.producer("producers").start().expect("the only one");
        let mut stored = 0;
        for _ in 0..COUNT {
            let number = world.next_message();
            let message = message(number, random.below(200) as usize);
            world.history().add(node, Event::Sending(number));
            // An error says nothing: what lies in the queues at the end is what counts.
            stored += u64::from(producer.send(message).await.is_ok());
            world.sleep(Duration::from_millis(random.below(pace_ms + 1))).await;
        }
        client.close().await;
        stored
    })
}

/// Runs a member of a group on its machine.
fn consume(world: &World, nameservers: &str, node: NodeId, group: usize) {
    let Filtered { wants: (name, _), subscribe } = GROUPS[group];
    let world = world.clone();
    let nameservers = nameservers.to_owned();
    sometimes!(world.incarnation(node) > 1, "a member with a filter came back after a kill");
    world.clone().spawn(node, async move {
        let client = client_in(&world.env(node), &nameservers);
        let listener = world.clone();
        let listen = move |message: Arc<metaq::client::Received>| {
            let world = listener.clone();
            async move {
                match number_of(&message) {
                    Ok(number) => world.history().add(node, Event::Consumed(name.into(), number, place_of(&message))),
                    Err(violation) => world.violated(violation),
                }
                Action::Done
            }
        };
        // A broker that is away cannot check the expression; a program would be started again.
        let _consumer = loop {
            let builder = subscribe(client.push_consumer(name)).consume_from(ConsumeFrom::First);
            match builder.concurrently(listen.clone()).await {
                Ok(consumer) => break consumer,
                Err(_) => world.sleep(Duration::from_secs(1)).await,
            }
        };
        futures::future::pending::<()>().await;
    });
}
