//! The ledgers of POP consumers, which track each group's unacknowledged messages per queue. Sessions and the
//! `PopJournal` actor share them.

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::oneshot;

use super::receive_lines::ReceiveLines;
use crate::actors::address::{Address, Stopping};
use crate::broker::BrokerError;
use crate::broker::lite::Subscriptions;
use crate::broker::pop::{Book, DeadLettering};
use crate::env::Millis;
use crate::proto::PhysicalOffset;
use crate::store::{ConsumeQueue, TagsCode};

/// Gets `Ok` once a change is as durable as an acknowledged send, or else the error.
pub(crate) type Saved = oneshot::Sender<Result<(), BrokerError>>;

/// Messages of the `PopJournal`.
pub(crate) enum JournalMessage {
    /// Appends the ledgers' pending changes and dead letters to the commit log.
    Write,
    /// Expires and compacts ledger entries, copies the groups' progress to the offset table, and releases old journal
    /// records to retention.
    Tick,
    /// Rebuilds the ledgers from the journal, during a promotion.
    Load { done: oneshot::Sender<Result<(), String>> },
    /// Stores the last changes and publishes the offsets. Later changes are refused.
    Stop { done: oneshot::Sender<()> },
}

/// The copy of a message for its group's dead-letter topic.
pub(crate) struct DeadLetter {
    pub dead_lettering: DeadLettering,
    pub record: Vec<u8>,
    pub queue: Arc<ConsumeQueue>,
    pub tags_code: TagsCode,
    pub saved: Saved,
}

/// The time of a failed attempt to move a group's retry messages between its pull and POP retry topics, and the end of
/// the log at that time.
pub(crate) type FailedMove = (Millis, PhysicalOffset);

/// What is queued for the next append of POP state to the log: the callers that wait for it to be durable, and the
/// messages for dead-letter topics.
#[derive(Default)]
pub(crate) struct Gathered {
    pub waiting: Vec<Saved>,
    pub dead_letters: Vec<DeadLetter>,
}

#[derive(Default)]
struct Guarded {
    /// All POP ledgers. `None` until this broker has replayed the journal as the master.
    book: Option<Book>,
    gathered: Gathered,
    /// Whether a `Write` message is already in the journal's mailbox.
    is_announced: bool,
}

/// The state of a broker's POP consumers. Its lock is taken before that of the consumer offsets.
#[derive(Default)]
pub(crate) struct Ledgers {
    guarded: Mutex<Guarded>,
    has_any: AtomicBool,
    pub lines: ReceiveLines,
    /// The lite groups' subscriptions to lite topics. No other lock is taken while this one is held.
    subscriptions: Mutex<Subscriptions>,
    /// The groups whose retry messages are being moved between their pull and POP retry topics (`None`), or whose last
    /// such move has failed.
    pub moving_retries: Mutex<BTreeMap<Arc<str>, Option<FailedMove>>>,
    /// The number of journal records that were acknowledged to consumers although too few slaves had them.
    pub unreplicated: AtomicU64,
    pub journal: Address<JournalMessage>,
}

impl Ledgers {
    /// Whether any group consumes by POP. Takes no lock.
    #[inline]
    pub(crate) fn has_any(&self) -> bool {
        self.has_any.load(Ordering::Acquire)
    }

    /// Calls `read` with all POP ledgers. `None` on a broker that has never been the master.
    pub(crate) fn read<T>(&self, read: impl FnOnce(&Book) -> T) -> Option<T> {
        self.guarded.lock().book.as_ref().map(read)
    }

    /// Changes the POP ledgers. The journal stores the change soon; [`Ledgers::saved`] waits for that.
    pub(crate) fn change<T>(&self, change: impl FnOnce(&mut Book) -> T) -> Result<T, BrokerError> {
        self.update(true, change)
    }

    /// Like [`Ledgers::change`], but does not wake the journal. It is for the journal itself, which decides when to
    /// write.
    pub(crate) fn settle<T>(&self, change: impl FnOnce(&mut Book) -> T) -> Option<T> {
        self.update(false, change).ok()
    }

    fn update<T>(&self, announces: bool, change: impl FnOnce(&mut Book) -> T) -> Result<T, BrokerError> {
        let mut guarded = self.guarded.lock();
        let book = guarded.book.as_mut().ok_or(BrokerError::PopOnSlave)?;
        let result = change(book);
        let woken = book.take_woken();
        let woken_incarnations = book.take_woken_incarnations();
        let is_ahead = book.is_ahead();
        self.has_any.store(book.len() > 0, Ordering::Release);
        if announces && is_ahead {
            self.announce(&mut guarded);
        }
        drop(guarded);
        woken.iter().for_each(|group| self.lines.wake(group));
        woken_incarnations
            .iter()
            .for_each(|incarnation| self.wake_lite(&incarnation.parent, Some(&incarnation.group), &incarnation.name));
        Ok(result)
    }

    pub(crate) fn subscriptions(&self) -> MutexGuard<'_, Subscriptions> {
        self.subscriptions.lock()
    }

    /// Wakes the receives that wait for the lite topic `name`: those of the group `only`, or of all groups.
    pub(super) fn wake_lite(&self, parent: &Arc<str>, only: Option<&str>, name: &Arc<str>) {
        let lines = self.subscriptions().on_change(parent, only, name);
        lines.iter().for_each(|line| self.lines.wake(line));
    }

    /// Completes when all ledger changes so far, by any caller, are as durable as an acknowledged send.
    pub(crate) fn saved(&self) -> impl Future<Output = Result<(), BrokerError>> + use<> {
        let (saved, result) = oneshot::channel();
        self.gather(|gathered| gathered.waiting.push(saved));
        async move { result.await.map_err(|_| Stopping)? }
    }

    pub(crate) fn gather(&self, add: impl FnOnce(&mut Gathered)) {
        let mut guarded = self.guarded.lock();
        add(&mut guarded.gathered);
        self.announce(&mut guarded);
    }

    fn announce(&self, guarded: &mut Guarded) {
        if !std::mem::replace(&mut guarded.is_announced, true) {
            self.journal.tell(JournalMessage::Write);
        }
    }

    /// Takes the waiting callers and the dead letters for the `PopJournal`'s next append. Call it before collecting the
    /// ledgers' changes, so that the append includes every change that these callers wait for.
    pub(crate) fn take_gathered(&self) -> Gathered {
        let mut guarded = self.guarded.lock();
        guarded.is_announced = false;
        std::mem::take(&mut guarded.gathered)
    }

    pub(crate) fn set_book(&self, book: Book) {
        self.has_any.store(book.len() > 0, Ordering::Release);
        self.guarded.lock().book = Some(book);
    }

    /// Replays the journal of the master that this slave is about to replace.
    pub(crate) async fn load(&self) -> Result<(), String> {
        self.journal.ask(|done| JournalMessage::Load { done }).await?
    }

    /// Stores the last ledger changes, and copies the groups' progress to the offset table.
    pub(crate) async fn stop(&self) -> Result<(), Stopping> {
        self.journal.ask(|done| JournalMessage::Stop { done }).await
    }
}
