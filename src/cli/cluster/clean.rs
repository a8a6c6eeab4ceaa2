//! `metaq broker clean`: has brokers delete files that they no longer need.

use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, ValueEnum};

use super::target;
use crate::cli::connect::{Cluster, ClusterArgs};
use crate::cli::console::tell;
use crate::cli::show::{confirmed, count, Cell, ConfirmArgs, ListArgs, Listing, Plan};
use crate::proto::remoting::request;

/// Arguments of `metaq broker clean`.
#[derive(Debug, Args)]
pub struct CleanArgs {
    /// A broker name, the address of a master or slave, or `all`
    broker: String,
    /// What to delete
    #[arg(value_enum)]
    what: Files,
    /// Also clean the registered slaves of each master
    #[arg(long)]
    slaves: bool,
    #[command(flatten)]
    pub(in crate::cli) cluster: ClusterArgs,
    #[command(flatten)]
    confirm: ConfirmArgs,
    #[command(flatten)]
    list: ListArgs,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Files {
    /// Commit log files older than fileReservedTime
    ExpiredLog,
    /// Consume queues whose messages have all expired
    ExpiredQueues,
    /// Consume queues of topics that no longer exist
    UnusedTopics,
}

/// `metaq broker clean`
pub async fn clean(cluster: Cluster, args: CleanArgs) -> Result<ExitCode> {
    let (code, files) = match args.what {
        Files::ExpiredLog => (request::DELETE_EXPIRED_COMMITLOG, "expired commit log files"),
        Files::ExpiredQueues => (request::CLEAN_EXPIRED_CONSUMEQUEUE, "expired consume queues"),
        Files::UnusedTopics => (request::CLEAN_UNUSED_TOPIC, "the consume queues of deleted topics"),
    };
    let targets = target::brokers(&cluster, &args.broker, args.slaves).await?;
    let mut changes = Listing::new(&[("broker", "BROKER"), ("address", "ADDRESS")], "");
    targets.iter().for_each(|target| changes.push(vec![Cell::text(&target.name), Cell::text(&target.address)]));
    let plan = Plan { what: format!("delete {files} on {}", count(targets.len() as i64, "broker")), changes };
    if confirmed(&cluster.screen, &plan, args.confirm, &args.list)? {
        for target in &targets {
            cluster.admin.change_with(&target.address, code, Vec::new()).await?;
            tell!("{} at {} is deleting {files}", target.name, target.address);
        }
    }
    Ok(ExitCode::SUCCESS)
}
