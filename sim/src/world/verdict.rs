//! Records the first violation of a run.

use std::future::poll_fn;
use std::sync::{MutexGuard, PoisonError};
use std::task::{Poll, Waker};

use super::{NodeId, World};
use crate::checkers::Violation;
use crate::trace::What;

/// The first violation of a run, and the task that waits for it.
#[derive(Default)]
pub(super) struct Verdict {
    pub(super) violation: Option<Violation>,
    /// A secondary violation, which is reported only if the scenario finds no other.
    pub(super) lesser: Option<Violation>,
    pub(super) waker: Option<Waker>,
}

impl World {
    /// Reports a violation from anywhere in the run. The first one is kept, and ends the run.
    pub fn violated(&self, violation: Violation) {
        self.note(NodeId::WORLD, What::Violated, &[], &violation.to_string());
        let mut verdict = self.verdict();
        verdict.violation.get_or_insert(violation);
        if let Some(waker) = verdict.waker.take() {
            waker.wake();
        }
    }

    /// Reports a violation that is probably the consequence of another, more informative one. The run's final checks
    /// raise it if no other was found.
    pub fn violated_too(&self, violation: Violation) {
        self.verdict().lesser.get_or_insert(violation);
    }

    /// The first violation that [`World::violated_too`] has recorded.
    pub fn lesser_violation(&self) -> Option<Violation> {
        self.verdict().lesser.clone()
    }

    /// Waits for the first violation.
    pub async fn first_violation(&self) -> Violation {
        poll_fn(|cx| {
            let mut verdict = self.verdict();
            verdict.waker = Some(cx.waker().clone());
            verdict.violation.clone().map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }

    /// The first violation that was reported, if any.
    pub fn violation(&self) -> Option<Violation> {
        self.verdict().violation.clone()
    }

    fn verdict(&self) -> MutexGuard<'_, Verdict> {
        self.0.verdict.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
