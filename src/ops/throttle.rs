//! Holds the pulls and receives of a consumer group that is paused, or has used up its rate. A held request is a long
//! poll: if its time runs out, it gets the response for an empty queue, which no client takes for an error.

use std::sync::Arc;
use std::time::Duration;

use crate::actors::broker::rate_exchange;
use crate::actors::state::{LongPolls, Place, Portion, Tables};
use crate::broker::QueueKey;
use crate::broker::groups::GroupView;
use crate::broker::throttle::Wish;
use crate::env::{Canary, Millis, spawn};

/// A held request checks this often whether its group's settings, its topic or its broker's role have changed.
const RECHECK_MS: i64 = 1_000;

/// The way of one pull or receive past its group's pause and rate.
pub(crate) struct Gate {
    arrived: Millis,
    portion: Option<Box<Portion>>,
}

/// The messages that a request would get if its group had no limit.
pub(crate) struct Available {
    pub queue: QueueKey,
    /// The most that the request takes.
    pub messages: u32,
    pub backlog: u64,
}

impl Gate {
    pub(crate) fn new(arrived: Millis) -> Gate {
        Gate { arrived, portion: None }
    }

    pub(crate) fn arrived(&self) -> Millis {
        self.arrived
    }

    /// The most messages that the request may read now, or `None` if it has to [`Gate::wait`].
    pub(crate) fn admit(&mut self, tables: &Tables, group: &GroupView, available: &Available) -> Option<u32> {
        let limit = group.limit();
        if limit.is_paused && !tables.throttles.node().env.canary(Canary::PauseIgnored) {
            crate::sometimes!("a pause held a request");
            group.note_held_by_pause(tables.throttles.node().now());
            self.portion = None;
            return None;
        }
        let Some(rate) = limit.rate else { return Some(available.messages) };
        if self.portion.is_none() {
            self.portion = self.join(tables, group, rate, available).ask().ok().map(Box::new);
        }
        self.portion.as_ref().map(|portion| portion.messages().min(available.messages))
    }

    /// Waits until the request may read, but at most a second, and not beyond `deadline`. The caller then checks its
    /// request anew.
    pub(crate) async fn wait(
        &mut self,
        tables: &Tables,
        long_polls: &LongPolls,
        group: &GroupView,
        available: &Available,
        deadline: Millis,
    ) {
        let node = tables.throttles.node();
        let until = deadline.min(node.now().plus(RECHECK_MS));
        let _parked = long_polls.park();
        let limit = group.limit();
        match limit.rate.filter(|_| !limit.is_paused) {
            Some(rate) => self.portion = self.join(tables, group, rate, available).turn(until).await.map(Box::new),
            None => node.env.clock.sleep(Duration::from_millis(until.since(node.now()).max(1))).await,
        }
    }

    /// The size of the portion that [`Gate::admit`] has taken, if the group has a rate.
    #[inline]
    pub(crate) fn portion(&self) -> Option<u32> {
        self.portion.as_ref().map(|portion| portion.messages())
    }

    /// Counts what a read has delivered against the group's rate. The next read needs another [`Gate::admit`].
    #[inline]
    pub(crate) fn on_read(&mut self, delivered: u32) {
        if let Some(portion) = self.portion.take() {
            portion.spend(delivered);
        }
    }

    fn join(&self, tables: &Tables, group: &GroupView, rate: u32, available: &Available) -> Place {
        let Available { queue, messages, backlog } = available;
        let wish = Wish { queue: queue.clone(), arrived: self.arrived, messages: *messages, backlog: *backlog };
        let place = tables.throttles.join(group.name(), rate, wish);
        if tables.throttles.begin_sharing() {
            spawn(rate_exchange::run(Arc::downgrade(&tables.throttles)));
        }
        place
    }
}
