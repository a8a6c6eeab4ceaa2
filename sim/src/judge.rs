//! What a plan's history must satisfy in the end.

use std::collections::BTreeSet;
use std::time::Duration;

use metaq::env::Canary;

use crate::checkers::{
    acknowledged_kept, all_delivered, delayed_kept, delayed_on_time, handed_back_again, messages_intact,
    nothing_read_early, nothing_skipped, offsets_dense, stored_in_order, stored_once, timed_kept, timed_on_time,
    Violation,
};
use crate::exemptions::{Losses, MovedClocks};
use crate::history::{Event, Message, Timed};
use crate::inspect::{at_risk, without_lost, Records};
use crate::plan::{Client, Expect, Plan};
use crate::random::Stream;
use crate::scenarios::Verdict;
use crate::world::World;

/// The fsync that runs when a message is written and the next one may each cover several segments on a slow disk.
const SYNCS_TAKE: Duration = Duration::from_secs(4);

/// For how long after its answer a crash of its broker may take a message. [`judge`] is exact instead: it asks the disk.
pub fn unsafe_for(plan: &Plan) -> Duration {
    let interval = Duration::from_millis(plan.config().unwrap_or_default().flush_interval_commit_log);
    match plan.may_lose() {
        true => interval + SYNCS_TAKE + plan.syncs_held_up(),
        false => Duration::ZERO,
    }
}

/// Runs every checker on what the configuration promises. A moved clock exempts the times of its broker's later deliveries;
/// the last look still judges those by the broker's own clock.
pub fn judge(plan: &Plan, world: &World, acknowledged: u64) -> Verdict {
    if plan.canaries.contains(&Canary::FailOnPurpose) && Stream::new(plan.seed, "on purpose").chance(100) {
        return Err(Violation::new("the pipeline canary", "this run fails on purpose"));
    }
    judge_promised(plan, world, &world.history().events(), promised(plan, world), acknowledged)
}

/// `timed` is the history without what may be lost. Consumers are judged by `all`.
pub(crate) fn judge_promised(
    plan: &Plan,
    world: &World,
    all: &[Event],
    timed: Vec<Timed>,
    acknowledged: u64,
) -> Verdict {
    let events: Vec<Event> = timed.iter().map(|(_, event)| event.clone()).collect();
    messages_intact(all)?;
    timed_kept(&timed, Duration::ZERO)?;
    delayed_kept(&timed)?;
    let by_right_clocks = MovedClocks::of(plan, world).without_excused(&timed);
    timed_on_time(&by_right_clocks, None)?;
    delayed_on_time(&by_right_clocks)?;
    acknowledged_kept(&events)?;
    offsets_dense(&events)?;
    handed_back_again(&events)?;
    stored_once(&as_sent(&events, plan))?;
    nothing_read_early(&events)?;
    stored_in_order(&events)?;
    nothing_skipped(&Losses::of_undone_writes(plan, world, all).without_lost_offsets(all.to_vec()))?;
    all_delivered(all, &plan.groups())?;
    plan.expect.iter().try_for_each(|expect| expected(*expect, plan, &timed, &events, acknowledged))
}

/// The history without what ASYNC_FLUSH may lose: the records that were not on a master's device when its power was cut or
/// its fsync failed. That they were not left unsynced for too long is checked while the run goes on.
pub(crate) fn promised(plan: &Plan, world: &World) -> Vec<Timed> {
    let mut history = world.history().timed();
    if plan.is_sync_flush() {
        return history;
    }
    for node in plan.roster().brokers.iter().filter_map(|name| world.find(name)) {
        // What is written behind a failed fsync is at risk until its process has ended.
        let mut has_failed = false;
        let crashes = world.noted(node, |noted| match noted.what {
            "power cut" | "os crash" => Some(noted.at),
            "disk sync failed" | "disk write-back failed" => {
                has_failed = true;
                Some(noted.at)
            }
            "killed" => std::mem::take(&mut has_failed).then_some(noted.at),
            _ => None,
        });
        let drive = world.disk(node);
        let ledger = drive.ledger();
        let lost: Vec<_> = at_risk(&ledger.records, &crashes).collect();
        if !lost.is_empty() {
            history = without_lost(&history, &Records::new(ledger.records.iter()), &lost);
        }
    }
    history
}

/// Messages with a delay level, whose delivery is repeated after a crash, whatever their senders were told.
fn delayed(plan: &Plan) -> BTreeSet<Message> {
    let sends = plan.clients.iter().flat_map(Client::sends);
    sends.filter(|send| send.delay_level > 0).map(|send| send.message).collect()
}

/// What is found of messages where they were sent to; each copy of a delayed one counts as a message of its own. One that was
/// handed back lies in its group's retry queue as well, also if its consumer was told of an error: a failed sync says
/// nothing about what it was to cover.
pub fn as_sent(events: &[Event], plan: &Plan) -> Vec<Event> {
    let delayed = delayed(plan);
    let found = |event: &Event| match event {
        Event::Found(message, place @ (queue, offset)) if !queue.topic.starts_with("%RETRY%") => {
            let copy = if delayed.contains(message) { offset + 1 } else { 0 };
            Some(Event::Found(message + copy * 1_000_000_000, place.clone()))
        }
        _ => None,
    };
    events.iter().filter_map(found).collect()
}

fn expected(expect: Expect, plan: &Plan, timed: &[Timed], events: &[Event], acknowledged: u64) -> Verdict {
    let sends = plan.operations() as u64;
    match expect {
        Expect::NoFailures if acknowledged < sends => {
            Err(Violation::new("a calm run has no failures", format!("{acknowledged} of {sends} acknowledged")))
        }
        Expect::NoDuplicates => {
            let mut seen = BTreeSet::new();
            let twice = events.iter().find_map(|event| match event {
                Event::Consumed(group, message, _) if !seen.insert((group.clone(), *message)) => Some(*message),
                _ => None,
            });
            twice.map_or(Ok(()), |message| {
                Err(Violation::new("a calm run has no duplicates", format!("{message} was delivered twice")))
            })
        }
        Expect::TimedWithin(millis) => timed_on_time(timed, Some(Duration::from_millis(millis))),
        Expect::AcknowledgedPerMille(share) if acknowledged * 1_000 < sends * share => {
            Err(Violation::new("clients go on", format!("only {acknowledged} of {sends} sends were acknowledged")))
        }
        Expect::NoFailures | Expect::AcknowledgedPerMille(_) | Expect::NoElection => Ok(()),
    }
}
