//! The facts that `metaq group explain` has gathered about one consumer group, and the order of its findings.

use std::collections::{BTreeMap, BTreeSet};

use super::{Cause, Explanation, Finding};
use crate::admin::text::Value::{Messages, Millis};
use crate::admin::text::{Sentence, Value, sentence};
use crate::broker::lite::LiteGroup;
use crate::client::RunningInfo;
use crate::proto::body::reports::{GroupReport, QueueProgress, TopicProgress};
use crate::proto::body::{ConsumerConnection, MessageModel};
use crate::proto::message::names::is_retry_topic;

/// The most members, queues or topics that one finding names.
pub(super) const NAMED_MAX: usize = 5;
pub(super) const TROUBLE: &str = "trouble";

pub(super) struct Case<'a> {
    pub group: &'a str,
    /// Each master's report, with its broker name.
    pub reports: &'a [(String, GroupReport)],
    /// The brokers whose master gave no report.
    pub silent: &'a [String],
    pub patience_ms: i64,
    command: &'a dyn Fn(&str) -> String,
    /// Whether `command` adds a `--broker`.
    pub is_of_one_broker: bool,
    /// The slaves' reports, which contain only the requests that they refused.
    pub of_slaves: Vec<(String, GroupReport)>,
    /// The running info that members report, by client id.
    pub answers: BTreeMap<String, RunningInfo>,
    /// Subscribed topics without a route.
    pub missing_topics: Vec<&'a str>,
}

#[derive(Clone, Copy)]
pub(super) struct Queue<'a> {
    pub broker: &'a str,
    pub topic: &'a TopicProgress,
    pub at: &'a QueueProgress,
}

impl Queue<'_> {
    pub(super) fn place(&self) -> String {
        format!("{}/{}", self.broker, self.at.queue)
    }

    pub(super) fn name(&self) -> String {
        format!("{} {}", self.topic.topic, self.place())
    }

    pub(super) fn waiting(&self) -> Sentence {
        let age = Millis(self.at.oldest_ms.unwrap_or(0));
        sentence!("{0}: a lag of {1}; the oldest is {2} old.", self.name(), Messages(self.at.lag()), age)
    }

    /// How long the group has been stalled at this queue's oldest unfinished message.
    pub(super) fn stalled_ms(&self) -> i64 {
        self.at.oldest_ms.unwrap_or(0).min(self.at.still_ms.unwrap_or(i64::MAX))
    }

    /// Adds this queue, its oldest message and its owner to a finding.
    pub(super) fn blamed_in(&self, finding: Finding) -> Finding {
        let finding = finding.in_topic(&self.topic.topic);
        Finding { client: self.at.owner.clone(), queue: Some(self.place()), offset: Some(self.at.oldest), ..finding }
    }
}

pub(super) fn queues_in<'a>(topics: impl Iterator<Item = (&'a str, &'a TopicProgress)>) -> Vec<Queue<'a>> {
    topics.flat_map(|(broker, topic)| topic.queues.iter().map(move |at| Queue { broker, topic, at })).collect()
}

pub(super) fn lag_of(queues: &[Queue<'_>]) -> i64 {
    queues.iter().map(|queue| queue.at.lag()).sum()
}

/// A line for each of the queues with the most lag.
pub(super) fn waiting_in(queues: &[Queue<'_>]) -> Vec<Sentence> {
    let mut worst: Vec<_> = queues.iter().filter(|queue| queue.at.lag() > 0).collect();
    worst.sort_by_key(|queue| -queue.at.lag());
    worst.iter().take(NAMED_MAX).map(|queue| queue.waiting()).collect()
}

/// Estimates when retention deletes the first unread message, if that message's age grows by `ageing` seconds per
/// second.
pub(super) fn expiry(queues: &[Queue<'_>], ageing: f64) -> Option<Sentence> {
    let left_ms = queues.iter().filter_map(|queue| Some(queue.topic.retention_ms? - queue.at.oldest_ms?)).min()?;
    let time = Millis((left_ms.max(0) as f64 / ageing) as i64);
    (ageing > 0.0)
        .then(|| sentence!("Retention can delete unread messages in {0}, or earlier if the disk fills.", time))
}

impl<'a> Case<'a> {
    /// Creates the case. `command` turns a subcommand into a full command line for a hint.
    pub(super) fn new(
        group: &'a str,
        reports: &'a [(String, GroupReport)],
        silent: &'a [String],
        patience_ms: i64,
        command: &'a dyn Fn(&str) -> String,
    ) -> Case<'a> {
        let answers = BTreeMap::new();
        Case {
            group,
            reports,
            silent,
            patience_ms,
            command,
            is_of_one_broker: false,
            of_slaves: Vec::new(),
            answers,
            missing_topics: Vec::new(),
        }
    }

    pub(super) fn explain(&self) -> Explanation {
        let group = self.group;
        let queues = self.queues();
        let findings = self.findings();
        let state = match findings.iter().filter(|finding| finding.cause != Cause::Unknown).count() {
            _ if findings.is_empty() => "ok",
            0 => "unknown",
            _ => TROUBLE,
        };
        let lag = lag_of(&queues);
        let behind_ms = queues.iter().filter_map(|queue| queue.at.oldest_ms).max();
        let summary = match (findings.first(), behind_ms) {
            (Some(first), _) => first.what.clone(),
            (None, _) if lag == 0 => format!("Group {group} is not behind."),
            (None, None) => format!("Group {group} has a lag of {}.", Messages(lag)),
            (None, Some(ms)) => {
                format!("Group {group} has a lag of {}; the oldest is {} old.", Messages(lag), Millis(ms))
            }
        };
        // The warning about the C++ client's defect is permanent, so it changes neither the state nor the summary.
        let findings = Vec::from_iter(findings.into_iter().chain(self.drops_failures()));
        let silent = self.silent.to_vec();
        Explanation { group: group.to_owned(), state, summary, lag, behind_ms, findings, silent }
    }

    pub(super) fn command(&self, words: &str) -> Value {
        Value::command(&(self.command)(words))
    }

    /// The group's progress in each topic, with the broker's name.
    pub(super) fn topics(&self) -> impl Iterator<Item = (&'a str, &'a TopicProgress)> {
        self.reports.iter().flat_map(|(broker, report)| report.topics.iter().map(move |topic| (&**broker, topic)))
    }

    pub(super) fn queues(&self) -> Vec<Queue<'a>> {
        queues_in(self.topics().filter(|(_, topic)| !topic.is_new))
    }

    /// The queues that members can consume: no setting, bucket failure or pause blocks them, and they are not removed
    /// queues that pulling members cannot read.
    pub(super) fn open_queues(&self) -> Vec<Queue<'a>> {
        let is_open =
            |it: &Queue<'_>| it.topic.barrier.is_none() && it.topic.bucket_failure.is_none() && !it.at.is_stranded;
        self.queues().into_iter().filter(|it| is_open(it) && !self.is_paused_at(it.broker)).collect()
    }

    pub(super) fn connections(&self) -> impl Iterator<Item = &'a ConsumerConnection> {
        self.reports.iter().filter_map(|(_, report)| report.members.as_ref())
    }

    pub(super) fn is_broadcasting(&self) -> bool {
        self.connections().any(|members| members.message_model == MessageModel::Broadcasting)
    }

    pub(super) fn is_lite(&self) -> bool {
        self.reports.iter().filter_map(|(_, report)| report.config.as_ref()).any(|it| LiteGroup::of(it).is_some())
    }

    pub(super) fn members(&self) -> BTreeSet<&'a str> {
        self.connections().flat_map(|members| &members.connection_set).map(|it| it.client_id.as_str()).collect()
    }

    /// The subscribed topics that no broker has reported on.
    pub(super) fn unreported_topics(&self) -> Vec<&'a str> {
        let subscribed = BTreeSet::from_iter(self.connections().flat_map(|members| members.subscription_table.keys()));
        let is_unreported = |topic: &&str| !is_retry_topic(topic) && self.topics().all(|(_, it)| it.topic != *topic);
        subscribed.into_iter().map(String::as_str).filter(is_unreported).take(4 * NAMED_MAX).collect()
    }

    /// Whether a message has waited longer than `--patience`. A POP message that waits for its retry counts only in an
    /// ordered queue, since it blocks nothing otherwise.
    pub(super) fn is_behind(&self, queue: &Queue<'_>) -> bool {
        let age =
            if queue.at.is_oldest_retried && !queue.at.is_ordered { queue.at.unread_ms } else { queue.at.oldest_ms };
        queue.at.lag() > 0 && age.is_some_and(|age| age >= self.patience_ms)
    }

    /// Whether no member has requested the topic's messages from any broker since the group began.
    pub(super) fn is_unread(&self, topic: &str) -> bool {
        self.topics().all(|(_, it)| it.topic != topic || (it.is_new || it.is_untouched) && !it.is_asked_for)
    }

    /// Whether the group shows a symptom that a refused consumer would explain.
    pub(super) fn waits(&self) -> bool {
        if self.members().is_empty() {
            self.queues().is_empty() || lag_of(&self.queues()) > 0
        } else {
            self.open_queues().iter().any(|queue| self.is_behind(queue))
        }
    }

    pub(super) fn has_members_at(&self, broker: &str) -> bool {
        let mut members =
            self.reports.iter().filter(|(name, _)| name == broker).filter_map(|(_, report)| report.members.as_ref());
        members.any(|members| !members.connection_set.is_empty())
    }

    fn findings(&self) -> Vec<Finding> {
        if self.is_broadcasting() {
            return self.of_broadcasting();
        }
        let queues = self.queues();
        let mut found = Vec::new();
        if self.waits() {
            found.extend(self.missing_right(&queues));
            found.extend(self.login_refused(&queues));
        }
        let switched_off = self.switched_off(&queues);
        let paused = self.paused(&queues);
        let is_open = switched_off.is_none() && paused.is_none();
        found.extend(switched_off);
        found.extend(paused);
        found.extend(self.bucket_fails(&queues));
        if !self.members().is_empty() {
            found.extend(self.no_topics());
            found.extend(self.subscriptions());
            found.extend(self.same_client_id());
            found.extend(self.mixed_members());
            found.extend(self.unmatched_filters());
            if is_open {
                found.extend(self.never_read());
            }
            let open = self.open_queues();
            let behind = open.iter().filter(|queue| self.is_behind(queue) && !self.is_unread(&queue.topic.topic));
            let behind = behind.filter(|queue| !self.waits_for_other_member(queue));
            let (unreached, behind): (Vec<_>, _) = behind.partition(|queue| !self.has_members_at(queue.broker));
            found.extend(self.unreached_brokers(&unreached));
            let (held, behind): (Vec<_>, _) = behind.into_iter().partition(|queue| self.waits_for_rate(queue));
            found.extend(self.of_members(&open, behind));
            found.extend(self.rate_limit(&held, &open));
            found.extend(self.left_topics());
            found.extend(self.unordered_fifo());
            found.extend(self.no_retries());
        } else if is_open && lag_of(&queues) > 0 {
            found.push(self.no_member(&queues));
        } else if found.is_empty() && queues.is_empty() && self.silent.is_empty() {
            found.push(self.never_seen());
        }
        found.extend(self.unreachable_queues());
        found.extend(self.misses());
        found.extend(self.dead_letters());
        found.extend(self.retries());
        found.extend(self.names_without_subscriber());
        found.extend(self.silent.iter().take(NAMED_MAX).map(|broker| {
            let what = sentence!("Cannot tell what waits at {0}: its master does not respond.", broker);
            Finding::new(
                Cause::Unknown,
                what,
                [],
                sentence!("See what is wrong with {0}.", self.command("cluster health")),
            )
        }));
        found.sort_by_key(|finding| finding.cause == Cause::Unknown);
        found
    }
}
