//! Derives a record's consume queue entry. The log writer and recovery both use this, so they produce the same entries.

use super::batch::TagsCode;
use super::consume_queue::QueueEntry;
use super::index::{KeyHashes, key_hashes};
use crate::env::Millis;
use crate::proto::PhysicalOffset;
use crate::proto::message::{DelayLevels, RecordView, hash, properties, sys_flag, system};

/// Whether a record with this sysFlag gets a consume queue entry. Records of the transaction types prepared and
/// rollback do not, and use no queue offset.
pub fn has_entry(sys_flag: i32) -> bool {
    let kind = sys_flag::transaction_type(sys_flag);
    kind == sys_flag::TRANSACTION_NONE || kind == sys_flag::TRANSACTION_COMMIT
}

/// The tags code of a message: the hash of its tag; in the delay topic the time of delivery.
pub fn tags_code(topic: &str, properties: &str, levels: &DelayLevels) -> TagsCode {
    due_code(topic, properties, levels).unwrap_or_else(|| code_of(properties::find(properties, properties::TAGS)))
}

/// Returns a record's [`tags_code`] and its key hashes, from one pass over the properties. A slave needs both for every
/// record.
pub(crate) fn tags_code_and_keys(record: &RecordView<'_>, topic: &str, levels: &DelayLevels) -> (TagsCode, KeyHashes) {
    let names = [properties::TAGS, properties::UNIQ_KEY, properties::KEYS];
    let [tag, unique_key, keys] = properties::find_each(record.properties_bytes(), names);
    let code = match topic {
        system::SCHEDULE_TOPIC => tags_code(topic, &record.properties(), levels),
        _ => code_of(tag),
    };
    match sys_flag::transaction_type(record.sys_flag()) {
        sys_flag::TRANSACTION_ROLLBACK => (code, KeyHashes::new()),
        _ => (code, key_hashes(topic, unique_key, keys)),
    }
}

fn due_code(topic: &str, properties: &str, levels: &DelayLevels) -> Option<TagsCode> {
    let level: i32 =
        (topic == system::SCHEDULE_TOPIC).then(|| properties::find_number(properties, properties::DELAY))??;
    (level > 0).then(|| TagsCode::DeliverAfter(levels.deliver_at(level, Millis(0)).0))
}

fn code_of(tag: Option<impl AsRef<[u8]>>) -> TagsCode {
    TagsCode::Fixed(tag.map_or(0, hash::tags_code))
}

/// The consume queue entry of the record at `physical`, or `None` if its transaction type gets no entry.
pub(crate) fn entry_of(record: &RecordView<'_>, physical: PhysicalOffset, levels: &DelayLevels) -> Option<QueueEntry> {
    has_entry(record.sys_flag()).then(|| {
        let code = tags_code(&record.topic(), &record.properties(), levels);
        entry(physical, record.total_size(), code, record.store_timestamp())
    })
}

/// The entry of a record of `size` bytes at `physical`.
pub(crate) fn entry(physical: PhysicalOffset, size: u32, code: TagsCode, stored: Millis) -> QueueEntry {
    QueueEntry { physical, size, tags_code: code.at(stored) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tags_and_delays() {
        let levels = DelayLevels::default();
        assert_eq!(tags_code("T", "TAGS\u{1}TagA\u{2}", &levels), TagsCode::Fixed(2_598_919));
        assert_eq!(tags_code("T", "DELAY\u{1}3\u{2}", &levels), TagsCode::Fixed(0));
        let delayed = tags_code(system::SCHEDULE_TOPIC, "DELAY\u{1}3\u{2}", &levels);
        assert_eq!(delayed.at(Millis(1_700_000_000_456)), 1_700_000_010_456);
        assert_eq!(tags_code(system::SCHEDULE_TOPIC, "TAGS\u{1}TagA\u{2}", &levels), TagsCode::Fixed(2_598_919));
    }

    #[test]
    fn prepared_and_rolled_back_records_have_no_entry() {
        assert!(has_entry(sys_flag::TRANSACTION_NONE | sys_flag::COMPRESSED));
        assert!(has_entry(sys_flag::TRANSACTION_COMMIT));
        assert!(!has_entry(sys_flag::TRANSACTION_PREPARED));
        assert!(!has_entry(sys_flag::TRANSACTION_ROLLBACK));
    }
}
