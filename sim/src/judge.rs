//! What a plan's history must satisfy in the end.

use std::collections::BTreeSet;
use std::time::Duration;

use metaq::env::Canary;

use crate::checkers::{
    acknowledged_kept, all_delivered, delayed_kept, delayed_on_time, handed_back_again, messages_intact,
    nothing_read_early, nothing_skipped, offsets_dense, stored_in_order, stored_once, synced_kept, timed_kept,
    timed_on_time, Violation,
};
use crate::history::{Event, Message, Timed};
use crate::plan::{Client, Expect, Plan};
use crate::random::Stream;
use crate::scenarios::Verdict;
use crate::world::World;

/// Under ASYNC_FLUSH the log is synced every 2 s at most, and a disk may take a while for it.
const UNSYNCED_FOR: Duration = Duration::from_secs(6);

/// For how long after its answer a crash of its broker may take a message.
pub fn unsafe_for(plan: &Plan) -> Duration {
    match plan.may_lose() {
        true => UNSYNCED_FOR + plan.syncs_held_up(),
        false => Duration::ZERO,
    }
}

/// Runs every checker whose promise the configuration and the faults of the plan leave standing.
pub fn judge(plan: &Plan, world: &World, acknowledged: u64) -> Verdict {
    world.history().shown_to(|timed| judge_history(plan, timed, acknowledged))
}

fn judge_history(plan: &Plan, timed: &[Timed], acknowledged: u64) -> Verdict {
    let events: Vec<Event> = timed.iter().map(|(_, event)| event.clone()).collect();
    let groups = plan.groups();
    if plan.canaries.contains(&Canary::FailOnPurpose) && Stream::new(plan.seed, "on purpose").chance(100) {
        return Err(Violation::new("the pipeline canary", "this run fails on purpose"));
    }
    messages_intact(&events)?;
    timed_kept(timed, unsafe_for(plan))?;
    if !plan.moves_clocks() {
        timed_on_time(timed, None)?;
    }
    if plan.may_lose() {
        // What was not synced may be gone and its offsets be given out again; what is there must be whole.
        let found: Vec<Event> = events.iter().filter(|event| matches!(event, Event::Found(..))).cloned().collect();
        offsets_dense(&found)?;
        stored_once(&as_sent(&found, plan))?;
        synced_kept(timed, unsafe_for(plan))?;
        return all_delivered(&events, &groups);
    }
    delayed_kept(timed)?;
    if !plan.moves_clocks() {
        delayed_on_time(timed)?;
    }
    acknowledged_kept(&events)?;
    offsets_dense(&events)?;
    handed_back_again(&events)?;
    stored_once(&as_sent(&events, plan))?;
    nothing_read_early(&events)?;
    stored_in_order(&events)?;
    nothing_skipped(&events)?;
    all_delivered(&events, &groups)?;
    plan.expect.iter().try_for_each(|expect| expected(*expect, plan, timed, &events, acknowledged))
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
        Expect::NoFailures | Expect::AcknowledgedPerMille(_) => Ok(()),
    }
}
