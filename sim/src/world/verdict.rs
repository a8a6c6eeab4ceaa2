//! Records the first violation of a run.

use std::future::poll_fn;
use std::task::{Poll, Waker};

use parking_lot::MutexGuard;

use super::{NodeId, World};
use crate::checkers::Violation;
use crate::trace::What;

/// The result of a run or of a checker.
pub type Verdict = Result<(), Violation>;

/// The first violation of a run, and the task that waits for it.
#[derive(Default)]
pub(super) struct Violations {
    pub(super) violation: Option<Violation>,
    /// A secondary violation, which is reported only if the scenario finds no other.
    pub(super) lesser: Option<Violation>,
    pub(super) waker: Option<Waker>,
}

impl World {
    /// Reports a violation from anywhere in the run. The first one is kept, and ends the run.
    pub fn violated(&self, violation: Violation) {
        self.note(NodeId::WORLD, What::Violated, &[], &violation.to_string());
        let mut violations = self.violations();
        violations.violation.get_or_insert(violation);
        if let Some(waker) = violations.waker.take() {
            waker.wake();
        }
    }

    /// Reports a violation that is probably the consequence of another, more informative one. The run's final checks
    /// raise it if no other was found.
    pub fn violated_too(&self, violation: Violation) {
        self.violations().lesser.get_or_insert(violation);
    }

    /// The first violation that [`World::violated_too`] has recorded.
    pub fn lesser_violation(&self) -> Option<Violation> {
        self.violations().lesser.clone()
    }

    /// Waits for the first violation.
    pub async fn first_violation(&self) -> Violation {
        poll_fn(|cx| {
            let mut violations = self.violations();
            violations.waker = Some(cx.waker().clone());
            violations.violation.clone().map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }

    /// The first violation that was reported, if any.
    pub fn violation(&self) -> Option<Violation> {
        self.violations().violation.clone()
    }

    fn violations(&self) -> MutexGuard<'_, Violations> {
        self.0.violations.lock()
    }
}
