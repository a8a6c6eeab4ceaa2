//! Turns stored records into messages for gRPC clients.

use std::collections::BTreeMap;

use bytes::Bytes;
use md5::{Digest as _, Md5};

use super::headers::hex;
use super::inbound::{BORN_HOST, TRACE_CONTEXT, is_system_property};
use super::kinds::{digest_type, encoding, message_type};
use super::{DeadLetterQueue, Digest, Message, Resource, SystemProperties, Time};
use crate::proto::message::properties::*;
use crate::proto::message::{RecordView, ids, names, packed, sys_flag};
use crate::proto::remoting::Language;

/// The message of a record, without a receipt handle. `topic` is the one that the client named.
pub(crate) fn message(topic: &str, record: &RecordView<'_>, body_bytes_max: usize, reader: Language) -> Message {
    let (body, body_encoding) = body(record, body_bytes_max, reader);
    let mut system = SystemProperties {
        body_digest: Some(digest(&body, reader)),
        body_encoding,
        born_timestamp: Some(Time::of_ms(record.born_timestamp().0)),
        store_timestamp: Some(Time::of_ms(record.store_timestamp().0)),
        store_host: record.store_host().to_string(),
        queue_id: record.queue_id(),
        queue_offset: Some(record.queue_offset().0 as i64),
        delivery_attempt: Some(record.reconsume_times().saturating_add(1)),
        ..SystemProperties::default()
    };
    let text = record.properties();
    let mut user_properties = BTreeMap::new();
    let mut is_half = false;
    let mut is_delayed = false;
    let mut origin = None;
    let mut receipt = None;
    for (name, value) in text.split(VALUE_END).filter_map(|property| property.split_once(NAME_END)) {
        match name {
            UNIQ_KEY => system.message_id = value.to_owned(),
            TAGS => system.tag = Some(value.to_owned()),
            KEYS => system.keys = value.split(' ').filter(|key| !key.is_empty()).map(str::to_owned).collect(),
            SHARDING_KEY => system.message_group = Some(value.to_owned()),
            TRACE_CONTEXT => system.trace_context = Some(value.to_owned()),
            BORN_HOST => system.born_host = value.to_owned(),
            LITE_TOPIC => system.lite_topic = Some(value.to_owned()),
            PRIORITY => system.priority = value.parse().ok(),
            TIMER_DELIVER_MS => system.delivery_timestamp = value.parse().ok().map(Time::of_ms),
            TIMER_DELAY_SEC | TIMER_DELAY_MS => is_delayed = true,
            DELAY => is_delayed |= value.parse().is_ok_and(|level: i32| level > 0),
            TRANSACTION_PREPARED => is_half = value.eq_ignore_ascii_case("true"),
            RETRY_TOPIC => origin = Some(value),
            TRANSACTION_RECEIPT => receipt = Some(value),
            _ => {}
        }
        if !name.is_empty() && !is_system_property(name) {
            user_properties.insert(name.to_owned(), value.to_owned());
        }
    }
    if let Some(receipt) = receipt {
        user_properties.insert(TRANSACTION_ID.to_owned(), receipt.to_owned());
    }
    if system.message_id.is_empty() {
        system.message_id = ids::offset_message_id(record.store_host(), record.physical_offset());
    }
    if system.born_host.is_empty() {
        system.born_host = record.born_host().ip().to_string();
    }
    let kinds = [
        (
            is_half || sys_flag::transaction_type(record.sys_flag()) == sys_flag::TRANSACTION_COMMIT,
            message_type::TRANSACTION,
        ),
        (is_delayed || system.delivery_timestamp.is_some(), message_type::DELAY),
        (system.message_group.is_some(), message_type::FIFO),
        (system.priority.is_some(), message_type::PRIORITY),
        (system.lite_topic.is_some(), message_type::LITE),
    ];
    system.message_type = kinds.iter().find(|(is, _)| *is).map_or(message_type::NORMAL, |(_, kind)| *kind);
    if names::is_dlq_topic(topic) {
        system.dead_letter_queue =
            origin.map(|origin| DeadLetterQueue { topic: origin.to_owned(), message_id: system.message_id.clone() });
    }
    Message { topic: Resource::named(topic), user_properties, system_properties: Some(system), body }
}

/// MD5 takes fifty times as long as CRC32, but SDKs disagree on a CRC32's text: some drop its leading zeros, and Node's wants it in
/// decimal.
fn digest(body: &[u8], reader: Language) -> Digest {
    match crc32fast::hash(body) {
        crc @ 0x1000_0000.. if reader != Language::NodeJs => {
            Digest { kind: digest_type::CRC32, checksum: hex(&crc.to_be_bytes()) }
        }
        _ => Digest { kind: digest_type::MD5, checksum: hex(&Md5::digest(body)) },
    }
}

/// The body for a gRPC consumer, and its encoding. Only Java's SDK can read what remoting clients compress, so the body
/// is decompressed. If that exceeds `max` bytes, the other SDKs get it as gzip. Any other compressed body is passed on
/// as stored and marked as GZIP; a consumer that cannot read it treats it as corrupt.
fn body(record: &RecordView<'_>, max: usize, reader: Language) -> (Bytes, i32) {
    let flags = record.sys_flag();
    let stored = record.body();
    if flags & sys_flag::COMPRESSED == 0 {
        return (Bytes::copy_from_slice(stored), encoding::IDENTITY);
    }
    match packed::unpack_within(flags, stored, max as u64) {
        Ok(body) => (body.into(), encoding::IDENTITY),
        Err(packed::UnpackError::TooLong) if reader != Language::Java => {
            (packed::to_gzip(flags, stored).unwrap_or_else(|_| stored.to_vec()).into(), encoding::GZIP)
        }
        Err(_) => (Bytes::copy_from_slice(stored), encoding::GZIP),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_digest_is_a_crc32_only_where_its_reader_agrees_on_the_text() {
        let text = |body: &str, reader| digest(body.as_bytes(), reader).checksum;
        assert_eq!(text("abc", Language::Java), "352441C2");
        assert_eq!(text("abc", Language::NodeJs), "900150983CD24FB0D6963F7D28E17F72");
        // Its CRC32 is 06B9DF6F.
        assert_eq!(text("c", Language::Java), "4A8A08F09D37B73795649038408B5F33");
    }
}
