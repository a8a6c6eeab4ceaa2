//! Replicates queue locks under automatic failover. A slave copies its master's locks but not their renewals, so they
//! do not expire there. After an election, each holder keeps its lock for as long as it may rely on the old master's
//! lease.

use std::ops::Bound::{Included, Unbounded};
use std::sync::Arc;

use super::{LEASE_WITHOUT_CONNECTION_MS, QueueLocks, SavedLocks, UNKNOWN_MS};
use crate::broker::{Effect, QueueKey};
use crate::env::Millis;
use crate::proto::body::{from_slice, to_vec};
use crate::proto::pages::{Paged, json_len};

/// The master lease: an elected master grants and renews locks for this long after it sent a check that it is still the
/// master, once the whole in-sync set or a majority of the controllers has confirmed that check.
pub(crate) const MASTER_LEASE_MS: i64 = 3_000;

/// The lease of a queue lock that a newly elected master inherits. The old master may still renew the lock for
/// [`MASTER_LEASE_MS`], and the client then trusts that renewal for [`LEASE_WITHOUT_CONNECTION_MS`].
const INHERITED_MS: i64 = LEASE_WITHOUT_CONNECTION_MS + MASTER_LEASE_MS;

const NEVER: Millis = Millis(i64::MAX);

/// The approximate JSON size of a lock, without its names.
const LOCK_BYTES: usize = 24;

impl QueueLocks {
    /// Switches to being a slave under automatic failover: locks stop expiring, and only [`QueueLocks::mirror`] ends
    /// one.
    pub(crate) fn follow_elected(&mut self) {
        self.follows = true;
        self.confirmed = Some(0);
        self.unknown_until = self.unknown_until.map(|_| NEVER);
        self.groups.values_mut().flat_map(|locks| locks.values_mut()).for_each(|lock| lock.lease_ms = i64::MAX);
    }

    /// Marks the lock holders as unknown. This broker is a slave without automatic failover, so it does not copy its
    /// master's locks. It may still be elected master if its replica group later switches to automatic failover.
    pub(crate) fn on_holders_unknown(&mut self, out: &mut Vec<Effect>) {
        self.unknown_until = Some(NEVER);
        self.changes += 1;
        out.push(Effect::PersistLocks);
    }

    /// Replaces this slave's locks with the master's.
    pub(crate) fn mirror(&mut self, master: SavedLocks, now: Millis, out: &mut Vec<Effect>) {
        let QueueLocks { groups, count, unknown_until, .. } = QueueLocks::load(master, false, self.limit, now);
        self.groups = groups;
        self.count = count;
        self.unknown_until = unknown_until;
        self.changes += 1;
        self.follow_elected();
        out.push(Effect::PersistLocks);
    }

    /// After this broker's election, gives each lock that it copied from the old master a new lease. That lease counts
    /// from `now`, because the old master can no longer extend the time during which it may renew locks.
    pub(super) fn on_elected(&mut self, now: Millis) {
        self.follows = false;
        self.unknown_until = self.unknown_until.map(|_| now.plus(UNKNOWN_MS));
        // A lock that the old master never acknowledged may have been replicated only to this broker. So count every
        // lock as changed: its first renewal then waits until the whole in-sync set has saved it.
        self.changes += 1;
        for lock in self.groups.values_mut().flat_map(|locks| locks.values_mut()) {
            crate::sometimes!("an elected master took over a held lock");
            lock.granted = now;
            lock.lease_ms = INHERITED_MS;
            lock.change = self.changes;
        }
    }

    /// The number of changes of lock holders so far.
    pub(crate) fn changes(&self) -> u64 {
        self.changes
    }

    /// The number of changes that are saved on this broker's disk.
    pub(crate) fn saved_changes(&self) -> u64 {
        self.saved
    }

    /// Records that the whole in-sync set has saved the first `changes` changes.
    pub(crate) fn on_confirmed(&mut self, changes: u64) {
        self.confirmed = self.confirmed.map(|before| before.max(changes));
    }

    /// A page of about `bytes` of the live locks after the key `after`; see [`pages`](crate::proto::pages).
    pub(crate) fn page(&self, after: Option<&str>, bytes: usize, now: Millis) -> (SavedLocks, Option<String>) {
        let after = after.and_then(|key| from_slice::<(String, String, i32)>(key.as_bytes()).ok());
        let after = after.map(|(group, topic, id)| (Arc::<str>::from(group), QueueKey::new(topic, id)));
        let from = after.as_ref().map_or(Unbounded, |(group, _)| Included(Arc::clone(group)));
        let all = self.groups.range::<Arc<str>, _>((from, Unbounded));
        let all = all.flat_map(|(group, locks)| locks.iter().map(move |(queue, lock)| ((group, queue), lock)));
        let is_after_key = |key| after.as_ref().is_none_or(|(group, queue)| key > (group, queue));
        let mut page = SavedLocks { incomplete: self.holders_are_unknown(now), ..SavedLocks::default() };
        let mut left = bytes;
        for ((group, queue), lock) in all.filter(|(key, lock)| is_after_key(*key) && lock.is_live(now)) {
            let topics = page.groups.entry(group.to_string()).or_default().entry(lock.client.to_string()).or_default();
            topics.entry(queue.topic.to_string()).or_default().push(queue.queue_id);
            // A name may be any text, which JSON makes up to six times as long.
            left = left.saturating_sub(json_len(&(&**group, &*lock.client, &*queue.topic)) + LOCK_BYTES);
            if left == 0 {
                return (page, String::from_utf8(to_vec(&(&**group, &*queue.topic, queue.queue_id))).ok());
            }
        }
        (page, None)
    }
}

impl Paged for SavedLocks {
    fn append(&mut self, page: Self) {
        self.incomplete |= page.incomplete;
        for (group, clients) in page.groups {
            let own = self.groups.entry(group).or_default();
            for (client, topics) in clients {
                let own = own.entry(client).or_default();
                topics.into_iter().for_each(|(topic, ids)| own.entry(topic).or_default().extend(ids));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker::ConnectionId;

    fn lock(locks: &mut QueueLocks, client: &str, id: i32, now: Millis) -> Option<u64> {
        let held = locks.lock_batch("g", client, ConnectionId(1), vec![QueueKey::new("t", id)], now);
        (!held.queues.is_empty()).then_some(held.change)
    }

    #[test]
    fn a_page_of_locks_counts_names_as_they_are_written() {
        let mut master = QueueLocks::new(100);
        for id in 0..100 {
            assert!(lock(&mut master, &format!("{id}{}", "\u{1}".repeat(500)), id, Millis(0)).is_some());
        }
        let (page, next) = master.page(None, 30_000, Millis(0));
        assert!(next.is_some() && json_len(&page) < 34_000, "{} bytes", json_len(&page));
    }

    #[test]
    fn an_elected_slave_keeps_each_lock_for_its_holder() {
        let mut master = QueueLocks::new(9);
        let mut slave = QueueLocks::new(9);
        let start = Millis(0);
        (0..3).for_each(|id| assert!(lock(&mut master, "a", id, start).is_some()));
        let (mut copy, mut after) = master.page(None, 1, start);
        while let Some(key) = after {
            let (page, next) = master.page(Some(&key), 1, start);
            copy.append(page);
            after = next;
        }
        assert_eq!(copy, master.unsaved(start).unwrap().0);
        slave.mirror(copy, start, &mut Vec::new());
        slave.on_unregistered("g", "a");
        let elected = start.plus(3_600_000);
        slave.on_tick(elected);
        slave.on_promoted(elected);

        assert!(lock(&mut slave, "b", 7, elected).is_some(), "a free queue is granted at once");
        let renewed = lock(&mut slave, "a", 0, elected).unwrap();
        slave.on_saved(slave.changes());
        assert!(!slave.is_saved(renewed));
        slave.on_confirmed(slave.saved_changes());
        assert!(slave.is_saved(renewed));
        assert_eq!(lock(&mut slave, "b", 1, elected.plus(34_000)), None);
        assert!(lock(&mut slave, "b", 1, elected.plus(34_001)).is_some());
    }
}
