//! Copies one broker's consumer groups and topics to another, with start offsets, so that no group skips a message
//! there. Each step is idempotent.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use futures::future::try_join_all;
use futures::stream::{self, StreamExt, TryStreamExt};

use super::side::{Offsets, Side};
use crate::admin::Cluster;
use crate::admin::definition::change::Change;
use crate::admin::definition::inventory::{Inventory, is_application_topic};
use crate::client::{Error, IN_FLIGHT};
use crate::env::Canary;
use crate::maps::CollectMap;
use crate::proto::body::permission::{READ, WRITE};
use crate::proto::body::{SetMessageRequestModeRequestBody, TopicConfig};
use crate::proto::message::names::validate_topic;

/// The most offsets of one topic that are set at once.
const COMMITS_IN_FLIGHT: usize = 64;

/// The topics and groups of `old` that `new` lacks. Application topics are made read-only. The others are writable,
/// because a consumer whose send-back is refused sends its failed messages to any broker of its retry topic.
pub fn missing(old: &Inventory, new: &Inventory) -> Inventory {
    // Skip retry topics whose names are too long or contain `+`: brokers create those when they need them.
    let topics = old.topics.iter().filter(|(name, _)| {
        !new.topics.contains_key(*name) && (is_application_topic(name) || validate_topic(name).is_ok())
    });
    let topics = topics.map(|(name, topic)| {
        let perm = if is_application_topic(name) { topic.perm & !WRITE } else { READ | WRITE };
        (name.clone(), TopicConfig { perm, ..topic.clone() })
    });
    // A group's forbidden topics are written after the group itself, so an interrupted copy can lack them.
    let groups = old.groups.iter().filter_map(|(name, group)| {
        let mut desired = new.groups.get(name).unwrap_or(group).clone();
        desired.forbidden.extend(group.forbidden.iter().cloned());
        new.groups
            .get(name)
            .is_none_or(|present| present.forbidden != desired.forbidden)
            .then(|| (name.clone(), desired))
    });
    Inventory { topics: topics.collect_map(), groups: groups.collect_map(), ..Inventory::default() }
}

/// By topic, the groups and queues of `new` that lack an offset although the group has one at the old broker.
pub fn unseeded<'a>(at_old: &'a Offsets, at_new: &Offsets, new: &Inventory) -> BTreeMap<&'a str, Vec<(&'a str, i32)>> {
    let mut lacking = BTreeMap::<_, Vec<_>>::new();
    for key @ (topic, group) in at_old.keys().filter(|(_, group)| new.groups.contains_key(group)) {
        let queues = 0..new.topics.get(topic).map_or(0, |topic| topic.read_queue_nums);
        for queue in queues.filter(|queue| at_new.get(key).is_none_or(|offsets| !offsets.contains_key(queue))) {
            lacking.entry(topic.as_str()).or_default().push((group.as_str(), queue));
        }
    }
    lacking
}

/// Writes `desired` to `new`, and adds it to that side's inventory. Then sets each group to the first offset of the
/// queues in which it has no offset.
pub async fn copy(cluster: &Cluster, old: &Side, new: &mut Side, desired: Inventory) -> Result<()> {
    let change = Change::of(new.name(), &new.has, &desired).checked()?;
    change.put_groups(cluster, &new.master).await?;
    cluster.admin.put_topics_on(&new.master, &change.topics).await?;
    new.has.topics.extend(desired.topics);
    new.has.groups.extend(desired.groups);
    for mode in missing_modes(cluster, old, new, &new.has).await? {
        cluster.admin.set_consume_mode_on(&new.master, &mode).await?;
    }
    if cluster.env.canary(Canary::MoveSeedsNoOffsets) {
        return Ok(());
    }
    let at_old = old.offsets(cluster).await?;
    let at_new = new.offsets(cluster).await?;
    let new = &*new;
    let seed = async |(topic, lacking): (&str, Vec<(&str, i32)>)| {
        let queues = cluster.admin.topic_stats_on(&new.broker, topic).await?.offset_table;
        let begins = queues.iter().map(|(queue, ends)| (queue.queue_id, ends.min_offset)).collect_map();
        // Concurrent commits share an fsync.
        for round in lacking.chunks(COMMITS_IN_FLIGHT) {
            let commits = round.iter().map(|(group, queue)| {
                cluster.admin.commit_on(&new.master, group, (topic, *queue), begins.get(queue).copied().unwrap_or(0))
            });
            try_join_all(Vec::from_iter(commits)).await?;
        }
        anyhow::Ok(())
    };
    stream::iter(unseeded(&at_old, &at_new, &new.has)).map(seed).buffer_unordered(IN_FLIGHT).try_collect().await
}

/// The consume modes that `old` has and `new` lacks, for the groups and topics in `desired`. RocketMQ 4 has none.
pub async fn missing_modes(
    cluster: &Cluster,
    old: &Side,
    new: &Side,
    desired: &Inventory,
) -> Result<Vec<SetMessageRequestModeRequestBody>> {
    let at = async |side: &Side| match cluster.admin.all_consume_modes(&side.broker).await {
        Err(Error::Refused { .. }) => Ok(Vec::new()),
        modes => modes,
    };
    let present: BTreeSet<_> = at(new).await?.into_iter().map(|mode| (mode.topic, mode.consumer_group)).collect();
    let mut modes = at(old).await?;
    modes.retain(|mode| {
        let is_desired = desired.topics.contains_key(&mode.topic) && desired.groups.contains_key(&mode.consumer_group);
        is_desired && !present.contains(&(mode.topic.clone(), mode.consumer_group.clone()))
    });
    Ok(modes)
}

/// A copy of `topic` with this permission, for a request that leaves its attributes unchanged.
pub fn with_perm(topic: &TopicConfig, perm: i32) -> TopicConfig {
    TopicConfig { perm, attributes: BTreeMap::new(), ..topic.clone() }
}
