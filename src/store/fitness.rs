//! Rates whether this store is fit to be a master's, and defers forced cleaning while a fitter replica can take over.

use std::sync::PoisonError;

use super::error::{Refusal, StoreError};
use super::handle::Store;
use super::retention::RetentionPolicy;
use crate::env::Space;
use crate::proto::controller::Fitness;

impl Store {
    /// How it stands now, which the next pass of retention may be the first to act on.
    pub(crate) fn fitness(&self, policy: &RetentionPolicy) -> Fitness {
        let refuses = matches!(
            self.refusal(),
            Some(StoreError::Refused { refusal: Refusal::Poisoned | Refusal::DiskFull | Refusal::QueueFiles, .. })
        );
        if refuses || self.env.failures.block_writes() {
            return Fitness::Refusing;
        }
        let (log, queues) = self.spaces();
        let of_disk = policy.fitness([log, queues], self.segment_size());
        // The ages of segments come from the machine's clock, whatever the controllers say.
        match self.env.checked_clock.as_ref().and_then(|clock| clock.skew_ms()) {
            Some(_) => of_disk.max(Fitness::WrongClock),
            None => of_disk,
        }
    }

    /// A member of this fitness is ready to take over, or soon will be. While it [relieves](Fitness::relieves) this store,
    /// retention deletes nothing early and does not stop writes.
    pub(crate) fn await_successor(&self, fitness: Option<Fitness>) {
        *self.successor.lock().unwrap_or_else(PoisonError::into_inner) = fitness;
    }

    pub(super) fn successor(&self) -> Option<Fitness> {
        *self.successor.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The partitions of the commit log and of the consume queues.
    pub(super) fn spaces(&self) -> (Option<Space>, Option<Space>) {
        (self.env.disk.space(&self.options.commit_log_dir).ok(), self.env.disk.space(&self.options.root).ok())
    }
}
