//! The trace of a run: its events, and a rolling hash of them. [`crate::transcript`] formats the events for people.

pub(crate) mod tap;
mod what;

use std::sync::OnceLock;
use std::time::Duration;

use madsim::time::TimeHandle;
use parking_lot::Mutex;
use smallvec::SmallVec;

use self::tap::Observed;
pub(crate) use self::what::DriveFault;
pub use self::what::What;
use crate::world::NodeId;

/// FNV-1a, 64 bits: fast, and the same on every machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fnv(pub u64);

impl Fnv {
    /// The hash of empty input.
    pub const EMPTY: Fnv = Fnv(0xcbf2_9ce4_8422_2325);

    /// Feeds bytes into the hash.
    pub fn bytes(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.0 = (self.0 ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3);
        }
    }

    /// Feeds a number into the hash, as big-endian bytes.
    pub fn number(&mut self, number: u64) {
        self.bytes(&number.to_be_bytes());
    }
}

/// A rolling hash that consumes eight bytes per step. It must be fast, since a run records a hundred thousand events a
/// second.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Rolling(u64);

impl Rolling {
    fn number(&mut self, number: u64) {
        // Multiply by an odd constant, and fold the upper half of the product into the lower, so that every input bit
        // affects the result.
        let product = u128::from(self.0 ^ number) * 0x9e37_79b9_7f4a_7c15;
        self.0 = (product as u64 ^ (product >> 64) as u64).wrapping_add(0x2545_f491_4f6c_dd1d);
    }

    fn text(&mut self, text: &str) {
        self.number(text.len() as u64);
        for chunk in text.as_bytes().chunks(8) {
            let mut word = [0; 8];
            word[..chunk.len()].copy_from_slice(chunk);
            self.number(u64::from_be_bytes(word));
        }
    }
}

/// The numeric arguments of an event. Few events have more than four.
pub type Numbers = SmallVec<u64, 4>;

/// One recorded event of a run.
#[derive(Clone, Debug)]
pub struct Noted {
    /// The simulated time of the event.
    pub at: Duration,
    /// The machine on which the event happened.
    pub node: NodeId,
    /// The kind of event.
    pub what: What,
    /// The event's numeric arguments.
    pub numbers: Numbers,
    /// The event's text argument.
    pub words: Box<str>,
}

impl Noted {
    pub(crate) fn is_drive_fault(&self, fault: DriveFault) -> bool {
        self.what == What::DiskFault && *self.words == *fault.name()
    }
}

/// The recorded events of a run, and the names of its machines.
#[derive(Clone, Debug, Default)]
pub struct Recording {
    /// The names of the machines, indexed by node id. Index 0 is the world itself.
    pub names: Vec<String>,
    /// The events, in chronological order.
    pub events: Vec<Noted>,
}

/// The maximum number of events that a run stores. Later events are only hashed.
const KEPT_MAX: usize = 2_000_000;

struct Inner {
    hash: Rolling,
    recording: Recording,
    /// The number of events so far, including those that were not stored.
    events: u64,
}

/// The trace of one run. Two runs of one seed have the same hash.
pub struct Trace {
    time: TimeHandle,
    print: bool,
    inner: Mutex<Inner>,
    watcher: OnceLock<Watcher>,
}

type Watcher = Box<dyn Fn(&Noted) + Send + Sync>;

impl Trace {
    /// Creates an empty trace. With `print`, each event is also sent to the thread that displays the run.
    pub fn new(print: bool) -> Trace {
        let recording = Recording { names: vec!["world".to_owned()], events: Vec::new() };
        let inner = Inner { hash: Rolling(0), events: 0, recording };
        Trace { time: TimeHandle::current(), print, inner: Mutex::new(inner), watcher: OnceLock::new() }
    }

    /// Calls `watcher` for each further event. The watcher must not use the trace. Only the first watcher is installed.
    pub(crate) fn watch(&self, watcher: impl Fn(&Noted) + Send + Sync + 'static) {
        let _ = self.watcher.set(Box::new(watcher));
    }

    /// True if the events are sent to a thread that displays the run.
    pub(crate) fn is_shown(&self) -> bool {
        self.print
    }

    /// Registers the name of the next node, for readable trace lines.
    pub fn name_node(&self, name: &str) {
        self.inner.lock().recording.names.push(name.to_owned());
        tap::send(|| Observed::Machine(name.to_owned()));
    }

    /// Records an event on `node`, with its kind and its numeric and text arguments.
    pub fn note(&self, node: NodeId, what: What, numbers: &[u64], words: &str) {
        let now = self.time.elapsed();
        let mut inner = self.inner.lock();
        inner.events += 1;
        inner.hash.number(now.as_nanos() as u64);
        inner.hash.number(u64::from(node.0));
        inner.hash.text(what.name());
        for number in numbers {
            inner.hash.number(*number);
        }
        inner.hash.text(words);
        let noted = Noted { at: now, node, what, numbers: numbers.into(), words: words.into() };
        if let Some(watcher) = self.watcher.get() {
            watcher(&noted);
        }
        if self.print {
            tap::send(|| Observed::Event(noted.clone()));
        }
        if inner.recording.events.len() < KEPT_MAX {
            inner.recording.events.push(noted);
        }
    }

    /// Simulated time since the start.
    pub fn now(&self) -> Duration {
        self.time.elapsed()
    }

    /// Maps the events so far with `pick`, and returns the results that are `Some`.
    pub fn collect<T>(&self, pick: impl FnMut(&Noted) -> Option<T>) -> Vec<T> {
        self.inner.lock().recording.events.iter().filter_map(pick).collect()
    }

    /// Takes all events and machine names so far, and leaves an empty recording.
    pub fn take_recording(&self) -> Recording {
        std::mem::take(&mut self.inner.lock().recording)
    }

    /// Hash and number of the events so far.
    pub fn digest(&self) -> (u64, u64) {
        let inner = self.inner.lock();
        (inner.hash.0, inner.events)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_bit_and_every_byte_counts() {
        let hash = |numbers: &[u64], text: &str| {
            let mut hash = Rolling(0);
            numbers.iter().for_each(|number| hash.number(*number));
            hash.text(text);
            hash.0
        };
        let mut seen: Vec<u64> = (0..64).map(|bit| hash(&[1 << bit, 7], "")).collect();
        seen.extend([hash(&[], ""), hash(&[0], ""), hash(&[0, 0], ""), hash(&[1, 2], ""), hash(&[2, 1], "")]);
        seen.extend((1..40).map(|len| hash(&[], &"a".repeat(len))));
        seen.extend([hash(&[], "a\0"), hash(&[], "b"), hash(&[], "ab"), hash(&[], "ba")]);
        let count = seen.len();
        seen.sort_unstable();
        seen.dedup();
        assert_eq!(seen.len(), count);
    }
}
