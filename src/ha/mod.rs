//! The rules of replication (RocketMQ's HA): streaming the log to slaves, counting their acknowledgements, and changing
//! roles.
//!
//! [`link`] is a master's view of one slave's connection, [`replicas`] of all of them, [`follower`] a slave's view of its
//! master. `leadership` decides who is the master, and `member` what a broker with failover does.
//! None of them waits, reads a clock or touches a socket.

pub mod follower;
pub mod group;
pub(crate) mod in_sync;
pub(crate) mod leadership;
pub mod link;
pub(crate) mod member;
pub(crate) mod pace;
pub mod part_buffer;
pub mod replicas;
pub(crate) mod succession;
#[cfg(test)]
mod tests;

/// After this long without writing a heartbeat is sent (`haSendHeartbeatInterval`), in milliseconds.
pub const HEARTBEAT_MS: u64 = 5_000;
/// After this long without a byte from the peer the connection is given up (`haHousekeepingInterval`), in milliseconds.
pub const SILENCE_MS: u64 = 20_000;

/// How often one end of a connection writes at least, and how long it waits for the other, in milliseconds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pulse {
    pub heartbeat_ms: u64,
    pub silence_ms: u64,
}

impl Pulse {
    const USUAL: Pulse = Pulse { heartbeat_ms: HEARTBEAT_MS, silence_ms: SILENCE_MS };

    /// A member has to miss its master as soon as the controllers do.
    pub(crate) fn of_member(heartbeat_ms: u64) -> Pulse {
        Pulse { heartbeat_ms, silence_ms: (20 * heartbeat_ms).max(HEARTBEAT_MS) }
    }
}

/// The log as replication looks at it.
pub trait LogView {
    /// Where the oldest file begins.
    fn min(&self) -> u64;
    /// Where the last record ends.
    fn end(&self) -> u64;
    /// Up to here slaves may let consumers read.
    fn confirmed(&self) -> u64;
    /// Bytes of a file.
    fn segment_size(&self) -> u64;
}
