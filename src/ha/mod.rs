//! The rules of replication (RocketMQ's HA): streaming the log to slaves, counting their acknowledgements, and changing
//! roles.
//!
//! [`link`] is a master's view of one slave's connection, [`replicas`] of all of them, [`follower`] a slave's view of
//! its master. `leadership` decides who is the master, and `member` what a broker with automatic failover does. None of
//! them waits, reads a clock or touches a socket.

pub mod follower;
pub mod group;
pub(crate) mod in_sync;
pub(crate) mod leadership;
pub mod link;
pub(crate) mod member;
pub(crate) mod pace;
pub mod part_buffer;
pub mod replicas;
mod slowness;
pub(crate) mod standby;
pub(crate) mod succession;
#[cfg(test)]
mod tests;

/// A heartbeat is sent after this many milliseconds without a write (`haSendHeartbeatInterval`).
pub const HEARTBEAT_MS: u64 = 5_000;
/// A connection is closed after this many milliseconds without a byte from the peer (`haHousekeepingInterval`).
pub const SILENCE_MS: u64 = 20_000;

/// The heartbeat interval and the idle timeout of a replication connection, in milliseconds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pulse {
    pub heartbeat_ms: u64,
    pub silence_ms: u64,
}

impl Pulse {
    const USUAL: Pulse = Pulse { heartbeat_ms: HEARTBEAT_MS, silence_ms: SILENCE_MS };

    /// Returns the timing for a broker with automatic failover, which must detect a lost master as quickly as the
    /// controllers do.
    pub(crate) fn of_member(heartbeat_ms: u64) -> Pulse {
        Pulse { heartbeat_ms, silence_ms: (20 * heartbeat_ms).max(HEARTBEAT_MS) }
    }
}

/// The positions of the master's commit log that replication needs.
pub trait LogView {
    /// The offset at which the oldest segment begins.
    fn min(&self) -> u64;
    /// The offset at which the last record ends.
    fn end(&self) -> u64;
    /// The confirmed position (high watermark). Slaves may let consumers read up to it.
    fn confirmed(&self) -> u64;
    /// The size of a segment file, in bytes.
    fn segment_size(&self) -> u64;
}
