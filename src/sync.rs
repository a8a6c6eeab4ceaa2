//! The atomics and locks of the protocols between threads. `tests/threads` compiles the files that use this module against
//! `loom`'s types instead, and checks their interleavings.

pub(crate) use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, AtomicUsize, Ordering, fence};

pub(crate) use parking_lot::{Mutex, MutexGuard};
