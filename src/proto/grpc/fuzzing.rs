//! Fuzz checks for the gRPC formats, shared by the fuzz target and the tests. Each takes any bytes, and panics only on
//! a bug.

use std::fmt::Debug;
use std::net::SocketAddr;

use super::authority::AuthorityFilter;
use super::frame::{self, Frames};
use super::handles::{ReceiptHandle, TransactionHandle};
use super::inbound::{self, Limits};
use super::*;
use crate::env::{Millis, Secret};
use crate::proto::message::properties::{CHECK_IMMUNITY_TIME_IN_SECONDS, SHARDING_KEY};
use crate::proto::message::{BodyCrc, NewRecord, Parsed, encode_record, parse};

/// All of the checks below.
pub fn all(bytes: &[u8]) {
    requests(bytes);
    streams(bytes);
    texts(&String::from_utf8_lossy(bytes));
}

/// Checks that each request which decodes survives a round trip.
pub fn requests(bytes: &[u8]) {
    survives::<QueryRouteRequest>(bytes);
    survives::<HeartbeatRequest>(bytes);
    survives::<QueryAssignmentRequest>(bytes);
    survives::<ReceiveMessageRequest>(bytes);
    survives::<AckMessageRequest>(bytes);
    survives::<ChangeInvisibleDurationRequest>(bytes);
    survives::<ForwardToDeadLetterQueueRequest>(bytes);
    survives::<EndTransactionRequest>(bytes);
    survives::<RecallMessageRequest>(bytes);
    survives::<NotifyClientTerminationRequest>(bytes);
    survives::<TelemetryCommand>(bytes);
    if let Some(request) = survives::<SendMessageRequest>(bytes) {
        assert!(
            frame::weigh::<SendMessageRequest>(bytes).unwrap() >= request.messages.capacity() * size_of::<Message>()
        );
        for message in &request.messages {
            stored(message);
        }
    }
}

fn survives<T: Rpc + Debug>(bytes: &[u8]) -> Option<T> {
    frame::weigh::<T>(bytes).ok()?;
    let request: T = frame::decode(Bytes::copy_from_slice(bytes)).ok()?;
    // Compare the encoded bytes, since a float can be NaN.
    let written = request.encode_to_vec();
    frame::weigh::<T>(&written).unwrap();
    assert_eq!(frame::decode::<T>(written.clone().into()).unwrap().encode_to_vec(), written);
    Some(request)
}

/// A message is refused, or a consumer gets it with the same id, tag and properties. Returns what the consumer gets.
pub fn stored(message: &Message) -> Option<Message> {
    let limits = Limits {
        properties_max: 128,
        property_bytes_max: 16 << 10,
        group_bytes_max: 63,
        body_bytes_max: 1 << 16,
        delay_ms_max: 86_400_000,
        now: Millis(0),
    };
    let checked = inbound::message("T", message, &limits).ok()?;
    let host = SocketAddr::from(([127, 0, 0, 1], 1));
    let mut bytes = Vec::new();
    let record = NewRecord {
        topic: "T",
        queue_id: 0,
        flag: 0,
        sys_flag: checked.sys_flag,
        born_timestamp: checked.born,
        born_host: host,
        store_host: host,
        reconsume_times: 0,
        prepared_transaction_offset: 0,
        body: &checked.body,
        properties: &checked.properties,
        edits: &[],
    };
    encode_record(&mut bytes, &record).ok()?;
    let Ok(Parsed::Record(record)) = parse(&bytes, BodyCrc::Verify) else { panic!("the record cannot be read") };
    let got = outbound::message("T", &record, limits.body_bytes_max, crate::proto::remoting::Language::Java);
    let sent = message.system_properties.as_ref()?;
    let system = got.system_properties.as_ref()?;
    let is_own = |(name, _): &(&String, _)| {
        ![SHARDING_KEY, inbound::TRACE_CONTEXT, CHECK_IMMUNITY_TIME_IN_SECONDS].contains(&name.as_str())
    };
    assert!(got.user_properties.iter().filter(is_own).eq(message.user_properties.iter().filter(is_own)), "{got:?}");
    assert_eq!((&system.message_id, system.tag()), (&sent.message_id, sent.tag()));
    assert!(system.message_type == checked.kind || message.user_properties.contains_key(SHARDING_KEY), "{got:?}");
    Some(got)
}

/// How a stream's bytes are cut makes no difference to its messages, or to what `h2` reads.
pub fn streams(bytes: &[u8]) {
    let read = |size: usize| {
        let mut frames = Frames::new(1 << 16);
        let mut filter = AuthorityFilter::default();
        let mut out = Vec::new();
        filter.filter(&[0; 24], &mut out);
        let mut messages = Vec::new();
        for chunk in bytes.chunks(size) {
            filter.filter(chunk, &mut out);
            frames.push(chunk);
            messages.extend(std::iter::from_fn(|| frames.take().ok().flatten()));
        }
        assert!(out.len() <= 24 + bytes.len());
        (messages, frames.take(), out)
    };
    assert_eq!(read(3), read(usize::MAX));
}

/// Checks that a handle which parses survives a round trip, and that the header parsers accept any text without a
/// panic.
pub fn texts(text: &str) {
    if let Some(handle) = ReceiptHandle::parse(text) {
        assert_eq!(ReceiptHandle::parse(&handle.text()), Some(handle));
    }
    if let Some(handle) = TransactionHandle::parse(text) {
        assert_eq!(TransactionHandle::parse(&handle.to_string()), Some(handle));
    }
    assert!(!headers::Signed::of(text, text).is_some_and(|signed| signed.is_by(&Secret::new("secret"))));
    assert!(headers::percent_encoded(text).bytes().all(|byte| (b' '..=b'~').contains(&byte)));
    headers::timeout_ms(text);
}
