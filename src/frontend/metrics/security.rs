//! Metrics of TLS and access control.

use super::report::{Name, Report};
use crate::actors::security::AuditLog;
use crate::net::Entrance;

const EXPIRY: Name =
    ("metaq_certificate_expiry_timestamp_seconds", "When a certificate expires, in seconds since 1970.");
const CONNECTIONS: Name = ("metaq_refused_connections_total", "Connections refused over TLS or a PROXY header.");
const REQUESTS: Name = (
    "metaq_refused_requests_total",
    "Requests that access control refused, by reason: unsigned, credentials or rights.",
);

/// Adds the series of one server. `metaq console` has no audit log.
pub(crate) fn add_security(report: &mut Report, entrance: &Entrance, audit: Option<&AuditLog>) {
    for (side, end) in entrance.expiry().ends() {
        report.gauge(EXPIRY, &[("certificate", side)], end as f64);
    }
    report.counter(CONNECTIONS, &[], entrance.refused() as f64);
    for (reason, count) in audit.into_iter().flat_map(AuditLog::refusal_counts) {
        report.counter(REQUESTS, &[("reason", reason)], count as f64);
    }
}
