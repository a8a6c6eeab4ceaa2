//! What waits in the log, and what is sent again, takes effect once although masters change.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::env::Point;
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::proto::message::{properties, sys_flag};
use metaq::proto::remoting::{Command, response};

use super::caller::{Caller, GROUP, TOPIC, send};
use super::cut_off::start;
use super::drafts::{at, cluster, isolate, kill, load};
use crate::checkers::Violation;
use crate::client::requests::Pull;
use crate::faults::role::MASTER;
use crate::kit::transactions::halves::{Prepared, prepared};
use crate::kit::transactions::sellers::PRODUCERS;
use crate::payload::message_of;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::stage::Stage;
use crate::world::{Verdict, World};

pub const WAITING: Scenario = Scenario {
    name: "failover_waiting",
    mark: "another master was elected",
    story: "masters are lost amid transactions, timers, delays and repeated sends; each takes effect once",
    draft: |draft| {
        load(cluster(draft), 4).delayed(200).timed(200, 500..=6_000).recalled(300);
        draft.set("deduplicationWindowMs", 600_000).each_send(|send| send.delay_level = send.delay_level.min(2));
        let mut random = draft.random("losses");
        for from_ms in [1_000, 8_000] {
            let fault = if random.chance(500) { kill(MASTER, 2_500) } else { isolate(MASTER, 3_500) };
            at(draft, from_ms + random.below(1_500), fault);
        }
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

pub const SLOW_SCAN: Scenario = Scenario {
    name: "failover_slow_scan",
    mark: "another master was elected",
    story: "the master is lost while the first in line is still reading the log for timed messages",
    draft: |draft| {
        cluster(draft);
    },
    play: |world, plan| slow_scan(world, plan).boxed_local(),
};

const PUNCTUAL: &str = "an election delays no timed message while a member has read the log";
const ONCE: &str = "what waits or is sent again takes effect once";
/// The client goes on until both faults are over.
const BUSY_FOR: Duration = Duration::from_secs(13);
const TIMER_SEC: u64 = 3;

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    align_clocks(&stage);
    let caller = Caller::start(&stage).await?;
    let mut random = world.random("kinds");
    let workload = stage.begin();
    let begun = world.now();
    let mut expected = BTreeMap::<u64, u32>::new();
    let mut open = Vec::<Prepared>::new();
    let mut last_send = None;
    while world.now() < begun + BUSY_FOR || !open.is_empty() {
        let message = world.next_message();
        let key = format!("K{message:08}");
        let seconds = TIMER_SEC.to_string();
        let keyed =
            |more: &[(&str, &str)]| send(TOPIC, message, &[&[(properties::UNIQ_KEY, &*key)][..], more].concat());
        match if world.now() < begun + BUSY_FOR { random.below(4) } else { 3 } {
            kind @ (0 | 1) => {
                let wait =
                    if message.is_multiple_of(2) { ("TIMER_DELAY_SEC", &*seconds) } else { (properties::DELAY, "1") };
                let command = if kind == 0 { keyed(&[]) } else { keyed(&[wait]) };
                // The send before this one comes again, perhaps to another master.
                for command in last_send.replace(command.clone()).into_iter().chain([command]) {
                    caller.insist(command).await?;
                }
                expected.insert(message, 1);
            }
            2 => {
                let half =
                    keyed(&[(properties::TRANSACTION_PREPARED, "true"), (properties::PRODUCER_GROUP, PRODUCERS)]);
                open.extend(prepared(message, &caller.insist(half).await?));
            }
            _ if open.is_empty() => {}
            _ => {
                let half = open.remove(0);
                let commits = random.chance(700);
                let decision = if commits { sys_flag::TRANSACTION_COMMIT } else { sys_flag::TRANSACTION_ROLLBACK };
                caller.insist_until(half.end(decision), has_ended).await?;
                expected.extend(commits.then_some((half.message, 1)));
            }
        }
        world.sleep(Duration::from_millis(random.below(120))).await;
    }
    stage.heal(&workload).await?;
    world.sleep(Duration::from_secs(TIMER_SEC + 2)).await;
    let found = copies(&caller).await?;
    if let Some(message) = expected.keys().chain(found.keys()).find(|it| expected.get(*it) != found.get(*it)) {
        let found = found.get(message).unwrap_or(&0);
        let expected = expected.get(message).unwrap_or(&0);
        return Err(Violation::new(ONCE, format!("message {message} is there {found} times, not {expected}")));
    }
    stage.judge(&workload).await
}

async fn slow_scan(world: World, plan: Arc<Plan>) -> Verdict {
    const SCAN: Duration = Duration::from_secs(16);
    let (stage, caller) = start(&world, &plan).await?;
    align_clocks(&stage);
    let workload = stage.begin();
    let group = stage.group(0).expect("the group has formed");
    let mut slaves =
        group.trusted().filter(|id| Some(*id) != group.master).filter_map(|id| stage.machine_of(&group, id));
    let [slow, other] = [(); 2].map(|()| slaves.next().expect("a group has three members"));
    let [ordinary, delivered, waiting] = [(); 3].map(|()| world.next_message());
    caller.insist(send(TOPIC, ordinary, &[])).await?;
    caller.insist(send(TOPIC, delivered, &[("TIMER_DELAY_SEC", "1")])).await?;
    world.sleep(Duration::from_secs(3)).await;
    // It forgets what was delivered, and has to find that in the log.
    stage.restart(other, Duration::from_millis(100)).await?;
    stage.become_whole().await?;

    world.inside().pause_once(slow, Point::TimerScan, SCAN);
    caller.insist(send(TOPIC, waiting, &[("TIMER_DELAY_SEC", "7")])).await?;
    world.sleep(Duration::from_secs(5)).await;
    kill(&world.name(caller.master()), 4_000).apply(&world);
    world.sleep(Duration::from_secs(7)).await;
    let found = copies(&caller).await?;
    if found != BTreeMap::from([ordinary, delivered, waiting].map(|message| (message, 1))) {
        return Err(Violation::new(PUNCTUAL, format!("{waiting} was due 5 s ago, and the queue has {found:?}")));
    }
    world.sleep(Duration::from_secs(5)).await;
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

/// A time of delivery is read from the master's clock, so the checkers can call a message early only if all clocks agree.
fn align_clocks(stage: &Stage) {
    let clocks: Vec<_> = stage.members[0].iter().map(|node| stage.world.oscillator(*node)).collect();
    let latest = clocks.iter().map(|clock| clock.now().0).max().unwrap_or_default();
    clocks.iter().for_each(|clock| clock.shift(latest - clock.now().0));
}

/// A new master may know only that an earlier attempt has ended the transaction.
fn has_ended(answer: &Command) -> bool {
    answer.code == response::SUCCESS || answer.remark.as_ref().is_some_and(|it| it.contains("has already ended"))
}

/// How often each message is in queue 0.
async fn copies(caller: &Caller) -> Result<BTreeMap<u64, u32>, Violation> {
    let mut found = BTreeMap::<u64, u32>::new();
    let mut next = 0_u64;
    loop {
        let is_served = |answer: &Command| [response::SUCCESS, response::PULL_NOT_FOUND].contains(&answer.code);
        let answer = caller.insist_until(Pull::new(GROUP, TOPIC, 0, next).command(), is_served).await?;
        if answer.body.is_empty() {
            return Ok(found);
        }
        for record in iterate(&answer.body, BodyCrc::Verify).flatten() {
            *found.entry(message_of(&record).map_err(|finding| Violation::new(ONCE, finding))?).or_default() += 1;
            next = record.queue_offset().0 + 1;
        }
    }
}
