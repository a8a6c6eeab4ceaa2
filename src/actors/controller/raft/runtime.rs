//! openraft's runtime on [`Env`], so that a simulation decides its time, its randomness and the order of its tasks.
//!
//! The functions of [`AsyncRuntime`] have no receiver. They find the `Env` in a task-local value, which [`scoped`] sets
//! around each call into openraft and which `spawn` passes on.

use std::fmt;
use std::future::Future;
use std::ops::{Add, AddAssign, Sub, SubAssign};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::FutureExt;
use futures::channel::oneshot;
use openraft_rt::AsyncRuntime;
use rand::SeedableRng;
use rand::rngs::SmallRng;

use super::channels::{Channels, Lock};
use crate::env::{BoxFuture, Env};

openraft_rt::task_local! {
    static ENV: Arc<Env>;
}

/// An offset added to the monotonic clock, which may begin at 0, because openraft subtracts timeouts from the current
/// time.
const CLOCK_BASE: Duration = Duration::from_secs(3600);

/// Runs `work`, which calls openraft, on `env`.
pub(super) fn scoped<F: Future>(env: &Arc<Env>, work: F) -> impl Future<Output = F::Output> + use<F> {
    ENV.scope(Arc::clone(env), work)
}

#[derive(Debug)]
pub(super) struct EnvRuntime;

impl AsyncRuntime for EnvRuntime {
    type JoinError = oneshot::Canceled;
    type JoinHandle<T: Send + 'static> = oneshot::Receiver<T>;
    type Sleep = BoxFuture<'static, ()>;
    type Instant = Moment;
    type TimeoutError = Elapsed;
    type Timeout<R, T: Future<Output = R> + Send> = Timeout<T>;
    type ThreadLocalRng = SmallRng;
    type Mpsc = Channels;
    type Watch = Channels;
    type Oneshot = Channels;
    type Mutex<T: Send + 'static> = Lock<T>;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + Send + 'static,
        T::Output: Send + 'static,
    {
        let (done, result) = oneshot::channel();
        spawn_boxed(Box::pin(future.map(|output| drop(done.send(output)))));
        result
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        // Rounded up to the clock's resolution: a task that woke early would spin.
        let millis = u64::try_from(duration.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX);
        ENV.with(|env| env.clock.sleep(Duration::from_millis(millis)))
    }

    fn sleep_until(deadline: Moment) -> Self::Sleep {
        Self::sleep(deadline - ENV.with(|env| Moment::of(env)))
    }

    fn timeout<R, F: Future<Output = R> + Send>(duration: Duration, future: F) -> Timeout<F> {
        Timeout { work: Box::pin(future), limit: Self::sleep(duration) }
    }

    fn timeout_at<R, F: Future<Output = R> + Send>(deadline: Moment, future: F) -> Timeout<F> {
        Timeout { work: Box::pin(future), limit: Self::sleep_until(deadline) }
    }

    /// Nothing aborts these tasks, so one without a result has panicked.
    fn is_panic(_: &oneshot::Canceled) -> bool {
        true
    }

    fn thread_rng() -> SmallRng {
        SmallRng::seed_from_u64(ENV.with(|env| env.rng.next_u64()))
    }

    fn new(_threads: usize) -> Self {
        EnvRuntime
    }

    fn block_on<F: Future<Output = T>, T>(&mut self, _: F) -> T {
        unreachable!("only openraft's own test suites block on a runtime")
    }
}

/// Spawns an openraft task, with the `Env` of the task that starts it.
fn spawn_boxed(task: BoxFuture<'static, ()>) {
    let env = ENV.get();
    if env.is_simulated() {
        // A panic fails the simulation.
        crate::env::spawn(scoped(&env, task));
        return;
    }
    // openraft asserts on what its peers send. One bad message must not stop the brokers of this process.
    crate::env::spawn(scoped(&env, async move {
        if let Err(panic) = crate::env::catch_panic(task).await {
            tracing::error!("a Raft task has panicked: {panic}");
        }
    }));
}

/// A time of the node's monotonic clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Moment(Duration);

impl Moment {
    pub(super) fn of(env: &Env) -> Moment {
        Moment(CLOCK_BASE + env.clock.monotonic())
    }
}

impl openraft_rt::Instant for Moment {
    fn now() -> Moment {
        ENV.with(|env| Moment::of(env))
    }

    fn checked_add(&self, duration: Duration) -> Option<Moment> {
        self.0.checked_add(duration).map(Moment)
    }

    fn checked_sub(&self, duration: Duration) -> Option<Moment> {
        self.0.checked_sub(duration).map(Moment)
    }
}

impl Add<Duration> for Moment {
    type Output = Moment;

    fn add(self, duration: Duration) -> Moment {
        Moment(self.0.saturating_add(duration))
    }
}

impl Sub<Duration> for Moment {
    type Output = Moment;

    fn sub(self, duration: Duration) -> Moment {
        Moment(self.0.saturating_sub(duration))
    }
}

impl Sub for Moment {
    type Output = Duration;

    fn sub(self, earlier: Moment) -> Duration {
        self.0.saturating_sub(earlier.0)
    }
}

impl AddAssign<Duration> for Moment {
    fn add_assign(&mut self, duration: Duration) {
        *self = *self + duration;
    }
}

impl SubAssign<Duration> for Moment {
    fn sub_assign(&mut self, duration: Duration) {
        *self = *self - duration;
    }
}

#[derive(Debug)]
pub(super) struct Elapsed;

impl fmt::Display for Elapsed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("timed out")
    }
}

pub(super) struct Timeout<F> {
    work: Pin<Box<F>>,
    limit: BoxFuture<'static, ()>,
}

impl<F: Future> Future for Timeout<F> {
    type Output = Result<F::Output, Elapsed>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        match self.work.as_mut().poll(cx) {
            Poll::Ready(output) => Poll::Ready(Ok(output)),
            Poll::Pending => self.limit.as_mut().poll(cx).map(|()| Err(Elapsed)),
        }
    }
}
