//! When a broker asks a producer about a transaction: not before its timeout, then in every round, and never needlessly.

use std::ops::Range;

use super::account::Transaction;
use crate::checkers::Violation;
use crate::kit::transactions::sellers::Talk;
use crate::world::Verdict;

/// Exempt: a transaction that may be open after a fault of its broker's clock.
const NOT_EARLY: &str = "back-checks are not early";
/// The 12 s after a fault are exempt. So are poor networks, swarms and the library's producer, also from the next two.
const IN_TIME: &str = "back-checks come once a round";
/// Transactions within 32 s of a fault are exempt from this checker and the next.
const HEARD: &str = "only back-checks that are sent count";
const NEEDED: &str = "a decided transaction is not checked";

/// What a LAN and a steady disk may add to any step, in milliseconds.
const SLACK_MS: i64 = 300;
/// After a fault, a producer has a new connection and has sent a heartbeat within this time.
const RECONNECT_MS: i64 = 12_000;
/// For so much longer a broker may send back-checks into a connection that is dead.
const HALF_OPEN_MS: i64 = 20_000;

/// The schedule of one broker, in milliseconds of its wall clock.
#[derive(Debug)]
pub(super) struct Schedule {
    /// `transactionTimeOut`
    pub timeout_ms: i64,
    /// `transactionCheckInterval`
    pub interval_ms: i64,
    /// When faults were on, in the order of their beginnings.
    pub faults: Vec<Range<i64>>,
}

impl Schedule {
    /// Holds under every fault but those of clocks.
    pub fn is_not_early(&self, transaction: &Transaction) -> Verdict {
        let Some((first, _)) = transaction.checks.first() else { return Ok(()) };
        let age = first - transaction.prepared_at;
        let wait = self.wait_ms(transaction);
        // The wall clock and the monotonic clock are rounded separately.
        if age + 2 >= wait {
            return Ok(());
        }
        Err(Violation::new(NOT_EARLY, format!("{} was checked after {age} ms, not {wait}", transaction.message)))
    }

    /// Each back-check, and giving up, comes in the first round in which it may. A fault postpones that.
    pub fn is_not_late(&self, transaction: &Transaction) -> Verdict {
        let wait = self.wait_ms(transaction);
        let round = self.interval_ms + SLACK_MS;
        let mut deadline = transaction.prepared_at + wait + round;
        for at in transaction.checks.iter().map(|(at, _)| *at).chain(transaction.ended_at) {
            for fault in &self.faults {
                if fault.start <= deadline && transaction.prepared_at <= fault.end + RECONNECT_MS {
                    // After a restart the age counts from the newest half message.
                    deadline = deadline.max(fault.end + RECONNECT_MS + wait + round);
                }
            }
            if at > deadline {
                let message = transaction.message;
                let late = at - deadline;
                return Err(Violation::new(IN_TIME, format!("{message} stayed unchecked for {late} ms too long")));
            }
            deadline = at + round;
        }
        Ok(())
    }

    /// A transaction that met no fault is checked once a round, audibly, and only until it is decided.
    pub fn is_exact(&self, transaction: &Transaction, talk: Talk) -> Verdict {
        let Transaction { message, prepared_at, checks, ended_at, .. } = transaction;
        let meets = |fault: &Range<i64>| {
            ended_at.is_none_or(|end| fault.start <= end + SLACK_MS)
                && *prepared_at <= fault.end + RECONNECT_MS + HALF_OPEN_MS
        };
        if self.faults.iter().any(meets) {
            return Ok(());
        }
        if let Some(gap) =
            checks.windows(2).map(|two| two[1].0 - two[0].0).find(|gap| gap + SLACK_MS < self.interval_ms)
        {
            return Err(Violation::new(IN_TIME, format!("{message} was checked twice within {gap} ms")));
        }
        let counted = checks.last().map_or(0, |(_, count)| *count as usize);
        if (checks.len(), talk.asked) != (counted, counted) {
            let stored = checks.len();
            let asked = talk.asked;
            let finding = format!("{message} has {stored} back-checks stored, {counted} counted and {asked} received");
            return Err(Violation::new(HEARD, finding));
        }
        match (talk.told_at, ended_at) {
            (Some(told), Some(ended)) if ended - told > SLACK_MS => {
                Err(Violation::new(NEEDED, format!("{message} stayed open for {} ms after its decision", ended - told)))
            }
            _ => Ok(()),
        }
    }

    fn wait_ms(&self, transaction: &Transaction) -> i64 {
        transaction.immunity_ms.unwrap_or(self.timeout_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A half message at 0 s, a timeout of 6 s, rounds of 10 s. All times are seconds.
    fn judge(checks: &[i64], ended: i64, asked: usize, told: Option<i64>, fault: Option<i64>) -> Verdict {
        let faults = fault.map(|at| at * 1_000..at * 1_000 + 500).into_iter().collect();
        let schedule = Schedule { timeout_ms: 6_000, interval_ms: 10_000, faults };
        let checks = checks.iter().zip(1..).map(|(at, count)| (at * 1_000, count)).collect();
        let transaction = Transaction { checks, ended_at: Some(ended * 1_000), ..Transaction::default() };
        schedule.is_not_early(&transaction)?;
        schedule.is_not_late(&transaction)?;
        schedule.is_exact(&transaction, Talk { asked, told_at: told.map(|at| at * 1_000) })
    }

    #[test]
    fn checks_off_the_schedule_are_rejected() {
        assert!(judge(&[5], 5, 1, None, Some(1)).is_err(), "early, which no crash excuses");
        assert!(judge(&[17], 17, 1, None, None).is_err(), "the first one is late");
        assert!(judge(&[6, 26], 26, 2, None, None).is_err(), "a round is left out");
        assert!(judge(&[6, 26], 26, 2, None, Some(20)).is_err(), "the fault came after the missing round");
        assert!(judge(&[6, 60], 60, 2, None, Some(7)).is_err(), "long after the fault");
        assert!(judge(&[6, 7], 7, 2, None, None).is_err(), "twice in a round");
        assert!(judge(&[6, 16], 26, 1, None, None).is_err(), "one was counted and not sent");
        assert!(judge(&[6], 6, 1, Some(1), None).is_err(), "the decision was dropped");
    }

    #[test]
    fn checks_on_the_schedule_are_accepted() {
        assert_eq!(judge(&[], 1, 0, Some(1), None), Ok(()));
        assert_eq!(judge(&[6], 6, 1, Some(6), None), Ok(()));
        assert_eq!(judge(&[16, 26], 36, 2, None, None), Ok(()));
        assert_eq!(judge(&[6, 30], 30, 1, Some(6), Some(6)), Ok(()));
        assert_eq!(judge(&[25], 25, 1, None, Some(2)), Ok(()));
    }
}
