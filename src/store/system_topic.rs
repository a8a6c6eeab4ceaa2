//! Builds the records of the four journals that a broker keeps in its commit log: the state of POP consumers, the
//! catalog of what is in object storage, the history of administrative changes, and the expiry of lite topics.
//!
//! Each journal replays its records and survives retention in its own way. docs/internals/decisions.md says why.

use std::net::SocketAddr;
use std::sync::Arc;

use super::{AppendBatch, ConsumeQueue, GroupId, Store, StoreError, TagsCode};
use crate::env::Millis;
use crate::proto::message::{NewRecord, encode_record};

/// One queue of a system topic, opened for appending.
pub(crate) struct SystemTopic {
    queue: Arc<ConsumeQueue>,
    /// The broker's address, which is both the born host and the store host of each record.
    host: SocketAddr,
}

impl SystemTopic {
    /// Opens a queue of a system topic, and creates it if it is missing.
    pub(crate) fn open(store: &Store, topic: &str, queue_id: u32, host: SocketAddr) -> Result<SystemTopic, StoreError> {
        Ok(SystemTopic { queue: store.queue_or_create(topic, queue_id)?, host })
    }

    /// Adds a record to `batch`, to be stored independently of the batch's other records, and returns the [`GroupId`]
    /// that identifies it there. The caller hands the batch to the log writer.
    pub(crate) fn append_to(
        &self,
        batch: &mut AppendBatch,
        born_timestamp: Millis,
        body: &[u8],
        properties: &str,
    ) -> Result<GroupId, StoreError> {
        let record = NewRecord {
            queue_id: self.queue.id() as i32,
            ..NewRecord::plain(self.queue.topic(), body, properties, self.host, born_timestamp)
        };
        let start = batch.bytes.len();
        encode_record(&mut batch.bytes, &record).map_err(|_| StoreError::Malformed)?;
        Ok(batch.push(start, Arc::clone(&self.queue), TagsCode::Fixed(0)).group)
    }
}
