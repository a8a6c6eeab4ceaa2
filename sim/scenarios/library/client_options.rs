//! Consumers with different options: where a new group begins, broadcasting, subscriptions that change, flow control.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::join_all;
use metaq::client::{Action, ConsumeFrom, PushConsumer, PushConsumerBuilder};
use metaq::env::Millis;

use crate::checkers::Violation;
use crate::cluster::Cluster;
use crate::faults::{Fault, ProcessFault};
use crate::history::{Event, Message};
use crate::kit::exact::at_step;
use crate::kit::library::client_in;
use crate::kit::library::converge::admin_at;
use crate::kit::library::members::{number_of, place_of};
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::begin_faults;
use crate::well_known::{QUEUES, TOPIC};
use crate::world::{NodeId, Verdict, World};

/// Exactly which messages each consumer gets.
pub const OPTIONS: Scenario = Scenario {
    name: "client_options",
    mark: "a new group was killed before its first periodic commit",
    story: "groups begin at the first, the last or a timed message, broadcast, resubscribe and hold back, through a kill and a \
            graceful stop; each gets exactly its messages",
    draft: |d| {
        let machine = MACHINES[0].to_owned();
        let down_us = DOWN.as_micros() as u64;
        // With 0 no queue counts as young, and a group that begins at the end gets no old message.
        let ratio = d.plan().seed % 2 * 40;
        d.lan().set("accessMessageInMemoryMaxRatio", ratio);
        d.push(0, at_step(STARTED, 1), Fault::Process(ProcessFault::Kill { machine: machine.clone(), down_us }));
        d.push(0, at_step(CAUGHT_UP, 1), Fault::Process(ProcessFault::CleanStop { machine, down_us }));
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// Messages may repeat after a kill.
const EXACTLY: &str = "a consumer gets exactly the messages that its options select";
/// The first runs a member of each group, the second only another broadcasting member.
const MACHINES: [&str; 2] = ["member-0", "member-1"];
const STARTED: &str = "the groups have started";
const CAUGHT_UP: &str = "the groups have caught up";
const DOWN: Duration = Duration::from_secs(2);
/// For a member to start, or to get what was just sent.
const SOON: Duration = Duration::from_secs(3);

/// Sends one message with this tag to each queue.
async fn send(cluster: &Cluster, tag: &str) -> Result<Vec<Message>, Violation> {
    let mut admin = admin_at(cluster, 0);
    let mut sent = Vec::new();
    for queue in 0..QUEUES {
        sent.push(cluster.world.next_message());
        admin.send(queue, sent[queue as usize], tag).await?;
    }
    Ok(sent)
}

/// The messages that `consumer` got from the history's event `since` on, in ascending order.
fn got(world: &World, consumer: &str, since: usize) -> Vec<Message> {
    let its = |event: &Event| match event {
        Event::Consumed(by, message, _) if **by == *consumer => Some(*message),
        _ => None,
    };
    let mut messages: Vec<_> = world.history().events()[since..].iter().filter_map(its).collect();
    messages.sort_unstable();
    messages
}

fn expect(consumer: &str, got: &[Message], expected: &[Message], when: &str) -> Verdict {
    match got == expected {
        true => Ok(()),
        false => Err(Violation::new(EXACTLY, format!("{consumer} got {got:?} {when}, not {expected:?}"))),
    }
}

/// Starts a consumer that the history knows as `name`, and whose calls take so long.
async fn listen(world: &World, node: NodeId, name: &str, builder: PushConsumerBuilder, call: Duration) -> PushConsumer {
    let world = world.clone();
    let name: Arc<str> = name.into();
    let started = builder.concurrently(move |message| {
        let number = number_of(&message).unwrap_or_default();
        world.history().add(node, Event::Consumed(Arc::clone(&name), number, place_of(&message)));
        world.sleep(call).map(|()| Action::Done)
    });
    started.await.expect("the options are valid")
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    // These stories count in seconds, of which a slow fsync would take one.
    world.disk(cluster.brokers[0]).make_steady();
    begin_faults(&world, &plan);
    beginnings(&cluster).await?;
    subscriptions(&cluster).await
}

async fn beginnings(cluster: &Cluster) -> Verdict {
    let world = &cluster.world;
    let old = send(cluster, "a").await?;
    world.sleep(Duration::from_secs(1)).await;
    let time = world.env(cluster.brokers[0]).clock.now();
    let recent = send(cluster, "a").await?;
    // A group begins by its member's clock, which can be this much behind.
    world.sleep(Duration::from_secs(1)).await;
    let nodes = MACHINES.map(|name| world.add_node(name));
    for node in nodes {
        let nameservers = cluster.nameserver_addresses().join(";");
        world.disk(node).make_steady();
        world.set_program(node, move |world| run(world, node, nameservers.clone(), time));
        world.run_program(node);
    }
    world.sleep(SOON).await;
    world.step(STARTED);
    let missed = send(cluster, "a").await?;
    sometimes!(!world.is_alive(nodes[0]), "a new group was killed before its first periodic commit");
    world.sleep(DOWN + SOON).await;
    let all = [&old[..], &recent, &missed].concat();
    let from_time = [&recent[..], &missed].concat();
    // Of a queue whose first message is still in memory, a group that begins at the end gets everything.
    let last = if cluster.config.access_message_in_memory_max_ratio > 0 { &all } else { &missed };
    let expected = [("first", &all), ("last", last), ("timed", &from_time), (MACHINES[0], &all), (MACHINES[1], &all)];
    for (consumer, expected) in expected {
        let distinct: Vec<_> = BTreeSet::from_iter(got(world, consumer, 0)).into_iter().collect();
        expect(consumer, &distinct, expected, "before and after a kill")?;
    }

    let since = world.history().events().len();
    world.step(CAUGHT_UP);
    world.sleep(DOWN / 2).await;
    let new = send(cluster, "a").await?;
    world.sleep(DOWN + SOON).await;
    expected.iter().try_for_each(|(name, _)| expect(name, &got(world, name, since), &new, "after a graceful stop"))?;
    for node in nodes {
        world.ask_to_stop(node);
    }
    Ok(())
}

/// The program of a machine. Broadcasting members are known by their machines' names.
fn run(world: &World, node: NodeId, nameservers: String, time: Millis) {
    let world = world.clone();
    let (stop, asked_to_stop) = oneshot::channel();
    world.can_be_stopped(node, stop);
    world.clone().spawn(node, async move {
        let client = client_in(&world.env(node), &nameservers);
        let builder = |group: &str, from| client.push_consumer(group).subscribe(TOPIC, "*").consume_from(from);
        let machine = world.name(node);
        let mut builders =
            vec![(&*machine, builder("everybody", ConsumeFrom::First).broadcasting().local_offsets("/data"))];
        if machine == MACHINES[0] {
            let starts =
                [("first", ConsumeFrom::First), ("last", ConsumeFrom::Last), ("timed", ConsumeFrom::Time(time.into()))];
            builders.extend(starts.map(|(group, from)| (group, builder(group, from))));
        }
        let mut consumers = Vec::new();
        for (name, builder) in builders {
            consumers.push(listen(&world, node, name, builder, Duration::ZERO).await);
        }
        let _ = asked_to_stop.await;
        join_all(consumers.into_iter().map(|consumer| consumer.stop(SOON))).await;
        client.close().await;
        world.stopped(node);
    });
}

async fn subscriptions(cluster: &Cluster) -> Verdict {
    let world = &cluster.world;
    let node = cluster.admin;
    let client = client_in(&world.env(node), &cluster.nameserver_addresses().join(";"));
    let builder = |group, tags| client.push_consumer(group).subscribe(TOPIC, tags).consume_from(ConsumeFrom::First);
    let check = async |name, expected: &[Message], when| {
        world.sleep(SOON).await;
        expect(name, &got(world, name, 0), expected, when)
    };

    // These two tags have the same hash, which is all that the broker compares.
    let consumer = listen(world, node, "tagged", builder("tagged", "Aa"), Duration::ZERO).await;
    send(cluster, "BB").await?;
    let mut expected = send(cluster, "Aa").await?;
    check("tagged", &expected, "with the tag Aa").await?;
    let subscribed = consumer.subscribe(TOPIC, "b").await;
    subscribed.map_err(|error| Violation::new(EXACTLY, error.to_string()))?;
    send(cluster, "Aa").await?;
    expected.extend(send(cluster, "b").await?);
    check("tagged", &expected, "after it changed to the tag b").await?;
    // The pulls that are held already still bring a message each.
    consumer.pause();
    expected.extend(send(cluster, "b").await?);
    world.sleep(Duration::from_secs(1)).await;
    let waiting = send(cluster, "b").await?;
    check("tagged", &expected, "while it was paused").await?;
    consumer.resume();
    expected.extend(waiting);
    check("tagged", &expected, "after it resumed").await?;

    // Each queue has three messages with the tag b. The pull that goes over the limit of one is the last.
    let slow = builder("slow", "b").flow_control(1, 1 << 20, 100).pull_batch(1);
    let _slow = listen(world, node, "slow", slow, SOON + Duration::from_secs(1)).await;
    let with_b = &expected[QUEUES as usize..];
    check("slow", &with_b[..2 * QUEUES as usize], "while its calls ran").await?;
    check("slow", with_b, "after its calls had ended").await
}
