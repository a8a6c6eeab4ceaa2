//! The bench's client: one thread, any number of connections, as little work per message as possible.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};

use super::frames::Answer;
use super::target::Target;
use super::wire::{Channel, Wire};
use crate::admin::Failure;
use crate::env::Clock;
use crate::env::real::poll::Poller;
use crate::env::real::process;
use crate::proto::remoting::{Serialization, frame};

/// The size of the read buffer.
const READ_BYTES: usize = 256 * 1024;
/// How long to wait for outstanding responses after the last request.
pub const DRAIN_LIMIT: Duration = Duration::from_secs(5);
/// The longest single wait, so that an interrupt is noticed.
const WAIT_MAX: Duration = Duration::from_millis(200);
/// Shorter waits spin instead of sleeping, because a wake-up takes about as long.
const SPIN: Duration = Duration::from_micros(30);

/// A connection and its requests in flight. Each request occupies a slot.
pub struct Link {
    socket: Channel,
    wire: Wire,
    /// Requests that are not signed yet.
    unsigned: Vec<u8>,
    out: Vec<u8>,
    written: usize,
    partial: Vec<u8>,
    /// When each slot's request was sent, or should have been, in ns of the client's clock.
    slots: Vec<u64>,
    free: Vec<u32>,
}

impl Link {
    /// The number of free slots.
    pub fn free(&self) -> usize {
        self.free.len()
    }

    /// Takes a free slot for a request whose latency is measured from `since`.
    pub fn take(&mut self, since: u64) -> Option<u32> {
        let slot = self.free.pop()?;
        self.slots[slot as usize] = since;
        Some(slot)
    }

    /// The buffer to append requests to.
    pub fn out(&mut self) -> &mut Vec<u8> {
        if self.wire.signs() { &mut self.unsigned } else { &mut self.out }
    }

    /// Signs the buffered requests, and writes as much as the socket accepts.
    fn flush(&mut self) -> Result<()> {
        if !self.unsigned.is_empty() {
            self.wire.sign(&self.unsigned, &mut self.out)?;
            self.unsigned.clear();
        }
        while self.written < self.out.len() {
            match self.socket.write(&self.out[self.written..]).map_err(closed)? {
                Some(bytes) => self.written += bytes,
                None => return Ok(()),
            }
        }
        self.out.clear();
        self.written = 0;
        Ok(())
    }
}

/// A workload: decides which requests to send, and handles the responses. A link is identified by its index.
pub trait Load {
    /// Sends what is due now; called often. Returns when the next request is due, if time decides that.
    fn tick(&mut self, links: &mut [Link], now: u64) -> Option<u64>;

    /// Handles the response to the request sent at `since`. Its slot is free again and may be taken at once.
    ///
    /// # Errors
    /// If the response makes further measuring pointless.
    fn answered(&mut self, link: (usize, &mut Link), answer: &Answer<'_>, since: u64, now: u64) -> Result<()>;

    /// Resets the counters at the end of the warm-up.
    fn begin(&mut self);

    /// Whether the workload has finished.
    fn is_done(&self) -> bool;

    /// Stops sending requests. Later responses are not counted, except those to sends at a fixed rate.
    fn stop(&mut self);
}

/// Connections to one server.
pub struct Client {
    poller: Poller,
    links: Vec<Link>,
    clock: Arc<dyn Clock>,
    buffer: Vec<u8>,
    tokens: Vec<u64>,
}

impl Client {
    /// Opens `connections`, each with room for `in_flight` requests.
    pub fn connect(clock: &Arc<dyn Clock>, target: &Target, connections: usize, in_flight: usize) -> Result<Self> {
        let poller = Poller::new()?;
        let mut links = Vec::with_capacity(connections);
        for number in 0..connections {
            links.push(Link {
                socket: target.wire.connect(&**clock, &target.address, &poller, number as u64)?,
                wire: target.wire.clone(),
                unsigned: Vec::new(),
                out: Vec::new(),
                written: 0,
                partial: Vec::new(),
                slots: vec![0; in_flight],
                free: (0..in_flight as u32).rev().collect(),
            });
        }
        Ok(Client { poller, links, clock: Arc::clone(clock), buffer: vec![0; READ_BYTES], tokens: Vec::new() })
    }

    /// The monotonic time in nanoseconds. All times in this module use this clock.
    pub fn now(&self) -> u64 {
        self.clock.monotonic().as_nanos() as u64
    }

    /// The number of requests in flight.
    pub(crate) fn outstanding(&self) -> usize {
        self.links.iter().map(|link| link.slots.len() - link.free.len()).sum()
    }

    /// Runs the load for `limit`, or until it is done.
    pub fn run(&mut self, load: &mut dyn Load, limit: Duration) -> Result<()> {
        let end = self.now() + limit.as_nanos() as u64;
        loop {
            let mut now = self.now();
            if now >= end || load.is_done() {
                return Ok(());
            }
            let due = load.tick(&mut self.links, now);
            self.flush()?;
            now = self.now();
            let next = due.unwrap_or(end).min(end);
            self.turn(load, Duration::from_nanos(next.saturating_sub(now)))?;
        }
    }

    /// Stops the load, and waits up to [`DRAIN_LIMIT`] for outstanding responses. Missing ones are not counted.
    pub fn drain(&mut self, load: &mut dyn Load) -> Result<()> {
        load.stop();
        let end = self.now() + DRAIN_LIMIT.as_nanos() as u64;
        while self.outstanding() > 0 && self.now() < end {
            self.turn(load, Duration::from_millis(50))?;
        }
        Ok(())
    }

    fn flush(&mut self) -> Result<()> {
        for link in &mut self.links {
            if !link.out.is_empty() || !link.unsigned.is_empty() {
                link.flush()?;
            }
        }
        Ok(())
    }

    /// Waits at most `limit` for responses, and passes them to `load`.
    fn turn(&mut self, load: &mut dyn Load, limit: Duration) -> Result<()> {
        if process::interrupted() {
            bail!("interrupted");
        }
        let limit = if limit < SPIN { Duration::ZERO } else { limit.min(WAIT_MAX) };
        let mut tokens = std::mem::take(&mut self.tokens);
        self.poller.wait(Some(limit), &mut tokens)?;
        for token in &tokens {
            self.take_answers(*token as usize, load)?;
            self.links[*token as usize].flush()?;
        }
        self.tokens = tokens;
        Ok(())
    }

    fn take_answers(&mut self, number: usize, load: &mut dyn Load) -> Result<()> {
        loop {
            let link = &mut self.links[number];
            let Some(read) = link.socket.read(&mut self.buffer).map_err(closed)? else {
                return Ok(());
            };
            if read == 0 {
                return Err(closed(io::ErrorKind::UnexpectedEof.into()).into());
            }
            let now = self.clock.monotonic().as_nanos() as u64;
            if link.partial.is_empty() {
                let used = take_frames((number, link), &self.buffer[..read], load, now)?;
                link.partial.extend_from_slice(&self.buffer[used..read]);
            } else {
                let mut partial = std::mem::take(&mut link.partial);
                partial.extend_from_slice(&self.buffer[..read]);
                let used = take_frames((number, link), &partial, load, now)?;
                partial.drain(..used);
                link.partial = partial;
            }
            if read < self.buffer.len() {
                return Ok(());
            }
            // Send the requests that these responses have triggered before reading more.
            link.flush()?;
        }
    }
}

fn closed(error: io::Error) -> Failure {
    Failure::unreachable(format!("the server closed a connection: {error}"))
}

/// Passes the complete responses in `bytes` to `load`, and returns the number of bytes consumed.
fn take_frames(link: (usize, &mut Link), bytes: &[u8], load: &mut dyn Load, now: u64) -> Result<usize> {
    let (number, link) = link;
    let mut used = 0;
    while let Some(frame) = frame::next(&bytes[used..])? {
        used += frame.len;
        let answer = (frame.serialization == Serialization::Json).then(|| Answer::parse(frame.header, frame.body));
        let Some(answer) = answer.flatten() else { bail!("the server sent a frame that is not a response") };
        let since =
            *link.slots.get(answer.slot as usize).context("the server sent a response to an unknown request")?;
        link.free.push(answer.slot);
        load.answered((number, &mut *link), &answer, since, now)?;
    }
    Ok(used)
}
