//! Limits and schedules cold reads: requests that have to read from the disk rather than the page cache.
//!
//! A broker has [`READERS_MAX`] permits, granted in FIFO order. A connection asks for at most [`LANE_WIDTH`] at a time,
//! so one with a thousand cold pulls cannot starve one with a single query.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;

use futures::future::{Either, select};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

use crate::env::{Canary, Disk, Env, catch_panic, offload, spawn};
use crate::net::Gauge;

/// The most threads that read from the disk for clients at once. Each submits all records of its pull to the device
/// together.
const READERS_MAX: usize = 16;
/// The most cold reads of one connection at a time, including results that it has not taken yet.
const LANE_WIDTH: usize = 4;

/// A broker's permits for reads that have to wait for the disk.
pub(crate) struct ColdReads {
    env: Env,
    readers: Arc<Semaphore>,
}

/// One connection's share of the broker's permits for reads that have to wait for the disk.
#[derive(Clone)]
pub(crate) struct Lane {
    disk: Arc<dyn Disk>,
    readers: Arc<Semaphore>,
    own: Arc<Semaphore>,
    /// The connection's permits for reads from object storage. They are separate, so that no local read waits for one.
    pub(super) fetches: Arc<Semaphore>,
    /// The broker's memory budget for unwritten responses.
    responses: Option<Arc<Gauge>>,
}

impl ColdReads {
    pub(super) fn new(env: &Env) -> ColdReads {
        ColdReads { env: env.clone(), readers: Arc::new(Semaphore::new(READERS_MAX)) }
    }

    /// Creates the lane, a share of the permits for disk reads, for a new connection.
    pub(crate) fn lane(&self, responses: Option<Arc<Gauge>>) -> Lane {
        let width = if self.env.canary(Canary::ColdReadsUnfair) { Semaphore::MAX_PERMITS } else { LANE_WIDTH };
        let disk = Arc::clone(&self.env.disk);
        let readers = Arc::clone(&self.readers);
        Lane {
            disk,
            readers,
            own: Arc::new(Semaphore::new(width)),
            fetches: Arc::new(Semaphore::new(LANE_WIDTH)),
            responses,
        }
    }
}

impl Lane {
    /// A copy of this connection's share of the disk-read permits, whose reads ignore the memory budget for unwritten
    /// responses. Use it for results that a session does not collect while that budget is exhausted: if they were
    /// charged to it, it would stay exhausted.
    pub(crate) fn unmetered(&self) -> Lane {
        Lane { responses: None, ..self.clone() }
    }

    /// Runs `read`, whose result is small, on a thread that may block.
    pub(crate) async fn run<T: Send + 'static>(&self, read: impl FnOnce() -> T + Send + 'static) -> T {
        self.unmetered().run_for_response(read, |_| 0).await
    }

    /// Runs `read` on a thread that may block, once the response budget has room. The result's size, given by `bytes`,
    /// is charged to that budget.
    pub(crate) async fn run_for_response<T: Send + 'static>(
        &self,
        read: impl FnOnce() -> T + Send + 'static,
        bytes: fn(&T) -> usize,
    ) -> T {
        let _own = self.own.acquire().await;
        let lane = self.clone();
        let (mut send, result) = oneshot::channel();
        // Read in a separate task: a session whose peer does not read stops polling, and must not hold a permit
        // meanwhile.
        spawn(async move {
            let _place = match select(Box::pin(send.closed()), Box::pin(lane.place())).await {
                Either::Left(_) => return,
                Either::Right((place, _)) => place,
            };
            let outcome = catch_panic(Box::pin(offload(&*lane.disk, async move { read() }))).await;
            let charge = lane.responses.map(|responses| responses.charge(outcome.as_ref().map_or(0, bytes)));
            let _ = send.send((outcome, charge));
        });
        // Resume a panic in the caller, as if the read had run there on cached pages.
        result.await.expect("the task responds to a caller that waits").0.unwrap_or_else(|panic| panic.resume())
    }

    async fn place(&self) -> Option<OwnedSemaphorePermit> {
        loop {
            let place = Arc::clone(&self.readers).acquire_owned().await.ok();
            let Some(responses) = self.responses.as_ref().filter(|responses| responses.is_full()) else { return place };
            drop(place);
            let mut waiting = responses.charge(0);
            poll_fn(|cx| if waiting.poll_full(cx) { Poll::Pending } else { Poll::Ready(()) }).await;
        }
    }
}
