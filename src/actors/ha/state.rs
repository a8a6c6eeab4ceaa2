//! [`HaState`], the replication state of a master or a slave: its epochs, its quorum, and the status for operators.

use std::sync::{Arc, OnceLock};

use futures::future::BoxFuture;
use parking_lot::Mutex;

use super::member::MemberState;
use super::{HaOptions, LogSignal, Quorum, SlaveAuthentication};
use crate::broker::role::Role;
use crate::env::{Canary, Env, Stream};
use crate::files::config_file::ConfigSaveError;
use crate::ha::LogView;
use crate::ha::replicas::SlaveView;
use crate::net::EntranceError;
use crate::proto::PhysicalOffset;
use crate::proto::ha::switch::Epoch;
use crate::store::Store;
use crate::store::epoch::{EpochFile, Epochs};

/// The state of a slave's replication from its master.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum FollowState {
    /// The slave has no master to follow.
    #[default]
    Alone,
    /// The slave is connecting to its master.
    Connecting,
    /// The slave is replicating its master's log.
    Following,
    /// The slave refuses to follow, for example because the logs diverge. The text gives operators the reason.
    Refusing(String),
}

/// A snapshot of the replication state, for operators and metrics.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HaStatus {
    /// Whether this broker follows a master.
    pub is_slave: bool,
    /// At a slave: the state of its replication.
    pub following: FollowState,
    /// The master's HA address, as far as a slave knows one.
    pub master: Option<String>,
    /// The end of the local commit log.
    pub end: u64,
    /// The confirmed position, below which consumers may read.
    pub confirmed: u64,
    /// At a slave: the highest confirmed position that a master has sent.
    pub master_confirmed: u64,
    /// How many replicas must have a message before its send succeeds, this broker included.
    pub needed: usize,
    /// How many replicas are in sync, this broker included.
    pub in_sync: usize,
    /// A master's slaves.
    pub slaves: Vec<SlaveView>,
}

/// The state that the `HaMaster`, the `Replica` and their tasks share. Cheap to clone.
#[derive(Clone)]
pub struct HaState(Arc<Inner>);

struct Inner {
    env: Env,
    store: Arc<Store>,
    quorum: Quorum,
    signal: LogSignal,
    role: Mutex<Role>,
    epochs: Mutex<Arc<Epochs>>,
    file: futures::lock::Mutex<EpochFile>,
    /// At a slave: the master's HA address, the state of replication, and the master's confirmed position.
    following: Mutex<(Option<String>, FollowState, u64)>,
    /// The transfer limits as changed at run time. They override those with which the `HaMaster` started.
    transfer: OnceLock<Mutex<HaOptions>>,
    /// Authenticates peers on the HA port. If unset, any peer may replicate, without TLS.
    authentication: OnceLock<Arc<SlaveAuthentication>>,
    member: OnceLock<MemberState>,
    save_needed: OnceLock<SaveNeeded>,
}

/// Saves how many replicas the master's sends wait for.
type SaveNeeded = Box<dyn Fn() -> BoxFuture<'static, ()> + Send + Sync>;

impl HaState {
    /// The state of a broker that just opened its store.
    pub fn new(
        env: &Env,
        store: Arc<Store>,
        file: EpochFile,
        quorum: Quorum,
        signal: LogSignal,
        slave: bool,
    ) -> HaState {
        HaState(Arc::new(Inner {
            env: env.clone(),
            store,
            quorum,
            signal,
            role: Mutex::new(fixed_role(slave)),
            epochs: Mutex::new(Arc::new(file.epochs().clone())),
            file: futures::lock::Mutex::new(file),
            following: Mutex::default(),
            transfer: OnceLock::new(),
            authentication: OnceLock::new(),
            member: OnceLock::new(),
            save_needed: OnceLock::new(),
        }))
    }

    /// Sets how the HA port authenticates slaves. Call it before replication starts.
    pub(crate) fn set_authentication(&self, authentication: Arc<SlaveAuthentication>) {
        self.0.authentication.get_or_init(|| authentication);
    }

    /// Sets how [`HaState::save_needed`] saves. Call it before the HA port admits slaves.
    pub(crate) fn save_needed_with(&self, save: SaveNeeded) {
        self.0.save_needed.get_or_init(|| save);
    }

    /// At a master without failover: saves how many replicas its sends wait for, unless that is already saved.
    pub(super) async fn save_needed(&self) {
        if let Some(save) = self.0.save_needed.get().filter(|_| self.member().is_none()) {
            save().await;
        }
    }

    pub(super) fn member_cell(&self) -> &OnceLock<MemberState> {
        &self.0.member
    }

    /// Authenticates a connection that the HA port has accepted.
    pub(super) async fn admit(&self, stream: Box<dyn Stream>) -> Result<Box<dyn Stream>, EntranceError> {
        match self.0.authentication.get() {
            Some(authentication) => authentication.admit(stream).await,
            None => Ok(stream),
        }
    }

    /// Connects to a master's HA port.
    pub(super) async fn connect(&self, address: &str) -> std::io::Result<Box<dyn Stream>> {
        match self.0.authentication.get() {
            Some(authentication) => authentication.connect(address).await,
            None => self.0.env.connect(address).await,
        }
    }

    /// The broker's clock, network, disk and randomness.
    pub fn env(&self) -> &Env {
        &self.0.env
    }

    /// The store whose log is replicated.
    pub fn store(&self) -> &Arc<Store> {
        &self.0.store
    }

    /// The positions that slaves have acknowledged.
    pub fn quorum(&self) -> &Quorum {
        &self.0.quorum
    }

    /// The signal that wakes replication tasks when the log changes.
    pub fn signal(&self) -> &LogSignal {
        &self.0.signal
    }

    /// Whether this broker follows a master.
    pub fn is_slave(&self) -> bool {
        let role = self.0.role.lock();
        role.is_slave() && !role.is_fenced()
    }

    /// Makes [`HaState::is_slave`] reflect `role`, including its later changes.
    pub(crate) fn track(&self, role: Role) {
        *self.0.role.lock() = role;
    }

    /// Changes the transfer limits, also for slaves that are already connected.
    pub(crate) fn set_transfer(&self, options: HaOptions) {
        *self.0.transfer.get_or_init(|| Mutex::new(options)).lock() = options;
    }

    /// The transfer limits last passed to [`HaState::set_transfer`], if any.
    pub(super) fn transfer(&self) -> Option<HaOptions> {
        self.0.transfer.get().map(|options| *options.lock())
    }

    /// The epochs as they were last saved.
    pub fn epochs(&self) -> Arc<Epochs> {
        Arc::clone(&self.0.epochs.lock())
    }

    /// Begins and saves a new epoch at `end`, the end of the log. A master must not append before this returns.
    ///
    /// # Errors
    /// If the epoch file cannot be saved.
    pub async fn begin_epoch(&self, end: PhysicalOffset, broker_id: u64) -> Result<Epoch, ConfigSaveError> {
        let mut epochs = Epochs::clone(&self.epochs());
        let epoch = epochs.begin(end, broker_id, self.0.env.rng.next_u64());
        self.save_epochs(epochs).await?;
        tracing::info!(epoch = epoch.number, start = epoch.start.0, "started a new epoch");
        Ok(epoch)
    }

    /// Replaces the epochs, and saves them durably.
    ///
    /// # Errors
    /// If the epoch file cannot be saved. The epochs are then unchanged.
    pub async fn save_epochs(&self, epochs: Epochs) -> Result<(), ConfigSaveError> {
        let mut file = self.0.file.lock().await;
        loop {
            match file.save(epochs.clone()).await {
                Err(ConfigSaveError::Io { error, .. }) if self.0.store.shed_ballast(&error) => {}
                saved => break saved?,
            }
        }
        *self.0.epochs.lock() = Arc::new(file.epochs().clone());
        Ok(())
    }

    /// Removes the last epoch, which must not contain any record yet. Does nothing if the log is empty, because only
    /// the epoch then ties that log to its replica group's history.
    ///
    /// # Errors
    /// If the epoch file cannot be saved. The epochs are then unchanged.
    pub async fn withdraw_epoch(&self) -> Result<(), ConfigSaveError> {
        if self.0.store.end().0 == 0 {
            return Ok(());
        }
        let mut file = self.0.file.lock().await;
        let mut epochs = file.epochs().clone();
        epochs.withdraw();
        file.save(epochs).await?;
        *self.0.epochs.lock() = Arc::new(file.epochs().clone());
        Ok(())
    }

    /// Removes the epochs whose records have all expired.
    ///
    /// # Errors
    /// If the epoch file cannot be saved. The epochs are then unchanged.
    pub async fn trim_epochs(&self) -> Result<(), ConfigSaveError> {
        let mut file = self.0.file.lock().await;
        let mut epochs = file.epochs().clone();
        epochs.trim(self.0.store.min());
        file.save(epochs).await?;
        *self.0.epochs.lock() = Arc::new(file.epochs().clone());
        Ok(())
    }

    /// Records a slave's master and the state of its replication.
    pub(super) fn set_following(&self, master: Option<String>, state: FollowState) {
        let mut following = self.0.following.lock();
        following.0 = master;
        following.1 = state;
    }

    pub(crate) fn following(&self) -> FollowState {
        self.0.following.lock().1.clone()
    }

    /// Records the confirmed position that the master has sent. The stored value never decreases.
    pub(super) fn set_master_confirmed(&self, confirmed: u64) {
        let mut following = self.0.following.lock();
        following.2 = following.2.max(confirmed);
    }

    pub(crate) fn master_confirmed(&self) -> u64 {
        self.0.following.lock().2
    }

    /// Takes a snapshot of the replication state.
    pub fn status(&self) -> HaStatus {
        let (master, following, master_confirmed) = self.0.following.lock().clone();
        let store = &self.0.store;
        let quorum = &self.0.quorum;
        HaStatus {
            is_slave: self.is_slave(),
            following,
            master,
            end: store.end().0,
            confirmed: store.confirmed().0,
            master_confirmed,
            needed: quorum.needed(),
            in_sync: quorum.in_sync(),
            slaves: quorum.views(),
        }
    }
}

impl LogView for HaState {
    fn min(&self) -> u64 {
        self.0.store.min().0
    }

    fn end(&self) -> u64 {
        self.0.store.end().0
    }

    fn confirmed(&self) -> u64 {
        let confirmed = self.0.store.confirmed().0;
        if self.0.quorum.waits() || self.0.env.canary(Canary::SlaveShowsUnsynced) {
            return confirmed;
        }
        // An ASYNC_MASTER lets its own consumers read records that a power cut could lose. To slaves it confirms only
        // what is fsynced, because a slave cannot truncate confirmed records if the logs diverge afterwards.
        confirmed.min(self.0.store.flushed().0)
    }

    fn segment_size(&self) -> u64 {
        self.0.store.segment_size()
    }
}

fn fixed_role(slave: bool) -> Role {
    if slave { Role::slave(1) } else { Role::master() }
}
