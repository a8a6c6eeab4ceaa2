//! The first half of a broker's start: locks and recovers its store, and loads its config files.

use std::net::SocketAddr;
use std::path::Path;

use anyhow::{Context, Result};

use crate::actors::broker::log_repair::repair_at_start;
use crate::actors::broker::members;
use crate::actors::state::options::{is_slave, store_options};
use crate::actors::state::{KnownGroup, Saved, SharedOffsets, sent_lately};
use crate::broker::groups::GroupTable;
use crate::broker::lite::is_lite_parent;
use crate::broker::locks::QueueLocks;
use crate::broker::modes::ModeTable;
use crate::broker::offsets::{Lowered, lower_to_ends};
use crate::broker::topics::{TopicTable, deduplication_ms};
use crate::config::broker::{BrokerConfig, BrokerSettings};
use crate::env::{Canary, Env};
use crate::proto::PhysicalOffset;
use crate::proto::body::accounts::StoredOffsets;
use crate::proto::body::group_history::StoredGroups;
use crate::proto::body::{
    ConsumerOffsetSerializeWrapper, DelayOffsetSerializeWrapper, TopicConfig, TopicConfigSerializeWrapper,
};
use crate::proto::message::system::TRANS_CONSUMER_GROUP;
use crate::store::deduplication::Windows;
use crate::store::epoch::EpochFile;
use crate::store::recovery::{self, LogOwner};
use crate::store::tier::Origin;
use crate::store::{Opened, paths, segment_size};

/// The config files, each with its content.
pub(super) struct ConfigFiles {
    pub topics: (Saved, TopicConfigSerializeWrapper),
    pub groups: (Saved, StoredGroups),
    pub offsets: (Saved, StoredOffsets),
    pub delays: (Saved, DelayOffsetSerializeWrapper),
    pub locks: (Saved, QueueLocks),
    pub modes: (Saved, ModeTable),
    pub replica_group: KnownGroup,
}

/// The kind of start, which decides how a log tail that the master lacks is truncated.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Start {
    /// Without failover, in the role that the settings give.
    Manual,
    /// With failover. An unconfirmed tail of the log is truncated once the broker follows a master.
    Member,
    /// With failover, after the previous run found that the master lacks confirmed records from this position on.
    LeftBehind(PhysicalOffset),
}

/// Fails if a restore into `root` was interrupted, since the store then lacks a part of its log or its tables.
pub(super) fn refuse_unfinished_restore(env: &Env, root: &Path) -> Result<()> {
    // The stores of additional replica groups are subfolders of the first group's store.
    let group_markers = root.ancestors().take(2).map(|folder| folder.join(paths::RESTORING_GROUPS));
    let is_unfinished = group_markers.chain([paths::restoring(root)]).any(|marker| env.disk.exists(&marker));
    anyhow::ensure!(
        !is_unfinished,
        "the restore into {} was not finished: run the same `metaq store restore` again",
        root.display()
    );
    Ok(())
}

/// Fails if `metaq store recover` was interrupted, since the node may then mix recovered and unrecovered stores.
pub(super) fn refuse_unfinished_recovery(env: &Env, root: &Path) -> Result<()> {
    match root.ancestors().take(2).find(|folder| env.disk.exists(&folder.join(paths::RECOVERING))) {
        Some(data) => {
            anyhow::bail!("the recovery of {} was not finished: run `metaq store recover` again", data.display())
        }
        None => Ok(()),
    }
}

/// Fails if a store restored from a broker with access control starts without it. A backup has no users, so the store
/// would be open to all.
pub(super) fn refuse_unprotected_restore(env: &Env, settings: &BrokerSettings) -> Result<()> {
    let root = Path::new(&settings.config.store_path_root_dir);
    anyhow::ensure!(
        settings.access.is_on() || !Origin::of_store(&*env.disk, root).has_access_control,
        "this store was restored from a broker with access control: start it with --secure or authenticationEnabled=true, or \
         delete {} to let it serve everybody",
        paths::config_dir(root).join(Origin::FILE).display()
    );
    Ok(())
}

/// Sets the segment size in `settings` to the one that suits the store. Writes no file.
pub(super) fn find_segment_size(env: &Env, settings: &mut BrokerSettings) -> Result<()> {
    let options = store_options(&settings.config, env);
    let found =
        segment_size::find(&env.disk, &options, settings.other_stores.0 + 1, settings.config.new_segment_size_max);
    settings.config.mapped_file_size_commit_log =
        found.context("cannot find the store's segment size; set mappedFileSizeCommitLog")?;
    Ok(())
}

/// Reads the tables and recovers the store of the broker that clients reach at `advertised`.
pub(super) async fn open(
    env: &Env,
    config: &BrokerConfig,
    advertised: SocketAddr,
    start: Start,
    is_segment_size_open: bool,
) -> Result<(ConfigFiles, Opened)> {
    let owner = if is_slave(config) { LogOwner::Slave } else { LogOwner::Master };
    let admitted = recovery::admit(env, store_options(config, env), owner).await?;
    let mut tables = ConfigFiles::load(env, config)?;
    super::store_name::record(env, config, &tables.topics.1).await?;
    let root = Path::new(&config.store_path_root_dir);
    if is_segment_size_open || env.disk.exists(&segment_size::record_path(root)) {
        segment_size::record(&env.disk, root, config.mapped_file_size_commit_log).await?;
    }
    let mut opened = admitted.clone().open(env).await?;
    let is_repaired = repair_at_start(env, config, advertised, &opened).await;
    if is_slave(config) {
        remove_timer_log(env, opened.store.root()).await?;
    }
    let is_truncated = is_slave(config)
        && start != Start::Member
        && quarantine_diverged_tail(env, config, &mut tables, &mut opened, start).await?;
    if is_repaired || is_truncated {
        drop(opened);
        opened = admitted.open(env).await?;
    }
    let Opened { store, writer, report, .. } = &mut opened;
    if is_segment_size_open {
        store.leave_segment_size_open();
    }
    for repair in &report.repairs {
        tracing::warn!("{repair}");
    }
    tracing::info!(exit = ?report.exit, records = report.records_read, end = report.log_end.0, "the store is open");
    let parents = tables.topics.1.topic_config_table.values().filter(|topic| is_lite_parent(topic));
    let parents = Vec::from_iter(parents.map(|topic| topic.topic_name.as_str()));
    store.expect_lite_records_in(&parents).await.context("cannot rebuild the index of lite topics")?;
    // Hold retention back until it is known which records still wait for timed delivery, here or at the master.
    store.pin(Some(PhysicalOffset(0)));
    if env.canary(Canary::SlaveDeletesFirst) && is_slave(config) {
        store.pin(None);
    }
    // A slave takes no sends.
    if !is_slave(config) {
        let window_ms_of = |topic: &TopicConfig| deduplication_ms(topic, config.deduplication_window_ms as i64);
        let table = &tables.topics.1.topic_config_table;
        let windows = Windows {
            of: |topic: &str| table.get(topic).map_or(0, window_ms_of),
            longest_ms: table.values().map(window_ms_of).max().unwrap_or(0),
        };
        writer.set_deduplication(sent_lately(env, store, config, &windows)?);
        writer.forget_sends_to_deleted_topics().await;
    }
    Ok((tables, opened))
}

impl ConfigFiles {
    fn load(env: &Env, config: &BrokerConfig) -> Result<ConfigFiles> {
        let root = Path::new(&config.store_path_root_dir);
        let topics = Saved::open_journaled::<TopicTable>(env, root)?;
        let mut groups = Saved::open_journaled::<GroupTable>(env, root)?;
        if env.canary(Canary::YoungStartNotSaved) {
            groups.1.history_table.clear();
        }
        let offsets = Saved::open_journaled::<SharedOffsets>(env, root)?;
        let delays = Saved::open(env, root)?;
        let (locks_file, locks) = Saved::open(env, root)?;
        let is_new = groups.1.subscription_group_table.is_empty();
        let locks =
            QueueLocks::load(locks, is_new, config.locks_max, env.clock.monotonic_ms()).with_canaries(env.canaries());
        let (modes_file, modes) = Saved::open(env, root)?;
        let modes = (modes_file, ModeTable::new(modes));
        let replica_group = KnownGroup::open(env, root)?;
        Ok(ConfigFiles { topics, groups, offsets, delays, locks: (locks_file, locks), modes, replica_group })
    }

    /// Lowers each committed offset that is beyond the end of its queue. The result is saved before any send or pull,
    /// so that a crash does not bring the old offsets back.
    pub(super) async fn lower_offsets(&mut self, end_of: impl Fn(&str, i32) -> i64) -> Result<()> {
        let (file, offsets) = &mut self.offsets;
        let lowered = lower_to_ends(&mut offsets.offsets, end_of);
        for Lowered { key, queue_id, was, is } in &lowered {
            crate::sometimes!("an offset stood above the end of its queue");
            tracing::warn!(key, queue_id, was, is, "lowered a consumer offset that was beyond the end of its queue");
        }
        if !lowered.is_empty() {
            file.save(offsets).await.map_err(anyhow::Error::msg)?;
        }
        Ok(())
    }
}

/// Removes a former master's timer log, which may refer to records that it truncates as a slave. A promotion rebuilds
/// it from the commit log.
async fn remove_timer_log(env: &Env, root: &Path) -> Result<()> {
    let folder = paths::timer_log_dir(root);
    if env.disk.exists(&folder) {
        let failed = || format!("cannot remove {}", folder.display());
        env.disk.remove_dir_all(&folder).with_context(failed)?;
        env.disk.sync_dir(folder.parent().unwrap_or(root)).await.with_context(failed)?;
    }
    Ok(())
}

/// Quarantines the records of a slave that a promoted master lacks, confirmed or not: an operator has decided which log
/// continues. This is safe only at startup, because readers and the index rely on confirmed records. Returns `true` if
/// it truncated the log; the store must then be reopened.
async fn quarantine_diverged_tail(
    env: &Env,
    config: &BrokerConfig,
    tables: &mut ConfigFiles,
    opened: &mut Opened,
    start: Start,
) -> Result<bool> {
    let store = &opened.store;
    let root = Path::new(&config.store_path_root_dir);
    if store.end() == store.min() {
        return Ok(false);
    }
    let Some(master) = members::lineage_of_master(env, config).await else { return Ok(false) };
    let own = EpochFile::open(&env.disk, root)?.epochs().up_to(store.end());
    let Some(at) = own.left_behind_by(&master).filter(|at| *at >= store.min()) else { return Ok(false) };
    // A different master may have responded, and no operator has decided to discard the whole log for that one.
    if at.0 == 0 && matches!(start, Start::LeftBehind(from) if from.0 > 0) {
        return Ok(false);
    }
    crate::sometimes!("a start parked what a promotion left behind");
    opened.writer.unconfirm(at)?;
    // Fix the offsets before truncating, so that after a crash nothing refers to the removed records. The progress of
    // delays and of transactions is copied from the master again.
    tables.lower_offsets(|topic, id| store.queue(topic, id as u32).map_or(0, |queue| queue.max().0 as i64)).await?;
    let (file, offsets) = &mut tables.offsets;
    let split = ConsumerOffsetSerializeWrapper::split_key;
    offsets.offsets.offset_table.retain(|key, _| split(key).is_none_or(|(_, group)| group != TRANS_CONSUMER_GROUP));
    file.save(offsets).await.map_err(anyhow::Error::msg)?;
    let (file, delays) = &mut tables.delays;
    *delays = DelayOffsetSerializeWrapper::default();
    file.save(delays).await.map_err(anyhow::Error::msg)?;
    opened.writer.truncate(at).await?;
    Ok(true)
}
