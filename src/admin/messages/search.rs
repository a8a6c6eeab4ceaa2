//! Lists or searches a whole topic, one bounded page at a time. A page continues at offsets, so new messages shift none.

use std::collections::VecDeque;
use std::time::Duration;

use anyhow::Result;
use clap::Args;
use clap::builder::NonEmptyStringValueParser;

use super::bodies::{BodyArg, contains};
use super::cursor::Cursor;
use super::list::MessageList;
use super::merge::{Merge, weight};
use super::place::From;
use super::range::Range;
use super::read::{expression, ranges, scanner};
use super::records::Message;
use crate::admin::topics::waiting::note_elsewhere;
use crate::admin::{Cluster, record};
use crate::client::MessageQueue;

/// A page ends after this time, with or without matches, so that its caller can show progress and cancel.
const PAGE_TIME: Duration = Duration::from_secs(1);
/// The factor by which a backward read widens its window in a queue with too few matches.
const WIDENING: i64 = 8;

#[derive(Debug, Args)]
pub struct SearchMessages {
    /// Topic name
    pub topic: String,
    /// Only messages whose body contains this text (UTF-8, case-sensitive)
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    contains: Option<String>,
    /// Only messages with one of these tags: `a || b`
    #[arg(short = 't', long, value_name = "TAGS", default_value = "*")]
    tag: String,
    /// Only messages that match an SQL92 expression, such as `price > 10`
    #[arg(long, value_name = "EXPRESSION", conflicts_with = "tag", value_parser = expression)]
    sql: Option<String>,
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
    /// Begin with the newest messages, and page backwards
    #[arg(long, conflicts_with = "contains")]
    pub newest_first: bool,
    /// Only messages after a cursor: the `next` of an earlier page, or its `end` for those that have arrived since
    #[arg(long, value_name = "CURSOR")]
    after: Option<Cursor>,
    /// Only messages before a cursor: the `next` of an earlier page with `--newest-first`
    #[arg(long, value_name = "CURSOR")]
    before: Option<Cursor>,
    #[command(flatten)]
    pub body: BodyArg,
}

record! {
    SearchPage, "";
    /// The matches: oldest first, unless `newestFirst` is set.
    messages: Vec<Message>, "";
    /// The number of messages that this page has read. `left` is the number that remain to be read.
    read: u64, "";
    left: i64, "";
    /// The value of `after` for the next page, or with `newestFirst` that of `before`; null on the last page.
    next: Option<String>, "";
    /// A cursor after the newest message of all pages.
    end: String, "";
}

pub async fn search(cluster: Cluster, args: SearchMessages) -> Result<SearchPage> {
    cluster.route(&args.topic).await?;
    let mut parts = ranges(&cluster, &args.topic, args.queue.as_deref(), (Some(args.from), args.to), None).await?;
    parts.sort_by(|one, other| one.queue.cmp(&other.queue));
    let queues: Vec<_> = parts.iter().map(|part| part.queue.clone()).collect();
    let after = Cursor::resume(&queues, args.after.clone())?;
    parts.iter_mut().for_each(|part| after.narrow(&queues, part));
    if args.before.is_some() {
        let before = Cursor::resume(&queues, args.before.clone())?;
        parts.iter_mut().for_each(|part| before.cut(&queues, part));
    }
    let end = Cursor::at(&queues, parts.iter().map(|part| part.to.max(part.from))).to_string();
    let unread = total(&parts);

    let mut found = MessageList::new(&cluster, args.body);
    let next = if args.newest_first {
        read_backwards(&cluster, &args, &mut parts, &mut found).await?;
        Cursor::at(&queues, parts.iter().map(|part| part.to))
    } else {
        read_forwards(&cluster, &args, &mut parts, &mut found).await?;
        Cursor::at(&queues, parts.iter().map(|part| part.from))
    };
    let left = total(&parts);
    let follows = args.newest_first && args.after.is_some();
    if found.len() == 0 && left == 0 && !follows {
        note_elsewhere(&cluster, &args.topic).await;
    }
    let next = (left > 0).then(|| next.to_string());
    Ok(SearchPage { messages: found.into_messages(), read: (unread - left) as u64, left, next, end })
}

fn total(parts: &[Range]) -> i64 {
    parts.iter().map(Range::len).sum()
}

fn index_of(parts: &[Range], queue: &MessageQueue) -> Option<usize> {
    parts.binary_search_by(|part| part.queue.cmp(queue)).ok()
}

impl SearchMessages {
    /// The most offsets of one queue that a page covers. The brokers apply a filter, so what they leave out is not counted
    /// as it is read.
    fn span_max(&self, queues: usize) -> i64 {
        let is_filtered = self.sql.is_some() || self.tag.trim() != "*";
        let share = (self.read_max / queues.max(1) as u64).max(self.max);
        i64::try_from(share).ok().filter(|_| is_filtered).unwrap_or(i64::MAX)
    }
}

async fn merged(cluster: &Cluster, args: &SearchMessages, parts: &[Range]) -> Result<Merge> {
    Ok(Merge::new(scanner(cluster, &args.topic, &args.tag, args.sql.as_deref()).await?, parts.to_vec()))
}

/// Reads the oldest page of `parts`, and removes it from them.
async fn read_forwards(
    cluster: &Cluster,
    args: &SearchMessages,
    parts: &mut [Range],
    found: &mut MessageList,
) -> Result<()> {
    let span = args.span_max(parts.len());
    let window = |part: &Range| Range { to: part.to.min(part.from.saturating_add(span)), ..part.clone() };
    let mut merge = merged(cluster, args, &Vec::from_iter(parts.iter().map(window))).await?;
    let deadline = cluster.env.clock.monotonic() + PAGE_TIME;
    let mut read = 0;
    while let Some(message) = merge.next().await? {
        read += 1;
        if args.contains.as_ref().is_none_or(|text| contains(&message, text)) {
            found.push(message)?;
        }
        let is_late = args.contains.is_some() && cluster.env.clock.monotonic() >= deadline;
        if found.len() as u64 >= args.max || read >= args.read_max || is_late {
            break;
        }
    }
    for (queue, offset) in merge.positions() {
        if let Some(at) = index_of(parts, queue) {
            parts[at].from = offset.min(window(&parts[at]).to);
        }
    }
    Ok(())
}

/// Reads the newest page of `parts`, and removes it from them.
///
/// Brokers read only forwards. So this merges a window at the end of each queue and keeps the last matches. It widens
/// each window before which a match may lie that belongs on the page.
async fn read_backwards(
    cluster: &Cluster,
    args: &SearchMessages,
    parts: &mut [Range],
    found: &mut MessageList,
) -> Result<()> {
    let span = args.span_max(parts.len());
    let window = |part: &Range, width: i64| Range { from: part.from.max(part.to - width.min(span)), ..part.clone() };
    let width = i64::try_from(args.max).unwrap_or(i64::MAX);
    let mut windows = Vec::from_iter(parts.iter().map(|part| window(part, width)));
    loop {
        let mut page = VecDeque::new();
        let mut bytes = 0;
        let mut matches = vec![0; parts.len()];
        // For each queue, the offset after its newest match that is too old for the page.
        let mut dropped_to = vec![None; parts.len()];
        let mut merge = merged(cluster, args, &windows).await?;
        while let Some(message) = merge.next().await? {
            let Some(at) = index_of(parts, &message.queue) else { continue };
            matches[at] += 1;
            let excerpt = args.body.excerpt(cluster, message);
            bytes += weight(&excerpt.message);
            page.push_back((at, excerpt));
            if page.len() as u64 > args.max
                && let Some((at, oldest)) = page.pop_front()
            {
                bytes -= weight(&oldest.message);
                dropped_to[at] = Some(oldest.message.offset + 1);
            }
            cluster.limits.check(bytes)?;
        }

        let is_narrow = |at: &usize| {
            windows[*at].len() < parts[*at].len().min(span) && matches[*at] < args.max && dropped_to[*at].is_none()
        };
        let narrow = Vec::from_iter((0..parts.len()).filter(is_narrow));
        if narrow.is_empty() {
            for (at, part) in parts.iter_mut().enumerate() {
                part.to = dropped_to[at].unwrap_or(windows[at].from).min(part.to);
            }
            return page.into_iter().rev().try_for_each(|(_, excerpt)| found.push_excerpt(excerpt));
        }
        for at in narrow {
            windows[at] = window(&parts[at], windows[at].len().saturating_mul(WIDENING));
        }
    }
}
