//! [`ConsumerStatus`], and the rule by which a consumer's failures reach the log.

use std::time::Duration;

use super::error::Error;
use crate::proto::remoting::response;

/// A failure is reported once it has lasted this long. An election or a restart is usually over sooner.
const LASTING: Duration = Duration::from_secs(3);
/// The response codes that persist until an operator fixes their cause.
const PERMANENT_REFUSALS: [i32; 5] = [
    response::NO_PERMISSION,
    response::SUBSCRIPTION_GROUP_NOT_EXIST,
    response::SUBSCRIPTION_PARSE_FAILED,
    response::REQUEST_CODE_NOT_SUPPORTED,
    response::INVALID_PARAMETER,
];

/// Whether a consumer can do its work, for a readiness probe. Each consumer's `status` returns it without a request.
///
/// A failure that lasts 3 s is also logged once as a warning, and so is its end. A refusal that needs an operator, such
/// as a missing right, is logged at once.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConsumerStatus {
    /// Nothing fails. A member that has no queue, because the others have them all, is ready too.
    Ready,
    /// The last attempt at some of its work has failed. The consumer retries it, and goes on with the rest.
    /// [`Error::NoRoute`] means that a subscribed topic does not exist yet, or that all its brokers are down.
    Failing(Error),
    /// Its client was closed.
    Closed,
}

impl ConsumerStatus {
    /// Whether this is [`ConsumerStatus::Ready`].
    pub fn is_ready(&self) -> bool {
        *self == ConsumerStatus::Ready
    }
}

/// The failure that most needs an operator: a permanent refusal first, and a missing topic last.
pub(super) fn gravest(failures: impl IntoIterator<Item = Error>) -> Option<Error> {
    failures.into_iter().min_by_key(|error| (!is_permanent(error), matches!(error, Error::NoRoute { .. })))
}

/// Whether a broker will repeat this refusal until an operator fixes its cause.
pub(super) fn is_permanent(error: &Error) -> bool {
    error.code().is_some_and(|code| PERMANENT_REFUSALS.contains(&code))
}

/// Follows a consumer's status, so that each outage gets one warning at its start and one at its end.
#[derive(Debug, Default)]
pub(super) struct Outage {
    /// When the status began to be `Failing`, in monotonic time.
    began: Option<Duration>,
    is_reported: bool,
}

impl Outage {
    /// Takes note of the status at monotonic time `now`, and logs what is new.
    pub fn observe(&mut self, group: &str, status: &ConsumerStatus, now: Duration) {
        match status {
            ConsumerStatus::Failing(error) => {
                let lasted = now.saturating_sub(*self.began.get_or_insert(now));
                if !self.is_reported && (lasted >= LASTING || is_permanent(error)) {
                    self.is_reported = true;
                    tracing::warn!(group, "the consumer is failing, and keeps retrying: {error}");
                }
            }
            ConsumerStatus::Ready => {
                if std::mem::take(self).is_reported {
                    tracing::warn!(group, "the consumer works again");
                }
            }
            ConsumerStatus::Closed => {}
        }
    }

    /// Whether the current outage was logged.
    pub fn is_reported(&self) -> bool {
        self.is_reported
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(code: i32) -> Error {
        Error::Refused { address: "a:1".into(), code, reason: None, remark: "no".into() }
    }

    #[test]
    fn only_a_failure_that_lasts_or_needs_an_operator_is_reported() {
        let busy = ConsumerStatus::Failing(refused(response::SYSTEM_BUSY));
        let denied = ConsumerStatus::Failing(refused(response::NO_PERMISSION));
        let ready = ConsumerStatus::Ready;
        let mut outage = Outage::default();
        for (second, status, is_reported) in [
            (10, &busy, false),
            (12, &busy, false),
            (12, &ready, false),
            (13, &busy, false),
            (16, &busy, true),
            (17, &ready, false),
            (18, &denied, true),
        ] {
            outage.observe("g", status, Duration::from_secs(second));
            assert_eq!(outage.is_reported(), is_reported, "at {second} s");
        }
    }

    #[test]
    fn the_status_shows_the_failure_that_most_needs_an_operator() {
        let missing = Error::NoRoute { topic: "T".into() };
        let busy = refused(response::SYSTEM_BUSY);
        let denied = refused(response::NO_PERMISSION);
        assert_eq!(gravest([missing.clone(), busy.clone()]), Some(busy.clone()));
        assert_eq!(gravest([missing, busy, denied.clone()]), Some(denied));
    }
}
