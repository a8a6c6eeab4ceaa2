//! `BrokerActor`, which is kept only for programs written against earlier releases. The real broker actor is `Broker`,
//! in `src/actors/broker/role/mod.rs`.
#![allow(clippy::disallowed_types, reason = "tokio's `watch` is part of the released signature")]

use ractor::{Actor, ActorProcessingErr, ActorRef, SupervisionEvent};
use tokio::sync::watch;

/// A bare supervisor, kept for compatibility. It reports a child's failure through a `watch` channel.
///
/// No server starts it. The actor that owns a broker's role and supervises its other actors is `Broker`, in
/// `src/actors/broker/role/mod.rs`.
pub struct BrokerActor;

/// [`BrokerActor`] takes no messages; it handles only supervision events.
pub enum BrokerMessage {}

impl Actor for BrokerActor {
    type Msg = BrokerMessage;
    type State = watch::Sender<Option<String>>;
    type Arguments = watch::Sender<Option<String>>;

    async fn pre_start(
        &self,
        _: ActorRef<Self::Msg>,
        failure: Self::Arguments,
    ) -> Result<Self::State, ActorProcessingErr> {
        Ok(failure)
    }

    async fn handle_supervisor_evt(
        &self,
        _: ActorRef<Self::Msg>,
        event: SupervisionEvent,
        failure: &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        if let SupervisionEvent::ActorFailed(actor, error) = event {
            let reason = format!("actor {:?} has died: {error}", actor.get_id());
            tracing::error!("{reason}");
            failure.send_replace(Some(reason));
        }
        Ok(())
    }
}
