//! Checks that members receive a change of their replica group promptly. A heartbeat is a long poll that such a change
//! ends, so a member need not wait for its next heartbeat.

use std::time::Duration;

use super::AT_ONCE;
use crate::checkers::Violation;
use crate::world::Verdict;

/// The time within which a member must receive a change. It is far more than a response takes on a LAN, and less than
/// the default `brokerHeartbeatInterval`.
const RECEIVED_WITHIN: Duration = Duration::from_millis(100);

/// Fails if the version that a member has `received` is behind the `newest` one, and that one's `age` exceeds
/// [`RECEIVED_WITHIN`].
pub(super) fn is_received_in_time(member: &str, received: u64, newest: u64, age: Duration) -> Verdict {
    if received >= newest || age <= RECEIVED_WITHIN {
        return Ok(());
    }
    Err(Violation::new(
        AT_ONCE,
        format!("{member} knows version {received}, {age:.3?} after version {newest} was applied"),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::inspect::judges;

    #[test]
    fn members_hear_of_a_change_at_once() {
        judges(
            |&(received, newest, age_ms)| {
                is_received_in_time("member", received, newest, Duration::from_millis(age_ms))
            },
            &[
                ((0, 1, 150), "it has not heard of the adoption"),
                ((1, 2, 249), "it waits for the end of its heartbeat"),
                ((1, 2, 101), "it is just too late"),
                ((1, 4, 150), "it has missed several versions"),
                ((3, 4, 5_000), "it never hears of the last one"),
            ],
            &[
                ((1, 2, 0), "the version is applied at this moment"),
                ((1, 2, 100), "the response may be on its way"),
                ((1, 4, 10), "several versions follow each other closely"),
                ((2, 2, 1), "it has heard at once"),
                ((2, 2, 5_000), "nothing has changed since"),
            ],
        );
    }
}
