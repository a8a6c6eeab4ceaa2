//! The model's rule for where a new consumer group starts: it must get everything sent after its first heartbeat that
//! subscribes to the topic.

use super::{ABSENT, Call, Fact, Model, Name, Outcome};
use crate::checkers::Violation;
use crate::world::Verdict;

/// The name of the checker that a new consumer group skips no message sent after it subscribed (INV-OFF-3). It applies
/// only at the master that received the group's subscribing heartbeat.
pub(crate) const BEGUN: &str = "a new group is owed all that is sent after it has subscribed";

impl Model {
    /// Checks the offset that a response gave for the group that subscribes but never consumes. It must exist, and skip
    /// no message sent after the subscription.
    pub fn saw_start(&self, read: &Call, topic: Name, queue: u32, offset: i64) -> Verdict {
        let has_begun = |join: &&Call| {
            let is_seen =
                join.outcome == Outcome::Done && join.master == read.master && join.responded_at < read.shows_from();
            is_seen
                && self.is_surely(&Fact::Queues(topic), &(i64::from(queue) + 1..=i64::MAX), join)
                && !self.may_change(&Fact::Deletion(topic), join.requested_at, read.responded_at)
        };
        let fact = Fact::Subscription(topic);
        let joins = self.writers(&fact).map(|(join, _)| join);
        let Some(began) = joins.filter(has_begun).map(|join| join.responded_at).min() else { return Ok(()) };
        let object = |why: String| {
            Err(Violation::new(
                BEGUN,
                format!("a group subscribed to {topic:?} at {began:.3?}, but in queue {queue} {why}"),
            ))
        };
        if offset == ABSENT {
            return object("it has no offset".to_owned());
        }
        for (number, sent) in self.sent_to(topic.name).filter(|(_, sent)| began < self.calls[sent.call].requested_at) {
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
