//! The messages and the handle of the `Broker` actor, which is in [`super::role`].

use tokio::sync::oneshot;

use crate::actors::address::{Address, Stopping};
use crate::ha::leadership::{Event, NotPromoted};
use crate::proto::PhysicalOffset;

/// Messages of the `Broker` actor.
pub(crate) enum RoleMessage {
    /// An event that may change the broker's role, such as a NameServer's response or the end of a promotion step.
    Report {
        event: Event,
        /// Notified once the event has taken effect.
        done: Option<oneshot::Sender<()>>,
    },
    /// Promotes this broker to master.
    Promote(PromotionRequest),
}

/// A request to become the master, from an operator or after an election.
pub(crate) struct PromotionRequest {
    /// Promote even if a master is still registered with the NameServers.
    pub despite_master: bool,
    /// Promote even if other slaves do not respond, or have a newer log.
    pub despite_others: bool,
    /// Whether the controllers have elected this broker. With automatic failover, any other request is refused.
    pub is_elected: bool,
    /// Gets the result once the broker accepts sends, or the promotion has failed.
    pub done: oneshot::Sender<Result<Promoted, NotPromoted>>,
}

/// The result of a successful promotion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Promoted {
    /// The epoch that the new master has begun.
    pub epoch: i64,
    /// The end of the commit log at the promotion.
    pub end: PhysicalOffset,
}

pub(crate) type RoleHandle = Address<RoleMessage>;

impl RoleHandle {
    /// Reports an event and does not wait.
    pub(super) fn notify(&self, event: Event) {
        self.tell(RoleMessage::Report { event, done: None });
    }

    /// Reports an event, and waits until the role reflects it and all earlier events.
    pub(crate) async fn report(&self, event: Event) -> Result<(), Stopping> {
        self.ask(|done| RoleMessage::Report { event, done: Some(done) }).await
    }

    /// Promotes this slave to master for an operator. After an error it is still a slave.
    pub(crate) async fn promote(&self, despite_master: bool, despite_others: bool) -> Result<Promoted, NotPromoted> {
        let request = |done| PromotionRequest { despite_master, despite_others, is_elected: false, done };
        self.ask(|done| RoleMessage::Promote(request(done))).await?
    }

    /// Promotes this slave to master after the controllers have elected it.
    pub(crate) async fn take_over(&self) -> Result<Promoted, NotPromoted> {
        let request = |done| PromotionRequest { despite_master: true, despite_others: true, is_elected: true, done };
        self.ask(|done| RoleMessage::Promote(request(done))).await?
    }
}

impl From<Stopping> for NotPromoted {
    fn from(stopping: Stopping) -> NotPromoted {
        NotPromoted::Refused(stopping.to_string())
    }
}
