//! Deletes topics, and counts what goes with them.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use clap::Args;
use futures::future::try_join_all;

use super::groups_of;
use crate::admin::each_broker::ROUTE_CHANGES_AT_ONCE;
use crate::admin::failure::{self, Kind};
use crate::admin::groups::remove::members_of;
use crate::admin::messages::waiting;
use crate::admin::moving::rules::named;
use crate::admin::text::count;
use crate::admin::transactions::{self, Open};
use crate::admin::{Cluster, Extent, Failure, Plan, note, record};
use crate::client::Error;
use crate::proto::body::{BrokerData, TopicRouteData};
use crate::proto::marks::{Edit, Row};
use crate::proto::message::properties::REAL_TOPIC;
use crate::proto::message::system::is_system_topic;
use crate::proto::remoting::response;

#[derive(Clone, Debug, Args)]
pub struct DeleteTopic {
    /// Topic name
    pub topic: String,
    /// Keep the list of key queues (see `metaq topic order`) for a later topic of this name
    #[arg(long)]
    pub keep_order: bool,
}

record! {
    /// The queues and messages that a deletion removes at one broker.
    DeletedQueues, "nothing";
    topic: String, "TOPIC";
    broker: String, "BROKER";
    queues: i64, "QUEUES";
    messages: i64, "MESSAGES";
    /// Delayed messages, which are dropped when they are due.
    waiting: i64, "WAITING";
    /// Transactions that are neither committed nor rolled back. They can no longer be committed.
    transactions: i64, "TRANSACTIONS";
}

/// The number of unresolved transactions, by broker and topic.
#[derive(Default)]
pub(in crate::admin) struct Transactions {
    counts: BTreeMap<(String, String), i64>,
    are_unknown: bool,
}

impl Transactions {
    pub async fn of(cluster: &Cluster, is_deleted: impl Fn(&str) -> bool) -> Transactions {
        let mut counts = BTreeMap::new();
        let mut are_unknown = false;
        if cluster.shows_plan() {
            let found = transactions::scan(cluster, |half| half.property(REAL_TOPIC).is_some_and(&is_deleted)).await;
            are_unknown = found.is_err();
            if are_unknown {
                note!(cluster, "note: open transactions are not counted, because they cannot be read");
            }
            for Open { message, id, .. } in found.unwrap_or_default() {
                *counts.entry((message.queue.broker_name.clone(), id.real_topic().to_owned())).or_default() += 1;
            }
        }
        Transactions { counts, are_unknown }
    }
}

/// What goes with a topic at one broker.
pub(in crate::admin) struct Contents {
    row: DeletedQueues,
    has_all_waiting: bool,
    pub extent: Extent,
}

impl Contents {
    pub async fn of(
        cluster: &Cluster,
        broker: &BrokerData,
        topic: &str,
        transactions: &Transactions,
    ) -> Result<Contents, Error> {
        let queues = cluster.admin.topic_stats_on(broker, topic).await?.offset_table;
        let (waiting, has_all_waiting) =
            if cluster.shows_plan() { waiting::count(cluster, broker, topic).await } else { (0, true) };
        let broker = broker.broker_name.clone();
        let mut extent = Extent::default();
        extent.count("uncounted transactions", transactions.are_unknown.into());
        extent.count(format_args!("{topic} {broker} uncounted"), (!has_all_waiting).into());
        let transactions = transactions.counts.get(&(broker.clone(), topic.to_owned())).copied().unwrap_or(0);
        // One count, because a waiting message that becomes due only moves into a queue.
        let ends: i64 = queues.values().map(|ends| ends.max_offset).sum();
        extent.count(format_args!("{topic} {broker}"), ends + waiting + transactions);
        let messages = queues.values().map(|ends| ends.max_offset - ends.min_offset).sum();
        let queues = queues.len() as i64;
        let row = DeletedQueues { topic: topic.to_owned(), broker, queues, messages, waiting, transactions };
        Ok(Contents { row, has_all_waiting, extent })
    }

    pub fn described(&self) -> String {
        described(std::slice::from_ref(&self.row), self.has_all_waiting)
    }
}

/// As in `3 messages and 1 open transaction`.
fn described(rows: &[DeletedQueues], has_all_waiting: bool) -> String {
    let sum = |part: fn(&DeletedQueues) -> i64| rows.iter().map(part).sum();
    let mut text = count(sum(|row| row.messages), "message");
    if let waiting @ 1.. = sum(|row| row.waiting) {
        text +=
            &format!(" and {}{}", if has_all_waiting { "" } else { "at least " }, count(waiting, "waiting message"));
    }
    if let transactions @ 1.. = sum(|row| row.transactions) {
        text += &format!(" and {}", count(transactions, "open transaction"));
    }
    text
}

/// Deletes topics at all masters and NameServers. With `keeps_key_queues`, their key queues stay, as with RocketMQ's
/// `deleteTopic`.
pub(in crate::admin) async fn delete_everywhere(
    cluster: &Cluster,
    topics: &[String],
    keeps_key_queues: bool,
) -> Result<()> {
    cluster.admin.refuse_deletion_at_one_broker()?;
    let delete =
        async |_: &BrokerData, master: &str| Ok(cluster.admin.delete_topics_on(master, topics).await.map(|()| true)?);
    let edits = topics.iter().map(|topic| (Row::Topic(topic.clone()), Edit::Delete));
    cluster.change_every_group(edits.collect(), delete).await?;
    for part in topics.chunks(ROUTE_CHANGES_AT_ONCE) {
        try_join_all(part.iter().map(|topic| cluster.admin.delete_routes(topic))).await?;
        if !keeps_key_queues {
            try_join_all(part.iter().map(|topic| cluster.admin.drop_key_queues(topic))).await?;
        }
    }
    Ok(())
}

pub async fn delete(cluster: Cluster, args: DeleteTopic) -> Result<Plan<Vec<DeletedQueues>>> {
    const GROUPS_ASKED_MAX: usize = 100;
    if is_system_topic(&args.topic) {
        return Err(Failure::refused(format!("`{}` is a system topic", args.topic)).into());
    }
    let route = match cluster.route(&args.topic).await {
        // A deletion drops the NameServers' key queues last, and may have been interrupted before that.
        Err(error) if failure::kind(&error) == Kind::NotFound && !args.keep_order => {
            cluster.admin.fixed_queues(&args.topic).await?.map(|_| TopicRouteData::default()).ok_or(error)?
        }
        route => route?,
    };
    let mut extent = Extent::of([&args.topic]);
    let transactions = Transactions::of(&cluster, |topic| topic == args.topic).await;
    let mut changes = Vec::new();
    let mut is_whole = true;
    for broker in &route.broker_datas {
        match Contents::of(&cluster, broker, &args.topic, &transactions).await {
            Err(error) if error.code() == Some(response::TOPIC_NOT_EXIST) => {}
            contents => {
                let contents = contents?;
                is_whole &= contents.has_all_waiting;
                extent.join(contents.extent);
                changes.push(contents.row);
            }
        }
    }
    changes.sort_by(|one, other| one.broker.cmp(&other.broker));
    let groups = if changes.is_empty() { Vec::new() } else { groups_of(&cluster, &args.topic).await? };
    let consumed = if groups.is_empty() { String::new() } else { format!(", consumed by {}", groups.join(", ")) };
    let mut clients = Vec::new();
    for group in groups.iter().take(GROUPS_ASKED_MAX) {
        // Ignore a refusal: the right to delete a topic gives no right to its groups.
        clients.extend(members_of(&cluster, group).await.unwrap_or_default());
    }
    let connected =
        if clients.is_empty() { String::new() } else { format!("; connected consumers: {}", named(clients)) };
    let clusters: BTreeSet<_> = route.broker_datas.iter().map(|broker| broker.cluster.as_str()).collect();
    let place = match clusters.len() {
        0 | 1 => cluster.place(),
        _ => format!(" in clusters {}", clusters.into_iter().collect::<Vec<_>>().join(" and ")),
    };
    let what = format!(
        "delete topic {}{place}{} with {}{consumed}{connected}{}",
        args.topic,
        cluster.context(),
        described(&changes, is_whole),
        cluster.unseen(&mut extent).await
    );
    Ok(Plan::within(extent, what, changes, async move {
        delete_everywhere(&cluster, std::slice::from_ref(&args.topic), args.keep_order).await?;
        note!(cluster, "deleted topic {}{place}", args.topic);
        Ok(())
    }))
}
