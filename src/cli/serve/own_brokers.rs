//! Keeps connections to this process's own brokers on this machine: those of `--apply`, the console, and other brokers.

use std::net::SocketAddr;

use crate::admin::address::reachable;
use crate::env::Env;
use crate::server::BrokerHandle;

/// From now on, the process reaches this broker without the addresses that it advertises.
pub fn add(env: &Env, broker: &BrokerHandle) {
    let listens_on = broker.address();
    // Rights may name the machine's address, so a connection that works with it does not move to loopback.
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
