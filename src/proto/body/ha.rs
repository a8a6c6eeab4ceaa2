//! A broker's replication status: the response to GET_BROKER_HA_STATUS (907).

use serde::{Deserialize, Serialize};

/// The replication status of a master or a slave.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct HaRuntimeInfo {
    /// metaq only: the log's epochs, in the format of the epoch file.
    pub epochs: Option<String>,
    /// At a slave: the state of its replication from the master.
    pub ha_client_runtime_info: HaClientRuntimeInfo,
    /// At a master: the connected slaves.
    pub ha_connection_info: Vec<HaConnectionRuntimeInfo>,
    /// Slaves in sync; the master does not count.
    pub in_sync_slave_nums: i32,
    /// Whether the broker is a master.
    pub master: bool,
    /// Where the log ends.
    pub master_commit_log_max_offset: i64,
    /// metaq only: how many brokers, the master included, must hold a message before it is acknowledged.
    pub nodes_needed: Option<i32>,
    /// metaq only: the number of quarantine files, which hold messages truncated from the log.
    pub parked_files: Option<i32>,
}

/// One slave as its master sees it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct HaConnectionRuntimeInfo {
    /// The remote address of the slave's connection.
    pub addr: String,
    /// metaq only: how long the slave has been behind, in ms.
    pub behind_millis: Option<i64>,
    /// metaq only: the slave's broker id, if it sent one.
    pub broker_id: Option<i64>,
    /// The slave's lag in bytes. metaq sends −1 until the slave's first report.
    pub diff: i64,
    /// Whether the slave counts as in sync.
    pub in_sync: bool,
    /// The log position that the slave has acknowledged.
    pub slave_ack_offset: i64,
    /// The log position where the transfer began. metaq sends 0.
    pub transfer_from_where: i64,
    /// The transfer rate to the slave, in bytes a second. metaq sends 0.
    pub transferred_byte_in_second: i64,
}

/// A slave as it sees itself.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub struct HaClientRuntimeInfo {
    /// Whether the slave is currently following a master.
    pub activated: bool,
    /// When the slave last read from the master, in ms since 1970. metaq sends 0.
    pub last_read_timestamp: i64,
    /// When the slave last wrote to the master, in ms since 1970. metaq sends 0.
    pub last_write_timestamp: i64,
    /// The master's address for replication.
    pub master_addr: Option<String>,
    /// The position that the master reports as flushed (Apache) or as confirmed (metaq).
    pub master_flush_offset: i64,
    /// The end of the slave's log.
    pub max_offset: i64,
    /// metaq only: why the slave refuses to follow its master.
    pub refusal: Option<String>,
    /// The transfer rate to the slave, in bytes a second. metaq sends 0.
    pub transferred_byte_in_second: i64,
}
