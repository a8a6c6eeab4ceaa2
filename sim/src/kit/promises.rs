//! The names of checkers that scenarios of several subjects apply.

/// INV-HA-6.
pub const UNTOUCHED: &str = "a store of another history is refused and keeps what it has";

/// The broker renews the leases of gRPC consumers that ask for it.
pub(crate) const RENEWED: &str = "a renewed lease lasts as long as its consumer has the message";
