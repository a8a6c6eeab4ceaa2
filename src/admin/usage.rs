//! `metaq user top`: each user's rates, connections and topics.

use std::time::Duration;

use anyhow::Result;
use clap::Args;

use super::limits::rate_text;
use super::text::size;
use super::{Cluster, record};
use crate::maps::CollectMap;
use crate::proto::body::usage::UserUsage;

/// The interval between the two readings from which rates are computed.
const SAMPLE: Duration = Duration::from_secs(1);

#[derive(Debug, Args)]
pub struct TopArgs {
    /// Most rows to show
    #[arg(long, value_name = "N", default_value_t = 50)]
    max: usize,
}

record! {
    /// One user's usage of one replica group. Without access control, one client address's usage.
    Usage, "nobody has used the cluster since its masters started";
    user: String, "USER";
    is_address: bool, "";
    broker: String, "BROKER";
    bytes_per_second: f64, "";
    /// Display text: the bytes sent per second, and the limit.
    sent: String, "SENT/S";
    sends_per_second: f64, "SENDS/S";
    requests_per_second: f64, "REQUESTS/S";
    connections: usize, "";
    /// Display text: the number of connections, and the limit.
    connected: String, "CONNECTIONS";
    topics: usize, "";
    /// Display text: the number of topics created, and the limit.
    created: String, "TOPICS";
    /// The bytes sent since the broker started. The time that sends were throttled and the number of refusals by limits
    /// are totals since then too.
    sent_bytes: u64, "";
    total: String, "SENT";
    waited_millis: u64, "";
    waited: String, "WAITED";
    refusals: u64, "REFUSED";
    send_rate_limit: Option<i64>, "";
    connection_limit: Option<i64>, "";
    topic_limit: Option<i64>, "";
}

/// Lists the usage of each user, highest send rate first.
pub async fn top(cluster: Cluster, TopArgs { max }: TopArgs) -> Result<Vec<Usage>> {
    let brokers = cluster.admin.brokers().await?;
    let clock = &cluster.env.clock;
    let read = async |broker| Ok((cluster.admin.usage(broker).await?, clock.monotonic()));
    let first = cluster.ask(&brokers, read).await.into_iter().filter_map(|(name, it)| Some((name, it.ok()?)));
    let first = first.collect_map();
    clock.sleep(SAMPLE).await;
    let mut rows = Vec::new();
    let mut is_partial = false;
    for (broker, (now, at)) in cluster.ask_each(&brokers, read).await? {
        let (before, began) = first.get(&broker).map_or((&now, at), |(before, began)| (before, *began));
        let before = before.rows.iter().map(|it| ((&it.name, it.is_address), it)).collect_map();
        let seconds = (at - began).max(SAMPLE).as_secs_f64();
        rows.extend(
            now.rows.iter().map(|it| row(&broker, it, before.get(&(&it.name, it.is_address)).copied(), seconds)),
        );
        is_partial |= now.is_partial;
    }
    cluster.hint_if_partial(is_partial, "rows");
    let rank = |it: &Usage| (it.bytes_per_second as u64, it.connections, it.sent_bytes);
    rows.sort_by_key(|it| std::cmp::Reverse(rank(it)));
    if rows.len() > max {
        cluster.closing_note(format!("note: these are {max} of {} rows", rows.len()));
    }
    rows.truncate(max);
    Ok(rows)
}

fn row(broker: &str, now: &UserUsage, before: Option<&UserUsage>, seconds: f64) -> Usage {
    let rate = |counter: fn(&UserUsage) -> u64| counter(now).saturating_sub(before.map_or(0, counter)) as f64 / seconds;
    let within = |used: String, limit: Option<String>| limit.map_or(used.clone(), |limit| format!("{used} of {limit}"));
    let counted = |used: usize, limit: Option<i64>| within(used.to_string(), limit.map(|limit| limit.to_string()));
    let bytes_per_second = rate(|it| it.sent_bytes);
    Usage {
        user: now.name.clone(),
        is_address: now.is_address,
        broker: broker.to_owned(),
        bytes_per_second,
        sent: within(size(bytes_per_second as i64), now.limits.send_rate.map(rate_text)),
        sends_per_second: rate(|it| it.sends),
        requests_per_second: rate(|it| it.requests),
        connections: now.connections,
        connected: counted(now.connections, now.limits.connections),
        topics: now.topics,
        created: counted(now.topics, now.limits.topics),
        sent_bytes: now.sent_bytes,
        total: size(now.sent_bytes as i64),
        waited_millis: now.waited_millis,
        waited: format!("{:.1} s", now.waited_millis as f64 / 1_000.0),
        refusals: now.refusals,
        send_rate_limit: now.limits.send_rate,
        connection_limit: now.limits.connections,
        topic_limit: now.limits.topics,
    }
}
