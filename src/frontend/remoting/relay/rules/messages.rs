//! What goes into a [`Router`](super::Router), and what comes out.

use std::time::Duration;

use super::handling::Handling;
use crate::broker::BrokerError;
use crate::frontend::remoting::responses::refusal;
use crate::proto::remoting::{Response, response};

/// What the connection and the member look like at a request, or at the start of a round.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Facts {
    /// Earlier requests of this connection are held, and no later one may overtake them.
    pub has_held: bool,
    pub link: LinkState,
    /// The member has another master, and is about to close its port.
    pub is_stopping: bool,
    /// The held and relayed requests of all connections have used up their memory.
    pub is_memory_full: bool,
    /// The setting `slaveReadEnable`; `false` while the store is closed. It matters only to pulls and rounds at a slave.
    pub allows_slave_reads: bool,
}

/// The state of the connection's link to the master.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum LinkState {
    #[default]
    Closed,
    /// The link is being opened or closed, and takes no requests.
    Changing,
    Usable,
}

/// The broker as its connections see it.
#[derive(Clone, Debug)]
pub(crate) struct BrokerState {
    pub handling: Handling,
    /// `false` while the broker reopens its store.
    pub has_run: bool,
    /// A run has begun or ended since the connection last looked.
    pub has_run_changed: bool,
    pub is_cut_off: bool,
    pub has_service_address: bool,
}

/// What a round of the session finds of the client.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ClientState {
    /// The connection is closing.
    pub is_closed: bool,
    /// A recent heartbeat of the client is stored.
    pub has_heartbeat: bool,
}

/// What a connection does when the broker has changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ChangeCommand {
    /// Hold the sends that wait for their user's rate, so that they go to the next master.
    HoldPacedSends,
    /// Serve later requests in the broker's current run.
    EnterRun,
    /// Close the link, after the former master's last responses.
    LeaveLink,
}

/// What a connection does in a round of its session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Command {
    /// Pass the client's last heartbeat to the current run.
    ReplayHeartbeat,
    /// Poll the connection again without waiting.
    RepeatRound,
    /// Serve the held requests at this broker.
    ServeHeld,
    /// Send the held requests over the link.
    RelayHeld,
    /// Send the held requests back to the member that has relayed them.
    ReturnHeld,
    /// Open a link to the master at this address.
    OpenLink { address: String },
    /// Fail the relayed long polls with [`Refusal::Stopping`].
    EndLongPolls,
    /// Begin another round no later than this.
    WakeAt(Duration),
}

/// What to do with one request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    Serve,
    /// The request needs a master, and this broker cannot serve it now.
    Divert(Diversion),
    Refuse(Refusal),
    RefuseAndClose(Refusal),
    /// Authorize the peer as a server, then ask [`Router::on_relay_open`](super::Router::on_relay_open).
    OpenRelay,
    /// Close the connection after its last responses.
    Close,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Diversion {
    /// Send the request over the link.
    Relay,
    /// Keep the request until a master can take it.
    Hold,
    /// Send the request, after the held ones, back to the member that has relayed it.
    Return,
    Refuse(Refusal),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Refusal {
    Reopening,
    CutOff,
    Overload,
    /// A long poll at a member that is about to close its port.
    Stopping,
    /// GO_AWAY tells a client that the port will close, and that its request had no effect.
    GoAway,
    /// RELAY_OPEN on a connection that has had other requests.
    NotFirst,
    /// RELAY_OPEN at a member that has another master.
    NotMaster,
    /// RELAY_OPEN without the relayed client's address.
    NoClientAddress,
}

impl Refusal {
    pub(crate) fn response(self) -> Response {
        const STOPPING: &str = "this broker is stopping and is not the master";
        let remark = match self {
            Refusal::Overload => return refusal(&BrokerError::Overload),
            Refusal::GoAway => return Response::error(response::GO_AWAY, STOPPING),
            Refusal::Stopping => STOPPING,
            Refusal::Reopening => "the broker is reopening its store",
            Refusal::CutOff => "this broker is cut off from its group",
            Refusal::NotFirst => "RELAY_OPEN must be the first request of its connection",
            Refusal::NotMaster => "this broker is not the master",
            Refusal::NoClientAddress => "the field clientAddr must be IP:PORT",
        };
        Response::error(response::SYSTEM_ERROR, remark)
    }
}
