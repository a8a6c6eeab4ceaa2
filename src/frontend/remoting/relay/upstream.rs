//! Opens, polls and closes a client's link to the master.

use std::io;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::future::BoxFuture;

use super::held::Request;
use super::link::Link;
use super::rules::messages::LinkState;
use crate::net::{Charge, ConnectionHandle};

enum State {
    Closed,
    Opening(BoxFuture<'static, io::Result<Link>>),
    Open(Box<Link>),
}

/// The result of polling an [`Upstream`].
pub(super) enum Polled {
    Idle,
    /// Frames have moved over the link.
    Moved,
    Opened,
    NotOpened(io::Error),
    /// The link has ended. `returned` has the requests that the master has handed back.
    Ended {
        error: io::Error,
        returned: Vec<Request>,
    },
}

pub(super) struct Upstream {
    state: State,
    responses: Charge,
}

impl Upstream {
    /// Creates a closed upstream. `responses` is its share of the memory for unwritten responses.
    pub(super) fn new(responses: Charge) -> Upstream {
        Upstream { state: State::Closed, responses }
    }

    pub(super) fn state(&self) -> LinkState {
        match &self.state {
            State::Closed => LinkState::Closed,
            State::Open(link) if !link.is_leaving() => LinkState::Usable,
            State::Open(_) | State::Opening(_) => LinkState::Changing,
        }
    }

    pub(super) fn link(&self) -> Option<&Link> {
        match &self.state {
            State::Open(link) => Some(link),
            State::Closed | State::Opening(_) => None,
        }
    }

    /// The link, for a command that the router gives only with [`LinkState::Usable`].
    pub(super) fn usable_link(&mut self) -> &mut Link {
        match &mut self.state {
            State::Open(link) if !link.is_leaving() => link,
            _ => unreachable!("the router relays only over a usable link"),
        }
    }

    pub(super) fn open(&mut self, opening: BoxFuture<'static, io::Result<Link>>) {
        self.state = State::Opening(opening);
    }

    /// Starts closing the link.
    pub(super) fn leave(&mut self, now: Duration) {
        match &mut self.state {
            State::Open(link) => link.leave(now),
            State::Closed | State::Opening(_) => self.state = State::Closed,
        }
    }

    /// Polls the link, and appends the responses for the client to `out`.
    pub(super) fn poll(
        &mut self,
        cx: &mut Context<'_>,
        now: Duration,
        client: &ConnectionHandle,
        out: &mut Vec<u8>,
    ) -> Polled {
        match &mut self.state {
            State::Closed => Polled::Idle,
            State::Opening(opening) => match opening.as_mut().poll(cx) {
                Poll::Pending => Polled::Idle,
                Poll::Ready(Ok(link)) => {
                    self.state = State::Open(Box::new(link));
                    Polled::Opened
                }
                Poll::Ready(Err(error)) => {
                    self.close();
                    Polled::NotOpened(error)
                }
            },
            State::Open(link) => {
                let error = match link.poll(cx, now, client, out, &mut self.responses) {
                    Ok(_) if link.deadline().is_some_and(|deadline| deadline <= now) => io::ErrorKind::TimedOut.into(),
                    Ok(true) => return Polled::Moved,
                    Ok(false) => return Polled::Idle,
                    Err(error) => error,
                };
                let returned = link.end(out);
                self.close();
                Polled::Ended { error, returned }
            }
        }
    }

    fn close(&mut self) {
        self.responses.set(0);
        self.state = State::Closed;
    }
}
