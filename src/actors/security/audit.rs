//! Logs refusals and administrative changes, with user and address.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};

use super::refused::RefusedConsumers;
use crate::access::{Denied, Need, Source, shown};
use crate::env::{Clock, LogLimit, Millis, Pass};
use crate::proto::body::changes::RecordedChange;
use crate::proto::remoting::{Reason, own_request, request};

/// The tracing target of audit lines, for filtering with `METAQ_LOG`.
const TARGET: &str = "metaq::audit_log";
const PERIOD: Duration = Duration::from_secs(10);
/// The most distinct refusals logged in one period. Changes have a separate limit, so a flood of refusals hides none.
const REFUSALS_MAX: u32 = 100;
const CHANGES_MAX: u32 = 1000;
const VALUES_CHARS_MAX: usize = 2_000;
const REASONS: [&str; 3] = ["unsigned", "credentials", "rights"];

pub(crate) struct AuditLog {
    clock: Arc<dyn Clock>,
    refusals: Mutex<Limit>,
    changes: Mutex<Limit>,
    counts: [AtomicU64; REASONS.len()],
    consumers: Mutex<RefusedConsumers>,
}

impl AuditLog {
    pub(crate) fn new(clock: &Arc<dyn Clock>) -> AuditLog {
        AuditLog {
            clock: Arc::clone(clock),
            refusals: Limit::new(REFUSALS_MAX),
            changes: Limit::new(CHANGES_MAX),
            counts: Default::default(),
            consumers: Mutex::default(),
        }
    }

    /// Counts and logs a refused request. `user` is the name that the request claims.
    pub(crate) fn refused(&self, source: impl Into<Source>, user: Option<&str>, code: i32, denied: &Denied) {
        self.counts[reason(denied)].fetch_add(1, Ordering::Relaxed);
        let Source { peer, claimed } = source.into();
        let user = shown(user.unwrap_or("-"));
        let why = denied.to_string();
        if let Some(Pass { held_back }) =
            self.pass(&self.refusals, (peer.ip(), claimed.map(|it| it.ip()), code, why.clone()))
        {
            let claimed = claimed.map(tracing::field::display);
            let request = name(code);
            tracing::warn!(target: TARGET, user, %peer, claimed, request, why, held_back, "refused a request");
        }
    }

    /// Remembers a refused request that may come from a consumer, for reports on its group.
    pub(crate) fn refused_consumer(&self, peer: SocketAddr, needs: &[Need<'_>], denied: &Denied) {
        self.consumers().note(peer, needs, denied, self.clock.monotonic_ms());
    }

    pub(crate) fn consumers(&self) -> MutexGuard<'_, RefusedConsumers> {
        self.consumers.lock()
    }

    /// Logs that a request with the inner credentials queried a user, and was not given the user's secret.
    pub(crate) fn withheld_secret(&self, peer: SocketAddr, code: i32) {
        if let Some(Pass { held_back }) = self.pass(&self.refusals, (peer.ip(), None, code, String::new())) {
            let cure = "Apache's proxy can check logins only with secretsForInnerClients=true";
            tracing::warn!(target: TARGET, %peer, held_back, "withheld a user's secret; {cure}");
        }
    }

    /// The number of refusals so far for each reason, whether or not they were logged.
    pub(crate) fn refusal_counts(&self) -> impl Iterator<Item = (&'static str, u64)> + use<'_> {
        REASONS.into_iter().zip(self.counts.iter().map(|count| count.load(Ordering::Relaxed)))
    }

    /// Logs that a request for an administrative change was permitted.
    pub(crate) fn permitted(&self, source: impl Into<Source>, user: Option<&str>, code: i32, what: &str) {
        let Source { peer, claimed } = source.into();
        let user = shown(user.unwrap_or("-"));
        if let Some(Pass { held_back }) =
            self.pass(&self.changes, (peer.ip(), claimed.map(|it| it.ip()), code, format!("{user} {what}")))
        {
            let claimed = claimed.map(tracing::field::display);
            let request = name(code);
            tracing::info!(target: TARGET, user, %peer, claimed, request, what, held_back, "administrative change");
        }
    }

    /// Logs a finished administrative change, with its outcome and its old and new values.
    pub(crate) fn changed(&self, source: Source, change: &RecordedChange) {
        let Source { peer, claimed } = source;
        let user = shown(change.user.as_deref().unwrap_or("-"));
        let what = shown(&change.resource());
        let request = &change.request;
        let outcome = shown(change.error.as_deref().unwrap_or("done"));
        let [old, new] = [&change.old, &change.new].map(|values| {
            let pairs = values.iter().map(|(key, value)| format!("{key}={value}"));
            Vec::from_iter(pairs).join(" ").chars().take(VALUES_CHARS_MAX).collect::<String>()
        });
        let line = (peer.ip(), claimed.map(|it| it.ip()), 0, format!("{user} {request} {what} {outcome} {old} {new}"));
        if let Some(Pass { held_back }) = self.pass(&self.changes, line) {
            let claimed = claimed.map(tracing::field::display);
            tracing::info!(target: TARGET, user, %peer, claimed, request, what, outcome, old, new, held_back, "administrative change");
        }
    }

    fn pass(&self, limit: &Mutex<Limit>, line: Line) -> Option<Pass> {
        limit.lock().pass(line, self.clock.monotonic_ms())
    }
}

/// The index in [`REASONS`] under which a refusal is counted.
fn reason(denied: &Denied) -> usize {
    match denied {
        Denied::Unsigned => 0,
        Denied::Withheld(_) => 1,
        _ if denied.reason() == Some(Reason::Unauthenticated) => 1,
        _ => 2,
    }
}

fn name(code: i32) -> String {
    request::name(code).or(own_request::name(code)).map_or_else(|| code.to_string(), str::to_owned)
}

type Line = (IpAddr, Option<IpAddr>, i32, String);

/// Rate-limits audit lines: each passes once a period, up to `lines_max` distinct ones. The next period's first line
/// reports how many were suppressed.
struct Limit {
    lines_max: u32,
    began: Millis,
    lines: u32,
    seen: LogLimit<Line>,
    held_back: u64,
}

impl Limit {
    fn new(lines_max: u32) -> Mutex<Limit> {
        Mutex::new(Limit { lines_max, began: Millis(0), lines: 0, seen: LogLimit::new(PERIOD), held_back: 0 })
    }

    fn pass(&mut self, line: Line, now: Millis) -> Option<Pass> {
        let mut held_back = None;
        if now.since(self.began) >= PERIOD.as_millis() as u64 {
            self.began = now;
            self.lines = 0;
            self.seen = LogLimit::new(PERIOD);
            held_back = Some(std::mem::take(&mut self.held_back)).filter(|lines| *lines > 0);
        }
        if self.lines == self.lines_max || self.seen.pass(line, now).is_none() {
            self.held_back += 1;
            return None;
        }
        self.lines += 1;
        Some(Pass { held_back })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_of_different_lines_is_counted() {
        let mut limit = Limit::new(3).into_inner();
        let line = |number: i32| ([10, 0, 0, 1].into(), None, number, String::new());
        let passed: Vec<i32> =
            [1, 1, 2, 3, 4, 5].into_iter().filter(|n| limit.pass(line(*n), Millis(5)).is_some()).collect();
        assert_eq!(passed, [1, 2, 3]);
        assert_eq!(limit.pass(line(1), Millis(10_000)), Some(Pass { held_back: Some(3) }));
    }
}
