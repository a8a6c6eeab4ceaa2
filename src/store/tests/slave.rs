//! A slave's store in a temporary directory, and the records that a master might send it.

use std::ops::Range;
use std::sync::Arc;

use tempfile::TempDir;

use super::SEGMENT;
use crate::env::{Millis, real};
use crate::proto::message::{NewRecord, encode_record, patch_offsets, seal};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::recovery::{LogOwner, admit};
use crate::store::{FlushMode, LogWriter, Opened, ReplicateError, Split, Store, StoreOptions};

/// A record of a topic's queue 0, with its offset.
#[derive(Clone, Copy)]
pub enum Record {
    Plain(&'static str, u64),
    /// The next record belongs to the same batch.
    Linked(&'static str, u64),
    /// The first record of a queue that continues a deleted one.
    Origin(&'static str, u64),
}

pub struct Slave {
    pub store: Arc<Store>,
    pub writer: LogWriter,
    root: TempDir,
}

impl Slave {
    pub async fn start() -> Slave {
        Slave::open(tempfile::tempdir().unwrap()).await
    }

    pub async fn restart(self) -> Slave {
        self.writer.close().await.unwrap();
        Slave::open(self.root).await
    }

    async fn open(root: TempDir) -> Slave {
        let env = real::env();
        let options = StoreOptions {
            segment_size: SEGMENT,
            queue_file_size: 160,
            index_enabled: false,
            flush: FlushMode::Async,
            ..StoreOptions::new(root.path())
        };
        let admitted = admit(&env, options, LogOwner::Slave).await.unwrap();
        let Opened { store, mut writer, .. } = admitted.open(&env).await.unwrap();
        writer.set_following(true);
        Slave { store, writer, root }
    }

    /// The bytes of `records`, for the end of this log.
    pub fn encode(&self, records: &[Record]) -> Vec<u8> {
        let host = "127.0.0.1:10911".parse().unwrap();
        let mut all = Vec::new();
        for &record in records {
            let (Record::Plain(topic, number) | Record::Linked(topic, number) | Record::Origin(topic, number)) = record;
            let message = NewRecord::plain(topic, &[7; 8], "", host, Millis(1));
            let mut bytes = Vec::new();
            encode_record(&mut bytes, &message).unwrap();
            seal::reserve(&mut bytes, 0);
            patch_offsets(&mut bytes, QueueOffset(number), self.end_after(&all), Millis(1));
            match record {
                Record::Plain(..) => {}
                Record::Linked(..) => seal::link_to_next(&mut bytes),
                Record::Origin(..) => seal::mark_origin(&mut bytes),
            }
            seal::fill(&mut bytes);
            all.extend(bytes);
        }
        all
    }

    /// Where the log would end with `bytes`.
    pub fn end_after(&self, bytes: &[u8]) -> PhysicalOffset {
        PhysicalOffset(self.writer.end().0 + bytes.len() as u64)
    }

    /// Returns how many of the bytes were appended.
    pub async fn offer(&mut self, bytes: &[u8], split: Split) -> Result<usize, ReplicateError> {
        let end = self.writer.end();
        self.writer.append_split(end, bytes, split).await
    }

    /// Appends all `records` at once.
    pub async fn copy(&mut self, records: &[Record]) {
        let bytes = self.encode(records);
        assert_eq!(self.offer(&bytes, Split::Nowhere).await.unwrap(), bytes.len());
    }

    /// The offsets that consumers see in a topic's queue 0.
    pub fn range(&self, topic: &str) -> Range<u64> {
        self.store.queue(topic, 0).map_or(0..0, |queue| queue.min().0..queue.max().0)
    }
}
