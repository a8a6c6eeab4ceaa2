//! Fetches routes from the NameServers, and sends requests to the masters in those routes.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use metaq::env::Env;
use metaq::proto::body::{TopicRouteData, json};
use metaq::proto::remoting::{Command, request, response};

use super::Remote;

/// How long a request to a server may take.
pub const CALL_LIMIT: Duration = Duration::from_secs(3);

/// Why a client's request failed.
#[derive(Debug)]
pub enum ClientError {
    /// The request timed out, or the connection broke. It is unknown whether the server has executed the request.
    NoAnswer(io::Error),
    /// The server responded with an error code.
    Refused(Command),
    /// No NameServer knows a broker for the topic.
    NoRoute,
}

/// One client's connections to NameServers and brokers.
pub struct Routes {
    env: Env,
    nameservers: Vec<Remote>,
    /// The index of the NameServer in use. The next one is tried when it fails.
    current: usize,
    brokers: BTreeMap<String, Remote>,
    wants_member_addresses: bool,
}

impl Routes {
    /// A client that gets its routes from these NameServers.
    pub fn new(env: Env, nameservers: &[String]) -> Routes {
        let nameservers = nameservers.iter().map(|address| Remote::new(env.clone(), address.clone())).collect();
        Routes { env, nameservers, current: 0, brokers: BTreeMap::new(), wants_member_addresses: false }
    }

    /// Requests routes with the individual brokers' addresses, even where a replica group has a service address, such
    /// as a load balancer's.
    pub fn of_members(self) -> Routes {
        Routes { wants_member_addresses: true, ..self }
    }

    pub fn env(&self) -> &Env {
        &self.env
    }

    /// Fetches a topic's route from the NameServer in use, or from the next one that responds.
    pub async fn route(&mut self, topic: &str) -> Result<TopicRouteData, ClientError> {
        let mut error = ClientError::NoRoute;
        for _ in 0..self.nameservers.len() {
            let mut ask = Command::request(request::GET_ROUTEINFO_BY_TOPIC);
            ask.ext.push("topic", topic);
            if self.wants_member_addresses {
                ask.ext.push("memberAddresses", "true");
            }
            match self.nameservers[self.current].call(ask, CALL_LIMIT).await {
                Ok(answer) if answer.code == response::SUCCESS => {
                    return json::from_slice(&answer.body)
                        .map_err(|error| ClientError::NoAnswer(io::Error::other(error)));
                }
                Ok(answer) if answer.code == response::TOPIC_NOT_EXIST => return Err(ClientError::NoRoute),
                Ok(answer) => error = ClientError::Refused(answer),
                Err(failure) => error = ClientError::NoAnswer(failure),
            }
            self.current = (self.current + 1) % self.nameservers.len();
        }
        Err(error)
    }

    /// Sends a request to the master that `route` lists for `broker`.
    pub async fn ask(
        &mut self,
        route: &TopicRouteData,
        broker: &str,
        request: Command,
        limit: Duration,
    ) -> Result<Command, ClientError> {
        let master = self.master(route, broker).ok_or(ClientError::NoRoute)?;
        master.call(request, limit).await.map_err(ClientError::NoAnswer)
    }

    /// The connection to the master that `route` lists for `broker`, if it lists one.
    pub fn master(&mut self, route: &TopicRouteData, broker: &str) -> Option<&mut Remote> {
        let address = route.broker_datas.iter().find(|data| data.broker_name == broker)?.broker_addrs.get(&0)?;
        let env = &self.env;
        Some(self.brokers.entry(address.clone()).or_insert_with(|| Remote::new(env.clone(), address.clone())))
    }
}
