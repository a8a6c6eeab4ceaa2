//! Remembers the broker name of each replica group without automatic failover that has registered at this NameServer.
//!
//! The names are saved in the KV config, so that admin commands can tell which replica groups are down. A broker's
//! clean stop does not remove its name; `metaq broker retire` does.

use std::collections::BTreeMap;

use super::{Effect, NameServer};
use crate::proto::roster::{KNOWN_NAMES, RETIRED_NAMES};

/// Changes that wait to be saved in [`KNOWN_NAMES`], by broker name. `Some(cluster)` adds the name. `None` removes it,
/// because the group now has failover and the controllers list it.
pub(super) type UnsavedNames = BTreeMap<String, Option<String>>;

impl NameServer {
    /// The error remark for the registration of a broker without failover, if its broker name was retired.
    pub(super) fn refusal_of_retired(&self, name: &str) -> Option<String> {
        self.kv.get(RETIRED_NAMES, name)?;
        Some(format!("{name} was retired; `metaq broker retire {name} --undo` lets it register again"))
    }

    /// Queues the broker name of an accepted registration for the next save, unless it is saved already. `cluster` is
    /// `None` for a broker with failover, whose name is to be removed.
    pub(super) fn note_name(&mut self, name: &str, cluster: Option<&str>) {
        if self.kv.get(KNOWN_NAMES, name) != cluster && self.unsaved_names.len() < self.settings().max_brokers {
            self.unsaved_names.insert(name.to_owned(), cluster.map(str::to_owned));
        }
    }

    /// Returns the effect that saves the queued names. If the save fails, each broker's next registration queues its
    /// name again.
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
