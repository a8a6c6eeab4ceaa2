//! `--ordered cancel`: ends a pause, and opens its topics with their old key queues.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result};

use super::stored::{StoredTopic, edit_at_masters, unpaused};
use super::{SETTLE, await_open_routes, refuse_over_http};
use crate::admin::definition::Difference;
use crate::admin::moving::named;
use crate::admin::persist::persist;
use crate::admin::text::{span, words};
use crate::admin::topics::keys::{OrderedArgs, at_all_brokers};
use crate::admin::topics::order::store_lists;
use crate::admin::{Cluster, Failure, Plan, note};
use crate::maps::CollectMap;
use crate::proto::body::TopicConfig;
use crate::proto::body::permission::WRITE;
use crate::proto::key_pause::Pause;

/// The pause of each topic.
type Pauses = BTreeMap<String, Pause>;

/// Plans to cancel the pause of each of these topics that is paused.
pub async fn plan(
    cluster: &Cluster,
    topics: &[&String],
    args: &OrderedArgs,
) -> Result<Plan<Vec<Difference>, Vec<Difference>>> {
    refuse_over_http(cluster)?;
    let pauses = at_all_brokers(cluster, async |all| cancellable(all, topics).await).await?;
    if pauses.is_empty() {
        note!(cluster, "nothing to cancel: no pause is recorded");
        return Ok(Plan::without_change(async { Ok(Vec::new()) }));
    }
    let rows = Vec::from_iter(pauses.iter().map(|(topic, it)| Difference::of_lists(topic, &it.to, &it.from)));
    let settle = args.settle.unwrap_or(SETTLE);
    let cluster = cluster.clone();
    Ok(Plan::new(format!("cancel the pause of {}", named(pauses.keys())), rows.clone(), async move {
        at_all_brokers(&cluster, async |all| cancel(all, &Vec::from_iter(pauses.keys()), settle).await).await?;
        Ok(rows)
    }))
}

/// Cancels the pauses of these topics. Fails at once unless every replica group has a master.
pub(super) async fn cancel(cluster: &Cluster, topics: &[&String], settle: Duration) -> Result<()> {
    let pauses = cancellable(cluster, topics).await?;
    if pauses.is_empty() {
        return Ok(());
    }
    let topics = Vec::from_iter(pauses.keys());
    let unfinished = || format!("{} may still be paused; repeat the command", named(&topics));
    persist(cluster, async || restore_lists(cluster, &pauses).await.map(|()| None)).await.with_context(unfinished)?;
    note!(cluster, "  waiting {} for clients to learn of the old queues", span(settle.as_millis() as i64));
    cluster.env.clock.sleep(settle).await;
    persist(cluster, async || reopen(cluster, &pauses).await.map(|()| None)).await.with_context(unfinished)?;
    if let Some((topic, pause)) = pauses.iter().rfind(|(_, pause)| pause.from != pause.to) {
        await_open_routes(cluster, topic, |broker| pause.from.contains_key(broker)).await;
    }
    note!(cluster, "cancelled the pause of {}", named(&topics));
    Ok(())
}

/// Reads the topics from every master, even with `--partial`: a replica group that is left out may have reopened with
/// the new key queues.
async fn read(cluster: &Cluster, topics: &[&String]) -> Result<BTreeMap<String, StoredTopic>> {
    StoredTopic::read(cluster, &cluster.every_group_despite_partial().await?, topics).await
}

async fn cancellable(cluster: &Cluster, topics: &[&String]) -> Result<Pauses> {
    let mut pauses = Pauses::new();
    for (topic, stored) in read(cluster, topics).await? {
        let Some(pause) = stored.pause() else { continue };
        if stored.is_open_with(&pause.to) {
            let finish = cluster.command(&words!("topic update {} --ordered pause", topic));
            let failure = Failure::refused(format!("the keys of {topic} have moved already"));
            return Err(failure.hint(format!("finish the pause with {finish}")).into());
        }
        pauses.insert(topic, pause);
    }
    Ok(pauses)
}

async fn restore_lists(cluster: &Cluster, pauses: &Pauses) -> Result<()> {
    let listed = || pauses.iter().filter(|(_, pause)| !pause.from.is_empty());
    let stored = read(cluster, &Vec::from_iter(pauses.keys())).await?;
    // A topic that also exists in other clusters gets no key queues at its brokers.
    let at_brokers = listed().filter(|(topic, _)| stored.get(*topic).is_some_and(|it| it.lists().next().is_some()));
    store_lists(cluster, at_brokers.map(|(topic, pause)| (topic.clone(), Some(pause.from.clone()))).collect_map())
        .await?;
    let at_nameservers = cluster.admin.key_queues_by_topic().await?;
    for (topic, pause) in listed().filter(|(topic, _)| at_nameservers.contains_key(*topic)) {
        cluster.admin.put_order_entry(topic, &pause.from).await?;
    }
    // Require that all groups have caught up: one whose change is only pending still registers the new key queues.
    cluster.every_group_despite_partial().await.map(drop)
}

async fn reopen(cluster: &Cluster, pauses: &Pauses) -> Result<()> {
    let topics = Vec::from_iter(pauses.keys());
    for (topic, stored) in read(cluster, &topics).await? {
        let from = &pauses[&topic].from;
        if !from.is_empty() && stored.lists().any(|list| list != *from) {
            return Err(Failure::usage(format!("another command is moving the keys of {topic}")).into());
        }
    }
    edit_at_masters(cluster, &topics, |broker, topic| as_before(&pauses[&topic.topic_name], broker, topic)).await
}

/// The request that undoes `pause` at one broker. The queues that the pause has added are still empty.
fn as_before(pause: &Pause, broker: &str, topic: &TopicConfig) -> TopicConfig {
    let mut request = unpaused(topic, topic.perm);
    // There are no earlier key queues to restore: the topic was closed before this pause, or a group was retired during
    // it.
    if pause.from.is_empty() || pause.from == pause.to {
        request.perm |= Pause::of(topic).map_or(0, |own| own.perm_before & WRITE);
        return request;
    }
    if let Some(own) = Pause::of(topic) {
        own.restore(&mut request);
    } else if let Some(listed) = pause.from.get(broker) {
        request.read_queue_nums = topic.read_queue_nums.max(*listed);
        request.write_queue_nums = topic.write_queue_nums.max(*listed);
        request.perm |= (pause.perm_before | pause.perm_after) & WRITE;
    }
    request
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::key_pause::ATTRIBUTE;

    #[test]
    fn with_equal_lists_only_a_topic_that_was_open_reopens() {
        for before in [4, 6] {
            let record = format!("from a:2 to a:2 queues 2/2 perm {before}/6");
            let pause = Pause::parse(&record).unwrap();
            let attributes = [(ATTRIBUTE.to_owned(), record)].into();
            let topic = TopicConfig { perm: 4, attributes, ..TopicConfig::default() };
            assert_eq!(as_before(&pause, "a", &topic).perm, before);
        }
    }
}
