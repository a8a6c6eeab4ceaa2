//! Reports a topic's messages that its queues do not show: delayed, in open transactions, or in removed queues.

use super::{Queue, name_removed_queues, reports};
use crate::admin::Cluster;
use crate::admin::text::{count, span, words};
use crate::env::Millis;
use crate::proto::body::reports::{TopicReport, Waiting};

/// Sums the waiting messages over a topic's brokers. `None` if one does not report them, for lack of a right or because
/// its release is too old.
pub(super) fn total<'a>(cluster: &Cluster, reports: impl IntoIterator<Item = &'a TopicReport>) -> Option<Waiting> {
    let mut total = Waiting::default();
    for report in reports {
        let part = report.waiting?;
        total.delayed += part.delayed;
        total.half += part.half;
        total.next_due = total.next_due.into_iter().chain(part.next_due).min();
        total.is_cut |= part.is_cut;
    }
    if total.is_cut {
        cluster.closing_note("note: not all waiting messages are counted yet, so their numbers may be too low".into());
    }
    Some(total)
}

/// Names the commands that list a topic's waiting messages.
pub(super) fn hint_lists(cluster: &Cluster, topic: &str, waiting: Waiting) {
    if waiting.delayed > 0 {
        cluster.closing_hint("list the delayed messages with", &words!("message waiting {}", topic));
    }
    if waiting.half > 0 {
        cluster.closing_hint("a super user lists the open transactions with", "txn list");
    }
}

/// For a read that has found nothing: notes where else the topic has messages. Returns whether it has any.
pub(in crate::admin) async fn note_elsewhere(cluster: &Cluster, topic: &str) -> bool {
    let Ok(reports) = reports(cluster, topic).await else { return false };
    // Report the counts of the brokers that have them, even if another broker cannot count.
    let known = reports.iter().map(|(_, report)| report).filter(|report| report.waiting.is_some());
    let waiting = total(cluster, known).unwrap_or_default();
    if let Some(due) = waiting.next_due {
        let messages = count(waiting.delayed, "message");
        let left = span((Millis(due).since(cluster.now()) as i64).max(1000));
        cluster.closing_note(format!("note: delayed and not due yet: {messages}; the next is due in {left}"));
    }
    if waiting.half > 0 {
        cluster.closing_note(format!("note: in open transactions: {}", count(waiting.half, "message")));
    }
    hint_lists(cluster, topic, waiting);
    let removed = Queue::removed(&reports);
    name_removed_queues(cluster, topic, &reports, &removed);
    waiting.delayed > 0 || waiting.half > 0 || !removed.is_empty()
}
