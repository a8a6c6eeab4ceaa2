//! Reads durations: `500ms`, `1h30m`, `1.5h`, `2 days`.

use std::time::Duration;

use jiff::{Span, SpanRelativeTo};

/// The longest timeout, a century. Longer ones are cut to it, so that adding one to a clock cannot overflow.
const TIMEOUT_MAX: Duration = Duration::from_secs(100 * 365 * 86_400);

/// Parses one or more numbers with units into milliseconds. Months and years are not accepted, since they have no fixed
/// length. jiff reads only the units: its own format has no `1.5d`, and takes the time `09:30:05` for a duration.
pub fn duration_of(text: &str) -> Option<i64> {
    let mut rest = text.trim();
    let mut total = None;
    while !rest.is_empty() {
        let (number, after) = rest.split_at(rest.find(|letter: char| !letter.is_ascii_digit() && letter != '.')?);
        let after = after.trim_start();
        let (unit, after) = after.split_at(after.find(|letter: char| !letter.is_alphabetic()).unwrap_or(after.len()));
        total = Some(scaled(number, unit_ms(unit)?)?.checked_add(total.unwrap_or(0))?);
        rest = after.trim_start();
    }
    total
}

/// Parses a timeout or a length of time. A number without a unit counts seconds.
pub fn seconds(text: &str) -> Result<Duration, String> {
    let duration = match text.trim().parse::<f64>() {
        Ok(seconds) if seconds >= 0.0 => Some(Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX)),
        _ => duration_of(text).map(|millis| Duration::from_millis(millis.unsigned_abs())),
    };
    let wrong = || format!("`{text}` is not a duration; write seconds, or `500ms`, `30s`, `5m`, `1h30m`, `7d`");
    duration.map(|duration| duration.min(TIMEOUT_MAX)).ok_or_else(wrong)
}

/// Like [`seconds`], but returns a number of seconds.
pub fn seconds_f64(text: &str) -> Result<f64, String> {
    seconds(text).map(|duration| duration.as_secs_f64())
}

fn unit_ms(unit: &str) -> Option<i64> {
    let one: Span = format!("1 {unit}").parse().ok()?;
    let millis = one.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?.as_millis();
    i64::try_from(millis).ok().filter(|millis| *millis > 0)
}

/// A decimal number times `unit`, rounded down.
fn scaled(number: &str, unit: i64) -> Option<i64> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits: i128 = format!("{whole}{fraction}").parse().ok()?;
    let scale = 10_i128.checked_pow(u32::try_from(fraction.len()).ok()?)?;
    i64::try_from(digits.checked_mul(unit.into())? / scale).ok()
}
