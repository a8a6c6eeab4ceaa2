//! Asks the NameServers for the route of a topic.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::future::{select, Either};
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};

use super::members::{connect_to, LIMIT};
use crate::actors::state::{lock, Node};
use crate::env::{Env, Millis};
use crate::net::OwnedConnection;
use crate::proto::body::route::{MAY_BE_STALE, MEMBER_ADDRESSES};
use crate::proto::body::{from_slice, TopicRouteData};
use crate::proto::remoting::requests::GetRouteInfoByTopic;
use crate::proto::remoting::{request, response, Command};

/// A NameServer starts empty, and brokers that see it return register within this time.
const WARM_UP_MS: u64 = 3_000;
/// How long the others may take to know better than one that may be stale.
const FRESH_WITHIN: Duration = Duration::from_millis(100);

/// What the NameServers say about a topic.
pub(crate) enum Told {
    Route(TopicRouteData),
    MayBeStale(TopicRouteData),
    NoSuchTopic,
    Nothing,
}

impl Told {
    /// Whether it names every broker of `route`.
    fn covers(&self, route: &TopicRouteData) -> bool {
        let named = match self {
            Told::Route(told) | Told::MayBeStale(told) => &told.broker_datas[..],
            Told::NoSuchTopic | Told::Nothing => &[],
        };
        route.broker_datas.iter().all(|broker| named.iter().any(|it| it.broker_name == broker.broker_name))
    }
}

struct Link {
    connection: OwnedConnection,
    opened: Millis,
}

/// Keeps one connection to each NameServer.
#[derive(Default)]
pub(crate) struct RouteLookup {
    connections: Mutex<BTreeMap<String, Arc<Link>>>,
}

impl RouteLookup {
    /// The first route wins: a NameServer that has just started may not know the topic yet. Such a one cannot take
    /// brokers out of the `last` route either.
    pub(crate) async fn ask_all(&self, node: &Node, topic: &str, last: Option<&TopicRouteData>) -> Told {
        let addresses: Vec<String> = node.settings().config.name_servers().map(str::to_owned).collect();
        lock(&self.connections).retain(|address, open| !open.connection.is_closed() && addresses.contains(address));
        let mut asked: FuturesUnordered<_> = addresses.iter().map(|at| self.ask(&node.env, at, topic, last)).collect();
        let (mut best, mut enough) = (Told::Nothing, std::future::pending().boxed());
        while let Either::Left((Some(told), _)) = select(asked.next(), &mut enough).await {
            match (&told, &best) {
                (Told::Route(_), _) => return told,
                (Told::Nothing, _) | (_, Told::MayBeStale(_)) => {}
                (Told::MayBeStale(_), _) => (best, enough) = (told, node.env.clock.sleep(FRESH_WITHIN)),
                (Told::NoSuchTopic, _) => best = told,
            }
        }
        best
    }

    async fn ask(&self, env: &Env, address: &str, topic: &str, last: Option<&TopicRouteData>) -> Told {
        let Some(link) = self.connection(env, address).await else { return Told::Nothing };
        let header = GetRouteInfoByTopic { topic: topic.into(), accept_standard_json_only: Some(true) };
        let command =
            Command::request(request::GET_ROUTEINFO_BY_TOPIC).with_ext(&header).with(MEMBER_ADDRESSES, "true");
        let Ok(answer) = link.connection.call(&*env.clock, command, LIMIT).await else {
            // A peer that lost power leaves the connection open and silent.
            lock(&self.connections).remove(address);
            return Told::Nothing;
        };
        let route = if answer.ext(MAY_BE_STALE).is_some() { Told::MayBeStale } else { Told::Route };
        let told = match answer.code {
            response::SUCCESS => {
                from_slice(&answer.body).map(TopicRouteData::without_standbys).map_or(Told::Nothing, route)
            }
            response::TOPIC_NOT_EXIST => Told::NoSuchTopic,
            _ => Told::Nothing,
        };
        let may_have_started = env.clock.monotonic_ms().since(link.opened) < WARM_UP_MS;
        match told {
            _ if !may_have_started => told,
            _ if last.is_some_and(|last| !told.covers(last)) => Told::Nothing,
            // A slave may have registered before its master.
            Told::Route(route) if route.broker_datas.iter().any(|it| !it.broker_addrs.contains_key(&0)) => {
                Told::MayBeStale(route)
            }
            _ => told,
        }
    }

    async fn connection(&self, env: &Env, address: &str) -> Option<Arc<Link>> {
        let open = lock(&self.connections).get(address).cloned();
        if open.is_some() {
            return open;
        }
        let opened = Arc::new(Link { connection: connect_to(env, address).await?, opened: env.clock.monotonic_ms() });
        Some(Arc::clone(lock(&self.connections).entry(address.to_owned()).or_insert(opened)))
    }
}
