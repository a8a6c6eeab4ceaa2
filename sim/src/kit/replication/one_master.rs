//! Checks that only one master acknowledges sends during a promotion, by sending to the master and all slaves
//! regardless of routes.

use std::time::Duration;

use futures::future::{FutureExt, RemoteHandle, join_all};
use metaq::proto::remoting::response;

use super::slaves::send_to;
use crate::checkers::Violation;
use crate::cluster::Cluster;
use crate::sometimes;
use crate::world::NodeId;

/// The pause between two sends to the same broker.
const PAUSE: Duration = Duration::from_millis(700);

/// A guard that keeps sending to the master and all slaves until it is dropped.
#[must_use]
pub(crate) struct OneMaster {
    _sends: RemoteHandle<()>,
}

impl OneMaster {
    /// Starts sending to the master and all slaves. The cluster must have only one broker name. Its old master must
    /// either be able to learn that a slave was promoted, or wait for slaves before it acknowledges; otherwise it may
    /// rightly go on acknowledging.
    pub(crate) fn watch(cluster: &Cluster) -> OneMaster {
        let each = cluster.members().into_iter().map(|node| keep_sending(cluster.clone(), node));
        let (sends, handle) = join_all(each).map(drop).remote_handle();
        cluster.world.spawn_here(sends);
        OneMaster { _sends: handle }
    }
}

async fn keep_sending(cluster: Cluster, node: NodeId) {
    loop {
        send_once(&cluster, node).await;
        cluster.world.sleep(PAUSE).await;
    }
}

/// Sends one message to `node`, and reports a violation if `node` acknowledges it without being the master. The old
/// master may still acknowledge a send that began before a promotion had succeeded. The message goes to the topic that
/// is named after the broker, so the checkers of the clients' history do not see it.
pub(crate) async fn send_once(cluster: &Cluster, node: NodeId) {
    let term = cluster.masters(0).term();
    let is_acknowledged = send_to(cluster, node, &cluster.broker_name(0)).await == Some(response::SUCCESS);
    sometimes!(is_acknowledged, "a master acknowledged what was sent to all members");
    if is_acknowledged && !cluster.masters(0).may_acknowledge(node, term) {
        let finding = format!("{} has acknowledged a message, and is not the master", cluster.world.name(node));
        cluster.world.violated(Violation::new("a broker has one master", finding));
    }
}
