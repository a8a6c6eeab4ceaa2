//! Finds consumers that make progress but are too slow, and hot queues.

use super::case::{Case, Queue, expiry, lag_of, waiting_in};
use super::{Cause, Finding};
use crate::admin::text::Value::{Messages, Millis, Rate};
use crate::admin::text::{Sentence, sentence};

/// A hot queue has at least this share of its topic's lag, and `HOT_FACTOR` times the average load of the other queues.
const HOT_SHARE: f64 = 0.8;
const HOT_FACTOR: f64 = 3.0;

impl Case<'_> {
    /// The finding for consumers that progress but lag. `queues` are all of the group's queues.
    pub(super) fn slow(&self, queues: &[Queue<'_>]) -> Finding {
        let Some(trend) = Trend::of(queues) else {
            let what = sentence!("Cannot tell yet: the group is behind, and its members have only just begun.");
            return Finding::new(Cause::Unknown, what, waiting_in(queues), sentence!("Ask again in a few seconds."));
        };
        let (what, next) = match trend.catches_up_in_ms() {
            Some(millis) => (
                sentence!(
                    "The consumers are working off a backlog of {0}, and will catch up in about {1}.",
                    Messages(lag_of(queues)),
                    Millis(millis)
                ),
                sentence!("Wait, or add members or threads to catch up sooner."),
            ),
            None => (
                sentence!("The consumers are slower than the producers."),
                sentence!("Add members or threads, or make the listener faster."),
            ),
        };
        Finding::new(Cause::SlowConsumers, what, trend.evidence(queues).into_iter().chain(waiting_in(queues)), next)
    }
}

/// Reports `hot` if it is a hot queue. `all` are the queues of its topic.
pub(super) fn hot_queue(hot: &Queue<'_>, all: &[Queue<'_>]) -> Option<Finding> {
    let has_arrivals = all.iter().any(|queue| queue.at.in_per_second > Some(0.0));
    let load = |queue: &Queue<'_>| {
        if has_arrivals { queue.at.in_per_second.unwrap_or(0.0) } else { (queue.at.end - queue.at.begin) as f64 }
    };
    let total = all.iter().map(load).sum::<f64>();
    let others = all.len() as f64 - 1.0;
    let has_most = hot.at.lag() as f64 >= HOT_SHARE * lag_of(all) as f64;
    if others < 1.0 || !has_most || load(hot) < HOT_FACTOR * (total - load(hot)) / others {
        return None;
    }
    let percent = (100.0 * load(hot) / total).round() as i64;
    let one = std::slice::from_ref(hot);
    let what = sentence!(
        "The queue {0} gets {1}% of its topic's messages, more than its consumer keeps up with.",
        hot.name(),
        percent
    );
    let evidence = [hot.waiting()].into_iter().chain(Trend::of(one).into_iter().flat_map(|trend| trend.evidence(one)));
    let next =
        sentence!("Spread the producers' keys more evenly. More members do not help a queue that one member reads.");
    Some(hot.blamed_in(Finding::new(Cause::HotQueue, what, evidence, next)))
}

/// The arrival rate, consumption rate and lag of some queues. All three include messages that a filter leaves out.
struct Trend {
    arriving: f64,
    consumed: f64,
    lag: i64,
}

impl Trend {
    fn of(queues: &[Queue<'_>]) -> Option<Trend> {
        let arriving = queues.iter().filter_map(|queue| queue.at.in_per_second).sum();
        let consumed: f64 = queues.iter().filter_map(|queue| queue.at.out_per_second).sum();
        let lag = queues.iter().map(|queue| queue.at.lag() + queue.at.left_out).sum();
        (consumed > 0.0).then_some(Trend { arriving, consumed, lag })
    }

    fn catches_up_in_ms(&self) -> Option<i64> {
        (self.consumed > self.arriving).then(|| (1000.0 * self.lag as f64 / (self.consumed - self.arriving)) as i64)
    }

    fn evidence(&self, queues: &[Queue<'_>]) -> Vec<Sentence> {
        let rates = sentence!(
            "Each second, {0} messages arrive and {1} are consumed.",
            Rate(self.arriving),
            Rate(self.consumed)
        );
        let ageing = if self.arriving > 0.0 { 1.0 - self.consumed / self.arriving } else { 0.0 };
        [rates].into_iter().chain(expiry(queues, ageing)).collect()
    }
}
