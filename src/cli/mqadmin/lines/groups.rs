//! The output of the `mqadmin` commands for consumer and producer groups.

use anyhow::Result;
use serde::Serialize;

use super::table::{Table, UNKNOWN, list_text, map_text, or_null, time_in_seconds};
use super::{changed_attributes, masters};
use crate::admin::groups::lag::{QueueLag, lag_of};
use crate::admin::groups::reset::{self, ResetArgs};
use crate::admin::groups::{self, ListGroups, ProducersArgs, ShowGroup};
use crate::admin::{Cluster, note};
use crate::cli::support::output::say;
use crate::proto::body::{ConsumeType, GroupRetryPolicy, SimpleSubscriptionData, SubscriptionGroupConfig};
use crate::proto::remoting::version;

const NO_CLIENTS: &str = "no clients are connected";

pub(super) async fn list(cluster: &Cluster) -> Result<()> {
    let groups = groups::list(cluster.clone(), ListGroups { all: false }).await?;
    say!(
        "{:<64}  {:<6}  {:<24} {:<5}  {:<14}  {:<7}  #Diff Total",
        "#Group",
        "#Count",
        "#Version",
        "#Type",
        "#Model",
        "#TPS"
    );
    for group in groups {
        let members = if group.members > 0 { cluster.admin.consumers(&group.group).await? } else { None };
        let oldest = members.iter().flat_map(|it| &it.connection_set).map(|member| member.version).min();
        let version = oldest.map_or_else(|| "OFFLINE".to_owned(), version::name);
        let kind =
            members.map_or("", |it| if it.consume_type == ConsumeType::ConsumeActively { "PULL" } else { "PUSH" });
        let model = if kind == "PULL" { String::new() } else { group.model.unwrap_or_default().to_uppercase() };
        say!(
            "{:<64}  {:<6}  {version:<24} {kind:<5}  {model:<14}  {:<7.0}  {}",
            group.group,
            group.members,
            group.per_second,
            group.lag
        );
    }
    Ok(())
}

pub(super) async fn progress(cluster: &Cluster, group: &str, topic: Option<&str>, shows_clients: bool) -> Result<()> {
    let lag = lag_of(cluster, group, topic).await?;
    let client = |text: &str| if shows_clients { format!("{text:<20} ") } else { String::new() };
    say!(
        "{:<64}  {:<32}  {:<4}  {:<20}  {:<20}  {}{:<20} {:<20} #LastTime",
        "#Topic",
        "#Broker Name",
        "#QID",
        "#Broker Offset",
        "#Consumer Offset",
        client("#Client IP"),
        "#Diff",
        "#Inflight"
    );
    for it @ QueueLag { topic, broker, queue, end, committed, lag, in_flight, .. } in &lag.queues {
        let host = client(it.client.as_deref().and_then(|id| id.split('@').next()).unwrap_or(UNKNOWN));
        let last = time_in_seconds(it.last_consumed);
        say!(
            "{topic:<64}  {broker:<32}  {queue:<4}  {end:<20}  {committed:<20}  {host}{lag:<20} {in_flight:<20} {last}"
        );
    }
    say!("");
    say!("Consume TPS: {:.2}", lag.per_second);
    say!("Consume Diff Total: {}", lag.queues.iter().map(|queue| queue.lag).sum::<i64>());
    say!("Consume Inflight Total: {}", lag.queues.iter().map(|queue| queue.in_flight).sum::<i64>());
    Ok(())
}

/// Prints the output of `consumerConnection`.
pub(super) async fn connections(cluster: &Cluster, group: &str) -> Result<()> {
    let members = cluster.admin.consumers(group).await?;
    cluster.name_lost_brokers().await;
    let Some(members) = members else {
        groups::settings(cluster, group).await?;
        note!(cluster, "{NO_CLIENTS}");
        return Ok(());
    };
    let table = Table::begin(" ", [("#ClientId", -36), ("#ClientAddr", -22), ("#Language", -10), ("#Version", 0)]);
    for it in &members.connection_set {
        table.row([&it.client_id, &it.client_addr, &it.language, &version::name(it.version)]);
    }
    say!("");
    say!("Below is subscription:");
    let table = Table::begin(" ", [("#Topic", -20), ("#SubExpression", 0)]);
    for (topic, it) in &members.subscription_table {
        table.row([topic, &it.sub_string]);
    }
    say!("");
    say!("ConsumeType: {}", constant_name(members.consume_type));
    say!("MessageModel: {}", constant_name(members.message_model));
    say!("ConsumeFromWhere: {}", constant_name(members.consume_from_where));
    Ok(())
}

/// The name of a Java constant, which is also its JSON.
fn constant_name(constant: impl Serialize) -> String {
    serde_json::json!(constant).as_str().unwrap_or_default().to_owned()
}

/// Prints the output of `consumerStatus`. RocketMQ's tool writes a file for each member and has its path in the last
/// column, which is `N/A` here.
pub(super) async fn status(cluster: &Cluster, group: String) -> Result<()> {
    let details = groups::show(cluster.clone(), ShowGroup { group }).await?;
    if details.members.is_empty() {
        note!(cluster, "{NO_CLIENTS}");
        return Ok(());
    }
    let table =
        Table::begin(" ", [("#Index", -10), ("#ClientId", -40), ("#Version", -20), ("#ConsumerRunningInfoFile", 0)]);
    for (index, member) in (1..).zip(&details.members) {
        table.row([&index, &member.id, &member.version, &UNKNOWN]);
    }
    say!("");
    say!("");
    if details.differing.is_empty() {
        say!("Same subscription in the same group of consumer");
    } else {
        say!("WARN: Different subscription in the same group of consumer!!!");
    }
    Ok(())
}

/// Prints the output of `producerConnection`, whose table has no header.
pub(super) async fn producers(cluster: Cluster, args: ProducersArgs) -> Result<()> {
    let members = groups::producers(cluster.clone(), args).await?;
    if members.is_empty() {
        note!(cluster, "{NO_CLIENTS}");
    }
    for (index, it) in (1..).zip(members) {
        say!("{index:04}  {:<32} {:<22} {:<8} {}", it.id, it.address, it.language, it.version);
    }
    Ok(())
}

/// The forms in which RocketMQ's tool reports a reset. `time` is the value of `-s`.
pub(in crate::cli::mqadmin) enum ResetLines {
    Topic { time: String, is_forced: bool },
    OneQueue { time: String, broker: String },
    Skip,
}

pub(super) async fn reset(cluster: Cluster, args: ResetArgs, lines: ResetLines) -> Result<()> {
    let start = format!("start reset consumer offset by specified, group[{}], topic[{}]", args.group, args.topic);
    let queue = args.queue.clone().unwrap_or_default();
    let times = |time: &str| {
        // `now` is the only other form that RocketMQ's tool takes.
        let of_date = || time.parse().ok().and_then(|when| cluster.time(when).ok()).unwrap_or_else(|| cluster.now()).0;
        format!("timestamp(string)[{time}], timestamp(long)[{}]", time.parse().unwrap_or_else(|_| of_date()))
    };
    let queues = reset::reset(cluster.clone(), args).await?.apply.await?;
    match lines {
        ResetLines::OneQueue { time, broker } => {
            say!("{start}, queueId[{queue}], broker[{broker}], {}", times(&time));
            for it in &queues {
                say!("reset consumer offset to {}", it.then);
            }
            return Ok(());
        }
        ResetLines::Topic { time, is_forced } => say!("{start}, force[{is_forced}], {}", times(&time)),
        ResetLines::Skip => {}
    }
    let table = Table::begin("  ", [("#brokerName", -40), ("#queueId", -40), ("#offset", 0)]);
    for it in &queues {
        table.row([&it.broker, &it.queue, &it.then]);
    }
    Ok(())
}

/// Prints the output of `getConsumerConfig`.
pub(super) async fn config(cluster: &Cluster, group: &str) -> Result<()> {
    groups::settings(cluster, group).await?;
    let configs = cluster.admin.group_configs(group).await?;
    for broker in cluster.admin.brokers().await? {
        let Some(it) = configs.get(&broker.broker_name) else { continue };
        let rule = "=".repeat(29);
        say!("{rule}{}:{}{rule}", broker.cluster, broker.broker_name);
        let subscriptions = it.subscription_data_set.as_deref().map(subscriptions_text).unwrap_or_default();
        let more = [("subscriptionDataSet", subscriptions), ("attributes", map_text(&it.attributes))];
        for (key, value) in plain_fields(it).into_iter().chain(more) {
            say!("{key:<40}=  {value}");
        }
    }
    Ok(())
}

pub(super) async fn updated(cluster: &Cluster, group: &str) -> Result<()> {
    for master in masters(cluster).await? {
        say!("create subscription group to {master} success.");
    }
    if let Ok(Some(it)) = groups::settings(cluster, group).await {
        let subscriptions = or_null(it.subscription_data_set.as_deref().map(subscriptions_text));
        let more = [("subscriptionDataSet", subscriptions), ("attributes", changed_attributes(&it.attributes))];
        say!("SubscriptionGroupConfig{}", map_text(plain_fields(&it).into_iter().chain(more)));
    }
    Ok(())
}

/// The settings that every command prints alike, in the order of RocketMQ's class.
fn plain_fields(it: &SubscriptionGroupConfig) -> [(&'static str, String); 13] {
    [
        ("groupName", it.group_name.clone()),
        ("consumeEnable", it.consume_enable.to_string()),
        ("consumeFromMinEnable", it.consume_from_min_enable.to_string()),
        ("consumeBroadcastEnable", it.consume_broadcast_enable.to_string()),
        ("consumeMessageOrderly", it.consume_message_orderly.to_string()),
        ("retryQueueNums", it.retry_queue_nums.to_string()),
        ("retryMaxTimes", it.retry_max_times.to_string()),
        ("groupRetryPolicy", policy_text(&it.group_retry_policy)),
        ("brokerId", it.broker_id.to_string()),
        ("whichBrokerWhenConsumeSlowly", it.which_broker_when_consume_slowly.to_string()),
        ("notifyConsumerIdsChangedEnable", it.notify_consumer_ids_changed_enable.to_string()),
        ("groupSysFlag", it.group_sys_flag.to_string()),
        ("consumeTimeoutMinute", it.consume_timeout_minute.to_string()),
    ]
}

fn policy_text(policy: &GroupRetryPolicy) -> String {
    let kind = format!("{:?}", policy.kind).to_uppercase();
    let exponential = or_null(policy.exponential_retry_policy.as_ref().map(|it| {
        format!("ExponentialRetryPolicy{{initial={}, max={}, multiplier={}}}", it.initial, it.max, it.multiplier)
    }));
    let customized = or_null(
        policy.customized_retry_policy.as_ref().map(|it| format!("CustomizedRetryPolicy{{next={:?}}}", it.next)),
    );
    format!("GroupRetryPolicy{{type={kind}, exponentialRetryPolicy={exponential}, customizedRetryPolicy={customized}}}")
}

fn subscriptions_text(subscriptions: &[SimpleSubscriptionData]) -> String {
    let each = subscriptions.iter().map(|it| {
        format!(
            "SimpleSubscriptionData{{topic={}, expressionType={}, expression={}, version={}}}",
            it.topic, it.expression_type, it.expression, it.version
        )
    });
    list_text(&Vec::from_iter(each))
}
