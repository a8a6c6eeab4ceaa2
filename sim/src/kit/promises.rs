//! The names of checkers that scenarios of several subjects apply.

/// INV-HA-6. Only `slave_foreign` and `failover_wrong_order` check it.
pub const UNTOUCHED: &str = "a store of another history is refused and keeps what it has";

/// The broker renews the leases of gRPC consumers that ask for it. `pop_renewal` checks that within 200 ms, and
/// `failover_leases` within about 1 s.
pub(crate) const RENEWED: &str = "a renewed lease lasts as long as its consumer has the message";
