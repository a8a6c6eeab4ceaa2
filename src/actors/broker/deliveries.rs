//! Appends due messages to their real queues, for both the `DelayActor` and the `TimerActor`.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::restore::{self, Unmoved};
use crate::actors::log_writer::Durability;
use crate::actors::state::{Log, Node, QueueCache, Tables};
use crate::broker::admin::statistics::TopicCounters;
use crate::broker::delay::{DueError, DueMessage};
use crate::env::{Canary, Point, Threshold, pause_point};
use crate::proto::PhysicalOffset;
use crate::proto::message::properties::{self, Edit};
use crate::proto::message::{NewRecord, RecordView};
use crate::store::{AppendBatch, StoreError, Trouble};

/// The size at which a batch of due messages is sent to the log writer. The message that exceeds it ends the batch.
const APPEND_BYTES: usize = 4 << 20;
/// The most properties that a delivered copy may remove or replace ([`Due::REPLACED`]).
const REPLACED_MAX: usize = 8;

/// A delayed or timed message whose delivery time has come.
pub trait Due: Sync {
    /// The properties of the stored record that are removed or replaced in the delivered copy.
    const REPLACED: &'static [&'static str] = &[];

    /// The position of the message's record in the commit log.
    fn position(&self) -> PhysicalOffset;

    /// The series of messages that must be delivered in order, such as a delay level. After one fails, the rest wait.
    fn series(&self) -> Option<i32> {
        None
    }

    /// Determines the topic and queue of the delivered copy, and appends the copy's extra properties to `added`.
    ///
    /// # Errors
    /// The reason why the message can never be delivered.
    fn resolve<'r>(&self, record: &RecordView<'r>, added: &mut String) -> Result<DueMessage<'r>, DueError>;
}

/// The result of an attempt to deliver a due message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The copy of the message is stored.
    Stored {
        /// The end of the copy in the commit log.
        end: PhysicalOffset,
    },
    /// The delivery failed and will be retried.
    Failed,
    /// The message can never be delivered.
    Never(DueError),
}

/// Puts due messages into their queues.
pub struct Deliveries {
    node: Arc<Node>,
    log: Arc<Log>,
    tables: Arc<Tables>,
    queues: QueueCache,
    trouble: Trouble,
    /// Reused buffers for the record being copied, and for the properties that its copy adds.
    record: Vec<u8>,
    added: String,
}

/// A batch of copies of due messages, to be sent to the log writer.
struct Delivery<D> {
    batch: AppendBatch,
    /// The due message for each record of the batch.
    due: Vec<D>,
    /// The statistics counters of each record's topic.
    counters: Vec<Arc<TopicCounters>>,
}

impl<D> Delivery<D> {
    fn new(makes_room: bool) -> Self {
        let batch = AppendBatch { makes_room, ..AppendBatch::default() };
        Delivery { batch, due: Vec::new(), counters: Vec::new() }
    }
}

impl Deliveries {
    pub(crate) fn of(node: &Arc<Node>, log: &Arc<Log>, tables: &Arc<Tables>) -> Self {
        Deliveries {
            trouble: Trouble::listed_in(&node.env),
            node: Arc::clone(node),
            log: Arc::clone(log),
            tables: Arc::clone(tables),
            queues: QueueCache::default(),
            record: Vec::new(),
            added: String::new(),
        }
    }

    /// Appends due messages to their queues, in order, and returns the outcome for each. The outcomes are unordered.
    pub async fn deliver<D: Due>(&mut self, due: Vec<D>) -> Vec<(D, Outcome)> {
        self.put(due, false).await
    }

    /// Like [`Deliveries::deliver`], for records that block retention. Their copies are accepted even on a nearly full
    /// disk, which could otherwise never be freed.
    pub async fn make_room<D: Due>(&mut self, due: Vec<D>) -> Vec<(D, Outcome)> {
        self.put(due, true).await
    }

    async fn put<D: Due>(&mut self, due: Vec<D>, makes_room: bool) -> Vec<(D, Outcome)> {
        let mut held = BTreeSet::new();
        let mut outcomes = Vec::with_capacity(due.len());
        let mut delivery = Delivery::new(makes_room);
        for due in due {
            let is_held = due.series().is_some_and(|series| held.contains(&series));
            crate::sometimes!(is_held, "a due message waited behind a failed one of its level");
            let prepared = if is_held { Err(Outcome::Failed) } else { self.prepare(&due, &mut delivery).await };
            match prepared {
                Ok(()) => delivery.due.push(due),
                Err(outcome) => {
                    held.extend(due.series().filter(|_| outcome == Outcome::Failed));
                    outcomes.push((due, outcome));
                }
            }
            if delivery.batch.bytes.len() >= self.node.env.threshold(Threshold::AppendBytes, APPEND_BYTES) {
                let full = std::mem::replace(&mut delivery, Delivery::new(makes_room));
                self.append(full, &mut held, &mut outcomes).await;
            }
        }
        if !delivery.due.is_empty() {
            self.append(delivery, &mut held, &mut outcomes).await;
        }
        outcomes
    }

    /// Encodes the copy of a due message into the batch of `delivery`.
    async fn prepare<D: Due>(&mut self, due: &D, delivery: &mut Delivery<D>) -> Result<(), Outcome> {
        let unmoved = |unmoved| match unmoved {
            Unmoved::Now(error) => {
                crate::sometimes!("a due message could not be delivered at once");
                tracing::warn!(record = due.position().0, %error, "cannot deliver a due message yet; retrying");
                Outcome::Failed
            }
            Unmoved::Ever(error) => Outcome::Never(error),
        };
        let record = restore::read_awaiting_repair(&self.log, due.position(), &mut self.record).map_err(unmoved)?;
        self.added.clear();
        let message = due.resolve(&record, &mut self.added).map_err(Outcome::Never)?;
        let properties = record.properties();
        // Check whether the real topic was deleted, even if `message` only goes back into the timer topic. That copy
        // would lie after the deletion in the log, and so be delivered to a new topic of the same name.
        let topic = properties::find(&properties, properties::REAL_TOPIC).unwrap_or_default();
        let mut is_deleted = due.position() < self.log.store.deleted_at(topic).await;
        if self.node.env.canary(Canary::DueIntoDeletedTopic) {
            is_deleted = false;
        }
        if is_deleted {
            crate::sometimes!("a due message of a deleted topic was dropped");
            return Err(Outcome::Never(DueError::TopicDeleted));
        }
        const { assert!(D::REPLACED.len() <= REPLACED_MAX) };
        let mut edits = [Edit::Append(&self.added); REPLACED_MAX + 1];
        for (edit, name) in edits.iter_mut().zip(D::REPLACED) {
            *edit = Edit::Remove(name);
        }
        let copy = NewRecord {
            queue_id: restore::queue_for(&self.node, &self.tables, &message.topic, message.queue_id),
            edits: edits.get(..=D::REPLACED.len()).filter(|_| !self.added.is_empty()).unwrap_or_default(),
            ..NewRecord::copy_of(&record, &message.topic, &properties)
        };
        let group = delivery.batch.next_group();
        let batch = &mut delivery.batch;
        let pushed = restore::push((&self.node, &self.log), &mut self.queues, batch, group, &copy, message.tags_code);
        let counters = pushed.map_err(unmoved)?;
        delivery.counters.push(counters);
        Ok(())
    }

    async fn append<D: Due>(
        &mut self,
        delivery: Delivery<D>,
        held: &mut BTreeSet<i32>,
        outcomes: &mut Vec<(D, Outcome)>,
    ) {
        crate::sometimes!("due messages are delivered");
        pause_point!(self.node.env, Delivery);
        let appended = self.log.writer.append_at(Point::Delivery, delivery.batch).await.ok();
        let durability = appended.as_ref().map_or(Durability::SyncFailed, |appended| appended.durability);
        let mut trouble = Ok(());
        for (at, (due, counters)) in delivery.due.into_iter().zip(&delivery.counters).enumerate() {
            let failure = match appended.as_ref().and_then(|appended| appended.results.get(at)) {
                // A slow fsync is no reason to append the message a second time.
                Some(Ok(stored)) if durability != Durability::SyncFailed => {
                    self.node.statistics.broker.puts.add(1);
                    counters.puts.add(1);
                    counters.put_bytes.add(stored.end.0 - stored.physical.0);
                    outcomes.push((due, Outcome::Stored { end: stored.end }));
                    continue;
                }
                Some(Err(StoreError::TooLarge { .. })) => {
                    outcomes.push((due, Outcome::Never(DueError::TooLarge)));
                    continue;
                }
                Some(Err(error)) => error.to_string(),
                _ => "the fsync of the commit log failed".to_owned(),
            };
            trouble = trouble.and(Err(failure));
            held.extend(due.series());
            outcomes.push((due, Outcome::Failed));
        }
        self.trouble.note("deliver due messages", &trouble);
    }
}
