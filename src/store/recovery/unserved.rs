//! What Apache RocketMQ can keep in a store's folder and metaq cannot serve.
//!
//! Only data counts. A stock broker leaves empty folders, files of zeros and, from 5.4.0 on, an empty RocksDB.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::env::{DirEntry, Disk, Millis, OpenMode};
use crate::files::config_file::ConfigFile;
use crate::proto::body::config_files::from_file;
use crate::proto::message::names::LMQ_PREFIX;
use crate::proto::message::system::TIMER_TOPIC;
use crate::store::error::OpenError;
use crate::store::paths;

/// Where half messages go with `transRocksDBEnable`.
const ROCKSDB_HALF_TOPIC: &str = "RMQ_SYS_ROCKSDB_TRANS_HALF_TOPIC";
/// RocksDB may write an empty batch into its write-ahead log when it opens; no write of RocketMQ is as short.
const EMPTY_WAL_LEN_MAX: u64 = 32;
/// The most bytes of `topicQueueMapping.json`.
const MAPPING_LEN_MAX: u64 = 256 << 20;

const DLEDGER: &str = "keep this broker on Apache RocketMQ; start metaq on a new directory under another brokerName, move the producers \
     to it, and let the consumers finish here";
const TABLES: &str = "let a metaq slave copy this broker and promote it (docs/migrate.md); if the JSON files in `config` are up to \
     date (`mqadmin rocksDBConfigToJson`), move the RocksDB directories out of `config`";
const QUEUES: &str = "move the RocksDB files out of the store: metaq builds the queues from the commit log; a queue \
                      that only RocksDB has and whose messages have all expired starts again at offset 0";
const TIMERS: &str = "let Apache RocketMQ deliver its timed messages and decide its transactions, and wait until they \
                      have expired from the log; or move `rocksdbstore` out of the store: timed messages may then be \
                      delivered again, and its open transactions are never committed";
const POP: &str = "run `mqadmin exportPopRecord` on Apache RocketMQ, or let its POP consumers acknowledge their messages; then \
     move `kvStore` out of the store. Messages that only `kvStore` lists as unacknowledged are not delivered again";
const TOPIC: &str = "let the consumers finish this topic on Apache RocketMQ and delete it there; if this directory remains, move it \
     out of the store";
const STATIC: &str = "move the clients to an ordinary topic and delete the static topic on Apache RocketMQ";
const TIERED: &str = "let the consumers read what only tiered storage has, then move this file out of the store; \
                      metaq serves only what the commit log has";

/// Data that metaq cannot serve.
pub(crate) struct Unserved {
    path: PathBuf,
    what: String,
    way_out: &'static str,
    /// When the unsupported data was last written.
    written: Millis,
}

impl From<Unserved> for OpenError {
    fn from(Unserved { path, what, way_out, .. }: Unserved) -> OpenError {
        OpenError::Unserved { path, what, way_out }
    }
}

/// When metaq last wrote a file that Apache RocketMQ never writes; `None` if metaq has not run on this folder.
pub(super) fn last_used_by_metaq(disk: &dyn Disk, root: &Path) -> Option<Millis> {
    let own = [paths::queue_table(root), paths::config_dir(root).join("queueLocks.json")];
    let with_backups = own.iter().flat_map(|path| [path.clone(), PathBuf::from(format!("{}.bak", path.display()))]);
    with_backups.filter_map(|path| disk.metadata(&path).ok()).map(|file| file.modified).max()
}

/// Refuses a folder with data that metaq cannot serve. Reads only.
///
/// Data that was there when metaq last ran gets a warning instead: a folder that a release of metaq wrote has to open.
pub(crate) fn check(disk: &Arc<dyn Disk>, root: &Path, log: &Path) -> Result<(), OpenError> {
    let used = last_used_by_metaq(&**disk, root);
    let mut search = Search { disk, root, found: Vec::new() };
    search.dledger(log)?;
    search.rocksdb()?;
    search.topics(used.is_some())?;
    search.config();
    for unserved in search.found {
        if used.is_none_or(|used| used < unserved.written) {
            return Err(unserved.into());
        }
        tracing::warn!("{}; it is ignored, because metaq has used the store since", OpenError::from(unserved));
    }
    Ok(())
}

struct Search<'a> {
    disk: &'a Arc<dyn Disk>,
    root: &'a Path,
    found: Vec<Unserved>,
}

impl Search<'_> {
    fn add(&mut self, path: PathBuf, written: Option<Millis>, what: &str, way_out: &'static str) {
        self.found.extend(written.map(|written| Unserved { path, what: what.to_owned(), way_out, written }));
    }

    fn dledger(&mut self, log: &Path) -> Result<(), OpenError> {
        const WHAT: &str = "a DLedger commit log (enableDLegerCommitLog)";
        for name in self.folders(self.root)?.iter().filter(|name| name.starts_with("dledger-")) {
            let path = self.root.join(name);
            let written = self.data_written(&path, 1)?;
            self.add(path, written, WHAT, DLEDGER);
        }
        // storePathCommitLog may point at DLedger's data. A DLedger entry has a 48-byte header that begins with the
        // number 1.
        if let Some(first) = self.list(log)?.iter().find(|entry| paths::file_base(&entry.name).is_some()) {
            let path = log.join(&first.name);
            // Ignore a read error here: recovery reports it later.
            let head = self.head(&path).unwrap_or([0; 64]);
            if head[..4] == [0, 0, 0, 1] && head[52..55] == [0xDA, 0xA3, 0x20] {
                self.add(log.to_owned(), Some(Millis(i64::MAX)), WHAT, DLEDGER);
            }
        }
        Ok(())
    }

    fn rocksdb(&mut self) -> Result<(), OpenError> {
        let config = paths::config_dir(self.root);
        // Databases of users and ACLs matter only with the settings that enable them, and metaq rejects those settings.
        for name in self.folders(&config)?.iter().filter(|name| !matches!(name.as_str(), "users" | "acls")) {
            let what = "topics, groups or offsets in RocksDB (configManagerVersion=v2, storeType=defaultRocksDB)";
            self.database(config.join(name), what, TABLES)?;
        }
        for path in [paths::consume_queue_dir(self.root), self.root.join("consumequeue_rocksdb")] {
            let what = "consume queues in RocksDB (storeType=defaultRocksDB, rocksdbCQDoubleWriteEnable)";
            self.database(path, what, QUEUES)?;
        }
        self.database(self.root.join("kvStore"), "the state of POP consumers (popConsumerKVServiceEnable)", POP)?;
        // `rocksdbstore` is refused only with timed or half messages. Otherwise it holds just an index, which metaq
        // builds from the log.
        let path = self.root.join("rocksdbstore");
        let queues = paths::consume_queue_dir(self.root);
        if self.disk.exists(&path) {
            for (topic, what) in [
                (ROCKSDB_HALF_TOPIC, "transactions in RocksDB (transRocksDBEnable)"),
                (TIMER_TOPIC, "timed messages in RocksDB (timerRocksDBEnable)"),
            ] {
                if self.data_written(&queues.join(topic), 1)?.is_some() {
                    self.database(path.clone(), what, TIMERS)?;
                }
            }
        }
        Ok(())
    }

    fn topics(&mut self, used_by_metaq: bool) -> Result<(), OpenError> {
        for (folder, what, attribute) in [
            ("batchconsumequeue", "batch queues", "queue.type=BatchCQ"),
            ("compaction/compactionLog", "the compacted log", "cleanup.policy=COMPACTION"),
        ] {
            let folder = self.root.join(folder);
            for topic in self.folders(&folder)? {
                let path = folder.join(&topic);
                let written = self.data_written(&path, 1)?;
                self.add(path, written, &format!("{what} of topic {topic} ({attribute})"), TOPIC);
            }
        }
        // Once metaq has used the store, a topic with the LMQ prefix may be an ordinary one.
        if !used_by_metaq {
            let queues = paths::consume_queue_dir(self.root);
            for topic in self.folders(&queues)?.iter().filter(|topic| topic.starts_with(LMQ_PREFIX)) {
                let path = queues.join(topic);
                if let Some(written) = self.data_written(&path, 1)? {
                    self.add(path, Some(written), &format!("the light message queue {topic} (enableLmq)"), TOPIC);
                    break;
                }
            }
        }
        Ok(())
    }

    fn config(&mut self) {
        #[derive(Default, Deserialize)]
        #[serde(default, rename_all = "camelCase")]
        struct Mappings {
            topic_queue_mapping_info_map: BTreeMap<String, IgnoredAny>,
        }

        let config = paths::config_dir(self.root);
        let written = |path: &Path| self.disk.metadata(path).ok().map(|file| file.modified);
        let tiered = config.join("tieredStoreMetadata.json");
        let mappings = config.join("topicQueueMapping.json");
        let tiered_written = written(&tiered);
        let mappings_written = written(&mappings);
        self.add(tiered, tiered_written, "the metadata of tiered storage (messageStorePlugIn)", TIERED);
        if mappings_written.is_some() {
            // An unreadable mapping file counts as having no static topic.
            let opened = ConfigFile::open(Arc::clone(self.disk), mappings.clone(), MAPPING_LEN_MAX, from_file);
            let loaded: Mappings = opened.ok().and_then(|(_, loaded)| loaded.into_value()).unwrap_or_default();
            if let Some(topic) = loaded.topic_queue_mapping_info_map.keys().next() {
                self.add(mappings, mappings_written, &format!("the static topic {topic}"), STATIC);
            }
        }
    }

    /// Reports the RocksDB at `path` as unsupported data, unless it is empty: without an SST file or a write in its
    /// write-ahead log.
    fn database(&mut self, path: PathBuf, what: &str, way_out: &'static str) -> Result<(), OpenError> {
        if !self.disk.exists(&path.join("CURRENT")) {
            return Ok(());
        }
        let mut written = None;
        for entry in self.list(&path)?.iter().filter(|entry| !entry.is_dir) {
            let file = path.join(&entry.name);
            if entry.name.ends_with(".sst") || entry.name.ends_with(".log") {
                let file = self.disk.metadata(&file).map_err(OpenError::io("inspect", &file))?;
                written = written.max((file.len > EMPTY_WAL_LEN_MAX).then_some(file.modified));
            }
        }
        self.add(path, written, what, way_out);
        Ok(())
    }

    /// The latest modification time of the data files `depth` folders below `path`. A file counts only if it has a
    /// 20-digit name, and its first 64 bytes are not all zeros.
    fn data_written(&self, path: &Path, depth: u32) -> Result<Option<Millis>, OpenError> {
        let mut written = None;
        for entry in self.list(path)? {
            let path = path.join(&entry.name);
            if depth > 0 {
                written = written.max(self.data_written(&path, depth - 1)?);
            } else if paths::file_base(&entry.name).is_some() && self.head(&path)? != [0; 64] {
                written =
                    written.max(Some(self.disk.metadata(&path).map_err(OpenError::io("inspect", &path))?.modified));
            }
        }
        Ok(written)
    }

    fn head(&self, path: &Path) -> Result<[u8; 64], OpenError> {
        let mut head = [0; 64];
        let read = self.disk.open(path, OpenMode::Read).and_then(|file| file.read_at(0, &mut head));
        read.map(|_| head).map_err(OpenError::io("read", path))
    }

    /// The names in a directory that are folders or links to folders.
    fn folders(&self, path: &Path) -> Result<Vec<String>, OpenError> {
        let is_link = |entry: &DirEntry| self.disk.metadata(&path.join(&entry.name)).is_ok_and(|found| found.is_dir);
        let entries = self.list(path)?.into_iter();
        Ok(entries.filter(|entry| entry.is_dir || is_link(entry)).map(|entry| entry.name).collect())
    }

    fn list(&self, path: &Path) -> Result<Vec<DirEntry>, OpenError> {
        list(&**self.disk, path)
    }
}

/// The entries of a directory; none if there is no such directory.
pub(super) fn list(disk: &dyn Disk, path: &Path) -> Result<Vec<DirEntry>, OpenError> {
    match disk.read_dir(path) {
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => Ok(Vec::new()),
        entries => entries.map_err(OpenError::io("list", path)),
    }
}
