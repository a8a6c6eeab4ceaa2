//! Makes a dead letter of the oldest message that a consumer group has not finished in a queue, and moves the group past
//! it.

use std::sync::Arc;

use super::filtered::{Selection, subscription_of};
use crate::actors::state::Lane;
use crate::broker::lite::refuse_lite_group;
use crate::broker::send_back::failures_of;
use crate::broker::{BrokerError, QueueKey};
use crate::env::{Point, pause_point};
use crate::ops::dead_letter::DeadLetterRecord;
use crate::ops::pop::{self, PopContext};
use crate::ops::{only_on_master, resets, send_back};
use crate::proto::body::MessageModel;
use crate::proto::body::misses::{Miss, MissCause};
use crate::proto::message::receipt::Origin;
use crate::proto::message::{BodyCrc, Parsed, RecordView, parse, system};
use crate::store::{AppendBatch, ConsumeQueue};

const NOT_THE_OLDEST: &str = "it is not the oldest message that the group has yet to finish there";
const NOT_STORED: &str = "that message is deleted or corrupt";

/// A request to skip one message.
pub(crate) struct Skip {
    pub group: Arc<str>,
    pub queue: QueueKey,
    pub offset: i64,
    /// The message's position in the commit log. After a lost log or a deleted topic, `offset` can name another message.
    pub position: i64,
}

pub(crate) enum Skipped {
    /// The dead letter is stored, and the group's offset is reset to the next message. `owner` was pulling the queue.
    ByReset { owner: Option<Arc<str>> },
    /// The dead letter is stored, together with the acknowledgement of the POP message.
    ByAck,
    /// The group is past the message, and its offset is unchanged. It may have got there after the dead letter was stored.
    AlreadyPast,
}

impl Skip {
    /// All changes are saved when this returns. The future must not be dropped: a repeat would store a second dead letter.
    pub(crate) async fn run(&self, broker: PopContext<'_>, lane: &Lane) -> Result<Skipped, BrokerError> {
        let send_backs = &broker.tables.send_backs;
        self.check(broker)?;
        if !send_backs.lock().skipping.insert(Arc::clone(&self.group)) {
            return Err(BrokerError::Overload);
        }
        let skipped = self.run_alone(broker, lane).await;
        send_backs.lock().skipping.remove(&self.group);
        skipped
    }

    fn check(&self, PopContext { node, tables, .. }: PopContext<'_>) -> Result<(), BrokerError> {
        only_on_master(node, "its offsets are")?;
        let topic = &*self.queue.topic;
        if tables.topic_directory.get(topic).is_none() || system::is_internal_topic(topic) {
            return Err(BrokerError::ResetTopicNotExist { topic: topic.to_owned() });
        }
        let group = tables.group_directory.get(&self.group);
        let group = group.ok_or_else(|| BrokerError::ResetGroupNotExist { group: self.group.to_string() })?;
        refuse_lite_group(group.config(), "is a lite group, whose messages cannot be skipped")?;
        let model = tables.clients().consumers.info(&self.group).map(|info| info.message_model);
        if model == Some(MessageModel::Broadcasting) {
            return Err(self.refusal("the group broadcasts, so its members keep their own offsets"));
        }
        Ok(())
    }

    async fn run_alone(&self, broker: PopContext<'_>, lane: &Lane) -> Result<Skipped, BrokerError> {
        let PopContext { log, tables, .. } = broker;
        let Skip { group, queue: key, offset, .. } = self;
        let received = tables.ledgers.read(|book| Some(book.get(group, key)?.oldest() as i64)).flatten();
        let oldest = received.or_else(|| tables.offsets().committed_offset(group, &key.topic, key.queue_id));
        let oldest = oldest.filter(|_| *offset >= 0).ok_or_else(|| self.refusal(NOT_THE_OLDEST))?;
        if oldest > *offset {
            // The request may repeat one whose change is not saved yet.
            match received {
                Some(_) => tables.ledgers.saved().await?,
                None => resets::save(tables, Vec::new()).await?,
            }
            return Ok(Skipped::AlreadyPast);
        }

        let queue = log.queue(&key.topic, key.queue_id).ok_or_else(|| self.refusal(NOT_STORED))?;
        if (queue.max().0..queue.stored_end().0).contains(&(*offset as u64)) {
            return Err(BrokerError::ResetNotConfirmed { topic: key.topic.to_string(), queue_id: key.queue_id });
        }
        let bytes = send_back::read(log, lane, &queue, *offset).await?.unwrap_or_default();
        let Ok(Parsed::Record(record)) = parse(&bytes, BodyCrc::VerifyRecord) else {
            return Err(self.refusal(NOT_STORED));
        };
        if record.physical_offset().0 as i64 != self.position {
            return Err(self.refusal("another message has that offset now"));
        }
        if received.is_some() {
            return match pop::skip(broker, lane, group, key, *offset as u64).await? {
                true => Ok(Skipped::ByAck),
                false => Err(self.refusal("it is not the oldest message that the group has received and not finished")),
            };
        }
        if !self.is_first_wanted(broker, lane, &queue, oldest).await {
            return Err(self.refusal(NOT_THE_OLDEST));
        }
        self.store_dead_letter(broker, &record).await?;
        pause_point!(broker.node.env, Reset);
        self.move_past(broker, &queue, oldest).await
    }

    /// Whether the group's filter leaves out all stored messages from `committed` up to this one. A consumer does not
    /// commit such messages until it has finished a later one.
    async fn is_first_wanted(
        &self,
        PopContext { log, tables, .. }: PopContext<'_>,
        lane: &Lane,
        queue: &Arc<ConsumeQueue>,
        committed: i64,
    ) -> bool {
        let before = (committed as u64).max(log.store.oldest(queue).0)..self.offset as u64;
        if before.is_empty() {
            return true;
        }
        let subscription = subscription_of(&tables.clients(), &self.group, &self.queue.topic);
        let Some(selection) = subscription.and_then(Selection::of) else { return false };
        let store = Arc::clone(&log.store);
        let queue = Arc::clone(queue);
        lane.run(move || selection.leaves_out_all(&store, &queue, before)).await
    }

    /// Fails unless the dead letter is as durable as an acknowledged send.
    async fn store_dead_letter(&self, broker: PopContext<'_>, record: &RecordView<'_>) -> Result<(), BrokerError> {
        let PopContext { node, log, tables, .. } = broker;
        let origin = Origin::consumed(&self.group, &self.queue.topic);
        let failures = failures_of(&self.group, record).saturating_add(1);
        let letter = DeadLetterRecord::of((node, log, tables), &self.group, record, origin, failures).await?;
        let mut batch = AppendBatch { bytes: letter.bytes, needs_sync: true, ..AppendBatch::default() };
        batch.push(0, letter.queue, letter.tags_code);
        let stored = log.put_one(Point::SendBack, batch).await?;
        node.count_dead_letter(origin, &self.group);
        stored.shortfall.map_or(Ok(()), Err)
    }

    /// Resets a pulling group to the next message, unless it has left `committed..=offset` while the dead letter was stored.
    async fn move_past(
        &self,
        broker: PopContext<'_>,
        queue: &ConsumeQueue,
        committed: i64,
    ) -> Result<Skipped, BrokerError> {
        let PopContext { node, log, tables, long_polls, .. } = broker;
        let Skip { group, queue: key, offset, .. } = self;
        let changed = || self.refusal("the group or its topic changed while the dead letter was stored");
        self.check(broker)?;
        let holder = tables.locks().holder(group, key, node.now()).map(|holder| holder.client);
        let mut effects = Vec::new();
        // The lock of the ledgers keeps a POP consumer from taking the queue over meanwhile.
        let skipped = tables.ledgers.change(|book| {
            let mut offsets = tables.offsets();
            let now_at = offsets.committed_offset(group, &key.topic, key.queue_id);
            if queue.is_deleted() || book.get(group, key).is_some() || now_at < Some(committed) {
                return Err(changed());
            }
            let refused = Miss::new(*offset..offset + 1, MissCause::RefusedSendBack, node.wall());
            offsets.end_miss(group, key, &refused, &mut effects);
            if now_at > Some(*offset) {
                return Ok(Skipped::AlreadyPast);
            }
            let activity = offsets.activity(group, &key.topic, key.queue_id);
            let owner = holder.or_else(|| activity?.owner(node.now()).cloned());
            offsets.reset(group, (&key.topic, key.queue_id), offset + 1, &mut effects);
            Ok(Skipped::ByReset { owner })
        })??;
        long_polls.wake_for_reset(log, &key.topic, [key.queue_id].into_iter());
        resets::save(tables, effects).await?;
        Ok(skipped)
    }

    fn refusal(&self, why: &'static str) -> BrokerError {
        let QueueKey { topic, queue_id } = &self.queue;
        BrokerError::NotSkipped { topic: topic.to_string(), queue_id: *queue_id, offset: self.offset, why }
    }
}
