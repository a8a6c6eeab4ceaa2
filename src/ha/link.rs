//! The master's side of the replication protocol for one slave, as a state machine.
//!
//! The HA port serves DefaultHA and AutoSwitchHA, and the slave's first bytes select one. The master sends no log data
//! until the slave has reported its log's end. It then streams without waiting for acknowledgements.

use super::{LogView, Pulse};
use crate::env::{Canaries, Canary, Millis, invariant};
use crate::proto::PhysicalOffset;
use crate::proto::ha::switch::{EPOCHS_MAX, MasterHandshake, SlaveHandshake};
use crate::proto::ha::{Decoded, FrameError, plain, switch};
use crate::store::epoch::Epochs;

/// How long to wait for more input, in milliseconds, if a slave's first eight bytes fit both protocols. After that,
/// DefaultHA is assumed.
const UNDECIDED_MS: u64 = 1_000;
/// The maximum number of unparsed bytes from a slave.
const INPUT_MAX: usize = 64 << 10;

/// A token bucket that limits the rate at which log data is sent to a slave.
#[derive(Clone, Copy, Debug)]
struct Pace {
    /// The rate in bytes per second, at least 1,000; `None` for no limit.
    per_second: Option<u64>,
    /// The bytes that may be sent now, at most one second's worth.
    left: u64,
    /// When `left` was last refilled.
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

    /// Returns when the empty bucket will allow bytes again, or `None` if it is not empty.
    fn again_at(&self) -> Option<Millis> {
        let per_second = self.per_second.filter(|_| self.left == 0)?;
        Some(self.at.plus((1_000 / per_second) as i64 + 1))
    }
}

/// Why a slave's connection is closed.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum LinkError {
    /// The slave sent bytes that are not a valid frame.
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// The slave acknowledged an offset beyond what it can have.
    #[error(
        "the peer reports offset {reported}, but can have at most {most}: its log has diverged, or it is not a slave"
    )]
    Ahead {
        /// The offset that the slave reported.
        reported: u64,
        /// The highest offset that the slave can have.
        most: u64,
    },
    /// The peer sent more unparsed data than a slave ever would.
    #[error("the peer sent more data than a slave would")]
    Flood,
    /// The slave has sent nothing within the timeout.
    #[error("received nothing from the peer for too long")]
    Silent,
    /// No epoch covers the log position to send next.
    #[error("no epoch covers position {at}")]
    NoEpoch {
        /// The log position that has no epoch.
        at: u64,
    },
}

enum State {
    /// The slave's protocol is not known yet. `since` is when it connected or sent its first bytes.
    Undecided { since: Millis },
    /// The protocol is known, and the master waits for the slave to report the end of its log.
    Handshaken,
    /// The master streams the log to the slave, from offset `next`.
    Transfer { next: u64 },
}

/// The range of the log to send to the slave in the next frame, after the header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Batch {
    /// The log offset at which the range begins.
    pub at: u64,
    /// The length of the range in bytes; 0 for a heartbeat.
    pub len: u32,
}

/// The state of a master's connection to one slave, from the handshake to the streaming of the log.
pub struct Link {
    batch_max: u32,
    state: State,
    /// The slave's handshake, if it uses AutoSwitchHA.
    slave: Option<SlaveHandshake>,
    input: Vec<u8>,
    reports: u64,
    first_report: Option<u64>,
    acked: Option<u64>,
    /// The confirmed position (high watermark) that was last sent to the slave.
    confirmed_sent: u64,
    /// Whether the confirmed position has advanced since it was last sent to the slave.
    has_unsent_confirmation: bool,
    last_read: Millis,
    last_write: Millis,
    pulse: Pulse,
    pace: Pace,
    canaries: Canaries,
}

impl Link {
    /// Creates the state of a slave's new connection. A frame carries at most `batch_max` bytes of the log.
    pub fn new(batch_max: u32, now: Millis) -> Link {
        Link {
            batch_max: batch_max.max(1),
            state: State::Undecided { since: now },
            slave: None,
            input: Vec::new(),
            reports: 0,
            first_report: None,
            acked: None,
            confirmed_sent: 0,
            has_unsent_confirmation: false,
            last_read: now,
            last_write: now,
            pulse: Pulse::USUAL,
            pace: Pace { per_second: None, left: 0, at: now },
            canaries: Canaries::default(),
        }
    }

    /// Limits the transfer to `per_second` bytes of the log per second.
    pub fn with_pace(mut self, per_second: Option<u64>) -> Link {
        self.set_limits(self.batch_max, per_second);
        self
    }

    /// Changes the maximum frame size and the rate limit. See [`Link::new`] and [`Link::with_pace`].
    pub(crate) fn set_limits(&mut self, batch_max: u32, per_second: Option<u64>) {
        self.batch_max = batch_max.max(1);
        self.pace.per_second = per_second.map(|per_second| per_second.max(1_000));
    }

    /// Enables deliberate bugs, which the simulator uses to test its own checks.
    pub fn with_canaries(self, canaries: Canaries) -> Link {
        Link { canaries, ..self }
    }

    /// Returns the slave's handshake; `None` if the slave uses DefaultHA, or has not sent it yet.
    pub fn slave(&self) -> Option<&SlaveHandshake> {
        self.slave.as_ref()
    }

    /// Returns the offset up to which the slave has acknowledged the log.
    ///
    /// DefaultHA has no handshake, so any eight bytes from any client look like a slave's offset report. A DefaultHA
    /// peer's offset therefore counts only once it has advanced, or a later report equals the end of the log.
    pub fn acked(&self) -> Option<u64> {
        self.acked
    }

    /// Returns the next log offset to send, once the slave has reported the end of its log.
    pub fn begins_at(&self) -> Option<u64> {
        match self.state {
            State::Transfer { next } => Some(next),
            _ => None,
        }
    }

    /// Returns the number of offset reports received from the slave.
    pub fn reports(&self) -> u64 {
        self.reports
    }

    /// Processes bytes from the slave. Appends an immediate response, the master's handshake, to `out`.
    ///
    /// # Errors
    /// Returns an error if the slave violates the protocol. The caller must close the connection.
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
        if self.input.is_empty()
            && let State::Undecided { since } = &mut self.state
        {
            *since = now;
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

    /// Checks the timeouts: for a silent slave, and for detecting the slave's protocol.
    ///
    /// # Errors
    /// Returns an error if the slave has timed out or violates the protocol. The caller must close the connection.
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

    /// Returns the next range of the log to send, and appends its frame header to `out`. Returns `None` if neither data
    /// nor a heartbeat is due.
    ///
    /// # Errors
    /// Returns [`LinkError::NoEpoch`] if no epoch covers the range. The caller must close the connection.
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
        self.has_unsent_confirmation = self.slave.is_some() && confirmed > self.confirmed_sent;
        if left == 0 && now < self.heartbeat_at() {
            return Ok(None);
        }
        let in_file = log.segment_size() - next % log.segment_size();
        let mut len = left.min(in_file).min(u64::from(self.batch_max));
        if self.slave.is_some() {
            // A heartbeat at the end of the log carries the last epoch.
            let (epoch, until) = epochs.of(PhysicalOffset(next)).ok_or(LinkError::NoEpoch { at: next })?;
            len = len.min(until.map_or(u64::MAX, |until| until.0 - next));
            let at = PhysicalOffset(next);
            let confirmed = PhysicalOffset(confirmed);
            out.extend_from_slice(&switch::DataHeader { size: len as u32, at, epoch, confirmed }.encode());
        } else {
            out.extend_from_slice(&plain::DataHeader { at: PhysicalOffset(next), size: len as u32 }.encode());
        }
        self.confirmed_sent = confirmed;
        self.has_unsent_confirmation = false;
        self.last_write = now;
        self.pace.left = self.pace.left.saturating_sub(len);
        self.state = State::Transfer { next: next + len };
        Ok(Some(Batch { at: next, len: len as u32 }))
    }

    /// Returns when a frame without log data is due. A new confirmed position waits for the next millisecond: it then
    /// usually travels with the next message, and does not delay the response to the previous send.
    fn heartbeat_at(&self) -> Millis {
        self.last_write.plus(if self.has_unsent_confirmation { 1 } else { self.pulse.heartbeat_ms as i64 })
    }

    /// Whether the slave uses AutoSwitchHA; `None` until enough bytes have arrived to decide.
    fn speaks_switch(&self) -> Option<bool> {
        let first: [u8; 8] = *self.input.first_chunk()?;
        let flags = [[first[4], first[5]], [first[6], first[7]]];
        let fits = first[..4] == switch::HANDSHAKE.to_be_bytes() && flags.iter().all(|flag| matches!(flag, [0, 0 | 1]));
        if !fits {
            return Some(false);
        }
        // The first eight bytes of an AutoSwitchHA handshake look like a DefaultHA report of the offset 4 GiB. The next
        // eight decide: in DefaultHA they are a second report, of at least 2^32, and in a handshake they are the broker
        // id, which is always less.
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
                // A slave that is behind the oldest segment is served from that segment, so that it sees the gap
                // instead of waiting forever.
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
