//! Validates a POP receive, lists the queues that it reads, and finds a new group's start offsets in them.

use std::sync::Arc;

use super::{PopContext, ReceiveRequest, retries};
use crate::actors::state::{Lane, Node, Tables, store_failure};
use crate::broker::groups::GroupView;
use crate::broker::groups::start::{RequestedStart, Wish};
use crate::broker::lite::{NEEDS_LITE_CONSUMER, refuse_lite_group};
use crate::broker::offsets::HandOver;
use crate::broker::topics::TopicView;
use crate::broker::{BrokerError, Effect, QueueKey, Report};
use crate::env::Canary;
use crate::ops::group_start::Starts;
use crate::ops::mixed_members::is_pulled;
use crate::ops::offsets;
use crate::proto::message::receipt::Origin;
use crate::proto::message::{names, system};
use crate::store::ConsumeQueue;

/// One queue that a POP receive reads.
#[derive(Clone)]
pub(super) struct Source {
    pub origin: Origin,
    pub key: QueueKey,
    pub queue: Arc<ConsumeQueue>,
}

/// The group, topic and queues of a POP receive. The queues are in the order in which they are read.
pub(super) struct Sources {
    pub group: Arc<GroupView>,
    pub topic: Arc<TopicView>,
    pub queues: Vec<Source>,
    /// The queues of `%RETRY%group`, which pulling members use, each with its end offset.
    pub pulled_retries: Vec<(Arc<ConsumeQueue>, u64)>,
    /// The group's wake-up count from before these queues were listed, so that a long poll misses no wake-up.
    pub wakes: u64,
}

pub(super) fn readable_topic(node: &Node, tables: &Tables, name: &str) -> Result<Arc<TopicView>, BrokerError> {
    let rules = &node.settings().pull;
    if !rules.readable {
        return Err(BrokerError::BrokerNotReadable { address: rules.address.clone() });
    }
    let topic = tables.topic_directory.get(name);
    let topic = topic.ok_or_else(|| BrokerError::PullTopicNotExist { topic: name.to_owned() })?;
    if !topic.is_readable() || system::is_internal_topic(name) {
        return Err(BrokerError::TopicNotReadable { topic: name.to_owned() });
    }
    Ok(topic)
}

/// Whether the group may consume the topic.
pub(super) fn check_group(group: &GroupView, topic: &str) -> Result<(), BrokerError> {
    if !group.consume_enabled() {
        return Err(BrokerError::GroupDisabled { group: group.name().to_string() });
    }
    if group.is_read_forbidden(topic) {
        return Err(BrokerError::GroupTopicForbidden { group: group.name().to_string(), topic: topic.to_owned() });
    }
    Ok(())
}

impl Sources {
    /// Validates a receive, with the checks in RocketMQ's order, and lists its queues. A group's first receive creates
    /// the group.
    pub(super) fn of(
        PopContext { node, log, tables, .. }: PopContext<'_>,
        request: &ReceiveRequest<'_>,
    ) -> Result<Sources, BrokerError> {
        let wakes = tables.ledgers.lines.wakes(request.group);
        let topic = readable_topic(node, tables, request.topic)?;
        let count = topic.read_queues();
        if let Some(queue_id) = request.queue_id.filter(|queue_id| !(0..count).contains(queue_id)) {
            return Err(BrokerError::QueueId { topic: request.topic.to_owned(), queue_id, queues: count });
        }
        let group = tables
            .group_directory
            .get(request.group)
            .or_else(|| crate::ops::pull::new_group(node, tables, request.group));
        let group = group.ok_or_else(|| BrokerError::PullGroupNotExist { group: request.group.to_owned() })?;
        tables.note_use(&group);
        check_group(&group, request.topic)?;
        refuse_lite_group(group.config(), NEEDS_LITE_CONSUMER)?;

        let random = node.env.rng.next_u64();
        let mut ids: Vec<i32> = request.queue_id.map_or(0..count, |id| id..id + 1).collect();
        if !node.env.canary(Canary::PopRemovedQueuesForgotten) {
            let removed = offsets::unfinished_removed_queues(&log.store, &tables.offsets(), request.group, &topic);
            crate::sometimes!(!removed.is_empty(), "a receive was owed messages of a removed queue");
            ids.extend(removed.into_iter().filter(|removed| request.queue_id.is_none_or(|id| removed % count == id)));
        }
        if topic.message_type() == "PRIORITY" && random % 100 < group.priority_factor() {
            crate::sometimes!("a receive read queues by their priority");
            if node.settings().config.priority_order_asc {
                ids.reverse();
            }
        } else if let Some(first) = (random >> 32).checked_rem(ids.len() as u64) {
            ids.rotate_left(first as usize);
        }
        let mut queues = Vec::with_capacity(ids.len());
        // Retry queues hold few messages, so they can be read first.
        for (origin, name) in retries::received_topics(tables, request.group, request.topic) {
            for queue in log.store.queues_of(&name) {
                queues.push(Source { origin, key: QueueKey::new(Arc::clone(queue.topic()), queue.id() as i32), queue });
            }
        }
        for id in ids {
            let queue = log.store.queue_or_create(topic.name(), id as u32).map_err(|error| store_failure(&error))?;
            queues.push(Source { origin: Origin::Topic, key: QueueKey::new(Arc::clone(topic.name()), id), queue });
        }
        let pulled_retries = log.store.queues_of(&names::retry_topic(request.group));
        let pulled_retries = pulled_retries.iter().map(|queue| (Arc::clone(queue), queue.max().0)).collect();
        Ok(Sources { group, topic, queues, pulled_retries, wakes })
    }

    /// Creates the group's POP state (ledger) in each queue that has none and that no member pulls. The state is stored
    /// when this returns, so that no message sent later is skipped.
    pub(super) async fn start(
        &self,
        pop_context: PopContext<'_>,
        lane: &Lane,
        request: &ReceiveRequest<'_>,
    ) -> Result<(), BrokerError> {
        let PopContext { node, log, tables, .. } = pop_context;
        let group = self.group.name();
        let missing = tables
            .ledgers
            .read(|book| self.queues.iter().filter(|source| book.get(group, &source.key).is_none()).collect());
        let mut missing: Vec<&Source> = missing.ok_or(BrokerError::PopOnSlave)?;
        missing.retain(|source| !is_pulled(node, tables, group, &source.key));
        if missing.is_empty() {
            return Ok(());
        }
        if !system::is_system_group(group) {
            // A receive without a heartbeat begins its group too.
            let requested = RequestedStart::new(if request.from_first { Wish::First } else { Wish::Unknown }, 0);
            Box::pin(Starts { node, log, tables }.begin(lane, group, self.topic.name(), requested)).await?;
        }
        let mut starts = Vec::new();
        for source in missing {
            starts.push((source, self.first_offset(pop_context, lane, source, request.from_first).await?));
        }
        let mut effects = Vec::new();
        if !request.is_ordered && self.topic.message_type() == "FIFO" {
            let topic = Arc::clone(self.topic.name());
            effects.push(Effect::Report(Report::FifoTopicUnordered { group: Arc::clone(group), topic }));
        }
        let limit = node.settings().config.offsets_max;
        let started = tables.ledgers.change(|book| {
            // Check the topic and the offsets again: a deletion or a reset may have happened meanwhile.
            if tables.topic_directory.get(self.topic.name()).is_none() {
                return Err(BrokerError::PullTopicNotExist { topic: self.topic.name().to_string() });
            }
            let mut offsets = tables.offsets();
            for (Source { key, queue, .. }, first) in starts {
                if book.get(group, key).is_some() || queue.is_deleted() {
                    continue;
                }
                if book.len() >= limit {
                    return Err(BrokerError::TableFull {
                        what: "queues of POP consumers",
                        setting: "offsetsMax",
                        limit,
                    });
                }
                let next = offsets.firm_offset(group, key).map_or(first, |offset| offset as u64);
                let next = next.min(queue.stored_end().0);
                match offsets.take_hand_over(group, key).filter(|it| it.received.contains(&(next as i64))) {
                    // A pulling member took over this queue from POP consumers, and left before it had consumed their
                    // unacknowledged messages.
                    Some(HandOver { received, open }) => {
                        crate::sometimes!("receivers took a queue back from a puller that had not caught up");
                        let number = book.start(group, key, received.end as u64);
                        let open = open.into_iter().map(|offset| offset as u64).filter(|offset| *offset >= next);
                        book.adopt(number, open.map(|offset| (offset, node.now())));
                    }
                    None => _ = book.start(group, key, next),
                }
                offsets.follow_ledger(group, key, next as i64, &mut effects);
            }
            Ok(())
        });
        tables.submit(effects);
        started??;
        tables.ledgers.saved().await
    }

    /// Returns the offset at which the group would begin in a queue without POP state. The rule is the same as for a
    /// pulling group.
    pub(super) async fn first_offset(
        &self,
        pop_context: PopContext<'_>,
        lane: &Lane,
        source: &Source,
        from_first: bool,
    ) -> Result<u64, BrokerError> {
        let PopContext { node, log, tables, .. } = pop_context;
        let group = self.group.name();
        let oldest = || log.store.oldest(&source.queue).0;
        let position = Starts { node, log, tables }.position(lane, group, &source.key).await?;
        let may_choose = position.is_none() || tables.offsets().leaves_choice(group, &source.key, oldest() as i64);
        if may_choose && (from_first || source.origin != Origin::Topic) {
            return Ok(oldest());
        }
        Ok(position.map_or(source.queue.max().0, |offset| offset as u64))
    }
}
