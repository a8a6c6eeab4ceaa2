//! The model's rules for deliveries to lite groups. The model treats each lite topic as a queue of its parent topic, so
//! [`messages`](super::messages) checks its content (INV-LITE-1 and 4), and [`leases`](super::leases) each message's
//! lease.

use std::time::Duration;

use super::{Call, Delivery, Fact, KEPT, Model, Name, Outcome, exactly};
use crate::checkers::Violation;
use crate::world::Verdict;

/// The name of the checker that a group gets each lite topic's messages in order, one batch at a time, and none again
/// after its ack (INV-LITE-2). A subscription with an offset option, a deletion or a manual promotion ends leases, and
/// may undo acks.
pub(crate) const IN_TURN: &str =
    "a lite group has one batch of a name out, skips nothing, and repeats nothing that is done";
/// The name of the checker that a group member gets messages only from the lite topics that it subscribes to
/// (INV-LITE-3). The end of a subscription, by unsubscribing or because another member took the lite topic over, is
/// checked only at the master that acknowledged it.
pub(crate) const CHOSEN: &str = "a member of a lite group gets no name that it lacks or has lost";

impl Model {
    /// Checks and records the messages of one receive by a lite group. `member` is `None` in a wildcard group, which
    /// needs no subscriptions.
    pub fn saw_lite_batch(&mut self, member: Option<&'static str>, batch: Vec<Delivery>) -> Verdict {
        for new in batch {
            let Delivery { call, group, number, place, .. } = &new;
            let got = format!("{group:?} has got #{number} at offset {} of name {}", place.offset, place.queue);
            let fact = member.map(|member| Fact::Subscribed(*group, member, place.queue));
            if let Some(fact) = fact.filter(|fact| !self.can_be(fact, &exactly(true), call)) {
                return Err(Violation::new(CHOSEN, format!("{got}, but {fact:?} is {}", self.words(&fact, call))));
            }
            if let Some(why) = self.out_of_turn(&new) {
                return Err(Violation::new(IN_TURN, format!("{got}, but {why}")));
            }
            self.saw_delivery(new)?;
        }
        Ok(())
    }

    /// Checks the end offset that a response gave for lite topic number `name`. Send responses have no offset within
    /// the lite topic, so the lower bound is the number of acknowledged sends.
    pub fn saw_lite_end(&self, read: &Call, parent: Name, name: u32, end: u64) -> Verdict {
        let required = self.required(parent, read).filter(|(_, sent)| sent.queue == Some(name)).count();
        match end < required as u64 {
            true => {
                Err(Violation::new(KEPT, format!("name {name} of {parent:?} ends at {end}, after {required} sends")))
            }
            false => self.saw_end(read, parent, name, end),
        }
    }

    fn out_of_turn(&self, new: &Delivery) -> Option<String> {
        let Delivery { call, group, topic, place, .. } = new;
        let of_name = || {
            let all = self.deliveries.iter().enumerate();
            all.filter(|(_, old)| (old.group, old.topic, old.place.queue) == (*group, *topic, place.queue))
        };
        let may_be_acked = |index| self.acks(index).any(|ack| ack.requested_at <= call.responded_at);
        let is_acked =
            |index| self.acks(index).any(|ack| ack.outcome == Outcome::Done && ack.responded_at < call.requested_at);

        let follows = |(index, old): (usize, &Delivery)| {
            old.place.offset + 1 == place.offset && (old.call.id == call.id || may_be_acked(index))
        };
        let may_have_moved = self.may_change(&Fact::Reset(*group, topic), Duration::ZERO, call.responded_at);
        if place.offset > 0 && !may_have_moved && !of_name().any(follows) {
            return Some("nobody has acknowledged the one before".to_owned());
        }
        let is_in_force = |old: &Delivery| self.is_in_force(old, call);
        for (index, old) in of_name().filter(|(_, old)| old.call.responded_at < call.requested_at && is_in_force(old)) {
            if !may_be_acked(index) && call.responded_at < self.leased_until(index) {
                return Some(format!("#{} has been out since {:.3?}", old.number, old.call.responded_at));
            }
            // A batch starts at the oldest unfinished message, so an ack is final only if those before it in its batch
            // are acknowledged too.
            let mut up_to_it = of_name().filter(|(at, it)| it.call.id == old.call.id && *at <= index);
            // If the message was delivered again in a later batch, ignore the acks of the batch of `old`. Such an ack
            // succeeds once the later batch has finished the message, so it does not prove that its own batch was
            // finished.
            let is_superseded = of_name()
                .any(|(at, it)| at > index && it.number == old.number && it.call.responded_at < call.requested_at);
            if old.number == new.number && !is_superseded && up_to_it.all(|(at, _)| is_acked(at)) {
                return Some("it was acknowledged, and so were all before it".to_owned());
            }
        }
        None
    }
}
