//! The table of a broker's keys. Responses and the reference list them in this order.

use serde::{Deserialize, Serialize};

use super::{BODY_BYTES_MAX, BrokerRole, FlushDiskType};

const INVISIBLE_MS_MAX: u64 = 12 * 3_600_000;

settings! {
    /// Settings of a broker, with RocketMQ's keys. Times are in milliseconds, sizes in bytes, unless a key's
    /// comment says otherwise. [`BrokerSettings`](super::BrokerSettings) adds the keys for security.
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
    recall_message_enable: bool = true, live;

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
    /// Age from which a half message is back-checked, in ms, unless the message sets its own. The back-check comes with
    /// the next round; see `transactionCheckInterval`.
    transaction_time_out: u64 = 6_000, live, unit("ms");
    /// Back-checks of one transaction before the broker gives up on it. With the default, it never does.
    transaction_check_max: u32 = crate::config::NO_CHECK_MAX, live;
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

    // Further addresses.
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

    // Further limits and safeguards.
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

    // POP consumption and lite topics.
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

    // gRPC clients.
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

    // Priority topics and namespaces.
    /// In a priority topic, a higher number is delivered first. If false, a lower one is.
    priority_order_asc: bool = true, live;
    /// The client namespaces that stand for this cluster, separated by `;`. They share all topics and groups. A request with
    /// another namespace is refused. metaq only.
    own_namespaces: String = String::new(), live;

    // Metrics.
    /// `PROM` makes the `metaq` binary serve `/metrics`, `/healthz`, `/readyz` and `/masterz` on
    /// `metricsPromExporterPort`. `DISABLE` does not.
    metrics_exporter_type: String = "DISABLE".to_owned();
    /// Address that the exporter listens on. Empty: `bindAddress`.
    metrics_prom_exporter_host: String = String::new();
    /// Port of the exporter.
    metrics_prom_exporter_port: u16 = 5557;
    /// The exporter serves `/metrics` in plain text even if TLS is enforced. metaq only.
    metrics_plain_text: bool = false;

    // Automatic failover.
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

    // Object storage.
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
