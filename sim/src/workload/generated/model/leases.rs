//! What one client of a group has to itself: a POP message during its invisible time, and a queue under its lock.

use std::time::Duration;

use super::{exactly, Call, Fact, Model, Name, Outcome, Place, ABSENT};
use crate::checkers::Violation;
use crate::history::Message;
use crate::scenarios::Verdict;

/// INV-POP-2 to 5. A reset, a deletion and a promotion by hand end leases, and may undo acks.
pub(crate) const LEASES: &str = "a POP message comes again only when its lease is over and it was not acknowledged";
/// INV-ORD-1. A refusal is judged only until the first loss of a master.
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
            let is_same =
                (old.group, old.topic, old.number, old.place) == (new.group, new.topic, new.number, new.place);
            let from = old.call.asked.min(new.call.asked);
            if !is_same || self.may_change(&Fact::Leases(new.group, new.topic), from, new.call.answered) {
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
        self.deliveries.push(new);
        Ok(())
    }

    /// The broker has said that the handle of a delivery is stale.
    pub fn saw_stale(&self, read: &Call, index: usize) -> Verdict {
        let Delivery { call, group, topic, number, .. } = &self.deliveries[index];
        let is_void = self.may_change(&Fact::Leases(*group, topic), call.asked, read.answered);
        match is_void || self.acks(index).next().is_some() || self.leased_until(index) <= read.answered {
            true => Ok(()),
            false => Err(Violation::new(LEASES, format!("the handle of #{number} is refused during its lease"))),
        }
    }

    /// The calls that acknowledge a delivery or give it up.
    pub fn acks(&self, index: usize) -> impl Iterator<Item = &Call> {
        self.writers(&Fact::Handle(index)).filter(|(_, value)| **value == exactly(ABSENT)).map(|(call, _)| call)
    }

    /// A lease does not end before this time, unless it is acknowledged.
    pub fn leased_until(&self, index: usize) -> Duration {
        let delivery = &self.deliveries[index];
        let end_by = |(call, value): (&Call, &super::Values)| match *value.start() {
            ABSENT if !delivery.is_ordered => None,
            // The ack of a FIFO message may end its batch.
            ABSENT => Some(call.asked),
            ms => Some(call.asked + Duration::from_millis(ms as u64)),
        };
        let changes = self.writers(&Fact::Handle(index)).filter_map(end_by);
        changes.fold(delivery.call.asked + delivery.invisible, Duration::min).saturating_sub(CLOCKS_DIFFER)
    }

    /// A client has asked for the lock of a queue, and has got it or not.
    pub fn saw_lock(&self, read: &Call, (topic, queue): (Name, u32), client: &str, is_granted: bool) -> Verdict {
        let is_rival =
            |fact: &&Fact| matches!(fact, Fact::Claim(t, q, other) if (*t, *q) == (topic, queue) && other != client);
        let mut may_be_held = read.calm_since.is_none() || self.has_lost_a_master;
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
