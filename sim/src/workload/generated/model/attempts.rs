//! The model's rule for the attempt number of a POP delivery. Each delivery raises it by one. Nothing else does: no
//! change of the invisible time, peek, refused or empty receive, or restart.

use std::time::Duration;

use super::{Call, Delivery, Model, Outcome};
use crate::bounds::TCP_TIMEOUT;
use crate::checkers::Violation;
use crate::world::Verdict;

/// The name of the checker that each POP delivery raises a message's attempt number by one (INV-POP-5). A receive whose
/// outcome is unknown may have raised it too. The delivery of a FIFO message that is not the first of its batch need
/// not raise it.
pub(super) const COUNTED: &str = "each delivery counts as one attempt, and nothing else does";

/// The group and the topic of a receive request.
#[derive(Clone, Copy)]
pub(crate) struct Source {
    pub group: &'static str,
    pub topic: &'static str,
    /// Whether the receive uses gRPC. Such a receive may go to any broker, and need not report that one of them failed.
    pub is_grpc: bool,
}

impl Model {
    /// Checks the attempt number of the delivery `new`. Call it before `new` is added to the model's deliveries.
    pub(super) fn judge_attempt(&self, new: &Delivery) -> Verdict {
        let mut least = 1;
        let mut most = 1 + self.deliveries_since(Duration::ZERO, new);
        for old in self.deliveries.iter().filter(|old| old.has_message_of(new)) {
            if old.call.responded_at < new.call.requested_at
                && self.is_in_force(old, &new.call)
                && !self.is_behind_another(old)
            {
                least = least.max(old.attempts + 1);
                // `deliveries_since` counts the delivery `old` but not `new`, so it equals the most by which the
                // attempt number can have risen from `old` to `new`.
                most = most.min(old.attempts + self.deliveries_since(old.call.requested_at, new));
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
        let seen = self.deliveries.iter().filter(|old| old.has_message_of(new) && since <= old.call.responded_at);
        let unseen = self.receives.iter().filter(|(id, source)| {
            let is_here = source.is_grpc || self.brokers.get(*id) == Some(&new.group.broker);
            let is_same = is_here && (source.group, source.topic) == (new.group.name, new.topic);
            let receive = &self.calls[**id];
            is_same && may_lease_unseen(receive, source, since) && !self.was_sent_after(receive, new)
        });
        (seen.count() + unseen.count()) as i64
    }

    /// Whether the message of `new` was sent only when no master could serve `receive` any more. A request that is held
    /// up or was abandoned ends with its connection, at the latest once the cluster has settled.
    fn was_sent_after(&self, receive: &Call, new: &Delivery) -> bool {
        let Some(send) = self.messages.get(&(new.topic, new.number)).map(|sent| &self.calls[sent.call]) else {
            return false;
        };
        send.calm_since
            .is_some_and(|calm| calm.max(receive.responded_at).saturating_add(TCP_TIMEOUT) < send.requested_at)
    }

    fn is_behind_another(&self, delivery: &Delivery) -> bool {
        let mut batch = self.deliveries.iter().filter(|it| it.call.id == delivery.call.id);
        delivery.is_ordered
            && batch.any(|it| it.place.queue == delivery.place.queue && it.place.offset < delivery.place.offset)
    }
}

/// Whether a receive may have leased messages after `since` that no client saw. A member that forwards a receive may
/// abandon it while the master still serves it.
fn may_lease_unseen(receive: &Call, source: &Source, since: Duration) -> bool {
    let may_be_given_up = receive.master.is_none() || source.is_grpc && receive.calm_since.is_none();
    may_be_given_up || receive.outcome == Outcome::Unknown && since <= receive.ended
}
