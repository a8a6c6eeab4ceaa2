//! Records what clients did and saw, in the order it happened.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

pub use metaq::audit::history::{Event, Message, Place, Queue, Timed};

use crate::trace::{Trace, What};
use crate::world::NodeId;

/// The client-visible events of one run, which the checkers examine.
pub struct History {
    trace: Arc<Trace>,
    events: Mutex<Vec<Timed>>,
    /// The queues seen so far, each with its text for the trace. Events share these queues' name strings, which makes
    /// comparisons cheap.
    queues: Mutex<BTreeMap<Queue, String>>,
    watchers: Mutex<Vec<Watcher>>,
}

type Watcher = Box<dyn FnMut(&Event) + Send>;

impl History {
    /// Creates an empty history. Each event that is added also goes to `trace`.
    pub fn new(trace: Arc<Trace>) -> History {
        History { trace, events: Mutex::default(), queues: Mutex::default(), watchers: Mutex::default() }
    }

    /// Calls `watcher` for each further event. The watcher may use the world, but must not add an event.
    pub(crate) fn watch(&self, watcher: impl FnMut(&Event) + Send + 'static) {
        self.watchers.lock().push(Box::new(watcher));
    }

    /// Records an event of `client`.
    pub fn add(&self, client: NodeId, mut event: Event) {
        match &mut event {
            Event::Sending(message) => self.trace.note(client, What::Sending, &[*message], ""),
            Event::Refused(message) => self.trace.note(client, What::Refused, &[*message], ""),
            Event::Scheduled(message, delay) => {
                self.trace.note(client, What::Scheduled, &[*message, delay.as_millis() as u64], "");
            }
            Event::Unknown(message) => self.trace.note(client, What::Unknown, &[*message], ""),
            Event::Prepared(message) => self.trace.note(client, What::Prepared, &[*message], ""),
            Event::Deciding(message, commit) => {
                self.trace.note(client, What::Deciding, &[*message, u64::from(*commit)], "");
            }
            Event::Decided(message, commit) => {
                self.trace.note(client, What::Decided, &[*message, u64::from(*commit)], "");
            }
            Event::KeptAside(message) => self.trace.note(client, What::KeptAside, &[*message], ""),
            Event::HandedBack(_, message) => self.trace.note(client, What::HandedBack, &[*message], ""),
            Event::Acknowledged(message, place) => self.note_place(client, What::Acknowledged, *message, place),
            Event::Consumed(_, message, place) => self.note_place(client, What::Consumed, *message, place),
            Event::Found(message, place) => self.note_place(client, What::Found, *message, place),
            other => self.trace.note(client, What::History, &[], &words(other)),
        }
        for watcher in self.watchers.lock().iter_mut() {
            watcher(&event);
        }
        self.events.lock().push((self.trace.now(), event));
    }

    /// Returns a copy of all events so far.
    pub fn events(&self) -> Vec<Event> {
        self.events.lock().iter().map(|(_, event)| event.clone()).collect()
    }

    /// Returns a copy of all events so far, with their times.
    pub fn timed(&self) -> Vec<Timed> {
        self.events.lock().clone()
    }

    /// Calls `judge` with all events so far, without copying them. `judge` must not use the history, which is locked
    /// meanwhile.
    pub fn shown_to<T>(&self, judge: impl FnOnce(&[Timed]) -> T) -> T {
        judge(&self.events.lock())
    }

    fn note_place(&self, client: NodeId, what: What, message: Message, (queue, offset): &mut Place) {
        let mut queues = self.queues.lock();
        if let Some((known, words)) = queues.get_key_value(queue) {
            queue.clone_from(known);
            return self.trace.note(client, what, &[message, *offset], words);
        }
        let names = || queues.keys().flat_map(|known| [&known.broker, &known.topic]);
        for name in [&mut queue.broker, &mut queue.topic] {
            if let Some(known) = names().find(|known| *known == name) {
                name.clone_from(known);
            }
        }
        self.trace.note(client, what, &[message, *offset], &queue.to_string());
        queues.insert(queue.clone(), queue.to_string());
    }
}

/// Formats an event for the trace. Messages are written as `#10017`, which is how filters and reports find them.
fn words(event: &Event) -> String {
    let value = |value: &Option<u64>| value.map_or("none".to_owned(), |value| value.to_string());
    let list = |names: &[Arc<str>]| if names.is_empty() { "none".to_owned() } else { names.join(", ") };
    match event {
        Event::TimedFor(message, delay) => format!("timed #{message}, due in {:.3} s", delay.as_secs_f64()),
        Event::Recalling(message) => format!("recalling #{message}"),
        Event::Recalled(message) => format!("recalled #{message}"),
        Event::Tried(group, message, times) => format!("tried #{message} group={group} reconsumeTimes={times}"),
        Event::HandingBack(group, message) => format!("handing back #{message} group={group}"),
        Event::GivenUp(group, message) => format!("given up #{message} group={group}"),
        Event::DeadLetter(group, message) => format!("dead letter #{message} group={group}"),
        Event::Began(group, (queue, offset)) => format!("begins at offset {offset} of {queue} group={group}"),
        Event::Damaged(group, queue, what) => format!("damaged message in {queue} group={group}: {what}"),
        Event::Committing(group, (queue, offset)) => format!("committing offset {offset} of {queue} group={group}"),
        Event::Committed(group, (queue, offset)) => format!("committed offset {offset} of {queue} group={group}"),
        Event::Offset(group, queue, offset) => format!("told offset {} of {queue} group={group}", value(offset)),
        Event::Locked(group, member, queue, until) => {
            format!("locked {queue} until {:.3} s group={group} member={member}", until.as_secs_f64())
        }
        Event::Unlocking(group, member, queue) => format!("unlocking {queue} group={group} member={member}"),
        Event::Joined(group, member) => format!("joined group={group} member={member}"),
        Event::Left(group, member) => format!("left group={group} member={member}"),
        Event::Members(group, members) => format!("told the members of {group}: {}", list(members)),
        Event::TopicMade(topic) => format!("created topic {topic}"),
        Event::TopicSeen(topic, true) => format!("told that topic {topic} exists"),
        Event::TopicSeen(topic, false) => format!("told that topic {topic} does not exist"),
        Event::Route(nameserver, brokers) => format!("route from {nameserver}: {}", list(brokers)),
        Event::Up(machine) => format!("{machine} is up"),
        Event::Down(machine) => format!("{machine} is down"),
        Event::Range(queue, min, max, asked) => {
            format!("told offsets {min}..{max} of {queue}, asked at {:.3} s", asked.as_secs_f64())
        }
        Event::Writing(operation, register, new) => format!("operation {operation} sets {register} to {}", value(new)),
        Event::Wrote(operation, true) => format!("operation {operation} succeeded"),
        Event::Wrote(operation, false) => format!("operation {operation} was refused"),
        Event::Reading(operation, register) => format!("operation {operation} reads {register}"),
        Event::Read(operation, read) => format!("operation {operation} read {}", value(read)),
        Event::MayLose => "messages sent so far may be lost".to_owned(),
        other => other.to_string(),
    }
}
