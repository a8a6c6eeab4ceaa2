//! Admin requests that look up messages by id or key, and their traces.

use std::time::SystemTime;

use super::Admin;
use crate::client::error::Error;
use crate::client::message::Received;
use crate::client::unpacking::unpack_list;
use crate::env::{Millis, internal};
use crate::proto::body::{ConsumeMessageDirectlyResult, from_slice};
use crate::proto::error_texts;
use crate::proto::message::ids::parse_offset_message_id;
use crate::proto::message::properties;
use crate::proto::message::trace::Trace;
use crate::proto::remoting::requests::{ConsumeMessageDirectly, QueryMessage, QueryMessageResponse, ViewMessageById};
use crate::proto::remoting::{Command, request, response};

/// The most messages with one key that a broker returns.
const FOUND_MAX: usize = 64;

/// The reasons for which a [`Search`] may have missed messages.
#[derive(Default)]
pub(crate) struct Gaps {
    /// The brokers that may have more messages than they have returned.
    pub cut_at: Vec<String>,
    /// What a broker that found nothing says about how far back it has searched, if it has older messages in object storage.
    pub reach: Option<String>,
    /// The time at which the index begins at a broker that found something, if it has older messages in object storage.
    pub indexed_since: Option<Millis>,
}

/// A query of a broker's message index: by key, or by message id.
#[derive(Clone, Copy)]
pub(crate) enum Search<'a> {
    Key { key: &'a str, from: Millis, to: Millis, limit: usize },
    UniqueKey(&'a str),
}

impl Search<'_> {
    /// A search for `key` at any time, with the highest limit that brokers allow.
    pub(crate) fn all_with(key: &str) -> Search<'_> {
        Search::Key { key, from: Millis(0), to: Millis(i64::MAX), limit: FOUND_MAX }
    }

    /// Whether `message` really matches. The index stores only hashes, so a broker can return other messages too.
    fn fits(self, message: &Received) -> bool {
        match self {
            Search::Key { key, .. } => message.keys().any(|own| own == key),
            Search::UniqueKey(id) => message.property(properties::UNIQ_KEY) == Some(id),
        }
    }
}

impl Admin {
    /// Looks up a message by its offset message id. Only registered brokers are asked: the one at the address in the id
    /// or, if there is none or it is down, all of them.
    ///
    /// # Errors
    /// [`Error::Invalid`] if `id` is not an offset message id; [`Error::Refused`] if the message is no longer stored;
    /// [`Error::NoBroker`] if no registered broker has that address or the message.
    pub async fn message_by_id(&self, id: &str) -> Result<Received, Error> {
        self.packed_message_by_id(id).await.map(Received::into_unpacked)
    }

    /// As [`Admin::message_by_id`], but a compressed body stays compressed.
    pub(crate) async fn packed_message_by_id(&self, id: &str) -> Result<Received, Error> {
        let (host, at) = parse_offset_message_id(id).map_err(|error| Error::Invalid(error.to_string()))?;
        let header = ViewMessageById { offset: at.0 as i64, topic: None };
        let command = Command::request(request::VIEW_MESSAGE_BY_ID).with_ext(&header);
        let address = host.to_string();
        let first = |broker: &str, answer: Command| {
            let found = Received::all_in(broker, &answer.body)?.into_iter().next();
            found.ok_or_else(|| Error::Malformed { address: address.clone(), what: "no message".into() })
        };
        let brokers = self.brokers().await?;
        let owner = brokers.iter().find(|broker| broker.broker_addrs.values().any(|at| *at == address));
        let mut failure = Error::NoBroker { broker: address.clone() };
        if let Some(owner) = owner {
            match self.ask(&address, command.clone()).await {
                Err(error @ (Error::Unreachable { .. } | Error::Disconnected { .. })) => failure = error,
                answer => return first(&owner.broker_name, answer?),
            }
        }
        // The routes no longer show which replica group had that address, so try each. A record names the broker that
        // stored it.
        for broker in &brokers {
            let found = self.read(broker, &command).await.and_then(|answer| first(&broker.broker_name, answer));
            match found {
                Ok(message) if message.store_host == host => return Ok(message),
                Err(error) if error.code() == Some(response::NO_PERMISSION) => failure = error,
                _ => {}
            }
        }
        Err(failure)
    }

    /// The address in an offset message id if it is registered, else that of the master that has the message.
    async fn holder_of(&self, id: &str) -> Result<String, Error> {
        let (host, _) = parse_offset_message_id(id).map_err(|error| Error::Invalid(error.to_string()))?;
        let address = host.to_string();
        if self.brokers().await?.iter().any(|broker| broker.broker_addrs.values().any(|at| *at == address)) {
            return Ok(address);
        }
        self.client.master_of(&self.packed_message_by_id(id).await?.queue).await
    }

    /// A topic's messages with this key that were stored between `from` and `to`, oldest first. Each broker returns its
    /// newest ones: at most `limit`, never more than 64, and no more than fit 16 MiB as stored. For older ones, repeat the
    /// call with an earlier `to`. Bodies beyond 256 MiB in total stay compressed; see [`Received::unpacked`].
    ///
    /// # Errors
    /// [`Error::NoRoute`] if there is no such topic.
    pub async fn messages_by_key(
        &self,
        topic: &str,
        key: &str,
        from: SystemTime,
        to: SystemTime,
        limit: usize,
    ) -> Result<Vec<Received>, Error> {
        let mut found = self.query(topic, Search::Key { key, from: from.into(), to: to.into(), limit }).await?;
        unpack_list(&mut found);
        Ok(found)
    }

    /// Messages of a topic with a producer's message id: one, or several if it was sent repeatedly.
    ///
    /// # Errors
    /// [`Error::NoRoute`] if there is no such topic.
    pub async fn messages_by_unique_key(&self, topic: &str, id: &str) -> Result<Vec<Received>, Error> {
        let mut found = self.query(topic, Search::UniqueKey(id)).await?;
        unpack_list(&mut found);
        Ok(found)
    }

    /// The traces of a message in `trace_topic`, oldest first. `id_or_key` is its message id, its offset message id or
    /// a key.
    ///
    /// # Errors
    /// [`Error::NoRoute`] if there is no such topic.
    pub async fn traces(&self, trace_topic: &str, id_or_key: &str) -> Result<Vec<Trace>, Error> {
        let found = self.query(trace_topic, Search::all_with(id_or_key)).await?;
        let mut traces: Vec<Trace> = Vec::new();
        for message in found {
            let body = message.into_unpacked().body;
            traces.extend(Trace::decode_all(&String::from_utf8_lossy(&body)).filter(|trace| trace.is_about(id_or_key)));
        }
        traces.sort_by_key(Trace::order);
        Ok(traces)
    }

    /// Returns all messages that `search` finds, oldest first. Compressed bodies stay compressed.
    async fn query(&self, topic: &str, search: Search<'_>) -> Result<Vec<Received>, Error> {
        let mut found = Vec::new();
        let keep = |message| {
            found.push(message);
            Ok::<(), Error>(())
        };
        self.search(topic, search, keep).await?;
        found.sort_by_key(Received::order);
        Ok(found)
    }

    /// Passes each message found to `take`, still compressed. Only one broker's response is in memory at a time.
    pub(crate) async fn search<E: From<Error>>(
        &self,
        topic: &str,
        search: Search<'_>,
        mut take: impl FnMut(Received) -> Result<(), E>,
    ) -> Result<Gaps, E> {
        let mut gaps = Gaps::default();
        let (key, from, to, limit) = match search {
            Search::Key { key, from, to, limit } => (key, from, to, limit),
            Search::UniqueKey(id) => (id, Millis(0), Millis(i64::MAX), 32),
        };
        let header = QueryMessage {
            topic: topic.into(),
            key: key.into(),
            max_num: limit.min(i32::MAX as usize) as i32,
            begin_timestamp: from.0,
            end_timestamp: to.0,
            unique_key_query: matches!(search, Search::UniqueKey(_)),
        };
        let command = Command::request(request::QUERY_MESSAGE).with_ext(&header);
        for broker in self.brokers_of(topic).await? {
            let answer = match self.read(&broker, &command).await {
                Err(Error::Refused { code: response::QUERY_NOT_FOUND, remark, .. }) => {
                    gaps.reach = error_texts::index_reach(&remark).map(str::to_owned).or(gaps.reach);
                    continue;
                }
                answer => answer?,
            };
            let mut found = Received::all_in(&broker.broker_name, &answer.body)?;
            let header = answer.ext_fields().ok().and_then(|ext| QueryMessageResponse::decode(&ext).ok());
            let (is_cut, indexed_since) = header.map(|it| (it.is_cut, it.indexed_since)).unwrap_or_default();
            // Apache's brokers do not say that they have reached the limit.
            if is_cut == Some(true) || found.len() >= limit.min(FOUND_MAX) {
                gaps.cut_at.push(broker.broker_name.clone());
            }
            gaps.indexed_since = gaps.indexed_since.max(indexed_since.map(Millis));
            found.sort_by_key(Received::order);
            for message in found {
                if search.fits(&message) {
                    take(message)?;
                }
            }
        }
        Ok(gaps)
    }

    internal! {
        /// Makes one member of a group consume a message now, out of order and without changing offsets.
        pub async fn consume_directly(
            &self,
            group: &str,
            client_id: &str,
            offset_message_id: &str,
        ) -> Result<ConsumeMessageDirectlyResult, Error> {
            let address = self.holder_of(offset_message_id).await?;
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
            let answer = self.change(&address, command).await?;
            from_slice(&answer.body).map_err(|error| Error::Malformed { address, what: error.to_string() })
        }
    }
}
