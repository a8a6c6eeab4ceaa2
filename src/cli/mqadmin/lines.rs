//! Reproduces the output of those `mqadmin` commands that scripts parse.

use std::collections::BTreeMap;

use anyhow::Result;

use super::options::{ConsumerProgress, Listed};
use super::Mqadmin;
use crate::admin::brokers::spelling::registered_address;
use crate::admin::groups::lag::{lag_of, QueueLag};
use crate::admin::groups::{self, ListGroups};
use crate::admin::text::{time_text, Zone};
use crate::admin::Cluster;
use crate::cli::support::output::say;
use crate::config::properties;
use crate::env::Millis;
use crate::proto::body::{permission, BrokerData, ConsumeType, GroupRetryPolicy, SimpleSubscriptionData};
use crate::proto::remoting::version;

/// A command that has such lines, with what they need of its options.
pub struct Lines {
    pub cluster: Option<String>,
    pub broker: Option<String>,
    kind: Kind,
}

enum Kind {
    TopicList,
    TopicRoute(String),
    TopicStatus(String),
    ClusterList,
    BrokerStatus,
    BrokerConfig,
    GroupList,
    GroupProgress { group: String, topic: Option<String>, shows_clients: bool },
    TopicUpdated(String),
    TopicDeleted(String),
    GroupUpdated(String),
}

impl Lines {
    pub(super) fn of(command: &Mqadmin) -> Option<Lines> {
        let (cluster, broker, kind) = match command {
            Mqadmin::TopicList(Listed { cluster: None, broker: None }) => (None, None, Kind::TopicList),
            Mqadmin::TopicRoute(it) if !it.list => (it.cluster.as_ref(), None, Kind::TopicRoute(it.topic.clone())),
            Mqadmin::TopicStatus(it) => (it.cluster.as_ref(), None, Kind::TopicStatus(it.topic.clone())),
            Mqadmin::ClusterList(it) if !it.more => (it.cluster.as_ref(), None, Kind::ClusterList),
            Mqadmin::BrokerStatus(it) => (it.cluster.iter().flatten().next(), it.broker.as_ref(), Kind::BrokerStatus),
            Mqadmin::GetBrokerConfig(it) => (it.cluster.as_ref(), it.broker.as_ref(), Kind::BrokerConfig),
            Mqadmin::ConsumerProgress(it) => (it.cluster.as_ref(), None, Kind::of_progress(it)),
            Mqadmin::UpdateTopic(it) => {
                (it.brokers.cluster.as_ref(), it.brokers.broker.as_ref(), Kind::TopicUpdated(it.topic.clone()))
            }
            Mqadmin::DeleteTopic(it) => (it.cluster.as_ref(), None, Kind::TopicDeleted(it.topic.clone())),
            Mqadmin::UpdateSubGroup(it) => {
                (it.brokers.cluster.as_ref(), it.brokers.broker.as_ref(), Kind::GroupUpdated(it.group.clone()))
            }
            _ => return None,
        };
        let trimmed = |text: &String| text.trim().to_owned();
        Some(Lines { cluster: cluster.map(trimmed), broker: broker.map(trimmed), kind })
    }

    /// Whether they report a change, which has to be made first.
    pub fn follow_a_change(&self) -> bool {
        matches!(self.kind, Kind::TopicUpdated(_) | Kind::TopicDeleted(_) | Kind::GroupUpdated(_))
    }

    pub async fn print(self, cluster: Cluster) -> Result<()> {
        let admin = &cluster.admin;
        match &self.kind {
            Kind::TopicList => admin.topics().await?.iter().for_each(|topic| say!("{topic}")),
            Kind::TopicRoute(topic) => {
                let route = serde_json::to_string_pretty(&cluster.route(topic).await?)?;
                route.lines().for_each(|line| say!("{}", line.replacen("\": ", "\":", 1)));
            }
            Kind::TopicStatus(topic) => topic_status(&cluster, topic).await?,
            Kind::ClusterList => cluster_list(&cluster).await?,
            Kind::BrokerStatus => {
                for (_, address) in self.members(&cluster).await? {
                    let lead = if self.broker.is_some() { String::new() } else { format!("{address:<24} ") };
                    admin
                        .broker_state(&address)
                        .await?
                        .iter()
                        .for_each(|(key, value)| say!("{lead}{key:<32}: {value}"));
                }
            }
            Kind::BrokerConfig => {
                for (id, address) in self.members(&cluster).await? {
                    let role = if self.broker.is_some() {
                        ""
                    } else if id == 0 {
                        "Master: "
                    } else {
                        "Slave: "
                    };
                    say!("============{role}{address}============");
                    properties::parse(&admin.broker_settings(&address).await?)
                        .iter()
                        .for_each(|(key, value)| say!("{key:<50}=  {value}"));
                    say!("");
                }
            }
            Kind::GroupList => group_list(&cluster).await?,
            Kind::GroupProgress { group, topic, shows_clients } => {
                group_progress(&cluster, group, topic.as_deref(), *shows_clients).await?
            }
            Kind::TopicUpdated(topic) => topic_updated(&cluster, topic, self.broker.is_some()).await?,
            Kind::TopicDeleted(topic) => {
                for name in admin.clusters().await?.cluster_addr_table.keys() {
                    say!("delete topic [{topic}] from cluster [{name}] success.");
                }
                say!("delete topic [{topic}] from NameServer success.");
            }
            Kind::GroupUpdated(group) => group_updated(&cluster, group).await?,
        }
        Ok(())
    }

    /// The id and address of the process that `-b` names, or else of all.
    async fn members(&self, cluster: &Cluster) -> Result<Vec<(i64, String)>> {
        let brokers = cluster.admin.brokers().await?;
        let mut all = Vec::from_iter(brokers.iter().flat_map(|broker| broker.broker_addrs.clone()));
        match &self.broker {
            Some(name) if brokers.iter().any(|broker| broker.broker_name == *name) => all.truncate(1),
            Some(typed) => {
                let address = registered_address(cluster, typed).await.unwrap_or_else(|| typed.clone());
                all.retain(|(_, other)| *other == address);
            }
            None => cluster.name_lost_brokers().await,
        }
        Ok(all)
    }
}

impl Kind {
    fn of_progress(args: &ConsumerProgress) -> Kind {
        let shows_clients = args.show_client.as_ref().is_some_and(|flag| flag.trim().eq_ignore_ascii_case("true"));
        args.group.clone().map_or(Kind::GroupList, |group| Kind::GroupProgress {
            group,
            topic: args.topic.clone(),
            shows_clients,
        })
    }
}

async fn masters(cluster: &Cluster) -> Result<Vec<String>> {
    Ok(cluster.admin.brokers().await?.into_iter().filter_map(|mut broker| broker.broker_addrs.remove(&0)).collect())
}

async fn topic_status(cluster: &Cluster, topic: &str) -> Result<()> {
    cluster.route(topic).await?;
    let queues = cluster.admin.topic_stats(topic).await?.offset_table;
    let traffic = cluster.admin.topic_traffic(topic).await.unwrap_or_default();
    cluster.name_lost_brokers().await;
    say!("{:<32}  {:<4}  {:<20}  {:<20}    #Last Updated", "#Broker Name", "#QID", "#Min Offset", "#Max Offset");
    for (queue, at) in queues {
        let updated = (at.last_update_timestamp > 0)
            .then(|| time_text(Millis(at.last_update_timestamp), Zone::LOCAL).replace('.', ","));
        say!(
            "{:<32}  {:<4}  {:<20}  {:<20}    {}",
            queue.broker_name,
            queue.queue_id,
            at.min_offset,
            at.max_offset,
            updated.unwrap_or_default()
        );
    }
    say!("");
    say!("Topic Put TPS: {:?}", traffic.in_per_second);
    Ok(())
}

async fn cluster_list(cluster: &Cluster) -> Result<()> {
    let line = |cells: [&str; 12]| {
        const WIDTHS: [usize; 12] = [22, 22, 4, 22, 16, 16, 30, 22, 11, 12, 8, 10];
        say!(
            "{}",
            Vec::from_iter(cells.iter().zip(WIDTHS).map(|(cell, width)| format!("{cell:<width$}")))
                .join("  ")
                .trim_end()
        );
    };
    let brokers = cluster.admin.clusters().await?.broker_addr_table;
    cluster.name_lost_brokers().await;
    line([
        "#Cluster Name",
        "#Broker Name",
        "#BID",
        "#Addr",
        "#Version",
        "#InTPS(LOAD)",
        "#OutTPS(LOAD)",
        "#Timer(Progress)",
        "#PCWait(ms)",
        "#Hour",
        "#SPACE",
        "#ACTIVATED",
    ]);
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
            line([
                name,
                broker_name,
                &id.to_string(),
                address,
                text("brokerVersionDesc"),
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
                &number("pageCacheLockTimeMills").to_string(),
                &format!("{hours:.2}"),
                &format!("{:.4}", number("commitLogDiskRatio")),
                &(text("brokerActive") == "true").to_string(),
            ]);
        }
    }
    Ok(())
}

fn first_number(state: &BTreeMap<String, String>, key: &str) -> f64 {
    state.get(key).and_then(|value| value.split(' ').next()?.parse().ok()).unwrap_or(0.0)
}

async fn group_list(cluster: &Cluster) -> Result<()> {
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
        let model = group.model.filter(|_| kind != "PULL").unwrap_or_default().to_uppercase();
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

async fn group_progress(cluster: &Cluster, group: &str, topic: Option<&str>, shows_clients: bool) -> Result<()> {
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
        let host = client(it.client.as_deref().and_then(|id| id.split('@').next()).unwrap_or("N/A"));
        let last = it.last_consumed.map(|time| time_text(time, Zone::LOCAL));
        let last = last.as_deref().and_then(|text| text.split('.').next()).unwrap_or("N/A");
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

async fn topic_updated(cluster: &Cluster, topic: &str, names_broker: bool) -> Result<()> {
    let mut configs = cluster.admin.topic_configs(topic).await.unwrap_or_default();
    let ordered = configs.iter().filter(|(_, it)| it.order);
    let order_conf = Vec::from_iter(ordered.map(|(broker, it)| format!("{broker}:{}", it.write_queue_nums))).join(";");
    if names_broker && !order_conf.is_empty() {
        say!("set broker orderConf. isOrder=true, orderConf=[{order_conf}]");
    }
    masters(cluster).await?.iter().for_each(|master| say!("create topic to {master} success."));
    if !names_broker && !order_conf.is_empty() {
        say!("set cluster orderConf. isOrder=true, orderConf=[{order_conf}]");
    }
    if let Some((_, it)) = configs.pop_first() {
        let letters = [(permission::READ, 'R'), (permission::WRITE, 'W'), (permission::INHERIT, 'X')];
        let perm = String::from_iter(letters.map(|(bit, letter)| if it.perm & bit != 0 { letter } else { '-' }));
        let attributes = attributes_text(&it.attributes);
        say!(
            "TopicConfig [topicName={topic}, readQueueNums={}, writeQueueNums={}, perm={perm}, topicFilterType=SINGLE_TAG, topicSysFlag={}, order={}, attributes={{{attributes}}}]",
            it.read_queue_nums, it.write_queue_nums, it.topic_sys_flag, it.order
        );
    }
    Ok(())
}

async fn group_updated(cluster: &Cluster, group: &str) -> Result<()> {
    masters(cluster).await?.iter().for_each(|master| say!("create subscription group to {master} success."));
    if let Ok(Some(it)) = groups::settings(cluster, group).await {
        let fields = [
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
            ("subscriptionDataSet", or_null(it.subscription_data_set.as_deref().map(subscriptions_text))),
            ("attributes", format!("{{{}}}", attributes_text(&it.attributes))),
        ];
        say!(
            "SubscriptionGroupConfig{{groupName={group}{}}}",
            fields.map(|(key, value)| format!(", {key}={value}")).concat()
        );
    }
    Ok(())
}

fn attributes_text(attributes: &BTreeMap<String, String>) -> String {
    Vec::from_iter(attributes.iter().map(|(key, value)| format!("+{key}={value}"))).join(", ")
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
    format!("[{}]", Vec::from_iter(each).join(", "))
}

fn or_null(text: Option<String>) -> String {
    text.unwrap_or_else(|| "null".to_owned())
}
