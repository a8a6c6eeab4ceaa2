//! Lite consumers over gRPC: passes their subscriptions on to the masters.

mod sets;

pub(super) use sets::{catch_up, displaced, sync, Behind, LiteSet};
