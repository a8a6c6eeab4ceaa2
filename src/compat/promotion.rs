//! The released promotion actor, which passes its messages on to the `Broker` actor and its child.

use std::sync::Arc;

use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::sync::oneshot;

use super::Shared;
use crate::actors::broker::delayed::DelayMessage;
use crate::actors::broker::handle::Promoted;
use crate::actors::broker::registration::RegistrarMessage;
use crate::actors::broker::role::promotion;
use crate::actors::broker::slave_sync::MetadataSyncMessage;
use crate::actors::broker::timed::TimerMessage;

/// What the actor is told.
pub enum PromotionMessage {
    /// Become the master.
    Promote {
        /// Although NameServers name one.
        despite_master: bool,
        /// Although other slaves do not answer, or have more of the log.
        despite_others: bool,
        /// Told when it is, or why it is not.
        done: oneshot::Sender<Result<Promoted, String>>,
    },
    /// Tell an old master again that it is none any more.
    Supersede {
        /// Where it was.
        address: String,
        /// How many times more.
        times: u32,
    },
}

/// Makes a slave the master.
pub struct PromotionActor;

/// What [`PromotionActor`] starts with.
pub struct PromotionArguments {
    /// The broker's state.
    pub shared: Arc<Shared>,
    /// Keeps the tables of a slave.
    pub metadata_sync: ActorRef<MetadataSyncMessage>,
    /// Delivers delayed messages.
    pub delay: ActorRef<DelayMessage>,
    /// Delivers messages with a delivery time.
    pub timer: ActorRef<TimerMessage>,
    /// Registers with the NameServers.
    pub registrar: ActorRef<RegistrarMessage>,
}

impl Actor for PromotionActor {
    type Msg = PromotionMessage;
    type State = PromotionArguments;
    type Arguments = PromotionArguments;

    async fn pre_start(
        &self,
        myself: ActorRef<Self::Msg>,
        given: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        let parts = &given.shared.backend;
        let owner = &given.shared.owner;
        given.shared.start_role(myself.get_cell()).await?;
        owner.slave_sync.bind(given.metadata_sync.clone());
        owner.delay.bind(given.delay.clone());
        owner.timer.bind(given.timer.clone());
        owner.registrar.bind(given.registrar.clone());
        if owner.promotion.actor().is_none() {
            let arguments = promotion::PromotionArguments {
                node: parts.node.clone(),
                log: parts.log.clone(),
                tables: parts.tables.clone(),
                replication: parts.replication.clone(),
                role: parts.role.clone(),
                slave_sync: owner.slave_sync.clone(),
                transactions: parts.transactions.clone(),
            };
            owner.promotion.spawn(promotion::PromotionActor, arguments, myself.get_cell()).await?;
        }
        Ok(given)
    }

    async fn handle(
        &self,
        _: ActorRef<Self::Msg>,
        message: Self::Msg,
        state: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            PromotionMessage::Promote { despite_master, despite_others, done } => {
                let _ = done.send(state.shared.promote(despite_master, despite_others).await);
            }
            PromotionMessage::Supersede { address, times } => state.shared.owner.promotion.supersede(address, times),
        }
        Ok(())
    }
}
