//! A new master counts today's messages in its queues, once, since its counters begin at 0.
//!
//! The count searches each queue, and may wait long for the disk. So nothing waits for it: each sample looks whether it
//! has ended.

use std::sync::Arc;

use futures::FutureExt;

use super::FlusherArguments;
use crate::env::{BoxFuture, Millis, offload};

#[derive(Default)]
pub(super) struct DayCount {
    /// Yields the messages of today that this broker's counters lack.
    running: Option<BoxFuture<'static, u64>>,
    midnight: Millis,
}

impl DayCount {
    pub(super) fn on_sample(&mut self, arguments: &FlusherArguments, midnight: Millis) {
        let statistics = &arguments.node.statistics;
        if std::mem::replace(&mut self.midnight, midnight) != midnight {
            self.running = None;
        }
        if self.running.is_none() && arguments.tables.is_master() {
            self.running = statistics.own_puts_today().map(|own| count(arguments, midnight, own));
        }
        if let Some(inherited) = self.running.as_mut().and_then(FutureExt::now_or_never) {
            self.running = None;
            statistics.inherit(inherited);
        }
    }
}

/// Counts the messages that were stored since `midnight`, less the `own` ones.
fn count(FlusherArguments { node, log, .. }: &FlusherArguments, midnight: Millis, own: u64) -> BoxFuture<'static, u64> {
    let store = Arc::clone(&log.store);
    let topics = store.topics().into_iter().filter(|topic| !node.statistics.is_system(topic));
    let ends = Vec::from_iter(topics.flat_map(|topic| store.queues_of(&topic)).map(|queue| (queue.max(), queue)));
    let search = async move {
        let mut stored = 0;
        for (end, queue) in ends {
            let first = store.first_after(&queue, midnight.plus(-1), u64::MAX).unwrap_or(end);
            stored += end.0.saturating_sub(first.0);
            // A stop ends the count here.
            store.env.clock.yield_now().await;
        }
        stored.saturating_sub(own)
    };
    let disk = Arc::clone(&node.env.disk);
    Box::pin(async move { offload(&*disk, search).await })
}
