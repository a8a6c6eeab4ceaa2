//! Whether a master that may be cut off still is the master of its name.
//!
//! Only what two masters must not give out at once depends on it: locks of queues. A SYNC_MASTER that hears enough of its
//! slaves is the master, for they leave it before another one takes its place. One that does not asks the NameServers, which
//! know of promotions. An ASYNC_MASTER has no such witness, and goes on until it is told.

use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::select;
use futures::pin_mut;

use crate::actors::state::{Node, Replication, Tables};
use crate::broker::locks::HEARD_WITHIN_MS;
use crate::broker::Effect;
use crate::env::Canary;

/// How long NameServers are waited for: clients wait a second for their locks.
const ASK_LIMIT: Duration = Duration::from_millis(700);

/// Waits [`ASK_LIMIT`] at most.
pub(crate) async fn is_still_master(node: &Node, tables: &Tables, replication: &Replication) -> bool {
    if node.env.canary(Canary::CutOffMasterLocks) {
        return node.role.takes_writes();
    }
    if replication.ha.quorum().hears_enough(HEARD_WITHIN_MS) {
        return node.role.takes_writes();
    }
    let asked = node.now();
    let (told, late) = (tables.apply(vec![Effect::Register]), node.env.clock.sleep(ASK_LIMIT));
    pin_mut!(told);
    select(told, late).await;
    let confirmed = replication.named_master.load(Ordering::Acquire) >= asked.0;
    crate::sometimes!(!confirmed, "a master that is cut off gave out no locks");
    confirmed && node.role.takes_writes()
}
