//! How the rules' effects reach the `MetadataFlusher`.

use std::future::Future;

use tokio::sync::oneshot;

use crate::actors::address::{Address, Stopping};
use crate::broker::{BrokerError, Effect};
use crate::config::broker::{Update, UpdateError};

/// Told when all is done, or what could not be.
pub(crate) type Done = oneshot::Sender<Result<(), String>>;

/// Messages of the `MetadataFlusher`.
pub enum FlusherMessage {
    /// Carry these out in order.
    Effects {
        /// What to do.
        effects: Vec<Effect>,
        /// Told when all is done, or what could not be.
        done: Option<Done>,
    },
    /// Carry out everything that has gathered.
    Commit,
    /// A request changes settings.
    UpdateSettings {
        /// `key=value` lines.
        text: String,
        /// Told once they are saved and count, or why none was changed.
        done: oneshot::Sender<Result<Update, SettingsError>>,
    },
    /// Time to save consumer offsets.
    SaveOffsets,
    /// Time to look for silent clients.
    Scan,
    /// Time to tell members of collected changes of their groups.
    Notify,
    /// Every second: time to sample the statistics and to send deferred notices.
    Sample,
    /// Save everything that changed and answer.
    Flush {
        /// Told when all is saved, or what could not be.
        done: oneshot::Sender<Result<(), String>>,
    },
}

/// Why settings were not changed.
#[derive(Debug, thiserror::Error)]
pub enum SettingsError {
    /// A request asks for what cannot be.
    #[error(transparent)]
    Refused(#[from] UpdateError),
    /// The file was not written: the old settings count, now and after the next start.
    #[error("nothing was changed: {0}")]
    NotSaved(String),
}

/// Effects were not applied: a file could not be saved, or the broker is stopping. The text says which.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub(crate) struct NotApplied(pub String);

impl From<Stopping> for NotApplied {
    fn from(stopping: Stopping) -> NotApplied {
        NotApplied(stopping.into())
    }
}

impl From<NotApplied> for BrokerError {
    fn from(NotApplied(what): NotApplied) -> BrokerError {
        BrokerError::NotApplied { what }
    }
}

impl From<NotApplied> for String {
    fn from(NotApplied(what): NotApplied) -> String {
        what
    }
}

pub(crate) type FlusherHandle = Address<FlusherMessage>;

impl FlusherHandle {
    pub(super) fn submit(&self, effects: Vec<Effect>) {
        self.tell(FlusherMessage::Effects { effects, done: None });
    }

    pub(super) fn apply(&self, effects: Vec<Effect>) -> impl Future<Output = Result<(), NotApplied>> + use<> {
        let applied = self.ask(|done| FlusherMessage::Effects { effects, done: Some(done) });
        async move { applied.await?.map_err(NotApplied) }
    }

    /// Saves `key=value` lines and puts them into effect: all of them or none.
    pub(crate) async fn update_settings(&self, text: String) -> Result<Result<Update, SettingsError>, Stopping> {
        self.ask(|done| FlusherMessage::UpdateSettings { text, done }).await
    }

    /// Saves every table.
    pub(crate) async fn flush(&self) -> Result<(), NotApplied> {
        self.ask(|done| FlusherMessage::Flush { done }).await?.map_err(NotApplied)
    }
}
