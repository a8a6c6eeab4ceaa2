//! Handlers by which a slave copies its master's tables and queue locks under automatic failover.

use super::exports::{page, requested_page};
use super::{Call, Refused, json};
use crate::actors::broker::slave_sync::stamps;
use crate::broker::table_copy::TableChangeRequest;
use crate::frontend::Backend;
use crate::proto::body::from_slice;
use crate::proto::pages::PAGE_BYTES;
use crate::proto::remoting::Response;
use crate::proto::remoting::requests::CheckMaster;

/// WAIT_TABLE_CHANGE (70030): a slave's long poll for changes of the master's tables.
pub async fn wait_change(call: &Call) -> Result<Response, Refused> {
    let Backend { node, log, tables, replication, .. } = &*call.backend;
    let request: TableChangeRequest = from_slice(&call.command.body)?;
    Ok(json(&stamps::news((node, log, tables, replication), &request, || call.connection.is_closed()).await?))
}

/// GET_QUEUE_LOCKS (70031): returns a page of the queue locks.
pub fn locks(call: &Call) -> Result<Response, Refused> {
    let (after, bytes) = requested_page(call)?.unwrap_or((None, PAGE_BYTES));
    let locks = call.backend.tables.locks().page(after.as_deref(), bytes, call.backend.node.now());
    Ok(page(locks))
}

/// CHECK_MASTER (70032): checks that this broker is the master of the given epoch.
pub fn check_master(call: &Call) -> Result<Response, Refused> {
    let Backend { node, log, replication, .. } = &*call.backend;
    let epoch = CheckMaster::of(&call.command).epoch;
    let epoch = epoch.ok_or_else(|| "the field `epoch` is missing, or not a number".to_owned())?;
    Ok(json(&stamps::check_master(node, log, replication, epoch)?))
}
