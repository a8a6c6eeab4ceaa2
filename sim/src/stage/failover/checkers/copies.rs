//! INV-FO-2, 3, 4 and 7, read from the disks: who holds the records that were confirmed.
//!
//! A record is confirmed once a client hears of it, or a master's confirmed position has passed it. Under SYNC_FLUSH only
//! what was synced counts as held.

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
use crate::scenarios::Verdict;
use crate::sometimes;
use crate::stage::Stage;
use crate::world::NodeId;

/// Clocks that differ by this much agree.
const CLOCKS_DIFFER_MS: i64 = 30_000;

/// A record's message and log position.
type Key = (Message, u64);

fn key(record: &Record) -> Key {
    (record.message, record.position)
}

/// The confirmed records of one broker.
#[derive(Default)]
pub(super) struct Copies {
    confirmed: BTreeMap<Key, Record>,
    /// Records whose loss the promise allows.
    void: BTreeSet<Key>,
    /// Confirmed records that a forced election has gone on without, each with a machine that held it and the time.
    cut: Vec<(NodeId, Message, Duration)>,
    /// The machine of each start, and when it was first seen.
    starts: BTreeMap<u64, (NodeId, Duration)>,
    /// The starts whose log was compared with all confirmed records.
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
    /// A client has heard that a message lies at this place.
    pub(super) fn on_told(&self, message: Message, (queue, offset): &Place) -> Verdict {
        let Some(broker) = (0..self.members.len()).find(|broker| broker_name(*broker) == *queue.broker) else {
            return Ok(());
        };
        let is_it = |it: &&Record| {
            (it.message, it.offset, it.queue_id) == (message, *offset, queue.id) && it.topic == *queue.topic
        };
        // A delayed message can be delivered to the same place by two masters, of which one was cut off.
        let mut candidates = Vec::new();
        for node in &self.members[broker] {
            candidates.extend(self.world.disk(*node).ledger().records.iter().rev().find(is_it).cloned());
        }
        let holders = |record: &Record| self.members[broker].iter().filter(|node| self.holds(**node, record)).count();
        let is_one = candidates.windows(2).all(|pair| pair[0].has_bytes_of(&pair[1]));
        let record = if is_one { candidates.pop() } else { candidates.into_iter().max_by_key(holders) };
        record.map_or(Ok(()), |record| self.confirm(broker, record, None))
    }

    /// The master of `epoch` says that its log is confirmed up to `position`.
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

    /// A member runs with this start. If the start is trusted, the member must not have lost anything while it was down.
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

    /// A new master does not know how far its predecessor has confirmed. So whoever joins has all before the epoch's start.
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
        // A start that has died unseen may have lost anything.
        let Some((node, since)) = self.watch().groups[broker].copies.starts.get(&start).copied() else { return Ok(()) };
        let Some(record) = records.into_iter().find(|record| !self.holds(node, record)) else { return Ok(()) };
        if self.has_lost_data(node, since) {
            return Ok(());
        }
        Err(Violation::new(checker, format!("{} lacks {record}; {}", self.world.name(node), self.describe(group))))
    }

    /// Bit rot is mended when it is found, so a disk that has it counts too. Nobody has to hold an expired record.
    pub(in crate::stage) fn holds(&self, node: NodeId, record: &Record) -> bool {
        self.has_bytes(node, record) || self.world.disk(node).is_spoiled() || self.has_expired(node, record)
    }

    /// Whether a record is gone, and not by retention, which takes only the oldest segments.
    fn lacks(&self, node: NodeId, record: &Record) -> bool {
        let is_deleted = || segments(&self.world.disk(node)).first().is_some_and(|oldest| record.position < *oldest);
        !(self.has_bytes(node, record) || self.has_expired(node, record) && is_deleted())
    }

    fn has_bytes(&self, node: NodeId, record: &Record) -> bool {
        let disk = self.world.disk(node);
        if self.plan.is_sync_flush() {
            record.is_on_device(&disk)
        } else {
            record.is_cached(&disk)
        }
    }

    fn has_expired(&self, node: NodeId, record: &Record) -> bool {
        // A member whose clock is ahead goes by the controllers' (INV-CLK-1).
        let now =
            self.world.env(node).clock.now().min(self.world.env(self.clients.admin).clock.now().plus(CLOCKS_DIFFER_MS));
        record.has_expired(now, &self.clients.config)
    }

    /// Whether a fault has destroyed data that counts as held.
    pub(in crate::stage) fn has_lost_data(&self, node: NodeId, since: Duration) -> bool {
        let is_async = !self.plan.is_sync_flush();
        let destroys = |what: &str| match what {
            "power cut" | "os crash" | "disk sync failed" | "disk write-back failed" => is_async,
            what => matches!(what, "disk replaced" | "disk lost a file" | "disk rots"),
        };
        !self.world.noted(node, |noted| (noted.at >= since && destroys(noted.what)).then_some(())).is_empty()
    }

    /// A member that was not trusted is elected. It may lack what faults have taken from every member of the set, and
    /// after a forced election anything.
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
            // After a power cut, the next start drops what lies behind a hole in the log.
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

    /// A record belongs to the first election that went on without it.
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

    /// Every member has followed the last master by now.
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
            if !(is_parked || is_kept() || self.watch().damaged == Some(node) && self.has_lost_data(node, at)) {
                return Err(Violation::new(PARKED, format!("{} has dropped message {message}", self.world.name(node))));
            }
        }
        Ok(())
    }

    /// The history without what clients were told about records whose loss is allowed, and whether there was any such thing.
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
