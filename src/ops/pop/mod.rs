//! POP consumption: receive, acknowledge, change an invisible time.
//!
//! The delivery state of one group in one queue is its *ledger*. A session changes the ledgers itself, and responds
//! once the `PopJournal` actor has stored the change.

mod dead_letters;
mod delivery;
mod handles;
mod candidates;
pub(crate) mod lite;
mod read;
mod receive;
pub(crate) mod retries;
mod sources;
mod wait;

use std::sync::Arc;

pub(crate) use dead_letters::{give_up, skip};
pub(crate) use delivery::{Delivery, QueueBatch};
pub(crate) use handles::{
    HIDDEN_AFTER_TERMINATION_MS, Hiding, ack, change, check_epoch, confirm_stale, handle_of, holder_gone, holder_seen,
    renew, take_back,
};
pub(crate) use receive::{ReceiveRequest, has_messages, peek, receive};

use crate::actors::state::{Log, LongPolls, Node, Replication, Tables, store_failure};
use crate::broker::BrokerError;
use crate::store::{Refusal, StoreError};

/// The parts of a broker that POP uses.
#[derive(Clone, Copy)]
pub(crate) struct PopContext<'a> {
    pub node: &'a Arc<Node>,
    pub log: &'a Arc<Log>,
    pub tables: &'a Arc<Tables>,
    pub replication: &'a Replication,
    pub long_polls: &'a LongPolls,
}

impl PopContext<'_> {
    /// Fails if the commit log cannot store POP state changes, so that no state changes in memory either. A disk that
    /// is too full for sends still accepts them.
    fn check_journal(&self) -> Result<(), BrokerError> {
        if !self.node.role.takes_writes() {
            return Err(BrokerError::PopOnSlave);
        }
        match self.log.store.refusal() {
            None | Some(StoreError::Refused { refusal: Refusal::DiskFull, .. }) => Ok(()),
            Some(refusal) => Err(store_failure(&refusal)),
        }
    }
}

fn in_range(what: &'static str, value: i64, min: i64, max: i64) -> Result<u64, BrokerError> {
    match (min..=max).contains(&value) {
        true => Ok(value as u64),
        false => Err(BrokerError::PopParameter { what, value, min, max }),
    }
}
