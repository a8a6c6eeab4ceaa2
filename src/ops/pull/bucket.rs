//! Serves pulls from object storage, for records that have left the local log.

use std::sync::Arc;

use super::{Attempt, Pull, Reader};
use crate::actors::state::{Lane, Log, store_failure};
use crate::broker::BrokerError;
use crate::broker::pull::ReadStatus;
use crate::env::Canary;
use crate::proto::QueueOffset;
use crate::store::{StoreError, Wait};

impl Pull {
    pub(super) fn is_in_bucket(&self, log: &Log) -> bool {
        let queue = self.queue.clone().or_else(|| log.queue(self.topic.name(), self.queue_id));
        log.tier.get().is_some() && queue.is_some_and(|queue| self.from < queue.min().0 as i64)
    }

    /// Loads the block with the requested offset from object storage, and reads from it. INV-TIER-3: if that fails, the
    /// pull fails and the consumer's offset does not move.
    pub(super) async fn read_bucket(
        &mut self,
        reader: Reader<'_>,
        lane: &Lane,
        records: &mut Vec<u8>,
    ) -> Result<Attempt, BrokerError> {
        let Reader { node, log, .. } = reader;
        let topic = Arc::clone(self.topic.name());
        let offset = QueueOffset(self.from as u64);
        let missed = StoreError::InBucket { topic, queue_id: self.queue_id as u32, offset };
        self.deadline = None;
        let loaded = log.load(lane, missed.clone()).await;
        if let Some(queue) =
            self.queue.as_ref().filter(|_| loaded.is_err() && node.env.canary(Canary::BucketFailureMovesOffset))
        {
            let min = queue.min().0 as i64;
            let max = queue.max().0 as i64;
            return self.judge(reader, Some(self.outcome(ReadStatus::OffsetTooSmall, min, min, max, false)), false);
        }
        let _block = loaded.map_err(|error| store_failure(&error))?;
        let read = self.read_store((node, log), Wait::Never, records, false)?;
        self.judge(reader, Some(read.ok_or_else(|| store_failure(&missed))?), false)
    }
}
