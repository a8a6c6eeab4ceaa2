//! Pauses sends to ordered topics while their keys move to other queues. The topics stay read-only until clients have
//! the new key queues and the old queues are consumed. They carry a [`Pause`] meanwhile, from which a command resumes.

pub mod cancel;
pub(super) mod progress;
pub mod readers;
pub mod stored;
pub mod unread;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::{Context, Result};

use self::progress::{Progress, progress};
use self::stored::{StoredTopic, edit_at_masters, unpaused};
use super::copy::with_perm;
use super::remaining::Since;
use super::rules::named;
use super::side::Side;
use crate::admin::failure::{self, Kind, story};
use crate::admin::persist::persist;
use crate::admin::text::{span, words};
use crate::admin::topics::keys::{Move, OrderedArgs};
use crate::admin::topics::order::store_lists;
use crate::admin::{Cluster, Failure, note};
use crate::env::Canary;
use crate::maps::CollectMap;
use crate::proto::body::TopicConfig;
use crate::proto::body::permission::{WRITE, is_writable};
use crate::proto::key_pause::Pause;

const SETTLE: Duration = Duration::from_secs(60);
/// How long NameServers may take to show that a topic is open.
const ROUTE_LIMIT: Duration = Duration::from_secs(2);

/// For each paused topic, the brokers that take its sends afterwards.
pub type Reopened = BTreeMap<String, BTreeSet<String>>;

/// Begins or resumes the pauses, and returns once the keys can move. If that fails, it cancels those that it has begun.
pub async fn begin(cluster: &Cluster, moves: &[&Move], args: &OrderedArgs) -> Result<Reopened> {
    if moves.is_empty() {
        return Ok(Reopened::new());
    }
    let sides = sides(cluster).await?;
    let reopened = |moves: &[&Move]| -> Reopened {
        moves.iter().map(|it| (it.topic.clone(), open_after(it, &sides))).collect_map()
    };
    let (opening, moves): (Vec<&Move>, Vec<&Move>) = moves.iter().copied().partition(|it| it.has_reopened);
    end(cluster, &reopened(&opening)).await?;
    if moves.is_empty() {
        return Ok(Reopened::new());
    }

    let reopened = reopened(&moves);
    let topics = named(reopened.keys());
    let settle = args.settle.unwrap_or(SETTLE);
    if args.pauses() {
        note!(
            cluster,
            "refusing sends to {topics} for {} or more, until they are consumed",
            span(settle.as_millis() as i64)
        );
    }
    let mut outcome = persist(cluster, async || close(cluster, &moves, &reopened).await.map(|()| None)).await;
    if args.pauses() && outcome.is_ok() {
        tell_how_to_finish(cluster, &moves).await;
        outcome = await_consumed(cluster, &moves, settle, &args.ignore_group).await;
    }
    let begun = Vec::from_iter(moves.iter().filter(|it| !it.is_resumed).map(|it| &it.topic));
    if !begun.is_empty()
        && outcome.as_ref().is_err_and(|error| failure::kind(error) != Kind::Usage)
        && let Err(error) = Box::pin(cancel::cancel(cluster, &begun, settle)).await
    {
        note!(cluster, "warning: cannot cancel the pause: {}", story(&error));
    }
    outcome.with_context(|| format!("the pause of {topics} has failed"))?;
    Ok(reopened)
}

/// Tells the operator how to finish after an interruption. Apache's brokers record no pause, so
/// repeating the command would leave their topics closed.
async fn tell_how_to_finish(cluster: &Cluster, moves: &[&Move]) {
    let sides = sides(cluster).await.unwrap_or_default();
    let is_recorded = moves.iter().all(|it| sides.iter().any(|side| side.has.pauses.contains_key(&it.topic)));
    let advice = if is_recorded {
        "the same line resumes, and `--ordered cancel` goes back".to_owned()
    } else {
        format!("finish each with {}", cluster.command("topic update TOPIC --perm rw --ordered pause"))
    };
    note!(cluster, "note: after an interruption they stay closed; {advice}");
}

/// Reopens the topics for sends, and removes their pause records.
pub async fn end(cluster: &Cluster, reopened: &Reopened) -> Result<()> {
    let Some((last, brokers)) = reopened.last_key_value() else { return Ok(()) };
    let topics = Vec::from_iter(reopened.keys());
    let open = |broker: &str, topic: &TopicConfig| unpaused(topic, perm_after(reopened, broker, topic));
    let opened = persist(cluster, async || edit_at_masters(cluster, &topics, open).await.map(|()| None)).await;
    opened.with_context(|| format!("{} may still be paused; repeat the command", named(&topics)))?;
    await_open_routes(cluster, last, |broker| brokers.contains(broker)).await;
    Ok(())
}

/// If the topic is paused, edits `configs` to have the write queues and the permission that each broker will have after
/// the pause.
pub fn assume_finished(cluster: &Cluster, configs: &mut [(String, TopicConfig)]) {
    if cluster.env.canary(Canary::PauseNotResumed) {
        return;
    }
    let recorded = configs.iter().filter_map(|(broker, topic)| Some((broker.clone(), Pause::of(topic)?)));
    let recorded: BTreeMap<String, Pause> = recorded.collect_map();
    let Some(Pause { to, .. }) = recorded.values().next() else { return };
    let reopens = recorded.iter().all(|(broker, pause)| is_writable(pause.perm_after) || !to.contains_key(broker));
    for (broker, topic) in configs {
        if let Some(listed) = to.get(broker.as_str()) {
            topic.read_queue_nums = topic.read_queue_nums.max(*listed);
            topic.write_queue_nums = *listed;
            topic.perm |= if reopens { WRITE } else { 0 };
        }
        topic.perm = recorded.get(broker.as_str()).map_or(topic.perm, |pause| pause.perm_after);
    }
}

/// The error of a command that would disturb the pause of this topic.
pub fn refusal(cluster: &Cluster, topic: &str) -> Failure {
    let finish = cluster.command(&words!("topic update {} --ordered pause", topic));
    Failure::refused(format!("topic {topic} is paused while its keys move"))
        .hint(format!("first finish with {finish}, or go back with `--ordered cancel`"))
}

/// Fails if the topic is known to be paused.
pub async fn refuse_paused(cluster: &Cluster, topic: &String) -> Result<(), Failure> {
    let route = cluster.admin.route(topic).await.unwrap_or_default();
    let stored = StoredTopic::read_available(cluster, &route.broker_datas, &[topic]).await;
    if stored.values().any(|it| it.pause().is_some()) {
        return Err(refusal(cluster, topic));
    }
    Ok(())
}

pub fn refuse_over_http(cluster: &Cluster) -> Result<(), Failure> {
    match cluster.limits.time {
        Some(_) => {
            Err(Failure::usage("a pause takes longer than an HTTP request may run").hint("use the command line"))
        }
        None => Ok(()),
    }
}

/// The brokers that take the topic's sends after its pause.
fn open_after(moved: &Move, sides: &[Side]) -> BTreeSet<String> {
    let opens = |side: &&Side| match side.has.pauses.get(&moved.topic) {
        _ if moved.desired.queues.contains_key(side.name()) => !moved.desired.closed.contains(side.name()),
        Some(pause) => is_writable(pause.perm_after),
        None => {
            moved.to.contains_key(side.name())
                || side.has.topics.get(&moved.topic).is_some_and(|it| is_writable(it.perm))
        }
    };
    sides.iter().filter(opens).map(|side| side.name().to_owned()).collect()
}

fn perm_after(reopened: &Reopened, broker: &str, topic: &TopicConfig) -> i32 {
    if reopened[&topic.topic_name].contains(broker) { topic.perm | WRITE } else { topic.perm & !WRITE }
}

/// Closes the topics, then stores their new key queues. So all brokers refuse sends, and any added queues exist, before
/// a route shows the new key queues.
async fn close(cluster: &Cluster, moves: &[&Move], reopened: &Reopened) -> Result<()> {
    let by_topic = moves.iter().map(|it| (it.topic.as_str(), *it)).collect_map();
    let close = |broker: &str, topic: &TopicConfig| {
        let Move { from, to, .. } = by_topic[topic.topic_name.as_str()];
        let listed = to.get(broker).copied().unwrap_or(0);
        let begun = || Pause::new(topic, from.clone(), to.clone(), perm_after(reopened, broker, topic));
        TopicConfig {
            read_queue_nums: topic.read_queue_nums.max(listed),
            write_queue_nums: topic.write_queue_nums.max(listed),
            attributes: [Pause::of(topic).unwrap_or_else(begun).addition()].into(),
            ..with_perm(topic, topic.perm & !WRITE)
        }
    };
    edit_at_masters(cluster, &Vec::from_iter(reopened.keys()), close).await?;
    let lists = moves.iter().filter(|it| it.is_stored).map(|it| (it.topic.clone(), Some(it.to.clone())));
    store_lists(cluster, lists.collect_map()).await?;
    for it in moves.iter().filter(|it| it.at_nameservers.is_some()) {
        cluster.admin.put_order_entry(&it.topic, &it.to).await?;
    }
    Ok(())
}

async fn await_consumed(cluster: &Cluster, moves: &[&Move], settle: Duration, ignored_groups: &[String]) -> Result<()> {
    let topics = Vec::from_iter(moves.iter().map(|it| &it.topic));
    let mut since = None;
    persist(cluster, async || {
        let sides = sides(cluster).await?;
        refuse_disturbed(moves, &sides)?;
        match progress(cluster, &sides, &topics, ignored_groups).await? {
            Progress::Unrouted(awaited) => {
                since = None;
                Ok(Some(awaited))
            }
            Progress::Closed { digest, behind } => {
                let has_settled =
                    since.insert(Since::after(since, digest, cluster.now())).has_lasted(settle, cluster.now());
                Ok((!has_settled).then(|| "clients to learn of the new queues".to_owned()).or(behind))
            }
        }
    })
    .await
}

/// Fails if a broker takes sends again, or has other key queues, as after `--ordered cancel` in another terminal.
fn refuse_disturbed(moves: &[&Move], sides: &[Side]) -> Result<(), Failure> {
    for Move { topic, to, is_stored, .. } in moves {
        for side in sides {
            let is_open = side.has.topics.get(topic).is_some_and(|it| is_writable(it.perm));
            if is_open || *is_stored && side.has.key_queues.get(topic).is_some_and(|list| list != to) {
                return Err(Failure::usage(format!("another command has changed {topic} at {}", side.name())));
            }
        }
    }
    Ok(())
}

/// Waits briefly for the routes to show the topic as writable at the brokers that `is_due` selects.
async fn await_open_routes(cluster: &Cluster, topic: &str, is_due: impl Fn(&str) -> bool) {
    let is_shown = async || {
        let queues = cluster.admin.route(topic).await.unwrap_or_default().queue_datas;
        queues.iter().all(|it| is_writable(it.perm) || !is_due(&it.broker_name))
    };
    cluster.until(ROUTE_LIMIT, is_shown).await;
}

async fn sides(cluster: &Cluster) -> Result<Vec<Side>> {
    let mut sides = Vec::new();
    for (broker, _) in cluster.every_master().await? {
        sides.push(Side::of(cluster, &broker.broker_name).await?);
    }
    Ok(sides)
}
