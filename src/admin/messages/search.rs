//! Searches the bodies of a whole topic, one bounded page at a time.

use std::time::Duration;

use anyhow::Result;
use clap::Args;
use clap::builder::NonEmptyStringValueParser;

use super::bodies::{BodyArg, contains};
use super::cursor::Cursor;
use super::list::MessageList;
use super::merge::Merge;
use super::place::From;
use super::range::Range;
use super::read::ranges;
use super::records::Message;
use crate::admin::topics::waiting::note_elsewhere;
use crate::admin::{Cluster, record};

/// A page ends after this time, with or without matches, so that its caller can show progress and cancel.
const PAGE_TIME: Duration = Duration::from_secs(1);

#[derive(Debug, Args)]
pub struct SearchMessages {
    /// Topic name
    pub topic: String,
    /// Text that the body contains (UTF-8, case-sensitive)
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    contains: String,
    /// Start position: `begin`, an offset, or a time: `5m` (ago), `12:30`, `2026-11-30 12:30`
    #[arg(long, value_name = "PLACE", default_value = "begin", allow_hyphen_values = true)]
    from: From,
    /// End position, exclusive; same forms as `--from`
    #[arg(long, value_name = "PLACE", allow_hyphen_values = true)]
    to: Option<From>,
    /// Only this queue: `BROKER/NUMBER`, or `NUMBER` for that queue on every broker
    #[arg(long, value_name = "QUEUE")]
    queue: Option<String>,
    /// End the page after N matches
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = clap::value_parser!(u64).range(1..))]
    max: u64,
    /// End the page after reading N messages
    #[arg(long, value_name = "N", default_value_t = 100_000, value_parser = clap::value_parser!(u64).range(1..))]
    read_max: u64,
    /// Resume after an earlier page, with its `next`
    #[arg(long, value_name = "CURSOR")]
    after: Option<Cursor>,
    #[command(flatten)]
    pub body: BodyArg,
}

record! {
    SearchPage, "";
    /// The matches, oldest first.
    messages: Vec<Message>, "";
    /// The number of messages that this page has read. `left` is the number that remain to be read.
    read: u64, "";
    left: i64, "";
    /// The value of `after` for the next page; null at the end.
    next: Option<String>, "";
}

pub async fn search(cluster: Cluster, args: SearchMessages) -> Result<SearchPage> {
    cluster.route(&args.topic).await?;
    let mut parts = ranges(&cluster, &args.topic, args.queue.as_deref(), (Some(args.from), args.to), None).await?;
    parts.sort_by(|one, other| one.queue.cmp(&other.queue));
    let queues: Vec<_> = parts.iter().map(|part| part.queue.clone()).collect();
    let mut cursor = Cursor::resume(&queues, args.after)?;
    for part in &mut parts {
        cursor.narrow(&queues, part);
    }
    let mut found = MessageList::new(&cluster, args.body);
    let mut read = 0;
    let mut merge = Merge::all(&cluster, &args.topic, parts.clone()).await?;
    let deadline = cluster.env.clock.monotonic() + PAGE_TIME;
    while let Some(message) = merge.next().await? {
        read += 1;
        cursor.pass_over(&queues, &message);
        if contains(&message, &args.contains) {
            found.push(message)?;
        }
        if found.len() as u64 >= args.max || read >= args.read_max || cluster.env.clock.monotonic() >= deadline {
            for part in &mut parts {
                cursor.narrow(&queues, part);
            }
            let left: i64 = parts.iter().map(Range::len).sum();
            return Ok(SearchPage {
                messages: found.into_messages(),
                read,
                left,
                next: (left > 0).then(|| cursor.to_string()),
            });
        }
    }
    if found.len() == 0 {
        note_elsewhere(&cluster, &args.topic).await;
    }
    Ok(SearchPage { messages: found.into_messages(), read, left: 0, next: None })
}
