//! The content of a flow's messages. It is derived from the message's number, so a consumer on either protocol can
//! check that a message is intact.

use metaq::proto::grpc;
use metaq::proto::message::properties::{self, KEYS, SHARDING_KEY, TAGS, UNIQ_KEY};
use metaq::proto::message::record::RecordView;

use super::App;
use crate::checkers::Violation;
use crate::history::Message;
use crate::kit::calls;
use crate::payload::body_of;
use crate::plan::{Filter, Flow, Sends};
use crate::trace::What;

const WHOLE: &str = "consumers get whole messages";
/// The name of a user property for SQL92 filters. Its value is the message's tag.
const KIND: &str = "kind";

#[derive(Debug, PartialEq)]
pub(super) struct Content {
    pub number: Message,
    pub body: Vec<u8>,
    /// The values of the properties in [`NAMES`]. A missing property is an empty string.
    values: [String; 5],
}

const NAMES: [&str; 5] = [UNIQ_KEY, TAGS, KEYS, SHARDING_KEY, KIND];

impl Flow {
    pub(super) fn key_of(&self, message: Message) -> Option<u64> {
        (self.sends == Sends::Ordered).then_some(message % 3)
    }

    pub(super) fn matches(&self, message: Message) -> bool {
        self.filter == Filter::All || !message.is_multiple_of(7)
    }

    /// The type and the text of the filter expression with which the flow's group subscribes.
    pub(super) fn expression(&self) -> (&'static str, &'static str) {
        match self.filter {
            Filter::All => ("TAG", "*"),
            Filter::Tag => ("TAG", "Aa || other"),
            Filter::Sql => ("SQL92", "kind = 'Aa'"),
        }
    }
}

/// Whether consumers fail this message at every attempt, so that it becomes a dead letter. Orderly pull consumers fail
/// nothing.
pub(super) fn always_fails(message: Message) -> bool {
    message.is_multiple_of(11)
}

impl Content {
    pub fn new(flow: &Flow, number: Message) -> Content {
        // Every seventh message gets a tag that the group's filter excludes. For gRPC consumers it is "BB", which has
        // the same hash as the subscribed "Aa", to test that the broker compares the tags themselves. A remoting client
        // would have to do that itself.
        let is_alike = flow.consumes.is_pop() && flow.consumes_via != crate::plan::Via::Remoting;
        let tag = match number.is_multiple_of(7) {
            true if is_alike => "BB",
            true => "skipped",
            false => "Aa",
        };
        let key = flow.key_of(number).map(|key| format!("key-{key}")).unwrap_or_default();
        let values = [calls::id_of(number), tag.to_owned(), format!("K{number} all"), key, tag.to_owned()];
        Content { number, body: body_of(number, 8 + number as usize % 5 * 100), values }
    }

    pub fn of_record(record: &RecordView<'_>) -> Content {
        let text = record.properties();
        let body = record.body().to_vec();
        let number = body.first_chunk().map_or(0, |bytes| u64::from_be_bytes(*bytes));
        Content { number, body, values: NAMES.map(|name| properties::find(&text, name).unwrap_or_default().to_owned()) }
    }

    pub fn of_grpc(message: &grpc::Message) -> Content {
        let system = message.system_properties.clone().unwrap_or_default();
        let tag = system.tag.unwrap_or_default();
        let key = system.message_group.unwrap_or_default();
        let kind = message.user_properties.get(KIND).cloned().unwrap_or_default();
        let values = [system.message_id, tag, system.keys.join(" "), key, kind];
        Content { number: calls::number_of(message), body: message.body.to_vec(), values }
    }

    pub fn properties(&self) -> String {
        let mut text = String::new();
        NAMES.iter().zip(&self.values).for_each(|(name, value)| properties::append(&mut text, name, value));
        text
    }

    pub fn to_grpc(&self, topic: &str, change: impl FnOnce(&mut grpc::SystemProperties)) -> grpc::Message {
        let [_, tag, keys, key, kind] = self.values.clone();
        let message = calls::message(topic, self.number, |system| {
            system.tag = Some(tag);
            system.keys = keys.split(' ').map(str::to_owned).collect();
            system.message_group = Some(key).filter(|key| !key.is_empty());
            change(system);
        });
        grpc::Message { body: self.body.clone().into(), user_properties: [(KIND.to_owned(), kind)].into(), ..message }
    }
}

impl App {
    /// Records that a consumer received a message from `offset` of `queue`, and reports a violation if the message is
    /// unknown or corrupt.
    pub(super) fn got(&self, content: &Content, queue: &str, offset: u64) {
        self.stage.world.note(self.node, What::Consumed, &[content.number, offset], queue);
        let mut shared = self.shared();
        match shared.book.messages_sent.get_mut(&content.number) {
            Some(life) if *content == Content::new(&self.flow, content.number) => {
                life.delivered_at.get_or_insert(self.now());
                life.queued_at.get_or_insert(self.now());
            }
            _ => {
                let finding = format!(
                    "{} came from {queue} with {} bytes and {:?}",
                    content.number,
                    content.body.len(),
                    content.values
                );
                self.stage.world.violated(Violation::new(WHOLE, finding));
            }
        }
    }

    /// Records that a consumer starts to report a message to the broker, as consumed or as failed.
    pub(super) fn finishing(&self, message: Message, is_consumed: bool) {
        let mut shared = self.shared();
        let life = shared.book.life(message);
        life.finishing_at.get_or_insert(self.now());
        life.is_consumed |= is_consumed;
    }
}
