//! `metaq broker lag` and `metaq broker producers`: the consumer groups and producers that use one broker.

use anyhow::Result;
use clap::Args;

use super::target;
use crate::admin::moving::remaining::note_scheduled;
use crate::admin::record::known_time;
use crate::admin::{record, Cluster};
use crate::env::Millis;
use crate::proto::remoting::version;

#[derive(Debug, Args)]
pub struct InspectArgs {
    /// A broker name (its master), the address of a master or slave, or `all`
    broker: String,
}

#[derive(Debug, Args)]
pub struct BrokerLagArgs {
    #[command(flatten)]
    of: InspectArgs,
    /// Show only queues with at least this lag
    #[arg(long, value_name = "N", default_value_t = 1)]
    min: i64,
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
    let mut rows = Vec::new();
    let read = async |address: &str| anyhow::Ok(cluster.admin.broker_progress(address, args.ordered).await?);
    for mut target in target::brokers(&cluster, &args.of.broker, false).await? {
        let progress = target.read(&cluster, &read).await?;
        if target.id == Some(0) {
            note_scheduled(&cluster, &target.name).await;
        }
        for (group, topics) in progress.consume_stats_list.iter().flatten() {
            for (queue, offsets) in topics.iter().flat_map(|topic| &topic.offset_table) {
                let lag = offsets.broker_offset.saturating_sub(offsets.consumer_offset).max(0);
                if lag >= args.min {
                    rows.push(BrokerLag {
                        broker: target.name.clone(),
                        group: group.clone(),
                        topic: queue.topic.clone(),
                        queue: queue.queue_id,
                        committed: offsets.consumer_offset,
                        end: offsets.broker_offset,
                        lag,
                    });
                }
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
    let mut rows = Vec::new();
    let read = async |address: &str| anyhow::Ok(cluster.admin.broker_producers(address).await?);
    for mut target in target::brokers(&cluster, &args.broker, false).await? {
        let connected = target.read(&cluster, &read).await?;
        for (group, producers) in connected.data {
            rows.extend(producers.into_iter().map(|producer| ConnectedProducer {
                broker: target.name.clone(),
                group: group.clone(),
                client: producer.client_id,
                address: producer.remote_ip,
                language: producer.language,
                version: version::name(producer.version).to_string(),
                last_heartbeat: known_time(producer.last_update_timestamp),
            }));
        }
    }
    Ok(rows)
}
