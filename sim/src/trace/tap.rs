//! Carries the events, payload bytes and log lines of a displayed run from the simulation's thread to the thread that
//! decodes them.
//!
//! Decoding must not happen inside the simulation. The keys of hash maps come from a per-thread counter, so one more
//! map there would change the iteration order of all later ones, and with it the run.

use std::cell::OnceCell;
use std::ops::Range;
use std::sync::mpsc::Sender;
use std::time::Duration;

use crate::trace::Noted;
use crate::world::NodeId;

/// An item that the simulation sends to the thread that displays the run. Only `Event` is part of the run's hash.
#[derive(Clone, Debug)]
pub(crate) enum Observed {
    /// The name of a newly added machine.
    Machine(String),
    Event(Noted),
    /// The bytes that the next event carries. For a disk write, `mark` is its sequence number: an fsync with at least
    /// this number covers it.
    Payload {
        bytes: Vec<u8>,
        mark: u64,
    },
    /// The client and the server of a new connection.
    Connected {
        connection: u64,
        ends: [NodeId; 2],
    },
    /// The path by which a process has opened an inode.
    Opened {
        node: NodeId,
        file: u64,
        path: String,
    },
    /// The byte ranges of a file that a crash has destroyed. Without ranges, the whole file is lost.
    Lost {
        at: Duration,
        node: NodeId,
        path: String,
        ranges: Vec<Range<u64>>,
    },
    /// A log line of the product, or a panic.
    Logged {
        at: Duration,
        node: NodeId,
        what: &'static str,
        text: String,
    },
}

thread_local! {
    static READER: OnceCell<Sender<Observed>> = const { OnceCell::new() };
}

/// Sends what this thread observes to `reader`, until the thread ends.
pub(crate) fn install(reader: Sender<Observed>) {
    READER.with(|cell| drop(cell.set(reader)));
}

/// Sends an observation to the thread that displays the run. If there is none, `observed` is not called.
pub(crate) fn send(observed: impl FnOnce() -> Observed) {
    let _ = READER.try_with(|reader| reader.get().map(|reader| reader.send(observed()).is_ok()));
}

/// Attaches bytes to the next event.
pub(crate) fn payload(bytes: &[u8], mark: u64) {
    send(|| Observed::Payload { bytes: bytes.to_vec(), mark });
}
