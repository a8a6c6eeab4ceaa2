//! Recovers the timer: loads the timer log as far as it agrees with the commit log, and searches the commit log for
//! deliveries that the timer log has not recorded.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use crate::broker::timer::Timer;
use crate::broker::timer::record::{TIMER_QUEUE, copied_number};
use crate::env::Canary;
use crate::proto::message::system;
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::timer::{LogScan, Pending, TimerLog, Unit, UnitLog, UnitPosition};
use crate::store::{ConsumeQueue, Store};

/// The extent of the commit log after recovery, before anything new is stored.
#[derive(Clone, Copy, Debug)]
pub struct Recovered {
    /// The end of the commit log.
    pub end: PhysicalOffset,
    /// The next offset in the timer topic's queue.
    pub next: QueueOffset,
}

impl Recovered {
    /// The current extent of the log, unconfirmed records included.
    pub fn with_unconfirmed(store: &Store) -> Recovered {
        let queue = store.queue(system::TIMER_TOPIC, TIMER_QUEUE);
        Recovered { end: store.end(), next: queue.map_or(QueueOffset(0), |queue| queue.stored_end()) }
    }
}

/// Recovers the timer. `queue` is the timer topic's queue. The commit log is searched for delivered timed messages only
/// from `known_to` on, since the caller already knows those below.
///
/// # Errors
/// On a disk error. Nothing is lost, and the call can be retried.
pub async fn open(
    store: &Store,
    queue: &ConsumeQueue,
    recovered: Recovered,
    known_to: PhysicalOffset,
) -> io::Result<Timer<TimerLog>> {
    let mut log = TimerLog::open(Arc::clone(&store.env.disk), store.root()).await?;
    if let Some(foreign) = first_foreign(&mut log, recovered, |pending| matches(store, queue, pending))? {
        crate::sometimes!("the timer log was ahead of the commit log");
        tracing::warn!(
            from = foreign.0,
            "truncating the timer log: it is ahead of the commit log, which lost its tail"
        );
        log.cut(foreign).await?;
    }
    let mut timer = Timer::open(log, store.env.canaries())?;
    let mut copies = BTreeSet::new();
    let mut is_used = queue.stored_end() > QueueOffset(0);
    if store.env.canary(Canary::TimerForgetsCopies) {
        is_used = false;
    }
    if is_used {
        let mut scan = LogScan::new(store, timer.scan_from().max(known_to));
        while scan.step(store, &mut |record| copies.extend(copied_number(record))).map_err(io::Error::other)? {}
    }
    timer.adopt_copies(&copies, store.end())?;
    timer.leave_out(queue.min());
    tracing::info!(pending = timer.pending(), copies = copies.len(), next = timer.next().0, "the timer is ready");
    Ok(timer)
}

/// The first entry (unit) of the timer log that refers to a record which the commit log lost in a power cut. Entries
/// are in commit log order, so checking the last one nearly always shows that there is none.
fn first_foreign(
    log: &mut TimerLog,
    recovered: Recovered,
    mut matches: impl FnMut(&Pending) -> io::Result<bool>,
) -> io::Result<Option<UnitPosition>> {
    let mut last = None;
    let mut ahead = None;
    log.walk(&mut |at, unit| {
        if unit.is_ahead_of(recovered.end, recovered.next) {
            ahead = Some(at);
        } else if let Unit::Pending(pending) = unit {
            last = Some(*pending);
        }
        Ok(ahead.is_none())
    })?;
    if last.as_ref().map_or(Ok(true), &mut matches)? {
        return Ok(ahead);
    }
    let mut foreign = None;
    log.walk(&mut |at, unit| {
        if let Unit::Pending(pending) = unit {
            foreign = (!matches(pending)?).then_some(at);
        }
        Ok(foreign.is_none())
    })?;
    Ok(foreign)
}

/// Whether the timer topic's queue has the same record as `pending` at its offset. An expired entry counts as a match.
fn matches(store: &Store, queue: &ConsumeQueue, pending: &Pending) -> io::Result<bool> {
    if pending.number < queue.min() {
        return Ok(true);
    }
    let mut entries = Vec::new();
    store.entries(queue, pending.number, 1, &mut entries).map_err(io::Error::other)?;
    Ok(entries.first().is_some_and(|(number, entry)| *number == pending.number && entry.physical == pending.record))
}
