//! A relay's buffers for one client: the requests that wait for a master, and the last heartbeat.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use crate::frontend::remoting::owed::Owed;
use crate::net::{Charge, Gauge};
use crate::proto::body::{HeartbeatData, from_slice};
use crate::proto::remoting::{Command, Head, RawFrame, frame, request};

/// Approximate memory of a held request, besides its frame.
pub(super) const ENTRY_BYTES: usize = 96;
/// The maximum size of one client's [`LastHeartbeat`].
const HEARTBEAT_BYTES_MAX: usize = 1 << 20;
/// Clients send a heartbeat every 30 s. One that is much older may name groups that its client has left.
const HEARTBEAT_AGE_MAX: Duration = Duration::from_secs(60);

/// Appends a frame as it was received.
pub(crate) fn put(out: &mut Vec<u8>, frame: &RawFrame<'_>) {
    let [_, high, middle, low] = (frame.header.len() as u32).to_be_bytes();
    out.reserve(frame.len);
    out.extend_from_slice(&(frame.len as u32 - 4).to_be_bytes());
    out.extend_from_slice(&[frame.serialization.byte(), high, middle, low]);
    out.extend_from_slice(frame.header);
    out.extend_from_slice(frame.body);
}

/// The requests in `bytes`, up to the first that cannot be read.
pub(crate) fn requests_in(mut bytes: &[u8]) -> impl Iterator<Item = (Head<'_>, RawFrame<'_>)> {
    std::iter::from_fn(move || {
        let frame = frame::next(bytes).ok()??;
        bytes = &bytes[frame.len..];
        Some((Head::parse(frame.serialization, frame.header).ok()?, frame))
    })
}

/// A request that has not been served yet.
pub(super) struct Request {
    pub frame: Vec<u8>,
    pub owed: Owed,
}

impl Request {
    pub(super) fn of(head: &Head<'_>, raw: &RawFrame<'_>) -> Request {
        let mut frame = Vec::new();
        put(&mut frame, raw);
        Request { frame, owed: Owed::of(head, raw) }
    }
}

/// The requests that wait for a master, in order of arrival, each with its deadline.
#[derive(Default)]
pub(super) struct Held {
    requests: VecDeque<(Request, Duration)>,
    bytes: usize,
}

impl Held {
    pub(super) fn push(&mut self, request: Request, until: Duration) {
        self.bytes += request.frame.len() + ENTRY_BYTES;
        self.requests.push_back((request, until));
    }

    /// Puts the requests that a master has returned at the front of the queue.
    pub(super) fn put_back(&mut self, returned: Vec<Request>, until: Duration) {
        let until = self.first_until().unwrap_or(until);
        for request in returned.into_iter().rev() {
            self.bytes += request.frame.len() + ENTRY_BYTES;
            self.requests.push_front((request, until));
        }
    }

    pub(super) fn pop(&mut self) -> Option<Request> {
        let (request, _) = self.requests.pop_front()?;
        self.bytes -= request.frame.len() + ENTRY_BYTES;
        if self.requests.is_empty() {
            self.requests = VecDeque::new();
        }
        Some(request)
    }

    /// Takes the first request if its wait ends at `now` or before.
    pub(super) fn pop_due(&mut self, now: Duration) -> Option<Request> {
        if self.first_until()? > now {
            return None;
        }
        self.pop()
    }

    pub(super) fn first_until(&self) -> Option<Duration> {
        self.requests.front().map(|(_, until)| *until)
    }

    pub(super) fn len(&self) -> usize {
        self.requests.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.requests.is_empty()
    }

    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }
}

/// The frames that register a client at a new master: its last heartbeat and later unregistrations, as one-way
/// requests. They keep the client's signatures.
pub(super) struct LastHeartbeat {
    frames: Vec<u8>,
    noted: Duration,
    charge: Charge,
}

impl LastHeartbeat {
    /// Creates an empty record, which is charged to `memory`.
    pub(super) fn new(memory: &Arc<Gauge>) -> LastHeartbeat {
        LastHeartbeat { frames: Vec::new(), noted: Duration::ZERO, charge: memory.charge(0) }
    }

    /// Records a HEART_BEAT or an UNREGISTER_CLIENT.
    pub(super) fn note(&mut self, head: &Head<'_>, frame: &RawFrame<'_>, now: Duration) {
        let mut frames = std::mem::take(&mut self.frames);
        if head.code == request::HEART_BEAT {
            self.noted = now;
            // A heartbeat without subscriptions says that the last full one still holds.
            if from_slice(frame.body).is_ok_and(|data: HeartbeatData| data.without_sub) {
                return self.keep(frames);
            }
            frames = Vec::new();
        } else if frames.is_empty() {
            return;
        }
        match Command::of(head, frame).oneway().encode(frame.serialization, &mut frames) {
            Ok(()) => self.keep(frames),
            Err(_) => self.keep(Vec::new()),
        }
    }

    /// Adopts the frames that a relay has sent with RELAY_OPEN.
    pub(super) fn adopt(&mut self, frames: &[u8], now: Duration) {
        self.noted = now;
        self.keep(frames.to_vec());
    }

    /// Stores `frames` if they fit the memory limits. Otherwise the client stays unknown until its next heartbeat.
    fn keep(&mut self, mut frames: Vec<u8>) {
        self.charge.set(0);
        if frames.len() > HEARTBEAT_BYTES_MAX || self.charge.gauge().is_full() {
            frames.clear();
        }
        frames.shrink_to_fit();
        self.charge.set(frames.len());
        self.frames = frames;
    }

    /// The frames to replay; empty if there is no recent heartbeat.
    pub(super) fn frames(&self, now: Duration) -> &[u8] {
        if now.saturating_sub(self.noted) > HEARTBEAT_AGE_MAX { &[] } else { &self.frames }
    }
}
