//! What the workload has sent and read, and the checkers of INV-TIER-1 to 3.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use metaq::proto::message::record::{iterate, BodyCrc};

use crate::checkers::Violation;
use crate::client::message_of;
use crate::history::Message;
use crate::scenarios::Verdict;

/// INV-TIER-1. No message of a deleted topic comes back either.
pub(crate) const KEPT: &str = "a message is in the log or in the bucket for its whole retention";
/// INV-TIER-2. An upload's log also has to be fsynced at its sender, and a name never gets other bytes.
pub(crate) const SAME: &str = "the bucket holds the confirmed log's bytes";
/// INV-TIER-3.
pub(crate) const STAYS: &str = "a failing bucket moves no offset";

/// A topic and a queue's id.
pub(super) type Queue = (&'static str, u32);
/// By offset.
pub(super) type Records = BTreeMap<u64, Vec<u8>>;

#[derive(Clone, Copy)]
pub(super) struct Sent {
    pub message: Message,
    pub position: u64,
}

#[derive(Default)]
pub(super) struct Book {
    /// What was acknowledged, by queue and offset.
    pub sent: BTreeMap<(Queue, u64), Sent>,
    /// What was acknowledged before its topic's deletion.
    pub deleted: BTreeSet<Message>,
    /// The topic was deleted and created again, and both were acknowledged.
    pub knows_renewed: bool,
    /// Each record as it was first read.
    read: BTreeMap<(Queue, u64), Vec<u8>>,
    skipped: Option<String>,
}

fn message_in(bytes: &[u8]) -> Option<Message> {
    message_of(&iterate(bytes, BodyCrc::Verify).next()?.ok()?).ok()
}

impl Book {
    /// A pull has returned `records`, and moved its reader over `passed`. A skip is judged after the last reading, which shows
    /// whether the message is lost.
    pub(super) fn on_pull(&mut self, queue: Queue, mut passed: Range<u64>, records: Records) -> Verdict {
        if let Some(offset) = passed.find(|offset| !records.contains_key(offset)) {
            let finding = format!("a reader was moved past {}", self.words(queue, offset));
            self.skipped.get_or_insert(finding);
        }
        for (offset, bytes) in records {
            if *self.read.entry((queue, offset)).or_insert_with(|| bytes.clone()) != bytes {
                return Err(Violation::new(SAME, format!("{} has changed", self.words(queue, offset))));
            }
        }
        Ok(())
    }

    pub(super) fn on_last_reading(&mut self, queue: Queue, records: Records) -> Verdict {
        self.has_all(queue, &records, u64::MAX).map_err(|finding| Violation::new(KEPT, finding))?;
        if let Some(message) = records.values().filter_map(|it| message_in(it)).find(|it| self.deleted.contains(it)) {
            return Err(Violation::new(KEPT, format!("#{message} has outlived the deletion of its topic")));
        }
        self.on_pull(queue, 0..0, records)
    }

    /// An offset with its message, for `sim replay --message`.
    pub(super) fn words(&self, queue: Queue, offset: u64) -> String {
        let message = self.sent.get(&(queue, offset)).map_or(String::new(), |sent| format!("#{} at ", sent.message));
        format!("{message}offset {offset} of {queue:?}")
    }

    pub(super) fn nothing_was_skipped(&self) -> Verdict {
        self.skipped.as_ref().map_or(Ok(()), |finding| Err(Violation::new(STAYS, finding.clone())))
    }

    /// Whether a whole queue has no gap, and everything that was acknowledged below the log position `end`.
    pub(super) fn has_all(&self, queue: Queue, records: &Records, end: u64) -> Result<(), String> {
        let sent = self.sent.range((queue, 0)..=(queue, u64::MAX)).filter(|(_, sent)| sent.position < end);
        for ((_, offset), Sent { message, .. }) in sent {
            if records.get(offset).and_then(|bytes| message_in(bytes)) != Some(*message) {
                return Err(format!("#{message} is not at offset {offset} of {queue:?}"));
            }
        }
        let gap = (0..records.len() as u64).find(|offset| !records.contains_key(offset));
        gap.map_or(Ok(()), |offset| Err(format!("{queue:?} lacks offset {offset}")))
    }

    /// A copy of the store has these records.
    pub(super) fn on_copy(&self, queue: Queue, records: &Records) -> Verdict {
        let differs =
            records.iter().find(|(offset, bytes)| self.read.get(&(queue, **offset)).is_some_and(|it| it != *bytes));
        differs.map_or(Ok(()), |(offset, _)| {
            Err(Violation::new(SAME, format!("a restored store has another record at offset {offset} of {queue:?}")))
        })
    }
}
