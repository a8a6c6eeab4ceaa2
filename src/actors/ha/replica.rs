//! `Replica`, the slave's side of replication: it copies the commit log of the master that it is told to follow.
//!
//! The actor runs one task, [`Following`]. That task connects to the master, truncates a diverging tail of the local
//! log, and then appends and acknowledges what the master sends. It reconnects after any failure.
//!
//! The task first tries RocketMQ's AutoSwitchHA protocol, which has epochs ([`Protocol::Switch`]). For an Apache master
//! that does not speak it, the task falls back to DefaultHA ([`Protocol::Plain`]).
//!
//! From an Apache master, a slave cannot learn the offsets of queues whose messages have all expired. Once promoted, it
//! numbers such a queue from 0.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::Poll;
use std::time::Duration;

use futures::lock::Mutex;
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::oneshot;

use super::damage::MasterCorruption;
use super::master_link::{MasterLink, RECORD_BYTES_MAX};
use super::{FollowState, Followed, HaState, SettingsCopy};
use crate::actors::log_writer::{Change, LogWriterHandle};
use crate::env::{Canary, Millis, Retry, spawn, spawn_actor};
use crate::files::config_file::ConfigSaveError;
use crate::ha::follower::{FollowError, Protocol};
use crate::store::{ReplicateError, StoreError};

/// How long a connection attempt may take.
pub(super) const CONNECT_LIMIT: Duration = Duration::from_secs(3);
/// The pause before reconnecting.
const RETRY_AFTER: Duration = Duration::from_secs(1);
/// The shortest pause before reconnecting with automatic failover.
const MEMBER_RETRY_AFTER: Duration = Duration::from_millis(20);
/// The pause before retrying a master that this slave has refused to follow.
const REFUSED_AGAIN_AFTER: Duration = Duration::from_secs(10);
/// How often the task checks its stop flag during a pause.
const STOP_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// A slave that has no member id yet uses a random one from this value up, because masters tell slaves apart by id.
const DRAWN_IDS_FROM: u64 = 1 << 30;

/// Messages of the [`Replica`].
pub enum ReplicaMessage {
    /// Switches replication to a master. Does nothing if that master is already followed.
    Follow {
        /// The master's addresses; `None` stops replication.
        master: Option<Leader>,
    },
    /// Stops replication, for example before a promotion.
    Stop {
        /// Notified once the replication task has ended.
        done: oneshot::Sender<()>,
    },
}

/// The addresses of a master.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Leader {
    /// The `host:port` of its HA port, which serves the log.
    pub ha_address: String,
    /// The `host:port` for remoting requests, if known.
    pub address: Option<String>,
}

/// The actor that copies a master's log to this slave.
pub struct Replica;

/// The arguments with which the [`Replica`] starts.
pub struct ReplicaArguments {
    /// The broker's shared replication state.
    pub ha: HaState,
    /// The log writer, which appends the master's records.
    pub writer: LogWriterHandle,
    /// This broker's id.
    pub broker_id: u64,
}

/// A handle to the running [`Replica`].
#[derive(Clone)]
pub struct ReplicaHandle {
    actor: ActorRef<ReplicaMessage>,
}

pub struct State {
    arguments: ReplicaArguments,
    followed: Option<Leader>,
    /// The stop flag of the current replication task.
    stop: Arc<AtomicBool>,
    /// Locked by the replication task while it runs, so that two tasks never overlap.
    turn: Arc<Mutex<()>>,
}

impl ReplicaHandle {
    /// Starts the actor under `supervisor`.
    ///
    /// # Errors
    /// If the actor cannot be spawned.
    pub async fn start<M: ractor::Message>(
        arguments: ReplicaArguments,
        supervisor: &ActorRef<M>,
    ) -> anyhow::Result<ReplicaHandle> {
        let actor = spawn_actor(Replica, arguments, Some(supervisor.get_cell())).await?;
        Ok(ReplicaHandle { actor })
    }

    /// Switches replication to `master`, or stops it for `None`. Does not wait.
    pub fn follow(&self, master: Option<Leader>) {
        // The cast fails only if the actor has stopped.
        let _ = self.actor.cast(ReplicaMessage::Follow { master });
    }
}

impl ReplicaHandle {
    /// Stops replication. When this returns, nothing more from the master is appended.
    pub async fn stop(&self) {
        self.begin_stop().await;
    }

    /// Like [`ReplicaHandle::stop`], but sends the message before the future is polled, so that a later
    /// [`ReplicaHandle::follow`] cannot overtake it.
    pub(crate) fn begin_stop(&self) -> impl std::future::Future<Output = ()> + use<> {
        let (done, stopped) = oneshot::channel();
        // If the actor has stopped, `done` is dropped, which completes the future.
        let _ = self.actor.cast(ReplicaMessage::Stop { done });
        async move { drop(stopped.await) }
    }
}

impl Actor for Replica {
    type Msg = ReplicaMessage;
    type State = State;
    type Arguments = ReplicaArguments;

    async fn pre_start(
        &self,
        _: ActorRef<Self::Msg>,
        arguments: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        Ok(State { arguments, followed: None, stop: Arc::default(), turn: Arc::default() })
    }

    async fn handle(
        &self,
        _: ActorRef<Self::Msg>,
        message: Self::Msg,
        state: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        let master = match message {
            ReplicaMessage::Follow { master } => master,
            ReplicaMessage::Stop { done } => {
                state.end();
                state.followed = None;
                state.arguments.ha.set_following(None, FollowState::Alone);
                let turn = Arc::clone(&state.turn);
                spawn(async move {
                    let _turn = turn.lock().await;
                    let _ = done.send(());
                });
                return Ok(());
            }
        };
        if master == state.followed {
            return Ok(());
        }
        state.end();
        state.followed.clone_from(&master);
        let ReplicaArguments { ha, writer, broker_id } = &state.arguments;
        match master {
            Some(master) => {
                let ha = ha.clone();
                let writer = writer.clone();
                let stop = Arc::clone(&state.stop);
                let corruption = MasterCorruption::default();
                let followed = ha.followed();
                let broker_id = match (followed, ha.member()) {
                    (Some(followed), _) => followed.hello.id,
                    (None, Some(_)) => DRAWN_IDS_FROM + ha.env().rng.next_u64() % DRAWN_IDS_FROM,
                    (None, None) => *broker_id,
                };
                let lost_before = followed.map_or(0, |followed| followed.hello.lost_before).into();
                let following = Following { ha, writer, broker_id, followed, master, stop, corruption, lost_before };
                let turn = Arc::clone(&state.turn);
                spawn(async move {
                    let _turn = turn.lock().await;
                    following.run().await;
                });
            }
            None => ha.set_following(None, FollowState::Alone),
        }
        Ok(())
    }

    async fn post_stop(&self, _: ActorRef<Self::Msg>, state: &mut Self::State) -> Result<(), ActorProcessingErr> {
        state.end();
        Ok(())
    }
}

impl State {
    fn end(&mut self) {
        std::mem::take(&mut self.stop).store(true, Ordering::Release);
        self.arguments.ha.signal().notify();
    }
}

/// Why a connection to a master ended.
#[derive(Debug, thiserror::Error)]
pub(super) enum End {
    #[error("the master closed the connection")]
    Closed,
    #[error("the master cannot be reached: {0}")]
    Io(#[from] io::Error),
    #[error(transparent)]
    Follow(#[from] FollowError),
    #[error(transparent)]
    Replicate(#[from] ReplicateError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Epochs(#[from] ConfigSaveError),
    #[error("cannot write a lost segment: {0}")]
    Fetched(io::Error),
    #[error("the lost segments have been fetched")]
    LostFetched,
    #[error("cannot record the master's segment size: {0}")]
    SegmentSize(io::Error),
    #[error("a record has more than {RECORD_BYTES_MAX} bytes")]
    TooLarge,
    #[error("the log writer has stopped")]
    Stopped,
    #[error("{0}")]
    Refused(String),
}

/// A task that follows one master until it is told to stop.
pub(super) struct Following {
    pub ha: HaState,
    pub writer: LogWriterHandle,
    pub broker_id: u64,
    /// The parameters from the controllers; `None` unless they have elected this master.
    pub followed: Option<Followed>,
    pub master: Leader,
    stop: Arc<AtomicBool>,
    pub corruption: MasterCorruption,
    /// The position below which this slave's disk has lost segments that must still be fetched from the master, or 0.
    pub lost_before: AtomicU64,
}

impl Following {
    async fn run(self) {
        self.await_group_settings().await;
        let mut protocol = Protocol::Switch;
        let mut last_logged = String::new();
        let began = self.now();
        while !self.is_stopped() {
            self.publish_state(FollowState::Connecting);
            let ended = self.connect(protocol).await;
            self.ha.set_heard_master(None);
            let end = match ended {
                Ok(()) | Err(End::Stopped) => return,
                Err(end) => end,
            };
            protocol = match end {
                End::Follow(FollowError::Plain) if self.followed.is_none() => Protocol::Plain,
                // Try epochs again: the next connection may reach another broker at this address.
                _ => Protocol::Switch,
            };
            let (state, pause) = match &end {
                End::Refused(why) => (FollowState::Refusing(why.clone()), REFUSED_AGAIN_AFTER),
                End::Replicate(
                    error @ (ReplicateError::Damaged { .. }
                    | ReplicateError::FileSize { .. }
                    | ReplicateError::NeedsBucket),
                ) => (FollowState::Refusing(error.to_string()), REFUSED_AGAIN_AFTER),
                // With automatic failover, retry soon: the master may be finishing its promotion, and sends will wait
                // for this slave.
                _ if self.followed.is_some() => {
                    let waited = Duration::from_millis(self.now().since(began));
                    (FollowState::Connecting, (waited / 4).clamp(MEMBER_RETRY_AFTER, 10 * MEMBER_RETRY_AFTER))
                }
                _ => (FollowState::Connecting, RETRY_AFTER),
            };
            if self.is_stopped() {
                return;
            }
            // Changing the protocol and fetching lost segments each take a connection of their own, whose end is no failure.
            if protocol == Protocol::Plain || matches!(end, End::LostFetched) {
                last_logged.clear();
            } else {
                self.report_failure(end.to_string(), began, &mut last_logged);
            }
            self.publish_state(state);
            if !self.ha.env().canary(Canary::SlaveNeverRests) {
                self.rest(pause).await;
            }
        }
    }

    /// Warns that the master is not followed, unless the reason is the one that was logged last. With automatic failover,
    /// failures are expected just after the task `began`.
    fn report_failure(&self, why: String, began: Millis, last_logged: &mut String) {
        if let Some(standby) = self.ha.standby() {
            standby.on_failure(why.clone(), self.now());
        }
        if why != *last_logged && (self.followed.is_none() || self.now().since(began) > RETRY_AFTER.as_millis() as u64)
        {
            crate::sometimes!("a slave did not follow its master");
            tracing::warn!(master = self.master.ha_address, why, "this slave does not follow its master; retrying");
            *last_logged = why;
        }
    }

    /// Makes a slave outside the in-sync set wait until it runs with the settings that its replica group shares. It
    /// must copy no record before that, because its consume queues store delivery times computed from its delay levels.
    async fn await_group_settings(&self) {
        let Some(followed) = self.followed else { return };
        // The settings are copied with the master's tables. If that copy waits for this task to compare the logs,
        // waiting for the settings here would deadlock.
        let cannot_wait = || self.is_stopped() || self.ha.tables_await_comparison();
        if !followed.is_in_set {
            self.publish_state(FollowState::Connecting);
            self.until(|| cannot_wait() || self.ha.settings_copy() == SettingsCopy::InEffect).await;
        }
        // This slave has saved new delay levels but still runs with the old ones, while the master may already use the
        // new ones. Wait until the two are compared.
        if followed.has_pending_levels {
            self.publish_state(FollowState::Connecting);
            self.until(|| cannot_wait() || self.ha.are_levels_checked(followed.hello.epoch)).await;
        }
    }

    /// Sleeps for `pause`, or until the task is stopped.
    async fn rest(&self, pause: Duration) {
        let clock = &self.ha.env().clock;
        Retry::every(clock, STOP_POLL_INTERVAL.min(pause)).within(pause).until(|| self.is_stopped()).await;
    }

    /// Publishes the state of replication, unless the task is stopped.
    pub(super) fn publish_state(&self, state: FollowState) {
        if !self.is_stopped() {
            self.ha.set_following(Some(self.master.ha_address.clone()), state);
        }
    }

    /// Completes when the task is told to stop.
    pub(super) async fn stopped(&self) {
        self.until(|| self.is_stopped()).await;
    }

    /// Waits until `holds` returns true. Code that makes it true must notify the `LogSignal`, which wakes this task.
    async fn until(&self, holds: impl Fn() -> bool) {
        let mut seen = 0;
        std::future::poll_fn(|cx| {
            while self.ha.signal().poll_changed(&mut seen, cx).is_ready() {}
            if holds() { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }

    /// Whether this slave has automatic failover on, but its replica group is not managed by the controllers yet. Its
    /// acknowledgements must not count towards sends then, because a manual promotion would not know of this slave.
    pub(super) fn copies_before_adoption(&self) -> bool {
        self.followed.is_none() && self.ha.member().is_some()
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.stop.load(Ordering::Acquire)
    }

    /// Runs one connection to the master: connects, reconciles the logs, and replicates.
    async fn connect(&self, protocol: Protocol) -> Result<(), End> {
        let mut link = MasterLink::open(self, protocol, false).await?;
        let mut may_be_silent = true;
        match protocol {
            Protocol::Switch => {
                let handshake = link.handshake().await?;
                self.reconcile(&handshake).await?;
                self.take_segment_size().await?;
                self.complete_epochs(&handshake).await?;
                if self.lost_before.load(Ordering::Relaxed) > 0 {
                    self.fetch_lost(link).await?;
                    return Err(End::LostFetched);
                }
            }
            Protocol::Plain => {
                may_be_silent = self.reconcile_with_apache().await?;
                tracing::info!(
                    master = self.master.ha_address,
                    "this slave follows its master, with Apache's protocol"
                );
            }
        }
        link.follow(may_be_silent).await
    }

    pub(super) async fn operate(&self, change: Change) -> Result<(), End> {
        Ok(self.writer.operate(change).await.ok_or(End::Stopped)??)
    }

    pub(super) fn now(&self) -> Millis {
        self.ha.env().clock.monotonic_ms()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ha::part_buffer::PartBuffer;
    use crate::proto::PhysicalOffset;
    use crate::proto::ha::member::Hello;
    use crate::proto::ha::switch::{Epoch, MasterHandshake};
    use crate::server::members_for_tests::{RECORD_SIZE, TestBroker, record};
    use crate::store::Split;
    use crate::store::epoch::Epochs;

    /// A member with two confirmed records of epoch 1 meets the master of epoch 2, which has only the first `shared` of
    /// them. Returns the position from which the member gives its log up, if it does.
    async fn given_up(shared: u64, forced_epoch: i32) -> Option<PhysicalOffset> {
        let broker = TestBroker::member().await;
        let ha = broker.backend.replication.ha.clone();
        let writer = broker.backend.log.writer.clone();
        let first = Epoch { number: 1, start: PhysicalOffset(0) };
        let mut own = Epochs::default();
        own.push(first);
        ha.save_epochs(own).await.unwrap();
        let mut bytes = PartBuffer::default();
        bytes.extend(&[record(0), record(1)].concat());
        let confirmed = Some(PhysicalOffset(2 * RECORD_SIZE));
        writer.replicate(PhysicalOffset(0), bytes, confirmed, Split::Nowhere).await.unwrap().result.unwrap();

        let hello = Hello { epoch: 2, id: 1, start: 1, lost_before: 0 };
        let followed = Followed { hello, unsure_epoch: 2, forced_epoch, is_in_set: false, has_pending_levels: false };
        let following = Following {
            ha,
            writer,
            broker_id: 1,
            followed: Some(followed),
            master: Leader { ha_address: String::new(), address: None },
            stop: Arc::default(),
            corruption: MasterCorruption::default(),
            lost_before: AtomicU64::new(0),
        };
        let end = PhysicalOffset(shared * RECORD_SIZE);
        let second = Epoch { number: 2, start: end };
        let epochs = if shared == 0 { vec![second] } else { vec![first, second] };
        let reconciled = following.reconcile(&MasterHandshake { end, epochs }).await;
        assert!(matches!(reconciled, Err(End::Refused(_))), "{reconciled:?}");
        let from = following.ha.left_behind();
        broker.stop().await;
        from
    }

    #[tokio::test]
    async fn a_member_gives_up_a_confirmed_tail_for_its_master_but_its_whole_log_only_after_a_forced_election() {
        assert_eq!(given_up(1, 0).await, Some(PhysicalOffset(RECORD_SIZE)));
        assert_eq!(given_up(0, 0).await, None);
        assert_eq!(given_up(0, 2).await, Some(PhysicalOffset(0)));
    }
}
