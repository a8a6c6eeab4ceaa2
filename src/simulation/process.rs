//! A simulated process: its clock, its random numbers, and whether it runs, stalls or has died.

use std::future::{pending, poll_fn};
use std::net::IpAddr;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use parking_lot::Mutex;
use rand::rngs::SmallRng;
use rand::{Rng as _, SeedableRng};

use super::disk::{Drive, ProcessDisk};
use super::net::Sockets;
use crate::disk_model::Choose;
use crate::env::{BoxFuture, Clock, Env, Millis, Rng};

/// The wall-clock time at which each run begins: 2027-01-01 12:00 UTC.
pub(super) const EPOCH: Millis = Millis(1_798_804_800_000);

/// Seeded random numbers.
pub(super) struct Dice(Mutex<SmallRng>);

impl Dice {
    pub fn new(seed: u64) -> Dice {
        Dice(Mutex::new(SmallRng::seed_from_u64(seed)))
    }

    /// Dice whose throws do not change the later ones of these.
    pub fn split(&self) -> Dice {
        Dice::new(self.next_u64())
    }

    /// A time in whole milliseconds, from `least` to `most`.
    pub fn between(&self, least: Duration, most: Duration) -> Duration {
        least + Duration::from_millis(self.below(most.saturating_sub(least).as_millis() as u64 + 1))
    }
}

impl Rng for Dice {
    fn next_u64(&self) -> u64 {
        self.0.lock().next_u64()
    }
}

impl Choose for Dice {
    fn choose(&mut self, count: u64) -> u64 {
        self.below(count)
    }
}

/// A checksum of all bytes that the processes of a run have sent, and of when they did.
#[derive(Clone, Default)]
pub(super) struct Digest(Arc<Mutex<crc32fast::Hasher>>);

impl Digest {
    pub fn add(&self, at: Duration, bytes: &[u8]) {
        let mut hasher = self.0.lock();
        hasher.update(&(at.as_millis() as u64).to_be_bytes());
        hasher.update(bytes);
    }

    pub fn value(&self) -> u32 {
        self.0.lock().clone().finalize()
    }
}

/// One run of a machine's program. Cheap to clone.
///
/// A dead process has no effect on anything. tokio drops its tasks in an order that depends on earlier runs, and outside
/// the simulated time.
#[derive(Clone)]
pub(super) struct Process {
    pub ip: IpAddr,
    pub dice: Arc<Dice>,
    pub sockets: Arc<Mutex<Sockets>>,
    pub digest: Digest,
    state: Arc<Mutex<State>>,
}

enum State {
    Running,
    /// Has the tasks that wait for the end of the stall.
    Stalled(Vec<Waker>),
    /// Has the time of the death.
    Dead(Duration),
}

impl Process {
    pub fn new(ip: IpAddr, dice: Dice, digest: Digest) -> Process {
        let state = Arc::new(Mutex::new(State::Running));
        Process { ip, dice: Arc::new(dice), sockets: Arc::default(), digest, state }
    }

    pub fn env(&self, drive: &Drive) -> Env {
        let disk = Arc::new(ProcessDisk { drive: drive.clone(), process: self.clone() });
        Env::new(Arc::new(self.clone()), Arc::new(self.clone()), disk, self.dice.clone())
    }

    pub fn is_alive(&self) -> bool {
        !matches!(*self.state.lock(), State::Dead(_))
    }

    pub fn kill(&self, now: Duration) {
        let _before = std::mem::replace(&mut *self.state.lock(), State::Dead(now));
    }

    /// Holds back the process's timers, fsyncs and sockets until [`Process::resume`].
    pub fn stall(&self) {
        *self.state.lock() = State::Stalled(Vec::new());
    }

    pub fn resume(&self) {
        let before = std::mem::replace(&mut *self.state.lock(), State::Running);
        if let State::Stalled(waiting) = before {
            waiting.into_iter().for_each(Waker::wake);
        }
    }

    /// Ready unless the process is stalled or dead.
    pub fn poll_running(&self, cx: &mut Context<'_>) -> Poll<()> {
        match &mut *self.state.lock() {
            State::Running => return Poll::Ready(()),
            State::Stalled(waiting) => waiting.push(cx.waker().clone()),
            State::Dead(_) => {}
        }
        Poll::Pending
    }

    pub async fn running(&self) {
        poll_fn(|cx| self.poll_running(cx)).await;
    }
}

impl Clock for Process {
    fn now(&self) -> Millis {
        EPOCH.plus(self.monotonic().as_millis() as i64)
    }

    fn monotonic(&self) -> Duration {
        if let State::Dead(at) = *self.state.lock() {
            return at;
        }
        turmoil::sim_elapsed().unwrap_or_default()
    }

    #[allow(clippy::disallowed_methods, reason = "tokio's time is the simulated one")]
    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        if !self.is_alive() {
            return Box::pin(pending());
        }
        let timer = tokio::time::sleep(duration);
        let process = self.clone();
        Box::pin(async move {
            timer.await;
            process.running().await;
        })
    }
}
