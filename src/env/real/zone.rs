//! Detects values of `TZ` that the C library does not know, or reads differently from Java.

use std::path::{Path, PathBuf};

/// Returns a warning if `TZ` may put this process's local time hours off.
pub(crate) fn zone_problem() -> Option<String> {
    let database = std::env::var_os("TZDIR").map_or_else(|| "/usr/share/zoneinfo".into(), PathBuf::from);
    problem_of(&std::env::var("TZ").ok()?, &database)
}

fn problem_of(value: &str, database: &Path) -> Option<String> {
    let name = value.strip_prefix(':').unwrap_or(value);
    let shown = value.escape_debug();
    let hours = name.strip_prefix("GMT").and_then(|offset| offset.strip_prefix(['+', '-']));
    if hours.is_some_and(|hours| hours.contains(|digit| matches!(digit, '1'..='9'))) {
        return Some(format!("Java and the C library put the time zone `TZ={shown}` on opposite sides of UTC"));
    }
    let is_utc = matches!(name, "" | "UTC" | "GMT" | "Etc/UTC" | "Etc/GMT" | "/etc/localtime");
    let is_known = is_utc || is_posix_rule(name) || database.join(name).is_file();
    (!is_known).then(|| format!("the time zone `TZ={shown}` is unknown on this machine, which takes it for UTC"))
}

/// An abbreviation and an offset, such as `CST-8` or `<+08>-8`.
fn is_posix_rule(text: &str) -> bool {
    let offset = match text.strip_prefix('<').and_then(|quoted| quoted.split_once('>')) {
        Some((_, offset)) => offset,
        None => text.trim_start_matches(|letter: char| letter.is_ascii_alphabetic()),
    };
    text.len() - offset.len() >= 3 && offset.trim_start_matches(['+', '-']).starts_with(|it: char| it.is_ascii_digit())
}
