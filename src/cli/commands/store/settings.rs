//! The settings that `metaq store check` reads from a broker's file. Other keys are not validated, since the file may
//! be Apache's.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::actors::failover::GroupSettings;
use crate::actors::settings_file::SettingsFile;
use crate::config::properties;
use crate::env::{Disk, Env};
use crate::maps::CollectMap;

/// The settings that give a store's location and format.
#[derive(Default)]
pub(super) struct StoreSettings(BTreeMap<String, String>);

impl StoreSettings {
    /// Reads the file, if one is given.
    pub(super) fn read(disk: &dyn Disk, path: Option<&Path>) -> Result<StoreSettings> {
        let Some(path) = path else { return Ok(StoreSettings::default()) };
        let text = SettingsFile::read_given(disk, path);
        let text = text.with_context(|| format!("settings file {} cannot be read", path.display()))?;
        Ok(StoreSettings(properties::parse(&text).collect_map()))
    }

    /// Adds the settings saved in the store at `root`, as the broker would: those of its replica group, and its own
    /// unless it has a settings file (`has_file`).
    pub(super) fn add_saved(&mut self, env: &Env, root: &Path, has_file: bool) -> Result<()> {
        if !has_file {
            let path = root.join("config").join("broker.properties");
            let text = SettingsFile::read_if_there(&*env.disk, &path);
            let text = text.with_context(|| format!("settings file {} cannot be read", path.display()))?;
            self.0.extend(properties::parse(&text));
        }
        self.0.extend(GroupSettings::read(env, root)?);
        Ok(())
    }

    pub(super) fn root(&self) -> Result<PathBuf> {
        let root = self.value("storePathRootDir").map(PathBuf::from);
        root.context("the settings file has no storePathRootDir: pass the store directory, by default $HOME/store")
    }

    pub(super) fn commit_log(&self) -> Option<PathBuf> {
        self.value("storePathCommitLog").map(PathBuf::from)
    }

    pub(super) fn delay_levels(&self) -> Option<&str> {
        self.value("messageDelayLevel")
    }

    pub(super) fn property_crc(&self) -> bool {
        self.value("enabledAppendPropCRC").is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    fn value(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(|value| value.trim()).filter(|value| !value.is_empty())
    }
}
