//! Checks on the simulated disks that the members of a replica group hold the confirmed records that they must hold
//! (INV-FO-2, 3, 4 and 7).
//!
//! A record is confirmed once a client has seen it acknowledged or consumed it, or once a master's confirmed position
//! has passed it. Under SYNC_FLUSH, a member holds a record only after an fsync.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use metaq::proto::controller::Group;

use super::{FENCED, PARKED, TRUSTED};
use crate::checkers::Violation;
use crate::exemptions::{Loss, LostRecord};
use crate::history::{Event, Message, Place, Timed};
use crate::ledger::Record;
use crate::plan::broker_name;
use crate::replicas::log_index::segments;
use crate::replicas::parked_on;
use crate::sometimes;
use crate::stage::Stage;
use crate::trace::What;
use crate::world::{NodeId, Verdict};

/// A member's clock may be ahead of the others by this much without being treated as wrong.
const CLOCKS_DIFFER_MS: i64 = 30_000;

/// Identifies a record by its message number and log position.
type Key = (Message, u64);

fn key(record: &Record) -> Key {
    (record.message, record.position)
}

/// The confirmed records of one replica group.
#[derive(Default)]
pub(super) struct Copies {
    confirmed: BTreeMap<Key, Record>,
    /// The records whose loss the durability guarantee allows.
    void: BTreeSet<Key>,
    /// The confirmed messages that the winner of a forced election lacked, each with a machine that held it and the
    /// time of the election.
    cut: Vec<(NodeId, Message, Duration)>,
    /// For each start id (broker incarnation), its machine and the time at which it was first seen.
    starts: BTreeMap<u64, (NodeId, Duration)>,
    /// The start ids (broker incarnations) whose log was already compared with all confirmed records.
    compared: BTreeSet<u64>,
}

impl Copies {
    pub(super) fn is_void(&self, message: Message) -> bool {
        self.void.range((message, 0)..=(message, u64::MAX)).next().is_some()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.confirmed.is_empty()
    }
}

impl Stage {
    /// Treats a record as confirmed, because a client has seen its message acknowledged or consumed at this queue
    /// offset.
    pub(super) fn on_client_saw(&self, message: Message, (queue, offset): &Place) -> Verdict {
        let Some(broker) = (0..self.members.len()).find(|broker| broker_name(*broker) == *queue.broker) else {
            return Ok(());
        };
        let is_it = |it: &&Record| {
            (it.message, it.offset, it.queue_id) == (message, *offset, queue.id) && it.topic == *queue.topic
        };
        // Two masters, one of them partitioned, can each deliver a delayed message to the same queue offset.
        let mut candidates = Vec::new();
        for node in &self.members[broker] {
            candidates.extend(self.world.disk(*node).ledger().records.iter().rev().find(is_it).cloned());
        }
        let holders = |record: &Record| self.members[broker].iter().filter(|node| self.holds(**node, record)).count();
        let is_one = candidates.windows(2).all(|pair| pair[0].has_bytes_of(&pair[1]));
        let record = if is_one { candidates.pop() } else { candidates.into_iter().max_by_key(holders) };
        record.map_or(Ok(()), |record| self.confirm(broker, record, None))
    }

    /// Treats the last record up to `position` as confirmed, because the master of `epoch` reports this confirmed
    /// position.
    pub(super) fn on_confirmed(&self, broker: usize, node: NodeId, epoch: i32, position: u64) -> Verdict {
        let record = self.world.disk(node).ledger().last_up_to(position).cloned();
        record.map_or(Ok(()), |record| self.confirm(broker, record, Some(epoch)))
    }

    fn confirm(&self, broker: usize, record: Record, by: Option<i32>) -> Verdict {
        let is_known = {
            let copies = &self.watch().groups[broker].copies;
            copies.confirmed.contains_key(&key(&record)) || copies.void.contains(&key(&record))
        };
        if is_known {
            return Ok(());
        }
        if let Some(group) = self.group(broker).filter(|group| !group.manual) {
            let is_old = by.is_some_and(|epoch| epoch < group.epoch);
            sometimes!(group.set.len() == 1, "a master confirmed a record alone");
            for id in group.trusted() {
                let checker = if is_old && id == group.elected { FENCED } else { TRUSTED };
                self.must_hold(broker, &group, id, [&record], checker)?;
            }
        }
        self.watch().groups[broker].copies.confirmed.insert(key(&record), record);
        Ok(())
    }

    /// Notes that the member on `node` runs as the process with the start id `start`. If the controllers consider this
    /// process in sync and eligible for election, checks once that its disk holds all confirmed records.
    pub(super) fn on_start_seen(&self, broker: usize, group: &Group, node: NodeId, start: u64) -> Verdict {
        let id = group.members.iter().find(|(_, member)| member.start == start).map(|(id, _)| *id);
        let is_due = {
            let copies = &mut self.watch().groups[broker].copies;
            copies.starts.entry(start).or_insert((node, self.world.now()));
            id.is_some() && copies.compared.insert(start)
        };
        id.filter(|id| is_due && group.trusts(*id)).map_or(Ok(()), |id| self.has_everything(broker, group, id, TRUSTED))
    }

    pub(super) fn has_everything(&self, broker: usize, group: &Group, id: u64, checker: &'static str) -> Verdict {
        let confirmed = std::mem::take(&mut self.watch().groups[broker].copies.confirmed);
        let verdict = self.must_hold(broker, group, id, confirmed.values(), checker);
        self.watch().groups[broker].copies.confirmed = confirmed;
        verdict
    }

    /// Checks that each member that joins the in-sync set has the log up to the position at which the current master's
    /// epoch began. A new master does not know how much of that log its predecessor confirmed, so all of it is
    /// required.
    pub(super) fn joiners_have_the_epoch(&self, broker: usize, before: &Group, group: &Group) -> Verdict {
        let master = self.machine_of(group, group.elected).filter(|_| before.epoch == group.epoch);
        let Some(master) = master else { return Ok(()) };
        let epoch = self.status(master).and_then(|status| status.epochs.last()).filter(|it| it.number == group.epoch);
        let last = epoch.and_then(|epoch| self.world.disk(master).ledger().last_up_to(epoch.start.0).cloned());
        let mut joiners = group.trusted().filter(|id| !before.trusts(*id));
        joiners.try_for_each(|id| self.must_hold(broker, group, id, &last, TRUSTED))
    }

    fn must_hold<'a>(
        &self,
        broker: usize,
        group: &Group,
        id: u64,
        records: impl IntoIterator<Item = &'a Record>,
        checker: &'static str,
    ) -> Verdict {
        let start = group.members.get(&id).map_or(0, |member| member.start);
        // A process that died before the checker saw it may have lost anything, so it is not checked.
        let Some((node, since)) = self.watch().groups[broker].copies.starts.get(&start).copied() else { return Ok(()) };
        let Some(record) = records.into_iter().find(|record| !self.holds(node, record)) else { return Ok(()) };
        if self.has_lost_data(node, since) {
            return Ok(());
        }
        Err(Violation::new(checker, format!("{} lacks {record}; {}", self.world.name(node), self.describe(group))))
    }

    /// Whether a machine holds a record for the checkers' purposes. This is also true if the record has expired, or if
    /// the disk has corruption, which is repaired when found.
    pub(in crate::stage) fn holds(&self, node: NodeId, record: &Record) -> bool {
        self.has_bytes(node, record) || self.world.disk(node).is_corrupt() || self.has_expired(node, record)
    }

    /// Whether a record is gone, and not by retention, which takes only the oldest segments.
    fn lacks(&self, node: NodeId, record: &Record) -> bool {
        let is_deleted = || segments(&self.world.disk(node)).first().is_some_and(|oldest| record.position < *oldest);
        !(self.has_bytes(node, record) || self.has_expired(node, record) && is_deleted())
    }

    fn has_bytes(&self, node: NodeId, record: &Record) -> bool {
        let disk = self.world.disk(node);
        if self.plan.is_sync_flush() { record.is_on_device(&disk) } else { record.is_cached(&disk) }
    }

    fn has_expired(&self, node: NodeId, record: &Record) -> bool {
        // A member whose clock is ahead expires records by the controllers' time (INV-CLK-1), so cap its clock at the
        // true time plus the tolerated skew.
        let now =
            self.world.env(node).clock.now().min(self.world.env(self.clients.admin).clock.now().plus(CLOCKS_DIFFER_MS));
        record.has_expired(now, &self.clients.config)
    }

    /// Whether a fault has destroyed data on this machine at or after `since`. The loss of unsynced data is included
    /// only under ASYNC_FLUSH.
    pub(in crate::stage) fn has_lost_data(&self, node: NodeId, since: Duration) -> bool {
        let is_async = !self.plan.is_sync_flush();
        let destroys = |what: What| match what {
            What::PowerCut | What::OsCrash | What::DiskSyncFailed | What::DiskWriteBackFailed => is_async,
            what => matches!(what, What::DiskReplaced | What::DiskLostAFile | What::DiskRots),
        };
        !self.world.noted(node, |noted| (noted.at >= since && destroys(noted.what)).then_some(())).is_empty()
    }

    /// Records which losses are allowed when a member is elected that is not trusted to have the whole log. It may lack
    /// the records that faults destroyed on every member of the in-sync set, and after a forced election any record.
    pub(super) fn excuse_losses(&self, broker: usize, before: &Group, elected: u64, is_forced: bool) {
        let Some(master) = self.machine_of(before, elected) else { return };
        let set: Vec<NodeId> = before.set.iter().filter_map(|id| self.machine_of(before, *id)).collect();
        let is_risk = is_forced && !(self.plan.is_sync_flush() && before.set.contains(&elected));
        let mut lacked = BTreeMap::new();
        for node in &self.members[broker] {
            let records = self.world.disk(*node).ledger().records.clone();
            for record in records.into_iter().filter(|record| self.lacks(master, record)) {
                let first: &mut Record =
                    lacked.entry((key(&record), record.store_time)).or_insert_with(|| record.clone());
                first.written_at = first.written_at.min(record.written_at);
            }
        }
        let mut lost = Vec::new();
        for ((key, _), record) in lacked {
            let has_lost = |node: &NodeId| self.lacks(*node, &record) && self.has_lost_data(*node, record.written_at);
            if !is_risk && !set.iter().all(has_lost) {
                continue;
            }
            // After a power cut, recovery drops the records that follow a hole in the log.
            let may_drop = |node: NodeId| {
                let disk = self.world.disk(node);
                let is_behind_hole = disk.ledger().is_behind_hole(record.position, &disk);
                is_behind_hole && !self.world.is_alive(node) && self.has_lost_data(node, record.written_at)
            };
            let holders = self.members[broker].iter();
            let holders = holders.filter(|node| record.is_on_device(&self.world.disk(**node)) && !may_drop(**node));
            let cut: Vec<_> = holders.map(|node| (*node, record.message, self.world.now())).collect();
            let is_cut = is_risk && !record.topic.is_empty() && !self.holds(master, &record);
            let copies = &mut self.watch().groups[broker].copies;
            copies.void.insert(key);
            lost.push(LostRecord::from(&record));
            if copies.confirmed.remove(&key).is_some() && is_cut {
                copies.cut.extend(cut);
            }
        }
        let left_set_at = self.watch().groups[broker].left_set_at.get(&elected).copied().unwrap_or_default();
        let left_set_at = (is_forced && !before.set.contains(&elected)).then_some(left_set_at);
        self.enter_loss(Loss { broker, elected_at: self.world.now(), records: lost, left_set_at });
    }

    /// Adds the records that an election was permitted to lose to the run's list of losses. A record that an earlier
    /// election already lost is not added again.
    fn enter_loss(&self, mut loss: Loss) {
        let earlier = self.losses();
        loss.records.retain(|record| !earlier.records().any(|known| known == record));
        if !loss.records.is_empty() || loss.left_set_at.is_some() {
            for LostRecord { topic, queue, offset, .. } in &loss.records {
                let broker = broker_name(loss.broker);
                tracing::info!(target: "metaq", "allowed loss: offset {offset} of {broker}/{topic}/{queue}");
            }
            Arc::make_mut(&mut self.watch().losses).0.push(loss);
        }
    }

    /// Checks that the confirmed messages that a forced election discarded are in quarantine (`parked/`), or still in
    /// the log. Call it once every member has followed the last master.
    pub(in crate::stage) fn cut_tails_are_parked(&self) -> Verdict {
        let cut: Vec<_> = self.watch().groups.iter().flat_map(|group| group.copies.cut.clone()).collect();
        let mut parked = BTreeMap::new();
        for (node, message, at) in cut {
            sometimes!("a forced election cut confirmed messages");
            let is_parked = parked.entry(node).or_insert_with(|| parked_on(&self.world, node)).contains(&message);
            let is_kept = || {
                let disk = self.world.disk(node);
                let copies = |it: &&Record| it.message == message;
                let records: Vec<Record> = disk.ledger().records.iter().filter(copies).cloned().collect();
                records.iter().any(|record| record.is_cached(&disk))
            };
            if !(is_parked || is_kept() || self.watch().data_loss_node == Some(node) && self.has_lost_data(node, at)) {
                return Err(Violation::new(PARKED, format!("{} has dropped message {message}", self.world.name(node))));
            }
        }
        Ok(())
    }

    /// Returns the history without the acknowledgements and deliveries of messages whose loss is allowed, and whether
    /// it had any.
    pub(in crate::stage) fn promised(&self) -> (Vec<Timed>, bool) {
        let mut history = self.world.history().timed();
        let watch = self.watch();
        let mut has_losses = false;
        history.retain_mut(|(_, event)| match event {
            Event::Acknowledged(message, _) | Event::Scheduled(message, _) | Event::TimedFor(message, _)
                if watch.is_void(*message) =>
            {
                *event = Event::Unknown(*message);
                has_losses = true;
                true
            }
            Event::Consumed(_, message, _) if watch.is_void(*message) => {
                has_losses = true;
                false
            }
            _ => true,
        });
        (history, has_losses)
    }
}
