//! Checks that a master has not been replaced during a network partition, before it grants queue locks. Two masters
//! must never grant the same lock.
//!
//! Without automatic failover, a SYNC_MASTER that has recently heard from enough slaves is still the master, because a
//! promotion disconnects the slaves first. Otherwise it asks the NameServers, which know of promotions. An ASYNC_MASTER
//! needs no slave, so it passes the check until it is fenced.
//!
//! With automatic failover the master holds a lease. It renews the lease with a probe, which either the whole in-sync
//! set or a majority of the controllers must confirm. That proves that there was no new master when the probe was sent,
//! so the lease counts from then.

use std::pin::pin;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::{Either, select};

use crate::actors::broker::slave_sync::stamps::stamp;
use crate::actors::failover::Failover;
use crate::actors::state::{Node, Replication, Tables};
use crate::broker::Effect;
use crate::broker::locks::{HEARD_WITHIN_MS, MASTER_LEASE_MS};
use crate::env::Canary;

/// The timeout of the whole check. Clients wait only a second for their locks.
const ASK_LIMIT: Duration = Duration::from_millis(700);

/// How long the in-sync set is waited for before the controllers are asked as well.
const SET_FIRST: Duration = Duration::from_millis(100);

/// Whether this broker can show that it is still the master. Takes at most [`ASK_LIMIT`].
pub(crate) async fn is_still_master(node: &Node, tables: &Tables, replication: &Replication) -> bool {
    if node.env.canary(Canary::CutOffMasterLocks) {
        return node.role.takes_writes();
    }
    if let Some(failover) = node.member() {
        let leased = has_lease(node, tables, replication, failover);
        let is_leased = node.env.clock.timeout(ASK_LIMIT, leased).await == Some(true);
        return is_leased && node.role.takes_writes();
    }
    if replication.ha.quorum().hears_enough(HEARD_WITHIN_MS) {
        return node.role.takes_writes();
    }
    let began = node.now();
    let registered = tables.apply(vec![Effect::Register]);
    node.env.clock.timeout(ASK_LIMIT, registered).await;
    let confirmed = replication.named_master.load(Ordering::Acquire) >= began.0;
    crate::sometimes!(!confirmed, "a master that is cut off gave out no locks");
    confirmed && node.role.takes_writes()
}

/// Whether the lease is valid, after renewing it if it has expired. Concurrent callers share a successful probe.
async fn has_lease(node: &Node, tables: &Tables, replication: &Replication, failover: &Failover) -> bool {
    let mut until = tables.lease.lock().await;
    let sent = node.now();
    if until.is_none_or(|until| until <= sent) && probe(node, replication, failover).await {
        let from = if node.env.canary(Canary::LeaseFromAnswer) { node.now() } else { sent };
        *until = Some(from.plus(MASTER_LEASE_MS));
    }
    until.is_some_and(|until| node.now() < until)
}

/// Asks the in-sync set, and after [`SET_FIRST`] the controllers too, to confirm this master.
///
/// To ask the in-sync set, the master raises its counter of table changes (the stamp) without changing a table, and
/// waits for the slaves to acknowledge the new value. A slave that has been elected no longer does so.
async fn probe(node: &Node, replication: &Replication, failover: &Failover) -> bool {
    let controllers = async {
        node.env.clock.sleep(SET_FIRST).await;
        failover.probe_controllers().await
    };
    match select(pin!(stamp(replication)), pin!(controllers)).await {
        Either::Left((by_set, controllers)) => by_set.is_ok() || controllers.await,
        Either::Right((by_controllers, set)) => by_controllers || set.await.is_ok(),
    }
}
