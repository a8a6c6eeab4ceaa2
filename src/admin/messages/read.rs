//! Reads a range of a topic's messages, oldest first, without a consumer group.

use std::collections::VecDeque;

use anyhow::Result;
use clap::Args;

use super::bodies::{unpacked, warn_if_packed, BodyArg, Excerpt};
use super::merge::{weight, Merge};
use super::place::{From, Place};
use super::range::{ends, named, readable, Range};
use super::records::Message;
use crate::admin::text::{count, words};
use crate::admin::{note, Cluster};
use crate::client::Scanner;
use crate::proto::filter::{ExpressionType, Filter, FilterError};

/// Messages of a topic that are read if it is not said where to begin.
const LAST: u64 = 10;

#[derive(Debug, Args)]
pub struct ReadMessages {
    /// Topic name
    pub topic: String,
    /// Start position: `begin`, `end`, an offset, or a time: `5m` (ago), `12:30`, `2026-11-30`, `2026-11-30 12:30`
    #[arg(long, value_name = "PLACE", allow_hyphen_values = true)]
    pub from: Option<From>,
    /// End position, exclusive; same forms as `--from`
    #[arg(long, value_name = "PLACE", allow_hyphen_values = true)]
    pub to: Option<From>,
    /// Show the last N messages
    #[arg(short = 'l', long, value_name = "N", conflicts_with = "from")]
    pub last: Option<u64>,
    /// Stop after N messages
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub max: Option<u64>,
    /// Only messages with one of these tags: `a || b`
    #[arg(short = 't', long, value_name = "TAGS", default_value = "*")]
    pub tag: String,
    /// Only messages that match an SQL92 expression, such as `price > 10 AND region IN ('eu', 'us')`, or a filter
    /// module: `wasm:NAME ARGUMENT`
    #[arg(long, value_name = "EXPRESSION", conflicts_with = "tag", value_parser = expression)]
    pub sql: Option<String>,
    /// Only this queue: `BROKER/NUMBER`, or `NUMBER` for that queue on every broker
    #[arg(long, value_name = "QUEUE")]
    pub queue: Option<String>,
    #[command(flatten)]
    pub body: BodyArg,
}

/// Checks an expression before a broker has to; what brokers are told is its text.
fn expression(text: &str) -> Result<String, FilterError> {
    Filter::compile(&ExpressionType::Sql92, text).map(|_| text.to_owned())
}

/// Gives each message to `take`, up to `max`.
pub async fn each(cluster: &Cluster, args: &ReadMessages, mut take: impl FnMut(Message) -> Result<()>) -> Result<()> {
    cluster.route(&args.topic).await?;
    let mut taken = 0;
    let take = |mut excerpt: Excerpt, _| {
        excerpt.message = unpacked(cluster, excerpt.message)?;
        warn_if_packed(cluster, &excerpt.message);
        taken += 1;
        take(Message::of(excerpt)).map(|()| Some(taken) != args.max)
    };
    read(cluster, args, false, take).await.map(drop)
}

/// Gives each message to `take`, with whether another follows at once, until that wants no more. `max` is the caller's to
/// count. `waits`: the caller goes on to wait for new messages, after the ranges that this returns unless it was stopped.
pub async fn read(
    cluster: &Cluster,
    args: &ReadMessages,
    waits: bool,
    mut take: impl FnMut(Excerpt, bool) -> Result<bool>,
) -> Result<Option<Vec<Range>>> {
    let ranges = ranges(cluster, args).await?;
    let stored: i64 = ranges.iter().map(Range::len).sum();
    if stored == 0 && !waits {
        note!(cluster, "there are no messages to show");
        let send = words!("send {} 'a first message'", args.topic);
        cluster.hint("`--from begin` shows all messages, `--follow` waits for more; send one with", &send);
        return Ok(Some(ranges));
    }
    let (kind, expression) =
        args.sql.as_ref().map_or((ExpressionType::Tag, &args.tag), |sql| (ExpressionType::Sql92, sql));
    let mut merge = Merge::new(Scanner::new(&cluster.client, &args.topic, kind, expression).await?, ranges.clone());
    let last = args.last.or_else(|| args.from.is_none().then_some(LAST));
    let (mut newest, mut bytes, mut has_match) = (VecDeque::new(), 0, false);
    while let Some(message) = merge.next().await? {
        let excerpt = args.body.excerpt(cluster, message);
        has_match = true;
        let Some(last) = last else {
            if !take(excerpt, merge.is_ready())? {
                return Ok(None);
            }
            continue;
        };
        bytes += weight(&excerpt.message);
        newest.push_back(excerpt);
        if newest.len() as u64 > last {
            bytes -= newest.pop_front().map_or(0, |oldest| weight(&oldest.message));
        }
        cluster.limits.check(bytes)?;
    }
    while let Some(excerpt) = newest.pop_front() {
        if !take(excerpt, !newest.is_empty())? {
            return Ok(None);
        }
    }
    if !has_match && !waits {
        let lack = if args.sql.is_some() { "matches the expression" } else { "matches the tag" };
        note!(cluster, "none of the {} in this range {lack}", count(stored, "message"));
    }
    Ok(Some(ranges))
}

/// What to read of each queue.
async fn ranges(cluster: &Cluster, args: &ReadMessages) -> Result<Vec<Range>> {
    let mut queues = readable(cluster, &args.topic).await?;
    if let Some(wanted) = &args.queue {
        queues = named(cluster, &args.topic, queues, wanted)?;
    }
    let wholes = ends(cluster, queues).await?;
    let start = args.from.map(|from| from.start(cluster, &wholes)).transpose()?;
    let stop = args.to.map(|to| to.stop(cluster, &wholes)).transpose()?;
    let mut ranges = Vec::new();
    for whole in wholes {
        let to = stop.unwrap_or(Place::End).offset_in(cluster, &whole).await?;
        let from = match start {
            Some(place) => place.offset_in(cluster, &whole).await?,
            // With a filter the last ones that fit may be anywhere.
            None if args.sql.is_none() && args.tag == "*" => {
                to - i64::try_from(args.last.unwrap_or(LAST)).unwrap_or(i64::MAX)
            }
            None => whole.from,
        };
        ranges.push(Range { from: from.max(whole.from), to, queue: whole.queue });
    }
    Ok(ranges)
}
