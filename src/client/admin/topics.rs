//! Admin requests that list, create, update and delete topics.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::future::join_all;

use super::Admin;
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::env::Retry;
use crate::maps::CollectMap;
use crate::proto::body::topic::ATTRIBUTE_CREATOR;
use crate::proto::body::{
    BrokerData, TopicConfig, TopicConfigSerializeWrapper, TopicList, TopicStatsTable, permission,
};
use crate::proto::pages::{Pages, next_key};
use crate::proto::remoting::requests::{
    DeleteTopicInBroker, DeleteTopicInNamesrv, GetTopicStatsInfo, UpdateAndCreateTopic,
};
use crate::proto::remoting::{Command, request, response};

/// How often, and how long, the creation of a topic asks for its route.
const ROUTE_PAUSE: Duration = Duration::from_millis(20);
const ROUTE_LIMIT: Duration = Duration::from_secs(10);

impl Admin {
    /// The names of all topics, RocketMQ's own among them, sorted.
    ///
    /// # Errors
    /// [`Error::NoNameServer`].
    pub async fn topics(&self) -> Result<Vec<String>, Error> {
        if self.client.scope.is_all() {
            return Ok(self.client.topic_list().await?.topic_list.into_iter().collect());
        }
        let mut topics = BTreeSet::new();
        for broker in self.brokers().await? {
            topics.extend(self.topics_on(&broker).await?.into_keys());
        }
        Ok(topics.into_iter().collect())
    }

    /// Creates a readable and writable topic with `queues` queues on every broker, and waits for its route. It never
    /// changes a topic that exists, so a service can call it at each start.
    ///
    /// # Errors
    /// [`Error::TopicExists`] if the topic has another number of queues. [`Error::Refused`] for an illegal name or a
    /// system topic. [`Error::NoBroker`] if the topic is missing, and a replica group is down.
    pub async fn create_topic(&self, topic: &str, queues: i32) -> Result<(), Error> {
        if queues < 1 {
            return Err(Error::Invalid(format!("topic `{topic}` needs at least one queue")));
        }
        let desired = TopicConfig::new(topic, queues, permission::READ | permission::WRITE);
        let routed = match self.route(topic).await {
            Err(Error::NoRoute { .. }) => Vec::new(),
            route => route?.queue_datas,
        };
        let exists = |queues| Err(Error::TopicExists { topic: topic.to_owned(), queues });
        if let Some(other) = routed.iter().find(|it| it.write_queue_nums != queues) {
            return exists(other.write_queue_nums);
        }
        let mut lacking = self.brokers().await?;
        lacking.retain(|broker| routed.iter().all(|it| it.broker_name != broker.broker_name));
        if !routed.is_empty() && (lacking.is_empty() || !self.is_half_made(&desired).await.unwrap_or(false)) {
            return Ok(());
        }

        self.masters().await?;
        for broker in &lacking {
            // The route may not show a new topic yet. A user who may only create topics has to rely on it.
            match self.topic_on(broker, topic).await {
                Ok(Some(found)) if found.write_queue_nums != queues => return exists(found.write_queue_nums),
                Ok(Some(_)) => {}
                Ok(None) | Err(Error::Refused { code: response::NO_PERMISSION, .. }) => {
                    self.put_topic_on(&self.master(broker)?, &desired).await?
                }
                Err(error) => return Err(error),
            }
        }

        // Without its route, a producer would hash keys to the queues that automatic creation gives a topic.
        let mut retry = Retry::every(&self.client.env.clock, ROUTE_PAUSE).within(ROUTE_LIMIT);
        let brokers = routed.len() + lacking.len();
        while !retry.is_over() && !self.route(topic).await.is_ok_and(|route| route.queue_datas.len() >= brokers) {
            retry.pause().await;
        }
        Ok(())
    }

    /// Creates a topic on every broker, or replaces its settings. The routes show the change shortly afterwards.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the topic has messages, and the change would remove queues or move the keys of an ordered
    /// topic: `metaq topic update` does that without loss. Also for more write queues than read queues, and during a
    /// command's pause. [`Error::Refused`] for an illegal name or a system topic. [`Error::NoBroker`] if a replica group
    /// is down.
    pub async fn put_topic(&self, topic: &TopicConfig) -> Result<(), Error> {
        let masters = self.masters().await?;
        self.check_topic_change(topic).await?;
        for master in masters {
            self.put_topic_on(&master, topic).await?;
        }
        Ok(())
    }

    /// Creates or updates a topic on the broker at `address`, without any check.
    pub(crate) async fn put_topic_on(&self, address: &str, topic: &TopicConfig) -> Result<(), Error> {
        self.send_change(address, put_topic_command(topic)).await
    }

    /// A topic's settings by broker name.
    ///
    /// # Errors
    /// [`Error::NoRoute`] if there is no such topic.
    pub async fn topic_configs(&self, topic: &str) -> Result<BTreeMap<String, TopicConfig>, Error> {
        let mut configs = BTreeMap::new();
        for broker in self.brokers_of(topic).await? {
            let config = self.topics_on(&broker).await?.remove(topic);
            configs.extend(config.map(|config| (broker.broker_name, config)));
        }
        Ok(configs)
    }

    /// The settings of all topics, by broker name and topic. Brokers are queried concurrently; one that fails has its
    /// error instead.
    ///
    /// # Errors
    /// [`Error::NoNameServer`]; [`Error::NoBroker`] if the cluster has no broker.
    pub async fn all_topic_configs(
        &self,
    ) -> Result<BTreeMap<String, Result<BTreeMap<String, TopicConfig>, Error>>, Error> {
        let asked = self.brokers().await?.into_iter().map(|broker| async move {
            let topics = self.topics_on(&broker).await;
            (broker.broker_name, topics)
        });
        Ok(join_all(asked).await.collect_map())
    }

    pub(crate) async fn topics_on(&self, broker: &BrokerData) -> Result<BTreeMap<String, TopicConfig>, Error> {
        let topics: TopicConfigSerializeWrapper =
            self.read_with(broker, |address| self.pages(address, request::GET_ALL_TOPIC_CONFIG)).await?;
        Ok(topics.topic_config_table)
    }

    /// Fetches the first page of the topics at `address`, and its last name if more pages follow.
    pub(crate) async fn first_topics_at(
        &self,
        address: &str,
        bytes: usize,
    ) -> Result<(BTreeMap<String, TopicConfig>, Option<String>), Error> {
        let pages = Pages::<TopicConfigSerializeWrapper>::new(request::GET_ALL_TOPIC_CONFIG, bytes);
        let answer = self.ask(address, pages.first()).await?;
        let topics = read_body::<TopicConfigSerializeWrapper>(&answer)?.topic_config_table;
        Ok((topics, next_key(&answer)))
    }

    /// A broker's system topics, including those whose names come from its settings.
    pub(crate) async fn system_topics_on(&self, broker: &BrokerData) -> Result<BTreeSet<String>, Error> {
        match self.read(broker, &Command::request(request::GET_SYSTEM_TOPIC_LIST_FROM_BROKER)).await {
            Err(Error::Refused { .. }) => Ok(BTreeSet::new()),
            answer => Ok(read_body::<TopicList>(&answer?)?.topic_list),
        }
    }

    /// Deletes a topic and its messages on every broker, its routes and its key queues.
    ///
    /// # Errors
    /// [`Error::Refused`] for a system topic; [`Error::NoBroker`] if a replica group is down or has no master,
    /// because that group could bring the topic back.
    pub async fn delete_topic(&self, topic: &str) -> Result<(), Error> {
        self.delete_topic_and_routes(topic).await?;
        self.drop_key_queues(topic).await
    }

    /// Deletes a topic's key queues at the NameServers, so that a later topic of that name does not inherit them.
    pub(crate) async fn drop_key_queues(&self, topic: &str) -> Result<(), Error> {
        match self.fixed_queues(topic).await? {
            Some(_) => self.delete_order_entry(topic).await,
            None => Ok(()),
        }
    }

    pub(crate) fn refuse_deletion_at_one_broker(&self) -> Result<(), Error> {
        if self.client.scope.broker.is_some() {
            // NameServers delete routes by cluster.
            return Err(Error::Invalid("a topic can only be deleted from a whole cluster, not from one broker".into()));
        }
        Ok(())
    }

    async fn delete_topic_and_routes(&self, topic: &str) -> Result<(), Error> {
        self.refuse_deletion_at_one_broker()?;
        if let Err(error @ Error::NoBroker { .. }) = self.all_masters_of(topic, None).await {
            return Err(error);
        }
        for master in self.masters().await? {
            self.delete_topic_on(&master, topic).await?;
        }
        self.delete_routes(topic).await
    }

    pub(crate) async fn delete_topic_on(&self, master: &str, topic: &str) -> Result<(), Error> {
        let header = DeleteTopicInBroker { topic: topic.into() };
        self.send_change(master, Command::request(request::DELETE_TOPIC_IN_BROKER).with_ext(&header)).await
    }

    pub(crate) async fn delete_routes(&self, topic: &str) -> Result<(), Error> {
        let scope = &self.client.scope;
        let header =
            DeleteTopicInNamesrv { topic: topic.into(), cluster_name: scope.cluster.as_deref().map(Into::into) };
        let command = Command::request(request::DELETE_TOPIC_IN_NAMESRV).with_ext(&header);
        // A NameServer that is down has no routes, and gets them from the brokers at its start.
        self.change_nameservers(command).await.map(drop)
    }

    /// The first and next offset of each queue, and the store time of its newest message.
    ///
    /// # Errors
    /// [`Error::NoRoute`] if there is no such topic.
    pub async fn topic_stats(&self, topic: &str) -> Result<TopicStatsTable, Error> {
        let mut all = TopicStatsTable::default();
        for broker in self.brokers_of(topic).await? {
            let stats = self.topic_stats_on(&broker, topic).await?;
            all.offset_table.extend(stats.offset_table);
            all.topic_put_tps += stats.topic_put_tps;
        }
        Ok(all)
    }

    pub(crate) async fn topic_stats_on(&self, broker: &BrokerData, topic: &str) -> Result<TopicStatsTable, Error> {
        let header = GetTopicStatsInfo { topic: topic.into() };
        read_body(&self.read(broker, &Command::request(request::GET_TOPIC_STATS_INFO).with_ext(&header)).await?)
    }
}

fn put_topic_command(topic: &TopicConfig) -> Command {
    let attributes = topic.attributes.iter().filter(|(name, _)| *name != ATTRIBUTE_CREATOR);
    let attributes: Vec<_> = attributes.map(|(name, value)| format!("+{name}={value}")).collect();
    let header = UpdateAndCreateTopic {
        topic: topic.topic_name.as_str().into(),
        default_topic: Some("TBW102".into()),
        read_queue_nums: topic.read_queue_nums,
        write_queue_nums: topic.write_queue_nums,
        perm: topic.perm,
        topic_filter_type: Some(topic.topic_filter_type.name().into()),
        topic_sys_flag: topic.topic_sys_flag,
        order: topic.order,
        attributes: (!attributes.is_empty()).then(|| attributes.join(",").into()),
        force: false,
    };
    Command::request(request::UPDATE_AND_CREATE_TOPIC).with_ext(&header)
}
