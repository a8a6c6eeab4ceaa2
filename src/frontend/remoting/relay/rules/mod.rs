//! Decides what a broker with failover does with the requests of one connection: serve, relay, hold, return or refuse.
//!
//! [`Router`] has a method for each event of the connection. A request gets a [`Verdict`], a change of the broker gets
//! [`ChangeCommand`]s, and each round of the session gets [`Command`]s. All times are monotonic.

pub(super) mod handling;
pub(super) mod messages;
#[cfg(test)]
mod tests;

use std::fmt::Display;
use std::net::SocketAddr;
use std::time::Duration;

use self::handling::{Handling, Kind, Master};
use self::messages::{BrokerState, ChangeCommand, ClientState, Command, Diversion, Facts, LinkState, Refusal, Verdict};
use crate::frontend::remoting::owed::Owed;
use crate::proto::remoting::requests::RelayOpen;
use crate::proto::remoting::{Head, RawFrame, own_request, request, version};

/// The pause after a link has failed. It doubles up to [`PAUSE_MAX`].
const PAUSE_MIN: Duration = Duration::from_millis(25);
const PAUSE_MAX: Duration = Duration::from_millis(400);

/// The kind of peer on a connection. It only moves down this list.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Peer {
    Client,
    /// Another member that relays a client. Its requests are never relayed again.
    Relay,
    /// A relaying member whose requests are returned to it from now on.
    LeavingRelay,
}

/// Whether the broker's current run has seen the client's last heartbeat.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Registration {
    Current,
    Missing,
    /// The heartbeat was replayed in this round of the session. Its handler runs before the next round.
    Replayed,
}

/// The attempts to keep a link to one master.
struct LinkAttempts {
    master: Master,
    /// The pause after the next failure.
    pause: Duration,
    next_at: Duration,
    /// Why the last link failed; `None` once another has opened.
    failure: Option<String>,
}

/// The state machine that routes the requests of one connection.
pub(super) struct Router {
    peer: Peer,
    handling: Handling,
    /// `false` while the broker reopens its store.
    has_run: bool,
    /// Whether to make the client reconnect: this member is cut off, and the service address may lead to one that is
    /// not.
    sends_client_on: bool,
    registration: Registration,
    /// Once a request has needed the master, reads go there too, so that the client sees its own writes.
    has_needed_master: bool,
    link: Option<LinkAttempts>,
}

impl Router {
    /// The router of a new connection. It holds requests until [`Router::on_broker_changed`] is called.
    pub(super) fn new() -> Router {
        Router {
            peer: Peer::Client,
            handling: Handling::Hold,
            has_run: false,
            sends_client_on: false,
            registration: Registration::Current,
            has_needed_master: false,
            link: None,
        }
    }

    pub(super) fn is_from_relay(&self) -> bool {
        self.peer != Peer::Client
    }

    pub(super) fn is_master(&self) -> bool {
        self.handling == Handling::Serve
    }

    /// Whether this member is the master, and nothing has to be done before the next request.
    #[inline]
    pub(super) fn is_direct(&self, facts: &Facts) -> bool {
        self.is_master()
            && self.peer != Peer::LeavingRelay
            && self.registration == Registration::Current
            && !facts.has_held
            && facts.link == LinkState::Closed
    }

    /// The remark for a held request whose wait for a master has ended.
    pub(super) fn why_no_master(&self) -> &str {
        let failure = self.link.as_ref().and_then(|link| link.failure.as_deref());
        failure.unwrap_or("this broker's group has no master now")
    }

    #[inline]
    pub(super) fn on_request(&mut self, head: &Head<'_>, frame: &RawFrame<'_>, facts: &Facts) -> Verdict {
        let kind = Kind::of(head.code);
        let is_direct = self.is_direct(facts);
        match head.code {
            own_request::RELAY_OPEN => return Verdict::OpenRelay,
            own_request::RELAY_LEAVE if self.is_from_relay() => {
                self.peer = Peer::LeavingRelay;
                return Verdict::Close;
            }
            request::HEART_BEAT | request::UNREGISTER_CLIENT if !is_direct => self.registration = Registration::Missing,
            _ => {}
        }
        if !is_direct && self.loses_port(facts) && Owed::of(head, frame).long_poll.is_some() {
            return Verdict::Refuse(Refusal::Stopping);
        }
        if self.sends_client_on && matches!(kind, Kind::Master | Kind::Pull) && !self.is_from_relay() {
            return Verdict::RefuseAndClose(Refusal::CutOff);
        }

        let is_served_here = match kind {
            Kind::Own => true,
            Kind::Master => is_direct,
            Kind::Pull => is_direct || self.serves_pulls_as_slave(facts),
            Kind::Read => is_direct || (self.has_run && !self.has_needed_master),
        };
        if !is_served_here {
            self.has_needed_master = true;
            return Verdict::Divert(self.diversion(head, facts));
        }
        if !self.has_run {
            return Verdict::Refuse(Refusal::Reopening);
        }
        self.has_needed_master |= kind == Kind::Master;
        Verdict::Serve
    }

    fn diversion(&self, head: &Head<'_>, facts: &Facts) -> Diversion {
        let understands_go_away = head.version > version::V5_3_1 && !head.is_oneway();
        if self.peer == Peer::LeavingRelay {
            Diversion::Return
        } else if self.loses_port(facts) && understands_go_away && self.handling.other_master().is_some() {
            Diversion::Refuse(Refusal::GoAway)
        } else if facts.is_memory_full {
            Diversion::Refuse(Refusal::Overload)
        } else if facts.link == LinkState::Usable && !facts.has_held {
            Diversion::Relay
        } else {
            Diversion::Hold
        }
    }

    /// Whether the port is about to close for this client. Java's client can miss the close, and would wait 30 s for a
    /// long poll. So long polls get an error, after which it pauses.
    fn loses_port(&self, facts: &Facts) -> bool {
        facts.is_stopping && !self.is_from_relay()
    }

    fn serves_pulls_as_slave(&self, facts: &Facts) -> bool {
        facts.allows_slave_reads && !self.is_from_relay() && !self.is_master()
    }

    /// Decides on a RELAY_OPEN of an authorized server. Returns the address of the relayed client.
    /// `has_served` says whether the current run has served a request of this connection.
    pub(super) fn on_relay_open(&mut self, head: &Head<'_>, has_served: bool) -> Result<SocketAddr, Refusal> {
        if self.is_from_relay() || self.has_needed_master || has_served {
            return Err(Refusal::NotFirst);
        }
        if matches!(self.handling, Handling::Relay(_)) {
            return Err(Refusal::NotMaster);
        }
        let client = RelayOpen::of(&head.ext).client.ok_or(Refusal::NoClientAddress)?;
        self.peer = Peer::Relay;
        self.registration = Registration::Missing;
        self.has_needed_master = true;
        Ok(client)
    }

    /// The broker's run or standing has changed.
    pub(super) fn on_broker_changed(&mut self, broker: BrokerState) -> Vec<ChangeCommand> {
        self.has_run = broker.has_run;
        self.sends_client_on = broker.has_service_address && broker.is_cut_off;
        self.handling = match broker.handling {
            Handling::Serve if !broker.has_run => Handling::Hold,
            handling => handling,
        };

        let mut out = Vec::new();
        if broker.has_run_changed || !self.is_master() {
            out.push(ChangeCommand::HoldPacedSends);
        }
        if broker.has_run_changed {
            self.registration = Registration::Missing;
            out.push(ChangeCommand::EnterRun);
        }
        let master = self.handling.other_master();
        if self.link.take_if(|link| Some(&link.master) != master).is_some() {
            out.push(ChangeCommand::LeaveLink);
        }
        if self.peer == Peer::Relay && master.is_some() {
            self.peer = Peer::LeavingRelay;
        }
        out
    }

    /// The session polls the connection for responses. The commands move the held requests on to the current master.
    pub(super) fn on_round(&mut self, facts: &Facts, client: ClientState, now: Duration) -> Vec<Command> {
        let mut out = Vec::new();
        if self.registration == Registration::Replayed {
            self.registration = Registration::Current;
            out.push(Command::RepeatRound);
        }
        if self.is_from_relay() && !self.is_master() && client.is_closed {
            self.peer = Peer::LeavingRelay;
        }
        if self.peer == Peer::LeavingRelay {
            if facts.has_held {
                out.push(Command::ReturnHeld);
            }
            return out;
        }

        if self.registration == Registration::Missing && (self.is_master() || self.serves_pulls_as_slave(facts)) {
            self.registration = Registration::Current;
            out.extend([Command::ReplayHeartbeat, Command::RepeatRound]);
        } else if self.is_master() && facts.has_held && facts.link == LinkState::Closed {
            out.push(Command::ServeHeld);
        }

        // An idle client with a heartbeat needs a link too, for the master's requests to it.
        let needs_link = facts.has_held || (client.has_heartbeat && !client.is_closed);
        match facts.link {
            LinkState::Closed if needs_link => out.extend(self.open_link(now)),
            LinkState::Usable => {
                if facts.has_held {
                    out.push(Command::RelayHeld);
                }
                if self.loses_port(facts) {
                    out.push(Command::EndLongPolls);
                }
            }
            LinkState::Closed | LinkState::Changing => {}
        }
        out
    }

    fn open_link(&mut self, now: Duration) -> Option<Command> {
        let master = self.handling.other_master()?;
        debug_assert!(!self.is_from_relay(), "a relayed request takes no second hop");
        let first = || LinkAttempts { master: master.clone(), pause: PAUSE_MIN, next_at: now, failure: None };
        let link = self.link.get_or_insert_with(first);
        if now < link.next_at {
            Some(Command::WakeAt(link.next_at))
        } else {
            Some(Command::OpenLink { address: master.address.clone() })
        }
    }

    /// [`Command::ReplayHeartbeat`] has passed a heartbeat to the current run.
    pub(super) fn on_heartbeat_replayed(&mut self) {
        self.registration = Registration::Replayed;
    }

    pub(super) fn on_link_opened(&mut self) {
        if let Some(link) = &mut self.link {
            link.failure = None;
        }
    }

    /// The link could not be opened, or has ended.
    pub(super) fn on_link_failed(&mut self, error: impl Display, now: Duration) {
        if let Some(link) = &mut self.link {
            link.failure = Some(format!("cannot reach the master at {}: {error}", link.master.address));
            link.next_at = now + link.pause;
            link.pause = PAUSE_MAX.min(2 * link.pause);
        }
    }
}
