//! One round of the `TimerActor`: indexes new timed messages, then delivers those that are due.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use ractor::ActorRef;

use super::apache::Apache;
use super::{
    NOTHING, OpenTimer, RETRY_MS, Recovered, SETTLE_EVERY_MS, State, TRIM_EVERY_MS, TRIM_GROWTH, TimerMessage, Trims,
    open,
};
use crate::actors::broker::deliveries::{Due, Outcome};
use crate::actors::state::Log;
use crate::broker::delay::{DueError, DueMessage, Now};
use crate::broker::timer::record::{self, TIMER_QUEUE};
use crate::broker::timer::{DueSecond, TimerDue};
use crate::broker::{Effect, Report};
use crate::env::{Canary, Millis, Threshold, pause_point};
use crate::proto::message::{BodyCrc, Parsed, RecordView, parse, system};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::StoreError;
use crate::store::timer::PendingKind;

/// The most new timed messages indexed in one round, before the actor handles its other messages.
const TAKE_IN_MAX: usize = 1024;
/// The most timed messages delivered in one round, before the actor handles its other messages.
const DELIVER_MAX: usize = 512;

/// How often a new master checks whether the log that it inherited is confirmed.
const CONFIRMED_POLL_MS: i64 = 50;

/// A due timed message, with the data needed to build its copy.
struct TimedDue {
    due: TimerDue,
    now: Millis,
    recalled: Option<Arc<BTreeMap<String, QueueOffset>>>,
    again: bool,
}

impl Due for TimedDue {
    const REPLACED: &'static [&'static str] = &record::REWRITTEN;

    fn position(&self) -> PhysicalOffset {
        self.due.pending.record
    }

    fn resolve<'r>(&self, view: &RecordView<'r>, added: &mut String) -> Result<DueMessage<'r>, DueError> {
        let message = record::copy_of(view, &self.due.pending, self.again, self.now, added)?;
        if let Some(recalled) = self.recalled.as_ref().filter(|_| !self.again) {
            let text = view.properties();
            let recall = record::recall_name(&text).and_then(|name| recalled.get(&name).copied());
            if recall.is_some_and(|recall| record::is_cancelled(&text, self.due.pending.number, recall)) {
                crate::sometimes!("a recalled message was withheld when it was due");
                return Err(DueError::Recalled);
            }
        }
        Ok(message)
    }
}

impl State {
    /// Indexes new timed messages, delivers one batch of due ones, and schedules the next wake-up.
    pub(super) async fn round(&mut self, myself: &ActorRef<TimerMessage>) {
        // A slave holds its master's messages: only the master delivers them.
        if self.node.role.is_slave() {
            self.open = None;
            if self.node.member().is_some() {
                pause_point!(self.node.env, TimerScan);
                self.note_copies(myself);
            }
            return;
        }
        let store = &self.log.store;
        let inherited = *self.inherited.get_or_insert_with(|| Recovered::with_unconfirmed(store));
        // A new master waits until its in-sync set has confirmed the log that it inherited. The unconfirmed part may
        // hold recalls, and timed messages that the old master has already delivered.
        if self.node.member().is_some() && store.confirmed() < inherited.end {
            let at = self.node.now().plus(CONFIRMED_POLL_MS);
            return self.wake_at(myself, at);
        }
        let mut result = self.try_round(myself).await;
        while result.as_ref().is_err_and(|error| self.log.store.shed_ballast(error)) {
            result = self.try_round(myself).await;
        }
        self.trouble.note("run the timer", &result);
        if result.is_err() {
            let at = self.node.now().plus(RETRY_MS);
            self.wake_at(myself, at);
        }
    }

    /// Whether the timer topic has records from before this broker became the master that its slaves have not confirmed
    /// yet. The timer cannot read them, and one may be an acknowledged recall.
    fn may_miss_a_recall(&self) -> bool {
        let open = self.open.as_ref().zip(self.inherited);
        open.is_some_and(|(open, inherited)| open.queue.max() < inherited.next.min(open.queue.stored_end()))
    }

    fn note_copies(&mut self, myself: &ActorRef<TimerMessage>) {
        let has_more = self.copies.follow(&self.log.store);
        self.trouble.note("read the commit log for the timer", &has_more);
        if matches!(has_more, Ok(false)) {
            self.status.on_scanned(self.node.now());
        }
        let pause = if matches!(has_more, Ok(true)) { 1 } else { RETRY_MS };
        self.wake_at(myself, self.node.now().plus(pause));
    }

    async fn try_round(&mut self, myself: &ActorRef<TimerMessage>) -> io::Result<()> {
        if self.open.is_none() {
            let queue = self.log.store.queue_or_create(system::TIMER_TOPIC, TIMER_QUEUE).map_err(io::Error::other)?;
            let timer = open::open(&self.log.store, &queue, self.recovered, self.copies.read_to).await?;
            self.status.set_recalls(timer.recalls());
            let apache = Apache::read(&self.log.store)?;
            self.open = Some(OpenTimer { timer, queue, apache });
        }
        let now = Now { wall: self.node.wall(), monotonic: self.node.now() };
        let waits = self.may_miss_a_recall();
        // Close this second for recalls: a later recall is refused as too late, and an earlier one is indexed below.
        self.status.begin(DueSecond::last_begun(now.wall));
        if !self.take_in(now.wall)? {
            self.wake_at(myself, now.monotonic);
            return Ok(());
        }
        // Deliver what was collected even after an error, since the timer hands out each message only once.
        let mut due = Vec::new();
        let mut again = Vec::new();
        let found = match waits {
            true => Ok(()),
            false => self.due(now, &mut due).and_then(|()| self.for_retention(now, &mut again)),
        };
        let is_full = due.len() >= self.deliver_max();
        let is_busy = !due.is_empty() || !again.is_empty();
        if !due.is_empty() {
            self.deliver(due, now, false).await;
        }
        if !again.is_empty() {
            crate::sometimes!("timed messages were moved ahead of retention");
            self.deliver(again, now, true).await;
        }
        // Keep retention from deleting the first pending message at once. If it was moved here from a delay level, this
        // is its only record after retention deletes the original.
        let is_unpinned = self.pinned == NOTHING && self.status.pending() > 0;
        if is_busy || is_unpinned || self.is_pin_in_question() {
            self.settle(myself).await;
        } else if self.open.as_mut().is_some_and(|open| !open.timer.log().is_synced()) {
            self.settle_at(myself, now.monotonic.plus(SETTLE_EVERY_MS));
        }
        found?;
        self.park(myself);
        if self.pinned < NOTHING {
            // Poll, since retention sends no notification when it wants a pinned segment.
            self.wake_at(myself, now.monotonic.plus(self.retention_every_ms()));
        }
        let Some(OpenTimer { timer, .. }) = &self.open else { return Ok(()) };
        let wake = match (waits, is_full) {
            (true, _) => Some(now.monotonic.plus(CONFIRMED_POLL_MS)),
            (_, true) => Some(now.monotonic),
            _ => timer.wake_at(now),
        };
        if let Some(at) = wake {
            self.wake_at(myself, at);
        }
        Ok(())
    }

    /// Indexes a batch of new records of the timer topic in the timer log. Returns `false` if more remain.
    fn take_in(&mut self, now: Millis) -> io::Result<bool> {
        let Some(OpenTimer { timer, queue, apache }) = &mut self.open else { return Ok(true) };
        // First write the timer log entries left from a failed attempt, so that memory does not grow while the disk
        // fails.
        timer.write()?;
        let max = queue.max();
        let mut entries = Vec::new();
        let count = self.node.env.threshold(Threshold::TimerRound, TAKE_IN_MAX);
        self.log.store.entries(queue, timer.next(), count, &mut entries).map_err(io::Error::other)?;
        let mut bytes = Vec::new();
        let mut effects = Vec::new();
        let mut result = Ok(());
        for (number, entry) in &entries {
            timer.leave_out(*number);
            if let Some(behind) = self.copies.behind(*number) {
                crate::sometimes!("an elected master left out timed messages that were delivered");
                timer.leave_out(behind.min(max));
                continue;
            }
            match read_pending(&self.log, &mut bytes, entry.physical, *number, now) {
                Ok(pending) if apache.has_delivered(&pending) => timer.leave_out(QueueOffset(number.0 + 1)),
                Ok(pending) => {
                    timer.take_in(pending);
                    self.node.statistics.broker.timed_in.add(u64::from(pending.kind != PendingKind::Recall));
                }
                Err(ReadError::Never(error)) => {
                    let why = error.why();
                    effects.push(Effect::Report(Report::TimedLost { number: *number, why }));
                    timer.leave_out(QueueOffset(number.0 + 1));
                }
                Err(ReadError::Later(error)) => {
                    result = Err(io::Error::other(error));
                    break;
                }
            }
        }
        self.tables.submit(effects);
        timer.write()?;
        result?;
        self.status.set_progress(timer.pending(), timer.next(), timer.first(), timer.under_way());
        self.status.set_last(timer.last());
        if entries.is_empty() && timer.next() < max {
            let what =
                format!("the consume queue has no entry at offset {}, although it ends at {}", timer.next().0, max.0);
            return Err(io::Error::other(what));
        }
        Ok(timer.next() >= max)
    }

    fn deliver_max(&self) -> usize {
        self.node.env.threshold(Threshold::TimerRound, DELIVER_MAX)
    }

    /// Collects the due messages into `due`, after reading the recalls for their seconds.
    fn due(&mut self, now: Now, due: &mut Vec<TimerDue>) -> io::Result<()> {
        let deliver_max = self.deliver_max();
        let Some(OpenTimer { timer, .. }) = &mut self.open else { return Ok(()) };
        let end = self.log.store.confirmed();
        timer.due(now, end, deliver_max, due)?;
        let mut read = false;
        while let Some((second, recalls)) = timer.unread_recalls() {
            let mut names = Vec::new();
            for recall in recalls {
                let name = read_record(&self.log, recall.record, |view| {
                    let text = view.properties();
                    (record::recalled_names(&text), record::first_number(&text, recall.number))
                });
                match name {
                    Ok(_) if self.node.env.canary(Canary::TimerForgetsRecalls) => {}
                    Ok((named, first)) => names.extend(named.into_iter().map(|name| (name, first))),
                    Err(ReadError::Never(_)) => {}
                    Err(ReadError::Later(error)) => return Err(io::Error::other(error)),
                }
            }
            timer.on_recalls(second, names);
            read = true;
        }
        if read {
            timer.due(now, end, deliver_max, due)?;
        }
        Ok(())
    }

    /// Collects into `again` the oldest pending messages, if retention wants their segment. They are then moved to the
    /// log's end.
    fn for_retention(&mut self, now: Now, again: &mut Vec<TimerDue>) -> io::Result<()> {
        let deliver_max = self.deliver_max();
        let Some(OpenTimer { timer, .. }) = &mut self.open else { return Ok(()) };
        let end = self.log.store.confirmed();
        let unwanted = self.log.store.unwanted().min(end);
        if let Some(oldest) = timer.oldest_record()?.filter(|oldest| *oldest < unwanted) {
            let Trims { limit, next, bytes } = self.trims;
            if oldest >= limit && (now.monotonic >= next || end.0.saturating_sub(limit.0) >= TRIM_GROWTH * bytes) {
                self.trims = Trims { limit: end, next: now.monotonic.plus(TRIM_EVERY_MS), bytes: 0 };
            }
            timer.start_trim(unwanted.min(self.trims.limit), unwanted, end)?;
        }
        timer.due_for_trim(now.monotonic, deliver_max, again);
        self.trims.bytes += again.iter().map(|due| u64::from(due.pending.size)).sum::<u64>();
        Ok(())
    }

    /// Copies due messages to their real queues. Those due far in the future, and all if `again` is set, go back into
    /// the timer topic.
    async fn deliver(&mut self, mut due: Vec<TimerDue>, now: Now, again: bool) {
        let Some(OpenTimer { timer, apache, .. }) = &mut self.open else { return };
        // Skip messages that an Apache broker delivered while it ran on this store. The timer log does not know of
        // them.
        due.extract_if(.., |due| apache.has_delivered(&due.pending)).for_each(|due| timer.on_done(&due, None));
        let timed = |due: TimerDue| TimedDue {
            now: now.wall,
            recalled: timer.recalled(due.pending.second),
            again: again || due.pending.kind == PendingKind::Roll,
            due,
        };
        // If retention wants the segment of a message that is already due, it has to wait for that message's delivery.
        // So the delivery must succeed even on a nearly full disk.
        let is_unwanted = |due: &TimerDue| due.pending.record < self.log.store.unwanted();
        let mut is_in_the_way = again || due.iter().any(is_unwanted);
        if self.node.env.canary(Canary::DueKeepsDiskFull) {
            is_in_the_way = again;
        }
        let due = due.into_iter().map(timed).collect();
        let outcomes = match is_in_the_way {
            true => self.deliveries.make_room(due).await,
            false => self.deliveries.deliver(due).await,
        };
        let mut effects = Vec::new();
        let mut delivered = 0;
        let now = Now { monotonic: self.node.now(), ..now };
        for (TimedDue { due, .. }, outcome) in outcomes {
            match outcome {
                Outcome::Stored { end } => {
                    timer.on_done(&due, Some(end));
                    delivered += 1;
                }
                Outcome::Failed if self.node.env.canary(Canary::TimerGivesUp) => timer.on_done(&due, None),
                Outcome::Failed => timer.on_failed(&due, now),
                Outcome::Never(error) => {
                    timer.on_done(&due, None);
                    if error != DueError::Recalled {
                        let number = due.pending.number;
                        let why = error.why();
                        effects.push(Effect::Report(Report::TimedLost { number, why }));
                    }
                }
            }
        }
        self.node.statistics.broker.timed_out.add(delivered);
        self.tables.submit(effects);
    }

    /// Registers a waiter that sends `Arrived` when the timer topic gets its next record.
    fn park(&mut self, myself: &ActorRef<TimerMessage>) {
        let Some(OpenTimer { timer, queue, .. }) = &self.open else { return };
        if self.parked {
            return;
        }
        let to = myself.clone();
        // If the actor is gone nobody waits for messages to become due.
        let arrived = Box::new(move |_| drop(to.cast(TimerMessage::Arrived)));
        match queue.add_waiter(timer.next(), arrived) {
            Ok(_) => self.parked = true,
            // A record has arrived meanwhile.
            Err(_) => drop(myself.cast(TimerMessage::Arrived)),
        }
    }
}

/// Why a record cannot be read.
enum ReadError {
    /// The record is gone or corrupt for good.
    Never(DueError),
    /// The read failed, and a retry may succeed.
    Later(StoreError),
}

/// Reads the timed message at `at`, and builds its entry for the timer log.
fn read_pending(
    log: &Log,
    bytes: &mut Vec<u8>,
    at: PhysicalOffset,
    number: QueueOffset,
    now: Millis,
) -> Result<crate::store::timer::Pending, ReadError> {
    bytes.clear();
    read_into(log, at, bytes, |record| record::pending(record, number, now))?.map_err(ReadError::Never)
}

fn read_record<T>(log: &Log, at: PhysicalOffset, use_it: impl FnOnce(&RecordView<'_>) -> T) -> Result<T, ReadError> {
    read_into(log, at, &mut Vec::new(), use_it)
}

fn read_into<T>(
    log: &Log,
    at: PhysicalOffset,
    bytes: &mut Vec<u8>,
    use_it: impl FnOnce(&RecordView<'_>) -> T,
) -> Result<T, ReadError> {
    log.store.stored_record_at(at, bytes).map_err(|error| match error {
        StoreError::NoRecord { .. } if log.store.awaits_repair(at) => ReadError::Later(StoreError::Damaged { at }),
        StoreError::NoRecord { .. } => ReadError::Never(DueError::Gone),
        error => ReadError::Later(error),
    })?;
    match parse(bytes, BodyCrc::Trust) {
        Ok(Parsed::Record(record)) => Ok(use_it(&record)),
        _ => Err(ReadError::Never(DueError::Damaged)),
    }
}
