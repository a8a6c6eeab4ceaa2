//! Times and durations as people write and read them. Every command reads them here.

mod duration;
mod read;
mod zone;

use jiff::Timestamp;
use jiff::tz::{AmbiguousOffset, Offset};

pub use self::duration::{duration_of, seconds, seconds_f64};
pub use self::read::{TIME_DIGITS_MIN, time_meant_by};
pub use self::zone::Zone;
use self::zone::millis_of;
use crate::admin::Failure;
use crate::env::Millis;

const DAY_MS: i64 = 86_400_000;

/// A time of the command line, which may be relative to now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum When {
    /// This many milliseconds ago; in the future if negative.
    Ago(i64),
    /// An absolute time.
    At(Millis),
    /// A time of the user's time zone, in milliseconds as if it were UTC.
    Local(i64),
    /// A time of today, in the user's time zone unless it has its own offset from UTC. Both are milliseconds.
    Today { since_midnight: i64, offset: Option<i64> },
}

impl When {
    /// The zone in which to resolve this time. Fails if the time depends on a `TZ` that may be misread.
    pub(crate) fn local_zone(self) -> Result<Zone, Failure> {
        let needs_zone = matches!(self, When::Local(_) | When::Today { offset: None, .. });
        match needs_zone.then(Zone::local_problem).flatten() {
            None => Ok(Zone::LOCAL),
            Some(problem) => Err(Failure::usage(problem).hint(
                "end the time with its offset, such as `+08:00`; or set `TZ` to an installed zone, such as \
                 `Asia/Shanghai`, or to a rule, such as `CST-8` for UTC+8",
            )),
        }
    }

    /// Resolves this time to a timestamp.
    ///
    /// # Errors
    /// For a local time that a change of daylight saving time skips or repeats.
    pub fn resolve(self, now: Millis, zone: Zone) -> Result<Millis, Failure> {
        match self {
            When::Ago(millis) => Ok(now.plus(-millis)),
            When::At(time) => Ok(time),
            When::Local(local) => instant_of(local, zone),
            When::Today { since_midnight, offset } => {
                let local_now = now.0 + offset.unwrap_or_else(|| zone.offset_ms(now));
                let local = local_now - local_now.rem_euclid(DAY_MS) + since_midnight;
                offset.map_or_else(|| instant_of(local, zone), |offset| Ok(Millis(local - offset)))
            }
        }
    }

    /// The instant from which messages are read or consumed.
    ///
    /// # Errors
    /// As [`When::resolve`], and for a time more than a day ahead: it selects nothing, so it is taken for a mistake.
    pub fn resolve_start(self, now: Millis, zone: Zone) -> Result<Millis, Failure> {
        let time = self.resolve(now, zone)?;
        if time > now.plus(DAY_MS) {
            let failure = Failure::usage(format!("the time was read as {}, far in the future", zoned_text(time, zone)));
            let hint = "a long number is milliseconds since 1970; write a date as `2026-11-30 12:30`, or `now`";
            return Err(failure.hint(hint));
        }
        Ok(time)
    }
}

fn instant_of(local: i64, zone: Zone) -> Result<Millis, Failure> {
    let written = || text(Millis(local), Zone::UTC);
    let instant = |offset| Millis(local - millis_of(offset));
    let shown = |offset| zoned_text(instant(offset), zone);
    // The last day of the year 9999 is beyond jiff's instants, and its offset does not matter.
    let Ok(as_utc) = Timestamp::from_millisecond(local) else { return Ok(Millis(local)) };
    match (zone.0)().to_ambiguous_timestamp(Offset::UTC.to_datetime(as_utc)).offset() {
        AmbiguousOffset::Unambiguous { offset } => Ok(instant(offset)),
        // Some zones change at midnight. A date still means the first instant of its day.
        AmbiguousOffset::Fold { before, .. } | AmbiguousOffset::Gap { before, .. } if local % DAY_MS == 0 => {
            Ok(instant(before))
        }
        AmbiguousOffset::Fold { before, after } => {
            let failure = Failure::usage(format!("{} occurs twice in this time zone: clocks are set back", written()));
            Err(failure.hint(format!("write `{}` or `{}`", shown(before), shown(after))))
        }
        AmbiguousOffset::Gap { before, .. } => {
            let failure = Failure::usage(format!("{} does not occur in this time zone: clocks skip it", written()));
            Err(failure.hint(format!("write another time, such as `{}`", shown(before))))
        }
    }
}

/// Formats a time in `zone` for display.
pub fn text(time: Millis, zone: Zone) -> String {
    let Ok(instant) = Timestamp::from_millisecond(time.0) else { return time.0.to_string() };
    (zone.0)().to_datetime(instant).strftime("%Y-%m-%d %H:%M:%S.%3f").to_string()
}

/// Formats a time with its offset from UTC, in a form that commands accept as input.
pub fn zoned_text(time: Millis, zone: Zone) -> String {
    let minutes = zone.offset_ms(time) / 60_000;
    let sign = if minutes < 0 { '-' } else { '+' };
    format!("{} {sign}{:02}:{:02}", text(time, zone), minutes.abs() / 60, minutes.abs() % 60)
}

/// Formats a duration for display, such as `3m 20s`.
pub fn span(millis: i64) -> String {
    let seconds = millis.max(0) / 1000;
    match seconds {
        0 => format!("{} ms", millis.max(0)),
        1..60 => format!("{seconds}s"),
        60..3600 => format!("{}m {}s", seconds / 60, seconds % 60),
        3600..86_400 => format!("{}h {}m", seconds / 3600, seconds / 60 % 60),
        _ => format!("{}d {}h", seconds / 86_400, seconds / 3600 % 24),
    }
}

#[cfg(test)]
mod tests {
    use jiff::tz::TimeZone;

    use super::*;

    #[test]
    fn times_are_read_as_people_write_them() {
        let now = Millis(1_764_000_000_000);
        let zone = Zone(|| TimeZone::fixed(Offset::constant(1)));
        let at = |written: &str| text(written.parse::<When>().unwrap().resolve(now, zone).unwrap(), zone);
        let forms: [(&str, &[&str]); 9] = [
            ("17:00:00.000", &["now", "1764000000000", "@1764000000", "@1764000000000ms", "20251124170000"]),
            ("15:30:00.000", &["90m", "90min", "1h30m", "1h 30m", "1.5h", "-90m", "90m ago", "90 minutes ago"]),
            ("17:05:00.000", &["+5m", "in 5m"]),
            ("09:30:00.000", &["9:30", "09:30", "09:30:00", "8:30Z", "2025/11/24 9:30", "2025-11-24T09:30"]),
            ("03:00:00.000", &["2025-11-24T10:00:00+08:00", "2025-11-24 10:00 +0800", "2025-11-23 21:00-05"]),
            ("17:30:05.500", &["2025-11-24T17:30:05.5", "2025-11-24 17:30:05,500", "2025-11-24#17:30:05:500"]),
            ("17:30:05.005", &["2025-11-24#17:30:05:5", "2025-11-24T16:30:05.005999Z"]),
            ("00:00:00.000", &["2025-11-24", "2025.11.24"]),
            ("01:00:00.000", &["2025-11-24Z", "2025-11-24 00:00 UTC"]),
        ];
        for (clock, forms) in forms {
            for form in forms {
                assert_eq!(at(form), format!("2025-11-24 {clock}"), "{form}");
            }
        }
        assert_eq!(at("1.5d"), "2025-11-23 05:00:00.000");
        assert_eq!(at("1w"), "2025-11-17 17:00:00.000");
        for wrong in [
            "",
            "soon",
            "5x",
            "1M",
            "1mo",
            "1y",
            "1us",
            "1h30",
            "2025-13-01",
            "2025-02-30",
            "25:00",
            "01/02/2025",
            "1:00+é1é",
        ] {
            assert!(wrong.parse::<When>().is_err(), "{wrong}");
        }
        for (wrong, hint) in [("20200101", "`2020-01-01`"), ("1577836800", "`@1577836800`"), ("202001010930", "09:30")]
        {
            assert!(wrong.parse::<When>().unwrap_err().contains(hint), "{wrong}");
        }
        assert_eq!((span(250), span(61_000), span(90_000_000)), ("250 ms".into(), "1m 1s".into(), "1d 1h".into()));
    }

    #[test]
    fn a_day_whose_midnight_is_skipped_begins_at_the_change() {
        // Summer time begins at the midnight of each year's second day.
        let zone = Zone(|| TimeZone::posix("WET0WEST,J2/0,J300").unwrap());
        let day = "1970-01-02".parse::<When>().unwrap();
        assert_eq!(day.resolve(Millis(0), zone).unwrap(), Millis(DAY_MS));
    }

    #[test]
    fn today_and_yesterday_begin_at_the_local_midnight() {
        let zone = Zone(|| TimeZone::fixed(Offset::constant(1)));
        let now = Millis(1_764_000_000_000);
        let at = |written: &str| text(written.parse::<When>().unwrap().resolve(now, zone).unwrap(), zone);
        assert_eq!([at("today"), at("yesterday")], ["2025-11-24 00:00:00.000", "2025-11-23 00:00:00.000"]);
    }
}
