//! `metaq group mode`: whether brokers tell a group to pull or to POP.

use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, ValueEnum};

use super::settings;
use crate::cli::connect::{Cluster, ClusterArgs};
use crate::cli::console::{tell, words};
use crate::cli::fail::Failure;
use crate::cli::show::{Cell, ListArgs, Listing};
use crate::proto::body::{MessageRequestMode, SetMessageRequestModeRequestBody};

/// Show or set whether a group pulls a topic or receives it by POP
///
/// The mode affects only consumers that let the broker assign their queues: Java's
/// push consumer with `setClientRebalance(false)`. It follows a change within
/// 20 seconds. gRPC clients always use POP.
///
///   metaq group mode billing               list the modes that are set
///   metaq group mode billing Orders pop
#[derive(Debug, Args)]
#[command(verbatim_doc_comment)]
pub(super) struct ModeArgs {
    #[command(flatten)]
    pub cluster: ClusterArgs,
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
    #[command(flatten)]
    list: ListArgs,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Mode {
    /// Each queue belongs to one member, which commits offsets
    Pull,
    /// Members share the queues, and acknowledge each message
    Pop,
}

pub(super) async fn mode(cluster: Cluster, args: ModeArgs) -> Result<ExitCode> {
    if let Some(topic) = &args.topic {
        cluster.route(topic).await?;
    }
    let (Some(topic), Some(mode)) = (&args.topic, args.mode) else { return list(&cluster, &args).await };
    if mode == Mode::Pull && args.share.is_some() {
        return Err(Failure::usage("`--share` applies only to the mode `pop`").into());
    }
    if cluster.admin.group_configs(&args.group).await?.is_empty() {
        let create = cluster.command(&words!("group create {}", args.group));
        return Err(cluster.no_group(&args.group).await.hint(format!("{create} creates it")).into());
    }
    let set = SetMessageRequestModeRequestBody {
        consumer_group: args.group.clone(),
        mode: if mode == Mode::Pop { MessageRequestMode::Pop } else { MessageRequestMode::Pull },
        pop_share_queue_num: args.share.unwrap_or(0),
        topic: topic.clone(),
    };
    cluster.admin.set_consume_mode(&set).await?;
    tell!("set the mode of group {} for topic {topic} to {}{}", args.group, name(set.mode), cluster.place());
    Ok(ExitCode::SUCCESS)
}

fn name(mode: MessageRequestMode) -> &'static str {
    match mode {
        MessageRequestMode::Pull => "pull",
        MessageRequestMode::Pop => "pop",
    }
}

async fn list(cluster: &Cluster, args: &ModeArgs) -> Result<ExitCode> {
    settings(cluster, &args.group).await?;
    let columns = [("topic", "TOPIC"), ("broker", "BROKER"), ("mode", "MODE"), ("share", "SHARE")];
    let mut listing = Listing::new(&columns, "no mode is set; the brokers' defaultMessageRequestMode applies");
    for (broker, modes) in cluster.admin.consume_modes(&args.group).await? {
        for set in modes.iter().filter(|set| args.topic.as_ref().is_none_or(|topic| *topic == set.topic)) {
            let shares = set.mode == MessageRequestMode::Pop && set.pop_share_queue_num > 0;
            let share = if shares { Cell::Number(set.pop_share_queue_num.into()) } else { Cell::None };
            listing.push(vec![Cell::text(&set.topic), Cell::text(&broker), Cell::text(name(set.mode)), share]);
        }
    }
    cluster.screen.list(&listing, &args.list)?;
    Ok(ExitCode::SUCCESS)
}
