//! Topics with key queues: RocketMQ's order configuration, kept by the NameServers.

use std::collections::BTreeMap;

use super::Admin;
use crate::client::error::Error;
use crate::proto::key_queues::{parse, print};
use crate::proto::remoting::requests::{DeleteKvConfig, GetKvConfig, PutKvConfig};
use crate::proto::remoting::{request, response, Command};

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
            key_queues.iter_mut().for_each(|key_queues| key_queues.retain(|broker, _| ours.contains_key(broker)));
            key_queues = key_queues.filter(|key_queues| !key_queues.is_empty());
        }
        Ok(key_queues)
    }

    /// The entries of brokers outside the client's scope. NameServers keep one value a topic for all clusters.
    async fn key_queues_elsewhere(&self, topic: &str) -> Result<BTreeMap<String, i32>, Error> {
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
            Ok(answer) => Ok(answer.ext("value").map(parse)),
            Err(error) if error.code() == Some(response::QUERY_NOT_FOUND) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Sets a topic's key queues on all NameServers. With `orderMessageEnable`, routes then list exactly these queues,
    /// even while one of their brokers is down.
    ///
    /// # Errors
    /// [`Error::NoNameServer`]; some NameServers may already have the change.
    pub async fn fix_queues(&self, topic: &str, queues: &BTreeMap<String, i32>) -> Result<(), Error> {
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
        self.tell_nameservers(Command::request(request::PUT_KV_CONFIG).with_ext(&header)).await
    }

    /// Undoes [`Admin::fix_queues`]: routes list the queues of live brokers again.
    ///
    /// # Errors
    /// As [`Admin::fix_queues`].
    pub async fn unfix_queues(&self, topic: &str) -> Result<(), Error> {
        if !self.key_queues_elsewhere(topic).await?.is_empty() {
            return self.fix_queues(topic, &BTreeMap::new()).await;
        }
        let header = DeleteKvConfig { namespace: NAMESPACE.into(), key: topic.into() };
        self.tell_nameservers(Command::request(request::DELETE_KV_CONFIG).with_ext(&header)).await
    }

    /// Tells all NameServers, also after one has failed.
    pub(super) async fn tell_nameservers(&self, command: Command) -> Result<(), Error> {
        self.tell_responding_nameservers(command).await?.map_or(Ok(()), Err)
    }

    /// Succeeds if any has made the change and none has refused it, with the error of one that did not respond.
    pub(super) async fn tell_responding_nameservers(&self, command: Command) -> Result<Option<Error>, Error> {
        let addresses = self.client.nameservers.addresses();
        let mut silent = BTreeMap::new();
        for address in addresses {
            match self.tell(address, command.clone()).await {
                Err(refusal @ Error::Refused { .. }) => return Err(refusal),
                told => silent.extend(told.err().map(|error| (address.clone(), error))),
            }
        }
        let is_changed = addresses.iter().any(|address| !silent.contains_key(address));
        self.missed_masters().nameservers.extend(silent.keys().filter(|_| is_changed).cloned());
        match silent.into_values().next() {
            Some(error) if !is_changed => Err(error),
            error => Ok(error),
        }
    }

    /// The key queues of all topics, also at brokers outside the client's scope.
    pub(crate) async fn key_queues_by_topic(&self) -> Result<BTreeMap<String, BTreeMap<String, i32>>, Error> {
        Ok(self.kv_pairs(NAMESPACE).await?.into_iter().map(|(topic, queues)| (topic, parse(&queues))).collect())
    }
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
