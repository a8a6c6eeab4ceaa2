//! Runs the checkers whose guarantees apply to a merged history and its configuration.
//!
//! The verdict lists each skipped checker with the reason, so that it claims nothing that was not checked.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::checkers::{
    Violation, acknowledged_kept, all_delivered, delayed_on_time, follow, handed_back_again, messages_intact,
    nothing_read_early, nothing_skipped, offsets_committed, offsets_dense, sends_end, stored_in_order, stored_once,
};
use super::history::{Event, Queue, Timed};
use super::merge::{Merged, is_foreign};
use crate::proto::message::names::is_retry_topic;

/// Brokers save committed offsets every 5 s; a busy machine may take a little longer.
const SAVED_WITHIN: Duration = Duration::from_secs(7);
/// The time by which a send may exceed its timeout on a busy machine.
const SLACK: Duration = Duration::from_secs(10);

/// Facts about a run that its histories do not record, and that exempt it from some checks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Terms {
    /// Whether acknowledged messages may be missing, as after a power cut under ASYNC_FLUSH.
    pub may_lose: bool,
    /// Whether consumer groups may still have had lag when the topics were read at the end.
    pub unfinished: bool,
}

/// The result of checking one guarantee.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The checker found no violation.
    Held,
    /// The checker found this violation.
    Broken(Violation),
    /// The checker was skipped for this reason: the history lacks data, or the guarantee does not apply.
    NotAsked(&'static str),
}

/// A guarantee and the result of checking it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Judged {
    /// The guarantee, as worded in the report.
    pub promise: &'static str,
    pub outcome: Outcome,
}

const NOT_READ: &str = "no topic was read to its end";
const LOSSES: &str = "acknowledged messages may be lost";
const COPIES: &str = "a delayed or retried message is stored twice by design";

/// Runs every checker whose guarantee applies. Returns one entry per guarantee, including the skipped ones.
pub fn judge(merged: &Merged, terms: Terms) -> Vec<Judged> {
    let case = Case::new(merged, terms);
    let mut judged = Vec::new();
    let mut ask = |promise, reasons: &[Option<&'static str>], check: &dyn Fn() -> Result<(), Violation>| {
        let outcome = match reasons.iter().flatten().next() {
            Some(reason) => Outcome::NotAsked(reason),
            None => check().map_or_else(Outcome::Broken, |()| Outcome::Held),
        };
        judged.push(Judged { promise, outcome });
    };
    let events = &case.events;
    let read = &case.read;
    let unread = merged.read.is_empty().then_some(NOT_READ);
    let loses = terms.may_lose.then_some(LOSSES);
    let again = case.comes_again.then_some(COPIES);
    let tries = case.tries_again.then_some("producers retry, so a message may be stored twice");
    let early = terms.unfinished.then_some("groups may not have caught up");
    let has = |is: fn(&Event) -> bool| events.iter().any(is);
    let kept = (!has(|event| matches!(event, Event::HandedBack(..)))).then_some("no message was sent back");
    let prompt = (!has(|event| matches!(event, Event::Scheduled(..)))).then_some("no message was delayed");
    let watched = case.is_watched();
    let moved = merged.consumers.iter().any(|one| one.moved).then_some("a group's offset was moved");

    ask("consumers get whole messages that somebody sent", &[], &|| messages_intact(events));
    ask("acknowledged messages are kept, refused ones are not stored", &[unread, loses], &|| acknowledged_kept(read));
    ask("offsets are dense and unique", &[], &|| offsets_dense(if terms.may_lose { &case.found } else { events }));
    ask("messages are stored once", &[unread, again, tries], &|| stored_once(&case.found));
    ask("the reference model explains the history", &[unread, loses], &|| {
        // Leave out the starts of sends: the clocks of different processes cannot order them reliably.
        follow(&read.iter().filter(|event| !matches!(event, Event::Sending(_))).cloned().collect::<Vec<_>>())
    });
    ask("nothing is read that is not safe", &[unread, loses], &|| nothing_read_early(read));
    ask("a queue keeps the order of each process's sends", &[loses], &|| {
        merged.of_each().iter().try_for_each(|events| stored_in_order(&untimed(events)))
    });
    let groups = case.groups();
    let whole = groups.is_empty().then_some("every group has a filter, or there is no group");
    ask("consumers get everything", &[unread, whole, early], &|| {
        groups.iter().try_for_each(|group| all_delivered(&case.due_to(group), &[group]))
    });
    let in_order = case.reads_in_order();
    let none = in_order.is_empty().then_some("no group reads in order and without a filter");
    ask("consumers skip nothing", &[none, loses], &|| nothing_skipped(&case.reading(&in_order)));
    ask("what was handed back comes again", &[unread, early, kept], &|| handed_back_again(&case.not_given_up()));
    ask("delayed messages are kept and not early", &[unread, loses, prompt], &|| delayed_on_time(&case.timed));
    let shared = case.shares_queues().then_some("a rebalance may resume a queue at an older offset");
    ask("offsets are what was committed", &[watched, moved, shared], &|| {
        offsets_committed(&case.commits(), SAVED_WITHIN)
    });
    ask("sends end in time", &[], &|| {
        // Skip incomplete histories: a killed process has not recorded how its last sends ended.
        let mut complete = merged.of_each().into_iter().zip(&merged.processes).filter(|(_, process)| process.complete);
        complete.try_for_each(|(events, _)| {
            let own = events.into_iter().filter(|(_, event)| !event.message().is_some_and(is_foreign));
            sends_end(&own.collect::<Vec<_>>(), case.send_limit + SLACK)
        })
    });
    judged
}

/// Whether any guarantee was violated.
pub fn is_broken(judged: &[Judged]) -> bool {
    judged.iter().any(|judged| matches!(judged.outcome, Outcome::Broken(_)))
}

/// A merged history, with the filtered views of it that the checkers take.
struct Case<'a> {
    merged: &'a Merged,
    timed: Vec<Timed>,
    events: Vec<Event>,
    /// All events, except those that report a message's queue and offset in a topic that no process has read to its
    /// end.
    read: Vec<Event>,
    found: Vec<Event>,
    /// Whether a message may rightly be found in two queues: some message was delayed, or a retry topic was read too.
    comes_again: bool,
    /// Whether any producer retries failed sends automatically.
    tries_again: bool,
    /// The longest send timeout of any producer.
    send_limit: Duration,
    /// The offset at which each group first started to read each queue.
    began: BTreeMap<(Arc<str>, Queue), First>,
}

/// A group's first offset in a queue.
struct First {
    offset: u64,
    /// Whether the group had no committed offset in the queue, and is configured to start at the first message.
    fresh: bool,
}

impl<'a> Case<'a> {
    fn new(merged: &'a Merged, terms: Terms) -> Case<'a> {
        let timed = merged.events();
        let events = untimed(&timed);
        let is_read = |event: &&Event| event.place().is_none_or(|(queue, _)| merged.read.contains(&queue.topic));
        let producers = || merged.processes.iter().flat_map(|process| &process.producers);
        let again = |event: &Event| match event {
            Event::Scheduled(..) => true,
            Event::Found(_, (queue, _)) => is_retry_topic(&queue.topic),
            _ => false,
        };
        Case {
            merged,
            read: events.iter().filter(is_read).cloned().collect(),
            found: events.iter().filter(|event| matches!(event, Event::Found(..))).cloned().collect(),
            comes_again: events.iter().any(again),
            tries_again: producers().any(|producer| producer.retries > 0),
            send_limit: producers()
                .map(|producer| Duration::from_micros(producer.timeout_us))
                .max()
                .unwrap_or_default(),
            began: if terms.may_lose { BTreeMap::new() } else { first_offsets(merged, &events) },
            timed,
            events,
        }
    }

    /// The groups that should receive every message of their topics, because no member has a filter.
    fn groups(&self) -> BTreeSet<&'a str> {
        let consumers = self.merged.consumers.iter();
        let partial: BTreeSet<&str> = consumers.clone().filter(|one| one.filtered).map(|one| &*one.group).collect();
        consumers.map(|one| &*one.group).filter(|group| !partial.contains(group)).collect()
    }

    fn reads_in_order(&self) -> BTreeSet<&'a str> {
        let mut groups = self.groups();
        for consumer in self.merged.consumers.iter().filter(|consumer| !consumer.in_order) {
            groups.remove(&*consumer.group);
        }
        groups
    }

    /// Returns the `Consumed` events of `group`, and the `Found` events of the messages that the group should have
    /// received. It need not receive messages below the committed offset from which it first resumed, messages whose
    /// senders recorded no history, messages whose retries it used up, or messages of topics that it does not consume.
    fn due_to(&self, group: &str) -> Vec<Event> {
        let given_up: BTreeSet<u64> =
            self.given_up().filter(|(by, _)| *by == group).map(|(_, message)| message).collect();
        let due = |event: &&Event| match event {
            Event::Consumed(by, ..) => **by == *group,
            Event::Found(message, (queue, offset)) => {
                let first = self.began.get(&(group.into(), queue.clone()));
                let before = first.is_some_and(|first| !first.fresh && *offset < first.offset);
                let is_consumed = self.merged.topics_of.get(group).is_none_or(|topics| topics.contains(&queue.topic));
                is_consumed && !before && !is_foreign(*message) && !given_up.contains(message)
            }
            _ => false,
        };
        self.events.iter().filter(due).cloned().collect()
    }

    /// Returns the events that `nothing_skipped` needs for `groups`. Leaves out a group's first `Began` in a queue if
    /// it may have resumed from an earlier commit, since that skips no message.
    fn reading(&self, groups: &BTreeSet<&str>) -> Vec<Event> {
        let mut seen: BTreeSet<(&Arc<str>, &Queue)> = BTreeSet::new();
        let mut events = Vec::new();
        for event in &self.events {
            let keep = match event {
                Event::Consumed(group, ..) => groups.contains(&**group),
                Event::Began(group, (queue, offset)) => {
                    let first = seen.insert((group, queue));
                    let fresh = self.began.get(&(group.clone(), queue.clone())).is_some_and(|first| first.fresh);
                    groups.contains(&**group) && (!first || fresh || *offset == 0)
                }
                Event::Found(..) => true,
                _ => false,
            };
            if keep {
                events.push(event.clone());
            }
        }
        events
    }

    /// Returns all events, except acknowledgements of commits during which the broker went down. The broker may have
    /// lost such a commit before its acknowledgement arrived.
    fn commits(&self) -> Vec<Timed> {
        let mut deaths: BTreeMap<&Arc<str>, usize> = BTreeMap::new();
        let mut begun: BTreeMap<(&Arc<str>, &Queue, u64), usize> = BTreeMap::new();
        let mut kept = Vec::with_capacity(self.timed.len());
        for timed in &self.timed {
            match &timed.1 {
                Event::Down(broker) => *deaths.entry(broker).or_default() += 1,
                Event::Committing(group, (queue, offset)) => {
                    begun.insert((group, queue, *offset), deaths.get(&queue.broker).copied().unwrap_or(0));
                }
                Event::Committed(group, (queue, offset)) => {
                    let then = begun.get(&(group, queue, *offset)).copied().unwrap_or(0);
                    if then != deaths.get(&queue.broker).copied().unwrap_or(0) {
                        continue;
                    }
                }
                _ => {}
            }
            kept.push(timed.clone());
        }
        kept
    }

    fn given_up(&self) -> impl Iterator<Item = (&str, u64)> {
        self.events.iter().filter_map(|event| match event {
            Event::GivenUp(group, message) => Some((&**group, *message)),
            _ => None,
        })
    }

    fn not_given_up(&self) -> Vec<Event> {
        let given_up: BTreeSet<(&str, u64)> = self.given_up().collect();
        let handed = |event: &&Event| match event {
            Event::HandedBack(group, message) => !given_up.contains(&(&**group, *message)),
            _ => true,
        };
        self.events.iter().filter(handed).cloned().collect()
    }

    /// Whether any group has several members. After a rebalance, a queue's new owner may fetch the offset while the old
    /// owner's commit is still in flight. It then commits a lower offset, and messages are delivered twice.
    fn shares_queues(&self) -> bool {
        let mut groups = BTreeSet::new();
        self.merged.consumers.iter().any(|consumer| !groups.insert(&consumer.group))
    }

    /// Returns a reason to skip the offset check if broker starts and stops were not recorded. They determine which
    /// commits a broker may lose.
    fn is_watched(&self) -> Option<&'static str> {
        let watched = self.events.iter().any(|event| matches!(event, Event::Up(_)));
        (!watched).then_some("broker starts and stops were not recorded")
    }
}

fn untimed(events: &[Timed]) -> Vec<Event> {
    events.iter().map(|(_, event)| event.clone()).collect()
}

fn first_offsets(merged: &Merged, events: &[Event]) -> BTreeMap<(Arc<str>, Queue), First> {
    let from_first: BTreeSet<&str> =
        merged.consumers.iter().filter(|consumer| consumer.from_first).map(|consumer| &*consumer.group).collect();
    let mut with_offset: BTreeSet<(&Arc<str>, &Queue)> = BTreeSet::new();
    let mut offsets = BTreeMap::new();
    for event in events {
        match event {
            Event::Offset(group, queue, Some(_)) => drop(with_offset.insert((group, queue))),
            Event::Began(group, (queue, offset)) => {
                let fresh = from_first.contains(&**group) && !with_offset.contains(&(group, queue));
                offsets.entry((group.clone(), queue.clone())).or_insert(First { offset: *offset, fresh });
            }
            _ => {}
        }
    }
    offsets
}

#[cfg(test)]
mod tests;
