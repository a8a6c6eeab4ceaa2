//! Derives a broker's initial role and advertised addresses from its settings.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use anyhow::{Context, Result};

use crate::actors::state::options::is_slave;
use crate::broker::role::Role;
use crate::config::broker::BrokerConfig;
use crate::env::Env;

/// The role that the settings ask for. A master's id is 0, whatever is set.
pub(super) fn role_of(config: &mut BrokerConfig) -> Role {
    if is_slave(config) {
        return Role::slave(config.broker_id);
    }
    config.broker_id = 0;
    Role::master()
}

/// The IP addresses of `brokerIP1` and `brokerIP2`, where they are set. Records and message ids hold numbers, so a host name is
/// looked up once, at the start.
pub(crate) struct OwnHosts {
    for_clients: Option<IpAddr>,
    for_slaves: Option<IpAddr>,
}

impl OwnHosts {
    pub(crate) async fn resolve(env: &Env, config: &BrokerConfig) -> Result<OwnHosts> {
        Ok(OwnHosts {
            for_clients: resolve(env, "brokerIP1", &config.broker_ip1, "clients").await?,
            for_slaves: resolve(env, "brokerIP2", &config.broker_ip2, "slaves").await?,
        })
    }

    /// The wildcard address for a broker that is given none: `[::]`, which serves both families, if it advertises IPv6,
    /// and otherwise `0.0.0.0`.
    pub(crate) fn wildcard(&self, env: &Env) -> IpAddr {
        let for_clients = self.for_clients.unwrap_or_else(|| env.net.own_address());
        if for_clients.is_ipv6() || self.for_slaves.is_some_and(|ip| ip.is_ipv6()) {
            Ipv6Addr::UNSPECIFIED.into()
        } else {
            Ipv4Addr::UNSPECIFIED.into()
        }
    }

    /// The address to advertise for a broker that listens on `address`: `brokerIP1` or this machine's own, never a
    /// wildcard.
    pub(super) fn advertised(&self, env: &Env, address: SocketAddr) -> SocketAddr {
        let mut hosts = [self.for_clients, self.for_slaves].into_iter().flatten();
        if let Some(ip) = hosts.find(|ip| ip.is_ipv6() && address.is_ipv4()) {
            tracing::warn!(
                "this broker advertises the IPv6 address {ip}, but listens on IPv4 only. [::] serves both families: give \
                 `up` --broker [::]:{0} --nameserver [::]:9876, or `broker` --listen [::]:{0}",
                address.port()
            );
        }
        let ip = self.for_clients.unwrap_or_else(|| match address.ip() {
            ip if !ip.is_unspecified() => ip.to_canonical(),
            IpAddr::V4(_) if env.net.own_address().is_ipv6() => {
                tracing::warn!("this machine has no IPv4 address but loopback: listen on [::] to be reached by others");
                Ipv4Addr::LOCALHOST.into()
            }
            _ => env.net.own_address(),
        });
        SocketAddr::new(ip, address.port())
    }

    /// The replication address for slaves: `brokerIP2`, or else the advertised IP address. `taken` is the replication
    /// port if that is already open.
    pub(super) fn ha_address(&self, config: &BrokerConfig, advertised: SocketAddr, taken: Option<u16>) -> SocketAddr {
        SocketAddr::new(
            self.for_slaves.unwrap_or(advertised.ip()),
            taken.unwrap_or_else(|| ha_port(config, advertised)),
        )
    }
}

/// Resolves `host`, the value of the setting `key`, preferring IPv4. `None` if it is empty.
async fn resolve(env: &Env, key: &str, host: &str, who: &str) -> Result<Option<IpAddr>> {
    if host.is_empty() {
        return Ok(None);
    }
    let bare = host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(host);
    let found = match bare.parse() {
        Ok(ip) => Some(ip),
        Err(_) => env.resolve(host).await.unwrap_or_default().into_iter().min_by_key(IpAddr::is_ipv6),
    };
    let ip = found.with_context(|| format!("{key} `{host}` is neither an IP address nor a host name that resolves"))?;
    anyhow::ensure!(!ip.to_canonical().is_unspecified(), "{key} {ip} is a wildcard: {who} cannot connect to it");
    Ok(Some(ip.to_canonical()))
}

/// The port for slaves of a broker that clients reach at `address`.
pub(super) fn ha_port(config: &BrokerConfig, address: SocketAddr) -> u16 {
    match config.ha_listen_port {
        0 => address.port().wrapping_add(1),
        port => port,
    }
}
