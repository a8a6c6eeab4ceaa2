//! From which replica group a master with a new store copies the cluster's users.

use crate::access::Table;
use crate::proto::roster::Listed;

/// Whether a master with a new store must ask this replica group for the cluster's users, before it may fall back to
/// the users in its own configuration.
///
/// A replica group without automatic failover has to be asked only while its master is registered. Otherwise the wait
/// might never end: no broker could authenticate the administrator who wants to retire that group.
pub(crate) fn must_ask(neighbour: &Listed) -> bool {
    neighbour.managed.is_some() || neighbour.routed_master().is_some()
}

/// Whether this replica group has missed a change of users, and so may still hold a revoked secret.
pub(crate) fn has_stale_users(neighbour: &Listed) -> bool {
    neighbour.pending_changes().iter().any(|pending| pending.row.is_about_users())
}

/// Whether another replica group's table holds the cluster's users, and not just provisional ones from that broker's
/// own settings.
pub(crate) fn has_cluster_users(table: &Table) -> bool {
    !table.is_provisional && !table.users.is_empty()
}
