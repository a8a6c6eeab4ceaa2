//! `metaq topic order`: shows or sets a topic's key queues, which stay in its route even while their broker is down.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::Result;
use clap::Args;

use super::keys::{at_all_brokers, is_empty, moving_keys};
use crate::admin::each_broker::only_master;
use crate::admin::moving::pause::refuse_paused;
use crate::admin::text::words;
use crate::admin::{Cluster, Failure, note, record};
use crate::broker::topics::QUEUES_MAX;
use crate::client::Error;
use crate::maps::CollectMap;
use crate::proto::body::{BrokerData, TopicConfig, TopicRouteData};
use crate::proto::error_texts;
use crate::proto::key_queues::{self, ATTRIBUTE, KeyQueues};
use crate::proto::marks::{Edit, KeptFields, Row};
use crate::proto::remoting::response;

/// How long NameServers may take to show a change.
const ROUTE_LIMIT: Duration = Duration::from_secs(2);

#[derive(Debug, Args)]
pub struct OrderTopic {
    /// Topic name
    pub topic: String,
    /// Set N key queues on a broker; repeat for each broker
    #[arg(long, value_name = "BROKER:N", value_delimiter = ';', value_parser = broker_queues, conflicts_with = "free")]
    pub fix: Vec<(String, i32)>,
    /// Clear the list of key queues, so that clients use the queues of the live brokers
    #[arg(long)]
    pub free: bool,
    /// Let the keys of a topic with messages move to other queues, which can reorder each key once
    #[arg(long, value_name = "HOW", value_parser = ["ignore"])]
    pub ordered: Option<String>,
}

fn broker_queues(text: &str) -> Result<(String, i32), String> {
    let (broker, queues) = text.rsplit_once(':').ok_or("expected BROKER:N")?;
    let queues = queues.parse().ok().filter(|queues| (1..=QUEUES_MAX).contains(queues));
    Ok((broker.to_owned(), queues.ok_or_else(|| format!("N has to be 1 to {QUEUES_MAX}"))?))
}

record! {
    PinnedQueues, "none";
    broker: String, "BROKER";
    queues: i32, "QUEUES";
}

/// Changes a topic's key queues and returns `None`, or lists them if no change is requested.
pub async fn order(cluster: Cluster, args: OrderTopic) -> Result<Option<Vec<PinnedQueues>>> {
    let route = cluster.admin.route(&args.topic).await.unwrap_or_default();
    if args.free || !args.fix.is_empty() {
        refuse_paused(&cluster, &args.topic).await?;
    }
    if args.free {
        let live = key_queues::in_route(&TopicRouteData { order_topic_conf: None, ..route.clone() });
        refuse_move(&cluster, &args, &route, &live).await?;
        cluster.admin.delete_order_entry(&args.topic).await?;
        store_lists(&cluster, [(args.topic.clone(), None)].into()).await?;
        note!(
            cluster,
            "cleared the key queue list of topic {}; unless its type is FIFO or LITE, \
             clients use the queues of the live brokers",
            args.topic
        );
        return Ok(None);
    }
    if !args.fix.is_empty() {
        let queues = args.fix.iter().cloned().collect_map();
        refuse_move(&cluster, &args, &route, &queues).await?;
        warn_of_missing_queues(&cluster, &args.topic, &route, &queues);
        fix(&cluster, &args.topic, queues).await?;
        return Ok(None);
    }
    let in_force = route.order_topic_conf.as_deref().map(key_queues::parse).filter(|list| !list.is_empty());
    let Some(queues) = in_force.or(cluster.admin.fixed_queues(&args.topic).await?) else {
        let failure = Failure::refused(format!("topic `{}` has no key queues", args.topic));
        let fix = cluster.command(&words!("topic order {} --fix BROKER:N", args.topic));
        return Err(failure.hint(format!("{fix} sets them")).into());
    };
    Ok(Some(queues.into_iter().map(|(broker, queues)| PinnedQueues { broker, queues }).collect()))
}

/// Refuses to move keys whose newer messages could overtake older ones.
async fn refuse_move(
    cluster: &Cluster,
    args: &OrderTopic,
    route: &TopicRouteData,
    to: &KeyQueues,
) -> Result<(), Failure> {
    let from = key_queues::in_route(route);
    if from.is_empty() || from == *to || args.ordered.is_some() || is_empty(cluster, &args.topic).await {
        return Ok(());
    }
    let pause = cluster.command(&words!("topic update {} --queues N --ordered pause", args.topic));
    Err(moving_keys([&args.topic])
        .hint(format!("add `--ordered ignore` to let their messages overtake once, or keep their order with {pause}")))
}

/// Warns of key queues that do not exist. This is no error: the list may name a broker that is down, or be set before
/// its topic is created.
fn warn_of_missing_queues(cluster: &Cluster, topic: &str, route: &TopicRouteData, listed: &KeyQueues) {
    for (broker, needed) in listed {
        let routed = route.queue_datas.iter().find(|queues| queues.broker_name == *broker);
        let lack = match routed.map(|queues| queues.write_queue_nums) {
            None => format!("no running broker {broker} has a topic {topic}"),
            Some(present) if present < *needed => format!("{broker} has only {present} of these {needed} queues"),
            Some(_) => continue,
        };
        note!(cluster, "warning: {lack}; sends to a missing key queue fail");
    }
}

pub fn is_ordered(topic: &TopicConfig) -> bool {
    topic.order || key_queues::has_ordered_type(topic)
}

/// Whether the topic is ordered; `false` if it does not exist yet. If the user may not read its config, the route
/// decides.
pub async fn is_ordered_anywhere(cluster: &Cluster, topic: &str) -> Result<bool> {
    let route = match cluster.admin.route(topic).await {
        Err(Error::NoRoute { .. }) => return Ok(false),
        route => route?,
    };
    let mut outcome = Ok(route.order_topic_conf.is_some());
    for broker in &route.broker_datas {
        match cluster.admin.topic_reports(broker, Some(topic), Default::default()).await {
            Ok(reports) => return Ok(reports.rows.iter().any(|report| is_ordered(&report.config))),
            Err(error) if matches!(error.code(), Some(response::NO_PERMISSION | response::TOPIC_NOT_EXIST)) => {}
            Err(error) => outcome = Err(error.into()),
        }
    }
    outcome
}

/// Whether the topic's route has key queues, as that of an ordered topic has.
pub async fn has_key_queues(cluster: &Cluster, topic: &str) -> bool {
    cluster.admin.route(topic).await.is_ok_and(|route| route.order_topic_conf.is_some_and(|list| !list.is_empty()))
}

/// Stores the key queues at the NameServers and in the topic, and warns if the route does not show them.
async fn fix(cluster: &Cluster, topic: &str, queues: KeyQueues) -> Result<()> {
    cluster.admin.put_order_entry(topic, &queues).await?;
    let mut all = cluster.admin.key_queues_elsewhere(topic).await?;
    all.extend(queues.clone());
    at_all_brokers(cluster, async |cluster| store_lists(cluster, [(topic.to_owned(), Some(all))].into()).await).await?;
    let seen = cluster.until(ROUTE_LIMIT, async || {
        cluster.admin.route(topic).await.is_ok_and(|route| route.order_topic_conf.is_some())
    });
    let total: i64 = queues.values().map(|queues| i64::from(*queues)).sum();
    note!(cluster, "set {total} key queues of topic {topic}");
    if !seen.await {
        note!(cluster, "warning: clients do not see the key queues: the NameServers need orderMessageEnable=true");
    }
    Ok(())
}

/// Sets or removes each topic's key queues at all brokers that have the topic. Apache's brokers refuse key queues,
/// and are skipped.
pub async fn store_lists(cluster: &Cluster, lists: BTreeMap<String, Option<KeyQueues>>) -> Result<()> {
    let edit = |topic: &TopicConfig| {
        let list = lists[&topic.topic_name].as_ref();
        let change = match list {
            Some(list) => (format!("+{ATTRIBUTE}"), key_queues::print(list)),
            None => (format!("-{ATTRIBUTE}"), String::new()),
        };
        (key_queues::of(topic).as_ref() != list).then(|| TopicConfig { attributes: [change].into(), ..topic.clone() })
    };
    edit_topics(cluster, &Vec::from_iter(lists.keys()), |_, topic| edit(topic)).await
}

/// At each master, replaces the topics for which `edit` returns a config. Its attribute keys need a `+` or `-` sign.
async fn edit_topics(
    cluster: &Cluster,
    topics: &[&String],
    edit: impl Fn(&str, &TopicConfig) -> Option<TopicConfig>,
) -> Result<()> {
    if topics.is_empty() {
        return Ok(());
    }
    let written = RefCell::new(BTreeSet::new());
    let change = async |broker: &BrokerData, master: &str| {
        let present = configs_at(cluster, &only_master(broker), topics).await?;
        let mut edited: Vec<_> = present.iter().filter_map(|topic| edit(&broker.broker_name, topic)).collect();
        if !written.borrow_mut().insert(broker.broker_name.clone()) && edited.is_empty() {
            // An earlier attempt has already changed the master. Write again, because only a write is confirmed by the
            // in-sync set.
            edited.extend(present.first().map(|topic| TopicConfig { attributes: BTreeMap::new(), ..topic.clone() }));
        }
        match cluster.admin.put_topics_on(master, &edited).await {
            Err(Error::Refused { code, remark, .. }) if refuses_lists(code, &remark) => {}
            outcome => outcome?,
        }
        Ok(!present.is_empty())
    };
    let edits = topics.iter().map(|topic| (Row::Topic((*topic).clone()), Edit::Update));
    let kept = KeptFields { read_queues: true, write_queues: true, permission: true };
    cluster.change_every_group_keeping(edits.collect(), kept, change).await.map(drop)
}

fn refuses_lists(code: i32, remark: &str) -> bool {
    code == response::REQUEST_CODE_NOT_SUPPORTED || error_texts::refuses_key_queues(remark)
}

/// Fetches the configs of those of the topics that a broker has. For a single topic, the right to that topic is enough.
pub async fn configs_at(cluster: &Cluster, broker: &BrokerData, topics: &[&String]) -> Result<Vec<TopicConfig>> {
    if let [topic] = topics {
        return Ok(match cluster.admin.topic_reports(broker, Some(topic), Default::default()).await {
            Err(error) if error.code() == Some(response::TOPIC_NOT_EXIST) => Vec::new(),
            reports => reports?.rows.into_iter().map(|report| report.config).collect(),
        });
    }
    let mut all = cluster.admin.topics_on(broker).await?;
    Ok(topics.iter().filter_map(|topic| all.remove(*topic)).collect())
}
