//! `metaq broker lag` and `producers`: who still uses a broker.

use std::process::ExitCode;

use anyhow::Result;
use clap::Args;

use super::target;
use crate::cli::connect::{Cluster, ClusterArgs};
use crate::cli::show::{Cell, ListArgs, Listing};
use crate::proto::remoting::version;

/// Arguments of `metaq broker producers`.
#[derive(Debug, Args)]
pub struct InspectArgs {
    /// A broker name (its master), the address of a master or slave, or `all`
    broker: String,
    #[command(flatten)]
    pub(in crate::cli) cluster: ClusterArgs,
    #[command(flatten)]
    list: ListArgs,
}

/// Arguments of `metaq broker lag`.
#[derive(Debug, Args)]
pub struct BrokerLagArgs {
    #[command(flatten)]
    pub(in crate::cli) of: InspectArgs,
    /// Show only queues with at least this lag
    #[arg(long, value_name = "N", default_value_t = 1)]
    min: i64,
    /// Show only ordered topics
    #[arg(long)]
    ordered: bool,
}

/// `metaq broker lag`
pub async fn lag(cluster: Cluster, args: BrokerLagArgs) -> Result<ExitCode> {
    let columns = [
        ("broker", "BROKER"),
        ("group", "GROUP"),
        ("topic", "TOPIC"),
        ("queue", "QUEUE"),
        ("committed", "COMMITTED"),
        ("end", "END"),
        ("lag", "LAG"),
    ];
    let mut listing = Listing::new(&columns, "no group has that much lag");
    for target in target::brokers(&cluster, &args.of.broker, false).await? {
        let progress = cluster.admin.broker_progress(&target.address, args.ordered).await?;
        for (group, topics) in progress.consume_stats_list.iter().flatten() {
            for (queue, offsets) in topics.iter().flat_map(|topic| &topic.offset_table) {
                let lag = offsets.broker_offset.saturating_sub(offsets.consumer_offset).max(0);
                if lag >= args.min {
                    let texts = [&target.name, group, &queue.topic].map(Cell::text);
                    let numbers = [queue.queue_id.into(), offsets.consumer_offset, offsets.broker_offset, lag];
                    listing.push(texts.into_iter().chain(numbers.map(Cell::Number)).collect());
                }
            }
        }
    }
    cluster.screen.list(&listing, &args.of.list)?;
    Ok(ExitCode::SUCCESS)
}

/// `metaq broker producers`
pub async fn producers(cluster: Cluster, args: InspectArgs) -> Result<ExitCode> {
    let columns = [
        ("broker", "BROKER"),
        ("group", "GROUP"),
        ("client", "CLIENT"),
        ("address", "ADDRESS"),
        ("language", "LANGUAGE"),
        ("version", "VERSION"),
        ("lastHeartbeat", "LAST HEARTBEAT"),
    ];
    let mut listing = Listing::new(&columns, "no producers are connected");
    for target in target::brokers(&cluster, &args.broker, false).await? {
        for (group, producers) in cluster.admin.broker_producers(&target.address).await?.data {
            for producer in producers {
                listing.push(vec![
                    Cell::text(&target.name),
                    Cell::text(&group),
                    Cell::text(producer.client_id),
                    Cell::text(producer.remote_ip),
                    Cell::text(producer.language),
                    Cell::text(version::name(producer.version)),
                    Cell::time(producer.last_update_timestamp),
                ]);
            }
        }
    }
    cluster.screen.list(&listing, &args.list)?;
    Ok(ExitCode::SUCCESS)
}
