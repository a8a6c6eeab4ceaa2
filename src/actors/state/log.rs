//! The commit log and its queues, as the rest of a broker uses them.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use super::change_record::ChangeRecord;
use super::cold_reads::ColdReads;
use super::tier::Tier;
use super::Node;
use crate::actors::log_writer::{Durability, LogWriterHandle};
use crate::broker::flow::SessionFlow;
use crate::broker::BrokerError;
use crate::config::broker::BrokerConfig;
use crate::env::{Canary, Env, Point};
use crate::proto::PhysicalOffset;
use crate::store::deduplication::{self, Windows};
use crate::store::{AppendBatch, ConsumeQueue, Deduplication, Refusal, Store, StoreError, Stored};

/// Both sides of the store.
pub(crate) struct Log {
    /// The read side.
    pub store: Arc<Store>,
    /// The write side.
    pub writer: LogWriterHandle,
    /// This slave's master reports where its log ended when it deleted a topic. An Apache master does not.
    pub knows_deletions: Arc<AtomicBool>,
    pub cold_reads: ColdReads,
    /// Set at the start, if the broker has a bucket.
    pub tier: OnceLock<Arc<Tier>>,
    pub(super) changes: ChangeRecord,
    pub(super) node: Arc<Node>,
}

impl Log {
    pub(crate) fn new(node: &Arc<Node>, store: Arc<Store>, writer: LogWriterHandle) -> Arc<Log> {
        Arc::new(Log {
            store,
            writer,
            knows_deletions: Arc::default(),
            cold_reads: ColdReads::new(&node.env),
            tier: OnceLock::new(),
            changes: ChangeRecord::default(),
            node: Arc::clone(node),
        })
    }

    /// The queue, if anything was ever written to it.
    pub(crate) fn queue(&self, topic: &str, queue_id: i32) -> Option<Arc<ConsumeQueue>> {
        self.store.queue(topic, u32::try_from(queue_id).ok()?)
    }

    /// Stores the one record of `batch`. When this returns `Ok` it is as durable as the flush mode and the
    /// master's role promise.
    ///
    /// # Errors
    /// [`BrokerError::Overload`] if too many bytes are in flight. Any other one says nothing about the record: it may or
    /// may not be stored.
    pub(crate) async fn append_one(&self, point: Point, batch: AppendBatch) -> Result<Stored, BrokerError> {
        let _permit = SessionFlow::new(usize::MAX, self.node.flow.clone()).acquire(batch.bytes.len())?;
        let failed =
            |what: &str| BrokerError::StoreFailed { what: format!("{what}: the message may or may not be stored") };
        let appended = self.writer.append_at(point, batch).await.map_err(|_| failed("the log writer has stopped"))?;
        let stored = appended.results.into_iter().next().ok_or_else(|| failed("the log writer gave no result"))?;
        let stored = stored.map_err(|error| store_failure(&error))?;
        match appended.durability {
            Durability::AsPromised => Ok(stored),
            Durability::ReplicationTimedOut | Durability::NotReplicated => {
                Err(failed("too few slaves acknowledged it"))
            }
            Durability::SyncTimedOut => Err(failed("the fsync of the commit log timed out")),
            Durability::SyncFailed => Err(failed("the fsync of the commit log failed")),
        }
    }

    /// Removes the queues of deleted topics and wakes their long polls. The error names what could not be removed.
    pub(crate) async fn drop_queues(&self, topics: &[&str]) -> Result<(), String> {
        let is_told_where = self.node.role.is_slave() && self.knows_deletions.load(Ordering::Acquire);
        if !is_told_where || self.node.env.canary(Canary::SlaveDeletesByItsOwnEnd) {
            return self.dropped(topics, self.store.delete_topics(topics).await);
        }
        // Where this log ends says nothing: a newer topic's messages may be here already.
        let mut deletions = Vec::new();
        for &topic in topics {
            deletions.push((topic, self.store.deleted_at(topic).await.max(self.store.pinned().unwrap_or_default())));
        }
        self.drop_queues_below(&deletions).await
    }

    /// Removes each topic's messages below its position, see [`Store::delete_topic_below`].
    pub(crate) async fn drop_queues_below(&self, deletions: &[(&str, PhysicalOffset)]) -> Result<(), String> {
        if deletions.is_empty() {
            return Ok(());
        }
        let topics = Vec::from_iter(deletions.iter().map(|(topic, _)| *topic));
        self.dropped(&topics, self.store.delete_topics_below(deletions).await)
    }

    fn dropped(&self, topics: &[&str], removed: Result<Vec<Arc<ConsumeQueue>>, StoreError>) -> Result<(), String> {
        self.writer.topic_deleted();
        let removed = removed.map_err(|error| match topics {
            [topic] => format!("the queues of {topic} were not removed: {error}"),
            _ => format!("the queues of {} topics were not all removed: {error}", topics.len()),
        })?;
        for queue in removed {
            for waiter in queue.take_waiters() {
                waiter(queue.max());
            }
        }
        Ok(())
    }
}

/// What the store refused, in the protocol's words: a full disk or a failed one makes the client try another broker.
pub fn store_failure(error: &StoreError) -> BrokerError {
    let what = error.to_string();
    match error {
        StoreError::Refused { refusal: Refusal::NoSegment | Refusal::NotReplicated, .. } => {
            BrokerError::StoreFailed { what }
        }
        StoreError::Refused { .. } => BrokerError::ServiceNotAvailable { disk: what },
        // The request was on its way while its topic was deleted: clients ask for the route again on this code.
        StoreError::QueueDeleted { topic, .. } => BrokerError::TopicNotExist { topic: topic.to_string() },
        StoreError::InBucket { .. } | StoreError::Bucket { .. } => BrokerError::BucketBusy { what },
        _ => BrokerError::StoreFailed { what },
    }
}

/// The sends that are known by their keys.
pub(crate) fn sent_lately(
    env: &Env,
    store: &Store,
    config: &BrokerConfig,
    windows: &Windows<impl Fn(&str) -> i64>,
) -> Result<Deduplication, StoreError> {
    if env.canary(Canary::DuplicatesForgotten) {
        return Ok(Deduplication::new(config.deduplication_max_keys));
    }
    let begun = env.clock.monotonic();
    let table = deduplication::rebuild(store, windows, config.deduplication_max_keys, env.clock.now())?;
    if !table.is_empty() {
        let took = env.clock.monotonic().saturating_sub(begun);
        tracing::info!(keys = table.len(), ?took, "rebuilt the deduplication table");
    }
    Ok(table)
}
