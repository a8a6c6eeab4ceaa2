//! Finds messages that left the lag without being consumed: expired, dead-lettered, or waiting for a retry.

use super::case::{Case, NAMED_MAX};
use super::Finding;
use crate::admin::text::Value::{Messages, Millis};
use crate::admin::text::{sentence, words, Sentence};
use crate::proto::body::reports::{GroupReport, QueueProgress, TopicProgress, LATELY_MS};

impl Case<'_> {
    pub(super) fn deleted_unread(&self) -> Option<Finding> {
        let lost =
            |topic: &TopicProgress| topic.deleted_unread.max(topic.queues.iter().map(QueueProgress::expired).sum());
        let losses = Vec::from_iter(self.topics().filter(|(_, topic)| !topic.is_new && lost(topic) > 0));
        let topic = &losses.first()?.1.topic;
        let what = sentence!(
            "Retention has already deleted {0} unread.",
            Messages(losses.iter().map(|(_, topic)| lost(topic)).sum())
        );
        let evidence = losses.iter().take(NAMED_MAX);
        let evidence = evidence
            .map(|(broker, it)| sentence!("Deleted in topic {0} at {1}: {2}.", &it.topic, *broker, Messages(lost(it))));
        let next = sentence!(
            "Consume sooner, or keep messages longer. A full disk deletes early: see {0}.",
            self.command("cluster stats")
        );
        let of_lite = self.is_lite().then(|| {
            sentence!("A lite group also loses the messages of names that expire, and does not read the bucket.")
        });
        Some(Finding::new("deletedUnread", what, evidence.chain(of_lite), next).in_topic(topic))
    }

    pub(super) fn passed_over(&self) -> Option<Finding> {
        let passed = self.reports.iter().flat_map(|(broker, it)| it.passed_over.iter().map(move |it| (broker, it)));
        let passed = Vec::from_iter(passed);
        let (_, (topic, _)) = passed.first()?;
        let what = sentence!(
            "The group has passed over {0} sent after it began.",
            Messages(passed.iter().map(|(_, (_, messages))| **messages).sum())
        );
        let evidence = passed.iter().take(NAMED_MAX).map(|(broker, (topic, messages))| {
            sentence!("Passed over in topic {0} at {1}: {2}.", *topic, *broker, Messages(**messages))
        });
        let why = sentence!(
            "A member without a committed offset chose a later one, or a master learnt too late when the group began."
        );
        let reset = self.command(&words!("group reset {} {} --to TIME", self.group, topic));
        let next = sentence!("If the group needs them, take it back with {0}.", reset);
        Some(Finding::new("passedOver", what, evidence.chain([why]), next).in_topic(topic))
    }

    pub(super) fn dead_letters(&self) -> Option<Finding> {
        let letters = self.sum(|report| Some(report.new_dead_letters));
        let what = sentence!(
            "The consumers have given up {0} as dead letters in the last {1}.",
            Messages(letters),
            Millis(LATELY_MS)
        );
        let next = sentence!(
            "Find the error in the consumers' logs, and see the messages with {0}.",
            self.command(&words!("dlq show {}", self.group))
        );
        (letters > 0).then(|| Finding::new("deadLetters", what, self.failures(), next))
    }

    pub(super) fn retries(&self) -> Option<Finding> {
        let waiting = self.sum(|report| report.retries_waiting);
        let what = sentence!("The consumers have failed {0}, now waiting for a retry.", Messages(waiting));
        let command = self.command(&words!("dlq show {}", self.group));
        let next =
            sentence!("Find the error in the consumers' logs. Messages that keep failing end up in {0}.", command);
        // With POP, a message without retries stays open until the next receive makes it a dead letter.
        let has_retries =
            self.reports.iter().any(|(_, report)| report.config.as_ref().is_none_or(|it| it.retry_max_times > 0));
        let is_pulled = self.queues().iter().any(|queue| !queue.at.is_shared);
        (waiting > 0 && (has_retries || is_pulled)).then(|| Finding::new("retries", what, self.failures(), next))
    }

    fn sum(&self, of: fn(&GroupReport) -> Option<i64>) -> i64 {
        self.reports.iter().filter_map(|(_, report)| of(report)).sum()
    }

    fn failures(&self) -> impl Iterator<Item = Sentence> {
        let failures = self.sum(|report| report.failures);
        let counted = (failures > 0).then(|| sentence!("Failed deliveries since the masters started: {0}.", failures));
        let retries =
            self.reports.iter().find_map(|(_, report)| report.config.as_ref()).map(|it| i64::from(it.retry_max_times));
        counted.into_iter().chain(retries.map(|retries| {
            sentence!("Retries before a message becomes a dead letter, unless the client sets others: {0}.", retries)
        }))
    }
}
