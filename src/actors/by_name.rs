//! A broker's long-lived connections to NameServers and controllers, closed if stale DNS has led to the wrong node.
//!
//! When nodes restart with each other's IP addresses, DNS caches lag behind, and every node responds on the same port.
//! So the host name is resolved again periodically. If the result changes, either the connection or the DNS record is
//! wrong. A controller can tell which, because it knows its own address in the cluster.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use super::controller::address_in_cluster;
use crate::env::{Canary, Env, name_and_port, spawn};
use crate::net::{ConnectionHandle, Service, serve_dialed};

const CHECK_EVERY: Duration = Duration::from_secs(2);

/// Like [`crate::net::connect`], but also returns the address that the name resolved to. If the name turns out to
/// belong to another node, closes the connection and calls `on_misled`.
pub(crate) async fn connect<S: Service>(
    env: &Env,
    address: &str,
    service: Arc<S>,
    limit: Duration,
    on_misled: impl FnOnce() + Send + 'static,
) -> io::Result<(ConnectionHandle, SocketAddr)> {
    let stream = env.connect_within(address, limit).await?;
    let peer = stream.peer_addr()?;
    let connection = serve_dialed(env, stream, address, service);
    if name_and_port(address).is_some() && !env.canary(Canary::MisledBrokerStays) {
        let env = env.clone();
        let address = address.to_owned();
        let connection = connection.clone();
        spawn(async move {
            if turns_out_misled(&env, &address, peer.ip(), &connection).await {
                tracing::info!(address, was = %peer.ip(), "the host name now resolves to another address; reconnecting");
                connection.close();
                on_misled();
            }
        });
    }
    Ok((connection, peer))
}

/// Resolves `address` periodically. Returns `true` once the connection proves to lead to the wrong node, and `false`
/// once it is closed.
async fn turns_out_misled(env: &Env, address: &str, peer: IpAddr, connection: &ConnectionHandle) -> bool {
    let Some((name, _)) = name_and_port(address) else { return false };
    // The wildcard address leads to this machine.
    let is_peer = |ip: &IpAddr| ip.to_canonical() == peer || ip.is_unspecified();
    let mut has_claimed_name = false;
    loop {
        env.clock.sleep(CHECK_EVERY).await;
        if connection.is_closed() {
            return false;
        }
        if env.resolve(name).await.is_ok_and(|found| !found.iter().any(is_peer)) {
            match address_in_cluster(&*env.clock, connection).await {
                // The peer says that `address` is its own, but the loop goes on checking. A new controller can take a
                // wrong name when stale DNS leads that name to it, and switch to its real name later.
                Some(own) if own == address => has_claimed_name = true,
                None if has_claimed_name => {}
                _ => return true,
            }
        }
    }
}
