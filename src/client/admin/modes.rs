//! Whether brokers tell a group to pull a topic or to receive it by POP.

use std::collections::BTreeMap;

use super::Admin;
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::proto::body::modes::RequestModes;
use crate::proto::body::{to_vec, SetMessageRequestModeRequestBody};
use crate::proto::remoting::{request, Command};

impl Admin {
    /// Sets a group's mode for a topic on all masters of the topic. It affects only consumers that leave the assignment of
    /// queues to the broker, such as Java's with `setClientRebalance(false)`.
    ///
    /// # Errors
    /// [`Error::NoRoute`] for an unknown topic. [`Error::NoBroker`], with nothing changed, if one of its brokers has no
    /// master. [`Error::Refused`] for an unknown group or a retry topic.
    pub async fn set_consume_mode(&self, mode: &SetMessageRequestModeRequestBody) -> Result<(), Error> {
        let command = Command::request(request::SET_MESSAGE_REQUEST_MODE).with_body(to_vec(mode));
        for master in self.all_masters_of(&mode.topic, None).await? {
            self.tell(&master, command.clone()).await?;
        }
        Ok(())
    }

    /// The modes that were set for a group, by broker name. Other topics have the broker's `defaultMessageRequestMode`.
    ///
    /// # Errors
    /// As [`Admin::groups`].
    pub async fn consume_modes(
        &self,
        group: &str,
    ) -> Result<BTreeMap<String, Vec<SetMessageRequestModeRequestBody>>, Error> {
        let command = Command::request(request::GET_ALL_MESSAGE_REQUEST_MODE);
        let mut modes = BTreeMap::new();
        for broker in self.brokers().await? {
            let all: RequestModes = read_body(&self.read(&broker, &command).await?)?;
            let own = all.by_topic.into_values().filter_map(|mut groups| groups.remove(group));
            modes.insert(broker.broker_name, own.collect());
        }
        Ok(modes)
    }
}
