//! Pulls of a group that is paused or has a rate.

use std::sync::Arc;

use super::{Attempt, Pull, Reader};
use crate::actors::state::Log;
use crate::broker::pull::ReadStatus;
use crate::broker::{BrokerError, QueueKey};
use crate::env::Millis;
use crate::ops::throttle::Available;

/// A rate holds even a pull without long polling this long, because an application may take an empty response for the
/// end of the queue.
const HELD_MS_MIN: i64 = 500;

/// A queue's offsets at one moment.
#[derive(Default)]
struct Ends {
    min: i64,
    max: i64,
    stored_end: i64,
}

impl Pull {
    /// Returns `None` if the pull may read the store now. Otherwise the pull goes on as at the end of its queue.
    #[cold]
    pub(super) fn hold(&mut self, reader: Reader<'_>, woken: bool) -> Result<Option<Attempt>, BrokerError> {
        let Ends { min, max, stored_end } = self.ends(reader.log);
        // The read finds no message, and corrects the offset.
        if !(min..=stored_end).contains(&self.from) {
            return Ok(None);
        }
        if self.from < max {
            if self.gate.admit(reader.tables, &self.group, &self.available(max)).is_some() {
                return Ok(None);
            }
            self.is_held = true;
            if !woken && !self.group.limit().is_paused {
                self.deadline = self.deadline.max(Some(self.gate.arrived().plus(HELD_MS_MIN)));
            }
        }
        self.gate.on_read(0);
        let read = self.outcome(ReadStatus::OffsetOverflowOne, self.from, min, max, false);
        self.judge(reader, Some(read), woken).map(Some)
    }

    /// Suspends a held pull for up to a second. Returns `true` if its long polling has to end.
    pub(super) async fn held(&mut self, reader: Reader<'_>) -> Result<bool, BrokerError> {
        let Reader { node, log, tables, long_polls } = reader;
        self.check_topic(tables)?;
        let available = self.available(self.ends(log).max);
        let deadline = self.deadline.unwrap_or(Millis(0));
        self.gate.wait(tables, long_polls, &self.group, &available, deadline).await;
        Ok(node.now() >= deadline || node.is_cut_off())
    }

    fn ends(&self, log: &Log) -> Ends {
        let Some(queue) = self.queue.clone().or_else(|| log.queue(self.topic.name(), self.queue_id)) else {
            return Ends::default();
        };
        Ends {
            min: log.store.oldest(&queue).0 as i64,
            max: queue.max().0 as i64,
            stored_end: queue.stored_end().0 as i64,
        }
    }

    fn available(&self, max: i64) -> Available {
        let queue = QueueKey::new(Arc::clone(self.topic.name()), self.queue_id);
        Available { queue, messages: self.limits.records.max(1), backlog: (max - self.from).max(0) as u64 }
    }
}
