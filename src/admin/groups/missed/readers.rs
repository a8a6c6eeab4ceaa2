//! Decides from the masters' reports whether a group's members would get the copies of missed messages.

use std::collections::BTreeMap;

use super::Missed;
use crate::admin::messages::redelivery::StoredAt;
use crate::admin::text::words;
use crate::admin::topics::shrink::restore_queues_command;
use crate::client::MessageQueue;
use crate::proto::body::misses::MissCause;
use crate::proto::body::reports::{GroupReport, QueueProgress};
use crate::proto::body::{ConsumeType, MessageModel};
use crate::proto::filter::ExpressionType;
use crate::proto::message::names::{is_retry_topic, retry_topic};

/// How the members read one topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Reading {
    /// The filter, which the brokers and clients do not apply to the retry topic.
    pub kind: ExpressionType,
    pub expression: String,
    pub copies_at: StoredAt,
}

/// Why copies would not reach the members, or not as they expect messages.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Obstacle {
    #[error("no member is connected, so its filter and its kind of consumer are unknown")]
    NoMember,
    #[error("its members broadcast, and read no retry topic")]
    Broadcasting,
    #[error("its members consume in order")]
    Orderly,
    #[error("its members are pull consumers, which read no retry topic")]
    PullConsumers,
    #[error("its members have different subscriptions")]
    DifferentSubscriptions,
    #[error("its members do not subscribe to topic `{0}`")]
    NotSubscribed(String),
}

impl Obstacle {
    /// How the operator can remove the obstacle, if that is possible.
    pub(super) fn remedy(&self) -> Option<&'static str> {
        match self {
            Obstacle::NoMember => Some("start its consumers, and repeat the command"),
            Obstacle::DifferentSubscriptions => Some("give all members the same topics and filters"),
            Obstacle::NotSubscribed(_) => Some("`--topic TOPIC` takes only the messages of another topic"),
            Obstacle::Broadcasting | Obstacle::Orderly | Obstacle::PullConsumers => None,
        }
    }
}

/// One consumer group, as its masters see it.
pub(super) struct Readers<'a> {
    pub group: &'a str,
    /// Each master's report, with its broker name.
    pub reports: &'a [(String, GroupReport)],
}

impl Readers<'_> {
    /// How the members read the topic of `queue`.
    pub(super) fn reading(&self, queue: &MessageQueue) -> Result<Reading, Obstacle> {
        let reports = || self.reports.iter().map(|(_, report)| report);
        let connected = || reports().filter_map(|it| it.members.as_ref()).filter(|it| !it.connection_set.is_empty());
        let subscription = |topic: &str| connected().find_map(|members| members.subscription_table.get(topic));
        if connected().any(|members| members.message_model == MessageModel::Broadcasting) {
            return Err(Obstacle::Broadcasting);
        }
        if reports().any(is_orderly) {
            return Err(Obstacle::Orderly);
        }
        if connected().next().is_none() {
            return Err(Obstacle::NoMember);
        }
        if reports().any(|report| !report.differing.is_empty()) {
            return Err(Obstacle::DifferentSubscriptions);
        }

        // A pull consumer and gRPC's simple consumer have the same consume type, so only the POP state tells them apart.
        let is_received = self.queues_of(queue).any(|it| it.is_shared)
            && !self.queues_of(queue).any(|it| !it.is_shared && it.owner.is_some());
        let reads_retries = subscription(&retry_topic(self.group)).is_some()
            && connected().all(|members| members.consume_type != ConsumeType::ConsumeActively);
        if !is_received && !reads_retries {
            return Err(Obstacle::PullConsumers);
        }
        let copies_at = if is_received { StoredAt::OriginalBroker } else { StoredAt::AnyBroker };
        if is_retry_topic(&queue.topic) {
            return Ok(Reading { kind: ExpressionType::Tag, expression: "*".to_owned(), copies_at });
        }
        let subscribed = subscription(&queue.topic).ok_or_else(|| Obstacle::NotSubscribed(queue.topic.clone()))?;
        Ok(Reading { kind: subscribed.expression_type.clone(), expression: subscribed.sub_string.clone(), copies_at })
    }

    /// The commands that make the members read these ranges in their own queues: one for each queue, or for the
    /// removed queues of a topic at one broker.
    pub(super) fn replays(&self, ranges: &[Missed], is_of_one_broker: bool) -> Vec<String> {
        let mut read_queues = BTreeMap::<(&str, &str), i32>::new();
        let mut targets = BTreeMap::<&MessageQueue, i64>::new();
        for Missed { queue, miss } in ranges {
            if miss.cause == MissCause::RemovedQueue {
                let needed = read_queues.entry((&queue.topic, &queue.broker_name)).or_default();
                *needed = (*needed).max(queue.queue_id + 1);
            } else {
                let target = targets.entry(queue).or_insert_with(|| self.resumes_at(queue).unwrap_or(miss.from));
                *target = (*target).min(miss.from);
            }
        }
        let updates = read_queues
            .iter()
            .map(|((topic, broker), queues)| restore_queues_command(topic, *queues, broker, is_of_one_broker));
        let resets = targets.iter().map(|(queue, offset)| {
            let place = format!("{}/{}", queue.broker_name, queue.queue_id);
            words!("group reset {} {} --queue {} --to offset:{}", self.group, queue.topic, place, offset)
        });
        updates.chain(resets).collect()
    }

    /// The offset at which the group would resume in this queue. A reset to a later offset would skip uncommitted
    /// messages.
    fn resumes_at(&self, queue: &MessageQueue) -> Option<i64> {
        self.queues_of(queue).find(|it| it.queue == queue.queue_id).map(QueueProgress::resumes_at)
    }

    /// The group's progress in the topic of `queue`, at the same broker.
    fn queues_of<'a>(&'a self, queue: &'a MessageQueue) -> impl Iterator<Item = &'a QueueProgress> {
        let reports = self.reports.iter().filter(|(broker, _)| *broker == queue.broker_name);
        let topics = reports.flat_map(|(_, report)| &report.topics).filter(|it| it.topic == queue.topic && !it.is_new);
        topics.flat_map(|topic| &topic.queues)
    }
}

fn is_orderly(report: &GroupReport) -> bool {
    report.config.as_ref().is_some_and(|config| config.consume_message_orderly)
        || report.topics.iter().flat_map(|topic| &topic.queues).any(|queue| queue.is_ordered)
}
