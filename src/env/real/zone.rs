//! The time zone of this process, and the values of `TZ` that it misreads.

use std::sync::LazyLock;

use jiff::tz::TimeZone;

static LOCAL: LazyLock<Option<TimeZone>> = LazyLock::new(|| TimeZone::try_system().ok());

/// The zone of `TZ`, else the system's. An unknown zone is taken for UTC.
pub(crate) fn local_zone() -> TimeZone {
    LOCAL.clone().unwrap_or(TimeZone::UTC)
}

/// Returns a warning if `TZ` may put this process's local time hours off.
pub(crate) fn zone_problem() -> Option<String> {
    let value = std::env::var("TZ").ok()?;
    let name = value.strip_prefix(':').unwrap_or(&value);
    let shown = value.escape_debug();
    let hours = name.strip_prefix("GMT").and_then(|offset| offset.strip_prefix(['+', '-']));
    if hours.is_some_and(|hours| hours.contains(|digit| matches!(digit, '1'..='9'))) {
        return Some(format!("Java and the C library put the time zone `TZ={shown}` on opposite sides of UTC"));
    }
    // A machine without a time zone database does not know these either, and UTC is right for them.
    let is_utc = matches!(name, "" | "UTC" | "GMT" | "Etc/UTC" | "Etc/GMT" | "/etc/localtime");
    let is_known = is_utc || LOCAL.is_some();
    (!is_known).then(|| format!("the time zone `TZ={shown}` is unknown on this machine, which takes it for UTC"))
}
