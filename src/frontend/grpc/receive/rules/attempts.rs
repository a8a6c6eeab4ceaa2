//! Orders the attempts of a receive at one master: first the client's [lost ones](super::lost_attempts), then its own.

use std::collections::VecDeque;
use std::net::SocketAddr;

use super::lost_attempts::LostAttempts;
use super::{Source, is_failure};
use crate::env::Millis;
use crate::proto::grpc::Status;

#[derive(Clone, Debug)]
pub(crate) enum Event {
    Began,
    /// The last attempt has delivered messages, or has ended with this status.
    Ended(Result<(), Status>),
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Command {
    /// Receive under this lost attempt's id, without waiting.
    Repeat(String),
    /// Receive as the client has asked.
    AttemptOwn,
    Finish(Result<(), Status>),
}

/// The state machine of one receive at one master.
pub(crate) struct Attempts<'a> {
    source: &'a Source,
    /// The attempt id of the client's request.
    own_id: Option<&'a str>,
    /// The peer address of the client's connection.
    peer: SocketAddr,
    to_repeat: VecDeque<String>,
    /// The lost attempt that is being repeated.
    repeating: Option<String>,
}

impl<'a> Attempts<'a> {
    pub(crate) fn new(source: &'a Source, own_id: Option<&'a str>, peer: SocketAddr) -> Attempts<'a> {
        Attempts { source, own_id, peer, to_repeat: VecDeque::new(), repeating: None }
    }

    /// `lost` is shared by all receives of the client, and `now` is monotonic time.
    pub(crate) fn on(&mut self, event: Event, lost: &mut LostAttempts, now: Millis) -> Command {
        match (event, self.repeating.take()) {
            (Event::Began, _) => {
                lost.forget_other_connections(self.peer);
                self.to_repeat = lost.at(self.source, now).into();
                self.next(lost)
            }
            (Event::Ended(Err(status)), Some(repeated)) => {
                lost.cancel_substitute(self.source, self.own_id, &repeated);
                if !is_failure(&status) {
                    return self.next(lost);
                }
                lost.note(self.source, &repeated, self.peer, now);
                Command::Finish(Err(status))
            }
            (Event::Ended(result), _) => Command::Finish(result),
        }
    }

    fn next(&mut self, lost: &mut LostAttempts) -> Command {
        while let Some(id) = self.to_repeat.pop_front() {
            // Another receive of this client may have taken it meanwhile.
            if lost.take(self.source, &id) {
                lost.substitute(self.source, self.own_id, &id);
                self.repeating = Some(id.clone());
                return Command::Repeat(id);
            }
        }
        Command::AttemptOwn
    }
}
