//! Tracks when a broker process waited for its disk, and what else delayed it.
//!
//! The checkers' time bounds apply only to the time in which the disk was idle. They are thus tight on a fast disk, and
//! still hold on one that stalls.

use std::ops::RangeInclusive;
use std::time::Duration;

use super::Process;
use crate::trace::What;
use crate::world::{NodeId, PAUSED, REFUSED, World};

/// When one process had fsyncs or file allocations in progress.
#[derive(Clone, Debug, Default)]
pub(crate) struct Activity {
    running: usize,
    /// The periods in which at least one fsync or allocation was in progress. The last period may be open.
    busy: Vec<(Duration, Duration)>,
}

impl Activity {
    pub fn begin(&mut self, now: Duration) {
        if self.running == 0 {
            self.busy.push((now, Duration::MAX));
        }
        self.running += 1;
    }

    pub fn end(&mut self, now: Duration) {
        self.running -= 1;
        if let (0, Some((_, end))) = (self.running, self.busy.last_mut()) {
            *end = now;
        }
    }

    pub fn is_busy(&self) -> bool {
        self.running > 0
    }

    /// The time within `from..to` in which no fsync or allocation was in progress.
    pub fn idle(&self, from: Duration, to: Duration) -> Duration {
        let first = self.busy.partition_point(|(_, end)| *end <= from);
        let overlapping = self.busy[first..].iter().take_while(|(begin, _)| *begin < to);
        let busy: Duration = overlapping.map(|(begin, end)| to.min(*end).saturating_sub(from.max(*begin))).sum();
        to.saturating_sub(from).saturating_sub(busy)
    }
}

impl Process {
    /// True if the process was paused or had an append refused within `period`, or if one of its disk calls failed
    /// before the end of `period`.
    pub fn was_hindered(&self, world: &World, node: NodeId, period: RangeInclusive<Duration>) -> bool {
        let hindrances = world.noted(node, |noted| match noted.what {
            What::Paused | What::Resumed => period.contains(&noted.at).then_some(()),
            // These injected faults delay the process for up to 2 s: a refused append is retried after a backoff, and a
            // task is paused for a second at most.
            What::Mark if [PAUSED, REFUSED].contains(&&*noted.words) => {
                (noted.at <= *period.end() && *period.start() <= noted.at + Duration::from_secs(2)).then_some(())
            }
            What::DiskError | What::DiskFull | What::DiskSyncFailed | What::DiskSyncTellsOfAFailure => {
                (self.started_at..=*period.end()).contains(&noted.at).then_some(())
            }
            _ => None,
        });
        !hindrances.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn overlapping_calls_are_one_busy_period() {
        let mut activity = Activity::default();
        let ms = Duration::from_millis;
        activity.begin(ms(10));
        activity.begin(ms(15));
        activity.end(ms(20));
        activity.end(ms(30));
        activity.begin(ms(50));
        assert_eq!(activity.idle(ms(0), ms(40)), ms(20));
        assert_eq!(activity.idle(ms(12), ms(28)), ms(0));
        assert_eq!(activity.idle(ms(25), ms(90)), ms(20));
        assert_eq!(activity.idle(ms(40), ms(35)), ms(0));
    }
}
