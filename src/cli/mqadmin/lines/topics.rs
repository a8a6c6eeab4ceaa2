//! The output of the `mqadmin` commands for topics.

use std::collections::BTreeSet;

use anyhow::Result;

use super::table::{Table, map_text, time_with_millis};
use super::{changed_attributes, masters};
use crate::admin::record::known_time;
use crate::admin::topics::order::{OrderTopic, order};
use crate::admin::{Cluster, note};
use crate::cli::support::output::say;
use crate::client::Error;
use crate::proto::body::{BrokerData, permission};
use crate::proto::message::names::{is_dlq_topic, is_retry_topic};
use crate::proto::remoting::response;

pub(super) async fn list(cluster: &Cluster) -> Result<()> {
    for topic in cluster.admin.topics().await? {
        say!("{topic}");
    }
    Ok(())
}

/// All topics but those of retries and dead letters.
async fn listed_topics(cluster: &Cluster) -> Result<Vec<String>> {
    let mut topics = cluster.admin.topics().await?;
    topics.retain(|topic| !is_retry_topic(topic) && !is_dlq_topic(topic));
    cluster.name_lost_brokers().await;
    Ok(topics)
}

/// A topic's brokers and consumer groups. `None` if it has been deleted meanwhile, or the user has no right on it.
async fn brokers_and_groups(cluster: &Cluster, topic: &str) -> Result<Option<(Vec<BrokerData>, BTreeSet<String>)>> {
    let read = async { Ok((cluster.admin.brokers_of(topic).await?, cluster.admin.groups_of_topic(topic).await?)) };
    match read.await {
        Ok(found) => Ok(Some(found)),
        Err(Error::NoRoute { .. }) => Ok(None),
        Err(Error::Refused { code: response::NO_PERMISSION, .. }) => {
            cluster.hint_if_partial(true, "topics");
            Ok(None)
        }
        Err(error) => Err(error.into()),
    }
}

/// Prints the output of `topicList -c`.
pub(super) async fn groups(cluster: &Cluster) -> Result<()> {
    let topics = listed_topics(cluster).await?;
    let table = Table::begin("  ", [("#Cluster Name", -20), ("#Topic", -64), ("#Consumer Group", 0)]);
    for topic in topics {
        let Some((brokers, groups)) = brokers_and_groups(cluster, &topic).await? else { continue };
        let name = brokers.first().map_or("", |broker| &broker.cluster);
        if groups.is_empty() {
            table.row([&name, &topic, &""]);
        }
        for group in &groups {
            table.row([&name, &topic, group]);
        }
    }
    Ok(())
}

pub(super) async fn route(cluster: &Cluster, topic: &str) -> Result<()> {
    let route = serde_json::to_string_pretty(&cluster.route(topic).await?)?;
    for line in route.lines() {
        say!("{}", line.replacen("\": ", "\":", 1));
    }
    Ok(())
}

/// Prints the output of `topicRoute -l`.
pub(super) async fn queues(cluster: &Cluster, topic: &str) -> Result<()> {
    let mut route = cluster.route(topic).await?;
    route.queue_datas.sort_by(|one, other| one.broker_name.cmp(&other.broker_name));
    cluster.name_lost_brokers().await;
    let table = Table::begin(
        " ",
        [
            ("#ClusterName", -45),
            ("#BrokerName", -32),
            ("#BrokerAddrs", -50),
            ("#ReadQueue", -10),
            ("#WriteQueue", -11),
            ("#Perm", 0),
        ],
    );
    for it in &route.queue_datas {
        let Some(broker) = route.broker_datas.iter().find(|broker| broker.broker_name == it.broker_name) else {
            continue;
        };
        let addresses = map_text(&broker.broker_addrs);
        table.row([&broker.cluster, &it.broker_name, &addresses, &it.read_queue_nums, &it.write_queue_nums, &it.perm]);
    }
    let read: i32 = route.queue_datas.iter().map(|it| it.read_queue_nums).sum();
    let write: i32 = route.queue_datas.iter().map(|it| it.write_queue_nums).sum();
    say!("{}", "-".repeat(158));
    table.row([&"Total:", &route.queue_datas.len(), &"", &read, &write, &""]);
    Ok(())
}

pub(super) async fn clusters(cluster: &Cluster, topic: &str) -> Result<()> {
    let brokers = cluster.route(topic).await?.broker_datas;
    cluster.name_lost_brokers().await;
    for name in BTreeSet::from_iter(brokers.into_iter().map(|broker| broker.cluster)) {
        say!("{name}");
    }
    Ok(())
}

pub(super) async fn status(cluster: &Cluster, topic: &str) -> Result<()> {
    cluster.route(topic).await?;
    let queues = cluster.admin.topic_stats(topic).await?.offset_table;
    let traffic = cluster.admin.topic_traffic(topic).await.unwrap_or_default();
    cluster.name_lost_brokers().await;
    let table = Table::begin(
        "  ",
        [("#Broker Name", -32), ("#QID", -4), ("#Min Offset", -20), ("#Max Offset", -22), ("#Last Updated", 0)],
    );
    for (queue, at) in queues {
        let updated = known_time(at.last_update_timestamp).map(time_with_millis).unwrap_or_default();
        table.row([&queue.broker_name, &queue.queue_id, &at.min_offset, &at.max_offset, &updated]);
    }
    say!("");
    say!("Topic Put TPS: {:?}", traffic.in_per_second);
    Ok(())
}

/// Prints the output of `statsAll`.
pub(super) async fn traffic(cluster: &Cluster, only: Option<String>) -> Result<()> {
    let topics = match only {
        Some(topic) => {
            // Fail if the named topic is missing or forbidden. The loop below would skip it silently.
            cluster.route(&topic).await?;
            cluster.admin.groups_of_topic(&topic).await?;
            cluster.name_lost_brokers().await;
            vec![topic]
        }
        None => listed_topics(cluster).await?,
    };
    let table = Table::begin(
        " ",
        [
            ("#Topic", -65),
            ("#Consumer Group", -64),
            ("#Accumulation", 12),
            ("#InTPS", 11),
            ("#OutTPS", 11),
            ("#InMsg24Hour", 14),
            ("#OutMsg24Hour", 14),
        ],
    );
    for topic in topics {
        let Some((brokers, groups)) = brokers_and_groups(cluster, &topic).await? else { continue };
        let (in_rate, in_day) = counted(cluster, &brokers, "TOPIC_PUT_NUMS", &topic).await?;
        if groups.is_empty() {
            table.row([&topic, &"", &0, &in_rate, &"", &in_day, &"NO_CONSUMER"]);
        }
        for group in groups {
            let lag = match cluster.admin.lag(&group, Some(&topic)).await {
                Err(Error::Refused { code: response::NO_PERMISSION, .. }) => {
                    note!(cluster, "note: group {group} is left out of topic {topic}, for lack of a right");
                    continue;
                }
                lag => lag?.total(),
            };
            let (out_rate, out_day) = counted(cluster, &brokers, "GROUP_GET_NUMS", &format!("{topic}@{group}")).await?;
            table.row([&topic, &group, &lag, &in_rate, &out_rate, &in_day, &out_day]);
        }
    }
    Ok(())
}

/// A counter over all these brokers: its rate in the last minute, and its sum in the last 24 hours.
async fn counted(cluster: &Cluster, brokers: &[BrokerData], name: &str, key: &str) -> Result<(String, i64)> {
    let mut rate = 0.0;
    let mut sum = 0;
    for broker in brokers {
        let counter = cluster.admin.counted(broker, name, key).await?;
        rate += counter.stats_minute.tps;
        // A RocketMQ broker that has just started has no sample for the longer times.
        sum += counter.stats_day.sum.max(counter.stats_hour.sum).max(counter.stats_minute.sum);
    }
    Ok((format!("{rate:.2}"), sum))
}

/// Prints the output of `updateOrderConf -m get`.
pub(super) async fn key_queues(cluster: Cluster, args: OrderTopic) -> Result<()> {
    let topic = args.topic.clone();
    let queues = order(cluster, args).await?.unwrap_or_default();
    let list = Vec::from_iter(queues.iter().map(|it| format!("{}:{}", it.broker, it.queues))).join(";");
    say!("get orderConf success. topic=[{topic}], orderConf=[{list}]");
    Ok(())
}

pub(super) async fn updated(cluster: &Cluster, topic: &str, names_broker: bool) -> Result<()> {
    let mut configs = cluster.admin.topic_configs(topic).await.unwrap_or_default();
    let ordered = configs.iter().filter(|(_, it)| it.order);
    let order_conf = Vec::from_iter(ordered.map(|(broker, it)| format!("{broker}:{}", it.write_queue_nums))).join(";");
    if names_broker && !order_conf.is_empty() {
        say!("set broker orderConf. isOrder=true, orderConf=[{order_conf}]");
    }
    for master in masters(cluster).await? {
        say!("create topic to {master} success.");
    }
    if !names_broker && !order_conf.is_empty() {
        say!("set cluster orderConf. isOrder=true, orderConf=[{order_conf}]");
    }
    if let Some((_, it)) = configs.pop_first() {
        let letters = [(permission::READ, 'R'), (permission::WRITE, 'W'), (permission::INHERIT, 'X')];
        let perm = String::from_iter(letters.map(|(bit, letter)| if it.perm & bit != 0 { letter } else { '-' }));
        let attributes = changed_attributes(&it.attributes);
        say!(
            "TopicConfig [topicName={topic}, readQueueNums={}, writeQueueNums={}, perm={perm}, topicFilterType=SINGLE_TAG, topicSysFlag={}, order={}, attributes={attributes}]",
            it.read_queue_nums,
            it.write_queue_nums,
            it.topic_sys_flag,
            it.order
        );
    }
    Ok(())
}

pub(super) async fn deleted(cluster: &Cluster, topic: &str) -> Result<()> {
    for name in cluster.admin.clusters().await?.cluster_addr_table.keys() {
        say!("delete topic [{topic}] from cluster [{name}] success.");
    }
    say!("delete topic [{topic}] from NameServer success.");
    Ok(())
}
