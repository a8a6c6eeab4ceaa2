//! The model's rules for object storage: which messages the bucket must keep, and what a restored backup must contain.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher};

use metaq::proto::message::record::{BodyCrc, iterate};

use super::{Call, Fact, Hold, Model, Name, Place, Reading, Table, exactly};
use crate::checkers::Violation;
use crate::history::Message;
use crate::payload::message_of;
use crate::world::Verdict;

/// The name of the checker that every confirmed message is in the local log or in object storage until its retention
/// ends (INV-TIER-1). It also checks that no message of a deleted topic comes back.
pub(crate) const KEPT: &str = "a message is in the log or in the bucket for its whole retention";
/// The name of the checker that a queue offset gives the same bytes from object storage as from the local log, and that
/// nothing unconfirmed is uploaded (INV-TIER-2). It also checks that a broker has fsynced the log that it uploads, and
/// that no object is overwritten with other bytes.
pub(crate) const SAME: &str = "the bucket holds the confirmed log's bytes";
/// The name of the checker that restoring a backup gives the whole log up to the backup's end, and no consumer offset
/// beyond that end (INV-TIER-5).
pub(crate) const RESTORED: &str = "a backup restores all up to its end, and no offset beyond";

/// A topic and a queue's id.
pub(crate) type Queue = (Name, u32);
/// The records read from one queue, by queue offset.
pub(crate) type Records = BTreeMap<u64, Record>;

/// A summary of one stored record: its message's number and a checksum of its bytes.
#[derive(Clone, Copy)]
pub(crate) struct Record {
    /// The message's number, or `None` if its body is corrupt.
    pub message: Option<Message>,
    pub checksum: u32,
}

/// Parses the records in the body of a pull response.
pub(crate) fn records(body: &[u8]) -> Records {
    let all = iterate(body, BodyCrc::Verify).flatten().map(|record| {
        let mut hasher = DefaultHasher::new();
        hasher.write(record.bytes());
        (record.queue_offset().0, Record { message: message_of(&record).ok(), checksum: hasher.finish() as u32 })
    });
    all.collect()
}

impl Model {
    /// Checks that each record has the same bytes as when it was first read, even in a restored copy of the store.
    pub fn saw_records(&mut self, read: &Call, queue: Queue, records: &Records) -> Verdict {
        for (offset, record) in records {
            let fact = Fact::Record(queue.0, queue.1, *offset);
            if self.writers(&fact).next().is_none() {
                self.write(read, fact, exactly(record.checksum), Hold::Saved);
            } else if self.writers(&fact).any(|(_, first)| *first != exactly(record.checksum)) {
                return Err(Violation::new(SAME, format!("{} has changed", self.place_in_words(queue, *offset))));
            }
        }
        Ok(())
    }

    /// Checks the records of a whole queue: there is no gap and no deleted message, and every message acknowledged
    /// below the log position `log_end` is there.
    pub fn saw_queue(&self, read: &Call, (topic, id): Queue, records: &Records, log_end: u64) -> Verdict {
        let object = |offset, what: &str| {
            Err(Violation::new(KEPT, format!("{} {what}", self.place_in_words((topic, id), offset))))
        };
        for (number, place) in self.required_below(topic, read, log_end).filter(|(_, place)| place.queue == id) {
            if records.get(&place.offset).and_then(|record| record.message) != Some(number) {
                return object(place.offset, "is lost");
            }
        }
        let first = records.keys().next().map_or(0, |first| self.origin_max(topic, id, read).min(*first));
        for offset in first..first + records.len() as u64 {
            let Some(number) = records.get(&offset).and_then(|record| record.message) else {
                return object(offset, "is missing or damaged");
            };
            let sent = self.messages.get(&(topic.name, number));
            if let Some(why) = sent.map_or(Some("nobody sent it"), |sent| self.objection(topic, number, sent, read)) {
                return object(offset, &format!("holds #{number}, but {why}"));
            }
        }
        Ok(())
    }

    /// Checks the state `restored` from a backup that was made on request, by the call `flush`. It must have all
    /// changes of topics, groups and other tables that preceded the call. Each queue must be at least as long as in
    /// `before`, the master's state before the call.
    pub fn saw_flushed_backup(&self, flush: &Call, before: &Reading, restored: &Reading) -> Verdict {
        self.saw_all(flush, restored, false).map_err(as_restored)?;
        for (queue, end) in before.table(Table::Ends) {
            let topic = queue.split(' ').next().unwrap_or_default();
            let is_same = |table| before.get(table, topic) == restored.get(table, topic);
            // Skip a queue that the backup lacks: clients may have resized the topic while either state was read.
            let Some(own) = restored.get(Table::Ends, queue).as_u64() else { continue };
            if Some(own) < end.as_u64() && is_same(Table::Topics) && is_same(Table::Deletions) {
                return Err(Violation::new(RESTORED, format!("queue `{queue}` ended at {end}, and now at {own}")));
            }
        }
        Ok(())
    }

    /// Checks the state `restored` from any backup. Its topics, groups and other tables must have values that they had
    /// at some time. Its queues must reach past every acknowledged message that lies below the log position `log_end`.
    pub fn saw_backup(&self, read: &Call, restored: &Reading, topics: &[Name], log_end: u64) -> Verdict {
        self.saw_all(&Call { master: None, ..*read }, restored, false).map_err(as_restored)?;
        for topic in topics {
            for (_, Place { queue, offset, .. }) in self.required_below(*topic, read, log_end) {
                if let Some(end) = restored.end(topic.name, queue).filter(|end| *end <= offset) {
                    let place = self.place_in_words((*topic, queue), offset);
                    return Err(Violation::new(RESTORED, format!("a queue ends at {end}, before {place}")));
                }
            }
        }
        Ok(())
    }

    /// Describes a queue offset for a violation's text. Includes the number of its message, which `sim replay
    /// --message` takes.
    pub fn place_in_words(&self, (topic, queue): Queue, offset: u64) -> String {
        let place = Place { broker: topic.broker, queue, offset };
        let last = self.sent_to(topic.name).filter(|(_, sent)| sent.places.contains(&place)).last();
        let message = last.map_or(String::new(), |(number, _)| format!("#{number} at "));
        format!("{message}offset {offset} of queue {queue} of {topic:?}")
    }

    fn required_below<'a>(
        &'a self,
        topic: Name,
        read: &'a Call,
        end: u64,
    ) -> impl Iterator<Item = (Message, Place)> + 'a {
        let below = self.required(topic, read).filter(move |(_, sent)| sent.position.is_some_and(|at| at < end));
        below.filter_map(|(number, sent)| Some((number, *sent.places.first()?)))
    }
}

/// Reports a violation under the checker of restored backups, with the same text.
pub(crate) fn as_restored(violation: Violation) -> Violation {
    Violation { checker: RESTORED, ..violation }
}
