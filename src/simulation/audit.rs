//! Records what the services' clients do, reads the topics back, and gives both to the checkers of `metaq audit`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use super::Error;
use super::disk::Drive;
use super::machines::Machine;
use super::process::EPOCH;
use crate::audit::file::{Entry, Recorded, decode};
use crate::audit::history::{Event, Message};
use crate::audit::judge::{Outcome, Terms, judge};
use crate::audit::merge::{Merged, merge};
use crate::client::{self, Client, ConsumeFrom, Received, Recorder, found_event};
use crate::env::Env;
use crate::proto::message::names::holds_failed_messages;

/// The most messages whose fate a report tells, and the most lines for each.
const FATES_MAX: usize = 4;
const FATE_LINES_MAX: usize = 12;
/// If a send has begun within this time before the deadline, the groups need not have caught up.
const STILL_SENDING: Duration = Duration::from_secs(30);
/// A group with lag is stuck if it has consumed nothing for this long.
const STUCK_AFTER: Duration = Duration::from_secs(60);

/// The history of each process that a service has had.
#[derive(Default)]
pub(super) struct Histories {
    ended: Vec<Recorded>,
    /// By machine.
    open: BTreeMap<usize, Rc<History>>,
    begun: usize,
}

pub(super) struct History {
    env: Env,
    drive: Drive,
    path: PathBuf,
    service: String,
    recorder: OnceLock<Recorder>,
}

impl History {
    /// Creates the recorder. It spawns a task, so the process has to call this.
    pub fn open(&self) -> Result<Recorder, client::Error> {
        let recorder = Recorder::create_in(&self.env, &self.path)?;
        Ok(self.recorder.get_or_init(|| recorder).clone())
    }

    fn so_far(&self) -> Option<Recorded> {
        let _ = self.recorder.get()?.flush();
        let recorded = decode(&self.drive.read(&self.path).ok()?).ok()?;
        Some(Recorded { name: self.service.clone(), ..recorded })
    }
}

impl Histories {
    pub fn begin(&mut self, index: usize, machine: &Machine, env: &Env) -> Rc<History> {
        self.begun += 1;
        let history = Rc::new(History {
            env: env.clone(),
            drive: machine.drive.clone(),
            path: format!("{}.history", self.begun).into(),
            service: machine.name.clone(),
            recorder: OnceLock::new(),
        });
        self.open.insert(index, Rc::clone(&history));
        history
    }

    /// Keeps the history of a machine's process, up to its last event. Call it before the process ends.
    pub fn end(&mut self, index: usize) {
        self.ended.extend(self.open.remove(&index).and_then(|history| history.so_far()));
    }

    pub fn so_far(&self) -> Snapshot {
        let open = self.open.values().filter_map(|history| history.so_far());
        let mut all: Vec<Recorded> = self.ended.iter().cloned().chain(open).collect();
        // A message's number in a finding follows from this order, so it must not change when a process ends.
        all.sort_by_key(|recorded| recorded.recorder);
        Snapshot(all)
    }
}

/// All histories at one moment.
pub(super) struct Snapshot(Vec<Recorded>);

impl Snapshot {
    pub fn groups(&self) -> Vec<String> {
        let groups = self.0.iter().flat_map(|recorded| &recorded.entries).filter_map(|entry| match entry {
            Entry::Consumer(consumer) => Some(consumer.group.to_string()),
            _ => None,
        });
        groups.collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// The groups that are stuck if they have lag at `now`: those that have not consumed lately. A group that consumes and
    /// never commits always has lag, and is left out.
    pub fn idle_groups(&self, now: Duration) -> Vec<String> {
        let lately_us = EPOCH.0 * 1_000 + now.saturating_sub(STUCK_AFTER).as_micros() as i64;
        let mut consumed_at: BTreeMap<&str, i64> = BTreeMap::new();
        let mut committing: BTreeSet<&str> = BTreeSet::new();
        for recorded in &self.0 {
            for entry in &recorded.entries {
                match entry {
                    Entry::Event(
                        at_us,
                        Event::Consumed(group, ..) | Event::HandedBack(group, _) | Event::GivenUp(group, _),
                    ) => {
                        let last = consumed_at.entry(group).or_default();
                        *last = (*last).max(recorded.zero_us + *at_us as i64);
                    }
                    Entry::Event(_, Event::Committed(group, _)) => drop(committing.insert(group)),
                    _ => {}
                }
            }
        }
        let mut groups = self.groups();
        groups.retain(|group| {
            consumed_at.get(&**group).is_none_or(|at| *at < lately_us && committing.contains(&**group))
        });
        groups
    }

    pub fn with(mut self, reading: Reading) -> Case {
        let found = reading.messages.iter().map(|message| Entry::Event(0, found_event(message)));
        let read = reading.topics.iter().map(|topic| Entry::Read(0, topic.as_str().into()));
        let entries = found.chain(read).collect();
        self.0.push(Recorded { recorder: 0, name: String::new(), zero_us: reading.ended_us, entries, cut_bytes: 0 });
        let mut merged = merge(&self.0);
        // A group owes only the topics that it has begun to read.
        for consumer in &merged.consumers {
            merged.topics_of.entry(Arc::clone(&consumer.group)).or_default();
        }
        for (_, event) in merged.events() {
            if let Event::Began(group, (queue, _)) = event {
                merged.topics_of.entry(group).or_default().insert(queue.topic);
            }
        }
        Case { merged, stored: reading.messages }
    }
}

/// All that the application's topics hold.
#[derive(Default)]
pub(super) struct Reading {
    topics: Vec<String>,
    messages: Vec<Arc<Received>>,
    /// In microseconds since 1970.
    ended_us: i64,
}

/// Fails while one of `groups` has lag.
pub(super) async fn read_topics(client: &Client, groups: &[String]) -> Result<Reading, Error> {
    let admin = client.admin();
    for group in groups {
        if admin.lag(group, None).await?.total() > 0 {
            return Err(format!("{group} has lag").into());
        }
    }
    let mut reading = Reading { topics: admin.topics().await?, ..Reading::default() };
    for broker in admin.brokers().await? {
        let system = admin.system_topics_on(&broker).await?;
        reading.topics.retain(|topic| !system.contains(topic) && !holds_failed_messages(topic));
    }
    for topic in &reading.topics {
        let mut unread = BTreeMap::new();
        for (queue, offsets) in admin.topic_stats(topic).await?.offset_table {
            if offsets.min_offset < offsets.max_offset {
                unread.insert(queue, offsets.max_offset);
            }
        }
        if unread.is_empty() {
            continue;
        }
        let reader = client.reader().assign(unread.keys().cloned().collect()).consume_from(ConsumeFrom::First);
        let mut reader = reader.start().await?;
        while !unread.is_empty() {
            for message in reader.poll(Duration::from_secs(1)).await? {
                unread.retain(|queue, end| *queue != *message.queue || message.offset + 1 < *end);
                reading.messages.push(message);
            }
        }
    }
    reading.ended_us = client.env().clock.now().0 * 1_000;
    Ok(reading)
}

/// The merged histories of a run, with the reading of its topics.
pub(super) struct Case {
    merged: Merged,
    stored: Vec<Arc<Received>>,
}

impl Case {
    /// `deadline` is the present time, if the run cannot go on.
    pub fn judge(&self, may_lose: bool, deadline: Option<Duration>) -> Result<(), String> {
        let sends = self.events().filter(|(.., event)| matches!(event, Event::Sending(_)));
        let last_send = sends.map(|(at, ..)| at).last();
        let unfinished = deadline.zip(last_send).is_some_and(|(now, sent)| sent + STILL_SENDING > now);
        judge(&self.merged, Terms { may_lose, unfinished }).into_iter().try_for_each(|judged| match judged.outcome {
            Outcome::Broken(violation) => Err(violation.to_string()),
            Outcome::Held | Outcome::NotAsked(_) => Ok(()),
        })
    }

    /// The events of the messages that `finding` names by id, key or number. If it names none, those of the messages that
    /// a group has consumed twice.
    pub fn fates(&self, finding: &str) -> Vec<(Duration, String)> {
        let labels = self.labels();
        let words: BTreeSet<&str> =
            finding.split(|it: char| !it.is_alphanumeric() && !"-_".contains(it)).filter(|it| !it.is_empty()).collect();
        let is_named = |number: &Message| {
            let has_label = |stored: &&Received| {
                words.contains(&*stored.message_id()) || stored.keys().any(|key| words.contains(key))
            };
            words.contains(&*number.to_string()) || labels.get(number).is_some_and(has_label)
        };
        let mut seen = BTreeSet::new();
        let all = self.events().filter_map(|(.., event)| event.message());
        let mut concerned: Vec<Message> = all.filter(|number| seen.insert(*number) && is_named(number)).collect();
        if concerned.is_empty() {
            concerned = self.consumed_twice();
        }

        let mut lines = Vec::new();
        for number in concerned.into_iter().take(FATES_MAX) {
            let stored = labels.get(&number).filter(|_| !words.contains(&*number.to_string()));
            let label = stored.map_or_else(|| number.to_string(), |stored| label(stored));
            let own = self.events().filter(|(.., event)| event.message() == Some(number));
            let told = own.filter_map(|(at, service, event)| Some((at, format!("{label}: {}", fate(service, event)?))));
            lines.extend(told.take(FATE_LINES_MAX));
        }
        lines
    }

    /// Each event with its time in the run, and its service.
    fn events(&self) -> impl Iterator<Item = (Duration, &str, &Event)> {
        let first = Duration::from_micros(u64::try_from(self.merged.first_us - EPOCH.0 * 1_000).unwrap_or(0));
        let events = self.merged.with_processes();
        events.map(move |(process, (at, event))| (first + *at, &*self.merged.processes[process].name, event))
    }

    /// The stored messages by their numbers.
    fn labels(&self) -> BTreeMap<Message, &Received> {
        let numbers = self.events().filter_map(|(.., event)| event.found()).map(|(_, number)| number);
        numbers.zip(self.stored.iter().map(Arc::as_ref)).collect()
    }

    fn consumed_twice(&self) -> Vec<Message> {
        let mut seen = BTreeSet::new();
        let again = self.events().filter_map(|(.., event)| match event {
            Event::Consumed(group, number, _) if !seen.insert((group, *number)) => Some(*number),
            _ => None,
        });
        again.collect::<BTreeSet<_>>().into_iter().collect()
    }
}

/// A message's id. A generated one is shortened to its counter if the message has a key.
fn label(stored: &Received) -> String {
    let id = stored.message_id();
    let is_generated = id.len() >= 32 && id.bytes().all(|byte| byte.is_ascii_hexdigit());
    match stored.keys().next() {
        Some(key) if is_generated => format!("{key} (…{})", &id[id.len() - 4..]),
        _ => id,
    }
}

fn fate(service: &str, event: &Event) -> Option<String> {
    Some(match event {
        // A message whose send was not recorded has the reader's history, which has no name.
        Event::Sending(_) if !service.is_empty() => format!("{service} begins to send it"),
        Event::Acknowledged(_, (queue, offset)) => format!("stored at offset {offset} of {queue}"),
        Event::Scheduled(_, delay) => format!("stored, to be delivered in {delay:?}"),
        Event::Refused(_) => "its send fails".to_owned(),
        Event::Consumed(group, ..) => format!("consumed by {service} in the group {group}"),
        Event::HandedBack(group, _) => format!("sent back for a retry by {service} in the group {group}"),
        Event::GivenUp(group, _) => format!("made a dead letter by {service} in the group {group}"),
        Event::Found(_, (queue, offset)) => format!("found at offset {offset} of {queue}"),
        _ => return None,
    })
}
