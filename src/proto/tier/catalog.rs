//! The catalog: a store's list of its objects in the bucket. Replaying the changes in the topic `rmq_sys_tier` builds
//! it.
//!
//! These types are a file format: see docs/internals/store.md before you change one.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Name, Object};
use crate::env::Millis;

/// A topic and a queue's id.
pub(crate) type QueueName = (Arc<str>, u32);

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Catalog {
    pub id: u64,
    /// The log position at which the next [`LogRange`] begins.
    pub to: u64,
    /// When the last range was cut.
    pub cut_at: Millis,
    /// From this position on, the ranges have all their packs, so the log can be rebuilt from them.
    pub whole_from: u64,
    pub ranges: VecDeque<LogRange>,
    pub queues: BTreeMap<QueueName, Kept>,
    /// The part of the log whose ranges may still have packs of deleted topics.
    pub unswept: Range<u64>,
    /// The objects that hold the log after `to`, without a gap.
    pub tails: Vec<Object>,
    /// Oldest first.
    pub backups: Vec<KeptBackup>,
    pub next_serial: u64,
    /// Objects that are dropped but not deleted yet, oldest first. Backups have their own list, because they are
    /// deleted before the objects that they need.
    pub trash: VecDeque<Trash>,
    pub backup_trash: VecDeque<Trash>,
    /// The total size of all objects.
    pub bytes: u64,
    /// This log is a restored copy that has not taken the bucket over.
    pub is_read_only: bool,
    /// After a restore, nothing expires before this time.
    pub paused_until: Millis,
}

/// A part of the commit log within one segment. The bucket stores it as one index object and several *packs*, which are
/// objects with its records sorted by queue.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LogRange {
    pub from: u64,
    pub to: u64,
    pub run: u64,
    /// The latest store time in this range and all before it, unless a clock was wrong: see [`Catalog::times`].
    pub newest: Millis,
    pub head_len: u32,
    pub index_len: u32,
    pub packs: Vec<Pack>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Pack {
    pub number: u16,
    pub len: u32,
    /// The pack holds the broker's own topics and the bytes that are in no queue, which only a restore needs.
    pub is_rest: bool,
}

/// The messages of a queue that are in the bucket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Kept {
    /// The messages are at or above this log position. The queue's messages in earlier ranges have expired or were
    /// deleted.
    pub since: u64,
    pub lowest: u64,
    pub next: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KeptBackup {
    pub object: Object,
    pub time: Millis,
    /// The end of the log in the backup.
    pub end: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Trash {
    pub object: Object,
    /// Where the change that dropped the object ends in the log.
    pub dropped_at: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Change {
    State(Box<Catalog>),
    Add(Added),
    Drop(Dropped),
    Tail(Object),
    Backup(KeptBackup),
    /// These objects of the trash are deleted.
    Deleted(Vec<Name>),
    Restored {
        is_read_only: bool,
        paused_until: Millis,
    },
    /// The store has no catalog from here on.
    Forget,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Added {
    pub range: LogRange,
    pub cut_at: Millis,
    /// What the range holds of each queue.
    pub queues: Vec<(QueueName, Kept)>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Dropped {
    /// Queues whose oldest messages have expired.
    pub raised: Vec<(QueueName, Kept)>,
    /// Queues of deleted topics.
    pub deleted: Vec<QueueName>,
    /// The dropped packs, each by its range's `from` and its number.
    pub packs: Vec<(u64, u16)>,
    /// Ranges up to this position are dropped, including their index.
    pub ranges_to: u64,
    /// Ranges up to this position are no longer in the local log.
    pub left_to: u64,
    pub swept_to: u64,
    pub backups: Vec<Name>,
}

impl std::fmt::Display for Change {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Change::State(_) => write!(f, "its State is written"),
            Change::Add(Added { range, .. }) => write!(f, "the log from {} to {} is added", range.from, range.to),
            Change::Drop(Dropped { raised, deleted, packs, backups, .. }) => {
                write!(f, "{} packs and {} backups are dropped", packs.len(), backups.len())?;
                for ((topic, id), kept) in raised {
                    write!(f, "; {topic}/{id} expires below offset {}", kept.lowest)?;
                }
                for (topic, id) in deleted {
                    write!(f, "; {topic}/{id} is deleted")?;
                }
                Ok(())
            }
            Change::Tail(_) => write!(f, "a tail of the log is added"),
            Change::Backup(_) => write!(f, "a backup is added"),
            Change::Deleted(names) => write!(f, "{} objects have been deleted", names.len()),
            Change::Restored { .. } => write!(f, "the store has been restored"),
            Change::Forget => write!(f, "the bucket is given up"),
        }
    }
}

impl LogRange {
    pub(crate) fn index(&self) -> Object {
        Object { name: Name::Index { from: self.from, run: self.run }, len: self.index_len.into() }
    }

    pub(crate) fn pack_name(&self, number: u16) -> Name {
        Name::Pack { from: self.from, run: self.run, number }
    }

    pub(crate) fn pack(&self, pack: &Pack) -> Object {
        Object { name: self.pack_name(pack.number), len: pack.len.into() }
    }

    pub(crate) fn objects(&self) -> impl Iterator<Item = Object> + '_ {
        self.packs.iter().map(|pack| self.pack(pack)).chain([self.index()])
    }

    fn drop_packs(&mut self, should_drop: impl Fn(&Pack) -> bool, dropped_at: u64, trash: &mut VecDeque<Trash>) {
        let gone: Vec<_> = self.packs.extract_if(.., |pack| should_drop(pack)).collect();
        trash.extend(gone.iter().map(|pack| Trash { object: self.pack(pack), dropped_at }));
    }
}

/// Whether `time` is more than a day ahead of `now`.
fn is_of_future(time: Millis, now: Millis) -> bool {
    time.since(now) > 86_400_000
}

impl Kept {
    pub(crate) fn is_empty(&self) -> bool {
        self.lowest >= self.next
    }
}

impl Catalog {
    /// An empty catalog for a log that begins at `from`.
    pub(crate) fn new(id: u64, from: u64, now: Millis) -> Catalog {
        Catalog { id, to: from, whole_from: from, cut_at: now, ..Catalog::default() }
    }

    /// The number of the first range that ends above `position`.
    pub(crate) fn range_after(&self, position: u64) -> usize {
        self.ranges.partition_point(|range| range.to <= position)
    }

    /// The ranges that end above `position`.
    pub(crate) fn ranges_from(&self, position: u64) -> impl DoubleEndedIterator<Item = &LogRange> {
        self.ranges.range(self.range_after(position)..)
    }

    /// An upper bound of each range's store times. The bounds never decrease. A range dated in the future was cut under
    /// a wrong clock, and gets the next range's time.
    pub(crate) fn times(&self, now: Millis) -> Vec<Millis> {
        let mut times = Vec::from_iter(self.ranges.iter().map(|range| range.newest));
        let mut next = Millis(i64::MAX);
        for time in times.iter_mut().rev() {
            next = if is_of_future(*time, now) { next } else { *time };
            *time = next;
        }
        let mut latest = Millis(i64::MIN);
        for time in &mut times {
            latest = latest.max(*time);
            *time = latest;
        }
        times
    }

    /// Computes [`LogRange::newest`] for the next range, whose last record has the store time `stored`. Once a clock
    /// has run ahead, store times stay ahead. Such a time is replaced by `now`, because no record is younger than its
    /// range.
    pub(crate) fn next_time(&self, stored: Millis, now: Millis) -> Millis {
        let before = self.ranges.iter().rev().map(|range| range.newest).find(|time| !is_of_future(*time, now));
        before.unwrap_or_default().max(if is_of_future(stored, now) { now } else { stored })
    }

    /// The position up to which the bucket holds the log, in ranges and tails.
    pub(crate) fn uploaded_to(&self) -> u64 {
        self.tails.last().map_or(self.to, |tail| tail.name.tail().end)
    }

    /// All objects that are not dropped.
    pub(crate) fn objects(&self) -> impl Iterator<Item = Object> + '_ {
        let backups = self.backups.iter().map(|backup| backup.object);
        self.ranges.iter().flat_map(LogRange::objects).chain(self.tails.iter().copied()).chain(backups)
    }

    /// Applies a change whose last record ends at `at`.
    pub(crate) fn apply(&mut self, change: Change, at: u64) {
        match change {
            Change::State(state) => *self = *state,
            Change::Add(added) => self.add(added, at),
            Change::Drop(dropped) => self.remove(dropped, at),
            Change::Tail(tail) => {
                self.bytes = self.bytes.saturating_add(tail.len);
                self.tails.push(tail);
            }
            Change::Backup(backup) => {
                self.bytes = self.bytes.saturating_add(backup.object.len);
                self.next_serial = self.next_serial.saturating_add(1);
                self.backups.push(backup);
            }
            Change::Deleted(names) => {
                let names = BTreeSet::from_iter(names);
                for trash in [&mut self.trash, &mut self.backup_trash] {
                    let gone = trash.iter().filter(|it| names.contains(&it.object.name));
                    self.bytes = gone.map(|it| it.object.len).fold(self.bytes, u64::saturating_sub);
                    trash.retain(|it| !names.contains(&it.object.name));
                }
            }
            Change::Restored { is_read_only, paused_until } => {
                self.is_read_only = is_read_only;
                self.paused_until = paused_until;
            }
            Change::Forget => *self = Catalog::default(),
        }
    }

    fn add(&mut self, Added { range, cut_at, queues }: Added, at: u64) {
        // Only a promotion of a slave that was still copying leaves a gap.
        if range.from > self.to {
            self.drop_restore_packs(range.from, at);
        }
        for (name, added) in queues {
            match self.queues.get_mut(&name) {
                Some(kept) if !kept.is_empty() && kept.next <= added.lowest => kept.next = added.next,
                // If its offsets go back, the topic was deleted and created again.
                _ => self.replace(name, Some(added)),
            }
        }
        self.to = range.to;
        self.cut_at = cut_at;
        let packed = self.tails.extract_if(.., |tail| tail.name.tail().end <= range.to);
        self.trash.extend(packed.map(|object| Trash { object, dropped_at: at }));
        self.bytes = range.objects().map(|object| object.len).fold(self.bytes, u64::saturating_add);
        self.ranges.push_back(range);
    }

    fn replace(&mut self, name: QueueName, with: Option<Kept>) {
        let old = match with {
            Some(kept) => self.queues.insert(name, kept),
            None => self.queues.remove(&name),
        };
        if let Some(old) = old.filter(|old| !old.is_empty()) {
            let from = if self.unswept.is_empty() { old.since } else { self.unswept.start.min(old.since) };
            self.unswept = from..self.to;
        }
    }

    fn remove(&mut self, dropped: Dropped, at: u64) {
        self.unswept.start = self.unswept.start.max(dropped.swept_to).max(dropped.ranges_to);
        self.queues.extend(dropped.raised);
        for name in dropped.deleted {
            self.replace(name, None);
        }
        self.drop_restore_packs(dropped.left_to, at);
        for (from, number) in dropped.packs {
            let place = self.range_after(from);
            if let Some(range) = self.ranges.get_mut(place).filter(|range| range.from == from) {
                range.drop_packs(|pack| pack.number == number, at, &mut self.trash);
            }
        }
        for range in self.ranges.drain(..self.range_after(dropped.ranges_to)) {
            self.trash.extend(range.objects().map(|object| Trash { object, dropped_at: at }));
        }
        let outdated = self.backups.extract_if(.., |backup| dropped.backups.contains(&backup.object.name));
        self.backup_trash.extend(outdated.map(|backup| Trash { object: backup.object, dropped_at: at }));
    }

    /// Drops the packs below `position` that only a restore needs, since no backup will need that part of the log.
    fn drop_restore_packs(&mut self, position: u64, at: u64) {
        if position > self.whole_from {
            let places = self.range_after(self.whole_from)..self.range_after(position);
            for range in self.ranges.range_mut(places) {
                range.drop_packs(|pack| pack.is_rest, at, &mut self.trash);
            }
            self.whole_from = position;
        }
    }
}
