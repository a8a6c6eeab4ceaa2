//! The actor that keeps a slave's tables equal to those of its master, by one of two protocols.
//!
//! [`manual`] copies a master that the NameServers name, also an Apache one. [`elected`] copies one that the controllers have
//! elected, and acknowledges each change. A member uses the first only until its group is adopted.

mod elected;
mod history;
mod manual;
pub(crate) mod users;

use std::sync::Arc;
use std::time::Duration;

use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::oneshot;

pub(crate) use self::elected::stamps;
use self::elected::Mirror;
use self::manual::poll::Copied;
pub use self::manual::poll::{header, marks};
use self::manual::Poller;
use super::delayed::DelayHandle;
use super::registration::RegistrarHandle;
use crate::actors::address::{Address, Stopping};
use crate::actors::state::{Log, Node, Replication, Tables};

/// How often the log is looked at while progress waits for it.
const RELEASE_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// What the actor is told.
pub enum MetadataSyncMessage {
    /// Follow this master from now on.
    Follow {
        /// Its `ip:port`.
        address: String,
    },
    /// Ask the master again.
    Ask {
        /// Polls of former masters do not count.
        round: u64,
    },
    /// A poll has ended.
    Asked {
        /// Which.
        round: u64,
        /// The tables that it fetched.
        outcome: anyhow::Result<Box<Copied>>,
    },
    /// Look whether the log has come that some progress waits for.
    Release,
    /// Take nothing over any more, until there is another one to follow.
    Stop {
        /// Told when that is so.
        done: oneshot::Sender<()>,
    },
}

pub(crate) type SlaveSyncHandle = Address<MetadataSyncMessage>;

impl SlaveSyncHandle {
    /// Copies the tables of the master at `address` from now on.
    pub(crate) fn follow(&self, address: String) {
        self.tell(MetadataSyncMessage::Follow { address });
    }

    /// When this returns, nothing more of the master's tables is applied.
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
    /// Asks who the master is when this one is gone.
    pub registrar: RegistrarHandle,
    /// Saves the delay progress.
    pub delay: DelayHandle,
}

#[doc(hidden)]
pub struct State {
    node: Arc<Node>,
    poller: Poller,
    /// With failover.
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
                    // It follows the elections by itself.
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
