//! The output of the `mqadmin` commands that send and look up messages.

use std::collections::BTreeMap;
use std::fmt::Display;

use anyhow::Result;

use super::table::{Table, UNKNOWN, map_text, or_null, time_in_seconds, time_with_millis};
use crate::admin::messages::bodies::{Excerpt, unpacked, warn_if_packed};
use crate::admin::messages::read::{ReadMessages, read};
use crate::admin::messages::saved::Content;
use crate::admin::messages::send::{self, NOT_FLUSHED, NOT_REPLICATED, STORED, SendMessages, SentMessage};
use crate::admin::messages::trace::{self, TraceEvent, TraceMessage};
use crate::admin::messages::{self, FindMessages, ShowMessage};
use crate::admin::text::{count, words};
use crate::admin::{Cluster, Partial};
use crate::cli::support::output::say;
use crate::client::Received;
use crate::proto::message::properties::{KEYS, TAGS};

pub(super) async fn send(cluster: Cluster, args: SendMessages) -> Result<()> {
    let print = |sent: SentMessage| {
        let status = match sent.durability {
            STORED => "SEND_OK",
            NOT_FLUSHED => "FLUSH_DISK_TIMEOUT",
            NOT_REPLICATED => "FLUSH_SLAVE_TIMEOUT",
            _ => "SLAVE_NOT_AVAILABLE",
        };
        let table = Table::begin("  ", [("#Broker Name", -32), ("#QID", -4), ("#Send Result", -22), ("#MsgId", 0)]);
        table.row([&sent.broker, &sent.queue, &status, &sent.id]);
    };
    let bodies = args.bodies.iter().map(|body| Content::of_body(body.clone().into_bytes()));
    send::send(&cluster, &args, bodies, print).await
}

pub(super) async fn by_id(cluster: Cluster, args: ShowMessage) -> Result<()> {
    print_with_offset_id(&cluster, messages::by_id(&cluster, &args).await?)
}

pub(super) async fn by_unique_key(cluster: Cluster, args: ShowMessage) -> Result<()> {
    print_message(&cluster, messages::by_id(&cluster, &args).await?)
}

pub(super) async fn by_offset(cluster: Cluster, args: ReadMessages) -> Result<()> {
    cluster.route(&args.topic).await?;
    let print_first = |first: Excerpt, _| print_with_offset_id(&cluster, first.message).map(|()| false);
    read(&cluster, &args, false, print_first).await.map(drop)
}

fn print_with_offset_id(cluster: &Cluster, message: Received) -> Result<()> {
    say!("{:<20} {}", "OffsetID:", message.offset_message_id());
    print_message(cluster, message)
}

/// Prints a message with its body, as RocketMQ's tool does with `-f`. By default that tool writes the body to a file.
fn print_message(cluster: &Cluster, message: Received) -> Result<()> {
    let it = unpacked(cluster, message)?;
    warn_if_packed(cluster, &it);
    let line = |label: &str, value: &dyn Display| say!("{label:<20} {value}");
    let bracketed = |name: &str| format!("[{}]", or_null(it.property(name).map(str::to_owned)));
    line("Topic:", &it.queue.topic);
    line("Tags:", &bracketed(TAGS));
    line("Keys:", &bracketed(KEYS));
    line("Queue ID:", &it.queue.queue_id);
    line("Queue Offset:", &it.offset);
    line("CommitLog Offset:", &it.physical_offset);
    line("Reconsume Times:", &it.reconsume_times);
    line("Born Timestamp:", &time_with_millis(it.born_at.into()));
    line("Store Timestamp:", &time_with_millis(it.stored_at.into()));
    line("Born Host:", &it.born_host);
    line("Store Host:", &it.store_host);
    line("System Flag:", &it.sys_flag);
    line("Properties:", &map_text(it.all_properties()));
    line("Message Body:", &String::from_utf8_lossy(&it.body));
    Ok(())
}

pub(super) async fn by_key(mut cluster: Cluster, args: FindMessages) -> Result<()> {
    cluster.limits.listed_body_bytes = 0;
    let find = words!("message find {} --key {}", args.topic, args.key);
    let Partial { data: found, outcome } = messages::find(cluster.clone(), args).await?;
    outcome?;
    // A scheduled or half message has no queue and offset in its topic yet.
    let (waiting, stored): (Vec<_>, Vec<_>) = found.iter().partition(|message| message.state.is_some());
    let table = Table::begin(" ", [("#Message ID", -50), ("#QID", 4), ("#Offset", 40)]);
    for it in &stored {
        table.row([&it.id, &it.queue, &it.offset]);
    }
    if !waiting.is_empty() {
        cluster.closing_hint(&format!("see also {} with", count(waiting.len() as i64, "waiting message")), &find);
    }
    Ok(())
}

/// Prints a message's trace: a table for each send, then one for each consumer group with its finished deliveries.
pub(super) async fn trace(cluster: Cluster, args: TraceMessage) -> Result<()> {
    let events = trace::trace(cluster, args).await?;
    let mut deliveries = BTreeMap::<_, Vec<&TraceEvent>>::new();
    // Neither the end of a transaction nor an unfinished delivery has a duration.
    for event in events.iter().filter(|event| event.took_ms.is_some()) {
        if event.what == "consumed" {
            deliveries.entry(&event.group).or_default().push(event);
        } else {
            print_events("Pub", ["#ProducerGroup", "#SendTime"], &[event]);
        }
    }
    for events in deliveries.values() {
        print_events("Sub", ["#ConsumerGroup", "#ConsumerTime"], events);
    }
    Ok(())
}

fn print_events(kind: &str, [group_title, time_title]: [&str; 2], events: &[&TraceEvent]) {
    let table = Table::begin(
        " ",
        [
            ("#Type", -10),
            (group_title, -20),
            ("#ClientHost", -20),
            (time_title, -20),
            ("#CostTimes", -10),
            ("#Status", 0),
        ],
    );
    for it in events {
        let [group, client] = [&it.group, &it.client].map(|text| text.as_deref().unwrap_or(UNKNOWN));
        let took = format!("{}ms", it.took_ms.unwrap_or_default());
        let status = if matches!(&*it.result, "stored" | "consumed") { "success" } else { "failed" };
        table.row([&kind, &group, &client, &time_in_seconds(it.at), &took, &status]);
    }
    say!("");
}
