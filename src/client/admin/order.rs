//! Admin requests for a topic's *key queues*: the fixed list of queues to which ordered sends hash their keys. The
//! NameServers keep it as RocketMQ's order configuration.

use std::collections::BTreeMap;

use super::Admin;
use crate::client::error::Error;
use crate::maps::CollectMap;
use crate::proto::key_queues::{ATTRIBUTE, KeyQueues, parse, print};
use crate::proto::remoting::requests::{DeleteKvConfig, GetKvConfig, GetKvConfigResponse, PutKvConfig};
use crate::proto::remoting::{Command, request, response};

/// The namespace of the NameServers' key-value table that holds the key queues of topics.
const NAMESPACE: &str = "ORDER_TOPIC_CONFIG";

impl Admin {
    /// The number of key queues of a topic on each broker; `None` if it has none.
    ///
    /// # Errors
    /// [`Error::NoNameServer`].
    pub async fn fixed_queues(&self, topic: &str) -> Result<Option<BTreeMap<String, i32>>, Error> {
        let mut key_queues = self.unscoped_key_queues(topic).await?;
        if !self.client.scope.is_all() {
            let ours = self.clusters().await?.broker_addr_table;
            if let Some(key_queues) = &mut key_queues {
                key_queues.retain(|broker, _| ours.contains_key(broker));
            }
            key_queues = key_queues.filter(|key_queues| !key_queues.is_empty());
        }
        Ok(key_queues)
    }

    /// A topic's key queues on brokers outside the client's scope. NameServers keep one entry per topic for all
    /// clusters.
    pub(crate) async fn key_queues_elsewhere(&self, topic: &str) -> Result<BTreeMap<String, i32>, Error> {
        if self.client.scope.is_all() {
            return Ok(BTreeMap::new());
        }
        let ours = self.clusters().await?.broker_addr_table;
        let mut key_queues = self.unscoped_key_queues(topic).await?.unwrap_or_default();
        key_queues.retain(|broker, _| !ours.contains_key(broker));
        Ok(key_queues)
    }

    async fn unscoped_key_queues(&self, topic: &str) -> Result<Option<BTreeMap<String, i32>>, Error> {
        let header = GetKvConfig { namespace: NAMESPACE.into(), key: topic.into() };
        let command = Command::request(request::GET_KV_CONFIG).with_ext(&header);
        match self.client.ask_nameservers(command).await {
            Ok(answer) => Ok(GetKvConfigResponse::of(&answer).value.as_deref().map(parse)),
            Err(error) if error.code() == Some(response::QUERY_NOT_FOUND) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Sets a topic's key queues on all NameServers, and in the topic's attributes if those list key queues. With that
    /// attribute or `orderMessageEnable`, routes then list exactly these queues, even while one of their brokers is
    /// down.
    ///
    /// # Errors
    /// [`Error::Invalid`] if that would move the keys of a topic that has messages. After [`Error::NoNameServer`] or
    /// [`Error::Unreachable`], some servers may already have the change.
    pub async fn fix_queues(&self, topic: &str, queues: &BTreeMap<String, i32>) -> Result<(), Error> {
        self.check_key_queues(topic, Some(queues)).await?;
        let lacking = self.change_nameservers(self.put_request(topic, queues).await?).await?;
        self.replace_own_list(topic, queues).await?;
        fail_if_any(lacking)
    }

    /// Undoes [`Admin::fix_queues`]: routes list the queues of live brokers again.
    ///
    /// # Errors
    /// As [`Admin::fix_queues`].
    pub async fn unfix_queues(&self, topic: &str) -> Result<(), Error> {
        self.check_key_queues(topic, None).await?;
        let lacking = self.change_nameservers(self.delete_request(topic).await?).await?;
        self.replace_own_list(topic, &KeyQueues::new()).await?;
        fail_if_any(lacking)
    }

    /// Sets a topic's key queues at the working NameServers only. The list in the topic's attributes is not changed.
    pub(crate) async fn put_order_entry(&self, topic: &str, queues: &KeyQueues) -> Result<(), Error> {
        self.change_nameservers(self.put_request(topic, queues).await?).await.map(drop)
    }

    /// Deletes a topic's key queues at the working NameServers only. The list in the topic's attributes is not changed.
    pub(crate) async fn delete_order_entry(&self, topic: &str) -> Result<(), Error> {
        self.change_nameservers(self.delete_request(topic).await?).await.map(drop)
    }

    /// Replaces the key queues in the topic's attributes, which override the NameServers' entry. An empty `queues`
    /// removes them. A topic without that attribute is not changed.
    async fn replace_own_list(&self, topic: &str, queues: &KeyQueues) -> Result<(), Error> {
        let route = match self.route(topic).await {
            Err(Error::NoRoute { .. }) => return Ok(()),
            route => route?,
        };
        if route.order_topic_conf.as_deref().is_none_or(|shown| parse(shown) == *queues) {
            return Ok(());
        }
        let sign = if queues.is_empty() { '-' } else { '+' };
        for broker in &route.broker_datas {
            let stored = self.topics_on(broker).await?.remove(topic);
            let Some(mut config) = stored.filter(|config| config.attributes.contains_key(ATTRIBUTE)) else { continue };
            config.attributes = [(format!("{sign}{ATTRIBUTE}"), print(queues))].into();
            self.put_topics_on(&self.master(broker)?, &[config]).await?;
        }
        Ok(())
    }

    async fn put_request(&self, topic: &str, queues: &KeyQueues) -> Result<Command, Error> {
        if !self.client.scope.is_all() {
            let ours = self.clusters().await?.broker_addr_table;
            if let Some(other) = queues.keys().find(|broker| !ours.contains_key(*broker)) {
                return Err(Error::Invalid(format!("broker `{other}` is not among the selected brokers")));
            }
        }
        let mut all = self.key_queues_elsewhere(topic).await?;
        all.extend(queues.clone());
        let value = print(&all);
        let header =
            PutKvConfig { namespace: Some(NAMESPACE.into()), key: Some(topic.into()), value: value.as_str().into() };
        Ok(Command::request(request::PUT_KV_CONFIG).with_ext(&header))
    }

    async fn delete_request(&self, topic: &str) -> Result<Command, Error> {
        if !self.key_queues_elsewhere(topic).await?.is_empty() {
            return self.put_request(topic, &KeyQueues::new()).await;
        }
        let header = DeleteKvConfig { namespace: NAMESPACE.into(), key: topic.into() };
        Ok(Command::request(request::DELETE_KV_CONFIG).with_ext(&header))
    }

    /// The key queues of all topics, also at brokers outside the client's scope.
    pub(crate) async fn key_queues_by_topic(&self) -> Result<BTreeMap<String, BTreeMap<String, i32>>, Error> {
        Ok(self.kv_pairs(NAMESPACE).await?.into_iter().map(|(topic, queues)| (topic, parse(&queues))).collect_map())
    }
}

/// Fails if a NameServer lacks the change. A command prints a warning instead, but a library caller would not see one.
fn fail_if_any(mut lacking: Vec<String>) -> Result<(), Error> {
    let reason = "the NameServer is down or cut off".to_owned();
    lacking.pop().map_or(Ok(()), |address| Err(Error::Unreachable { address, reason, failure: None }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_text_is_rocketmqs() {
        let queues = BTreeMap::from([("broker-a".to_owned(), 8), ("broker-b".to_owned(), 4)]);
        assert_eq!(print(&queues), "broker-a:8;broker-b:4");
        assert_eq!(parse("broker-a:8;broker-b:4"), queues);
        assert_eq!(parse("broker-a:8;;x;y:z; broker-b : 4 "), queues);
    }
}
