//! Settings whose value comes from a source that ranks above saved changes, such as a flag. A request to change one is
//! refused, because the change would not last.

use std::collections::BTreeMap;

use super::properties;
use crate::maps::CollectMap;

/// The pinned keys of one server.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Pins {
    /// What sets each key, in words for a message.
    sources: BTreeMap<String, String>,
    /// Whether the broker was started as a slave. A promotion overrides that role and id, whatever their source is.
    pub starts_as_slave: bool,
}

/// The refusal of a change that would not last.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("{key} is set by {set_by}, which would undo this change; change it there")]
pub(crate) struct Pinned {
    key: String,
    set_by: String,
}

impl Pins {
    pub(crate) fn add(&mut self, source: &str, keys: &[&str]) {
        self.sources.extend(keys.iter().map(|key| ((*key).to_owned(), source.to_owned())));
    }

    pub(crate) fn retain(&mut self, keep: impl Fn(&str) -> bool) {
        self.sources.retain(|key, _| keep(key));
    }

    /// Refuses `changes` if one gives a pinned key another value than it has in `present`.
    pub(crate) fn check(
        &self,
        present: &BTreeMap<String, String>,
        changes: &BTreeMap<String, String>,
    ) -> Result<(), Pinned> {
        for (key, value) in changes {
            if let (Some(source), Some(present)) = (self.sources.get(key), present.get(key))
                && !is_same_value(present, value)
            {
                return Err(Pinned { key: key.clone(), set_by: source.clone() });
            }
        }
        Ok(())
    }

    /// One `key=source` a line, for a response; `None` if no key is pinned.
    pub(crate) fn to_text(&self) -> Option<String> {
        let mut text = String::new();
        for (key, source) in &self.sources {
            properties::write(&mut text, key, source);
        }
        (!text.is_empty()).then_some(text)
    }

    #[cfg(feature = "operations")]
    pub(crate) fn parse(text: &str) -> Pins {
        Pins { sources: properties::parse(text).collect_map(), ..Pins::default() }
    }

    /// [`Pins::check`] for the text of a request to a server that has these `settings`.
    pub(crate) fn check_request(&self, settings: &impl serde::Serialize, text: &str) -> Result<(), Pinned> {
        // A longer text is refused anyway.
        if self.sources.is_empty() || text.len() > properties::BYTES_MAX {
            return Ok(());
        }
        self.check(&super::keys::list(settings).collect_map(), &properties::parse(text).collect_map())
    }
}

/// Whether `written` means the value that a server shows as `shown`.
pub(super) fn is_same_value(shown: &str, written: &str) -> bool {
    match shown {
        "true" | "false" => shown.eq_ignore_ascii_case(written.trim()),
        _ => shown == written.trim(),
    }
}
