//! The messages of a topic that wait in a delay level or in the timer.

use std::sync::Arc;

use super::Finder;
use super::records::{Identity, Lookups, Record};
use crate::actors::broker::delayed;
use crate::broker::BrokerError;
use crate::broker::timer::record::{ROLL_WINDOW_SEC, TIMER_QUEUE};
use crate::env::Millis;
use crate::ops::admin::filtered::entries;
use crate::ops::admin::group_report::GroupReporter;
use crate::ops::admin::unreadable;
use crate::proto::body::whereabouts::{FoundMessage, MessageState, WaitingMessages};
use crate::proto::message::DelayLevels;
use crate::proto::message::system::{SCHEDULE_TOPIC, TIMER_TOPIC};
use crate::store::{Boundary, ConsumeQueue, Store};

/// The maximum number of records read for one page of waiting messages. The next two constants limit the bytes read and
/// the messages listed.
const READ_RECORDS_MAX: u64 = 20_000;
const READ_BYTES_MAX: usize = 64 << 20;
const MESSAGES_MAX: usize = 5_000;
/// The pseudo delay level of the timer, which sorts last in a page cursor.
///
/// A cursor is a level and the offset below which the listing continues. Pages go from newest to oldest, because most
/// older timer records are already delivered.
pub(super) const TIMER_LEVEL: i32 = i32::MAX;

/// Returns, for each delay level and the timer, the lowest offset that can still hold a waiting message.
pub(super) fn beginnings(parts: GroupReporter<'_>) -> Result<Vec<(i32, u64)>, BrokerError> {
    let store = &parts.log.store;
    let levels = delayed::progress(parts.node, parts.log, parts.tables);
    let mut all = Vec::from_iter(levels.iter().map(|it| (it.level, it.delivered)));
    if let Some(timer) = queue_of(store, TIMER_LEVEL) {
        // A timed message that still has long to wait is appended to the log again every `ROLL_WINDOW_SEC`. So each
        // waiting message has a recent record, and older records need no scan.
        let since = parts.node.wall().plus(-2 * ROLL_WINDOW_SEC * 1000);
        all.push((TIMER_LEVEL, store.offset_by_time(&timer, since, Boundary::Lower).map_err(unreadable)?.0));
    }
    Ok(all)
}

pub(super) fn queue_of(store: &Store, level: i32) -> Option<Arc<ConsumeQueue>> {
    match level {
        TIMER_LEVEL => store.queue(TIMER_TOPIC, TIMER_QUEUE),
        _ => store.queue(SCHEDULE_TOPIC, DelayLevels::queue_id(level) as u32),
    }
}

impl Finder<'_> {
    /// When a record of a delay level or of the timer is due.
    pub(super) fn due(&self, record: &Record) -> Millis {
        let by_level = || {
            let queue = self.store().queue(SCHEDULE_TOPIC, record.queue_id as u32)?;
            entries(self.store(), &queue, record.offset..record.offset + 1)
                .pop()
                .map(|(_, entry)| Millis(entry.tags_code))
        };
        record.timer_due().or_else(by_level).unwrap_or(record.stored)
    }

    /// Returns the state of a delayed or timed message that has not reached its topic, judged by the `newest` of its
    /// `records`.
    pub(super) fn delayed(&self, newest: &Record, records: &[Record]) -> FoundMessage {
        let due = self.due(newest);
        let state = match records.iter().any(|other| other.cancels(newest) && other.timer_due() == Some(due)) {
            true => MessageState::Recalled,
            false if due > self.parts.node.wall() => MessageState::Waiting,
            false => MessageState::Due,
        };
        newest.found(state, Some(due))
    }

    /// Returns the page of waiting messages at the cursor `from` (a level and an offset). A page may be empty even
    /// though another follows.
    pub(crate) fn waiting(&self, from: (i32, u64)) -> Result<WaitingMessages, BrokerError> {
        let store = self.store();
        let mut page = WaitingMessages::default();
        let mut records_left = READ_RECORDS_MAX;
        let mut bytes = 0;
        for (level, first) in beginnings(self.parts)?.into_iter().filter(|(level, _)| *level >= from.0) {
            let Some(queue) = queue_of(store, level) else { continue };
            let end = queue.max().0.min(if level == from.0 { from.1 } else { u64::MAX });
            let first = first.max(queue.min().0).max(end.saturating_sub(records_left + 1));
            for (offset, entry) in entries(store, &queue, first..end).into_iter().rev() {
                if records_left == 0 || bytes > READ_BYTES_MAX || page.messages.len() >= MESSAGES_MAX {
                    page.next = Some(format!("{level}:{}", offset.0 + 1));
                    return Ok(page);
                }
                records_left -= 1;
                bytes += entry.size as usize;
                let record = Record::at(store, entry.physical).filter(|it| self.is_own(it) && !it.is_recall());
                page.messages.extend(record.map(|record| self.if_waiting(&record)).transpose()?.flatten());
            }
        }
        Ok(page)
    }

    fn if_waiting(&self, record: &Record) -> Result<Option<FoundMessage>, BrokerError> {
        let others = match (record.timer_due(), record.identity()) {
            (Some(due), _) if due <= self.parts.node.wall() => return Ok(None),
            // Only later records matter, and a cut lookup has the newest.
            (Some(_), Identity::Unique(id)) => Lookups::new(self.store()).by_key(TIMER_TOPIC, &id)?,
            _ => Vec::new(),
        };
        let others = Vec::from_iter(others.into_iter().filter(|other| self.is_own(other)));
        let is_written_again = others.iter().any(|other| !other.is_recall() && other.position > record.position);
        Ok(Some(self.delayed(record, &others)).filter(|it| !is_written_again && it.state != MessageState::Recalled))
    }
}
