//! `metaq group reset` and `clone`: move a consumer group's offsets to a position, or copy another group's.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;
use clap::Args;

use super::limit::mention_rate;
use super::retries::{Retries, waiting};
use super::settings;
use super::undo::{label_requests, last_move};
use crate::admin::failure::{self, Kind};
use crate::admin::messages::place::{From, Place};
use crate::admin::messages::range::{Range, ends, named, require_all_queues};
use crate::admin::text::{count, flag, option, span, words};
use crate::admin::unfinished::{Note, Progress};
use crate::admin::{Cluster, Extent, Failure, Needs, Plan, note, record};
use crate::broker::lite::LiteGroup;
use crate::client::{Error, MessageQueue, ResetTo};
use crate::env::Millis;
use crate::proto::body::group_history::Readers;
use crate::proto::body::{BrokerData, MessageModel};

#[derive(Clone, Debug, Args)]
pub struct ResetArgs {
    /// Consumer group
    pub group: String,
    /// Topic name
    pub topic: String,
    /// Target position: `begin`, `end`, an offset, or a time: `5m` (ago), `12:30`, `2026-11-30 12:30`
    #[arg(long, value_name = "PLACE", allow_hyphen_values = true, required_unless_present = "undo")]
    pub to: Option<From>,
    /// Put the offsets back to where they were before the last reset, clone or deletion
    #[arg(long, conflicts_with_all = ["to", "queue", "rewind_only"])]
    pub undo: bool,
    /// Only this queue: `BROKER/NUMBER`, or `NUMBER` for that queue on every broker
    #[arg(long, value_name = "QUEUE")]
    pub queue: Option<String>,
    /// Never skip messages: leave a queue unchanged if the target is ahead of the consumer offset
    #[arg(long)]
    pub rewind_only: bool,
}

impl ResetArgs {
    fn subject(&self) -> String {
        offsets_subject(&self.group, Some(&self.topic)) + &option("queue", &self.queue)
    }

    fn note(&self, place: Place, now: Millis, steps: usize) -> Note {
        let line = words!("group reset {} {} --to {}", self.group, self.topic, place.as_argument(now));
        let line = line + &option("queue", &self.queue) + &flag("rewind-only", self.rewind_only);
        Note { subject: self.subject(), line, steps }
    }
}

/// The [`Note::subject`] of a command that moves a group's offsets in one topic, or in all.
pub(super) fn offsets_subject(group: &str, topic: Option<&str>) -> String {
    format!("offsets:{group}{}", topic.map_or_else(String::new, |topic| format!(":{topic}")))
}

record! {
    /// A reset in one queue.
    QueueReset, "nothing";
    broker: String, "BROKER";
    queue: i32, "QUEUE";
    begin: i64, "BEGIN";
    end: i64, "END";
    /// The group's offset before the reset, and after it. A broadcasting group has no offset before it.
    now: Option<i64>, "CURRENT";
    then: i64, "NEW";
    /// Messages that are delivered again; negative for those that are skipped.
    again: i64, "REWIND";
}

impl QueueReset {
    fn of(full_range: &Range, now: Option<i64>, then: i64) -> QueueReset {
        let Range { queue, from: begin, to: end } = full_range.clone();
        // Messages that have expired are neither repeated nor skipped.
        let again = now.map_or(0, |now| now.clamp(begin, end) - then);
        QueueReset { broker: queue.broker_name, queue: queue.queue_id, begin, end, now, then, again }
    }

    /// The keys of the queue's target, of its skipped offsets and of its replay in a plan's extent.
    fn keys(&self) -> [String; 3] {
        ["target", "skip", "replay"].map(|part| format!("{}/{} {part}", self.broker, self.queue))
    }

    /// This reset with the target that a confirmed plan has shown, where the end of the queue or a time such as `5m`
    /// has moved on. `None` if that was a skip, and the group has passed the target by itself.
    fn pinned(self, full_range: &Range, shown: &Extent) -> Option<QueueReset> {
        let [target, _, replay] = self.keys();
        let Some(then) = shown.offsets(&target).and_then(|offsets| offsets.first()) else { return Some(self) };
        let reset = QueueReset::of(full_range, self.now, then.start.clamp(self.begin, self.end));
        (reset.again <= 0 || shown.offsets(&replay).is_some()).then_some(reset)
    }
}

/// A replay is bounded by its target alone, because a group that runs goes on until the confirmation. So a plan also
/// allows one where the group has yet to leave the target.
fn extent_of(cluster: &Cluster, changes: &[QueueReset]) -> Extent {
    let mut extent = Extent::default();
    for reset @ QueueReset { end, then, again, .. } in changes {
        let [target, skip, replay] = reset.keys();
        extent.add(target, *then..then + 1);
        extent.add(skip, then + again..*then);
        if *again > 0 || *again == 0 && then < end && cluster.confirmed.is_none() {
            extent.name(replay);
        }
    }
    extent
}

pub async fn reset(mut cluster: Cluster, args: ResetArgs) -> Result<Plan<Vec<QueueReset>, Vec<QueueReset>>> {
    require_all_queues(&cluster, &args.topic).await?;
    settings(&cluster, &args.group).await.map_err(|error| hint_at_creation(&cluster, &args.group, error))?;
    let brokers = cluster.route(&args.topic).await?.broker_datas;
    let mut queues = cluster.admin.queues(&args.topic).await?;
    if let Some(queue_name) = &args.queue {
        queues = named(&cluster, &args.topic, queues, queue_name)?;
    }
    let full_ranges = ends(&cluster, queues).await?;
    let is_broadcasting = broadcasts(&cluster, &brokers, &args.group, &args.topic).await?;
    if is_broadcasting && (args.to.is_none() || args.rewind_only) {
        let failure = Failure::refused(unknown_positions(&args.group));
        let reset = cluster.command(&words!("group reset {} {} --to PLACE", args.group, args.topic));
        return Err(failure.hint(format!("{reset} moves all members to one place")).into());
    }
    Retries::at(&cluster, &brokers, &args.group).await.warn_beside(&cluster, &args.group, &args.topic);
    let Some(to) = &args.to else { return undo(cluster, args, full_ranges).await };
    if is_broadcasting {
        note!(
            cluster,
            "warning: {}; the reset may skip or repeat messages, and cannot be undone",
            unknown_positions(&args.group)
        );
    }
    label_requests(&mut cluster, &args);
    let place = to.start(&cluster, &full_ranges)?;
    if !args.rewind_only {
        to.refuse_future(&cluster)?;
    }
    let mut of_topic = match place {
        _ if args.queue.is_some() || args.rewind_only => None,
        Place::Begin => Some(ResetTo::Begin),
        Place::End => Some(ResetTo::End),
        Place::Time(time) => Some(ResetTo::Time(time.into())),
        Place::Offset(_) => None,
    };
    if full_ranges.is_empty() && of_topic.is_none() {
        let failure = Failure::refused(format!("topic `{}` has no readable queue", args.topic));
        return Err(failure.hint(cluster.command(&words!("topic show {}", args.topic)) + " shows why").into());
    }
    let mut changes = Vec::new();
    let mut targets = Vec::new();
    let mut repeated = 0;
    let mut skipped = 0;
    let offsets = place.offsets_in(&cluster, &full_ranges).await?;
    // Some of Apache's brokers would take the reset of one queue for a reset of the topic to its start. There, a target
    // that has moved makes the plan out of date.
    let mut shown = cluster.confirmed.clone();
    for broker in &brokers {
        if shown.is_some() && !cluster.admin.is_metaq(broker, &args.group).await? {
            shown = None;
        }
    }
    for (full_range, then) in full_ranges.into_iter().zip(offsets) {
        let now = if is_broadcasting { None } else { cluster.admin.position(&args.group, &full_range.queue).await? };
        let mut reset = QueueReset::of(&full_range, now, then);
        if let Some(shown) = &shown {
            let pinned = reset.pinned(&full_range, shown);
            // A broker would resolve the place anew.
            of_topic = of_topic.filter(|_| pinned.as_ref().is_some_and(|pinned| pinned.then == then));
            let Some(pinned) = pinned else { continue };
            reset = pinned;
        }
        if args.rewind_only && now.is_none_or(|now| reset.then >= now) {
            continue;
        }
        repeated += reset.again.max(0);
        skipped += (-reset.again).max(0);
        targets.push((full_range.queue, reset.then));
        changes.push(reset);
    }
    if args.rewind_only && targets.is_empty() {
        note!(cluster, "nothing was changed: group {} is not past that position in any queue", args.group);
        return Ok(cluster.nothing_to_do(args.subject(), changes).await);
    }
    if of_topic.is_none() && targets.is_empty() {
        note!(cluster, "nothing was changed: group {} is past that position already", args.group);
        return Ok(cluster.nothing_to_do(args.subject(), changes).await);
    }
    let note = args.note(place, cluster.now(), if of_topic.is_some() { brokers.len() } else { targets.len() });
    // If this is the command line that `cluster health` showed, continue the interrupted command, so that an undo
    // restores the offsets from before both runs.
    let continued = cluster.stored_note(&note.subject).await.filter(|it| it.line == cluster.note_line(&note));
    if let Some(name) = continued.and_then(|it| it.recorded_as) {
        cluster.admin = cluster.admin.for_line(name);
    }
    mention_rate(&cluster, &args.group, repeated).await;
    let is_filtered = cluster.shows_plan() && describe_readers(&cluster, &args, &brokers, repeated).await;
    let mut extent = extent_of(&cluster, &changes);
    if of_topic.is_some() && cluster.shows_plan() {
        show_removed_queues(&cluster, &args, &brokers, &changes, &mut extent).await?;
    }
    let up_to = if is_filtered { "up to " } else { "" };
    let group = args.group.clone();
    let topic = format!("topic {}{}", args.topic, cluster.place());
    let to = place.described(&cluster);
    let again = format!("{up_to}{}", count(repeated, "message"));
    let skip = format!("{up_to}{}", count(skipped, "message"));
    let what = match (repeated, skipped) {
        (0, 0) => format!("reset group {group} in {topic} to {to}"),
        (_, 0) => format!("make group {group} replay {again} of {topic}, from {to}"),
        (0, _) => format!("make group {group} skip {skip} of {topic}, up to {to}"),
        _ => format!("make group {group} replay {again} of {topic} and skip {skip}, to resume at {to}"),
    };
    Ok(Plan::within(extent, what, changes.clone(), async move {
        match of_topic {
            Some(to) => reset_brokers(&cluster, &args, &brokers, to, note).await?,
            None => reset_queues(&cluster, &args.group, &targets, note).await?,
        }
        cluster.closing_note(format!("group {group} was reset in {topic} to {to}"));
        cluster.closing_hint("see its lag with", &words!("group lag {}", group));
        Ok(changes)
    }))
}

/// Names the removed queues that a POP group has not finished. The reset of a whole topic moves it there too.
async fn show_removed_queues(
    cluster: &Cluster,
    args: &ResetArgs,
    brokers: &[BrokerData],
    changes: &[QueueReset],
    extent: &mut Extent,
) -> Result<()> {
    let report_of = |broker| cluster.admin.group_report(broker, &args.group, Some(&args.topic));
    for (broker, report) in cluster.ask_all(brokers, report_of).await? {
        let is_listed = |id| changes.iter().any(|reset| reset.broker == broker && reset.queue == id);
        let queues = report.topics.iter().filter(|it| it.topic == args.topic).flat_map(|it| &it.queues);
        for queue in queues.filter(|it| it.is_shared && it.lag() > 0 && !is_listed(it.queue)) {
            let name = format!("{broker}/{}", queue.queue);
            let unread = count(queue.lag(), "unread message");
            note!(cluster, "warning: this also resets the removed queue {name}, which has {unread}");
            extent.count(name, queue.lag());
        }
    }
    Ok(())
}

/// Says in what way the members make a plan's numbers inexact. Returns whether they have a filter.
async fn describe_readers(cluster: &Cluster, args: &ResetArgs, brokers: &[BrokerData], repeated: i64) -> bool {
    let asked = cluster.ask(brokers, |broker| cluster.admin.members_on(broker, &args.group)).await;
    let mut members = asked.into_iter().filter_map(|(_, members)| members.ok()?);
    let Some(subscription) = members.find_map(|mut members| members.subscription_table.remove(&args.topic)) else {
        return false;
    };
    if repeated > 0 && cluster.confirmed.is_none() {
        note!(cluster, "note: the group is running, and also replays what it consumes until the reset");
    }
    let is_filtered = !matches!(subscription.sub_string.trim(), "" | "*");
    if is_filtered {
        note!(cluster, "note: the numbers include messages that the filter `{}` leaves out", subscription.sub_string);
    }
    is_filtered
}

/// Whether the group's members keep their own offsets in the topic, so that an offset at a broker says nothing about
/// them. Without connected members, the message model with which the group began in the topic decides.
pub(super) async fn broadcasts(cluster: &Cluster, brokers: &[BrokerData], group: &str, topic: &str) -> Result<bool> {
    let members = cluster.ask_all(brokers, |broker| cluster.admin.members_on(broker, group)).await?;
    let models = Vec::from_iter(members.into_iter().filter_map(|(_, members)| Some(members?.message_model)));
    if !models.is_empty() {
        return Ok(models.iter().all(|model| *model == MessageModel::Broadcasting));
    }
    let starts = cluster.ask_all(brokers, |broker| cluster.admin.group_start(broker, group, topic)).await?;
    let readers = Vec::from_iter(starts.into_iter().filter_map(|(_, start)| Some(start?.readers)));
    Ok(!readers.is_empty() && readers.iter().all(|readers| *readers == Readers::Broadcasting))
}

pub(super) fn unknown_positions(group: &str) -> String {
    format!("group {group} broadcasts, so no broker knows where its members are or were")
}

/// Adds a hint to the error for a missing group: the user may want to position the group before its first start.
fn hint_at_creation(cluster: &Cluster, group: &str, error: anyhow::Error) -> anyhow::Error {
    let is_missing = failure::kind(&error) == Kind::NotFound;
    match error.downcast::<Failure>() {
        Ok(failure) if is_missing => {
            let create = cluster.command(&words!("group create {} --start end", group));
            failure.hint(format!("to choose where a new group begins, run {create}")).into()
        }
        other => other.map_or_else(|error| error, Into::into),
    }
}

/// Looks up these replica groups. Fails if one has no master, before any offset is moved.
pub(super) async fn with_masters(cluster: &Cluster, names: BTreeSet<&String>) -> Result<BTreeMap<String, BrokerData>> {
    let mut brokers = cluster.admin.clusters().await?.broker_addr_table;
    brokers.retain(|name, _| names.contains(name));
    for name in names {
        cluster.admin.master(brokers.get(name).ok_or_else(|| Error::NoBroker { broker: name.clone() })?)?;
    }
    Ok(brokers)
}

async fn reset_brokers(
    cluster: &Cluster,
    args: &ResetArgs,
    brokers: &[BrokerData],
    to: ResetTo,
    note: Note,
) -> Result<()> {
    let brokers = with_masters(cluster, brokers.iter().map(|it| &it.broker_name).collect()).await?;
    let reset =
        async |_: &BrokerData, master: &str| Ok(cluster.admin.reset_on(master, &args.group, &args.topic, to).await?);
    let reset_all = async |progress: &Progress| {
        for broker in brokers.values() {
            cluster.at_master(broker, || false, &reset).await?;
            progress.step_done();
        }
        Ok(())
    };
    cluster.with_note(note, reset_all).await
}

async fn reset_queues(cluster: &Cluster, group: &str, targets: &[(MessageQueue, i64)], note: Note) -> Result<()> {
    let brokers = with_masters(cluster, targets.iter().map(|(queue, _)| &queue.broker_name).collect()).await?;
    let reset_all = async |progress: &Progress| {
        for (name, broker) in &brokers {
            let mut open = targets.iter().filter(|(queue, _)| queue.broker_name == *name).peekable();
            let reset = async |_: &BrokerData, master: &str| {
                while let Some((queue, offset)) = open.peek().copied() {
                    cluster.admin.reset_queue_on(master, group, queue, *offset).await?;
                    progress.step_done();
                    open.next();
                }
                Ok(())
            };
            cluster.at_master(broker, || false, reset).await?;
        }
        Ok(())
    };
    cluster.with_note(note, reset_all).await
}

async fn undo(
    mut cluster: Cluster,
    args: ResetArgs,
    full_ranges: Vec<Range>,
) -> Result<Plan<Vec<QueueReset>, Vec<QueueReset>>> {
    let ResetArgs { group, topic, .. } = args;
    let subject = offsets_subject(&group, Some(&topic));
    let last = last_move(&cluster, &group, &topic, &full_ranges).await?;
    // The repeat of an undo that was interrupted after its last step must not undo the undo.
    let stored = cluster.stored_note(&subject).await;
    if last.undo_name.is_some() && stored.is_some_and(|stored| stored.recorded_as == last.undo_name) {
        return Ok(cluster.nothing_to_do(subject, Vec::new()).await);
    }
    let line = words!("group reset {} {} --undo", group, topic);
    cluster.admin = cluster.admin.for_line(last.undo_label());
    let has_moved = |broker: &&String| last.before.keys().any(|(moved, _)| moved == *broker);
    for broker in BTreeSet::from_iter(full_ranges.iter().map(|it| &it.queue.broker_name).filter(|it| !has_moved(it))) {
        note!(cluster, "note: {broker} has no recorded move to undo");
    }
    let mut changes = Vec::new();
    let mut targets = Vec::new();
    for full_range in &full_ranges {
        let Range { queue, from: begin, to: end } = full_range.clone();
        let Some(before) = last.before.get(&(queue.broker_name.clone(), queue.queue_id)) else { continue };
        let Some(before) = *before else {
            note!(
                cluster,
                "note: the group had no offset in {}/{}, and keeps its new one",
                queue.broker_name,
                queue.queue_id
            );
            continue;
        };
        if before < begin {
            note!(
                cluster,
                "warning: {} of {}/{} have expired since",
                count(begin - before, "message"),
                queue.broker_name,
                queue.queue_id
            );
        }
        let now = cluster.admin.position(&group, &queue).await?;
        let then = before.clamp(begin, end);
        changes.push(QueueReset::of(full_range, now, then));
        targets.push((queue, then));
    }
    if changes.is_empty() {
        return Err(Failure::refused(format!("group {group} had no offsets in {topic} before its last reset")).into());
    }
    let ago = span(cluster.now().since(last.time) as i64);
    let what = format!(
        "put group {group} in topic {topic}{} back to where it was before {} moved it {ago} ago",
        cluster.place(),
        last.by
    );
    Ok(Plan::within(extent_of(&cluster, &changes), what, changes.clone(), async move {
        reset_queues(&cluster, &group, &targets, Note { subject, line, steps: targets.len() }).await?;
        cluster.closing_note(format!("group {group} has its earlier offsets in topic {topic}"));
        Ok(changes)
    }))
}

#[derive(Clone, Debug, Args)]
pub struct CloneArgs {
    /// Source group
    pub from: String,
    /// Destination group
    pub to: String,
    /// Only this topic
    #[arg(long)]
    pub topic: Option<String>,
}

record! {
    CopiedOffset, "nothing";
    topic: String, "TOPIC";
    broker: String, "BROKER";
    queue: i32, "QUEUE";
    now: Option<i64>, "CURRENT";
    then: i64, "NEW";
}

pub async fn clone(mut cluster: Cluster, args: CloneArgs) -> Result<Plan<Vec<CopiedOffset>>> {
    label_requests(&mut cluster, &args);
    let brokers = cluster.every_group(Needs::Master).await?;
    if settings(&cluster, &args.from).await?.is_some_and(|config| LiteGroup::of(&config).is_some()) {
        return Err(Failure::refused(format!("`{}` is a lite group, whose offsets cannot be cloned", args.from)).into());
    }
    let topics = match &args.topic {
        Some(topic) => vec![topic.clone()],
        None => cluster.admin.topics_of_group(&args.from).await?.into_iter().collect(),
    };
    let mut changes = Vec::new();
    for topic in &topics {
        let holders = cluster.route(topic).await?.broker_datas;
        if broadcasts(&cluster, &holders, &args.from, topic).await? {
            return Err(Failure::refused(unknown_positions(&args.from)).into());
        }
        let is_broadcasting = broadcasts(&cluster, &holders, &args.to, topic).await?;
        for queue in cluster.admin.queues(topic).await? {
            let Some(then) = cluster.admin.position(&args.from, &queue).await? else { continue };
            let now = if is_broadcasting { None } else { cluster.admin.position(&args.to, &queue).await? };
            changes.push(CopiedOffset {
                topic: topic.clone(),
                broker: queue.broker_name,
                queue: queue.queue_id,
                now,
                then,
            });
        }
    }
    let Retries { delayed, due } = Retries::at(&cluster, &brokers, &args.from).await;
    if delayed + due > 0 {
        let CloneArgs { from, to, .. } = &args;
        let retries = waiting(delayed + due);
        note!(
            cluster,
            "warning: group {from} has {retries}, which group {to} will not get; let a member of {from} finish that first"
        );
    }
    let what = format!("copy the offsets of group {} to group {}{}", args.from, args.to, cluster.place());
    let mut extent = Extent::default();
    for CopiedOffset { topic, broker, queue, now, then } in &changes {
        extent.add(format_args!("{topic} {broker}/{queue} delivered"), *then..i64::MAX);
        extent.add(format_args!("{topic} {broker}/{queue} skip"), now.unwrap_or(*then)..*then);
    }
    Ok(Plan::within(extent, what, changes, async move {
        if topics.is_empty() {
            note!(cluster, "nothing was changed: group {} has no offsets", args.from);
            return Ok(());
        }
        let copy = async |_: &BrokerData, master: &str| {
            for topic in &topics {
                cluster.admin.clone_offsets_on(master, &args.from, &args.to, Some(topic)).await?;
            }
            anyhow::Ok(())
        };
        let copy_everywhere = async |progress: &Progress| {
            for broker in &brokers {
                cluster.at_master(broker, || false, &copy).await?;
                progress.step_done();
            }
            Ok(())
        };
        let note = Note {
            subject: offsets_subject(&args.to, args.topic.as_deref()),
            line: words!("group clone {} {}", args.from, args.to) + &option("topic", &args.topic),
            steps: brokers.len() * topics.len(),
        };
        cluster.with_note(note, copy_everywhere).await?;
        note!(cluster, "copied the offsets of group {} to group {}", args.from, args.to);
        Ok(())
    }))
}
