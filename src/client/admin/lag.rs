//! Computes a consumer group's lag in each queue.

use std::collections::{BTreeMap, BTreeSet};

use super::Admin;
use crate::client::MessageQueue;
use crate::client::error::Error;
use crate::client::nameservers::read_body;
use crate::proto::body::{ConsumeStats, OffsetWrapper};
use crate::proto::message::names::is_retry_topic;
use crate::proto::remoting::requests::GetConsumeStats;
use crate::proto::remoting::{Command, request, response};

/// A consumer group's lag, per queue.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct GroupLag {
    /// Each queue's end and the group's offsets. If retention deleted unconsumed messages, `consumer_offset` is the
    /// queue's first message, where the group resumes.
    pub queues: BTreeMap<MessageQueue, OffsetWrapper>,
    /// The group's consumption rate, in messages per second.
    pub consume_tps: f64,
}

impl GroupLag {
    /// The total lag, in messages.
    pub fn total(&self) -> i64 {
        self.queues.values().map(|queue| (queue.broker_offset - queue.consumer_offset).max(0)).sum()
    }

    /// The part of the lag that consumers already hold: received and not acknowledged, or pulled and not committed.
    pub fn in_flight(&self) -> i64 {
        self.queues.values().map(GroupLag::in_flight_of).sum()
    }

    fn in_flight_of(queue: &OffsetWrapper) -> i64 {
        (queue.pull_offset.min(queue.broker_offset) - queue.consumer_offset).max(0)
    }
}

impl Admin {
    /// A group's lag in one topic, or in all topics that it consumes, including its retry topic.
    ///
    /// # Errors
    /// As [`Admin::groups`].
    pub async fn lag(&self, group: &str, topic: Option<&str>) -> Result<GroupLag, Error> {
        let header = GetConsumeStats { consumer_group: group.into(), topic: topic.map(Into::into), topic_list: None };
        let command = Command::request(request::GET_CONSUME_STATS).with_ext(&header);
        let mut lag = GroupLag::default();
        for broker in self.brokers().await? {
            let mut stats: ConsumeStats = read_body(&self.read(&broker, &command).await?)?;
            // The response lacks the queues' minimum offsets, so fetch them for the topics with lag.
            let behind = stats.offset_table.iter().filter(|(_, at)| at.consumer_offset < at.broker_offset);
            for topic in behind.map(|(queue, _)| queue.topic.clone()).collect::<BTreeSet<_>>() {
                let ends = match self.topic_stats_on(&broker, &topic).await {
                    Err(error) if error.code() == Some(response::TOPIC_NOT_EXIST) => continue,
                    // A right on the group does not cover its POP retry topic, `%RETRY%group+topic`.
                    Err(error) if error.code() == Some(response::NO_PERMISSION) && is_retry_topic(&topic) => continue,
                    ends => ends?.offset_table,
                };
                for (queue, ends) in ends {
                    let Some(at) = stats.offset_table.get_mut(&queue) else { continue };
                    let first = ends.min_offset.min(at.broker_offset);
                    if first > at.consumer_offset.max(0) {
                        at.consumer_offset = first;
                        at.pull_offset = at.pull_offset.max(first);
                    }
                }
            }
            lag.queues.extend(stats.offset_table);
            lag.consume_tps += stats.consume_tps;
        }
        Ok(lag)
    }
}
