//! Text as operators write and read it: times, sizes and counts, escaped for a terminal or quoted for a shell.

mod escape;
mod json;
mod sentence;
mod when;

pub use self::escape::{bounded_line, data_line, escaped, quoted};
pub use self::json::append_json;
pub(crate) use self::sentence::sentence;
pub use self::sentence::{Sentence, Value, english};
pub use self::when::{
    TIME_DIGITS_MIN, When, Zone, duration_of, seconds, seconds_f64, span, text as time_text, time_meant_by, zoned_text,
};

/// Formats a command for a hint, with each argument quoted for the shell.
macro_rules! words {
    ($text:literal, $($word:expr),+) => {
        // `concat!` makes a name inside the braces, which would not be quoted, a compile error.
        format!(concat!($text), $($crate::admin::text::argument(&format!("{}", $word))),+)
    };
}

pub(crate) use words;

/// Like [`quoted`], but also quotes a word that looks like an option, so that [`with_flags`] can recognize it as a
/// value.
pub fn argument(word: &str) -> String {
    match quoted(word) {
        plain if plain.starts_with('-') => format!("'{plain}'"),
        quoted => quoted,
    }
}

/// ` --NAME VALUE` for a command of [`words!`]; empty without a value.
pub fn option(name: &str, value: &Option<impl ToString>) -> String {
    value.as_ref().map_or_else(String::new, |value| format!(" --{name} {}", argument(&value.to_string())))
}

/// ` --NAME` if it is set.
pub fn flag(name: &str, is_set: bool) -> String {
    if is_set { format!(" --{name}") } else { String::new() }
}

/// Adds `flags` to a command of [`words!`], and rewrites it so that no name that starts with `-` is parsed as an
/// option. In `command`, the names must come before the options.
pub fn with_flags(command: &str, flags: &str) -> String {
    let mut words = Vec::<String>::new();
    let mut names = String::new();
    for word in command.split(' ') {
        let is_dashed = word.starts_with("'-");
        let has_options = words.iter().any(|earlier| earlier.starts_with('-'));
        match words.last_mut() {
            Some(option) if is_dashed && option.starts_with('-') => *option += &format!("={word}"),
            _ if is_dashed || !(names.is_empty() || has_options || word.starts_with('-')) => {
                names += &format!(" {word}")
            }
            _ => words.push(word.to_owned()),
        }
    }
    format!("{}{flags}{}{names}", words.join(" "), if names.is_empty() { "" } else { " --" })
}

/// Formats a count with its noun: `1 message`, `2 messages`.
pub fn count(number: i64, what: &str) -> String {
    format!("{number} {what}{}", if number == 1 { "" } else { "s" })
}

/// Formats a number of bytes for display, such as `1.5 KiB`.
pub fn size(bytes: i64) -> String {
    let units = ["B", "KiB", "MiB", "GiB", "TiB"];
    let mut size = bytes as f64;
    let mut unit = 0;
    while size >= 1024.0 && unit + 1 < units.len() {
        size /= 1024.0;
        unit += 1;
    }
    if unit == 0 { format!("{bytes} B") } else { format!("{size:.1} {}", units[unit]) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_that_looks_like_an_option_comes_behind_two_dashes() {
        assert_eq!(with_flags(&words!("group delete {}", "--yes"), " -n a:1"), "group delete -n a:1 -- '--yes'");
        assert_eq!(
            with_flags(&words!("group reset {} {} --to {}", "-g", "T", "end"), ""),
            "group reset --to end -- '-g' T"
        );
        assert_eq!(with_flags(&words!("group lag {} --topic {}", "g", "-t"), ""), "group lag g --topic='-t'");
        assert_eq!(with_flags(&words!("send {} {}", "T", "a  b"), " -n a:1"), "send T 'a  b' -n a:1");
    }
}
