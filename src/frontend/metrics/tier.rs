//! Metrics of object storage.

use super::report::{Name, Report};
use crate::proto::tier::TierStatus;

const BYTES: Name = ("metaq_tier_bytes", "Bytes of this store's objects in the bucket.");
const LAG: Name = ("metaq_tier_lag_bytes", "Bytes of the commit log that are not packed yet.");
const AGE: Name = ("metaq_tier_backup_age_seconds", "How long ago a backup last held everything; 0 at an idle master.");
const ERRORS: Name = ("metaq_tier_errors", "Kinds of work with the bucket that fail at present.");
const REQUESTS: Name = ("metaq_tier_requests_total", "Requests to the bucket.");
const TRAFFIC: Name = ("metaq_tier_transferred_bytes_total", "Bytes read from the bucket and written to it.");

pub(super) fn add(report: &mut Report, status: &TierStatus) {
    report.gauge(BYTES, &[], status.bytes as f64);
    report.gauge(LAG, &[], status.lag_bytes as f64);
    report.gauge(ERRORS, &[], status.errors.len() as f64);
    if let Some(age) = status.backup_age_ms {
        report.gauge(AGE, &[], age as f64 / 1e3);
    }
    report.counter(REQUESTS, &[], status.requests as f64);
    report.counter(TRAFFIC, &[("direction", "read")], status.bytes_read as f64);
    report.counter(TRAFFIC, &[("direction", "written")], status.bytes_written as f64);
}
