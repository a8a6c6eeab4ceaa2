//! The routes of topics, as the NameServers know them, for clients that ask a broker instead.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::actors::broker::route_lookup::{self, RouteResponse};
use crate::actors::state::Node;
use crate::broker::BrokerError;
use crate::env::Millis;
use crate::proto::body::TopicRouteData;

/// How long a route is served before the NameServers are asked again.
const FRESH_MS: u64 = 2_000;
/// With automatic failover: how long a route is cached in which a replica group has no master. The time is short,
/// because one may be elected soon.
const MASTERLESS_FRESH_MS: u64 = 100;
/// The maximum number of cached routes. Beyond it, the least recently fetched ones are evicted.
const ROUTES_MAX: usize = 10_000;
/// If a cached route is younger than this, a NameServer's response that omits some of its brokers is ignored, because
/// that NameServer may have just restarted.
const RECENT_MS: u64 = 60_000;

/// A cache of routes.
#[derive(Default)]
pub(crate) struct Routes {
    known: Mutex<BTreeMap<String, Known>>,
    /// For each broker name, the topic whose route most recently listed it.
    topics: Mutex<BTreeMap<String, String>>,
}

struct Known {
    /// The topic's route. It is empty for a topic of this broker that no NameServer has reported.
    route: Arc<TopicRouteData>,
    /// When the NameServers were last asked, with or without success.
    queried_at: Millis,
}

fn fresh_ms(node: &Node, route: &TopicRouteData) -> u64 {
    let lacks_master = || route.broker_datas.iter().any(|broker| !broker.broker_addrs.contains_key(&0));
    if node.failover.is_some() && lacks_master() { MASTERLESS_FRESH_MS } else { FRESH_MS }
}

impl Routes {
    /// The route of `topic`, at most [`FRESH_MS`] old. While no NameServer responds, it is the last known one.
    ///
    /// The absence of a topic is not cached, so a new topic is found at once.
    ///
    /// # Errors
    /// `TopicNotExist`, or `NoNameServer` if none responds and no route is known.
    pub(crate) async fn of(&self, node: &Node, topic: &str) -> Result<Arc<TopicRouteData>, BrokerError> {
        self.find(node, topic, |route| !route.broker_datas.is_empty()).await
    }

    /// Like [`Routes::of`], for a topic that this broker serves anyway. If there is no route, the result is empty and
    /// is cached too, so that not every send waits for unreachable NameServers.
    pub(crate) async fn of_own(&self, node: &Node, topic: &str) -> Arc<TopicRouteData> {
        let found = self.find(node, topic, |_| true).await;
        found.unwrap_or_else(|_| self.keep(topic, TopicRouteData::default(), node.now()))
    }

    /// Returns the address of the master of `broker_name`, if a previously fetched route lists that name.
    pub(crate) async fn master_of(&self, node: &Node, broker_name: &str) -> Option<String> {
        self.brokers_of(node, broker_name).await?.remove(&0)
    }

    /// Returns the addresses of all brokers of `broker_name` by broker id, if a previously fetched route lists that
    /// name.
    pub(crate) async fn brokers_of(&self, node: &Node, broker_name: &str) -> Option<BTreeMap<i64, String>> {
        let topic = self.topics.lock().get(broker_name)?.clone();
        let route = self.of(node, &topic).await.ok()?;
        Some(route.broker_datas.iter().find(|broker| broker.broker_name == broker_name)?.broker_addrs.clone())
    }

    /// Returns the cached route of `topic` if it is fresh and passes `is_usable`. Otherwise queries the NameServers.
    async fn find(
        &self,
        node: &Node,
        topic: &str,
        is_usable: fn(&TopicRouteData) -> bool,
    ) -> Result<Arc<TopicRouteData>, BrokerError> {
        let now = node.now();
        let (last, age_ms) = match self.known.lock().get_mut(topic).filter(|known| is_usable(&known.route)) {
            Some(known) if now.since(known.queried_at) < fresh_ms(node, &known.route) => {
                return Ok(Arc::clone(&known.route));
            }
            // Mark the old route as fresh, so that other callers use it while this one queries the NameServers.
            Some(known) => (Some(Arc::clone(&known.route)), now.since(std::mem::replace(&mut known.queried_at, now))),
            None => (None, 0),
        };
        match route_lookup::ask_all(node, topic, last.as_deref().filter(|_| age_ms < RECENT_MS)).await {
            RouteResponse::Route(route) | RouteResponse::MayBeStale(route) => Ok(self.keep(topic, route, node.now())),
            RouteResponse::NoSuchTopic => {
                self.known.lock().remove(topic);
                Err(BrokerError::TopicNotExist { topic: topic.to_owned() })
            }
            RouteResponse::Nothing => last.ok_or_else(|| BrokerError::NoNameServer { topic: topic.to_owned() }),
        }
    }

    fn keep(&self, topic: &str, route: TopicRouteData, queried_at: Millis) -> Arc<TopicRouteData> {
        let route = Arc::new(route);
        let mut known = self.known.lock();
        let mut topics = self.topics.lock();
        if known.len() >= ROUTES_MAX && !known.contains_key(topic) {
            // Evict the older half at once, so that a full cache is not scanned for each new topic.
            let mut times: Vec<Millis> = known.values().map(|known| known.queried_at).collect();
            let median = *times.select_nth_unstable(ROUTES_MAX / 2).1;
            known.retain(|_, known| known.queried_at > median);
        }
        known.insert(topic.to_owned(), Known { route: Arc::clone(&route), queried_at });
        if topics.len() >= ROUTES_MAX {
            topics.clear();
        }
        topics.extend(route.broker_datas.iter().map(|broker| (broker.broker_name.clone(), topic.to_owned())));
        route
    }
}
