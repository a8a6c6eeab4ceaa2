//! Decides what the end of a POP that was forwarded to another master means for the client.

use super::no_message;
use crate::frontend::grpc::places::ConsumeKind;
use crate::frontend::grpc::status::of_response;
use crate::proto::grpc::{Status, code};
use crate::proto::remoting::{self, Reason, response};

#[derive(Clone, Debug)]
pub(crate) enum Event {
    Responded(remoting::Command),
    /// The link to the master could not be opened, or has failed.
    Failed(Status),
    MasterReplaced,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Command {
    /// Deliver the messages of this response.
    Deliver(remoting::Command),
    /// Send the client's lite subscriptions again: the master does not know them.
    Resubscribe,
    Finish(Status),
}

/// A POP at another master.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Forwarded {
    pub kind: ConsumeKind,
    /// The request was handed to the link.
    pub is_sent: bool,
}

impl Forwarded {
    /// Whether the master may have leased messages that nobody gets unless the attempt is repeated.
    pub(crate) fn is_lost(self, event: &Event) -> bool {
        // A relay responds with SYSTEM_ERROR when it loses its master.
        let is_clear = matches!(event, Event::Responded(answer) if answer.code != response::SYSTEM_ERROR);
        self.is_sent && !is_clear && self.kind != ConsumeKind::Lite
    }

    pub(crate) fn on(self, event: Event) -> Command {
        let answer = match event {
            Event::Responded(answer) => answer,
            Event::Failed(status) if status.code != code::HA_NOT_AVAILABLE => return Command::Finish(status),
            // The consumer polls again at once, and that receive goes to the next master.
            Event::Failed(_) | Event::MasterReplaced => return Command::Finish(no_message()),
        };
        match answer.code {
            response::SUCCESS => Command::Deliver(answer),
            response::POLLING_TIMEOUT | response::PULL_NOT_FOUND => Command::Finish(no_message()),
            _ if self.kind == ConsumeKind::Lite && answer.reason() == Some(Reason::LiteNotSubscribed) => {
                Command::Resubscribe
            }
            _ => Command::Finish(of_response(answer)),
        }
    }
}
