//! The broker names without failover that have registered here. They are saved in the KV config, so that commands can tell which
//! replica groups are missing. A clean stop removes none: only `metaq broker retire` does.

use std::collections::BTreeMap;

use super::{Effect, NameServer};
use crate::proto::roster::{KNOWN_NAMES, RETIRED_NAMES};

/// The cluster of each broker name to save, or `None` to remove a name that the controllers now list.
pub(super) type UnsavedNames = BTreeMap<String, Option<String>>;

impl NameServer {
    /// The remark with which a broker without failover is refused, if its name was retired.
    pub(super) fn refusal_of_retired(&self, name: &str) -> Option<String> {
        self.kv.get(RETIRED_NAMES, name)?;
        Some(format!("{name} was retired; `metaq broker retire {name} --undo` lets it register again"))
    }

    /// Records the broker name of an accepted registration. `cluster` is `None` with failover.
    pub(super) fn note_name(&mut self, name: &str, cluster: Option<&str>) {
        if self.kv.get(KNOWN_NAMES, name) != cluster && self.unsaved_names.len() < self.settings().max_brokers {
            self.unsaved_names.insert(name.to_owned(), cluster.map(str::to_owned));
        }
    }

    /// Returns the effect that saves the changed names. If the save fails, their next registrations queue them again.
    pub(crate) fn save_names(&mut self) -> Option<Effect> {
        if self.unsaved_names.is_empty() {
            return None;
        }
        let mut kv = self.kv.clone();
        for (name, cluster) in std::mem::take(&mut self.unsaved_names) {
            match cluster {
                Some(_) if kv.get(RETIRED_NAMES, &name).is_some() => {}
                Some(cluster) => {
                    if let Err(error) = kv.put(KNOWN_NAMES, &name, &cluster, self.settings().max_kv_config_entries) {
                        tracing::warn!(broker = name, %error, "cannot remember a broker name");
                    }
                }
                None => drop(kv.delete(KNOWN_NAMES, &name)),
            }
        }
        (kv != self.kv).then_some(Effect::SaveKvConfig(kv))
    }
}
