//! Handlers for object storage. ORDER_TIER starts a job, and GET_TIER_STATUS reports its progress.

use std::sync::Arc;

use super::{Call, Refused, json};
use crate::actors::broker::tier::check::Check;
use crate::broker::BrokerError;
use crate::proto::body::from_slice;
use crate::proto::remoting::Response;
use crate::proto::tier::TierOrder;
use crate::store::tier::Origin;

/// GET_TIER_STATUS (70037): returns the status of object storage and of its jobs.
pub fn status(call: &Call) -> Response {
    let mut status = call.backend.log.tier.get().map(|tier| tier.status()).unwrap_or_default();
    // The status dates from the last round of object storage work, and the setting may have changed since.
    if let Some(hours) = &mut status.default_hours {
        *hours = call.backend.node.settings().config.tiered_store_file_reserved_time.into();
    }
    json(&status)
}

/// ORDER_TIER (70038): starts an object storage job, such as a flush, a check or a take-over.
pub fn order(call: &Call) -> Result<Response, Refused> {
    let backend = &call.backend;
    let order = from_slice(&call.command.body)?;
    let tier = backend.log.tier.get().ok_or_else(|| "this broker has no tieredStoreUrl".to_owned())?;
    if !backend.node.role.takes_writes() {
        return Err(BrokerError::NotAMaster.into());
    }
    let is_allowed = match order {
        TierOrder::Check { deletes_orphans: false, .. } => true,
        TierOrder::TakeOver => !backend.node.settings().config.tiered_store_read_only,
        _ => !tier.report().is_read_only,
    };
    if !is_allowed {
        return Err(
            "this broker only reads its bucket: it has tieredStoreReadOnly, or was restored without --take-over"
                .to_owned()
                .into(),
        );
    }
    match order {
        TierOrder::Flush => {
            tier.report().flushes_asked += 1;
            backend.tier.wake();
        }
        TierOrder::Shorten { topic } => {
            if topic.as_ref().is_none_or(|topic| backend.tables.topic_directory.get(topic).is_some()) {
                tier.order_shortening(topic);
            }
            backend.tier.wake();
        }
        TierOrder::TakeOver if Origin::of_store(&*backend.node.env.disk, backend.log.store.root()).lacks_objects => {
            let why = "this copy was restored with --skip-damaged, and would assign some offsets twice; restore an earlier backup";
            return Err(why.to_owned().into());
        }
        TierOrder::TakeOver => backend.tier.take_over(),
        TierOrder::Check { is_deep, deletes_orphans } => {
            let parts = backend.tier_parts();
            let tier = Arc::clone(tier);
            let actor = backend.tier.clone();
            Check { parts, tier, actor, is_deep, deletes_orphans }.start().map_err(str::to_owned)?;
        }
    }
    Ok(status(call))
}
