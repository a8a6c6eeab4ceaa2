//! Measures how long a broker takes to stop, to restart, and to recover from a crash.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use serde_json::{Value, json};

use super::local::{DataFolder, Ground, PrivateBroker};
use super::measured::span;
use crate::cli::support::output::{say, tell};
use crate::env::real::process;

/// How long a broker takes to stop, to start after that, and to start after a crash.
pub struct Restart {
    stop: Duration,
    /// The time until `ready` after a clean stop.
    after_stop: Duration,
    after_crash: Duration,
    /// The broker's anonymous memory after that start, in bytes.
    memory: u64,
}

impl Restart {
    /// Stops `broker`, starts it, kills it, and starts it again. `sends` runs before the kill, so that crash recovery
    /// has work to do.
    ///
    /// # Errors
    /// If one of the starts fails.
    pub fn measure(
        ground: &Ground,
        folder: &Arc<DataFolder>,
        broker: PrivateBroker,
        sends: impl FnOnce(&PrivateBroker) -> Result<()>,
    ) -> Result<(Restart, PrivateBroker)> {
        let clock = &ground.env.clock;
        tell!("restart …");
        let began = clock.monotonic();
        drop(broker);
        let stop = clock.monotonic() - began;
        let broker = PrivateBroker::start_in(ground, folder, &[])?;
        let after_stop = broker.ready_after;
        let memory = process::anonymous_memory(broker.process())?;
        sends(&broker)?;
        broker.kill()?;
        let broker = PrivateBroker::start_in(ground, folder, &[])?;
        Ok((Restart { stop, after_stop, after_crash: broker.ready_after, memory }, broker))
    }

    /// Prints the results as text.
    pub fn print(&self) {
        let [stop, after_stop, after_crash] =
            [self.stop, self.after_stop, self.after_crash].map(|time| span(time.as_secs_f64() * 1e6));
        say!("{:<24} stop {stop}  ready after a clean stop {after_stop}  ready after a crash {after_crash}", "restart");
        say!("{:<24} {:.1} MB anonymous", "after the start", self.memory as f64 / 1e6);
    }

    /// The result for `--json`.
    pub fn to_json(&self) -> Value {
        json!({
            "stopSeconds": self.stop.as_secs_f64(),
            "readySeconds": self.after_stop.as_secs_f64(),
            "readyAfterCrashSeconds": self.after_crash.as_secs_f64(),
            "anonymousBytes": self.memory,
        })
    }
}
