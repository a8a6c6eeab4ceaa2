//! Rates whether this broker's store is healthy enough for the master role. A master with a full disk postpones
//! deleting unexpired segments while a healthier replica can take over.

use super::error::{Refusal, StoreError};
use super::handle::Store;
use super::retention::RetentionPolicy;
use crate::env::Space;
use crate::proto::controller::Fitness;

impl Store {
    /// Rates how suitable this broker is for the master role, from the store's write failures, disk usage and clock. It
    /// measures the disk now, instead of using the result of the last retention pass.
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
        // Segment ages are measured with this machine's clock, so a skewed clock lowers the rating.
        match self.env.checked_clock.as_ref().and_then(|clock| clock.skew_ms()) {
            Some(_) => of_disk.max(Fitness::WrongClock),
            None => of_disk,
        }
    }

    /// Sets the fitness of the replica that can take over as the master, if there is one. While that replica is [fit
    /// enough](Fitness::relieves), retention neither deletes unexpired segments nor stops writes.
    pub(crate) fn await_successor(&self, fitness: Option<Fitness>) {
        *self.successor.lock() = fitness;
    }

    pub(super) fn successor(&self) -> Option<Fitness> {
        *self.successor.lock()
    }

    /// The disk space on the partitions of the commit log and of the consume queues.
    pub(super) fn spaces(&self) -> (Option<Space>, Option<Space>) {
        (self.env.disk.space(&self.options.commit_log_dir).ok(), self.env.disk.space(&self.options.root).ok())
    }
}
