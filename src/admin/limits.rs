//! Parses and prints a user's limits (quotas).

use anyhow::Result;
use clap::Args;

use super::text::count;
use super::{Cluster, Failure};
use crate::proto::body::access::UserLimits;

/// Size units, in the order in which they are tried for output: decimal units are preferred where they divide evenly.
const UNITS: [(&str, i64); 7] = [
    ("GB", 1_000_000_000),
    ("MB", 1_000_000),
    ("GiB", 1 << 30),
    ("MiB", 1 << 20),
    ("KB", 1_000),
    ("KiB", 1 << 10),
    ("B", 1),
];
const NONE: &str = "none";

#[derive(Debug, Args)]
pub struct LimitArgs {
    /// Bytes that it may send a second to each replica group, such as `10MB`, or `none`
    #[arg(long, value_name = "SIZE", value_parser = rate, allow_hyphen_values = true)]
    send_rate: Option<i64>,
    /// Connections that it may have at each replica group, or `none`
    #[arg(long, value_name = "N", value_parser = number, allow_hyphen_values = true)]
    connections: Option<i64>,
    /// Topics that it may create at each replica group, or `none`
    #[arg(long, value_name = "N", value_parser = number, allow_hyphen_values = true)]
    topics: Option<i64>,
}

impl LimitArgs {
    pub(super) fn asked(&self) -> UserLimits {
        UserLimits { send_rate: self.send_rate, connections: self.connections, topics: self.topics }
    }
}

/// Parses a count limit. `none` becomes 0, as on the wire.
fn number(text: &str) -> Result<i64, &'static str> {
    match text {
        NONE => Ok(0),
        _ => text.parse().ok().filter(|number| *number > 0).ok_or("it is neither a whole number from 1 nor `none`"),
    }
}

pub(super) fn rate(text: &str) -> Result<i64, &'static str> {
    if text == NONE {
        return Ok(0);
    }
    let size = text.strip_suffix("/s").unwrap_or(text);
    let (digits, unit) = size.split_at(size.find(|c: char| c.is_alphabetic() || c == ' ').unwrap_or(size.len()));
    if text.ends_with("/s") && !unit.ends_with(['B', 'b']) {
        return Err("it reads as messages a second, but the limit counts bytes; write a size such as `5MB`");
    }
    let bytes = digits
        .parse::<f64>()
        .ok()
        .zip(unit_bytes(unit.trim()))
        .map(|(number, factor)| (number * factor as f64).round());
    let bytes = bytes.filter(|bytes| (1e3..=1e15).contains(bytes));
    bytes.map(|bytes| bytes as i64).ok_or("it is neither `none` nor a size from 1KB, in KB, MB, GB, KiB, MiB or GiB")
}

/// The bytes in a size unit. The `B` is optional, and case is ignored. `Mb` and a lone `b` are refused, because they
/// mean bits.
fn unit_bytes(unit: &str) -> Option<i64> {
    if unit == "b" || unit.ends_with('b') && unit.starts_with(char::is_uppercase) {
        return None;
    }
    let name = format!("{}B", unit.strip_suffix(['B', 'b']).unwrap_or(unit));
    UNITS.iter().find(|(known, _)| known.eq_ignore_ascii_case(&name)).map(|(_, factor)| *factor)
}

/// Formats a rate so that [`rate`] parses it back exactly.
pub(super) fn rate_text(bytes: i64) -> String {
    let (unit, factor) = UNITS.into_iter().find(|(_, factor)| bytes % factor == 0).unwrap_or(("B", 1));
    format!("{}{unit}", bytes / factor)
}

/// Formats a user's limits for display. `None` if the user has none.
pub(super) fn text(UserLimits { send_rate, connections, topics }: UserLimits) -> Option<String> {
    let rate = send_rate.map(|rate| format!("{}/s", rate_text(rate)));
    let parts = [rate, connections.map(|it| count(it, "connection")), topics.map(|it| count(it, "topic"))];
    Some(Vec::from_iter(parts.into_iter().flatten()).join(", ")).filter(|text| !text.is_empty())
}

/// Checks that the master has stored a user's limits. Apache's brokers silently drop them.
pub(super) async fn confirm(cluster: &Cluster, master: &str, user: &str, asked: UserLimits) -> Result<()> {
    if UserLimits::default().changed_by(asked).is_ok_and(|set| set.is_empty()) {
        return Ok(());
    }
    let (users, _) = cluster.admin.users_at(master).await?;
    if users.iter().any(|it| it.username.as_deref() == Some(user) && it.limits.is_empty()) {
        Err(Failure::refused(format!("{master} does not support limits for users"))
            .hint("that needs a broker of metaq")
            .into())
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_are_read_as_they_are_written() {
        for (text, bytes) in [("10MB", 10_000_000), ("1MiB", 1 << 20), ("1500KB", 1_500_000), ("1001B", 1_001)] {
            assert_eq!((rate(text), rate_text(bytes).as_str()), (Ok(bytes), text));
        }
        assert_eq!(["1.5 MB/s", "2kB", "4096", "none"].map(|text| rate(text).unwrap()), [1_500_000, 2_000, 4_096, 0]);
        for bad in ["", "0", "10", "-1MB", "10Mb", "NaN", "1e99", "fast"] {
            assert!(rate(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn a_rate_takes_short_units_and_no_count_of_messages() {
        assert_eq!(["10M", "10mb", "10Mi"].map(|text| rate(text).unwrap()), [10_000_000, 10_000_000, 10 << 20]);
        for messages in ["5000/s", "5k/s"] {
            assert!(rate(messages).unwrap_err().contains("messages"), "{messages}");
        }
    }
}
