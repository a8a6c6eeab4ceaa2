//! Settings of a broker: the keys of RocketMQ's `broker.conf` that metaq supports.

pub(crate) mod budgets;
mod changes;
mod effective;
mod extra;

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::{keys, values};
use crate::proto::message::DelayLevels;
use crate::proto::remoting::frame::MAX_FRAME_LEN;

pub use super::keys::SetError;
pub(crate) use changes::MOVED_TO;
pub use changes::{Update, UpdateError, Warning};
pub(crate) use effective::{Conflict, InEffect};
pub use extra::{BrokerSettings, ExtraConfig};

/// A broker's role in its replica group (`brokerRole`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum BrokerRole {
    /// An `AsyncMaster` until a slave has caught up with it, and a `SyncMaster` from then on.
    #[default]
    Master,
    /// A master that acknowledges a send without waiting for slaves.
    AsyncMaster,
    /// A master that acknowledges a send once slaves have replicated it.
    SyncMaster,
    /// A slave, which replicates a master's log.
    Slave,
}

/// When a message counts as stored, so that its send can be acknowledged (`flushDiskType`).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum FlushDiskType {
    /// Once the message is in the page cache.
    AsyncFlush,
    /// After the message's fsync.
    #[default]
    SyncFlush,
}

pub(crate) const SEGMENT_SIZE_KEY: &str = "mappedFileSizeCommitLog";
/// The largest message body that fits in a frame to a consumer. 64 KiB are reserved for the record's other fields and
/// the frame's header.
pub(super) const BODY_BYTES_MAX: u32 = (MAX_FRAME_LEN - (64 << 10)) as u32;

settings! {
    /// Settings of a broker, with RocketMQ's keys. Times are in milliseconds, sizes in bytes, unless a key's
    /// comment says otherwise. [`BrokerSettings`] holds these and the remaining keys.
    BrokerConfig;

    // Identity and addresses.
    /// File that run-time changes are saved to: the `-c` file. If empty, `config/broker.properties` in the store.
    broker_config_path: String = String::new(), path;
    /// Name of the cluster.
    broker_cluster_name: String = "DefaultCluster".to_owned();
    /// Name shared by a master and its slaves. If empty, the store keeps its name. A new store takes the host name, or `broker-a` with
    /// `metaq up`.
    broker_name: String = String::new();
    /// 0 for the master, above 0 for a slave. With automatic failover, it does not say which member is the master.
    broker_id: u64 = 0;
    /// `SYNC_MASTER` (a send waits for slaves), `ASYNC_MASTER` (it never does), `SLAVE`, or `MASTER`: a `SYNC_MASTER`
    /// once it has had a slave in sync, also after a restart. A running master shows which of the first two it is, and
    /// switches without a restart. With automatic failover, it is `SLAVE` at every member, and elections decide.
    broker_role: BrokerRole = BrokerRole::Master;
    /// Address advertised to clients. If empty, the listen address, or one of the machine's addresses if that is a
    /// wildcard. Without failover, a change by request reaches the routes at once.
    #[serde(rename = "brokerIP1")]
    broker_ip1: String = String::new();
    /// Address advertised to slaves. If empty, `brokerIP1`.
    #[serde(rename = "brokerIP2")]
    broker_ip2: String = String::new();
    /// Port for clients. The VIP channel of old clients uses this port - 2. Without failover and `advertisedPort`, routes
    /// name a port that a request sets at once, and the broker listens there from its next start.
    listen_port: u16 = 10911;
    /// Port for replication. 0 means `listenPort` + 1.
    ha_listen_port: u16 = 0;
    /// NameServer addresses as `host:port`, separated by `;`. If empty, the environment variable `NAMESRV_ADDR`.
    namesrv_addr: String = String::new(), live;
    /// Permission of the whole broker: 4 read, 2 write, 6 both.
    broker_permission: i32 = 6, live;
    /// Interval between registrations with the NameServers, in ms.
    register_name_server_period: u64 = 30_000, clamp(10_000, 60_000), unit("ms");
    /// Timeout of a registration with a NameServer, in ms. The next registration also ends the wait.
    #[serde(rename = "registerBrokerTimeoutMills")]
    register_broker_timeout_ms: u64 = 24_000, live, min(1), unit("ms");
    /// Compress registrations with zlib.
    compressed_register: bool = false, live;
    /// Close a connection after this many seconds without traffic. 0 means never.
    server_channel_max_idle_time_seconds: u64 = 120, unit("s");
    /// Region id reported for messages (`MSG_REGION`).
    region_id: String = "DefaultRegion".to_owned(), live;
    /// Allow clients that have tracing enabled to write message traces (`TRACE_ON`).
    trace_on: bool = true, live;

    // Topics and groups.
    /// Create a topic on the first send to it.
    auto_create_topic_enable: bool = true, live;
    /// Create a consumer group on its first heartbeat, pull or send-back.
    auto_create_subscription_group: bool = true, live;
    /// Queues of `TBW102`, the template for automatically created topics.
    default_topic_queue_nums: i32 = 8;
    /// Allow reads and writes on the system topic named after the cluster.
    cluster_topic_enable: bool = true;
    /// Allow reads and writes on the system topic named after the broker.
    broker_topic_enable: bool = true;
    /// Create the topic for message traces.
    trace_topic_enable: bool = false;
    /// Name of the topic for message traces.
    msg_trace_topic_name: String = "RMQ_SYS_TRACE_TOPIC".to_owned();
    /// Refuse to create or update a topic that has a system topic's name.
    #[serde(rename = "validateSystemTopicWhenUpdateTopic")]
    validate_system_topic: bool = true, live;
    /// Queues of the revive topic, a system topic of RocketMQ's POP consumption.
    revive_queue_num: i32 = 8;

    // Sending.
    /// Maximum size of a message body, in bytes; at most 16 MiB.
    max_message_size: u32 = 4 * 1024 * 1024, live, clamp(0, BODY_BYTES_MAX as u64), unit("bytes");
    /// Durations of the delay levels, from level 1 up. Consumer retries use them too.
    message_delay_level: String = crate::proto::message::delay_levels::DEFAULT.to_owned();
    /// Refuse sends before this time, in ms since 1970.
    #[serde(rename = "startAcceptSendRequestTimeStamp")]
    start_accept_send_request_timestamp: i64 = 0, live, unit("ms");
    /// How long a send waits for fsync under `SYNC_FLUSH`, in ms.
    sync_flush_timeout: u64 = 5_000, live, unit("ms");
    /// How long a send waits for slaves on a `SYNC_MASTER`, in ms.
    slave_timeout: u64 = 3_000, live, unit("ms");
    /// Replicas that must have a message before a `SYNC_MASTER` acknowledges it, including the master. 0 means 2.
    in_sync_replicas: u32 = 0, live;
    /// A `SYNC_MASTER` refuses sends while fewer replicas are in sync, including the master. With failover the default is
    /// 2, and the in-sync set never shrinks below it.
    min_in_sync_replicas: u32 = 1, live;

    // Replication.
    /// The master's replication address as `host:port`, for a slave. If empty, the slave gets it from the NameServers.
    ha_master_address: String = String::new();
    /// Maximum bytes of commit log in one replication frame.
    ha_transfer_batch_size: u32 = 256 * 1024, live, min(1), unit("bytes");
    /// Throttle replication to `maxHaTransferByteInSecond`.
    ha_flow_control_enable: bool = false, live;
    /// Maximum bytes per second replicated to one slave, if `haFlowControlEnable` is set. Less than 1,000 counts as 1,000.
    max_ha_transfer_byte_in_second: u64 = 100 << 20, live, min(1), unit("bytes");
    /// A slave that lags by more than this many bytes is not in sync.
    ha_max_gap_not_in_sync: u64 = 256 << 20, live, unit("bytes");

    // Scheduled messages.
    /// Accept scheduled messages with an arbitrary delivery time. Messages already accepted are delivered either way.
    timer_wheel_enable: bool = true, live;
    /// Maximum delay of a scheduled message, in seconds.
    timer_max_delay_sec: u64 = 259_200, live, unit("s");
    /// Allow producers to recall scheduled messages.
    recall_message_enable: bool = false, live;

    // Consuming.
    /// Hold an empty pull until a message arrives or the client's timeout ends (long polling).
    long_polling_enable: bool = true, live;
    /// How long an empty pull is held if long polling is off, in ms.
    #[serde(rename = "shortPollingTimeMills")]
    short_polling_time_ms: u64 = 1_000, live, unit("ms");
    /// Serve lite pull consumers (`LITE_PULL_MESSAGE`).
    lite_pull_message_enable: bool = true, live;
    /// Do not register pull consumers (`CONSUME_ACTIVELY`) as group members.
    reject_pull_consumer_enable: bool = false, live;
    /// Allow SQL92 filters.
    enable_property_filter: bool = false, live;
    /// Directory of the WebAssembly filter modules that SQL92 subscriptions may call. If empty, there are none. metaq
    /// only.
    filter_modules_dir: String = String::new(), path;
    /// Let a slave serve pulls while its master is up. A slave without a master always serves them.
    slave_read_enable: bool = false, live;
    /// Let a slave correct a pull offset outside its queue, as a master does. If off, the consumer keeps its offset.
    offset_check_in_slave: bool = false, live;
    /// Apply an offset reset on the broker at the next pull, instead of sending it to the consumers.
    use_server_side_reset_offset: bool = true, live;
    /// Also store the replies of request-reply calls as messages.
    store_reply_message_enable: bool = true, live;
    /// Notify consumers immediately when their group changes. If off, notify them every 15 s.
    real_time_notify_consumer_change: bool = true, live;
    /// How long to keep a subscription that is known only from pulls, in ms.
    subscription_expired_timeout: u64 = 600_000, unit("ms");
    /// Maximum messages per pull from the recent part of the log (see `accessMessageInMemoryMaxRatio`).
    max_transfer_count_on_message_in_memory: u32 = 32, live, min(1);
    /// Maximum bytes per pull from the recent part of the log.
    max_transfer_bytes_on_message_in_memory: u32 = 256 * 1024, live, min(1), unit("bytes");
    /// Maximum messages per pull from the older part of the log.
    max_transfer_count_on_message_in_disk: u32 = 32, live, min(1);
    /// Maximum bytes per pull from the older part of the log.
    max_transfer_bytes_on_message_in_disk: u32 = 256 * 1024, live, min(1), unit("bytes");
    /// Size of the part of the log that counts as recent for the limits of pulls, in percent of the machine's
    /// memory.
    access_message_in_memory_max_ratio: u32 = 40, live, clamp(0, 100), unit("%");
    /// Interval between writes of the consumer offsets to disk, in ms. A commit that asks for a response is saved at
    /// once.
    flush_consumer_offset_interval: u64 = 5_000, floor(100), unit("ms");
    /// Interval between writes of the delay levels' offsets to disk, in ms.
    flush_delay_offset_interval: u64 = 10_000, floor(100), unit("ms");
    /// Offset commits per increment of the consumer offsets' data version.
    consumer_offset_update_version_step: u64 = 500, floor(1);
    /// Deliveries per increment of the delay offsets' data version.
    delay_offset_update_version_step: u64 = 200, floor(1);

    // Transactions.
    /// Refuse transactional (half) messages.
    reject_transaction_message: bool = false, live;
    /// Age of a half message at its first back-check, in ms, unless the message sets its own.
    transaction_time_out: u64 = 6_000, live, unit("ms");
    /// Back-checks of one transaction before the broker gives up on it. With the default, it never does.
    transaction_check_max: u32 = super::NO_CHECK_MAX, live;
    /// Interval between back-checks, in ms.
    transaction_check_interval: u64 = 30_000, live, floor(100), unit("ms");

    // The store.
    /// Store directory. If it is not set, `metaq broker` uses `./store` if that holds a store, otherwise `$HOME/store`.
    store_path_root_dir: String = "store".to_owned(), path, store;
    /// Commit log directory. If empty, `commitlog` in the store.
    store_path_commit_log: String = String::new(), path, store;
    /// Size of a commit log segment, in bytes. If it is not set, a store keeps the size that it has, an empty slave takes its
    /// master's, and a new store takes less than the default on a small disk.
    mapped_file_size_commit_log: u64 = 1 << 30, store, max(i32::MAX as u64, "below 2 GiB"), unit("bytes");
    /// Size of a consume queue file, in bytes; a multiple of 20.
    mapped_file_size_consume_queue: u64 = 6_000_000, store, max(i32::MAX as u64, "below 2 GiB"), unit("bytes");
    /// `SYNC_FLUSH` acknowledges a send after fsync. `ASYNC_FLUSH` acknowledges it once it is in the page cache, so a
    /// power cut can lose it. `metaq up --temporary` defaults to `ASYNC_FLUSH`.
    flush_disk_type: FlushDiskType = FlushDiskType::SyncFlush;
    /// Interval between fsyncs of the commit log under `ASYNC_FLUSH`, in ms.
    flush_interval_commit_log: u64 = 500, live, clamp(10, 10_000), unit("ms");
    /// Hours of the day at which expired segments are deleted, separated by `;`.
    delete_when: String = "04".to_owned(), live;
    /// Retention: hours that a segment is kept after its last write.
    file_reserved_time: u64 = 72, live, clamp(0, u32::MAX as u64), unit("h");
    /// Disk usage in percent above which expired segments are deleted at any hour.
    disk_max_used_space_ratio: u32 = 75, live, clamp(10, 95), unit("%");
    /// Disk usage in percent above which the oldest segments are deleted before they expire.
    disk_space_clean_forcibly_ratio: u32 = 85, live, clamp(30, 85), unit("%");
    /// Disk usage in percent above which sends are refused.
    disk_space_warning_level_ratio: u32 = 90, live, clamp(35, 90), unit("%");
    /// Allow deleting unexpired segments above `diskSpaceCleanForciblyRatio`, as far as `keepUnreadMessages` does.
    clean_file_forcibly_enable: bool = true, live;
    /// Interval between retention checks, in ms.
    clean_resource_interval: u64 = 10_000, floor(100), unit("ms");
    /// Index messages by key.
    message_index_enable: bool = true;
    /// Hash slots per index file.
    max_hash_slot_num: u32 = 5_000_000, clamp(0, i32::MAX as u64);
    /// Entries per index file.
    max_index_num: u32 = 20_000_000, clamp(0, i32::MAX as u64);

    // Limits that RocketMQ has no key for.
    /// Maximum bytes of sends in flight on one connection. Its other requests have a limit of the same size. The
    /// default is lower with less than 4 GiB of memory. metaq only.
    in_flight_bytes_per_session: usize = 64 << 20, min(1), unit("bytes");
    /// Maximum bytes of sends in flight on all connections. Incomplete incoming frames have a limit of the same size.
    /// The default is lower with less than 4 GiB of memory. metaq only.
    in_flight_bytes_per_broker: usize = 512 << 20, min(1), unit("bytes");
    /// Maximum bytes of requests other than sends in flight on all connections. The default is lower with less than
    /// 4 GiB of memory. metaq only.
    in_flight_request_bytes_per_broker: usize = 128 << 20, min(1), unit("bytes");
    /// Maximum number of client connections. metaq only.
    sessions_max: usize = 50_000, min(1);
    /// Maximum number of pending long polls. metaq only.
    parked_pulls_max: usize = 100_000, min(1);
    /// Maximum number of topics. metaq only.
    topics_max: usize = 100_000, min(1);
    /// Maximum number of consumer groups. metaq only.
    groups_max: usize = 100_000, min(1);
    /// Maximum number of producer and consumer registrations. metaq only.
    clients_max: usize = 500_000, min(1);
    /// Maximum number of queue locks. metaq only.
    locks_max: usize = 1_000_000, min(1);
    /// Maximum number of consumer offsets, one per group and queue. metaq only.
    offsets_max: usize = 2_000_000, min(1);
    /// Maximum number of unresolved transactions. metaq only.
    half_messages_max: usize = 1_000_000, live, min(1);

    // De-duplication, off unless a window is given here or by a topic's attribute `deduplication.window`.
    /// How long duplicate sends are detected by `UNIQ_KEY`, in ms, in topics without the attribute
    /// `deduplication.window`. 0 turns it off. metaq only.
    deduplication_window_ms: u64 = 0, live, max(7 * 24 * 3_600_000, "a week"), unit("ms");
    /// Maximum number of de-duplication keys over all topics. The oldest are evicted first. metaq only.
    deduplication_max_keys: usize = 1_000_000, min(1);

    /// Keys that cannot be changed at run time, separated by `;`.
    config_black_list: String = "configBlackList;brokerConfigPath".to_owned();
}

/// The maximum length of a cluster name or broker name, in bytes.
const NAME_BYTES_MAX: usize = 127;

impl BrokerConfig {
    /// Takes the NameServers from the environment variable NAMESRV_ADDR, unless a file or flag has set them.
    pub fn apply_environment(&mut self, variable: impl Fn(&str) -> Option<String>) {
        if self.namesrv_addr.is_empty() {
            self.namesrv_addr = variable("NAMESRV_ADDR").unwrap_or_default();
        }
    }

    /// The file that run-time changes of settings are saved to.
    pub fn settings_path(&self) -> PathBuf {
        match self.broker_config_path.as_str() {
            "" => Path::new(&self.store_path_root_dir).join("config").join("broker.properties"),
            path => PathBuf::from(path),
        }
    }

    /// All keys with their values, one `key=value` per line, for the response to GET_BROKER_CONFIG.
    pub fn to_properties(&self) -> String {
        let mut shown = self.clone();
        shown.ha_listen_port = self.ha_port();
        keys::to_properties(&shown)
    }

    /// The maximum size of a message body: `maxMessageSize`, capped so that the record fits in a frame to a consumer.
    pub fn body_bytes_max(&self) -> u32 {
        self.max_message_size.min(BODY_BYTES_MAX)
    }

    /// The replication port: `haListenPort`, or `listenPort` + 1 if that is 0.
    pub fn ha_port(&self) -> u16 {
        if self.ha_listen_port == 0 { self.listen_port.wrapping_add(1) } else { self.ha_listen_port }
    }

    /// The number of replicas that a send waits for, including the master. For a `MASTER`, it holds only until that has
    /// had a slave in sync.
    pub fn replicas_needed(&self) -> usize {
        match self.broker_role {
            BrokerRole::SyncMaster => self.sync_replicas(),
            BrokerRole::Master | BrokerRole::AsyncMaster | BrokerRole::Slave => 1,
        }
    }

    /// The number of replicas that a send waits for at a `SYNC_MASTER`, including the master.
    pub(crate) fn sync_replicas(&self) -> usize {
        match self.in_sync_replicas {
            0 => 2,
            needed => needed as usize,
        }
    }

    /// The parsed `messageDelayLevel`. The text is validated when it is set, so the fallback to the default hides no
    /// error.
    pub fn delay_levels(&self) -> DelayLevels {
        DelayLevels::parse(&self.message_delay_level).unwrap_or_default()
    }

    /// The NameServer addresses in `namesrvAddr`, each `host:port`.
    pub fn name_servers(&self) -> impl Iterator<Item = &str> {
        values::addresses(&self.namesrv_addr)
    }

    /// Whether `brokerPermission` allows reads.
    pub fn is_readable(&self) -> bool {
        self.broker_permission & crate::proto::body::permission::READ != 0
    }

    /// Whether `brokerPermission` allows writes.
    pub fn is_writable(&self) -> bool {
        self.broker_permission & crate::proto::body::permission::WRITE != 0
    }

    /// The mask for topic permissions in routes. It makes clients leave a broker that is being drained.
    pub fn route_permission(&self) -> i32 {
        if self.is_readable() && self.is_writable() { !0 } else { self.broker_permission }
    }

    /// Checks that `brokerRole` and `brokerId` agree. A broker does not start otherwise.
    ///
    /// # Errors
    /// The reason, if a slave has the master's id 0.
    pub fn check_role(&self) -> Result<(), String> {
        match (self.broker_role, self.broker_id) {
            (BrokerRole::Slave, 0) => Err("a slave needs a brokerId of its own, above 0".to_owned()),
            _ => Ok(()),
        }
    }

    /// Checks that the client port and the replication port differ. The error is the reason.
    pub(crate) fn check_ports(&self) -> Result<(), String> {
        if self.listen_port != 0 && self.listen_port == self.ha_listen_port {
            return Err(format!("listenPort and haListenPort are both {}; they have to differ", self.listen_port));
        }
        Ok(())
    }

    /// Validates the values beyond their types.
    ///
    /// # Errors
    /// The reason why the first invalid value is refused.
    pub fn check(&self) -> Result<(), String> {
        let require = |holds: bool, reason: &str| if holds { Ok(()) } else { Err(reason.to_owned()) };
        let nameable =
            |name: &str| name.len() <= NAME_BYTES_MAX && !name.contains(|c: char| c.is_whitespace() || c.is_control());
        require(
            !self.broker_cluster_name.is_empty() && nameable(&self.broker_cluster_name) && nameable(&self.broker_name),
            "cluster and broker names must be 1 to 127 bytes without white space, because both are also topic names",
        )?;
        require((0..=15).contains(&self.broker_permission), "brokerPermission is 0 to 15: 4 read, 2 write")?;
        DelayLevels::parse(&self.message_delay_level).map_err(|error| error.to_string())?;
        require(
            self.listen_port == 0 || self.listen_port > 2,
            "listenPort has to be 3 or more, because the VIP channel uses listenPort - 2, or 0 for any free port",
        )?;
        require((1..=16 << 20).contains(&self.max_message_size), "maxMessageSize has to be 1 to 16777216")?;
        require(self.mapped_file_size_commit_log >= 4096, "mappedFileSizeCommitLog has to be 4096 or more")?;
        let queue_file = self.mapped_file_size_consume_queue;
        require(
            queue_file > 0 && queue_file.is_multiple_of(20),
            "mappedFileSizeConsumeQueue has to be a multiple of 20",
        )?;
        require(
            self.max_hash_slot_num > 0 && self.max_index_num > 1,
            "maxHashSlotNum has to be 1 or more, and maxIndexNum 2 or more",
        )?;
        require(
            [self.disk_max_used_space_ratio, self.disk_space_clean_forcibly_ratio, self.disk_space_warning_level_ratio]
                .iter()
                .all(|ratio| (1..=100).contains(ratio)),
            "a disk usage ratio has to be 1 to 100 percent",
        )?;
        require(
            (1..=1024).contains(&self.default_topic_queue_nums) && (1..=1024).contains(&self.revive_queue_num),
            "a topic has 1 to 1024 queues",
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_shown_can_be_read_again() {
        let mut config = BrokerConfig::default();
        config.set("regionId", "a\\b c").unwrap();
        let mut read = BrokerConfig::default();
        assert_eq!(read.apply(&config.to_properties()), Ok(vec![]));
        assert_eq!(read, BrokerConfig { ha_listen_port: 10912, ..config });
    }

    #[test]
    fn name_servers_come_from_the_environment_unless_named() {
        let mut config = BrokerConfig::default();
        config.apply_environment(|name| (name == "NAMESRV_ADDR").then(|| "a:1;b:2".to_owned()));
        assert_eq!(config.name_servers().collect::<Vec<_>>(), ["a:1", "b:2"]);
        config.apply_environment(|_| Some("c:3".to_owned()));
        assert_eq!(config.namesrv_addr, "a:1;b:2");
    }
}
