//! Measures a consumer group's rate in a queue, and tracks which member pulls it.

use std::sync::Arc;

use crate::env::Millis;

/// The sampling window of consume rates. A rate covers one to two windows.
pub(crate) const PACE_WINDOW_MS: u64 = 30_000;
/// The commit interval of clients. Progress more recent than this may not be committed yet.
const COMMIT_MS: i64 = 5_000;
const SPAN_MIN_MS: u64 = 2_000;
/// A member that owns a queue pulls at least this often, because a long poll lasts 30 s at most.
const PULL_EVERY_MS: u64 = 35_000;
/// A member that has neither pulled nor committed for so long has given the queue up.
const OWNER_MS: u64 = 60_000;

/// Tracks a count of consumed messages over time, to compute a rate. `now` is monotonic time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pace {
    done: i64,
    moved_at: Millis,
    has_advanced: bool,
    /// The count at two earlier moments, the older first.
    samples: [(Millis, i64); 2],
}

impl Pace {
    pub(crate) fn new(done: i64, now: Millis) -> Pace {
        Pace { done, moved_at: now, has_advanced: false, samples: [(now, done); 2] }
    }

    #[inline]
    pub(crate) fn note(&mut self, done: i64, now: Millis) {
        if done == self.done {
            return;
        }
        self.has_advanced = done > self.done;
        if done < self.done {
            self.samples = [(now, done); 2];
        } else if now.since(self.moved_at) > 2 * PACE_WINDOW_MS {
            // The count stood still for over two windows. Attribute the new progress to the last window alone, and not
            // to the whole gap: a slow member reaches each of its queues only now and then.
            self.samples = [(now.plus(-(PACE_WINDOW_MS as i64)), self.done), (now, done)];
        } else if now.since(self.samples[1].0) >= PACE_WINDOW_MS {
            self.samples = [self.samples[1], (now, done)];
        }
        self.done = done;
        self.moved_at = now;
    }

    pub(crate) fn note_one_more(&mut self, now: Millis) {
        self.note(self.done + 1, now);
    }

    pub(crate) fn still_ms(&self, now: Millis) -> u64 {
        now.since(self.moved_at)
    }

    /// The time since the count last advanced; `None` if it never has, or last moved back.
    pub(crate) fn idle_ms(&self, now: Millis) -> Option<i64> {
        self.has_advanced.then(|| self.still_ms(now) as i64)
    }

    /// Messages consumed per second; `None` while the samples cover too short a time.
    pub(crate) fn per_second(&self, now: Millis) -> Option<f64> {
        if self.still_ms(now) > 2 * PACE_WINDOW_MS {
            return Some(0.0);
        }
        let (since, done) = self.samples[0];
        let span_ms = self.moved_at.max(now.plus(-COMMIT_MS)).since(since);
        (span_ms >= SPAN_MIN_MS).then(|| (self.done - done) as f64 * 1000.0 / span_ms as f64)
    }
}

/// The member that pulls a queue, and its rate. Commits count as activity too, because a member that its flow control
/// stops from pulling still commits.
#[derive(Debug)]
pub(crate) struct Activity {
    member: Arc<str>,
    seen_at: Millis,
    pub pace: Pace,
}

impl Activity {
    pub(super) fn new(member: &Arc<str>, committed: i64, now: Millis) -> Activity {
        Activity { member: Arc::clone(member), seen_at: now, pace: Pace::new(committed, now) }
    }

    #[inline]
    pub(super) fn on_pull(&mut self, member: &Arc<str>, now: Millis) {
        if self.member != *member {
            *self = Activity::new(member, self.pace.done, now);
        }
        self.seen_at = now;
    }

    /// Records a commit. The committing member replaces the recorded one only if that has been silent for
    /// [`PULL_EVERY_MS`], because a former owner of the queue may commit once more after a rebalance.
    #[inline]
    pub(super) fn on_commit(&mut self, member: &Arc<str>, committed: i64, now: Millis) {
        if self.member == *member || now.since(self.seen_at) > PULL_EVERY_MS {
            self.on_pull(member, now);
        }
        self.pace.note(committed, now);
    }

    pub(crate) fn owner(&self, now: Millis) -> Option<&Arc<str>> {
        (now.since(self.seen_at) <= OWNER_MS).then_some(&self.member)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_is_that_of_the_last_minute() {
        let mut pace = Pace::new(0, Millis(0));
        assert_eq!(pace.per_second(Millis(1_000)), None);
        (1..=24).for_each(|commit| pace.note(commit * 50, Millis(commit * 5_000)));
        assert_eq!(pace.per_second(Millis(124_000)), Some(10.0));
        (1..=12).for_each(|commit| pace.note(1_200 + commit * 5, Millis(120_000 + commit * 5_000)));
        assert_eq!((pace.per_second(Millis(180_000)), pace.still_ms(Millis(187_000))), (Some(1.0), 7_000));
        assert_eq!(pace.per_second(Millis(800_000)), Some(0.0));
        pace.note(1_290, Millis(900_000));
        assert_eq!(pace.per_second(Millis(900_000)), Some(1.0), "the pause counts as one window");
    }

    #[test]
    fn a_queue_belongs_to_its_puller_or_else_to_its_committer() {
        let [a, b] = ["a", "b"].map(Arc::<str>::from);
        let mut activity = Activity::new(&a, 0, Millis(0));
        activity.on_pull(&b, Millis(1_000));
        activity.on_commit(&a, 5, Millis(2_000));
        assert_eq!((activity.owner(Millis(61_000)), activity.owner(Millis(61_001))), (Some(&b), None));
        activity.on_commit(&a, 5, Millis(40_000));
        assert_eq!((activity.owner(Millis(41_000)), activity.pace.still_ms(Millis(41_000))), (Some(&a), 1_000));
    }
}
