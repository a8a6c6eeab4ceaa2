//! The history of administrative changes, stored in the commit log. Ordinary users have their own queue, so their
//! changes cannot evict those of administrators.
//!
//! Every replica reads both queues before each retention pass. A master then appends again the entries that the pass
//! has deleted.

use std::future::Future;
use std::sync::atomic::{AtomicU32, Ordering};

use parking_lot::{Mutex, MutexGuard};

use super::Log;
use crate::actors::log_writer::Durability;
use crate::broker::history::{CHANGES_MAX, History, bytes_max};
use crate::broker::tier::HOUR_MS;
use crate::env::Point;
use crate::proto::QueueOffset;
use crate::proto::body::changes::{ChangeList, ChangeQuery, RecordedChange};
use crate::proto::message::system::CHANGES_TOPIC;
use crate::proto::message::{BodyCrc, Parsed, parse};
use crate::store::{AppendBatch, StoreError, SystemTopic};

/// The most records read from the end of a queue of changes. Some of them are copies that were appended again.
const READ_MAX: usize = 3 * CHANGES_MAX;
const ADMINISTRATORS: u32 = 0;
const USERS: u32 = 1;

#[derive(Default)]
pub(super) struct ChangeRecord {
    /// The changes read so far, by queue id. The lock is held during disk reads, so only threads that may block take
    /// it.
    read: Mutex<[Read; 2]>,
    appended: AtomicU32,
}

#[derive(Default)]
struct Read {
    next: QueueOffset,
    history: History,
}

impl Log {
    /// At a master: appends administrative changes to their history in the commit log. The append is queued at once,
    /// even if the future is never polled. The future returns whether the changes are as durable as an acknowledged
    /// send.
    pub(crate) fn record_changes(
        &self,
        mut changes: Vec<RecordedChange>,
        is_by_ordinary_user: bool,
    ) -> impl Future<Output = bool> + use<> {
        for change in &mut changes {
            change.id =
                (self.node.incarnation << 32) + u64::from(self.changes.appended.fetch_add(1, Ordering::Relaxed));
        }
        let queue_id = if is_by_ordinary_user { USERS } else { ADMINISTRATORS };
        let is_on = self.node.settings().config.changes_reserved_time > 0;
        let batch = (is_on && self.node.role.takes_writes() && !changes.is_empty())
            .then(|| self.batch_of(queue_id, changes.iter()).ok())
            .flatten();
        let appended = batch.map(|batch| self.writer.append_regardless(Point::Change, batch));
        async move {
            let Some(appended) = appended else { return false };
            appended
                .await
                .is_ok_and(|it| it.durability == Durability::AsPromised && it.results.iter().all(Result::is_ok))
        }
    }

    /// The recorded administrative changes that match `query` and that the caller may see. May block on the disk.
    pub(crate) fn recorded_changes(
        &self,
        query: &ChangeQuery,
        may_see: impl Fn(&RecordedChange) -> bool,
    ) -> Result<ChangeList, StoreError> {
        let read = self.read_changes()?;
        let all = read.iter().flat_map(|it| it.history.iter()).filter(|change| query.matches(change));
        let mut seen = Vec::from_iter(all.filter(|change| may_see(change)));
        seen.sort_by_key(|change| (change.time, change.id));
        let changes = seen.drain(seen.len().saturating_sub(query.limit)..).cloned().collect();
        let is_whole = self.store.min().0 == 0 && read.iter().all(|it| !it.history.has_dropped);
        Ok(ChangeList { changes, is_partial: false, is_whole })
    }

    /// Reads new changes and, at a master, appends again those that retention has deleted. Call it before a retention
    /// pass and after a deletion. May block on the disk.
    pub(crate) fn keep_changes(&self) -> Result<(), StoreError> {
        for (queue_id, Read { history, next }) in (0..).zip(&*self.read_changes()?) {
            // Append copies only once the whole queue is read: an unread record may already be the copy.
            let has_read_all = next.0 as i64 >= self.store.stored_end(CHANGES_TOPIC, queue_id as i32);
            let mut lost = history.below(self.store.min()).peekable();
            if self.node.role.takes_writes() && has_read_all && lost.peek().is_some() {
                crate::sometimes!("recorded changes were written again after retention");
                let batch = AppendBatch { makes_room: true, ..self.batch_of(queue_id, lost)? };
                drop(self.writer.append_regardless(Point::Change, batch));
            }
        }
        Ok(())
    }

    /// Reads the newly confirmed change records into the history, and returns it locked.
    fn read_changes(&self) -> Result<MutexGuard<'_, [Read; 2]>, StoreError> {
        let hours = self.node.settings().config.changes_reserved_time;
        let since = self.node.env.expiry_time().plus(-i64::from(hours) * HOUR_MS);
        let mut all = self.changes.read.lock();
        for (queue_id, Read { next, history }) in (0..).zip(&mut *all) {
            let Some(queue) = self.store.queue(CHANGES_TOPIC, queue_id) else { continue };
            let end = queue.max();
            let from = end.min(*next).max(queue.min()).max(QueueOffset(end.0.saturating_sub(READ_MAX as u64)));
            history.has_dropped |= from > *next;
            let mut entries = Vec::new();
            self.store.entries(&queue, from, READ_MAX, &mut entries)?;
            *next = from;
            for (offset, entry) in entries {
                let mut bytes = Vec::new();
                match self.store.record_at(entry.physical, &mut bytes).map(|()| decode(&bytes)) {
                    Ok(Some(change)) => history.add(change, entry.physical, bytes.len()),
                    Err(error @ StoreError::Io { .. }) => return Err(error),
                    Ok(None) | Err(_) => history.has_dropped = true,
                }
                *next = QueueOffset(offset.0 + 1);
                history.trim(since, bytes_max(self.store.segment_size()));
            }
            history.trim(since, usize::MAX);
        }
        Ok(all)
    }

    fn batch_of<'a>(
        &self,
        queue_id: u32,
        changes: impl Iterator<Item = &'a RecordedChange>,
    ) -> Result<AppendBatch, StoreError> {
        let topic = SystemTopic::open(&self.store, CHANGES_TOPIC, queue_id, self.node.advertised)?;
        let mut batch = AppendBatch { makes_room: queue_id == ADMINISTRATORS, ..AppendBatch::default() };
        for change in changes {
            let body = encode(change, bytes_max(self.store.segment_size()) / 4);
            topic.append_to(&mut batch, change.time, &body, "")?;
        }
        Ok(batch)
    }
}

fn encode(change: &RecordedChange, bytes_max: usize) -> Vec<u8> {
    let json = |change: &RecordedChange| serde_json::to_vec(change).expect("its keys are texts");
    let without_values =
        || RecordedChange { old: Default::default(), new: Default::default(), lacks_values: true, ..change.clone() };
    Some(json(change)).filter(|bytes| bytes.len() <= bytes_max).unwrap_or_else(|| json(&without_values()))
}

fn decode(bytes: &[u8]) -> Option<RecordedChange> {
    match parse(bytes, BodyCrc::VerifyRecord) {
        Ok(Parsed::Record(record)) => serde_json::from_slice(record.body()).ok(),
        _ => None,
    }
}
