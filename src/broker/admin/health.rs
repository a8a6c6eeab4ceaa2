//! metaq's own keys of GET_BROKER_RUNTIME_INFO that say why a broker refuses writes or cannot save.

use std::collections::{BTreeMap, BTreeSet};

/// Followed by a number: why writes are refused, or what cannot be saved.
pub(crate) const ERROR_PREFIX: &str = "healthError_";
/// Followed by a number: a restriction that an operator has set, or that concerns only some sends.
pub(crate) const WARNING_PREFIX: &str = "healthWarning_";
/// `true` at a master that takes no messages because another one was promoted, or because it lost a part of its log.
pub(crate) const FENCED: &str = "fenced";
/// At a master: the ids of the slaves that it remembers, separated by commas.
pub(crate) const KNOWN_SLAVES: &str = "haKnownSlaves";
/// With `diskSpaceEnoughBytes`: the free bytes of the log's disk as a multiple of it. From 1 on, no disk ratio applies.
pub(crate) const FREE_OF_ENOUGH: &str = "commitLogDiskFreeOfEnough";

/// With a bucket: the bytes there. At a master that writes to it also how many ms ago a backup last held everything.
pub(crate) const TIER_BYTES: &str = "tierBytes";
pub(crate) const TIER_BACKUP_AGE: &str = "tierBackupAgeMillis";

/// The first topics that are paused, separated by commas.
pub(crate) const PAUSED_TOPICS: &str = "pausedTopics";
/// The first topics that have more write queues than key queues here.
pub(crate) const TOPICS_WITH_UNUSED_QUEUES: &str = "topicsWithUnusedQueues";
/// The first topics that have more write queues than read queues here.
pub(crate) const TOPICS_WITH_UNREAD_QUEUES: &str = "topicsWithUnreadQueues";

/// The port at which this broker serves gRPC clients, if it does.
pub(crate) const GRPC_PORT: &str = "grpcPort";

/// The broker's wall-clock time, in ms.
pub(crate) const CLOCK: &str = "clockMillis";

/// For a clock that is `skew_ms` ahead of another, whose name follows.
pub(crate) fn skew_text(skew_ms: i64) -> String {
    format!("{} s {}", skew_ms.unsigned_abs() / 1_000, if skew_ms > 0 { "ahead of" } else { "behind" })
}

/// What a broker knows to be wrong with itself.
#[derive(Debug, Default)]
pub(crate) struct Health {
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
