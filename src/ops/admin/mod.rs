//! Operations for admin tools: changes of topics and groups, and reports on a broker's state and its groups' progress.
//!
//! A report that reads the store first takes what it needs out of the tables (`progress`, for one), so that no table's
//! lock is held while a disk is read.

pub(crate) mod changes;
pub mod clients;
pub(crate) mod closing;
mod filtered;
pub(crate) mod group_report;
pub(crate) mod last_hour;
pub(crate) mod lite;
pub mod offsets;
pub mod progress;
pub mod queues;
pub(crate) mod record;
pub(crate) mod retries;
pub mod runtime;
pub(crate) mod skip;
pub(crate) mod status;
pub mod topics;
pub(crate) mod usage;
pub(crate) mod whereabouts;

use crate::broker::BrokerError;
use crate::store::StoreError;

/// The error for a tool when the store cannot be read.
fn unreadable(error: StoreError) -> BrokerError {
    BrokerError::StoreFailed { what: error.to_string() }
}
