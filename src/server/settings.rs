//! The settings that a broker starts with, which are also those that `-p` prints. Nothing here writes.

use std::path::Path;

use anyhow::{Result, anyhow};

use super::store_name;
use crate::actors::failover::GroupSettings;
use crate::config::broker::{BrokerSettings, InEffect};
use crate::env::Env;
use crate::store::format;

/// The settings in effect, with the broker's name filled in. With failover they include the replica group's values,
/// whose stored copy is returned too.
pub(super) fn at_start(env: &Env, given: &BrokerSettings) -> Result<(InEffect, Option<GroupSettings>)> {
    let mut in_effect = given.in_effect().map_err(|conflict| anyhow!("settings: {conflict}"))?;
    let config = &mut in_effect.settings.config;
    format::check(&*env.disk, Path::new(&config.store_path_root_dir))?;
    if config.broker_name.is_empty() {
        let host = env.net.own_name();
        let default = if host.is_empty() { store_name::DEFAULT } else { &host };
        config.broker_name = store_name::kept_or(env, Path::new(&config.store_path_root_dir), default)?;
    } else {
        store_name::check(env, config)?;
    }
    let group_settings =
        given.config.enable_failover.then(|| GroupSettings::load_into(env, &mut in_effect)).transpose()?;
    Ok((in_effect, group_settings))
}

/// [`at_start`] with what the later steps of a start add: `tls.config.file`, the store's segment size, and the warnings
/// of retention.
#[cfg(feature = "tokio")]
pub(crate) fn preview_settings(env: &Env, given: &BrokerSettings) -> Result<InEffect> {
    use crate::actors::security::with_tls_file;
    use crate::actors::state::options::checked_retention_policy;

    let (InEffect { mut settings, mut warnings }, _) = at_start(env, given)?;
    settings.security = with_tls_file(env, &settings.security)?;
    if settings.leaves_segment_size_open() {
        super::opening::find_segment_size(env, &mut settings)?;
    }
    warnings.extend(checked_retention_policy(&settings).1.iter().map(ToString::to_string));
    Ok(InEffect { settings, warnings })
}
