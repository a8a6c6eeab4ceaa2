//! Further broker settings. [`BrokerConfig`] cannot get new fields, because programs build it with struct literals.

use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use super::BrokerConfig;
use crate::config::pins::Pins;
use crate::config::security::{AccessConfig, SecurityConfig};
use crate::config::{keys, values};

const AUTO: &str = "auto";
/// The value of `diskSpaceEnoughBytes=auto`.
const AUTO_ENOUGH_BYTES: u64 = 16 << 30;
const INVISIBLE_MS_MAX: u64 = 12 * 3_600_000;

settings! {
    /// More settings of a broker. Files, flags and requests treat them like the keys of [`BrokerConfig`].
    #[non_exhaustive]
    ExtraConfig;

    /// Address that all broker ports bind to.
    bind_address: String = "0.0.0.0".to_owned();

    /// Port advertised to clients and other brokers, if a mapping leads from it to `listenPort`. 0: `listenPort`. Without
    /// failover, a change by request reaches the routes at once. `--advertise` sets it. metaq only.
    advertised_port: u16 = 0;

    /// `host:port` of a load balancer or a moving address that leads to the brokers of this name. Clients' routes give it in
    /// place of the master's address. `--service-address` sets it. metaq only.
    service_address: String = String::new(), live;

    /// `host:port` at which clients outside a container network or a Kubernetes cluster reach this broker. Routes at a
    /// NameServer's `outsidePort` give it. `--outside-address` sets it. metaq only.
    outside_address: String = String::new(), live;

    /// Maximum bytes of responses that clients have not read yet, over all connections. Above it, pulls and queries
    /// wait. The default is lower with less than 4 GiB of memory. metaq only.
    unwritten_bytes_per_broker: usize = 256 << 20, min(1), unit("bytes");

    /// While memory for responses or frames is short, close a connection that transfers less than a tenth of its
    /// pending data in this many ms. metaq only.
    stalled_connection_millis: u64 = 3_000, min(1), unit("ms");

    /// The `metaq broker retire` command that closed this replica group. While it is set, a drained broker refuses all
    /// sends. `metaq broker undrain` clears it. metaq only.
    unfinished_retirement: String = String::new(), live;

    /// Let a send with the property `WAIT=false` skip the wait for its fsync and its replicas. A power cut or an
    /// election can then lose it. metaq only.
    allow_unconfirmed_sends: bool = false, live;

    /// The largest segment size that a new store chooses, in bytes. Unlike `mappedFileSizeCommitLog`,
    /// it does not concern an existing store. metaq only.
    new_segment_size_max: u64 = 1 << 30, min(32 << 20), unit("bytes");

    /// Hours that the record of changes keeps a change, whatever `fileReservedTime` is. 0 records none. metaq only.
    changes_reserved_time: u32 = 720, live, unit("h");

    /// Retention keeps the messages that a consumer group has not finished, and a full disk then refuses sends. With
    /// `false`, it deletes them like any other. metaq only.
    keep_unread_messages: bool = true, live;

    /// While this many bytes are free, the three disk ratios do not apply. 0: they always do. `auto` is 16 GiB, and
    /// becomes 0 when a ratio is set; `up` and `Embedded` begin with it. metaq only.
    disk_space_enough_bytes: String = "0".to_owned(), live, unit("bytes");

    /// Threads that serve client connections: 1 to 256, or `auto`. With 1, the log writer's thread does. `auto` is 1
    /// below four cores, else two fewer than the cores, 16 at most. metaq only.
    session_threads: String = "1".to_owned();

    /// Maximum messages that POP consumers have received and not acknowledged; one group may have a tenth. At the
    /// limit, only these messages are delivered again. metaq only.
    pop_open_max: usize = 1_000_000, live;

    /// Maximum lite topics. At the limit, a message for a new name is refused.
    max_lmq_consume_queue_num: usize = 2_000_000, live;

    /// Maximum subscriptions of lite topics, of all clients together.
    max_lite_subscription_count: usize = 2_000_000, live;

    /// Minimum lifetime of an idle lite topic, in ms, whatever its parent's `lite.topic.expiration` is.
    min_lite_t_tl: u64 = 900_000, live, unit("ms");

    /// `PULL` or `POP`: how a consumer that leaves the assignment to the broker gets messages, unless `metaq group mode`
    /// has set that for its group and topic.
    default_message_request_mode: String = "PULL".to_owned(), live;

    /// If the default is `POP`, a member also reads the queues of this many other members. 0 or less: all queues.
    default_pop_share_queue_num: i32 = -1, live;

    /// Divide the queues among the members that ask the broker for an assignment. If false, each gets all queues.
    server_load_balancer_enable: bool = true, live;

    /// Port for the gRPC clients of RocketMQ 5, at `bindAddress`; 0: none. `--grpc` overrides it.
    grpc_server_port: u16 = 0;

    /// How far ahead, in ms, the delivery time of a message from a gRPC client may be. `timerMaxDelaySec` applies too.
    max_delay_time_mills: u64 = 86_400_000, live, unit("ms");

    /// Shortest invisible time, in ms, that a gRPC receive may ask for.
    min_invisible_time_mills_for_recv: u64 = 10_000, live, max(INVISIBLE_MS_MAX, "12 hours"), floor(1), unit("ms");

    /// Longest invisible time, in ms, that a gRPC client may ask for.
    max_invisible_time_mills: u64 = INVISIBLE_MS_MAX, live, min(1), max(INVISIBLE_MS_MAX, "12 hours"), unit("ms");

    /// Maximum bytes of the user properties, tag and keys of a message from a gRPC client.
    max_user_property_size: usize = 16 << 10, live, min(1), unit("bytes");

    /// Maximum number of user properties of a message from a gRPC client.
    user_property_max_num: usize = 128, live;

    /// Limit, in bytes, for the message group of a message from a gRPC client.
    max_message_group_size: usize = 64, live, min(1), unit("bytes");

    /// Refuse a message from a gRPC client if its topic is of another type.
    enable_topic_message_type_check: bool = true, live;

    /// In a priority topic, a higher number is delivered first. If false, a lower one is.
    priority_order_asc: bool = true, live;

    /// The client namespaces that stand for this cluster, separated by `;`. They share all topics and groups. A request with
    /// another namespace is refused. metaq only.
    own_namespaces: String = String::new(), live;

    /// `PROM` makes the `metaq` binary serve `/metrics`, `/healthz`, `/readyz` and `/masterz` on
    /// `metricsPromExporterPort`. `DISABLE` does not.
    metrics_exporter_type: String = "DISABLE".to_owned();

    /// Address that the exporter listens on. Empty: `bindAddress`.
    metrics_prom_exporter_host: String = String::new();

    /// Port of the exporter.
    metrics_prom_exporter_port: u16 = 5557;

    /// The exporter serves `/metrics` in plain text even if TLS is enforced. metaq only.
    metrics_plain_text: bool = false;

    /// The controllers elect the master among the brokers of this name, and `brokerRole` has no effect. `--failover` and
    /// `up --peers` set it. metaq only.
    enable_failover: bool = false;

    /// With failover, the controllers as `host:port;host:port`. Empty: the NameServers.
    controller_addr: String = String::new();

    /// With failover, the time between two heartbeats to each controller, in ms.
    broker_heartbeat_interval: u64 = 250, unit("ms");

    /// With failover, a master that is silent for this many ms counts as lost. The NameServers have the same key.
    controller_heart_beat_timeout_mills: u64 = 2_000, unit("ms");

    /// With failover, a slave that lacks a message or a change of a table for this many ms leaves the in-sync set.
    ha_max_time_slave_not_catchup: u64 = 2_000, unit("ms");

    /// With failover, this broker copies the log, but never joins the in-sync set and is never elected.
    async_learner: bool = false;
    /// The bucket for old messages and backups: `https://HOST/BUCKET/PREFIX`, `http://…` or `file:///FOLDER`. Empty: none.
    /// `forget` gives up the bucket that the store had. metaq only.
    tiered_store_url: String = String::new();
    /// The first part of the URL's path names the bucket. If false, its host does. metaq only.
    tiered_store_path_style: bool = true;
    /// The region that requests to the bucket are signed for. metaq only.
    tiered_store_region: String = "us-east-1".to_owned();
    /// PEM file with the CAs or the certificate of the bucket's server. Without one, the system's CAs are trusted. metaq only.
    tiered_store_trust_cert_path: String = String::new(), path;
    /// File with the bucket's key, its secret and an optional session token: a line each, or under their names as in AWS's
    /// credentials file. It is read again when it changes. Without one, requests are not signed. metaq only.
    tiered_store_credentials_file: String = String::new(), path;
    /// Where the bucket's key comes from: `file`, `webIdentity`, `container` or `process`. No other source is tried.
    /// metaq only.
    tiered_store_credentials_source: String = "file".to_owned();
    /// For `container`, its endpoint. For `webIdentity`, that of STS; empty: AWS's in `tieredStoreRegion`. metaq only.
    tiered_store_credentials_url: String = String::new();
    /// For `process`: a program with its arguments that prints a key, as for AWS's `credential_process`. metaq only.
    tiered_store_credentials_command: String = String::new();
    /// For `webIdentity`: the role to assume. metaq only.
    tiered_store_role_arn: String = String::new();
    /// For `webIdentity`, and optionally for `container`: the file with the platform's token. metaq only.
    tiered_store_token_file: String = String::new(), path;
    /// The value of `x-amz-server-side-encryption` in each upload, such as `AES256` or `aws:kms`. metaq only.
    tiered_store_encryption: String = String::new();
    /// The KMS key that encrypts uploads. metaq only.
    tiered_store_kms_key_id: String = String::new();
    /// `HOST:PORT` of a forward proxy for the bucket and STS. It gets CONNECT for `https`, and plain requests for `http`. metaq only.
    tiered_store_proxy: String = String::new();
    /// Hours that messages stay in the bucket, unless their topic has the attribute `reserve.time`. Only a change by request
    /// shortens that time, a day later.
    tiered_store_file_reserved_time: u32 = 72, live, unit("h");
    /// Time between two backups, in ms. None is made while nothing changes. metaq only.
    tiered_backup_interval: u64 = 60_000, live, min(100), unit("ms");
    /// Hours to keep each hourly backup after the next one has replaced it. The newest is always kept. metaq only.
    tiered_backup_hours: u32 = 24, live, max(8_760, "a year"), unit("h");
    /// Size of the cache for bucket reads, in bytes. metaq only.
    tiered_store_cache_bytes: usize = 64 << 20, min(1), unit("bytes");
    /// For a copy of a store: the broker neither writes nor deletes objects. metaq only.
    tiered_store_read_only: bool = false;
}

impl ExtraConfig {
    /// Whether `metricsExporterType` enables the metrics port.
    pub(crate) fn exports_metrics(&self) -> bool {
        self.metrics_exporter_type.trim().eq_ignore_ascii_case("PROM")
    }

    /// Whether `ownNamespaces` lists `namespace`.
    pub(crate) fn owns_namespace(&self, namespace: &str) -> bool {
        self.own_namespaces.split(';').any(|own| own.trim() == namespace)
    }

    /// Whether `defaultMessageRequestMode` is `POP`.
    pub(crate) fn pops_by_default(&self) -> bool {
        self.default_message_request_mode.trim().eq_ignore_ascii_case("POP")
    }

    /// The host of `serviceAddress`, without the brackets of an IPv6 address; empty if there is none.
    pub(crate) fn service_host(&self) -> &str {
        bare_host(&self.service_address)
    }

    /// The host of `outsideAddress`, without the brackets of an IPv6 address; empty if there is none.
    pub(crate) fn outside_host(&self) -> &str {
        bare_host(&self.outside_address)
    }

    /// The number of session threads on a machine with this number of `cores`, with `auto` resolved.
    pub(crate) fn session_thread_count(&self, cores: usize) -> usize {
        // One core is the log writer's; one is left for the index, fsyncs and the kernel's write-back.
        self.session_threads.trim().parse().unwrap_or(cores.saturating_sub(2).clamp(1, 16))
    }

    /// `diskSpaceEnoughBytes` with `auto` resolved; `None` if only the disk ratios apply.
    pub(crate) fn enough_free_bytes(&self) -> Option<u64> {
        match self.disk_space_enough_bytes.trim() {
            AUTO => Some(AUTO_ENOUGH_BYTES),
            bytes => bytes.parse().ok().filter(|bytes| *bytes > 0),
        }
    }

    /// Sets `diskSpaceEnoughBytes=auto`, the default of `up` and `Embedded`, whose disk is usually shared with other
    /// data.
    pub(crate) fn expect_shared_disk(&mut self) {
        self.disk_space_enough_bytes = AUTO.to_owned();
    }

    /// Turns `diskSpaceEnoughBytes=auto` off, because an operator who sets a disk ratio expects it to apply.
    pub(super) fn on_disk_ratio_set(&mut self) {
        if self.disk_space_enough_bytes.trim() == AUTO {
            self.disk_space_enough_bytes = "0".to_owned();
        }
    }

    /// Returns the address to listen on: `address`, with the IP of `bindAddress` in place of a wildcard. Stores the
    /// resulting IP in `bindAddress`.
    pub(crate) fn bind(&mut self, mut address: SocketAddr) -> Result<SocketAddr, String> {
        if address.ip().is_unspecified() {
            let host = &self.bind_address;
            let ip = values::ip(host).ok_or_else(|| format!("bindAddress `{host}` is not an IP address"))?;
            if !ip.is_unspecified() {
                address.set_ip(ip);
            }
        }
        self.bind_address = address.ip().to_string();
        Ok(address)
    }

    /// Validates the values beyond their types. The error is the reason.
    pub(super) fn check(&self) -> Result<(), String> {
        if self.bind_address.is_empty() {
            return Err("bindAddress is empty; 0.0.0.0 listens on all addresses".to_owned());
        }
        if !values::is_thread_count(&self.session_threads) {
            return Err(format!("sessionThreads: {}", values::THREAD_COUNT));
        }
        let times = [
            ("minInvisibleTimeMillsForRecv", self.min_invisible_time_mills_for_recv),
            ("maxInvisibleTimeMills", self.max_invisible_time_mills),
        ];
        for (key, ms) in times {
            values::check(key, &ms.to_string()).map_err(|why| format!("{key}: {why}"))?;
        }
        Ok(())
    }
}

fn bare_host(address: &str) -> &str {
    address.rsplit_once(':').map_or("", |(host, _)| host.trim_matches(['[', ']']))
}

/// All settings of a broker, for `BrokerHandle::start_with`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct BrokerSettings {
    /// The main broker settings.
    #[serde(flatten)]
    pub config: BrokerConfig,
    /// The broker settings that [`BrokerConfig`] has no field for.
    #[serde(flatten)]
    pub extra: ExtraConfig,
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
    /// Validates the values beyond their types.
    ///
    /// # Errors
    /// The reason why the first invalid value is refused.
    pub fn check(&self) -> Result<(), String> {
        self.config.check()?;
        self.extra.check()
    }

    /// [`BrokerConfig::check_role`], skipped with failover, where the controllers assign roles and ids. A slave then
    /// needs a `brokerId` only if its store shows that it has not joined automatic failover yet.
    pub(crate) fn check_role(&self) -> Result<(), String> {
        if self.extra.enable_failover { Ok(()) } else { self.config.check_role() }
    }

    /// Whether the store chooses its segment size, because `mappedFileSizeCommitLog` is not set.
    pub(crate) fn leaves_segment_size_open(&self) -> bool {
        let default = BrokerConfig::default().mapped_file_size_commit_log;
        !self.segment_size_is_set.0 && self.config.mapped_file_size_commit_log == default
    }

    /// The hosts that a self-signed certificate has to name. Those that are not set are empty.
    pub(crate) fn host_names(&self) -> Vec<String> {
        let BrokerSettings { config, extra, .. } = self;
        [
            config.broker_ip1.as_str(),
            &config.broker_ip2,
            &extra.bind_address,
            extra.service_host(),
            extra.outside_host(),
        ]
        .map(str::to_owned)
        .into()
    }

    /// The controllers of a broker with failover, each `host:port`.
    pub(crate) fn controllers(&self) -> Vec<String> {
        let list =
            if self.extra.controller_addr.is_empty() { &self.config.namesrv_addr } else { &self.extra.controller_addr };
        values::addresses(list).map(str::to_owned).collect()
    }

    /// All keys with their values, one `key=value` per line, for the response to GET_BROKER_CONFIG. Secrets are hidden.
    pub fn to_properties(&self) -> String {
        let extra = keys::to_properties(&self.extra);
        let access = keys::to_properties(&self.access);
        let config = BrokerConfig { broker_id: self.used_id(), ..self.config.clone() };
        [config.to_properties(), extra, self.security.to_properties(), access].concat()
    }
}
