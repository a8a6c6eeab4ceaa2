//! When a group begins: with the first heartbeat that subscribes it to a topic.

use super::{Call, Fact, Model, Name, Outcome, ABSENT};
use crate::checkers::Violation;
use crate::scenarios::Verdict;

/// INV-OFF-3. The model judges it at the master that took the heartbeat.
pub(crate) const BEGUN: &str = "a new group is owed all that is sent after it has subscribed";

impl Model {
    /// A response has shown the offset of the group that subscribes and never consumes.
    pub fn saw_start(&self, read: &Call, topic: Name, queue: u32, offset: i64) -> Verdict {
        let has_begun = |join: &&Call| {
            let is_seen =
                join.outcome == Outcome::Done && join.master == read.master && join.answered < read.shows_from();
            is_seen
                && self.is_surely(&Fact::Queues(topic), &(i64::from(queue) + 1..=i64::MAX), join)
                && !self.may_change(&Fact::Deletion(topic), join.asked, read.answered)
        };
        let fact = Fact::Subscription(topic);
        let joins = self.writers(&fact).map(|(join, _)| join);
        let Some(began) = joins.filter(has_begun).map(|join| join.answered).min() else { return Ok(()) };
        let object = |why: String| {
            Err(Violation::new(
                BEGUN,
                format!("a group subscribed to {topic:?} at {began:.3?}, but in queue {queue} {why}"),
            ))
        };
        if offset == ABSENT {
            return object("it has no offset".to_owned());
        }
        for (number, sent) in self.sent_to(topic.name).filter(|(_, sent)| began < self.calls[sent.call].asked) {
            if sent
                .places
                .iter()
                .any(|it| (it.broker, it.queue) == (topic.broker, queue) && (it.offset as i64) < offset)
            {
                return object(format!("its offset {offset} skips #{number}, which was sent later"));
            }
        }
        Ok(())
    }
}
