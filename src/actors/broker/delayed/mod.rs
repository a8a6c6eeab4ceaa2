//! `DelayActor`: delivers the messages of the delay levels to their real topics when they are due, and saves its
//! progress.
//!
//! It sleeps until the next message is due. For a level with no pending message it waits on the queue, like a long
//! poll, so an idle broker does not wake up.
//!
//! If retention wants to delete the segment of a pending message, the message moves to the `TimerActor`. Between its
//! deliveries, the actor also rolls the open dead letters out of such segments.

mod catch_up;
mod open_letters;
mod promises;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::oneshot;

pub(crate) use self::open_letters::new_letters;
use self::open_letters::{Roller, dead_queues};
use super::deliveries::{Deliveries, Outcome};
use super::flushed_progress::{FlushedProgress, safe_end};
use crate::actors::address::Address;
use crate::actors::offloaded::Offloaded;
use crate::actors::state::{Log, Node, NotApplied, QueueCache, Saved, Tables};
use crate::broker::Effect;
use crate::broker::admin::facts::DelayProgress;
use crate::broker::delay::{
    BATCH_MAX, DelayEntry, DelayScheduler, Due, DueError, DueMessage, Now, QueueRange, REPLACED_FOR_TIMER, due_message,
    saved_position, saved_progress, to_timer,
};
use crate::config::broker::BrokerConfig;
use crate::env::{Canary, Millis, Retry};
use crate::maps::CollectMap;
use crate::proto::body::DelayOffsetSerializeWrapper;
use crate::proto::message::{DelayLevels, RecordView, system};
use crate::proto::{PhysicalOffset, QueueOffset};
use crate::store::{ConsumeQueue, Store, StoreError, Trouble};

/// The pause before retrying a save of the delay levels' progress. A save is retried if it failed, or if the messages
/// that were delivered to their real topics were not durable yet.
const SAVE_RETRY: Duration = Duration::from_millis(500);

/// How often, and for how long, a failed search of the log for deliveries is repeated. After that the levels go on
/// without it, since a message that comes twice is better than one that never comes.
const SEARCH_RETRY: Duration = Duration::from_millis(500);
const SEARCH_LIMIT: Duration = Duration::from_secs(10);
/// While delayed messages wait, the progress is saved again once the log has grown by this much, even if none was
/// delivered. That bounds the part of the log which the next master searches for deliveries.
const UNCOUNTED_BYTES_MAX: u64 = 16 << 20;

/// Messages of the `DelayActor`.
pub enum DelayMessage {
    /// Delivers the delayed messages that are due.
    Wake {
        /// The monotonic time for which this wake-up was scheduled.
        at: Millis,
    },
    /// A message was stored for a delay level that had none pending.
    Arrived {
        /// The delay level of the stored message.
        level: i32,
    },
    /// Retention waits for copies: begins to roll the open dead letters that are in its way.
    Blocking,
    /// Rolls the next batch of those dead letters.
    RollLetters,
    /// Saves each level's progress to `delayOffset.json`, if the delivered messages are durable.
    Save,
    /// Stops delivering, and saves the progress.
    Stop {
        /// Gets the result of the save.
        done: oneshot::Sender<Result<(), String>>,
    },
}

pub(crate) type DelayHandle = Address<DelayMessage>;

impl DelayHandle {
    /// Delivers the delayed messages that are due at `now`, a monotonic time.
    pub(super) fn wake(&self, now: Millis) {
        self.tell(DelayMessage::Wake { at: now });
    }

    pub(super) fn save(&self) {
        self.tell(DelayMessage::Save);
    }

    /// Stops delivering delayed messages, and saves the progress.
    pub(crate) async fn stop(&self) -> Result<(), NotApplied> {
        self.ask(|done| DelayMessage::Stop { done }).await?.map_err(NotApplied::Failed)
    }
}

/// Delivers the messages of the delay levels.
pub(crate) struct DelayActor;

/// The arguments with which the [`DelayActor`] starts. The progress of the levels is in `tables`.
pub(crate) struct DelayArguments {
    pub node: Arc<Node>,
    pub log: Arc<Log>,
    pub tables: Arc<Tables>,
    /// `delayOffset.json`, which stores the progress of each delay level.
    pub file: Saved,
}

pub struct State {
    node: Arc<Node>,
    log: Arc<Log>,
    tables: Arc<Tables>,
    file: Saved,
    queues: QueueCache,
    /// The delay levels that have no pending message, and wait for the next one to be stored.
    parked: BTreeSet<i32>,
    /// The time of the earliest scheduled `Wake` message.
    armed: Option<Millis>,
    save_armed: bool,
    progress: FlushedProgress<DelayOffsetSerializeWrapper>,
    /// Whether the progress has all deliveries that earlier masters and processes have written to the log.
    has_caught_up: bool,
    stopped: bool,
    deliveries: Deliveries,
    /// The dead-letter queues that the running roll has yet to finish, each with its group.
    unrolled: Vec<(String, Arc<ConsumeQueue>)>,
    rolling: Trouble,
}

/// Builds the scheduler from the saved progress of each delay level, corrected to the offsets that the store holds.
pub fn restored(
    store: &Store,
    config: &BrokerConfig,
    saved: DelayOffsetSerializeWrapper,
    effects: &mut Vec<Effect>,
) -> DelayScheduler {
    let range =
        |level| store.queue(system::SCHEDULE_TOPIC, DelayLevels::queue_id(level) as u32).map(|queue| range(&queue));
    let step = config.delay_offset_update_version_step;
    let mut saved = saved;
    if store.env.canary(Canary::DelayForgotten) {
        let max = |level: i32| range(level).map_or(0, |queue: QueueRange| queue.max.0 as i64);
        saved.offset_table = (1..=config.delay_levels().max()).map(|level| (level, max(level))).collect_map();
    }
    let counted_to = saved_position(&saved);
    DelayScheduler::new(&config.delay_levels(), step, saved_progress(saved), range, effects).with_counted_to(counted_to)
}

/// The delivery progress of each delay level that was ever used.
pub(crate) fn progress(node: &Node, log: &Log, tables: &Tables) -> Vec<DelayProgress> {
    let delivered = tables.delays().snapshot(node.wall()).offset_table;
    let progress = |(level, delivered): (i32, i64)| {
        let queue = log.store.queue(system::SCHEDULE_TOPIC, DelayLevels::queue_id(level) as u32);
        DelayProgress { level, delivered: delivered as u64, max: queue.map_or(0, |queue| queue.max().0) }
    };
    delivered.into_iter().map(progress).collect()
}

fn range(queue: &ConsumeQueue) -> QueueRange {
    // Include unconfirmed entries: another master may have delivered messages that are not confirmed here yet.
    QueueRange { min: queue.min(), max: queue.stored_end() }
}

impl super::deliveries::Due for Due {
    fn position(&self) -> PhysicalOffset {
        self.entry.position
    }

    fn series(&self) -> Option<i32> {
        Some(self.level)
    }

    fn resolve<'r>(&self, record: &RecordView<'r>, _: &mut String) -> Result<DueMessage<'r>, DueError> {
        due_message(record, self.level, self.entry.offset)
    }
}

/// A pending message that is moved from its delay level to the timer topic, so that retention can delete its segment.
struct Moving(Due);

impl super::deliveries::Due for Moving {
    const REPLACED: &'static [&'static str] = &REPLACED_FOR_TIMER;

    fn position(&self) -> PhysicalOffset {
        self.0.entry.position
    }

    fn series(&self) -> Option<i32> {
        Some(self.0.level)
    }

    fn resolve<'r>(&self, record: &RecordView<'r>, added: &mut String) -> Result<DueMessage<'r>, DueError> {
        let Due { level, entry } = self.0;
        Ok(to_timer(&due_message(record, level, entry.offset)?, entry.deliver_at, added))
    }
}

/// The delayed messages to deliver, or to move to the timer topic, in one pass: at most one batch per level.
#[derive(Default)]
struct Round {
    due: Vec<Due>,
    moving: Vec<Due>,
}

impl Actor for DelayActor {
    type Msg = DelayMessage;
    type State = Offloaded<State>;
    type Arguments = DelayArguments;

    async fn pre_start(
        &self,
        myself: ActorRef<Self::Msg>,
        arguments: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        let DelayArguments { node, log, tables, file } = arguments;
        promises::register(&node, &log, &tables);
        let actor = myself.clone();
        log.store.holds.on_blocking(Box::new(move || drop(actor.cast(DelayMessage::Blocking))));
        myself.cast(DelayMessage::Wake { at: node.now() })?;
        // `restored` may have corrected the progress to fit the queues. Save it even if nothing is delivered.
        myself.cast(DelayMessage::Save)?;
        let state = State {
            deliveries: Deliveries::of(&node, &log, &tables),
            unrolled: Vec::new(),
            rolling: Trouble::default(),
            node,
            log,
            tables,
            file,
            queues: QueueCache::default(),
            parked: BTreeSet::new(),
            armed: None,
            save_armed: true,
            progress: FlushedProgress::new(),
            has_caught_up: false,
            stopped: false,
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
        myself: ActorRef<DelayMessage>,
        message: DelayMessage,
    ) -> Result<(), ActorProcessingErr> {
        if self.stopped {
            return Ok(());
        }
        match message {
            DelayMessage::Wake { at } => {
                self.armed = self.armed.filter(|armed| *armed != at);
                self.round(&myself).await;
            }
            DelayMessage::Arrived { level } => {
                self.parked.remove(&level);
                self.round(&myself).await;
            }
            DelayMessage::Blocking if self.unrolled.is_empty() => {
                self.unrolled = dead_queues(&self.log);
                self.roll_letters(&myself).await;
            }
            DelayMessage::Blocking => {}
            DelayMessage::RollLetters => self.roll_letters(&myself).await,
            DelayMessage::Save => {
                self.save_armed = false;
                self.save(&myself).await;
            }
            DelayMessage::Stop { done } => {
                self.stopped = true;
                let _ = done.send(self.save_last().await);
            }
        }
        Ok(())
    }

    /// Delivers one batch of due messages and schedules the next wake-up, which is immediate if more are due.
    async fn round(&mut self, myself: &ActorRef<DelayMessage>) {
        // A slave holds its master's messages: only the master delivers them.
        if self.node.role.is_slave() {
            self.has_caught_up = false;
            return;
        }
        if !std::mem::replace(&mut self.has_caught_up, true) {
            self.catch_up().await;
        }
        let round = self.due(myself);
        if !round.due.is_empty() || !round.moving.is_empty() {
            self.deliver(round).await;
        }
        self.count_idle_log();
        if self.tables.delays().is_dirty() {
            self.arm_save(myself, self.save_every());
        }
        self.arm(myself);
    }

    /// Rolls one batch of dead letters. The next goes through the mailbox, so that due messages need not wait for all.
    async fn roll_letters(&mut self, myself: &ActorRef<DelayMessage>) {
        let below = self.log.store.holds.roll_below();
        if self.node.role.is_slave() || below <= self.log.store.min() {
            self.unrolled.clear();
        }
        let Some((group, queue)) = self.unrolled.last() else { return };
        let rolled = Roller { node: &self.node, log: &self.log, tables: &self.tables, group, queue }.step(below).await;
        self.rolling.note("roll dead letters", &rolled);
        // After an error, the next pass of retention asks again.
        if !matches!(rolled, Ok(true)) {
            self.unrolled.pop();
        }
        if !self.unrolled.is_empty() {
            let _ = myself.cast(DelayMessage::RollLetters);
        }
    }

    /// Adds the deliveries to the progress that the log has beyond it.
    async fn catch_up(&mut self) {
        let counted_to = self.tables.delays().counted_to();
        let found = match counted_to.filter(|_| !self.node.env.canary(Canary::DelayForgetsCopies)) {
            Some(from) => self.find_delivered(from).await,
            None => Vec::new(),
        };
        let end = self.log.store.end();
        if !found.is_empty() || counted_to.is_none_or(|position| position > end) {
            self.progress.on_written(end);
            let mut delays = self.tables.delays();
            found.into_iter().for_each(|(level, offset)| delays.on_found(level, offset));
            delays.on_counted(end);
        }
    }

    async fn find_delivered(&mut self, from: PhysicalOffset) -> Vec<(i32, QueueOffset)> {
        let progress = Vec::from_iter(self.tables.delays().progress());
        let mut retry = Retry::every(&self.node.env.clock, SEARCH_RETRY).within(SEARCH_LIMIT);
        loop {
            match catch_up::find_delivered(&self.log, &progress, from).await {
                Ok(found) => return found,
                Err(error) if retry.is_over() => {
                    tracing::warn!(%error, "cannot search the log for deliveries; delayed messages may come twice");
                    return Vec::new();
                }
                Err(_) => retry.pause().await,
            }
        }
    }

    /// Records that no delivery lies in the part of the log that was written since the last one.
    fn count_idle_log(&self) {
        let end = safe_end(&self.node, &self.log);
        let mut delays = self.tables.delays();
        if delays.counted_to().is_some_and(|position| position.0 + UNCOUNTED_BYTES_MAX <= end.0) {
            delays.on_counted(end);
        }
    }

    /// Puts due messages into their real queues, and moving ones into the timer topic.
    async fn deliver(&mut self, Round { due, moving }: Round) {
        let copy_below = self.log.store.holds.copy_below();
        let makes_room = !moving.is_empty() || due.iter().any(|due| due.entry.position < copy_below);
        let mut outcomes = match makes_room {
            true => self.deliveries.make_room(due).await,
            false => self.deliveries.deliver(due).await,
        };
        if !moving.is_empty() {
            let moved = self.deliveries.make_room(moving.into_iter().map(Moving).collect()).await;
            outcomes.extend(moved.into_iter().map(|(Moving(due), outcome)| (due, outcome)));
        }
        let fails = |(due, outcome): &(Due, Outcome)| *outcome == Outcome::Failed && due.entry.position < copy_below;
        self.log.store.holds.set_moving_fails(outcomes.iter().any(fails));
        let now = self.now();
        let mut effects = Vec::new();
        let mut delays = self.tables.delays();
        let mut counted_to = delays.counted_to();
        for (Due { level, entry }, outcome) in outcomes {
            match outcome {
                Outcome::Stored { end } => {
                    self.progress.on_written(end);
                    counted_to = counted_to.max(Some(end));
                    delays.on_delivered(level, entry.offset);
                }
                Outcome::Failed => delays.on_failed(level, entry.offset, now),
                Outcome::Never(error) => delays.on_undeliverable(level, entry.offset, error.why(), &mut effects),
            }
        }
        if let Some(position) = counted_to {
            delays.on_counted(position);
        }
        drop(delays);
        self.tables.submit(effects);
    }

    fn save_every(&self) -> Duration {
        Duration::from_millis(self.node.settings().config.flush_delay_offset_interval)
    }

    fn now(&self) -> Now {
        Now { wall: self.node.wall(), monotonic: self.node.now() }
    }

    /// Collects the messages that are due, and those that must move to the timer topic to free their segment.
    fn due(&mut self, myself: &ActorRef<DelayMessage>) -> Round {
        let mut round = Round::default();
        let levels = self.tables.delays().level_max();
        for level in (1..=levels).filter(|level| !self.parked.contains(level)).collect::<Vec<_>>() {
            if let Err(error) = self.read(myself, level, &mut round) {
                tracing::warn!(level, %error, "cannot read the delay queue; retrying");
                self.tables.delays().on_unreadable(level, self.now());
            }
        }
        round
    }

    /// Reads the next entries of a delay level into `round`. If there are none, registers a waiter on the level's
    /// queue.
    fn read(&mut self, myself: &ActorRef<DelayMessage>, level: i32, round: &mut Round) -> Result<(), StoreError> {
        let Some(from) = self.tables.delays().wants(level, self.now()) else { return Ok(()) };
        let queue_id = DelayLevels::queue_id(level) as u32;
        let queue = self.queues.handles(&self.log, system::SCHEDULE_TOPIC, queue_id)?.queue;
        // Read the queue's end before the clock, since appends continue meanwhile. An entry newer than `now` would look
        // as if the clock had been set back.
        let visible = queue.max();
        let range = range(&queue);
        let now = self.now();
        let from = from.max(range.min).min(range.max);
        let mut entries = Vec::new();
        self.log.store.entries(&queue, from, BATCH_MAX.min(visible.0.saturating_sub(from.0) as usize), &mut entries)?;
        let mut entries: Vec<DelayEntry> = entries
            .iter()
            .map(|(offset, entry)| DelayEntry {
                offset: *offset,
                deliver_at: Millis(entry.tags_code),
                position: entry.physical,
                size: entry.size,
            })
            .collect();
        if self.node.env.canary(Canary::DelayedTooEarly) {
            entries.iter_mut().for_each(|entry| entry.deliver_at = entry.deliver_at.plus(-1_000));
        }
        if entries.is_empty() && from < visible {
            let what = std::io::Error::other(format!(
                "the consume queue has no entry at offset {}, although it ends at {}",
                from.0, range.max.0
            ));
            return Err(StoreError::Io { action: "read the delay queue", error: Arc::new(what) });
        }
        let mut effects = Vec::new();
        self.tables.delays().on_entries(level, now, range, &entries, &mut round.due, &mut effects);
        let copy_below = self.log.store.holds.copy_below();
        self.tables.delays().take_for_retention(level, now, &entries, copy_below, &mut round.moving);
        self.tables.submit(effects);
        if entries.is_empty() {
            let to = myself.clone();
            // If the actor is gone nobody waits for messages to become due.
            let arrived = Box::new(move |_| drop(to.cast(DelayMessage::Arrived { level })));
            if queue.add_waiter(from, arrived).is_ok() {
                self.parked.insert(level);
            }
        }
        Ok(())
    }

    /// Schedules the next wake-up, unless an earlier one is already scheduled.
    fn arm(&mut self, myself: &ActorRef<DelayMessage>) {
        let delays = self.tables.delays();
        let levels = (1..=delays.level_max()).filter(|level| !self.parked.contains(level));
        let Some(next) = levels.filter_map(|level| delays.wake_of(level)).min() else { return };
        if self.armed.is_none_or(|armed| next < armed) {
            self.armed = Some(next);
            let mut wait = next.since(self.node.now());
            if self.node.env.canary(Canary::DelayScannedSeldom) {
                wait = wait.next_multiple_of(60_000);
            }
            myself.send_after(Duration::from_millis(wait), move || DelayMessage::Wake { at: next });
        }
    }

    fn arm_save(&mut self, myself: &ActorRef<DelayMessage>, wait: Duration) {
        if !std::mem::replace(&mut self.save_armed, true) {
            myself.send_after(wait, || DelayMessage::Save);
        }
    }

    async fn save(&mut self, myself: &ActorRef<DelayMessage>) {
        // `Saved::save` has already logged any error.
        let _ = self.try_save().await;
        if self.progress.is_staged() {
            self.arm_save(myself, SAVE_RETRY);
        } else if self.tables.delays().is_dirty() {
            self.arm_save(myself, self.save_every());
        }
    }

    /// Saves the delay levels' progress, if the messages that it counts as delivered are fsynced in their real topics.
    async fn try_save(&mut self) -> Result<(), String> {
        if self.node.member().is_some() {
            // A slave that was just elected has applied the old master's last progress, possibly before it fsynced the
            // delivered messages. So wait for the fsync of the whole confirmed log.
            self.progress.on_written(self.log.store.confirmed());
        }
        self.progress.stage(|| {
            let mut delays = self.tables.delays();
            delays.take_dirty().then(|| delays.snapshot(self.node.wall()))
        });
        let mut flushed = safe_end(&self.node, &self.log);
        if self.node.env.canary(Canary::DelayProgressUnsynced) {
            flushed = PhysicalOffset(u64::MAX);
        }
        if let Some(progress) = self.progress.ready(flushed) {
            self.file.save(progress).await?;
            self.progress.on_saved();
        }
        Ok(())
    }

    /// Saves the final progress at shutdown, after waiting for the delivered copies to be fsynced.
    async fn save_last(&mut self) -> Result<(), String> {
        self.progress.wait_for_flush(&self.node, &self.log).await;
        // The first save writes the snapshot that was waiting for the fsync, the second any progress made since.
        self.try_save().await?;
        self.try_save().await
    }
}
