//! Pulls of records that are not in the page cache.

use std::sync::Arc;

use super::{Attempt, Pull, Reader};
use crate::actors::state::{Lane, Log};
use crate::broker::BrokerError;
use crate::env::Canary;
use crate::proto::QueueOffset;
use crate::proto::filter::Filter;
use crate::store::Wait;

impl Pull {
    /// Reads records that are not in the page cache, on a thread that may block. The result is final: the pull does not
    /// long-poll afterwards.
    pub(super) async fn read_cold(
        mut self,
        reader: Reader<'_>,
        lane: &Lane,
        records: &mut Vec<u8>,
    ) -> Result<(Attempt, Pull), BrokerError> {
        self.deadline = None;
        reader.log.store.yield_to_sends().await;
        let node = Arc::clone(reader.node);
        let log = Arc::clone(reader.log);
        let mut bytes = std::mem::take(records);
        let read = move || {
            if !node.env.canary(Canary::ColdReadsInTurn) {
                self.prefetch(&log);
            }
            (self.read_store((&node, &log), Wait::ForDevice, &mut bytes, false), self, bytes)
        };
        let (read, mut pull, bytes) = lane.run_for_response(read, |(.., bytes)| bytes.capacity()).await;
        *records = bytes;
        Ok((pull.judge(reader, read?, false)?, pull))
    }

    fn prefetch(&self, log: &Log) {
        let (Some(queue), Ok(from)) = (&self.queue, u64::try_from(self.from)) else { return };
        let records = match *self.filter {
            Filter::Tags(_) => self.limits.records.min(self.limits.recent.records.max(self.limits.cold.records)),
            // Filters that do not select by tag must read the records to choose among them, so the prefetch has no
            // record limit.
            _ => u32::MAX,
        };
        log.store.prefetch(queue, QueueOffset(from), records.max(1) as usize, |code| self.filter.matches_code(code));
    }
}
