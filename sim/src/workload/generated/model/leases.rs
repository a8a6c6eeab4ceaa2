//! What one client of a group has to itself: a POP message during its invisible time, and a queue under its lock.

use std::time::Duration;

use super::{exactly, Call, Fact, Model, Name, Outcome, Place, ABSENT};
use crate::checkers::Violation;
use crate::history::Message;
use crate::scenarios::Verdict;

/// INV-POP-2 to 5. A reset, a deletion and a promotion by hand end leases, and may undo acks.
pub(crate) const LEASES: &str = "a POP message comes again only when its lease is over and it was not acknowledged";
/// INV-ORD-1. A refusal is not judged until a lock's lifetime after its broker has recovered from the loss of a master.
pub(crate) const LOCKS: &str = "a lock is granted exactly if no other client may hold it";

pub(crate) const DEFAULT_RETRIES: i64 = 16;
/// A deadline that one master's clock fixed comes this much sooner by another's.
const CLOCKS_DIFFER: Duration = Duration::from_secs(1);
/// A client trusts a lock for so long, and a broker keeps it for twice as long.
pub(super) const LOCK_TRUST: Duration = Duration::from_secs(30);

/// One message in the response to a receive.
#[derive(Clone, Debug)]
pub(crate) struct Delivery {
    pub call: Call,
    pub group: Name,
    pub topic: &'static str,
    pub number: Message,
    pub place: Place,
    /// Counted from 1.
    pub attempts: i64,
    pub invisible: Duration,
    pub handle: String,
    pub is_ordered: bool,
    pub is_grpc: bool,
}

impl Delivery {
    /// Whether both give one group the same message from the same place.
    pub(super) fn has_message_of(&self, other: &Delivery) -> bool {
        (self.group, self.topic, self.number, self.place) == (other.group, other.topic, other.number, other.place)
    }
}

impl Model {
    /// A receive has returned a message.
    pub fn saw_delivery(&mut self, new: Delivery) -> Verdict {
        self.saw_message(&new.call, new.topic, new.number, new.place)?;
        let object = |why: String| {
            let finding = format!("{:?} has got #{} as attempt {}, but {why}", new.group, new.number, new.attempts);
            Err(Violation::new(LEASES, finding))
        };
        let limits = self.values(&Fact::Retries(new.group), &new.call);
        let most = limits.iter().map(|it| if *it.end() == ABSENT { DEFAULT_RETRIES } else { *it.end() }).max();
        if let Some(most) = most.filter(|most| new.attempts - 1 > *most) {
            return object(format!("it has {most} retries"));
        }
        for (index, old) in self.deliveries.iter().enumerate() {
            if !old.has_message_of(&new) || !self.stands(old, &new.call) || self.may_be_lost(&new) {
                continue;
            }
            let new_lease_ends = (new.call.asked + new.invisible).saturating_sub(CLOCKS_DIFFER);
            if new.call.answered < self.leased_until(index) && old.call.answered < new_lease_ends {
                return object(format!("it has been leased since {:.3?}", old.call.answered));
            }
            // In a FIFO group an ack counts only behind those of the earlier messages.
            if !old.is_ordered
                && self.acks(index).any(|ack| ack.outcome == Outcome::Done && ack.answered < new.call.asked)
            {
                return object("it was acknowledged".to_owned());
            }
        }
        self.judge_attempt(&new)?;
        self.deliveries.push(new);
        Ok(())
    }

    /// The broker has said that the handle of a delivery is stale.
    pub fn saw_stale(&self, read: &Call, index: usize) -> Verdict {
        let delivery @ Delivery { number, .. } = &self.deliveries[index];
        let is_void = !self.stands(delivery, read);
        match is_void || self.acks(index).next().is_some() || self.leased_until(index) <= read.answered {
            true => Ok(()),
            false => Err(Violation::new(LEASES, format!("the handle of #{number} is refused during its lease"))),
        }
    }

    /// Whether the broker that serves `read` has to know of a delivery.
    pub(super) fn stands(&self, delivery: &Delivery, read: &Call) -> bool {
        let from = delivery.call.asked.min(read.asked);
        !self.may_change(&Fact::Leases(delivery.group, delivery.topic), from, read.answered)
            && !self.may_be_lost(delivery)
    }

    /// The calls that acknowledge a delivery or give it up.
    pub fn acks(&self, index: usize) -> impl Iterator<Item = &Call> {
        self.writers(&Fact::Handle(index)).filter(|(_, value)| **value == exactly(ABSENT)).map(|(call, _)| call)
    }

    /// A lease does not end before this time, unless it is acknowledged. An acknowledged change of the invisible time
    /// replaces the receive's, and that of each change which had ended before.
    pub fn leased_until(&self, index: usize) -> Duration {
        let delivery = &self.deliveries[index];
        let handle = Fact::Handle(index);
        let changes = || self.writers(&handle).filter(|(_, value)| **value != exactly(ABSENT));
        let acknowledged = changes().filter(|(call, _)| call.outcome == Outcome::Done);
        let replaced_at = acknowledged.map(|(call, _)| call.asked).max();

        let first = replaced_at.is_none().then(|| delivery.call.asked + delivery.invisible);
        let current = changes().filter(|(call, _)| replaced_at.is_none_or(|at| at <= call.ended));
        let changed = current.map(|(call, ms)| call.asked + Duration::from_millis(*ms.start() as u64));
        // The ack of a FIFO message may end its batch.
        let acked = self.acks(index).filter(|_| delivery.is_ordered).map(|ack| ack.asked);
        changed.chain(first).chain(acked).min().unwrap_or_default().saturating_sub(CLOCKS_DIFFER)
    }

    /// A client has asked for the lock of a queue, and has got it or not.
    pub fn saw_lock(&self, read: &Call, (topic, queue): (Name, u32), client: &str, is_granted: bool) -> Verdict {
        let is_rival =
            |fact: &&Fact| matches!(fact, Fact::Claim(t, q, other) if (*t, *q) == (topic, queue) && other != client);
        let may_be_inherited = |calm: Duration| {
            let lost_at = self.master_lost_at.get(&topic.broker);
            lost_at.is_some_and(|at| read.asked < calm.max(*at) + 2 * LOCK_TRUST + CLOCKS_DIFFER)
        };
        let mut may_be_held = read.calm_since.is_none_or(may_be_inherited);
        for rival in self.facts().filter(is_rival) {
            let claims = || self.writers(rival).filter(|(_, value)| **value == exactly(true)).map(|(call, _)| call);
            let unlocks = || self.writers(rival).filter(|(_, value)| **value == exactly(false)).map(|(call, _)| call);
            let is_trusted = |claim: &Call| {
                let may_be_unlocked = unlocks().any(|unlock| claim.asked <= unlock.ended);
                claim.outcome == Outcome::Done && read.answered < claim.asked + LOCK_TRUST && !may_be_unlocked
            };
            if is_granted && claims().any(is_trusted) {
                return Err(Violation::new(LOCKS, format!("{client} has got a lock, although {rival:?} holds")));
            }
            let is_recent = |claim: &Call| read.asked < claim.ended.saturating_add(2 * LOCK_TRUST + CLOCKS_DIFFER);
            may_be_held |= claims().any(is_recent) && self.can_be(rival, &exactly(true), read);
        }
        match is_granted || may_be_held {
            true => Ok(()),
            false => {
                Err(Violation::new(LOCKS, format!("{client} is refused queue {queue} of {topic:?}, which is free")))
            }
        }
    }
}
