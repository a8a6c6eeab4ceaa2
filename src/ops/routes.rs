//! The routes of topics, as the NameServers know them, for clients that ask a broker instead.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::stream::FuturesUnordered;
use futures::StreamExt;

use crate::actors::broker::members::connect_to;
use crate::actors::state::{lock, Node};
use crate::broker::BrokerError;
use crate::env::{Env, Millis};
use crate::net::OwnedConnection;
use crate::proto::body::{from_slice, TopicRouteData};
use crate::proto::remoting::requests::GetRouteInfoByTopic;
use crate::proto::remoting::{request, response, Command};

/// How long a route is served before the NameServers are asked again.
const FRESH_MS: u64 = 2_000;
/// How many routes are kept. Beyond it, those that were asked for least recently go.
const ROUTES_MAX: usize = 10_000;
/// How long a NameServer may take to respond. Clients wait 3 s for the broker.
const RESPONSE_LIMIT: Duration = Duration::from_secs(1);

/// A cache of routes, and the connections to the NameServers that fill it.
#[derive(Default)]
pub(crate) struct Routes {
    known: Mutex<BTreeMap<String, Known>>,
    connections: Mutex<BTreeMap<String, Arc<OwnedConnection>>>,
}

struct Known {
    route: Arc<TopicRouteData>,
    /// When the NameServers were last asked, with or without success.
    asked: Millis,
}

/// What the NameServers say about a topic.
enum Told {
    Route(TopicRouteData),
    NoSuchTopic,
    Nothing,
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
            Some(known) if now.since(known.asked) < FRESH_MS => return Ok(Arc::clone(&known.route)),
            Some(known) => {
                // Other callers take the old route while this one asks.
                known.asked = now;
                Some(Arc::clone(&known.route))
            }
            None => None,
        };
        match self.ask_all(node, topic).await {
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

    /// The first route wins: a NameServer that has just started may not know the topic yet.
    async fn ask_all(&self, node: &Node, topic: &str) -> Told {
        let addresses: Vec<String> = node.settings().config.name_servers().map(str::to_owned).collect();
        lock(&self.connections).retain(|address, open| !open.0.is_closed() && addresses.contains(address));
        let mut asked: FuturesUnordered<_> = addresses.iter().map(|at| self.ask(&node.env, at, topic)).collect();
        let mut best = Told::Nothing;
        while let Some(told) = asked.next().await {
            match told {
                Told::Route(_) => return told,
                Told::NoSuchTopic => best = told,
                Told::Nothing => {}
            }
        }
        best
    }

    async fn ask(&self, env: &Env, address: &str, topic: &str) -> Told {
        let Some(connection) = self.connection(env, address).await else { return Told::Nothing };
        let header = GetRouteInfoByTopic { topic: topic.into(), accept_standard_json_only: Some(true) };
        let command = Command::request(request::GET_ROUTEINFO_BY_TOPIC).with_ext(&header);
        let Ok(answer) = connection.0.call(&*env.clock, command, RESPONSE_LIMIT).await else {
            // A peer that lost power leaves the connection open and silent.
            lock(&self.connections).remove(address);
            return Told::Nothing;
        };
        match answer.code {
            response::SUCCESS => from_slice(&answer.body).map_or(Told::Nothing, Told::Route),
            response::TOPIC_NOT_EXIST => Told::NoSuchTopic,
            _ => Told::Nothing,
        }
    }

    async fn connection(&self, env: &Env, address: &str) -> Option<Arc<OwnedConnection>> {
        let open = lock(&self.connections).get(address).cloned();
        if open.is_some() {
            return open;
        }
        let opened = Arc::new(connect_to(env, address).await?);
        Some(Arc::clone(lock(&self.connections).entry(address.to_owned()).or_insert(opened)))
    }
}
