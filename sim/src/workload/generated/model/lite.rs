//! What a lite group is given. The model takes each name as a queue of its parent, so [`messages`](super::messages) judges what
//! a name holds (INV-LITE-1 and 4), and [`leases`](super::leases) each message's lease.

use std::time::Duration;

use super::{exactly, Call, Delivery, Fact, Model, Name, Outcome, KEPT};
use crate::checkers::Violation;
use crate::scenarios::Verdict;

/// INV-LITE-2. An offset option, a deletion and a promotion by hand end leases, and may undo acks.
pub(crate) const IN_TURN: &str =
    "a lite group has one batch of a name out, skips nothing, and repeats nothing that is done";
/// INV-LITE-3. A removal or a displacement is judged at the master that acknowledged it.
pub(crate) const CHOSEN: &str = "a member of a lite group gets no name that it lacks or has lost";

impl Model {
    /// A receive has returned these messages. `member` is `None` in a wildcard group.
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

    /// A response has said where a name ends. A send's response has no offset in the name, so the count of sends says more.
    pub fn saw_lite_end(&self, read: &Call, parent: Name, name: u32, end: u64) -> Verdict {
        let owed = self.owed(parent, read).filter(|(_, sent)| sent.queue == Some(name)).count();
        match end < owed as u64 {
            true => Err(Violation::new(KEPT, format!("name {name} of {parent:?} ends at {end}, after {owed} sends"))),
            false => self.saw_end(read, parent, name, end),
        }
    }

    fn out_of_turn(&self, new: &Delivery) -> Option<String> {
        let Delivery { call, group, topic, place, .. } = new;
        let of_name = || {
            let all = self.deliveries.iter().enumerate();
            all.filter(|(_, old)| (old.group, old.topic, old.place.queue) == (*group, *topic, place.queue))
        };
        let may_be_acked = |index| self.acks(index).any(|ack| ack.asked <= call.answered);
        let is_acked = |index| self.acks(index).any(|ack| ack.outcome == Outcome::Done && ack.answered < call.asked);

        let follows = |(index, old): (usize, &Delivery)| {
            old.place.offset + 1 == place.offset && (old.call.id == call.id || may_be_acked(index))
        };
        let may_have_moved = self.may_change(&Fact::Reset(*group, topic), Duration::ZERO, call.answered);
        if place.offset > 0 && !may_have_moved && !of_name().any(follows) {
            return Some("nobody has acknowledged the one before".to_owned());
        }
        let stands = |old: &Delivery| self.stands(old, call);
        for (index, old) in of_name().filter(|(_, old)| old.call.answered < call.asked && stands(old)) {
            if !may_be_acked(index) && call.answered < self.leased_until(index) {
                return Some(format!("#{} has been out since {:.3?}", old.number, old.call.answered));
            }
            // A batch begins at the oldest message that is not done.
            let mut up_to_it = of_name().filter(|(at, it)| it.call.id == old.call.id && *at <= index);
            // A late ack succeeds for a message that a later batch has finished, and says nothing about its own batch.
            let is_superseded =
                of_name().any(|(at, it)| at > index && it.number == old.number && it.call.answered < call.asked);
            if old.number == new.number && !is_superseded && up_to_it.all(|(at, _)| is_acked(at)) {
                return Some("it was acknowledged, and so were all before it".to_owned());
            }
        }
        None
    }
}
