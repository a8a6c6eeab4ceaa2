//! Names of index files: the local time at which they were made, `yyyyMMddHHmmssSSS`.

use jiff::civil::DateTime;
use jiff::tz::Offset;
use jiff::{SignedDuration, Timestamp};

use crate::env::Millis;

const DIGITS: usize = 17;

/// The name for an index file that is created at `now`, in the time zone `utc_offset_seconds` ahead of UTC. It sorts
/// after `newest`, the name of the newest existing file.
///
/// Files are ordered by name, so a clock that was set back (or the hour that summer time repeats) must not produce a
/// smaller one: then the name is one millisecond past the newest.
pub(super) fn next_name(now: Millis, utc_offset_seconds: i32, newest: Option<&str>) -> String {
    let name = format(local_time(now, utc_offset_seconds));
    match newest {
        Some(newest) if *newest >= *name => successor(newest),
        _ => name,
    }
}

/// Whether `name` is that of an index file: 17 digits.
pub(super) fn is_index_name(name: &str) -> bool {
    name.len() == DIGITS && name.bytes().all(|byte| byte.is_ascii_digit())
}

fn local_time(now: Millis, utc_offset_seconds: i32) -> DateTime {
    let instant = Timestamp::from_millisecond(now.0).unwrap_or(Timestamp::UNIX_EPOCH);
    Offset::from_seconds(utc_offset_seconds).unwrap_or(Offset::UTC).to_datetime(instant)
}

fn format(at: DateTime) -> String {
    // A time before year 0 cannot be named; its digits do not matter, they only have to be digits.
    let name = at.strftime("%Y%m%d%H%M%S%3f").to_string();
    if is_index_name(&name) { name } else { "0".repeat(DIGITS) }
}

/// Returns the file name one millisecond after `name`, or the next number if `name` is not a valid time.
fn successor(name: &str) -> String {
    let number = name.parse::<u64>().unwrap_or(0);
    parse(number)
        .and_then(|at| at.checked_add(SignedDuration::from_millis(1)).ok())
        .map(format)
        .filter(|next| **next > *name)
        .unwrap_or_else(|| format!("{:0DIGITS$}", number + 1))
}

fn parse(number: u64) -> Option<DateTime> {
    let year = (number / 10u64.pow(13)) as i16;
    let [month, day, hour, minute, second] = [11, 9, 7, 5, 3].map(|place| (number / 10u64.pow(place) % 100) as i8);
    DateTime::new(year, month, day, hour, minute, second, (number % 1000) as i32 * 1_000_000).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_local_times() {
        assert_eq!(next_name(Millis(1_700_000_000_000), 0, None), "20231114221320000");
        assert_eq!(next_name(Millis(1_700_000_000_123), 8 * 3600, None), "20231115061320123");
        assert_eq!(next_name(Millis(1_700_000_000_000), -(23 * 3600), Some("20231113231319999")), "20231113231320000");
    }

    #[test]
    fn a_name_is_always_behind_the_newest() {
        let next = |newest| next_name(Millis(1_700_000_000_000), 0, Some(newest));
        assert_eq!(next("20231114221319999"), "20231114221320000");
        assert_eq!(next("20231114221320000"), "20231114221320001");
        assert_eq!(next("20231231235959999"), "20240101000000000");
        assert_eq!(next("20999999999999999"), "21000000000000000", "no time at all");
    }

    #[test]
    fn impossible_times_still_give_names() {
        for now in [i64::MIN, -1, i64::MAX, 253_402_300_800_000] {
            assert!(is_index_name(&next_name(Millis(now), i32::MAX, None)), "{now}");
        }
        assert!(!is_index_name("2023111422132000"));
        assert!(!is_index_name("2023111422132000x"));
    }
}
