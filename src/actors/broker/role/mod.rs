//! The `Broker` actor: it supervises all other actors of a broker, and it alone changes the role (master, slave or
//! fenced).
//!
//! `ha::leadership` turns each event into commands, and [`RoleOwner`] executes them. The actor never waits for a disk
//! or a peer: slow steps run in a child or a task, which reports back. Its messages are in [`super::handle`].
//!
//! A promotion starts with [`RoleMessage::Promote`]. An operator sends it, or the `FailoverAgent` once the controllers
//! have elected this broker. [`promotion`] lists the steps.
//!
//! With automatic failover, a deposed master becomes a slave by reopening its store, with new actors
//! (`server/runs.rs`).

pub(crate) mod lease;
mod owner;
pub(crate) mod promotion;
pub(crate) mod serving;
pub(crate) mod startup;

use std::collections::VecDeque;
use std::sync::{Arc, OnceLock};

use ractor::{Actor, ActorProcessingErr, ActorRef, SupervisionEvent};

pub(crate) use self::owner::RoleOwner;
use super::handle::{PromotionRequest, RoleMessage};
use crate::env::TaskScope;
use crate::ha::leadership::{Event, Leadership, NotPromoted};

/// Owns the broker's role, and supervises its other actors.
pub(crate) struct Broker;

#[derive(Clone)]
pub(crate) struct BrokerArguments {
    /// The actor's state, set before its address is bound. It needs the log writer, which is a child and so starts
    /// later.
    pub owner: Arc<OnceLock<Arc<RoleOwner>>>,
}

pub(crate) struct State {
    arguments: BrokerArguments,
    /// Created at the first message, when the broker is wired up.
    leadership: Option<Leadership>,
    /// Promotion requests. The first is running and the others wait. `inFlightRequestBytesPerBroker` bounds the queue.
    promotions: VecDeque<PromotionRequest>,
}

impl Actor for Broker {
    type Msg = RoleMessage;
    type State = State;
    type Arguments = BrokerArguments;

    async fn pre_start(
        &self,
        _: ActorRef<RoleMessage>,
        arguments: BrokerArguments,
    ) -> Result<State, ActorProcessingErr> {
        Ok(State { arguments, leadership: None, promotions: VecDeque::new() })
    }

    async fn handle(
        &self,
        _: ActorRef<RoleMessage>,
        message: RoleMessage,
        state: &mut State,
    ) -> Result<(), ActorProcessingErr> {
        let owner = state.arguments.owner.get().ok_or("the broker got a message before it was wired up")?;
        let leadership = state.leadership.get_or_insert_with(|| owner.new_leadership());
        let mut on = |event, done| owner.on(leadership, event, done);
        let requested = |request: &PromotionRequest| {
            let PromotionRequest { despite_master, despite_others, .. } = *request;
            Event::PromotionRequested { despite_master, despite_others }
        };
        let mut ended = match message {
            RoleMessage::Report { event, done } => on(event, done),
            RoleMessage::Promote(request) if owner.is_member() && !request.is_elected => {
                let why = "the controllers elect this group's master: ask them, with `metaq broker promote`";
                let _ = request.done.send(Err(NotPromoted::Refused(why.to_owned())));
                None
            }
            RoleMessage::Promote(request) => {
                let ended = if state.promotions.is_empty() { on(requested(&request), None) } else { None };
                state.promotions.push_back(request);
                ended
            }
        };
        while let Some(result) = ended {
            if let Some(request) = state.promotions.pop_front() {
                let _ = request.done.send(result);
            }
            ended = state.promotions.front().and_then(|request| on(requested(request), None));
        }
        Ok(())
    }

    async fn handle_supervisor_evt(
        &self,
        _: ActorRef<RoleMessage>,
        event: SupervisionEvent,
        _: &mut State,
    ) -> Result<(), ActorProcessingErr> {
        if let SupervisionEvent::ActorFailed(_, error) = event {
            // No child is restarted: a broker that cannot trust its log must not respond.
            TaskScope::current().fail(error.to_string());
        }
        Ok(())
    }
}
