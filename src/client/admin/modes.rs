//! Admin requests that get or set whether a consumer group pulls a topic or receives it by POP.

use std::collections::BTreeMap;

use super::Admin;
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::proto::body::modes::RequestModes;
use crate::proto::body::{BrokerData, SetMessageRequestModeRequestBody, to_vec};
use crate::proto::remoting::{Command, request};

impl Admin {
    /// Sets a group's mode for a topic at one master. It affects only consumers that leave the assignment of queues to
    /// the broker, such as Java's with `setClientRebalance(false)`.
    pub(crate) async fn set_consume_mode_on(
        &self,
        master: &str,
        mode: &SetMessageRequestModeRequestBody,
    ) -> Result<(), Error> {
        self.send_change(master, Command::request(request::SET_MESSAGE_REQUEST_MODE).with_body(to_vec(mode))).await
    }

    /// The modes of all groups at one broker.
    pub(crate) async fn all_consume_modes(
        &self,
        broker: &BrokerData,
    ) -> Result<Vec<SetMessageRequestModeRequestBody>, Error> {
        let all: RequestModes =
            read_body(&self.read(broker, &Command::request(request::GET_ALL_MESSAGE_REQUEST_MODE)).await?)?;
        Ok(all.by_topic.into_values().flat_map(BTreeMap::into_values).collect())
    }

    /// The modes that were set for a group, by broker name. Other topics have the broker's `defaultMessageRequestMode`.
    ///
    /// # Errors
    /// As [`Admin::groups`].
    pub(crate) async fn consume_modes(
        &self,
        group: &str,
    ) -> Result<BTreeMap<String, Vec<SetMessageRequestModeRequestBody>>, Error> {
        let mut modes = BTreeMap::new();
        for broker in self.brokers().await? {
            let own = self.all_consume_modes(&broker).await?.into_iter().filter(|mode| mode.consumer_group == group);
            modes.insert(broker.broker_name, own.collect());
        }
        Ok(modes)
    }
}
