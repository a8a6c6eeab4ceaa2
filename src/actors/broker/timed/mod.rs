//! `TimerActor`: delivers timed messages. It indexes the timer topic in the timer log, and copies each message to its
//! real topic in the second of its delivery time.
//!
//! It sleeps until the next message is due, or until a new one arrives. For that it waits on the timer topic's queue,
//! like a long poll.

mod apache;
mod copies;
mod open;
mod round;
mod status;

use std::sync::Arc;
use std::time::Duration;

use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::oneshot;

use super::deliveries::Deliveries;
use super::flushed_progress::safe_end;
use crate::actors::address::Address;
use crate::actors::offloaded::Offloaded;
use crate::actors::state::{Log, Node, NotApplied, Tables};
use crate::broker::timer::Timer;
use crate::broker::timer::record::TIMER_QUEUE;
use crate::env::{Canary, Millis, Retry};
use crate::proto::message::system;
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::timer::TimerLog;
use crate::store::{ConsumeQueue, Trouble};

pub(super) use apache::Apache;
pub use apache::Progress as ApacheProgress;
use open::Recovered;
pub use status::TimerStatus;

/// How often the timer checks whether the timed messages that it copied to their real topics are fsynced. Only then
/// does it record them as delivered in the timer log.
const SETTLE_EVERY_MS: i64 = 200;
/// The pause after an error of the timer log.
const RETRY_MS: i64 = 1_000;
/// A pending timed message is rewritten at the log's end when retention wants its segment. The same message is
/// rewritten again only after this time, or once the log has grown by `TRIM_GROWTH` times the bytes last rewritten.
const TRIM_EVERY_MS: i64 = 600_000;
const TRIM_GROWTH: u64 = 16;
/// How long a stop waits for the fsync of the last timed messages that were copied to their real topics.
const STOP_LIMIT: Duration = Duration::from_secs(2);

/// A position beyond every record of the commit log. Telling retention to keep the log from here on keeps nothing.
const NOTHING: PhysicalOffset = PhysicalOffset(u64::MAX);

/// Messages of the `TimerActor`.
pub enum TimerMessage {
    /// Indexes new timed messages, and delivers those that are due.
    Wake {
        /// The monotonic time for which this wake-up was scheduled.
        at: Millis,
    },
    /// A message was stored in the timer topic.
    Arrived,
    /// Records in the timer log the deliveries that have become durable in the commit log.
    Settle {
        /// The monotonic time for which this message was scheduled.
        at: Millis,
    },
    /// Stops delivering, records the last deliveries, and fsyncs the timer log.
    Stop {
        /// Gets the result of the fsync.
        done: oneshot::Sender<Result<(), String>>,
    },
}

pub(crate) type TimerHandle = Address<TimerMessage>;

impl TimerHandle {
    /// Delivers the timed messages that are due at `now`, a monotonic time.
    pub(super) fn wake(&self, now: Millis) {
        self.tell(TimerMessage::Wake { at: now });
    }

    /// Stops delivering timed messages, and fsyncs the timer log.
    pub(crate) async fn stop(&self) -> Result<(), NotApplied> {
        self.ask(|done| TimerMessage::Stop { done }).await?.map_err(NotApplied::Failed)
    }
}

/// Delivers messages that have a delivery time.
pub(crate) struct TimerActor;

pub(crate) struct TimerArguments {
    pub node: Arc<Node>,
    pub log: Arc<Log>,
    pub tables: Arc<Tables>,
    pub status: Arc<TimerStatus>,
}

pub struct State {
    node: Arc<Node>,
    log: Arc<Log>,
    tables: Arc<Tables>,
    status: Arc<TimerStatus>,
    deliveries: Deliveries,
    recovered: Recovered,
    /// The extent of the log, unconfirmed records included, when this broker became the master.
    inherited: Option<Recovered>,
    /// With automatic failover: the timed messages that the master has delivered, as this broker saw in the log while
    /// it was a slave.
    copies: copies::Copies,
    /// The timer, once its log has been opened. `None` at a slave.
    open: Option<OpenTimer>,
    /// The times of the earliest scheduled `Wake` and `Settle` messages.
    wake_armed: Option<Millis>,
    settle_armed: Option<Millis>,
    /// Whether a waiter is registered for the next message in the timer topic's queue.
    parked: bool,
    trims: Trims,
    /// Retention keeps the commit log from this position on, for pending messages. It is 0 until those are known.
    pinned: PhysicalOffset,
    /// When the timer log was last fsynced.
    synced: Millis,
    stopped: bool,
    trouble: Trouble,
}

/// Rate-limits the moving of pending messages to the log's end for retention. A disk full of them would otherwise be
/// rewritten endlessly.
#[derive(Default)]
struct Trims {
    /// The current pass moves only messages below this position.
    limit: PhysicalOffset,
    /// When the next pass may begin, in monotonic time.
    next: Millis,
    /// The bytes that the current pass has moved.
    bytes: u64,
}

struct OpenTimer {
    timer: Timer<TimerLog>,
    /// The timer topic's consume queue.
    queue: Arc<ConsumeQueue>,
    apache: Apache,
}

impl Actor for TimerActor {
    type Msg = TimerMessage;
    type State = Offloaded<State>;
    type Arguments = TimerArguments;

    async fn pre_start(
        &self,
        myself: ActorRef<Self::Msg>,
        TimerArguments { node, log, tables, status }: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        myself.cast(TimerMessage::Wake { at: node.now() })?;
        let queue = log.store.queue(system::TIMER_TOPIC, TIMER_QUEUE);
        let next = queue.map_or(QueueOffset(0), |queue| queue.max());
        let state = State {
            deliveries: Deliveries::of(&node, &log, &tables),
            recovered: Recovered { end: log.store.confirmed(), next },
            inherited: None,
            copies: copies::Copies::default(),
            open: None,
            wake_armed: None,
            settle_armed: None,
            parked: false,
            trims: Trims::default(),
            pinned: PhysicalOffset(0),
            synced: node.now(),
            stopped: false,
            trouble: Trouble::listed_in(&node.env),
            node,
            log,
            tables,
            status,
        };
        Ok(Offloaded::new(Arc::clone(&state.node.env.disk), state))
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
        myself: ActorRef<TimerMessage>,
        message: TimerMessage,
    ) -> Result<(), ActorProcessingErr> {
        if self.stopped {
            return Ok(());
        }
        match message {
            TimerMessage::Wake { at } => {
                self.wake_armed = self.wake_armed.filter(|armed| *armed != at);
                self.round(&myself).await;
            }
            TimerMessage::Arrived => {
                self.parked = false;
                self.round(&myself).await;
            }
            TimerMessage::Settle { at } => {
                self.settle_armed = self.settle_armed.filter(|armed| *armed != at);
                self.settle(&myself).await;
            }
            TimerMessage::Stop { done } => {
                self.stopped = true;
                let _ = done.send(self.settle_last().await);
            }
        }
        Ok(())
    }

    /// Schedules the next wake-up, unless an earlier one is already scheduled.
    fn wake_at(&mut self, myself: &ActorRef<TimerMessage>, at: Millis) {
        if self.wake_armed.is_none_or(|armed| at < armed) {
            self.wake_armed = Some(at);
            let mut wait = Duration::from_millis(at.since(self.node.now()));
            if self.node.env.canary(Canary::TimerOversleeps) {
                wait += Duration::from_secs(4);
            }
            myself.send_after(wait, move || TimerMessage::Wake { at });
        }
    }

    /// Schedules the next `Settle` message, unless an earlier one is already scheduled.
    fn settle_at(&mut self, myself: &ActorRef<TimerMessage>, at: Millis) {
        if self.settle_armed.is_none_or(|armed| at < armed) {
            self.settle_armed = Some(at);
            let wait = Duration::from_millis(at.since(self.node.now()));
            myself.send_after(wait, move || TimerMessage::Settle { at });
        }
    }

    /// Records in the timer log the deliveries whose copies are durable, and schedules the next `Settle` message.
    async fn settle(&mut self, myself: &ActorRef<TimerMessage>) {
        let was_trimming = self.is_trimming();
        let mut settled = self.try_settle().await;
        while settled.as_ref().is_err_and(|error| self.log.store.shed_ballast(error)) {
            settled = self.try_settle().await;
        }
        self.trouble.note("write the timer log", &settled);
        let now = self.node.now();
        if was_trimming && !self.is_trimming() {
            self.wake_at(myself, now);
        }
        match settled {
            Ok(Settled::Waits) => self.settle_at(myself, now.plus(SETTLE_EVERY_MS)),
            Ok(Settled::Unsynced) => self.settle_at(myself, self.synced.plus(self.sync_every_ms()).max(now.plus(1))),
            // Keep sending `Settle` while idle. It advances the position from which crash recovery must search the
            // commit log for delivered timed messages.
            Ok(Settled::All) => self.settle_at(myself, now.plus(self.sync_every_ms())),
            Ok(Settled::Unused) => {}
            Err(_) => self.settle_at(myself, now.plus(RETRY_MS)),
        }
    }

    /// Whether `pinned`, the position from which retention must keep the log, should be recomputed: the pending
    /// messages are still unknown, or retention wants to delete a segment beyond it.
    fn is_pin_in_question(&self) -> bool {
        self.pinned == PhysicalOffset(0) || self.log.store.unwanted() > self.pinned
    }

    fn retention_every_ms(&self) -> i64 {
        self.node.settings().config.clean_resource_interval as i64
    }

    fn is_trimming(&self) -> bool {
        self.open.as_ref().is_some_and(|open| open.timer.is_trimming())
    }

    async fn try_settle(&mut self) -> std::io::Result<Settled> {
        let mut flushed = safe_end(&self.node, &self.log);
        let end = self.log.store.confirmed();
        if self.node.env.canary(Canary::TimerDoneUnsynced) {
            flushed = end;
        }
        let sync_is_due = self.node.now() >= self.synced.plus(self.sync_every_ms());
        let in_question = self.is_pin_in_question();
        let Some(OpenTimer { timer, .. }) = &mut self.open else { return Ok(Settled::Unused) };
        let waits = timer.settle(flushed, end)?;
        let oldest = timer.oldest_record()?;
        // `pinned`, from which retention keeps the log, is lowered at once for a pending message. It is raised only
        // when retention wants the space, and after an fsync of the timer log.
        let frees = oldest.unwrap_or(NOTHING) > self.pinned && in_question;
        if sync_is_due || frees || timer.first_file_is_dead() {
            timer.log().sync().await?;
            timer.delete_files()?;
            self.synced = self.node.now();
        }
        if frees || oldest.unwrap_or(NOTHING) < self.pinned {
            self.pinned = oldest.unwrap_or(NOTHING);
            self.log.store.pin(oldest);
        }
        self.status.set_progress(timer.pending(), timer.next(), timer.first(), timer.under_way());
        self.status.set_last(timer.last());
        Ok(match (waits, timer.log().is_synced()) {
            (true, _) => Settled::Waits,
            (false, false) => Settled::Unsynced,
            (false, true) if timer.is_used() => Settled::All,
            (false, true) => Settled::Unused,
        })
    }

    fn sync_every_ms(&self) -> i64 {
        self.node.settings().config.flush_delay_offset_interval as i64
    }

    /// At shutdown: waits at most [`STOP_LIMIT`] for the last delivered timed messages to be durable in their real
    /// topics, records them in the timer log, and fsyncs that log.
    async fn settle_last(&mut self) -> Result<(), String> {
        let mut retry = Retry::every(&self.node.env.clock, Duration::from_millis(10)).within(STOP_LIMIT);
        while matches!(self.try_settle().await, Ok(Settled::Waits)) && !retry.is_over() {
            retry.pause().await;
        }
        let Some(OpenTimer { timer, .. }) = &mut self.open else { return Ok(()) };
        timer.log().sync().await.map_err(|error| format!("the timer log: {error}"))
    }
}

/// The work that remains after deliveries were recorded in the timer log.
enum Settled {
    /// Some delivered copies are not durable yet.
    Waits,
    /// All deliveries are recorded, but the timer log is not fsynced.
    Unsynced,
    /// All deliveries are recorded and fsynced.
    All,
    /// The timer is unused, so there is no work until the first timed message arrives.
    Unused,
}
