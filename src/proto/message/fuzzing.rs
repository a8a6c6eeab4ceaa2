//! Fuzz checks for the message formats, shared by the fuzz targets and the tests. Each takes any bytes, and panics only
//! on a bug.

use super::properties::{self, Edit};
use super::record::{self, BodyCrc, Parsed, RecordView};
use super::{NewRecord, batch, encode_record, patch_offsets};

/// Checks that the bytes parse as a record or a filler, or fail, and that a record survives re-encoding.
pub fn record(bytes: &[u8]) {
    for crc in [BodyCrc::VerifyRecord, BodyCrc::Verify, BodyCrc::Trust] {
        match record::parse(bytes, crc) {
            Ok(Parsed::Record(view)) => record_survives(&view),
            Ok(Parsed::Blank { size }) => assert!(size as usize <= bytes.len()),
            Err(error) => assert!(!error.to_string().is_empty()),
        }
    }
    let covered: usize = record::iterate(bytes, BodyCrc::Trust).flatten().map(|view| view.bytes().len()).sum();
    assert!(covered <= bytes.len());
}

fn record_survives(view: &RecordView<'_>) {
    let _ = view.check_property_crc();
    let topic = view.topic();
    let properties = view.properties();
    let mut again = Vec::new();
    // Texts that were no UTF-8 may have grown beyond what a record holds.
    let Ok(size) = encode_record(&mut again, &NewRecord::copy_of(view, &topic, &properties)) else { return };
    patch_offsets(&mut again, view.queue_offset(), view.physical_offset(), view.store_timestamp());
    assert_eq!(size, again.len());
    let Ok(Parsed::Record(copy)) = record::parse(&again, BodyCrc::Verify) else {
        panic!("a record just written is not one");
    };
    assert_eq!((copy.topic(), copy.properties_bytes(), copy.body()), (topic, properties.as_bytes(), view.body()));
    assert_eq!((copy.queue_id(), copy.flag(), copy.sys_flag()), (view.queue_id(), view.flag(), view.sys_flag()));
    assert_eq!((copy.born_host(), copy.store_host()), (view.born_host(), view.store_host()));
    assert_eq!((copy.born_timestamp(), copy.store_timestamp()), (view.born_timestamp(), view.store_timestamp()));
    assert_eq!((copy.queue_offset(), copy.physical_offset()), (view.queue_offset(), view.physical_offset()));
    assert_eq!(copy.reconsume_times(), view.reconsume_times());
    assert_eq!(copy.prepared_transaction_offset(), view.prepared_transaction_offset());
}

/// Checks that any text parses as properties, and that an edit changes only the property that it names.
pub fn properties(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    assert_eq!(properties::edited(&text, &[]), text);
    let pairs: Vec<_> = properties::iterate(&text).collect();
    // Names beyond the first few add nothing but time.
    for (name, value) in pairs.iter().copied().take(16) {
        let last = pairs.iter().rev().find(|(other, _)| *other == name).map(|(_, value)| *value);
        assert_eq!(properties::find(&text, name), last);
        let others = || pairs.iter().copied().filter(|(other, _)| *other != name);

        let removed = properties::edited(&text, &[Edit::Remove(name)]);
        assert!(properties::iterate(&removed).eq(others()), "{text:?} without {name:?} is {removed:?}");
        let set = properties::edited(&removed, &[Edit::SetIfAbsent(name, value)]);
        assert!(properties::iterate(&set).eq(others().chain([(name, value)])), "{set:?}");
        assert_eq!(properties::edited(&set, &[Edit::SetIfAbsent(name, "other")]), set);
        assert_eq!(properties::edited(&text, &[Edit::Set(name, value)]), set);
    }
    let mut appended = text.into_owned();
    properties::append(&mut appended, "name", "value");
    assert_eq!(properties::find(&appended, "name"), Some("value"));
    assert!(properties::keys(&appended).all(|key| !key.is_empty()));
}

/// Checks that the items of a batch survive re-encoding.
pub fn batch(bytes: &[u8]) {
    let mut again = Vec::new();
    for item in batch::items(bytes) {
        let Ok(item) = item else { break };
        assert_eq!(batch::push_item(&mut again, &item), Ok(()));
    }
    // Some fields of an item are ignored and need not survive, so compare the lengths and the parsed items.
    assert!(again.len() <= bytes.len());
    assert!(batch::items(&again).flatten().eq(batch::items(bytes).map_while(Result::ok)));
}
