//! Starts actors inside a [`TaskScope`]. ractor spawns their tasks itself, so a wrapper enters the scope for each callback.

use std::fmt::Display;
use std::future::Future;
use std::pin::pin;

use ractor::{Actor, ActorCell, ActorProcessingErr, ActorRef, SpawnErr, SupervisionEvent};

use super::{TaskScope, catch_panic};

/// Why an actor did not start, in its own words. ractor would call every error a panic.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub(crate) struct StartError(ActorProcessingErr);

impl From<SpawnErr> for StartError {
    fn from(error: SpawnErr) -> StartError {
        match error {
            SpawnErr::StartupFailed(cause) => StartError(cause),
            other => StartError(Box::new(other)),
        }
    }
}

/// Starts an actor in the caller's scope. Its panic or error goes to `supervisor`. Without one, it fails the scope.
pub(crate) async fn spawn_actor<A: Actor>(
    actor: A,
    arguments: A::Arguments,
    supervisor: Option<ActorCell>,
) -> Result<ActorRef<A::Msg>, StartError> {
    let scoped = Scoped { actor, scope: TaskScope::current(), has_supervisor: supervisor.is_some() };
    let (actor, _) = match supervisor {
        Some(supervisor) => Actor::spawn_linked(None, scoped, arguments, supervisor).await?,
        None => Actor::spawn(None, scoped, arguments).await?,
    };
    Ok(actor)
}

struct Scoped<A> {
    actor: A,
    scope: TaskScope,
    has_supervisor: bool,
}

type Handled = Result<(), ActorProcessingErr>;

fn panicked<A>(panic: &impl Display) -> String {
    format!("the actor {} has panicked: {panic}", std::any::type_name::<A>())
}

impl<A> Scoped<A> {
    /// Runs one of the actor's callbacks. Its failure gets the actor's name, which ractor does not know.
    async fn call(&self, callback: impl Future<Output = Handled> + Unpin) -> Handled {
        let reason = match catch_panic(self.scope.enter(callback)).await {
            Ok(Ok(())) => return Ok(()),
            Ok(Err(error)) => format!("the actor {} has failed: {error}", std::any::type_name::<A>()),
            Err(panic) => panicked::<A>(&panic),
        };
        if !self.has_supervisor {
            self.scope.fail(reason.clone());
        }
        Err(reason.into())
    }
}

impl<A: Actor> Actor for Scoped<A> {
    type Msg = A::Msg;
    type State = A::State;
    type Arguments = A::Arguments;

    /// A failure here is the error of [`spawn_actor`].
    async fn pre_start(
        &self,
        myself: ActorRef<A::Msg>,
        arguments: A::Arguments,
    ) -> Result<A::State, ActorProcessingErr> {
        let started = catch_panic(self.scope.enter(Box::pin(self.actor.pre_start(myself, arguments)))).await;
        started.unwrap_or_else(|panic| Err(panicked::<A>(&panic).into()))
    }

    async fn post_start(&self, myself: ActorRef<A::Msg>, state: &mut A::State) -> Handled {
        let callback = pin!(self.actor.post_start(myself, state));
        self.call(callback).await
    }

    async fn handle(&self, myself: ActorRef<A::Msg>, message: A::Msg, state: &mut A::State) -> Handled {
        let callback = pin!(self.actor.handle(myself, message, state));
        self.call(callback).await
    }

    async fn handle_supervisor_evt(
        &self,
        myself: ActorRef<A::Msg>,
        event: SupervisionEvent,
        state: &mut A::State,
    ) -> Handled {
        let callback = pin!(self.actor.handle_supervisor_evt(myself, event, state));
        self.call(callback).await
    }

    async fn post_stop(&self, myself: ActorRef<A::Msg>, state: &mut A::State) -> Handled {
        let callback = pin!(self.actor.post_stop(myself, state));
        self.call(callback).await
    }
}
