//! A command's network, which records its requests and lets a mishap strike at one of them.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::task::{Context, Poll, Waker, ready};

use futures::channel::oneshot;
use futures::future::BoxFuture;
use metaq::env::{Listener, Net, Stream};
use metaq::proto::remoting::{Command, frame, own_request, request};
use parking_lot::{Mutex, MutexGuard};

use crate::interruptions::Mishap;

/// A request whose name begins so changes nothing that outlasts its connection. Any other counts as a change.
const READS: &[&str] = &[
    "GET_",
    "QUERY_",
    "VIEW_",
    "SEARCH_",
    "CHECK_",
    "PROBE_",
    "PULL_",
    "AUTH_GET_",
    "AUTH_LIST_",
    "HEART_BEAT",
    "UNREGISTER_CLIENT",
];

/// Where a request stands in its run. How often a command polls varies, so reads count from the last change.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Position {
    /// The changes up to and including this request.
    pub changes: u64,
    /// The reads since the last of them; 0 for the change itself.
    pub reads: u64,
}

/// The request at which a mishap has struck.
pub(super) struct Struck {
    pub request: &'static str,
    pub host: IpAddr,
}

#[derive(Default)]
struct State {
    /// Each change, and the last read of each stretch of reads.
    points: Vec<Position>,
    armed: Option<(Position, Mishap, oneshot::Sender<Struck>)>,
    /// The tasks that wait while the command is held.
    held: Option<Vec<Waker>>,
}

#[derive(Clone)]
pub(super) struct Tap {
    net: Arc<dyn Net>,
    state: Arc<Mutex<State>>,
}

impl Tap {
    pub fn new(net: Arc<dyn Net>) -> Tap {
        Tap { net, state: Arc::default() }
    }

    /// Strikes at the first request from `position` on. For an end or a stale send, it holds the command there.
    pub fn arm(&self, position: Position, mishap: Mishap) -> oneshot::Receiver<Struck> {
        let (strike, struck) = oneshot::channel();
        self.state().armed = Some((position, mishap, strike));
        struck
    }

    pub fn release(&self) {
        let held = self.state().held.take();
        held.into_iter().flatten().for_each(Waker::wake);
    }

    pub fn points(&self) -> Vec<Position> {
        self.state().points.clone()
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    fn poll_released(&self, cx: &Context<'_>) -> Poll<()> {
        let mut state = self.state();
        let Some(held) = &mut state.held else { return Poll::Ready(()) };
        held.push(cx.waker().clone());
        Poll::Pending
    }

    /// Returns the mishap that strikes at this request.
    fn on_request(&self, code: i32, host: IpAddr) -> Option<Mishap> {
        let name = request::name(code).or(own_request::name(code)).unwrap_or("an unknown request");
        let mut state = self.state();
        let last = state.points.last().copied().unwrap_or_default();
        let position = match READS.iter().any(|start| name.starts_with(*start)) {
            true => Position { reads: last.reads + 1, ..last },
            false => Position { changes: last.changes + 1, reads: 0 },
        };
        if position.reads > 1 {
            state.points.pop();
        }
        state.points.push(position);

        let (_, mishap, strike) = state.armed.take_if(|(from, ..)| *from <= position)?;
        if matches!(mishap, Mishap::End | Mishap::StaleSend) {
            state.held = Some(Vec::new());
        }
        let _ = strike.send(Struck { request: name, host });
        Some(mishap)
    }
}

impl Net for Tap {
    fn listen(&self, address: SocketAddr) -> BoxFuture<'_, io::Result<Box<dyn Listener>>> {
        self.net.listen(address)
    }

    fn own_address(&self) -> IpAddr {
        self.net.own_address()
    }

    fn resolve<'a>(&'a self, host: &'a str) -> BoxFuture<'a, io::Result<Vec<IpAddr>>> {
        self.net.resolve(host)
    }

    fn connect<'a>(&'a self, address: &'a str) -> BoxFuture<'a, io::Result<Box<dyn Stream>>> {
        Box::pin(async move {
            let stream = self.net.connect(address).await?;
            let tapped = Tapped { stream, tap: self.clone(), written: Vec::new(), loses_response: false };
            Ok(Box::new(tapped) as Box<dyn Stream>)
        })
    }
}

struct Tapped {
    stream: Box<dyn Stream>,
    tap: Tap,
    /// The part of the current frame that is written.
    written: Vec<u8>,
    loses_response: bool,
}

impl Stream for Tapped {
    fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.stream.peer_addr()
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.stream.local_addr()
    }

    fn reset_on_drop(&mut self) {
        self.stream.reset_on_drop();
    }

    fn poll_read(&mut self, cx: &mut Context<'_>, into: &mut [u8]) -> Poll<io::Result<usize>> {
        ready!(self.tap.poll_released(cx));
        let read = ready!(self.stream.poll_read(cx, into));
        Poll::Ready(if self.loses_response { Err(io::ErrorKind::ConnectionReset.into()) } else { read })
    }

    /// Writes one frame at most, so that a mishap can come between any two.
    fn poll_write(&mut self, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        ready!(self.tap.poll_released(cx));
        let offered = [&self.written[..], bytes].concat();
        let whole = frame::next(&offered).map_err(io::Error::other)?;
        let rest = whole.as_ref().map_or(bytes.len(), |whole| whole.len - self.written.len());
        let len = ready!(self.stream.poll_write(cx, &bytes[..rest]))?;
        self.written.extend_from_slice(&bytes[..len]);
        if let Some(whole) = whole.filter(|_| len == rest) {
            self.written.clear();
            let command = Command::decode(&whole).map_err(io::Error::other)?;
            if !command.is_response() {
                let mishap = self.tap.on_request(command.code, self.stream.peer_addr()?.ip());
                self.loses_response |= mishap == Some(Mishap::LostResponse);
            }
        }
        Poll::Ready(Ok(len))
    }

    fn poll_shutdown(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.stream.poll_shutdown(cx)
    }
}
