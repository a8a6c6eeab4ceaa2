//! [`BrokerSettings`]: a broker's tables of keys, and how their values were given.

use serde::{Deserialize, Serialize};

use super::BrokerConfig;
use crate::config::pins::Pins;
use crate::config::security::{AccessConfig, SecurityConfig};
use crate::config::{keys, values};

/// All settings of a broker.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BrokerSettings {
    /// All keys that do not concern security.
    #[serde(flatten)]
    pub config: BrokerConfig,
    /// TLS, load balancers and inner credentials.
    #[serde(flatten)]
    pub security: SecurityConfig,
    /// Users and rights.
    #[serde(flatten)]
    pub access: AccessConfig,
    /// Whether `minInSyncReplicas` was set explicitly. If not, failover raises it to 2.
    #[serde(skip)]
    pub(crate) min_in_sync_is_set: Note<bool>,
    /// Whether `mappedFileSizeCommitLog` was set explicitly.
    #[serde(skip)]
    pub(crate) segment_size_is_set: Note<bool>,
    /// Whether `authenticationEnabled=false` was written, so that the broker may listen beyond loopback without users.
    #[serde(skip)]
    pub(crate) is_told_open: Note<bool>,
    /// Which of the [byte budgets](super::budgets::KEYS) were set explicitly.
    #[serde(skip)]
    pub(crate) budgets_are_set: Note<[bool; 4]>,
    /// How many other stores the process has on the same disk.
    #[serde(skip)]
    pub(crate) other_stores: Note<u16>,
    /// The keys that each start sets, whatever a request has saved.
    #[serde(skip)]
    pub(crate) pins: Note<Pins>,
}

/// Metadata about settings, such as whether a key was set explicitly. Comparisons of settings ignore it.
#[derive(Clone, Copy, Debug, Default, Eq)]
pub(crate) struct Note<T>(pub T);

impl<T> PartialEq for Note<T> {
    fn eq(&self, _: &Note<T>) -> bool {
        true
    }
}

impl From<BrokerConfig> for BrokerSettings {
    fn from(config: BrokerConfig) -> BrokerSettings {
        BrokerSettings { config, ..BrokerSettings::default() }
    }
}

impl BrokerSettings {
    /// [`BrokerConfig::check_role`], skipped with failover, where the controllers assign roles and ids. A slave then
    /// needs a `brokerId` only if its store shows that it has not joined automatic failover yet.
    pub(crate) fn check_role(&self) -> Result<(), String> {
        if self.config.enable_failover { Ok(()) } else { self.config.check_role() }
    }

    /// Whether the store chooses its segment size, because `mappedFileSizeCommitLog` is not set.
    pub(crate) fn leaves_segment_size_open(&self) -> bool {
        let default = BrokerConfig::default().mapped_file_size_commit_log;
        !self.segment_size_is_set.0 && self.config.mapped_file_size_commit_log == default
    }

    /// The hosts that a self-signed certificate has to name. Those that are not set are empty.
    pub(crate) fn host_names(&self) -> Vec<String> {
        let config = &self.config;
        [
            config.broker_ip1.as_str(),
            &config.broker_ip2,
            &config.bind_address,
            config.service_host(),
            config.outside_host(),
        ]
        .map(str::to_owned)
        .into()
    }

    /// The controllers of a broker with failover, each `host:port`.
    pub(crate) fn controllers(&self) -> Vec<String> {
        let list = if self.config.controller_addr.is_empty() {
            &self.config.namesrv_addr
        } else {
            &self.config.controller_addr
        };
        values::addresses(list).map(str::to_owned).collect()
    }

    /// All keys with their values, one `key=value` per line, for the response to GET_BROKER_CONFIG. Secrets are hidden.
    pub fn to_properties(&self) -> String {
        let config =
            BrokerConfig { broker_id: self.used_id(), ha_listen_port: self.config.ha_port(), ..self.config.clone() };
        [keys::to_properties(&config), self.security.to_properties(), keys::to_properties(&self.access)].concat()
    }
}
