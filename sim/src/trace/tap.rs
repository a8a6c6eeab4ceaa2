//! Carries a shown run's events, bytes and log lines from the simulation's thread to the thread that decodes them.
//!
//! Decoding must not happen inside the simulation. Hash keys are counted per thread, so one more hash map there would
//! change the order of all later ones, and the shown run would be another run.

use std::cell::OnceCell;
use std::ops::Range;
use std::sync::mpsc::Sender;
use std::time::Duration;

use crate::trace::Noted;
use crate::world::NodeId;

/// One observation. Only `Event` is part of the run's hash.
#[derive(Clone, Debug)]
pub(crate) enum Observed {
    /// The name of the next machine.
    Machine(String),
    Event(Noted),
    /// The bytes that the next event carries. For a write, `mark` is what an fsync must cover to include it.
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
    /// What a crash took of a file: these bytes, or the whole file if there are no ranges.
    Lost {
        at: Duration,
        node: NodeId,
        path: String,
        ranges: Vec<Range<u64>>,
    },
    /// A log line of the product, or a panic.
    Said {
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

/// Passes an observation on. Without a reader, `observed` is not called.
pub(crate) fn send(observed: impl FnOnce() -> Observed) {
    let _ = READER.try_with(|reader| reader.get().map(|reader| reader.send(observed()).is_ok()));
}

/// Attaches bytes to the next event.
pub(crate) fn payload(bytes: &[u8], mark: u64) {
    send(|| Observed::Payload { bytes: bytes.to_vec(), mark });
}
