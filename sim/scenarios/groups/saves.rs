//! The files of offsets and locks when a save fails, and when they are ahead of the commit log.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::AsyncFlush;
use metaq::proto::message::names::retry_topic;
use metaq::proto::remoting::response;

use super::offsets::reset;
use crate::checkers::Violation;
use crate::client::peer::Peer;
use crate::client::requests::{SendMessage, send_back};
use crate::faults::{Calls, DiskFault, Fault, ProcessFault};
use crate::kit::exact::{CRASH_POINT, at_step, choices};
use crate::payload::body_of;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::well_known::{GROUP, TOPIC};
use crate::world::{Verdict, World};

/// Saves that fail.
pub const FAILING: Scenario = Scenario {
    name: "offset_saves_fail",
    mark: "a reset or a lock was refused because its save failed",
    story: "saves of offsets and locks fail; a commit is saved by the next attempt, and a reset or a lock is not acknowledged",
    draft: |d| {
        d.lan().set("flushConsumerOffsetInterval", 1_000);
        for (nth, for_us) in (1..).zip([FAILING_FOR.as_micros() as u64, 100_000, 100_000]) {
            let calls = Calls { machine: "broker-0".to_owned(), count: 2, for_us };
            d.push(0, at_step(SAVES_FAIL, nth), Fault::Disk(DiskFault::RenameErrors(calls)));
        }
    },
    play: |world, plan| failing(world, plan).boxed_local(),
};

/// Offsets that outlive their messages.
pub const AHEAD: Scenario = Scenario {
    name: "offsets_ahead_of_log",
    mark: "an offset stood above the end of its queue",
    story: "ASYNC_FLUSH: a crash takes messages that a group has committed; its offset falls to the queue's end and stays there",
    draft: |d| {
        d.lan().flush(&[AsyncFlush]).set("flushIntervalCommitLog", 2_000).set("flushConsumerOffsetInterval", 100);
        let machine = || "broker-0".to_owned();
        let down_us = 20_000;
        for round in 0..ROUNDS {
            let crash = match round % 2 {
                0 => ProcessFault::OsCrash { machine: machine(), down_us },
                _ => ProcessFault::PowerCut { machine: machine(), down_us },
            };
            d.push(0, at_step(CRASH_POINT, 2 * round + 1), Fault::Process(crash));
            let kill = ProcessFault::Kill { machine: machine(), down_us };
            d.push(0, at_step(CRASH_POINT, 2 * round + 2), Fault::Process(kill));
        }
    },
    play: |world, plan| ahead(world, plan).boxed_local(),
};

/// Retries that a saved offset relies on.
pub const RETRIES: Scenario = Scenario {
    name: "retries_power_cut",
    mark: "a restart kept a commit past a failed message",
    story: "ASYNC_FLUSH: the power goes right after a failed message is sent back and committed; its copy is in the log",
    draft: |d| {
        d.lan().flush(&[AsyncFlush]).set("flushIntervalCommitLog", 2_000);
        for nth in 1..=ROUNDS {
            let cut = ProcessFault::PowerCut { machine: "broker-0".to_owned(), down_us: 20_000 };
            d.push(0, at_step(CRASH_POINT, nth), Fault::Process(cut));
        }
    },
    play: |world, plan| retries(world, plan).boxed_local(),
};

const RETRIED: &str = "a retry outlasts the commit past its message";
const SAVED: &str = "a failed save is retried and never acknowledged";
const LOWERED: &str = "an offset above its queue's end falls to that end for good";
/// The fault that waits for it ends with a restart of the broker.
const SAVES_FAIL: &str = "saves may fail";
/// Two attempts that fail, and one that does not.
const FAILING_FOR: Duration = Duration::from_secs(4);
const ROUNDS: u32 = 6;

/// A stage whose saves take less than a millisecond.
async fn steady(world: &World, plan: &Arc<Plan>) -> Stage {
    let stage = Stage::without_workload(world, plan).await;
    world.disk(stage.clients.brokers[0]).make_steady();
    stage
}

/// Lets saves fail from now on, and returns a new connection.
async fn fail_saves(stage: &Stage) -> Peer {
    stage.world.step(SAVES_FAIL);
    stage.world.sleep(Duration::from_millis(1)).await;
    stage.peer("member")
}

async fn failing(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = steady(&world, &plan).await;
    let mut member = stage.peer("member");
    let quiet = Duration::from_secs(12);
    for _ in 0..2 {
        member.send(0, world.next_message(), "a").await?;
    }
    member.join(&[GROUP]).await?;
    // Nothing else is left to save afterwards.
    world.sleep(quiet).await;

    fail_saves(&stage).await.commit(GROUP, 0, 2).await?;
    world.sleep(FAILING_FOR + quiet).await;
    let found = stage.peer("member").offset(GROUP, 0).await?;
    if found != Some(2) {
        return Err(Violation::new(
            SAVED,
            format!("{GROUP} committed 2 {FAILING_FOR:?} before a restart, and is at {found:?}"),
        ));
    }

    let is_reset = fail_saves(&stage).await.call(reset(0, 0, Some(1))).await?.code == response::SUCCESS;
    world.sleep(quiet).await;
    let found = stage.peer("member").offset(GROUP, 0).await?;
    if is_reset && found != Some(1) {
        return Err(Violation::new(SAVED, format!("a reset of {GROUP} to 1 was acknowledged, and it is at {found:?}")));
    }

    // The second request finds the lock in the table, where it is still unsaved.
    let mut member = fail_saves(&stage).await;
    let mut is_locked = false;
    for _ in 0..2 {
        is_locked |= member.lock(GROUP, &[0]).await.is_ok_and(|granted| !granted.is_empty());
    }
    sometimes!(!is_reset || !is_locked, "a reset or a lock was refused because its save failed");
    world.sleep(quiet).await;
    if is_locked && !stage.peer("rival").lock(GROUP, &[0]).await?.is_empty() {
        return Err(Violation::new(
            SAVED,
            format!("rival got queue 0 of {GROUP} {quiet:?} after member, across a restart"),
        ));
    }
    Ok(())
}

async fn ahead(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = steady(&world, &plan).await;
    let mut random = choices(&world);
    for _ in 0..ROUNDS {
        let mut member = stage.peer("member");
        let mut committed = 0;
        member.join(&[GROUP]).await?;
        for _ in 0..random.between(1, 6) {
            committed = member.send(0, world.next_message(), "a").await? + 1;
        }
        let position = member.offset(GROUP, 0).await?.unwrap_or(0);
        member.read(GROUP, 0, position..committed).await?;
        member.commit(GROUP, 0, committed).await?;
        world.sleep(Duration::from_millis(150)).await;
        stage.crash_point().await?;
        let expected = committed.min(stage.peer("member").max_offset(0).await?);
        // New messages take the lost offsets. The old offset would skip them if the second restart brought it back.
        for restarts in 1..=2 {
            let mut member = stage.peer("member");
            let found = member.offset(GROUP, 0).await?;
            if found != Some(expected) {
                let finding = format!(
                    "{GROUP} committed {committed}, and is at {found:?}, not {expected}, after {restarts} restarts"
                );
                return Err(Violation::new(LOWERED, finding));
            }
            if restarts == 1 {
                for _ in 0..6 {
                    member.send(0, world.next_message(), "a").await?;
                }
                stage.crash_point().await?;
            }
        }
    }
    Ok(())
}

async fn retries(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = steady(&world, &plan).await;
    let drive = world.disk(stage.clients.brokers[0]);
    for round in 0..ROUNDS {
        let mut member = stage.peer("member");
        let message = world.next_message();
        member.join(&[GROUP]).await?;
        let offset = member.send(0, message, "a").await?;
        world.sleep(Duration::from_secs(3)).await;
        member.read(GROUP, 0, offset..offset + 1).await?;
        let position = drive.ledger().records.iter().find(|it| it.message == message).map_or(0, |it| it.position);
        let failure = match round % 3 {
            0 => send_back(GROUP, TOPIC, position, 0, Some(16)),
            1 => send_back(GROUP, TOPIC, position, -1, Some(16)),
            // An orderly consumer returns a message in this way, and so does any other after a failed send-back.
            _ => SendMessage::new(&retry_topic(GROUP), 0).command(body_of(message, 20)),
        };
        member.ask(failure).await?;
        member.commit(GROUP, 0, offset + 1).await?;
        stage.crash_point().await?;

        let found = stage.peer("member").offset(GROUP, 0).await?;
        sometimes!(found > Some(offset), "a restart kept a commit past a failed message");
        let ledger = drive.ledger();
        let mut copies = ledger.records.iter().filter(|it| it.message == message && it.topic != TOPIC);
        if !copies.any(|copy| copy.is_on_device(&drive)) {
            return Err(Violation::new(RETRIED, format!("{GROUP} is at {found:?}, and {message} has no copy")));
        }
    }
    Ok(())
}
