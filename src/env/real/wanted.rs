//! Hands a moving range of work to at most one worker, which runs only while some of it is left.

use std::ops::Range;
use std::sync::PoisonError;

use crate::sync::{Mutex, MutexGuard};

#[derive(Default)]
pub(super) struct Wanted(Mutex<State>);

#[derive(Default)]
struct State {
    left: Range<usize>,
    has_worker: bool,
}

impl Wanted {
    /// Replaces what is left with `range`, less what the worker has passed. If this returns `true`, the caller has to
    /// start a worker.
    pub(super) fn set(&self, range: Range<usize>) -> bool {
        let mut state = self.lock();
        state.left = range.start.max(state.left.start)..range.end;
        !std::mem::replace(&mut state.has_worker, true)
    }

    /// The worker's next part, of at most `len`. After `None` the worker has to end.
    pub(super) fn take(&self, len: usize) -> Option<Range<usize>> {
        let mut state = self.lock();
        if state.left.is_empty() {
            state.has_worker = false;
            return None;
        }
        let part = state.left.start..state.left.end.min(state.left.start + len);
        state.left.start = part.end;
        Some(part)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
