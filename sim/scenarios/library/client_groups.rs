//! Groups of the client library: members come, go, stand still, die and are cut off while others consume.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{Either, join, select};

use crate::checkers::Violation;
use crate::cluster::Cluster;
use crate::draft::Draft;
use crate::faults::{Draw, Fault, NetFault, ProcessFault};
use crate::kit::draws::spread;
use crate::kit::library::client_in;
use crate::kit::library::converge::converge;
use crate::kit::library::members::{LISTENER_FAILS, Listening, Member, Owners, commits_are_consumed, long_call_of};
use crate::kit::library::producers::{produce, produce_gathered};
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::run_faults_and_heal;
use crate::trace::What;
use crate::triggers::Moment;
use crate::world::{Verdict, World};

/// Members that share a group's messages, many at a time.
pub const STORM: Scenario = Scenario {
    name: "client_rebalance_storm",
    mark: "a queue was consumed by several members in turn",
    story: "many members join, leave, stand still, die and are cut off; every message is consumed, and nothing else committed",
    draft: troubles,
    play: |world, plan| storm(world, plan, Listening::Concurrently(0)).boxed_local(),
};

/// Members that consume in order.
pub const ORDERED: Scenario = Scenario {
    name: "client_ordered",
    mark: "a queue was consumed by several members in turn",
    story: "members consume in order while they and the broker come and go; no queue has two owners, no message is skipped",
    draft: |d| {
        troubles(d);
        let long_calls = [Moment::Step(long_call_of(MEMBERS[0]))];
        d.aimed_fault(1..=1, "owner cut off", &long_calls, |d| {
            Fault::Net(NetFault::Isolate {
                machine: MEMBERS[0].to_owned(),
                for_us: d.random.between(35, 70) * 1_000_000,
            })
        });
        let moments = [Moment::Step(long_call_of(MEMBERS[1])), Moment::Save("queueLocks".to_owned())];
        d.aimed_fault(1..=2, "locks forgotten", &moments, broker_dies);
    },
    play: |world, plan| storm(world, plan, Listening::Orderly(Owners::default())).boxed_local(),
};

/// Messages that fail.
pub const RETRIES: Scenario = Scenario {
    name: "client_retries",
    mark: "a member consumed a message from the retry topic",
    story: "half of all messages fail once or more while members and the broker come and go; all are consumed at last",
    draft: |d| {
        troubles(d);
        d.aimed_fault(2..=3, "hand-back fails", &[Moment::Step(LISTENER_FAILS.to_owned())], broker_dies);
        // At once, while the request is on its way.
        d.each_fault(|timed| {
            let at_failure = timed.after.as_mut().filter(|trigger| matches!(trigger.event, Moment::Step(_)));
            at_failure.into_iter().for_each(|trigger| trigger.delay_us = 0);
        });
    },
    play: |world, plan| storm(world, plan, Listening::Concurrently(500)).boxed_local(),
};

/// Members that pull on a schedule.
pub const SCHEDULED: Scenario = Scenario {
    name: "client_scheduled",
    mark: "a queue was consumed by several members in turn",
    story: "members pull each queue when it suits them, while they and the broker come and go; all is consumed, no more committed",
    draft: troubles,
    play: |world, plan| storm(world, plan, Listening::Scheduled).boxed_local(),
};

/// Members that ask for messages, and producers whose messages gather.
pub const POLLING: Scenario = Scenario {
    name: "client_polling",
    mark: "a queue was consumed by several members in turn",
    story: "members poll and give polls up, producers gather batches, while they and the broker come and go; all is consumed, \
            no more committed",
    draft: troubles,
    play: |world, plan| storm(world, plan, Listening::Polling).boxed_local(),
};

/// Answers that come late.
pub const LATE_ANSWERS: Scenario = Scenario {
    name: "client_late_answers",
    mark: "a clogged link held bytes back",
    story: "pulls, commits and locks are held up for seconds and minutes on their way, and then all come at once",
    draft: |d| {
        d.brokers(2..=2).own_clients(&MEMBERS, SECONDS).fault(4..=8, "clogs", |d| {
            let member = d.random.pick(&MEMBERS).to_string();
            let broker = d.broker();
            let (from, to) = if d.random.chance(500) { (member, broker) } else { (broker, member) };
            Fault::Net(NetFault::Clog { from, to, for_us: d.random.pick(&[1, 4, 14, 35, 70]) * 1_000_000 })
        });
        spread(d, SECONDS);
    },
    play: |world, plan| storm(world, plan, Listening::Concurrently(0)).boxed_local(),
};

/// Whatever can go wrong together, for heartbeats, locks and commits too.
pub const SWARM: Scenario = Scenario {
    name: "swarm_clients",
    mark: "the group recovered from a swarm of faults",
    story: "SYNC_FLUSH: any faults at once around the library's producers and members; all is consumed, and no queue has two owners",
    draft: |d| {
        d.nameservers(1..=2).brokers(1..=2).swarm_around(&["member-1", "member-2", "producer-0"], 40);
    },
    play: |world, plan| swarm(world, plan).boxed_local(),
};

/// The first two are paused and cut off. The others stop gracefully, which has a time limit that those faults would break.
const MEMBERS: [&str; 4] = ["member-1", "member-2", "member-3", "member-4"];
/// Messages of the producer.
const COUNT: u64 = 120;
/// Faults begin within this time.
const SECONDS: u64 = 50;

fn troubles(d: &mut Draft) {
    d.nameservers(1..=2).brokers(1..=2).own_clients(&MEMBERS, SECONDS);
    d.draw("realTimeNotifyConsumerChange", &[true, true, false]);
    d.fault(1..=3, "away", member_away).fault(1..=2, "leaves", member_leaves).fault(1..=2, "dies", member_dies);
    spread(d, SECONDS);
    d.aimed_fault(1..=2, "dies at work", &[Moment::Consumed], member_dies);
    let moments = [Moment::Save("consumerOffset".to_owned()), Moment::FileRoll, Moment::Consumed];
    d.aimed_fault(1..=2, "broker dies", &moments, broker_dies);
}

/// For less or more than its locks last.
fn member_away(d: &mut Draw<'_>) -> Fault {
    let machine = d.random.pick(&MEMBERS[..2]).to_string();
    let for_us = d.random.pick(&[2, 25, 40, 70]) * 1_000_000;
    match d.random.below(4) {
        0 => Fault::Net(NetFault::Isolate { machine, for_us }),
        1 => Fault::Net(NetFault::Cut { a: machine, b: d.broker(), for_us }),
        _ => Fault::Process(ProcessFault::Pause { machine, for_us }),
    }
}

fn member_leaves(d: &mut Draw<'_>) -> Fault {
    let machine = d.random.pick(&MEMBERS[2..]).to_string();
    Fault::Process(ProcessFault::CleanStop { machine, down_us: d.random.below(10_000_000) })
}

fn member_dies(d: &mut Draw<'_>) -> Fault {
    Fault::Process(ProcessFault::Kill {
        machine: d.random.pick(&MEMBERS).to_string(),
        down_us: d.random.below(5_000_000),
    })
}

fn broker_dies(d: &mut Draw<'_>) -> Fault {
    let machine = d.broker();
    let down_us = d.random.below(4_000_000);
    match d.random.chance(400) {
        true => Fault::Process(ProcessFault::PowerCut { machine, down_us }),
        false => Fault::Process(ProcessFault::Kill { machine, down_us }),
    }
}

async fn swarm(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let ways = [Listening::Concurrently(0), Listening::Concurrently(300), Listening::Orderly(Owners::default())];
    let listening = world.random("plan").pick(&ways);
    let members = ["member-1", "member-2"].map(|name| Member::start(&world, &cluster, name, listening));
    let sending = produce(&world, &cluster, "producer-0", COUNT, Duration::from_millis(600));
    run_faults_and_heal(&cluster, &plan).await?;
    sending.await.map_err(|_| Violation::new("clients live", "a producer was killed"))?;
    finish(&cluster, listening, members.into()).await?;
    sometimes!(!plan.faults.is_empty(), "the group recovered from a swarm of faults");
    Ok(())
}

async fn storm(world: World, plan: Arc<Plan>, listening: Listening) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let mut random = world.random("plan");
    let pace = Duration::from_millis(*random.pick(&[700, 1_500]));
    let produce = if matches!(listening, Listening::Polling) { produce_gathered } else { produce };
    let sending = produce(&world, &cluster, "producer-0", COUNT, pace);
    let joining = async {
        let mut members = Vec::new();
        for (name, pause_ms) in MEMBERS.into_iter().zip([1, 2_000, 5_000, 20_000]) {
            world.sleep(Duration::from_millis(random.below(pause_ms))).await;
            members.push(Member::start(&world, &cluster, name, &listening));
        }
        members
    };
    let story = join(run_faults_and_heal(&cluster, &plan), joining).boxed_local();
    let (healed, members) = match select(story, audit_commits(&cluster, &listening).boxed_local()).await {
        Either::Left((ended, _)) => ended,
        Either::Right((violation, _)) => return Err(violation),
    };
    healed?;
    let stored = sending.await.map_err(|_| Violation::new("clients live", "a producer was killed"))?;
    if stored < COUNT / 4 {
        return Err(Violation::new("producers go on", format!("only {stored} of {COUNT} were stored")));
    }
    let queues_of =
        |member: &Member| world.noted(member.node, |it| (it.what == What::Consumed).then(|| it.words.clone()));
    let first = queues_of(&members[0]);
    let others = members[1..].iter().flat_map(queues_of).collect::<Vec<_>>();
    sometimes!(
        first.iter().chain(&others).any(|queue| queue.contains("%RETRY%")),
        "a member consumed a message from the retry topic"
    );
    let is_shared = others.iter().any(|queue| first.contains(queue));
    sometimes!(is_shared, "a queue was consumed by several members in turn");
    finish(&cluster, &listening, members).await
}

/// Compares the group's offsets with what it has consumed, once in each period of commits, until they disagree.
async fn audit_commits(cluster: &Cluster, listening: &Listening) -> Violation {
    let world = &cluster.world;
    let admin = client_in(&world.env(cluster.admin), &cluster.nameserver_addresses().join(";"));
    let failing = matches!(listening, Listening::Concurrently(1..));
    loop {
        world.sleep(Duration::from_secs(5)).await;
        if let Err(violation) = commits_are_consumed(world, cluster, &admin, failing).await {
            return violation;
        }
    }
}

async fn finish(cluster: &Cluster, listening: &Listening, mut members: Vec<Member>) -> Verdict {
    if let Listening::Orderly(owners) = listening {
        owners.calm_down();
    }
    converge(cluster, members.len()).await?;
    for member in &mut members {
        member.stop(&cluster.world).await;
    }
    Ok(())
}
