//! Reproduces the output of those `mqadmin` commands that scripts parse.

mod access;
mod brokers;
mod groups;
mod messages;
mod table;
mod topics;

use std::collections::BTreeMap;
use std::process::ExitCode;

use anyhow::Result;
use clap::Args;

use self::groups::ResetLines;
use self::table::map_text;
use super::access::AccessCommand;
use super::options::{Brokers, Listed};
use super::servers::ServerCommand;
use super::{Mqadmin, is_forced};
use crate::admin::Cluster;
use crate::admin::cluster::ScopeArgs;
use crate::cli::support::command::{Change, Confirm};
use crate::cli::support::connect::ClusterArgs;

/// How a command produces the output of RocketMQ's tool.
pub(super) enum Lines {
    /// Query the brokers that `-c` and `-b` select.
    Read(Brokers, Reading),
    /// Run the operation of the translated `metaq` command line, and print its result.
    Result(Operation),
}

pub(super) enum Reading {
    TopicList,
    TopicGroups,
    TopicRoute(String),
    TopicQueues(String),
    TopicClusters(String),
    TopicStatus(String),
    Traffic(Option<String>),
    ClusterList,
    ClusterTotals,
    BrokerStatus,
    BrokerConfig,
    NameServerConfig,
    Replication,
    GroupList,
    GroupProgress { group: String, topic: Option<String>, shows_clients: bool },
    GroupConnections(String),
    GroupStatus(String),
    GroupConfig(String),
    TopicUpdated(String),
    TopicDeleted(String),
    GroupUpdated(String),
}

pub(super) enum Operation {
    KeyQueues,
    GroupProducers,
    Reset(ResetLines),
    BrokerLag,
    BrokerProducers,
    Send,
    MessageById,
    MessageByUniqueKey,
    MessageByOffset,
    MessagesByKey,
    Trace,
    Users,
    Rights,
}

impl Lines {
    /// The output of `command`; `None` if it prints in metaq's format.
    pub(super) fn of(command: &Mqadmin) -> Option<Lines> {
        Operation::of(command).map(Lines::Result).or_else(|| Lines::read_by(command))
    }

    fn read_by(command: &Mqadmin) -> Option<Lines> {
        let (cluster, broker, reading) = match command {
            Mqadmin::TopicList(Listed { cluster: None, broker }) => (None, broker.as_ref(), Reading::TopicList),
            Mqadmin::TopicList(Listed { cluster: Some(cluster), broker }) => {
                (cluster.as_ref(), broker.as_ref(), Reading::TopicGroups)
            }
            Mqadmin::TopicRoute(it) if it.list => (it.cluster.as_ref(), None, Reading::TopicQueues(it.topic.clone())),
            Mqadmin::TopicRoute(it) => (it.cluster.as_ref(), None, Reading::TopicRoute(it.topic.clone())),
            Mqadmin::TopicStatus(it) => (it.cluster.as_ref(), None, Reading::TopicStatus(it.topic.clone())),
            Mqadmin::StatsAll(it) => (None, None, Reading::Traffic(it.topic.clone())),
            Mqadmin::ClusterList(it) if it.more => (it.cluster.as_ref(), None, Reading::ClusterTotals),
            Mqadmin::ClusterList(it) => (it.cluster.as_ref(), None, Reading::ClusterList),
            Mqadmin::BrokerStatus(it) => {
                (it.cluster.iter().flatten().next(), it.broker.as_ref(), Reading::BrokerStatus)
            }
            Mqadmin::GetBrokerConfig(it) => (it.cluster.as_ref(), it.broker.as_ref(), Reading::BrokerConfig),
            Mqadmin::ConsumerProgress(it) => {
                let shows_clients = it.show_client.as_ref().is_some_and(|flag| flag.eq_ignore_ascii_case("true"));
                let progress = |group| Reading::GroupProgress { group, topic: it.topic.clone(), shows_clients };
                (it.cluster.as_ref(), None, it.group.clone().map_or(Reading::GroupList, progress))
            }
            Mqadmin::ConsumerConnection(it) => (None, it.broker.as_ref(), Reading::GroupConnections(it.group.clone())),
            Mqadmin::ConsumerStatus(it) if it.client.is_none() => {
                (None, it.broker.as_ref(), Reading::GroupStatus(it.group.clone()))
            }
            Mqadmin::GetConsumerConfig(it) => (None, it.broker.as_ref(), Reading::GroupConfig(it.group.clone())),
            Mqadmin::UpdateTopic(it) => {
                (it.brokers.cluster.as_ref(), it.brokers.broker.as_ref(), Reading::TopicUpdated(it.topic.clone()))
            }
            Mqadmin::DeleteTopic(it) => (it.cluster.as_ref(), None, Reading::TopicDeleted(it.topic.clone())),
            Mqadmin::UpdateSubGroup(it) => {
                (it.brokers.cluster.as_ref(), it.brokers.broker.as_ref(), Reading::GroupUpdated(it.group.clone()))
            }
            Mqadmin::Server(ServerCommand::GetNamesrvConfig) => (None, None, Reading::NameServerConfig),
            Mqadmin::Server(ServerCommand::HaStatus { brokers, .. }) => {
                (brokers.cluster.as_ref(), brokers.broker.as_ref(), Reading::Replication)
            }
            Mqadmin::Server(ServerCommand::TopicClusterList { topic }) => {
                (None, None, Reading::TopicClusters(topic.clone()))
            }
            _ => return None,
        };
        Some(Lines::Read(Brokers { cluster: cluster.cloned(), broker: broker.cloned() }, reading))
    }

    /// Whether the output reports a change, which has to be made first.
    pub(super) fn reports_a_change(&self) -> bool {
        matches!(self, Lines::Read(_, Reading::TopicUpdated(_) | Reading::TopicDeleted(_) | Reading::GroupUpdated(_)))
    }

    /// Prints the output. `words` is the translated `metaq` command line.
    pub(super) fn print(self, nameservers: Option<String>, words: &[String]) -> Result<ExitCode> {
        match self {
            Lines::Read(Brokers { cluster, broker }, reading) => {
                let scope = ScopeArgs::of(cluster, broker.clone());
                ClusterArgs::all_at(nameservers)?.within(scope).run(|cluster| reading.print(cluster, broker))
            }
            Lines::Result(operation) => operation.run(words),
        }
    }
}

impl Reading {
    /// `broker` is the value of `-b`.
    async fn print(self, cluster: Cluster, broker: Option<String>) -> Result<()> {
        let cluster = &cluster;
        let broker = broker.as_deref();
        match self {
            Reading::TopicList => topics::list(cluster).await,
            Reading::TopicGroups => topics::groups(cluster).await,
            Reading::TopicRoute(topic) => topics::route(cluster, &topic).await,
            Reading::TopicQueues(topic) => topics::queues(cluster, &topic).await,
            Reading::TopicClusters(topic) => topics::clusters(cluster, &topic).await,
            Reading::TopicStatus(topic) => topics::status(cluster, &topic).await,
            Reading::Traffic(topic) => topics::traffic(cluster, topic).await,
            Reading::TopicUpdated(topic) => topics::updated(cluster, &topic, broker.is_some()).await,
            Reading::TopicDeleted(topic) => topics::deleted(cluster, &topic).await,
            Reading::ClusterList => brokers::list(cluster).await,
            Reading::ClusterTotals => brokers::totals(cluster).await,
            Reading::BrokerStatus => brokers::status(cluster, broker).await,
            Reading::BrokerConfig => brokers::config(cluster, broker).await,
            Reading::NameServerConfig => brokers::nameserver_config(cluster).await,
            Reading::Replication => brokers::replication(cluster, broker).await,
            Reading::GroupList => groups::list(cluster).await,
            Reading::GroupProgress { group, topic, shows_clients } => {
                groups::progress(cluster, &group, topic.as_deref(), shows_clients).await
            }
            Reading::GroupConnections(group) => groups::connections(cluster, &group).await,
            Reading::GroupStatus(group) => groups::status(cluster, group).await,
            Reading::GroupConfig(group) => groups::config(cluster, &group).await,
            Reading::GroupUpdated(group) => groups::updated(cluster, &group).await,
        }
    }
}

impl Operation {
    fn of(command: &Mqadmin) -> Option<Operation> {
        Some(match command {
            Mqadmin::UpdateOrderConf(it) if it.method == "get" => Operation::KeyQueues,
            Mqadmin::ProducerConnection(_) => Operation::GroupProducers,
            Mqadmin::ResetOffsetByTime(it) => {
                let time = it.time.clone();
                Operation::Reset(match &it.broker {
                    Some(broker) => ResetLines::OneQueue { time, broker: broker.clone() },
                    None => ResetLines::Topic { time, is_forced: is_forced(it.force.clone()) },
                })
            }
            Mqadmin::SkipAccumulatedMessage(_) => Operation::Reset(ResetLines::Skip),
            Mqadmin::SendMessage(_) => Operation::Send,
            Mqadmin::QueryMsgById(it) if !it.resends() => Operation::MessageById,
            Mqadmin::QueryMsgByUniqueKey(it) if !it.resends() => Operation::MessageByUniqueKey,
            Mqadmin::QueryMsgByOffset(_) => Operation::MessageByOffset,
            Mqadmin::QueryMsgByKey(_) => Operation::MessagesByKey,
            Mqadmin::QueryMsgTraceById(_) => Operation::Trace,
            Mqadmin::Server(ServerCommand::BrokerConsumeStats { .. }) => Operation::BrokerLag,
            Mqadmin::Server(ServerCommand::Producer { .. }) => Operation::BrokerProducers,
            Mqadmin::Access(AccessCommand::GetUser(_) | AccessCommand::ListUser { .. }) => Operation::Users,
            Mqadmin::Access(AccessCommand::GetAcl(_) | AccessCommand::ListAcl { .. }) => Operation::Rights,
            _ => return None,
        })
    }

    fn run(self, words: &[String]) -> Result<ExitCode> {
        // `send` and `tail` have one word before their arguments, and the other commands a noun and a verb.
        let after_name = &words[1..];
        let after_verb = &words[2..];
        match self {
            Operation::KeyQueues => parse::<Change<_>>(after_verb).run(topics::key_queues),
            Operation::GroupProducers => parse::<Change<_>>(after_verb).run(groups::producers),
            Operation::Reset(lines) => {
                parse::<Confirm<_>>(after_verb).run_with(|cluster, args, _| groups::reset(cluster, args, lines))
            }
            Operation::BrokerLag => parse::<Change<_>>(after_verb).run(brokers::lag),
            Operation::BrokerProducers => parse::<Change<_>>(after_verb).run(brokers::producers),
            Operation::Send => parse::<Change<_>>(after_name).run(messages::send),
            Operation::MessageById => parse::<Change<_>>(after_verb).run(messages::by_id),
            Operation::MessageByUniqueKey => parse::<Change<_>>(after_verb).run(messages::by_unique_key),
            Operation::MessageByOffset => parse::<Change<_>>(after_name).run(messages::by_offset),
            Operation::MessagesByKey => parse::<Change<_>>(after_verb).run(messages::by_key),
            Operation::Trace => parse::<Change<_>>(after_verb).run(messages::trace),
            Operation::Users => parse::<Change<_>>(after_verb).run(access::users),
            Operation::Rights => parse::<Change<_>>(after_verb).run(access::rights),
        }
    }
}

/// Parses the arguments of a `metaq` command. An invalid value exits with a usage error, as in that command.
fn parse<A: Args>(arguments: &[String]) -> A {
    let command = A::augment_args(clap::Command::new("metaq").no_binary_name(true));
    A::from_arg_matches(&command.get_matches_from(arguments)).unwrap_or_else(|error| error.exit())
}

async fn masters(cluster: &Cluster) -> Result<Vec<String>> {
    Ok(cluster.admin.brokers().await?.into_iter().filter_map(|mut broker| broker.broker_addrs.remove(&0)).collect())
}

/// Formats attributes as RocketMQ's tool echoes them after a change: `{+key=value}`.
fn changed_attributes(attributes: &BTreeMap<String, String>) -> String {
    map_text(attributes.iter().map(|(key, value)| (format!("+{key}"), value)))
}
