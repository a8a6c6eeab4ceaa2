//! Tombstones of deleted topics, so that recovery does not bring their messages back.
//!
//! Consume queues derive from the log, where a deleted topic's records stay until their segments expire. A tombstone
//! holds the log's end at the deletion. The topic's records below it belong to no queue; later ones belong to a new
//! topic of the same name. It is saved before the deletion is acknowledged, and dropped once retention has passed it.
//!
//! The file is a [`snapshot`]. RocketMQ ignores it: there, a deleted topic's messages return with the next unclean
//! start.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::Path;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::error::OpenError;
use super::paths;
use crate::env::{Disk, Env};
use crate::files::config_file::ConfigFile;
use crate::files::snapshot::{self, Kind, SnapshotError};

const KIND: Kind = Kind { magic: *b"metaqDEL", version: 1 };

/// The largest file that is written and read, in bytes: a million topics of long names. Further deletions are refused.
const LEN_MAX: u64 = 64 << 20;

/// Where the log ended when each topic was deleted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Ends(BTreeMap<Arc<str>, u64>);

impl Ends {
    /// Reads the tombstones of a store that is not open. A file that cannot be read counts as empty.
    pub(crate) fn read(disk: &dyn Disk, root: &Path) -> Ends {
        let bytes = disk.read_to_end(&paths::deleted_topics(root), LEN_MAX as usize).unwrap_or_default();
        Ends::decode(&bytes).unwrap_or_default()
    }

    /// The log position at which `topic` was last deleted, or 0. Only its records from there on belong to a queue.
    pub(crate) fn of(&self, topic: &str) -> u64 {
        self.0.get(topic).copied().unwrap_or(0)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&Arc<str>, u64)> {
        self.0.iter().map(|(topic, end)| (topic, *end))
    }

    /// Adjusts the tombstones to a log that spans `min..end`. Drops expired ones, and lowers those above `end`, since
    /// those positions will be reused.
    fn fit(&mut self, min: u64, end: u64) {
        self.0.values_mut().for_each(|deleted_at| *deleted_at = end.min(*deleted_at));
        self.0.retain(|_, deleted_at| *deleted_at > min);
    }

    fn encode(&self) -> Result<Vec<u8>, SnapshotError> {
        snapshot::encode(KIND, self)
    }

    fn decode(bytes: &[u8]) -> Result<Ends, SnapshotError> {
        snapshot::decode(KIND, bytes)
    }
}

/// The tombstones of deleted topics, and the file that stores them.
pub(crate) struct DeletedTopics {
    ends: Ends,
    /// The tombstones as they were last saved.
    saved: Ends,
    file: ConfigFile,
    /// At a slave: the epoch of the master that reported the latest deletions. A deletion's position may lie beyond the
    /// end of this slave's log, and is then valid only while that epoch lasts.
    pub(crate) epoch: Option<i32>,
    /// At a slave: the topics that the log has shown to be deleted and recreated, for
    /// [`super::Store::take_topics_begun_anew`]. This is not saved.
    pub(crate) begun_anew: BTreeSet<Arc<str>>,
}

impl DeletedTopics {
    /// Loads the tombstones. An unreadable file is removed with a warning: its deleted topics may reappear, but no
    /// message is lost.
    pub(crate) fn open(env: &Env, root: &Path) -> Result<DeletedTopics, OpenError> {
        let path = paths::deleted_topics(root);
        let opened = ConfigFile::open_or_remove(&env.disk, &path, LEN_MAX, Ends::decode, "deleted topics may reappear");
        let (file, ends) = opened.map_err(|error| OpenError::io("read", &path)(io::Error::other(error)))?;
        let file = file.with_ballast_of(root);
        let ends = ends.unwrap_or_default();
        Ok(DeletedTopics { saved: ends.clone(), ends, file, epoch: None, begun_anew: BTreeSet::new() })
    }

    pub(crate) fn ends(&self) -> &Ends {
        &self.ends
    }

    /// Adds a tombstone: the topic's records below `log_end` belong to no queue.
    pub(crate) fn add(&mut self, topic: &str, log_end: u64) {
        let end = self.ends.0.entry(topic.into()).or_default();
        *end = log_end.max(*end);
    }

    /// Adjusts the tombstones to a log that spans `min..end`, after recovery or a truncation.
    pub(crate) fn on_recovered(&mut self, min: u64, end: u64) {
        self.ends.fit(min, end);
    }

    /// Saves the tombstones if they have changed, without those at or below `log_min`, the start of the log.
    pub(crate) async fn save(&mut self, log_min: u64) -> io::Result<()> {
        if self.ends == self.saved {
            return Ok(());
        }
        self.ends.fit(log_min, u64::MAX);
        let bytes = self.ends.encode().map_err(io::Error::other)?;
        self.file.save(&bytes).await?;
        self.saved = self.ends.clone();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ends() -> Ends {
        Ends([("a".into(), 100), ("b".into(), 700)].into())
    }

    #[test]
    fn round_trip() {
        assert_eq!(Ends::decode(&ends().encode().unwrap()), Ok(ends()));
        assert_eq!((ends().of("a"), ends().of("c")), (100, 0));
    }

    #[test]
    fn positions_that_are_given_out_again_are_another_topic_s() {
        let mut fitted = ends();
        fitted.fit(0, 500);
        assert_eq!((fitted.of("a"), fitted.of("b")), (100, 500));
    }

    #[test]
    fn what_has_expired_is_forgotten() {
        let mut fitted = ends();
        fitted.fit(100, 1000);
        assert_eq!(fitted, Ends([("b".into(), 700)].into()));
    }
}
