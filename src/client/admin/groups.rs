//! Admin requests that list, create, update and delete consumer groups, and list their members.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::join_all;
use serde::Deserialize;

use super::Admin;
use super::guards::refuse_system_group;
use crate::client::error::ANY_BROKER;
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::env::internal;
use crate::maps::CollectMap;
use crate::proto::body::{
    BrokerData, ConsumerConnection, GroupList, ProducerConnection, SubscriptionGroupConfig, SubscriptionGroupWrapper,
    TopicList, from_slice, to_vec,
};
use crate::proto::filter::SubscriptionData;
use crate::proto::message::names::{USABLE_GROUP_MAX, retry_topic};
use crate::proto::pages::{Pages, next_key};
use crate::proto::remoting::requests::{
    DeleteSubscriptionGroup, GetConsumerConnectionList, GetConsumerRunningInfo, GetProducerConnectionList,
    QueryTopicConsumeByWho, QueryTopicsByConsumer, TableOptions,
};
use crate::proto::remoting::{Command, request, response};

impl Admin {
    /// All consumer groups that any broker has settings for.
    ///
    /// # Errors
    /// [`Error::NoNameServer`], [`Error::NoBroker`], or a broker does not respond.
    pub async fn groups(&self) -> Result<BTreeMap<String, SubscriptionGroupConfig>, Error> {
        let mut groups = BTreeMap::new();
        for broker in self.brokers().await? {
            groups.extend(self.groups_on(&broker).await?);
        }
        Ok(groups)
    }

    /// Creates or updates a consumer group on every broker.
    ///
    /// # Errors
    /// [`Error::Invalid`] for a system group, or a new name of more than 120 characters. [`Error::Refused`] for an illegal
    /// name. [`Error::NoBroker`] if a replica group is down.
    pub async fn put_group(&self, group: &SubscriptionGroupConfig) -> Result<(), Error> {
        let name = &group.group_name;
        refuse_system_group(name)?;
        if name.len() > USABLE_GROUP_MAX && self.group_configs(name).await?.is_empty() {
            return Err(Error::Invalid(format!("a group's name has at most {USABLE_GROUP_MAX} characters")));
        }
        for master in self.masters().await? {
            self.put_group_on(&master, group).await?;
        }
        Ok(())
    }

    /// Creates or updates a consumer group on the broker at `address`.
    ///
    /// # Errors
    /// As [`Admin::put_group`].
    pub(crate) async fn put_group_on(&self, address: &str, group: &SubscriptionGroupConfig) -> Result<(), Error> {
        self.send_change(address, put_group_command(group)).await
    }

    /// A group's settings, by broker name. Brokers that do not know the group are omitted.
    ///
    /// # Errors
    /// As [`Admin::groups`].
    pub async fn group_configs(&self, group: &str) -> Result<BTreeMap<String, SubscriptionGroupConfig>, Error> {
        let mut configs = BTreeMap::new();
        for broker in self.brokers().await? {
            let config = self.group_settings(&broker, group).await?.config;
            configs.extend(config.map(|config| (broker.broker_name, config)));
        }
        Ok(configs)
    }

    pub(crate) async fn groups_on(
        &self,
        broker: &BrokerData,
    ) -> Result<BTreeMap<String, SubscriptionGroupConfig>, Error> {
        let groups: SubscriptionGroupWrapper =
            self.read_with(broker, |address| self.pages(address, request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG)).await?;
        Ok(groups.subscription_group_table)
    }

    /// Fetches the first page of the groups at `address`, and its last name if more pages follow. Groups that the
    /// broker would create automatically may be omitted.
    pub(crate) async fn first_groups_at(
        &self,
        address: &str,
        bytes: usize,
    ) -> Result<(BTreeMap<String, SubscriptionGroupConfig>, Option<String>), Error> {
        let pages = Pages::<SubscriptionGroupWrapper>::new(request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG, bytes);
        let options = TableOptions { only_declared: true, ..TableOptions::default() };
        let answer = self.ask(address, pages.first().with_ext(&options)).await?;
        let groups = read_body::<SubscriptionGroupWrapper>(&answer)?.subscription_group_table;
        Ok((groups, next_key(&answer)))
    }

    /// Deletes a group's settings on every broker and, if `with_offsets` is set, its offsets. Its retry and dead-letter
    /// topics stay.
    ///
    /// # Errors
    /// [`Error::Invalid`] for a system group; [`Error::NoBroker`] if a replica group is down.
    pub async fn delete_group(&self, group: &str, with_offsets: bool) -> Result<(), Error> {
        refuse_system_group(group)?;
        for master in self.masters().await? {
            self.delete_group_on(&master, group, with_offsets).await?;
        }
        Ok(())
    }

    pub(crate) async fn delete_group_on(&self, master: &str, group: &str, with_offsets: bool) -> Result<(), Error> {
        let header = DeleteSubscriptionGroup { group_name: group.into(), clean_offset: with_offsets };
        self.send_change(master, self.offsets_request(request::DELETE_SUBSCRIPTIONGROUP).with_ext(&header)).await
    }

    /// The connected members of a group and their subscriptions; `None` if no member is connected.
    ///
    /// # Errors
    /// As [`Admin::groups`].
    pub async fn consumers(&self, group: &str) -> Result<Option<ConsumerConnection>, Error> {
        let header = GetConsumerConnectionList { consumer_group: group.into() };
        let command = Command::request(request::GET_CONSUMER_CONNECTION_LIST).with_ext(&header);
        let mut all: Option<ConsumerConnection> = None;
        for broker in self.brokers().await? {
            let found: ConsumerConnection = match self.read(&broker, &command).await {
                Ok(answer) => read_body(&answer)?,
                Err(error) if error.code() == Some(response::CONSUMER_NOT_ONLINE) => continue,
                Err(error) => return Err(error),
            };
            match &mut all {
                None => all = Some(found),
                Some(all) => {
                    for member in found.connection_set {
                        if !all.connection_set.iter().any(|known| known.client_id == member.client_id) {
                            all.connection_set.push(member);
                        }
                    }
                    all.subscription_table.extend(found.subscription_table);
                }
            }
        }
        Ok(all)
    }

    /// The producers of a group that are connected to the brokers of a topic.
    ///
    /// # Errors
    /// [`Error::NoRoute`] if there is no such topic.
    pub async fn producers(&self, group: &str, topic: &str) -> Result<ProducerConnection, Error> {
        let header = GetProducerConnectionList { producer_group: group.into() };
        let command = Command::request(request::GET_PRODUCER_CONNECTION_LIST).with_ext(&header);
        let mut all = ProducerConnection::default();
        for broker in self.brokers_of(topic).await? {
            match self.read(&broker, &command).await {
                Ok(answer) => all.connection_set.extend(read_body::<ProducerConnection>(&answer)?.connection_set),
                // Brokers respond with this code if the group has no producer.
                Err(Error::Refused { code: response::SYSTEM_ERROR, .. }) => {}
                Err(error) => return Err(error),
            }
        }
        Ok(all)
    }

    /// The groups that consume a topic.
    ///
    /// # Errors
    /// [`Error::NoRoute`] if there is no such topic.
    pub async fn groups_of_topic(&self, topic: &str) -> Result<BTreeSet<String>, Error> {
        let header = QueryTopicConsumeByWho { topic: topic.into() };
        let command = Command::request(request::QUERY_TOPIC_CONSUME_BY_WHO).with_ext(&header);
        let mut groups = BTreeSet::new();
        for broker in self.brokers_of(topic).await? {
            groups.extend(read_body::<GroupList>(&self.read(&broker, &command).await?)?.group_list);
        }
        Ok(groups)
    }

    /// The topics that a group has offsets for, without its retry topic.
    ///
    /// # Errors
    /// As [`Admin::groups`].
    pub async fn topics_of_group(&self, group: &str) -> Result<BTreeSet<String>, Error> {
        let header = QueryTopicsByConsumer { group: group.into() };
        let command = Command::request(request::QUERY_TOPICS_BY_CONSUMER).with_ext(&header);
        let mut topics = BTreeSet::new();
        for broker in self.brokers().await? {
            topics.extend(read_body::<TopicList>(&self.read(&broker, &command).await?)?.topic_list);
        }
        topics.remove(&retry_topic(group));
        Ok(topics)
    }

    internal! {
        /// A member's `ConsumerRunningInfo` as JSON, relayed by a broker that it is connected to.
        pub async fn running_info(&self, group: &str, client_id: &str) -> Result<Vec<u8>, Error> {
            let header =
                GetConsumerRunningInfo { consumer_group: group.into(), client_id: client_id.into(), jstack_enable: false };
            let command = Command::request(request::GET_CONSUMER_RUNNING_INFO).with_ext(&header);
            let mut last = Error::NoBroker { broker: ANY_BROKER.into() };
            for broker in self.brokers().await? {
                match self.read(&broker, &command).await {
                    Ok(answer) => return Ok(answer.body),
                    Err(error) => last = error,
                }
            }
            Err(last)
        }
    }

    /// The subscriptions that each connected member of a group reports, by client id. They should all be the same:
    /// RocketMQ brokers keep one subscription per topic for the whole group. Members that do not respond are omitted.
    ///
    /// # Errors
    /// As [`Admin::groups`].
    pub async fn subscriptions(&self, group: &str) -> Result<BTreeMap<String, Vec<SubscriptionData>>, Error> {
        let members = self.consumers(group).await?.unwrap_or_default().connection_set;
        let asked = members.iter().map(|member| async {
            let info = self.running_info(group, &member.client_id).await.ok()?;
            let info: RunningInfo = from_slice(&info).ok()?;
            Some((member.client_id.clone(), info.subscription_set))
        });
        Ok(join_all(asked).await.into_iter().flatten().collect_map())
    }
}

/// The subscriptions in a member's response to GET_CONSUMER_RUNNING_INFO.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct RunningInfo {
    subscription_set: Vec<SubscriptionData>,
}

fn put_group_command(group: &SubscriptionGroupConfig) -> Command {
    Command::request(request::UPDATE_AND_CREATE_SUBSCRIPTIONGROUP).with_body(to_vec(group))
}
