//! Moves a group's retries to where it reads them, after it has changed between pulling and POP.
//!
//! Pulling members read `%RETRY%group`, which mixes all topics. A receive names one topic, and reads `%RETRY%group+topic`.
//! A message is copied, and the group's offset passes it once the copy is as safe as a send. A crash can repeat it.

use std::sync::Arc;

use futures::future::join_all;
use tokio::sync::oneshot;

use super::PopContext;
use super::sources::Sources;
use crate::actors::state::{Lane, Log, Node, Tables, store_failure};
use crate::broker::admin::losses::Loss;
use crate::broker::pop::BATCH_MAX;
use crate::broker::send_back::fitted;
use crate::broker::{BrokerError, Effect, QueueKey};
use crate::env::{Canary, Point, pause_point, spawn};
use crate::ops::offsets::unconsumed;
use crate::proto::QueueOffset;
use crate::proto::body::MessageRequestMode;
use crate::proto::message::properties::{self, Edit};
use crate::proto::message::receipt::Origin;
use crate::proto::message::{BodyCrc, NewRecord, Parsed, RecordView, encode_record, names, parse, record};
use crate::store::{AppendBatch, ConsumeQueue, Presence, StoreError, Wait};

/// One batch of moved retries stops growing at this many bytes.
const ROUND_BYTES: usize = 1 << 20;
/// The pause before moving a group's retries is tried again after a failure.
const AGAIN_MS: u64 = 30_000;

/// Returns the retry topics that a POP receive of `topic` reads for the group.
pub(crate) fn received_topics(tables: &Tables, group: &str, topic: &str) -> Vec<(Origin, String)> {
    // Skip a name that belongs to another group: `%RETRY%a_b` may also be the retry topic of a group `a_b`.
    let is_others =
        |name: &str| names::group_of_retry_topic(name).is_some_and(|other| tables.group_directory.get(other).is_some());
    let all = [Origin::RetryV1, Origin::RetryV2].map(|origin| (origin, origin.topic(group, topic).into_owned()));
    all.into_iter().filter(|(_, name)| !is_others(name)).collect()
}

/// Starts moving the retries in `%RETRY%group` to the POP retry topics, unless a pulling member reads them there. The
/// result completes after the first batch.
pub(super) fn move_to_receivers(
    pop_context: PopContext<'_>,
    lane: &Lane,
    sources: &Sources,
) -> Option<oneshot::Receiver<()>> {
    // A receive directly from a retry topic, or from the group's own dead letters, comes from an admin tool, and must
    // move nothing. Another group's dead letters are a topic like any other.
    let topic = sources.topic.name();
    if names::is_retry_topic(topic) || topic.strip_prefix(names::DLQ_PREFIX) == Some(&**sources.group.name()) {
        return None;
    }
    let queues = sources.pulled_retries.iter().map(|(queue, _)| Arc::clone(queue));
    Mover::begin(pop_context, lane, sources.group.name(), queues)
}

/// Starts moving the group's POP retries to `%RETRY%group`, for the topics that it consumes by pulling.
pub(crate) fn move_to_pullers(pop_context: PopContext<'_>, lane: &Lane, group: &str) {
    let PopContext { log, tables, .. } = pop_context;
    let mut topics: Vec<_> = tables.offsets().topics_of(group).cloned().collect();
    topics.retain(|topic| tables.clients().consumers.is_subscribed(group, topic));
    let topics = topics.iter().flat_map(|topic| received_topics(tables, group, topic));
    Mover::begin(pop_context, lane, group, topics.flat_map(|(_, name)| log.store.queues_of(&name)));
}

/// Whether a retry queue has messages that the group will not read there.
fn is_stranded(log: &Log, tables: &Tables, group: &str, queue: &ConsumeQueue) -> bool {
    if !tables.is_master() || queue.is_deleted() || unconsumed(&log.store, &tables.offsets(), group, queue).is_empty() {
        return false;
    }
    let pulled = names::retry_topic(group);
    let is_pulled = tables.clients().consumers.is_subscribed(group, &pulled);
    !stays_with_receivers(tables, group, Origin::consumed(group, queue.topic()))
        && is_pulled != (**queue.topic() == *pulled)
}

/// Whether the group's retries of `topic` stay in the POP retry topics, instead of moving to `%RETRY%group`. It is not
/// enough that the group has POP state: after a switch to pulling, that state remains until the members have pulled
/// each queue, which is later than their first heartbeat.
fn stays_with_receivers(tables: &Tables, group: &str, topic: &str) -> bool {
    let has_pop_mode = tables.modes().get(topic, group).is_some_and(|mode| mode.request == MessageRequestMode::Pop);
    tables.receives(group, topic) && (has_pop_mode || !tables.clients().consumers.has_puller(group, topic))
}

/// Moves a group's retries between its pull and POP retry topics. It runs as a separate task, so that a cancelled
/// request cannot store a copy without committing the original's offset.
struct Mover {
    node: Arc<Node>,
    log: Arc<Log>,
    tables: Arc<Tables>,
    lane: Lane,
    group: Arc<str>,
}

impl Mover {
    /// Starts a task that copies stranded retries to the retry topic that the group reads. A retry in `queues` is
    /// stranded if the group has changed between pulling and POP, which use different retry topics. A group has at most
    /// one such task.
    fn begin(
        PopContext { node, log, tables, .. }: PopContext<'_>,
        lane: &Lane,
        group: &str,
        queues: impl Iterator<Item = Arc<ConsumeQueue>>,
    ) -> Option<oneshot::Receiver<()>> {
        let queues: Vec<_> = queues.filter(|queue| is_stranded(log, tables, group, queue)).collect();
        if queues.is_empty() || node.env.canary(Canary::RetriesStayBehind) {
            return None;
        }
        let mut moving = tables.ledgers.moving_retries.lock();
        // After a failed move, pause for `AGAIN_MS` and until the log written by then is confirmed. The retries that
        // were already copied may still wait for slaves, and each new attempt would copy them again.
        let pauses = |(at, end)| node.now().since(at) < AGAIN_MS || log.store.confirmed() < end;
        moving.retain(|_, failed| failed.is_none_or(pauses));
        if moving.contains_key(group) {
            return None;
        }
        moving.insert(group.into(), None);
        let node = Arc::clone(node);
        let log = Arc::clone(log);
        let tables = Arc::clone(tables);
        let mover = Mover { node, log, tables, lane: lane.unmetered(), group: group.into() };
        let (first, moved) = oneshot::channel();
        spawn(mover.run(queues, Some(first)));
        Some(moved)
    }

    /// Moves retries batch by batch until none are left. Drops `first` after the first batch, which wakes the caller.
    async fn run(self, queues: Vec<Arc<ConsumeQueue>>, mut first: Option<oneshot::Sender<()>>) {
        let Mover { node, log, tables, group, .. } = &self;
        while let Some(queue) = queues.iter().find(|queue| is_stranded(log, tables, group, queue)) {
            if let Err(error) = self.round(queue).await {
                tracing::warn!(%group, topic = %queue.topic(), %error, "cannot move retries to where their group reads them; trying again later");
                tables
                    .ledgers
                    .moving_retries
                    .lock()
                    .insert(Arc::clone(group), Some((node.now(), self.log.store.end())));
                return;
            }
            crate::sometimes!("retries followed their group between pulling and POP");
            // Wake the group's long-polling receives, which may not know the queue with the copies yet.
            tables.ledgers.lines.wake(group);
            first.take();
        }
        tables.ledgers.moving_retries.lock().remove(group);
        tables.ledgers.lines.wake(group);
    }

    async fn round(&self, queue: &Arc<ConsumeQueue>) -> Result<(), BrokerError> {
        let Mover { log, tables, group, .. } = self;
        let key = QueueKey::new(Arc::clone(queue.topic()), queue.id() as i32);
        tables.end_ledger(group, &key);
        let (records, end) = self.read(queue).await?;
        let mut effects = Vec::new();
        let views = record::iterate(&records, BodyCrc::Trust).flatten();
        let copies: Result<Vec<_>, _> = views.map(|view| self.copy(&view, &mut effects)).collect();
        tables.topics().ensure_saved(&mut effects);
        tables.apply(std::mem::take(&mut effects)).await?;
        let (offsets, copies): (Vec<_>, Vec<_>) = copies?.into_iter().unzip();
        pause_point!(self.node.env, RetryMove);
        let stored = join_all(copies.into_iter().map(|copy| log.append_one(Point::RetryMove, copy))).await;
        let failure = offsets.into_iter().zip(stored).find_map(|(offset, stored)| Some((offset, stored.err()?)));
        let next = failure.as_ref().map_or(end, |(offset, _)| *offset);
        if !queue.is_deleted() {
            tables.offsets().follow_ledger(group, &key, next as i64, &mut effects);
        }
        let room = crate::ops::found_room(&effects);
        tables.submit(effects);
        failure.map_or(room, |(_, error)| Err(error))
    }

    /// Reads the next batch of retries. Returns their records, and the offset after the last one.
    async fn read(&self, queue: &Arc<ConsumeQueue>) -> Result<(Vec<u8>, u64), BrokerError> {
        let offsets = unconsumed(&self.log.store, &self.tables.offsets(), &self.group, queue);
        let store = Arc::clone(&self.log.store);
        let queue = Arc::clone(queue);
        let node = Arc::clone(&self.node);
        let group = Arc::clone(&self.group);
        let read = move || {
            let mut records = Vec::new();
            let mut end = offsets.start;
            for offset in offsets.clone().take(BATCH_MAX) {
                let before = records.len();
                match store.read_one(Wait::ForDevice, &queue, QueueOffset(offset), &mut records) {
                    Ok(Presence::Found | Presence::Gone) => end += 1,
                    Ok(Presence::Unconfirmed) => return Ok(None),
                    Err(StoreError::InBucket { .. }) if end > offsets.start => break,
                    Err(error) => return Err(error),
                }
                // Verify the CRC, so that corrupt bytes are not copied under a new, valid checksum.
                if !matches!(parse(&records[before..], BodyCrc::VerifyRecord), Ok(Parsed::Record(_))) {
                    tracing::warn!(topic = %queue.topic(), offset, "a retry is lost: expired or corrupt");
                    node.losses.add(Loss::Unacknowledged, &group, 1, node.now());
                    records.truncate(before);
                }
                if records.len() >= ROUND_BYTES {
                    break;
                }
            }
            Ok(Some((records, end)))
        };
        self.log.read(&self.lane, read).await.map_err(|error| store_failure(&error))?.ok_or(BrokerError::NotSyncedYet)
    }

    /// Builds the copy of a retry for its new topic, and returns it with the original's offset. If this broker lacks
    /// the message's original topic, no POP receive could get it, so it becomes a dead letter.
    fn copy(&self, view: &RecordView<'_>, effects: &mut Vec<Effect>) -> Result<(u64, AppendBatch), BrokerError> {
        let Mover { node, log, tables, group, .. } = self;
        let text = view.properties();
        let from = view.topic();
        let pulled = names::retry_topic(group);
        let origin = properties::find(&text, properties::RETRY_TOPIC).unwrap_or(Origin::consumed(group, &from));
        let topic = if from != pulled {
            pulled
        } else if origin != pulled && tables.topic_directory.get(origin).is_some() {
            Origin::RetryV2.topic(group, origin).into_owned()
        } else {
            node.count_dead_letter(&from, group);
            names::dlq_topic(group)
        };
        tables.topics().ensure(&topic, 1, false, 0, node.wall(), effects)?;
        let queue = log.store.queue_or_create(&topic, 0).map_err(|error| store_failure(&error))?;
        let edits = [Edit::SetIfAbsent(properties::RETRY_TOPIC, origin), Edit::Remove(properties::DELAY)];
        let text = fitted(properties::edited(&text, &edits));
        let copy = NewRecord { queue_id: 0, store_host: node.advertised, ..NewRecord::copy_of(view, &topic, &text) };
        let mut batch = AppendBatch { needs_sync: true, ..AppendBatch::default() };
        encode_record(&mut batch.bytes, &copy).map_err(|_| node.settings().send.illegal())?;
        batch.push(0, queue, log.store.tags_code(&topic, &text));
        Ok((view.queue_offset().0, batch))
    }
}
