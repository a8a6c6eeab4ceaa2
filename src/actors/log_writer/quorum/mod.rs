//! What slaves have said, shared by their sessions, the log writer, and whoever asks.

mod elected;

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use ractor::ActorRef;

use self::elected::Elected;
pub(crate) use self::elected::NotConfirmed;
use super::LogMessage;
use crate::env::{Canary, Env, Millis};
use crate::ha::replicas::{Replicas, SlaveId, SlaveView};
use crate::store::{Refusal, Store, StoreError};

/// The positions that slaves have acknowledged, for which the log writer waits. Cheap to clone.
#[derive(Clone)]
pub struct Quorum(Arc<Inner>);

/// What has to hold for a SYNC_MASTER to take anything.
#[derive(Clone, Copy, Debug)]
pub struct QuorumLimits {
    /// A slave that lacks more bytes than this is not in sync, and no more may wait for slaves (`haMaxGapNotInSync`).
    pub gap_max: u64,
    /// Nodes that have to be in sync, the master included (`minInSyncReplicas`).
    pub in_sync_min: usize,
}

struct Inner {
    env: Env,
    store: Arc<Store>,
    replicas: Mutex<Replicas>,
    /// The [`QuorumLimits`].
    gap_max: AtomicU64,
    in_sync_min: AtomicUsize,
    /// Sends wait for slaves.
    waits: AtomicBool,
    /// The log writer has been told and has not looked yet.
    told: AtomicBool,
    writer: OnceLock<ActorRef<LogMessage>>,
    /// With failover it decides, and `replicas` only lists the slaves.
    elected: OnceLock<Elected>,
}

impl Quorum {
    /// No slave is there yet; `needed` nodes have to hold what is replicated, the master included.
    pub fn new(env: &Env, store: Arc<Store>, needed: usize, limits: QuorumLimits) -> Quorum {
        let replicas = Replicas::new(needed, limits.gap_max, env.canaries());
        Quorum(Arc::new(Inner {
            env: env.clone(),
            store,
            replicas: Mutex::new(replicas),
            gap_max: AtomicU64::new(limits.gap_max),
            in_sync_min: AtomicUsize::new(limits.in_sync_min),
            waits: AtomicBool::new(needed > 1),
            told: AtomicBool::new(false),
            writer: OnceLock::new(),
            elected: OnceLock::new(),
        }))
    }

    /// Who answers sends once they are replicated.
    pub(super) fn set_writer(&self, writer: ActorRef<LogMessage>) {
        // Only the start of a broker calls this, once.
        let _ = self.0.writer.set(writer);
    }

    /// Whether sends wait for slaves, and consumers with them.
    pub fn waits(&self) -> bool {
        self.0.waits.load(Ordering::Relaxed)
    }

    /// Nodes that have to hold what is replicated, the master included.
    pub fn needed(&self) -> usize {
        match self.0.elected.get() {
            Some(elected) => elected.with(|set| set.counted().count().max(set.group().min_in_sync)).unwrap_or(1),
            None => self.replicas().needed(),
        }
    }

    /// From now on so many nodes have to hold what is replicated.
    pub fn set_needed(&self, needed: usize) {
        if self.is_for_member() {
            return;
        }
        self.replicas().set_needed(needed);
        self.0.waits.store(needed > 1, Ordering::Relaxed);
        // A writer whose sends waited for nobody has not reset this.
        self.0.told.store(false, Ordering::Release);
        self.wake_writer();
    }

    /// These limits hold from now on.
    pub(crate) fn set_limits(&self, limits: QuorumLimits) {
        self.replicas().set_gap_max(limits.gap_max);
        self.0.gap_max.store(limits.gap_max, Ordering::Relaxed);
        self.0.in_sync_min.store(limits.in_sync_min, Ordering::Relaxed);
    }

    /// Up to where enough nodes hold the log; `None` if too few are there.
    pub fn replicated(&self) -> Option<u64> {
        self.0.told.store(false, Ordering::Release);
        let end = self.0.store.end().0;
        match self.0.elected.get() {
            Some(elected) => elected.with(|set| set.replicated(end)),
            None => self.replicas().replicated(end),
        }
    }

    /// Whether enough nodes are there for what is stored now to be replicated.
    pub fn is_enough(&self) -> bool {
        match self.0.elected.get() {
            // A slave that is missing may be back, or out of the set, before the send's time is over.
            Some(elected) => elected.with(|_| ()).is_some(),
            None => self.replicas().is_enough(self.0.store.end().0),
        }
    }

    /// Whether enough nodes have said anything within these milliseconds; always, where sends do not wait for slaves.
    pub fn hears_enough(&self, within_ms: u64) -> bool {
        let now = self.now();
        self.replicas().hears_enough(within_ms, now)
    }

    /// Whether any slave but a learner has said anything within these milliseconds.
    pub(crate) fn hears_a_slave(&self, within_ms: u64) -> bool {
        let now = self.now();
        self.replicas().heard(within_ms, now) > 0
    }

    /// Slaves in sync and the master.
    pub fn in_sync(&self) -> usize {
        match self.0.elected.get() {
            Some(elected) => elected.with(|set| set.group().trusted().count()).unwrap_or(1),
            None => self.replicas().in_sync(self.0.store.end().0),
        }
    }

    /// Why a SYNC_MASTER takes nothing at present, before anything is written.
    pub fn refusal(&self) -> Option<StoreError> {
        if !self.waits() {
            return None;
        }
        let end = self.0.store.end().0;
        let confirmed = self.0.store.confirmed().0;
        let gap_max = self.0.gap_max.load(Ordering::Relaxed);
        let in_sync_min = self.0.in_sync_min.load(Ordering::Relaxed);
        let reason = match self.in_sync() {
            _ if self.is_stuck() => {
                "the in-sync set confirms nothing at present: too few of its members are in reach".to_owned()
            }
            in_sync if in_sync < in_sync_min && !self.is_for_member() => {
                format!("in-sync replicas not enough: {in_sync}, and minInSyncReplicas is {in_sync_min}")
            }
            _ if end - confirmed > gap_max => {
                format!("{} bytes wait for slaves, and haMaxGapNotInSync is {gap_max}", end - confirmed)
            }
            _ => return None,
        };
        Some(StoreError::Refused { refusal: Refusal::NotReplicated, reason: reason.into() })
    }

    /// A slave has connected.
    pub fn connected(&self, id: SlaveId, connection: u64, address: String, counts: bool) {
        self.replicas().on_connected(id, connection, address, counts, self.now());
    }

    /// A slave has said up to where it has the log.
    pub fn acked(&self, id: SlaveId, connection: u64, acked: u64) {
        let end = if self.0.env.canary(Canary::SlaveOffsetTrusted) { u64::MAX } else { self.0.store.end().0 };
        self.replicas().on_acked(id, connection, acked, end, self.now());
        self.tell();
    }

    /// See [`Replicas::knows`].
    pub fn knows(&self, id: SlaveId) -> bool {
        self.replicas().knows(id)
    }

    /// See [`Replicas::is_current`].
    pub fn is_current(&self, id: SlaveId, connection: u64) -> bool {
        self.replicas().is_current(id, connection)
    }

    /// A slave's connection has ended.
    pub fn closed(&self, id: SlaveId, connection: u64) {
        self.replicas().on_closed(id, connection);
        self.member_closed(connection);
        self.tell();
    }

    /// All slaves.
    pub fn views(&self) -> Vec<SlaveView> {
        let now = self.now();
        let mut views = self.replicas().views(self.0.store.end().0, now);
        if let Some(elected) = self.0.elected.get() {
            let trusts = |id| elected.with(|set| set.group().trusts(id)).unwrap_or(false);
            views.iter_mut().for_each(|view| view.in_sync = matches!(view.id, SlaveId::Broker(id) if trusts(id)));
        }
        views
    }

    /// One message to the log writer for all that is said before it looks.
    fn tell(&self) {
        if self.waits() {
            self.wake_writer();
        }
    }

    fn wake_writer(&self) {
        let Some(writer) = self.0.writer.get() else { return };
        if !self.0.told.swap(true, Ordering::AcqRel) {
            // A writer that is gone answers nobody any more.
            let _ = writer.cast(LogMessage::Replicated);
        }
    }

    fn replicas(&self) -> MutexGuard<'_, Replicas> {
        self.0.replicas.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn now(&self) -> Millis {
        self.0.env.clock.monotonic_ms()
    }
}
