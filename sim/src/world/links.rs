//! Tracks the faults that currently cut or clog each network link.

use std::collections::BTreeMap;

use parking_lot::MutexGuard;

use super::{NodeId, World};
use crate::net::LinkState;

/// For each direction of a link, the active faults, newest last: the state that each has set, and its kind.
pub(super) type Disturbed = BTreeMap<(NodeId, NodeId), Vec<(LinkState, &'static str)>>;
/// How often faults have broken the connections between each pair of nodes. The lower node id comes first.
pub(super) type Breaks = BTreeMap<(NodeId, NodeId), u64>;

impl World {
    /// Cuts or clogs one direction of a link for a fault of this kind. Several faults may do so at once, and the link
    /// opens when the last one ends.
    pub fn shut_link(&self, from: NodeId, to: NodeId, state: LinkState, kind: &'static str) {
        if self.is_linked(from, to) {
            self.connections_broken(from, to);
        }
        self.disturbed().entry((from, to)).or_default().push((state, kind));
        self.set_link(from, to);
    }

    /// Ends one [`World::shut_link`].
    pub fn open_link(&self, from: NodeId, to: NodeId, state: LinkState, kind: &'static str) {
        {
            let mut disturbed = self.disturbed();
            let Some(causes) = disturbed.get_mut(&(from, to)) else { return };
            let Some(index) = causes.iter().position(|cause| *cause == (state, kind)) else { return };
            causes.remove(index);
        }
        self.set_link(from, to);
    }

    /// Records that a fault has broken the connections between two nodes. See [`World::breaks`].
    pub fn connections_broken(&self, a: NodeId, b: NodeId) {
        *self.0.breaks.lock().entry((a.min(b), a.max(b))).or_default() += 1;
    }

    /// How often faults have broken the connections between two nodes, or blocked their open link. A checker that polls
    /// can detect short outages by this count.
    pub fn breaks(&self, a: NodeId, b: NodeId) -> u64 {
        self.0.breaks.lock().get(&(a.min(b), a.max(b))).copied().unwrap_or(0)
    }

    /// Opens every link, and heals all other network faults.
    pub fn open_all_links(&self) {
        self.disturbed().clear();
        self.0.network.heal();
    }

    /// Sets a link's state from its active faults. A cut takes precedence over a clog.
    fn set_link(&self, from: NodeId, to: NodeId) {
        let causes = self.disturbed().get(&(from, to)).cloned().unwrap_or_default();
        let cut = causes.iter().find(|(state, _)| *state == LinkState::Cut);
        let (state, kind) = match cut.or(causes.last()) {
            Some((state, kind)) => (*state, Some(*kind)),
            None => (LinkState::Open, None),
        };
        self.0.network.set_link_because(from, to, state, kind);
    }

    fn disturbed(&self) -> MutexGuard<'_, Disturbed> {
        self.0.disturbed.lock()
    }

    /// True while packets pass between two nodes, both ways.
    pub fn is_linked(&self, a: NodeId, b: NodeId) -> bool {
        let disturbed = self.disturbed();
        [(a, b), (b, a)].iter().all(|way| disturbed.get(way).is_none_or(Vec::is_empty))
    }
}
