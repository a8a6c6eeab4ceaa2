//! The queue allocation strategies that clients and brokers share. Their results must equal RocketMQ's.

use std::collections::BTreeSet;

use super::body::{MessageQueue, TopicRouteData, permission};

/// The most queues of one broker that are taken from a route. A higher number is the NameServer's error.
const QUEUES_MAX: i32 = 100_000;

/// The rules that need nothing but the sorted lists of queues and members. A broker knows only these.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Strategy {
    /// Contiguous ranges, as even in size as possible.
    Average,
    /// Round-robin.
    AverageByCircle,
}

impl Strategy {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Strategy::Average => "AVG",
            Strategy::AverageByCircle => "AVG_BY_CIRCLE",
        }
    }

    pub(crate) fn of_name(name: &str) -> Option<Strategy> {
        [Strategy::Average, Strategy::AverageByCircle].into_iter().find(|strategy| strategy.name() == name)
    }

    /// The queues of member number `index` out of `members`.
    pub(crate) fn share<Q: Clone>(self, queues: &[Q], index: usize, members: usize) -> Vec<Q> {
        match self {
            Strategy::Average => {
                let each = queues.len() / members;
                let more = queues.len() % members;
                let start = index * each + index.min(more);
                queues.iter().skip(start).take(each + usize::from(index < more)).cloned().collect()
            }
            Strategy::AverageByCircle => queues.iter().skip(index).step_by(members).cloned().collect(),
        }
    }
}

/// The queues that consumers read, sorted.
pub(crate) fn readable_queues(topic: &str, route: &TopicRouteData) -> Vec<MessageQueue> {
    let readable = route.queue_datas.iter().filter(|queues| permission::is_readable(queues.perm));
    let queues = readable.flat_map(|queues| numbered(topic, &queues.broker_name, queues.read_queue_nums));
    queues.collect::<BTreeSet<_>>().into_iter().collect()
}

/// The first `count` queues of a topic on one broker.
pub(crate) fn numbered(topic: &str, broker: &str, count: i32) -> impl Iterator<Item = MessageQueue> + use<> {
    let topic = topic.to_owned();
    let broker = broker.to_owned();
    (0..count.clamp(0, QUEUES_MAX)).map(move |queue_id| MessageQueue {
        topic: topic.clone(),
        broker_name: broker.clone(),
        queue_id,
    })
}
