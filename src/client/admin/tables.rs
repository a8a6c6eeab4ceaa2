//! Admin requests that read a master's whole tables, or change many entries at once.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::Deserialize;

use super::Admin;
use crate::client::MessageQueue;
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::env::{Retry, Threshold};
use crate::proto::body::accounts::StoredOffsets;
use crate::proto::body::lists::DeletedGroups;
use crate::proto::body::{
    ConsumerOffsetSerializeWrapper, SubscriptionGroupConfig, SubscriptionGroupList, SubscriptionGroupWrapper,
    TopicConfig, TopicConfigList, TopicList, TopicRouteData, permission, to_vec,
};
use crate::proto::message::system::AUTO_CREATE_TOPIC;
use crate::proto::remoting::requests::{
    GetRouteInfoByTopic, PlainSend, QueryConsumeQueue, UpdateAndGetGroupForbidden, UpdateConsumerOffset,
};
use crate::proto::remoting::{Command, request, response};

/// The most topics or groups in one request.
const ENTRIES_AT_ONCE: usize = 1000;
/// The most attempts of `Admin::append_beside`. They are enough to outlast an election.
const APPEND_ATTEMPTS: u32 = 20;

impl Admin {
    pub(crate) async fn group_table(&self, address: &str) -> Result<SubscriptionGroupWrapper, Error> {
        self.pages(address, request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG).await
    }

    pub(crate) async fn offset_table(&self, address: &str) -> Result<ConsumerOffsetSerializeWrapper, Error> {
        let stored: StoredOffsets = self.pages(address, request::GET_ALL_CONSUMER_OFFSET).await?;
        Ok(stored.offsets)
    }

    /// Creates or updates topics on one broker. Each attribute key must start with `+` or `-`, as in `put_groups_on`.
    pub(crate) async fn put_topics_on(&self, address: &str, topics: &[TopicConfig]) -> Result<(), Error> {
        for part in topics.chunks(self.client.env.threshold(Threshold::ListEntries, ENTRIES_AT_ONCE)) {
            let body = to_vec(&TopicConfigList { topic_config_list: part.to_vec() });
            self.change_with(address, request::UPDATE_AND_CREATE_TOPIC_LIST, body).await?;
        }
        Ok(())
    }

    pub(crate) async fn put_groups_on(&self, address: &str, groups: &[SubscriptionGroupConfig]) -> Result<(), Error> {
        for part in groups.chunks(self.client.env.threshold(Threshold::ListEntries, ENTRIES_AT_ONCE)) {
            let body = to_vec(&SubscriptionGroupList { group_config_list: part.to_vec() });
            self.change_with(address, request::UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST, body).await?;
        }
        Ok(())
    }

    pub(crate) async fn delete_topics_on(&self, master: &str, topics: &[String]) -> Result<(), Error> {
        let list = to_vec(&TopicList { broker_addr: None, topic_list: topics.iter().cloned().collect() });
        if topics.len() == 1 || !self.delete_list(master, request::DELETE_TOPIC_IN_BROKER_LIST, list).await? {
            for topic in topics {
                self.delete_topic_on(master, topic).await?;
            }
        }
        Ok(())
    }

    pub(crate) async fn delete_groups_on(
        &self,
        master: &str,
        groups: &[String],
        with_offsets: bool,
    ) -> Result<(), Error> {
        let list = to_vec(&DeletedGroups { group_name_list: groups.to_vec(), clean_offset: with_offsets });
        if groups.len() == 1 || !self.delete_list(master, request::DELETE_SUBSCRIPTION_GROUP_LIST, list).await? {
            for group in groups {
                self.delete_group_on(master, group, with_offsets).await?;
            }
        }
        Ok(())
    }

    /// Sends a bulk deletion. Returns `false` if the entries must be deleted one by one: Apache's brokers do not know
    /// these requests, and some of them deny unknown requests to all but super users.
    async fn delete_list(&self, master: &str, code: i32, list: Vec<u8>) -> Result<bool, Error> {
        match self.change_with(master, code, list).await {
            Err(Error::Refused { code: response::REQUEST_CODE_NOT_SUPPORTED | response::NO_PERMISSION, .. }) => {
                Ok(false)
            }
            outcome => outcome.map(|_| true),
        }
    }

    pub(crate) async fn set_readable_on(
        &self,
        address: &str,
        group: &str,
        topic: &str,
        readable: bool,
    ) -> Result<(), Error> {
        let header = UpdateAndGetGroupForbidden { group: group.into(), topic: topic.into(), readable: Some(readable) };
        self.send_change(address, Command::request(request::UPDATE_AND_GET_GROUP_FORBIDDEN).with_ext(&header)).await
    }

    pub(crate) async fn commit_on(
        &self,
        address: &str,
        group: &str,
        (topic, queue): (&str, i32),
        offset: i64,
    ) -> Result<(), Error> {
        let header = UpdateConsumerOffset {
            consumer_group: group.into(),
            topic: topic.into(),
            queue_id: Some(queue),
            commit_offset: Some(offset),
        };
        self.send_change(address, Command::request(request::UPDATE_CONSUMER_OFFSET).with_ext(&header)).await
    }

    /// Fetches a topic's route from one NameServer, as clients get it. `None` if that NameServer does not know the
    /// topic.
    pub(crate) async fn route_at(&self, nameserver: &str, topic: &str) -> Result<Option<TopicRouteData>, Error> {
        let header = GetRouteInfoByTopic { topic: topic.into(), accept_standard_json_only: Some(true) };
        match self.ask(nameserver, Command::request(request::GET_ROUTEINFO_BY_TOPIC).with_ext(&header)).await {
            Err(error) if error.code() == Some(response::TOPIC_NOT_EXIST) => Ok(None),
            answer => read_body(&answer?).map(Some),
        }
    }

    /// The number of timed messages that a broker has accepted and not yet delivered.
    pub(crate) async fn timed_messages(&self, address: &str) -> Result<i64, Error> {
        #[derive(Deserialize)]
        #[serde(rename_all = "camelCase")]
        struct Metrics {
            timing_count: BTreeMap<String, Metric>,
        }
        #[derive(Deserialize)]
        struct Metric {
            count: i64,
        }
        let metrics: Metrics = read_body(&self.ask(address, Command::request(request::GET_TIMER_METRICS)).await?)?;
        Ok(metrics.timing_count.values().map(|metric| metric.count).sum())
    }

    /// The commit log position of the message at `offset` in `queue`.
    pub(crate) async fn log_offset(&self, queue: &MessageQueue, offset: i64) -> Result<Option<i64>, Error> {
        let query = QueryConsumeQueue {
            topic: queue.topic.as_str().into(),
            queue_id: queue.queue_id,
            index: offset,
            count: 1,
            consumer_group: None,
        };
        let query = &query;
        let read = move || async move { self.queue_entries(&self.client.broker_of(queue).await?, query).await };
        let entries = self.read_queue(queue, read).await?;
        Ok(entries.queue_data.first().map(|entry| entry.physic_offset))
    }

    /// A send to the first queue of `topic`. A broker that lacks the topic creates it from `template`, if it has that.
    pub(super) fn send_request(&self, topic: &str, template: &str, body: Vec<u8>) -> Command {
        let header = PlainSend {
            producer_group: "metaq-tools".into(),
            topic: topic.into(),
            default_topic: template.into(),
            default_topic_queue_nums: 1,
            queue_id: 0,
            sys_flag: 0,
            born_timestamp: self.client.env.clock.now().0,
            flag: 0,
        };
        Command::request(request::SEND_MESSAGE).with_ext(&header).with_body(body)
    }

    /// Stores a message in the first queue of `topic` at the broker of the queue `beside`. `topic` needs no route, and
    /// is created if it is missing.
    pub(crate) async fn append_beside(&self, beside: &MessageQueue, topic: &str, body: Vec<u8>) -> Result<(), Error> {
        let command = self.send_request(topic, AUTO_CREATE_TOPIC, body);
        let mut retry = Retry::every(&self.client.env.clock, Duration::from_millis(500)).at_most(APPEND_ATTEMPTS - 1);
        let mut is_first = true;
        loop {
            let Err(error) = self.client.ask_master(beside, command.clone()).await else { return Ok(()) };
            if std::mem::take(&mut is_first) && error.code() == Some(response::TOPIC_NOT_EXIST) {
                let config = TopicConfig::new(topic, 1, permission::READ | permission::WRITE);
                self.put_topic_on(&self.client.master_of(beside).await?, &config).await?;
            } else if retry.is_over() || error.code() == Some(response::NO_PERMISSION) || !error.retryable() {
                return Err(error);
            } else {
                retry.pause().await;
                self.client.refresh_soon(&beside.topic);
            }
        }
    }
}
