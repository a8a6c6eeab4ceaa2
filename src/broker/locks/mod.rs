//! Queue locks of orderly consumers (LOCK_BATCH_MQ, UNLOCK_BATCH_MQ).
//!
//! A lock is one client's lease on one queue for its group. It ends when it is released or not renewed. RocketMQ's
//! clients renew every 20 s, and stop relying on a lock 30 s after the last renewal. The broker waits 60 s, so it never
//! grants a queue to a second client while the first still consumes it.
//!
//! RocketMQ's broker forgets its locks at a restart, while their holders keep consuming. Here a new lock is granted
//! only once its holder is saved in `queueLocks.json`. Renewals are not saved, and releases are saved lazily. So the
//! file lists every client that may rely on a lock. A restarted broker reserves these locks for
//! [`LEASE_WITHOUT_CONNECTION_MS`], and a holder that reconnects meanwhile continues at once (REB-2).
//!
//! A promoted slave, or a broker without the file, does not know the holders. It grants no lock for that time plus
//! 10 s, which is how long a partitioned master keeps granting ([`HEARD_WITHIN_MS`]). With failover, slaves know the
//! holders.

mod member;
mod saved;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::env::{invariant, Canaries, Canary, Millis};

use super::{ConnectionId, QueueKey};

pub(crate) use member::MASTER_LEASE_MS;
pub use saved::SavedLocks;

/// A lock not renewed for this long is free (`rocketmq.broker.rebalance.lockMaxLiveTime`).
pub const LEASE_MS: i64 = 60_000;

/// The lease of a client whose connection broke, with the broker's process for example. The client may be alive and
/// working, and trusts its lock for 30 s after it got the answer, which it waits for 1 s at most; so the queue is free after
/// this, and not at once (REB-2).
pub const LEASE_WITHOUT_CONNECTION_MS: i64 = 31_000;

/// A SYNC_MASTER gives out and renews locks for this long after it last heard enough of its slaves, or at a NameServer's word
/// that it still is the master: the others of its name leave it when one of them is promoted.
pub const HEARD_WITHIN_MS: u64 = 10_000;

/// How long somebody may trust a lock that was granted elsewhere, by a master that is cut off.
const UNKNOWN_MS: i64 = LEASE_WITHOUT_CONNECTION_MS + HEARD_WITHIN_MS as i64;

/// No connection is newer: their ids grow.
const NEWEST: ConnectionId = ConnectionId(u64::MAX);

/// The locks of all groups. `now` is monotonic time.
#[derive(Debug)]
pub struct QueueLocks {
    groups: BTreeMap<Arc<str>, BTreeMap<QueueKey, Lock>>,
    count: usize,
    limit: usize,
    /// Until then somebody may trust a lock that nobody here knows of.
    unknown_until: Option<Millis>,
    /// Counts changes of who holds what.
    changes: u64,
    /// All changes up to this one are in the file.
    saved: u64,
    /// With failover: the whole in-sync set has saved the changes up to this one.
    confirmed: Option<u64>,
    /// They are the locks of an elected master that this broker copies.
    follows: bool,
    canaries: Canaries,
}

#[derive(Debug)]
struct Lock {
    client: Arc<str>,
    /// Over which it was granted last; none in this incarnation of the broker.
    connection: Option<ConnectionId>,
    /// The newest connection over which this client was granted it.
    newest: Option<ConnectionId>,
    /// Last granted at.
    granted: Millis,
    lease_ms: i64,
    /// The change that made this client the holder.
    change: u64,
}

impl Lock {
    fn is_live(&self, now: Millis) -> bool {
        now.since(self.granted) <= self.lease_ms as u64
    }

    /// Its client gives it back over `connection`; true if that ends it. A request can be stuck in an old connection until
    /// the client has locked again over a new one and trusts that lock. Then the lock lasts as long as that trust.
    fn give_back(&mut self, connection: ConnectionId) -> bool {
        self.lease_ms = self.lease_ms.min(LEASE_WITHOUT_CONNECTION_MS);
        self.newest <= Some(connection)
    }
}

/// What a client has locked.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Held {
    /// Those of the queues asked for.
    pub queues: Vec<QueueKey>,
    /// The client may be told of them once this change is saved: [`QueueLocks::is_saved`].
    pub change: u64,
}

/// Who holds a queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Holder {
    /// The client.
    pub client: Arc<str>,
    /// Over which its lock was granted last, if that was in this incarnation of the broker.
    pub connection: Option<ConnectionId>,
}

impl QueueLocks {
    /// No locks yet. Beyond `limit` (`locksMax`) none is granted.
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

    /// The same table with planted bugs.
    pub fn with_canaries(self, canaries: Canaries) -> QueueLocks {
        let unknown_until = self.unknown_until.filter(|_| !canaries.has(Canary::LocksNotSaved));
        QueueLocks { canaries, unknown_until, ..self }
    }

    /// Whether a consumer may still trust what an earlier master has granted it.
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
                    // One that ran out may have left the file already.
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

    /// Gives back those of `queues` that `client` holds.
    pub fn unlock_batch(&mut self, group: &str, client: &str, queues: &[QueueKey]) {
        self.unlock_over(NEWEST, group, client, queues);
    }

    /// The same for a request that came over `connection`.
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

    /// A client left the group in an orderly way: it has stopped working, its locks are free.
    pub fn on_unregistered(&mut self, group: &str, client: &str) {
        self.on_unregistered_over(NEWEST, group, client);
    }

    /// The same for a request that came over `connection`.
    pub(crate) fn on_unregistered_over(&mut self, connection: ConnectionId, group: &str, client: &str) {
        if !self.follows {
            self.retain(Some(group), |lock| &*lock.client != client || !lock.give_back(connection));
        }
    }

    /// A connection ended without a word: the locks granted over it end as soon as the client itself distrusts them.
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

    /// This broker takes the place of another one, whose locks it does not know: nobody is given a queue until all that
    /// were granted there have run out. With failover it knows them, and keeps each for its holder.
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

    /// The client that holds a queue for its group: only its commits count.
    pub fn holder(&self, group: &str, queue: &QueueKey, now: Millis) -> Option<Holder> {
        let lock = self.groups.get(group)?.get(queue)?;
        lock.is_live(now).then(|| Holder { client: Arc::clone(&lock.client), connection: lock.connection })
    }

    /// Whether the group holds any queue: then it consumes in order, and what it sends to its retry topic is meant for
    /// the dead letters.
    pub fn holds_any(&self, group: &str, now: Millis) -> bool {
        self.groups.get(group).is_some_and(|locks| locks.values().any(|lock| lock.is_live(now)))
    }

    /// Forgets what has run out. Locks end by themselves; this frees their memory.
    pub fn on_tick(&mut self, now: Millis) {
        if self.unknown_until.take_if(|until| now > *until).is_some() {
            self.changes += 1;
        }
        if !self.canaries.has(Canary::LockForEver) {
            self.retain(None, |lock| lock.is_live(now));
        }
    }

    /// Locks held, expired ones not yet forgotten included.
    pub fn len(&self) -> usize {
        self.count
    }

    /// Whether there is none.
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
