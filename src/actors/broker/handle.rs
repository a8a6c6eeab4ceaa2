//! The messages of the `Broker` actor, for its children and for operations.

use tokio::sync::oneshot;

use crate::actors::address::{Address, Stopping};
use crate::ha::leadership::Event;
use crate::proto::PhysicalOffset;

pub(crate) enum RoleMessage {
    /// Something has happened that may change the role.
    Report {
        event: Event,
        /// Notified when what follows from the event has taken effect.
        done: Option<oneshot::Sender<()>>,
    },
    /// Become the master.
    Promote(PromotionRequest),
}

pub(crate) struct PromotionRequest {
    /// Although NameServers name a master.
    pub despite_master: bool,
    /// Although other slaves do not respond, or have more of the log.
    pub despite_others: bool,
    /// The controllers want it, not an operator.
    pub is_elected: bool,
    pub done: oneshot::Sender<Result<Promoted, String>>,
}

/// A broker that has become the master.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Promoted {
    /// Its epoch.
    pub epoch: i64,
    /// Where its log ended then.
    pub end: PhysicalOffset,
}

pub(crate) type RoleHandle = Address<RoleMessage>;

impl RoleHandle {
    /// Reports an event and does not wait.
    pub(super) fn notify(&self, event: Event) {
        self.tell(RoleMessage::Report { event, done: None });
    }

    /// Reports an event. When this returns, the role shows what follows from it and from all earlier reports.
    pub(crate) async fn report(&self, event: Event) -> Result<(), Stopping> {
        self.ask(|done| RoleMessage::Report { event, done: Some(done) }).await
    }

    /// Makes this slave the master. After an error it is a slave as before.
    pub(crate) async fn promote(&self, despite_master: bool, despite_others: bool) -> Result<Promoted, String> {
        let request = |done| PromotionRequest { despite_master, despite_others, is_elected: false, done };
        self.ask(|done| RoleMessage::Promote(request(done))).await?
    }

    /// The same for a member that the controllers have elected.
    pub(crate) async fn take_over(&self) -> Result<Promoted, String> {
        let request = |done| PromotionRequest { despite_master: true, despite_others: true, is_elected: true, done };
        self.ask(|done| RoleMessage::Promote(request(done))).await?
    }
}
