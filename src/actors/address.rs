//! [`Address`], the typed handle through which other code sends messages to an actor.

use std::future::Future;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use ractor::{Actor, ActorCell, ActorRef, Message};
use tokio::sync::oneshot;

use crate::broker::BrokerError;
use crate::env::{StartError, spawn_actor};

/// The error of a request to an actor that is not running.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the broker is stopping")]
pub(crate) struct Stopping;

impl From<Stopping> for BrokerError {
    fn from(stopping: Stopping) -> BrokerError {
        BrokerError::NotApplied { what: stopping.to_string() }
    }
}

impl From<Stopping> for String {
    fn from(stopping: Stopping) -> String {
        stopping.to_string()
    }
}

/// The mailbox of an actor. It can be handed out before the actor starts, so actors that need each other can be wired up.
///
/// Each actor adds its typed methods to the `Address` of its message type. Code outside `actors` sees only those.
pub(crate) struct Address<M>(Arc<OnceLock<ActorRef<M>>>);

impl<M: Message> Address<M> {
    /// Starts the actor under `supervisor` and binds this address to it.
    pub(crate) async fn spawn<A: Actor<Msg = M>>(
        &self,
        actor: A,
        arguments: A::Arguments,
        supervisor: ActorCell,
    ) -> Result<(), StartError> {
        self.bind(spawn_actor(actor, arguments, Some(supervisor)).await?);
        Ok(())
    }

    /// Binds the address to `actor`. Only the first call has an effect.
    pub(crate) fn bind(&self, actor: ActorRef<M>) {
        let _ = self.0.set(actor);
    }

    /// Sends a message that has no response. The message is dropped if the actor is not running.
    pub(super) fn tell(&self, message: M) {
        if let Some(actor) = self.0.get() {
            let _ = actor.cast(message);
        }
    }

    /// [`Address::tell`] after a pause.
    pub(super) fn tell_after(&self, pause: Duration, message: M) {
        if let Some(actor) = self.0.get() {
            actor.send_after(pause, move || message);
        }
    }

    /// Sends a request at once, whether or not the future for its response is polled.
    pub(super) fn ask<T, F: FnOnce(oneshot::Sender<T>) -> M>(
        &self,
        request: F,
    ) -> impl Future<Output = Result<T, Stopping>> + use<M, T, F> {
        let (reply, response) = oneshot::channel();
        self.tell(request(reply));
        async move { response.await.map_err(|_| Stopping) }
    }

    /// The actor, once it is bound.
    pub(crate) fn actor(&self) -> Option<&ActorRef<M>> {
        self.0.get()
    }
}

impl<M: Message> From<ActorRef<M>> for Address<M> {
    fn from(actor: ActorRef<M>) -> Self {
        Address(Arc::new(OnceLock::from(actor)))
    }
}

impl<M> Default for Address<M> {
    fn default() -> Self {
        Address(Arc::default())
    }
}

impl<M> Clone for Address<M> {
    fn clone(&self) -> Self {
        Address(Arc::clone(&self.0))
    }
}
