//! [`Quorum`]: how far the log is replicated. A master's replication sessions record the slaves' acknowledgements here,
//! and the log writer reads them to confirm records and complete sends.

mod elected;

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};

use parking_lot::{Mutex, MutexGuard};
use ractor::ActorRef;

use self::elected::Elected;
pub(crate) use self::elected::NotConfirmed;
use super::LogMessage;
use crate::env::{Canary, Env, Millis};
use crate::ha::replicas::{Needed, Replicas, SlaveId, SlaveView};
use crate::store::{Refusal, Store, StoreError};

/// The positions that slaves have acknowledged, for which the log writer waits. Cheap to clone.
#[derive(Clone)]
pub struct Quorum(Arc<Inner>);

/// The limits beyond which a SYNC_MASTER refuses sends.
#[derive(Clone, Copy, Debug)]
pub struct QuorumLimits {
    /// How many bytes a slave may lag and still be in sync (`haMaxGapNotInSync`). It also limits the master's
    /// unconfirmed bytes.
    pub gap_max: u64,
    /// How many replicas must be in sync, the master included (`minInSyncReplicas`).
    pub in_sync_min: usize,
}

struct Inner {
    env: Env,
    store: Arc<Store>,
    replicas: Mutex<Replicas>,
    /// This field and the next hold the current [`QuorumLimits`].
    gap_max: AtomicU64,
    in_sync_min: AtomicUsize,
    /// Whether sends wait for slaves.
    waits: AtomicBool,
    /// Whether the log writer has yet to handle a `Replicated` message. No second one is sent meanwhile.
    is_wake_pending: AtomicBool,
    writer: OnceLock<ActorRef<LogMessage>>,
    /// Set with automatic failover. The in-sync set then decides what is replicated, and `replicas` only lists the
    /// slaves.
    elected: OnceLock<Elected>,
}

impl Quorum {
    /// Creates a quorum without slaves. A record is replicated once `needed` replicas have it, the master included.
    pub fn new(env: &Env, store: Arc<Store>, needed: Needed, limits: QuorumLimits) -> Quorum {
        let replicas = Replicas::new(needed, limits.gap_max, env.canaries());
        Quorum(Arc::new(Inner {
            env: env.clone(),
            store,
            replicas: Mutex::new(replicas),
            gap_max: AtomicU64::new(limits.gap_max),
            in_sync_min: AtomicUsize::new(limits.in_sync_min),
            waits: AtomicBool::new(needed.count() > 1),
            is_wake_pending: AtomicBool::new(false),
            writer: OnceLock::new(),
            elected: OnceLock::new(),
        }))
    }

    /// Sets the log writer that acknowledgements wake.
    pub(super) fn set_writer(&self, writer: ActorRef<LogMessage>) {
        // The writer is set only once, at the broker's start, so the result can be ignored.
        let _ = self.0.writer.set(writer);
    }

    /// Whether a record has to be replicated before its send succeeds and consumers can read it.
    pub fn waits(&self) -> bool {
        self.0.waits.load(Ordering::Relaxed)
    }

    /// How many replicas must have a record, the master included.
    pub fn needed(&self) -> usize {
        match self.0.elected.get() {
            Some(elected) => elected.with(|set| set.counted().count().max(set.group().min_in_sync)).unwrap_or(1),
            None => self.replicas().needed().count(),
        }
    }

    /// Like [`Quorum::needed`], but tells whether that number will rise with the first slave.
    pub(crate) fn rule(&self) -> Needed {
        if self.is_for_member() { Needed::Now(self.needed()) } else { self.replicas().needed() }
    }

    /// Changes how many replicas must have a record. Ignored with automatic failover, where the in-sync set decides.
    pub fn set_needed(&self, needed: Needed) {
        if self.is_for_member() {
            return;
        }
        let mut replicas = self.replicas();
        replicas.set_needed(needed, self.0.store.end().0);
        self.on_needed_changed(&replicas);
    }

    /// Takes the locked `replicas`, so that of two concurrent changes the later one sets `waits`.
    fn on_needed_changed(&self, replicas: &Replicas) {
        self.0.waits.store(replicas.needed().count() > 1, Ordering::Relaxed);
        // Clear the flag here, or a stale `true` would suppress the wake-up: the log writer does not clear it while
        // sends do not wait for slaves.
        self.0.is_wake_pending.store(false, Ordering::Release);
        self.wake_writer();
    }

    /// Changes the limits at run time.
    pub(crate) fn set_limits(&self, limits: QuorumLimits) {
        self.replicas().set_gap_max(limits.gap_max);
        self.0.gap_max.store(limits.gap_max, Ordering::Relaxed);
        self.0.in_sync_min.store(limits.in_sync_min, Ordering::Relaxed);
    }

    /// The position up to which enough replicas have the log. `None` if there are too few or, with automatic failover,
    /// if this broker is not the master. After this call, the next acknowledgement wakes the log writer again.
    pub fn replicated(&self) -> Option<u64> {
        self.0.is_wake_pending.store(false, Ordering::Release);
        let end = self.0.store.end().0;
        match self.0.elected.get() {
            Some(elected) => elected.with(|set| set.replicated(end)),
            None => self.replicas().replicated(end),
        }
    }

    /// Whether there are enough replicas for a new send to wait for them.
    pub fn is_enough(&self) -> bool {
        match self.0.elected.get() {
            // An elected master always waits: a missing slave may return, or leave the set, before the send times out.
            Some(elected) => elected.with(|_| ()).is_some(),
            None => self.replicas().is_enough(self.0.store.end().0),
        }
    }

    /// Whether enough slaves have reported in the last `within_ms`. Always `true` if sends do not wait for slaves.
    pub fn hears_enough(&self, within_ms: u64) -> bool {
        let now = self.now();
        self.replicas().hears_enough(within_ms, now)
    }

    /// Whether any slave other than a learner has reported in the last `within_ms`.
    pub(crate) fn hears_a_slave(&self, within_ms: u64) -> bool {
        let now = self.now();
        self.replicas().responsive_slaves(within_ms, now) > 0
    }

    /// How many replicas are in sync, the master included.
    pub fn in_sync(&self) -> usize {
        match self.0.elected.get() {
            Some(elected) => elected.with(|set| set.group().trusted().count()).unwrap_or(1),
            None => self.replicas().in_sync(self.0.store.end().0),
        }
    }

    /// The error with which new sends are refused, without being written, because replication cannot keep up.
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
                "the in-sync set cannot confirm writes: too few of its members are reachable".to_owned()
            }
            in_sync if in_sync < in_sync_min && !self.is_for_member() => {
                format!("in-sync replicas not enough: {in_sync}, and minInSyncReplicas is {in_sync_min}")
            }
            _ if end - confirmed > gap_max => {
                crate::sometimes!("a master refused sends above haMaxGapNotInSync");
                format!("{} bytes wait for slaves, and haMaxGapNotInSync is {gap_max}", end - confirmed)
            }
            _ => return None,
        };
        Some(StoreError::Refused { refusal: Refusal::NotReplicated, reason: reason.into() })
    }

    /// Records a slave's new connection. `counts` is `false` for a learner, whose acknowledgements confirm nothing.
    pub fn connected(&self, id: SlaveId, connection: u64, address: String, counts: bool) {
        self.replicas().on_connected(id, connection, address, counts, self.now());
    }

    /// Records that a slave has the log up to `acked`, and wakes the log writer if sends wait for slaves.
    pub fn acked(&self, id: SlaveId, connection: u64, acked: u64) {
        let end = if self.0.env.canary(Canary::SlaveOffsetTrusted) { u64::MAX } else { self.0.store.end().0 };
        let mut replicas = self.replicas();
        let before = replicas.needed();
        replicas.on_acked(id, connection, acked, end, self.now());
        if replicas.needed() != before {
            crate::sometimes!("a master began to wait for its first slave");
            let needed = replicas.needed().count();
            tracing::info!(needed, "a slave has caught up, so this broker is a SYNC_MASTER from now on");
            self.on_needed_changed(&replicas);
        }
        drop(replicas);
        self.wake_writer_if_waiting();
    }

    /// Whether the slave has a registered connection.
    pub fn knows(&self, id: SlaveId) -> bool {
        self.replicas().knows(id)
    }

    /// Whether `connection` is the slave's registered connection, and no newer one has replaced it.
    pub fn is_current(&self, id: SlaveId, connection: u64) -> bool {
        self.replicas().is_current(id, connection)
    }

    /// Records that a slave's connection has ended.
    pub fn closed(&self, id: SlaveId, connection: u64) {
        self.replicas().on_closed(id, connection);
        self.member_closed(connection);
        self.wake_writer_if_waiting();
    }

    /// The status of each slave, for operators and metrics.
    pub fn views(&self) -> Vec<SlaveView> {
        let now = self.now();
        let mut views = self.replicas().views(self.0.store.end().0, now);
        if let Some(elected) = self.0.elected.get() {
            let trusts = |id| elected.with(|set| set.group().trusts(id)).unwrap_or(false);
            views.iter_mut().for_each(|view| view.in_sync = matches!(view.id, SlaveId::Broker(id) if trusts(id)));
        }
        views
    }

    /// Wakes the log writer if sends wait for slaves. One message covers all acknowledgements until it is handled.
    fn wake_writer_if_waiting(&self) {
        if self.waits() {
            self.wake_writer();
        }
    }

    fn wake_writer(&self) {
        let Some(writer) = self.0.writer.get() else { return };
        if !self.0.is_wake_pending.swap(true, Ordering::AcqRel) {
            // The cast fails only if the writer has stopped.
            let _ = writer.cast(LogMessage::Replicated);
        }
    }

    fn replicas(&self) -> MutexGuard<'_, Replicas> {
        self.0.replicas.lock()
    }

    fn now(&self) -> Millis {
        self.0.env.clock.monotonic_ms()
    }
}
