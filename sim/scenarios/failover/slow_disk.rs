//! One disk of three is slow or hangs, while sends wait for their fsync.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::join_all;
use metaq::config::broker::FlushDiskType::SyncFlush;
use metaq::proto::remoting::response;

use super::drafts::{at, cluster, load};
use crate::checkers::Violation;
use crate::client::Remote;
use crate::client::requests::SendMessage;
use crate::draft::Draft;
use crate::faults::role::{LAST_SLAVE, MASTER, SLAVE};
use crate::faults::{DiskFault, Fault, Limit};
use crate::history::{Event, Queue};
use crate::payload::body_of;
use crate::plan::{Plan, broker_name};
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::well_known::TOPIC;
use crate::world::{Verdict, World};

pub const SLOW_DISK: Scenario = Scenario {
    name: "failover_slow_disk",
    mark: "sends went on beside a slow disk",
    story: "SYNC_FLUSH: each fsync of one machine takes seconds, or its disk hangs; sends pause once, and briefly",
    draft,
    play: |world, plan| play(world, plan).boxed_local(),
};

/// No send takes as long as a client waits, and the time in which any is overdue stays below [`HELD_UP_MAX`].
pub(crate) const COSTS_LITTLE: &str = "one slow disk of three holds sends up for 2 s";
/// `haMaxTimeSlaveNotCatchup`, and two heartbeat intervals in which the lag is noticed. Under a light load, a slave may
/// return to the set once, and hold up one more send for 0.75 s.
const HELD_UP_MAX: Duration = Duration::from_millis(3_250);
/// A send that takes longer was held up.
const PROMPT: Duration = Duration::from_millis(100);
/// The timeout of Java's producer.
const SEND_LIMIT: Duration = Duration::from_secs(3);
const SLOW_FROM_MS: u64 = 1_000;
const SLOW_FOR_MS: u64 = 14_000;

fn draft(draft: &mut Draft) {
    let mut random = load(cluster(draft), 1).flush(&[SyncFlush]).random("story");
    let machine = random.pick(&[MASTER, MASTER, SLAVE, LAST_SLAVE]).to_string();
    let for_us = SLOW_FOR_MS * 1_000;
    let fault = match *random.pick(&[Some(1_500), Some(1_500), Some(1_900), Some(3_000), Some(5_000), None]) {
        Some(fsync_ms) => DiskFault::SlowDisk(Limit { machine, amount: fsync_ms, for_us }),
        None => DiskFault::Stall { machine, for_us },
    };
    at(draft, SLOW_FROM_MS + random.below(500), Fault::Disk(fault));
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    stage.servers().into_iter().for_each(|node| world.disk(node).make_even());
    let first_master = stage.address(stage.cluster().brokers[0]);
    let workload = stage.begin();

    // Under the lighter loads a slow slave catches up between two sends.
    let pace_ms = *world.random("pace").pick(&[200, 200, 1_700, 3_300]);
    let starts = (SLOW_FROM_MS..SLOW_FROM_MS + SLOW_FOR_MS).step_by(pace_ms).map(Duration::from_millis);
    let waits = join_all(starts.map(|start| send_until_acknowledged(&stage, &first_master, start))).await;
    let held_up = time_held_up(&waits);
    if held_up > HELD_UP_MAX || waits.iter().any(|wait| wait.end - wait.start >= SEND_LIMIT) {
        let late = Vec::from_iter(waits.iter().filter(|wait| wait.end - wait.start > PROMPT));
        return Err(Violation::new(COSTS_LITTLE, format!("sends were held up for {held_up:?}: {late:?}")));
    }
    sometimes!(!held_up.is_zero(), "sends went on beside a slow disk");

    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

/// Sends a message after `delay`, and repeats that until it gets SEND_OK. Returns when it began and ended.
async fn send_until_acknowledged(stage: &Stage, address: &str, delay: Duration) -> Range<Duration> {
    let world = &stage.world;
    let node = stage.clients.admin;
    world.sleep(delay).await;
    let began = world.now();
    let mut remote = Remote::new(world.env(node), address.to_owned());
    while world.now() - began < Duration::from_millis(SLOW_FOR_MS) {
        let message = world.next_message();
        let send = SendMessage { template: "", template_queues: 0, ..SendMessage::new(TOPIC, 0) };
        world.history().add(node, Event::Sending(message));
        let answer = remote.call(send.command(body_of(message, 20)), SEND_LIMIT).await;
        let stored = answer.ok().filter(|answer| answer.code == response::SUCCESS);
        if let Some(offset) = stored.and_then(|answer| answer.ext("queueOffset")?.parse().ok()) {
            world.history().add(node, Event::Acknowledged(message, (Queue::new(&broker_name(0), TOPIC, 0), offset)));
            break;
        }
        world.history().add(node, Event::Unknown(message));
        world.sleep(PROMPT / 2).await;
    }
    began..world.now()
}

/// The time in which at least one late send was waiting. `waits` are in the order of their starts.
fn time_held_up(waits: &[Range<Duration>]) -> Duration {
    let mut sum = Duration::ZERO;
    let mut counted_to = Duration::ZERO;
    for wait in waits.iter().filter(|wait| wait.end - wait.start > PROMPT) {
        sum += wait.end.saturating_sub(wait.start.max(counted_to));
        counted_to = counted_to.max(wait.end);
    }
    sum
}
