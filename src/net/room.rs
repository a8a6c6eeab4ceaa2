//! Bounds the bytes of incomplete frames over all connections of a server.
//!
//! The first half of the bound counts bytes that have arrived, so an announced length alone takes nothing from others. Once
//! that half is used, a frame grows only after it has reserved its whole length in the second half. Such a frame needs
//! nothing more to complete, so frames cannot deadlock.

use std::sync::Arc;
use std::task::{Context, Poll};

use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::gauge::{Charge, Gauge};
use crate::proto::remoting::frame;

/// The bytes by which a frame may always grow without a reservation. Heartbeats, pulls and small sends are shorter.
const SMALL_BYTES: usize = 2 * 1024;
/// The unit of reservations.
const UNIT_BYTES: usize = 1024;

/// The memory for incomplete frames that all connections share.
#[derive(Clone)]
pub(super) struct Room {
    arrived: Arc<Gauge>,
    reservable: Arc<Semaphore>,
    units: u32,
}

/// One connection's share of a [`Room`].
pub(super) struct FrameRoom {
    room: Room,
    arrived: Charge,
    /// The bytes of the current frame that had arrived when the first half of the bound was used up.
    short_since: Option<usize>,
    claim: Claim,
}

enum Claim {
    None,
    Waiting(BoxFuture<'static, Option<OwnedSemaphorePermit>>),
    /// The reservation is released on drop.
    Granted {
        _room: Option<OwnedSemaphorePermit>,
    },
}

impl Room {
    /// Room for `bytes`. A frame that is larger than the second half reserves all of it.
    pub fn new(bytes: usize) -> Room {
        let units = u32::try_from(bytes / 2 / UNIT_BYTES).unwrap_or(u32::MAX).clamp(1, u32::MAX >> 4);
        Room { arrived: Gauge::new(bytes / 2), reservable: Arc::new(Semaphore::new(units as usize)), units }
    }

    /// The bytes of incomplete frames that count against the first half of the bound.
    pub fn arrived(&self) -> usize {
        self.arrived.used()
    }

    /// Creates the share of a new connection.
    pub fn for_connection(&self) -> FrameRoom {
        FrameRoom { room: self.clone(), arrived: self.arrived.charge(0), short_since: None, claim: Claim::None }
    }

    /// Whether frames need a reservation to grow.
    pub fn is_short(&self) -> bool {
        self.arrived.is_full()
    }
}

impl FrameRoom {
    /// How many bytes the connection may read, given its incomplete frame `partial`. After `None`, the task is woken
    /// once it may continue. Reservations are granted in FIFO order.
    pub fn allowance(&mut self, partial: &[u8], cx: &mut Context<'_>) -> Option<usize> {
        if !self.room.is_short() {
            self.next_frame();
            return Some(usize::MAX);
        }
        if partial.len() < *self.short_since.get_or_insert(partial.len()) + SMALL_BYTES {
            return Some(SMALL_BYTES);
        }
        // An invalid length is ignored here: the session closes the connection when it parses the frame.
        let len = frame::announced_len(partial).ok().flatten().unwrap_or(partial.len());
        if matches!(self.claim, Claim::None) {
            let units = u32::try_from(len.div_ceil(UNIT_BYTES)).unwrap_or(u32::MAX).min(self.room.units);
            let asked = Arc::clone(&self.room.reservable).acquire_many_owned(units);
            // The semaphore is never closed.
            self.claim = Claim::Waiting(Box::pin(asked.map(Result::ok)));
        }
        if let Claim::Waiting(asked) = &mut self.claim {
            match asked.poll_unpin(cx) {
                Poll::Ready(room) => self.claim = Claim::Granted { _room: room },
                Poll::Pending if self.arrived.poll_full(cx) => return None,
                Poll::Pending => return self.allowance(partial, cx),
            }
        }
        Some(len.saturating_sub(partial.len()).max(1))
    }

    /// Releases the reservation of a completed frame. The next frame needs its own.
    pub fn next_frame(&mut self) {
        self.claim = Claim::None;
        self.short_since = None;
    }

    /// Records that the connection keeps `bytes` until it is polled again.
    pub fn hold(&mut self, bytes: usize) {
        self.arrived.set(bytes);
    }

    /// Whether the connection is not read for lack of room.
    pub fn is_waiting(&self) -> bool {
        matches!(self.claim, Claim::Waiting(_))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: usize = 1 << 20;

    /// Offers the connection up to `bytes` of a frame of `len`; returns how many it holds then.
    fn feed(room: &mut FrameRoom, len: usize, bytes: usize) -> usize {
        let mut partial = (len as u32 - 4).to_be_bytes().to_vec();
        let mut cx = Context::from_waker(std::task::Waker::noop());
        while let Some(allowed) = room.allowance(&partial, &mut cx).filter(|_| partial.len() < bytes) {
            partial.resize(partial.len().saturating_add(allowed).min(bytes), 0);
        }
        room.hold(partial.len());
        partial.len()
    }

    #[test]
    fn only_bytes_that_arrived_count_until_room_is_short() {
        let room = Room::new(20 * MIB);
        let mut stalled: Vec<_> = (0..33).map(|_| room.for_connection()).collect();
        assert!(stalled.iter_mut().all(|each| feed(each, 16 * MIB, 70_000) == 70_000));
        assert_eq!(feed(&mut room.for_connection(), 200_000, 200_000), 200_000);

        let [mut a, mut b, mut c, mut d] = [(); 4].map(|()| room.for_connection());
        feed(&mut a, 16 * MIB, 9 * MIB);
        assert!(room.is_short());
        assert_eq!(feed(&mut b, 6 * MIB, MIB), MIB, "it has a reservation");
        assert_eq!(feed(&mut c, 6 * MIB, MIB), 4 + SMALL_BYTES, "no room for a second one");
        assert_eq!(feed(&mut d, MIB, MIB), 4 + SMALL_BYTES, "in the order in which they asked");
        assert_eq!(feed(&mut room.for_connection(), 1_000, 1_000), 1_000, "small frames never wait");
        b.next_frame();
        assert_eq!(feed(&mut c, 6 * MIB, 100_000), 100_000);
        assert_eq!(feed(&mut b, 6 * MIB, MIB), 4 + SMALL_BYTES, "the next frame needs its own reservation");
        drop(a);
        assert_eq!(feed(&mut b, 6 * MIB, MIB), MIB, "room is no longer short");
    }
}
