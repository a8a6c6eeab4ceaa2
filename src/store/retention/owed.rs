//! Decides which segments stay because somebody waits for one of their messages (INV-RET-3).
//!
//! | who waits | its segment may be deleted |
//! | --- | --- |
//! | a consumer group | never |
//! | an abandoned group, or an operator, for a miss, an open dead letter or a given-up transaction | once it has expired, and the disk needs the room |
//! | the first group of a topic that has none | once it has expired |
//! | nobody, but the topic's `reserve.time` lasts | never |

use std::fmt;
use std::sync::Arc;

use super::Segment;
use crate::env::Millis;
use crate::proto::PhysicalOffset;

/// For whom messages are kept.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Waiter {
    Group(Arc<str>),
    /// A group that is not paused, and has had no member for `fileReservedTime`.
    Abandoned(Arc<str>),
    /// A group that cannot get the messages by itself: their queue is removed, or their send-back was refused.
    Missing(Arc<str>),
    DeadLetters,
    GivenUpTransactions,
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
}

impl Waiter {
    pub(crate) fn group(&self) -> Option<&str> {
        match self {
            Waiter::Group(group) | Waiter::Abandoned(group) | Waiter::Missing(group) => Some(group),
            _ => None,
        }
    }

    /// Whether it keeps a segment. `is_needed` says that the disk is at its limit unless that segment goes.
    fn keeps(&self, is_expired: bool, is_needed: bool) -> bool {
        match self {
            Waiter::Group(_) | Waiter::ReserveTime => true,
            Waiter::Abandoned(_) | Waiter::Missing(_) | Waiter::DeadLetters | Waiter::GivenUpTransactions => {
                !is_expired || !is_needed
            }
            Waiter::AnyReader => !is_expired,
        }
    }
}

/// Returns the index of the oldest segment that has to stay, and the holds that keep it, those of groups first. Segments
/// that were last written by `expired_by` have expired, and the disk needs the room of the first `needed`.
pub(crate) fn first_kept<'a>(
    holds: &'a [Hold],
    segments: &[Segment],
    expired_by: Millis,
    needed: usize,
) -> Option<(usize, Vec<&'a Hold>)> {
    segments.iter().enumerate().find_map(|(index, segment)| {
        // A hold that an earlier segment has outlived stands for the later messages of its queue too.
        let reached = holds.iter().filter(|hold| hold.position.0 < segment.base.0 + segment.len);
        let mut keeping =
            Vec::from_iter(reached.filter(|it| it.waiter.keeps(segment.modified <= expired_by, index < needed)));
        keeping.sort_by_key(|hold| (hold.waiter.group().is_none(), hold.waiter.group(), &*hold.topic));
        keeping.dedup_by_key(|hold| (&hold.waiter, &hold.topic));
        (!keeping.is_empty()).then_some((index, keeping))
    })
}

/// Says why the oldest segment stays, and how to free it.
impl fmt::Display for Hold {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Of the characters that a name may have, only this one means something to a shell.
        let word = |name: &str| if name.contains('|') { format!("'{name}'") } else { name.to_owned() };
        let topic = word(&self.topic);
        match &self.waiter {
            Waiter::Group(group) | Waiter::Abandoned(group) => write!(
                out,
                "retention keeps what group {group} has not consumed of {topic}; let it catch up, or drop that with \
                 `metaq group reset {group} {topic} --to end`",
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
                "retention keeps the open dead letters in {topic}; redrive or discard them while sends work, or drop them \
                 with `metaq topic delete {topic}`"
            ),
            Waiter::GivenUpTransactions => write!(
                out,
                "retention keeps given-up transactions; decide those of `metaq txn list` while sends work, or drop them with \
                 `keepUnreadMessages=false`"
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
        let hold = Hold { position: PhysicalOffset(10), topic: "T".into(), waiter: waiter.clone() };
        first_kept(&[hold], &segments, Millis(2), needed).map(|(index, _)| index)
    }

    #[test]
    fn only_expired_messages_are_released_and_none_of_a_group_in_use() {
        for (waiter, expected) in [
            (Waiter::Group("g".into()), [1, 1, 1]),
            (Waiter::ReserveTime, [1, 1, 1]),
            (Waiter::Abandoned("g".into()), [1, 2, 3]),
            (Waiter::DeadLetters, [1, 2, 3]),
            (Waiter::AnyReader, [3, 3, 3]),
        ] {
            assert_eq!([0, 2, 5].map(|needed| kept(&waiter, needed)), expected.map(Some), "{waiter:?}");
        }
    }

    #[test]
    fn the_command_that_frees_the_disk_can_be_pasted() {
        let hold = Hold { position: PhysicalOffset(0), topic: "a|b".into(), waiter: Waiter::Group("g".into()) };
        assert!(hold.to_string().ends_with("`metaq group reset g 'a|b' --to end`"), "{hold}");
    }
}
