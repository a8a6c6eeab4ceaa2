//! Receipt handles and transaction ids, which are opaque to SDKs. Each names its broker, so that any broker can forward
//! a request with it.

use std::borrow::Cow;
use std::fmt;

use crate::proto::message::receipt::Receipt;
use crate::proto::message::record::PROPERTIES_MAX;
use crate::proto::message::{RecordView, lite, properties};

/// A receipt handle: `POP_CK`, the message's position in the commit log, and for a lite group the name of its lite topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ReceiptHandle {
    pub receipt: Receipt,
    pub position: u64,
}

impl ReceiptHandle {
    pub(crate) fn parse(text: &str) -> Option<ReceiptHandle> {
        let mut words = text.split(' ');
        let receipt = Receipt::of_words(&mut words)?;
        let position = words.next()?.parse().ok()?;
        let lite_topic = words.next().filter(|name| lite::is_name(name)).map(Into::into);
        Some(ReceiptHandle { receipt: Receipt { lite_topic, ..receipt }, position })
    }

    pub(crate) fn text(&self) -> String {
        let mut text = self.receipt.text();
        text.extend([" ", itoa::Buffer::new().format(self.position)]);
        if let Some(name) = &self.receipt.lite_topic {
            text.push(' ');
            text.push_str(name);
        }
        text
    }
}

/// A transaction id: where its half message is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TransactionHandle<'a> {
    pub broker_name: &'a str,
    /// The half message's offset in the half topic's queue. `position` is its offset in the commit log.
    pub queue_offset: i64,
    pub position: i64,
    /// The message's id.
    pub id: &'a str,
}

impl<'a> TransactionHandle<'a> {
    pub(crate) fn parse(text: &'a str) -> Option<TransactionHandle<'a>> {
        let mut words = text.splitn(4, ' ');
        Some(TransactionHandle {
            broker_name: words.next()?,
            queue_offset: words.next()?.parse().ok()?,
            position: words.next()?.parse().ok()?,
            id: words.next().filter(|id| !id.is_empty())?,
        })
    }
}

impl fmt::Display for TransactionHandle<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} {} {} {}", self.broker_name, self.queue_offset, self.position, self.id)
    }
}

/// The properties for a copy of a half message. For a gRPC producer, they gain the transaction id from its receipt,
/// which names the original half message, so that consumers see that id.
pub(crate) fn with_receipt<'a>(half: &RecordView<'a>, broker_name: &str) -> Cow<'a, str> {
    use properties::{Edit, TRANSACTION_RECEIPT, UNIQ_KEY};
    /// Room for the transaction id, and for the other properties that a copy gains.
    const SPARE_BYTES: usize = 2 << 10;
    let text = half.properties();
    let find = |name| properties::find(&text, name);
    if !is_grpc_half(&text) || text.len() + SPARE_BYTES > PROPERTIES_MAX {
        return text;
    }
    let queue_offset = half.queue_offset().0 as i64;
    let position = half.physical_offset().0 as i64;
    let id = find(UNIQ_KEY).filter(|id| id.len() < SPARE_BYTES / 2).unwrap_or_default();
    let handle = TransactionHandle { broker_name, queue_offset, position, id }.to_string();
    properties::edited(&text, &[Edit::SetIfAbsent(TRANSACTION_RECEIPT, &handle)]).into()
}

/// Whether the half message with these properties came from a gRPC producer.
pub(crate) fn is_grpc_half(text: &str) -> bool {
    let find = |name| properties::find(text, name);
    find(properties::BORN_TIMESTAMP).is_some() && find(properties::PRODUCER_GROUP) == find(properties::REAL_TOPIC)
}
