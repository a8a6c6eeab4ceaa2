//! Admin requests that commit, roll back or resume a transaction on behalf of its producer.

use std::collections::BTreeSet;

use super::Admin;
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::client::producer::HalfMessageId;
use crate::client::{LocalTransaction, MessageQueue, Received};
use crate::proto::message::{ids, properties};
use crate::proto::remoting::requests::ResumeCheckHalfMessage;
use crate::proto::remoting::{Command, own_request, request, response};

impl Admin {
    /// Commits or rolls back a transaction on behalf of its producer. `half` is its message, read from the half topic.
    /// The first decision stands.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the message has no producer group; [`Error::Refused`] if the transaction has already
    /// ended.
    pub(crate) async fn end_transaction(&self, half: &Received, state: LocalTransaction) -> Result<(), Error> {
        let group = half.property(properties::PRODUCER_GROUP);
        let group = group.ok_or_else(|| Error::Invalid("the message has no producer group".into()))?;
        let id = half.message_id();
        let half_id =
            HalfMessageId { topic: None, group, id: &id, offset: half.offset, position: half.physical_offset };
        self.client.ask_master(&half.queue, half_id.end(state.code(), true)).await.map(drop)
    }

    /// The physical offsets of the resumed messages in a queue of `TRANS_CHECK_MAX_TIME_TOPIC`. An Apache broker
    /// reports none.
    ///
    /// # Errors
    /// If the queue's broker does not respond.
    pub(crate) async fn resumed_transactions(&self, queue: &MessageQueue) -> Result<BTreeSet<i64>, Error> {
        let ask = || self.client.ask_broker(queue, Command::request(own_request::GET_RESUMED_TRANSACTIONS));
        match self.read_queue(queue, ask).await {
            Err(error) if error.code() == Some(response::REQUEST_CODE_NOT_SUPPORTED) => Ok(BTreeSet::new()),
            answer => read_body(&answer?),
        }
    }

    /// Resumes a transaction that was given up, so that its producer gets back-checks again. `given_up` is its message
    /// in `TRANS_CHECK_MAX_TIME_TOPIC`.
    ///
    /// # Errors
    /// [`Error::Refused`] if the transaction is open; a metaq broker also refuses a message that was resumed before.
    pub(crate) async fn resume_transaction(&self, given_up: &Received) -> Result<(), Error> {
        let at = crate::proto::PhysicalOffset(given_up.physical_offset as u64);
        let header = ResumeCheckHalfMessage {
            msg_id: ids::offset_message_id(given_up.store_host, at).into(),
            topic: Some(given_up.queue.topic.as_str().into()),
        };
        let command = Command::request(request::RESUME_CHECK_HALF_MESSAGE).with_ext(&header);
        self.client.ask_master(&given_up.queue, command).await.map(drop)
    }
}
