//! Finds a consumer group's *misses*: messages that should have been delivered to it, but never were. The masters record
//! them.

use std::collections::BTreeMap;

use super::case::{Case, NAMED_MAX};
use super::{Cause, Finding};
use crate::admin::text::Value::Messages;
use crate::admin::text::{Sentence, Value, sentence, words};
use crate::admin::topics::shrink::restore_queues_command;
use crate::proto::body::misses::MissCause;
use crate::proto::body::reports::{QueueProgress, TopicProgress};

/// Numbers of messages by topic and broker.
type Counts<'a> = BTreeMap<(&'a str, &'a str), i64>;

/// The causes for which the group's position has moved past messages, each with its evidence.
fn passing_causes() -> [(MissCause, Sentence); 3] {
    [
        (MissCause::NotFollowed, sentence!("A member did not follow the broker when it was led back to them.")),
        (MissCause::LateStart, sentence!("A master learnt too late when the group began.")),
        (MissCause::Seek, sentence!("A pull consumer jumped over them, as a seek does.")),
    ]
}

impl<'a> Case<'a> {
    /// Each cause of a recorded miss gives a finding. The console's `missed.js` lists the causes of these findings.
    pub(super) fn misses(&self) -> impl Iterator<Item = Finding> {
        let others = [self.deleted_unread(), self.passed_over(), self.refused_send_backs()];
        self.removed_queues().into_iter().chain(others.into_iter().flatten())
    }

    /// The findings about messages in removed queues: one for each broker, because each needs its own command.
    fn removed_queues(&self) -> Vec<Finding> {
        let mut recorded = self.recorded(|cause| cause == MissCause::RemovedQueue);
        let mut found = Vec::new();
        for (broker, progress) in self.topics().filter(|(_, it)| it.in_removed_queues > 0).take(NAMED_MAX) {
            let here = Counts::from_iter(recorded.remove_entry(&(progress.topic.as_str(), broker)));
            found.push(self.removed_at(broker, progress, &here));
        }
        let what = sentence!("The group has missed {0} in queues that were removed.", total(&recorded));
        found.extend(self.missed(&recorded, what));
        found
    }

    fn removed_at(&self, broker: &str, progress: &TopicProgress, recorded: &Counts<'_>) -> Finding {
        let what = sentence!(
            "Topic {0} has lost queues at {1} that still hold {2} for the group.",
            &progress.topic,
            broker,
            Messages(progress.in_removed_queues)
        );
        let queues = progress.queues.iter().map(|it| it.queue + 1).max().unwrap_or(0);
        let command = self.command(&restore_queues_command(&progress.topic, queues, broker, self.is_of_one_broker));
        let next = if recorded.is_empty() {
            sentence!("If that is not intended, change it with {0}.", command)
        } else {
            sentence!(
                "Bring the queues back with {0}, or redeliver or dismiss the messages with {1}.",
                command,
                self.group_missed()
            )
        };
        Finding::new(Cause::SwitchedOff, what, places(recorded), next).in_topic(&progress.topic)
    }

    fn deleted_unread(&self) -> Option<Finding> {
        let mut losses = self.recorded(|cause| cause == MissCause::Retention);
        let is_recorded = !losses.is_empty();
        for (broker, it) in self.topics().filter(|(_, topic)| !topic.is_new) {
            let lost = it.deleted_unread.max(it.queues.iter().map(QueueProgress::expired).sum());
            if lost > 0 {
                let known = losses.entry((&it.topic, broker)).or_default();
                *known = lost.max(*known);
            }
        }
        let (topic, _) = losses.keys().next()?;
        let what = sentence!("Retention has already deleted {0} unread.", total(&losses));
        let evidence = losses.iter().take(NAMED_MAX).map(|((topic, broker), messages)| {
            sentence!("Deleted in topic {0} at {1}: {2}.", *topic, *broker, Messages(*messages))
        });
        let of_lite = self.is_lite().then(|| {
            sentence!("A lite group also loses the messages of names that expire, and does not read the bucket.")
        });
        let stats = self.command("cluster stats");
        let next = if is_recorded {
            sentence!(
                "Consume sooner, or keep messages longer. A full disk deletes early: see {0}. List and dismiss the messages with {1}.",
                stats,
                self.group_missed()
            )
        } else {
            sentence!("Consume sooner, or keep messages longer. A full disk deletes early: see {0}.", stats)
        };
        Some(Finding::new(Cause::DeletedUnread, what, evidence.chain(of_lite), next).in_topic(topic))
    }

    fn passed_over(&self) -> Option<Finding> {
        let causes = passing_causes();
        let mut passed = self.recorded(|cause| causes.iter().any(|(passing, _)| *passing == cause));
        let is_recorded = !passed.is_empty();
        // A master that keeps no record of misses reports only their count.
        for (broker, report) in self.reports.iter().filter(|(_, report)| report.missed.is_none()) {
            passed.extend(report.passed_over.iter().map(|(topic, messages)| ((&**topic, &**broker), *messages)));
        }
        let (topic, _) = passed.keys().next()?;
        let what = sentence!("The group has passed over {0} sent after it began.", total(&passed));
        let evidence = passed.iter().take(NAMED_MAX).map(|((topic, broker), messages)| {
            sentence!("Passed over in topic {0} at {1}: {2}.", *topic, *broker, Messages(*messages))
        });
        let mut evidence = Vec::from_iter(evidence);
        let next = if is_recorded {
            let occurred = causes.into_iter().filter(|(cause, _)| !self.recorded(|it| it == *cause).is_empty());
            evidence.extend(occurred.map(|(_, why)| why));
            self.redeliver_or_dismiss()
        } else {
            evidence.push(sentence!(
                "A member without a committed offset chose a later one, or a master learnt too late when the group began."
            ));
            let reset = self.command(&words!("group reset {} {} --to TIME", self.group, topic));
            sentence!("If the group needs them, take it back with {0}.", reset)
        };
        Some(Finding::new(Cause::PassedOver, what, evidence, next).in_topic(topic))
    }

    fn refused_send_backs(&self) -> Option<Finding> {
        let refused = self.recorded(|cause| cause == MissCause::RefusedSendBack);
        let what =
            sentence!("The consumers have failed {0} that a broker could not take back for a retry.", total(&refused));
        self.missed(&refused, what)
    }

    /// The finding `missed` for these counts; `None` if `counts` is empty.
    fn missed(&self, counts: &Counts<'_>, what: Sentence) -> Option<Finding> {
        let (topic, _) = counts.keys().next()?;
        Some(Finding::new(Cause::Missed, what, places(counts), self.redeliver_or_dismiss()).in_topic(topic))
    }

    fn redeliver_or_dismiss(&self) -> Sentence {
        sentence!("List, redeliver or dismiss the messages with {0}.", self.group_missed())
    }

    fn group_missed(&self) -> Value {
        self.command(&words!("group missed {}", self.group))
    }

    /// The recorded misses with one of these causes.
    fn recorded(&self, has_cause: impl Fn(MissCause) -> bool) -> Counts<'a> {
        let mut counts = Counts::new();
        for (broker, report) in self.reports {
            for queue in report.missed.iter().flatten() {
                for miss in queue.misses.iter().filter(|miss| has_cause(miss.cause)) {
                    *counts.entry((&queue.topic, broker)).or_default() += miss.count;
                }
            }
        }
        counts
    }
}

fn total(counts: &Counts<'_>) -> Value {
    Messages(counts.values().sum())
}

fn places(counts: &Counts<'_>) -> Vec<Sentence> {
    let place = |((topic, broker), messages): (&(&str, &str), &i64)| {
        sentence!("Missed in topic {0} at {1}: {2}.", *topic, *broker, Messages(*messages))
    };
    counts.iter().take(NAMED_MAX).map(place).collect()
}
