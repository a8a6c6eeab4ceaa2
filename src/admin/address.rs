//! Resolves the listen addresses that operators give in flags and settings.

use std::net::{SocketAddr, ToSocketAddrs};

use anyhow::{Context, Result};

use super::failure::UsageError;

pub fn resolve(address: &str) -> Result<SocketAddr> {
    let mut addresses = address.to_socket_addrs().map_err(|error| match error.kind() {
        std::io::ErrorKind::InvalidInput => UsageError(format!("`{address}` is not HOST:PORT")),
        _ => UsageError(format!("`{address}` cannot be resolved: {error}")),
    })?;
    addresses.next().with_context(|| format!("`{address}` has no address"))
}

/// Resolves `bindAddress` and `listenPort`. If a host name has several addresses, IPv4 is preferred, as in Java.
pub fn resolve_bind_address(host: &str, port: u16) -> Result<SocketAddr> {
    let found = (host.trim_matches(['[', ']']), port).to_socket_addrs().ok();
    let unknown = || format!("bindAddress `{host}` is neither an IP address nor a resolvable host name");
    found.and_then(|all| all.min_by_key(SocketAddr::is_ipv6)).with_context(unknown)
}

/// The address by which a process on this machine reaches a listener.
pub fn reachable(address: SocketAddr) -> SocketAddr {
    if address.ip().is_unspecified() { SocketAddr::from(([127, 0, 0, 1], address.port())) } else { address }
}
