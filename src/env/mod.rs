//! The seam between metaq and the operating system: time, network, disk and randomness.
//!
//! Each server and client gets one [`Env`] at its start, and reaches the operating system only through it.
//! `real::env()` returns the one for production, and what a program creates gets that of `ambient()`. The simulator
//! passes its own, so the same source runs over TCP and in a deterministic simulation.
//!
//! The Cargo feature `sim` selects ractor's runtime, and opens a few hooks, such as a bucket in place of an S3 server.
//! Beyond that, a simulated server differs only where the code asks `is_simulated`.

mod bucket;
mod checked_clock;
mod clock;
mod descriptors;
mod dial;
mod disk;
mod failures;
mod faults;
mod file_cache;
mod identity;
mod invariants;
mod log_limit;
mod marks;
mod names;
mod net;
mod own_servers;
mod points;
mod published;
#[cfg(feature = "client")]
pub mod real;
mod retry;
mod slow_syncs;
mod rng;
mod shared_name;
mod connection_slots;
mod supervision;
mod task;
mod thresholds;
pub(crate) mod trouble;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

pub(crate) use checked_clock::{CheckedClock, Doubt, SKEW_MS_MAX};
pub(crate) use connection_slots::{ConnectionSlot, ConnectionSlots, Party, SlotBounds};
pub(crate) use descriptors::{Descriptors, QueueDescriptors, SocketUse};
pub(crate) use dial::DialTimeout;
pub(crate) use disk::{MANY_ROWS, offload, offload_if_many};
pub(crate) use failures::Failures;
pub(crate) use file_cache::{FileCache, FileKey};
pub(crate) use identity::{Identity, OnBehalf, Secret};
pub(crate) use invariants::{are_invariants_muted, debug_invariant, invariant};
pub(crate) use names::name_and_port;
pub(crate) use points::pause_point;
pub(crate) use published::{Changes, Published, Subscriber};
pub(crate) use retry::Retry;
pub(crate) use shared_name::{Pinned, only_name};
pub(crate) use slow_syncs::{SlowSync, SlowSyncs};
pub(crate) use supervision::{StartError, TaskScope, catch_panic, isolate_connection, spawn_actor};
pub(crate) use task::{send_every, spawn};

pub use bucket::{Bucket, BucketCall, BucketError, Listed};
pub use clock::{Clock, Millis};
pub use disk::{DirEntry, Disk, FOLIO_MAX, File, FileLock, Mapping, Metadata, OpenMode, Space};
pub use faults::{BuggifySite, Canaries, Canary, Faults};
pub use futures::future::BoxFuture;
pub use identity::Credentials;
#[cfg(feature = "sim")]
pub use invariants::mute_invariants;
pub use log_limit::{LogLimit, Pass};
#[cfg(feature = "internals")]
pub use marks::listen;
pub use marks::{MARKS, is_listed, reached};
pub use net::{ConnectionId, Executor, Listener, Net, Stream};
pub use points::Point;
pub use rng::Rng;
pub use thresholds::Threshold;

/// Declares a function that the simulator or the tests call, and no program does. It is public with the feature
/// `internals`, and otherwise private to the crate.
macro_rules! internal {
    ($(#[$attribute:meta])* pub $($function:tt)*) => {
        #[cfg(feature = "internals")]
        #[doc(hidden)]
        $(#[$attribute])*
        pub $($function)*

        #[cfg(not(feature = "internals"))]
        $(#[$attribute])*
        pub(crate) $($function)*
    };
}
pub(crate) use internal;

/// The [`Env`] of a client, a recorder or an embedded cluster that a program creates.
#[cfg(feature = "client")]
pub(crate) fn ambient() -> Env {
    real::env()
}

/// The simulator's own build has no access to the operating system, so each caller passes its [`Env`].
#[cfg(not(feature = "client"))]
pub(crate) fn ambient() -> Env {
    panic!("metaq was built without the feature `client`")
}

/// One node's access to the operating system, real or simulated. Cheap to clone.
#[derive(Clone)]
pub struct Env {
    /// The node's clocks and timers.
    pub clock: Arc<dyn Clock>,
    /// The node's network.
    pub net: Arc<dyn Net>,
    /// The node's file system.
    pub disk: Arc<dyn Disk>,
    /// The node's source of random numbers.
    pub rng: Arc<dyn Rng>,
    faults: Option<Arc<dyn Faults>>,
    /// A simulated bucket, used instead of the S3 server that `tieredStoreUrl` names.
    bucket: Option<Arc<dyn Bucket>>,
    /// The background jobs that are failing now. Each broker has its own list.
    pub(crate) failures: Failures,
    /// The slow fsyncs of the commit log. Each broker has its own.
    pub(crate) slow_syncs: SlowSyncs,
    /// At a broker, the same object as `clock`, with its concrete type. `None` elsewhere.
    pub(crate) checked_clock: Option<Arc<CheckedClock>>,
    /// The switch of `Embedded::deliver_twice`. `None` at any other broker.
    pub(crate) stores_twice: Option<Arc<AtomicBool>>,
    descriptors: Arc<Descriptors>,
    names: Arc<names::Names>,
    pub(crate) own_servers: Arc<own_servers::OwnServers>,
    /// TLS and credentials for outgoing connections. With `None`, they are plaintext and requests are unsigned.
    pub(crate) identity: Option<Arc<dyn Identity>>,
}

impl std::fmt::Debug for Env {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Env").finish_non_exhaustive()
    }
}

impl Env {
    /// An environment without injected faults and without a limit of open files.
    pub fn new(clock: Arc<dyn Clock>, net: Arc<dyn Net>, disk: Arc<dyn Disk>, rng: Arc<dyn Rng>) -> Self {
        Env {
            clock,
            net,
            disk,
            rng,
            faults: None,
            bucket: None,
            failures: Failures::default(),
            slow_syncs: SlowSyncs::default(),
            checked_clock: None,
            stores_twice: None,
            descriptors: Descriptors::new(|| usize::MAX),
            names: Arc::default(),
            own_servers: Arc::default(),
            identity: None,
        }
    }

    /// The same environment with a limit of open files of its own, shared by all servers that start with it or a clone.
    #[cfg(feature = "internals")]
    pub fn with_open_files_max(mut self, files: usize) -> Self {
        self.descriptors = Descriptors::new(move || files);
        self
    }

    pub(crate) fn descriptors(&self) -> &Arc<Descriptors> {
        &self.descriptors
    }

    /// The same environment with a source of injected faults; only builds with the feature `sim` ask it.
    #[cfg(feature = "internals")]
    pub fn with_faults(mut self, faults: Arc<dyn Faults>) -> Self {
        self.faults = Some(faults);
        self
    }

    /// The same environment with a bucket in place of any S3 server.
    #[cfg(feature = "sim")]
    pub fn with_bucket(mut self, bucket: Arc<dyn Bucket>) -> Self {
        self.bucket = Some(bucket);
        self
    }

    pub(crate) fn bucket(&self) -> Option<Arc<dyn Bucket>> {
        self.bucket.clone()
    }

    /// The same environment with an empty list of failures, for one of several brokers in a process.
    pub(crate) fn with_own_failures(&self) -> Self {
        Env { failures: Failures::default(), ..self.clone() }
    }

    /// The same environment without slow fsyncs, for one of several brokers in a process.
    pub(crate) fn with_own_slow_syncs(self) -> Self {
        Env { slow_syncs: SlowSyncs::default(), ..self }
    }

    /// The same environment with a [`CheckedClock`], for one broker.
    pub(crate) fn with_checked_clock(self) -> Self {
        let clock = Arc::new(CheckedClock::new(self.clock.clone()));
        if self.canary(Canary::OwnClockTrusted) {
            return Env { checked_clock: Some(clock), ..self };
        }
        Env { clock: clock.clone(), checked_clock: Some(clock), ..self }
    }

    /// The wall-clock time that retention and other expiry use. At a broker, it ignores a large forward jump for an
    /// hour.
    pub(crate) fn expiry_time(&self) -> Millis {
        self.checked_clock.as_ref().map_or_else(|| self.clock.now(), |clock| clock.expiry_time())
    }

    /// True in a simulation, where one thread runs everything. Constant `false` in the shipped build.
    #[inline]
    pub(crate) fn is_simulated(&self) -> bool {
        cfg!(feature = "sim") && self.faults.as_ref().is_some_and(|faults| faults.is_simulation())
    }

    /// True if the planted bug `canary` is switched on. Constant `false` in the shipped build.
    #[inline]
    pub fn canary(&self, canary: Canary) -> bool {
        cfg!(feature = "sim") && self.faults.as_ref().is_some_and(|faults| faults.canary(canary))
    }

    /// A handle to the planted bugs, for state machines that have no `Env`.
    pub(crate) fn canaries(&self) -> Canaries {
        Canaries::new(self.faults.clone())
    }

    /// `real`, unless a simulation has made the threshold smaller.
    #[inline]
    pub(crate) fn threshold(&self, threshold: Threshold, real: usize) -> usize {
        thresholds::value(self.faults.as_deref(), threshold, real)
    }

    /// Sleeps if the simulator injects a pause at `point`. [`pause_point!`] calls this.
    #[cfg(feature = "sim")]
    pub(crate) async fn pause_at(&self, point: Point) {
        if let Some(pause) = self.faults.as_ref().and_then(|faults| faults.pause(point)) {
            self.clock.sleep(pause).await;
        }
    }

    /// True if the rare but legal behaviour at `site` is to happen now. Constant `false` in the shipped build.
    #[inline]
    pub(crate) fn buggify(&self, site: BuggifySite) -> bool {
        cfg!(feature = "sim") && self.faults.as_ref().is_some_and(|faults| faults.buggify(site))
    }
}
