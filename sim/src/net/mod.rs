//! The simulated network, which behaves like TCP.
//!
//! - Bytes arrive in order, in pieces of any size, after the link's latency. A write blocks when the peer does not
//!   read.
//! - A connect to a closed port is refused after a round trip. A connect to an unreachable machine times out.
//! - FIN and reset travel like data, and can be delayed.
//! - The kernel closes the sockets of a killed process: with a FIN, or with a reset if bytes were unread.
//! - A machine that lost power sends nothing. After it is back, it responds to segments of old connections with a
//!   reset.
//! - Segments on a cut link are retransmitted with backoff, until the sender times out.
//!
//! An end of a connection is in one of seven states: connecting (SYN sent), open, half-closed by this side, half-closed
//! by the peer, failed (reset or timed out), closed (the kernel still sends what was written), and half-open (the peer
//! lost power, or a middlebox dropped the connection).
//!
//! These faults can be injected:
//!
//! - Links are cut or clogged, in one direction or both, also as partitions ([`Shape`]).
//! - A link's latency, loss, bandwidth or segment size gets worse.
//! - Ports refuse or ignore connections.
//! - Name resolution fails, is slow, or returns a wrong address.
//! - A machine has too few sockets, a short accept backlog or a small receive window.
//! - A middlebox drops or resets connections.
//! - Frames are dropped, delayed, duplicated or corrupted ([`FrameRule`]).
//!
//! The handles of a dead process do nothing.

mod connection;
mod door;
mod events;
#[cfg(test)]
mod fault_tests;
mod faults;
mod frames;
mod link;
mod names;
mod network;
mod shapes;
#[cfg(test)]
mod tests;

pub use door::SimNet;
pub use faults::Barred;
pub(crate) use faults::PortFilter;
pub(crate) use frames::request_name;
pub use frames::{FrameFault, FrameRule, Frames};
pub use link::{LinkSettings, LinkState, Quality, Spread};
pub use network::Network;
pub use shapes::Shape;
