//! Queue locks of orderly consumers (LOCK_BATCH_MQ, UNLOCK_BATCH_MQ).
//!
//! A lock is one client's lease on one queue for its group. It ends when it is released or not renewed. RocketMQ's
//! clients renew every 20 s, and stop relying on a lock 30 s after the last renewal. The broker waits 60 s, so it never
//! grants a queue to a second client while the first still consumes it.
//!
//! RocketMQ's broker forgets its locks at a restart, while their holders keep consuming. Here a new lock is granted
//! only once its holder is saved in `queueLocks.json`. Renewals are not saved, and releases are saved lazily. So the
//! file lists every client that may rely on a lock. A restarted broker reserves these locks for
//! [`LEASE_WITHOUT_CONNECTION_MS`], and a holder that reconnects meanwhile continues at once.
//!
//! A slave that was promoted by hand, or a broker without the file, does not know the holders. It grants no lock for
//! that time plus 10 s, which is how long a partitioned master keeps granting ([`HEARD_WITHIN_MS`]). Under automatic
//! failover, slaves copy the locks, and so know the holders.

mod member;
mod saved;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::env::{Canaries, Canary, Millis, invariant};

use super::{ConnectionId, QueueKey};

pub(crate) use member::MASTER_LEASE_MS;
pub use saved::SavedLocks;

/// A lock not renewed for this long is free (`rocketmq.broker.rebalance.lockMaxLiveTime`).
pub const LEASE_MS: i64 = 60_000;

/// The lease of a lock whose connection is lost, for example in a broker restart. The client may still be consuming: it
/// trusts its lock for 30 s after the response, which it awaits for 1 s at most. So the queue is freed after this time,
/// not at once.
pub const LEASE_WITHOUT_CONNECTION_MS: i64 = 31_000;

/// A SYNC_MASTER grants and renews locks for this long after its last contact with enough slaves, or when a NameServer
/// confirms that it is still the master. Its slaves disconnect from it when one of them is promoted.
pub const HEARD_WITHIN_MS: u64 = 10_000;

/// How long a client may trust a lock that an old, partitioned master has granted.
const UNKNOWN_MS: i64 = LEASE_WITHOUT_CONNECTION_MS + HEARD_WITHIN_MS as i64;

/// A connection id that compares as newer than all real ones, since ids increase.
#[cfg(test)]
const NEWEST: ConnectionId = ConnectionId(u64::MAX);

/// The locks of all groups. `now` is monotonic time.
#[derive(Debug)]
pub struct QueueLocks {
    groups: BTreeMap<Arc<str>, BTreeMap<QueueKey, Lock>>,
    count: usize,
    limit: usize,
    /// Until this time, a client may hold a lock that this broker does not know of, so none is granted.
    unknown_until: Option<Millis>,
    /// The number of changes of lock holders so far.
    changes: u64,
    /// All changes up to this one are in the file.
    saved: u64,
    /// Under automatic failover: the number of the last change of lock holders that the whole in-sync set has saved.
    /// `None` without automatic failover.
    confirmed: Option<u64>,
    /// Whether this table is a slave's copy of an elected master's locks.
    follows: bool,
    canaries: Canaries,
}

#[derive(Debug)]
struct Lock {
    client: Arc<str>,
    /// The connection of the last grant or renewal; `None` if the lock was loaded or copied.
    connection: Option<ConnectionId>,
    /// The newest connection over which this client was granted the lock.
    newest: Option<ConnectionId>,
    /// The time of the last grant or renewal.
    granted: Millis,
    lease_ms: i64,
    /// The sequence number of the table change that made this client the holder.
    change: u64,
}

impl Lock {
    fn is_live(&self, now: Millis) -> bool {
        now.since(self.granted) <= self.lease_ms as u64
    }

    /// Handles the holder's release over `connection`, and returns true if that ends the lock. A release can be delayed
    /// in an old connection until the client has locked again over a new one. Then the lock stays for as long as the
    /// client trusts it.
    fn give_back(&mut self, connection: ConnectionId) -> bool {
        self.lease_ms = self.lease_ms.min(LEASE_WITHOUT_CONNECTION_MS);
        self.newest <= Some(connection)
    }
}

/// The result of a lock request.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Held {
    /// The requested queues that the client now holds.
    pub queues: Vec<QueueKey>,
    /// The response must wait until this change number is saved: [`QueueLocks::is_saved`].
    pub change: u64,
}

/// The holder of a queue lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holder {
    /// The client id.
    pub client: Arc<str>,
    /// The connection of the last grant or renewal; `None` if that was before this broker's start or election.
    pub connection: Option<ConnectionId>,
}

impl QueueLocks {
    /// Creates an empty table that grants at most `limit` locks (`locksMax`).
    pub fn new(limit: usize) -> QueueLocks {
        QueueLocks {
            groups: BTreeMap::new(),
            count: 0,
            limit,
            unknown_until: None,
            changes: 0,
            saved: 0,
            confirmed: None,
            follows: false,
            canaries: Canaries::default(),
        }
    }

    /// Enables planted bugs, with which the simulator tests its own checks.
    pub fn with_canaries(self, canaries: Canaries) -> QueueLocks {
        let unknown_until = self.unknown_until.filter(|_| !canaries.has(Canary::LocksNotSaved));
        QueueLocks { canaries, unknown_until, ..self }
    }

    /// Whether a consumer may still trust a lock from an earlier master that this broker does not know of.
    pub(crate) fn has_unknown_holders(&self, now: Millis) -> bool {
        self.unknown_until.is_some_and(|until| now < until)
    }

    /// Locks or renews each of `queues` for `client`; returns those it now holds.
    pub fn lock_batch(
        &mut self,
        group: &str,
        client: &str,
        connection: ConnectionId,
        queues: Vec<QueueKey>,
        now: Millis,
    ) -> Held {
        if self.holders_are_unknown(now) {
            crate::sometimes!("a lock was refused because the holders are unknown");
            return Held::default();
        }
        if !self.groups.contains_key(group) {
            self.groups.insert(group.into(), BTreeMap::new());
        }
        let Some(locks) = self.groups.get_mut(group) else { return Held::default() };
        let client: Arc<str> = client.into();
        let mut held = Held { queues: Vec::with_capacity(queues.len()), change: 0 };
        let next = self.changes + 1;
        for queue in queues {
            let connection = Some(connection);
            let mut lock = Lock {
                client: client.clone(),
                connection,
                newest: connection,
                granted: now,
                lease_ms: LEASE_MS,
                change: next,
            };
            match locks.get_mut(&queue) {
                Some(other) if other.client != client && self.canaries.has(Canary::LockForEver) => continue,
                Some(other)
                    if other.client != client && other.is_live(now) && !self.canaries.has(Canary::LockNotExclusive) =>
                {
                    crate::sometimes!(other.connection.is_none(), "an inherited lock kept another client out");
                    continue;
                }
                Some(other) if other.client == client && self.canaries.has(Canary::LockNotRenewed) => {
                    lock.change = other.change;
                }
                Some(other) => {
                    invariant!(
                        other.client == client || now.since(other.granted) > LEASE_WITHOUT_CONNECTION_MS as u64,
                        "INV-ORD-1: a lock is granted that another member may still trust"
                    );
                    crate::sometimes!(other.client != client, "a lock that ran out went to another client");
                    // A live lock's renewal needs no save. An expired lock does, because it may already be gone from
                    // the file.
                    if other.client == client && other.is_live(now) {
                        lock.change = other.change;
                        lock.newest = lock.newest.max(other.newest);
                    }
                    held.change = held.change.max(lock.change);
                    *other = lock;
                }
                None if self.count >= self.limit => {
                    crate::sometimes!("a lock was refused at locksMax");
                    continue;
                }
                None => {
                    self.count += 1;
                    held.change = next;
                    locks.insert(queue.clone(), lock);
                }
            }
            held.queues.push(queue);
        }
        if held.change == next {
            self.changes = next;
        }
        if locks.is_empty() {
            self.groups.remove(group);
        }
        held
    }

    /// Releases those of `queues` that `client` holds.
    #[cfg(test)]
    pub fn unlock_batch(&mut self, group: &str, client: &str, queues: &[QueueKey]) {
        self.unlock_over(NEWEST, group, client, queues);
    }

    /// Like [`QueueLocks::unlock_batch`], for a request over `connection`. If a lock was also granted over a newer
    /// connection, the request may be stale, so the lock is not released and only its lease is shortened.
    pub(crate) fn unlock_over(&mut self, connection: ConnectionId, group: &str, client: &str, queues: &[QueueKey]) {
        let Some(locks) = self.groups.get_mut(group).filter(|_| !self.follows) else { return };
        for queue in queues {
            let anybody = self.canaries.has(Canary::AnybodyUnlocks);
            if locks
                .get_mut(queue)
                .is_some_and(|lock| (&*lock.client == client || anybody) && lock.give_back(connection))
            {
                locks.remove(queue);
                self.count -= 1;
                self.changes += 1;
            }
        }
        if locks.is_empty() {
            self.groups.remove(group);
        }
    }

    /// Releases all locks of a client that has unregistered from the group, and so has stopped consuming.
    #[cfg(test)]
    pub fn on_unregistered(&mut self, group: &str, client: &str) {
        self.on_unregistered_over(NEWEST, group, client);
    }

    /// Like [`QueueLocks::on_unregistered`], for a request over `connection`. If a lock was also granted over a newer
    /// connection, the request may be stale, so the lock is not released and only its lease is shortened.
    pub(crate) fn on_unregistered_over(&mut self, connection: ConnectionId, group: &str, client: &str) {
        if !self.follows {
            self.retain(Some(group), |lock| &*lock.client != client || !lock.give_back(connection));
        }
    }

    /// Shortens the leases granted over a closed connection to the time for which their client still trusts them.
    pub fn on_connection_closed(&mut self, connection: ConnectionId) {
        for lock in self.groups.values_mut().flat_map(BTreeMap::values_mut) {
            if lock.connection == Some(connection) {
                crate::sometimes!("the holder of a lock lost its connection");
                lock.lease_ms = match self.canaries.has(Canary::LockEndsWithConnection) {
                    true => 0,
                    false => LEASE_WITHOUT_CONNECTION_MS,
                };
            }
        }
    }

    /// Handles this broker's promotion to master. After a promotion by hand it does not know the old master's locks,
    /// and grants none until they have all expired. Under automatic failover it has copied them, and keeps each for its
    /// holder.
    pub fn on_promoted(&mut self, now: Millis) {
        if self.confirmed.is_some() {
            return self.on_elected(now);
        }
        self.groups.clear();
        self.count = 0;
        self.changes += 1;
        if !self.canaries.has(Canary::PromotedLocksAtOnce) {
            self.unknown_until = Some(now.plus(UNKNOWN_MS));
        }
    }

    /// The client that holds a queue's lock for its group. Only that client may commit offsets in the queue.
    pub fn holder(&self, group: &str, queue: &QueueKey, now: Millis) -> Option<Holder> {
        let lock = self.groups.get(group)?.get(queue)?;
        lock.is_live(now).then(|| Holder { client: Arc::clone(&lock.client), connection: lock.connection })
    }

    /// Whether the group holds any queue lock. If so, it consumes in order, and the messages that it sends to its retry
    /// topic are meant for the dead-letter queue.
    pub fn holds_any(&self, group: &str, now: Millis) -> bool {
        self.groups.get(group).is_some_and(|locks| locks.values().any(|lock| lock.is_live(now)))
    }

    /// Frees the memory of expired locks. They end at their time even without this call.
    pub fn on_tick(&mut self, now: Millis) {
        if self.unknown_until.take_if(|until| now > *until).is_some() {
            self.changes += 1;
        }
        if !self.canaries.has(Canary::LockForEver) {
            self.retain(None, |lock| lock.is_live(now));
        }
    }

    /// The number of locks, including expired ones that have not been removed yet.
    #[cfg(test)]
    pub fn len(&self) -> usize {
        self.count
    }

    #[cfg(test)]
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    fn holders_are_unknown(&self, now: Millis) -> bool {
        self.unknown_until.is_some_and(|until| now <= until)
    }

    fn retain(&mut self, only: Option<&str>, keep: impl Fn(&mut Lock) -> bool) {
        let before = self.count;
        self.groups.retain(|group, locks| {
            if only.is_none_or(|only| only == &**group) {
                locks.retain(|_, lock| keep(lock));
            }
            !locks.is_empty()
        });
        self.count = self.groups.values().map(BTreeMap::len).sum();
        if self.count != before {
            self.changes += 1;
        }
    }
}
