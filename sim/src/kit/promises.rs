//! The names of checkers that the scenarios of several folders apply.

/// The checker of INV-HA-6. Only the scenarios `slave_foreign` and `failover_wrong_order` apply it.
pub const UNTOUCHED: &str = "a store of another history is refused and keeps what it has";

/// The checker that a broker renews the POP leases of gRPC consumers that request it. The scenario `pop_renewal` checks
/// that within 200 ms, and `failover_leases` within about 1 s.
pub(crate) const RENEWED: &str = "a renewed lease lasts as long as its consumer has the message";
