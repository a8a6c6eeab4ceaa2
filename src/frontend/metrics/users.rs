//! Usage metrics by user or, without access control, by address.

use super::report::{Name, Report};
use crate::frontend::Backend;
use crate::ops::admin::usage;

/// Maximum number of users with series. Those who have sent the most are chosen.
const USERS_MAX: usize = 100;

const REQUESTS: Name = (
    "metaq_user_requests_total",
    "Requests of a user, or without access control of an address. Only the top 100 senders have series.",
);
const SENT: Name = ("metaq_user_sent_bytes_total", "Bytes that count against a user's send rate.");
const WAITED: Name = ("metaq_user_waited_seconds_total", "Time that a user's sends have waited for its rate.");
const REFUSED: Name = ("metaq_user_refusals_total", "Sends and connections that a limit has refused.");
const CONNECTIONS: Name = ("metaq_user_connections", "Connections of a user.");
const TOPICS: Name = ("metaq_user_topics", "Topics that a user has created.");
const LIMIT: Name = ("metaq_user_limit", "A limit of a user.");

pub(super) fn add(report: &mut Report, backend: &Backend) {
    for it in usage::of_all(&backend.node, &backend.tables).iter().take(USERS_MAX) {
        let user = ("user", &*it.name);
        report.counter(REQUESTS, &[user], it.requests as f64);
        report.counter(SENT, &[user], it.sent_bytes as f64);
        report.counter(WAITED, &[user], it.waited_millis as f64 / 1_000.0);
        report.counter(REFUSED, &[user], it.refusals as f64);
        report.gauge(CONNECTIONS, &[user], it.connections as f64);
        report.gauge(TOPICS, &[user], it.topics as f64);
        let limits =
            [("send_rate", it.limits.send_rate), ("connections", it.limits.connections), ("topics", it.limits.topics)];
        for (name, limit) in limits {
            if let Some(limit) = limit {
                report.gauge(LIMIT, &[user, ("limit", name)], limit as f64);
            }
        }
    }
}
