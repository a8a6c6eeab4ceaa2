//! Changes of topics, groups and settings. Each is saved when its operation returns.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::channel::oneshot;

use super::topics::unused_topics;
use crate::access::User;
use crate::actors::address::Stopping;
use crate::actors::broker::slave_sync::stamps::stamp;
use crate::actors::state::{Log, Node, Replication, Tables};
use crate::broker::groups::GroupView;
use crate::broker::neighbours::key_lists::lacks_list;
use crate::broker::role::MASTER_ID;
use crate::broker::{BrokerError, Effect};
use crate::config::broker::Update;
use crate::config::promises::Values;
use crate::config::shared;
use crate::env::{Canary, Env, pause_point, spawn};
use crate::maps::CollectMap;
use crate::ops::group_start::Starts;
use crate::ops::only_on_master;
use crate::proto::body::{SubscriptionGroupConfig, TopicConfig};
use crate::proto::message::names;

/// How long a topic change waits for this master's next exchange with the other replica groups. That exchange stores
/// the list of queues to which an ordered topic's message keys map, and finds the consumer groups that already read a
/// new topic elsewhere. It continues after the timeout.
const ROUND_LIMIT: Duration = Duration::from_millis(500);

/// Creates or updates topics, either all or none. New topics count towards the limit of `user`.
pub(crate) async fn update_topics(
    node: &Node,
    log: &Log,
    tables: &Tables,
    user: Option<&User>,
    configs: Vec<TopicConfig>,
) -> Result<(), BrokerError> {
    // An ordered topic maps message keys to a stored list of queues. If the topic has messages but no such list yet,
    // wait for the list to be stored first: the admin tool may next add the topic to another broker, which would change
    // the mapping.
    let awaits_list = |config: &TopicConfig| {
        tables.topic_directory.get(&config.topic_name).is_some_and(|stored| lacks_list(stored.config()))
            && node.statistics.has_puts(&config.topic_name)
    };
    if configs.iter().any(awaits_list) {
        node.env.clock.timeout(ROUND_LIMIT, tables.neighbours.next_round()).await;
    }
    let creates = configs.iter().any(|config| tables.topic_directory.get(&config.topic_name).is_none());
    save_topics(node, log, tables, user, configs).await?;
    if creates && tables.neighbours.exist() {
        node.env.clock.timeout(ROUND_LIMIT, tables.neighbours.next_round()).await;
    } else if creates {
        tables.neighbours.wake();
    }
    Ok(())
}

/// [`update_topics`] without the wait for other brokers.
pub(crate) async fn save_topics(
    node: &Node,
    log: &Log,
    tables: &Tables,
    user: Option<&User>,
    mut configs: Vec<TopicConfig>,
) -> Result<(), BrokerError> {
    only_on_master(node, "its topics are")?;
    let mut effects = Vec::new();
    // For each topic that gains queues, find the groups that consume it by POP, because they need offsets in the new
    // queues. Ask the POP state: the offset table lists such a group only once its POP journal records are durable,
    // also after a crash.
    let grows = |new: &&TopicConfig| {
        tables.topic_directory.get(&new.topic_name).is_some_and(|old| old.read_queues() < new.read_queue_nums)
    };
    let poppers = |new: &TopicConfig| {
        Some((new.topic_name.clone(), tables.ledgers.read(|book| book.groups_of(&new.topic_name))?))
    };
    let poppers = configs.iter().filter(grows).filter_map(poppers).collect_map();
    let mut resized = Vec::new();
    {
        let mut topics = tables.topics();
        let own_name = &node.settings().config.broker_name;
        configs.iter().try_for_each(|config| topics.check_key_queues(own_name, config))?;
        let mut of_topics = Vec::new();
        let before: Vec<_> =
            configs.iter().filter_map(|config| tables.topic_directory.get(&config.topic_name)).collect();
        user.map_or(Ok(()), |user| topics.claim(user, &mut configs))?;
        topics.update(configs, node.wall(), &mut of_topics)?;
        // Save the groups' offsets in the new queues before the topics, so that a crash cannot leave those queues
        // without offsets.
        for old in before {
            let queues = topics.get(old.name()).map_or(0, |new| new.read_queues());
            // A queue with messages was removed earlier. A group without a position there begins by its start.
            let origins = (old.read_queues()..queues).map(|id| (id, log.store.hold_origin(old.name(), id)));
            let added = Vec::from_iter(origins.filter(|(id, origin)| log.store.stored_end(old.name(), *id) == *origin));
            let groups = poppers.get(&**old.name()).cloned().unwrap_or_default();
            tables.offsets().on_queues_added(old.name(), &added, groups, &mut effects);
            if queues != old.read_queues() {
                resized.push(Arc::clone(old.name()));
            }
        }
        effects.append(&mut of_topics);
    }
    // Wake the long-polling POP receives, which do not know the new queues yet.
    poppers.values().flatten().for_each(|group| tables.ledgers.lines.wake(group));
    save(node, tables, effects, Effect::PersistTopics).await?;
    for topic in resized {
        Box::pin(account_resized(node, log, tables, &topic)).await;
    }
    Ok(())
}

/// Records what the groups of a topic miss in its removed queues, and writes their positions in queues that have
/// returned.
async fn account_resized(node: &Node, log: &Log, tables: &Tables, topic: &str) {
    let starts = Starts { node, log, tables };
    let lane = log.cold_reads.lane(None);
    let groups = Vec::from_iter(tables.offsets().groups_of(topic).cloned());
    let mut effects = Vec::new();
    for group in groups {
        tables.account(&log.store, &group, Some(topic), &mut effects);
        // After a failure a member gets its position when it asks.
        let _ = starts.write_positions(&lane, &group, topic).await;
    }
    tables.submit(effects);
}

/// Deletes topics with their queues and all offsets in them: all of them or none.
pub(crate) async fn delete_topics(node: &Node, tables: &Arc<Tables>, topics: &[&str]) -> Result<(), BrokerError> {
    only_on_master(node, "its topics are")?;
    let mut effects = Vec::new();
    let topics = BTreeSet::from_iter(topics.iter().copied());
    tables.topics().delete_all(&topics, node.wall(), &mut effects)?;
    crate::ops::group_start::on_topics_deleted(node, tables, &topics, &mut effects);
    tables.modes().retain(|of, _| !topics.contains(of), &mut effects);
    if node.member().is_some() {
        return delete_when_confirmed(node.env.clone(), Arc::clone(tables), effects).await;
    }
    save(node, tables, effects, Effect::PersistTopics).await
}

/// With automatic failover, deletes a topic's queues only once the whole in-sync set has saved the deletion. Otherwise
/// the next master could still have the topic while this broker lacks its messages.
///
/// A separate task does the work, so that the topic's name is freed even if the request is cancelled.
async fn delete_when_confirmed(env: Env, tables: Arc<Tables>, mut effects: Vec<Effect>) -> Result<(), BrokerError> {
    let destroys =
        |effect: &mut Effect| matches!(effect, Effect::DropQueues { .. } | Effect::ForgetTopicOffsets { .. });
    let later: Vec<Effect> = effects.extract_if(.., destroys).collect();
    effects.push(Effect::PersistTopics);
    let (done, outcome) = oneshot::channel();
    spawn(async move {
        let mut result = tables.apply(effects).await;
        if result.is_ok() {
            pause_point!(env, TopicDeletion);
            result = tables.apply(later).await;
        } else {
            for effect in later {
                if let Effect::DropQueues { topic } = effect {
                    tables.topics().on_deleted(&topic);
                }
            }
        }
        let _ = done.send(result);
    });
    Ok(outcome.await.map_err(|_| Stopping)??)
}

/// Deletes the queues of topics that have no configuration.
pub(crate) async fn delete_unused_queues(node: &Node, log: &Log, tables: &Tables) -> Result<(), BrokerError> {
    // A slave may have messages of topics whose configuration it has not copied yet.
    only_on_master(node, "its topics are")?;
    if node.member().is_some() {
        // Replicate the topic table first: a failover could still undo a topic deletion that the in-sync set lacks.
        tables.apply(vec![Effect::PersistTopics]).await?;
    }
    let stored = log.store.topics();
    let unused = unused_topics(&stored, &tables.topics());
    Ok(tables.apply(unused.into_iter().map(|topic| Effect::DropQueues { topic }).collect()).await?)
}

/// Creates or changes groups: all of them or none.
pub(crate) async fn update_groups(
    node: &Node,
    tables: &Tables,
    configs: Vec<SubscriptionGroupConfig>,
) -> Result<(), BrokerError> {
    only_on_master(node, "its groups are")?;
    let mut effects = Vec::new();
    tables.groups().update(configs, node.wall(), &mut effects)?;
    save(node, tables, effects, Effect::PersistGroups).await
}

/// Creates or updates a consumer group with the settings that another master has for it.
pub(crate) async fn copy_group_settings(
    node: &Node,
    tables: &Tables,
    config: SubscriptionGroupConfig,
) -> Result<(), BrokerError> {
    only_on_master(node, "its groups are")?;
    let mut effects = Vec::new();
    tables.groups().copy(config, node.wall(), &mut effects)?;
    save(node, tables, effects, Effect::PersistGroups).await
}

pub(crate) async fn delete_groups(
    node: &Node,
    tables: &Tables,
    groups: &[&str],
    with_offsets: bool,
) -> Result<(), BrokerError> {
    only_on_master(node, "its groups are")?;
    let mut effects = Vec::new();
    let groups = BTreeSet::from_iter(groups.iter().copied());
    groups.iter().for_each(|group| tables.groups().delete(group, with_offsets, node.wall(), &mut effects));
    tables.modes().retain(|_, of| !groups.contains(of), &mut effects);
    save(node, tables, effects, Effect::PersistGroups).await
}

/// Deletes a group's offsets in one topic, and the record of when it first subscribed there.
pub(crate) async fn forget_offsets(node: &Node, tables: &Tables, group: &str, topic: &str) -> Result<(), BrokerError> {
    only_on_master(node, "its offsets are")?;
    // Drop the POP state first, or it would write its offset to the table again.
    tables.end_ledgers(|ledger| &*ledger.group == group && &*ledger.queue.topic == topic).await?;
    let mut effects = vec![Effect::PersistOffsets];
    tables.groups().forget_start(group, topic, &mut effects);
    tables.offsets().remove_topic_of(group, topic);
    Ok(tables.apply(effects).await?)
}

/// The group, which is created if the settings allow it.
pub(crate) async fn find_or_create_group(
    node: &Node,
    tables: &Tables,
    name: &str,
) -> Result<Arc<GroupView>, BrokerError> {
    let mut effects = Vec::new();
    let group = tables.groups().find_or_create(name, node.wall(), &mut effects);
    tables.apply(effects).await?;
    group.ok_or_else(|| BrokerError::GroupConfigMissing { group: name.to_owned() })
}

/// Returns whether a group may read a topic, after setting that permission to `readable` if it is given.
pub(crate) async fn set_readable(
    node: &Node,
    tables: &Tables,
    (group, topic): (&str, &str),
    readable: Option<bool>,
) -> Result<bool, BrokerError> {
    if tables.topic_directory.get(topic).is_none() {
        names::validate_topic(topic)?;
    }
    if readable.is_some() {
        only_on_master(node, "its groups are")?;
    }
    let mut effects = Vec::new();
    let is_readable = tables.groups().set_readable(group, topic, readable, node.wall(), &mut effects)?;
    if readable.is_some() {
        save(node, tables, effects, Effect::PersistGroups).await?;
    }
    Ok(is_readable)
}

/// With automatic failover, a master saves changed settings for its whole replica group, and waits until the in-sync
/// set has saved them too (INV-FO-8). `before` has the values from before the `update`, which can change further keys.
pub(crate) async fn share_settings(
    node: &Node,
    replication: &Replication,
    before: &Values,
    update: &Update,
) -> Result<(), BrokerError> {
    let Some(failover) = &node.failover else { return Ok(()) };
    // Test the broker id, not the role. A master that has just lost its role still has id 0, so it goes on to wait for
    // the in-sync set, and the request fails as it should.
    let has_led = node.role.broker_id() == MASTER_ID;
    let changed_keys = Vec::from_iter(update.changes.iter().map(|(key, _)| key.clone()));
    let saved = failover.group_settings.change(|values| {
        for (key, value) in &node.settings().stored_shared {
            let is_changed = changed_keys.contains(key) || before.get(key) != Some(value);
            // A slave never adds a key to the settings shared by the replica group. It does update the keys that it
            // already has, since their old values would undo the change at its next start.
            if is_changed && (has_led || values.contains_key(key)) {
                values.insert(key.clone(), value.clone());
            }
        }
    });
    saved
        .await
        .map_err(|error| BrokerError::NotApplied { what: format!("only this member has the change: {error:#}") })?;

    let is_copied = changed_keys.iter().any(|key| shared::is_shared(key));
    if !has_led || !is_copied || node.member().is_none() || node.env.canary(Canary::TablesNotAwaited) {
        return Ok(());
    }
    stamp(replication).await.map_err(|_| BrokerError::NotConfirmed)
}

/// Applies `effects`, and always includes the effect `table`, which saves the table. A request that changes nothing may
/// be a retry of one whose save has failed or is still running.
async fn save(node: &Node, tables: &Tables, mut effects: Vec<Effect>, table: Effect) -> Result<(), BrokerError> {
    if node.env.canary(Canary::RepeatedChangeNotSaved) {
        return Ok(tables.apply(effects).await?);
    }
    if !effects.contains(&table) {
        effects.push(table);
    }
    Ok(tables.apply(effects).await?)
}
