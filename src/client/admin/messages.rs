//! Messages, looked up.

use super::Admin;
use crate::client::error::Error;
use crate::client::message::Received;
use crate::client::unpacking::unpack_list;
use crate::env::Millis;
use crate::proto::body::{from_slice, ConsumeMessageDirectlyResult};
use crate::proto::message::ids::parse_offset_message_id;
use crate::proto::message::properties;
use crate::proto::message::trace::Trace;
use crate::proto::remoting::requests::{ConsumeMessageDirectly, QueryMessage, ViewMessageById};
use crate::proto::remoting::{request, response, Command};

impl Admin {
    /// Looks up a message by its offset message id. If the broker in the id is down, a replica is queried.
    ///
    /// # Errors
    /// [`Error::Invalid`] if `id` is not an offset message id; [`Error::Refused`] if the message is no longer stored.
    pub async fn message_by_id(&self, id: &str) -> Result<Received, Error> {
        let (host, at) = parse_offset_message_id(id).map_err(|error| Error::Invalid(error.to_string()))?;
        let header = ViewMessageById { offset: at.0 as i64, topic: None };
        let command = Command::request(request::VIEW_MESSAGE_BY_ID).with_ext(&header);
        let address = host.to_string();
        let first = |broker: &str, answer: Command| {
            let found = Received::all_in(broker, &answer.body)?.into_iter().next().map(Received::into_unpacked);
            found.ok_or_else(|| Error::Malformed { address: address.clone(), what: "no message".into() })
        };
        let (is_all, brokers) = (self.client.scope.is_all(), self.brokers().await);
        // The id alone is enough while no NameServer answers.
        let brokers = if is_all { brokers.unwrap_or_default() } else { brokers? };
        let owner = brokers.iter().find(|broker| broker.broker_addrs.values().any(|at| *at == address));
        let mut gone = Error::NoBroker { broker: address.clone() };
        if is_all || owner.is_some() {
            match (self.ask(&address, command.clone()).await, owner) {
                (Ok(answer), Some(owner)) => return first(&owner.broker_name, answer),
                (Ok(answer), None) => return first(&self.broker_name_at(&address).await, answer),
                (Err(error @ Error::Unreachable { .. }), _) => gone = error,
                (Err(error), _) => return Err(error),
            }
        }
        // Routes no longer say whose master that address was. A record names the broker that stored it.
        for broker in &brokers {
            let found = self.read(broker, &command).await.and_then(|answer| first(&broker.broker_name, answer));
            if let Some(message) = found.ok().filter(|message| message.store_host == host) {
                return Ok(message);
            }
        }
        Err(gone)
    }

    /// The name of a broker that is in no route; its address if it does not tell.
    async fn broker_name_at(&self, address: &str) -> String {
        let settings = self.broker_settings(address).await.unwrap_or_default();
        settings.lines().find_map(|line| line.strip_prefix("brokerName=")).unwrap_or(address).to_owned()
    }

    /// A topic's messages with this key that were stored between `from` and `to`, oldest first. Each broker returns at
    /// most `limit`, and never more than 64. Bodies beyond 256 MiB in total stay compressed; see
    /// [`Received::unpacked`].
    ///
    /// # Errors
    /// [`Error::NoRoute`] if there is no such topic.
    pub async fn messages_by_key(
        &self,
        topic: &str,
        key: &str,
        from: Millis,
        to: Millis,
        limit: usize,
    ) -> Result<Vec<Received>, Error> {
        let mut found = self.query(topic, key, from, to, limit, false).await?;
        unpack_list(&mut found);
        Ok(found)
    }

    /// Messages of a topic with a producer's message id: one, or several if it was sent repeatedly.
    ///
    /// # Errors
    /// [`Error::NoRoute`] if there is no such topic.
    pub async fn messages_by_unique_key(&self, topic: &str, id: &str) -> Result<Vec<Received>, Error> {
        let mut found = self.query(topic, id, Millis(0), Millis(i64::MAX), 32, true).await?;
        found.retain(|message| message.property(properties::UNIQ_KEY) == Some(id));
        unpack_list(&mut found);
        Ok(found)
    }

    /// The traces of a message in `trace_topic`, oldest first. `id_or_key` is its message id, its offset message id or
    /// a key.
    ///
    /// # Errors
    /// [`Error::NoRoute`] if there is no such topic.
    pub async fn traces(&self, trace_topic: &str, id_or_key: &str) -> Result<Vec<Trace>, Error> {
        let found = self.query(trace_topic, id_or_key, Millis(0), Millis(i64::MAX), 64, false).await?;
        let mut traces: Vec<Trace> = Vec::new();
        for message in found {
            let body = message.into_unpacked().body;
            traces.extend(Trace::decode_all(&String::from_utf8_lossy(&body)).filter(|trace| trace.is_about(id_or_key)));
        }
        // Ends that do not tell their time stay behind what was noted before them.
        traces.sort_by_key(|trace| if trace.at == 0 { i64::MAX } else { trace.at });
        Ok(traces)
    }

    /// Compressed bodies stay packed.
    async fn query(
        &self,
        topic: &str,
        key: &str,
        from: Millis,
        to: Millis,
        limit: usize,
        unique: bool,
    ) -> Result<Vec<Received>, Error> {
        let header = QueryMessage {
            topic: topic.into(),
            key: key.into(),
            max_num: limit.min(i32::MAX as usize) as i32,
            begin_timestamp: from.0,
            end_timestamp: to.0,
            unique_key_query: unique,
        };
        let command = Command::request(request::QUERY_MESSAGE).with_ext(&header);
        let mut found = Vec::new();
        for broker in self.brokers_of(topic).await? {
            match self.read(&broker, &command).await {
                Ok(answer) => found.extend(Received::all_in(&broker.broker_name, &answer.body)?),
                Err(error) if error.code() == Some(response::QUERY_NOT_FOUND) => {}
                Err(error) => return Err(error),
            }
        }
        // The index knows hashes: others may be among them.
        found.retain(|message| unique || message.keys().any(|own| own == key));
        found.sort_by_key(|message| (message.stored_at, message.physical_offset));
        Ok(found)
    }

    /// Makes one member of a group consume a message now, out of order and without changing offsets.
    ///
    /// # Errors
    /// [`Error::Refused`] if the member is not connected to the message's broker, or does not respond.
    pub async fn consume_directly(
        &self,
        group: &str,
        client_id: &str,
        offset_message_id: &str,
    ) -> Result<ConsumeMessageDirectlyResult, Error> {
        let (host, _) =
            parse_offset_message_id(offset_message_id).map_err(|error| Error::Invalid(error.to_string()))?;
        let header = ConsumeMessageDirectly {
            consumer_group: group.into(),
            client_id: Some(client_id.into()),
            msg_id: Some(offset_message_id.into()),
            topic: None,
            broker_name: None,
            topic_sys_flag: None,
            group_sys_flag: None,
        };
        let command = Command::request(request::CONSUME_MESSAGE_DIRECTLY).with_ext(&header);
        let answer = self.change(&host.to_string(), command).await?;
        from_slice(&answer.body)
            .map_err(|error| Error::Malformed { address: host.to_string(), what: error.to_string() })
    }
}
