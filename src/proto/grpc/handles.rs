//! The texts that SDKs hand back unread. Each names its broker, so that any broker can pass the request on.

use std::fmt;

use crate::proto::message::receipt::Receipt;

/// A receipt handle: `POP_CK`, and the message's position in the commit log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ReceiptHandle {
    pub receipt: Receipt,
    pub position: u64,
}

impl ReceiptHandle {
    pub(crate) fn parse(text: &str) -> Option<ReceiptHandle> {
        Some(ReceiptHandle { receipt: Receipt::parse(text)?, position: text.split(' ').nth(8)?.parse().ok()? })
    }
}

impl fmt::Display for ReceiptHandle {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} {}", self.receipt, self.position)
    }
}

/// A transaction id: where its half message is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TransactionHandle<'a> {
    pub broker_name: &'a str,
    /// In the half topic's queue, and in the commit log.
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
