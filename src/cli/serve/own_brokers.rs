//! Makes `--apply`, the console and other brokers of this process connect locally to the process's own brokers.

use std::net::SocketAddr;

use crate::admin::address::reachable;
use crate::env::Env;
use crate::server::BrokerHandle;

/// Registers `broker`, so that this process connects to its listen addresses instead of its advertised ones.
pub fn add(env: &Env, broker: &BrokerHandle) {
    let listens_on = broker.address();
    // An ACL may name the machine's address as the source, so that address is kept instead of loopback where it works.
    let ip = match broker.advertised().ip() {
        own if own == env.net.own_address() && listens_on.ip().is_unspecified() => own,
        _ => reachable(listens_on).ip(),
    };
    let watched = broker.watched();
    env.own_servers.add(Box::new(move |address| {
        let node = &watched.upgrade()?.node;
        let ports = [(node.route_address(), listens_on.port()), (node.route_ha_address(), node.ha_address.port())];
        ports.into_iter().find(|(advertised, _)| advertised == address).map(|(_, port)| SocketAddr::new(ip, port))
    }));
}
