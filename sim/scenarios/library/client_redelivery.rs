//! Listeners that fail in each possible way. Every message has to come exactly as often and as late as promised.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::pending;
use metaq::client::{Action, ConsumeFrom, Error, OrderlyAction, Received};
use metaq::proto::body::SubscriptionGroupConfig;
use parking_lot::Mutex;

use crate::checkers::Violation;
use crate::client::Member;
use crate::client::peer::pull_one;
use crate::client::requests::Pull;
use crate::cluster::Cluster;
use crate::kit::exact::DISK_SLACK;
use crate::kit::library::client_in;
use crate::kit::library::converge::admin_at;
use crate::kit::library::members::number_of;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::{BROKER_PORT, QUEUES, TOPIC};
use crate::world::{NodeId, Verdict, World};

/// Retries to the second.
pub const REDELIVERY: Scenario = Scenario {
    name: "client_redelivery",
    mark: "a message came back on schedule until it was a dead letter",
    story: "no fault: listeners fail, hang and give up; each message comes back on schedule, or lies once among the dead letters",
    draft: |d| {
        d.lan().set("messageDelayLevel", LEVELS_S.map(|seconds| format!("{seconds}s")).join(" "));
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// A message may be 3 s late, or 2 ms early.
const SCHEDULE: &str = "a failed message comes back on schedule";
const LETTERS: &str = "exactly the hopeless messages are dead letters";
/// Further apart than [`DISK_SLACK`], so that a wrong level shows.
const LEVELS_S: [u64; 5] = [1, 5, 9, 13, 17];
const CONCURRENT: &str = "concurrent";
const ORDERLY: &str = "orderly";
const CONSUME_TIMEOUT: Duration = Duration::from_secs(4);
const SUSPEND: Duration = Duration::from_secs(6);
const SUSPEND_ONCE: Duration = Duration::from_millis(1_500);

/// What the listener does with a message.
#[derive(Clone, Copy, Debug)]
enum Fate {
    Done,
    FailsAlways,
    /// It names its own delay.
    FailsOnce,
    Hopeless,
    HangsOnce,
}

fn fate_of(message: u64) -> Fate {
    [Fate::Done, Fate::FailsAlways, Fate::FailsOnce, Fate::Hopeless, Fate::HangsOnce][(message % 5) as usize]
}

/// When a listener was called with a message, and the message's reconsume times.
type Call = (Duration, i32);
type Calls = Arc<Mutex<BTreeMap<(&'static str, u64), Vec<Call>>>>;

/// The pauses between the calls with a message, and whether it ends as a dead letter.
fn schedule(fate: Fate, group: &str, retries: usize) -> (Vec<Duration>, bool) {
    let level = |level: usize| Duration::from_secs(LEVELS_S[level.min(LEVELS_S.len()) - 1]);
    let mut pauses = match (fate, group == ORDERLY) {
        (Fate::Done, _) => return (Vec::new(), false),
        (Fate::Hopeless, _) => return (Vec::new(), true),
        (Fate::FailsAlways, true) => vec![SUSPEND; retries + 1],
        (Fate::FailsAlways, false) => (3..).take(retries + 1).map(level).collect(),
        (Fate::FailsOnce, true) => vec![SUSPEND_ONCE],
        (Fate::FailsOnce, false) => vec![level(2)],
        (Fate::HangsOnce, true) => vec![CONSUME_TIMEOUT + SUSPEND],
        (Fate::HangsOnce, false) => vec![CONSUME_TIMEOUT + level(3)],
    };
    let is_dead = pauses.len() > retries;
    pauses.truncate(retries);
    (pauses, is_dead)
}

fn is_on_schedule(calls: &[Call], pauses: &[Duration]) -> bool {
    // The broker counts in whole milliseconds.
    let fits = |(pair, pause): (&[Call], &Duration)| {
        (*pause - Duration::from_millis(2)..*pause + DISK_SLACK).contains(&(pair[1].0 - pair[0].0))
    };
    calls.iter().map(|(_, times)| *times).eq(0..=pauses.len() as i32) && calls.windows(2).zip(pauses).all(fits)
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    // Consecutive seeds cover all limits.
    let retries = [4, 0, 1][(plan.seed % 3) as usize];
    let node = world.add_node("member");
    let calls = Calls::default();
    let member = consume(world.clone(), node, cluster.nameserver_addresses().join(";"), retries, Arc::clone(&calls));
    let started = world.clone();
    world.spawn(
        node,
        member.map(move |Err(error)| started.violated(Violation::new("a member starts", error.to_string()))),
    );
    // By then the member has the route of its retry topic.
    world.sleep(DISK_SLACK * 3).await;
    let mut admin = admin_at(&cluster, 0);
    let mut messages = Vec::new();
    for queue in (0..QUEUES).cycle().take(10) {
        messages.push(world.next_message());
        admin.send(queue, messages[messages.len() - 1], "a").await?;
    }
    let longest = schedule(Fate::FailsAlways, CONCURRENT, retries + 1).0;
    world.sleep(longest.iter().map(|pause| *pause + DISK_SLACK).sum::<Duration>() + CONSUME_TIMEOUT).await;
    for group in [CONCURRENT, ORDERLY] {
        let mut hopeless = Vec::new();
        for message in &messages {
            let fate = fate_of(*message);
            let seen = calls.lock().remove(&(group, *message));
            let seen = seen.unwrap_or_default();
            let (pauses, is_dead) = schedule(fate, group, retries);
            if !is_on_schedule(&seen, &pauses) {
                let finding = format!(
                    "{message} ({fate:?}) of {group} came at {seen:.3?} (time, reconsume times); the pauses should be {pauses:?}"
                );
                return Err(Violation::new(SCHEDULE, finding));
            }
            hopeless.extend(is_dead.then_some(*message));
        }
        let letters = dead_letters(&cluster, group).await?;
        if letters != hopeless {
            return Err(Violation::new(LETTERS, format!("{group} has the dead letters {letters:?}, not {hopeless:?}")));
        }
        let mut admin = admin_at(&cluster, 0);
        for queue in 0..QUEUES {
            let end = admin.max_offset(queue).await?;
            let offset = admin.offset(group, queue).await?;
            if offset != Some(end) {
                let finding = format!("queue {queue} ends at {end}, and {group} is at {offset:?}");
                return Err(Violation::new("what is consumed is committed", finding));
            }
        }
    }
    sometimes!("a message came back on schedule until it was a dead letter");
    Ok(())
}

/// In ascending order.
async fn dead_letters(cluster: &Cluster, group: &str) -> Result<Vec<u64>, Violation> {
    let world = &cluster.world;
    let topic = format!("%DLQ%{group}");
    let address = format!("{}:{BROKER_PORT}", world.ip(cluster.brokers[0]));
    // Nobody may read dead letters until an operator allows it.
    let mut operator = Member::new(world, cluster.admin, (&cluster.broker_name(0), &address), "tools", "operator");
    while !operator.make_topic(&topic).await {
        world.sleep(Duration::from_secs(1)).await;
    }
    let mut admin = admin_at(cluster, 0);
    let mut letters = Vec::new();
    loop {
        let pulled = admin.pull(Pull { topic: &topic, most: 32, ..pull_one("tools", 0, letters.len() as u64) }).await?;
        if pulled.messages.is_empty() {
            letters.sort_unstable();
            return Ok(letters);
        }
        letters.extend(pulled.messages.iter().map(|(_, message)| *message));
    }
}

/// Runs a member of both groups for good.
async fn consume(
    world: World,
    node: NodeId,
    nameservers: String,
    retries: usize,
    calls: Calls,
) -> Result<std::convert::Infallible, Error> {
    let client = client_in(&world.env(node), &nameservers);
    let retry_queue_nums = world.random("retry queues").between(1, 3) as i32;
    client
        .admin()
        .put_group(&SubscriptionGroupConfig { retry_queue_nums, ..SubscriptionGroupConfig::new(CONCURRENT) })
        .await?;
    let builder = |group| {
        let builder = client.push_consumer(group).subscribe(TOPIC, "a").consume_from(ConsumeFrom::First);
        builder.max_reconsume_times(retries as i32).consume_timeout(CONSUME_TIMEOUT)
    };
    // Records the call, and returns the message's fate and whether this is its first call.
    let note = move |group, message: &Received| {
        let number = number_of(message).unwrap_or_default();
        if *message.topic != *TOPIC || message.tag() != Some("a") {
            let finding = format!("{number} came with the topic {} and the tag {:?}", message.topic, message.tag());
            world.violated(Violation::new("messages arrive whole", finding));
        }
        let mut calls = calls.lock();
        let its = calls.entry((group, number)).or_default();
        its.push((world.now(), message.reconsume_times));
        (fate_of(number), its.len() == 1)
    };
    let note_too = note.clone();
    let concurrent = move |message: Arc<Received>| {
        let called = note(CONCURRENT, &message);
        async move {
            match called {
                (Fate::FailsAlways, _) => Action::Retry,
                (Fate::FailsOnce, true) => Action::RetryAtLevel(2),
                (Fate::Hopeless, _) => Action::DeadLetter,
                (Fate::HangsOnce, true) => pending().await,
                _ => Action::Done,
            }
        }
    };
    let orderly = move |message: Arc<Received>| {
        let called = note_too(ORDERLY, &message);
        async move {
            match called {
                (Fate::FailsAlways, _) => OrderlyAction::Suspend,
                (Fate::FailsOnce, true) => OrderlyAction::SuspendFor(SUSPEND_ONCE),
                (Fate::Hopeless, _) => OrderlyAction::DeadLetter,
                (Fate::HangsOnce, true) => pending().await,
                _ => OrderlyAction::Done,
            }
        }
    };
    let _running = (
        builder(CONCURRENT).concurrently(concurrent).await?,
        builder(ORDERLY).suspend(SUSPEND).orderly(orderly).await?,
    );
    pending().await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn calls_come_neither_early_nor_late_and_count_up() {
        let (pauses, is_dead) = schedule(Fate::FailsAlways, CONCURRENT, 2);
        let fits = |calls: &[(u64, i32)]| {
            is_on_schedule(
                &calls.iter().map(|(at, times)| (Duration::from_secs(*at), *times)).collect::<Vec<_>>(),
                &pauses,
            )
        };
        assert!(is_dead && fits(&[(0, 0), (9, 1), (22, 2)]) && fits(&[(0, 0), (11, 1), (25, 2)]));
        assert!(!fits(&[(0, 0), (5, 1), (18, 2)]), "early");
        assert!(!fits(&[(0, 0), (13, 1), (26, 2)]), "late");
        assert!(!fits(&[(0, 0), (9, 0), (22, 1)]), "not counted");
        assert!(!fits(&[(0, 0), (9, 1)]) && !fits(&[(0, 0), (9, 1), (22, 2), (39, 3)]) && !fits(&[]));
    }
}
