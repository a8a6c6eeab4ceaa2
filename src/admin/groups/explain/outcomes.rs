//! Finds messages that left the lag without being consumed: dead-lettered, or waiting for a retry.

use super::case::Case;
use super::{Cause, Finding};
use crate::admin::text::Value::{Messages, Millis};
use crate::admin::text::{Sentence, sentence, words};
use crate::proto::body::reports::{GroupReport, LATELY_MS};

impl Case<'_> {
    pub(super) fn dead_letters(&self) -> Option<Finding> {
        let letters = self.sum(|report| Some(report.new_dead_letters));
        let what = sentence!(
            "The dead letters of the last {1} include {0} that nobody has redriven or discarded.",
            Messages(letters),
            Millis(LATELY_MS)
        );
        let next = sentence!(
            "See the messages with {0}. Unless they were skipped, the consumers' logs have the error.",
            self.command(&words!("dlq show {}", self.group))
        );
        (letters > 0).then(|| Finding::new(Cause::DeadLetters, what, self.failures(), next))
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
        (waiting > 0 && (has_retries || is_pulled)).then(|| Finding::new(Cause::Retries, what, self.failures(), next))
    }

    fn sum(&self, count: fn(&GroupReport) -> Option<i64>) -> i64 {
        self.reports.iter().filter_map(|(_, report)| count(report)).sum()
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
