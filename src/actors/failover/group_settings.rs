//! The run-time changes of the settings that all members of a replica group share. Each member
//! keeps them in `config/groupSettings.json`, and at a start they override its own.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::actors::saved::Saved;
use crate::config::broker::InEffect;
use crate::config::promises::Values;
use crate::config::shared;
use crate::env::Env;
use crate::proto::body::config_files::ConfigFile;

/// One member's copy of the settings that its replica group shares.
pub(crate) struct GroupSettings {
    env: Env,
    root: PathBuf,
    /// The values as last saved.
    values: Mutex<Values>,
    /// Held during a whole change, so that changes do not interleave.
    saving: futures::lock::Mutex<()>,
}

#[derive(Default, Deserialize, Serialize)]
struct Content {
    settings: Values,
}

impl ConfigFile for Content {
    const NAME: &'static str = "groupSettings.json";
}

impl GroupSettings {
    /// Reads `config/groupSettings.json`, and overrides the member's `own` settings with its values. Writes nothing.
    pub(crate) fn load_into(env: &Env, own: &mut InEffect) -> Result<GroupSettings> {
        let root = PathBuf::from(&own.settings.config.store_path_root_dir);
        let values = GroupSettings::read(env, &root)?;
        override_own(own, &values);
        Ok(GroupSettings { env: env.clone(), root, values: Mutex::new(values), saving: Default::default() })
    }

    /// The values that are saved in the store at `root`. It writes nothing.
    pub(crate) fn read(env: &Env, root: &Path) -> Result<Values> {
        if !files(root).iter().any(|path| env.disk.exists(path)) {
            return Ok(Values::new());
        }
        Ok(Saved::open::<Content>(env, root)?.1.settings)
    }

    /// Deletes `config/groupSettings.json` from the store at `root`, when its broker stops using automatic failover.
    pub(crate) async fn remove(env: &Env, root: &Path) -> Result<()> {
        for path in files(root).iter().filter(|path| env.disk.exists(path)) {
            env.disk.remove_file(path).with_context(|| format!("cannot remove {}", path.display()))?;
            env.disk.sync_dir(&root.join("config")).await?;
        }
        Ok(())
    }

    /// The name and the content of the file, for a backup.
    pub(crate) fn file(&self) -> (String, Vec<u8>) {
        (Content::NAME.to_owned(), Content { settings: shared::for_another_site(self.values()) }.print())
    }

    /// Overrides `own` with the values in a backup's `files`.
    #[cfg(feature = "operations")]
    pub(crate) fn take_from(
        files: &std::collections::BTreeMap<String, Vec<u8>>,
        own: &mut crate::config::broker::BrokerSettings,
    ) -> Result<()> {
        let Some(file) = files.get(Content::NAME) else { return Ok(()) };
        let content: Content = serde_json::from_slice(file).context("the backup's settings are malformed")?;
        for (key, value) in shared::to_take(&own.config, &shared::of(own), &content.settings) {
            own.set(&key, &value).context("cannot take a setting of the backup")?;
        }
        Ok(())
    }

    pub(crate) fn values(&self) -> Values {
        self.values.lock().clone()
    }

    /// Applies `change` and saves the values if they differ. After an error they are unchanged.
    pub(crate) async fn change(&self, change: impl FnOnce(&mut Values)) -> Result<()> {
        let _saving = self.saving.lock().await;
        let mut changed = Content { settings: self.values() };
        change(&mut changed.settings);
        if changed.settings != self.values() {
            let (mut file, _) = Saved::open::<Content>(&self.env, &self.root)?;
            file.save(&changed).await.map_err(anyhow::Error::msg)?;
            *self.values.lock() = changed.settings;
        }
        Ok(())
    }
}

fn override_own(InEffect { settings, warnings }: &mut InEffect, of_group: &Values) {
    let own = shared::of(settings);
    for (key, value) in shared::to_take(&settings.config, &own, of_group) {
        warnings.push(match settings.set(&key, &value) {
            Ok(()) => format!(
                "{key}={value}: the replica group's value overrides this member's; change it with `metaq cluster config set`"
            ),
            Err(error) => format!("cannot take a setting of the replica group: {error}"),
        });
    }
    if let Err(conflict) = settings.check_failover() {
        warnings
            .push(format!("this member keeps its own timeouts, because with those of its replica group {conflict}"));
        for (key, value) in own.iter().filter(|(key, _)| conflict.keys.contains(&key.as_str())) {
            // This cannot fail: the member had that value.
            let _ = settings.set(key, value);
        }
    }
}

/// The paths of the backup and of the file itself.
fn files(root: &Path) -> [PathBuf; 2] {
    [".bak", ""].map(|suffix| root.join("config").join(format!("{}{suffix}", Content::NAME)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::broker::BrokerSettings;

    #[test]
    fn a_member_keeps_only_its_own_timeouts_if_those_of_its_group_conflict_with_them() {
        let mut own = InEffect { settings: BrokerSettings::default(), warnings: Vec::new() };
        own.settings.config.enable_failover = true;
        own.settings.config.broker_heartbeat_interval = 100;
        own.settings.config.ha_max_time_slave_not_catchup = 1_000;
        let of_group = [("brokerHeartbeatInterval", "900"), ("fileReservedTime", "720")];

        override_own(&mut own, &Values::from(of_group.map(|(key, value)| (key.to_owned(), value.to_owned()))));

        let config = &own.settings.config;
        assert_eq!((config.broker_heartbeat_interval, config.file_reserved_time), (100, 720));
    }
}
