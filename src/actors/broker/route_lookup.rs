//! Asks the NameServers for the route of a topic.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use futures::stream::FuturesUnordered;
use futures::StreamExt;

use super::members::{connect_to, LIMIT};
use crate::actors::state::{lock, Node};
use crate::env::Env;
use crate::net::OwnedConnection;
use crate::proto::body::route::MEMBER_ADDRESSES;
use crate::proto::body::{from_slice, TopicRouteData};
use crate::proto::remoting::requests::GetRouteInfoByTopic;
use crate::proto::remoting::{request, response, Command};

/// What the NameServers say about a topic.
pub(crate) enum Told {
    Route(TopicRouteData),
    NoSuchTopic,
    Nothing,
}

/// Keeps one connection to each NameServer.
#[derive(Default)]
pub(crate) struct RouteLookup {
    connections: Mutex<BTreeMap<String, Arc<OwnedConnection>>>,
}

impl RouteLookup {
    /// The first route wins: a NameServer that has just started may not know the topic yet.
    pub(crate) async fn ask_all(&self, node: &Node, topic: &str) -> Told {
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
        let command =
            Command::request(request::GET_ROUTEINFO_BY_TOPIC).with_ext(&header).with(MEMBER_ADDRESSES, "true");
        let Ok(answer) = connection.0.call(&*env.clock, command, LIMIT).await else {
            // A peer that lost power leaves the connection open and silent.
            lock(&self.connections).remove(address);
            return Told::Nothing;
        };
        match answer.code {
            response::SUCCESS => {
                from_slice(&answer.body).map(TopicRouteData::without_standbys).map_or(Told::Nothing, Told::Route)
            }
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
