//! `metaq dlq list`: counts each group's dead letters.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use clap::Args;
use futures::stream::{self, StreamExt, TryStreamExt};

use super::marks::{DeadQueue, State};
use crate::admin::moving::rules::named;
use crate::admin::record::known_time;
use crate::admin::{Cluster, record};
use crate::client::{IN_FLIGHT, MessageQueue, Wanted};
use crate::env::Millis;
use crate::proto::body::BrokerData;
use crate::proto::body::reports::TopicReport;
use crate::proto::message::names::{dlq_topic, group_of_dlq_topic, is_dlq_topic, marks_topic};
use crate::proto::message::system::is_system_group;

record! {
    /// The dead letters of one group.
    #[derive(Default)]
    DeadLetterQueue, "no dead letters";
    group: String, "GROUP";
    messages: Option<i64>, "MESSAGES";
    /// The number of dead letters that were neither redriven nor discarded.
    new: Option<i64>, "NOT REDRIVEN";
    discarded: Option<i64>, "DISCARDED";
    newest: Option<Millis>, "NEWEST";
    /// The user may watch the group, but not its dead letters. Only then are the numbers null.
    denied: bool, "";
}

#[derive(Debug, Default, Args)]
pub struct ListDeadLetters {
    /// Only this consumer group
    group: Option<String>,
}

pub async fn list(cluster: Cluster, args: ListDeadLetters) -> Result<Vec<DeadLetterQueue>> {
    let only = args.group.as_deref().map(dlq_topic);
    let brokers = cluster.admin.brokers().await?;
    let wanted = Wanted { figures: Some(&is_dlq_topic), waiting: false };
    let reports =
        cluster.ask_each(&brokers, |broker| cluster.admin.topic_reports(broker, only.as_deref(), wanted)).await?;
    // A report on one topic is partial also if that topic does not exist.
    let is_partial =
        reports.iter().any(|(_, topics)| topics.is_partial && only.is_none() || topics.rows.iter().any(lacks_figures));
    cluster.hint_if_partial(is_partial, "dead letters");
    let denied = match args.group {
        _ if !is_partial => BTreeSet::new(),
        Some(group) => BTreeSet::from([group]),
        None => denied_groups(&cluster, &brokers).await?,
    };

    let mut rows = BTreeMap::<String, DeadLetterQueue>::new();
    for (broker, topics) in &reports {
        let names: BTreeSet<&str> = topics.rows.iter().map(|topic| topic.config.topic_name.as_str()).collect();
        let dead = topics
            .rows
            .iter()
            .filter_map(|topic| Some((group_of_dlq_topic(&topic.config.topic_name)?, topic.figures.as_ref()?)))
            .filter(|(group, _)| !denied.contains(*group));
        let queues =
            dead.flat_map(|(group, figures)| (0..).zip(&figures.queues).map(move |(id, ends)| (group, id, ends)));
        let read = queues.map(|(group, queue_id, ends)| {
            let queue = MessageQueue { topic: dlq_topic(group), broker_name: broker.clone(), queue_id };
            let has_marks = only.is_some() || names.contains(marks_topic(group).as_str());
            let read = DeadQueue::read(&cluster, group, queue, ends.min_offset..ends.max_offset, has_marks);
            async move { anyhow::Ok((group, ends, read.await?)) }
        });
        for (group, ends, dead) in stream::iter(read).buffered(IN_FLIGHT).try_collect::<Vec<_>>().await? {
            let row = rows
                .entry(group.to_owned())
                .or_insert_with(|| DeadLetterQueue { group: group.to_owned(), ..Default::default() });
            *row.messages.get_or_insert(0) +=
                [State::Open, State::Redriven, State::Discarded].map(|state| dead.count(state)).iter().sum::<i64>();
            *row.new.get_or_insert(0) += dead.count(State::Open);
            *row.discarded.get_or_insert(0) += dead.count(State::Discarded);
            row.newest = row.newest.max(dead.newest(known_time(ends.last_update_timestamp)));
        }
    }
    if let Some(first) = denied.first() {
        let groups = named(denied.iter().cloned());
        cluster.closing_note(format!("note: this user may not see the dead letters of these groups: {groups}"));
        let topic = dlq_topic(first);
        cluster.closing_note(format!("hint: reading them needs the right Sub on Topic:{topic}, and a redrive Pub too"));
    }
    for group in denied {
        rows.insert(group.clone(), DeadLetterQueue { group, denied: true, ..Default::default() });
    }
    Ok(rows.into_values().collect())
}

/// Whether this is a dead-letter topic of which the user may see only the name.
fn lacks_figures(topic: &TopicReport) -> bool {
    is_dlq_topic(&topic.config.topic_name) && topic.figures.is_none()
}

/// The groups that the user may watch, and whose dead letters it may not.
async fn denied_groups(cluster: &Cluster, brokers: &[BrokerData]) -> Result<BTreeSet<String>> {
    let summaries = cluster.ask_each(brokers, |broker| cluster.admin.group_summaries(broker)).await?;
    let groups = summaries.into_iter().flat_map(|(_, summaries)| summaries.rows);
    Ok(groups.filter(|it| it.hides_dead_letters && !is_system_group(&it.group)).map(|it| it.group).collect())
}
