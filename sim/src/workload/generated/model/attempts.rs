//! Which attempt a delivery is. Each delivery counts, and nothing else: no change of the invisible time, no peek, no refused
//! or empty receive, and no restart.

use std::time::Duration;

use super::{Call, Delivery, Model, Outcome};
use crate::checkers::Violation;
use crate::scenarios::Verdict;

/// INV-POP-5. A receive without a clear response may count. A FIFO message behind another of its batch need not.
pub(super) const COUNTED: &str = "each delivery counts as one attempt, and nothing else does";

/// What a receive asks for.
#[derive(Clone, Copy)]
pub(crate) struct Source {
    pub group: &'static str,
    pub topic: &'static str,
    /// It may go to any broker, and need not report that one has failed.
    pub is_grpc: bool,
}

impl Model {
    /// `new` is not among the deliveries yet.
    pub(super) fn judge_attempt(&self, new: &Delivery) -> Verdict {
        let mut least = 1;
        let mut most = 1 + self.deliveries_since(Duration::ZERO, new);
        for old in self.deliveries.iter().filter(|old| old.has_message_of(new)) {
            if old.call.answered < new.call.asked && self.stands(old, &new.call) && !self.is_behind_another(old) {
                least = least.max(old.attempts + 1);
                // `old` is one of those, and `new` is not.
                most = most.min(old.attempts + self.deliveries_since(old.call.asked, new));
            }
        }
        if (least..=most).contains(&new.attempts) {
            return Ok(());
        }
        let Delivery { group, number, attempts, .. } = new;
        let finding = format!("{group:?} has got #{number} as attempt {attempts}, which can only be {least} to {most}");
        Err(Violation::new(COUNTED, finding))
    }

    /// How often the message of `new` may have been leased from `since` on.
    fn deliveries_since(&self, since: Duration, new: &Delivery) -> i64 {
        let seen = self.deliveries.iter().filter(|old| old.has_message_of(new) && since <= old.call.answered);
        let unseen = self.receives.iter().filter(|(id, source)| {
            let is_here = source.is_grpc || self.brokers.get(*id) == Some(&new.group.broker);
            let is_same = is_here && (source.group, source.topic) == (new.group.name, new.topic);
            is_same && may_lease_unseen(&self.calls[**id], source, since)
        });
        (seen.count() + unseen.count()) as i64
    }

    fn is_behind_another(&self, delivery: &Delivery) -> bool {
        let mut batch = self.deliveries.iter().filter(|it| it.call.id == delivery.call.id);
        delivery.is_ordered
            && batch.any(|it| it.place.queue == delivery.place.queue && it.place.offset < delivery.place.offset)
    }
}

/// A member that passes a receive on may give it up, and the master may still serve it.
fn may_lease_unseen(receive: &Call, source: &Source, since: Duration) -> bool {
    let may_be_given_up = receive.master.is_none() || source.is_grpc && receive.calm_since.is_none();
    may_be_given_up || receive.outcome == Outcome::Unknown && since <= receive.ended
}
