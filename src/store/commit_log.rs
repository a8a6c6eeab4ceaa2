//! The read side of the commit log: its segments, and its end, flushed and confirmed positions.
//!
//! INV-LOG-1: min ≤ confirmed ≤ end and flushed ≤ end. Bytes below `end` never change, unless a corrupt record is
//! repaired.

use std::collections::VecDeque;
use std::io;
use std::ops::{Deref, Range};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::RwLock;

use super::cold::Wait;
use super::positions::Positions;
use super::segment::Segment;
use crate::env::invariant;

/// The log. One writer appends; readers never wait for it.
pub(crate) struct CommitLog {
    /// Positions closer to the end than this are read through the mapping, if they are in the page cache.
    memory_window: AtomicU64,
    segments: RwLock<Arc<Segments>>,
    positions: Positions,
}

impl Deref for CommitLog {
    type Target = Positions;

    fn deref(&self) -> &Positions {
        &self.positions
    }
}

/// The log's contiguous segments, oldest first. The list is copied on write when a segment is added or removed.
#[derive(Clone, Default)]
pub(crate) struct Segments {
    list: VecDeque<Arc<Segment>>,
}

impl CommitLog {
    /// A log that ends at `end`, all of it flushed.
    pub(crate) fn new(memory_window: u64, segments: Segments, end: u64) -> CommitLog {
        CommitLog {
            memory_window: AtomicU64::new(memory_window),
            segments: RwLock::new(Arc::new(segments)),
            positions: Positions::at(end),
        }
    }

    /// Where the oldest segment begins; the end if there is none.
    pub(crate) fn min(&self) -> u64 {
        self.segments().first().map_or_else(|| self.end(), |segment| segment.base())
    }

    pub(crate) fn segments(&self) -> Arc<Segments> {
        Arc::clone(&self.segments.read())
    }

    /// Applies `change` to the list of segments. Readers keep the version that they already hold.
    pub(crate) fn change_segments(&self, change: impl FnOnce(&mut Segments)) {
        let mut current = self.segments.write();
        change(Arc::make_mut(&mut current));
    }

    /// Positions closer to the end than this are read through the mapping from now on.
    pub(crate) fn set_memory_window(&self, bytes: u64) {
        self.memory_window.store(bytes, Ordering::Relaxed);
    }

    /// Whether position `at` is at most `memory_window` bytes before the log's end, so that it is probably in the page
    /// cache. This does not check that it really is.
    pub(crate) fn is_recent(&self, at: u64) -> bool {
        self.was_recent(at, self.end())
    }

    pub(crate) fn was_recent(&self, at: u64, end: u64) -> bool {
        end.saturating_sub(at) <= self.memory_window.load(Ordering::Relaxed)
    }

    /// Appends `len` bytes from position `at` on to `out`. `false` if they are not there: expired, above `limit`, or not
    /// within one segment.
    pub(crate) fn read(
        &self,
        wait: Wait,
        limit: u64,
        segments: &Segments,
        at: u64,
        len: usize,
        out: &mut Vec<u8>,
    ) -> io::Result<bool> {
        let Some(segment) = segments.holding(at, len, limit) else { return Ok(false) };
        if let Some(Ok(mapping)) = self.is_recent(at).then(|| segment.mapping()) {
            let within = (at - segment.base()) as usize;
            if mapping.cached_len(within, len) == len {
                mapping.append_to(within, len, out);
                return Ok(true);
            }
            wait.check()?;
        }
        segment.append_from_file(wait, at, len, out).map(|()| true)
    }
}

impl Segments {
    /// The segment that holds all `len` bytes at `at`, if they lie below `limit`.
    pub(super) fn holding(&self, at: u64, len: usize, limit: u64) -> Option<&Arc<Segment>> {
        let end = at.checked_add(len as u64)?;
        self.find(at).filter(|segment| end <= segment.end().min(limit))
    }

    pub(crate) fn first(&self) -> Option<&Arc<Segment>> {
        self.list.front()
    }

    pub(crate) fn last(&self) -> Option<&Arc<Segment>> {
        self.list.back()
    }

    pub(crate) fn len(&self) -> usize {
        self.list.len()
    }

    pub(crate) fn iter(&self) -> impl DoubleEndedIterator<Item = &Arc<Segment>> {
        self.list.iter()
    }

    /// The segment that holds the byte at `at`.
    pub(crate) fn find(&self, at: u64) -> Option<&Arc<Segment>> {
        let first = self.list.front()?;
        let size = first.end() - first.base();
        let index = at.checked_sub(first.base())? / size;
        self.list.get(usize::try_from(index).ok()?)
    }

    /// The segments that hold a part of this range of the log.
    pub(crate) fn overlapping(&self, range: Range<u64>) -> impl Iterator<Item = &Arc<Segment>> {
        let first = self.list.partition_point(|segment| segment.end() <= range.start);
        let end = self.list.partition_point(|segment| segment.base() < range.end);
        self.list.range(first..end.max(first))
    }

    /// Adds a segment that begins where the last one ends.
    pub(crate) fn push(&mut self, segment: Arc<Segment>) {
        if let Some(last) = self.list.back() {
            invariant!(last.end() == segment.base(), "INV-LOG-2: a segment does not begin where the one before ends");
        }
        self.list.push_back(segment);
    }

    /// Removes `oldest` if it is still the first segment. Retention can race with a slave that discards its whole log.
    pub(crate) fn remove_oldest(&mut self, oldest: &Arc<Segment>) {
        if self.list.front().is_some_and(|first| Arc::ptr_eq(first, oldest)) {
            self.list.pop_front();
        }
    }

    pub(crate) fn pop_last(&mut self) -> Option<Arc<Segment>> {
        self.list.pop_back()
    }
}
