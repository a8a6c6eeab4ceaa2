//! Deleting a group, or its offsets in a topic.

use anyhow::Result;
use clap::Args;

use super::change::refuse_system_group;
use super::lag::{lag_of, QueueLag};
use super::{require_known, settings};
use crate::admin::each_broker::{of_broker, only_master};
use crate::admin::moving::rules::named;
use crate::admin::text::{count, words};
use crate::admin::{note, topics, Cluster, Failure, Plan};
use crate::broker::lite::LiteGroup;
use crate::client::Error;
use crate::proto::body::reports::TopicProgress;
use crate::proto::body::BrokerData;
use crate::proto::marks::{Edit, Row};
use crate::proto::message::names::{dlq_topic, marks_topic, retry_topic};

#[derive(Debug, Args)]
pub struct DeleteGroup {
    /// Consumer group
    pub group: String,
    /// Keep the consumer offsets for a later group of this name
    #[arg(long)]
    pub keep_offsets: bool,
    /// Also delete the group's retry topic and dead-letter topic
    #[arg(long, conflicts_with = "only_broker")]
    pub with_topics: bool,
}

/// The topics of a group's retries, dead letters and their marks, as far as they exist.
async fn own_topics(cluster: &Cluster, group: &str) -> Result<Vec<String>> {
    let mut topics = Vec::new();
    for topic in [retry_topic(group), dlq_topic(group), marks_topic(group)] {
        match cluster.admin.route(&topic).await {
            Ok(_) => topics.push(topic),
            Err(Error::NoRoute { .. }) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(topics)
}

/// Each with its address, for the plan of a deletion.
pub(in crate::admin) async fn members_of(cluster: &Cluster, group: &str) -> Result<Vec<String>> {
    let members = cluster.admin.consumers(group).await?.into_iter().flat_map(|members| members.connection_set);
    Ok(members.map(|member| format!("{} at {}", member.client_id, member.client_addr)).collect())
}

pub(in crate::admin) async fn delete_everywhere(
    cluster: &Cluster,
    groups: &[String],
    with_offsets: bool,
) -> Result<()> {
    let edit = if with_offsets { Edit::Delete } else { Edit::DeleteSettings };
    let delete = async |_: &BrokerData, master: &str| {
        Ok(cluster.admin.delete_groups_on(master, groups, with_offsets).await.map(|()| true)?)
    };
    let edits = groups.iter().map(|group| (Row::Group(group.clone()), edit));
    cluster.change_every_group(edits.collect(), delete).await.map(drop)
}

pub async fn delete(cluster: Cluster, args: DeleteGroup) -> Result<Plan<Vec<QueueLag>>> {
    refuse_system_group(&args.group)?;
    settings(&cluster, &args.group).await?;
    let members = members_of(&cluster, &args.group).await?;
    let members_count = members.len();
    let changes = lag_of(&cluster, &args.group, None).await?.queues;
    let topics = if args.with_topics { own_topics(&cluster, &args.group).await? } else { Vec::new() };
    let also: String = topics.iter().map(|topic| format!(" and topic {topic}")).collect();
    let offsets = if args.keep_offsets { "" } else { " with its offsets" };
    let connected = if members_count > 0 {
        format!("; connected members: {members_count} ({})", named(members))
    } else {
        String::new()
    };
    let what = format!("delete group {}{offsets}{also}{}{}{connected}", args.group, cluster.place(), cluster.context());
    Ok(Plan::new(what, changes, async move {
        delete_everywhere(&cluster, std::slice::from_ref(&args.group), !args.keep_offsets).await?;
        for topic in &topics {
            topics::change::delete_everywhere(&cluster, std::slice::from_ref(topic), false).await?;
        }
        note!(cluster, "deleted group {}{also}{}", args.group, cluster.place());
        if members_count > 0 {
            note!(cluster, "note: members are still connected and may recreate the group; stop them first");
        }
        Ok(())
    }))
}

#[derive(Debug, Args)]
pub struct ForgetTopic {
    /// Consumer group
    pub group: String,
    /// Topic name
    pub topic: String,
}

pub async fn forget(cluster: Cluster, ForgetTopic { group, topic }: ForgetTopic) -> Result<Plan<Vec<QueueLag>>> {
    refuse_system_group(&group)?;
    let masters = cluster.every_master().await?;
    let brokers = Vec::from_iter(masters.iter().map(|(broker, _)| only_master(broker)));
    let reports = cluster.ask_all(&brokers, |broker| cluster.admin.group_report(broker, &group, None)).await?;
    require_known(&cluster, &group, &reports).await?;
    if reports
        .iter()
        .flat_map(|(_, report)| &report.members)
        .any(|members| members.subscription_table.contains_key(&topic))
    {
        let failure = Failure::refused(format!(
            "members of group `{group}` subscribe to `{topic}`, and would commit offsets again"
        ));
        return Err(failure.hint("stop them, or take the topic out of their subscriptions").into());
    }
    if reports.iter().all(|(_, report)| !report.known_topics.contains(&topic)) {
        return Err(Failure::not_found(format!("group `{group}` has no offsets in `{topic}`")).into());
    }
    let is_of_topic = |it: &&TopicProgress| it.topic == topic;
    let parts = reports.iter().flat_map(|(broker, report)| {
        report.topics.iter().chain(&report.left_topics).filter(is_of_topic).flat_map(|it| QueueLag::all_of(broker, it))
    });
    let changes = Vec::from_iter(parts);
    let unread = count(changes.iter().map(|queue| queue.lag).sum(), "unread message");
    // The record of changes has only offsets in queues, and a lite group cannot be reset.
    let is_lite = reports.iter().filter_map(|(_, report)| report.config.as_ref()).any(|it| LiteGroup::of(it).is_some());
    let warning = if is_lite { "; for a lite group that cannot be undone" } else { "" };
    let what = format!("drop the offsets of group {group} in topic {topic}{}, with {unread}{warning}", cluster.place());
    Ok(Plan::new(what, changes, async move {
        for (broker, master) in &masters {
            of_broker(&broker.broker_name, cluster.admin.forget_offsets_on(master, &group, &topic).await)?;
        }
        note!(cluster, "dropped the offsets of group {group} in topic {topic}");
        if !is_lite {
            cluster.hint("put them back with", &words!("group reset {} {} --undo", group, topic));
        }
        Ok(())
    }))
}
