//! The retry policy of a send: whether to retry, after which pause, and with which timeout.

use std::time::Duration;

use crate::proto::remoting::response;

/// The pause before a retry at the same broker. The n-th retry waits n times as long.
const PAUSE: Duration = Duration::from_millis(100);
/// The least remaining time with which a failed send is retried. Without it, attempts that do not count (see
/// `Attempts::refund`) would halve the remaining time forever.
const TIME_MIN: Duration = Duration::from_millis(1);

/// What a failed attempt says about its message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Failure {
    /// The message was certainly not stored.
    NotStored,
    /// The message may be stored.
    Unknown,
    /// Trying again cannot help.
    Final,
}

/// Whether a response code guarantees that nothing was stored, so that an ordered send may be retried.
pub fn certainly_not_stored(code: i32) -> bool {
    matches!(
        code,
        response::SYSTEM_BUSY
            | response::SERVICE_NOT_AVAILABLE
            | response::NO_PERMISSION
            | response::TOPIC_NOT_EXIST
            | response::GO_AWAY
            | response::MESSAGE_ILLEGAL
            | response::INVALID_PARAMETER
    )
}

/// The attempts of one send. Times are of a monotonic clock.
#[derive(Clone, Copy, Debug)]
pub struct Attempts {
    left: u32,
    made: u32,
    deadline: Duration,
    /// Whether the send must go to one queue. It is then not retried after an unknown outcome, which could duplicate or
    /// reorder it.
    fixed: bool,
}

impl Attempts {
    /// At most `1 + retries` attempts, all of them before `deadline`.
    pub fn new(retries: u32, deadline: Duration, fixed: bool) -> Attempts {
        Attempts { left: retries.saturating_add(1), made: 0, deadline, fixed }
    }

    /// Starts an attempt and returns its timeout, or `None` if no time or attempt is left. If a retry could go to
    /// another broker, the attempt gets only half of the remaining time, in case this broker hangs.
    pub fn begin(&mut self, now: Duration, other_brokers: bool) -> Option<Duration> {
        let time = self.deadline.saturating_sub(now);
        if self.left == 0 || time.is_zero() {
            return None;
        }
        self.left -= 1;
        self.made += 1;
        Some(if self.left > 0 && other_brokers && !self.fixed { time / 2 } else { time })
    }

    /// Stops counting the last attempt, which reached no master. It has used up only time.
    pub(crate) fn refund(&mut self) {
        self.left = self.left.saturating_add(1);
        self.made = self.made.saturating_sub(1);
    }

    /// Returns the pause before the retry of a failed attempt, or `None` if the send must not be retried.
    pub fn failed(&self, failure: Failure, now: Duration, other_brokers: bool) -> Option<Duration> {
        let again = match failure {
            Failure::NotStored => true,
            Failure::Unknown => !self.fixed,
            Failure::Final => false,
        };
        let time = self.deadline.saturating_sub(now);
        if !again || self.left == 0 || time < TIME_MIN {
            return None;
        }
        Some(if other_brokers && !self.fixed { Duration::ZERO } else { (PAUSE * self.made.max(1)).min(time / 2) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// The first attempt must not use up the whole timeout.
    #[test]
    fn a_hanging_broker_leaves_time_for_the_others() {
        let mut attempts = Attempts::new(2, 4 * SECOND, false);
        assert_eq!(attempts.begin(Duration::ZERO, true), Some(2 * SECOND));
        assert_eq!(attempts.failed(Failure::Unknown, 2 * SECOND, true), Some(Duration::ZERO));
        assert_eq!(attempts.begin(2 * SECOND, true), Some(SECOND));
        assert_eq!(attempts.begin(3 * SECOND, true), Some(SECOND), "the last takes all that is left");
        assert_eq!(attempts.failed(Failure::NotStored, 3 * SECOND, true), None);
        assert_eq!(attempts.begin(3 * SECOND, true), None);
    }

    #[test]
    fn a_lone_broker_gets_all_the_time_and_a_pause() {
        let mut attempts = Attempts::new(2, 4 * SECOND, false);
        assert_eq!(attempts.begin(Duration::ZERO, false), Some(4 * SECOND));
        assert_eq!(attempts.failed(Failure::NotStored, SECOND, false), Some(PAUSE));
        assert_eq!(attempts.begin(SECOND, false), Some(3 * SECOND));
        assert_eq!(attempts.failed(Failure::NotStored, 2 * SECOND, false), Some(2 * PAUSE));
        assert_eq!(attempts.failed(Failure::Final, 2 * SECOND, false), None);
        assert_eq!(attempts.failed(Failure::NotStored, 4 * SECOND, false), None, "no time left");
    }

    #[test]
    fn attempts_that_do_not_count_end_at_the_deadline() {
        let mut attempts = Attempts::new(2, SECOND, false);
        let mut now = Duration::ZERO;
        let has_ended = (0..100).any(|_| {
            attempts.begin(now, false);
            attempts.refund();
            attempts.failed(Failure::NotStored, now, false).map(|pause| now += pause).is_none()
        });
        assert!(has_ended && SECOND - now < TIME_MIN);
    }

    #[test]
    fn an_ordered_message_is_repeated_only_if_it_was_not_stored() {
        let mut attempts = Attempts::new(2, 4 * SECOND, true);
        assert_eq!(attempts.begin(Duration::ZERO, true), Some(4 * SECOND));
        assert_eq!(attempts.failed(Failure::Unknown, SECOND, true), None);
        assert_eq!(attempts.failed(Failure::NotStored, SECOND, true), Some(PAUSE));
        assert!(certainly_not_stored(2) && !certainly_not_stored(1));
    }
}
