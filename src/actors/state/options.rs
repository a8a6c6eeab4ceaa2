//! Derives the options of the store, of retention and of a broker's other parts from its settings.

use std::path::PathBuf;
use std::time::Duration;

use crate::actors::ha::HaOptions;
use crate::actors::log_writer::{LogWriterOptions, QuorumLimits};
use crate::broker::groups::GroupRules;
use crate::broker::topics::TopicRules;
use crate::config::broker::{BrokerConfig, BrokerRole, BrokerSettings, FlushDiskType};
use crate::env::Env;
use crate::proto::message::system::BootOptions;
use crate::store::retention::{DiskGuard, RetentionPolicy, RetentionSettings, RetentionWarning};
use crate::store::{FlushMode, Store, StoreOptions};

/// The bytes at the log's end that count as cached: `accessMessageInMemoryMaxRatio` percent of the machine's memory.
pub(crate) fn memory_window(config: &BrokerConfig, env: &Env) -> u64 {
    env.disk.memory() / 100 * u64::from(config.access_message_in_memory_max_ratio)
}

pub(crate) fn store_options(config: &BrokerConfig, env: &Env) -> StoreOptions {
    let mut options = StoreOptions::new(&config.store_path_root_dir);
    if !config.store_path_commit_log.is_empty() {
        options.commit_log_dir = PathBuf::from(&config.store_path_commit_log);
    }
    options.segment_size = config.mapped_file_size_commit_log;
    options.queue_file_size = config.mapped_file_size_consume_queue;
    options.index_slots = config.max_hash_slot_num;
    options.index_entries = config.max_index_num;
    options.index_enabled = config.message_index_enable;
    options.flush = flush_mode(config);
    options.max_message_size = config.max_message_size;
    options.delay_levels = config.delay_levels();
    options.memory_window = memory_window(config, env);
    options
}

/// Builds the retention policy from the settings, and logs any contradictions in them.
pub(crate) fn retention_policy(settings: &BrokerSettings) -> RetentionPolicy {
    let (policy, warnings) = checked_retention_policy(settings);
    for warning in warnings {
        tracing::warn!("{warning}");
    }
    policy
}

/// Builds the retention policy from the settings, and returns the warnings instead of logging them.
pub(crate) fn checked_retention_policy(
    BrokerSettings { config, access, .. }: &BrokerSettings,
) -> (RetentionPolicy, Vec<RetentionWarning>) {
    let settings = RetentionSettings {
        delete_when: config.delete_when.clone(),
        file_reserved_time: u32::try_from(config.file_reserved_time).unwrap_or(u32::MAX),
        disk_max_used_space_ratio: config.disk_max_used_space_ratio,
        disk_space_clean_forcibly_ratio: config.disk_space_clean_forcibly_ratio,
        disk_space_warning_level_ratio: config.disk_space_warning_level_ratio,
        clean_file_forcibly_enable: config.clean_file_forcibly_enable,
        ..RetentionSettings::default()
    };
    let mut warnings = Vec::new();
    let mut policy = RetentionPolicy::new(&settings, &mut warnings);
    policy.enough_bytes = config.enough_free_bytes();
    policy.keeps_unread = config.keep_unread_messages;
    policy.names_holders = !access.is_on();
    (policy, warnings)
}

/// Builds the guard that watches disk usage and decides which segments to delete.
pub(crate) fn disk_guard(settings: &BrokerSettings, store: &Store) -> DiskGuard {
    let directory = store.options().commit_log_dir.clone();
    DiskGuard::new(retention_policy(settings), directory, store.root().join("consumequeue"))
}

fn flush_mode(config: &BrokerConfig) -> FlushMode {
    match config.flush_disk_type {
        FlushDiskType::SyncFlush => FlushMode::Sync,
        FlushDiskType::AsyncFlush => FlushMode::Async,
    }
}

pub(crate) fn writer_options(config: &BrokerConfig) -> LogWriterOptions {
    LogWriterOptions {
        flush: flush_mode(config),
        sync_timeout: Duration::from_millis(config.sync_flush_timeout),
        slave_timeout: Duration::from_millis(config.slave_timeout),
        flush_interval: Duration::from_millis(config.flush_interval_commit_log),
    }
}

/// The settings that govern the creation of topics.
pub(crate) fn topic_rules(config: &BrokerConfig) -> TopicRules {
    TopicRules {
        auto_create: config.auto_create_topic_enable,
        validate_system: config.validate_system_topic,
        topics_max: config.topics_max,
    }
}

/// The settings that govern the creation of consumer groups.
pub(crate) fn group_rules(config: &BrokerConfig) -> GroupRules {
    GroupRules { auto_create: config.auto_create_subscription_group, groups_max: config.groups_max }
}

pub(crate) fn boot_options(config: &BrokerConfig) -> BootOptions<'_> {
    BootOptions {
        cluster: &config.broker_cluster_name,
        broker: &config.broker_name,
        auto_create_topic: config.auto_create_topic_enable,
        default_topic_queues: config.default_topic_queue_nums,
        cluster_topic: config.cluster_topic_enable,
        broker_topic: config.broker_topic_enable,
        trace_topic: config.trace_topic_enable,
        trace_topic_name: &config.msg_trace_topic_name,
        // Create the timer topic even if new timed messages are refused: those already stored are delivered from it.
        timer: true,
        revive_queues: config.revive_queue_num,
    }
}

/// Whether the settings make this broker a slave.
pub fn is_slave(config: &BrokerConfig) -> bool {
    config.broker_role == BrokerRole::Slave
}

/// The configured limits on the slaves' lag, and on how few replicas may be in sync.
pub(crate) fn quorum_limits(config: &BrokerConfig) -> QuorumLimits {
    QuorumLimits { gap_max: config.ha_max_gap_not_in_sync, in_sync_min: config.min_in_sync_replicas as usize }
}

/// The configured batch size and rate limit for sending the log to slaves.
pub(crate) fn ha_options(config: &BrokerConfig) -> HaOptions {
    let bytes_per_second = config.ha_flow_control_enable.then_some(config.max_ha_transfer_byte_in_second);
    HaOptions { batch_max: config.ha_transfer_batch_size, bytes_per_second }
}
