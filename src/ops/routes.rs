//! The routes of topics, as the NameServers know them, for clients that ask a broker instead.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use crate::actors::broker::route_lookup::{RouteLookup, Told};
use crate::actors::state::{lock, Node};
use crate::broker::BrokerError;
use crate::env::Millis;
use crate::proto::body::TopicRouteData;

/// How long a route is served before the NameServers are asked again.
const FRESH_MS: u64 = 2_000;
/// The same while a master is being elected.
const MASTERLESS_FRESH_MS: u64 = 100;
/// How many routes are kept. Beyond it, those that were asked for least recently go.
const ROUTES_MAX: usize = 10_000;

/// A cache of routes.
#[derive(Default)]
pub(crate) struct Routes {
    known: Mutex<BTreeMap<String, Known>>,
    lookup: RouteLookup,
}

struct Known {
    route: Arc<TopicRouteData>,
    /// When the NameServers were last asked, with or without success.
    asked: Millis,
}

fn fresh_ms(node: &Node, route: &TopicRouteData) -> u64 {
    let lacks_master = || route.broker_datas.iter().any(|broker| !broker.broker_addrs.contains_key(&0));
    if node.failover.is_some() && lacks_master() {
        MASTERLESS_FRESH_MS
    } else {
        FRESH_MS
    }
}

impl Routes {
    /// The route of `topic`, at most [`FRESH_MS`] old. While no NameServer responds, it is the last known one.
    ///
    /// The absence of a topic is not cached, so a new topic is found at once.
    ///
    /// # Errors
    /// `TopicNotExist`, or `NoNameServer` if none responds and no route is known.
    pub(crate) async fn of(&self, node: &Node, topic: &str) -> Result<Arc<TopicRouteData>, BrokerError> {
        let now = node.now();
        let last = match lock(&self.known).get_mut(topic) {
            Some(known) if now.since(known.asked) < fresh_ms(node, &known.route) => {
                return Ok(Arc::clone(&known.route))
            }
            Some(known) => {
                // Other callers take the old route while this one asks.
                known.asked = now;
                Some(Arc::clone(&known.route))
            }
            None => None,
        };
        match self.lookup.ask_all(node, topic).await {
            Told::Route(route) => Ok(self.keep(topic, route, node.now())),
            Told::NoSuchTopic => {
                lock(&self.known).remove(topic);
                Err(BrokerError::TopicNotExist { topic: topic.to_owned() })
            }
            Told::Nothing => last.ok_or_else(|| BrokerError::NoNameServer { topic: topic.to_owned() }),
        }
    }

    fn keep(&self, topic: &str, route: TopicRouteData, asked: Millis) -> Arc<TopicRouteData> {
        let (route, mut known) = (Arc::new(route), lock(&self.known));
        if known.len() >= ROUTES_MAX && !known.contains_key(topic) {
            // Half of them at a time, so that a full cache is not searched for each new topic.
            let mut times: Vec<Millis> = known.values().map(|known| known.asked).collect();
            let median = *times.select_nth_unstable(ROUTES_MAX / 2).1;
            known.retain(|_, known| known.asked > median);
        }
        known.insert(topic.to_owned(), Known { route: Arc::clone(&route), asked });
        route
    }
}
