//! Admin operations on consumer groups. This file lists them, and shows their members and settings.

pub mod change;
pub mod explain;
pub mod idle;
pub mod lag;
pub(crate) mod limit;
pub(crate) mod missed;
pub mod mode;
mod options;
pub(in crate::admin) mod readers;
pub mod remove;
pub mod reset;
pub(in crate::admin) mod retries;
pub(crate) mod skip;
mod undo;
mod unread;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use clap::Args;

use crate::admin::moving::named;
use crate::admin::text::{span, words};
use crate::admin::{Cluster, Failure, note, record};
use crate::broker::lite::LiteGroup;
use crate::broker::throttle::Limit;
use crate::maps::CollectMap;
use crate::proto::body::reports::{GroupReport, GroupSummary, QueueProgress};
use crate::proto::body::{Connection, MessageModel, SubscriptionGroupConfig};
use crate::proto::message::names::retry_topic;
use crate::proto::message::system::is_system_group;
use crate::proto::remoting::version;

#[derive(Debug, Args)]
pub struct ListGroups {
    /// Include system groups
    #[arg(short = 'a', long)]
    pub all: bool,
}

#[derive(Debug, Args)]
pub struct ShowGroup {
    /// Consumer group
    pub group: String,
}

#[derive(Debug, Args)]
pub struct ProducersArgs {
    /// Producer group
    pub group: String,
    /// A topic that the group sends to
    pub topic: String,
}

/// Fetches a group's settings. `None` if it has only offsets, which outlive settings.
///
/// # Errors
/// If there is no such group. The error suggests a similar name.
pub async fn settings(cluster: &Cluster, group: &str) -> Result<Option<SubscriptionGroupConfig>> {
    let brokers = cluster.admin.brokers().await?;
    let reports = cluster.ask_all(&brokers, |broker| cluster.admin.group_settings(broker, group)).await?;
    require_known(cluster, group, &reports).await?;
    Ok(reports.into_iter().filter_map(|(_, report)| report.config).next_back())
}

/// Refuses a group that a pull consumer cannot join, and says if it would get no messages. Asks the first broker that
/// responds.
pub async fn check_pullable(cluster: &Cluster, group: &str) -> Result<()> {
    for broker in cluster.admin.brokers().await.unwrap_or_default() {
        let Ok(report) = cluster.admin.group_settings(&broker, group).await else { continue };
        let Some(config) = report.config else { break };
        // The consumer would repeat its refused pulls for ever.
        if LiteGroup::of(&config).is_some() {
            let failure = Failure::refused(format!("`{group}` is a lite group, which needs a lite consumer"));
            return Err(failure.hint("`--lite NAME` reads one lite topic without a group").into());
        }
        if Limit::of(&config).is_paused {
            let resume = cluster.command(&words!("group resume {}", group));
            note!(cluster, "note: group {group} is paused, so it gets no messages until {resume}");
        }
        break;
    }
    Ok(())
}

fn is_known(report: &GroupReport) -> bool {
    report.config.is_some() || !report.known_topics.is_empty()
}

async fn require_known(cluster: &Cluster, group: &str, reports: &[(String, GroupReport)]) -> Result<()> {
    if reports.iter().any(|(_, report)| is_known(report)) { Ok(()) } else { Err(cluster.no_group(group).await.into()) }
}

/// Fetches each broker's report on a group. Fails if the group does not exist.
async fn reports(cluster: &Cluster, group: &str, topic: Option<&str>) -> Result<Vec<(String, GroupReport)>> {
    let brokers = cluster.admin.brokers().await?;
    let mut reports = cluster.ask_all(&brokers, |broker| cluster.admin.group_report(broker, group, topic)).await?;
    require_known(cluster, group, &reports).await?;
    unread::add_parts(cluster, &brokers, group, &mut reports).await?;
    Ok(reports)
}

/// Sums a count over the brokers that report it.
fn total(reports: &[(String, GroupReport)], count: fn(&GroupReport) -> Option<i64>) -> Option<i64> {
    reports.iter().filter_map(|(_, report)| count(report)).reduce(|sum, count| sum + count)
}

record! {
    /// A consumer group.
    Group, "no groups; a group is created when its first consumer connects";
    group: String, "GROUP";
    members: usize, "MEMBERS";
    /// `clustering` or `broadcasting`, while members are connected.
    model: Option<&'static str>, "MODEL";
    topics: Vec<String>, "TOPICS";
    /// Messages that the members fetch per second.
    per_second: f64, "";
    /// Messages that the members finish per second.
    consumed_per_second: f64, "CONSUMED/S";
    lag: i64, "LAG";
    /// The ms since any master last saw a consumer of the group. Null while members are connected, or if a broker does
    /// not say.
    idle_ms: Option<i64>, "";
    idle: Option<String>, "IDLE";
    /// Whether the group is paused at any broker, which then holds its pulls and receives.
    paused: bool, "";
    /// The group's rate limit, in messages per second.
    rate: Option<i64>, "";
    /// Display text: `paused`, or the rate limit as in `100/s`.
    limit: Option<String>, "LIMIT";
}

pub async fn list(cluster: Cluster, args: ListGroups) -> Result<Vec<Group>> {
    let brokers = cluster.admin.brokers().await?;
    let mut groups = BTreeMap::<String, Vec<GroupSummary>>::new();
    let answers = cluster.ask_each(&brokers, |broker| cluster.admin.group_summaries(broker)).await?;
    cluster.hint_if_partial(answers.iter().any(|(_, answer)| answer.is_partial), "groups");
    let answers: Vec<_> = answers.into_iter().map(|(broker, answer)| (broker, answer.rows)).collect();
    let mut unread = unread::lags(&cluster, &brokers, &answers).await;
    for summary in answers.into_iter().flat_map(|(_, rows)| rows).filter(|it| args.all || !is_system_group(&it.group)) {
        groups.entry(summary.group.clone()).or_default().push(summary);
    }
    let row = |(group, parts): (String, Vec<GroupSummary>)| {
        let members = parts.iter().flat_map(|part| &part.members).collect::<BTreeSet<_>>().len();
        let idle_ms = if members == 0 { parts.iter().map(|part| part.idle_ms).min().flatten() } else { None };
        let is_paused = parts.iter().any(|part| part.is_paused);
        let limit = Limit { is_paused, rate: parts.iter().find_map(|part| part.rate) };
        Group {
            paused: is_paused,
            rate: limit.rate.map(i64::from),
            limit: limit::described(limit),
            members,
            idle_ms,
            idle: idle_ms.map(|ms| span(ms.max(1000))),
            model: (members > 0).then(|| model(parts.iter().any(|part| part.is_broadcasting))),
            topics: own_topics(&group, parts.iter().flat_map(|part| &part.topics)),
            per_second: parts.iter().fold(0.0, |sum, part| sum + part.per_second),
            consumed_per_second: parts
                .iter()
                .fold(0.0, |sum, part| sum + part.finished_per_second.unwrap_or(part.per_second)),
            lag: parts.iter().map(|part| part.lag).sum::<i64>() + unread.remove(&group).unwrap_or(0),
            group,
        }
    };
    Ok(groups.into_iter().map(row).collect())
}

fn model(is_broadcasting: bool) -> &'static str {
    if is_broadcasting { "broadcasting" } else { "clustering" }
}

/// The distinct topics, without the group's retry topic.
fn own_topics<'a>(group: &str, topics: impl Iterator<Item = &'a String>) -> Vec<String> {
    let retry = retry_topic(group);
    topics.filter(|topic| **topic != retry).cloned().collect::<BTreeSet<_>>().into_iter().collect()
}

record! {
    /// A connected client.
    GroupMember, "no clients are connected";
    id: String, "CLIENT";
    address: String, "ADDRESS";
    language: String, "LANGUAGE";
    version: String, "VERSION";
}

fn members_of<'a>(connections: impl IntoIterator<Item = &'a Connection>) -> Vec<GroupMember> {
    let member = |connection: &Connection| GroupMember {
        id: connection.client_id.clone(),
        address: connection.client_addr.clone(),
        language: connection.language.clone(),
        version: version::name(connection.version).to_string(),
    };
    connections.into_iter().map(member).collect()
}

record! {
    /// A consumer group's progress, settings and members. The settings are null for a group that has only offsets.
    GroupDetails, "";
    group: String, "group";
    lag: i64, "lag";
    in_flight: i64, "in flight";
    per_second: f64, "fetched per second";
    consumed_per_second: f64, "consumed per second";
    /// Failed messages whose next delivery is still to come; null at Apache's brokers.
    retries_waiting: Option<i64>, "retries waiting";
    /// Failed deliveries since the masters started.
    failures: Option<i64>, "failures";
    topics: Vec<String>, "topics";
    model: Option<&'static str>, "model";
    /// Whether the group is paused at any broker, which then holds its pulls and receives.
    paused: bool, "paused";
    /// The brokers that still deliver to a paused group, because they have missed its pause.
    not_paused_at: Vec<String>, "";
    /// The brokers that are down. The other values leave them out.
    down: Vec<String>, "";
    /// The group's rate limit, in messages per second.
    rate: Option<i64>, "rate limit per second";
    consume_enabled: Option<bool>, "consume enabled";
    broadcast_enabled: Option<bool>, "broadcast enabled";
    from_min_enabled: Option<bool>, "consume from min offset";
    orderly: Option<bool>, "orderly";
    notifies: Option<bool>, "notify on member change";
    read_from: Option<i64>, "pull from broker id";
    read_slowly_from: Option<i64>, "broker id when lagging";
    retries_max: Option<i32>, "max retries";
    retry_queues: Option<i32>, "retry queues";
    /// The parent topic, if it is a lite group.
    lite_parent: Option<String>, "lite group of";
    /// The group's attributes, each as `KEY=VALUE`.
    attributes: Vec<String>, "attributes";
    members: Vec<GroupMember>, "members";
    subscriptions: Vec<Subscription>, "subscriptions";
    /// All members, if their subscriptions differ; otherwise none.
    differing: Vec<MemberSubscriptions>, "members with inconsistent subscriptions";
}

record! {
    Subscription, "none";
    topic: String, "TOPIC";
    /// The filter expression.
    tags: String, "TAGS";
    kind: String, "KIND";
}

record! {
    MemberSubscriptions, "none";
    id: String, "CLIENT";
    subscriptions: Vec<String>, "SUBSCRIBES TO";
}

pub async fn show(cluster: Cluster, args: ShowGroup) -> Result<GroupDetails> {
    let reports = reports(&cluster, &args.group, None).await?;
    let all = || reports.iter().map(|(_, report)| report);
    let connected: Vec<_> = all().filter_map(|report| report.members.as_ref()).collect();
    let members = connected.iter().flat_map(|it| &it.connection_set).map(|it| (&it.client_id, it)).collect_map();
    let topics = || all().flat_map(|report| &report.topics).filter(|topic| !topic.is_new);
    let queues = || topics().flat_map(|topic| &topic.queues);
    let differing = all().flat_map(|report| report.differing.clone()).collect_map();
    let differing: Vec<_> =
        differing.into_iter().map(|(id, subscriptions)| MemberSubscriptions { id, subscriptions }).collect();
    if !differing.is_empty() {
        let warning = "the members of this group have inconsistent subscriptions; some messages may never be delivered";
        cluster.closing_note(format!("warning: {warning}"));
    }
    let subscriptions = connected.iter().flat_map(|members| &members.subscription_table).collect_map();
    let subscriptions = subscriptions.into_iter().map(|(topic, it)| Subscription {
        topic: topic.clone(),
        tags: it.sub_string.clone(),
        kind: it.expression_type.name().to_owned(),
    });
    let set = all().filter_map(|report| report.config.as_ref()).next_back();
    let limits = || all().filter_map(|report| report.config.as_ref()).map(Limit::of);
    let not_paused_at = limit::not_paused_at(&reports);
    if !not_paused_at.is_empty() {
        cluster.closing_note(format!("warning: the group is not paused at {}", named(&not_paused_at)));
    }
    Ok(GroupDetails {
        paused: limits().any(|limit| limit.is_paused),
        not_paused_at,
        down: Vec::from_iter(cluster.admin.lost_brokers().await),
        rate: limits().find_map(|limit| limit.rate).map(i64::from),
        lag: queues().map(QueueProgress::lag).sum(),
        in_flight: queues().map(QueueProgress::in_flight).sum(),
        per_second: topics().fold(0.0, |sum, topic| sum + topic.per_second),
        consumed_per_second: topics().fold(0.0, |sum, topic| sum + topic.consumed_per_second()),
        retries_waiting: total(&reports, |report| report.retries_waiting),
        failures: total(&reports, |report| report.failures),
        topics: own_topics(&args.group, all().flat_map(|report| &report.known_topics)),
        group: args.group,
        model: connected.first().map(|members| model(members.message_model == MessageModel::Broadcasting)),
        consume_enabled: set.map(|set| set.consume_enable),
        broadcast_enabled: set.map(|set| set.consume_broadcast_enable),
        from_min_enabled: set.map(|set| set.consume_from_min_enable),
        orderly: set.map(|set| set.consume_message_orderly),
        notifies: set.map(|set| set.notify_consumer_ids_changed_enable),
        read_from: set.map(|set| set.broker_id),
        read_slowly_from: set.map(|set| set.which_broker_when_consume_slowly),
        retries_max: set.map(|set| set.retry_max_times),
        retry_queues: set.map(|set| set.retry_queue_nums),
        lite_parent: set.and_then(LiteGroup::of).map(|lite| lite.parent.to_owned()),
        attributes: set.iter().flat_map(|set| &set.attributes).map(|(key, value)| format!("{key}={value}")).collect(),
        members: members_of(members.into_values()),
        subscriptions: subscriptions.collect(),
        differing,
    })
}

pub async fn producers(cluster: Cluster, args: ProducersArgs) -> Result<Vec<GroupMember>> {
    cluster.route(&args.topic).await?;
    Ok(members_of(&cluster.admin.producers(&args.group, &args.topic).await?.connection_set))
}
