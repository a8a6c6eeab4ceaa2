//! Single requests to the servers of the three hosts.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use metaq::env::{Credentials, Env};
use metaq::proto::body::{BrokerData, ClusterInfo, TopicRouteData, from_slice};
use metaq::proto::remoting::{Command, request, response};

use crate::client::{Remote, requests};
use crate::kit::hosts::Hosts;
use crate::well_known::NAMESERVER_PORT;
use crate::world::NodeId;

const CALL_LIMIT: Duration = Duration::from_secs(1);

pub(super) struct Servers {
    pub nameservers: Vec<String>,
    env: Env,
    connections: BTreeMap<String, Remote>,
    routes_asked: usize,
}

impl Servers {
    pub fn new(hosts: &Hosts, node: NodeId) -> Servers {
        let nameservers = hosts.nameservers().split(';').map(str::to_owned).collect();
        Servers { nameservers, env: hosts.world.env(node), connections: BTreeMap::new(), routes_asked: 0 }
    }

    /// The response, whatever its code.
    pub async fn call(&mut self, address: &str, request: Command) -> Result<Command> {
        let mut remote = self.connections.remove(address).unwrap_or_else(|| Remote::new(self.env.clone(), address));
        let response = remote.call(request, CALL_LIMIT).await.with_context(|| format!("{address} does not respond"))?;
        self.connections.insert(address.to_owned(), remote);
        Ok(response)
    }

    /// The same as another user.
    pub async fn call_as(&self, login: &str, address: &str, request: Command) -> Result<Command> {
        let mut remote = Remote::new(self.env.clone(), address);
        remote.user = Some(credentials(login));
        Ok(remote.call(request, CALL_LIMIT).await?)
    }

    /// The response, if it is a success.
    pub async fn ask(&mut self, address: &str, request: Command) -> Result<Command> {
        let reply = self.call(address, request).await?;
        ensure!(reply.code == response::SUCCESS, "{address} responds with {}: {:?}", reply.code, reply.remark);
        Ok(reply)
    }

    /// Drops all connections. Those to a host that has restarted would each fail once.
    pub fn disconnect(&mut self) {
        self.connections.clear();
    }

    /// Asks the NameServers in turn, so that one with a wrong route is noticed.
    pub async fn route(&mut self, topic: &str) -> Result<TopicRouteData> {
        self.routes_asked += 1;
        let nameserver = self.nameservers[self.routes_asked % self.nameservers.len()].clone();
        Ok(from_slice(&self.ask(&nameserver, requests::route(topic)).await?.body)?)
    }

    pub async fn route_at(&mut self, host: Ipv4Addr, topic: &str) -> Result<TopicRouteData> {
        Ok(from_slice(&self.ask(&format!("{host}:{NAMESERVER_PORT}"), requests::route(topic)).await?.body)?)
    }

    /// The replica groups, if all NameServers agree on them and know all their members.
    pub async fn brokers(&mut self) -> Result<Vec<BrokerData>> {
        let mut all: Vec<ClusterInfo> = Vec::new();
        for nameserver in self.nameservers.clone() {
            let reply = self.ask(&nameserver, Command::request(request::GET_BROKER_CLUSTER_INFO)).await?;
            all.push(from_slice(&reply.body)?);
        }
        ensure!(all.iter().all(|info| *info == all[0]), "the NameServers differ: {all:?}");
        let brokers = Vec::from_iter(all.swap_remove(0).broker_addr_table.into_values());
        for broker in &brokers {
            master(broker)?;
            ensure!(broker.broker_addrs.len() == self.nameservers.len(), "{} lacks a member", broker.broker_name);
        }
        Ok(brokers)
    }
}

pub(super) fn master(broker: &BrokerData) -> Result<&String> {
    broker.broker_addrs.get(&0).with_context(|| format!("{} has no master", broker.broker_name))
}

pub(super) fn master_of<'a>(brokers: &'a [BrokerData], name: &str) -> Result<&'a String> {
    master(brokers.iter().find(|it| it.broker_name == name).with_context(|| format!("{name} is not in the route"))?)
}

/// Parses `USER:SECRET`.
pub(super) fn credentials(login: &str) -> Credentials {
    let (user, secret) = login.split_once(':').expect("a login is USER:SECRET");
    Credentials::new(user, secret.to_owned())
}
