//! The master's side of the replication protocol for one slave, as a state machine.
//!
//! The HA port serves DefaultHA and AutoSwitchHA, and the slave's first bytes select one. The master sends no log data
//! until the slave has reported its log's end. It then streams without waiting for acknowledgements.

use super::{LogView, Pulse};
use crate::env::{invariant, Canaries, Canary, Millis};
use crate::proto::ha::switch::{MasterHandshake, SlaveHandshake, EPOCHS_MAX};
use crate::proto::ha::{plain, switch, Decoded, FrameError};
use crate::proto::PhysicalOffset;
use crate::store::epoch::Epochs;

/// Eight bytes that fit either protocol wait this long for the next eight, in milliseconds.
const UNDECIDED_MS: u64 = 1_000;
/// Most bytes that a slave may have sent and that make no frame yet.
const INPUT_MAX: usize = 64 << 10;

/// How many bytes of the log a slave may get, as time passes.
#[derive(Clone, Copy, Debug)]
struct Pace {
    /// Bytes of a second, at least 1,000; `None`: any number.
    per_second: Option<u64>,
    /// What may be sent at once: at most a second's.
    left: u64,
    /// When that was.
    at: Millis,
}

impl Pace {
    /// Bytes that may be sent now.
    fn allowed(&mut self, now: Millis) -> u64 {
        let Some(per_second) = self.per_second else { return u64::MAX };
        let gained = now.since(self.at).saturating_mul(per_second) / 1_000;
        if gained > 0 {
            self.left = per_second.min(self.left.saturating_add(gained));
            self.at = now;
        }
        self.left
    }

    /// When there will be some again, if there are none now.
    fn again_at(&self) -> Option<Millis> {
        let per_second = self.per_second.filter(|_| self.left == 0)?;
        Some(self.at.plus((1_000 / per_second) as i64 + 1))
    }
}

/// Why a slave's connection is closed.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum LinkError {
    /// What it sends is no frame.
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// It says that it has what it was never sent.
    #[error(
        "the peer reports offset {reported}, but can have at most {most}: its log has diverged, or it is not a slave"
    )]
    Ahead {
        /// What it says.
        reported: u64,
        /// What it can have.
        most: u64,
    },
    /// It does not read what it sends itself.
    #[error("the peer sent more data than a slave would")]
    Flood,
    /// Nothing came from it.
    #[error("received nothing from the peer for too long")]
    Silent,
    /// No epoch says whose bytes these are.
    #[error("no epoch covers position {at}")]
    NoEpoch {
        /// The position.
        at: u64,
    },
}

enum State {
    /// Which protocol it speaks is open, since when.
    Undecided { since: Millis },
    /// It has introduced itself and is to report.
    Handshaken,
    /// It gets the log from `next` on.
    Transfer { next: u64 },
}

/// What is sent next: a header and this part of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Batch {
    /// Where the part begins.
    pub at: u64,
    /// Bytes of it; 0 for a heartbeat.
    pub len: u32,
}

/// The state of a master's connection to one slave, from the handshake to the streaming of the log.
pub struct Link {
    batch_max: u32,
    state: State,
    /// What it said of itself, if it speaks AutoSwitchHA.
    slave: Option<SlaveHandshake>,
    input: Vec<u8>,
    reports: u64,
    first_report: Option<u64>,
    acked: Option<u64>,
    /// The slave was told that this much is confirmed.
    told: u64,
    /// More is by now.
    has_news: bool,
    last_read: Millis,
    last_write: Millis,
    pulse: Pulse,
    pace: Pace,
    canaries: Canaries,
}

impl Link {
    /// A slave has connected. Parts of the log have `batch_max` bytes at most.
    pub fn new(batch_max: u32, now: Millis) -> Link {
        Link {
            batch_max: batch_max.max(1),
            state: State::Undecided { since: now },
            slave: None,
            input: Vec::new(),
            reports: 0,
            first_report: None,
            acked: None,
            told: 0,
            has_news: false,
            last_read: now,
            last_write: now,
            pulse: Pulse::USUAL,
            pace: Pace { per_second: None, left: 0, at: now },
            canaries: Canaries::default(),
        }
    }

    /// Sends so many bytes of the log a second at most.
    pub fn with_pace(mut self, per_second: Option<u64>) -> Link {
        self.set_limits(self.batch_max, per_second);
        self
    }

    /// Changes the size of parts and the pace, see [`Link::new`] and [`Link::with_pace`].
    pub(crate) fn set_limits(&mut self, batch_max: u32, per_second: Option<u64>) {
        self.batch_max = batch_max.max(1);
        self.pace.per_second = per_second.map(|per_second| per_second.max(1_000));
    }

    /// With these planted bugs.
    pub fn with_canaries(self, canaries: Canaries) -> Link {
        Link { canaries, ..self }
    }

    /// What the slave said of itself; `None` if it speaks the plain protocol, or has not said yet.
    pub fn slave(&self) -> Option<&SlaveHandshake> {
        self.slave.as_ref()
    }

    /// Up to where the slave is known to have the log. Any eight bytes are a plain peer's report, so it counts only once
    /// it has moved on, or repeats where the log ends.
    pub fn acked(&self) -> Option<u64> {
        self.acked
    }

    /// What is sent next, once the slave has said where its log ends.
    pub fn begins_at(&self) -> Option<u64> {
        match self.state {
            State::Transfer { next } => Some(next),
            _ => None,
        }
    }

    /// How many times the slave has said how far it is.
    pub fn reports(&self) -> u64 {
        self.reports
    }

    /// Bytes came from the slave. What is to be answered at once goes to `out`.
    ///
    /// # Errors
    /// Why the connection has to be closed.
    pub fn on_bytes(
        &mut self,
        bytes: &[u8],
        now: Millis,
        log: &dyn LogView,
        epochs: &Epochs,
        out: &mut Vec<u8>,
    ) -> Result<(), LinkError> {
        self.last_read = now;
        if self.input.len() + bytes.len() > INPUT_MAX {
            return Err(LinkError::Flood);
        }
        if self.input.is_empty() {
            if let State::Undecided { since } = &mut self.state {
                *since = now;
            }
        }
        self.input.extend_from_slice(bytes);
        if matches!(self.state, State::Undecided { .. }) {
            match self.speaks_switch() {
                None => return Ok(()),
                Some(false) => self.state = State::Handshaken,
                Some(true) => self.shake_hands(now, log, epochs, out)?,
            }
        }
        self.take_reports(log)
    }

    pub(crate) fn set_pulse(&mut self, pulse: Pulse) {
        self.pulse = pulse;
    }

    /// Time has passed.
    ///
    /// # Errors
    /// Why the connection has to be closed.
    pub fn on_tick(&mut self, now: Millis, log: &dyn LogView) -> Result<(), LinkError> {
        if now.since(self.last_read) > self.pulse.silence_ms {
            return Err(LinkError::Silent);
        }
        match self.state {
            State::Undecided { since } if self.input.len() >= 8 && now.since(since) >= UNDECIDED_MS => {
                self.state = State::Handshaken;
                self.take_reports(log)
            }
            _ => Ok(()),
        }
    }

    /// When [`Link::on_tick`] and [`Link::next`] have to be called again if nothing else happens.
    pub fn wake_at(&self) -> Millis {
        let silent = self.last_read.plus(self.pulse.silence_ms as i64 + 1);
        match self.state {
            State::Undecided { since } if self.input.len() >= 8 => silent.min(since.plus(UNDECIDED_MS as i64)),
            State::Transfer { .. } => {
                let heartbeat = self.heartbeat_at();
                silent.min(heartbeat).min(self.pace.again_at().unwrap_or(heartbeat))
            }
            _ => silent,
        }
    }

    /// What is sent next, whose header goes to `out`; `None` if there is nothing.
    ///
    /// # Errors
    /// Why the connection has to be closed.
    pub fn next(
        &mut self,
        now: Millis,
        log: &dyn LogView,
        epochs: &Epochs,
        out: &mut Vec<u8>,
    ) -> Result<Option<Batch>, LinkError> {
        let State::Transfer { next } = self.state else { return Ok(None) };
        let confirmed = log.confirmed();
        let left = log.end().saturating_sub(next).min(self.pace.allowed(now));
        self.has_news = self.slave.is_some() && confirmed > self.told;
        if left == 0 && now < self.heartbeat_at() {
            return Ok(None);
        }
        let in_file = log.segment_size() - next % log.segment_size();
        let mut len = left.min(in_file).min(u64::from(self.batch_max));
        if self.slave.is_some() {
            // A heartbeat at the end belongs to the last epoch.
            let (epoch, until) = epochs.of(PhysicalOffset(next)).ok_or(LinkError::NoEpoch { at: next })?;
            len = len.min(until.map_or(u64::MAX, |until| until.0 - next));
            let at = PhysicalOffset(next);
            let confirmed = PhysicalOffset(confirmed);
            out.extend_from_slice(&switch::DataHeader { size: len as u32, at, epoch, confirmed }.encode());
        } else {
            out.extend_from_slice(&plain::DataHeader { at: PhysicalOffset(next), size: len as u32 }.encode());
        }
        self.told = confirmed;
        self.has_news = false;
        self.last_write = now;
        self.pace.left = self.pace.left.saturating_sub(len);
        self.state = State::Transfer { next: next + len };
        Ok(Some(Batch { at: next, len: len as u32 }))
    }

    /// When a frame without any of the log is due. News of what is confirmed waits for the next millisecond: it mostly goes
    /// with the next message then, and does not stand before the answer to the last one.
    fn heartbeat_at(&self) -> Millis {
        self.last_write.plus(if self.has_news { 1 } else { self.pulse.heartbeat_ms as i64 })
    }

    /// Whether the slave speaks AutoSwitchHA; `None` while that is open.
    fn speaks_switch(&self) -> Option<bool> {
        let first: [u8; 8] = *self.input.first_chunk()?;
        let flags = [[first[4], first[5]], [first[6], first[7]]];
        let fits = first[..4] == switch::HANDSHAKE.to_be_bytes() && flags.iter().all(|flag| matches!(flag, [0, 0 | 1]));
        if !fits {
            return Some(false);
        }
        // A plain slave that is at 4 GiB reports no less the next time, and no broker has such an id.
        let second: [u8; 8] = *self.input.get(8..)?.first_chunk()?;
        Some(u64::from_be_bytes(second) < 1 << 32)
    }

    fn shake_hands(
        &mut self,
        now: Millis,
        log: &dyn LogView,
        epochs: &Epochs,
        out: &mut Vec<u8>,
    ) -> Result<(), LinkError> {
        if let Decoded::Frame(slave, len) = SlaveHandshake::decode(&self.input)? {
            self.input.drain(..len);
            self.slave = Some(slave);
            self.state = State::Handshaken;
            self.last_write = now;
            let list = epochs.list();
            let epochs = list[list.len().saturating_sub(EPOCHS_MAX)..].to_vec();
            out.extend_from_slice(&MasterHandshake { end: PhysicalOffset(log.end()), epochs }.encode());
        }
        Ok(())
    }

    fn take_reports(&mut self, log: &dyn LogView) -> Result<(), LinkError> {
        let decode = if self.slave.is_some() { switch::decode_report } else { plain::decode_report };
        let mut taken = 0;
        while let Decoded::Frame(reported, len) = decode(&self.input[taken..])? {
            taken += len;
            self.on_report(reported.0, log)?;
        }
        self.input.drain(..taken);
        Ok(())
    }

    fn on_report(&mut self, reported: u64, log: &dyn LogView) -> Result<(), LinkError> {
        let most = match self.state {
            State::Transfer { next } => next,
            _ => log.end(),
        };
        if reported > most && !self.canaries.has(Canary::SlaveOffsetTrusted) {
            return Err(LinkError::Ahead { reported, most });
        }
        self.reports += 1;
        if !matches!(self.state, State::Transfer { .. }) {
            let from_last = self.slave.is_some_and(|slave| slave.sync_from_last_file)
                || self.canaries.has(Canary::FreshSlaveFromLastFile);
            let next = match reported {
                0 if from_last => log.end() - log.end() % log.segment_size(),
                // From the oldest file on, also for one that is behind it: it sees the gap instead of waiting for ever.
                _ => reported.max(log.min()),
            };
            self.state = State::Transfer { next };
        }
        let first = *self.first_report.get_or_insert(reported);
        if self.slave.is_some() || self.reports > 1 && (reported > first || reported == log.end()) {
            self.acked = self.acked.max(Some(reported));
        }
        invariant!(self.acked <= self.begins_at(), "INV-HA-2: a slave is believed to have more than it was sent");
        Ok(())
    }
}

#[cfg(test)]
mod tests;
