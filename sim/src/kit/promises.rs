//! The names of checkers that the scenarios of several folders apply.

/// The checker that a slave whose commit log stems from another history than its master's is refused, and keeps its own
/// data: it copies no topics, groups or offsets from that master (INV-HA-6). Only the scenarios `slave_foreign` and
/// `failover_wrong_order` apply it.
pub const UNTOUCHED: &str = "a store of another history is refused and keeps what it has";

/// The checker that a broker keeps extending the invisible time (the lease) of a popped message for a gRPC consumer
/// that requests automatic renewal. The scenario `pop_renewal` checks that with a tolerance of 200 ms, and
/// `failover_leases` with about 1 s.
/// INV-POP-11.
pub(crate) const RENEWED: &str = "a renewed lease lasts as long as its consumer has the message";

/// The checker that retention deletes no message that a group has yet to get (INV-RET-3).
pub(crate) const OWED_KEPT: &str = "retention keeps what a group is owed";
