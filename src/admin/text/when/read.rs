//! Reads times. docs/cli.md lists the forms.

use std::ops::RangeInclusive;
use std::str::FromStr;

use jiff::civil::Date;

use super::{When, duration_of};
use crate::env::Millis;

/// A number with at least this many digits is a time; a shorter one is an offset.
pub const TIME_DIGITS_MIN: usize = 11;

impl FromStr for When {
    type Err = String;

    fn from_str(text: &str) -> Result<When, String> {
        let text = text.trim();
        if let Ok(number) = text.parse::<i64>() {
            return of_number(text, number);
        }
        let when = relative(text).or_else(|| since_1970(text)).or_else(|| calendar(text));
        when.ok_or_else(|| {
            format!(
                "`{text}` is not a time; write `5m` (ago), `12:30`, `2026-11-30`, `2026-11-30 12:30` (the year first), \
                 `2026-11-30T12:30+08:00` or milliseconds"
            )
        })
    }
}

/// Suggests a valid spelling for a short number that looks like a date or like seconds since 1970.
pub fn time_meant_by(number: i64) -> Option<String> {
    let digits = number.to_string();
    match digits.len() {
        8 => compact(&digits).map(|_| format!("write `{}` for that date", dashed(&digits))),
        10 => Some(format!("write `@{digits}` for seconds since 1970")),
        _ => None,
    }
}

fn of_number(text: &str, number: i64) -> Result<When, String> {
    match (text.len(), compact(text)) {
        // RocketMQ's `consumeTimestamp`. As milliseconds it would be after the year 2590.
        (14, Some(local)) => Ok(When::Local(local)),
        (12, Some(_)) => Err(format!(
            "`{text}` is ambiguous; write `{} {}:{}` for that date, or `@{text}ms` for milliseconds since 1970",
            dashed(text),
            &text[8..10],
            &text[10..]
        )),
        (TIME_DIGITS_MIN.., _) => Ok(When::At(Millis(number))),
        _ => {
            let hint = time_meant_by(number).unwrap_or_else(|| format!("add a unit, as in `{text}m` (ago)"));
            Err(format!("`{text}` is not a time; {hint}"))
        }
    }
}

/// Parses `yyyyMMdd`, `yyyyMMddHHmm` or `yyyyMMddHHmmss` into milliseconds, as if it were UTC.
fn compact(digits: &str) -> Option<i64> {
    let two = |at: usize| digits.get(at..at + 2).unwrap_or("00");
    field(digits.get(..4)?, 4..=4, 1970..=2199)?;
    let day = date(&format!("{}-{}-{}", &digits[..4], two(4), two(6)))?;
    Some(day + clock(&format!("{}:{}:{}", two(8), two(10), two(12)))?)
}

fn dashed(digits: &str) -> String {
    format!("{}-{}-{}", &digits[..4], &digits[4..6], &digits[6..8])
}

/// Parses a relative time: `now`; `5m`, `-5m` or `5m ago`; `+5m` or `in 5m`.
fn relative(text: &str) -> Option<When> {
    if text == "now" {
        return Some(When::Ago(0));
    }
    match text.strip_prefix('+').or_else(|| text.strip_prefix("in ")) {
        Some(ahead) => duration_of(ahead).map(|millis| When::Ago(-millis)),
        None => {
            duration_of(text.strip_suffix(" ago").or_else(|| text.strip_prefix('-')).unwrap_or(text)).map(When::Ago)
        }
    }
}

/// Parses a Unix time: `@SECONDS`, or with a unit, `@1577836800000ms`.
fn since_1970(text: &str) -> Option<When> {
    let number = text.strip_prefix('@')?;
    duration_of(number).or_else(|| duration_of(&format!("{number}s"))).map(|millis| When::At(Millis(millis)))
}

/// A day, a time of today, or a day and a time; each may end with its offset from UTC.
fn calendar(text: &str) -> Option<When> {
    let (text, offset) = without_offset(text)?;
    if let Some(since_midnight) = clock(text) {
        return Some(When::Today { since_midnight, offset });
    }
    let (day, time) = match text.split_once([' ', 'T', '#']) {
        Some((day, time)) => (day, clock(time.trim_start())?),
        None => (text, 0),
    };
    if let Some(days) = days_from_today(day) {
        return Some(When::Today { since_midnight: days * super::DAY_MS + time, offset });
    }
    let local = date(day)? + time;
    Some(offset.map_or(When::Local(local), |offset| When::At(Millis(local - offset))))
}

fn days_from_today(word: &str) -> Option<i64> {
    match word {
        "yesterday" => Some(-1),
        "today" => Some(0),
        "tomorrow" => Some(1),
        _ => None,
    }
}

/// Splits off a trailing `Z`, `UTC`, `+08:00`, `+0800` or `+08`, and returns that offset in milliseconds.
fn without_offset(text: &str) -> Option<(&str, Option<i64>)> {
    if let Some(front) = text.strip_suffix('Z').or_else(|| text.strip_suffix("UTC")) {
        return Some((front.trim_end(), Some(0)));
    }
    // Before the first colon a dash belongs to the date.
    let Some(at) = text.rfind(['+', '-']).filter(|at| text[..*at].contains(':')) else { return Some((text, None)) };
    let digits = &text[at + 1..];
    let (hours, minutes) = match digits.split_once(':') {
        Some(both) => both,
        None if digits.len() == 4 => digits.split_at_checked(2)?,
        None => (digits, "00"),
    };
    let offset = (field(hours, 1..=2, 0..=23)? * 60 + field(minutes, 2..=2, 0..=59)?) * 60_000;
    Some((text[..at].trim_end(), Some(if text[at..].starts_with('-') { -offset } else { offset })))
}

/// The midnight of `2026-11-30`, `2026/11/30` or `2026.11.30`, in milliseconds as if it were UTC.
fn date(text: &str) -> Option<i64> {
    let [year, month, day] = text.split(['-', '/', '.']).collect::<Vec<_>>()[..] else { return None };
    let year = field(year, 4..=4, 0..=9999)? as i16;
    let date = Date::new(year, field(month, 1..=2, 1..=12)? as i8, field(day, 1..=2, 1..=31)? as i8).ok()?;
    Some(date.duration_since(Date::constant(1970, 1, 1)).as_secs() * 1000)
}

/// Milliseconds since midnight of `9:30`, `09:30:05`, `09:30:05.5`, `09:30:05,500` or RocketMQ's `09:30:05:500`.
fn clock(text: &str) -> Option<i64> {
    let (text, fraction) = text.split_once(['.', ',']).map_or((text, None), |(text, fraction)| (text, Some(fraction)));
    let (hour, minute, second, millis) = match (&text.split(':').collect::<Vec<_>>()[..], fraction) {
        (&[hour, minute], None) => (hour, minute, "00", 0),
        (&[hour, minute, second], None) => (hour, minute, second, 0),
        (&[hour, minute, second], Some(fraction)) => (hour, minute, second, fraction_ms(fraction)?),
        // Java's `SSS` is a count of milliseconds, not a fraction.
        (&[hour, minute, second, millis], None) => (hour, minute, second, field(millis, 1..=3, 0..=999)?),
        _ => return None,
    };
    let minutes = field(hour, 1..=2, 0..=23)? * 60 + field(minute, 2..=2, 0..=59)?;
    Some((minutes * 60 + field(second, 2..=2, 0..=59)?) * 1000 + millis)
}

fn fraction_ms(digits: &str) -> Option<i64> {
    let is_number = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
    is_number.then(|| format!("{digits}00")[..3].parse().ok())?
}

/// Parses a number whose length is within `digits` and whose value is within `range`.
fn field(text: &str, digits: RangeInclusive<usize>, range: RangeInclusive<i64>) -> Option<i64> {
    let is_number = digits.contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit());
    text.parse().ok().filter(|number| is_number && range.contains(number))
}
