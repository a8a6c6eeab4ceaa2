//! Metrics of standby lag. The leading controller exports them for all standbys, and each standby for itself.

use std::time::Duration;

use super::Site;
use crate::frontend::metrics::Report;
use crate::proto::standby::StandbyLag;

/// How long a scrape waits for the servers' thread.
const LIMIT: Duration = Duration::from_secs(1);

const LAG: (&str, &str) = (
    "metaq_standby_lag_seconds",
    "What was sent within this time may be missing at the standby; +Inf without a whole copy.",
);
const BYTES: (&str, &str) = ("metaq_standby_lag_bytes", "Bytes of the master's log that the standby lacks.");
const OFFSETS: (&str, &str) = ("metaq_standby_offsets_lag_seconds", "The age of the standby's consumer offsets.");
const SILENCE: (&str, &str) =
    ("metaq_standby_silent_seconds", "For how long the standby and the leading controller have not heard each other.");

pub(super) async fn lags(site: &Site) -> Vec<StandbyLag> {
    let Some(servers) = site.servers.get() else { return Vec::new() };
    if let Some(status) = &servers.standby {
        return status().lags;
    }
    let Some(leader) = servers.controller.as_ref().filter(|it| it.status().is_leader) else { return Vec::new() };
    match site.env.clock.timeout(LIMIT, leader.standby_lags()).await {
        Some(lags) => lags.unwrap_or_default(),
        None => Vec::new(),
    }
}

pub(super) fn add(report: &mut Report, lags: &[StandbyLag]) {
    let seconds = |ms: Option<u64>| ms.map_or(f64::INFINITY, |ms| ms as f64 / 1000.0);
    for lag in lags {
        let labels = [("standby", lag.standby.as_str()), ("node_id", lag.broker.as_str())];
        report.gauge(LAG, &labels, seconds(lag.behind_ms));
        report.gauge(OFFSETS, &labels, seconds(lag.offsets_behind_ms));
        report.gauge(SILENCE, &labels, seconds(Some(lag.silent_ms)));
        if let Some(bytes) = lag.bytes {
            report.gauge(BYTES, &labels, bytes as f64);
        }
    }
}
