//! A position in each queue of a topic: the beginning, the end, an offset or a time.

use std::str::FromStr;

use anyhow::Result;
use futures::{StreamExt, TryStreamExt, stream};

use super::range::Range;
use crate::admin::text::{TIME_DIGITS_MIN, When, Zone, time_meant_by, zoned_text};
use crate::admin::{Cluster, Failure};
use crate::env::{Millis, Retry};
use crate::proto::body::MessageQueue;
use crate::proto::remoting::response;

/// The value of an option such as `--from` or `--to`: a position that applies to every queue of a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum From {
    /// The first message.
    Begin,
    /// After the last message.
    End,
    /// The same offset in every queue.
    Offset(i64),
    /// The first message stored at or after this time.
    Time(When),
}

/// A validated [`From`], with its time resolved to a timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    Begin,
    End,
    Offset(i64),
    Time(Millis),
}

impl FromStr for From {
    type Err = String;

    fn from_str(text: &str) -> Result<From, String> {
        let text = text.trim();
        match text {
            "begin" | "first" | "earliest" => return Ok(From::Begin),
            "end" | "latest" => return Ok(From::End),
            _ => {}
        }
        let is_short = text.len() < TIME_DIGITS_MIN;
        match text.strip_prefix("offset:").or(is_short.then_some(text)).map(str::parse) {
            Some(Ok(offset @ 0..)) => Ok(From::Offset(offset)),
            // A negative offset is ambiguous: RocketMQ's tools write -1 for the end, and other tools count back from
            // the end.
            Some(Ok(_)) => {
                Err("an offset cannot be negative; write `begin`, `end`, or a time such as `5m` (ago)".into())
            }
            _ => text.parse().map(From::Time).map_err(|error: String| format!("{error}, or `begin`, `end`, an offset")),
        }
    }
}

impl From {
    /// Resolves the position at which reading or consuming starts. `queues` are the queues' full ranges.
    ///
    /// # Errors
    /// For an offset beyond the end of all queues, and for a time far in the future.
    pub fn start(self, cluster: &Cluster, queues: &[Range]) -> Result<Place, Failure> {
        match self {
            From::Begin => Ok(Place::Begin),
            From::End => Ok(Place::End),
            From::Offset(offset) => within(offset, queues),
            From::Time(when) => cluster.start_time(when).map(Place::Time),
        }
    }

    /// Refuses a future date or time of day as the target of a reset. It would skip all messages, and was most likely
    /// meant in another time zone.
    pub(in crate::admin) fn refuse_future(self, cluster: &Cluster) -> Result<(), Failure> {
        /// The tolerance for clock skew.
        const AHEAD_MS_MAX: i64 = 10 * 60_000;
        let From::Time(when @ (When::At(_) | When::Local(_) | When::Today { .. })) = self else { return Ok(()) };
        let time = cluster.time(when)?;
        if time <= cluster.now().plus(AHEAD_MS_MAX) {
            return Ok(());
        }
        let [time, now] = [time, cluster.now()].map(|it| zoned_text(it, Zone::LOCAL));
        let failure = Failure::usage(format!("the time was read as {time}, which is in the future: it is {now}"));
        Err(failure.hint("check the time zone (`TZ`); to skip all messages, write `now`"))
    }

    /// Resolves the position at which reading stops. An offset may lie beyond the end of all queues, unless the number
    /// looks like a date or a Unix time.
    pub fn stop(self, cluster: &Cluster, queues: &[Range]) -> Result<Place, Failure> {
        match self {
            From::Offset(offset) if time_meant_by(offset).is_none() => Ok(Place::Offset(offset)),
            From::Time(when) => cluster.time(when).map(Place::Time),
            _ => self.start(cluster, queues),
        }
    }
}

fn within(offset: i64, queues: &[Range]) -> Result<Place, Failure> {
    let end = queues.iter().map(|queue| queue.to).max().unwrap_or(0);
    if offset <= end {
        return Ok(Place::Offset(offset));
    }
    let failure = Failure::usage(format!("`{offset}` was read as an offset, but no queue goes beyond offset {end}"));
    Err(failure.hint(time_meant_by(offset).unwrap_or_else(|| "write `end` for the end of each queue".to_owned())))
}

impl Place {
    /// The offset of this position in a queue, clamped to the offsets that the queue stores (`full_range`).
    pub async fn offset_in(self, cluster: &Cluster, full_range: &Range) -> Result<i64> {
        let offset = match self {
            Place::Begin => full_range.from,
            Place::End => full_range.to,
            Place::Offset(offset) => offset,
            Place::Time(time) => search(cluster, &full_range.queue, time).await?,
        };
        Ok(offset.clamp(full_range.from, full_range.to))
    }

    /// Runs [`Place::offset_in`] for each queue.
    pub async fn offsets_in(self, cluster: &Cluster, full_ranges: &[Range]) -> Result<Vec<i64>> {
        let searches = Vec::from_iter(full_ranges.iter().map(|full_range| self.offset_in(cluster, full_range)));
        stream::iter(searches).buffered(SEARCHES_MAX).try_collect().await
    }

    /// Formats this position as a command-line value that still selects the same messages later. So the end is written
    /// as the time `now`.
    pub fn as_argument(self, now: Millis) -> String {
        match self {
            Place::Begin => "begin".to_owned(),
            Place::End => zoned_text(now, Zone::LOCAL),
            Place::Offset(offset) => format!("offset:{offset}"),
            Place::Time(time) => zoned_text(time, Zone::LOCAL),
        }
    }

    /// Describes the position for a confirmation prompt.
    pub fn described(self, cluster: &Cluster) -> String {
        match self {
            Place::Begin => "the first message".to_owned(),
            Place::End => "the end".to_owned(),
            Place::Offset(offset) => format!("offset {offset}"),
            Place::Time(time) => {
                let ahead = if time > cluster.now() { ", which is in the future" } else { "" };
                format!("the time {}{ahead}", zoned_text(time, Zone::LOCAL))
            }
        }
    }
}

/// The most concurrent searches by time: a broker runs only this many object storage reads at once for one connection.
const SEARCHES_MAX: usize = 4;
const SEARCH_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(30);

/// Finds the offset of the first message stored at or after `time`. Retries on SYSTEM_BUSY, which a broker returns while
/// it is still loading from slow object storage.
pub(in crate::admin) async fn search(cluster: &Cluster, queue: &MessageQueue, time: Millis) -> Result<i64> {
    let mut retry = Retry::every(&cluster.env.clock, SEARCH_TIMEOUT / 100).within(SEARCH_TIMEOUT);
    loop {
        match cluster.admin.search_offset(queue, time.into()).await {
            Err(error) if error.code() == Some(response::SYSTEM_BUSY) && !retry.is_over() => retry.pause().await,
            found => return Ok(found?),
        }
    }
}
