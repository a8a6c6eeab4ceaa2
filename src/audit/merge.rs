//! Merges the histories of several processes by their timestamps.
//!
//! This assumes that clock skew is smaller than message latency, which always holds on one machine. Checks that depend
//! on the order of causally unrelated events use each process's own history ([`Merged::of_each`]).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::file::{Consumer, Entry, Producer, Recorded};
use super::history::{Event, Message, Place, Timed};
use super::mark::{FOREIGN, parts};
use crate::maps::CollectMap;

/// A message's number in the merged history is `process * PROCESS_STEP + sequence number`, with processes counted from
/// 1. A power of ten keeps both parts readable in reports.
pub const PROCESS_STEP: u64 = 10_000_000_000;
/// The first number for messages whose senders recorded no history.
pub const FOREIGN_FROM: u64 = 1_000_000 * PROCESS_STEP;

/// A summary of one process whose history was merged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Process {
    pub name: String,
    /// The number of events that the process recorded.
    pub events: usize,
    /// Whether the process shut down cleanly and lost no events.
    pub complete: bool,
    pub producers: Vec<Producer>,
}

/// The histories of several processes, merged into one timeline.
#[derive(Clone, Debug, Default)]
pub struct Merged {
    /// All events in time order, each with the index of the process that recorded it. Times start at the first event.
    events: Vec<(usize, Timed)>,
    /// The time of the first event, in microseconds since 1970.
    pub first_us: i64,
    pub processes: Vec<Process>,
    /// The consumers of all processes.
    pub consumers: Vec<Consumer>,
    /// The topics that each group consumes, if the caller knows them. A group without an entry consumes all.
    pub topics_of: BTreeMap<Arc<str>, BTreeSet<Arc<str>>>,
    /// Topics that were read from end to end.
    pub read: BTreeSet<Arc<str>>,
    /// The number of messages seen whose senders recorded no history.
    pub foreign: usize,
    /// The number of messages seen whose send is missing from the sender's incomplete history, as after a kill.
    pub untold: usize,
}

/// Merges the histories of several processes into one timeline, and renumbers their messages.
pub fn merge(histories: &[Recorded]) -> Merged {
    let first_us = histories.iter().filter_map(first_event_us).min().unwrap_or(0);
    let number = histories.iter().enumerate().map(|(index, history)| (history.recorder, index)).collect_map();
    let mut names = Renumbering {
        number,
        places: BTreeMap::new(),
        recorded_sends: recorded_sends(histories),
        untold: BTreeSet::new(),
    };
    let mut merged = Merged { first_us, ..Merged::default() };
    let mut raw: Vec<(usize, i64, Event)> = Vec::new();
    for (index, history) in histories.iter().enumerate() {
        let before = raw.len();
        let mut process =
            Process { name: history.name.clone(), events: 0, complete: is_complete(history), producers: Vec::new() };
        for entry in &history.entries {
            match entry {
                Entry::Event(at_us, event) => {
                    raw.push((index, history.zero_us.saturating_add_unsigned(*at_us), event.clone()));
                }
                Entry::Producer(producer) => process.producers.push(producer.clone()),
                Entry::Consumer(consumer) => merged.consumers.push(consumer.clone()),
                Entry::Read(_, topic) => drop(merged.read.insert(topic.clone())),
                Entry::Lost(_) | Entry::End => {}
            }
        }
        process.events = raw.len() - before;
        merged.processes.push(process);
    }
    let readings = last_readings(histories);
    raw.retain(|(index, at_us, event)| match event {
        Event::Found(_, (queue, _)) => readings.get(&queue.topic).is_none_or(|last| last.holds(*index, *at_us)),
        _ => true,
    });
    // The sort is stable, so a process's events with equal timestamps keep their order.
    raw.sort_by_key(|(_, at_us, _)| *at_us);
    for (index, at_us, mut event) in raw {
        let at = Duration::from_micros(u64::try_from(at_us - merged.first_us).unwrap_or(0));
        match names.rename(&mut event) {
            Renamed::Known => {}
            Renamed::New(message, sender) => {
                merged.events.push((sender.unwrap_or(index), (at, Event::Sending(message))));
            }
            Renamed::Nameless => continue,
        }
        merged.events.push((index, (at, event)));
    }
    merged.foreign = names.places.len();
    merged.untold = names.untold.len();
    merged
}

/// The last complete read of a topic. Only its `Found` events are kept, since earlier reads do not show the final
/// state.
struct Reading {
    process: usize,
    /// The read began after this time, in microseconds since 1970.
    after_us: i64,
    until_us: i64,
}

impl Reading {
    fn holds(&self, process: usize, at_us: i64) -> bool {
        process == self.process && at_us > self.after_us && at_us <= self.until_us
    }
}

fn last_readings(histories: &[Recorded]) -> BTreeMap<Arc<str>, Reading> {
    let mut last: BTreeMap<Arc<str>, Reading> = BTreeMap::new();
    for (process, history) in histories.iter().enumerate() {
        let mut before: BTreeMap<&Arc<str>, i64> = BTreeMap::new();
        for entry in &history.entries {
            let Entry::Read(at_us, topic) = entry else { continue };
            let until_us = history.zero_us.saturating_add_unsigned(*at_us);
            let after_us = before.insert(topic, until_us).unwrap_or(i64::MIN);
            if last.get(topic).is_none_or(|last| last.until_us < until_us) {
                last.insert(topic.clone(), Reading { process, after_us, until_us });
            }
        }
    }
    last
}

fn first_event_us(history: &Recorded) -> Option<i64> {
    history.entries.iter().find_map(|entry| match entry {
        Entry::Event(at_us, _) => Some(history.zero_us.saturating_add_unsigned(*at_us)),
        _ => None,
    })
}

fn is_complete(history: &Recorded) -> bool {
    let lost = history.entries.iter().any(|entry| matches!(entry, Entry::Lost(_)));
    !lost && history.entries.last() == Some(&Entry::End)
}

/// Returns the messages whose sends each incomplete history records, by recorder id. Its process may have sent more.
fn recorded_sends(histories: &[Recorded]) -> BTreeMap<u32, BTreeSet<Message>> {
    let sent = |history: &Recorded| {
        let sent = history.entries.iter().filter_map(|entry| match entry {
            Entry::Event(_, Event::Sending(message)) => Some(*message),
            _ => None,
        });
        sent.collect()
    };
    let cut = histories.iter().filter(|history| !is_complete(history));
    cut.map(|history| (history.recorder, sent(history))).collect_map()
}

/// Assigns messages their numbers in the merged history.
struct Renumbering {
    number: BTreeMap<u32, usize>,
    /// The numbers given to messages whose senders recorded no history, by queue and offset.
    places: BTreeMap<Place, Message>,
    /// The messages whose sends each incomplete history records, by recorder id.
    recorded_sends: BTreeMap<u32, BTreeSet<Message>>,
    /// The messages seen so far whose send is missing from the sender's incomplete history.
    untold: BTreeSet<Message>,
}

/// The result of renumbering an event's message.
enum Renamed {
    /// The event has no message, or its message needs no `Sending` event added.
    Known,
    /// The event is the first about a message without a recorded send. Has the message, and the index of the sending
    /// process if known.
    New(Message, Option<usize>),
    /// The event's message cannot be identified: its sender recorded no history, and the event has no queue and offset.
    Nameless,
}

impl Renumbering {
    fn rename(&mut self, event: &mut Event) -> Renamed {
        let place = event.place().cloned();
        let Some(message) = event.message_mut() else { return Renamed::Known };
        let (recorder, count) = parts(*message);
        let Some(index) = self.number.get(&recorder).filter(|_| *message != FOREIGN) else {
            let Some(place) = place else { return Renamed::Nameless };
            let next = FOREIGN_FROM + self.places.len() as u64;
            *message = *self.places.entry(place).or_insert(next);
            return if *message == next { Renamed::New(next, None) } else { Renamed::Known };
        };
        let renamed = (*index as u64 + 1) * PROCESS_STEP + u64::from(count);
        let untold = self.recorded_sends.get(&recorder).is_some_and(|recorded_sends| !recorded_sends.contains(message));
        *message = renamed;
        if untold && self.untold.insert(renamed) {
            return Renamed::New(renamed, Some(*index));
        }
        Renamed::Known
    }
}

impl Merged {
    /// All events in the order of time.
    pub fn events(&self) -> Vec<Timed> {
        self.events.iter().map(|(_, event)| event.clone()).collect()
    }

    /// All events in time order, each with the index of the process that recorded it.
    pub fn with_processes(&self) -> impl Iterator<Item = (usize, &Timed)> {
        self.events.iter().map(|(process, event)| (*process, event))
    }

    /// The events in one list per process.
    pub fn of_each(&self) -> Vec<Vec<Timed>> {
        let mut each = vec![Vec::new(); self.processes.len()];
        for (process, event) in &self.events {
            each[*process].push(event.clone());
        }
        each
    }

    /// The process that sent a message, or `None` if the sender recorded no history.
    #[cfg(test)]
    pub fn sender(&self, message: Message) -> Option<&Process> {
        let index = usize::try_from(message / PROCESS_STEP).ok()?.checked_sub(1)?;
        self.processes.get(index)
    }
}

/// Whether a message of the merged history is from a sender that recorded no history.
pub fn is_foreign(message: Message) -> bool {
    message >= FOREIGN_FROM
}

#[cfg(test)]
mod tests {
    use super::super::history::Queue;
    use super::super::mark::number;
    use super::*;

    fn recorded(recorder: u32, zero_us: i64, entries: Vec<Entry>) -> Recorded {
        Recorded { recorder, name: format!("process {recorder}"), zero_us, entries, cut_bytes: 0 }
    }

    fn got(message: Message, offset: u64) -> Event {
        Event::Consumed("g".into(), message, (Queue::new("b", "t", 0), offset))
    }

    fn events(merged: &Merged) -> Vec<(u64, Event)> {
        merged.events().into_iter().map(|(at, event)| (at.as_micros() as u64, event)).collect()
    }

    #[test]
    fn clocks_are_put_together_and_messages_get_readable_numbers() {
        let sender = recorded(77, 1_000, vec![Entry::Event(5, Event::Sending(number(77, 3))), Entry::End]);
        let receiver = recorded(78, 2_000, vec![Entry::Event(1, got(number(77, 3), 0)), Entry::End]);
        let merged = merge(&[receiver, sender]);
        let message = 2 * PROCESS_STEP + 3;
        assert_eq!(events(&merged), [(0, Event::Sending(message)), (996, got(message, 0))]);
        assert_eq!(merged.sender(message).unwrap().name, "process 77");
    }

    #[test]
    fn messages_of_others_are_known_by_their_place() {
        let seen = [got(FOREIGN, 4), got(FOREIGN, 4), got(number(99, 1), 5), Event::HandedBack("g".into(), FOREIGN)];
        let entries = seen.into_iter().map(|event| Entry::Event(1, event)).collect();
        let merged = merge(&[recorded(1, 0, entries)]);
        let one = FOREIGN_FROM;
        let other = FOREIGN_FROM + 1;
        let expected = [Event::Sending(one), got(one, 4), got(one, 4), Event::Sending(other), got(other, 5)]
            .map(|event| (0, event));
        assert_eq!((events(&merged), merged.foreign), (expected.to_vec(), 2));
        assert!(is_foreign(one) && !is_foreign(PROCESS_STEP));
    }

    #[test]
    fn the_last_reading_of_a_topic_counts() {
        let found =
            |at_us: u64, offset| Entry::Event(at_us, Event::Found(number(1, 0), (Queue::new("b", "t", 0), offset)));
        let read = |at_us| Entry::Read(at_us, "t".into());
        let one = recorded(1, 0, vec![found(1, 0), read(2), found(5, 1), found(6, 2), read(7), Entry::End]);
        let two = recorded(2, 0, vec![found(3, 3), read(4), Entry::End]);
        let offsets = |merged: Merged| -> Vec<u64> {
            merged.events().iter().filter_map(|(_, event)| event.place().map(|place| place.1)).collect()
        };
        assert_eq!(offsets(merge(&[one.clone(), two.clone()])), [1, 2]);
        assert_eq!(offsets(merge(std::slice::from_ref(&two))), [3]);
        let nothing_left = recorded(3, 0, vec![read(9), Entry::End]);
        assert_eq!(offsets(merge(&[one, two, nothing_left])), [0; 0]);
    }

    #[test]
    fn a_killed_sender_need_not_have_told_of_what_it_sent() {
        let sent = Entry::Event(0, Event::Sending(number(7, 0)));
        let receiver = recorded(8, 0, vec![Entry::Event(9, got(number(7, 1), 1)), Entry::End]);
        let killed = merge(&[recorded(7, 0, vec![sent.clone()]), receiver.clone()]);
        assert_eq!((killed.untold, killed.processes[0].complete), (1, false));
        assert!(events(&killed).contains(&(9, Event::Sending(PROCESS_STEP + 1))));
        let ended = merge(&[recorded(7, 0, vec![sent, Entry::End]), receiver]);
        assert_eq!((ended.untold, ended.processes[0].complete), (0, true));
        assert_eq!(events(&ended).len(), 2, "nobody sent it, which a checker will say");
    }
}
