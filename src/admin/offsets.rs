//! `metaq offset`: finds offsets by time, and shows consume queue entries.

use anyhow::Result;
use clap::Args;

use crate::admin::messages::place::Place;
use crate::admin::messages::range::{Range, ends};
use crate::admin::text::When;
use crate::admin::{Cluster, record};
use crate::proto::remoting::requests::QueryConsumeQueue;

#[derive(Debug, Args)]
pub struct SearchArgs {
    /// Topic name
    pub topic: String,
    /// Time: `5m` (ago), `12:30`, `2026-11-30`, `2026-11-30 12:30` or milliseconds since 1970
    #[arg(long, value_name = "TIME", allow_hyphen_values = true)]
    pub time: When,
}

#[derive(Debug, Args)]
pub struct EntriesArgs {
    /// Topic name
    topic: String,
    /// Queue id, on the topic's first broker unless --broker selects another
    #[arg(long, value_name = "ID", value_parser = clap::value_parser!(i32).range(0..))]
    queue: i32,
    /// The first offset
    #[arg(long, value_name = "OFFSET", value_parser = clap::value_parser!(i64).range(0..))]
    from: i64,
    /// Show at most this many entries, up to 1024
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(i32).range(1..=1024))]
    max: i32,
    /// Show which entries the filter of this connected group selects
    #[arg(short = 'g', long)]
    group: Option<String>,
}

record! {
    QueueEntry, "no entries";
    broker: String, "BROKER";
    offset: i64, "OFFSET";
    log_offset: i64, "LOG OFFSET";
    size: i32, "SIZE";
    tag_hash: i64, "TAG HASH";
    selected: Option<bool>, "SELECTED";
}

pub async fn entries(cluster: Cluster, args: EntriesArgs) -> Result<Vec<QueueEntry>> {
    let brokers = cluster.route(&args.topic).await?.broker_datas;
    let Some(broker) = brokers.iter().min_by_key(|broker| &broker.broker_name) else {
        return Err(cluster.no_topic(&args.topic).await.into());
    };
    let query = QueryConsumeQueue {
        topic: args.topic.as_str().into(),
        queue_id: args.queue,
        index: args.from,
        count: args.max,
        consumer_group: args.group.as_deref().map(Into::into),
    };
    let found = cluster.admin.read_with(broker, |address| cluster.admin.queue_entries(address, &query)).await?;
    if args.group.is_some()
        && let Some(filter) = &found.filter_data
    {
        cluster.closing_note(format!("note: {filter}"));
    }
    let entries = (0..).zip(&found.queue_data).map(|(at, entry)| QueueEntry {
        broker: broker.broker_name.clone(),
        offset: args.from.saturating_add(at),
        log_offset: entry.physic_offset,
        size: entry.physic_size,
        tag_hash: entry.tags_code,
        selected: args.group.as_ref().map(|_| entry.eval),
    });
    Ok(entries.collect())
}

record! {
    OffsetAtTime, "the topic has no readable queue";
    broker: String, "BROKER";
    queue: i32, "QUEUE";
    begin: i64, "BEGIN";
    offset: i64, "OFFSET";
    end: i64, "END";
    since: i64, "MESSAGES SINCE";
}

pub async fn search(cluster: Cluster, args: SearchArgs) -> Result<Vec<OffsetAtTime>> {
    cluster.route(&args.topic).await?;
    let time = cluster.start_time(args.time)?;
    let full_ranges = ends(&cluster, cluster.admin.queues(&args.topic).await?).await?;
    let offsets = Place::Time(time).offsets_in(&cluster, &full_ranges).await?;
    let mut rows = Vec::new();
    for (Range { queue, from: begin, to: end }, offset) in full_ranges.into_iter().zip(offsets) {
        rows.push(OffsetAtTime {
            broker: queue.broker_name,
            queue: queue.queue_id,
            begin,
            offset,
            end,
            since: end - offset,
        });
    }
    Ok(rows)
}
