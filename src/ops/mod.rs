//! The broker's operations, independent of the wire protocol: send, pull, POP, offsets, groups, transactions and
//! administration.
//!
//! An operation takes the parts of the broker's state that it needs and typed values. It returns a typed result or a
//! [`BrokerError`]. It names no frame, header or response, and it holds no lock while it waits.

pub(crate) mod access;
pub mod admin;
pub(crate) mod assignment;
mod dead_letter;
pub(crate) mod group_start;
pub(crate) mod groups;
pub(crate) mod messages;
pub(crate) mod misses;
mod mixed_members;
pub(crate) mod offsets;
pub(crate) mod pop;
pub(crate) mod pull;
pub(crate) mod recall;
pub(crate) mod resets;
pub(crate) mod routes;
pub(crate) mod send;
pub(crate) mod send_back;
mod throttle;
pub(crate) mod transactions;

use crate::actors::state::Node;
use crate::broker::{BrokerError, Effect, Report};

/// Refuses a change at a slave, whose next copy of the master's tables would undo it. `what` names the table.
pub(crate) fn only_on_master(node: &Node, what: &'static str) -> Result<(), BrokerError> {
    match node.role.takes_writes() {
        true => Ok(()),
        false => Err(BrokerError::ChangeOnSlave { what }),
    }
}

/// Returns an error if `effects` report that a table was full, so that the request was not applied completely.
fn found_room(effects: &[Effect]) -> Result<(), BrokerError> {
    effects.iter().try_for_each(|effect| match *effect {
        Effect::Report(Report::TableFull { setting, limit }) => {
            Err(BrokerError::TableFull { what: "entries", setting, limit })
        }
        _ => Ok(()),
    })
}
