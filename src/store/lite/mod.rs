//! The index of lite topics: each one's incarnation and next offset, and each message's position in the log. A lite
//! topic that expires and is used again gets a new *incarnation*.
//!
//! All of it derives from the log. The log writer enters each lite record into the [`table`], which holds the newest entries
//! itself. Those that are confirmed go into immutable [runs](run), and the table is [saved](table_file) as of a run's end.
//! docs/internals/lite.md explains the design.

mod ends;
mod load;
mod read;
mod run;
mod save;
mod table;
mod table_file;

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

pub(crate) use ends::Ends;
pub(super) use load::forget_table;
pub(crate) use read::{LiteRead, Wanted};
pub(super) use save::check;
use table::Table;
pub(crate) use table::{Change, IncarnationView};

use super::handle::Store;
use crate::maps::NameMap;
use crate::proto::message::lite::{self, LitePlace};
use crate::proto::message::system::LITE_ENDS_TOPIC;
use crate::proto::message::{parse, BodyCrc, Parsed, RecordView};

/// Incarnations that are looked at or changed under one hold of the lock.
pub(crate) const PIECE: usize = 1024;
/// The entries of one run, at most. Small segments have fewer.
const RUN_ENTRIES_MAX: u64 = 1 << 19;

type Listener = Box<dyn Fn(&Change) + Send + Sync>;

/// A store's lite topics.
pub(crate) struct Lite {
    /// The store has had a lite record.
    is_used: AtomicBool,
    /// No other lock is taken while it is held.
    table: Mutex<Table>,
    /// Held while files are written or removed.
    files: futures::lock::Mutex<()>,
    listener: OnceLock<Listener>,
}

fn empty_table(segment_size: u64) -> Table {
    Table::new(segment_size, RUN_ENTRIES_MAX.min(segment_size / 256) as usize)
}

impl Lite {
    pub(super) fn new(segment_size: u64) -> Lite {
        let table = empty_table(segment_size);
        Lite { is_used: false.into(), table: Mutex::new(table), files: Default::default(), listener: OnceLock::new() }
    }

    /// For an empty log.
    pub(super) fn fit_to_segments(&self, segment_size: u64) {
        *self.table() = empty_table(segment_size);
    }

    #[inline]
    pub(crate) fn is_used(&self) -> bool {
        self.is_used.load(Ordering::Acquire)
    }

    /// `listener` hears of each change once its record is confirmed. It runs in the log writer. The first call counts.
    pub(crate) fn on_confirmed(&self, listener: impl Fn(&Change) + Send + Sync + 'static) {
        let _ = self.listener.set(Box::new(listener));
    }

    pub(super) fn tell(&self, change: &Change) {
        self.listener.get().inspect(|listener| listener(change));
    }

    /// The present incarnation of a name.
    pub(crate) fn incarnation(&self, parent: &str, name: &str) -> Option<IncarnationView> {
        self.table().incarnation(parent, name)
    }

    /// The next [`PIECE`] incarnations that have not ended, by their ids from `from` on.
    pub(crate) fn incarnations_from(&self, from: u64) -> Vec<IncarnationView> {
        self.table().incarnations_from(from).take(PIECE).collect()
    }

    /// Calls `visit` with all incarnations that have not ended, a [`PIECE`] at a time and without the lock.
    pub(crate) fn each_piece(&self, mut visit: impl FnMut(&[IncarnationView])) {
        let mut piece = self.incarnations_from(0);
        while let Some(last) = piece.last() {
            visit(&piece);
            piece = self.incarnations_from(last.id + 1);
        }
    }

    /// `None` if the incarnation has ended.
    pub(crate) fn next_offset(&self, incarnation: u64) -> Option<u64> {
        self.table().next_offset(incarnation)
    }

    pub(super) fn is_parent(&self, topic: &str) -> bool {
        self.is_used() && self.table().is_parent(topic)
    }

    /// Whether the name exists, or fewer than `names_max` do.
    pub(crate) fn has_room_for(&self, parent: &str, name: &str, names_max: usize) -> bool {
        let table = self.table();
        table.names() < names_max || table.incarnation(parent, name).is_some()
    }

    /// Whether so many entries wait for the disk that no more should come.
    pub(crate) fn is_behind(&self) -> bool {
        self.table().is_behind()
    }

    /// Ends the incarnations that a topic had below `position`. [`Store::release_incarnations`] frees their memory.
    pub(super) fn delete_parent(&self, topic: &str, position: u64) -> NameMap<u64> {
        match self.is_used() {
            true => self.table().take_names(topic, position),
            false => NameMap::default(),
        }
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The table, for a record at `position`. The log before the first one needs no index.
    fn table_for(&self, position: u64) -> MutexGuard<'_, Table> {
        let mut table = self.table();
        if !self.is_used.swap(true, Ordering::AcqRel) {
            table.begin_at(position);
        }
        table
    }
}

impl Store {
    /// At a master: gives a [marked](lite::is_marked) record, which has its position, the next offset of its name.
    #[cold]
    pub(super) fn assign_lite(&self, bytes: &mut [u8]) -> Option<Change> {
        let Ok(Parsed::Record(record)) = parse(bytes, BodyCrc::Trust) else { return None };
        let Some(LitePlace { name, .. }) = lite::place_of(&record) else { return self.enter_lite(&record) };
        let position = record.physical_offset().0;
        let mut table = self.lite.table_for(position);
        let place @ LitePlace { incarnation, offset, .. } = table.next_place(&record.topic(), name, position);
        let change = table.enter(&record, place);
        lite::fill(bytes, incarnation, offset);
        Some(change)
    }

    /// Enters a record as it is in the log (INV-LITE-1).
    #[cold]
    pub(super) fn enter_lite(&self, record: &RecordView<'_>) -> Option<Change> {
        let position = record.physical_offset().0;
        if record.topic_bytes() == LITE_ENDS_TOPIC.as_bytes() {
            let ends = Ends::decode(record.body())?;
            return Some(self.lite.table_for(position).end(record, &ends));
        }
        let place = lite::place_of(record)?;
        Some(self.lite.table_for(position).enter(record, place))
    }

    /// Frees what [`Lite::delete_parent`] has taken out, without holding up the thread.
    pub(super) async fn release_incarnations(&self, names: NameMap<u64>) {
        let mut ids = names.into_values();
        while ids.len() > 0 {
            self.lite.table().remove(ids.by_ref().take(PIECE));
            self.env.clock.yield_now().await;
        }
    }
}
