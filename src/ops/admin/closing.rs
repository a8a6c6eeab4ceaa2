//! Waits for the sends in flight when `metaq broker retire` makes a master refuse all further sends.

use std::time::Duration;

use crate::actors::state::{Log, Node};
use crate::broker::BrokerError;
use crate::config::broker::Update;
use crate::config::retirement;
use crate::env::Retry;

/// How long to wait for the sends in flight to be confirmed, after `metaq broker retire` has made a master refuse new
/// ones.
const SENDS_LIMIT: Duration = Duration::from_secs(5);

/// If the settings change `update` makes this master refuse all sends, waits until those that it has already accepted
/// are visible to consumers. `metaq broker retire` counts the unread messages next, and would otherwise miss a send
/// that still waits for the disk or a slave.
pub(crate) async fn await_sends(node: &Node, log: &Log, update: &Update) -> Result<(), BrokerError> {
    let closes = update.now.iter().any(|key| key == retirement::KEY) && retirement::is_closed(&node.settings());
    if !closes || !node.role.takes_writes() {
        return Ok(());
    }
    let end = log.store.end();
    let mut retry = Retry::every(&node.env.clock, Duration::from_millis(20)).within(SENDS_LIMIT);
    while log.store.confirmed() < end {
        if retry.is_over() {
            return Err(BrokerError::NotConfirmed);
        }
        retry.pause().await;
    }
    Ok(())
}
