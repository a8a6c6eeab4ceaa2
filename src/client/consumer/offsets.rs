//! A consumer's offset store: the brokers in clustering mode, a local file in broadcasting mode.

use std::collections::BTreeMap;
use std::path::Path;

use parking_lot::Mutex;

use crate::client::MessageQueue;
use crate::client::error::Error;
use crate::client::instance::Shared;
use crate::client::rules::start::ConsumeFrom;
use crate::env::Env;
use crate::files::config_file::{ConfigFile, Loaded};
use crate::proto::body::config_files::from_file;
use crate::proto::body::{ResetOffsetBody, to_vec_pretty};

/// The longest offsets file that is read.
const FILE_LEN_MAX: u64 = 64 * 1024 * 1024;

/// Where a consumer's offsets are committed.
pub(super) enum Offsets {
    /// At the brokers, in clustering mode.
    Brokers,
    /// Nowhere: a reader without a group commits no offsets.
    Nowhere,
    /// In a local file, in broadcasting mode. It keeps the offsets of queues whose broker is down.
    Local(LocalOffsets),
}

pub(super) struct LocalOffsets {
    table: Mutex<BTreeMap<MessageQueue, i64>>,
    file: tokio::sync::Mutex<ConfigFile>,
}

impl LocalOffsets {
    /// Reads `directory/group/offsets.json`, which has the Java client's format.
    pub fn open(env: &Env, directory: &Path, group: &str) -> Result<LocalOffsets, Error> {
        let path = directory.join(group).join("offsets.json");
        let (file, loaded) = ConfigFile::open(env.disk.clone(), path, FILE_LEN_MAX, from_file::<ResetOffsetBody>)
            .map_err(|error| Error::File(format!("the offsets file cannot be read: {error}")))?;
        if let Loaded::Backup { main, .. } = &loaded {
            tracing::warn!(
                path = %file.path().display(),
                reason = main,
                "cannot read the offsets file, using its backup"
            );
        }
        let table = loaded.into_value().map(|body| body.offset_table).unwrap_or_default();
        Ok(LocalOffsets { table: Mutex::new(table), file: tokio::sync::Mutex::new(file) })
    }

    fn table(&self) -> parking_lot::MutexGuard<'_, BTreeMap<MessageQueue, i64>> {
        self.table.lock()
    }
}

impl Offsets {
    /// Reads the group's committed offset, or `None` if it has none. Callers must not treat an error as `None`.
    pub async fn read(
        &self,
        client: &Shared,
        group: &str,
        queue: &MessageQueue,
        from: ConsumeFrom,
    ) -> Result<Option<i64>, Error> {
        match self {
            Offsets::Brokers => client.committed(group, queue, !matches!(from, ConsumeFrom::Time(_))).await,
            Offsets::Nowhere => Ok(None),
            Offsets::Local(local) => Ok(local.table().get(queue).copied()),
        }
    }

    /// Commits an offset. A local one stays in memory until [`Offsets::save`].
    pub async fn write(&self, client: &Shared, group: &str, queue: &MessageQueue, offset: i64) -> Result<(), Error> {
        match self {
            Offsets::Brokers => client.commit(group, queue, offset).await,
            Offsets::Nowhere => Ok(()),
            Offsets::Local(local) => {
                local.table().insert(queue.clone(), offset);
                Ok(())
            }
        }
    }

    /// The offsets that [`Offsets::save`] writes.
    pub fn local(&self) -> BTreeMap<MessageQueue, i64> {
        match self {
            Offsets::Local(local) => local.table().clone(),
            Offsets::Brokers | Offsets::Nowhere => BTreeMap::new(),
        }
    }

    /// Writes local offsets to their file, atomically.
    pub async fn save(&self) -> Result<(), Error> {
        let Offsets::Local(local) = self else { return Ok(()) };
        let mut file = local.file.lock().await;
        let body = ResetOffsetBody { offset_table: local.table().clone() };
        let saved = file.save(&to_vec_pretty(&body)).await;
        saved.map_err(|error| Error::File(format!("the offsets file cannot be written: {error}")))
    }
}
