//! The checkers of `metaq audit`. Each tests one guarantee against a whole history, without access to the cluster.
//!
//! A checker is itself tested with histories it must reject and histories it must accept.

mod confirmed;
mod delayed;
mod delivered;
mod follow;
mod intact;
mod kept;
mod offsets;
mod once;
mod order;
mod progress;
mod retried;
mod skipped;
mod soon;
#[cfg(feature = "internals")]
pub mod testing;

use std::fmt;

pub use confirmed::nothing_read_early;
#[cfg(feature = "internals")]
pub use delayed::delayed_kept;
pub use delayed::delayed_on_time;
pub use delivered::all_delivered;
pub use follow::follow;
pub use intact::messages_intact;
pub use kept::acknowledged_kept;
pub use offsets::offsets_dense;
pub use once::stored_once;
pub use order::stored_in_order;
pub use progress::offsets_committed;
pub use retried::handed_back_again;
pub use skipped::nothing_skipped;
pub use soon::sends_end;

/// A violation of a guarantee, found in a history.
#[derive(Clone, Debug, Eq)]
pub struct Violation {
    /// The name of the checker that found the violation.
    pub checker: &'static str,
    /// A description of the violation, for people.
    pub finding: String,
    /// The checker's line of code, for the simulator's reports.
    #[cfg(feature = "internals")]
    pub place: &'static std::panic::Location<'static>,
}

impl Violation {
    #[track_caller]
    pub fn new(checker: &'static str, finding: impl Into<String>) -> Violation {
        Violation {
            checker,
            finding: finding.into(),
            #[cfg(feature = "internals")]
            place: std::panic::Location::caller(),
        }
    }
}

impl PartialEq for Violation {
    fn eq(&self, other: &Violation) -> bool {
        self.checker == other.checker && self.finding == other.finding
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.checker, self.finding)
    }
}
