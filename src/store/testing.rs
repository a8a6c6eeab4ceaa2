//! A store for the unit tests of retention. Each message begins a segment, so message `n` lies at `n * SEGMENT`.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use tempfile::TempDir;

use super::{AppendBatch, FlushMode, LogWriter, Opened, Progress, Store, StoreOptions, SystemTopic, recovery};
use crate::env::{Millis, real};
use crate::proto::message::lite;

pub(crate) const SEGMENT: u64 = 4096;

pub(crate) struct SmallLog {
    pub store: Arc<Store>,
    writer: LogWriter,
    _root: TempDir,
}

impl SmallLog {
    /// A log with a message in queue 0 of each of `topics`. `Parent/name` stands for a lite topic.
    pub(crate) fn of(topics: &[&str]) -> SmallLog {
        let root = tempfile::tempdir().unwrap();
        let options = StoreOptions {
            segment_size: SEGMENT,
            queue_file_size: 160,
            index_enabled: false,
            flush: FlushMode::Async,
            ..StoreOptions::new(root.path())
        };
        let Opened { store, writer, .. } = real::block_on(recovery::open(&real::env(), options)).unwrap();
        let mut log = SmallLog { store, writer, _root: root };
        for topic in topics {
            match topic.split_once('/') {
                Some((parent, name)) => log.send(parent, 0, &lite::ending(parent, name)),
                None => log.send(topic, 0, ""),
            }
        }
        log
    }

    pub(crate) fn send(&mut self, topic: &str, queue_id: u32, properties: &str) {
        let queue = SystemTopic::open(&self.store, topic, queue_id, SocketAddr::from(([127, 0, 0, 1], 10911))).unwrap();
        let mut batch = AppendBatch::default();
        queue.append_to(&mut batch, Millis(1), &[7; SEGMENT as usize / 2], properties).unwrap();
        let mut results = Vec::new();
        real::block_on(async {
            if self.writer.append(&mut batch, &mut results) == Progress::NeedsSegment {
                self.writer.finish_append(&mut batch, &mut results).await;
            }
        });
        assert_eq!(results.remove(0).unwrap().physical.0 % SEGMENT, 0);
    }

    /// Deletes the oldest segment, whoever waits for its message.
    pub(crate) fn delete_oldest(&mut self) {
        let next = self.store.min().0 + SEGMENT;
        real::block_on(async {
            while let Some(sync) = self.writer.start_sync() {
                self.writer.finish_sync(sync.await).unwrap();
            }
            self.store.queues_synced.store(next, Ordering::Release);
            assert_eq!(self.store.delete_oldest_segments(1).await.unwrap().0, next);
        });
    }
}
