//! The output of the `mqadmin` commands for brokers and NameServers.

use std::collections::BTreeMap;

use anyhow::Result;

use super::table::{Table, or_null, time_in_seconds, time_with_millis};
use crate::admin::brokers::inspect::{self, BrokerLagArgs, InspectArgs};
use crate::admin::brokers::spelling::registered_address;
use crate::admin::{Cluster, note};
use crate::cli::support::output::say;
use crate::config::properties;
use crate::env::Millis;
use crate::proto::body::BrokerData;

/// A broker process.
struct Member {
    id: i64,
    address: String,
    /// The address of its replica group's master.
    master: Option<String>,
}

/// The broker process that the value of `-b` names, or all of them without it.
async fn members(cluster: &Cluster, broker: Option<&str>) -> Result<Vec<Member>> {
    let brokers = cluster.admin.brokers().await?;
    let mut all = Vec::new();
    for BrokerData { broker_addrs, .. } in &brokers {
        let master = broker_addrs.get(&0);
        all.extend(broker_addrs.clone().into_iter().map(|(id, address)| Member {
            id,
            address,
            master: master.cloned(),
        }));
    }
    match broker {
        Some(name) if brokers.iter().any(|broker| broker.broker_name == name) => all.truncate(1),
        Some(typed) => {
            let address = registered_address(cluster, typed).await.unwrap_or_else(|| typed.to_owned());
            all.retain(|member| member.address == address);
        }
        None => cluster.name_lost_brokers().await,
    }
    Ok(all)
}

pub(super) async fn list(cluster: &Cluster) -> Result<()> {
    let brokers = cluster.admin.clusters().await?.broker_addr_table;
    cluster.name_lost_brokers().await;
    let table = Table::begin(
        "  ",
        [
            ("#Cluster Name", -22),
            ("#Broker Name", -22),
            ("#BID", -4),
            ("#Addr", -21),
            ("#Version", -16),
            ("#InTPS(LOAD)", 16),
            ("#OutTPS(LOAD)", 30),
            ("#Timer(Progress)", -22),
            ("#PCWait(ms)", 11),
            ("#Hour", -12),
            ("#SPACE", -8),
            ("#ACTIVATED", 10),
        ],
    );
    for BrokerData { cluster: name, broker_name, broker_addrs, .. } in brokers.values() {
        for (id, address) in broker_addrs {
            // RocketMQ's tool also lists a broker that does not respond.
            let state = cluster.admin.broker_state(address).await.unwrap_or_default();
            let text = |key: &str| state.get(key).map_or("", String::as_str);
            let number = |key: &str| first_number(&state, key);
            let hours = match number("earliestMessageTimeStamp") {
                oldest if oldest > 0.0 => (cluster.now().0 as f64 - oldest) / 3_600_000.0,
                _ => 0.0,
            };
            table.row([
                name,
                broker_name,
                id,
                address,
                &text("brokerVersionDesc"),
                &format!(
                    "{:.2}({},{}ms)",
                    number("putTps"),
                    number("sendThreadPoolQueueSize"),
                    number("sendThreadPoolQueueHeadWaitTimeMills")
                ),
                &format!(
                    "{:.2}({},{}ms|0,0ms)",
                    number("getTransferredTps"),
                    number("pullThreadPoolQueueSize"),
                    number("pullThreadPoolQueueHeadWaitTimeMills")
                ),
                &format!(
                    "{}-{}({:.1}w, {:.1}, {:.1})",
                    number("timerReadBehind"),
                    number("timerOffsetBehind"),
                    number("timerCongestNum") / 1e4,
                    number("timerEnqueueTps"),
                    number("timerDequeueTps")
                ),
                &number("pageCacheLockTimeMills"),
                &format!("{hours:.2}"),
                &format!("{:.4}", number("commitLogDiskRatio")),
                &(text("brokerActive") == "true"),
            ]);
        }
    }
    Ok(())
}

fn first_number(state: &BTreeMap<String, String>, key: &str) -> f64 {
    state.get(key).and_then(|value| value.split(' ').next()?.parse().ok()).unwrap_or(0.0)
}

/// Prints the output of `clusterList -m`.
pub(super) async fn totals(cluster: &Cluster) -> Result<()> {
    let brokers = cluster.admin.clusters().await?.broker_addr_table;
    cluster.name_lost_brokers().await;
    let table = Table::begin(
        " ",
        [
            ("#Cluster Name", -17),
            ("#Broker Name", -32),
            ("#InTotalYest", 14),
            ("#OutTotalYest", 14),
            ("#InTotalToday", 14),
            ("#OutTotalToday", 14),
        ],
    );
    for BrokerData { cluster: name, broker_name, broker_addrs, .. } in brokers.values() {
        for address in broker_addrs.values() {
            let state = cluster.admin.broker_state(address).await.unwrap_or_else(|error| {
                note!(cluster, "warning: the figures of {address} are shown as 0: {error}");
                BTreeMap::new()
            });
            let total = |what: &str, until: &str| first_number(&state, &format!("msg{what}Total{until}")) as i64;
            let yesterday = |what| total(what, "TodayMorning") - total(what, "YesterdayMorning");
            let today = |what| total(what, "TodayNow") - total(what, "TodayMorning");
            table.row([name, broker_name, &yesterday("Put"), &yesterday("Get"), &today("Put"), &today("Get")]);
        }
    }
    Ok(())
}

pub(super) async fn status(cluster: &Cluster, broker: Option<&str>) -> Result<()> {
    for Member { address, .. } in members(cluster, broker).await? {
        let lead = if broker.is_some() { String::new() } else { format!("{address:<24} ") };
        for (key, value) in cluster.admin.broker_state(&address).await? {
            say!("{lead}{key:<32}: {value}");
        }
    }
    Ok(())
}

pub(super) async fn config(cluster: &Cluster, broker: Option<&str>) -> Result<()> {
    for Member { id, address, master } in members(cluster, broker).await? {
        let title = match id {
            _ if broker.is_some() => address.clone(),
            0 => format!("Master: {address}"),
            _ => format!("My Master: {}=====Slave: {address}", master.as_deref().unwrap_or("NO_MASTER")),
        };
        print_settings(&title, &cluster.admin.broker_settings(&address).await?);
        say!("");
    }
    Ok(())
}

pub(super) async fn nameserver_config(cluster: &Cluster) -> Result<()> {
    let working = cluster.admin.working_nameservers().await?;
    for address in cluster.admin.nameservers().iter().filter(|address| !working.contains(address)) {
        note!(cluster, "warning: the NameServer {address} is down or cut off, and is left out");
    }
    for address in working {
        print_settings(&address, &cluster.admin.nameserver_settings(&address).await?);
    }
    Ok(())
}

fn print_settings(title: &str, settings: &str) {
    say!("============{title}============");
    for (key, value) in properties::parse(settings) {
        say!("{key:<50}=  {value}");
    }
}

/// Prints the output of `haStatus`.
pub(super) async fn replication(cluster: &Cluster, broker: Option<&str>) -> Result<()> {
    let speed = |bytes: i64| format!("{:.2}", bytes as f64 / 1024.0);
    let is_shown = |member: &Member| broker.is_some() || member.id == 0 || member.master.is_none();
    for Member { address, .. } in members(cluster, broker).await?.into_iter().filter(is_shown) {
        let status = cluster.admin.replication(&address).await?;
        say!("");
        if !status.master {
            let slave = status.ha_client_runtime_info;
            say!("#MasterAddr\t{}", or_null(slave.master_addr));
            say!("#CommitLogMaxOffset\t{}", slave.max_offset);
            say!("#TransferSpeed(KB/s)\t{}", speed(slave.transferred_byte_in_second));
            say!("#LastReadTime\t{}", time_with_millis(Millis(slave.last_read_timestamp)));
            say!("#LastWriteTime\t{}", time_with_millis(Millis(slave.last_write_timestamp)));
            say!("#MasterFlushOffset\t{}", slave.master_flush_offset);
            continue;
        }
        say!("#MasterAddr\t{address}");
        say!("#MasterCommitLogMaxOffset\t{}", status.master_commit_log_max_offset);
        say!("#SlaveNum\t{}", status.ha_connection_info.len());
        say!("#InSyncSlaveNum\t{}", status.in_sync_slave_nums);
        let table = Table::begin(
            " ",
            [
                ("#SlaveAddr", -33),
                ("#SlaveAckOffset", -16),
                ("#Diff", 16),
                ("#TransferSpeed(KB/s)", 16),
                ("#Status", 16),
                ("#TransferFromWhere", 16),
            ],
        );
        for it in &status.ha_connection_info {
            let state = if it.in_sync { "OK" } else { "Fall Behind" };
            let speed = speed(it.transferred_byte_in_second);
            table.row([&it.addr, &it.slave_ack_offset, &it.diff, &speed, &state, &it.transfer_from_where]);
        }
    }
    Ok(())
}

/// Prints the output of `brokerConsumeStats`.
pub(super) async fn lag(cluster: Cluster, args: BrokerLagArgs) -> Result<()> {
    let queues = inspect::all_lags(&cluster, &args).await?;
    let table = Table::begin(
        "  ",
        [
            ("#Topic", -64),
            ("#Group", -64),
            ("#Broker Name", -32),
            ("#QID", -4),
            ("#Broker Offset", -20),
            ("#Consumer Offset", -20),
            ("#Diff", -20),
            ("#LastTime", 0),
        ],
    );
    for (it, last_consumed) in queues.iter().filter(|(it, _)| it.lag >= args.min) {
        let last = time_in_seconds(*last_consumed);
        table.row([&it.topic, &it.group, &it.broker, &it.queue, &it.end, &it.committed, &it.lag, &last]);
    }
    say!("");
    say!("Diff Total: {}", queues.iter().map(|(it, _)| it.lag).sum::<i64>());
    Ok(())
}

/// Prints the output of `producer`.
pub(super) async fn producers(cluster: Cluster, args: InspectArgs) -> Result<()> {
    for (_, group, it) in inspect::connected_producers(&cluster, &args).await? {
        say!(
            "producer group ({group}) instance : clientId={},remoteIP={}, language={}, version={}, lastUpdateTimestamp={}",
            it.client_id,
            it.remote_ip,
            it.language,
            it.version,
            it.last_update_timestamp
        );
    }
    Ok(())
}
