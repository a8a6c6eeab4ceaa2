//! The broker's settings in effect, and the values derived from them for handling sends and pulls.

use std::net::SocketAddr;
use std::ops::Deref;

use crate::broker::pull::PullRules;
use crate::broker::role::Role;
use crate::broker::send::{SendRules, stamps};
use crate::broker::timer::TimerRules;
use crate::config::broker::BrokerSettings;
use crate::config::promises::{self, Values};
use crate::config::shared;
use crate::env::Millis;

/// A snapshot of the broker's settings, replaced as a whole at each change. It dereferences to the settings in effect.
#[derive(Clone)]
pub struct Settings {
    pub running: BrokerSettings,
    /// The settings for the next start: `running` plus the saved changes that need a restart.
    pub stored: BrokerSettings,
    /// The values in `running` of the promised settings. Each poll of a slave compares them.
    pub promises: Values,
    /// The values in `stored` of the promised settings.
    pub stored_promises: Values,
    /// The values in `stored` of the settings that a replica group can keep.
    pub stored_shared: Values,
    pub send: SendRules,
    pub pull: PullRules,
}

impl Deref for Settings {
    type Target = BrokerSettings;

    fn deref(&self) -> &BrokerSettings {
        &self.running
    }
}

impl Settings {
    /// Whether clients come through a load balancer whose address the broker takes for theirs.
    pub(crate) fn hides_client_addresses(&self) -> bool {
        !self.config.service_address.is_empty() && self.security.proxy_protocol_addresses.is_empty()
    }

    /// Builds the snapshot, deriving the rules for sends and pulls from the settings, the advertised address and the
    /// role.
    pub(crate) fn new(running: BrokerSettings, advertised: SocketAddr, role: &Role) -> Self {
        let config = &running.config;
        let address = advertised.ip().to_string();
        let send = SendRules {
            cluster: config.broker_cluster_name.clone(),
            region: config.region_id.clone(),
            trace_on: config.trace_on,
            stamps: stamps(&config.region_id, config.trace_on, &config.broker_cluster_name),
            address: address.clone(),
            body_bytes_max: config.body_bytes_max(),
            writable: config.is_writable(),
            role: role.clone(),
            accept_from: Millis(config.start_accept_send_request_timestamp),
            levels: config.delay_levels(),
            reject_transactions: config.reject_transaction_message,
            timer: TimerRules {
                enabled: config.timer_wheel_enable,
                delay_ms_max: i64::try_from(config.timer_max_delay_sec).unwrap_or(i64::MAX).saturating_mul(1000),
            },
        };
        let pull = PullRules {
            address,
            readable: config.is_readable(),
            lite_pull: config.lite_pull_message_enable,
            property_filter: config.enable_property_filter,
            slave_read: config.slave_read_enable,
            offset_check_in_slave: config.offset_check_in_slave,
            role: role.clone(),
        };
        let promises = promises::of(&running);
        let stored_shared = shared::of(&running);
        Settings {
            stored: running.clone(),
            running,
            stored_promises: promises.clone(),
            stored_shared,
            promises,
            send,
            pull,
        }
    }
}
