//! With failover, a drain applies to the whole replica group: a slave copies the write bit of its master's
//! `brokerPermission`.

use anyhow::Result;

use crate::actors::state::{Node, SettingsError, Tables};
use crate::proto::body::permission::WRITE;

/// Saves the bit like a setting that a request has changed, so that it lasts through a restart in the same way.
pub(super) async fn follow(node: &Node, tables: &Tables, writable: Option<bool>) -> Result<()> {
    let config = &node.settings().config;
    if writable.is_none_or(|writable| writable == config.is_writable()) {
        return Ok(());
    }
    let permission = config.broker_permission ^ WRITE;
    match tables.flusher.update_settings(format!("brokerPermission={permission}\n")).await? {
        Ok(_) => tracing::info!(permission, "copied the write bit of the master's brokerPermission"),
        // `configBlackList` pins this member's value. `metaq cluster health` shows the difference.
        Err(SettingsError::Refused(_)) => {}
        Err(error) => return Err(error.into()),
    }
    Ok(())
}
