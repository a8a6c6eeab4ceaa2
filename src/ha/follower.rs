//! The slave's side of the replication protocol, as a state machine: takes the master's bytes, and yields log data and
//! acknowledgements.

use super::part_buffer::PartBuffer;
use super::Pulse;
use crate::env::Millis;
use crate::proto::ha::switch::{Epoch, MasterHandshake, SlaveHandshake};
use crate::proto::ha::{plain, switch, Decoded, FrameError};
use crate::proto::PhysicalOffset;

/// The longest part of the log that a master sends in a frame, in bytes: what RocketMQ's slaves can take.
const PART_MAX: u32 = 4 << 20;
/// The log's bytes are given away when there are so many, at least if there are any more.
pub const GATHERED_BYTES: usize = 256 << 10;
/// What is missing of a part is read straight to where it is appended from if it is at least so long, in bytes.
const DIRECT_MIN: usize = 4 << 10;

/// What a master speaks.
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
    /// What it sends is no frame.
    #[error(transparent)]
    Frame(#[from] FrameError),
    /// It does not speak the protocol with epochs.
    #[error("the master uses the replication protocol without epochs")]
    Plain,
    /// It sends another part of the log than the one that comes next.
    #[error("the master sent the log from offset {found}, but this slave expects {expected}")]
    Elsewhere {
        /// What it sends.
        found: u64,
        /// What was to come.
        expected: u64,
    },
    /// A part that is too long.
    #[error("the master sent an oversized frame of {size} bytes")]
    TooLong {
        /// Its length.
        size: u32,
    },
    /// An epoch begins within a record.
    #[error("an epoch of the master starts inside a record")]
    TornRecord,
    /// Nothing came from it.
    #[error("received nothing from the master for too long")]
    Silent,
}

/// What the bytes of the log that came belong to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Taken {
    /// The log begins there, in the master's oldest file, for a slave that has none or only what has expired.
    pub begins_at: Option<u64>,
    /// The master's epoch of the bytes, if it is another one than before.
    pub epoch: Option<Epoch>,
    /// Up to here consumers may read, if the master said so.
    pub confirmed: Option<u64>,
    /// Whether anything came.
    pub news: bool,
}

/// The state of a slave's connection to its master: bytes from the master go in, reports and parts of the log come out.
pub struct Follower {
    protocol: Protocol,
    input: Vec<u8>,
    /// Bytes of it that have come.
    filled: usize,
    /// What has been taken of them.
    consumed: usize,
    /// What comes next of the log; `None` until the slave has reported.
    expected: Option<u64>,
    /// Bytes that are missing of the part whose header has come.
    part_left: usize,
    /// The last parts were long: what follows a header is worth reading apart from it.
    long_parts: bool,
    /// The room given last was in the log.
    direct: bool,
    /// What has come since [`Follower::take`].
    taken: Taken,
    segment_size: u64,
    epoch: Option<Epoch>,
    /// Up to here consumers may read, if the master says so.
    confirmed: Option<u64>,
    /// A part of the log has come.
    has_taken: bool,
    reported: Option<u64>,
    last_read: Millis,
    last_write: Millis,
    pulse: Pulse,
}

impl Follower {
    /// A slave has connected; what it says first goes to `out`.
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

    /// Room for bytes that the master sends next, `most` of them or fewer; [`Follower::on_read`] says how many came. `log`
    /// is what [`Follower::take`] adds to.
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

    /// So many bytes came from the master, into the [`Follower::room`] for them.
    ///
    /// # Errors
    /// Why the connection has to be closed.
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

    /// So many bytes of a part are in the log's buffer.
    fn on_part(&mut self, bytes: usize) {
        self.taken.news = true;
        self.part_left -= bytes;
        self.expected = self.expected.map(|expected| expected + bytes as u64);
    }

    /// Bytes that came and have not been taken.
    fn rest(&self) -> &[u8] {
        &self.input[self.consumed..self.filled]
    }

    /// The master's handshake, once it is there.
    ///
    /// # Errors
    /// [`FollowError::Plain`] if it does not answer with one.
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

    /// Asks for the log from `end` on, where it ends here; its last epoch is `epoch`, and its files have `segment_size`
    /// bytes each.
    pub fn begin(&mut self, end: u64, epoch: Option<Epoch>, segment_size: u64, now: Millis, out: &mut Vec<u8>) {
        self.expected = Some(end);
        self.epoch = epoch;
        self.segment_size = segment_size;
        self.report(end, now, out);
    }

    /// Whether the transfer has begun.
    pub fn is_following(&self) -> bool {
        self.expected.is_some()
    }

    /// Tells what the bytes belong to that came to the end of `log` since the last time: they are of one epoch. There may
    /// be more until there is no news.
    ///
    /// # Errors
    /// Why the connection has to be closed.
    pub fn take(&mut self, log: &mut PartBuffer) -> Result<Taken, FollowError> {
        self.unpack(log)?;
        Ok(Taken { confirmed: self.confirmed, ..std::mem::take(&mut self.taken) })
    }

    /// Moves bytes of the log that have come to the end of `log`.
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
            // What is missing of a part is read to the end of the log's buffer: nothing else may come there before it.
            if self.part_left > 0 || enough || !self.next_part(log)? {
                break;
            }
        }
        Ok(())
    }

    /// Reads the header of the next part; `false` if it is not here, or if what was taken has to be appended before.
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
            // A slave without a log takes the master's from its oldest file on, and so does one that was away for so
            // long that what it lacks has expired. It has just compared epochs: what it has is the same log.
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

    /// The log has `held` bytes for good, or so the master is to believe: it is told if that is news.
    pub fn on_held(&mut self, held: u64, now: Millis, out: &mut Vec<u8>) {
        if self.reported.is_some_and(|reported| held > reported) {
            self.report(held, now, out);
        }
    }

    pub(crate) fn set_pulse(&mut self, pulse: Pulse) {
        self.pulse = pulse;
    }

    /// Time has passed.
    ///
    /// # Errors
    /// Why the connection has to be closed.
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
