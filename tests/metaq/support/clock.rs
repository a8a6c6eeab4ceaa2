//! A machine whose wall clock a test can set.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use futures::future::BoxFuture;
use metaq::env::{Clock, Env, Millis, real};

struct Settable(Arc<dyn Clock>, Arc<AtomicI64>);

impl Clock for Settable {
    fn now(&self) -> Millis {
        self.0.now().plus(self.1.load(Ordering::Relaxed))
    }

    fn steady(&self) -> Millis {
        self.0.steady()
    }

    fn monotonic(&self) -> Duration {
        self.0.monotonic()
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        self.0.sleep(duration)
    }
}

/// The real machine, and the error of its wall clock in ms.
pub fn machine() -> (Env, Arc<AtomicI64>) {
    let mut env = real::env();
    let error_ms = Arc::<AtomicI64>::default();
    env.clock = Arc::new(Settable(env.clock, Arc::clone(&error_ms)));
    (env, error_ms)
}
