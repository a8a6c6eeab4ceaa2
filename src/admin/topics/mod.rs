//! What topics there are, and changing them.

pub mod change;
pub mod order;
pub(super) mod shrink;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use clap::Args;
use futures::future::try_join;
use futures::StreamExt;

use crate::admin::record::known_time;
use crate::admin::{note, record, Cluster};
use crate::client::Error;
use crate::env::Millis;
use crate::proto::body::{permission, TopicConfig};
use crate::proto::message::names::{is_dlq_topic, is_retry_topic, REPLY_SUFFIX};
use crate::proto::message::system::{is_system_group, is_system_topic};

#[derive(Debug, Args)]
pub struct ListTopics {
    /// Include system, retry and dead-letter topics
    #[arg(short = 'a', long)]
    pub all: bool,
}

#[derive(Debug, Args)]
pub struct OneTopic {
    /// Topic name
    pub topic: String,
}

#[derive(Debug, Args)]
pub struct StatsTopic {
    /// Topic name (default: all topics)
    pub topic: Option<String>,
}

record! {
    TopicBroker, "no broker has it";
    cluster: String, "CLUSTER";
    broker: String, "BROKER";
}

pub async fn brokers(cluster: Cluster, args: OneTopic) -> Result<Vec<TopicBroker>> {
    let brokers = cluster.route(&args.topic).await?.broker_datas;
    let names: BTreeSet<_> = brokers.into_iter().map(|broker| (broker.cluster, broker.broker_name)).collect();
    Ok(names.into_iter().map(|(cluster, broker)| TopicBroker { cluster, broker }).collect())
}

record! {
    /// A topic over all its brokers.
    Topic, "no topics";
    topic: String, "TOPIC";
    /// `normal`, `retry`, `dlq` or `system`.
    kind: &'static str, "KIND";
    brokers: usize, "BROKERS";
    queues: i32, "QUEUES";
    /// `rw`, `r`, `w` or `none`; several, separated by `,`, if brokers differ.
    perm: String, "PERM";
}

pub async fn list(cluster: Cluster, args: ListTopics) -> Result<Vec<Topic>> {
    let mut topics: BTreeMap<String, Vec<TopicConfig>> = BTreeMap::new();
    for (broker, configs) in answered(&cluster, cluster.admin.all_topic_configs().await?)? {
        let Some(configs) = configs else {
            note!(cluster, "note: topics that only {broker} has are missing here");
            continue;
        };
        for (topic, config) in configs {
            topics.entry(topic).or_default().push(config);
        }
    }
    let kinds = Kinds::of(&cluster).await?;
    let row = |(topic, configs): (String, Vec<TopicConfig>)| {
        let perms: BTreeSet<_> = configs.iter().map(|config| perm_text(config.perm)).collect();
        Topic {
            kind: kinds.kind(&topic),
            topic,
            brokers: configs.len(),
            queues: configs.iter().map(|config| config.read_queue_nums.max(config.write_queue_nums)).sum(),
            perm: Vec::from_iter(perms).join(","),
        }
    };
    Ok(topics.into_iter().map(row).filter(|topic| args.all || topic.kind == "normal").collect())
}

/// What brokers said; of those that said nothing, a warning. If none did, the error of one.
fn answered<T>(cluster: &Cluster, answers: BTreeMap<String, Result<T, Error>>) -> Result<Vec<(String, Option<T>)>> {
    let mut all = Vec::with_capacity(answers.len());
    let mut last = None;
    for (broker, answer) in answers {
        match answer {
            Ok(answer) => all.push((broker, Some(answer))),
            Err(error) => {
                note!(cluster, "warning: {broker}: {error}");
                all.push((broker, None));
                last = Some(error);
            }
        }
    }
    match last {
        Some(error) if all.iter().all(|(_, answer)| answer.is_none()) => Err(error.into()),
        _ => Ok(all),
    }
}

/// Tells topics of applications from others.
struct Kinds {
    /// Topics that brokers make for themselves have their names and those of their clusters.
    own: BTreeSet<String>,
}

impl Kinds {
    async fn of(cluster: &Cluster) -> Result<Kinds> {
        let info = cluster.admin.clusters().await?;
        Ok(Kinds { own: info.broker_addr_table.into_keys().chain(info.cluster_addr_table.into_keys()).collect() })
    }

    fn kind(&self, topic: &str) -> &'static str {
        if is_retry_topic(topic) {
            "retry"
        } else if is_dlq_topic(topic) {
            "dlq"
        } else if is_system_topic(topic) || topic.ends_with(REPLY_SUFFIX) || self.own.contains(topic) {
            "system"
        } else {
            "normal"
        }
    }
}

fn perm_text(perm: i32) -> &'static str {
    match (permission::is_readable(perm), permission::is_writable(perm)) {
        (true, true) => "rw",
        (true, false) => "r",
        (false, true) => "w",
        (false, false) => "none",
    }
}

record! {
    TopicDetails, "";
    topic: String, "topic";
    kind: &'static str, "kind";
    messages: i64, "messages";
    groups: Vec<String>, "groups";
    brokers: Vec<TopicOnBroker>, "queues on each broker";
    queues: Vec<Queue>, "messages in each queue";
}

record! {
    /// The numbers of read and write queues.
    TopicOnBroker, "none";
    broker: String, "BROKER";
    read: i32, "READ";
    write: i32, "WRITE";
    perm: &'static str, "PERM";
}

record! {
    Queue, "none";
    broker: String, "BROKER";
    queue: i32, "QUEUE";
    begin: i64, "BEGIN";
    /// The offset of the next message.
    end: i64, "END";
    messages: i64, "MESSAGES";
    newest: Option<Millis>, "NEWEST";
}

pub async fn show(cluster: Cluster, args: OneTopic) -> Result<TopicDetails> {
    cluster.route(&args.topic).await?;
    let configs = cluster.admin.topic_configs(&args.topic).await?;
    let stats = cluster.admin.topic_stats(&args.topic).await?;
    let groups = groups_of(&cluster, &args.topic).await?;
    let kinds = Kinds::of(&cluster).await?;
    let brokers = configs.into_iter().map(|(broker, config)| TopicOnBroker {
        broker,
        read: config.read_queue_nums,
        write: config.write_queue_nums,
        perm: perm_text(config.perm),
    });
    let queues = stats.offset_table.into_iter().map(|(queue, offsets)| Queue {
        broker: queue.broker_name,
        queue: queue.queue_id,
        begin: offsets.min_offset,
        end: offsets.max_offset,
        messages: offsets.max_offset - offsets.min_offset,
        newest: known_time(offsets.last_update_timestamp),
    });
    let (brokers, queues): (_, Vec<Queue>) = (brokers.collect(), queues.collect());
    let (kind, messages) = (kinds.kind(&args.topic), queues.iter().map(|queue| queue.messages).sum());
    Ok(TopicDetails { topic: args.topic, kind, messages, groups, brokers, queues })
}

/// The groups of applications that consume a topic.
async fn groups_of(cluster: &Cluster, topic: &str) -> Result<Vec<String>> {
    let groups = cluster.admin.groups_of_topic(topic).await?;
    Ok(groups.into_iter().filter(|group| !is_system_group(group)).collect())
}

record! {
    TopicStats, "no topics";
    topic: String, "TOPIC";
    messages: i64, "MESSAGES";
    in_per_second: f64, "IN/S";
    out_per_second: f64, "OUT/S";
    /// In the last 24 hours.
    in_today: i64, "IN 24H";
    out_today: i64, "OUT 24H";
    newest: Option<Millis>, "NEWEST";
}

pub async fn stats(cluster: Cluster, args: StatsTopic) -> Result<Vec<TopicStats>> {
    /// Topics that are asked about at one time.
    const STATS_AT_ONCE: usize = 16;
    let topics: Vec<String> = match &args.topic {
        Some(topic) => {
            cluster.route(topic).await?;
            vec![topic.clone()]
        }
        None => {
            // Without a broker nobody can say that there are no topics.
            cluster.admin.brokers().await?;
            let kinds = Kinds::of(&cluster).await?;
            cluster.admin.topics().await?.into_iter().filter(|topic| kinds.kind(topic) == "normal").collect()
        }
    };
    let (mut rows, mut progress) = (Vec::new(), cluster.progress("querying brokers", topics.len() as u64));
    let admin = &cluster.admin;
    let asked =
        futures::stream::iter(&topics).map(|topic| try_join(admin.topic_stats(topic), admin.topic_traffic(topic)));
    let mut answers = asked.buffered(STATS_AT_ONCE).zip(futures::stream::iter(topics.iter().enumerate()));
    while let Some((answer, (done, topic))) = answers.next().await {
        progress(done as u64);
        let (table, traffic) = match answer {
            // It was deleted meanwhile.
            Err(Error::NoRoute { .. }) => continue,
            answer => answer?,
        };
        let newest = table.offset_table.values().map(|offsets| offsets.last_update_timestamp).max().unwrap_or(0);
        let messages = table.offset_table.values().map(|offsets| offsets.max_offset - offsets.min_offset).sum();
        rows.push(TopicStats {
            topic: topic.clone(),
            messages,
            in_per_second: traffic.in_per_second,
            out_per_second: traffic.out_per_second,
            in_today: traffic.in_day,
            out_today: traffic.out_day,
            newest: known_time(newest),
        });
    }
    Ok(rows)
}
