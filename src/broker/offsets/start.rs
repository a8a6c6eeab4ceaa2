//! Decides from which time on a new consumer group receives a topic's messages (INV-OFF-3).

use crate::env::Millis;
use crate::proto::body::{ConsumeFromWhere, ConsumeType, ConsumerData, MessageModel};

/// A master hears of a subscription within this time, once it serves. It also bounds the old messages that a clock which is
/// behind can bring.
const LOOK_BACK_MS: i64 = 120_000;
/// In 2001. A version below this is a counter, not a time.
const TIME_MIN_MS: i64 = 1_000_000_000_000;
const NANOS_IN_MS: i64 = 1_000_000;

/// Whether the broker fixes the first offsets of this member's group. The other policies give the same offset whenever the client
/// applies them. Java's pull consumers report the last offset whatever their policy is, so they choose for themselves.
pub(crate) fn begins_at_subscription(member: &ConsumerData) -> bool {
    member.message_model == MessageModel::Clustering
        && member.consume_type != ConsumeType::ConsumeActively
        && member.consume_from_where == ConsumeFromWhere::ConsumeFromLastOffset
}

/// The time after which all messages are owed to a subscription; `None` for now. Clients use the time of a subscription as its
/// `version`: Go's in nanoseconds, the others in milliseconds.
pub(crate) fn owed_after(version: i64, wall: Millis) -> Option<Millis> {
    let ms = if version >= TIME_MIN_MS * NANOS_IN_MS { version / NANOS_IN_MS } else { version };
    (TIME_MIN_MS..wall.0).contains(&ms).then(|| Millis(ms).max(wall.plus(-LOOK_BACK_MS)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_counts_as_a_time_of_the_last_two_minutes() {
        let wall = Millis(1_800_000_000_000);
        let ago = |version| owed_after(version, wall).map(|time| wall.since(time));
        assert_eq!([wall.0 - 7, (wall.0 - 7) * NANOS_IN_MS].map(ago), [Some(7); 2]);
        assert_eq!(ago(wall.0 - 8 * 3_600_000), Some(120_000));
        assert_eq!([i64::MIN, 0, 1, wall.0, wall.0 + 5, i64::MAX].map(ago), [None; 6]);
    }
}
