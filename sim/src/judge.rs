//! Runs the checkers on the clients' history at the end of a run.

use std::collections::BTreeSet;
use std::time::Duration;

use metaq::env::Canary;

use crate::checkers::{
    Violation, acknowledged_kept, all_delivered, delayed_kept, delayed_on_time, handed_back_again, messages_intact,
    nothing_read_early, nothing_skipped, offsets_dense, stored_in_order, stored_once, timed_kept, timed_on_time,
};
use crate::exemptions::{Losses, MovedClocks};
use crate::history::{Event, Message, Timed};
use crate::inspect::{Records, at_risk, without_lost};
use crate::plan::{Expect, Plan, SendMode};
use crate::random::Stream;
use crate::trace::What;
use crate::world::{Verdict, World};

/// The time for two fsyncs: the one in progress when a message is written, and the next. Each may cover several
/// segments on a slow disk.
const SYNCS_TAKE: Duration = Duration::from_secs(4);

/// An upper bound on how long after its acknowledgement a message may still be lost in a crash of its broker. [`judge`]
/// does not use this bound: it inspects the simulated disk.
pub fn unsafe_for(plan: &Plan) -> Duration {
    let interval = Duration::from_millis(plan.config().unwrap_or_default().flush_interval_commit_log);
    match plan.may_lose() {
        true => interval + SYNCS_TAKE + plan.syncs_held_up(),
        false => Duration::ZERO,
    }
}

/// Checks the clients' history against the guarantees of the plan's configuration. Once a fault has changed a broker's
/// clock, the delivery times of its delayed and timed messages are not checked here. The final checks of the run still
/// compare them with the broker's own clock.
pub fn judge(plan: &Plan, world: &World, acknowledged: u64) -> Verdict {
    if plan.canaries.contains(&Canary::FailOnPurpose) && Stream::new(plan.seed, "on purpose").chance(100) {
        return Err(Violation::new("the pipeline canary", "this run fails on purpose"));
    }
    judge_promised(plan, world, &world.history().events(), promised(plan, world), acknowledged)
}

/// Runs the checkers of the clients' history. `timed` is the history without the messages that the configuration allows
/// a crash to lose. `all` has every event, and is used to check the consumers.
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
    stored_once(&as_sent(&events))?;
    nothing_read_early(&events)?;
    stored_in_order(&events)?;
    nothing_skipped(&Losses::of_undone_writes(plan, world, all).without_holes(all.to_vec()))?;
    all_delivered(all, &plan.groups())?;
    plan.expect.iter().try_for_each(|expect| expected(*expect, plan, &timed, all, acknowledged))
}

/// Returns the history without the messages that ASYNC_FLUSH may lose: those that were not durable on a master when its
/// power was cut or its fsync failed. Another checker verifies during the run that no record stays unsynced for too
/// long.
pub(crate) fn promised(plan: &Plan, world: &World) -> Vec<Timed> {
    let mut history = world.history().timed();
    if plan.is_sync_flush() {
        return history;
    }
    for node in plan.roster().brokers.iter().filter_map(|name| world.find(name)) {
        // Data that is written after a failed fsync is at risk until the process has ended.
        let mut has_failed = false;
        let crashes = world.noted(node, |noted| match noted.what {
            What::PowerCut | What::OsCrash => Some(noted.at),
            What::DiskSyncFailed | What::DiskWriteBackFailed => {
                has_failed = true;
                Some(noted.at)
            }
            What::Killed => std::mem::take(&mut has_failed).then_some(noted.at),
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

/// Returns the `Found` events (the messages that the final read of all queues returned) for the check that each message
/// is stored once. Retry queues are left out: a message that was sent back is stored there too, even if its consumer got
/// an error, since the data of a failed fsync may survive.
pub fn as_sent(events: &[Event]) -> Vec<Event> {
    let is_sent = |event: &&Event| matches!(event, Event::Found(_, (queue, _)) if !queue.topic.starts_with("%RETRY%"));
    events.iter().filter(is_sent).cloned().collect()
}

pub(crate) const WHOLE_BATCHES: &str = "a batch is whole or absent";

/// Checks that the final read of all queues has found all messages of a batch, or none.
fn batches_whole(plan: &Plan, events: &[Event]) -> Verdict {
    let found = events.iter().filter(|event| matches!(event, Event::Found(..)));
    let found: BTreeSet<Message> = found.filter_map(Event::message).collect();
    for client in &plan.clients {
        for batch in client.sends().chunk_by(|_, next| next.manner == SendMode::Batched) {
            let (kept, lost): (Vec<_>, Vec<_>) =
                batch.iter().map(|send| send.message).partition(|it| found.contains(it));
            if !kept.is_empty() && !lost.is_empty() {
                return Err(Violation::new(WHOLE_BATCHES, format!("{kept:?} are stored without {lost:?}")));
            }
        }
    }
    Ok(())
}

fn expected(expect: Expect, plan: &Plan, timed: &[Timed], all: &[Event], acknowledged: u64) -> Verdict {
    let sends = plan.operations() as u64;
    match expect {
        Expect::NoFailures if acknowledged < sends => {
            Err(Violation::new("a calm run has no failures", format!("{acknowledged} of {sends} acknowledged")))
        }
        Expect::NoDuplicates => {
            let mut seen = BTreeSet::new();
            let twice = timed.iter().find_map(|(_, event)| match event {
                Event::Consumed(group, message, _) if !seen.insert((group.clone(), *message)) => Some(*message),
                _ => None,
            });
            twice.map_or(Ok(()), |message| {
                Err(Violation::new("a calm run has no duplicates", format!("{message} was delivered twice")))
            })
        }
        Expect::WholeBatches => batches_whole(plan, all),
        Expect::TimedWithin(millis) => timed_on_time(timed, Some(Duration::from_millis(millis))),
        Expect::AcknowledgedPerMille(share) if acknowledged * 1_000 < sends * share => {
            Err(Violation::new("clients go on", format!("only {acknowledged} of {sends} sends were acknowledged")))
        }
        Expect::NoFailures | Expect::AcknowledgedPerMille(_) | Expect::NoElection => Ok(()),
    }
}
