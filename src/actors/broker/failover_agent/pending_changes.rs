//! If this replica group has missed a cluster-wide change of a user or the deletion of a topic, blocks that user or
//! topic until the group has caught up.

use super::Parts;
use crate::access::Withheld;
use crate::env::Canary;
use crate::proto::marks::{PendingChange, Row};

/// Blocks the users and deleted topics whose cluster-wide changes this replica group has missed. The controllers list
/// these changes in the group's state. Call this before the broker acts on the rest of that state, such as its
/// election: a master must not accept a revoked secret even once.
pub(super) fn put_in_force(Parts { node, tables, .. }: &Parts, pending_changes: &[PendingChange]) {
    let mut users = Withheld { ordinary: node.is_cut_off(), ..Withheld::default() };
    let mut doomed = std::collections::BTreeSet::new();
    for pending in pending_changes {
        match &pending.row {
            Row::User(name) if !node.env.canary(Canary::MarkedUserServed) => drop(users.names.insert(name.clone())),
            Row::AllUsers => users.all = true,
            Row::Topic(name) if pending.deletion.is_some() => drop(doomed.insert(name.clone())),
            _ => {}
        }
    }
    node.access.withhold(users);
    let mut effects = Vec::new();
    tables.topics().set_awaiting_deletion(doomed, &mut effects);
    tables.submit(effects);
    if !pending_changes.is_empty() {
        tables.neighbours.wake();
    }
}
