//! The connection to the master that carries one client's frames. The client's session polls it.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::task::{Context, Poll};
use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::{FuturesUnordered, StreamExt};

use super::held::{ENTRY_BYTES, Request, put};
use crate::env::{Env, Party, Stream};
use crate::frontend::remoting::link_probes::PROBE;
use crate::frontend::remoting::owed::Owed;
use crate::frontend::remoting::responses::ReplyTo;
use crate::net::{self, Charge, ConnectionHandle};
use crate::proto::remoting::requests::RelayOpen;
use crate::proto::remoting::{Command, Head, RawFrame, Response, Serialization, frame, own_request, response};

/// Bytes in a client's buffer above which nothing more is fetched for it.
pub(super) const OUTPUT_BYTES_MAX: usize = 1 << 20;

/// How long connecting and RELAY_OPEN may take together.
const OPEN_LIMIT: Duration = Duration::from_secs(2);
/// How long a former master gets to send its last responses, and to return what it has not served.
const LEAVE_LIMIT: Duration = Duration::from_millis(250);
/// A master that has an outstanding request and sends nothing for this long counts as unreachable.
const SILENCE_MAX: Duration = Duration::from_secs(30);
/// How long a client may take to respond to a request of the master, which itself waits 10 s at most.
const CALL_LIMIT: Duration = Duration::from_secs(15);
/// Maximum number of the master's requests that wait for one client.
const CALLS_MAX: usize = 1024;
const READ_BYTES: usize = 64 << 10;

thread_local! {
    static READ_BUFFER: RefCell<Vec<u8>> = RefCell::new(vec![0; READ_BYTES]);
}

/// Appends a one-way request that has only a code.
pub(super) fn put_signal(out: &mut Vec<u8>, code: i32) {
    Command::request(code).oneway().encode(Serialization::Json, out).expect("a bare request fits a frame");
}

pub(super) struct Link {
    stream: Box<dyn Stream>,
    unwritten: Vec<u8>,
    written: usize,
    /// Bytes read from the master and not yet passed on.
    partial: Vec<u8>,
    /// The client's requests that are outstanding at the master, by `opaque`.
    sent: BTreeMap<i32, Owed>,
    /// How many requests in `sent` are not long polls.
    awaited: usize,
    /// The master's requests at the client. Each yields the frame of its response.
    calls: FuturesUnordered<BoxFuture<'static, Vec<u8>>>,
    /// Whether the next frame is a request of the client that the master returns.
    is_returning: bool,
    returned: Vec<Request>,
    /// When the master last sent something, or the link began to wait for it.
    heard: Duration,
    /// When a link that is being closed ends at the latest.
    leaves_by: Option<Duration>,
}

impl Link {
    /// Connects, and waits for the master to accept the link. No request of the client is sent before that: a server
    /// that does not know RELAY_OPEN would grant it the rights of this member's address.
    pub(super) async fn open(env: Env, address: String, client: SocketAddr, heartbeat: Vec<u8>) -> io::Result<Link> {
        let header = RelayOpen { client: Some(client), takes_probes: true };
        let mut open = Command::request(own_request::RELAY_OPEN).with_ext(&header);
        open.body = heartbeat;
        if let Some(credentials) = env.identity.as_ref().and_then(|identity| identity.credentials()) {
            open = open.signed(&credentials);
        }
        let opened = pin!(async {
            let party = Party::Address(client.ip().to_canonical());
            let mut link = Link::over(net::admission::forwarding(&env, party, env.connect(&address)).await?);
            open.encode(Serialization::Json, &mut link.unwritten).map_err(io::Error::other)?;
            let answer = poll_fn(|cx| link.poll_first(cx)).await?;
            match answer.code {
                response::SUCCESS if answer.is_response() => Ok(link),
                code => Err(io::Error::other(format!("{} (code {code})", answer.remark.unwrap_or_default()))),
            }
        });
        env.clock.timeout(OPEN_LIMIT, opened).await.unwrap_or_else(|| Err(io::ErrorKind::TimedOut.into()))
    }

    fn over(stream: Box<dyn Stream>) -> Link {
        Link {
            stream,
            unwritten: Default::default(),
            written: 0,
            partial: Default::default(),
            sent: Default::default(),
            awaited: 0,
            calls: Default::default(),
            is_returning: false,
            returned: Default::default(),
            heard: Default::default(),
            leaves_by: None,
        }
    }

    fn poll_first(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<Command>> {
        self.write(cx)?;
        loop {
            if let Some(frame) = frame::next(&self.partial).map_err(io::Error::other)? {
                let command = Command::decode(&frame).map_err(io::Error::other);
                let len = frame.len;
                self.partial.drain(..len);
                return Poll::Ready(command);
            }
            if !self.read(cx)? {
                return Poll::Pending;
            }
        }
    }

    /// Queues a request of the client.
    pub(super) fn send(&mut self, frame: &RawFrame<'_>, owed: Owed, now: Duration) {
        if !self.is_waiting() {
            self.heard = now;
        }
        put(&mut self.unwritten, frame);
        if !owed.reply.oneway {
            self.settle(owed.reply.opaque);
            self.awaited += usize::from(owed.long_poll.is_none());
            self.sent.insert(owed.reply.opaque, owed);
        }
    }

    fn settle(&mut self, opaque: i32) {
        self.awaited -= usize::from(self.sent.remove(&opaque).is_some_and(|owed| owed.long_poll.is_none()));
    }

    /// Asks the master to return what it has not served, and to close the link after its last responses.
    pub(super) fn leave(&mut self, now: Duration) {
        if self.leaves_by.is_none() {
            self.leaves_by = Some(now + LEAVE_LIMIT);
            self.calls.clear();
            put_signal(&mut self.unwritten, own_request::RELAY_LEAVE);
        }
    }

    /// Ends the long polls that are outstanding at the master, by sending `response` to the client.
    pub(super) fn end_long_polls(&mut self, out: &mut Vec<u8>, response: &Response) {
        self.sent.retain(|_, owed| {
            if owed.long_poll.is_some() {
                owed.reply.write(out, response);
            }
            owed.long_poll.is_none()
        });
    }

    pub(super) fn is_leaving(&self) -> bool {
        self.leaves_by.is_some()
    }

    fn is_waiting(&self) -> bool {
        self.awaited > 0 || !self.unwritten.is_empty()
    }

    /// When the link times out, unless there is progress before.
    pub(super) fn deadline(&self) -> Option<Duration> {
        self.leaves_by.or(self.is_waiting().then(|| self.heard + SILENCE_MAX))
    }

    /// The number of requests that a session must wait for before it closes.
    pub(super) fn awaited(&self) -> usize {
        self.awaited + self.returned.len()
    }

    /// Memory that the client's requests take here.
    pub(super) fn request_bytes(&self) -> usize {
        let returned: usize = self.returned.iter().map(|request| request.frame.len()).sum();
        self.unwritten.len() + returned + self.sent.len() * ENTRY_BYTES
    }

    /// Moves frames in both directions, and returns whether any moved. A partly received frame is charged to
    /// `responses`.
    pub(super) fn poll(
        &mut self,
        cx: &mut Context<'_>,
        now: Duration,
        client: &ConnectionHandle,
        out: &mut Vec<u8>,
        responses: &mut Charge,
    ) -> io::Result<bool> {
        let mut progress = self.pass_on(now, client, out)?;
        // A partly read frame is always finished; otherwise the partial frames of all links could deadlock the budget.
        if out.len() >= OUTPUT_BYTES_MAX || self.partial.is_empty() && responses.poll_full(cx) {
            self.heard = now;
        } else if self.read(cx)? {
            progress = true;
            self.heard = now;
            self.pass_on(now, client, out)?;
        }
        responses.set(frame::announced_len(&self.partial).ok().flatten().unwrap_or(0));
        while let Poll::Ready(Some(response)) = self.calls.poll_next_unpin(cx) {
            self.unwritten.extend_from_slice(&response);
        }
        match self.write(cx) {
            // Defer a write error until the responses that have arrived are read.
            Err(_) if progress => Ok(true),
            wrote => Ok(wrote? || progress),
        }
    }

    fn write(&mut self, cx: &mut Context<'_>) -> io::Result<bool> {
        let before = self.written;
        while self.written < self.unwritten.len() {
            match self.stream.poll_write(cx, &self.unwritten[self.written..])? {
                Poll::Ready(0) => return Err(io::ErrorKind::WriteZero.into()),
                Poll::Ready(bytes) => self.written += bytes,
                Poll::Pending => break,
            }
        }
        let wrote = self.written > before;
        if wrote && self.written >= self.unwritten.len() / 2 {
            self.unwritten = self.unwritten[std::mem::take(&mut self.written)..].to_vec();
        }
        Ok(wrote)
    }

    fn read(&mut self, cx: &mut Context<'_>) -> io::Result<bool> {
        READ_BUFFER.with_borrow_mut(|buffer| match self.stream.poll_read(cx, buffer)? {
            Poll::Ready(0) => Err(io::Error::other("the master closed the connection")),
            Poll::Ready(bytes) => {
                self.partial.extend_from_slice(&buffer[..bytes]);
                Ok(true)
            }
            Poll::Pending => Ok(false),
        })
    }

    /// Handles the complete frames that were read.
    fn pass_on(&mut self, now: Duration, client: &ConnectionHandle, out: &mut Vec<u8>) -> io::Result<bool> {
        let bytes = std::mem::take(&mut self.partial);
        let mut used = 0;
        while let Some(frame) = frame::next(&bytes[used..]).map_err(io::Error::other)? {
            used += frame.len;
            let head = Head::parse(frame.serialization, frame.header).map_err(io::Error::other)?;
            if std::mem::take(&mut self.is_returning) {
                if !head.is_oneway() {
                    self.settle(head.opaque);
                }
                self.returned.push(Request::of(&head, &frame));
            } else if head.is_response() {
                self.settle(head.opaque);
                put(out, &frame);
            } else if head.code == own_request::RELAY_RETURN {
                self.is_returning = true;
                self.leave(now);
            } else if head.code == PROBE {
                if !self.is_leaving() {
                    ReplyTo::new(&head, &frame).write(&mut self.unwritten, &Response::success());
                }
            } else {
                self.ask(client, Command::of(&head, &frame), frame.serialization, now);
            }
        }
        self.partial = if used == 0 { bytes } else { bytes[used..].to_vec() };
        Ok(used > 0)
    }

    /// Passes a request of the master to the client. If that fails, the master times out.
    fn ask(&mut self, client: &ConnectionHandle, command: Command, serialization: Serialization, now: Duration) {
        let opaque = command.opaque;
        let is_oneway = command.is_oneway();
        let request = net::Request::forwarded(command);
        if is_oneway {
            let _ = client.send_one_way(request);
        } else if self.calls.len() < CALLS_MAX && !self.is_leaving() {
            let client = client.clone();
            self.calls.push(Box::pin(async move {
                let mut frame = Vec::new();
                if let Ok(response) = client.call_until(request, now + CALL_LIMIT).await {
                    let _ = Command { opaque, ..response }.encode(serialization, &mut frame);
                }
                frame
            }));
        }
    }

    /// Sends fallback responses for the requests still outstanding at the master. Returns the requests that the master
    /// has handed back.
    pub(super) fn end(&mut self, out: &mut Vec<u8>) -> Vec<Request> {
        self.stream.reset_on_drop();
        for owed in std::mem::take(&mut self.sent).into_values() {
            owed.reply.write(out, &owed.stand_in("the master was lost; the request may have taken effect"));
        }
        std::mem::take(&mut self.returned)
    }
}

impl Drop for Link {
    /// Resets a link with outstanding requests: the client repeats those elsewhere, so they must not arrive later.
    fn drop(&mut self) {
        if self.awaited > 0 {
            self.stream.reset_on_drop();
        }
    }
}
