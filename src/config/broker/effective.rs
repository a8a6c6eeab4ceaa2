//! Computes a broker's effective settings. Start-up, `-p` and run-time changes all use this module, so they refuse and
//! replace the same values.

use super::{BrokerRole, BrokerSettings};
use crate::config::used;

/// Settings as a broker uses them.
pub(crate) struct InEffect {
    pub settings: BrokerSettings,
    /// A warning for each value that does not take effect as written.
    pub warnings: Vec<String>,
}

/// Why a broker cannot start with the given settings.
#[derive(Debug, thiserror::Error)]
#[error("{reason}")]
pub(crate) struct Conflict {
    /// The keys of which one has to change, the likeliest first. Empty if dropping a value is not a safe remedy.
    pub keys: &'static [&'static str],
    pub reason: String,
}

impl From<String> for Conflict {
    fn from(reason: String) -> Conflict {
        Conflict { keys: &[], reason }
    }
}

impl BrokerSettings {
    /// Runs all start-up checks that need neither disk nor network, and gives each key its effective value.
    pub(crate) fn in_effect(&self) -> Result<InEffect, Conflict> {
        self.config.check()?;
        self.check_role()?;
        self.check_failover()?;
        self.check_members()?;

        let mut settings = self.clone();
        let mut warnings = Vec::new();
        let config = &mut settings.config;
        used::replace(config, &mut warnings);
        if self.config.enable_failover && !self.min_in_sync_is_set.0 {
            config.min_in_sync_replicas = config.min_in_sync_replicas.max(2);
        }
        let should_wait = matches!(config.broker_role, BrokerRole::SyncMaster | BrokerRole::Master);
        if should_wait && config.in_sync_replicas == 1 && !self.config.enable_failover {
            warnings.push("inSyncReplicas=1: this SYNC_MASTER does not wait for slaves".to_owned());
        }
        if self.used_id() != config.broker_id {
            warnings.push(format!("brokerId is {}, but this is a master: 0 is used", config.broker_id));
        }
        Ok(InEffect { settings, warnings })
    }

    /// The effective broker id, which is 0 for a master without failover. `brokerId` keeps its value, because `mqadmin`
    /// sets id and role in two requests.
    pub(crate) fn used_id(&self) -> u64 {
        if self.config.enable_failover || self.config.broker_role == BrokerRole::Slave {
            self.config.broker_id
        } else {
            0
        }
    }

    /// Checks the values that matter only with failover.
    pub(crate) fn check_failover(&self) -> Result<(), Conflict> {
        let config = &self.config;
        let interval = config.broker_heartbeat_interval;
        let longest = config.controller_heart_beat_timeout_mills.min(config.ha_max_time_slave_not_catchup);
        let refuse = |keys: &'static [&'static str], reason: &str| Err(Conflict { keys, reason: reason.to_owned() });
        if !config.enable_failover {
            Ok(())
        } else if !(10..=10_000).contains(&interval) || longest < 2 * interval {
            refuse(
                &["brokerHeartbeatInterval", "controllerHeartBeatTimeoutMills", "haMaxTimeSlaveNotCatchup"],
                "brokerHeartbeatInterval has to be 10 to 10000, and at most half of controllerHeartBeatTimeoutMills and \
                 of haMaxTimeSlaveNotCatchup",
            )
        } else if !config.ha_master_address.is_empty() {
            refuse(
                &["haMasterAddress"],
                "haMasterAddress cannot be used with failover, because the controllers name the master",
            )
        } else if config.broker_id >= 1 << 32 {
            refuse(&["brokerId"], "with failover, brokerId has to be below 4294967296")
        } else {
            Ok(())
        }
    }

    /// Checks that the broker has the controller addresses and credentials that it needs in its replica group.
    fn check_members(&self) -> Result<(), String> {
        if self.config.enable_failover && self.controllers().is_empty() {
            let reason = "failover needs controllers: list the NameServers that run with --peers in namesrvAddr";
            return Err(reason.to_owned());
        }
        self.access.check()?;
        let may_be_slave = self.config.enable_failover || self.config.broker_role == BrokerRole::Slave;
        if may_be_slave && self.access.authentication_enabled && !self.security.has_inner_credentials() {
            let keys = "innerClientAuthenticationCredentials or innerCredentialsFile";
            return Err(format!("with authenticationEnabled, a slave needs {keys}"));
        }
        Ok(())
    }
}
