//! `metaq group missed`: lists the messages that a consumer group was owed and never got, redelivers or dismisses them.

pub(crate) mod redeliver;
mod replays;

use std::collections::BTreeMap;
use std::ops::Range as Offsets;

use anyhow::Result;
use clap::Args;
use clap::builder::PossibleValuesParser;

use super::require_known;
use crate::admin::each_broker::of_broker;
use crate::admin::messages::range::is_queue;
use crate::admin::moving::named;
use crate::admin::text::{count, option, words};
use crate::admin::unfinished::{Note, Progress};
use crate::admin::{Cluster, Extent, Failure, Needs, Partial, Plan, note, record};
use crate::client::MessageQueue;
use crate::env::Millis;
use crate::proto::body::BrokerData;
use crate::proto::body::misses::{EndMisses, LITE_QUEUE, Miss, MissCause, QueueMisses};
use crate::proto::body::reports::GroupReport;

/// Which of a group's missed messages.
#[derive(Clone, Debug, Args)]
pub(crate) struct Selection {
    /// Consumer group
    pub group: String,
    /// Only messages of this topic
    #[arg(long)]
    topic: Option<String>,
    /// Only messages that were missed for this cause; may be repeated
    #[arg(long, value_parser = PossibleValuesParser::new(MissCause::ALL.map(MissCause::name)))]
    cause: Vec<String>,
    /// Only messages of this queue: `BROKER/NUMBER`, `NUMBER` on every broker, or `BROKER/LITE_TOPIC`
    #[arg(long, value_name = "QUEUE", requires = "topic")]
    queue: Option<String>,
    /// Only the listed ranges that overlap these offsets of the queue, as in `40..59`. Each range is taken whole
    #[arg(long, value_name = "FROM..TO", requires = "queue", value_parser = offsets)]
    offsets: Option<Offsets<i64>>,
}

fn offsets(text: &str) -> Result<Offsets<i64>, &'static str> {
    let parsed = text.split_once("..").and_then(|(from, to)| Some(from.parse::<i64>().ok()?..to.parse().ok()?));
    parsed.filter(|it| 0 <= it.start && it.start <= it.end).ok_or("expected two rising offsets, such as 40..59")
}

/// Widens an empty range to one offset. A range that stands for several lite topics can be empty.
fn at_least_one(offsets: Offsets<i64>) -> Offsets<i64> {
    offsets.start..offsets.end.max(offsets.start.saturating_add(1))
}

#[derive(Debug, Args)]
pub(crate) struct MissedArgs {
    #[command(flatten)]
    pub of: Selection,
    /// Deliver the messages to this group, and to no other
    #[arg(long)]
    pub redeliver: bool,
    /// Take the messages off the record without delivering them
    #[arg(long, conflicts_with = "redeliver")]
    pub dismiss: bool,
}

record! {
    /// Offsets of one queue that a group has missed.
    MissedRange, "no missed messages";
    topic: String, "TOPIC";
    broker: String, "BROKER";
    /// Null for messages of lite topics.
    queue: Option<i32>, "QUEUE";
    /// The lite topic whose offsets these are. Null also if the range stands for several.
    lite_topic: Option<String>, "LITE TOPIC";
    from: i64, "FROM";
    /// The offset after the last missed message.
    to: i64, "TO";
    /// The number of missed messages. It differs from `to - from` if the broker has merged ranges.
    count: i64, "COUNT";
    /// `retention`, `removedQueue`, `refusedSendBack`, `notFollowed`, `lateStart` or `seek`.
    cause: &'static str, "CAUSE";
    /// When the broker last added to the range.
    time: Millis, "TIME";
}

record! {
    Dismissed, "";
    /// The number of messages that were taken off the record.
    dismissed: i64, "";
}

/// A range of offsets that the group has missed (a *miss*), and the queue that the range is in.
#[derive(Clone, Debug)]
struct Missed {
    queue: MessageQueue,
    miss: Miss,
}

impl Missed {
    fn len(&self) -> i64 {
        (self.miss.to - self.miss.from).max(0)
    }

    fn is_merged(&self) -> bool {
        self.miss.count != self.len()
    }

    /// The part of the range that lies within `offsets`. It may be empty.
    fn within(&self, offsets: Offsets<i64>) -> Missed {
        let from = self.miss.from.max(offsets.start);
        let to = self.miss.to.min(offsets.end).max(from);
        let miss = Miss { from, to, count: self.miss.count.min(to - from), ..self.miss.clone() };
        Missed { queue: self.queue.clone(), miss }
    }

    /// Whether `--queue` selects the range. `BROKER/*` is one that stands for several lite topics.
    fn is_in_queue(&self, name: &str) -> bool {
        if self.queue.queue_id != LITE_QUEUE {
            return is_queue(&self.queue, name);
        }
        let lite_topic = self.miss.lite.as_ref().map_or("*", |lite| lite.name.as_str());
        name == format!("{}/{lite_topic}", self.queue.broker_name)
    }

    fn overlaps(&self, offsets: Offsets<i64>) -> bool {
        let own = at_least_one(self.miss.from..self.miss.to);
        let other = at_least_one(offsets);
        own.start < other.end && other.start < own.end
    }

    /// The key of the range's queue and cause in a plan's extent.
    fn key(&self) -> String {
        let MissedRange { topic, broker, lite_topic, cause, .. } = self.row();
        format!("{topic} {broker}/{} {} {cause}", self.queue.queue_id, lite_topic.unwrap_or_default())
    }

    /// The parts of the range that a confirmed plan has shown. One of lite topics cannot be divided.
    fn shown_in(&self, shown: &Extent) -> Vec<Missed> {
        let Some(offsets) = shown.offsets(&self.key()) else { return Vec::new() };
        let own = self.miss.from..self.miss.to;
        if self.queue.queue_id == LITE_QUEUE {
            return vec![self.clone()];
        }
        offsets.overlapping(&own).map(|offsets| self.within(offsets.clone())).collect()
    }

    fn row(&self) -> MissedRange {
        let Miss { from, to, count, cause, time, .. } = self.miss;
        MissedRange {
            topic: self.queue.topic.clone(),
            broker: self.queue.broker_name.clone(),
            queue: Some(self.queue.queue_id).filter(|id| *id != LITE_QUEUE),
            lite_topic: self.miss.lite.as_ref().map(|lite| lite.name.clone()),
            from,
            to,
            count,
            cause: cause.name(),
            time,
        }
    }
}

fn rows(ranges: &[Missed]) -> Vec<MissedRange> {
    ranges.iter().map(Missed::row).collect()
}

fn extent_of(ranges: &[Missed]) -> Extent {
    let mut extent = Extent::default();
    extent.count("messages", messages_in(ranges));
    for range in ranges {
        extent.add(range.key(), at_least_one(range.miss.from..range.miss.to));
    }
    extent
}

fn messages_in(ranges: &[Missed]) -> i64 {
    ranges.iter().map(|it| it.miss.count).sum()
}

/// Warns that taking a miss in a removed queue off the record moves the group's position past it.
fn warn_of_removed_queues(cluster: &Cluster, ranges: &[Missed]) {
    if ranges.iter().any(|range| range.miss.cause == MissCause::RemovedQueue) {
        note!(
            cluster,
            "warning: the group moves past the messages in removed queues, and does not get them from there if the queues return"
        );
    }
}

/// What the masters have recorded for one group.
struct Recorded {
    masters: Vec<BrokerData>,
    /// Each master's report, with its broker name.
    reports: Vec<(String, GroupReport)>,
    /// The selected misses, sorted by queue and offset.
    ranges: Vec<Missed>,
    /// The missed messages of the selected topics, of any cause, whose ranges did not fit the reports.
    unlisted: i64,
}

impl Selection {
    fn options(&self) -> String {
        let causes = self.cause.iter().map(|cause| option("cause", &Some(cause)));
        let offsets = self.offsets.as_ref().map(|it| format!("{}..{}", it.start, it.end));
        let place = option("queue", &self.queue) + &option("offsets", &offsets);
        option("topic", &self.topic) + &String::from_iter(causes) + &place
    }

    /// The command with this selection, and with `--redeliver` or `--dismiss` as its `action`.
    fn line(&self, action: &str) -> String {
        format!("{}{} {action}", words!("group missed {}", self.group), self.options())
    }

    /// The subject of the note of an unfinished command. Both actions share it, so that a dismissal also finishes an
    /// interrupted redelivery.
    fn subject(&self) -> String {
        format!("missed:{}{}", self.group, self.options())
    }

    fn note(&self, action: &str, steps: usize) -> Note {
        Note { subject: self.subject(), line: self.line(action), steps }
    }

    fn selects(&self, range: &Missed) -> bool {
        self.topic.as_ref().is_none_or(|only| *only == range.queue.topic)
            && (self.cause.is_empty() || self.cause.iter().any(|name| name == range.miss.cause.name()))
            && self.queue.as_ref().is_none_or(|name| range.is_in_queue(name))
            && self.offsets.clone().is_none_or(|offsets| range.overlaps(offsets))
    }

    /// Fetches the group's recorded misses from all masters.
    ///
    /// # Errors
    /// If a master is down or keeps no record, unless `--partial` was given and another one has a record.
    async fn read(&self, cluster: &Cluster) -> Result<Recorded> {
        let masters = cluster.every_group(Needs::Master).await?;
        let report_of = async |master: &BrokerData, address: &str| {
            let name = &master.broker_name;
            // Only the report on all topics shows whether the members consume one of them in order.
            let mut report = of_broker(name, cluster.admin.group_report(master, &self.group, None).await)?;
            // A slave counts no retries, and its copy of the record may be old.
            if report.retries_waiting.is_none() && cluster.admin.is_no_living_master(name, address).await {
                return Err(Failure::unreachable(format!("{address} is no longer the master of {name}")).into());
            }
            // The ranges of other topics may have filled the report.
            if self.topic.is_some() && report.missed_unlisted > 0 {
                let of_topic = cluster.admin.group_report(master, &self.group, self.topic.as_deref()).await;
                let of_topic = of_broker(name, of_topic)?;
                report.missed = of_topic.missed;
                report.missed_unlisted = of_topic.missed_unlisted;
            }
            anyhow::Ok((name.clone(), report))
        };
        let reports = masters.iter().map(|master| cluster.read_master(master, &report_of));
        let reports = futures::future::try_join_all(reports).await?;
        require_known(cluster, &self.group, &reports).await?;
        require_records(cluster, &reports)?;

        let mut ranges = Vec::new();
        for (broker, report) in &reports {
            for QueueMisses { topic, queue, misses } in report.missed.iter().flatten() {
                let queue = MessageQueue { topic: topic.clone(), broker_name: broker.clone(), queue_id: *queue };
                let all = misses.iter().map(|miss| Missed { queue: queue.clone(), miss: miss.clone() });
                ranges.extend(all.filter(|range| self.selects(range)));
            }
        }
        if let Some(shown) = &cluster.confirmed {
            ranges = ranges.iter().flat_map(|range| range.shown_in(shown)).collect();
        }
        ranges.sort_by(|left, right| (&left.queue, left.miss.from).cmp(&(&right.queue, right.miss.from)));
        // A misspelt topic must not read as one without misses.
        let is_known = |topic: &String| reports.iter().any(|(_, report)| report.known_topics.contains(topic));
        if let Some(topic) = self.topic.as_ref().filter(|topic| ranges.is_empty() && !is_known(topic)) {
            cluster.route(topic).await?;
        }
        // `--offsets` asks only for listed ranges.
        let is_complete = self.offsets.is_some() && !ranges.is_empty();
        let unlisted = if is_complete { 0 } else { reports.iter().map(|(_, report)| report.missed_unlisted).sum() };
        Ok(Recorded { masters, reports, ranges, unlisted })
    }
}

fn require_records(cluster: &Cluster, reports: &[(String, GroupReport)]) -> Result<()> {
    let without = Vec::from_iter(reports.iter().filter(|(_, report)| report.missed.is_none()).map(|(name, _)| name));
    if without.is_empty() {
        return Ok(());
    }
    let what = format!("no record of missed messages is kept at {}", named(&without));
    let has_others = without.len() < reports.len();
    if has_others && cluster.accepts_partial() {
        note!(cluster, "warning: {what}, so its messages are left out");
        return Ok(());
    }
    let failure = Failure::refused(what).hint("a master of Apache RocketMQ keeps none");
    Err(if has_others { failure.hint("`--partial` takes the other masters") } else { failure }.into())
}

impl Recorded {
    /// Fails if there are misses that did not fit into the reports, so that a redelivery or dismissal cannot cover
    /// them.
    fn require_all_listed(&self) -> Result<()> {
        if self.unlisted == 0 {
            return Ok(());
        }
        let failure = Failure::refused(format!("the brokers did not list {}", further(self.unlisted)));
        Err(failure
            .hint("they are listed once the others are redelivered or dismissed; then repeat the command")
            .into())
    }

    /// Has the masters take these ranges off their records.
    async fn end(&self, cluster: &Cluster, group: &str, ranges: &[Missed], progress: &Progress) -> Result<()> {
        for broker in &self.masters {
            let mut by_queue = BTreeMap::<&MessageQueue, Vec<Miss>>::new();
            for range in ranges.iter().filter(|range| range.queue.broker_name == broker.broker_name) {
                by_queue.entry(&range.queue).or_default().push(range.miss.clone());
            }
            if !by_queue.is_empty() {
                end_at(cluster, broker, group, by_queue).await?;
                progress.step_done();
            }
        }
        Ok(())
    }

    /// Checks the caller's rights: sends each master a request that removes nothing, but needs the same rights as
    /// removing these ranges.
    async fn probe(&self, cluster: &Cluster, group: &str, ranges: &[Missed]) -> Result<()> {
        for broker in &self.masters {
            let here = ranges.iter().filter(|range| range.queue.broker_name == broker.broker_name);
            let by_queue = BTreeMap::from_iter(here.map(|range| (&range.queue, Vec::new())));
            if !by_queue.is_empty() {
                end_at(cluster, broker, group, by_queue).await?;
            }
        }
        Ok(())
    }
}

async fn end_at(
    cluster: &Cluster,
    broker: &BrokerData,
    group: &str,
    by_queue: BTreeMap<&MessageQueue, Vec<Miss>>,
) -> Result<()> {
    let queues = by_queue.into_iter().map(|(queue, misses)| QueueMisses {
        topic: queue.topic.clone(),
        queue: queue.queue_id,
        misses,
    });
    let request = EndMisses { group: group.to_owned(), queues: queues.collect() };
    let end = async |broker: &BrokerData, master: &str| {
        of_broker(&broker.broker_name, cluster.admin.end_misses_on(master, &request).await)
    };
    cluster.at_master(broker, || false, end).await
}

fn further(messages: i64) -> String {
    count(messages, "further missed message")
}

pub(crate) async fn list(cluster: Cluster, args: Selection) -> Result<Vec<MissedRange>> {
    let recorded = args.read(&cluster).await?;
    if recorded.ranges.is_empty() {
        recorded.require_all_listed()?;
        return Ok(Vec::new());
    }
    if recorded.unlisted > 0 {
        cluster.closing_note(format!("warning: the brokers did not list {}", further(recorded.unlisted)));
    }
    if cluster.caller().is_at_terminal() {
        if recorded.ranges.iter().any(|range| range.miss.cause != MissCause::Retention) {
            cluster.closing_hint("deliver them to the group with", &args.line("--redeliver"));
        }
        cluster.closing_hint("if the group does not need them, use", &args.line("--dismiss"));
    }
    Ok(rows(&recorded.ranges))
}

pub(crate) async fn dismiss(cluster: Cluster, args: Selection) -> Result<Plan<Vec<MissedRange>, Partial<Dismissed>>> {
    let recorded = args.read(&cluster).await?;
    let dismissed = messages_in(&recorded.ranges);
    let data = Dismissed { dismissed };
    if recorded.ranges.is_empty() {
        recorded.require_all_listed()?;
        note!(cluster, "there is nothing to dismiss");
        return Ok(cluster.nothing_to_do(args.subject(), Partial { data, outcome: Ok(()) }).await);
    }
    warn_of_removed_queues(&cluster, &recorded.ranges);
    let messages = count(dismissed, "missed message");
    let what = format!("dismiss {messages} of group {}", args.group);
    Ok(Plan::within(extent_of(&recorded.ranges), what, rows(&recorded.ranges), async move {
        let has_ranges =
            |it: &&BrokerData| recorded.ranges.iter().any(|range| range.queue.broker_name == it.broker_name);
        let note = args.note("--dismiss", recorded.masters.iter().filter(has_ranges).count());
        let end = async |progress: &Progress| recorded.end(&cluster, &args.group, &recorded.ranges, progress).await;
        cluster.with_note(note, end).await?;
        note!(cluster, "dismissed {messages}");
        Ok(Partial { data, outcome: recorded.require_all_listed() })
    }))
}
