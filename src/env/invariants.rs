//! Assertions of the invariants in docs/internals/invariants.md.
//!
//! Each checks one condition, and its message begins with the invariant's id. Only a bug may make one fail. Anything
//! that a client, a peer, a file, a clock or a disk can cause must return an error instead.

#[cfg(feature = "sim")]
use std::sync::atomic::{AtomicBool, Ordering};

#[cfg(feature = "sim")]
static IS_MUTED: AtomicBool = AtomicBool::new(false);

/// Switches the assertions of invariants off for the rest of this process, so that a planted bug reaches the checker that
/// it is meant to prove.
#[cfg(feature = "sim")]
pub fn mute_invariants() {
    IS_MUTED.store(true, Ordering::Relaxed);
}

#[cfg(feature = "sim")]
pub(crate) fn are_invariants_muted() -> bool {
    IS_MUTED.load(Ordering::Relaxed)
}

#[cfg(not(feature = "sim"))]
pub(crate) const fn are_invariants_muted() -> bool {
    false
}

/// Panics unless the condition holds, also in a release build: `invariant!(flushed <= end, "INV-LOG-1: what is wrong")`.
/// It is for conditions that take constant time, where stopping is better than going on.
macro_rules! invariant {
    ($condition:expr, $($message:tt)+) => {
        if !$crate::env::are_invariants_muted() {
            assert!($condition, $($message)+);
        }
    };
}

/// Like `invariant!`, but only in builds with debug assertions, which include the simulator's sweeps. It is for
/// costlier conditions, and where stopping a broker would be worse than going on.
macro_rules! debug_invariant {
    ($condition:expr, $($message:tt)+) => {
        if cfg!(debug_assertions) {
            $crate::env::invariant!($condition, $($message)+);
        }
    };
}

pub(crate) use {debug_invariant, invariant};
