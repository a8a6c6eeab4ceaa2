//! Waiting for what happens in the background. A test never sleeps for it.

use std::fmt::Debug;
use std::future::Future;
use std::panic::Location;
use std::time::{Duration, Instant};

/// How long a request, a connection or a stop may take before a test fails.
pub const LIMIT: Duration = Duration::from_secs(20);
/// The same for what another process has to say or do.
pub(super) const PROCESS_LIMIT: Duration = Duration::from_secs(30);
/// Ends a test that hangs. Some waits take seconds of CPU time, and other tests share the cores.
pub const HANG_LIMIT: Duration = Duration::from_secs(300);

/// The result of one attempt: `true`, `Some` and `Ok` end the wait. A failing test shows the last `Err`.
pub trait Attempt {
    type Value;

    fn into_result(self) -> Result<Self::Value, String>;
}

impl Attempt for bool {
    type Value = ();

    fn into_result(self) -> Result<(), String> {
        self.then_some(()).into_result()
    }
}

impl<T> Attempt for Option<T> {
    type Value = T;

    fn into_result(self) -> Result<T, String> {
        self.ok_or_else(String::new)
    }
}

impl<T, E: Debug> Attempt for Result<T, E> {
    type Value = T;

    fn into_result(self) -> Result<T, String> {
        self.map_err(|error| format!("{error:?}"))
    }
}

/// Tries until an attempt succeeds, and returns its value.
#[track_caller]
pub fn eventually<A: Attempt>(mut attempt: impl AsyncFnMut() -> A) -> impl Future<Output = A::Value> {
    let caller = Location::caller();
    async move {
        let started = Instant::now();
        loop {
            match attempt().await.into_result() {
                Ok(value) => return value,
                Err(last) => assert!(started.elapsed() < HANG_LIMIT, "waited in vain at {caller} {last}"),
            }
            tokio::time::sleep(backoff(started).max(Duration::from_millis(2))).await;
        }
    }
}

/// [`eventually`] for tests without a runtime. It blocks the thread, and with it any broker of this process.
#[track_caller]
pub fn eventually_blocking<A: Attempt>(mut attempt: impl FnMut() -> A) -> A::Value {
    let started = Instant::now();
    loop {
        let attempted = Instant::now();
        match attempt().into_result() {
            Ok(value) => return value,
            Err(last) => assert!(started.elapsed() < PROCESS_LIMIT, "waited in vain {last}"),
        }
        // An attempt that starts a process is repeated less often than one that reads a file.
        let pause = (attempted.elapsed() * 20).clamp(Duration::from_millis(5), Duration::from_millis(50));
        std::thread::sleep(pause + backoff(started));
    }
}

/// Grows with the wait, so that a wait for a timer does not take the cores from other tests.
fn backoff(started: Instant) -> Duration {
    (started.elapsed() / 8).min(Duration::from_millis(250))
}
