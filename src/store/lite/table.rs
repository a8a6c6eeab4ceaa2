//! The in-memory part of the lite index: the state of each lite topic, the newest index entries, and the list of index
//! files (runs). It does no I/O.

use std::borrow::Borrow;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::num::NonZeroU64;
use std::ops::Range;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::Ends;
use super::run::{Entry, Run};
use crate::env::Millis;
use crate::maps::{NameMap, PackedMap};
use crate::proto::message::RecordView;
use crate::proto::message::lite::LitePlace;

/// Sends to lite topics are rejected once enough entries for this many full index files wait to be written.
const CLOSED_MAX: usize = 2;

/// A change that a record has made to the lite topics.
#[derive(Debug)]
pub(crate) enum Change {
    Message {
        parent: Arc<str>,
        name: Arc<str>,
    },
    /// These lite topics have expired. `master` is the broker that wrote the record that ends them.
    Ended {
        incarnations: Vec<IncarnationView>,
        master: SocketAddr,
    },
}

/// A copy of a lite topic's state, including its unconfirmed messages. It describes one *incarnation*: a lite topic
/// that expires and is used again gets a new one.
#[derive(Clone, Debug)]
pub(crate) struct IncarnationView {
    /// The incarnation's id, which is the log position of its first message.
    pub id: u64,
    pub parent: Arc<str>,
    pub name: Arc<str>,
    pub next: u64,
    pub last: Last,
}

/// The newest message of a lite topic.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Last {
    pub position: u64,
    pub stored: Millis,
    pub queue_id: i32,
}

/// How much of a lite topic's index has been written to sorted files (runs).
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct InRuns {
    /// The offset after the lite topic's last entry in an index file.
    pub next: u64,
    /// All index files with entries of the lite topic begin below this log position. It is 0 if there are none.
    pub below: u64,
}

/// A lite topic's saved state, as of the log position at which the newest index file ends. `last` may describe a
/// message after that position. That is harmless: it can only delay the topic's expiry.
#[derive(Serialize, Deserialize)]
pub(super) struct SavedIncarnation {
    pub id: u64,
    pub parent: Arc<str>,
    name: Arc<str>,
    last: Last,
    in_runs: InRuns,
}

struct Incarnation {
    parent: Parent,
    name: Arc<str>,
    next: u64,
    last: Last,
    in_runs: InRuns,
    /// One more than the position of the record that ended this lite topic. The entry stays in the table until an index
    /// file covers that record, since the log may still be truncated.
    ended_below: Option<NonZeroU64>,
}

const _: () = assert!(size_of::<Incarnation>() <= 80);

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
#[allow(clippy::redundant_allocation, reason = "each incarnation has one, and it is half the size of an `Arc<str>`")]
struct Parent(Arc<Arc<str>>);

/// The in-memory lite index entries for one range of the log, within one segment.
#[derive(Default)]
pub(super) struct Tail {
    pub log: Range<u64>,
    /// Each record's position and size, by incarnation id and offset.
    pub entries: PackedMap<(u64, u64), (u64, u32)>,
    /// The number of entries in this range of the log, plus the number of lite topics that ended in it.
    changes: usize,
}

pub(super) struct Table {
    segment_size: u64,
    changes_max: usize,
    /// The incarnation id of each live lite topic, by parent and name.
    names: BTreeMap<Parent, NameMap<u64>>,
    name_count: usize,
    incarnations: PackedMap<u64, Incarnation>,
    tail: Tail,
    /// Completed batches of in-memory entries, oldest first. Each is written to an index file once its records are
    /// confirmed and fsynced.
    closed: VecDeque<Arc<Tail>>,
    /// The sorted index files, by the log position at which each begins.
    pub runs: BTreeMap<u64, Run>,
    /// The start positions of the index files that a reader has found corrupt or missing.
    pub corrupt_runs: BTreeSet<u64>,
    /// The log position up to which entries have moved from memory to index files.
    pub sealed_to: u64,
    /// Whether the list of index files has changed since the table was saved.
    pub is_unsaved: bool,
    /// Whether the table is being rebuilt from the log, and must not be read yet.
    pub is_loading: bool,
}

impl Table {
    pub(super) fn new(segment_size: u64, changes_max: usize) -> Table {
        Table {
            segment_size,
            changes_max,
            names: BTreeMap::new(),
            name_count: 0,
            incarnations: PackedMap::default(),
            tail: Tail::default(),
            closed: VecDeque::new(),
            runs: BTreeMap::new(),
            corrupt_runs: BTreeSet::new(),
            sealed_to: 0,
            is_unsaved: false,
            is_loading: false,
        }
    }

    /// Replaces the table with an empty one that is marked as loading, and returns the old one.
    pub(super) fn take(&mut self) -> Table {
        std::mem::replace(self, Table { is_loading: true, ..Table::new(self.segment_size, self.changes_max) })
    }

    /// Starts an empty table at `position`. The log has no lite record before it.
    pub(super) fn begin_at(&mut self, position: u64) {
        self.resume_at(position);
        self.close(position);
    }

    /// Continues a table that was loaded from its file at `position`, as of which it was saved.
    pub(super) fn resume_at(&mut self, position: u64) {
        self.sealed_to = position;
        self.tail.log = position..position;
    }

    /// The log position up to which records have been applied to the table. The table is valid for any log with the
    /// same bytes up to there.
    pub(super) fn known_to(&self) -> u64 {
        self.tail.log.end
    }

    pub(super) fn names(&self) -> usize {
        self.name_count
    }

    pub(super) fn is_parent(&self, topic: &str) -> bool {
        self.names.contains_key(topic)
    }

    pub(super) fn is_behind(&self) -> bool {
        self.closed.iter().map(|tail| tail.changes).sum::<usize>() >= CLOSED_MAX * self.changes_max
    }

    pub(super) fn incarnation(&self, parent: &str, name: &str) -> Option<IncarnationView> {
        let id = *self.names.get(parent)?.get(name)?;
        Some(self.incarnations.get(&id)?.view(id))
    }

    /// Returns the incarnation id and offset for a lite topic's next message. A new incarnation gets the message's
    /// `position` as its id.
    pub(super) fn next_place<'a>(&self, parent: &str, name: &'a str, position: u64) -> LitePlace<'a> {
        let id = self.names.get(parent).and_then(|names| names.get(name));
        let known = id.and_then(|id| Some((*id, self.incarnations.get(id)?.next)));
        let (incarnation, offset) = known.unwrap_or((position, 0));
        LitePlace { name, incarnation, offset }
    }

    pub(super) fn next_offset(&self, id: u64) -> Option<u64> {
        self.incarnations
            .get(&id)
            .filter(|incarnation| incarnation.ended_below.is_none())
            .map(|incarnation| incarnation.next)
    }

    pub(super) fn incarnations_from(&self, from: u64) -> impl Iterator<Item = IncarnationView> + '_ {
        self.incarnations
            .range(from..=u64::MAX)
            .filter(|(_, incarnation)| incarnation.ended_below.is_none())
            .map(|(id, incarnation)| incarnation.view(*id))
    }

    /// Adds a message to the index. If its lite topic is unknown, that is created, even if the message's offset is
    /// above 0: this log may lack the topic's first messages.
    pub(super) fn enter(&mut self, record: &RecordView<'_>, place: LitePlace<'_>) -> Change {
        let position = record.physical_offset().0;
        self.make_room(record);
        self.tail.entries.insert((place.incarnation, place.offset), (position, record.total_size()));
        self.tail.changes += 1;
        let last = Last { position, stored: record.store_timestamp(), queue_id: record.queue_id() };
        let id = place.incarnation;
        let incarnation = match self.incarnations.get_mut(&id) {
            Some(incarnation) if incarnation.ended_below.is_none() => incarnation,
            _ => {
                let parent = record.topic().into();
                let name = place.name.into();
                self.insert(SavedIncarnation { id, parent, name, last, in_runs: InRuns::default() }, position);
                self.incarnations.get_mut(&id).expect("it has been inserted")
            }
        };
        incarnation.next = place.offset.saturating_add(1);
        incarnation.last = last;
        Change::Message { parent: incarnation.parent.name(), name: Arc::clone(&incarnation.name) }
    }

    /// Adds a lite topic to the table. An earlier lite topic of the same name ends at the log position `position`.
    pub(super) fn insert(
        &mut self,
        SavedIncarnation { id, parent, name, last, in_runs }: SavedIncarnation,
        position: u64,
    ) {
        let parent =
            self.names.get_key_value(&*parent).map_or_else(|| Parent(Arc::new(parent)), |(known, _)| known.clone());
        match self.names.entry(parent.clone()).or_default().insert(Arc::clone(&name), id) {
            Some(earlier) => {
                if let Some(incarnation) = self.incarnations.get_mut(&earlier) {
                    incarnation.end_at(position);
                }
            }
            None => self.name_count += 1,
        }
        self.incarnations
            .insert(id, Incarnation { parent, name, next: in_runs.next, last, in_runs, ended_below: None });
    }

    pub(super) fn end(&mut self, record: &RecordView<'_>, Ends(ends): &Ends) -> Change {
        self.make_room(record);
        let mut incarnations = Vec::new();
        for &(id, next) in ends {
            crate::sometimes!(
                self.incarnations.get(&id).is_some_and(|it| it.ended_below.is_none() && it.next > next),
                "a lite topic got a message between the idle scan and its end"
            );
            let Some(incarnation) = self
                .incarnations
                .get_mut(&id)
                .filter(|incarnation| incarnation.ended_below.is_none() && incarnation.next == next)
            else {
                continue;
            };
            incarnation.end_at(record.physical_offset().0);
            incarnations.push(incarnation.view(id));
            let Some(names) =
                self.names.get_mut(&incarnation.parent).filter(|names| names.get(&incarnation.name) == Some(&id))
            else {
                continue;
            };
            names.remove(&incarnation.name);
            self.name_count -= 1;
            if names.is_empty() {
                self.names.remove(&incarnation.parent);
            }
        }
        self.tail.changes += incarnations.len();
        Change::Ended { incarnations, master: record.store_host() }
    }

    /// Removes the names of the lite topics in `parent` that began below `position`, and returns them with their ids.
    pub(super) fn take_names(&mut self, parent: &str, position: u64) -> NameMap<u64> {
        let Some((parent, mut names)) = self.names.remove_entry(parent) else { return NameMap::default() };
        // A slave may already have lite topics of a recreated parent, which must stay.
        let later = self
            .incarnations
            .range(position..=u64::MAX)
            .filter(|(_, incarnation)| incarnation.ended_below.is_none() && incarnation.parent == parent);
        let mut kept = NameMap::default();
        for (_, Incarnation { name, .. }) in later {
            if let Some(id) = names.remove(name) {
                kept.insert(Arc::clone(name), id);
            }
        }
        if !kept.is_empty() {
            self.names.insert(parent, kept);
        }
        self.name_count -= names.len();
        names
    }

    pub(super) fn remove(&mut self, incarnations: impl Iterator<Item = u64>) {
        incarnations.for_each(|id| drop(self.incarnations.remove(&id)));
    }

    fn make_room(&mut self, record: &RecordView<'_>) {
        let position = record.physical_offset().0;
        self.close_before_segment_of(position);
        if self.tail.changes >= self.changes_max {
            self.close(position);
        }
        self.tail.log.end = position + u64::from(record.total_size());
    }

    /// Completes the current batch of in-memory index entries, so that it can be written to a file, if it began in an
    /// earlier segment than `position`. All records below `position` must already be indexed.
    pub(super) fn close_before_segment_of(&mut self, position: u64) {
        let base = position - position % self.segment_size;
        if self.tail.log.start < base {
            self.close(base);
        }
    }

    fn close(&mut self, end: u64) {
        let tail = std::mem::replace(&mut self.tail, Tail { log: end..end, ..Tail::default() });
        self.closed.push_back(Arc::new(Tail { log: tail.log.start..end, ..tail }));
    }

    /// The next batch of in-memory index entries to write to a file: the oldest completed one, if it ends at or below
    /// the log position `safe` and more than `spared` completed batches wait.
    pub(super) fn next_to_seal(&self, safe: u64, spared: usize) -> Option<Arc<Tail>> {
        self.closed.front().filter(|tail| tail.log.end <= safe && self.closed.len() > spared).cloned()
    }

    pub(super) fn in_runs(&self, incarnation: u64) -> InRuns {
        self.incarnations.get(&incarnation).map(|incarnation| incarnation.in_runs).unwrap_or_default()
    }

    /// Records that these sorted `entries` have been written to the index file that begins at position `run`.
    pub(super) fn on_written(&mut self, run: u64, entries: &[Entry]) {
        for entry in entries {
            let in_runs = InRuns { next: entry.offset.saturating_add(1), below: run + 1 };
            if let Some(incarnation) = self.incarnations.get_mut(&entry.incarnation) {
                incarnation.in_runs = in_runs;
            }
        }
    }

    /// Drops the oldest closed batch of in-memory entries, which has been written to an index file.
    pub(super) fn on_sealed(&mut self) {
        self.sealed_to = self.closed.pop_front().map_or(self.sealed_to, |tail| tail.log.end);
        self.is_unsaved = true;
    }

    /// Examines `count` lite topics from the id `from` on. Returns those to save, and the id at which to continue.
    /// Removes an expired lite topic from the table once the index files cover the record that ended it.
    pub(super) fn piece_to_save(&mut self, from: u64, count: usize) -> (Vec<SavedIncarnation>, Option<u64>) {
        let mut saved = Vec::new();
        let mut ended = Vec::new();
        let mut incarnations = self.incarnations.range(from..=u64::MAX);
        for (&id, Incarnation { parent, name, last, in_runs, ended_below, .. }) in incarnations.by_ref().take(count) {
            if ended_below.is_some_and(|below| below.get() <= self.sealed_to) {
                ended.push(id);
            } else if in_runs.below > 0 {
                let parent = parent.name();
                saved.push(SavedIncarnation { id, parent, name: Arc::clone(name), last: *last, in_runs: *in_runs });
            }
        }
        let next = incarnations.next().map(|(id, _)| *id);
        drop(incarnations);
        self.remove(ended.into_iter());
        (saved, next)
    }

    /// A lite topic's in-memory index entries from offset `from` on, in order.
    pub(super) fn in_memory(&self, incarnation: u64, from: u64) -> impl DoubleEndedIterator<Item = Entry> + '_ {
        let tails = self.closed.iter().map(|tail| &**tail).chain([&self.tail]);
        let entries = tails.flat_map(move |tail| tail.entries.range((incarnation, from)..=(incarnation, u64::MAX)));
        entries.map(|(&(incarnation, offset), &(position, size))| Entry {
            incarnation,
            offset,
            position,
            size,
            earlier_below: 0,
        })
    }
}

impl Parent {
    fn name(&self) -> Arc<str> {
        Arc::clone(&*self.0)
    }
}

impl Borrow<str> for Parent {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl Incarnation {
    fn end_at(&mut self, position: u64) {
        self.ended_below = NonZeroU64::new(position + 1);
    }

    fn view(&self, id: u64) -> IncarnationView {
        IncarnationView {
            id,
            parent: self.parent.name(),
            name: Arc::clone(&self.name),
            next: self.next,
            last: self.last,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::message::{BodyCrc, NewRecord, Parsed, encode_record, parse};

    /// The writer can store a message between the scan for idle lite topics and the record that ends them.
    #[test]
    fn an_incarnation_that_has_got_a_message_since_it_was_found_idle_goes_on() {
        let host = "127.0.0.1:1".parse().unwrap();
        let new = NewRecord::plain("Chat", b"x", "", host, Millis(0));
        let mut bytes = Vec::new();
        encode_record(&mut bytes, &new).unwrap();
        let Ok(Parsed::Record(record)) = parse(&bytes, BodyCrc::Verify) else { panic!("it is no record") };
        let mut table = Table::new(1 << 20, 100);
        for (name, incarnation, offset) in [("idle", 1, 0), ("busy", 2, 0), ("busy", 2, 1)] {
            table.enter(&record, LitePlace { name, incarnation, offset });
        }
        table.end(&record, &Ends(vec![(1, 1), (2, 1)]));
        assert_eq!([1, 2].map(|incarnation| table.next_offset(incarnation)), [None, Some(2)]);
    }
}
