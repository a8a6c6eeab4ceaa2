//! The client's cache of topic routes, with the writable and readable queues of each.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::proto::allocation::{numbered, readable_queues};
use crate::proto::body::{BrokerData, MessageQueue, TopicRouteData, permission};

/// The broker id of a master.
pub const MASTER_ID: i64 = 0;
/// The template for automatic topic creation. Producers use its route for a topic that does not exist yet.
pub const TEMPLATE_TOPIC: &str = "TBW102";
/// The most routes in the cache. The least recently used one is evicted.
const TOPICS_MAX: usize = 10_000;
/// A route that is unused for this long is evicted.
const UNUSED_MAX: Duration = Duration::from_secs(600);

/// The route of one topic.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Route {
    /// The route as the NameServer returned it, sorted.
    pub data: TopicRouteData,
    /// Queues that producers send to, by broker name and number.
    pub writable: Vec<MessageQueue>,
    /// The queues that consumers read, sorted.
    pub readable: Vec<MessageQueue>,
}

impl Route {
    /// The route of `topic` as a NameServer describes it.
    pub fn new(topic: &str, mut data: TopicRouteData) -> Route {
        data.queue_datas.sort();
        data.broker_datas.sort();
        Route { writable: writable(topic, &data), readable: readable_queues(topic, &data), data }
    }

    /// The route of a topic that does not exist yet, derived from its template's route. Each broker will create at most
    /// `queues` queues.
    pub fn from_template(topic: &str, mut template: TopicRouteData, queues: i32) -> Route {
        for data in &mut template.queue_datas {
            data.write_queue_nums = data.write_queue_nums.min(queues);
            data.read_queue_nums = data.read_queue_nums.min(queues);
        }
        template.order_topic_conf = None;
        Route::new(topic, template)
    }

    /// Whether no queue is writable while a replica group of the topic has no master. Permissions prove nothing then,
    /// because NameServers show a slave's queues as read-only.
    pub fn lacks_master(&self) -> bool {
        let masterless = |broker: &BrokerData| !broker.broker_addrs.contains_key(&MASTER_ID);
        self.writable.is_empty() && self.data.broker_datas.iter().any(masterless)
    }
}

/// The queues that a producer may choose from. A topic's key queues are listed even while their broker is down: sends
/// to it fail, but no key moves to another queue.
fn writable(topic: &str, data: &TopicRouteData) -> Vec<MessageQueue> {
    if let Some(order) = data.order_topic_conf.as_deref().filter(|order| !order.is_empty()) {
        let entries = order.split(';').filter_map(|entry| entry.split_once(':'));
        return entries
            .filter_map(|(broker, count)| Some((broker, count.trim().parse().ok()?)))
            .flat_map(|(broker, count)| numbered(topic, broker, count))
            .collect();
    }
    let has_master = |name: &str| {
        data.broker_datas
            .iter()
            .any(|broker| broker.broker_name == name && broker.broker_addrs.contains_key(&MASTER_ID))
    };
    data.queue_datas
        .iter()
        .filter(|queues| permission::is_writable(queues.perm) && has_master(&queues.broker_name))
        .flat_map(|queues| numbered(topic, &queues.broker_name, queues.write_queue_nums))
        .collect()
}

/// All routes a client knows. Times are of a monotonic clock.
#[derive(Debug, Default)]
pub struct RouteTable {
    topics: BTreeMap<String, Entry>,
    /// Addresses by broker name and id, from all routes together.
    brokers: BTreeMap<String, BTreeMap<i64, String>>,
}

#[derive(Debug)]
struct Entry {
    route: Arc<Route>,
    fetched_at: Duration,
    used_at: Duration,
}

impl RouteTable {
    /// Returns a topic's route, and marks it as used.
    pub fn get(&mut self, topic: &str, now: Duration) -> Option<Arc<Route>> {
        let entry = self.topics.get_mut(topic)?;
        entry.used_at = now;
        Some(Arc::clone(&entry.route))
    }

    /// The route of a topic; does not count as use.
    pub(crate) fn peek(&self, topic: &str) -> Option<Arc<Route>> {
        self.topics.get(topic).map(|entry| Arc::clone(&entry.route))
    }

    /// All topics, each with its route and when that was fetched.
    pub(crate) fn all(&self) -> impl Iterator<Item = (&str, &Route, Duration)> {
        self.topics.iter().map(|(topic, entry)| (topic.as_str(), &*entry.route, entry.fetched_at))
    }

    /// When the route of a topic was fetched; does not count as use.
    pub fn fetched_at(&self, topic: &str) -> Option<Duration> {
        self.topics.get(topic).map(|entry| entry.fetched_at)
    }

    /// Stores a fetched route. Returns whether it has changed.
    pub fn put(&mut self, topic: &str, route: Route, now: Duration) -> bool {
        if let Some(entry) = self.topics.get_mut(topic) {
            entry.fetched_at = now;
            if *entry.route == route {
                // Another topic's route may have changed these brokers' addresses meanwhile.
                learn(&mut self.brokers, &route.data);
                return false;
            }
            entry.route = Arc::new(route);
        } else {
            if self.topics.len() >= TOPICS_MAX {
                let oldest = self.topics.iter().min_by_key(|(_, entry)| entry.used_at).map(|(topic, _)| topic.clone());
                if let Some(oldest) = oldest {
                    self.topics.remove(&oldest);
                }
            }
            let entry = Entry { route: Arc::new(route), fetched_at: now, used_at: now };
            self.topics.insert(topic.to_owned(), entry);
        }
        self.collect_brokers();
        true
    }

    /// Removes the route of a topic that no longer exists.
    pub fn remove(&mut self, topic: &str) {
        if self.topics.remove(topic).is_some() {
            self.collect_brokers();
        }
    }

    /// Evicts unused routes, and returns the remaining topics.
    pub fn in_use(&mut self, now: Duration) -> Vec<String> {
        self.topics.retain(|_, entry| now.saturating_sub(entry.used_at) < UNUSED_MAX);
        self.collect_brokers();
        self.topics.keys().cloned().collect()
    }

    /// The address of a broker's master.
    pub fn master(&self, broker: &str) -> Option<&str> {
        self.brokers.get(broker)?.get(&MASTER_ID).map(String::as_str)
    }

    /// The id and address of the replica to read from: `id` if the routes list it, otherwise the lowest id.
    pub fn reader(&self, broker: &str, id: i64) -> Option<(i64, &str)> {
        let addresses = self.brokers.get(broker)?;
        let found = addresses.get_key_value(&id).or_else(|| addresses.first_key_value())?;
        Some((*found.0, found.1.as_str()))
    }

    /// All brokers: addresses by name and id.
    pub fn brokers(&self) -> &BTreeMap<String, BTreeMap<i64, String>> {
        &self.brokers
    }

    fn collect_brokers(&mut self) {
        // If two routes disagree about a broker, the one that was fetched last wins.
        let mut entries: Vec<&Entry> = self.topics.values().collect();
        entries.sort_by_key(|entry| entry.fetched_at);
        self.brokers.clear();
        for entry in entries {
            learn(&mut self.brokers, &entry.route.data);
        }
    }
}

/// Overwrites the known broker addresses with those in `route`.
fn learn(brokers: &mut BTreeMap<String, BTreeMap<i64, String>>, route: &TopicRouteData) {
    for broker in &route.broker_datas {
        if brokers.get(&broker.broker_name) != Some(&broker.broker_addrs) {
            brokers.insert(broker.broker_name.clone(), broker.broker_addrs.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::body::QueueData;

    fn route_data(brokers: &[(&str, i64, i32, i32, i32)]) -> TopicRouteData {
        let queue = |&(name, _, read, write, perm): &(&str, i64, i32, i32, i32)| QueueData {
            broker_name: name.into(),
            perm,
            read_queue_nums: read,
            topic_sys_flag: 0,
            write_queue_nums: write,
        };
        let broker = |&(name, id, ..): &(&str, i64, i32, i32, i32)| BrokerData {
            broker_name: name.into(),
            broker_addrs: [(id, format!("{name}:1"))].into(),
            ..BrokerData::default()
        };
        TopicRouteData {
            queue_datas: brokers.iter().map(queue).collect(),
            broker_datas: brokers.iter().map(broker).collect(),
            ..TopicRouteData::default()
        }
    }

    fn names(queues: &[MessageQueue]) -> Vec<String> {
        queues.iter().map(|queue| format!("{}/{}", queue.broker_name, queue.queue_id)).collect()
    }

    #[test]
    fn queues_follow_permissions_masters_and_the_order_of_names() {
        let data = route_data(&[("b", 0, 1, 2, 6), ("a", 0, 2, 1, 6), ("s", 1, 1, 1, 6), ("r", 0, 1, 1, 4)]);
        let route = Route::new("T", data);
        assert_eq!(names(&route.writable), ["a/0", "b/0", "b/1"], "s has no master, r is read-only");
        let lacks_master = |brokers: &[_]| Route::new("T", route_data(brokers)).lacks_master();
        assert!(lacks_master(&[("s", 1, 1, 1, 6), ("r", 0, 1, 1, 4)]) && !route.lacks_master());
        assert!(lacks_master(&[("s", 1, 1, 1, 4)]), "what a slave registers is shown read-only");
        assert!(!lacks_master(&[("r", 0, 1, 1, 4)]), "its master says that it takes nothing");
        assert_eq!(names(&route.readable), ["a/0", "a/1", "b/0", "r/0", "s/0"]);
    }

    #[test]
    fn an_ordered_topic_keeps_its_queues_without_their_broker() {
        let mut data = route_data(&[("a", 0, 1, 1, 6)]);
        data.order_topic_conf = Some("a:1;b:2".into());
        assert_eq!(names(&Route::new("T", data).writable), ["a/0", "b/0", "b/1"]);
    }

    #[test]
    fn a_template_lends_as_many_queues_as_asked_for() {
        let route = Route::from_template("T", route_data(&[("a", 0, 8, 8, 7)]), 2);
        assert_eq!(names(&route.writable), ["a/0", "a/1"]);
        assert_eq!(route.writable[0].topic, "T");
    }

    #[test]
    fn the_latest_route_says_where_a_broker_is() {
        let mut table = RouteTable::default();
        let second = Duration::from_secs(1);
        let mut moved = route_data(&[("a", 0, 1, 1, 6)]);
        moved.broker_datas[0].broker_addrs = [(0, "new:1".to_owned()), (1, "slave:1".to_owned())].into();
        assert!(table.put("T1", Route::new("T1", moved.clone()), second));
        assert!(!table.put("T1", Route::new("T1", moved), second * 2));
        assert!(table.put("T0", Route::new("T0", route_data(&[("a", 0, 1, 1, 6)])), second));
        assert_eq!(table.master("a"), Some("new:1"));
        assert_eq!(table.reader("a", 1), Some((1, "slave:1")));
        assert_eq!(table.reader("a", 7), Some((0, "new:1")), "an id that is not there");
        assert_eq!(table.reader("b", 0), None);
        table.get("T0", second * 700);
        assert_eq!(table.in_use(second * 700), ["T0"], "forgotten after ten minutes without use");
        assert_eq!(table.master("a"), Some("a:1"));
    }

    /// After a master's restart, an unchanged route must restore the address that another topic's route has removed.
    /// Otherwise sends fail until a route changes.
    #[test]
    fn a_route_that_says_the_same_as_before_is_the_newest_word_on_its_brokers() {
        let mut table = RouteTable::default();
        let second = Duration::from_secs(1);
        let with = route_data(&[("a", 0, 1, 1, 6)]);
        let without = route_data(&[("a", 1, 1, 1, 6)]);
        table.put("T0", Route::new("T0", with.clone()), second);
        table.put("T1", Route::new("T1", without), second * 2);
        assert_eq!(table.master("a"), None);
        assert!(!table.put("T0", Route::new("T0", with), second * 3));
        assert_eq!(table.master("a"), Some("a:1"));
    }
}
