//! Keeps a client's relay connection pointed at the current master.

use std::io;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::future::BoxFuture;

use super::handling::{Handling, Master, HOLD};
use super::held::Held;
use super::link::Link;
use crate::net::{Charge, ConnectionHandle};

/// The pause after a link has failed. It doubles up to [`PAUSE_MAX`].
const PAUSE_MIN: Duration = Duration::from_millis(25);
const PAUSE_MAX: Duration = Duration::from_millis(400);

enum State {
    Closed,
    Opening(BoxFuture<'static, io::Result<Link>>),
    Open(Box<Link>),
}

pub(super) struct Upstream {
    state: State,
    /// The master of the link, or of the last failure.
    master: Option<Master>,
    pause: Duration,
    opens_from: Duration,
    /// Why that master could not be used.
    pub failure: Option<String>,
    responses: Charge,
}

impl Upstream {
    /// Creates a closed upstream. `responses` is its share of the memory for unwritten responses.
    pub(super) fn new(responses: Charge) -> Upstream {
        let pause = PAUSE_MIN;
        let opens_from = Duration::ZERO;
        Upstream { state: State::Closed, master: None, pause, opens_from, failure: None, responses }
    }

    pub(super) fn is_closed(&self) -> bool {
        matches!(self.state, State::Closed)
    }

    pub(super) fn link(&self) -> Option<&Link> {
        match &self.state {
            State::Open(link) => Some(link),
            State::Closed | State::Opening(_) => None,
        }
    }

    /// The link, if it takes requests.
    pub(super) fn usable(&mut self) -> Option<&mut Link> {
        match &mut self.state {
            State::Open(link) if !link.is_leaving() => Some(link),
            _ => None,
        }
    }

    /// Starts closing the link, unless `handling` still names its master.
    pub(super) fn follow(&mut self, handling: &Handling, now: Duration) {
        if matches!(handling, Handling::Relay(master) if Some(master) == self.master.as_ref()) {
            return;
        }
        self.master = None;
        self.failure = None;
        self.pause = PAUSE_MIN;
        self.opens_from = Duration::ZERO;
        match &mut self.state {
            State::Open(link) => link.leave(now),
            State::Closed | State::Opening(_) => self.state = State::Closed,
        }
    }

    /// When a link may be opened; `None` while there is one.
    pub(super) fn opens_from(&self) -> Option<Duration> {
        self.is_closed().then_some(self.opens_from)
    }

    pub(super) fn open(&mut self, master: &Master, opening: BoxFuture<'static, io::Result<Link>>) {
        self.master = Some(master.clone());
        self.state = State::Opening(opening);
    }

    /// Polls the link, and returns whether there was progress. The error says why a link could not be opened.
    pub(super) fn poll(
        &mut self,
        cx: &mut Context<'_>,
        now: Duration,
        client: &ConnectionHandle,
        held: &mut Held,
        out: &mut Vec<u8>,
    ) -> io::Result<bool> {
        match &mut self.state {
            State::Closed => return Ok(false),
            State::Opening(opening) => match opening.as_mut().poll(cx) {
                Poll::Pending => return Ok(false),
                Poll::Ready(Ok(link)) => (self.state, self.failure) = (State::Open(Box::new(link)), None),
                Poll::Ready(Err(error)) => {
                    self.close(&error, now);
                    return Err(error);
                }
            },
            State::Open(link) => {
                let error = match link.poll(cx, now, client, out, &mut self.responses) {
                    Ok(_) if link.deadline().is_some_and(|deadline| deadline <= now) => io::ErrorKind::TimedOut.into(),
                    Ok(progress) => return Ok(progress),
                    Err(error) => error,
                };
                if let State::Open(link) = self.close(&error, now) {
                    held.put_back(link.end(out), now + HOLD);
                }
            }
        }
        Ok(true)
    }

    fn close(&mut self, error: &io::Error, now: Duration) -> State {
        if let Some(master) = &self.master {
            self.failure = Some(format!("cannot reach the master at {}: {error}", master.address));
            self.opens_from = now + self.pause;
            self.pause = PAUSE_MAX.min(2 * self.pause);
        }
        self.responses.set(0);
        std::mem::replace(&mut self.state, State::Closed)
    }
}
