//! `metaq message waiting`: a topic's delayed and timed messages that are not delivered yet.

use anyhow::Result;
use clap::Args;

use super::explain::{is_unknown, whereabouts};
use super::list::MessageList;
use crate::admin::each_broker::of_broker;
use crate::admin::failure::{self, Kind};
use crate::admin::{Cluster, Failure, record};
use crate::client::Received;
use crate::env::Millis;
use crate::proto::body::BrokerData;
use crate::proto::body::whereabouts::{FoundMessage, MessageState};

/// The most pages that are read from one broker. Each covers up to 20,000 delayed messages of all topics.
const PAGES_MAX: usize = 50;
const COUNTED_PAGES_MAX: usize = 3;

#[derive(Debug, Args)]
pub struct ListWaiting {
    /// Topic name
    pub topic: String,
    /// Maximum number of messages per broker; the last sent are shown
    #[arg(long, value_name = "N", default_value_t = 1000, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub max: u32,
}

record! {
    WaitingMessage, "no delayed messages are waiting";
    due: Option<Millis>, "DUE";
    broker: String, "BROKER";
    id: String, "ID";
    offset_id: String, "";
    tag: Option<String>, "TAG";
    keys: Vec<String>, "KEYS";
}

/// Lists the waiting messages, the earliest due first.
pub async fn list(cluster: Cluster, args: ListWaiting) -> Result<Vec<WaitingMessage>> {
    cluster.route(&args.topic).await?;
    let mut rows = Vec::new();
    for broker in cluster.admin.brokers_of(&args.topic).await? {
        let name = &broker.broker_name;
        let mut messages = Vec::new();
        let is_whole = each_page(&cluster, &broker, &args.topic, |page| {
            messages.extend(page);
            messages.len() <= args.max as usize
        });
        if !is_whole.await? {
            cluster.closing_note(format!("warning: {name} may have more; search by key to find one"));
        }
        rows.extend(messages.into_iter().take(args.max as usize).map(
            |FoundMessage { id, offset_id, tag, keys, due, .. }| WaitingMessage {
                due: due.map(Millis),
                broker: name.clone(),
                id,
                offset_id,
                tag,
                keys,
            },
        ));
    }
    cluster.name_lost_brokers().await;
    rows.sort_by_key(|row| row.due);
    Ok(rows)
}

/// Counts the topic's waiting messages among one broker's newest delayed messages. Also returns whether the count is
/// complete.
pub(in crate::admin) async fn count(cluster: &Cluster, broker: &BrokerData, topic: &str) -> (i64, bool) {
    let mut count = 0;
    let mut pages = 0;
    let add = |page: Vec<FoundMessage>| {
        count += page.len() as i64;
        pages += 1;
        pages < COUNTED_PAGES_MAX
    };
    // Ignore a refusal: the right to delete a topic does not include the right to read it.
    let is_whole = each_page(cluster, broker, topic, add).await;
    let is_whole = is_whole.unwrap_or_else(|error| failure::kind(&error) != Kind::Unreachable);
    (count, is_whole)
}

/// Passes pages of waiting messages to `take` while it returns `true`. Returns whether all pages were read.
async fn each_page(
    cluster: &Cluster,
    broker: &BrokerData,
    topic: &str,
    mut take: impl FnMut(Vec<FoundMessage>) -> bool,
) -> Result<bool> {
    let name = &broker.broker_name;
    let mut after = None;
    for _ in 0..PAGES_MAX {
        let page = cluster.admin.waiting_messages(broker, topic, after.as_deref()).await;
        if is_unknown(&page) {
            return Err(
                Failure::refused(format!("{name} cannot list waiting messages: that needs a broker of metaq")).into()
            );
        }
        let page = of_broker(name, page)?;
        after = page.next;
        let wants_more = take(page.messages);
        if !wants_more || after.is_none() {
            return Ok(wants_more);
        }
    }
    Ok(false)
}

/// Adds the messages with this key that are yet to enter the topic, and were stored within `times`. Returns the brokers
/// at which there may be more.
pub(super) async fn add_found(
    cluster: &Cluster,
    (topic, key): (&str, &str),
    times: std::ops::RangeInclusive<Millis>,
    (found, max_per_broker): (&mut MessageList, usize),
) -> Result<Vec<String>> {
    let brokers = cluster.admin.brokers_of(topic).await?;
    let max = max_per_broker.saturating_mul(brokers.len());
    let is_wanted = |it: &&FoundMessage| {
        let waits = matches!(it.state, MessageState::Waiting | MessageState::Due | MessageState::OpenTransaction);
        waits && it.keys.iter().any(|own| own == key) && times.contains(&Millis(it.stored))
    };
    let mut cut_at = Vec::new();
    for broker in brokers {
        let states = match cluster.admin.message_states(&broker, topic, key, None).await {
            Ok(states) => states,
            // Brokers other than metaq's do not know this request.
            answer if is_unknown(&answer) => continue,
            Err(_) => {
                cut_at.push(broker.broker_name);
                continue;
            }
        };
        let waiting = Vec::from_iter(states.messages.iter().filter(is_wanted));
        let room = max.saturating_sub(found.len());
        for message in waiting.iter().take(room) {
            let (state, _) = whereabouts(&broker.broker_name, message, cluster.now());
            let record = cluster.admin.packed_message_by_id(&message.offset_id).await?;
            found.push_waiting(record, topic, state, message.due.map(Millis))?;
        }
        if states.is_waiting_cut || waiting.len() > room {
            cut_at.push(broker.broker_name);
        }
    }
    Ok(cut_at)
}

/// Looks up the newest record of a message that has not entered its topic yet.
pub(super) async fn by_id(cluster: &Cluster, topic: &str, id: &str) -> Option<Received> {
    for broker in cluster.admin.brokers_of(topic).await.ok()? {
        let states = cluster.admin.message_states(&broker, topic, id, None).await.unwrap_or_default();
        if let Some(message) = states.messages.iter().find(|message| message.id == id) {
            return cluster.admin.packed_message_by_id(&message.offset_id).await.ok();
        }
    }
    None
}
