//! Changes the settings of a running broker: saves them, then hands the new values to the parts that hold a copy.

use std::path::Path;

use super::keeper::SettingsError;
use super::options::{boot_options, group_rules, memory_window, topic_rules, writer_options};
use super::promotion_record::{PromotionRecord, SavedRole};
use super::replication::{ha_options, quorum_limits};
use super::shared::{Settings, Shared};
use crate::actors::overrides::Overrides;
use crate::actors::settings_file::SettingsFile;
use crate::broker::Effect;
use crate::config::broker::{BrokerRole, Update};

/// All changes of `text` or none. They are saved first, so that none is lost which was answered.
pub(super) async fn update(shared: &Shared, file: &SettingsFile, text: &str) -> Result<Update, SettingsError> {
    let before = shared.settings();
    let mut stored = shared.stored_settings();
    let mut update = stored.update(text)?;
    save(shared, file, text, &update, stored.config.broker_role).await.map_err(SettingsError::NotSaved)?;
    shared.set_stored_settings(stored);
    let after = shared.settings();
    hand_out(shared, &after);
    register_changes(shared, &before, &after);
    // A master changes its kind at once. Only a promotion or a start makes a slave of a master, or the reverse.
    if shared.role.takes_writes() && after.stored.broker_role != BrokerRole::Slave {
        update.now.extend(update.at_next_start.extract_if(.., |key| key == "brokerRole"));
        if update.now.iter().any(|key| key == "brokerRole" || key == "inSyncReplicas") {
            set_nodes_needed(shared, after.stored.replicas_needed()).await;
        }
    }
    Ok(update)
}

/// `role` is the one for the next start.
async fn save(
    shared: &Shared,
    file: &SettingsFile,
    text: &str,
    update: &Update,
    role: BrokerRole,
) -> Result<(), String> {
    let (config, changes) = (&shared.settings().config, &update.changes);
    let overrides = Overrides::of_broker(&shared.env.disk, Path::new(&config.store_path_root_dir));
    let record = PromotionRecord::of(&shared.env, config);
    let promoted = record.read();
    if shared.role.is_changing() && promoted.is_some_and(|promoted| promoted.settings() == text) {
        // The promotion's record holds this already. As an override it would outlast a later demotion by the settings file.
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

fn hand_out(shared: &Shared, settings: &Settings) {
    let config = &settings.config;
    shared.topics().set_rules(topic_rules(config));
    shared.groups().set_rules(group_rules(config));
    shared.set_retention();
    shared.store.set_memory_window(memory_window(config, &shared.env));
    shared.writer.set_timing(&writer_options(config));
    shared.ha.quorum().set_limits(quorum_limits(config));
    shared.ha.set_transfer(ha_options(config));
}

/// Registers at once if routes change, or the NameServers that hold them.
fn register_changes(shared: &Shared, before: &Settings, after: &Settings) {
    let (before, after, mut effects) = (&before.config, &after.config, Vec::new());
    let switches_template = after.auto_create_topic_enable != before.auto_create_topic_enable;
    if switches_template {
        shared.topics().add_boot_topics(&boot_options(after));
    }
    if switches_template || after.route_permission() != before.route_permission() {
        shared.topics().changed(shared.wall(), &mut effects);
    } else if after.namesrv_addr != before.namesrv_addr {
        effects.push(Effect::Register);
    }
    shared.carry_out(effects);
}

/// Slaves are told, for the one that is promoted goes on with this number.
async fn set_nodes_needed(shared: &Shared, nodes_needed: usize) {
    shared.ha.quorum().set_needed(nodes_needed);
    if shared.replica_group.change(|group| group.nodes_needed = nodes_needed).await {
        shared.metadata_changed.notify_waiters();
    }
}
