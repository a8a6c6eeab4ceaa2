//! Checks the guarantees of POP against the requests and responses that clients recorded: no message is skipped, leases
//! and acks hold, attempts are counted, and FIFO order is kept (INV-POP-1 to 6, 8 and 9).

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::seen::{Call, Delivery, Seen};
use crate::checkers::Violation;
use crate::history::Message;
use crate::world::Verdict;

/// The name of the checker that a POP group skips no message: each is still to be consumed ("open"), acknowledged or
/// dead-lettered (INV-POP-1). Exempt are expired messages, and the group's offsets at a slave that has replaced an
/// ASYNC_MASTER.
pub(crate) const ACCOUNTED: &str = "every POP message is open, acknowledged or dead";
/// The name of the checker that an acknowledged message is not delivered again (INV-POP-2). In a FIFO queue, an ack is
/// not final while an earlier message of its batch is unacknowledged.
pub(crate) const ACKED: &str = "an acknowledged message does not come again";
/// The name of the checker that a message is not delivered again during its lease, the invisible time (INV-POP-3). A
/// lease may end 2 ms early, or 1 s early across a promotion.
pub(crate) const INVISIBLE: &str = "a leased message is invisible";
/// The name of the checker that a receipt handle cannot acknowledge or change another delivery of its message
/// (INV-POP-4).
pub(crate) const HANDLE: &str = "a handle acts only on its own delivery";
/// The name of the checker that each delivery raises a message's attempt number by one, and that a message which fails
/// its last attempt is dead-lettered once (INV-POP-5). A receive without a response may use up one attempt, as may one
/// that a forwarding broker abandoned. In a FIFO batch, all messages but the first show an attempt number of at most 2,
/// and their count can start again at 1.
pub(crate) const ATTEMPTS: &str = "attempts are counted, and end in one dead letter";
/// INV-POP-5: a message that always fails becomes a dead letter, also if its client would acknowledge it at some count.
pub(crate) const OWN_LIMIT: &str = "a client's own retry limit loses no message";
/// The name of the checker that a FIFO queue has at most one batch leased at a time, which begins at its oldest
/// unfinished message (INV-POP-6).
pub(crate) const FIFO: &str = "a FIFO queue has one batch out, from its oldest open message";
/// The name of the checker that POP delivers only messages that can no longer be lost (INV-POP-8). Exempt are a power
/// cut under ASYNC_FLUSH, and the loss of an ASYNC_MASTER.
pub(crate) const CONFIRMED: &str = "only confirmed messages are leased";
/// The name of the checker that a long-polling receive gets an available message within 100 ms (INV-POP-9). Only the
/// scenario `pop_calm` runs it.
pub(crate) const PROMPT: &str = "a waiting receive gets a message at once";
/// The name of the checker that a POP group finishes all its messages within 120 s after the faults (INV-POP-9).
pub(crate) const DRAINED: &str = "a healed POP group ends with nothing open";
/// The name under which scripted scenarios report an unexpected response to a POP request. The scenario `pop_reset`
/// exempts a slave that restarted before it had copied the group's offsets from its master.
pub(crate) const DOCUMENTED: &str = "a POP request gets its documented response";

const WAKES_WITHIN: Duration = Duration::from_millis(100);

type ByMessage<'a> = BTreeMap<Message, Vec<&'a Delivery>>;

/// Runs all POP checkers. Call it only after the group has finished all its messages.
pub(crate) fn judge(seen: &Seen) -> Verdict {
    let messages = seen.by_message();
    only_confirmed(seen)?;
    acked_stay_away(seen, &messages)?;
    leased_are_invisible(seen, &messages)?;
    handles_are_their_own(seen)?;
    if seen.terms.is_ordered {
        one_batch_out(seen)?;
        batches_in_order(seen, &messages)?;
    }
    attempts_are_counted(seen, &messages)?;
    nothing_open_below_offsets(seen)?;
    all_accounted_for(seen, &messages)?;
    match seen.terms.is_calm && !seen.terms.is_ordered {
        true => receives_are_woken(seen, &messages),
        false => Ok(()),
    }
}

#[track_caller]
fn unless(finding: Option<String>, checker: &'static str) -> Verdict {
    match finding {
        Some(finding) => Err(Violation::new(checker, finding)),
        None => Ok(()),
    }
}

/// Returns every pair of deliveries of the same message, with the earlier delivery first.
fn pairs<'a>(messages: &'a ByMessage<'a>) -> impl Iterator<Item = (&'a Delivery, &'a Delivery)> {
    messages
        .values()
        .flat_map(|all| (1..all.len()).flat_map(move |at| all[..at].iter().map(move |one| (*one, all[at]))))
}

/// Checks that every delivered message is still stored at its offset, unless it expired or may be lost. The checkers of
/// the run's history also compare each delivery with the disks at that moment.
fn only_confirmed(seen: &Seen) -> Verdict {
    let has_expired = |it: &Delivery| seen.expired_below.get(&it.queue).is_some_and(|min| it.offset < *min);
    let must_stay = |it: &Delivery| seen.keeps_record(&it.call) && (seen.terms.is_sync_master || seen.lasts(&it.call));
    let gone = seen.deliveries.iter().find(|it| must_stay(it) && !seen.is_stored(it) && !has_expired(it));
    unless(gone.map(|it| format!("{it} is no longer stored there")), CONFIRMED)
}

/// Checks that an acknowledged message is neither redelivered nor dead-lettered. In a FIFO queue, an ack is final only
/// if all earlier messages of its batch are acknowledged too.
fn acked_stay_away(seen: &Seen, messages: &ByMessage<'_>) -> Verdict {
    for batch in seen.batches() {
        for (index, delivery) in batch.iter().enumerate() {
            let needed = &batch[if seen.terms.is_ordered { 0 } else { index }..=index];
            let is_final = |is_safe: &dyn Fn(&Call) -> bool| needed.iter().all(|it| seen.sure_acks(it).any(is_safe));
            let mut later = messages[&delivery.message].iter().filter(|other| other.token > delivery.token);
            let again = later.find(|other| is_final(&|ack| seen.binds(ack, &other.call)));
            unless(
                again.map(|again| format!("{delivery} was acknowledged in time, and came again as {again}")),
                ACKED,
            )?;
            if seen.dead_letters.contains(&delivery.message) && is_final(&|ack| seen.lasts(ack)) {
                return Err(Violation::new(
                    ACKED,
                    format!("{delivery} was acknowledged in time, and is a dead letter"),
                ));
            }
        }
    }
    Ok(())
}

fn leased_are_invisible(seen: &Seen, messages: &ByMessage<'_>) -> Verdict {
    for (earlier, later) in pairs(messages).filter(|(earlier, later)| seen.binds(&earlier.call, &later.call)) {
        let until = match seen.terms.is_ordered {
            true => seen.held_until(earlier, &later.call),
            false => seen.leased_until(earlier, &later.call),
        };
        if later.call.end() < until {
            let finding = format!("{earlier} was invisible until {until:.3?}, and came again as {later}");
            return Err(Violation::new(INVISIBLE, finding));
        }
    }
    Ok(())
}

/// Checks that a change of the invisible time is accepted with a current receipt handle, and refused with one that a
/// later delivery has superseded. The response to an ack does not show whether its handle was accepted, so
/// [`all_accounted_for`] detects a stale ack that took effect.
fn handles_are_their_own(seen: &Seen) -> Verdict {
    for delivery in &seen.deliveries {
        for change in delivery.uses.iter().filter(|it| it.hide.is_some() && it.call.answered.is_some()) {
            let call = &change.call;
            let at = change.call.asked;
            let replaces = |other: &&Delivery| {
                (other.queue, other.offset) == (delivery.queue, delivery.offset)
                    && other.token > delivery.token
                    && other.call.end() < at
                    && seen.binds(&other.call, call)
            };
            if change.is_accepted {
                let newer = seen.deliveries.iter().find(replaces);
                unless(newer.map(|newer| format!("the handle of {delivery} changed {newer} at {at:.3?}")), HANDLE)?;
            } else if seen.is_stored(delivery)
                && seen.binds(&delivery.call, call)
                && call.end() < seen.held_until(delivery, call)
            {
                return Err(Violation::new(HANDLE, format!("the handle of {delivery} was refused at {at:.3?}")));
            }
        }
    }
    Ok(())
}

fn attempts_are_counted(seen: &Seen, messages: &ByMessage<'_>) -> Verdict {
    let most = seen.terms.attempts_max;
    let followers = seen.batches().filter(|_| seen.terms.is_ordered).flat_map(|batch| &batch[1..]);
    let followers = BTreeSet::from_iter(followers.map(|it| (it.receive, it.message)));
    let follows = |it: &Delivery| followers.contains(&(it.receive, it.message));
    for all in messages.values() {
        for (index, delivery) in all.iter().enumerate() {
            let before = match index.checked_sub(1).map(|index| all[index]) {
                None => Some(0),
                Some(before) => seen.binds(&before.call, &delivery.call).then_some(before.attempts),
            };
            let unclear = seen.unclear_receives(delivery.call.end());
            let is_next = match delivery.attempts {
                3.. if follows(delivery) => false,
                2 if follows(delivery) && before >= Some(2) => true,
                attempts if attempts <= 1 + unclear && all[..index].last().is_some_and(|before| follows(before)) => {
                    true
                }
                attempts => before.is_none_or(|before| (before + 1..=before + 1 + unclear).contains(&attempts)),
            };
            if !is_next || delivery.attempts > most {
                let finding =
                    format!("{delivery} follows attempt {before:?}; {most} are allowed, {unclear} may be unseen");
                return Err(Violation::new(ATTEMPTS, finding));
            }
        }
    }
    for (index, message) in seen.dead_letters.iter().enumerate() {
        let attempts = messages.get(message).into_iter().flatten().map(|it| it.attempts).max().unwrap_or(0);
        if seen.dead_letters[..index].contains(message) {
            return Err(Violation::new(ATTEMPTS, format!("{message} has two dead letters")));
        }
        if attempts + seen.unclear_receives(Duration::MAX) < most {
            return Err(Violation::new(ATTEMPTS, format!("{message} is dead after {attempts} of {most} attempts")));
        }
    }
    Ok(())
}

/// Checks that a FIFO queue never has two batches leased at once. This also holds across a SYNC_MASTER and its
/// successor, whatever was replicated.
fn one_batch_out(seen: &Seen) -> Verdict {
    for new in seen.batches().map(|batch| &batch[0]).filter(|new| new.call.end() < new.call.asked + new.invisible) {
        let is_out = |old: &&Delivery| {
            let is_across = old.call.broker != new.call.broker && seen.terms.is_sync_master;
            old.queue == new.queue
                && old.receive != new.receive
                && (is_across || seen.binds(&old.call, &new.call))
                && seen.is_stored(old)
                && (old.call.end()..seen.held_until(old, &new.call)).contains(&new.call.end())
        };
        unless(seen.deliveries.iter().find(is_out).map(|old| format!("{new} came while {old} was out")), FIFO)?;
    }
    Ok(())
}

fn batches_in_order(seen: &Seen, messages: &ByMessage<'_>) -> Verdict {
    for batch in seen.batches().filter(|batch| batch.iter().all(|it| seen.is_stored(it))) {
        let first = &batch[0];
        let last = &batch[batch.len() - 1];
        let expected = seen.stored.range((first.queue, 0)..=(first.queue, first.offset.max(last.offset)));
        let expected =
            expected.filter(|(place, message)| seen.is_wanted(**place, **message)).map(|(_, message)| *message);
        let expected: Vec<Message> = expected.collect();
        let Some(before) = expected.strip_suffix(&batch.iter().map(|it| it.message).collect::<Vec<_>>()[..]) else {
            return Err(Violation::new(FIFO, format!("the batch from {first} has a gap or is out of order")));
        };
        let is_open = |message: &&Message| {
            let mut acks = messages.get(message).into_iter().flatten().flat_map(|it| it.acks());
            !acks.any(|ack| ack.call.asked < first.call.end()) && !seen.dead_letters.contains(message)
        };
        unless(before.iter().find(is_open).map(|open| format!("{first} came while {open} before it was open")), FIFO)?;
        let goes_back = |it: &&Delivery| {
            it.queue == first.queue
                && it.offset < first.offset
                && it.call.asked > first.call.end()
                && seen.binds(&first.call, &it.call)
        };
        unless(seen.deliveries.iter().find(goes_back).map(|it| format!("{it} came after a batch from {first}")), FIFO)?;
    }
    Ok(())
}

/// Checks that no message is delivered from below an offset that a broker had reported for the group. The successor of
/// an ASYNC_MASTER is exempt, since it may have copied offsets whose journal records it lacks.
fn nothing_open_below_offsets(seen: &Seen) -> Verdict {
    let is_copy = |call: &Call| !seen.terms.is_sync_master && seen.replaced.is_some_and(|old| old != call.broker);
    for (call, queue, offset) in seen.published.iter().filter(|(call, ..)| !is_copy(call)) {
        let is_below = |it: &&Delivery| {
            it.queue == *queue && it.offset < *offset && it.call.asked > call.end() && seen.binds(call, &it.call)
        };
        let below = seen.deliveries.iter().find(is_below);
        unless(below.map(|it| format!("{it} came after the group's offset was {offset}")), ACCOUNTED)?;
    }
    Ok(())
}

fn all_accounted_for(seen: &Seen, messages: &ByMessage<'_>) -> Verdict {
    let unwanted = seen.deliveries.iter().find(|it| !seen.is_wanted((it.queue, it.offset), it.message));
    unless(unwanted.map(|it| format!("{it} is filtered out, or lies below a reset")), ACCOUNTED)?;
    for (place @ (queue, offset), message) in &seen.stored {
        if !seen.is_wanted(*place, *message) || seen.dead_letters.contains(message) {
            continue;
        }
        let all = messages.get(message).map_or(&[][..], Vec::as_slice);
        let may_count = |delivery: &Delivery, ack: &Call| {
            let overtakes = |later: &&Delivery| {
                // A promoted slave may have replicated the ack, but not the old master's later delivery.
                let is_lost = seen.replaced == Some(later.call.broker) && ack.asked < later.call.end();
                later.token > delivery.token && (seen.binds(&later.call, ack) && !is_lost || seen.lasts(&later.call))
            };
            !seen.is_late(delivery, ack) && !all.iter().any(overtakes)
        };
        if all.iter().any(|delivery| delivery.acks().any(|ack| may_count(delivery, &ack.call))) {
            continue;
        }
        let what = format!("{message} (offset {offset} of queue {queue}) is done after {} deliveries", all.len());
        return Err(match all.iter().any(|delivery| delivery.acks().next().is_some()) {
            true => Violation::new(HANDLE, format!("{what}, but its acks had stale handles")),
            false => Violation::new(ACCOUNTED, format!("{what}, without an ack or a dead letter")),
        });
    }
    Ok(())
}

/// Checks that no receive kept waiting while a new message or a due retry was available. Needs a run without faults, in
/// which every request has a response.
fn receives_are_woken(seen: &Seen, messages: &ByMessage<'_>) -> Verdict {
    let due_at = |delivery: &Delivery| {
        let changed = delivery.uses.iter().rfind(|it| it.is_accepted && it.hide.is_some());
        changed.map_or(delivery.call.end() + delivery.invisible, |it| it.call.end() + it.hide.unwrap_or_default())
    };
    for (message, all) in messages {
        let available = [seen.sent.get(message).copied()].into_iter().chain(all.iter().map(|it| Some(due_at(it))));
        for (since, delivery) in available.zip(all).filter_map(|(since, delivery)| Some((since?, delivery))) {
            let overslept = |call: &&Call| since.max(call.asked) + WAKES_WITHIN < call.end().min(delivery.call.end());
            let asleep = seen.receives.iter().find(overslept).map(|call| call.asked);
            let finding =
                |asked| format!("{delivery} was available at {since:.3?}, and a receive waited from {asked:.3?}");
            unless(asleep.map(finding), PROMPT)?;
        }
    }
    Ok(())
}
