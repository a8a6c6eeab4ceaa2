//! Records each coverage mark that the product reaches as an event of its machine, so that traces show it and it can
//! trigger faults.

use std::cell::RefCell;
use std::sync::{Arc, Weak};

use super::current_machine;
use crate::trace::{Trace, What};

thread_local! {
    /// The trace of the current run. It is a thread-local because the product's listener for marks is a plain function,
    /// and a simulation runs on one thread.
    static TRACE: RefCell<Weak<Trace>> = RefCell::default();
}

pub(super) fn note_in(trace: &Arc<Trace>) {
    TRACE.set(Arc::downgrade(trace));
    metaq::env::listen(reached);
}

fn reached(mark: &'static str) {
    crate::marks::reach(mark);
    if let Some(trace) = TRACE.with_borrow(Weak::upgrade) {
        trace.note(current_machine().0, What::Mark, &[], mark);
    }
}
