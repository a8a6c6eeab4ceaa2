//! Holds back the replies to appended batches until they are durable: first for the fsync, then for slaves.

use std::collections::VecDeque;
use std::time::Duration;

use ractor::ActorRef;

use super::reply::{Appended, Durability, Reply};
use super::{LogMessage, State};
use crate::env::{Canary, Millis};
use crate::proto::PhysicalOffset;
use crate::store::{AppendBatch, FlushMode};

/// An appended batch whose reply is held back.
struct Batch {
    /// The end of the log after this batch was appended.
    end: PhysicalOffset,
    sync_until: Millis,
    slaves: Slaves,
    appended: Appended,
    reply: Reply,
}

/// Whether a batch waits for slaves.
#[derive(Clone, Copy)]
enum Slaves {
    /// The batch needs no slave's acknowledgement.
    None,
    /// The batch waits for acknowledgements until this deadline.
    Until(Millis),
    /// Too few slaves are available, so the batch gets `NotReplicated` without waiting for them.
    TooFew,
}

/// The batches that wait for an fsync or for slaves. Each queue is in log order, and so in the order of deadlines. Only
/// after a timeout was lowered may a batch have to wait for an earlier batch's deadline.
#[derive(Default)]
pub(super) struct Waiting {
    for_sync: VecDeque<Batch>,
    for_slaves: VecDeque<Batch>,
}

impl Waiting {
    /// Releases the batches that are fsynced up to `flushed`. Those that need slaves beyond `replicated` wait on.
    pub(super) fn on_flushed(&mut self, flushed: PhysicalOffset, replicated: u64) {
        while let Some(batch) = pop_if(&mut self.for_sync, |batch| batch.end <= flushed) {
            self.synced(batch);
        }
        self.on_replicated(replicated);
    }

    /// Replies to the batches that wait for slaves and end at or below `replicated`.
    pub(super) fn on_replicated(&mut self, replicated: u64) {
        while let Some(batch) = pop_if(&mut self.for_slaves, |batch| batch.end.0 <= replicated) {
            batch.reply.send(batch.appended);
        }
    }

    /// Ends all waiting, when the store closes or enters slave mode. Every batch is treated as fsynced, and those that
    /// need slaves get `ReplicationTimedOut`.
    pub(super) fn finish(&mut self) {
        for batch in std::mem::take(&mut self.for_sync) {
            self.synced(batch);
        }
        for batch in self.for_slaves.drain(..) {
            batch.respond(Durability::ReplicationTimedOut);
        }
    }

    /// Replies `SyncFailed` to all waiting batches.
    pub(super) fn fail(&mut self) {
        crate::sometimes!(!self.for_sync.is_empty(), "an fsync failed while sends waited for it");
        for batch in self.for_sync.drain(..).chain(self.for_slaves.drain(..)) {
            batch.respond(Durability::SyncFailed);
        }
    }

    fn synced(&mut self, batch: Batch) {
        crate::sometimes!(matches!(batch.slaves, Slaves::TooFew), "a send was stored with too few slaves in sync");
        match batch.slaves {
            Slaves::None => batch.reply.send(batch.appended),
            Slaves::TooFew => batch.respond(Durability::NotReplicated),
            Slaves::Until(_) => self.for_slaves.push_back(batch),
        }
    }

    fn next_deadline(&self) -> Option<Millis> {
        let sync = self.for_sync.front().map(|batch| batch.sync_until);
        let slaves = self.for_slaves.front().map(Batch::slaves_until);
        sync.into_iter().chain(slaves).min()
    }
}

/// Pops the first batch of a queue if `is_done` holds for it.
fn pop_if(queue: &mut VecDeque<Batch>, is_done: impl FnOnce(&Batch) -> bool) -> Option<Batch> {
    is_done(queue.front()?).then(|| queue.pop_front())?
}

impl Batch {
    fn respond(mut self, durability: Durability) {
        self.appended.durability = durability;
        self.reply.send(self.appended);
    }

    fn slaves_until(&self) -> Millis {
        match self.slaves {
            Slaves::Until(until) => until,
            _ => Millis(0),
        }
    }
}

impl State {
    /// Whether the reply to a batch waits for its fsync.
    pub(super) fn needs_sync(&self, batch: &AppendBatch) -> bool {
        self.flush == FlushMode::Sync || batch.needs_sync && !self.env.canary(Canary::RetryUnsynced)
    }

    /// Replies to a batch that was appended up to `end`, or queues it for the fsync and the slaves that it needs.
    pub(super) fn wait_or_reply(
        &mut self,
        myself: &ActorRef<LogMessage>,
        end: PhysicalOffset,
        appended: Appended,
        reply: Reply,
    ) {
        let now = self.env.clock.monotonic_ms();
        let after = |wait: Duration| now.plus(wait.as_millis() as i64);
        let slaves = match self.quorum.waits() {
            false => Slaves::None,
            true if self.env.canary(Canary::AcknowledgeBeforeSlaves) => Slaves::None,
            true if self.quorum.is_enough() => Slaves::Until(after(self.timing.slave_timeout.get())),
            true => Slaves::TooFew,
        };
        let batch = Batch { end, sync_until: after(self.timing.sync_timeout.get()), slaves, appended, reply };
        // A batch of duplicates appends nothing. If the log is already fsynced, no further fsync would release it.
        let is_synced = self.writer.as_ref().is_some_and(|writer| end <= writer.store().flushed());
        if is_synced {
            self.waiting.synced(batch);
            self.waiting.on_replicated(self.quorum_position());
        } else if !self.needs_sync(&batch.appended.batch) || self.env.canary(Canary::AcknowledgeBeforeSync) {
            self.waiting.synced(batch);
        } else {
            crate::sometimes!(
                batch.appended.results.iter().flatten().any(|stored| stored.repeated.is_some()),
                "a duplicate waited for an fsync"
            );
            self.waiting.for_sync.push_back(batch);
        }
        self.arm_deadline(myself);
    }

    /// The position up to which the log is replicated; `u64::MAX` if sends do not wait for slaves.
    pub(super) fn quorum_position(&self) -> u64 {
        if self.quorum.waits() { self.quorum.replicated().unwrap_or(0) } else { u64::MAX }
    }

    /// At a master: advances the confirmed position to what is replicated, and replies to the batches below it.
    pub(super) fn replicated(&mut self) {
        let replicated = self.quorum_position();
        let following = self.is_following();
        let Some(writer) = self.writer.as_mut().filter(|_| !following) else { return };
        if self.quorum.waits() {
            writer.raise_confirm_limit(PhysicalOffset(replicated));
        } else {
            writer.set_confirm_limit(None);
        }
        self.dispatch.notify();
        self.signal.notify();
        self.waiting.on_replicated(replicated);
    }

    /// Replies to the batches that have timed out. Their records stay in the log, and become visible once confirmed.
    pub(super) fn deadline(&mut self, myself: &ActorRef<LogMessage>) {
        self.deadline = None;
        let now = self.env.clock.monotonic_ms();
        while let Some(batch) = pop_if(&mut self.waiting.for_sync, |batch| batch.sync_until <= now) {
            crate::sometimes!("a send waited for its sync too long");
            match self.env.canary(Canary::AcknowledgeOnTimeOut) {
                true => batch.reply.send(batch.appended),
                false => batch.respond(Durability::SyncTimedOut),
            }
        }
        while let Some(batch) = pop_if(&mut self.waiting.for_slaves, |batch| batch.slaves_until() <= now) {
            crate::sometimes!("a send waited for slaves too long");
            batch.respond(Durability::ReplicationTimedOut);
        }
        self.arm_deadline(myself);
    }

    pub(super) fn arm_deadline(&mut self, myself: &ActorRef<LogMessage>) {
        let Some(next) = self.waiting.next_deadline() else { return };
        if self.deadline.is_none_or(|armed| next < armed) {
            self.deadline = Some(next);
            let wait = Duration::from_millis(next.since(self.env.clock.monotonic_ms()) + 1);
            myself.send_after(wait, move || LogMessage::Deadline(next));
        }
    }
}
