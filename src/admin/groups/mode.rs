//! `metaq group mode`: shows or sets whether a consumer group pulls a topic or receives it by POP.

use anyhow::Result;
use clap::{Args, ValueEnum};

use super::change::holders;
use super::settings;
use crate::admin::text::words;
use crate::admin::{Cluster, Failure, note, record};
use crate::proto::body::{BrokerData, MessageRequestMode, SetMessageRequestModeRequestBody};
use crate::proto::marks::{Edit, Row};
use crate::proto::remoting::response;

#[derive(Debug, Args)]
pub struct ModeArgs {
    /// Consumer group
    group: String,
    /// Topic name
    topic: Option<String>,
    /// The mode to set
    #[arg(ignore_case = true)]
    mode: Option<Mode>,
    /// With `pop`, a member reads its own queues and those of N other members (popShareQueueNum); by default, all queues
    #[arg(long, value_name = "N", requires = "mode", value_parser = clap::value_parser!(i32).range(1..))]
    share: Option<i32>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Mode {
    /// Each queue belongs to one member, which commits offsets
    Pull,
    /// Members share the queues, and acknowledge each message
    Pop,
}

record! {
    ConsumeMode, "no mode is set; the brokers' defaultMessageRequestMode applies";
    topic: String, "TOPIC";
    broker: String, "BROKER";
    mode: &'static str, "MODE";
    share: Option<i32>, "SHARE";
}

/// Sets the consume mode and returns `None`, or lists the modes if no mode is given.
pub async fn mode(cluster: Cluster, args: ModeArgs) -> Result<Option<Vec<ConsumeMode>>> {
    if let Some(topic) = &args.topic {
        cluster.route(topic).await?;
    }
    let (Some(topic), Some(mode)) = (&args.topic, args.mode) else { return list(&cluster, &args).await.map(Some) };
    if mode == Mode::Pull && args.share.is_some() {
        return Err(Failure::usage("`--share` applies only to the mode `pop`").into());
    }
    if holders(&cluster, &args.group).await?.is_empty() {
        let create = cluster.command(&words!("group create {}", args.group));
        return Err(cluster.no_group(&args.group).await.hint(format!("{create} creates it")).into());
    }
    let set = SetMessageRequestModeRequestBody {
        consumer_group: args.group.clone(),
        mode: if mode == Mode::Pop { MessageRequestMode::Pop } else { MessageRequestMode::Pull },
        pop_share_queue_num: args.share.unwrap_or(0),
        topic: topic.clone(),
    };
    let route = cluster.route(topic).await?;
    let change = async |broker: &BrokerData, master: &str| {
        let name = &broker.broker_name;
        let listed = cluster.admin.known_groups().await?.roster.remove(name).unwrap_or_default();
        // The replica group's pending change may create the topic, or delete it with its modes.
        if listed.lacks(&Row::Topic(topic.clone())) {
            return Err(Failure::unreachable(format!("{name} has not caught up on topic {topic}")).into());
        }
        // With failover the route can lag behind an election or a copy, so the master decides.
        if listed.managed.is_none() && route.broker_datas.iter().all(|it| it.broker_name != *name) {
            return Ok(false);
        }
        match cluster.admin.set_consume_mode_on(master, &set).await {
            Err(error) if error.code() == Some(response::TOPIC_NOT_EXIST) => Ok(false),
            outcome => Ok(outcome.map(|()| true)?),
        }
    };
    // A master creates a missing group for its mode, so one that catches up has to do that too.
    if cluster.change_every_group(vec![(Row::Group(args.group.clone()), Edit::Replace)], change).await?.is_empty() {
        return Err(cluster.no_topic(topic).await.into());
    }
    note!(cluster, "set the mode of group {} for topic {topic} to {}{}", args.group, name(set.mode), cluster.place());
    Ok(None)
}

fn name(mode: MessageRequestMode) -> &'static str {
    match mode {
        MessageRequestMode::Pull => "pull",
        MessageRequestMode::Pop => "pop",
    }
}

async fn list(cluster: &Cluster, args: &ModeArgs) -> Result<Vec<ConsumeMode>> {
    settings(cluster, &args.group).await?;
    let mut rows = Vec::new();
    for (broker, modes) in cluster.admin.consume_modes(&args.group).await? {
        for set in modes.iter().filter(|set| args.topic.as_ref().is_none_or(|topic| *topic == set.topic)) {
            let shares = set.mode == MessageRequestMode::Pop && set.pop_share_queue_num > 0;
            let topic = set.topic.clone();
            let share = shares.then_some(set.pop_share_queue_num);
            rows.push(ConsumeMode { topic, broker: broker.clone(), mode: name(set.mode), share });
        }
    }
    Ok(rows)
}
