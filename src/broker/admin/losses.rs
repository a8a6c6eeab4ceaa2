//! Counts the messages that end without delivery and leave no record behind, and new dead letters. Health and metrics
//! report them; docs/monitoring.md lists every way in which a message can end so.

use parking_lot::{Mutex, MutexGuard};

use super::recent::{HOUR_MS, RecentCounts};
use crate::broker::Report;
use crate::env::Millis;

/// How long health warns after a group's last dead letter. The alert `MetaqDeadLetters` lasts as long. Dead letters are
/// routine in many applications, and they are kept, so a warning until the last one is redriven would seldom end.
const DEAD_LETTERS_MS: u64 = 600_000;

/// Why messages were lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Loss {
    /// A send was refused or not stored, and its producer wants no response.
    OneWaySend,
    /// A consumer failed the message, and its group has no retry queues.
    NoRetryQueue,
    /// A message that a consumer had received or failed expired, or is corrupt.
    Unacknowledged,
    /// A delayed or timed message cannot be delivered.
    Delayed,
    /// A half message cannot be read.
    HalfMessage,
    /// Recovery skipped a corrupt part of the log. It counts as one message, since its records cannot be told apart.
    Recovery,
    /// A reply's requester is connected to no replica group, or has not taken the reply.
    Reply,
}

impl Loss {
    pub(crate) const ALL: [Loss; 7] = [
        Loss::OneWaySend,
        Loss::NoRetryQueue,
        Loss::Unacknowledged,
        Loss::Delayed,
        Loss::HalfMessage,
        Loss::Recovery,
        Loss::Reply,
    ];

    /// The value of the metrics' label `cause`.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Loss::OneWaySend => "oneWaySend",
            Loss::NoRetryQueue => "noRetryQueue",
            Loss::Unacknowledged => "unacknowledged",
            Loss::Delayed => "delayed",
            Loss::HalfMessage => "halfMessage",
            Loss::Recovery => "recovery",
            Loss::Reply => "reply",
        }
    }

    fn warning(self, recent: &RecentCounts, now: Millis) -> Option<String> {
        let kind = if matches!(self, Loss::OneWaySend | Loss::Reply) { "producer" } else { "consumer" };
        let count = recent.summary(kind, now)?;
        let what = match self {
            Loss::OneWaySend => "one-way sends were refused, and are lost",
            Loss::NoRetryQueue => "failed messages had no retry queue, and are lost",
            Loss::Unacknowledged => "unacknowledged messages are lost",
            Loss::Delayed => "delayed or timed messages are lost",
            Loss::HalfMessage => "half messages are lost",
            Loss::Recovery => "corrupt parts of the log were skipped at the start",
            Loss::Reply => "replies did not reach their requesters",
        };
        let next = match self {
            Loss::NoRetryQueue => "set `--retry-queues` with `metaq group update`",
            _ => "the log has a reason",
        };
        Some(format!("{what}: {count}; {next}"))
    }
}

/// A broker's losses since its process began. Times are monotonic.
#[derive(Debug)]
pub(crate) struct Losses(Mutex<Counts>);

/// The arrays are indexed by [`Loss`].
#[derive(Debug)]
struct Counts {
    totals: [u64; Loss::ALL.len()],
    recent: [RecentCounts; Loss::ALL.len()],
    dead_letters: RecentCounts,
}

impl Default for Losses {
    fn default() -> Losses {
        let recent = Loss::ALL.map(|_| RecentCounts::new(HOUR_MS));
        let dead_letters = RecentCounts::new(DEAD_LETTERS_MS);
        Losses(Mutex::new(Counts { totals: Default::default(), recent, dead_letters }))
    }
}

impl Losses {
    /// Counts lost messages; `group` is empty if they belong to none. Returns whether they are the group's first of
    /// this cause for an hour.
    pub(crate) fn add(&self, loss: Loss, group: &str, messages: u64, now: Millis) -> bool {
        if messages == 0 {
            return false;
        }
        let mut counts = self.counts();
        counts.totals[loss as usize] += messages;
        counts.recent[loss as usize].add(group, messages, now)
    }

    /// Counts the messages that a report says are lost.
    pub(crate) fn on_report(&self, report: &Report, now: Millis) {
        let (loss, group, messages) = match report {
            Report::DelayedLost { from, to, .. } => (Loss::Delayed, "", to.0.saturating_sub(from.0)),
            Report::TimedLost { .. } => (Loss::Delayed, "", 1),
            Report::HalfMessagesLost { from, to, .. } => (Loss::HalfMessage, "", to.0.saturating_sub(from.0)),
            Report::OpenMessagesLost { group, count, .. } => (Loss::Unacknowledged, &**group, *count as u64),
            _ => return,
        };
        self.add(loss, group, messages, now);
    }

    pub(crate) fn on_dead_letter(&self, group: &str, now: Millis) {
        self.counts().dead_letters.add(group, 1, now);
    }

    pub(crate) fn total(&self, loss: Loss) -> u64 {
        self.counts().totals[loss as usize]
    }

    /// The messages of which health warns now.
    pub(crate) fn recent(&self, loss: Loss, now: Millis) -> u64 {
        self.counts().recent[loss as usize].sum(now)
    }

    /// Health warns if `messages became dead letters` in the last ten minutes. A restart of the broker ends the
    /// warning.
    ///
    /// Health warns if the broker has dropped messages in the last hour, unless it has restarted since. The row says
    /// `one-way sends were refused`, `failed messages had no retry queue`, `unacknowledged messages are lost`,
    /// `half messages are lost`, `delayed or timed messages are lost`, `replies did not reach their requesters` or
    /// `corrupt parts of the log were skipped`.
    pub(crate) fn warnings(&self, now: Millis) -> Vec<String> {
        let counts = self.counts();
        let lost = Loss::ALL.into_iter().filter_map(|loss| loss.warning(&counts.recent[loss as usize], now));
        let dead = counts.dead_letters.summary("consumer", now);
        lost.chain(dead.map(|count| format!("messages became dead letters: {count}; see `metaq dlq list`"))).collect()
    }

    fn counts(&self) -> MutexGuard<'_, Counts> {
        self.0.lock()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker::QueueKey;
    use crate::proto::QueueOffset;

    #[test]
    fn reported_losses_are_counted_and_their_warnings_end() {
        let losses = Losses::default();
        let from = QueueOffset(4);
        for report in [
            Report::DelayedLost { level: 1, from, to: QueueOffset(6), why: "" },
            Report::TimedLost { number: from, why: "" },
            Report::HalfMessagesLost { from, to: QueueOffset(8), why: "" },
            Report::OpenMessagesLost { group: "g".into(), queue: QueueKey::new("T", 0), count: 5 },
            Report::NobodyToAsk { group: "p".into() },
        ] {
            losses.on_report(&report, Millis(0));
        }
        losses.on_dead_letter("g", Millis(0));
        let warnings = [599_999, 600_000, 3_599_999, 3_600_000].map(|now| losses.warnings(Millis(now)).len());
        assert_eq!(warnings, [4, 3, 3, 0]);
        assert_eq!(Loss::ALL.map(|loss| losses.recent(loss, Millis(3_600_000))), [0; 7]);
        assert_eq!(Loss::ALL.map(|loss| losses.total(loss)), [0, 0, 5, 3, 4, 0, 0]);
    }
}
