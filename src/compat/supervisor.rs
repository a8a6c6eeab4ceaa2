//! The released supervisor, which takes no messages.

use ractor::{Actor, ActorProcessingErr, ActorRef, SupervisionEvent};
use tokio::sync::watch;

/// Supervises the actors that a broker cannot do without.
pub struct BrokerActor;

/// The supervisor is told nothing; it only hears of its children's ends.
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
