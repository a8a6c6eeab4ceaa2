//! The model's rules for exclusive access within a group: a POP message during its invisible time, and a queue under
//! its lock.

use std::time::Duration;

use super::{ABSENT, Call, Fact, Model, Name, Outcome, Place, exactly};
use crate::checkers::Violation;
use crate::history::Message;
use crate::manual::LOCKS_WITHHELD;
use crate::world::Verdict;

/// The name of the checker that a POP message is redelivered only after its invisible time, and never after its ack
/// (INV-POP-2 to 5). An offset reset, a deletion or a manual promotion ends the invisible time, and may undo acks.
pub(crate) const LEASES: &str = "a POP message comes again only when its lease is over and it was not acknowledged";
/// The name of the checker that a broker grants a queue lock exactly if no other client may still hold it (INV-ORD-1).
/// A new or restarted master may refuse any lock for [`LOCKS_WITHHELD`], so refusals in that time are not checked.
pub(crate) const LOCKS: &str = "a lock is granted exactly if no other client may hold it";

pub(crate) const DEFAULT_RETRIES: i64 = 16;
/// The most by which two masters' clocks differ, and so by which a lease may end early after an election.
const CLOCKS_DIFFER: Duration = Duration::from_secs(1);
/// How long a client relies on a queue lock after requesting it. A broker keeps the lock for twice as long.
pub(super) const LOCK_TRUST: Duration = Duration::from_secs(30);

/// One message in the response to a receive.
#[derive(Clone, Debug)]
pub(crate) struct Delivery {
    pub call: Call,
    pub group: Name,
    pub topic: &'static str,
    pub number: Message,
    pub place: Place,
    /// The number of this delivery attempt, starting at 1.
    pub attempts: i64,
    pub invisible: Duration,
    pub handle: String,
    pub is_ordered: bool,
    pub is_grpc: bool,
}

impl Delivery {
    /// Whether both deliveries give the same group the same message, from the same queue and offset.
    pub(super) fn has_message_of(&self, other: &Delivery) -> bool {
        (self.group, self.topic, self.number, self.place) == (other.group, other.topic, other.number, other.place)
    }
}

impl Model {
    /// Checks a POP delivery against the message's earlier leases, acks and attempts, and records it.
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
            if !old.has_message_of(&new) || !self.is_in_force(old, &new.call) || self.may_be_lost(&new) {
                continue;
            }
            let new_lease_ends = (new.call.requested_at + new.invisible).saturating_sub(CLOCKS_DIFFER);
            if new.call.responded_at < self.leased_until(index) && old.call.responded_at < new_lease_ends {
                return object(format!("it has been leased since {:.3?}", old.call.responded_at));
            }
            // Skip FIFO groups, where an ack is final only after those of the earlier messages.
            if !old.is_ordered
                && self.acks(index).any(|ack| ack.outcome == Outcome::Done && ack.responded_at < new.call.requested_at)
            {
                return object("it was acknowledged".to_owned());
            }
        }
        self.judge_attempt(&new)?;
        self.deliveries.push(new);
        Ok(())
    }

    /// Checks that the broker was right to refuse the handle of delivery `index` as stale: its lease may be over, or it
    /// was acknowledged.
    pub fn saw_stale(&self, read: &Call, index: usize) -> Verdict {
        let delivery @ Delivery { number, .. } = &self.deliveries[index];
        let is_void = !self.is_in_force(delivery, read);
        match is_void || self.acks(index).next().is_some() || self.leased_until(index) <= read.responded_at {
            true => Ok(()),
            false => Err(Violation::new(LEASES, format!("the handle of #{number} is refused during its lease"))),
        }
    }

    /// Whether the broker that serves `read` must still know a delivery's lease, because no reset, deletion or data
    /// loss may have ended it.
    pub(super) fn is_in_force(&self, delivery: &Delivery, read: &Call) -> bool {
        let from = delivery.call.requested_at.min(read.requested_at);
        !self.may_change(&Fact::Leases(delivery.group, delivery.topic), from, read.responded_at)
            && !self.may_be_lost(delivery)
    }

    /// The calls that acknowledge delivery `index`, or forward it to the dead-letter queue.
    pub fn acks(&self, index: usize) -> impl Iterator<Item = &Call> {
        self.writers(&Fact::Handle(index)).filter(|(_, value)| **value == exactly(ABSENT)).map(|(call, _)| call)
    }

    /// The earliest time at which the lease of delivery `index` can expire. Once a change of the invisible time is
    /// acknowledged, the invisible time that the receive set no longer applies. Nor does one set by a change that had
    /// completed before the acknowledged change began.
    pub fn leased_until(&self, index: usize) -> Duration {
        let delivery = &self.deliveries[index];
        let handle = Fact::Handle(index);
        let changes = || self.writers(&handle).filter(|(_, value)| **value != exactly(ABSENT));
        let acknowledged = changes().filter(|(call, _)| call.outcome == Outcome::Done);
        let replaced_at = acknowledged.map(|(call, _)| call.requested_at).max();

        let first = replaced_at.is_none().then(|| delivery.call.requested_at + delivery.invisible);
        let current = changes().filter(|(call, _)| replaced_at.is_none_or(|at| at <= call.ended));
        let changed = current.map(|(call, ms)| call.requested_at + Duration::from_millis(*ms.start() as u64));
        // Acknowledging a FIFO message may end the lease of its whole batch, so the lease is certain only until the ack
        // is sent.
        let acked = self.acks(index).filter(|_| delivery.is_ordered).map(|ack| ack.requested_at);
        changed.chain(first).chain(acked).min().unwrap_or_default().saturating_sub(CLOCKS_DIFFER)
    }

    /// Checks the response to a queue lock request: a grant needs that no other client holds the lock, and a refusal
    /// that another may.
    pub fn saw_lock(&self, read: &Call, (topic, queue): (Name, u32), client: &str, is_granted: bool) -> Verdict {
        let is_rival =
            |fact: &&Fact| matches!(fact, Fact::Claim(t, q, other) if (*t, *q) == (topic, queue) && other != client);
        let may_be_inherited = |calm: Duration| {
            let lost_at = self.master_lost_at.get(&topic.broker);
            lost_at.is_some_and(|at| read.requested_at < calm.max(*at) + LOCKS_WITHHELD + CLOCKS_DIFFER)
        };
        let mut may_be_held = read.calm_since.is_none_or(may_be_inherited);
        for rival in self.facts().filter(is_rival) {
            let claims = || self.writers(rival).filter(|(_, value)| **value == exactly(true)).map(|(call, _)| call);
            let unlocks = || self.writers(rival).filter(|(_, value)| **value == exactly(false)).map(|(call, _)| call);
            let is_trusted = |claim: &Call| {
                let may_be_unlocked = unlocks().any(|unlock| claim.requested_at <= unlock.ended);
                claim.outcome == Outcome::Done
                    && read.responded_at < claim.requested_at + LOCK_TRUST
                    && !may_be_unlocked
            };
            if is_granted && claims().any(is_trusted) {
                return Err(Violation::new(LOCKS, format!("{client} has got a lock, although {rival:?} holds")));
            }
            let is_recent =
                |claim: &Call| read.requested_at < claim.ended.saturating_add(2 * LOCK_TRUST + CLOCKS_DIFFER);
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
