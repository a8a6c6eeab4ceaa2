//! Computes the target offset of a reset (INVOKE_BROKER_TO_RESET_OFFSET).

use crate::broker::BrokerError;

/// The requested target of an offset reset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResetRequest {
    /// Reset to the end of the queue (`timestamp` −1).
    Latest,
    /// Reset to the first message at or after a time.
    AtTime {
        /// The offset that the store's search by time found.
        found: i64,
    },
    /// Reset to this offset.
    Offset(i64),
}

impl ResetRequest {
    /// Whether the reset's target would differ if the messages in `max..stored_end`, which are stored but not yet
    /// visible to consumers, were confirmed.
    pub(crate) fn awaits_confirmation(self, max: i64, stored_end: i64) -> bool {
        let reaches_the_end = match self {
            ResetRequest::Latest => true,
            ResetRequest::AtTime { found } => found >= max,
            ResetRequest::Offset(offset) => offset > max && offset <= stored_end.saturating_add(1),
        };
        reaches_the_end && max < stored_end
    }
}

/// The target offset of a reset in a queue that holds `min..max`. RocketMQ accepts a requested offset of max + 1; it is
/// treated as max, so that a group that is reset to "now" has a lag of 0.
pub fn reset_target(request: ResetRequest, min: i64, max: i64) -> Result<i64, BrokerError> {
    match request {
        ResetRequest::Latest => Ok(max),
        ResetRequest::AtTime { found } => Ok(found.clamp(min, max.max(min))),
        ResetRequest::Offset(offset) if (min..=max.saturating_add(1)).contains(&offset) => Ok(offset.min(max)),
        ResetRequest::Offset(offset) => Err(BrokerError::ResetOffsetOutOfRange { offset, min, max }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Regression test: a reset to "now" left a lag of 1.
    #[test]
    fn now_is_behind_the_last_message() {
        assert_eq!(reset_target(ResetRequest::Latest, 0, 10), Ok(10));
        assert_eq!(reset_target(ResetRequest::AtTime { found: 10 }, 0, 10), Ok(10));
        assert_eq!(reset_target(ResetRequest::Offset(11), 0, 10), Ok(10));
    }

    #[test]
    fn only_a_reset_into_unconfirmed_messages_waits_for_them() {
        use ResetRequest::{AtTime, Latest, Offset};
        let requests = [Latest, AtTime { found: 4 }, Offset(5), AtTime { found: 3 }, Offset(4), Offset(99)];
        assert_eq!(requests.map(|it| it.awaits_confirmation(4, 10)), [true, true, true, false, false, false]);
        assert_eq!(requests.map(|it| it.awaits_confirmation(4, 4)), [false; 6]);
    }

    #[test]
    fn offsets_outside_the_queue_are_refused() {
        for offset in [-1, 4, 12, i64::MAX, i64::MIN] {
            let refused = BrokerError::ResetOffsetOutOfRange { offset, min: 5, max: 10 };
            assert_eq!(reset_target(ResetRequest::Offset(offset), 5, 10), Err(refused));
        }
        assert_eq!(reset_target(ResetRequest::Offset(5), 5, 10), Ok(5));
    }
}
