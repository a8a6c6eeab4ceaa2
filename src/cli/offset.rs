//! `metaq offset`: places in queues.

use std::process::ExitCode;

use anyhow::Result;
use clap::{Args, Subcommand};

use super::connect::{run as run_on, Cluster, ClusterArgs};
use super::console::tell;
use super::show::{Cell, ListArgs, Listing, When};
use crate::proto::remoting::requests::QueryConsumeQueue;

/// Arguments of `metaq offset`.
#[derive(Debug, Args)]
pub struct OffsetArgs {
    #[command(subcommand)]
    command: OffsetCommand,
}

#[derive(Debug, Subcommand)]
enum OffsetCommand {
    /// Find the offset at a given time in each queue of a topic
    Search(SearchArgs),
    /// Show consume queue entries: where each message is in the commit log
    Entries(EntriesArgs),
}

/// Arguments of `metaq offset search`.
#[derive(Debug, Args)]
pub struct SearchArgs {
    #[command(flatten)]
    pub cluster: ClusterArgs,
    /// Topic name
    pub topic: String,
    /// Time: `5m` (ago), `12:30`, `2026-11-30`, `2026-11-30 12:30` or milliseconds since 1970
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    pub time: When,
    #[command(flatten)]
    pub list: ListArgs,
}

#[derive(Debug, Args)]
struct EntriesArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    /// Topic name
    topic: String,
    /// Queue id, on the topic's first broker unless --broker selects another
    #[arg(long, value_name = "ID", value_parser = clap::value_parser!(i32).range(0..))]
    queue: i32,
    /// The first offset
    #[arg(long, value_name = "OFFSET", value_parser = clap::value_parser!(i64).range(0..))]
    from: i64,
    /// Show at most this many entries, up to 1024
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(i32).range(1..=1024))]
    max: i32,
    /// Show which entries the filter of this connected group selects
    #[arg(short = 'g', long)]
    group: Option<String>,
    #[command(flatten)]
    list: ListArgs,
}

/// Runs `metaq offset`.
pub fn run(args: OffsetArgs) -> Result<ExitCode> {
    match args.command {
        OffsetCommand::Search(args) => run_on(&args.cluster.clone(), |cluster| search(cluster, args)),
        OffsetCommand::Entries(args) => run_on(&args.cluster.clone(), |cluster| entries(cluster, args)),
    }
}

/// `metaq offset entries`
async fn entries(cluster: Cluster, args: EntriesArgs) -> Result<ExitCode> {
    let brokers = cluster.route(&args.topic).await?.broker_datas;
    let Some(broker) = brokers.iter().min_by_key(|broker| &broker.broker_name) else {
        return Err(cluster.no_topic(&args.topic).await.into());
    };
    let query = QueryConsumeQueue {
        topic: args.topic.as_str().into(),
        queue_id: args.queue,
        index: args.from,
        count: args.max,
        consumer_group: args.group.as_deref().map(Into::into),
    };
    let found = cluster.admin.read_with(broker, |address| cluster.admin.queue_entries(address, &query)).await?;
    let columns = [
        ("broker", "BROKER"),
        ("offset", "OFFSET"),
        ("logOffset", "LOG OFFSET"),
        ("size", "SIZE"),
        ("tagHash", "TAG HASH"),
        ("selected", "SELECTED"),
    ];
    let mut listing = Listing::new(&columns, "no entries");
    for (at, entry) in (0..).zip(&found.queue_data) {
        listing.push(vec![
            Cell::text(&broker.broker_name),
            Cell::Number(args.from.saturating_add(at)),
            Cell::Number(entry.physic_offset),
            Cell::Number(entry.physic_size.into()),
            Cell::Number(entry.tags_code),
            args.group.as_ref().map_or(Cell::None, |_| Cell::Flag(entry.eval)),
        ]);
    }
    cluster.screen.list(&listing, &args.list)?;
    if let Some(filter) = found.filter_data.filter(|_| args.group.is_some()) {
        tell!("note: {filter}");
    }
    Ok(ExitCode::SUCCESS)
}

/// `metaq offset search`
pub async fn search(cluster: Cluster, args: SearchArgs) -> Result<ExitCode> {
    cluster.route(&args.topic).await?;
    let time = cluster.start_time(args.time)?;
    let columns = [
        ("broker", "BROKER"),
        ("queue", "QUEUE"),
        ("begin", "BEGIN"),
        ("offset", "OFFSET"),
        ("end", "END"),
        ("since", "MESSAGES SINCE"),
    ];
    let mut listing = Listing::new(&columns, "the topic has no readable queue");
    for queue in cluster.admin.queues(&args.topic).await? {
        let (min, max) = (cluster.admin.min_offset(&queue).await?, cluster.admin.max_offset(&queue).await?);
        let offset = cluster.admin.search_offset(&queue, time).await?;
        listing.push(vec![
            Cell::text(&queue.broker_name),
            Cell::Number(i64::from(queue.queue_id)),
            Cell::Number(min),
            Cell::Number(offset),
            Cell::Number(max),
            Cell::Number(max - offset),
        ]);
    }
    cluster.screen.list(&listing, &args.list)?;
    Ok(ExitCode::SUCCESS)
}
