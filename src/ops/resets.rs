//! Resets a consumer group's offsets, or clones another group's.

use std::collections::BTreeMap;
use std::future::Future;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use super::admin::offsets::clone_offsets;
use super::{found_room, offsets, only_on_master};
use crate::actors::state::{Lane, Log, LongPolls, Node, Tables};
use crate::broker::lite::refuse_lite_group;
use crate::broker::offsets::{ResetRequest, reset_target};
use crate::broker::topics::TopicView;
use crate::broker::{BrokerError, Effect, QueueKey};
use crate::env::{Millis, Retry, pause_point};
use crate::proto::message::names;
use crate::store::Boundary;

const NO_LITE_RESET: &str = "is a lite group, whose offsets cannot be reset or cloned";

/// Offsets by queue id.
pub(crate) type QueueOffsets = BTreeMap<i32, i64>;

/// The position to which a consumer group's offsets are reset.
#[derive(Clone, Copy)]
pub(crate) enum Target {
    Offset(i64),
    /// The first message stored at or after this time.
    Time(Millis),
    Latest,
}

/// A request to reset one consumer group's offsets in one topic.
pub(crate) struct Reset<'a> {
    pub group: &'a str,
    pub topic: &'a str,
    /// The queue to reset; `None` for all queues.
    pub queue_id: Option<i32>,
    pub target: Target,
}

/// Resets the group's offsets at the broker, so that its next pulls continue from there. Either all queues are reset or
/// none is. The offsets are saved when this returns.
pub(crate) async fn reset(
    node: &Node,
    log: &Arc<Log>,
    tables: &Tables,
    long_polls: &LongPolls,
    lane: &Lane,
    request: &Reset<'_>,
) -> Result<QueueOffsets, BrokerError> {
    let topic = request.check(node, tables)?;
    // Only POP consumers read a removed queue. For other groups its messages stay recorded as missed.
    let mut removed = offsets::unfinished_removed_queues(&log.store, &tables.offsets(), request.group, &topic);
    if !tables.receives(request.group, request.topic) {
        removed.clear();
    }
    let queue_ids =
        request.queues(topic.read_queues()).chain(removed.into_iter().filter(|_| request.queue_id.is_none()));
    let targets = request.targets(node, log, lane, queue_ids.collect()).await?;
    pause_point!(node.env, Reset);
    // Check again: finding the targets may have waited for the disk or a slave, and the role, topic or group may have
    // changed.
    request.check(node, tables)?;
    let mut effects = Vec::new();
    for (queue_id, target) in &targets {
        tables.offsets().reset(request.group, (request.topic, *queue_id), *target, &mut effects);
    }
    long_polls.wake_for_reset(log, request.topic, targets.keys().copied());
    let queues = targets.iter().map(|(queue_id, target)| (QueueKey::new(request.topic, *queue_id), *target));
    let ledgers = reset_ledgers(tables, request.group, queues.collect());
    tables.group_directory.get(request.group).inspect(|group| tables.note_use(group));
    save(tables, effects).await?;
    ledgers.await?;
    Ok(targets)
}

/// Returns the target offsets for a reset that the group's consumers carry out themselves. Without `force`, no offset
/// moves forward.
pub(crate) async fn member_targets(
    node: &Node,
    log: &Arc<Log>,
    tables: &Tables,
    lane: &Lane,
    request: &Reset<'_>,
    force: bool,
) -> Result<QueueOffsets, BrokerError> {
    let topic = request.check(node, tables)?;
    let group = request.group;
    let mut targets = request.targets(node, log, lane, request.queues(topic.write_queues()).collect()).await?;
    for (queue_id, target) in &mut targets {
        let committed = tables.offsets().committed_offset(group, request.topic, *queue_id);
        let committed = committed.ok_or_else(|| BrokerError::ResetGroupWithoutOffsets { group: group.to_owned() })?;
        if !force {
            *target = committed.min(*target);
        }
        tables.offsets().allow(group, (request.topic, *queue_id), *target);
    }
    Ok(targets)
}

impl Reset<'_> {
    fn check(&self, node: &Node, tables: &Tables) -> Result<Arc<TopicView>, BrokerError> {
        if node.role.is_slave() {
            return Err(BrokerError::ResetOnSlave);
        }
        let topic = tables.topic_directory.get(self.topic);
        let topic = topic.ok_or_else(|| BrokerError::ResetTopicNotExist { topic: self.topic.to_owned() })?;
        let group = tables.group_directory.get(self.group);
        let group = group.ok_or_else(|| BrokerError::ResetGroupNotExist { group: self.group.to_owned() })?;
        refuse_lite_group(group.config(), NO_LITE_RESET)?;
        match self.queue_id.filter(|queue_id| !topic.has_queue(*queue_id)) {
            Some(queue_id) => {
                Err(BrokerError::QueueId { topic: self.topic.to_owned(), queue_id, queues: topic.queues() })
            }
            None => Ok(topic),
        }
    }

    fn queues(&self, count: i32) -> Range<i32> {
        self.queue_id.map_or(0..count, |queue_id| queue_id..queue_id.saturating_add(1))
    }

    /// Computes the target offset in each queue. If a target lies beyond messages that are stored but not yet
    /// confirmed, waits for their confirmation. After a power failure, a whole queue can be unconfirmed.
    async fn targets(
        &self,
        node: &Node,
        log: &Arc<Log>,
        lane: &Lane,
        queue_ids: Vec<i32>,
    ) -> Result<QueueOffsets, BrokerError> {
        let stored_ends = Vec::from_iter(queue_ids.into_iter().map(|id| (id, log.store.stored_end(self.topic, id))));
        // The retries take 2 s in total, because clients time out after 3 s.
        let mut retry = Retry::every(&node.env.clock, Duration::from_millis(50)).at_most(40);
        let mut targets = QueueOffsets::new();
        for (queue_id, stored_end) in stored_ends {
            let max = || offsets::max(log, self.topic, queue_id).0 as i64;
            let request = loop {
                let searched_end = max();
                let request = self.request_in(log, lane, queue_id).await?;
                if !request.awaits_confirmation(searched_end, stored_end) {
                    break request;
                }
                crate::sometimes!(
                    matches!(request, ResetRequest::AtTime { .. }),
                    "a reset by time waited for messages to be confirmed"
                );
                if retry.is_over() {
                    return Err(BrokerError::ResetNotConfirmed { topic: self.topic.to_owned(), queue_id });
                }
                retry.pause().await;
            };
            let min = offsets::min(log, self.topic, queue_id).0 as i64;
            targets.insert(queue_id, reset_target(request, min, max())?);
        }
        Ok(targets)
    }

    async fn request_in(&self, log: &Arc<Log>, lane: &Lane, queue_id: i32) -> Result<ResetRequest, BrokerError> {
        Ok(match self.target {
            Target::Offset(offset) => ResetRequest::Offset(offset),
            Target::Latest => ResetRequest::Latest,
            Target::Time(time) => {
                let found = offsets::at_time(log, lane, self.topic, queue_id, time, Boundary::Lower).await?;
                ResetRequest::AtTime { found: found.0 as i64 }
            }
        })
    }
}

/// A request to copy one consumer group's offsets to another group.
pub(crate) struct CloneGroup<'a> {
    pub source: &'a str,
    pub destination: &'a str,
    /// The topic whose offsets are copied; `None` for all topics.
    pub topic: Option<&'a str>,
    /// Whether to include topics that the members of `source` do not subscribe to.
    pub offline: bool,
}

/// Resets the group `destination` to the offsets of `source`, and saves the offsets.
pub(crate) async fn clone_group(
    node: &Node,
    log: &Log,
    tables: &Tables,
    long_polls: &LongPolls,
    CloneGroup { source, destination, topic, offline }: CloneGroup<'_>,
) -> Result<(), BrokerError> {
    names::validate_group(destination)?;
    only_on_master(node, "its offsets are")?;
    for group in [source, destination].into_iter().filter_map(|group| tables.group_directory.get(group)) {
        refuse_lite_group(group.config(), NO_LITE_RESET)?;
    }
    let mut effects = Vec::new();
    let queues = {
        let clients = tables.clients();
        let mut offsets = tables.offsets();
        let known = (&*tables.topic_directory, &*clients);
        clone_offsets(source, destination, (topic, offline), known, &mut offsets, &mut effects)
    };
    let cloned = {
        let offsets = tables.offsets();
        let all = offsets
            .topics_of(destination)
            .flat_map(|topic| offsets.offsets(destination, topic).map(move |queue| (topic, queue)));
        let cloned = all.filter(|(topic, (queue_id, _))| offsets.is_resetting(destination, (topic, *queue_id)));
        cloned.map(|(topic, (queue_id, offset))| (QueueKey::new(Arc::clone(topic), queue_id), offset)).collect()
    };
    let ledgers = reset_ledgers(tables, destination, cloned);
    tracing::info!(from = source, to = destination, queues, "offsets were cloned");
    let moved: Vec<_> = tables.offsets().topics_of(destination).cloned().collect();
    for topic in moved.iter().filter_map(|topic| tables.topic_directory.get(topic)) {
        long_polls.wake_for_reset(log, topic.name(), 0..topic.queues());
    }
    tables.group_directory.get(destination).inspect(|group| tables.note_use(group));
    save(tables, effects).await?;
    ledgers.await
}

/// Restarts the group's POP state at the target offsets, in the queues that it consumes by POP. The change applies at
/// once, and the returned future completes when it is stored.
fn reset_ledgers(
    tables: &Tables,
    group: &str,
    targets: Vec<(QueueKey, i64)>,
) -> impl Future<Output = Result<(), BrokerError>> + use<> {
    let any = tables.ledgers.change(|book| {
        let group = Arc::from(group);
        let mut any = false;
        for (queue, target) in targets {
            if book.get(&group, &queue).is_some() {
                crate::sometimes!("a reset moved a group that receives");
                book.start(&group, &queue, target.max(0) as u64);
                any = true;
            }
        }
        any
    });
    let saved = (any == Ok(true)).then(|| tables.ledgers.saved());
    async move {
        let Some(saved) = saved else { return Ok(()) };
        saved.await
    }
}

pub(super) async fn save(tables: &Tables, mut effects: Vec<Effect>) -> Result<(), BrokerError> {
    effects.push(Effect::PersistOffsets);
    let room = found_room(&effects);
    tables.apply(effects).await?;
    room
}
