//! The messages and the handle of the `MetadataFlusher`. It carries out the effects of a change to topics, groups or
//! offsets, such as saving a file or notifying consumers.

use std::future::Future;

use tokio::sync::oneshot;

use crate::actors::address::{Address, Stopping};
use crate::broker::{BrokerError, Effect};
use crate::config::broker::{Update, UpdateError};

/// Gets the result once a request's effects are applied: `Ok`, or the first failure.
pub(crate) type Done = oneshot::Sender<Result<(), NotApplied>>;

/// Messages of the `MetadataFlusher`.
pub enum FlusherMessage {
    /// Queues effects for the next `Commit`.
    Effects {
        /// The effects, such as saving a table or notifying a consumer group.
        effects: Vec<Effect>,
        /// Gets the result once the effects are applied.
        done: Option<Done>,
    },
    /// Applies all queued effects, with at most one save of each file.
    Commit,
    /// Changes settings at run time: all of them or none.
    UpdateSettings {
        /// The changed settings, as `key=value` lines.
        text: String,
        /// Gets the result once the settings are saved and in effect, or the reason why none was changed.
        done: oneshot::Sender<Result<Update, SettingsError>>,
    },
    /// Saves the consumer offsets and queue locks, and retries failed saves. Sent every `flushConsumerOffsetInterval`.
    SaveOffsets,
    /// Removes the clients whose heartbeats have timed out, and expired queue locks.
    Scan,
    /// Notifies consumers of the batched changes of their groups' members, so that they rebalance.
    Notify,
    /// Samples the statistics, and sends the deferred notices that tell consumers of a change in their group's members.
    /// Sent every second.
    Sample,
    /// Applies the queued effects, and saves all tables.
    Flush {
        /// Gets the result of the saves.
        done: oneshot::Sender<Result<(), String>>,
    },
}

/// Why settings were not changed.
#[derive(Debug, thiserror::Error)]
pub enum SettingsError {
    /// The requested change is invalid or not allowed.
    #[error(transparent)]
    Refused(#[from] UpdateError),
    /// The file could not be written. The old settings stay in effect, also after a restart.
    #[error("nothing was changed: {0}")]
    NotSaved(String),
}

/// Why effects were not applied.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotApplied {
    /// A file could not be saved, or the broker is stopping. The text says which.
    #[error("{0}")]
    Failed(String),
    /// The master has applied the effects, but its in-sync set has not saved them in time.
    #[error("{}", BrokerError::NotConfirmed)]
    NotConfirmed,
}

impl From<Stopping> for NotApplied {
    fn from(stopping: Stopping) -> NotApplied {
        NotApplied::Failed(stopping.into())
    }
}

impl From<NotApplied> for BrokerError {
    fn from(error: NotApplied) -> BrokerError {
        match error {
            NotApplied::Failed(what) => BrokerError::NotApplied { what },
            NotApplied::NotConfirmed => BrokerError::NotConfirmed,
        }
    }
}

impl From<NotApplied> for String {
    fn from(error: NotApplied) -> String {
        error.to_string()
    }
}

pub(crate) type FlusherHandle = Address<FlusherMessage>;

impl FlusherHandle {
    pub(super) fn submit(&self, effects: Vec<Effect>) {
        self.tell(FlusherMessage::Effects { effects, done: None });
    }

    pub(super) fn apply(&self, effects: Vec<Effect>) -> impl Future<Output = Result<(), NotApplied>> + use<> {
        let applied = self.ask(|done| FlusherMessage::Effects { effects, done: Some(done) });
        async move { applied.await? }
    }

    /// Saves `key=value` lines and puts them into effect: all of them or none.
    pub(crate) async fn update_settings(&self, text: String) -> Result<Result<Update, SettingsError>, Stopping> {
        self.ask(|done| FlusherMessage::UpdateSettings { text, done }).await
    }

    /// Saves every table.
    pub(crate) async fn flush(&self) -> Result<(), NotApplied> {
        self.ask(|done| FlusherMessage::Flush { done }).await?.map_err(NotApplied::Failed)
    }
}
