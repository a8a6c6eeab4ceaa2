//! `metaq broker lag` and `metaq broker producers`: the consumer groups and producers that use one broker.

use anyhow::Result;
use clap::Args;

use super::target;
use crate::admin::moving::remaining::note_scheduled;
use crate::admin::record::known_time;
use crate::admin::{Cluster, record};
use crate::env::Millis;
use crate::proto::body::ProducerInfo;
use crate::proto::remoting::version;

#[derive(Debug, Args)]
pub struct InspectArgs {
    /// A broker name (its master), the address of a master or slave, or `all`
    broker: String,
}

#[derive(Debug, Args)]
pub struct BrokerLagArgs {
    #[command(flatten)]
    selection: InspectArgs,
    /// Show only queues with at least this lag
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub min: i64,
    /// Show only ordered topics
    #[arg(long)]
    ordered: bool,
}

record! {
    BrokerLag, "no group has that much lag";
    broker: String, "BROKER";
    group: String, "GROUP";
    topic: String, "TOPIC";
    queue: i32, "QUEUE";
    committed: i64, "COMMITTED";
    end: i64, "END";
    lag: i64, "LAG";
}

pub async fn lag(cluster: Cluster, args: BrokerLagArgs) -> Result<Vec<BrokerLag>> {
    Ok(all_lags(&cluster, &args).await?.into_iter().map(|(row, _)| row).filter(|row| row.lag >= args.min).collect())
}

/// Every queue whatever its lag, each with the store time of the last message that the group has consumed there.
pub(crate) async fn all_lags(cluster: &Cluster, args: &BrokerLagArgs) -> Result<Vec<(BrokerLag, Option<Millis>)>> {
    let mut rows = Vec::new();
    let read = async |address: &str| anyhow::Ok(cluster.admin.broker_progress(address, args.ordered).await?);
    for mut target in target::brokers(cluster, &args.selection.broker, false).await? {
        let progress = target.read(cluster, &read).await?;
        if target.id == Some(0) {
            note_scheduled(cluster, &target.name).await;
        }
        for (group, topics) in progress.consume_stats_list.iter().flatten() {
            for (queue, offsets) in topics.iter().flat_map(|topic| &topic.offset_table) {
                let row = BrokerLag {
                    broker: target.name.clone(),
                    group: group.clone(),
                    topic: queue.topic.clone(),
                    queue: queue.queue_id,
                    committed: offsets.consumer_offset,
                    end: offsets.broker_offset,
                    lag: offsets.broker_offset.saturating_sub(offsets.consumer_offset).max(0),
                };
                rows.push((row, known_time(offsets.last_timestamp)));
            }
        }
    }
    Ok(rows)
}

record! {
    ConnectedProducer, "no producers are connected";
    broker: String, "BROKER";
    group: String, "GROUP";
    client: String, "CLIENT";
    address: String, "ADDRESS";
    language: String, "LANGUAGE";
    version: String, "VERSION";
    last_heartbeat: Option<Millis>, "LAST HEARTBEAT";
}

pub async fn producers(cluster: Cluster, args: InspectArgs) -> Result<Vec<ConnectedProducer>> {
    let row = |(broker, group, producer): (String, String, ProducerInfo)| ConnectedProducer {
        broker,
        group,
        client: producer.client_id,
        address: producer.remote_ip,
        language: producer.language,
        version: version::name(producer.version).to_string(),
        last_heartbeat: known_time(producer.last_update_timestamp),
    };
    Ok(connected_producers(&cluster, &args).await?.into_iter().map(row).collect())
}

/// Each connected producer, with the names of its broker and its producer group.
pub(crate) async fn connected_producers(
    cluster: &Cluster,
    args: &InspectArgs,
) -> Result<Vec<(String, String, ProducerInfo)>> {
    let mut all = Vec::new();
    let read = async |address: &str| anyhow::Ok(cluster.admin.broker_producers(address).await?);
    for mut target in target::brokers(cluster, &args.broker, false).await? {
        for (group, producers) in target.read(cluster, &read).await?.data {
            all.extend(producers.into_iter().map(|producer| (target.name.clone(), group.clone(), producer)));
        }
    }
    Ok(all)
}
