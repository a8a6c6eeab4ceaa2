//! Makes the product's marks events of the machine that reached them, so that traces show them and faults can aim at them.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use super::NodeId;
use crate::trace::Trace;

thread_local! {
    /// A simulation runs on one thread, and the product's listener is a plain function.
    static RUN: RefCell<(Weak<Trace>, BTreeMap<madsim::task::NodeId, NodeId>)> = RefCell::default();
}

pub(super) fn note_in(trace: &Arc<Trace>) {
    RUN.set((Arc::downgrade(trace), BTreeMap::new()));
    metaq::env::listen(reached);
}

pub(super) fn add_machine(machine: madsim::task::NodeId, node: NodeId) {
    RUN.with_borrow_mut(|(_, nodes)| nodes.insert(machine, node));
}

fn reached(mark: &'static str) {
    crate::marks::reach(mark);
    RUN.with_borrow(|(trace, nodes)| {
        if let Some(trace) = trace.upgrade() {
            let node = nodes.get(&madsim::plugin::node()).copied().unwrap_or(NodeId::WORLD);
            trace.note(node, "mark", &[], mark);
        }
    });
}
