//! `MetadataSync`: copies the master's tables, such as topics, groups and offsets, to a slave. It has two protocols.
//!
//! [`manual`] copies from a master that the NameServers name, which may be an Apache broker. [`elected`] copies from a
//! master that the controllers have elected, and acknowledges each change. A broker with automatic failover uses the
//! first only until the controllers have begun to manage its replica group.

mod elected;
mod history;
mod manual;
pub(crate) mod users;

use std::sync::Arc;
use std::time::Duration;

use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::oneshot;

use self::elected::Mirror;
pub(crate) use self::elected::stamps;
use self::manual::Poller;
use self::manual::poll::Copied;
pub use self::manual::poll::{header, marks};
use super::delayed::DelayHandle;
use super::registration::RegistrarHandle;
use crate::actors::address::{Address, Stopping};
use crate::actors::state::{Log, Node, Replication, Tables};

/// How often a slave checks whether its log has caught up with the delay and transaction progress that it copied.
const RELEASE_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Messages of `MetadataSync`.
pub enum MetadataSyncMessage {
    /// Starts copying the tables of a master.
    Follow {
        /// The master's `ip:port`.
        address: String,
    },
    /// Starts the next poll of the master.
    Ask {
        /// The generation of polls. A message left over from a former master has an older one, and is ignored.
        round: u64,
    },
    /// A poll of the master has finished.
    Asked {
        /// The generation in which the poll began.
        round: u64,
        /// The tables that the poll fetched, or its error.
        outcome: anyhow::Result<Box<Copied>>,
    },
    /// Applies the copied progress of delay levels and transactions, if the log that it depends on has been replicated.
    Release,
    /// Stops copying until the next `Follow`.
    Stop {
        /// Notified once nothing more from the master will be applied.
        done: oneshot::Sender<()>,
    },
}

pub(crate) type SlaveSyncHandle = Address<MetadataSyncMessage>;

impl SlaveSyncHandle {
    /// Copies the tables of the master at `address` from now on.
    pub(crate) fn follow(&self, address: String) {
        self.tell(MetadataSyncMessage::Follow { address });
    }

    /// Stops copying. When this returns, nothing more of the master's tables is applied.
    pub(crate) async fn stop(&self) -> Result<(), Stopping> {
        self.ask(|done| MetadataSyncMessage::Stop { done }).await
    }
}

/// Keeps a slave's tables equal to those of its master.
pub(crate) struct MetadataSync;

#[derive(Clone)]
pub(crate) struct MetadataSyncArguments {
    pub node: Arc<Node>,
    pub log: Arc<Log>,
    pub tables: Arc<Tables>,
    pub replication: Arc<Replication>,
    /// Looks up the current master at the NameServers when a poll fails.
    pub registrar: RegistrarHandle,
    /// Saves the delay progress.
    pub delay: DelayHandle,
}

pub struct State {
    node: Arc<Node>,
    poller: Poller,
    /// Copies the tables from the elected master. `None` without automatic failover.
    mirror: Option<Arc<Mirror>>,
    is_mirroring: bool,
}

impl Drop for State {
    fn drop(&mut self) {
        self.mirror.iter().for_each(|mirror| mirror.cancel());
    }
}

impl Actor for MetadataSync {
    type Msg = MetadataSyncMessage;
    type State = State;
    type Arguments = MetadataSyncArguments;

    async fn pre_start(
        &self,
        _: ActorRef<Self::Msg>,
        arguments: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        Ok(State {
            node: Arc::clone(&arguments.node),
            mirror: arguments.node.member().map(|failover| Mirror::new(arguments.clone(), failover.clone())),
            poller: Poller::new(arguments),
            is_mirroring: false,
        })
    }

    async fn handle(
        &self,
        myself: ActorRef<Self::Msg>,
        message: Self::Msg,
        State { node, poller, mirror, is_mirroring }: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            MetadataSyncMessage::Follow { address } => {
                let is_admitted = node.member().is_some_and(|failover| failover.standing().id.is_some());
                match mirror.as_ref().filter(|_| is_admitted) {
                    // A running mirror switches to each newly elected master by itself.
                    Some(_) if std::mem::replace(is_mirroring, true) => {}
                    Some(mirror) => mirror.start(),
                    None => poller.follow(&myself, address),
                }
            }
            MetadataSyncMessage::Ask { round } => poller.on_poll_due(&myself, round),
            MetadataSyncMessage::Asked { round, outcome } => poller.on_polled(&myself, round, outcome).await,
            MetadataSyncMessage::Release => poller.on_release_due(&myself),
            MetadataSyncMessage::Stop { done } => {
                if let Some(mirror) = mirror {
                    mirror.stop().await;
                }
                *is_mirroring = false;
                poller.stop(&myself).await;
                node.access.stop_copying().await;
                let _ = done.send(());
            }
        }
        Ok(())
    }
}
