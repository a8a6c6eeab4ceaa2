//! Text as operators write and read it: times, sizes and counts, escaped for a terminal or quoted for a shell.

mod escape;
mod json;
mod when;

pub use self::escape::{bounded_line, data_line, escaped, quoted};
pub use self::json::append_json;
pub use self::when::{
    duration_of, seconds, seconds_f64, span, text as time_text, time_meant_by, zoned_text, When, Zone, TIME_DIGITS_MIN,
};

/// Formats a command for a hint, with each argument quoted for the shell.
macro_rules! words {
    ($text:literal, $($word:expr),+) => {
        // `concat!` makes a name inside the braces, which would not be quoted, a compile error.
        format!(concat!($text), $($crate::admin::text::quoted(&format!("{}", $word))),+)
    };
}

pub(crate) use words;

/// `1 message`, `2 messages`.
pub fn count(number: i64, what: &str) -> String {
    format!("{number} {what}{}", if number == 1 { "" } else { "s" })
}

/// Bytes for eyes.
pub fn size(bytes: i64) -> String {
    let units = ["B", "KiB", "MiB", "GiB", "TiB"];
    let mut size = bytes as f64;
    let mut unit = 0;
    while size >= 1024.0 && unit + 1 < units.len() {
        size /= 1024.0;
        unit += 1;
    }
    if unit == 0 {
        format!("{bytes} B")
    } else {
        format!("{size:.1} {}", units[unit])
    }
}
