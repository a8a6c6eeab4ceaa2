//! `metaq dlq redrive`: delivers dead letters again.

use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::time::Duration;

use anyhow::{Context, Result};
use clap::Args;

use super::marks::{Marker, State};
use super::scan::Letters;
use super::{Chosen, Selection, choose};
use crate::admin::groups::readers::{Obstacle, Readers};
use crate::admin::messages::bodies::{BodyArg, unpacked};
use crate::admin::messages::records::Message;
use crate::admin::messages::redelivery::{Redelivery, Round, StoredAt};
use crate::admin::text::{count, flag, option, words};
use crate::admin::unfinished::{Note, Progress};
use crate::admin::{Cluster, Failure, Partial, Plan, groups, note, record};
use crate::env::Millis;
use crate::proto::body::BrokerData;
use crate::proto::body::reports::GroupReport;

/// How often the sent dead letters are recorded as redriven. After an interruption, the ones that were sent since the
/// last save are sent again.
const MARK_EVERY: Duration = Duration::from_millis(200);

#[derive(Clone, Debug, Args)]
pub struct RedriveArgs {
    #[command(flatten)]
    selection: Selection,
    /// Include messages that were already redriven
    #[arg(long)]
    again: bool,
    /// Take the discarded messages instead
    #[arg(long, conflicts_with = "again")]
    discarded: bool,
    /// Take only the messages in this state (default: open)
    #[arg(long, conflicts_with_all = ["again", "discarded"])]
    state: Option<State>,
    /// Send them as new messages to this topic instead
    #[arg(long, value_name = "TOPIC")]
    to_topic: Option<String>,
    /// Send each as a new message to the topic in which it failed; all groups of that topic get it
    #[arg(long, conflicts_with = "to_topic")]
    to_own_topic: bool,
    /// Maximum number of messages
    #[arg(long, value_name = "N")]
    max: Option<NonZeroUsize>,
    #[command(flatten)]
    pub body: BodyArg,
}

record! {
    Redriven, "";
    /// The number of messages that were sent.
    redriven: usize, "";
    /// `group NAME`, `topic NAME` or `their own topics`.
    to: String, "";
}

/// Plans a redrive. Applying the plan returns `None` if there was nothing to redrive.
pub async fn redrive(cluster: Cluster, args: RedriveArgs) -> Result<Plan<Vec<Message>, Option<Partial<Redriven>>>> {
    let letters = args.selection.open_all(&cluster).await?;
    if let Some(topic) = &args.to_topic {
        cluster.route(topic).await?;
    } else if args.is_for_group() {
        groups::settings(&cluster, &args.selection.group).await?;
        require_readers(&cluster, &args.selection.group).await?;
    }
    let max = args.max.map_or(usize::MAX, NonZeroUsize::get);
    let Chosen { found, listed, extent } = choose(&cluster, &letters, args.states(), (max, args.body)).await?;
    if found == 0 {
        note!(cluster, "there is nothing to redrive");
        if args.state.is_none()
            && args.states() == [State::Open]
            && letters.queues.iter().any(|queue| queue.count(State::Redriven) > 0)
        {
            note!(cluster, "hint: `--again` includes messages that were already redriven");
        }
        return Ok(cluster.nothing_to_do(args.selection.subject("redrive"), None).await);
    }
    let to = match &args.to_topic {
        Some(topic) => format!("topic {topic}"),
        None if args.to_own_topic => "their own topics".to_owned(),
        None => format!("group {}", args.selection.group),
    };
    if args.is_for_group() {
        groups::limit::mention_rate(&cluster, &args.selection.group, found as i64).await;
    }
    let mut origins = Origins::default();
    for letter in &listed {
        origins.add(&cluster, &args, &letter.topic);
    }
    let what = format!("send {} to {to}", count(found as i64, "dead letter"));
    Ok(Plan::within(extent, what, listed, Redrive { cluster, args, letters, found, to, origins }.apply()))
}

/// Refuses a redrive that the group's members would not get.
async fn require_readers(cluster: &Cluster, group: &str) -> Result<()> {
    let brokers = cluster.admin.brokers().await?;
    let answers = cluster.ask(&brokers, |broker| cluster.admin.group_report(broker, group, None)).await;
    let reports = Vec::from_iter(answers.into_iter().filter_map(|(broker, report)| Some((broker, report.ok()?))));
    let Some(mut obstacle) = (Readers { group, reports: &reports }).obstacle_to_redrive() else { return Ok(()) };
    if obstacle == Obstacle::NoMember && began_by_pulling(cluster, &brokers, group, &reports).await {
        obstacle = Obstacle::PullConsumers;
    }
    if obstacle == Obstacle::NoMember {
        note!(
            cluster,
            "warning: group {group} has no member and has read no retries yet; a pull consumer gets no redriven letters"
        );
        return Ok(());
    }
    let way = if cluster.caller().is_at_terminal() {
        "with `--to-own-topic`"
    } else {
        r#"with "Their own topics" under "Send to", or `toOwnTopic` in the API"#
    };
    let mut failure = Failure::refused(format!("cannot redrive to group `{group}`: {obstacle}"))
        .hint(format!("send the messages anew, to all groups of their topics, {way}"));
    if obstacle == Obstacle::Orderly {
        failure = failure.hint(
            "or redrive while its members are stopped; one that was killed keeps its queue locks for up to a minute",
        );
    }
    Err(failure.into())
}

/// Whether a stopped group has begun in one of its topics with pull consumers.
async fn began_by_pulling(
    cluster: &Cluster,
    brokers: &[BrokerData],
    group: &str,
    reports: &[(String, GroupReport)],
) -> bool {
    for topic in BTreeSet::from_iter(reports.iter().flat_map(|(_, report)| &report.known_topics)) {
        let starts = cluster.ask(brokers, |broker| cluster.admin.group_start(broker, group, topic)).await;
        if starts.into_iter().any(|(_, start)| start.ok().flatten().is_some_and(|it| it.is_of_pull_consumers())) {
            return true;
        }
    }
    false
}

/// The topics in which the letters failed. Two are enough for the warning, so no more are kept.
#[derive(Default)]
struct Origins(BTreeSet<String>);

impl Origins {
    fn add(&mut self, cluster: &Cluster, args: &RedriveArgs, topic: &str) {
        let Some(to) = &args.to_topic else { return };
        if self.0.len() >= 2 {
            return;
        }
        self.0.insert(topic.to_owned());
        if let [first, second] = Vec::from_iter(&self.0)[..] {
            note!(
                cluster,
                "warning: dead letters of both {first} and {second} go to {to}; `--to-own-topic` sends each to its own"
            );
        }
    }
}

impl RedriveArgs {
    fn is_for_group(&self) -> bool {
        self.to_topic.is_none() && !self.to_own_topic
    }

    fn note(&self, letters: &Letters, now: Millis, found: usize) -> Note {
        let options = [
            letters.filter.as_options(now),
            flag("again", self.again),
            flag("discarded", self.discarded),
            option("state", &self.state.map(State::name)),
            option("to-topic", &self.to_topic),
            flag("to-own-topic", self.to_own_topic),
            option("max", &self.max),
        ];
        let line = words!("dlq redrive {}", self.selection.group) + &options.concat();
        Note { subject: self.selection.subject("redrive"), line, steps: found }
    }

    fn states(&self) -> &[State] {
        if let Some(state) = &self.state {
            return std::slice::from_ref(state);
        }
        match (self.discarded, self.again) {
            (true, _) => &[State::Discarded],
            (false, true) => &[State::Open, State::Redriven],
            (false, false) => &[State::Open],
        }
    }
}

/// A planned redrive, ready to be applied.
struct Redrive {
    cluster: Cluster,
    args: RedriveArgs,
    letters: Letters,
    found: usize,
    to: String,
    origins: Origins,
}

impl Redrive {
    async fn apply(self) -> Result<Option<Partial<Redriven>>> {
        let Redrive { cluster, args, letters, found, to, mut origins } = self;
        let marker = Marker::new(&cluster, &args.selection.group, State::Redriven);
        for dead in letters.queues.iter().filter(|dead| dead.offsets(args.states()).next().is_some()) {
            // If the letters cannot be recorded as redriven, each attempt would send the same letters again.
            marker.probe(&dead.queue).await.context("nothing was sent, because the progress could not be saved")?;
        }
        let sender = Redelivery::start(&cluster, &args.selection.group)?;
        let mut run = Run { cluster: &cluster, sender, marker, sent: 0, marked_at: cluster.env.clock.monotonic() };
        let mut taken = 0;
        let mut left = 0;
        let send_all = async |progress: &Progress| {
            let take = async |message, _| {
                let message = unpacked(&cluster, message)?;
                taken += 1;
                if let Some(error) = &message.body_error {
                    note!(cluster, "warning: skipped {}: {error}", message.message_id());
                    left += 1;
                    return Ok(taken < found);
                }
                origins.add(&cluster, &args, &message.topic);
                match args.to_topic.clone().or_else(|| args.to_own_topic.then(|| message.topic.to_string())) {
                    Some(topic) => run.sender.add_for_topic(message, &topic).await,
                    None => run.sender.add_for_group(message, StoredAt::AnyBroker).await,
                }
                if run.sender.is_full() {
                    run.send_round(progress).await?;
                }
                Ok(taken < found)
            };
            let scanned = letters.scan(&cluster, (args.states(), None), take).await;
            let scanned = run.send_round(progress).await.and(scanned);
            let saved = run.marker.save(progress).await;
            saved.with_context(|| format!("{} dead letters were sent, but not marked as redriven", run.sent))?;
            scanned.with_context(|| format!("{} of {found} dead letters were sent to {to}", run.sent))
        };
        let outcome = cluster.with_note(args.note(&letters, cluster.now(), found), send_all).await;
        let sent = run.sent;
        let outcome = outcome.and_then(|_| {
            let done = format!("sent {} to {to}", count(sent as i64, "dead letter"));
            anyhow::ensure!(left == 0, "{done}, and skipped {left} whose body cannot be decompressed");
            cluster.closing_note(done);
            if args.is_for_group() {
                cluster
                    .closing_hint("see whether they are consumed with", &words!("group lag {}", args.selection.group));
            }
            Ok(())
        });
        Ok(Some(Partial { data: Redriven { redriven: sent, to }, outcome }))
    }
}

/// A redrive that is under way.
struct Run<'a> {
    cluster: &'a Cluster,
    sender: Redelivery<'a>,
    marker: Marker<'a>,
    /// The number of confirmed copies.
    sent: usize,
    /// When the marks were last saved, in monotonic time.
    marked_at: Duration,
}

impl Run<'_> {
    /// Sends the collected copies, and marks the letters whose copies are confirmed.
    async fn send_round(&mut self, progress: &Progress) -> Result<()> {
        let Round { confirmed, failure } = self.sender.send().await;
        for letter in &confirmed {
            self.sent += 1;
            progress.step_done();
            self.marker.add(letter);
        }
        let clock = &self.cluster.env.clock;
        if failure.is_none() && clock.monotonic() >= self.marked_at + MARK_EVERY {
            // A save can fail during an election. The final save reports a failure that persists.
            let _ = self.marker.save(progress).await;
            self.marked_at = clock.monotonic();
        }
        failure.map_or(Ok(()), Err)
    }
}
