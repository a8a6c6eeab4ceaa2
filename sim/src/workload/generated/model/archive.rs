//! What the bucket has to keep, and what a restored backup has to hold.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hasher};

use metaq::proto::message::record::{iterate, BodyCrc};

use super::{exactly, Call, Fact, Hold, Model, Name, Place, Reading, Table};
use crate::checkers::Violation;
use crate::client::message_of;
use crate::history::Message;
use crate::scenarios::Verdict;

/// INV-TIER-1. No message of a deleted topic comes back either.
pub(crate) const KEPT: &str = "a message is in the log or in the bucket for its whole retention";
/// INV-TIER-2. An upload's log also has to be fsynced at its sender, and a name never gets other bytes.
pub(crate) const SAME: &str = "the bucket holds the confirmed log's bytes";
/// INV-TIER-5.
pub(crate) const RESTORED: &str = "a backup restores all up to its end, and no offset beyond";

/// A topic and a queue's id.
pub(crate) type Queue = (Name, u32);
/// By offset.
pub(crate) type Records = BTreeMap<u64, Record>;

/// What the model keeps of a record's bytes.
#[derive(Clone, Copy)]
pub(crate) struct Record {
    /// `None` if its body is damaged.
    pub message: Option<Message>,
    pub checksum: u32,
}

/// Those in the body of a response.
pub(crate) fn records(body: &[u8]) -> Records {
    let all = iterate(body, BodyCrc::Verify).flatten().map(|record| {
        let mut hasher = DefaultHasher::new();
        hasher.write(record.bytes());
        (record.queue_offset().0, Record { message: message_of(&record).ok(), checksum: hasher.finish() as u32 })
    });
    all.collect()
}

impl Model {
    /// A record stays as it was first read, also in a copy of the store.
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

    /// A whole queue has no gap, nothing that was deleted, and all that was acknowledged below the log position `log_end`.
    pub fn saw_queue(&self, read: &Call, (topic, id): Queue, records: &Records, log_end: u64) -> Verdict {
        let object = |offset, what: &str| {
            Err(Violation::new(KEPT, format!("{} {what}", self.place_in_words((topic, id), offset))))
        };
        for (number, place) in self.owed_below(topic, read, log_end).filter(|(_, place)| place.queue == id) {
            if records.get(&place.offset).and_then(|record| record.message) != Some(number) {
                return object(place.offset, "is lost");
            }
        }
        for offset in 0..records.len() as u64 {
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

    /// The backup of a flush has all tables, and every queue as long as its master had it `before`.
    pub fn saw_flushed_backup(&self, flush: &Call, before: &Reading, restored: &Reading) -> Verdict {
        self.saw_all(flush, restored, false).map_err(as_restored)?;
        for (queue, end) in before.table(Table::Ends) {
            let topic = queue.split(' ').next().unwrap_or_default();
            let is_same = |table| before.get(table, topic) == restored.get(table, topic);
            // Clients may resize a topic during either reading.
            let Some(own) = restored.get(Table::Ends, queue).as_u64() else { continue };
            if Some(own) < end.as_u64() && is_same(Table::Topics) && is_same(Table::Deletions) {
                return Err(Violation::new(RESTORED, format!("queue `{queue}` ended at {end}, and now at {own}")));
            }
        }
        Ok(())
    }

    /// Any backup has the tables of some earlier time, and gives out no offset again that was acknowledged below `log_end`.
    pub fn saw_backup(&self, read: &Call, restored: &Reading, topics: &[Name], log_end: u64) -> Verdict {
        self.saw_all(&Call { master: None, ..*read }, restored, false).map_err(as_restored)?;
        for topic in topics {
            for (_, Place { queue, offset, .. }) in self.owed_below(*topic, read, log_end) {
                if let Some(end) = restored.end(topic.name, queue).filter(|end| *end <= offset) {
                    let place = self.place_in_words((*topic, queue), offset);
                    return Err(Violation::new(RESTORED, format!("a queue ends at {end}, before {place}")));
                }
            }
        }
        Ok(())
    }

    /// An offset with its message, for `sim replay --message`.
    pub fn place_in_words(&self, (topic, queue): Queue, offset: u64) -> String {
        let place = Place { broker: topic.broker, queue, offset };
        let last = self.sent_to(topic.name).filter(|(_, sent)| sent.places.contains(&place)).last();
        let message = last.map_or(String::new(), |(number, _)| format!("#{number} at "));
        format!("{message}offset {offset} of queue {queue} of {topic:?}")
    }

    fn owed_below<'a>(&'a self, topic: Name, read: &'a Call, end: u64) -> impl Iterator<Item = (Message, Place)> + 'a {
        let below = self.owed(topic, read).filter(move |(_, sent)| sent.position.is_some_and(|at| at < end));
        below.filter_map(|(number, sent)| Some((number, *sent.places.first()?)))
    }
}

/// The same finding, at a restored broker.
pub(crate) fn as_restored(violation: Violation) -> Violation {
    Violation::new(RESTORED, violation.finding)
}
