//! The mailbox of the `NeighboursActor`, which keeps a master consistent with the cluster's other replica groups.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

use crate::actors::address::Address;
use crate::env::Millis;
use crate::proto::body::group_history::GroupStart;

/// The most requests that may wait for a round of synchronization with other replica groups. Further ones do not wait.
const WAITERS_MAX: usize = 1024;
/// The most pairs of consumer group and topic for which the other masters' responses ([`Elsewhere`]) are cached.
const KEPT_MAX: usize = 64;

/// The other masters' knowledge of a consumer group in a topic, merged from those that responded in time.
#[derive(Clone, Copy, Default)]
pub(crate) struct Elsewhere {
    /// The earliest point at which another master has recorded that the group began to consume the topic. Its `log_end`
    /// is a position in that master's log.
    pub start: Option<GroupStart>,
}

struct Kept {
    group: String,
    topic: String,
    found: Elsewhere,
    /// The monotonic time at which this cache entry expires.
    until: Millis,
}

/// Messages of the `NeighboursActor`. `Wake` and `Wait` each hold a semaphore permit, which bounds the mailbox.
pub(crate) enum NeighboursMessage {
    /// Requests a round of synchronization with the other replica groups. Sent periodically, after an election, after a
    /// topic is created, and when this replica group is found to have missed a change.
    Wake {
        /// The only permit for this message, so that further wake-ups merge with this one.
        _permit: OwnedSemaphorePermit,
    },
    /// Requests a round of synchronization with the other replica groups, and is notified when it has ended. A request
    /// that creates a topic waits in this way for the offsets of the topic's consumer groups.
    Wait(RoundWaiter),
    /// Runs each synchronization job once. Only the actor sends this, and one at a time.
    Round,
}

/// A request that waits for the end of a round of synchronization with the other replica groups.
pub(crate) struct RoundWaiter {
    /// Notified when the round has ended, whether or not it succeeded.
    pub done: oneshot::Sender<()>,
    _permit: OwnedSemaphorePermit,
}

/// The handle of the `NeighboursActor`. Messages are dropped while the actor does not run.
#[derive(Clone)]
pub(crate) struct Neighbours {
    pub address: Address<NeighboursMessage>,
    wake_permit: Arc<Semaphore>,
    waiter_permits: Arc<Semaphore>,
    exist: Arc<AtomicBool>,
    /// The cached responses of other masters about consumer groups, newest first.
    kept: Arc<Mutex<VecDeque<Kept>>>,
}

impl Default for Neighbours {
    fn default() -> Neighbours {
        Neighbours {
            address: Address::default(),
            wake_permit: Arc::new(Semaphore::new(1)),
            waiter_permits: Arc::new(Semaphore::new(WAITERS_MAX)),
            exist: Arc::default(),
            kept: Arc::default(),
        }
    }
}

impl Neighbours {
    /// Starts a round of synchronization with the other replica groups now, or after the one that is running.
    pub(crate) fn wake(&self) {
        if let Ok(_permit) = Arc::clone(&self.wake_permit).try_acquire_owned() {
            self.address.tell(NeighboursMessage::Wake { _permit });
        }
    }

    /// Completes after a round of synchronization that began later than this call. The caller needs a timeout.
    pub(crate) async fn next_round(&self) {
        let Ok(_permit) = Arc::clone(&self.waiter_permits).try_acquire_owned() else { return self.wake() };
        let _ = self.address.ask(|done| NeighboursMessage::Wait(RoundWaiter { done, _permit })).await;
    }

    /// Ends the actor at once, since a round may wait for other servers. The next master repeats the unfinished jobs.
    pub(crate) fn stop(&self) {
        if let Some(actor) = self.address.actor() {
            actor.kill();
        }
    }

    /// Whether the cluster had other replica groups when this master last asked a NameServer.
    pub(crate) fn exist(&self) -> bool {
        self.exist.load(Ordering::Relaxed)
    }

    pub(crate) fn keep_start(&self, (group, topic): (&str, &str), found: Elsewhere, until: Millis) {
        let mut kept = self.kept.lock();
        kept.push_front(Kept { group: group.to_owned(), topic: topic.to_owned(), found, until });
        kept.truncate(KEPT_MAX);
    }

    pub(crate) fn kept_start(&self, of: (&str, &str), now: Millis) -> Option<Elsewhere> {
        self.kept.lock().iter().find(|it| (&*it.group, &*it.topic) == of && now < it.until).map(|it| it.found)
    }

    pub(crate) fn set_exist(&self, exist: bool) {
        self.exist.store(exist, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_kept_start_counts_only_for_its_group_and_topic_and_not_for_ever() {
        let neighbours = Neighbours::default();
        let keep = |group: &str| neighbours.keep_start((group, "Orders"), Elsewhere::default(), Millis(5_000));
        let is_kept = |group: &str, topic: &str, now| neighbours.kept_start((group, topic), Millis(now)).is_some();
        keep("billing");
        assert!(is_kept("billing", "Orders", 4_000));
        assert!(!is_kept("audit", "Orders", 4_000));
        assert!(!is_kept("billing", "Refunds", 4_000));
        assert!(!is_kept("billing", "Orders", 6_000));

        (0..KEPT_MAX).for_each(|number| keep(&number.to_string()));
        assert!(!is_kept("billing", "Orders", 4_000), "the oldest makes room");
    }
}
