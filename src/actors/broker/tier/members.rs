//! With automatic failover, delays the start of object storage until every slave in the in-sync set has a bucket
//! configured. A slave without one stops replicating a log that contains a catalog.

use std::time::Duration;

use futures::future::join_all;

use crate::actors::broker::members::connect_to;
use crate::actors::state::Node;
use crate::proto::body::from_slice;
use crate::proto::remoting::{Command, own_request, response};
use crate::proto::tier::TierStatus;

const LIMIT: Duration = Duration::from_secs(1);

/// Describes a slave in the in-sync set that has no bucket configured, if there is one. Unresponsive slaves are
/// ignored, since they leave the set anyway.
pub(super) async fn without_bucket(node: &Node) -> Option<String> {
    let group = node.member()?.group()?;
    let slaves = group.members.iter().filter(|(id, _)| group.set.contains(id) && group.master != Some(**id));
    let lacks_bucket = async |address: &String| {
        let connection = connect_to(&node.env, address).await?;
        let answer =
            connection.call(&*node.env.clock, Command::request(own_request::GET_TIER_STATUS), LIMIT).await.ok()?;
        let status: TierStatus = from_slice(&answer.body).ok().filter(|_| answer.code == response::SUCCESS)?;
        status.url.is_empty().then(|| address.clone())
    };
    let address =
        join_all(slaves.map(|(_, member)| lacks_bucket(&member.address))).await.into_iter().flatten().next()?;
    Some(format!("uploads begin once the member at {address} has been restarted with tieredStoreUrl too"))
}
