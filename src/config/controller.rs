//! The addresses of a cluster's controllers.

use super::{keys, values};

/// The maximum number of controllers in a cluster.
pub(crate) const CONTROLLERS_MAX: usize = 7;

/// The addresses in a value of `controllerPeers`, sorted.
pub(super) fn peers(list: &str) -> Vec<String> {
    let mut peers: Vec<String> = values::addresses(list).map(str::to_owned).collect();
    peers.sort();
    peers
}

/// Validates a value of `controllerPeers`. The error is the reason.
pub(crate) fn check_peers(list: &str) -> Result<(), String> {
    let peers = peers(list);
    for peer in &peers {
        check_peer(peer)?;
    }
    if let Some(twice) = peers.windows(2).find(|pair| pair[0] == pair[1]) {
        return Err(format!("{} is listed twice", twice[0]));
    }
    if peers.len() > CONTROLLERS_MAX {
        return Err(format!("a cluster can have {CONTROLLERS_MAX} controllers at most"));
    }
    Ok(())
}

/// Validates the address of a controller. The error is the reason.
pub(crate) fn check_peer(address: &str) -> Result<(), String> {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    if !values::is_host_and_port(address) {
        Err(format!("`{}` is not HOST:PORT", keys::shown(address)))
    } else if values::ip(host).is_some_and(|ip| ip.is_unspecified()) {
        Err(format!("other controllers cannot connect to the wildcard address {address}"))
    } else {
        Ok(())
    }
}
