//! Parses the parts of a consumer's response to GET_CONSUMER_RUNNING_INFO (307) that tools use.

use std::collections::BTreeMap;

use serde::Deserialize;

use crate::client::MessageQueue;
use crate::proto::body::running::ConsumerProperties;
use crate::proto::filter::SubscriptionData;

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct RunningInfo {
    pub mq_table: BTreeMap<MessageQueue, Cache>,
    pub subscription_set: Vec<SubscriptionData>,
    /// The consumption rates, by topic.
    pub status_table: BTreeMap<String, Rates>,
    pub properties: ConsumerProperties,
}

/// A consumer's buffer for one queue: the messages that it has pulled and not finished. Times are by the consumer's
/// clock.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub(crate) struct Cache {
    cached_msg_count: i64,
    cached_msg_min_offset: i64,
    /// The number of messages that an orderly listener is processing.
    pub transaction_msg_count: i64,
    transaction_msg_min_offset: i64,
    pub last_consume_timestamp: i64,
    last_pull_timestamp: i64,
    last_lock_timestamp: i64,
}

/// A consumer's rates for one topic, in messages per second.
#[derive(Clone, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Rates {
    #[serde(rename = "consumeOKTPS")]
    pub finished: f64,
    #[serde(rename = "consumeFailedTPS")]
    pub failed: f64,
}

impl Cache {
    pub(crate) fn messages(&self) -> i64 {
        self.cached_msg_count.saturating_add(self.transaction_msg_count).clamp(0, i32::MAX.into())
    }

    /// The offset of the first unfinished message.
    pub(crate) fn first(&self) -> Option<i64> {
        let taken = (self.transaction_msg_count > 0).then_some(self.transaction_msg_min_offset);
        taken.or((self.cached_msg_count > 0).then_some(self.cached_msg_min_offset))
    }
}

impl RunningInfo {
    pub(crate) fn of(&self, broker: &str, topic: &str, queue_id: i32) -> Option<&Cache> {
        self.mq_table.get(&MessageQueue { broker_name: broker.to_owned(), topic: topic.to_owned(), queue_id })
    }

    pub(crate) fn cached(&self) -> i64 {
        self.mq_table.values().map(Cache::messages).sum()
    }

    pub(crate) fn busy_queues(&self) -> i64 {
        self.mq_table.values().filter(|cache| cache.messages() > 0).count() as i64
    }

    pub(crate) fn threads(&self) -> i64 {
        self.properties.threads()
    }

    /// The latest timestamp in the report, as an estimate of the consumer's clock.
    pub(crate) fn clock(&self) -> i64 {
        let times = self
            .mq_table
            .values()
            .flat_map(|it| [it.last_consume_timestamp, it.last_pull_timestamp, it.last_lock_timestamp]);
        times.max().unwrap_or(0)
    }
}
