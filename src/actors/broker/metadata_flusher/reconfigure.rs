//! Changes the settings of a running broker: saves them, then hands the new values to the parts that hold a copy.

use std::path::Path;

use super::FlusherArguments;
use super::next_start::{self, HOST_KEYS};
use crate::actors::broker::promotion_record::{PromotionRecord, SavedRole};
use crate::actors::overrides::Overrides;
use crate::actors::settings_file::SettingsFile;
use crate::actors::state::options::{
    boot_options, group_rules, ha_options, memory_window, quorum_limits, retention_policy, topic_rules, writer_options,
};
use crate::actors::state::{Node, Settings, SettingsError, Tables};
use crate::broker::Effect;
use crate::config::broker::{BrokerRole, Update};

/// Applies all settings in `text`, or none. They are saved first, so that no acknowledged change is lost.
pub(super) async fn update(parts: &FlusherArguments, text: &str) -> Result<Update, SettingsError> {
    let FlusherArguments { node, tables, replication, settings: file, .. } = parts;
    let before = node.settings();
    let addresses_before = addresses(node);
    let mut stored = before.stored.clone();
    // A slave may have adopted its master's segment size since the start.
    stored.config.mapped_file_size_commit_log = parts.log.store.segment_size();
    let mut update = stored.update(text)?;
    let stored = next_start::settings(node, &stored, &mut update).await?;
    save(node, file, text, &update, stored.config.broker_role).await.map_err(SettingsError::NotSaved)?;
    node.set_stored_settings(stored);
    let after = node.settings();
    hand_out(parts, &after);
    register_changes(node, tables, &before, &after);
    if addresses(node) != addresses_before {
        tables.submit(vec![Effect::Register]);
    }
    if node.moves_by_request() {
        let is_advertised = |key: &mut String| HOST_KEYS.contains(&key.as_str()) || key == "advertisedPort";
        update.now.extend(update.at_next_start.extract_if(.., is_advertised));
    }
    // A switch between the roles of a master applies at once. One between master and slave needs a promotion or
    // a restart.
    if node.role.takes_writes() && after.stored.config.broker_role != BrokerRole::Slave {
        update.now.extend(update.at_next_start.extract_if(.., |key| key == "brokerRole"));
        if update.now.iter().any(|key| key == "brokerRole" || key == "inSyncReplicas") {
            replication.ha.quorum().set_needed(replication.group.get().needed_with(&after.stored.config));
            replication.save_needed().await;
        }
    }
    Ok(update)
}

/// The addresses that this broker registers with the NameServers.
fn addresses(node: &Node) -> [String; 4] {
    let config = &node.settings().config;
    [node.route_address(), node.route_ha_address(), config.service_address.clone(), config.outside_address.clone()]
}

/// Saves the changed settings, and updates the promotion record if `brokerRole` changed. `role` is the role for the
/// next start.
async fn save(node: &Node, file: &SettingsFile, text: &str, update: &Update, role: BrokerRole) -> Result<(), String> {
    let config = &node.settings().config;
    let changes = &update.changes;
    let overrides = Overrides::of_broker(&node.env.disk, Path::new(&config.store_path_root_dir));
    let record = PromotionRecord::of(&node.env, config);
    let promoted = record.read();
    if node.role.is_changing() && promoted.is_some_and(|promoted| promoted.settings() == text) {
        // This change comes from a promotion, and `promotion.json` already holds the new role. So only try to write the
        // settings file, and do not fall back to a stored override: that would take precedence if an operator later
        // makes this broker a slave in the settings file.
        let _ = overrides.save(file, changes).await;
        return Ok(());
    }
    match config.broker_config_path.is_empty() {
        true => overrides.save(file, changes).await?,
        false => overrides.save_or_override(file, changes).await?,
    }
    if let Some(promoted) = promoted.filter(|_| changes.iter().any(|(key, _)| key == "brokerRole")) {
        let followed = match role {
            BrokerRole::Slave => record.remove().await.map_err(|error| format!("{error:#}")),
            broker_role => record.write(&SavedRole { broker_role, ..promoted }).await,
        };
        if let Err(error) = followed {
            tracing::error!("{error}; a start with the settings from before the promotion ignores the new brokerRole");
        }
    }
    Ok(())
}

fn hand_out(parts: &FlusherArguments, settings: &Settings) {
    let FlusherArguments { node, log, tables, replication, maintenance, .. } = parts;
    let config = &settings.config;
    tables.topics().set_rules(topic_rules(config));
    tables.groups().set_rules(group_rules(config));
    maintenance.set_retention(retention_policy(settings));
    log.store.set_memory_window(memory_window(config, &node.env));
    log.store.allow_bodies_of(config.max_message_size);
    log.writer.set_timing(&writer_options(config));
    replication.ha.quorum().set_limits(quorum_limits(config));
    replication.ha.set_transfer(ha_options(config));
}

/// Registers at once if the new settings change the routes or the list of NameServers.
fn register_changes(node: &Node, tables: &Tables, before: &Settings, after: &Settings) {
    let before = &before.config;
    let after = &after.config;
    let mut effects = Vec::new();
    let switches_template = after.auto_create_topic_enable != before.auto_create_topic_enable;
    if switches_template {
        tables.topics().add_boot_topics(&boot_options(after));
    }
    if switches_template || after.route_permission() != before.route_permission() {
        tables.topics().changed(node.wall(), &mut effects);
    } else if after.namesrv_addr != before.namesrv_addr {
        effects.push(Effect::Register);
    }
    tables.submit(effects);
}
