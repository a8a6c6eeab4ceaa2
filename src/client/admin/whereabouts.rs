//! Admin requests for the state of messages at one broker, its waiting messages, and its lite topics.

use super::Admin;
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::proto::body::lite::LiteReport;
use crate::proto::body::misses::EndMisses;
use crate::proto::body::whereabouts::{MessageStates, WaitingMessages};
use crate::proto::body::{BrokerData, to_vec};
use crate::proto::remoting::requests::{ForgetOffsets, GetLiteTopics, GetMessageStates, GetWaitingMessages};
use crate::proto::remoting::{Command, own_request};

impl Admin {
    pub(crate) async fn message_states(
        &self,
        broker: &BrokerData,
        topic: &str,
        key: &str,
        position: Option<i64>,
    ) -> Result<MessageStates, Error> {
        let header = GetMessageStates { topic: topic.into(), key: key.into(), position };
        read_body(&self.read(broker, &Command::request(own_request::GET_MESSAGE_STATES).with_ext(&header)).await?)
    }

    pub(crate) async fn waiting_messages(
        &self,
        broker: &BrokerData,
        topic: &str,
        after: Option<&str>,
    ) -> Result<WaitingMessages, Error> {
        let header = GetWaitingMessages { topic: topic.into(), after: after.map(Into::into) };
        read_body(&self.read(broker, &Command::request(own_request::GET_WAITING_MESSAGES).with_ext(&header)).await?)
    }

    pub(crate) async fn lite_report(
        &self,
        broker: &BrokerData,
        header: &GetLiteTopics<'_>,
    ) -> Result<LiteReport, Error> {
        read_body(&self.read(broker, &Command::request(own_request::GET_LITE_TOPICS).with_ext(header)).await?)
    }

    pub(crate) async fn forget_offsets_on(&self, master: &str, group: &str, topic: &str) -> Result<(), Error> {
        let header = ForgetOffsets { group: group.into(), topic: topic.into() };
        self.change(master, self.offsets_request(own_request::FORGET_OFFSETS).with_ext(&header)).await.map(drop)
    }

    pub(crate) async fn end_misses_on(&self, master: &str, ended: &EndMisses) -> Result<(), Error> {
        self.send_change(master, self.offsets_request(own_request::END_MISSES).with_body(to_vec(ended))).await
    }
}
