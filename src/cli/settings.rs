//! Builds a server's settings from its files, its flags and the environment.

use std::fmt::Display;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::console::tell;
use super::{BrokerArgs, NameserverArgs, UsageError};
use crate::actors::settings_file::SettingsFile;
use crate::config::broker::{BrokerRole, BrokerSettings};
use crate::config::nameserver::NameServerSettings;
use crate::env::real;

/// The settings of `metaq broker`.
pub(super) fn broker(args: &BrokerArgs) -> Result<BrokerSettings> {
    let mut settings = BrokerSettings::default();
    if let Some(path) = &args.config {
        warn(Some(path), &settings.apply(&read_settings(path)?).with_context(|| path.display().to_string())?);
        settings.config.broker_config_path = path.display().to_string();
    }
    if let Some(data) = &args.data {
        settings.config.store_path_root_dir = data.display().to_string();
    }
    if args.config.is_none() {
        apply_changed(&mut settings, &args.set)?;
    }
    let config = &mut settings.config;
    if let Some(nameservers) = &args.nameservers {
        config.namesrv_addr = nameservers.clone();
    }
    if let Some(id) = args.broker_id {
        config.broker_id = id;
        config.broker_role = match (id, config.broker_role) {
            (0, BrokerRole::Slave) => BrokerRole::AsyncMaster,
            (0, role) => role,
            _ => BrokerRole::Slave,
        };
    }
    apply_sets(&mut settings, &args.set)?;
    settings.config.apply_environment(|name| std::env::var(name).ok());
    settings.config.check_role().map_err(UsageError)?;
    Ok(settings)
}

/// The settings of `metaq nameserver`.
pub(super) fn nameserver(args: &NameserverArgs) -> Result<NameServerSettings> {
    let mut settings = NameServerSettings::default();
    if let Some(path) = &args.config {
        warn(Some(path), &settings.apply(&read_settings(path)?).with_context(|| path.display().to_string())?);
        settings.config_store_path = std::path::absolute(path).with_context(|| path.display().to_string())?;
    } else {
        apply_changed_nameserver(&mut settings, &args.data)?;
    }
    for pair in &args.set {
        warn(None, &settings.apply(checked(pair)?).map_err(|error| UsageError(error.to_string()))?);
    }
    Ok(settings)
}

fn read_settings(path: &Path) -> Result<String> {
    let unreadable = || format!("settings file {} cannot be read", path.display());
    SettingsFile::read(&*real::env().disk, path).with_context(unreadable)
}

/// Takes what requests changed while the broker last ran on this store. The command line says where the store is, and
/// wins again afterwards.
pub(super) fn apply_changed(settings: &mut BrokerSettings, sets: &[String]) -> Result<()> {
    let mut where_it_is = settings.clone();
    for pair in sets {
        where_it_is.apply(checked(pair)?).map_err(|error| UsageError(error.to_string()))?;
    }
    let path = where_it_is.config.settings_path();
    let unreadable = || format!("settings file {} cannot be read", path.display());
    let text = SettingsFile::read_if_there(&*real::env().disk, &path).with_context(unreadable)?;
    warn(Some(&path), &settings.apply(&text).with_context(|| path.display().to_string())?);
    Ok(())
}

/// The same for a NameServer and its data folder.
pub(super) fn apply_changed_nameserver(settings: &mut NameServerSettings, data: &Path) -> Result<()> {
    let path = data.join(&settings.config_store_path);
    let unreadable = || format!("settings file {} cannot be read", path.display());
    let text = SettingsFile::read_if_there(&*real::env().disk, &path).with_context(unreadable)?;
    warn(Some(&path), &settings.apply(&text).with_context(|| path.display().to_string())?);
    Ok(())
}

pub(super) fn apply_sets(settings: &mut BrokerSettings, sets: &[String]) -> Result<()> {
    for pair in sets {
        warn(None, &settings.apply(checked(pair)?).map_err(|error| UsageError(error.to_string()))?);
    }
    Ok(())
}

/// What of the settings was not taken, and from which file.
fn warn(file: Option<&PathBuf>, warnings: &[impl Display]) {
    let from = file.map_or_else(String::new, |file| format!("{}: ", file.display()));
    for warning in warnings {
        tell!("warning: {from}{warning}");
    }
}

fn checked(pair: &str) -> Result<&str, UsageError> {
    match pair.split_once('=') {
        Some((key, _)) if !key.trim().is_empty() => Ok(pair),
        _ => Err(UsageError(format!("`--set {pair}` is no KEY=VALUE"))),
    }
}
