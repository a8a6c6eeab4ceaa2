//! What a broker does for lite consumers beyond POP: it takes their sets to the masters.

mod sets;

pub(super) use sets::{catch_up, displaced, sync, Behind, LiteSet};
