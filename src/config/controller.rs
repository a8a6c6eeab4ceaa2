//! A NameServer's settings for automatic failover and its outside port. `NameServerSettings` cannot get new fields,
//! because programs build it with struct literals.

use serde::{Deserialize, Serialize};

use super::apache::Server;
use super::keys::{self, SetError};
use super::values;

/// The maximum number of controllers in a cluster.
pub(crate) const CONTROLLERS_MAX: usize = 7;

settings! {
    /// A NameServer's settings for automatic failover and its outside port. They cannot be changed at run time.
    #[non_exhaustive]
    ControllerConfig;

    /// Run a controller. The value lists the NameServers that run one, this one included, separated by `;`. `--peers`
    /// overrides it. metaq only.
    controller_peers: String = String::new();
    /// How long a broker may be silent before the controller considers it dead, in ms.
    controller_heart_beat_timeout_mills: u64 = 2_000, unit("ms");
    /// Add a write-only broker name `NAME@standby` to routes, which leads to a slave. Producers whose master is dead
    /// retry there. metaq only.
    standby_routes: bool = false;
    /// Close the idle connections of Java clients while an elected master runs on this machine, so that they do not lose
    /// their NameServer together with it. A request that crosses the close fails. metaq only.
    close_clients_beside_master: bool = false;
    /// Move masters, one at a time, until no host has two more than another. Each move holds the sends of one replica group for
    /// a moment. metaq only.
    spread_masters: bool = true;
    /// A second port, whose routes give each broker's `outsideAddress`. 0: none. `--outside-port` sets it. metaq only.
    outside_port: u16 = 0;
}

impl ControllerConfig {
    /// Sets one key from text.
    ///
    /// # Errors If this struct has no such key, or the value is invalid.
    pub fn set(&mut self, key: &str, value: &str) -> Result<(), SetError> {
        if let Some(changed) = keys::changed(self, Server::NameServer, key, value)? {
            changed.check().map_err(|reason| SetError::bad_value(key, value, reason))?;
            *self = changed;
        }
        Ok(())
    }

    /// Whether this struct has the setting `key`.
    pub fn has(key: &str) -> bool {
        keys::list(&ControllerConfig::default()).iter().any(|(known, _)| known == key)
    }

    /// The addresses in `controllerPeers`, sorted.
    pub(crate) fn peers(&self) -> Vec<String> {
        let mut peers: Vec<String> = values::addresses(&self.controller_peers).map(str::to_owned).collect();
        peers.sort();
        peers
    }

    /// Validates the values. The error is the reason.
    pub(crate) fn check(&self) -> Result<(), String> {
        let peers = self.peers();
        for peer in &peers {
            check_peer(peer)?;
        }
        if let Some(twice) = peers.windows(2).find(|pair| pair[0] == pair[1]) {
            return Err(format!("{} is listed twice", twice[0]));
        }
        if peers.len() > CONTROLLERS_MAX {
            return Err(format!("a cluster can have {CONTROLLERS_MAX} controllers at most"));
        }
        if !(500..=600_000).contains(&self.controller_heart_beat_timeout_mills) {
            return Err("the heartbeat time-out has to be between 500 and 600000 ms".to_owned());
        }
        Ok(())
    }

    /// All keys with their values, one `key=value` per line.
    pub fn to_properties(&self) -> String {
        keys::to_properties(self)
    }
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::nameserver::{ChangeError, NameServerSettings};

    #[test]
    fn peers_are_a_set_of_reachable_addresses() {
        let mut config = ControllerConfig::default();
        config.set("controllerPeers", "b:9876; a:9876,[::1]:9876;").unwrap();
        assert_eq!(config.peers(), ["[::1]:9876", "a:9876", "b:9876"]);
        for wrong in ["a", "a:0", "a:1;a:1", "0.0.0.0:9876", "a:1;a:2;a:3;a:4;a:5;a:6;a:7;a:8"] {
            assert!(matches!(config.set("controllerPeers", wrong), Err(SetError::BadValue { .. })), "{wrong}");
        }
        assert!(config.set("controllerHeartBeatTimeoutMills", "0").is_err());
    }

    #[test]
    fn no_request_changes_them() {
        for (key, value) in keys::list(&ControllerConfig::default()) {
            let changed = NameServerSettings::default().changed_by(&format!("{key}={value}"));
            assert_eq!(changed, Err(ChangeError::Protected), "{key}");
        }
    }
}
