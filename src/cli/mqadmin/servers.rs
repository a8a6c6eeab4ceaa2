//! RocketMQ's commands for the settings and upkeep of brokers and NameServers.

use clap::{Args, Subcommand};

use super::options::Brokers;
use super::words::Words;
use crate::admin::brokers::target::{ALL, NAMESERVERS};

#[derive(Debug, Subcommand)]
#[command(rename_all = "camelCase")]
pub enum ServerCommand {
    /// Runs `cluster config set`
    UpdateBrokerConfig {
        #[command(flatten)]
        brokers: Brokers,
        /// With -c, change slaves too
        #[arg(short = 'a', long = "updateAllBroker", num_args = 0..=1, default_missing_value = "true")]
        slaves: Option<bool>,
        #[command(flatten)]
        pair: Pair,
    },
    /// Runs `cluster config nameserver`
    GetNamesrvConfig,
    /// Runs `cluster config set nameserver`
    UpdateNamesrvConfig(Pair),
    /// Runs `broker drain --routes-only`
    WipeWritePerm(BrokerName),
    /// Runs `broker undrain --routes-only`
    AddWritePerm(BrokerName),
    /// Runs `cluster kv put`
    UpdateKvConfig {
        #[arg(short = 's', long = "namespace")]
        namespace: String,
        #[command(flatten)]
        pair: Pair,
    },
    /// Runs `cluster kv delete --yes`
    DeleteKvConfig {
        #[arg(short = 's', long = "namespace")]
        namespace: String,
        #[arg(short = 'k', long = "key")]
        key: String,
    },
    /// Runs `broker clean expired-queues --yes`
    #[command(name = "cleanExpiredCQ")]
    CleanExpiredCq(Cleaned),
    /// Runs `broker clean unused-topics --yes`
    CleanUnusedTopic(Cleaned),
    /// Runs `broker clean expired-log --yes`
    DeleteExpiredCommitLog(Cleaned),
    /// Runs `cluster list`
    HaStatus {
        #[command(flatten)]
        brokers: Brokers,
        #[arg(short = 'i', long = "interval", hide = true)]
        interval: Option<u64>,
    },
    /// Runs `broker lag`
    BrokerConsumeStats {
        #[arg(short = 'b', long = "brokerAddr")]
        broker: String,
        #[arg(short = 't', long = "timeoutMillis", hide = true)]
        timeout: Option<u64>,
        #[arg(short = 'l', long = "level", default_value_t = 0)]
        level: u32,
        #[arg(short = 'o', long = "order")]
        order: Option<bool>,
    },
    /// Runs `broker producers`
    Producer {
        #[arg(short = 'b', long = "broker")]
        broker: String,
    },
    /// Runs `offset entries`
    QueryCq {
        #[arg(short = 't', long = "topic")]
        topic: String,
        #[arg(short = 'q', long = "queue")]
        queue: i32,
        #[arg(short = 'i', long = "index")]
        index: i64,
        #[arg(short = 'c', long = "count")]
        count: Option<i32>,
        #[arg(short = 'b', long = "broker")]
        broker: Option<String>,
        #[arg(short = 'g', long = "consumer")]
        group: Option<String>,
    },
    /// Runs `topic brokers`
    TopicClusterList {
        #[arg(short = 't', long = "topic")]
        topic: String,
    },
    /// Runs `cluster import topics --yes`
    UpdateTopicList(Imported),
    /// Runs `cluster import groups --yes`
    UpdateSubGroupList(Imported),
}

#[derive(Debug, Args)]
pub struct Pair {
    #[arg(short = 'k', long = "key")]
    key: String,
    #[arg(short = 'v', long = "value", allow_hyphen_values = true)]
    value: String,
}

#[derive(Debug, Args)]
pub struct BrokerName {
    #[arg(short = 'b', long = "brokerName")]
    broker: String,
}

#[derive(Debug, Args)]
pub struct Cleaned {
    #[arg(short = 'b', long = "brokerAddr")]
    broker: Option<String>,
    #[arg(short = 'c', long = "cluster")]
    cluster: Option<String>,
}

#[derive(Debug, Args)]
pub struct Imported {
    #[command(flatten)]
    brokers: Brokers,
    #[arg(short = 'f', long = "filename")]
    file: String,
}

impl ServerCommand {
    /// The `-c` and `-b` options of a change for which RocketMQ's tool requires one of the two; `None` for other
    /// commands.
    pub fn changed_brokers(&self) -> Option<&Brokers> {
        match self {
            ServerCommand::UpdateBrokerConfig { brokers, .. }
            | ServerCommand::UpdateTopicList(Imported { brokers, .. })
            | ServerCommand::UpdateSubGroupList(Imported { brokers, .. }) => Some(brokers),
            _ => None,
        }
    }

    /// The options without effect, and whether each was given.
    pub fn ignored(&self) -> Vec<(&'static str, bool)> {
        match self {
            ServerCommand::HaStatus { interval, .. } => vec![("-i", interval.is_some())],
            ServerCommand::BrokerConsumeStats { timeout, .. } => vec![("-t", timeout.is_some())],
            _ => Vec::new(),
        }
    }

    pub fn words(self) -> Words {
        match self {
            ServerCommand::UpdateBrokerConfig { brokers, slaves, pair } => {
                let words = Words::new("cluster config set").cluster(brokers.cluster);
                let words = words.flag("--slaves", slaves == Some(true) && brokers.broker.is_none());
                words.name(broker_or_all(brokers.broker)).name(pair.setting())
            }
            ServerCommand::GetNamesrvConfig => Words::new("cluster config").name(NAMESERVERS.to_owned()),
            ServerCommand::UpdateNamesrvConfig(pair) => {
                Words::new("cluster config set").name(NAMESERVERS.to_owned()).name(pair.setting())
            }
            ServerCommand::WipeWritePerm(args) => Words::new("broker drain --routes-only").name(args.broker),
            ServerCommand::AddWritePerm(args) => Words::new("broker undrain --routes-only").name(args.broker),
            ServerCommand::UpdateKvConfig { namespace, pair } => {
                Words::new("cluster kv put").name(namespace).name(pair.key).name(pair.value)
            }
            ServerCommand::DeleteKvConfig { namespace, key } => {
                Words::new("cluster kv delete --yes").name(namespace).name(key)
            }
            ServerCommand::CleanExpiredCq(args) => args.words("expired-queues", true),
            // Not on slaves: a slave refuses, because it may have messages of topics whose config it has not replicated
            // yet.
            ServerCommand::CleanUnusedTopic(args) => args.words("unused-topics", false),
            ServerCommand::DeleteExpiredCommitLog(args) => args.words("expired-log", true),
            ServerCommand::HaStatus { brokers, .. } => Words::new("cluster list").brokers(brokers),
            ServerCommand::BrokerConsumeStats { broker, level, order, .. } => {
                let words = Words::new("broker lag").name(broker).option("--min", Some(level));
                words.flag("--ordered", order == Some(true))
            }
            ServerCommand::Producer { broker } => Words::new("broker producers").name(broker),
            ServerCommand::QueryCq { topic, queue, index, count, broker, group } => {
                let words = Words::new("offset entries").name(topic).option("--queue", Some(queue));
                let words = words.option("--from", Some(index)).option("--max", count).option("--group", group);
                words.brokers(Brokers { cluster: None, broker })
            }
            ServerCommand::TopicClusterList { topic } => Words::new("topic brokers").name(topic),
            ServerCommand::UpdateTopicList(args) => args.words("topics"),
            ServerCommand::UpdateSubGroupList(args) => args.words("groups"),
        }
    }
}

impl Pair {
    fn setting(&self) -> String {
        format!("{}={}", self.key, self.value)
    }
}

impl Cleaned {
    /// Translates a clean-up command. Without `-b`, RocketMQ's tool sends it to every broker process of the cluster, or
    /// of all clusters.
    fn words(self, what: &str, on_slaves: bool) -> Words {
        let words = Words::new("broker clean --yes").flag("--slaves", on_slaves && self.broker.is_none());
        words.cluster(self.cluster).name(broker_or_all(self.broker)).name(what.to_owned())
    }
}

impl Imported {
    fn words(self, kind: &str) -> Words {
        Words::new("cluster import --yes").name(kind.to_owned()).name(self.file).brokers(self.brokers)
    }
}

fn broker_or_all(broker: Option<String>) -> String {
    broker.unwrap_or_else(|| ALL.to_owned())
}
