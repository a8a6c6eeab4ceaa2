//! Validates a pull, and commits the offset that it may carry.

use std::sync::Arc;

use super::{ConsumedCache, Pull, Reader};
use crate::actors::state::{Node, Tables};
use crate::broker::directory::Cache;
use crate::broker::groups::GroupView;
use crate::broker::lite::{refuse_lite_group, NEEDS_LITE_CONSUMER};
use crate::broker::offsets::{OffsetTable, PullStep, Who};
use crate::broker::pull::{self, Expressions, PullRequest};
use crate::broker::topics::TopicView;
use crate::broker::{BrokerError, Effect, QueueKey};
use crate::config::broker::BrokerConfig;
use crate::env::{BuggifySite, Millis};
use crate::ops::mixed_members::hand_over_to_puller;
use crate::proto::body::group_history::{GroupStart, Readers};
use crate::store::{ConsumeQueue, Portion, ReadLimits};

/// The longest a pull is held, whatever it asks for, in ms.
const HOLD_MS_MAX: i64 = 300_000;

/// What a consumer asks for.
pub(crate) struct PullParameters<'a> {
    pub request: PullRequest<'a>,
    /// The first queue offset to read.
    pub from: i64,
    /// The offset to commit, if the request says so.
    pub commit_offset: i64,
    /// How long to wait for messages, if the request allows it.
    pub hold_ms: i64,
    pub records_max: i32,
    pub bytes_max: Option<i32>,
    /// The client is known to drop messages whose tags it has not subscribed to.
    pub compares_tags: bool,
}

/// What a connection remembers between pulls.
pub(crate) struct Lookups<'a> {
    pub topics: &'a mut Cache<TopicView>,
    pub groups: &'a mut Cache<GroupView>,
    pub consumed: &'a mut ConsumedCache,
    pub expressions: &'a mut Expressions,
}

impl Pull {
    /// Checks a pull and commits the offset that it carries. A group's first pull creates the group.
    #[inline]
    pub(crate) fn begin(
        reader: Reader<'_>,
        lookups: Lookups<'_>,
        wanted: &PullParameters<'_>,
    ) -> Result<Pull, BrokerError> {
        let Reader { node, log, tables, long_polls } = reader;
        let request = &wanted.request;
        let known = lookups.groups.get(&tables.group_directory, request.group).cloned();
        let group = known.or_else(|| new_group(node, tables, request.group));
        let topic = lookups.topics.get(&tables.topic_directory, request.topic).cloned();
        let both = topic.as_ref().zip(group.as_ref());
        let counters = both.map(|(topic, group)| lookups.consumed.get(&node.statistics, topic.name(), group.name()));

        let settings = node.settings();
        let mut clients = tables.clients();
        let known_group = group.as_deref();
        let known_topic = topic.as_deref();
        let members = &clients.consumers;
        let checked = pull::check(&settings.pull, request, known_group, known_topic, members, lookups.expressions);
        let filter = match (checked, known_group) {
            (Err(BrokerError::GroupNotRegistered), Some(group)) if may_lack_heartbeat(node, tables, request) => {
                let kept = members.kept.get(request.group, request.topic);
                pull::filter_before_heartbeat(
                    &settings.pull,
                    (request, wanted.compares_tags),
                    group,
                    kept,
                    lookups.expressions,
                )?
            }
            (checked, _) => checked?,
        };
        let (Some(group), Some(topic), Some(counters)) = (group, topic, counters) else {
            return Err(BrokerError::PullTopicNotExist { topic: request.topic.to_owned() });
        };
        refuse_lite_group(group.config(), NEEDS_LITE_CONSUMER)?;
        if let Some(expression) = request.own_expression() {
            clients.pull_subscriptions.note(request.group, request.topic, expression, node.now());
        }
        drop(clients);

        tables.note_use(&group);
        let resets_seen = long_polls.resets_so_far();
        let queue = log.store.queue(topic.name(), request.queue_id as u32);
        let key = QueueKey::new(Arc::clone(topic.name()), request.queue_id);
        let (client, holder) = tables.committer(request.group, &key, request.connection);
        let commit = wanted.commit(queue.as_deref(), node.role.is_slave());
        if let Some(member) = &client {
            hand_over_to_puller(node, tables, request.group, &key, member);
        }
        let mut effects = Vec::new();
        let mut offsets = tables.offsets();
        let step = PullStep {
            group: request.group,
            topic: topic.name(),
            queue_id: request.queue_id,
            from: wanted.from,
            commit,
            by: client.as_ref().map_or(Who::Other, Who::Member),
            holder: holder.as_deref(),
        };
        let reset = match group.outlived(topic.name()).filter(|_| tables.is_master()) {
            None => offsets.pull(step, node.now(), &mut effects),
            Some(start) => pull_outlived(&mut offsets, start, step, node.now(), &mut effects),
        };
        let owed = offsets.owed_from(request.group, &key, wanted.from).filter(|_| client.is_some());
        drop(offsets);
        tables.submit(effects);

        let config = &settings.config;
        let hold_ms = match config.long_polling_enable {
            true => wanted.hold_ms.clamp(0, HOLD_MS_MAX),
            false => config.short_polling_time_ms as i64,
        };
        let hold_ms = pull::hold_ms(&settings.pull, hold_ms);
        let mut limits = wanted.limits(config);
        if node.env.buggify(BuggifySite::ShortPull) {
            limits.records = limits.records.min(1);
        }
        if let Some(owed) = &owed {
            limits.records = owed.end.saturating_sub(owed.start).min(limits.records.into()) as u32;
        }
        Ok(Pull {
            queue,
            queue_id: request.queue_id,
            from: owed.map_or(wanted.from, |owed| owed.start),
            limits,
            filter,
            sub_version: request.own_expression().is_none().then_some(request.sub_version),
            connection: request.connection,
            reset,
            commits: request.commits(),
            resets_seen,
            deadline: request.may_wait().then(|| node.now().plus(hold_ms)),
            settings,
            group,
            topic,
            counters,
        })
    }
}

impl PullParameters<'_> {
    /// The offset to commit. One that the queue has not reached is none: see `offsets::check_commit`. A pull beyond the end
    /// commits nothing either, since its client's offsets count other messages.
    fn commit(&self, queue: Option<&ConsumeQueue>, slave: bool) -> Option<i64> {
        let end = queue.map_or(0, |queue| queue.stored_end().0 as i64);
        // A slave's queue may lag behind what its groups have consumed at the master.
        let max = if slave { i64::MAX } else { end };
        (self.request.commits() && self.from <= max && (0..=max).contains(&self.commit_offset))
            .then_some(self.commit_offset)
    }

    /// What the client asks for, and what the settings give at most.
    fn limits(&self, config: &BrokerConfig) -> ReadLimits {
        ReadLimits {
            records: self.records_max.max(0) as u32,
            bytes: self.bytes_max.filter(|bytes| *bytes > 0).map_or(u32::MAX, |bytes| bytes as u32),
            recent: Portion {
                records: config.max_transfer_count_on_message_in_memory,
                bytes: config.max_transfer_bytes_on_message_in_memory,
            },
            cold: Portion {
                records: config.max_transfer_count_on_message_in_disk,
                bytes: config.max_transfer_bytes_on_message_in_disk,
            },
        }
    }
}

/// [`OffsetTable::pull`] for a group whose members may hold offsets from a deleted topic of this name (INV-OFF-5).
#[cold]
fn pull_outlived(
    offsets: &mut OffsetTable,
    start: GroupStart,
    step: PullStep<'_>,
    now: Millis,
    out: &mut Vec<Effect>,
) -> Option<i64> {
    let queue = QueueKey::new(Arc::clone(step.topic), step.queue_id);
    if start.readers != Readers::Broadcasting {
        offsets.begin_anew(step.group, &queue, out);
        return offsets.pull(step, now, out);
    }
    // An offset under the group's own name would never move, and count as lag.
    let group = format!("{}@broadcast", step.group);
    offsets.begin_anew(&group, &queue, out);
    offsets.pull(PullStep { group: &group, commit: None, ..step }, now, out).or_else(|| offsets.pull(step, now, out))
}

/// Whether the pull may come from a running member that has only just connected again, after an election or a restart.
fn may_lack_heartbeat(node: &Node, tables: &Tables, request: &PullRequest<'_>) -> bool {
    node.member().is_some()
        || tables.offsets().committed_offset(request.group, request.topic, request.queue_id).is_some()
}

/// The group of a first pull is made, if the settings allow it. Messages are not withheld until it is saved: made again
/// after a crash, it is the same.
pub(crate) fn new_group(node: &Node, tables: &Tables, name: &str) -> Option<Arc<GroupView>> {
    let mut effects = Vec::new();
    let group = tables.groups().find_or_create(name, node.wall(), &mut effects);
    tables.submit(effects);
    group
}
