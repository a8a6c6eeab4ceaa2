//! Rebuilds the POP ledgers (each group's leases and acks in one queue) from their journal in the commit log, at a
//! master's start and at a promotion.

use std::ops::Range;

use super::JournalArguments;
use crate::actors::broker::restore::{self, Unmoved};
use crate::actors::broker::timed::Apache;
use crate::actors::state::Log;
use crate::broker::pop::apache::{InFlight, REVIVE_GROUP};
use crate::broker::pop::{Book, INVISIBLE_MS_MAX, JournalError, Ledger, Op, Replay, Stored, attempts, decode};
use crate::broker::timer::record::TIMER_QUEUE;
use crate::env::{Canary, Millis, Threshold};
use crate::proto::message::{RecordView, names, properties, system};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::{Boundary, ConsumeQueue, StoreError};

/// The most consume queue entries that are read at a time.
const READ_MAX: usize = 1024;
/// A running Apache broker delivers a timed message at most this long after it is due.
const TIMER_SLACK_MS: i64 = 5_000;

#[derive(Debug, thiserror::Error)]
pub(super) enum LoadError {
    #[error("cannot read the state of POP consumers: {0}")]
    Store(#[from] StoreError),
    #[error("cannot read the state of POP consumers: {0}")]
    Format(JournalError),
    #[error("cannot read config/timercheck: {0}")]
    Apache(#[from] std::io::Error),
}

pub(super) async fn book(parts: &JournalArguments, is_promoted: bool) -> Result<Book, LoadError> {
    let JournalArguments { node, log, replication, .. } = parts;
    let epoch = replication.ha.epochs().last().map_or(0, |epoch| epoch.number);
    let Some(journal) = log.store.queue(system::POP_JOURNAL_TOPIC, 0).filter(|journal| journal.stored_end().0 > 0)
    else {
        let mut book = Book::new(epoch, node.env.canaries());
        take_over(parts, &mut book)?;
        return Ok(book);
    };
    let mut replay = Replay::new(epoch, is_promoted, node.now(), node.env.canaries());
    let offsets = replay_from(log, &journal)?..journal.stored_end().0;
    let records = offsets.end.saturating_sub(offsets.start);
    let wall = node.wall();
    let mut last_written = Millis(0);
    each_record(log, &journal, offsets, |view| {
        last_written = view.store_timestamp();
        let Some((replay_from, mut ops)) = decoded(view)? else { return Ok(()) };
        if let [Op::DeadLetter { bytes, .. }] = ops[..]
            && !node.env.canary(Canary::PopDeadLetterUnchecked)
            && !is_before_dead_letter(log, view, bytes)?
        {
            crate::sometimes!("a crash took the dead letter of a POP message");
            ops.clear();
        }
        let offset = view.queue_offset().0;
        let position = view.physical_offset();
        let bytes = u64::from(view.total_size());
        let age_ms = wall.since(view.store_timestamp());
        replay.on_record(&Stored { offset, position, bytes, age_ms, replay_from }, ops);
        replay.on_attempts(attempts::decode(&view.properties()));
        Ok(())
    })?;
    let deletions = log.store.deletions().await;
    let mut book = replay.finish(|queue| {
        let end = log.store.stored_end(&queue.topic, queue.queue_id) as u64;
        (end, deletions.get(&queue.topic).copied().unwrap_or_default())
    });
    book.fit_incarnations(|incarnation| log.store.lite.next_offset(incarnation), node.now());
    drop_outdated(parts, &mut book, last_written, is_promoted)?;
    tracing::info!(queues = book.len(), in_flight = book.open(), records, "recovered the state of POP consumers");
    Ok(book)
}

/// Drops the POP ledgers that are stale because an Apache broker has run on this store since they were written. Their
/// groups resume at the offsets that the Apache broker committed.
fn drop_outdated(
    parts: &JournalArguments,
    book: &mut Book,
    last_written: Millis,
    is_promoted: bool,
) -> Result<(), LoadError> {
    let JournalArguments { log, tables, .. } = parts;
    let was_at_apache = Apache::read(&log.store)?.has_run_after(last_written);
    // If an Apache broker ran here with its timer disabled, the only sign is a committed offset ahead of the ledger.
    // Trust that sign only after a clean stop: after a crash or a promotion, the offset may be one from before a reset.
    let are_offsets_final = log.store.was_closed && !is_promoted;
    let is_overtaken = |ledger: &Ledger| {
        let offset = tables.offsets().committed_offset(&ledger.group, &ledger.queue.topic, ledger.queue.queue_id);
        are_offsets_final && offset > Some(ledger.next() as i64)
    };
    if book.drop_where(|ledger| ledger.is_of_queue() && (was_at_apache || is_overtaken(ledger))) {
        tracing::info!(
            "another broker has served this store in the meantime; POP consumers resume at the offsets \
             that it committed"
        );
    }
    match was_at_apache {
        true => take_over(parts, book),
        false => Ok(()),
    }
}

/// The offset in the POP journal at which replay must begin. Each journal record stores that offset, and the last one
/// counts. Returns the journal's start if that record is corrupt.
fn replay_from(log: &Log, journal: &ConsumeQueue) -> Result<u64, LoadError> {
    let mut from = 0;
    let end = journal.stored_end().0;
    each_record(log, journal, end - 1..end, |view| {
        from = decoded(view)?.map_or(0, |(from, _)| from);
        Ok(())
    })?;
    Ok(from.max(journal.min().0))
}

fn decoded(view: &RecordView<'_>) -> Result<Option<(u64, Vec<Op>)>, LoadError> {
    match decode(view.body()) {
        Ok(record) => Ok(Some(record)),
        Err(error @ JournalError::Version(_)) => Err(LoadError::Format(error)),
        Err(error) => {
            tracing::warn!(offset = view.queue_offset().0, %error, "skipped a record of the POP journal; messages may be delivered again");
            Ok(None)
        }
    }
}

/// Whether the dead letter of an `Op::DeadLetter` record follows it in the log. The two are written together, but a
/// power cut or a promotion can leave only the first.
fn is_before_dead_letter(log: &Log, op_record: &RecordView<'_>, bytes: u32) -> Result<bool, StoreError> {
    let behind = PhysicalOffset(op_record.physical_offset().0 + u64::from(op_record.total_size()));
    match restore::read(log, behind, &mut Vec::new()) {
        Ok(view) => Ok(view.total_size() == bytes
            && view.store_timestamp() == op_record.store_timestamp()
            && names::is_dlq_topic(&view.topic())),
        Err(Unmoved::Ever(_)) => Ok(false),
        Err(Unmoved::Now(error)) => Err(error),
    }
}

/// Calls `take` for each record of `queue` in the offset range, confirmed or not. Skips corrupt records.
fn each_record(
    log: &Log,
    queue: &ConsumeQueue,
    Range { start: mut next, end }: Range<u64>,
    mut take: impl FnMut(&RecordView<'_>) -> Result<(), LoadError>,
) -> Result<(), LoadError> {
    let mut entries = Vec::new();
    let mut record = Vec::new();
    next = next.max(queue.min().0);
    let read_max = log.store.env.threshold(Threshold::ReplayEntries, READ_MAX) as u64;
    while next < end {
        let count = read_max.min(end - next);
        log.store.entries_unconfirmed_too(queue, QueueOffset(next), count as usize, &mut entries)?;
        next += count;
        for (offset, entry) in entries.drain(..) {
            match restore::read(log, entry.physical, &mut record) {
                Ok(view) => take(&view)?,
                Err(Unmoved::Ever(why)) => {
                    tracing::warn!(topic = &**queue.topic(), offset = offset.0, %why, "cannot read a record of POP state");
                }
                Err(Unmoved::Now(error)) => return Err(error.into()),
            }
        }
    }
    Ok(())
}

/// Adds to `book` the unacknowledged POP messages that an Apache broker delivered. They are below their groups'
/// committed offsets.
fn take_over(parts: &JournalArguments, book: &mut Book) -> Result<(), LoadError> {
    let JournalArguments { node, log, tables, .. } = parts;
    let in_flight = apache_records(parts)?;
    let now = node.now();
    let wall = node.wall();
    for ((group, queue), open) in in_flight.into_open() {
        // Apache saves offsets every few seconds. Above the saved one, everything is delivered again anyway.
        let Some(next) = tables.offsets().committed_offset(&group, &queue.topic, queue.queue_id) else { continue };
        let number = book.start(&group, &queue, next.min(log.store.stored_end(&queue.topic, queue.queue_id)) as u64);
        let deadline = |visible: Millis| now.plus(visible.since(wall).min(INVISIBLE_MS_MAX) as i64);
        book.adopt(number, open.into_iter().map(|(offset, visible)| (offset, deadline(visible))));
    }
    if book.len() > 0 {
        tracing::info!(
            in_flight = book.open(),
            "took over the unacknowledged messages of Apache RocketMQ's POP consumers"
        );
    }
    Ok(())
}

/// Reads the POP checkpoints and acks that Apache has not processed, from the revive topic and the timer topic.
fn apache_records(JournalArguments { node, log, tables, .. }: &JournalArguments) -> Result<InFlight, LoadError> {
    let topic = system::revive_topic(&node.settings().config.broker_cluster_name);
    let mut in_flight = InFlight::default();
    let mut delivered_to = Millis(0);
    let mut take = |view: &RecordView<'_>| {
        in_flight.on_record(properties::find(&view.properties(), properties::TAGS).unwrap_or_default(), view.body());
    };
    for queue in log.store.queues_of(&topic) {
        // Apache commits the offset of the last record that it has revived, not of the next.
        let revived = tables.offsets().committed_offset(REVIVE_GROUP, &topic, queue.id() as i32);
        let done = revived.map_or(0, |last| last + 1);
        let last = log.store.store_time(&queue, QueueOffset(queue.max().0.saturating_sub(1)))?;
        delivered_to = delivered_to.max(last.unwrap_or(Millis(0)));
        each_record(log, &queue, done as u64..queue.stored_end().0, |view| {
            take(view);
            Ok(())
        })?;
    }
    let Some(timer) = log.store.queue(system::TIMER_TOPIC, TIMER_QUEUE).filter(|_| was_apache(log)) else {
        return Ok(in_flight);
    };
    let last = log.store.store_time(&timer, QueueOffset(timer.max().0.saturating_sub(1)))?.unwrap_or(Millis(0));
    let from = log.store.offset_by_time(&timer, last.plus(-(INVISIBLE_MS_MAX as i64)), Boundary::Lower)?;
    each_record(log, &timer, from.0..timer.stored_end().0, |view| {
        let text = view.properties();
        let due: Option<i64> = properties::find_number(&text, properties::TIMER_OUT_MS);
        if properties::find(&text, properties::REAL_TOPIC) == Some(&topic)
            && due >= Some(delivered_to.0 - TIMER_SLACK_MS)
        {
            take(view);
        }
        Ok(())
    })?;
    Ok(in_flight)
}

/// Whether an Apache broker has run on this store. Only Apache creates `config/timercheck`.
fn was_apache(log: &Log) -> bool {
    log.store.env.disk.exists(&log.store.root().join("config").join("timercheck"))
}
