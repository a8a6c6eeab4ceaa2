//! Admin requests for a broker's runtime statistics and settings, and a topic's traffic.

use std::collections::{BTreeMap, BTreeSet};

use super::Admin;
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::env::internal;
use crate::proto::body::{BrokerData, BrokerStatsData, KvTable};
use crate::proto::remoting::requests::{SettingsState, ViewBrokerStatsData};
use crate::proto::remoting::{Command, request};

/// The messages that are sent to a topic and consumed from it, summed over its brokers.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct TopicTraffic {
    /// Messages stored per second, over the last minute.
    pub in_per_second: f64,
    /// Messages stored in the last 24 hours.
    pub in_day: i64,
    /// Messages delivered per second to all groups together, over the last minute.
    pub out_per_second: f64,
    /// Messages delivered to all groups together in the last 24 hours.
    pub out_day: i64,
}

impl Admin {
    internal! {
        /// The runtime statistics of the broker at `address`, such as `putTps` and `commitLogDiskRatio`.
        pub async fn broker_state(&self, address: &str) -> Result<BTreeMap<String, String>, Error> {
            let answer = self.ask(address, Command::request(request::GET_BROKER_RUNTIME_INFO)).await?;
            Ok(read_body::<KvTable>(&answer)?.table)
        }
    }

    internal! {
        /// The settings of the broker at `address`, as `key=value` lines.
        pub async fn broker_settings(&self, address: &str) -> Result<String, Error> {
            Ok(self.settings_and_group_id(address).await?.0)
        }
    }

    /// A broker's settings, and the id of its replica group if the broker reports one.
    pub(crate) async fn settings_and_group_id(&self, address: &str) -> Result<(String, Option<u64>), Error> {
        let answer = self.ask(address, Command::request(request::GET_BROKER_CONFIG)).await?;
        let group_id = SettingsState::of(&answer).replica_group_id;
        Ok((String::from_utf8_lossy(&answer.body).into_owned(), group_id))
    }

    internal! {
        /// One of a broker's counters over the last minute, hour and day, such as `TOPIC_PUT_NUMS` of a topic.
        pub async fn broker_stats(&self, address: &str, name: &str, key: &str) -> Result<BrokerStatsData, Error> {
            let header = ViewBrokerStatsData { stats_name: name.into(), stats_key: key.into() };
            let command = Command::request(request::VIEW_BROKER_STATS_DATA).with_ext(&header);
            read_body(&self.ask(address, command).await?)
        }
    }
    /// A topic's recent traffic, summed over its brokers. A missing counter is 0.
    ///
    /// # Errors
    /// [`Error::NoRoute`] if there is no such topic, or a broker does not respond.
    pub async fn topic_traffic(&self, topic: &str) -> Result<TopicTraffic, Error> {
        let groups = self.groups_of_topic(topic).await?;
        let mut traffic = TopicTraffic::default();
        for broker in self.brokers_of(topic).await? {
            let of_broker = self.traffic_on(&broker, topic, &groups).await?;
            traffic.in_per_second += of_broker.in_per_second;
            traffic.in_day += of_broker.in_day;
            traffic.out_per_second += of_broker.out_per_second;
            traffic.out_day += of_broker.out_day;
        }
        Ok(traffic)
    }

    pub(super) async fn traffic_on(
        &self,
        broker: &BrokerData,
        topic: &str,
        groups: &BTreeSet<String>,
    ) -> Result<TopicTraffic, Error> {
        let stored = self.counted(broker, "TOPIC_PUT_NUMS", topic).await?;
        let mut traffic =
            TopicTraffic { in_per_second: stored.stats_minute.tps, in_day: stored.stats_day.sum, ..Default::default() };
        for group in groups {
            let delivered = self.counted(broker, "GROUP_GET_NUMS", &format!("{topic}@{group}")).await?;
            traffic.out_per_second += delivered.stats_minute.tps;
            traffic.out_day += delivered.stats_day.sum;
        }
        Ok(traffic)
    }

    /// Fetches one of a broker's counters. Returns zeros if the broker has no such counter.
    pub(crate) async fn counted(&self, broker: &BrokerData, name: &str, key: &str) -> Result<BrokerStatsData, Error> {
        match self.read_with(broker, |address| self.broker_stats(address, name, key)).await {
            Err(Error::Refused { .. }) => Ok(BrokerStatsData::default()),
            other => other,
        }
    }
}
