//! Moves messages of POP consumers to their group's dead-letter topic.
//!
//! A separate task does it, so that a cancelled request cannot leave a message half moved.

use std::sync::Arc;

use tokio::sync::oneshot;

use super::PopContext;
use super::handles::confirm_stale;
use crate::actors::address::Stopping;
use crate::actors::state::{DeadLetter, Lane, Log, Node, Tables, store_failure};
use crate::broker::groups::GroupView;
use crate::broker::pop::{DeadLettering, Handle, Number, Validity};
use crate::broker::send_back::failures_of;
use crate::broker::{BrokerError, Effect, QueueKey, Report};
use crate::env::{Canary, spawn};
use crate::ops::dead_letter::DeadLetterRecord;
use crate::proto::QueueOffset;
use crate::proto::message::receipt::Origin;
use crate::proto::message::{BodyCrc, Parsed, parse};
use crate::store::lite::LiteReadRequest;
use crate::store::{Presence, StoreError, Wait};

/// The size of its unsaved dead letters at which a task waits for them, before it reads the next message.
const UNSAVED_BYTES: usize = 1 << 20;

/// Moves a leased message to the dead-letter topic at its consumer's request. The dead letter is stored when this
/// returns `Valid`.
pub(crate) async fn give_up(
    pop_context: PopContext<'_>,
    lane: &Lane,
    group: &str,
    handle: &Handle,
) -> Result<Validity, BrokerError> {
    pop_context.check_journal()?;
    let ledgers = &pop_context.tables.ledgers;
    match ledgers.change(|book| book.give_up(group, handle, pop_context.node.now()))? {
        Ok(Some(dead_lettering)) => {
            let done = Mover::new(pop_context, lane, group.into()).spawn(vec![(handle.queue.clone(), dead_lettering)]);
            done.await.map_err(|_| Stopping)?.map(|()| Validity::Valid)
        }
        Ok(None) => Err(BrokerError::Overload),
        Err(Validity::Stale) => confirm_stale(pop_context, handle).await.map(|()| Validity::Stale),
        Err(validity) => ledgers.saved().await.map(|()| validity),
    }
}

/// Moves a message to the dead-letter topic at an operator's request, whoever holds it. Returns `false` unless it is the
/// oldest unacknowledged message of its queue. With `true`, the dead letter is stored.
pub(crate) async fn skip(
    pop_context: PopContext<'_>,
    lane: &Lane,
    group: &Arc<str>,
    queue: &QueueKey,
    offset: u64,
) -> Result<bool, BrokerError> {
    pop_context.check_journal()?;
    match pop_context.tables.ledgers.change(|book| book.skip(group, queue, offset, pop_context.node.now()))? {
        Ok(Some(dead_lettering)) => {
            let done = Mover::new(pop_context, lane, Arc::clone(group)).spawn(vec![(queue.clone(), dead_lettering)]);
            done.await.map_err(|_| Stopping)?.map(|()| true)
        }
        Ok(None) => Err(BrokerError::Overload),
        Err(_) => Ok(false),
    }
}

/// A message that has used up its delivery attempts.
pub(super) struct Exhausted {
    pub queue: QueueKey,
    pub ledger: Number,
    pub offset: u64,
}

/// Starts a task that moves messages without remaining delivery attempts to the dead-letter topic (INV-POP-5).
pub(super) fn dead_letter_exhausted(
    pop_context: PopContext<'_>,
    lane: &Lane,
    group: &GroupView,
    exhausted: impl Iterator<Item = Exhausted>,
    attempts_max: u32,
) -> Result<(), BrokerError> {
    let now = pop_context.node.now();
    let dead_letterings: Vec<_> = pop_context.tables.ledgers.change(|book| {
        exhausted.filter_map(|it| Some((it.queue, book.exhaust(it.ledger, it.offset, attempts_max, now)?))).collect()
    })?;
    if !dead_letterings.is_empty() {
        drop(Mover::new(pop_context, lane, Arc::clone(group.name())).spawn(dead_letterings));
    }
    Ok(())
}

/// The result of copying a message for the dead-letter topic.
enum Copied {
    Letter(DeadLetter),
    /// The message is not confirmed (flushed and replicated) yet, so it stays unacknowledged.
    NotYet,
    /// The message has expired or is corrupt.
    Never,
}

/// A dead letter that waits for the journal's append.
struct Unsaved {
    queue: QueueKey,
    bytes: usize,
    result: oneshot::Receiver<Result<(), BrokerError>>,
}

struct Mover {
    node: Arc<Node>,
    log: Arc<Log>,
    tables: Arc<Tables>,
    lane: Lane,
    group: Arc<str>,
}

impl Mover {
    fn new(PopContext { node, log, tables, .. }: PopContext<'_>, lane: &Lane, group: Arc<str>) -> Mover {
        Mover { node: Arc::clone(node), log: Arc::clone(log), tables: Arc::clone(tables), lane: lane.clone(), group }
    }

    /// Spawns a task that dead-letters the messages in order. Up to [`UNSAVED_BYTES`] of them share an append. The
    /// receiver gets the first failure.
    fn spawn(self, dead_letterings: Vec<(QueueKey, DeadLettering)>) -> oneshot::Receiver<Result<(), BrokerError>> {
        let (done, result) = oneshot::channel();
        spawn(async move {
            let mut outcome = Ok(());
            let mut unsaved = Vec::new();
            for (queue, dead_lettering) in dead_letterings {
                outcome = outcome.and(self.begin_move(queue, dead_lettering, &mut unsaved).await);
                if unsaved.iter().map(|letter| letter.bytes).sum::<usize>() >= UNSAVED_BYTES {
                    outcome = outcome.and(self.finish_moves(std::mem::take(&mut unsaved)).await);
                }
            }
            let _ = done.send(outcome.and(self.finish_moves(unsaved).await));
        });
        result
    }

    /// Queues a message's dead letter for the journal, and adds it to `unsaved`.
    async fn begin_move(
        &self,
        queue: QueueKey,
        dead_lettering: DeadLettering,
        unsaved: &mut Vec<Unsaved>,
    ) -> Result<(), BrokerError> {
        let Mover { node, tables, group, .. } = self;
        let (saved, result) = oneshot::channel();
        match self.copy(&queue, dead_lettering, saved).await {
            Ok(Copied::Letter(letter)) => {
                unsaved.push(Unsaved { queue, bytes: letter.record.len(), result });
                tables.ledgers.gather(|gathered| gathered.dead_letters.push(letter));
                Ok(())
            }
            Ok(Copied::NotYet) => {
                crate::sometimes!("a dead letter waited for its message to be confirmed");
                tables.ledgers.change(|book| book.end_dead_lettering(&dead_lettering, false, node.now()))?;
                Err(BrokerError::Overload)
            }
            Ok(Copied::Never) => {
                tables.ledgers.change(|book| {
                    book.end_dead_lettering(&dead_lettering, false, node.now());
                    book.finish(dead_lettering.number, dead_lettering.offset, node.now());
                })?;
                let lost = Report::OpenMessagesLost { group: Arc::clone(group), queue, count: 1 };
                tables.submit(vec![Effect::Report(lost)]);
                tables.ledgers.saved().await
            }
            Err(error) => {
                tables.ledgers.change(|book| book.end_dead_lettering(&dead_lettering, false, node.now()))?;
                tables.submit(vec![Effect::Report(Report::NoDeadLetter {
                    group: Arc::clone(group),
                    why: error.to_string(),
                })]);
                Err(error)
            }
        }
    }

    /// Waits for the queued dead letters, and counts those that are stored.
    async fn finish_moves(&self, unsaved: Vec<Unsaved>) -> Result<(), BrokerError> {
        let Mover { node, group, .. } = self;
        let mut outcome = Ok(());
        for Unsaved { queue, result, .. } in unsaved {
            let stored = result.await.map_err(|_| Stopping)?;
            if stored.is_ok() {
                node.count_dead_letter(Origin::consumed(group, &queue.topic), group);
            }
            outcome = outcome.and(stored);
        }
        outcome
    }

    async fn read(
        &self,
        from: &QueueKey,
        DeadLettering { number, offset, .. }: DeadLettering,
    ) -> Result<(Presence, Vec<u8>), StoreError> {
        let Mover { log, tables, lane, .. } = self;
        let store = Arc::clone(&log.store);
        // Read a lite topic's message through its POP state. If that state has been dropped meanwhile, the message is
        // no longer being dead-lettered, and gets no dead letter.
        if let Some(incarnation) = tables.ledgers.read(|book| Some(book.numbered(number)?.incarnation()?.id)).flatten()
        {
            let request = LiteReadRequest { incarnation, from: offset, to: offset + 1, messages_max: 1, bytes_max: 0 };
            let read = lane.run(move || store.read_lite(Wait::ForDevice, request)).await?;
            let presence = match read.offsets[..] {
                [_, ..] => Presence::Found,
                [] if read.next == offset => Presence::Unconfirmed,
                [] => Presence::Gone,
            };
            return Ok((presence, read.records));
        }
        let Some(queue) = log.queue(&from.topic, from.queue_id) else { return Ok((Presence::Gone, Vec::new())) };
        let read = move || {
            let mut bytes = Vec::new();
            store.read_one(Wait::ForDevice, &queue, QueueOffset(offset), &mut bytes).map(|read| (read, bytes))
        };
        log.read(lane, read).await
    }

    /// Reads a message and builds its dead letter. If it builds one, the dead-letter topic is saved when this returns.
    async fn copy(
        &self,
        from: &QueueKey,
        dead_lettering: DeadLettering,
        saved: oneshot::Sender<Result<(), BrokerError>>,
    ) -> Result<Copied, BrokerError> {
        let Mover { node, log, tables, group, .. } = self;
        let bytes = match self.read(from, dead_lettering).await.map_err(|error| store_failure(&error))? {
            (Presence::Found, bytes) => bytes,
            (Presence::Unconfirmed, _) if !node.env.canary(Canary::PopUnconfirmedIsLost) => return Ok(Copied::NotYet),
            (Presence::Unconfirmed | Presence::Gone, _) => return Ok(Copied::Never),
        };
        let Ok(Parsed::Record(view)) = parse(&bytes, BodyCrc::VerifyRecord) else { return Ok(Copied::Never) };
        let reconsume_times = failures_of(group, &view).saturating_add(dead_lettering.attempts as i32);
        let origin = Origin::consumed(group, &from.topic);
        let DeadLetterRecord { bytes: record, queue, tags_code } =
            DeadLetterRecord::of((node, log, tables), group, &view, origin, reconsume_times).await?;
        Ok(Copied::Letter(DeadLetter { dead_lettering, record, queue, tags_code, saved }))
    }
}
