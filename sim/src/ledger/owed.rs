//! Checks that retention deletes no segment with the only record of a pending delayed, timed or half message, or of a
//! retry.

use std::ops::Range;

use metaq::proto::message::properties::{TIMER_DEL_UNIQKEY, UNIQ_KEY};
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::proto::message::system::{TRANS_HALF_TOPIC, TRANS_OP_HALF_TOPIC};

use super::{Ledger, Record};
use crate::checkers::Violation;
use crate::world::Verdict;

/// The name of the checker that retention deletes no pending message (INV-RET-2). A delayed or timed message, a retry
/// or a half message may lose its segment only once a later record has copied, delivered, recalled, committed or rolled
/// it back. Exempt: slaves, a process whose disk has refused a write or has no room for a segment, and a broker that
/// has deleted a topic.
pub(crate) const OWED: &str = "nothing that is owed is deleted";

impl Ledger {
    pub(super) fn owes_nothing_in(&self, positions: Range<u64>) -> Verdict {
        let from = |position| self.present.range(position..).map(|(_, index)| &self.records[*index]);
        let is_owed =
            |it: &&Record| (it.waits() || it.topic == TRANS_HALF_TOPIC) && it.property(TIMER_DEL_UNIQKEY).is_none();
        for record in from(positions.start).take_while(|it| it.position < positions.end).filter(is_owed) {
            if !from(record.end()).any(|later| later.settles(record)) {
                return Err(Violation::new(OWED, format!("segment {} is deleted with {record}", positions.start)));
            }
        }
        Ok(())
    }
}

impl Record {
    fn settles(&self, owed: &Record) -> bool {
        match self.property(TIMER_DEL_UNIQKEY) {
            Some(recalled) => owed.property(UNIQ_KEY).is_some_and(|key| recalled.ends_with(key)),
            None if self.topic == TRANS_OP_HALF_TOPIC => owed.topic == TRANS_HALF_TOPIC && self.lists(owed.offset),
            None => !self.topic.is_empty() && self.message == owed.message,
        }
    }

    fn lists(&self, offset: u64) -> bool {
        let mut views = iterate(&self.bytes, BodyCrc::Trust).flatten();
        views.any(|view| view.body().split(|byte| *byte == b',').any(|listed| listed == offset.to_string().as_bytes()))
    }
}

#[cfg(test)]
mod tests {
    use metaq::proto::message::system::SCHEDULE_TOPIC;

    use super::*;

    #[test]
    fn a_waiting_or_half_message_needs_a_later_copy() {
        for topic in [SCHEDULE_TOPIC, TRANS_HALF_TOPIC] {
            let mut ledger = Ledger::default();
            let mut enter = |position, topic: &str, message| {
                ledger.enter(
                    Record { position, topic: topic.into(), message, bytes: vec![0], ..Record::default() },
                    None,
                );
                ledger.owes_nothing_in(0..1).is_ok()
            };
            assert_eq!([enter(0, topic, 7), enter(1, "T", 8), enter(2, "T", 7)], [false, false, true]);
        }
    }
}
