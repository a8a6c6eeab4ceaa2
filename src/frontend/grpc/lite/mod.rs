//! Lite consumers over gRPC: passes their subscriptions on to the masters.

mod sets;

pub(super) use sets::{Behind, LiteSet, catch_up, displaced, sync};
