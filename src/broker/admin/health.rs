//! metaq's own keys of GET_BROKER_RUNTIME_INFO that say why a broker refuses writes or cannot save.

use std::collections::{BTreeMap, BTreeSet};

/// The prefix of numbered keys whose values say why writes are refused, or what cannot be saved.
pub(crate) const ERROR_PREFIX: &str = "healthError_";
/// The prefix of numbered keys whose values describe a restriction that an operator has set, or that affects only some
/// sends.
pub(crate) const WARNING_PREFIX: &str = "healthWarning_";
/// The value is `true` at a master that refuses writes because another broker was promoted, or because it lost a part
/// of its log.
pub(crate) const FENCED: &str = "fenced";

/// The key for the setting of that name.
pub(crate) const PERMISSION: &str = "brokerPermission";
/// At a master: the broker ids of the slaves that took part in the last promotion or have replicated from it since,
/// separated by commas.
pub(crate) const KNOWN_SLAVES: &str = "haKnownSlaves";
/// With `diskSpaceEnoughBytes`: the free bytes of the log's disk divided by that setting. At 1 or more, the disk usage
/// thresholds do not apply.
pub(crate) const FREE_OF_ENOUGH: &str = "commitLogDiskFreeOfEnough";

/// With object storage: the bytes in the bucket. A master that uploads also reports `TIER_BACKUP_AGE`: how many ms ago
/// the backup was last complete.
pub(crate) const TIER_BYTES: &str = "tierBytes";
pub(crate) const TIER_BACKUP_AGE: &str = "tierBackupAgeMillis";

/// The first few topics that are paused, separated by commas.
pub(crate) const PAUSED_TOPICS: &str = "pausedTopics";
/// The first few topics that have more write queues here than key queues (the queues to which ordering keys map).
pub(crate) const TOPICS_WITH_UNUSED_QUEUES: &str = "topicsWithUnusedQueues";
/// The first few topics that have more write queues than read queues here.
pub(crate) const TOPICS_WITH_UNREAD_QUEUES: &str = "topicsWithUnreadQueues";
/// The first few other brokers at which topics have key queues, each with one such topic: `BROKER:TOPIC;BROKER:TOPIC`.
pub(crate) const KEY_BROKERS: &str = "keyQueueBrokers";

/// The `flushDiskType` in effect. Releases whose default is `ASYNC_FLUSH` do not report it.
pub(crate) const FLUSH_DISK_TYPE: &str = "flushDiskType";

/// The port at which this broker serves gRPC clients, if it does.
pub(crate) const GRPC_PORT: &str = "grpcPort";

/// The broker's wall-clock time, in ms.
pub(crate) const CLOCK: &str = "clockMillis";

/// Formats a clock skew as `3 s ahead of` or `3 s behind`. The caller appends the name of the other clock.
pub(crate) fn skew_text(skew_ms: i64) -> String {
    format!("{} s {}", skew_ms.unsigned_abs() / 1_000, if skew_ms > 0 { "ahead of" } else { "behind" })
}

/// The problems that a broker reports about itself.
#[derive(Debug, Default)]
pub struct Health {
    pub errors: Vec<String>,
    pub warnings: Vec<String>,
    pub fenced: bool,
    pub known_slaves: BTreeSet<u64>,
    pub free_of_enough: Option<f64>,
}

impl Health {
    pub(crate) fn write_to(&self, table: &mut BTreeMap<String, String>) {
        for (prefix, texts) in [(ERROR_PREFIX, &self.errors), (WARNING_PREFIX, &self.warnings)] {
            table.extend(texts.iter().enumerate().map(|(at, text)| (format!("{prefix}{at:02}"), text.clone())));
        }
        table.insert(FENCED.to_owned(), self.fenced.to_string());
        table.extend(self.free_of_enough.map(|times| (FREE_OF_ENOUGH.to_owned(), times.to_string())));
        if !self.known_slaves.is_empty() {
            let ids: Vec<String> = self.known_slaves.iter().map(u64::to_string).collect();
            table.insert(KNOWN_SLAVES.to_owned(), ids.join(","));
        }
    }
}
