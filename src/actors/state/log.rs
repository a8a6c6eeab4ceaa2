//! The commit log and its queues, as the rest of a broker uses them.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use super::Node;
use super::change_record::ChangeRecord;
use super::cold_reads::ColdReads;
use super::tier::Tier;
use crate::actors::log_writer::{Durability, LogWriterHandle};
use crate::broker::BrokerError;
use crate::broker::flow::SessionFlow;
use crate::config::broker::BrokerConfig;
use crate::env::{Canary, Env, Point};
use crate::proto::PhysicalOffset;
use crate::store::deduplication::{self, Windows};
use crate::store::{AppendBatch, ConsumeQueue, Deduplication, Refusal, Store, StoreError, Stored};

/// A broker's access to its store, for reading and for appending.
pub struct Log {
    /// The store, for reads.
    pub store: Arc<Store>,
    /// The handle of the log writer, for appends.
    pub writer: LogWriterHandle,
    /// Whether this slave's master reports the log position at which it deleted each topic. An Apache master does not.
    pub knows_deletions: Arc<AtomicBool>,
    pub(crate) cold_reads: ColdReads,
    /// Object storage. Set at the start, if the broker has a bucket.
    pub(crate) tier: OnceLock<Arc<Tier>>,
    pub(super) changes: ChangeRecord,
    pub(super) node: Arc<Node>,
}

/// A record that is in the log.
pub(crate) struct InLog {
    pub stored: Stored,
    /// Why it is not yet as durable as promised.
    pub shortfall: Option<BrokerError>,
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

    /// Stores the one record of `batch`. When this returns `Ok`, it is as durable as the flush mode and the master's
    /// role promise.
    ///
    /// # Errors
    /// [`BrokerError::Overload`] if too many bytes are in flight. After any other error, the record may or may not be
    /// stored.
    pub(crate) async fn append_one(&self, point: Point, batch: AppendBatch) -> Result<Stored, BrokerError> {
        let InLog { stored, shortfall } = self.put_one(point, batch).await?;
        shortfall.map_or(Ok(stored), Err)
    }

    /// Like [`Log::append_one`], but also returns `Ok` for a record that is in the log and not yet as durable as promised.
    pub(crate) async fn put_one(&self, point: Point, batch: AppendBatch) -> Result<InLog, BrokerError> {
        let _permit = SessionFlow::new(usize::MAX, self.node.flow.clone()).acquire(batch.bytes.len())?;
        let failed =
            |what: &str| BrokerError::OutcomeUnknown { what: format!("{what}: the message may or may not be stored") };
        let appended = self.writer.append_at(point, batch).await.map_err(|_| failed("the log writer has stopped"))?;
        let stored = appended.results.into_iter().next().ok_or_else(|| failed("the log writer gave no result"))?;
        let stored = stored.map_err(|error| store_failure(&error))?;
        let shortfall = match appended.durability {
            Durability::AsPromised => None,
            Durability::ReplicationTimedOut | Durability::NotReplicated => Some("too few slaves acknowledged it"),
            Durability::SyncTimedOut => Some("the fsync of the commit log timed out"),
            Durability::SyncFailed => return Err(failed("the fsync of the commit log failed")),
        };
        Ok(InLog { stored, shortfall: shortfall.map(failed) })
    }

    /// Removes the queues of deleted topics and wakes their long polls. The error names what could not be removed.
    pub(crate) async fn drop_queues(&self, topics: &[&str]) -> Result<(), String> {
        let master_reports_position = self.node.role.is_slave() && self.knows_deletions.load(Ordering::Acquire);
        if !master_reports_position || self.node.env.canary(Canary::SlaveDeletesByItsOwnEnd) {
            return self.dropped(topics, self.store.delete_topics(topics).await);
        }
        // At a slave, do not delete up to the log's end: it may already hold messages of a newer topic of the same
        // name.
        let mut deletions = Vec::new();
        for &topic in topics {
            deletions.push((topic, self.store.deleted_at(topic).await.max(self.store.pinned().unwrap_or_default())));
        }
        self.drop_queues_below(&deletions).await
    }

    /// Removes each topic's messages below the log position that is paired with it. See [`Store::delete_topic_below`].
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

/// Converts a store error to the error for the client. A full or failed disk makes the client try another broker.
pub fn store_failure(error: &StoreError) -> BrokerError {
    let what = error.to_string();
    let unavailable = |why| BrokerError::ServiceNotAvailable { disk: format!("{why}, see `metaq cluster health`") };
    match error {
        StoreError::Refused { refusal: Refusal::NoSegment | Refusal::NotReplicated, .. } => {
            BrokerError::StoreFailed { what }
        }
        // These two reasons have the path of a queue's file, which may name another user's topic or group.
        StoreError::Refused { refusal: Refusal::Poisoned, .. } => {
            unavailable("a write or fsync of the store has failed")
        }
        StoreError::Refused { refusal: Refusal::QueueFiles, .. } => unavailable("cannot write consume queues"),
        StoreError::Refused { .. } => BrokerError::ServiceNotAvailable { disk: what },
        // The topic was deleted while the request was in flight. This code makes clients refresh their route.
        StoreError::QueueDeleted { topic, .. } => BrokerError::TopicNotExist { topic: topic.to_string() },
        StoreError::InBucket { .. } | StoreError::Bucket { .. } => BrokerError::BucketBusy { what },
        _ => BrokerError::StoreFailed { what },
    }
}

/// Rebuilds the deduplication table, the recent sends by their keys, from the log.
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
