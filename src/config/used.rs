//! Values that are accepted but replaced: a number outside its key's `clamp`, or a `deleteWhen` with an invalid hour.
//! They are replaced when settings take effect, so a server shows the values that it uses.

use std::fmt;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{keys, properties, rows};
use crate::maps::CollectMap;

/// The value that is used in place of a given one. Its `Display` text is the warning.
pub(super) struct Replacement {
    pub used: String,
    /// The reason for the warning, as a clause that begins with the key.
    cause: String,
}

impl fmt::Display for Replacement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {} is used", self.cause, self.used)
    }
}

/// The replacement for a value; `None` if the value is used as it is.
pub(super) fn replacement(key: &str, value: &str) -> Option<Replacement> {
    if key == "deleteWhen" {
        return delete_when_replacement(value);
    }
    let given = value.trim().parse::<u64>().ok()?;
    let (min, max) = bounds(key);
    let used = given.clamp(min, max);
    if used == given {
        return None;
    }
    let place = match (min, max) {
        (0, _) => format!("above {max}"),
        (_, u64::MAX) => format!("below {min}"),
        _ => format!("outside of {min} to {max}"),
    };
    Some(Replacement { used: used.to_string(), cause: format!("{key} is {given}, which is {place}") })
}

fn delete_when_replacement(value: &str) -> Option<Replacement> {
    let parts = value.split(';').map(str::trim).filter(|part| !part.is_empty());
    let (hours, others): (Vec<&str>, Vec<&str>) = parts.partition(|part| hour(part).is_some());
    if hours.is_empty() {
        return Some(Replacement { used: "04".to_owned(), cause: "deleteWhen names no hour from 00 to 23".to_owned() });
    }
    let cause = "deleteWhen has a part that is no hour from 00 to 23".to_owned();
    (!others.is_empty()).then(|| Replacement { used: hours.join(";"), cause })
}

/// The hour that a part of `deleteWhen` names.
pub(crate) fn hour(part: &str) -> Option<u8> {
    part.parse().ok().filter(|hour| *hour < 24)
}

/// The smallest and the largest number that is used for a key.
pub(crate) fn bounds(key: &str) -> (u64, u64) {
    rows::of(key).used
}

/// Replaces the values in `table` by the effective ones, with a warning for each that changes.
pub(crate) fn replace<S: Serialize + DeserializeOwned>(table: &mut S, warnings: &mut Vec<String>) {
    for (key, value) in keys::list(&*table) {
        let Some(replacement) = replacement(&key, &value) else { continue };
        // This cannot fail: a key's bounds fit its type.
        if let Ok(changed) = keys::with(&*table, &key, &replacement.used) {
            *table = changed;
            warnings.push(replacement.to_string());
        }
    }
}

/// Replaces the values in a request's `changes` by the effective ones, so that those are saved.
pub(crate) fn replace_changes(changes: &mut [(String, String)]) {
    for (key, value) in changes {
        if let Some(replacement) = replacement(key, value) {
            *value = replacement.used;
        }
    }
}

/// The warnings for the response to the request `text`: one for each of its `changes` whose value was replaced.
pub(crate) fn remarks(text: &str, changes: &[(String, String)]) -> Vec<String> {
    let asked = properties::parse(text).collect_map();
    changes.iter().filter_map(|(key, _)| replacement(key, asked.get(key)?)).map(|it| it.to_string()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::broker::{MOVED_TO, Update, Warning};
    use crate::proto::error_texts::{ignores_setting, needs_restart, new_address, replaced_setting};

    #[test]
    fn tools_read_the_remark_of_a_change() {
        let ignored = vec![Warning::WithoutEffect { key: "c".into() }];
        let update = Update { at_next_start: vec!["a".into(), "b".into()], ignored, ..Update::default() };
        let remark = format!("{update}; {MOVED_TO}h:1");
        assert_eq!(["b", "c"].map(|key| needs_restart(&remark, key)), [true, false]);
        assert_eq!(["b", "c"].map(|key| ignores_setting(&remark, key)), [false, true]);
        assert_eq!(new_address(&remark), Some("h:1"));
    }

    #[test]
    fn a_response_names_each_value_that_is_used_instead() {
        for (key, given, used) in [
            ("diskSpaceCleanForciblyRatio", "95", Some("85")),
            ("diskSpaceCleanForciblyRatio", "85", None),
            ("cleanResourceInterval", "0", Some("100")),
            ("accessMessageInMemoryMaxRatio", "101", Some("100")),
            ("maxMessageSize", "16777216", Some("16711680")),
            ("scanNotActiveBrokerInterval", "99", Some("100")),
            ("deleteWhen", "04; 24; 5", Some("04;5")),
            ("deleteWhen", "", Some("04")),
            ("deleteWhen", "04; 5", None),
        ] {
            let mut changes = [(key.to_owned(), given.to_owned())];
            replace_changes(&mut changes);
            assert_eq!(changes[0].1, used.unwrap_or(given));
            let remark = remarks(&format!("{key}={given}"), &changes).join("; ");
            assert_eq!(replaced_setting(&remark, key).map(|(_, used)| used), used, "{remark}");
        }
    }
}
