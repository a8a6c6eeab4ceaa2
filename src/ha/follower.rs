//! The slave's side of the replication protocol, as a state machine: takes the master's bytes, and yields log data and
//! acknowledgements.

use super::Pulse;
use super::part_buffer::PartBuffer;
use crate::env::Millis;
use crate::proto::PhysicalOffset;
use crate::proto::ha::switch::{Epoch, MasterHandshake, SlaveHandshake};
use crate::proto::ha::{Decoded, FrameError, plain, switch};

/// The maximum size of the log data in one frame, in bytes. RocketMQ's slaves accept no more.
const PART_MAX: u32 = 4 << 20;
/// Once this many bytes of log data are buffered, no further frame is parsed until the caller has taken them.
pub const GATHERED_BYTES: usize = 256 << 10;
/// If at least this many bytes of a frame's body are missing, they are read directly into the log buffer, which saves a
/// copy.
const DIRECT_MIN: usize = 4 << 10;

/// The replication protocol that a master uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    /// AutoSwitchHA: a metaq broker.
    Switch,
    /// DefaultHA: an Apache broker outside controller mode.
    Plain,
}

/// Why the connection to the master is closed.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum FollowError {
    /// The master sent bytes that are not a valid frame.
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// The master uses DefaultHA, which has no epochs, instead of AutoSwitchHA.
    #[error("the master uses the replication protocol without epochs")]
    Plain,
    /// The master sent log data from an offset other than the next one.
    #[error("the master sent the log from offset {found}, but this slave expects {expected}")]
    Elsewhere {
        /// The log offset that the master sent.
        found: u64,
        /// The log offset that this slave expected.
        expected: u64,
    },
    /// The master sent a frame whose body exceeds the size limit.
    #[error("the master sent an oversized frame of {size} bytes")]
    TooLong {
        /// The size of the frame's body, in bytes.
        size: u32,
    },
    /// An epoch begins within a record.
    #[error("an epoch of the master starts inside a record")]
    TornRecord,
    /// The master has sent nothing within the timeout.
    #[error("received nothing from the master for too long")]
    Silent,
}

/// Describes the log data received since the last call of [`Follower::take`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Taken {
    /// The new start of the slave's log, if the master skipped ahead to its oldest segment. That happens when the slave
    /// has no log, or its log ends in data that has expired at the master.
    pub begins_at: Option<u64>,
    /// The epoch of the received data, if it differs from the previous epoch.
    pub epoch: Option<Epoch>,
    /// The master's confirmed position (high watermark), if it has sent one. Consumers may read up to it.
    pub confirmed: Option<u64>,
    /// Whether any frame or log data has arrived.
    pub news: bool,
}

/// The state of a slave's connection to its master: bytes from the master go in, reports and parts of the log come out.
pub struct Follower {
    protocol: Protocol,
    input: Vec<u8>,
    /// The number of received bytes in `input`.
    filled: usize,
    /// The number of bytes at the start of `input` that are already parsed.
    consumed: usize,
    /// The next log offset to receive; `None` until the slave has reported the end of its log.
    expected: Option<u64>,
    /// The number of bytes of the current frame's body that have not arrived yet.
    part_left: usize,
    /// Whether the last frame was large. The next read is then kept short, so that most of the next body can be read
    /// directly into the log buffer.
    long_parts: bool,
    /// Whether the last [`Follower::room`] returned space in the log buffer instead of in `input`.
    direct: bool,
    /// Describes the data received since the last [`Follower::take`].
    taken: Taken,
    segment_size: u64,
    epoch: Option<Epoch>,
    /// The master's confirmed position (high watermark), if it has sent one.
    confirmed: Option<u64>,
    /// Whether any data frame has arrived on this connection.
    has_taken: bool,
    reported: Option<u64>,
    last_read: Millis,
    last_write: Millis,
    pulse: Pulse,
}

impl Follower {
    /// Creates the state of a new connection to the master. Appends the slave's handshake to `out` if the protocol has
    /// one.
    pub fn new(protocol: Protocol, slave: SlaveHandshake, now: Millis, out: &mut Vec<u8>) -> Follower {
        if protocol == Protocol::Switch {
            out.extend_from_slice(&slave.encode());
        }
        Follower {
            protocol,
            input: Vec::new(),
            filled: 0,
            consumed: 0,
            expected: None,
            part_left: 0,
            long_parts: false,
            direct: false,
            taken: Taken::default(),
            segment_size: 1,
            epoch: None,
            confirmed: None,
            has_taken: false,
            reported: None,
            last_read: now,
            last_write: now,
            pulse: Pulse::USUAL,
        }
    }

    /// Returns a buffer of at most `most` bytes for the next socket read. Pass the number of bytes read to
    /// [`Follower::on_read`]. `log` is the buffer that collects the received log data.
    pub fn room<'a>(&'a mut self, log: &'a mut PartBuffer, most: usize) -> &'a mut [u8] {
        if self.consumed > 0 {
            self.input.copy_within(self.consumed..self.filled, 0);
            self.filled -= self.consumed;
            self.consumed = 0;
        }
        self.direct = self.filled == 0 && self.part_left >= DIRECT_MIN;
        if self.direct {
            return log.room(most.min(self.part_left));
        }
        let most = if self.long_parts { most.min(DIRECT_MIN) } else { most };
        if self.input.len() < self.filled + most {
            self.input.resize(self.filled + most, 0);
        }
        &mut self.input[self.filled..self.filled + most]
    }

    /// Processes `bytes` bytes that were read from the master into the buffer from [`Follower::room`].
    ///
    /// # Errors
    /// Returns an error if the master violates the protocol. The caller must close the connection.
    pub fn on_read(&mut self, bytes: usize, log: &mut PartBuffer, now: Millis) -> Result<(), FollowError> {
        self.last_read = now;
        if self.direct {
            log.grow(bytes);
            self.on_part(bytes);
        } else {
            self.filled += bytes;
        }
        self.unpack(log)
    }

    /// Records that `bytes` more bytes of the current frame's body are in the log buffer.
    fn on_part(&mut self, bytes: usize) {
        self.taken.news = true;
        self.part_left -= bytes;
        self.expected = self.expected.map(|expected| expected + bytes as u64);
    }

    /// Returns the received bytes that are not parsed yet.
    fn rest(&self) -> &[u8] {
        &self.input[self.consumed..self.filled]
    }

    /// Returns the master's handshake, or `None` until all of it has arrived.
    ///
    /// # Errors
    /// Returns [`FollowError::Plain`] if the master responds with something other than a handshake.
    pub fn handshake(&mut self) -> Result<Option<MasterHandshake>, FollowError> {
        match MasterHandshake::decode(self.rest()) {
            Ok(Decoded::Frame(handshake, len)) => {
                self.consumed += len;
                Ok(Some(handshake))
            }
            Ok(Decoded::Incomplete) => Ok(None),
            Err(FrameError::State { .. }) => Err(FollowError::Plain),
            Err(error) => Err(error.into()),
        }
    }

    /// Starts the transfer by reporting `end`, the end of the slave's log, to the master. `epoch` is the last epoch of
    /// that log, and `segment_size` the size of its files in bytes.
    pub fn begin(&mut self, end: u64, epoch: Option<Epoch>, segment_size: u64, now: Millis, out: &mut Vec<u8>) {
        self.expected = Some(end);
        self.epoch = epoch;
        self.segment_size = segment_size;
        self.report(end, now, out);
    }

    /// Whether the transfer has begun.
    #[cfg(any(test, fuzzing))]
    pub fn is_following(&self) -> bool {
        self.expected.is_some()
    }

    /// Describes the data that was appended to `log` since the last call. All of it belongs to one epoch. Call this
    /// again until [`Taken::news`] is false.
    ///
    /// # Errors
    /// Returns an error if the master violates the protocol. The caller must close the connection.
    pub fn take(&mut self, log: &mut PartBuffer) -> Result<Taken, FollowError> {
        self.unpack(log)?;
        Ok(Taken { confirmed: self.confirmed, ..std::mem::take(&mut self.taken) })
    }

    /// Parses the received frames, and appends their log data to `log`.
    fn unpack(&mut self, log: &mut PartBuffer) -> Result<(), FollowError> {
        while self.expected.is_some() {
            let rest = &self.input[self.consumed..self.filled];
            let part = &rest[..rest.len().min(self.part_left)];
            if !part.is_empty() {
                let bytes = part.len();
                log.extend(part);
                self.consumed += bytes;
                self.on_part(bytes);
            }
            let enough = self.taken.news && log.len() >= GATHERED_BYTES;
            // The rest of a frame's body is read directly to the end of the log buffer, so nothing else may be appended
            // there first.
            if self.part_left > 0 || enough || !self.next_part(log)? {
                break;
            }
        }
        Ok(())
    }

    /// Parses the header of the next frame. Returns `false` if the header is incomplete, or if it begins a new epoch
    /// and the caller must first take the data of the previous one.
    fn next_part(&mut self, log: &PartBuffer) -> Result<bool, FollowError> {
        let Some(expected) = self.expected else { return Ok(false) };
        let taken = &mut self.taken;
        let rest = &self.input[self.consumed..self.filled];
        let (at, size, head, epoch, confirmed) = match self.protocol {
            Protocol::Switch => match switch::DataHeader::decode(rest)? {
                Decoded::Frame(header, head) => {
                    (header.at.0, header.size, head, Some(header.epoch), Some(header.confirmed.0))
                }
                Decoded::Incomplete => return Ok(false),
            },
            Protocol::Plain => match plain::DataHeader::decode(rest)? {
                Decoded::Frame(header, head) => (header.at.0, header.size, head, None, None),
                Decoded::Incomplete => return Ok(false),
            },
        };
        if size > PART_MAX {
            return Err(FollowError::TooLong { size });
        }
        let changes = epoch.is_some() && size > 0 && epoch != self.epoch;
        if changes && taken.news {
            return Ok(false);
        }
        if changes && !log.is_empty() {
            return Err(FollowError::TornRecord);
        }
        if at != expected {
            // A gap is allowed only at the start of the transfer, up to the master's oldest segment: either the slave
            // has no log, or the data that it lacks has expired. In the second case the handshake has just compared
            // epochs, so both have the same log.
            let oldest = at > expected && at.is_multiple_of(self.segment_size);
            let knows = self.protocol == Protocol::Switch || expected == 0;
            if !oldest || !knows || !log.is_empty() || self.has_taken {
                return Err(FollowError::Elsewhere { found: at, expected });
            }
            taken.begins_at = Some(at);
            self.expected = Some(at);
        }
        if changes {
            taken.epoch = epoch;
            self.epoch = epoch;
        }
        self.confirmed = self.confirmed.max(confirmed);
        self.part_left = size as usize;
        self.long_parts = self.part_left > 2 * DIRECT_MIN;
        taken.news = true;
        self.has_taken = true;
        self.consumed += head;
        Ok(true)
    }

    /// Acknowledges to the master that the slave has stored the log up to `held`, unless it has already reported as
    /// much.
    pub fn on_held(&mut self, held: u64, now: Millis, out: &mut Vec<u8>) {
        if self.reported.is_some_and(|reported| held > reported) {
            self.report(held, now, out);
        }
    }

    pub(crate) fn set_pulse(&mut self, pulse: Pulse) {
        self.pulse = pulse;
    }

    /// Checks the timeout, and appends a heartbeat to `out` if one is due.
    ///
    /// # Errors
    /// Returns [`FollowError::Silent`] if the master has timed out. The caller must close the connection.
    pub fn on_tick(&mut self, now: Millis, out: &mut Vec<u8>) -> Result<(), FollowError> {
        if now.since(self.last_read) > self.pulse.silence_ms {
            return Err(FollowError::Silent);
        }
        if let Some(reported) = self.reported.filter(|_| now.since(self.last_write) >= self.pulse.heartbeat_ms) {
            self.report(reported, now, out);
        }
        Ok(())
    }

    /// When [`Follower::on_tick`] has to be called again if nothing else happens.
    pub fn wake_at(&self) -> Millis {
        let silent = self.last_read.plus(self.pulse.silence_ms as i64 + 1);
        match self.reported {
            Some(_) => silent.min(self.last_write.plus(self.pulse.heartbeat_ms as i64)),
            None => silent,
        }
    }

    fn report(&mut self, end: u64, now: Millis, out: &mut Vec<u8>) {
        match self.protocol {
            Protocol::Switch => out.extend_from_slice(&switch::report(PhysicalOffset(end))),
            Protocol::Plain => out.extend_from_slice(&plain::report(PhysicalOffset(end))),
        }
        self.reported = Some(end);
        self.last_write = now;
    }
}

#[cfg(test)]
mod tests;
