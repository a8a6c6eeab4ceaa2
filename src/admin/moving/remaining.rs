//! `metaq broker remaining`: checks whether a broker still has messages to deliver, or can be switched off.
//!
//! Messages move between queues, delay levels and the timer. So a broker counts as empty only after two empty scans
//! with the same queue ends. A count that cannot be fetched is unknown, never 0.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use anyhow::Result;
use clap::Args;
use serde::{Deserialize, Serialize};

use super::owed::{self, Queues, Scheduled, lags};
use super::rules::named;
use super::side::Side;
use crate::admin::definition::inventory::is_application_topic;
use crate::admin::failure::story;
use crate::admin::text::{Zone, count, seconds, span, words, zoned_text};
use crate::admin::transactions::{self, State};
use crate::admin::{Cluster, dead_letters, record};
use crate::broker::admin::health::FENCED;
use crate::env::{Canary, Millis};
use crate::maps::CollectMap;
use crate::proto::body::reports::GroupSummary;
use crate::proto::message::system::is_system_group;

#[derive(Clone, Debug, Args)]
pub struct Patience {
    /// How long routes and queue ends must stand still. Clients refresh their routes every 30 s
    #[arg(long, value_name = "DURATION", default_value = "60s", value_parser = seconds)]
    pub settle: Duration,
    /// Do not wait for this group; repeatable
    #[arg(long, value_name = "GROUP")]
    pub ignore_group: Vec<String>,
    /// Give up dead letters, given-up transactions, topics that no group reads, and anything uncountable
    #[arg(long)]
    pub abandon: bool,
}

#[derive(Debug, Args)]
pub struct RemainingArgs {
    /// Broker name
    pub broker: String,
    #[command(flatten)]
    pub patience: Patience,
    /// The `since` of an earlier, empty round, which makes this the second one
    #[arg(long, value_name = "TOKEN")]
    pub since: Option<Since>,
}

/// A digest of a broker's queue ends, and the time at which it was first seen.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Since {
    at: i64,
    digest: u32,
}

impl Since {
    /// Returns `earlier` if the queue ends are unchanged, and otherwise starts anew at `now`.
    pub(super) fn after(earlier: Option<Since>, digest: u32, now: Millis) -> Since {
        earlier.filter(|earlier| earlier.digest == digest && earlier.at <= now.0).unwrap_or(Since { at: now.0, digest })
    }

    pub(super) fn has_lasted(self, time: Duration, now: Millis) -> bool {
        now.0.saturating_sub(self.at) >= time.as_millis() as i64
    }
}

impl fmt::Display for Since {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}.{:08x}", self.at, self.digest)
    }
}

impl FromStr for Since {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Since, Self::Err> {
        let parse = |(at, digest): (&str, &str)| {
            Some(Since { at: at.parse().ok()?, digest: u32::from_str_radix(digest, 16).ok()? })
        };
        text.split_once('.').and_then(parse).ok_or("it is not the `since` of an earlier round")
    }
}

pub(super) fn digest(all: &[Queues]) -> u32 {
    let mut hasher = crc32fast::Hasher::new();
    let ends = all.iter().flat_map(|queues| queues.0.values().flatten()).map(|(_, stored)| stored.end);
    for end in ends.filter(|end| *end > 0) {
        hasher.update(&end.to_be_bytes());
    }
    hasher.finalize()
}

record! {
    Left, "nothing is left";
    /// `sends`, `lag`, `delayed`, `timed`, `pop`, `transactions`, `given up`, `dead letters`, `unread` or `bucket`.
    kind: &'static str, "KIND";
    /// Null if it is unknown, and for `sends`.
    messages: Option<i64>, "MESSAGES";
    /// When the last one is due.
    until: Option<Millis>, "UNTIL";
    /// Whether this keeps the broker from being switched off. False if `ignoreGroup` or `abandon` waives it.
    blocks: bool, "BLOCKS";
    detail: String, "DETAIL";
}

record! {
    Remaining, "";
    /// The broker can be switched off.
    is_done: bool, "";
    /// After a round that found nothing: the token to pass to a second round, at least `settle` later.
    since: Option<String>, "";
    left: Vec<Left>, "";
}

impl Remaining {
    pub fn awaited(&self, patience: &Patience) -> String {
        let line = |left: &Left| match left.messages {
            Some(messages) => format!("{} {messages} ({})", left.kind, left.detail),
            None => format!("{} ({})", left.kind, left.detail),
        };
        match named(self.left.iter().filter(|left| left.blocks).map(line)) {
            nothing if nothing.is_empty() => {
                format!("a second check that finds nothing, after {}", span(patience.settle.as_millis() as i64))
            }
            left => left,
        }
    }
}

/// The pause after a round that took `time`. It limits the load: waiting can last days, and each round queries every
/// topic.
pub fn rest_after(time: Duration) -> Duration {
    (time * 10).min(Duration::from_secs(30))
}

/// Runs one round of the check.
pub async fn remaining(cluster: &Cluster, args: &RemainingArgs) -> Result<Remaining> {
    scan(cluster, &Side::of(cluster, &args.broker).await?, &args.patience, args.since).await
}

pub(super) async fn scan(
    cluster: &Cluster,
    side: &Side,
    patience: &Patience,
    earlier: Option<Since>,
) -> Result<Remaining> {
    let mut round = Round { cluster: cluster.narrowed_to(side.name())?, side, patience, left: Vec::new() };
    let ends = round.count().await;
    round.cluster.client.close().await;
    let now = cluster.now();
    let since = Since::after(earlier, ends?, cluster.now());
    let is_empty = round.left.iter().all(|left| !left.blocks);
    if earlier.is_some_and(|earlier| earlier.digest != since.digest) {
        round.left.push(Left {
            kind: "sends",
            messages: None,
            until: None,
            blocks: true,
            detail: "messages have arrived since the last check".to_owned(),
        });
    }
    let is_done = is_empty && earlier == Some(since) && since.has_lasted(patience.settle, now);
    Ok(Remaining { is_done, since: is_empty.then(|| since.to_string()), left: round.left })
}

struct Round<'a> {
    /// A context that is narrowed to this broker.
    cluster: Cluster,
    side: &'a Side,
    patience: &'a Patience,
    left: Vec<Left>,
}

impl Round<'_> {
    /// Collects the messages and transactions that the broker still holds, and returns a digest of its queue ends, to
    /// compare with the next round's. The ends are read last, so they show a delayed message or a retry that reached
    /// its queue during the round.
    async fn count(&mut self) -> Result<u32> {
        let cluster = &self.cluster.clone();
        let side = self.side;
        let state = cluster.admin.broker_state(&side.master).await?;
        let offsets = side.offsets(cluster).await?;
        let is_metaq = state.contains_key(FENCED);
        let mut sends = Vec::new();
        if side.is_writable() {
            sends.push(words!("it is not drained; see `metaq broker drain {} --dry-run`", side.name()));
        }
        let mut key_queues: Vec<_> = cluster
            .admin
            .key_queues_by_topic()
            .await?
            .into_iter()
            .filter(|(_, list)| list.contains_key(side.name()))
            .collect();
        key_queues.extend(side.has.key_queues.clone().into_iter().filter(|(_, list)| list.contains_key(side.name())));
        let key_queues = key_queues.collect_map();
        if !key_queues.is_empty() {
            sends.push(format!(
                "it has key queues of {}, which `metaq topic update TOPIC --ordered pause` moves",
                named(key_queues.keys())
            ));
        }
        self.left.extend(sends.into_iter().map(|detail| Left {
            kind: "sends",
            messages: None,
            until: None,
            blocks: true,
            detail,
        }));

        self.add("delayed", "delay levels and retries", Ok(owed::delayed(cluster, side, &state).await));
        if !cluster.env.canary(Canary::RemainingSkipsTimers) {
            self.add("timed", "messages with a delivery time", owed::timed(cluster, side, &state).await);
        }
        if !is_metaq {
            self.add(
                "pop",
                "batches that may be unacknowledged",
                owed::check_points(cluster, side, &offsets).await.map(|found| (found, None)),
            );
        }
        for (kind, key) in [
            ("timed", "timerRocksDBEnable"),
            ("pop", "popConsumerKVServiceEnable"),
            ("transactions", "transRocksDBEnable"),
        ] {
            if !is_metaq && side.is_on(key) {
                self.add(kind, "", Err(anyhow::anyhow!("{key} keeps them in RocksDB")));
            }
        }
        if side.has_bucket() {
            let detail = "only this broker can read and expire the messages in its bucket".to_owned();
            self.left.push(Left { kind: "bucket", messages: None, until: None, blocks: false, detail });
        }
        self.transactions().await;
        self.dead_letters().await;
        self.broadcasts().await;

        let queues = Queues::of(cluster, side, side.has.topics.keys()).await?;
        let mut behind = lags(&queues, &offsets);
        if is_metaq {
            // Also use the consume stats: the offset table lags behind the POP ledgers, and lacks removed queues.
            for (group, topics) in
                cluster.admin.broker_progress(&side.master, false).await?.consume_stats_list.into_iter().flatten()
            {
                if is_system_group(&group) {
                    continue;
                }
                for stats in &topics {
                    let Some(topic) = stats.offset_table.keys().next().map(|queue| &queue.topic) else { continue };
                    let begin = |queue: i32| {
                        queues.0.get(topic).and_then(|stored| stored.get(&queue)).map_or(0, |stored| stored.start)
                    };
                    let lag = stats
                        .offset_table
                        .iter()
                        .map(|(queue, at)| (at.broker_offset - at.consumer_offset.max(begin(queue.queue_id))).max(0))
                        .sum();
                    let known = behind.entry((group.clone(), topic.clone())).or_default();
                    *known = (*known).max(lag);
                }
            }
        }
        for ((group, topic), lag) in behind {
            self.push("lag", lag, !self.patience.ignore_group.contains(&group), format!("group {group} in {topic}"));
        }
        let mut lite = if is_metaq { side.lite_reports(cluster, side.has.topics.values()).await? } else { Vec::new() };
        lite.retain(|(_, report)| !report.groups.is_empty());
        for (topic, report) in &lite {
            let detail = format!("in lite topics of {topic} that have no subscriber");
            self.push("unread", report.unsubscribed as i64, !self.patience.abandon, detail);
        }
        let is_counted = |topic: &str| is_application_topic(topic) && lite.iter().all(|(parent, _)| *parent != topic);
        for (topic, messages) in queues.unread(&offsets).into_iter().filter(|(topic, _)| is_counted(topic)) {
            self.push("unread", messages, !self.patience.abandon, format!("no group has an offset in {topic}"));
        }
        Ok(digest(&[queues]))
    }

    async fn transactions(&mut self) {
        let found = transactions::scan(&self.cluster, |_| true).await;
        let counted = found.map(|all| {
            [State::Open, State::GivenUp].map(|state| all.iter().filter(|it| it.state == state).count() as i64)
        });
        let given_up = counted.as_ref().map_or(0, |[_, given_up]| *given_up);
        self.add("transactions", "see `metaq txn list`", counted.map(|[open, _]| (open, None)));
        self.push("given up", given_up, !self.patience.abandon, "see `metaq txn list`".to_owned());
    }

    async fn broadcasts(&mut self) {
        match self.cluster.admin.group_summaries(&self.side.broker).await {
            Err(error) => self.add("lag", "", Err(error.into())),
            Ok(groups) => {
                let is_awaited =
                    |it: &GroupSummary| it.is_broadcasting && !self.patience.ignore_group.contains(&it.group);
                for GroupSummary { group, .. } in groups.rows.into_iter().filter(is_awaited) {
                    self.add(
                        "lag",
                        "",
                        Err(anyhow::anyhow!("the members of group {group} keep their offsets themselves")),
                    );
                }
            }
        }
    }

    async fn dead_letters(&mut self) {
        match dead_letters::list(self.cluster.clone(), Default::default()).await {
            Err(error) => self.add("dead letters", "", Err(error)),
            Ok(groups) => {
                for row in groups {
                    let blocks = !self.patience.abandon && !self.patience.ignore_group.contains(&row.group);
                    let group = format!("group {}", row.group);
                    match row.new {
                        Some(open) => self.push("dead letters", open, blocks, group),
                        None => self.add("dead letters", "", Err(anyhow::anyhow!("no right to those of {group}"))),
                    }
                }
            }
        }
    }

    fn push(&mut self, kind: &'static str, messages: i64, blocks: bool, detail: String) {
        if messages > 0 {
            self.left.push(Left { kind, messages: Some(messages), until: None, blocks, detail });
        }
    }

    fn add(&mut self, kind: &'static str, detail: &str, found: Result<Scheduled>) {
        self.left.push(match found {
            Ok((..=0, _)) => return,
            Ok((messages, until)) => {
                Left { kind, messages: Some(messages), until, blocks: true, detail: detail.to_owned() }
            }
            Err(error) => Left {
                kind,
                messages: None,
                until: None,
                blocks: !self.patience.abandon,
                detail: format!("unknown: {}", story(&error)),
            },
        });
    }
}

/// Adds a note on the broker's delayed and timed messages, which a list of lags does not show. It omits what the caller
/// may not query.
pub async fn note_scheduled(cluster: &Cluster, broker: &str) {
    let Ok(side) = Side::without_tables(cluster, broker).await else { return };
    let Ok(state) = cluster.admin.broker_state(&side.master).await else { return };
    let all = [
        ("delayed message", Ok(owed::delayed(cluster, &side, &state).await)),
        ("timed message", owed::timed(cluster, &side, &state).await),
    ];
    for (what, found) in all {
        if let Ok((messages @ 1.., until)) = found {
            let until = until.map_or_else(String::new, |until| format!(", until {}", zoned_text(until, Zone::LOCAL)));
            cluster.closing_note(format!("note: {broker} also holds {}{until}", count(messages, what)));
        }
    }
    if !side.is_writable() {
        cluster.closing_hint("see whether it can be switched off with", &words!("broker remaining {}", broker));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_time_to_settle_begins_anew_when_an_end_moves_or_the_clock_is_set_back() {
        let first = Since::after(None, 7, Millis(1_000));
        assert_eq!(first.to_string().parse(), Ok(first));
        let lasted = |digest, now| {
            Since::after(Some(first), digest, Millis(now)).has_lasted(Duration::from_secs(1), Millis(now))
        };
        assert_eq!([lasted(7, 1_999), lasted(7, 2_000), lasted(8, 2_000), lasted(7, 0)], [false, true, false, false]);
    }
}
