//! Saved settings that take effect only after a restart.

use serde::Serialize;

use super::{keys, properties};

/// The keys whose saved value is not in effect yet. The values are for display: truncated, and without secrets.
#[derive(Default)]
pub(crate) struct Pending(Vec<Entry>);

struct Entry {
    key: String,
    in_effect: String,
    saved: String,
}

impl Pending {
    /// Collects the keys that differ between `running` and `saved`, and for which `needs_restart` is true.
    pub(crate) fn between<S: PartialEq + Serialize>(
        running: &S,
        saved: &S,
        needs_restart: impl Fn(&str) -> bool,
    ) -> Pending {
        let mut pending = Pending::default();
        if running == saved {
            return pending;
        }
        for ((key, in_effect), (_, saved)) in keys::list(running).into_iter().zip(keys::list(saved)) {
            if in_effect != saved && needs_restart(&key) {
                let [in_effect, saved] = [in_effect, saved].map(|value| keys::shown(keys::hidden(&key, &value)));
                pending.0.push(Entry { key, in_effect, saved });
            }
        }
        pending
    }

    /// The warning for `metaq cluster health`; `None` if no setting is pending.
    pub(crate) fn warning(&self) -> Option<String> {
        let named = |Entry { key, in_effect, saved }: &Entry| format!("`{key}={saved}` (`{in_effect}` is in effect)");
        let all: Vec<String> = self.0.iter().map(named).collect();
        (!all.is_empty()).then(|| format!("saved settings wait for a restart: {}", all.join(", ")))
    }

    /// The running values of the pending keys, one `key=value` per line; `None` if there are none.
    pub(crate) fn in_effect(&self) -> Option<String> {
        let mut text = String::new();
        for entry in &self.0 {
            properties::write(&mut text, &entry.key, &entry.in_effect);
        }
        (!text.is_empty()).then_some(text)
    }
}
