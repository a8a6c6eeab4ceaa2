//! The released form of a broker's snapshot of settings, which has only the keys of [`BrokerConfig`].

use std::net::SocketAddr;

use crate::actors::state::Settings as Snapshot;
use crate::broker::pull::PullRules;
use crate::broker::role::Role;
use crate::broker::send::SendRules;
use crate::config::broker::{BrokerConfig, BrokerSettings};
use crate::config::{promises, shared, used};

/// The settings and what the rules make of them; replaced as a whole when a request changes settings.
#[derive(Clone, Debug)]
pub struct Settings {
    /// All settings that count.
    pub config: BrokerConfig,
    /// The same with those that a request changed for the next start.
    pub stored: BrokerConfig,
    /// For sends.
    pub send: SendRules,
    /// For pulls.
    pub pull: PullRules,
}

impl Settings {
    /// What follows from a broker's settings, the address it tells clients, and its role.
    pub fn new(config: BrokerConfig, advertised: SocketAddr, role: &Role) -> Self {
        Settings::of(Snapshot::new(as_used(config).into(), advertised, role))
    }

    pub(super) fn of(Snapshot { running, stored, send, pull, .. }: Snapshot) -> Settings {
        Settings { config: running.config, stored: stored.config, send, pull }
    }

    /// The other keys come from `running` and `stored`.
    pub(super) fn into_snapshot(self, running: BrokerSettings, stored: BrokerSettings) -> Snapshot {
        let running = BrokerSettings { config: as_used(self.config), ..running };
        let stored = BrokerSettings { config: as_used(self.stored), ..stored };
        Snapshot {
            promises: promises::of(&running),
            stored_promises: promises::of(&stored),
            stored_shared: shared::of(&stored),
            running,
            stored,
            send: self.send,
            pull: self.pull,
        }
    }
}

/// These settings have passed no start, which would have replaced such values as an interval of 0.
fn as_used(mut config: BrokerConfig) -> BrokerConfig {
    used::replace(&mut config, &mut Vec::new());
    config
}
