//! Records when load balancers have requested `/masterz`, the health check by which they find the master. A balancer
//! sends no client connections to a slave, so these requests are the only evidence that it can reach the slave.

use std::collections::{BTreeMap, VecDeque};

use crate::env::Millis;
use crate::proto::body::peers::{BalancerCheck, Checker};

/// The number of health checks kept for each source of `/masterz` requests: enough to distinguish a load balancer from
/// a person, and to show the balancer's check interval.
const SERIES: usize = 4;
/// The most sources of `/masterz` requests that are tracked. Beyond this, the one that has been silent for longest is
/// forgotten.
#[cfg(feature = "operations")]
const CHECKERS_MAX: usize = 64;

/// The recent health checks of each load balancer. Times are monotonic.
pub(crate) struct BalancerChecks {
    since: Millis,
    /// The arrival times of each checker's last health checks, newest first.
    arrivals: BTreeMap<Checker, VecDeque<Millis>>,
}

impl BalancerChecks {
    pub(crate) fn new(now: Millis) -> BalancerChecks {
        BalancerChecks { since: now, arrivals: BTreeMap::new() }
    }

    #[cfg(feature = "operations")]
    pub(crate) fn on_check(&mut self, checker: Checker, now: Millis) {
        let arrivals = self.arrivals.entry(checker).or_default();
        arrivals.push_front(now);
        arrivals.truncate(SERIES);
        let oldest = self.arrivals.iter().min_by_key(|(_, arrivals)| arrivals[0]).map(|(checker, _)| *checker);
        if let Some(oldest) = oldest.filter(|_| self.arrivals.len() > CHECKERS_MAX) {
            self.arrivals.remove(&oldest);
        }
    }

    pub(crate) fn listened_ms(&self, now: Millis) -> u64 {
        now.since(self.since)
    }

    pub(crate) fn report(&self, now: Millis) -> Vec<BalancerCheck> {
        let check = |(checker, arrivals): (&Checker, &VecDeque<Millis>)| BalancerCheck {
            checker: *checker,
            silent_ms: now.since(arrivals[0]),
            series_ms: arrivals.get(SERIES - 1).map(|first| now.since(*first)),
        };
        self.arrivals.iter().map(check).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn checker(number: u8) -> Checker {
        Checker { from: [192, 0, 2, number].into(), is_for_any: false }
    }

    #[test]
    fn a_series_takes_four_checks() {
        let mut checks = BalancerChecks::new(Millis(0));
        let series = [100, 200, 300, 400, 500].map(|at| {
            checks.on_check(checker(1), Millis(at));
            checks.report(Millis(at + 10))[0].series_ms
        });
        assert_eq!(series, [None, None, None, Some(310), Some(310)]);
        assert_eq!(checks.arrivals[&checker(1)].len(), SERIES, "a balancer checks for ever");
    }

    #[test]
    fn the_longest_silent_checker_makes_room() {
        let mut checks = BalancerChecks::new(Millis(0));
        (0..100).for_each(|number| checks.on_check(checker(number), Millis(number.into())));
        let report = checks.report(Millis(100));
        assert_eq!((report.len(), report[0].checker), (CHECKERS_MAX, checker(36)));
    }
}
