//! Recognizes the delivered copies of delayed messages in the log (INV-DLY-2).
//!
//! A copy does not name its original, since it has RocketMQ's properties and no others. But it keeps all that the
//! producer has set. Two messages of a level may agree in all of that. A level delivers in order, so each copy counts for
//! the first such message that has none yet.

use std::collections::btree_map::{BTreeMap, Entry};
use std::hash::{DefaultHasher, Hash, Hasher};

use crate::broker::timer::DueSecond;
use crate::env::Millis;
use crate::proto::message::properties::{
    self, DELAY, REAL_QUEUE_ID, REAL_TOPIC, TIMER_OUT_MS, TIMER_QUEUE_OFFSET, TIMER_ROLL_TIMES, UNIQ_KEY,
};
use crate::proto::message::{RecordView, system};

/// The copies of delayed messages in a part of the log.
#[derive(Debug, Default)]
pub(crate) struct Copies {
    /// The number of copies with each fingerprint.
    counts: BTreeMap<u64, u32>,
}

/// How a message has left its delay level.
#[derive(Hash)]
enum Exit<'a> {
    /// Into its real topic, with this value of `DELAY`.
    Delivered(&'a [u8]),
    /// Into the timer topic, with this value of `TIMER_OUT_MS`.
    Moved(&'a [u8]),
}

impl Copies {
    /// Adds a record of the log, if it is the copy of a delayed message.
    pub(crate) fn add(&mut self, record: &RecordView<'_>) {
        // Fast path: nearly no record has this property, so search the bytes before parsing them.
        if memchr::memmem::find(record.properties_bytes(), REAL_TOPIC.as_bytes()).is_none() {
            return;
        }
        let names = [REAL_TOPIC, DELAY, TIMER_OUT_MS, TIMER_ROLL_TIMES, TIMER_QUEUE_OFFSET];
        let topic = record.topic_bytes();
        let exit = match properties::find_each(record.properties_bytes(), names) {
            [Some(real_topic), Some(level), ..] if real_topic == topic => Exit::Delivered(level),
            [_, None, Some(out_ms), Some(_), None] if topic == system::TIMER_TOPIC.as_bytes() => Exit::Moved(out_ms),
            _ => return,
        };
        *self.counts.entry(fingerprint(record, &exit)).or_default() += 1;
    }

    /// Removes one copy of `original`, a record of a delay level that is due at `deliver_at`. Returns whether there was
    /// one.
    pub(crate) fn take(&mut self, original: &RecordView<'_>, deliver_at: Millis) -> bool {
        let [level] = properties::find_each(original.properties_bytes(), [DELAY]);
        let out_ms = DueSecond::at(deliver_at).out_ms().to_string();
        for exit in level.map(Exit::Delivered).into_iter().chain([Exit::Moved(out_ms.as_bytes())]) {
            if let Entry::Occupied(mut count) = self.counts.entry(fingerprint(original, &exit)) {
                *count.get_mut() -= 1;
                if *count.get() == 0 {
                    count.remove();
                }
                return true;
            }
        }
        false
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.counts.is_empty()
    }
}

fn fingerprint(record: &RecordView<'_>, exit: &Exit<'_>) -> u64 {
    let mut hasher = DefaultHasher::new();
    exit.hash(&mut hasher);
    properties::find_each(record.properties_bytes(), [UNIQ_KEY, REAL_TOPIC, REAL_QUEUE_ID]).hash(&mut hasher);
    (record.born_timestamp().0, record.born_host(), record.body_crc(), record.reconsume_times()).hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker::delay::{REPLACED_FOR_TIMER, due_message, to_timer};
    use crate::proto::message::properties::Edit;
    use crate::proto::message::{BodyCrc, NewRecord, Parsed, encode_record, parse};

    const RECORDS: &[u8] = include_bytes!("../../../tests/vectors/store/captured/records.bin");
    const DUE: Millis = Millis(5_500);

    fn view(bytes: &[u8]) -> RecordView<'_> {
        match parse(bytes, BodyCrc::Verify) {
            Ok(Parsed::Record(view)) => view,
            other => panic!("{other:?}"),
        }
    }

    fn copy(original: &RecordView<'_>, topic: &str, edits: &[Edit<'_>]) -> Vec<u8> {
        let mut bytes = Vec::new();
        let text = original.properties();
        encode_record(&mut bytes, &NewRecord { edits, ..NewRecord::copy_of(original, topic, &text) }).unwrap();
        bytes
    }

    #[test]
    fn each_copy_counts_once_and_only_for_its_original() {
        let original = view(&RECORDS[2083..]);
        let due = due_message(&original, 1, original.queue_offset()).unwrap();
        let mut added = String::new();
        to_timer(&due, DUE, &mut added);
        let moving = Vec::from_iter(REPLACED_FOR_TIMER.map(Edit::Remove).into_iter().chain([Edit::Append(&added)]));
        let cases = [
            (copy(&original, &due.topic, &[]), true),
            (copy(&original, system::TIMER_TOPIC, &moving), true),
            (original.bytes().to_vec(), false),
            (copy(&original, "%DLQ%billing", &[]), false),
            (copy(&original, &due.topic, &[Edit::Set(DELAY, "2")]), false),
            (copy(&original, &due.topic, &[Edit::Set(UNIQ_KEY, "other")]), false),
        ];
        for (at, (record, is_copy)) in cases.iter().enumerate() {
            let mut copies = Copies::default();
            copies.add(&view(record));
            assert_eq!([copies.take(&original, DUE), copies.take(&original, DUE)], [*is_copy, false], "case {at}");
        }
    }

    #[test]
    fn equal_messages_each_have_their_copy_and_a_shared_key_is_not_enough() {
        let original = view(&RECORDS[2083..]);
        let topic = due_message(&original, 1, original.queue_offset()).unwrap().topic;
        let text = original.properties();
        let same = NewRecord::copy_of(&original, &topic, &text);
        let mut copies = Copies::default();
        for record in [
            same,
            same,
            NewRecord { body: b"another body", ..same },
            NewRecord { born_timestamp: same.born_timestamp.plus(1), ..same },
            NewRecord { reconsume_times: same.reconsume_times + 1, ..same },
        ] {
            let mut bytes = Vec::new();
            encode_record(&mut bytes, &record).unwrap();
            copies.add(&view(&bytes));
        }
        assert_eq!([(); 3].map(|()| copies.take(&original, DUE)), [true, true, false]);
    }
}
