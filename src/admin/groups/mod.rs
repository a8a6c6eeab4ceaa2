//! Consumer groups: their members and settings.

pub mod change;
pub mod lag;
pub mod mode;
pub mod remove;
pub mod reset;

use std::collections::BTreeSet;

use anyhow::Result;
use clap::Args;

use crate::admin::{record, Cluster};
use crate::proto::body::{Connection, ConsumerConnection, MessageModel, SubscriptionGroupConfig};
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

/// A group's settings; none if it has offsets only, which outlive settings.
///
/// # Errors
/// If there is no such group, with the name that was probably meant.
pub async fn settings(cluster: &Cluster, group: &str) -> Result<Option<SubscriptionGroupConfig>> {
    let settings = cluster.admin.groups().await?.remove(group);
    if settings.is_none() && cluster.admin.topics_of_group(group).await?.is_empty() {
        return Err(cluster.no_group(group).await.into());
    }
    Ok(settings)
}

record! {
    /// A consumer group.
    Group, "no groups; a group is created when its first consumer connects";
    group: String, "GROUP";
    members: usize, "MEMBERS";
    /// `clustering` or `broadcasting`, while members are connected.
    model: Option<&'static str>, "MODEL";
    topics: Vec<String>, "TOPICS";
    per_second: f64, "PER SECOND";
    lag: i64, "LAG";
}

pub async fn list(cluster: Cluster, args: ListGroups) -> Result<Vec<Group>> {
    let groups = cluster.admin.groups().await?;
    let groups: Vec<_> = groups.into_keys().filter(|group| args.all || !is_system_group(group)).collect();
    let (mut rows, mut progress) = (Vec::new(), cluster.progress("querying brokers", groups.len() as u64));
    for (done, group) in groups.iter().enumerate() {
        progress(done as u64);
        let members = cluster.admin.consumers(group).await?;
        let topics = cluster.admin.topics_of_group(group).await?;
        let lag = cluster.admin.lag(group, None).await?;
        rows.push(Group {
            group: group.clone(),
            members: members.as_ref().map_or(0, |members| members.connection_set.len()),
            model: members.as_ref().map(model),
            topics: topics.into_iter().collect(),
            per_second: lag.consume_tps,
            lag: lag.total(),
        });
    }
    Ok(rows)
}

fn model(members: &ConsumerConnection) -> &'static str {
    match members.message_model {
        MessageModel::Broadcasting => "broadcasting",
        MessageModel::Clustering => "clustering",
    }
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
    /// The settings are null for a group that has only offsets.
    GroupDetails, "";
    group: String, "group";
    lag: i64, "lag";
    in_flight: i64, "in flight";
    per_second: f64, "per second";
    topics: Vec<String>, "topics";
    model: Option<&'static str>, "model";
    consume_enabled: Option<bool>, "consume enabled";
    broadcast_enabled: Option<bool>, "broadcast enabled";
    from_min_enabled: Option<bool>, "consume from min offset";
    orderly: Option<bool>, "orderly";
    notifies: Option<bool>, "notify on member change";
    read_from: Option<i64>, "pull from broker id";
    read_slowly_from: Option<i64>, "broker id when lagging";
    retries_max: Option<i32>, "max retries";
    retry_queues: Option<i32>, "retry queues";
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
    let settings = settings(&cluster, &args.group).await?;
    let members = cluster.admin.consumers(&args.group).await?;
    let lag = cluster.admin.lag(&args.group, None).await?;
    let topics = cluster.admin.topics_of_group(&args.group).await?;
    let differing = differing(&cluster, &args.group).await?;
    if !differing.is_empty() {
        let warning = "the members of this group have inconsistent subscriptions; some messages may never be delivered";
        cluster.closing_note(format!("warning: {warning}"));
    }
    let subscriptions = members.iter().flat_map(|members| &members.subscription_table).map(|(topic, it)| {
        Subscription { topic: topic.clone(), tags: it.sub_string.clone(), kind: it.expression_type.name().to_owned() }
    });
    let set = settings.as_ref();
    Ok(GroupDetails {
        group: args.group,
        lag: lag.total(),
        in_flight: lag.in_flight(),
        per_second: lag.consume_tps,
        topics: topics.into_iter().collect(),
        model: members.as_ref().map(model),
        consume_enabled: set.map(|set| set.consume_enable),
        broadcast_enabled: set.map(|set| set.consume_broadcast_enable),
        from_min_enabled: set.map(|set| set.consume_from_min_enable),
        orderly: set.map(|set| set.consume_message_orderly),
        notifies: set.map(|set| set.notify_consumer_ids_changed_enable),
        read_from: set.map(|set| set.broker_id),
        read_slowly_from: set.map(|set| set.which_broker_when_consume_slowly),
        retries_max: set.map(|set| set.retry_max_times),
        retry_queues: set.map(|set| set.retry_queue_nums),
        members: members_of(members.iter().flat_map(|members| &members.connection_set)),
        subscriptions: subscriptions.collect(),
        differing,
    })
}

/// The members and what each subscribes to, if that is not the same for all (SUB-1); else nothing.
async fn differing(cluster: &Cluster, group: &str) -> Result<Vec<MemberSubscriptions>> {
    let retry = retry_topic(group);
    let members = cluster.admin.subscriptions(group).await?.into_iter().map(|(member, subscriptions)| {
        let wanted = subscriptions.into_iter().filter(|subscription| subscription.topic != retry);
        let wanted = wanted.map(|subscription| format!("{} {}", subscription.topic, subscription.sub_string));
        MemberSubscriptions { id: member, subscriptions: Vec::from_iter(wanted.collect::<BTreeSet<String>>()) }
    });
    let members: Vec<_> = members.collect();
    let differ = members.windows(2).any(|pair| pair[0].subscriptions != pair[1].subscriptions);
    Ok(if differ { members } else { Vec::new() })
}

pub async fn producers(cluster: Cluster, args: ProducersArgs) -> Result<Vec<GroupMember>> {
    cluster.route(&args.topic).await?;
    Ok(members_of(&cluster.admin.producers(&args.group, &args.topic).await?.connection_set))
}
