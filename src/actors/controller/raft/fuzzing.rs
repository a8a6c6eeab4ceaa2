//! Fuzz checks for the decoding of messages between controllers. Each function returns `None` for an invalid body.

use serde::Serialize;

use super::formats::{Call, Content, Envelope, Message, RaftEntry, RaftVote, Record, Reply, WIRE_VERSION, is_sequence};
use super::serve::decode;
use crate::controller::Groups;
use crate::env::Canaries;

/// Checks that a request survives re-encoding. Its entries and snapshot pass through openraft's types, and are applied
/// to `groups`.
pub(crate) fn call(body: &[u8], groups: &mut Groups) -> Option<()> {
    let encoded = json(&Envelope { version: WIRE_VERSION, call: decode(body).ok()? });
    let call = decode(&encoded).expect("an encoded call can be decoded");
    let envelope = Envelope { version: WIRE_VERSION, call };
    assert_eq!(json(&envelope), encoded);

    let Call::To { message, .. } = envelope.call else { return Some(()) };
    match message {
        Message::Append { after, records, .. } => {
            if !is_sequence(after, &records) {
                return None;
            }
            records.into_iter().for_each(|record| apply(record, groups));
        }
        Message::Snapshot { image, .. } => {
            assert_eq!(image.meta().last_log_id.map(Into::into), image.applied);
            *groups = image.groups;
        }
        Message::Vote { ballot, .. } | Message::HandOver { ballot, .. } => {
            assert_eq!(ballot, RaftVote::from(ballot).into());
        }
        Message::Renew { .. } => {}
    }
    Some(())
}

/// Checks that a response survives re-encoding.
pub(crate) fn reply(body: &[u8]) -> Option<()> {
    let encoded = json(&serde_json::from_slice::<Reply>(body).ok()?);
    let reply: Reply = serde_json::from_slice(&encoded).expect("an encoded reply can be decoded");
    assert_eq!(json(&reply), encoded);

    if let Reply::Hello(hello) = reply {
        for address in hello.roster.listed() {
            assert!(hello.roster.at(&address).next().is_some(), "a listed address has no id");
        }
    }
    Some(())
}

fn apply(record: Record, groups: &mut Groups) {
    let place = record.place;
    let stored = Record::from(RaftEntry::from(record));
    assert_eq!(stored.place, place);
    if let Content::Change(change) = stored.content {
        // The log also holds changes that the rules refuse.
        let _ = groups.apply(&change, &Canaries::default());
    }
}

fn json(value: &impl Serialize) -> Vec<u8> {
    serde_json::to_vec(value).expect("a body can be encoded")
}
