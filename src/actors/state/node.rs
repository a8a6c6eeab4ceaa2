//! [`Node`]: a broker's environment, addresses, settings and role.

use std::net::{Ipv6Addr, SocketAddr};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};

use parking_lot::{Mutex, RwLock};

use super::{NameServers, Settings};
use crate::actors::failover::{Failover, Phase};
use crate::actors::security::AccessControl;
use crate::broker::admin::balancer_checks::BalancerChecks;
use crate::broker::admin::losses::Losses;
use crate::broker::admin::statistics::Statistics;
use crate::broker::flow::ByteBudget;
use crate::broker::modules::Modules;
use crate::broker::role::{MASTER_ID, Role};
use crate::config::broker::{BrokerRole, BrokerSettings, SEGMENT_SIZE_KEY};
use crate::config::pending::Pending;
use crate::config::{promises, shared};
use crate::env::{Env, Millis};
use crate::net::Entrance;
use crate::proto::message::unique_key::UniqueKeys;

/// A broker's environment, addresses, settings and role, from opening its store to closing it.
pub struct Node {
    pub env: Env,
    /// The address advertised to clients at the start. It is part of message ids.
    pub advertised: SocketAddr,
    listen_port: u16,
    /// The gRPC port, set once the broker serves gRPC clients.
    pub grpc_port: OnceLock<u16>,
    /// Whether the last response to a registration said that another broker has this one's name and id.
    pub is_name_taken: AtomicBool,
    /// The address that slaves replicate from.
    pub ha_address: SocketAddr,
    /// Master or slave. Only the `Broker` actor changes it.
    pub role: Role,
    /// A random number that differs after each restart.
    pub incarnation: u64,
    pub started: Millis,
    /// Generates UNIQ_KEYs for messages that arrive without one.
    pub unique_keys: Arc<UniqueKeys>,
    /// The budget for the bytes of sends in flight.
    pub flow: ByteBudget,
    /// The budget for the bytes of other requests in flight. It is separate, so that a flood of sends cannot crowd out
    /// heartbeats.
    pub other_flow: ByteBudget,
    pub statistics: Arc<Statistics>,
    pub(crate) losses: Arc<Losses>,
    /// The WebAssembly modules that filter messages.
    pub modules: Arc<Modules>,
    /// Users and their rights.
    pub(crate) access: Arc<AccessControl>,
    /// Handles PROXY headers and TLS on accepted connections.
    pub entrance: Option<Arc<Entrance>>,
    /// Set with `enableFailover`, even while the controllers do not manage the replica group. Most code wants
    /// [`Node::member`].
    pub(crate) failover: Option<Failover>,
    pub(crate) nameservers: NameServers,
    pub(crate) balancer_checks: Mutex<BalancerChecks>,
    is_member: bool,
    settings: RwLock<Arc<Settings>>,
}

/// The arguments of [`Node::new`].
pub(crate) struct NodeArguments {
    pub env: Env,
    pub advertised: SocketAddr,
    pub listen_port: u16,
    pub ha_address: SocketAddr,
    pub role: Role,
    pub settings: Settings,
    pub modules: Modules,
    pub protection: Protection,
    pub failover: Option<Failover>,
}

/// TLS and access control of a [`Node`].
#[derive(Clone)]
pub(crate) struct Protection {
    pub access: Arc<AccessControl>,
    pub entrance: Option<Arc<Entrance>>,
}

impl Node {
    pub(crate) fn new(arguments: NodeArguments) -> Arc<Node> {
        let NodeArguments { env, advertised, listen_port, ha_address, role, .. } = arguments;
        let NodeArguments { settings, modules, protection, failover, .. } = arguments;
        let config = &settings.config;
        let incarnation = env.rng.next_u64();
        let statistics = Statistics::new(env.clock.monotonic_ms(), config.topics_max);
        Arc::new(Node {
            started: env.clock.now(),
            grpc_port: OnceLock::new(),
            is_name_taken: AtomicBool::new(false),
            unique_keys: Arc::new(UniqueKeys::new(advertised.ip(), (incarnation >> 32) as u32, incarnation as u32)),
            flow: ByteBudget::new(config.in_flight_bytes_per_broker),
            other_flow: ByteBudget::new(config.in_flight_request_bytes_per_broker),
            statistics: Arc::new(statistics.with_trace_topic(&config.msg_trace_topic_name)),
            losses: failover.as_ref().map_or_else(Arc::default, |failover| Arc::clone(&failover.losses)),
            modules: Arc::new(modules),
            settings: RwLock::new(Arc::new(settings)),
            nameservers: NameServers::new(&env),
            balancer_checks: Mutex::new(BalancerChecks::new(env.clock.monotonic_ms())),
            access: protection.access,
            entrance: protection.entrance,
            is_member: failover.as_ref().is_some_and(|failover| failover.standing().phase != Phase::Manual),
            failover,
            env,
            advertised,
            listen_port,
            ha_address,
            role,
            incarnation,
        })
    }

    /// Counts a message of `topic` that goes to the group's dead-letter queue, for the metrics and for health.
    pub(crate) fn count_dead_letter(&self, topic: &str, group: &str) {
        self.statistics.count_dead_letter(topic, group);
        self.losses.on_dead_letter(group, self.now());
    }

    /// Records a load balancer's health check of `/masterz`, the HTTP path that tells whether this broker is the
    /// master. Checks over loopback are ignored, and so are all while routes lead clients to no balancer.
    #[cfg(feature = "operations")]
    pub(crate) fn on_balancer_check(&self, from: std::net::IpAddr, is_for_any: bool) {
        let checker = crate::proto::body::peers::Checker { from: from.to_canonical(), is_for_any };
        if !checker.from.is_loopback() && !self.settings().config.service_address.is_empty() {
            self.balancer_checks.lock().on_check(checker, self.now());
        }
    }

    /// The failover state, if the controllers decide this broker's role. The result does not change until the store is
    /// reopened.
    pub(crate) fn member(&self) -> Option<&Failover> {
        self.failover.as_ref().filter(|_| self.is_member)
    }

    /// Whether this broker uses automatic failover, and can neither serve clients nor reach a master.
    pub(crate) fn is_cut_off(&self) -> bool {
        self.failover.as_ref().is_some_and(Failover::is_cut_off)
    }

    /// Wall-clock time.
    pub fn wall(&self) -> Millis {
        self.env.clock.now()
    }

    /// Monotonic time, for leases and timeouts.
    pub(crate) fn now(&self) -> Millis {
        self.env.clock.monotonic_ms()
    }

    /// Whether a run-time change of settings changes this broker's advertised addresses at once. With automatic
    /// failover it does not, because the controllers keep the old addresses until the broker's next start.
    pub(crate) fn moves_by_request(&self) -> bool {
        self.failover.is_none()
    }

    /// This broker's address in routes, by which other members know it too.
    pub(crate) fn route_address(&self) -> String {
        let settings = self.settings();
        let config = &settings.config;
        let stored = &settings.stored.config;
        if !self.moves_by_request() {
            return as_written(&config.broker_ip1, self.advertised);
        }
        let port = match settings.stored.config.advertised_port {
            0 if [0, config.listen_port].contains(&stored.listen_port) => self.listen_port,
            // Advertise a changed `listenPort` at once, as Apache's broker does. Testcontainers sets the mapped port
            // this way.
            0 => stored.listen_port,
            port => port,
        };
        as_written(&stored.broker_ip1, SocketAddr::new(self.advertised.ip(), port))
    }

    /// The advertised address from which slaves replicate.
    pub(crate) fn route_ha_address(&self) -> String {
        let settings = self.settings();
        let config = if self.moves_by_request() { &settings.stored.config } else { &settings.config };
        as_written(if config.broker_ip2.is_empty() { &config.broker_ip1 } else { &config.broker_ip2 }, self.ha_address)
    }

    /// A snapshot of the current settings.
    pub fn settings(&self) -> Arc<Settings> {
        Arc::clone(&self.settings.read())
    }

    /// The saved settings that take effect only after a restart.
    pub(crate) fn pending_settings(&self) -> Pending {
        let settings = self.settings();
        let saved = &settings.stored.config;
        let starts_as_slave = saved.broker_role == BrokerRole::Slave;
        Pending::between(&settings.running, &settings.stored, |key| match key {
            // An empty slave adopts its master's segment size, so a difference needs no restart.
            SEGMENT_SIZE_KEY => false,
            "brokerIP1" | "brokerIP2" | "advertisedPort" => !self.moves_by_request(),
            // Elections and promotions change a running broker's role, and a master switches between sync and async at
            // once.
            "brokerRole" | "brokerId" if self.failover.is_some() => false,
            "brokerRole" => starts_as_slave == (self.role.broker_id() == MASTER_ID),
            "brokerId" => starts_as_slave && saved.broker_id != self.role.broker_id(),
            _ => true,
        })
    }

    /// Replaces the settings, except for the delay levels. Those stay as at the start: each has a queue and its
    /// progress, and a message sent to a level without delivery would wait forever.
    pub(crate) fn set_settings(&self, mut settings: Settings) {
        let mut current = self.settings.write();
        settings.send.levels = current.send.levels.clone();
        *current = Arc::new(settings);
    }

    /// Adopts newly saved settings. Those that can change at run time take effect at once.
    pub(crate) fn set_stored_settings(&self, stored: BrokerSettings) {
        let running = self.settings().with_runtime_keys_of(&stored);
        let stored_promises = promises::of(&stored);
        let stored_shared = shared::of(&stored);
        let derived = Settings::new(running, self.advertised, &self.role);
        self.set_settings(Settings { stored, stored_promises, stored_shared, ..derived });
    }
}

/// Formats the advertised `host:port`. A host name is not resolved, since it may resolve differently outside a
/// container. An empty `host` gives the IP address.
pub(crate) fn as_written(host: &str, resolved: SocketAddr) -> String {
    match host {
        "" => resolved.to_string(),
        host if host.parse::<Ipv6Addr>().is_ok() => format!("[{host}]:{}", resolved.port()),
        host => format!("{host}:{}", resolved.port()),
    }
}
