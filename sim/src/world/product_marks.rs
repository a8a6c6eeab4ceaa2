//! Makes the product's marks events of the machine that reached them, so that traces show them and faults can aim at them.

use std::cell::RefCell;
use std::sync::{Arc, Weak};

use super::current_machine;
use crate::trace::Trace;

thread_local! {
    /// A simulation runs on one thread, and the product's listener is a plain function.
    static TRACE: RefCell<Weak<Trace>> = RefCell::default();
}

pub(super) fn note_in(trace: &Arc<Trace>) {
    TRACE.set(Arc::downgrade(trace));
    metaq::env::listen(reached);
}

fn reached(mark: &'static str) {
    crate::marks::reach(mark);
    if let Some(trace) = TRACE.with_borrow(Weak::upgrade) {
        trace.note(current_machine().0, "mark", &[], mark);
    }
}
