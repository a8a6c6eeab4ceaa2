//! Counts the messages that retention deleted before a consumer group had read them. Offsets cannot show that, because
//! a running consumer skips the gap at once.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::env::Millis;

/// A loss is reported for a day.
const KEPT_MS: u64 = 86_400_000;
/// The most groups that a warning lists by name.
const NAMED_MAX: usize = 3;

/// The counts of messages that retention deleted unread. It has no more entries than the offset table, plus one for
/// each lite group and lite topic. Times are monotonic.
#[derive(Debug, Default)]
pub(crate) struct Losses {
    /// The losses by group and topic.
    all: BTreeMap<(Arc<str>, Arc<str>), Loss>,
}

#[derive(Debug, Default)]
struct Loss {
    messages: i64,
    last: Millis,
    counted_to: BTreeMap<Sequence, i64>,
}

/// A sequence of messages with its own offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Sequence {
    Queue(i32),
    /// One incarnation of a lite topic: from its first message until it expires or is deleted.
    Incarnation(u64),
}

impl Losses {
    /// Records that a group is at offset `unread.start`, while the oldest remaining message is at `unread.end`. Returns
    /// how many of the lost messages were not counted before.
    pub(crate) fn add(
        &mut self,
        of: (Arc<str>, Arc<str>),
        sequence: Sequence,
        unread: std::ops::Range<i64>,
        now: Millis,
    ) -> i64 {
        let loss = self.all.entry(of).or_default();
        let counted_to = loss.counted_to.entry(sequence).or_default();
        let new = (unread.end - unread.start.max(*counted_to)).max(0);
        *counted_to = match sequence {
            Sequence::Queue(_) => unread.end,
            // A receive request may report a part of a range that was already counted, so never move back.
            Sequence::Incarnation(_) => unread.end.max(*counted_to),
        };
        if new > 0 {
            loss.messages = new + if loss.is_recent(now) { loss.messages } else { 0 };
            loss.last = now;
        }
        new
    }

    /// The offset after the last message that a group is known to have lost in one incarnation of a lite topic.
    pub(crate) fn lost_below(&self, of: &(Arc<str>, Arc<str>), incarnation: u64) -> u64 {
        self.all
            .get(of)
            .and_then(|loss| loss.counted_to.get(&Sequence::Incarnation(incarnation)))
            .map_or(0, |end| *end as u64)
    }

    /// Forgets lite topic incarnations that have ended. Their lost messages stay in the count.
    pub(crate) fn end_incarnations(&mut self, of: &(Arc<str>, Arc<str>), incarnations: impl Iterator<Item = u64>) {
        if let Some(loss) = self.all.get_mut(of) {
            incarnations.for_each(|incarnation| _ = loss.counted_to.remove(&Sequence::Incarnation(incarnation)));
        }
    }

    /// Forgets the groups and topics that are gone.
    pub(crate) fn retain(&mut self, exist: impl Fn(&str, &str) -> bool) {
        self.all.retain(|(group, topic), _| exist(group, topic));
    }

    pub(crate) fn of(&self, group: &str, topic: &str, now: Millis) -> i64 {
        self.all.get(&(group.into(), topic.into())).filter(|loss| loss.is_recent(now)).map_or(0, |loss| loss.messages)
    }

    pub(crate) fn warning(&self, now: Millis) -> Option<String> {
        let mut recent = Vec::from_iter(self.all.iter().filter(|(_, loss)| loss.is_recent(now)));
        recent.sort_by_key(|(_, loss)| -loss.messages);
        let named = recent
            .iter()
            .take(NAMED_MAX)
            .map(|((group, topic), loss)| format!("{} of {topic} for group {group}", loss.messages));
        let more = recent.get(NAMED_MAX).map(|_| format!("and more in {} other cases", recent.len() - NAMED_MAX));
        let list = Vec::from_iter(named.chain(more)).join(", ");
        (!recent.is_empty())
            .then(|| format!("retention has deleted unread messages: {list}; see `metaq group explain`"))
    }
}

impl Loss {
    fn is_recent(&self, now: Millis) -> bool {
        self.messages > 0 && now.since(self.last) < KEPT_MS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_message_counts_once_and_for_a_day() {
        let mut losses = Losses::default();
        let mut add = |unread| losses.add(("g".into(), "T".into()), Sequence::Queue(0), unread, Millis(0));
        assert_eq!([add(2..10), add(2..10), add(2..15), add(20..21)], [8, 0, 5, 1]);
        assert_eq!([KEPT_MS - 1, KEPT_MS].map(|now| losses.of("g", "T", Millis(now as i64))), [14, 0]);
        let later = Millis(2 * KEPT_MS as i64);
        losses.retain(|_, _| true);
        assert_eq!(losses.add(("g".into(), "T".into()), Sequence::Queue(0), 20..23, later), 2);
        assert_eq!(losses.of("g", "T", later), 2);
    }
}
