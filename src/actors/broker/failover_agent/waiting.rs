//! Logs why a starting broker has not joined its replica group yet.

use crate::actors::failover::Failover;
use crate::env::Millis;
use crate::ha::member::Member;

/// A broker that waits to join its replica group logs why after this time, and again only if the reason changes.
const LOG_AFTER_MS: u64 = 2_000;
/// Replaces [`LOG_AFTER_MS`] while the broker copies the master's log. The reason then includes the progress of the
/// copy, so it changes constantly.
const LOG_PROGRESS_AFTER_MS: u64 = 30_000;

pub(super) struct WaitLog {
    last_checked: Millis,
    last_logged: String,
}

impl WaitLog {
    pub(super) fn new(now: Millis) -> WaitLog {
        WaitLog { last_checked: now, last_logged: String::new() }
    }

    pub(super) fn note(&mut self, member: &Member, failover: &Failover, now: Millis) {
        let pause_ms = if member.is_copying_manual_master() { LOG_PROGRESS_AFTER_MS } else { LOG_AFTER_MS };
        if !member.is_waiting_to_join() || now.since(self.last_checked) < pause_ms {
            return;
        }
        let troubles = failover.links.troubles();
        let awaited = match member.awaited() {
            Some(awaited) => awaited.to_owned(),
            None if troubles.is_empty() => "the controllers".to_owned(),
            None => format!("a majority of the controllers; these do not respond: {}", troubles.join(", ")),
        };
        if awaited != self.last_logged {
            tracing::info!("before it joins its group, this broker waits for {}", awaited.escape_debug());
        }
        *self = WaitLog { last_checked: now, last_logged: awaited };
    }
}
