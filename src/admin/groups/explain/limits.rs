//! Finds that a consumer group is paused, or that its rate is the cause of its lag.

use super::case::{Case, Queue, expiry, lag_of, waiting_in};
use super::{Cause, Finding};
use crate::admin::groups::limit::not_paused_at;
use crate::admin::text::Value::{Messages, Millis};
use crate::admin::text::{sentence, words};
use crate::broker::throttle::Limit;
use crate::proto::body::reports::GroupReport;

/// A rate counts as the cause if it has made a request wait within this time.
const HELD_LATELY_MS: i64 = 5_000;

fn limit_in(report: &GroupReport) -> Limit {
    report.config.as_ref().map(Limit::of).unwrap_or_default()
}

impl Case<'_> {
    fn report_of(&self, broker: &str) -> Option<&GroupReport> {
        self.reports.iter().find(|(name, _)| name == broker).map(|(_, report)| report)
    }

    pub(super) fn is_paused_at(&self, broker: &str) -> bool {
        self.report_of(broker).is_some_and(|report| limit_in(report).is_paused)
    }

    pub(super) fn paused(&self, queues: &[Queue<'_>]) -> Option<Finding> {
        if !self.reports.iter().any(|(_, report)| limit_in(report).is_paused) {
            return None;
        }
        let running = not_paused_at(self.reports);
        let (what, next) = if running.is_empty() {
            let resume = self.command(&words!("group resume {}", self.group));
            (sentence!("The group is paused."), sentence!("Let it go on with {0}.", resume))
        } else {
            (sentence!("The group is paused only in part."), sentence!("Pause it again, or resume it."))
        };
        let running = running.iter().map(|broker| sentence!("It is not paused at {0}.", broker));
        let evidence = running.chain(waiting_in(queues)).chain(expiry(queues, 1.0));
        Some(Finding::new(Cause::Paused, what, evidence, next))
    }

    /// Whether a lagging queue is held back only by the rate limit. It is not if no member reads it, or if its member
    /// has messages from it and does not finish them.
    pub(super) fn waits_for_rate(&self, queue: &Queue<'_>) -> bool {
        let is_held = |report: &GroupReport| {
            limit_in(report).rate.is_some() && report.held_by_rate_ms.is_some_and(|ms| ms < HELD_LATELY_MS)
        };
        let is_read = queue.at.is_shared || queue.at.owner.is_some();
        // A single pulled message may be finished, and only its commit be late.
        let finished_max = if queue.at.is_shared { 0 } else { 1 };
        let is_stuck = self.is_stalled(queue) && (queue.at.in_flight() > finished_max || queue.at.is_oldest_retried);
        is_read && !is_stuck && self.report_of(queue.broker).is_some_and(is_held)
    }

    /// The finding for a rate limit. `held` are those of the group's `queues` that the limit holds back.
    pub(super) fn rate_limit(&self, held: &[Queue<'_>], queues: &[Queue<'_>]) -> Option<Finding> {
        let rate = limit_in(self.report_of(held.first()?.broker)?).rate?;
        let lag = lag_of(queues);
        let what = sentence!(
            "The group is limited to {0} a second, and the lag is {1}.",
            Messages(rate.into()),
            Messages(lag)
        );
        let arriving: f64 = queues.iter().filter_map(|queue| queue.at.in_per_second).sum();
        let gain = f64::from(rate) - arriving;
        let outlook = if gain > 0.0 {
            sentence!("At that rate it catches up in about {0}.", Millis((1000.0 * lag as f64 / gain) as i64))
        } else {
            sentence!("Messages arrive faster than that, so it does not catch up.")
        };
        let ageing = if arriving > 0.0 { -gain / arriving } else { 0.0 };
        let evidence = [outlook].into_iter().chain(expiry(queues, ageing)).chain(waiting_in(held));
        let command = self.command(&words!("group update {} --rate N", self.group));
        Some(Finding::new(
            Cause::RateLimit,
            what,
            evidence,
            sentence!("Change the limit with {0}; 0 ends it.", command),
        ))
    }
}
