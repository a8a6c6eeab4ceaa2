//! `LogMaintenance`: builds the key index, deletes expired segments, and scans the commit log for corruption.
//!
//! It handles its messages in the blocking pool. The log writer signals new records. Without sends, the actor wakes
//! only for the retention pass, every 10 s by default.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::oneshot;

use super::address::{Address, Stopping};
use super::ha::HaState;
use super::log_writer::DispatchSignal;
use crate::actors::offloaded::Offloaded;
use crate::env::{Env, send_every, spawn_actor};
use crate::proto::PhysicalOffset;
use crate::store::retention::{DiskGuard, RetentionPolicy};
use crate::store::{Dispatched, Dispatcher, Store, Trouble};

/// How long new records accumulate before they are indexed. A key can be found this long after its message was stored.
const GATHER: Duration = Duration::from_millis(50);
/// The delay before buffered index entries are written, or failed indexing is retried.
const SETTLE: Duration = Duration::from_millis(1_100);
/// The bytes of the log that each retention pass scans for corruption: 8 GiB a day by default.
const SCRUBBED_BYTES: u64 = 1 << 20;
/// The most indexing steps for one message, so that the actor can handle other messages in between.
const STEPS_MAX: usize = 256;

/// Messages of [`LogMaintenance`].
pub enum MaintenanceMessage {
    /// Indexes the next records of the commit log.
    Dispatch,
    /// Writes the index entries that are still buffered, and retries indexing that has failed.
    Settle,
    /// Runs a retention pass: checks the disk's usage and deletes expired segments. Also scans a part of the log for
    /// corruption.
    Clean,
    /// An operator's request to delete expired segments now, even outside the hours of `deleteWhen`.
    DeleteExpired,
    /// Changes the retention policy.
    Retain {
        /// The new policy.
        policy: RetentionPolicy,
    },
    /// Indexes all remaining records, for a shutdown. All later messages are ignored.
    Drain {
        /// Notified once the indexing has finished.
        done: oneshot::Sender<()>,
    },
}

pub(crate) type MaintenanceHandle = Address<MaintenanceMessage>;

impl MaintenanceHandle {
    /// Starts a retention pass now. With `delete`, expired files are deleted whatever the hour.
    pub(crate) fn clean(&self, delete: bool) {
        self.tell(if delete { MaintenanceMessage::DeleteExpired } else { MaintenanceMessage::Clean });
    }

    pub(crate) fn set_retention(&self, policy: RetentionPolicy) {
        self.tell(MaintenanceMessage::Retain { policy });
    }

    /// Indexes the remaining records for a shutdown. The actor ignores all later messages.
    pub(crate) async fn drain(&self) -> Result<(), Stopping> {
        self.ask(|done| MaintenanceMessage::Drain { done }).await
    }
}

/// Builds the index, deletes expired segments and scans the log for corruption.
pub struct LogMaintenance;

/// The arguments with which [`LogMaintenance`] starts.
pub struct MaintenanceArguments {
    /// The broker's clock, network, disk and randomness.
    pub env: Env,
    pub store: Arc<Store>,
    /// Holds the epochs, which are dropped with their segments.
    pub ha: HaState,
    /// Builds the key index.
    pub dispatcher: Dispatcher,
    /// Decides which segments to delete.
    pub guard: DiskGuard,
    /// The interval between retention passes (`cleanResourceInterval`).
    pub clean_every: Duration,
}

pub struct State {
    arguments: MaintenanceArguments,
    queued: Arc<AtomicBool>,
    /// Whether a `Settle` message is scheduled.
    settling: bool,
    /// The index's position in the log when the last `Settle` message was scheduled.
    settled: PhysicalOffset,
    draining: bool,
    cleaning: Trouble,
    trimming: Trouble,
    scrubbing: Trouble,
    /// The position up to which the log has been scanned for corruption.
    scrubbed_to: PhysicalOffset,
    indexing: Trouble,
    syncing: Trouble,
    saving_lite: Trouble,
}

impl LogMaintenance {
    /// Starts the actor; its end is reported to `supervisor`.
    ///
    /// # Errors
    /// If the actor cannot be spawned.
    pub async fn start<M: ractor::Message>(
        arguments: MaintenanceArguments,
        supervisor: &ActorRef<M>,
    ) -> anyhow::Result<(ActorRef<MaintenanceMessage>, DispatchSignal)> {
        let queued = Arc::new(AtomicBool::new(false));
        let actor = spawn_actor(LogMaintenance, (arguments, Arc::clone(&queued)), Some(supervisor.get_cell())).await?;
        let to = actor.clone();
        let wake = move || drop(to.send_after(GATHER, || MaintenanceMessage::Dispatch));
        Ok((actor, DispatchSignal::new(queued, wake)))
    }
}

impl Actor for LogMaintenance {
    type Msg = MaintenanceMessage;
    type State = Offloaded<State>;
    type Arguments = (MaintenanceArguments, Arc<AtomicBool>);

    async fn pre_start(
        &self,
        myself: ActorRef<Self::Msg>,
        (arguments, queued): Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        send_every(&myself, arguments.clean_every, || MaintenanceMessage::Clean);
        // Index the records that recovery found confirmed but not indexed.
        myself.cast(MaintenanceMessage::Dispatch)?;
        // Check the disk now, so that one that is full at the start refuses the first send.
        myself.cast(MaintenanceMessage::Clean)?;
        let [cleaning, trimming, scrubbing, indexing, syncing, saving_lite] =
            [(); 6].map(|()| Trouble::listed_in(&arguments.env));
        let scrubbed_to = PhysicalOffset(0);
        let state = State {
            arguments,
            queued,
            settling: false,
            settled: PhysicalOffset(0),
            draining: false,
            cleaning,
            trimming,
            scrubbing,
            scrubbed_to,
            indexing,
            syncing,
            saving_lite,
        };
        Ok(Offloaded::new(Arc::clone(&state.arguments.env.disk), state))
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: Self::Msg,
        state: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        state.run(|state| Box::pin(state.handle(myself, message))).await
    }
}

impl State {
    async fn handle(
        &mut self,
        myself: ActorRef<MaintenanceMessage>,
        message: MaintenanceMessage,
    ) -> Result<(), ActorProcessingErr> {
        if self.draining {
            return Ok(());
        }
        match message {
            MaintenanceMessage::Dispatch => self.dispatch(&myself)?,
            MaintenanceMessage::Settle => {
                self.settling = false;
                if !self.queued.load(Ordering::Acquire) {
                    self.dispatch(&myself)?;
                }
            }
            MaintenanceMessage::DeleteExpired => {
                self.arguments.guard.request_deletion();
                myself.cast(MaintenanceMessage::Clean)?;
            }
            MaintenanceMessage::Retain { policy } => self.arguments.guard.set_policy(policy),
            MaintenanceMessage::Clean => {
                let cleaned = self.arguments.store.clean(&mut self.arguments.guard).await;
                self.cleaning.note("delete expired segments", &cleaned);
                self.trimming.note("forget expired epochs", &self.arguments.ha.trim_epochs().await);
                let scrubbed = self.arguments.store.scrub(self.scrubbed_to, SCRUBBED_BYTES);
                self.scrubbed_to = *scrubbed.as_ref().unwrap_or(&self.scrubbed_to);
                self.scrubbing.note("scan the commit log for corruption", &scrubbed);
                if let Some(sync) = self.arguments.dispatcher.sync_finished() {
                    self.syncing.note("fsync the index", &sync.await);
                }
            }
            MaintenanceMessage::Drain { done } => {
                self.draining = true;
                let drained = self.arguments.dispatcher.drain(self.arguments.env.clock.now());
                self.indexing.note("update the index", &drained);
                let _ = done.send(());
            }
        }
        self.saving_lite.note("maintain the index of lite topics", &self.arguments.store.maintain_lite().await);
        Ok(())
    }

    /// Indexes the next records. However long sends continue, at most one `Dispatch` and one `Settle` message are
    /// pending.
    fn dispatch(&mut self, myself: &ActorRef<MaintenanceMessage>) -> Result<(), ActorProcessingErr> {
        let MaintenanceArguments { env, dispatcher, .. } = &mut self.arguments;
        // Clear the flag before scanning the log, so that any later append signals again.
        self.queued.swap(false, Ordering::AcqRel);
        let mut steps = std::iter::repeat_with(|| dispatcher.dispatch_some(env.clock.now())).take(STEPS_MAX);
        let dispatched = steps.find(|step| !matches!(step, Ok(Dispatched::More))).unwrap_or(Ok(Dispatched::More));
        self.indexing.note("update the index", &dispatched);
        match dispatched {
            Ok(Dispatched::More) if self.queued.swap(true, Ordering::AcqRel) => {}
            Ok(Dispatched::More) => myself.cast(MaintenanceMessage::Dispatch)?,
            Ok(Dispatched::CaughtUp) if dispatcher.position() == self.settled => {}
            // Buffered entries are written a second later, and failed indexing is retried then.
            Ok(Dispatched::CaughtUp) | Err(_) => {
                if !std::mem::replace(&mut self.settling, true) {
                    self.settled = dispatcher.position();
                    myself.send_after(SETTLE, || MaintenanceMessage::Settle);
                }
            }
        }
        Ok(())
    }
}
