//! The ports, folders, topic and consumer groups that all simulated clusters use.

pub const NAMESERVER_PORT: u16 = 9876;
pub const BROKER_PORT: u16 = 10_911;
/// The port at which masters accept replication connections from slaves.
pub const HA_PORT: u16 = 10_912;
/// The brokers' gRPC port. It is open only if the run's plan has workloads (simulated applications).
pub const GRPC_PORT: u16 = 8081;

/// The root folder of each broker's store.
pub const STORE: &str = "/data/store";
/// The folder of each broker's commit log.
pub(crate) const LOG: &str = "/data/store/commitlog";

/// The topic that scenarios use by default.
pub const TOPIC: &str = "orders";
/// The number of queues of [`TOPIC`] at each broker.
pub const QUEUES: u32 = 4;
/// The consumer group of most scenarios.
pub const GROUP: &str = "billing";
/// The consumer group under which the checkers read the queues back.
pub const AUDITORS: &str = "auditors";
