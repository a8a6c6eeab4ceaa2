//! Completes the closing of a master by `metaq broker retire`.

use std::time::Duration;

use crate::actors::log_writer::NotConfirmed;
use crate::actors::state::{Log, Node};
use crate::broker::BrokerError;
use crate::config::broker::Update;
use crate::config::retirement;
use crate::env::Retry;

/// How long the sends that are under way may take to be confirmed.
const SENDS_LIMIT: Duration = Duration::from_secs(5);

/// After a change of settings that closes a master: waits until readers see the sends that it took before. The count that
/// follows would miss a send that still waits for the disk or a slave.
pub(crate) async fn await_sends(node: &Node, log: &Log, update: &Update) -> Result<(), BrokerError> {
    let closes = update.now.iter().any(|key| key == retirement::KEY) && retirement::is_closed(&node.settings());
    if !closes || !node.role.takes_writes() {
        return Ok(());
    }
    let end = log.store.end();
    let mut retry = Retry::every(&node.env.clock, Duration::from_millis(20)).within(SENDS_LIMIT);
    while log.store.confirmed() < end {
        if retry.is_over() {
            return Err(BrokerError::NotApplied { what: NotConfirmed.to_string() });
        }
        retry.pause().await;
    }
    Ok(())
}
