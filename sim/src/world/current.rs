//! The machine whose task is running, for callers that have no [`super::World`]: marks, log lines, panics.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use super::NodeId;

thread_local! {
    /// The id and name of each simulated machine, by madsim's node id. A thread-local suffices, since a simulation runs
    /// on one thread.
    static MACHINES: RefCell<BTreeMap<madsim::task::NodeId, (NodeId, Rc<str>)>> = RefCell::default();
}

pub(super) fn forget_machines() {
    MACHINES.take();
}

pub(super) fn add_machine(machine: madsim::task::NodeId, node: NodeId, name: &str) {
    MACHINES.with_borrow_mut(|machines| machines.insert(machine, (node, name.into())));
}

/// The machine of the running task, and its name. Call it inside a task only.
pub(crate) fn current_machine() -> (NodeId, Rc<str>) {
    let known = MACHINES.with_borrow(|machines| machines.get(&madsim::plugin::node()).cloned());
    known.unwrap_or_else(|| (NodeId::WORLD, "world".into()))
}
