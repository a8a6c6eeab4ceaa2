//! Runs the steps of recovery, from locking the folder to returning an open store.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64};

use parking_lot::Mutex;

use super::admission::{self, LogOwner};
use super::locks::Locks;
use super::plan::Exit;
use super::report::RecoveryReport;
use super::{Recovered, Recovery, segments};
use crate::env::{BuggifySite, Canary, Env, Millis, OpenMode};
use crate::files::ballast::is_out_of_space;
use crate::files::config_file::{ConfigFile, needs_no_sync};
use crate::proto::PhysicalOffset;
use crate::proto::message::record::BLANK_SIZE;
use crate::store::checkpoint::CheckpointFile;
use crate::store::commit_log::CommitLog;
use crate::store::consume_queue::{CQ_UNIT_SIZE, QueueFiles};
use crate::store::damage::CorruptRecords;
use crate::store::deleted_topics::DeletedTopics;
use crate::store::dispatcher::Dispatcher;
use crate::store::error::OpenError;
use crate::store::fetched::Fetched;
use crate::store::format;
use crate::store::handle::{Counters, Store};
use crate::store::index::IndexService;
use crate::store::lite::{self, Lite};
use crate::store::old_ends::OldEndsFile;
use crate::store::options::StoreOptions;
use crate::store::paths;
use crate::store::private_folders::close_store;
use crate::store::queue_table::{QueueTable, TABLE_LEN_MAX};
use crate::store::queues::Queues;
use crate::store::segment_size;
use crate::store::seldom::LogRateLimit;
use crate::store::state::WriteState;
use crate::store::writer::{LogWriter, StateFiles};

/// The parts of a newly opened store.
pub struct Opened {
    /// The shared handle, for readers on any thread.
    pub store: Arc<Store>,
    /// The only writer of the commit log.
    pub writer: LogWriter,
    /// The builder of the key index.
    pub dispatcher: Dispatcher,
    /// What recovery found and repaired.
    pub report: RecoveryReport,
}

/// Opens the store at `options.root`, made if it is missing, and recovers it from whatever state it was left in.
///
/// When this returns, everything readable is fsynced, and the queues agree with the log. A folder that is in use, or
/// has data that metaq cannot serve, is refused and left unchanged.
pub async fn open(env: &Env, options: StoreOptions) -> Result<Opened, OpenError> {
    admit(env, options, LogOwner::Master).await?.open(env).await
}

/// A store that is ready for recovery: its folders exist, are locked, and hold only data that metaq can serve.
#[derive(Clone)]
pub(crate) struct Admitted {
    options: StoreOptions,
    owner: LogOwner,
    locks: Locks,
}

impl Admitted {
    /// Recovers the store: the second half of [`open`].
    pub(crate) async fn open(self, env: &Env) -> Result<Opened, OpenError> {
        recover(env, self.options, self.owner, self.locks).await
    }
}

/// Checks, creates and locks the store's folders: the first half of [`open`]. A broker reads its config files between
/// the two halves, when no other process can write them.
pub(crate) async fn admit(env: &Env, options: StoreOptions, owner: LogOwner) -> Result<Admitted, OpenError> {
    check_options(&options)?;
    let mut locks = Locks::default();
    locks.take_existing(&*env.disk, &options)?;
    format::check(&*env.disk, &options.root)?;
    admission::check(&env.disk, &options, owner)?;
    make_directories(env, &options).await?;
    locks.take_root(&*env.disk, &options.root)?;
    locks.take_existing(&*env.disk, &options)?;
    Ok(Admitted { options, owner, locks })
}

async fn recover(env: &Env, options: StoreOptions, owner: LogOwner, mut locks: Locks) -> Result<Opened, OpenError> {
    let had_format = format::record(&*env.disk, &options.root)?;
    let exit = mark_open(env, &options.root).await?;

    let path = paths::checkpoint(&options.root);
    let (checkpoint_file, mut checkpoint) =
        CheckpointFile::open(&*env.disk, &path).map_err(OpenError::io("open", &path))?;
    put_back_fetched(env, &options).await?;
    let (mut queue_table, table) = open_queue_table(env, &options.root)?;
    let mut deleted_topics = DeletedTopics::open(env, &options.root)?;
    let mut repairs = Vec::new();
    let segments = segments::load(env, &options, &mut repairs).await?;
    let files_max = if env.buggify(BuggifySite::FewOpenQueueFiles) { 2 } else { options.open_queue_files_max };
    let files = QueueFiles::new(Arc::clone(&env.disk), options.root.clone(), options.queue_file_size, files_max);
    let (old_ends_file, old_ends) = OldEndsFile::open(env, &options.root)?;
    // Either table alone hides the records of a deleted topic, so the planted bug forgets both.
    let (old_ends, deleted) = match env.canary(Canary::ReviveDeletedTopics) {
        true => Default::default(),
        false => (old_ends, deleted_topics.ends().clone()),
    };
    let queues = Queues::new(usize::MAX, old_ends);
    let mut recovery = Recovery { env, options: &options, owner, exit, checkpoint, segments, files, queues, deleted };
    let recovered = match recovery.run(table).await? {
        // The queue files hold less than the saved table claims, so recover again from the whole log.
        Recovered { incomplete: true, .. } => recovery.run(None).await?,
        recovered => recovered,
    };
    if recovered.table.is_none() {
        queue_table = forget_queue_table(env, &options.root).await?;
    }
    let (index, dispatch_from) = recovery.load_index(&recovered)?;
    // Lower the checkpoint's `indexMsgTimestamp` to the end of the index files that were kept. Files that are rebuilt
    // get the old store times of their records, and would otherwise count as fsynced before they are.
    let indexed = index.as_ref().map(IndexService::finished_until);
    if let Some(indexed) = indexed.filter(|indexed| *indexed < checkpoint.index_msg_timestamp) {
        checkpoint.index_msg_timestamp = indexed;
        checkpoint_file.save(&checkpoint).await.map_err(OpenError::io("write", &path))?;
    }
    let Recovery { segments, files, queues, .. } = recovery;
    queues.set_max(options.queues_max);
    repairs.extend(recovered.repairs);
    let log_end = recovered.end.at;
    deleted_topics.on_recovered(segments.first().map_or(0, |first| first.base()), log_end);
    match deleted_topics.save(0).await {
        // The store must open on a full disk, so that retention can make room. The list of deleted topics is then saved
        // later, with the next table of queue lengths.
        Err(error) if is_out_of_space(&error) => {}
        saved => saved.map_err(OpenError::io("write", &paths::deleted_topics(&options.root)))?,
    }
    let in_table = recovered.table.as_ref().map(|table| (table.last_record, table.last_store_time));
    let last_record = recovered.end.last.or(in_table).unwrap_or_default();
    // Lower the checkpoint's flush time to the store time of the log's last record. A slave replicates lost records
    // again with their old store times, and they must not count as fsynced. The time stays above 0, which shows that
    // the store has had a log.
    let synced_until = last_record.1.max(Millis(1));
    let confirmed = checkpoint.confirmed().0;
    if confirmed > log_end && owner == LogOwner::Master {
        tracing::warn!(
            log_end,
            confirmed,
            "the commit log ends before its confirmed position: the records between are lost"
        );
    }
    let is_ahead = checkpoint.physic_msg_timestamp > synced_until || confirmed > log_end;
    if is_ahead && !env.canary(Canary::CheckpointAheadOfLog) {
        checkpoint.physic_msg_timestamp = checkpoint.physic_msg_timestamp.min(synced_until);
        checkpoint.confirm_phy_offset = checkpoint.confirm_phy_offset.min(log_end as i64);
        match checkpoint_file.save(&checkpoint).await {
            // The checkpoint is saved again once the disk has room for a record.
            Err(error) if is_out_of_space(&error) => {}
            saved => saved.map_err(OpenError::io("write", &path))?,
        }
    }
    let report = RecoveryReport {
        exit,
        had_format,
        read_from: PhysicalOffset(recovered.plan.read_from),
        log_end: PhysicalOffset(log_end),
        records_read: recovered.end.records,
        repairs,
    };
    let table_end = recovered.table.map_or(0, |table| table.log_end);
    // Lock the folders that this start has created.
    locks.take_existing(&*env.disk, &options)?;
    let store = Arc::new(Store {
        was_closed: exit == Exit::Clean,
        env: env.clone(),
        log: CommitLog::new(options.memory_window, segments, log_end),
        lite: Lite::new(options.segment_size),
        segment_size: AtomicU64::new(options.segment_size),
        is_segment_size_open: AtomicBool::new(false),
        record_size_max: AtomicU64::new(options.max_record_size()),
        options,
        queues,
        files,
        index,
        last_store_time: AtomicI64::new(0),
        index_synced: AtomicI64::new(checkpoint.index_msg_timestamp.0),
        dispatched: AtomicU64::new(dispatch_from),
        queues_synced: AtomicU64::new(table_end),
        queue_table_end: AtomicU64::new(table_end),
        queues_changed: AtomicBool::new(false),
        deleted_topics: futures::lock::Mutex::new(deleted_topics),
        old_ends_file: futures::lock::Mutex::new(old_ends_file),
        pinned: AtomicU64::new(u64::MAX),
        journal_pinned: AtomicU64::new(u64::MAX),
        unwanted: AtomicU64::new(0),
        holds: Default::default(),
        tier: Default::default(),
        no_space: AtomicBool::new(false),
        successor: Default::default(),
        has_ballast: AtomicBool::new(false),
        corrupt_records: CorruptRecords::default(),
        trusted_from: AtomicU64::new(log_end),
        corruption_log_limit: LogRateLimit::default(),
        preload: Mutex::default(),
        state: WriteState::default(),
        counters: Counters::default(),
        lock: Mutex::new(Some(Box::new(locks))),
    });
    let queue_dir = paths::consume_queue_dir(store.root());
    store.continue_at_old_ends().await.map_err(OpenError::io("read or write consume queues under", &queue_dir))?;
    store.open_lite().await.map_err(OpenError::io("load", &paths::lite_dir(store.root())))?;
    let state_files = StateFiles { checkpoint: checkpoint_file, queue_table };
    let writer = LogWriter::new(Arc::clone(&store), state_files, checkpoint, last_record, recovered.unwritten);
    let dispatcher = Dispatcher::new(Arc::clone(&store), dispatch_from);
    Ok(Opened { store, writer, dispatcher, report })
}

/// Prepends the segments that were fetched again from the master to the log. First removes the key index and the saved
/// tables of queues and lite topics, so that this start reads the whole log and indexes those segments too.
async fn put_back_fetched(env: &Env, options: &StoreOptions) -> Result<(), OpenError> {
    let fetched = Fetched::of(&env.disk, options);
    if !fetched.is_there() {
        return Ok(());
    }
    forget_queue_table(env, &options.root).await?;
    let forgotten = lite::forget_table(&*env.disk, &options.root).await;
    forgotten.map_err(OpenError::io("remove the table in", &paths::lite_dir(&options.root)))?;
    let first = segments::survey(&*env.disk, options)?.first().copied().unwrap_or(0);
    if fetched.leads_up_to(first) && !env.canary(Canary::FetchedNotIndexed) {
        let directory = paths::index_dir(&options.root);
        let removed = IndexService::remove_files(&*env.disk, &directory).await;
        removed.map_err(OpenError::io("remove the files in", &directory))?;
    }
    fetched.put_before(first).await.map_err(OpenError::io("put fetched segments into", &options.commit_log_dir))
}

fn check_options(options: &StoreOptions) -> Result<(), OpenError> {
    let wrong = |what: &str| Err(OpenError::Options { what: what.to_owned() });
    if !segment_size::is_valid(options.segment_size) {
        return wrong("mappedFileSizeCommitLog must be between 1 KiB and 2 GiB");
    }
    if options.queue_file_size == 0 || !options.queue_file_size.is_multiple_of(CQ_UNIT_SIZE as u64) {
        return wrong("mappedFileSizeConsumeQueue must be a multiple of 20");
    }
    if options.commit_log_dir != options.root.join("commitlog")
        && options.commit_log_dir.to_string_lossy().contains(',')
    {
        return wrong(
            "storePathCommitLog names several directories, but metaq supports one: move all segments into it",
        );
    }
    if options.max_record_size() + BLANK_SIZE as u64 > options.segment_size {
        tracing::warn!(
            maxMessageSize = options.max_message_size,
            mappedFileSizeCommitLog = options.segment_size,
            "the largest allowed messages do not fit a commit log segment and will be refused"
        );
    }
    Ok(())
}

/// Creates the missing directories, and fsyncs all their ancestors and the log and config directories. Existing ones
/// are included, because an earlier start may have created a directory, segment or config file and crashed before its
/// fsync.
async fn make_directories(env: &Env, options: &StoreOptions) -> Result<(), OpenError> {
    let mut parents = BTreeSet::new();
    for directory in [&options.root, &options.commit_log_dir, &paths::consume_queue_dir(&options.root)] {
        env.disk.create_dir_all(directory).map_err(OpenError::io("make", directory))?;
        let above = directory.ancestors().skip(1).map(|path| if path == Path::new("") { Path::new(".") } else { path });
        parents.extend(above.map(Path::to_owned));
    }
    close_store(&*env.disk, &options.root, &options.commit_log_dir);
    if !env.canary(Canary::NoDirectorySync) {
        let of_files = [options.commit_log_dir.clone(), options.root.join("config")];
        parents.extend(of_files.into_iter().filter(|directory| env.disk.exists(directory)));
    }
    for parent in parents {
        match env.disk.sync_dir(&parent).await {
            Err(error) if needs_no_sync(&error) => {}
            synced => synced.map_err(OpenError::io("sync", &parent))?,
        }
    }
    Ok(())
}

/// Durably creates the `abort` marker, before recovery changes anything. If the marker already existed, the last exit was
/// unclean.
async fn mark_open(env: &Env, root: &Path) -> Result<Exit, OpenError> {
    let abort = paths::abort(root);
    let exit = if env.disk.exists(&abort) { Exit::Unclean } else { Exit::Clean };
    env.disk.open(&abort, OpenMode::CreateOrOpen).map_err(OpenError::io("make", &abort))?;
    env.disk.sync_dir(root).await.map_err(OpenError::io("sync", root))?;
    Ok(exit)
}

fn open_queue_table(env: &Env, root: &Path) -> Result<(ConfigFile, Option<QueueTable>), OpenError> {
    let path = paths::queue_table(root);
    ConfigFile::open_or_remove(&env.disk, &path, TABLE_LEN_MAX, QueueTable::decode, "recovery reads the whole log")
        .map_err(|error| OpenError::io("read", &path)(io::Error::other(error)))
}

/// Durably removes a saved queue table that does not match the log. Once the log has grown, it could seem to match.
pub(in crate::store) async fn forget_queue_table(env: &Env, root: &Path) -> Result<ConfigFile, OpenError> {
    remove_queue_table(env, root);
    env.disk.sync_dir(root).await.map_err(OpenError::io("sync", root))?;
    open_queue_table(env, root).map(|(file, _)| file)
}

fn remove_queue_table(env: &Env, root: &Path) {
    let path = paths::queue_table(root);
    // Ignore errors: a file may be missing, and one that stays is checked against the log before use.
    let _ = env.disk.remove_file(&path);
    let _ = env.disk.remove_file(&path.with_extension("bak"));
}
