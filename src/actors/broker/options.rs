//! What the parts of a broker make of its settings.

use std::path::PathBuf;
use std::time::Duration;

use crate::actors::log_writer::LogWriterOptions;
use crate::broker::groups::GroupRules;
use crate::broker::topics::TopicRules;
use crate::config::broker::{BrokerConfig, FlushDiskType};
use crate::env::Env;
use crate::proto::message::system::BootOptions;
use crate::store::retention::{DiskGuard, RetentionPolicy, RetentionSettings};
use crate::store::{FlushMode, Store, StoreOptions};

/// What counts as being in memory: that part of it which `accessMessageInMemoryMaxRatio` says.
pub(super) fn memory_window(config: &BrokerConfig, env: &Env) -> u64 {
    env.disk.memory() / 100 * u64::from(config.access_message_in_memory_max_ratio.min(100))
}

pub(super) fn store_options(config: &BrokerConfig, env: &Env) -> StoreOptions {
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

/// What the settings say about how long files are kept; what contradicts itself in them is logged.
pub(super) fn retention_policy(config: &BrokerConfig) -> RetentionPolicy {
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
    let policy = RetentionPolicy::new(&settings, &mut warnings);
    for warning in warnings {
        tracing::warn!("{warning}");
    }
    policy
}

/// Watches the disk by the settings.
pub(super) fn disk_guard(config: &BrokerConfig, store: &Store) -> DiskGuard {
    let directory = store.options().commit_log_dir.clone();
    DiskGuard::new(retention_policy(config), directory, store.root().join("consumequeue"))
}

fn flush_mode(config: &BrokerConfig) -> FlushMode {
    match config.flush_disk_type {
        FlushDiskType::SyncFlush => FlushMode::Sync,
        FlushDiskType::AsyncFlush => FlushMode::Async,
    }
}

pub(super) fn writer_options(config: &BrokerConfig) -> LogWriterOptions {
    LogWriterOptions {
        flush: flush_mode(config),
        sync_timeout: Duration::from_millis(config.sync_flush_timeout),
        slave_timeout: Duration::from_millis(config.slave_timeout),
        flush_interval: Duration::from_millis(config.flush_interval_commit_log.clamp(10, 10_000)),
    }
}

/// What the settings say about topics.
pub(super) fn topic_rules(config: &BrokerConfig) -> TopicRules {
    TopicRules {
        auto_create: config.auto_create_topic_enable,
        validate_system: config.validate_system_topic,
        topics_max: config.topics_max,
    }
}

/// What the settings say about groups.
pub(super) fn group_rules(config: &BrokerConfig) -> GroupRules {
    GroupRules { auto_create: config.auto_create_subscription_group, groups_max: config.groups_max }
}

pub(super) fn boot_options(config: &BrokerConfig) -> BootOptions<'_> {
    BootOptions {
        cluster: &config.broker_cluster_name,
        broker: &config.broker_name,
        auto_create_topic: config.auto_create_topic_enable,
        default_topic_queues: config.default_topic_queue_nums,
        cluster_topic: config.cluster_topic_enable,
        broker_topic: config.broker_topic_enable,
        trace_topic: config.trace_topic_enable,
        trace_topic_name: &config.msg_trace_topic_name,
        // Whether messages are taken or not: those that were are delivered from there.
        timer: true,
        revive_queues: config.revive_queue_num,
    }
}
