//! Decides which segments stay because somebody waits for one of their messages (INV-RET-3).
//!
//! | who waits | its segment may be deleted |
//! | --- | --- |
//! | a consumer group | never |
//! | an abandoned group, or an operator, for a miss | once it has expired, and the disk needs the room |
//! | an operator, for a [parked](super::parked) message, or the broker, for a delayed, timed or half one | once the message is written again |
//! | the first group of a topic that has none | once it has expired |
//! | nobody, but the topic's `reserve.time` lasts | never |

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use super::Segment;
use crate::env::Millis;
use crate::proto::PhysicalOffset;

/// For whom messages are kept.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Waiter {
    Group(Arc<str>),
    Paused(Arc<str>),
    /// A group that is not paused, and has had no member for `fileReservedTime`.
    Abandoned(Arc<str>),
    /// A group that cannot get the messages by itself: their queue is removed, or their send-back was refused.
    Missing(Arc<str>),
    DeadLetters,
    GivenUpTransactions,
    /// The broker itself, which has yet to deliver or decide the messages.
    Broker,
    /// No group has a position in the topic. It may be yet to come, or broadcast.
    AnyReader,
    /// The topic's `reserve.time` covers the messages.
    ReserveTime,
}

/// The oldest message of a queue for which somebody waits.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Hold {
    pub position: PhysicalOffset,
    pub topic: Arc<str>,
    pub waiter: Waiter,
    /// Whether the message is in a lite topic of the parent `topic`.
    pub is_lite: bool,
}

impl Hold {
    pub(crate) fn new(position: PhysicalOffset, topic: Arc<str>, waiter: Waiter) -> Hold {
        Hold { position, topic, waiter, is_lite: false }
    }

    /// A hold that an earlier segment has outlived stands for the later messages of its queue too.
    fn keeps(&self, segment: &Segment, expired_by: Millis, is_needed: bool) -> bool {
        self.position < segment.end() && self.waiter.keeps(segment.modified <= expired_by, is_needed)
    }

    /// The warning for a hold of an abandoned group in the bucket, which has no limit that would end it.
    pub(crate) fn bucket_warning(group: &str, topic: &str) -> String {
        let (group, topic) = (word(group), word(topic));
        format!(
            "the bucket keeps expired messages of {topic} for group {group}, which nobody uses; let it catch up, or drop \
             them with `metaq group forget {group} {topic}`"
        )
    }
}

impl Waiter {
    pub(crate) fn group(&self) -> Option<&str> {
        match self {
            Waiter::Group(group) | Waiter::Paused(group) | Waiter::Abandoned(group) | Waiter::Missing(group) => {
                Some(group)
            }
            _ => None,
        }
    }

    /// Whether it keeps a segment. `is_needed` says that the disk is at its limit unless that segment goes.
    fn keeps(&self, is_expired: bool, is_needed: bool) -> bool {
        match self {
            Waiter::Group(_) | Waiter::Paused(_) | Waiter::ReserveTime => true,
            Waiter::DeadLetters | Waiter::GivenUpTransactions | Waiter::Broker => true,
            Waiter::Abandoned(_) | Waiter::Missing(_) => !is_expired || !is_needed,
            Waiter::AnyReader => !is_expired,
        }
    }
}

/// Returns the index of the oldest segment that has to stay. Segments that were last written by `expired_by` have expired,
/// and the disk needs the room of the first `needed`.
pub(crate) fn first_kept(holds: &[Hold], segments: &[Segment], expired_by: Millis, needed: usize) -> Option<usize> {
    (0..segments.len()).find(|index| holds.iter().any(|it| it.keeps(&segments[*index], expired_by, *index < needed)))
}

/// Returns up to `max` of the holds that keep `oldest` even at the disk's limit, those of groups first. A hold that yields
/// there stops no send.
pub(crate) fn blockers(holds: &[Hold], oldest: &Segment, expired_by: Millis, max: usize) -> Vec<Hold> {
    let mut first = BTreeMap::new();
    for hold in holds.iter().filter(|hold| hold.keeps(oldest, expired_by, true)) {
        let group = hold.waiter.group();
        first.entry((group.is_none(), group, &*hold.topic, &hold.waiter)).or_insert(hold);
        if first.len() > max {
            first.pop_last();
        }
    }
    first.into_values().cloned().collect()
}

/// Quotes a name for a shell. Of the characters that a name may have, only `|` means something there.
fn word(name: &str) -> String {
    if name.contains('|') { format!("'{name}'") } else { name.to_owned() }
}

/// Says why the oldest segment stays, and how to free it.
impl fmt::Display for Hold {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let topic = word(&self.topic);
        let drop = |group: &str| match self.is_lite {
            true => format!("metaq topic update {topic} --attribute lite.topic.expiration=MINUTES"),
            false => format!("metaq group reset {} {topic} --to end", word(group)),
        };
        match &self.waiter {
            Waiter::Group(group) | Waiter::Abandoned(group) => write!(
                out,
                "retention keeps what group {} has not consumed of {topic}; let it catch up, or drop that with `{}`",
                word(group),
                drop(group)
            ),
            Waiter::Paused(group) => write!(
                out,
                "retention keeps what group {group} has not consumed of {topic}; it is paused: run \
                 `metaq group resume {group}`, or drop that with `{}`",
                drop(group),
                group = word(group)
            ),
            Waiter::Missing(group) => write!(
                out,
                "retention keeps what group {group} has missed of {topic}; redeliver it while sends work, or drop it with \
                 `metaq group missed {group} --dismiss`",
                group = word(group)
            ),
            Waiter::DeadLetters => write!(
                out,
                "retention keeps the open dead letters in {topic} until it has written them again; if this lasts, add \
                 disk space, or export them and then drop them with `metaq topic delete {topic}`"
            ),
            Waiter::GivenUpTransactions => write!(
                out,
                "retention keeps given-up transactions; decide those of `metaq txn list` while sends work, or drop them with \
                 `keepUnreadMessages=false`"
            ),
            Waiter::Broker => write!(
                out,
                "retention keeps the waiting messages in {topic}, which it cannot write again yet; free or add disk space, \
                 and see the broker's log"
            ),
            Waiter::AnyReader => write!(
                out,
                "retention keeps the messages of {topic} until they expire, since no group commits there; drop them with \
                 `metaq topic delete {topic}`"
            ),
            Waiter::ReserveTime => write!(
                out,
                "retention keeps the messages of {topic} for its reserve.time; lower that with \
                 `metaq topic update {topic} --attribute reserve.time=HOURS`"
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first segment that stays of five, of which the oldest three have expired. The hold is in the second.
    fn kept(waiter: &Waiter, needed: usize) -> Option<usize> {
        let segments =
            [0, 1, 2, 3, 4].map(|n| Segment { base: PhysicalOffset(n * 10), len: 10, modified: Millis(n as i64) });
        let hold = Hold::new(PhysicalOffset(10), "T".into(), waiter.clone());
        first_kept(&[hold], &segments, Millis(2), needed)
    }

    #[test]
    fn only_expired_messages_are_released_and_none_of_a_group_in_use() {
        for (waiter, expected) in [
            (Waiter::Group("g".into()), [1, 1, 1]),
            (Waiter::ReserveTime, [1, 1, 1]),
            (Waiter::Abandoned("g".into()), [1, 2, 3]),
            (Waiter::Paused("g".into()), [1, 1, 1]),
            (Waiter::DeadLetters, [1, 1, 1]),
            (Waiter::GivenUpTransactions, [1, 1, 1]),
            (Waiter::Broker, [1, 1, 1]),
            (Waiter::Missing("g".into()), [1, 2, 3]),
            (Waiter::AnyReader, [3, 3, 3]),
        ] {
            assert_eq!([0, 2, 5].map(|needed| kept(&waiter, needed)), expected.map(Some), "{waiter:?}");
        }
    }

    #[test]
    fn the_command_that_frees_the_disk_can_be_pasted() {
        let hold = Hold::new(PhysicalOffset(0), "a|b".into(), Waiter::Group("g".into()));
        assert!(hold.to_string().ends_with("`metaq group reset g 'a|b' --to end`"), "{hold}");
    }
}
