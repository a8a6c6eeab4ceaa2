//! The index of lite topics: each one's incarnation and next offset, and each message's position in the log. A lite
//! topic that expires and is used again gets a new *incarnation*.
//!
//! All of it derives from the log. The log writer adds each lite topic's record to the in-memory [`table`], which also
//! buffers the newest index entries. Once their records are confirmed, those entries move into immutable sorted files,
//! called [runs](run). The table is then [saved](table_file) as of the log position at which the newest run ends.
//! docs/internals/store.md explains the design.

mod ends;
mod load;
mod read;
mod run;
mod save;
mod table;
mod table_file;

use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::{Mutex, MutexGuard};

pub(crate) use ends::Ends;
pub(super) use load::forget_table;
pub(crate) use read::{LiteRead, LiteReadRequest};
pub(super) use save::check;
use table::Table;
pub(crate) use table::{Change, IncarnationView};

use super::handle::Store;
use crate::maps::NameMap;
use crate::proto::message::lite::{self, LitePlace};
use crate::proto::message::system::LITE_ENDS_TOPIC;
use crate::proto::message::{BodyCrc, Parsed, RecordView, parse};

/// The most lite topics or index entries that are handled under one acquisition of the table's lock.
pub(crate) const PIECE: usize = 1024;
/// The most entries in one sorted file (run) of the lite index. With small segments the limit is lower.
const RUN_ENTRIES_MAX: u64 = 1 << 19;

type Listener = Box<dyn Fn(&Change) + Send + Sync>;

/// A store's lite topics.
pub(crate) struct Lite {
    /// Whether the store has ever had a record of a lite topic.
    is_used: AtomicBool,
    /// The in-memory index of lite topics. No other lock is taken while this one is held.
    table: Mutex<Table>,
    /// A lock that is held while the lite index's files are written or removed.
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

    /// Resets the table for a new segment size. The log must be empty.
    pub(super) fn fit_to_segments(&self, segment_size: u64) {
        *self.table() = empty_table(segment_size);
    }

    #[inline]
    pub(crate) fn is_used(&self) -> bool {
        self.is_used.load(Ordering::Acquire)
    }

    /// Registers a callback for each change to a lite topic. It runs in the log writer once the change's record is
    /// confirmed. Only the first call has an effect.
    pub(crate) fn on_confirmed(&self, listener: impl Fn(&Change) + Send + Sync + 'static) {
        let _ = self.listener.set(Box::new(listener));
    }

    pub(super) fn notify(&self, change: &Change) {
        self.listener.get().inspect(|listener| listener(change));
    }

    /// The current incarnation of a lite topic: its life since it was created or last expired. `None` if it has none.
    pub(crate) fn incarnation(&self, parent: &str, name: &str) -> Option<IncarnationView> {
        self.table().incarnation(parent, name)
    }

    /// Up to [`PIECE`] live lite topics, in order of their incarnation ids, from the id `from` on.
    pub(crate) fn incarnations_from(&self, from: u64) -> Vec<IncarnationView> {
        self.table().incarnations_from(from).take(PIECE).collect()
    }

    /// Calls `visit` with all live lite topics, up to [`PIECE`] at a time, without holding the lock.
    pub(crate) fn each_piece(&self, mut visit: impl FnMut(&[IncarnationView])) {
        let mut piece = self.incarnations_from(0);
        while let Some(last) = piece.last() {
            visit(&piece);
            piece = self.incarnations_from(last.id + 1);
        }
    }

    /// The next offset of the lite topic with this incarnation id (the log position of its first message). `None` if it
    /// has expired or was deleted.
    pub(crate) fn next_offset(&self, incarnation: u64) -> Option<u64> {
        self.table().next_offset(incarnation)
    }

    pub(super) fn is_parent(&self, topic: &str) -> bool {
        self.is_used() && self.table().is_parent(topic)
    }

    /// Whether the lite topic already exists, or the store has fewer than `names_max` lite topics.
    pub(crate) fn has_room_for(&self, parent: &str, name: &str, names_max: usize) -> bool {
        let table = self.table();
        table.names() < names_max || table.incarnation(parent, name).is_some()
    }

    /// Whether so many index entries wait to be written that sends to lite topics should be rejected.
    pub(crate) fn is_behind(&self) -> bool {
        self.table().is_behind()
    }

    /// Removes the lite topics within the deleted parent `topic` whose first message lies below the log position
    /// `position`, and returns their ids. [`Store::release_incarnations`] frees their memory.
    pub(super) fn delete_parent(&self, topic: &str, position: u64) -> NameMap<u64> {
        match self.is_used() {
            true => self.table().take_names(topic, position),
            false => NameMap::default(),
        }
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        self.table.lock()
    }

    /// Locks the table of lite topics to add the record at `position`. If this is the store's first record of any lite
    /// topic, the index is initialized to cover the log from that position on.
    fn table_for(&self, position: u64) -> MutexGuard<'_, Table> {
        let mut table = self.table();
        if !self.is_used.swap(true, Ordering::AcqRel) {
            table.begin_at(position);
        }
        table
    }
}

impl Store {
    /// At a master: gives a lite topic's message its offset within that lite topic, patches the offset into the
    /// record's `bytes`, and indexes the record. A record that lists expired lite topics is only applied. The record's
    /// log position must already be set.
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

    /// Applies a record to the lite index. A message keeps the lite topic offset that is stored in it, so that offsets
    /// are the same on every replica and after every rebuild (INV-LITE-1).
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

    /// Frees the lite topics that [`Lite::delete_parent`] returned, in small batches, so as not to block the thread.
    pub(super) async fn release_incarnations(&self, names: NameMap<u64>) {
        let mut ids = names.into_values();
        while ids.len() > 0 {
            self.lite.table().remove(ids.by_ref().take(PIECE));
            self.env.clock.yield_now().await;
        }
    }
}
