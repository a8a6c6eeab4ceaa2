//! Formats a run as readable lines, with the names of machines, requests and files, and the messages that each line is
//! about.
//!
//! A run records its events as numbers, which is cheap. Only a run that is displayed also passes on the bytes of its
//! frames and writes, which are decoded here, outside the simulation.

mod controllers;
mod events;
mod faults;
mod filter;
mod frames;
mod grpc;
mod hpack;
mod http2;
mod remoting;
mod storage;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

pub(crate) use events::messages_of;
pub(crate) use faults::{Strike, lasts_and_machines, strikes};
pub use filter::Filter;

use crate::faults::Fault;
use crate::history::Message;
use crate::plan::Plan;
use crate::runner::{self, Outcome, Watch};
use crate::trace::tap::Observed;
use crate::trace::{Noted, What};
use crate::world::NodeId;

/// The titles of the columns of [`Line`].
pub const HEADER: &str = "   time (s) machine                event (#N is a message)";

/// The maximum number of message numbers that a line prints. Filters still see all of them.
const MESSAGES_SHOWN: usize = 4;

/// The category of a trace line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    /// A fault, its end, or the violation.
    Fault,
    /// An operation of a client, or its result.
    Client,
    Net,
    Disk,
    /// Log lines, coverage marks, and named steps of the scenario.
    Other,
}

/// One line of a trace.
#[derive(Clone, Debug)]
pub struct Line {
    pub(crate) at: Duration,
    /// The machine on which the event happened. For a frame, this is the receiver.
    pub(crate) machine: Arc<str>,
    /// The sender of a frame.
    pub(crate) sender: Option<Arc<str>>,
    /// The name of the event that the line was made from.
    pub(crate) what: &'static str,
    pub(crate) kind: Kind,
    pub(crate) text: String,
    pub(crate) messages: Vec<Message>,
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let who = match &self.sender {
            Some(sender) => format!("{sender} -> {}", self.machine),
            None => self.machine.to_string(),
        };
        write!(f, "{:>11.6} {who:<22} {}", self.at.as_secs_f64(), self.text)
    }
}

impl Noted {
    /// Formats the event as a line of a trace. The line lacks details that need earlier events, such as the path of a
    /// file.
    pub fn line(&self, names: &[String]) -> String {
        Transcript::new(names).event(self).to_string()
    }
}

/// Runs a plan and hands each line that passes `filter` to `each`, while the run goes on.
pub fn replay(plan: &Plan, filter: &Filter, each: &mut dyn FnMut(Line)) -> Outcome {
    replay_watched(plan, Watch::default(), filter, each)
}

pub(crate) fn replay_watched(plan: &Plan, watch: Watch, filter: &Filter, each: &mut dyn FnMut(Line)) -> Outcome {
    let mut transcript = Transcript::new(&["world".to_owned()]);
    transcript.focus.extend(&filter.messages);
    let mut read =
        |observed| transcript.read(observed).into_iter().filter(|line| filter.passes(line)).for_each(&mut *each);
    runner::run_observed(plan, watch, Some(&mut read))
}

/// The text of a trace line, split around its message numbers: for example `END_TRANSACTION commit`, `#10017`,
/// `commitLogOffset=880`.
#[derive(Debug, Default)]
struct Phrase {
    head: String,
    messages: Vec<Message>,
    tail: String,
}

impl Phrase {
    fn of(head: impl Into<String>) -> Phrase {
        Phrase { head: head.into(), ..Phrase::default() }
    }
}

/// Turns a run's observations into trace lines. It tracks connections and files, so it must get the observations in
/// order.
pub(crate) struct Transcript {
    names: Vec<Arc<str>>,
    /// The messages that a line prints first, if it has too many to print all.
    focus: BTreeSet<Message>,
    /// The bytes that belong to the next event, and for a disk write its sequence number.
    payload: Option<(Vec<u8>, u64)>,
    /// When the network faults so far end. Until then, a change of a link is shown as a network event and not as a
    /// separate fault.
    links_until: Option<Duration>,
    connections: frames::Connections,
    storage: storage::Storage,
}

impl Transcript {
    pub(crate) fn new(names: &[String]) -> Transcript {
        Transcript {
            names: names.iter().map(|name| name.as_str().into()).collect(),
            focus: BTreeSet::new(),
            payload: None,
            links_until: None,
            connections: frames::Connections::default(),
            storage: storage::Storage::default(),
        }
    }

    /// Returns the trace lines of an observation. A TCP segment yields one line for each frame that it completes.
    fn read(&mut self, observed: Observed) -> Vec<Line> {
        match observed {
            Observed::Machine(name) => self.names.push(name.into()),
            Observed::Payload { bytes, mark } => self.payload = Some((bytes, mark)),
            Observed::Connected { connection, ends } => self.connections.open(connection, ends),
            Observed::Opened { node, file, path } => self.storage.opened(node, file, path),
            Observed::Lost { at, node, path, ranges } => {
                let phrase = self.storage.lost(node, &path, &ranges);
                return vec![self.line(at, node, "lost", Kind::Disk, phrase)];
            }
            Observed::Logged { at, node, what, text } => {
                let kind = if what == "panic" { Kind::Fault } else { Kind::Other };
                return vec![self.line(at, node, what, kind, Phrase::of(text))];
            }
            Observed::Event(event) => {
                let Some((bytes, mark)) = self.payload.take() else { return vec![self.event(&event)] };
                return self.carrying(&event, &bytes, mark);
            }
        }
        Vec::new()
    }

    /// Formats an event as a trace line, without decoding any payload.
    pub(crate) fn event(&mut self, event: &Noted) -> Line {
        let (mut kind, text) = events::describe(event, self);
        if event.what == What::Fault {
            if let Ok(fault @ (Fault::Net(_) | Fault::Wire(_))) = serde_json::from_str(&event.words) {
                self.links_until = self.links_until.max(Some(event.at + fault.lasts()));
            }
        } else if matches!(event.what, What::Link | What::LinkQuality) && Some(event.at) <= self.links_until {
            kind = Kind::Net;
        }
        let messages = self.storage.follow(event);
        let mut line = self.line(
            event.at,
            event.node,
            event.what.name(),
            kind,
            Phrase { head: text, messages, tail: String::new() },
        );
        line.messages.extend(messages_of(event));
        line
    }

    fn carrying(&mut self, event: &Noted, bytes: &[u8], mark: u64) -> Vec<Line> {
        let line = |this: &Transcript, kind, phrase| this.line(event.at, event.node, event.what.name(), kind, phrase);
        match (event.what, &event.numbers[..]) {
            (What::DiskWrite | What::DiskStore, &[file, offset, ..]) => {
                let phrase = self.storage.written(event.node, file, offset, bytes, mark);
                vec![line(self, Kind::Disk, phrase)]
            }
            (What::NetData | What::NetUnwanted, &[connection, way, ..]) => {
                let sender = self.connections.end(connection, way).map(|sender| self.name(sender));
                let phrases = self.connections.arrived(connection, way, bytes, &self.storage);
                let frame = |mut phrase: Phrase| {
                    if event.what == What::NetUnwanted {
                        phrase.tail.push_str(" (not read: the socket is closed)");
                    }
                    Line { sender: sender.clone(), ..line(self, Kind::Net, phrase) }
                };
                phrases.into_iter().map(frame).collect()
            }
            (
                What::FrameDropped | What::FrameDelayed | What::FrameDoubled | What::FrameDamaged,
                &[connection, way, ..],
            ) => {
                let mut phrase = self.connections.struck(connection, way, bytes, &self.storage);
                let receiver = self.connections.end(connection, 1 - way).map_or("?".into(), |node| self.name(node));
                phrase.head = format!("{} on its way to {receiver}: {}", event.what.name(), phrase.head);
                vec![line(self, Kind::Net, phrase)]
            }
            _ => vec![self.event(event)],
        }
    }

    fn line(&self, at: Duration, node: NodeId, what: &'static str, kind: Kind, phrase: Phrase) -> Line {
        let Phrase { head, mut messages, tail } = phrase;
        let mut seen = BTreeSet::new();
        messages.retain(|message| seen.insert(*message));
        let parts = [head.as_str(), &self.spell(&messages), tail.trim()].map(str::to_owned);
        let text = parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ");
        let text = self.name_addresses(&text.replace('\n', " "));
        Line { at, machine: self.name(node), sender: None, what, kind, text, messages }
    }

    fn spell(&self, messages: &[Message]) -> String {
        let mut shown = messages.to_vec();
        if messages.len() > MESSAGES_SHOWN {
            shown.sort_by_key(|message| !self.focus.contains(message));
            shown.truncate(MESSAGES_SHOWN - 1);
        }
        let mut words: Vec<String> = shown.iter().map(|message| format!("#{message}")).collect();
        if messages.len() > shown.len() {
            words.push(format!("(+{} more)", messages.len() - shown.len()));
        }
        words.join(" ")
    }

    fn name(&self, node: NodeId) -> Arc<str> {
        self.names.get(node.0 as usize).cloned().unwrap_or_else(|| format!("machine-{}", node.0).into())
    }

    /// Replaces IP addresses by machine names: `10.0.0.2:10911` becomes `broker-0:10911`.
    fn name_addresses(&self, text: &str) -> String {
        const NETWORK: &str = "10.0.0.";
        let mut pieces = text.split(NETWORK);
        let mut named = pieces.next().unwrap_or_default().to_owned();
        for piece in pieces {
            let (host, rest) = piece.split_at(piece.bytes().take_while(u8::is_ascii_digit).count());
            let name = host.parse::<usize>().ok().filter(|host| *host > 0).and_then(|host| self.names.get(host));
            match name.filter(|_| !named.ends_with(|last: char| last.is_ascii_digit())) {
                Some(name) => named.extend([name, rest]),
                None => named.extend([NETWORK, piece]),
            }
        }
        named
    }
}

/// Reads the message number from a body. Simulated clients begin each body with it.
fn message_in(body: &[u8]) -> Option<Message> {
    let number = u64::from_be_bytes(*body.first_chunk()?);
    (1..=u64::from(u32::MAX)).contains(&number).then_some(number)
}

/// Returns the first 120 characters of a text, with its white space collapsed, or `None` if the bytes are not text.
fn excerpt(bytes: &[u8]) -> Option<String> {
    const LENGTH: usize = 120;
    let text = std::str::from_utf8(bytes).ok()?;
    if text.contains(|c: char| c.is_control() && !c.is_whitespace()) {
        return None;
    }
    let is_json = text.starts_with('{');
    let text = text.split_whitespace().collect::<Vec<_>>().join(if is_json { "" } else { " " });
    Some(match text.char_indices().nth(LENGTH) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    })
}

/// Replaces each `{name}` of a template.
fn fill(template: &str, mut value: impl FnMut(&str) -> String) -> String {
    let mut pieces = template.split('{');
    let mut text = pieces.next().unwrap_or_default().to_owned();
    for (name, rest) in pieces.filter_map(|piece| piece.split_once('}')) {
        text.push_str(&value(name));
        text.push_str(rest);
    }
    text.trim_end().to_owned()
}

/// Formats a duration in a suitable unit.
fn span(micros: u64) -> String {
    match micros {
        0..1_000 => format!("{micros} µs"),
        1_000..1_000_000 => format!("{} ms", micros as f64 / 1e3),
        1_000_000..1_000_000_000_000 => format!("{} s", (micros / 1_000) as f64 / 1e3),
        _ => "ever".to_owned(),
    }
}
