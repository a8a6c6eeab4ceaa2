//! Tracks the commits that wait for a response. Their entries are saved, and copied to the in-sync set, without the rest
//! of the table (INV-OFF-6).
//!
//! An entry is all positions of one group in one topic, since a commit may end the provisional positions beside it.

use super::snapshot::stored_accounts;
use super::{Effect, OffsetTable, Position};
use crate::env::Millis;
use crate::maps::CollectMap;
use crate::proto::body::ConsumerOffsetSerializeWrapper as Wrapper;
use crate::proto::body::accounts::{OffsetEntries, OffsetEntry, StoredOffsets};
use crate::proto::message::system::TRANS_CONSUMER_GROUP;

impl OffsetTable {
    /// Has the group's positions in a topic saved by the effect that is added to `out`.
    pub(crate) fn await_save(&mut self, group: &str, topic: &str, out: &mut Vec<Effect>) {
        // A consumer commits all its queues at once, so a small table needs the longest history too.
        self.awaited.add(Wrapper::key(topic, group).into(), usize::MAX);
        if !out.contains(&Effect::PersistCommits) {
            out.push(Effect::PersistCommits);
        }
    }

    /// The number of calls of [`OffsetTable::await_save`] so far.
    pub(crate) fn awaited_commits(&self) -> u64 {
        self.awaited.count()
    }

    /// The present entries of the awaited commits after the first `seen`. `None` if those are not all remembered.
    pub(crate) fn awaited_since(&self, seen: u64) -> Option<OffsetEntries> {
        let keys = self.awaited.since(seen)?.into_iter();
        Some(keys.map(|key| (key.to_string(), self.entry(key).unwrap_or_default())).collect_map())
    }

    fn entry(&self, key: &str) -> Option<OffsetEntry> {
        let (topic, group) = Wrapper::split_key(key)?;
        let queues = self.groups.get(group)?.get(topic)?;
        let by_queue = |value: fn(&Position) -> Option<i64>| {
            queues.iter().filter_map(|(id, position)| Some((*id, value(position)?))).collect_map()
        };
        Some(OffsetEntry {
            offsets: by_queue(Position::committed),
            resets: by_queue(Position::pending_reset),
            accounts: stored_accounts(queues),
        })
    }

    /// Under automatic failover: replaces some of this slave's entries with the master's, and has them saved. The
    /// progress of transactions is left out, because it waits for the log.
    pub(crate) fn mirror_awaited(&mut self, entries: OffsetEntries, now: Millis, out: &mut Vec<Effect>) {
        let mut master = StoredOffsets::default();
        for (key, entry) in entries {
            let names = Wrapper::split_key(&key).filter(|(_, group)| *group != TRANS_CONSUMER_GROUP);
            let Some((topic, group)) = names else { continue };
            if let Some(queues) = self.groups.get_mut(group).and_then(|topics| topics.get_mut(topic)) {
                let before = queues.len();
                queues.retain(|queue_id, position| {
                    position.keep_nothing();
                    position.account = None;
                    entry.offsets.contains_key(queue_id)
                });
                self.count -= before - queues.len();
            }
            self.await_save(group, topic, out);
            self.updated();
            master.put(key, entry);
        }
        self.take_offsets(&master.offsets, true, now, out);
        self.put_accounts(master.accounts);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker::QueueKey;
    use crate::broker::offsets::Who;
    use crate::broker::role::Role;
    use crate::proto::body::misses::{Miss, MissCause};

    fn commit(table: &mut OffsetTable, group: &str, queue_id: i32, offset: i64) {
        table.commit(group, ("Orders", queue_id), offset, (Who::Other, None), Millis(0), &mut Vec::new());
    }

    #[test]
    fn a_slave_gets_exactly_the_entries_of_the_awaited_commits() {
        let mut master = OffsetTable::new(500, 1_000);
        let mut slave = OffsetTable::new(500, 1_000).with_role(Role::slave(1));
        commit(&mut slave, "billing", 0, 9);
        commit(&mut slave, "billing", 2, 9);
        commit(&mut master, "billing", 0, 5);
        commit(&mut master, "shipping", 0, 7);
        master.reset("billing", ("Orders", 1), 3, &mut Vec::new());
        for (table, queue_id) in [(&mut slave, 0), (&mut master, 1)] {
            let miss = Miss::new(0..2, MissCause::Seek, Millis(0));
            table.add_miss("billing", &QueueKey::new("Orders", queue_id), miss, &mut Vec::new());
        }
        master.await_save("billing", "Orders", &mut Vec::new());

        let entries = master.awaited_since(0).unwrap();
        assert_eq!(Vec::from_iter(entries.keys()), ["Orders@billing"]);
        let mut effects = Vec::new();
        slave.mirror_awaited(entries.clone(), Millis(0), &mut effects);
        assert_eq!((slave.awaited_since(0), slave.len()), (Some(entries), 2));
        assert_eq!(effects, [Effect::PersistCommits]);
        assert_eq!(master.awaited_since(master.awaited_commits()), Some(OffsetEntries::new()));
    }

    #[test]
    fn the_progress_of_transactions_does_not_reach_a_slave_ahead_of_the_log() {
        let mut master = OffsetTable::new(500, 1_000);
        let mut slave = OffsetTable::new(500, 1_000).with_role(Role::slave(1));
        commit(&mut master, TRANS_CONSUMER_GROUP, 0, 5);
        master.await_save(TRANS_CONSUMER_GROUP, "Orders", &mut Vec::new());
        slave.mirror_awaited(master.awaited_since(0).unwrap(), Millis(0), &mut Vec::new());
        assert_eq!(slave.committed_offset(TRANS_CONSUMER_GROUP, "Orders", 0), None);
    }
}
