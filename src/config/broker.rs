//! Settings of a broker: the keys of RocketMQ's `broker.conf` that metaq supports.

pub(crate) mod budgets;
mod changes;
mod effective;
mod settings;
mod table;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::values;
use crate::proto::message::DelayLevels;
use crate::proto::remoting::frame::MAX_FRAME_LEN;

pub use super::keys::SetError;
pub(crate) use changes::MOVED_TO;
#[cfg(feature = "internals")]
pub use changes::Warning;
pub use changes::{Update, UpdateError};
pub(crate) use effective::{Conflict, InEffect};
pub use settings::BrokerSettings;
pub use table::BrokerConfig;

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

/// The maximum length of a cluster name or broker name, in bytes.
const NAME_BYTES_MAX: usize = 127;
const AUTO: &str = "auto";
/// The value of `diskSpaceEnoughBytes=auto`.
const AUTO_ENOUGH_BYTES: u64 = 16 << 30;

impl BrokerConfig {
    /// The file that run-time changes of settings are saved to.
    pub fn settings_path(&self) -> PathBuf {
        match self.broker_config_path.as_str() {
            "" => Path::new(&self.store_path_root_dir).join("config").join("broker.properties"),
            path => PathBuf::from(path),
        }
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
    fn on_disk_ratio_set(&mut self) {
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
        )?;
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_shown_can_be_read_again() {
        let mut settings = BrokerSettings::default();
        settings.set("regionId", "a\\b c").unwrap();
        let mut read = BrokerSettings::default();
        assert_eq!(read.apply(&settings.to_properties()), Ok(vec![]));
        assert_eq!(read.config, BrokerConfig { ha_listen_port: 10912, ..settings.config });
    }
}
