//! Maps a FIFO message group to its queue. The mapping does not depend on which masters are up.

use super::calls::Call;
use super::places::{has_orderly_group, holders};
use crate::proto::body::TopicRouteData;
use crate::proto::grpc::Status;
use crate::proto::grpc::inbound::queue_of_group;

/// The broker name and the queue of the message group with this hash; `None` if the topic has no queue to write.
pub(super) fn queue_of(route: &TopicRouteData, group_hash: i32) -> Option<(&str, i32)> {
    let all = key_queues(route).unwrap_or_else(|| routed(route));
    let count: usize = all.iter().map(|(_, queues)| queues).sum();
    let mut index = queue_of_group(group_hash, count);
    all.into_iter().find_map(|(broker_name, queues)| match index.checked_sub(queues) {
        Some(rest) => {
            index = rest;
            None
        }
        None => Some((broker_name, index as i32)),
    })
}

/// Whether message groups keep their order in a topic without a type: it has key queues, or an orderly group is there
/// to consume it.
pub(super) async fn keep_order(call: &Call, topic: &str, route: &TopicRouteData) -> Result<bool, Status> {
    Ok(key_queues(route).is_some() || has_orderly_group(call, topic, &holders(route)).await?)
}

/// The topic's key queues: each broker name with its queue count, in the list's order, as remoting clients use it.
fn key_queues(route: &TopicRouteData) -> Option<Vec<(&str, usize)>> {
    let entries = route.order_topic_conf.as_deref()?.split(';').filter_map(|entry| entry.split_once(':'));
    let counted =
        entries.filter_map(|(broker_name, count)| Some((broker_name, count.trim().parse::<u16>().ok()?.into())));
    Some(Vec::from_iter(counted)).filter(|all| !all.is_empty())
}

/// The write queues in the route. A NameServer shows those of a replica group without a master as read-only; they still
/// count, so that they keep their message groups.
fn routed(route: &TopicRouteData) -> Vec<(&str, usize)> {
    let entries = holders(route).into_iter().map(|holder| {
        let has_master = holder.brokers.broker_addrs.contains_key(&0);
        let queues = if has_master { holder.writable() } else { holder.queues.write_queue_nums.max(0) };
        (&*holder.queues.broker_name, queues as usize)
    });
    entries.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::body::{BrokerData, QueueData};

    /// Each broker with four queues, its one member's id, and its permission.
    fn route(brokers: &[(&str, i64, i32)]) -> TopicRouteData {
        let mut route = TopicRouteData::default();
        for &(name, id, perm) in brokers {
            let broker_name = name.to_owned();
            let broker_addrs = [(id, "host:1".to_owned())].into();
            route.broker_datas.push(BrokerData { broker_name: name.to_owned(), broker_addrs, ..Default::default() });
            route.queue_datas.push(QueueData { broker_name, perm, write_queue_nums: 4, ..Default::default() });
        }
        route
    }

    fn queues(route: &TopicRouteData) -> Vec<Option<(&str, i32)>> {
        (0..100).map(|hash| queue_of(route, hash)).collect()
    }

    #[test]
    fn an_election_moves_no_message_group() {
        let whole = route(&[("a", 0, 6), ("b", 0, 6)]);
        assert!(queues(&whole).contains(&Some(("b", 3))));
        assert_eq!(queues(&route(&[("a", 0, 6), ("b", 2, 4)])), queues(&whole));
    }

    #[test]
    fn a_drained_master_has_no_message_group() {
        assert_eq!(queues(&route(&[("a", 0, 6), ("b", 0, 4)])), queues(&route(&[("a", 0, 6)])));
        assert_eq!(queue_of(&route(&[("b", 0, 4)]), 7), None);
    }

    #[test]
    fn key_queues_hold_whoever_is_in_the_route() {
        let with_key_queues =
            |brokers| TopicRouteData { order_topic_conf: Some("a:4;b:4".to_owned()), ..route(brokers) };
        let whole = route(&[("a", 0, 6), ("b", 0, 6)]);
        assert_eq!(queues(&with_key_queues(&[("a", 0, 6)])), queues(&whole));
        assert_eq!(queues(&with_key_queues(&[("a", 0, 6), ("b", 0, 6), ("c", 0, 6)])), queues(&whole));
    }
}
