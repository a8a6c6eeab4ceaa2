//! One client connection at a broker with failover. Each request is served locally, relayed to the master, held until
//! there is one, or returned.

use std::net::SocketAddr;
use std::sync::atomic::Ordering;
use std::task::Context;
use std::time::Duration;

use futures::future::BoxFuture;

use super::handling::{Handling, Kind, HOLD};
use super::held::{put, requests_in, Held, Introduction, Request};
use super::link::{put_signal, Link, CLIENT_ADDRESS, OUTPUT_BYTES_MAX, TAKES_PROBES};
use super::local::Local;
use super::upstream::Upstream;
use super::MemberService;
use crate::actors::failover::Standing;
use crate::broker::BrokerError;
use crate::env::Subscriber;
use crate::frontend::callers::Callers;
use crate::frontend::remoting::owed::Owed;
use crate::frontend::remoting::responses::{refusal, ReplyTo};
use crate::frontend::remoting::service::callers_of;
use crate::net::{Charge, ConnectionHandle, Output};
use crate::proto::remoting::{own_request, request, response, version, Head, RawFrame, Response};

/// The bytes of one client's held or relayed requests above which no more are read.
const REQUEST_BYTES_MAX: usize = 4 << 20;
const REOPENING: &str = "the broker is reopening its store";
const CUT_OFF: &str = "this broker is cut off from its group";
const STOPPING: &str = "this broker is stopping and is not the master";

/// The kind of peer on a connection.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Origin {
    Client,
    /// Another member that relays a client. Its requests are never relayed again.
    Relay,
    /// A relaying member whose requests are returned to it from now on.
    RelayThatLeaves,
}

pub(crate) struct MemberConnection {
    pub(super) handle: ConnectionHandle,
    /// The client's address, also behind a relay.
    peer: SocketAddr,
    origin: Origin,
    standing: Subscriber<Standing>,
    /// The value of [`MemberService::runs`] at the last refresh.
    runs_seen: Option<u64>,
    handling: Handling,
    /// Whether to make the client reconnect: this member is cut off, and the service address may lead to one that is
    /// not.
    sends_client_on: bool,
    pub(super) local: Local,
    /// Accounts the connection for requests that are not served here.
    callers: Callers,
    upstream: Upstream,
    held: Held,
    introduction: Introduction,
    /// Whether the current run has yet to see the client's [`Introduction`].
    is_unknown_here: bool,
    /// Whether the introduction was replayed in this round of the session. Its handlers run before the next round.
    is_being_introduced: bool,
    has_needed_master: bool,
    /// What the relay has added to [`Output::outstanding`].
    counted: usize,
    requests: Charge,
    /// Only for waking when the memory for responses is free again.
    responses: Charge,
    timer: Option<(Duration, BoxFuture<'static, ()>)>,
}

impl MemberConnection {
    pub(super) fn new(member: &MemberService, handle: ConnectionHandle, peer: SocketAddr) -> MemberConnection {
        MemberConnection {
            callers: callers_of(&handle),
            handle,
            peer,
            origin: Origin::Client,
            standing: member.standing.clone(),
            runs_seen: None,
            handling: Handling::Hold,
            sends_client_on: false,
            local: Local::default(),
            upstream: Upstream::new(member.budget.unwritten().charge(0)),
            held: Held::default(),
            introduction: Introduction::new(&member.introductions),
            is_unknown_here: false,
            is_being_introduced: false,
            has_needed_master: false,
            counted: 0,
            requests: member.requests.charge(0),
            responses: member.budget.unwritten().charge(0),
            timer: None,
        }
    }

    pub(super) fn is_from_relay(&self) -> bool {
        self.origin != Origin::Client
    }

    /// Applies a change of run or standing. It runs before each request, so none is served here once the phase has
    /// changed.
    #[inline]
    fn refresh(&mut self, member: &MemberService, output: &mut Output) {
        let runs = Some(member.runs.load(Ordering::Acquire));
        if runs == self.runs_seen && !self.standing.has_changed() {
            return;
        }
        let serves = Handling::of(&self.standing.borrow(), &member.own_address) == Handling::Serve;
        if std::mem::replace(&mut self.runs_seen, runs) != runs || !serves {
            // Sends that wait for their user's rate go to the next master.
            while let Some(bytes) = self.local.pop_waiting(output) {
                for (head, frame) in requests_in(&bytes) {
                    self.held.push(Request::of(&head, &frame), member.now() + HOLD);
                }
            }
        }
        self.is_unknown_here |= self.local.enter(member.run(), output);
        self.handling = match Handling::of(&self.standing.borrow_and_update(), &member.own_address) {
            Handling::Serve if self.local.service().is_none() => Handling::Hold,
            handling => handling,
        };
        let has_service_address =
            self.local.service().is_some_and(|it| !it.node().settings().extra.service_address.is_empty());
        self.sends_client_on = has_service_address && self.standing.borrow().is_cut_off;
        self.upstream.follow(&self.handling, member.now());
        if self.origin == Origin::Relay && matches!(self.handling, Handling::Relay(_)) {
            self.origin = Origin::RelayThatLeaves;
        }
    }

    /// Whether this member is the master, and nothing has to be done before the next request.
    #[inline]
    fn is_direct(&self) -> bool {
        self.handling == Handling::Serve
            && self.origin != Origin::RelayThatLeaves
            && self.held.is_empty()
            && self.upstream.is_closed()
            && !(self.is_unknown_here || self.is_being_introduced)
    }

    /// Whether pulls are served here without the master.
    fn reads_here(&self) -> bool {
        let allows = self.local.service().is_some_and(|service| service.node().settings().config.slave_read_enable);
        allows && self.origin == Origin::Client && self.handling != Handling::Serve
    }

    #[inline]
    pub(super) fn request(
        &mut self,
        member: &MemberService,
        head: &Head<'_>,
        frame: &RawFrame<'_>,
        output: &mut Output,
    ) -> Result<(), String> {
        self.refresh(member, output);
        let kind = Kind::of(head.code);
        let is_direct = self.is_direct();
        match head.code {
            own_request::RELAY_OPEN => {
                let response = self.accept_relay(member, head, frame).err().unwrap_or_else(Response::success);
                ReplyTo::new(head, frame).write(&mut output.bytes, &response);
                return Ok(());
            }
            own_request::RELAY_LEAVE if self.is_from_relay() => {
                self.origin = Origin::RelayThatLeaves;
                self.handle.close();
                return Ok(());
            }
            request::HEART_BEAT | request::UNREGISTER_CLIENT => {
                self.introduction.note(head, frame, member.now());
                self.is_unknown_here |= !is_direct;
            }
            _ => {}
        }
        if !is_direct && self.is_told_to_leave(member) && Owed::of(head, frame).long_poll.is_some() {
            ReplyTo::new(head, frame).write(&mut output.bytes, &Response::error(response::SYSTEM_ERROR, STOPPING));
            return Ok(());
        }
        if self.sends_client_on && matches!(kind, Kind::Master | Kind::Pull) && !self.is_from_relay() {
            member.refuse(head, frame, &Response::error(response::SYSTEM_ERROR, CUT_OFF), &mut output.bytes);
            self.handle.close();
            return Ok(());
        }
        let is_here = match kind {
            Kind::Own => true,
            Kind::Master => is_direct,
            Kind::Pull => is_direct || self.reads_here(),
            Kind::Read => is_direct || !self.has_needed_master && self.local.service().is_some(),
        };
        if !is_here {
            let service = self.local.service().filter(|_| self.callers.is_empty());
            match service.map(|service| service.identify(&mut self.callers, self.peer, head, frame.body)) {
                Some(Err(error)) => {
                    member.refuse(head, frame, &refusal(&error), &mut output.bytes);
                    self.handle.close();
                }
                _ => self.divert(member, head, frame, &mut output.bytes),
            }
        } else if self.local.service().is_none() {
            member.refuse(head, frame, &Response::error(response::SYSTEM_ERROR, REOPENING), &mut output.bytes);
        } else {
            self.has_needed_master |= kind == Kind::Master;
            return self.local.request((&self.handle, self.peer), head, frame, output);
        }
        Ok(())
    }

    /// Handles RELAY_OPEN, which makes this connection another member's link. The error is the response to send.
    fn accept_relay(&mut self, member: &MemberService, head: &Head<'_>, frame: &RawFrame<'_>) -> Result<(), Response> {
        let refused = |remark: &str| Response::error(response::SYSTEM_ERROR, remark);
        let service = self.local.service().ok_or_else(|| refused(REOPENING))?;
        service.admit_server(self.peer, head, frame.body)?;
        if self.is_from_relay() || self.has_needed_master || self.local.has_served() {
            return Err(refused("RELAY_OPEN must be the first request of its connection"));
        }
        if matches!(self.handling, Handling::Relay(_)) {
            return Err(refused("this broker is not the master"));
        }
        let client = head.ext.str(CLIENT_ADDRESS).and_then(|address| address.parse().ok());
        self.peer = client.ok_or_else(|| refused("the field clientAddr must be IP:PORT"))?;
        self.introduction.adopt(frame.body, member.now());
        self.origin = Origin::Relay;
        self.local.is_relayed = true;
        self.local.takes_probes = head.ext.bool(TAKES_PROBES) == Some(true);
        self.is_unknown_here = true;
        self.has_needed_master = true;
        member.relays.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }

    /// Relays, holds, returns or refuses a request that cannot be served here now.
    fn divert(&mut self, member: &MemberService, head: &Head<'_>, frame: &RawFrame<'_>, out: &mut Vec<u8>) {
        let reply = ReplyTo::new(head, frame);
        let now = member.now();
        self.has_needed_master = true;
        if self.origin == Origin::RelayThatLeaves {
            self.return_held(out);
            put_signal(out, own_request::RELAY_RETURN);
            put(out, frame);
        } else if self.is_sent_away(member, head) {
            reply.write(out, &Response::error(response::GO_AWAY, STOPPING));
        } else if self.requests.gauge().is_full() {
            member.refuse(head, frame, &refusal(&BrokerError::Overload), out);
        } else {
            match self.upstream.usable().filter(|_| self.held.is_empty()) {
                Some(link) => link.send(frame, Owed::of(head, frame), now),
                None => self.held.push(Request::of(head, frame), now + HOLD),
            }
        }
    }

    /// Whether to respond with GO_AWAY, which tells a client that supports it that the port will close and its request
    /// had no effect.
    fn is_sent_away(&self, member: &MemberService, head: &Head<'_>) -> bool {
        self.is_told_to_leave(member) && head.version > version::V5_3_1 && !head.is_oneway()
    }

    /// Whether the port is about to close for this client. Java's client can miss the close, and would wait 30 s for a
    /// long poll. So long polls get an error, after which it pauses.
    fn is_told_to_leave(&self, member: &MemberService) -> bool {
        member.is_stopping.load(Ordering::Relaxed) && !self.is_from_relay()
    }

    fn return_held(&mut self, out: &mut Vec<u8>) {
        while let Some(request) = self.held.pop() {
            put_signal(out, own_request::RELAY_RETURN);
            out.extend_from_slice(&request.frame);
        }
    }

    pub(super) fn takes_requests(&self) -> bool {
        self.request_bytes() < REQUEST_BYTES_MAX && self.local.takes_requests()
    }

    fn request_bytes(&self) -> usize {
        self.held.bytes() + self.upstream.link().map_or(0, Link::request_bytes)
    }

    pub(super) fn submit(&mut self, output: &mut Output) {
        self.local.submit(output);
        self.count(output);
    }

    fn count(&mut self, output: &mut Output) {
        let counted = self.held.len() + self.upstream.link().map_or(0, Link::awaited);
        output.outstanding = output.outstanding + counted - std::mem::replace(&mut self.counted, counted);
        self.requests.set(self.request_bytes());
    }

    pub(super) fn answer(&mut self, member: &MemberService, cx: &mut Context<'_>, output: &mut Output) -> bool {
        self.refresh(member, output);
        let mut progress = false;
        if !self.is_direct() {
            progress = self.advance(member, cx, output);
            self.submit(output);
        }
        self.local.answer(cx, output) || progress
    }

    /// Moves the held requests on to the current master, local or remote. Returns whether there was progress.
    fn advance(&mut self, member: &MemberService, cx: &mut Context<'_>, output: &mut Output) -> bool {
        let now = member.now();
        let held_before = self.held.len();
        let mut progress = std::mem::take(&mut self.is_being_introduced);
        if self.is_from_relay() && self.handling != Handling::Serve && self.handle.is_closed() {
            self.origin = Origin::RelayThatLeaves;
        }
        if self.origin == Origin::RelayThatLeaves {
            self.return_held(&mut output.bytes);
            return held_before > 0;
        }
        if self.is_unknown_here && (self.handling == Handling::Serve || self.reads_here()) {
            self.introduce(now, output);
            progress = true;
        } else if self.handling == Handling::Serve && self.upstream.is_closed() {
            self.serve_held(cx, output);
        }
        let opens_from = self.open_link(member, now);
        let is_told_to_leave = self.is_told_to_leave(member);
        if let Some(link) = self.upstream.usable() {
            while let Some(request) = self.held.pop() {
                requests_in(&request.frame).for_each(|(_, frame)| link.send(&frame, request.owed, now));
            }
            if is_told_to_leave {
                link.end_long_polls(&mut output.bytes, &Response::error(response::SYSTEM_ERROR, STOPPING));
            }
        }
        progress |=
            self.upstream.poll(cx, now, &self.handle, &mut self.held, &mut output.bytes).unwrap_or_else(|error| {
                member.log_failure(&error);
                true
            });
        self.refuse_held(member, now, &mut output.bytes);
        let times = [self.held.first_until(), opens_from, self.upstream.link().and_then(Link::deadline)];
        progress | self.poll_timer(member, times.into_iter().flatten().min(), cx) | (self.held.len() != held_before)
    }

    /// Refuses the held requests whose wait for a master ends at `now` or before.
    pub(super) fn refuse_held(&mut self, member: &MemberService, now: Duration, out: &mut Vec<u8>) {
        while let Some(late) = self.held.first_until().filter(|until| *until <= now).and_then(|_| self.held.pop()) {
            let remark = self.upstream.failure.as_deref().unwrap_or("this broker's group has no master now");
            let refusal = Response::error(response::SYSTEM_ERROR, remark);
            requests_in(&late.frame).for_each(|(head, frame)| member.refuse(&head, &frame, &refusal, out));
        }
    }

    /// Replays the client's last heartbeat to the current run.
    fn introduce(&mut self, now: Duration, output: &mut Output) {
        for (head, frame) in requests_in(self.introduction.frames(now)) {
            if head.is_oneway() && matches!(head.code, request::HEART_BEAT | request::UNREGISTER_CLIENT) {
                // A failure leaves the client unknown until its next heartbeat.
                let _ = self.local.request((&self.handle, self.peer), &head, &frame, output);
                self.is_being_introduced = true;
            }
        }
        self.is_unknown_here = false;
    }

    fn serve_held(&mut self, cx: &mut Context<'_>, output: &mut Output) {
        while output.bytes.len() < OUTPUT_BYTES_MAX && !self.responses.poll_full(cx) {
            let Some(request) = self.held.pop() else { return };
            for (head, frame) in requests_in(&request.frame) {
                if self.local.request((&self.handle, self.peer), &head, &frame, output).is_err() {
                    self.handle.close();
                }
            }
        }
    }

    /// Opens a link if one is needed. An idle client with a heartbeat needs one too, for the master's requests to it.
    /// Returns the time of the next attempt, if that has to wait.
    fn open_link(&mut self, member: &MemberService, now: Duration) -> Option<Duration> {
        let (Handling::Relay(master), from) = (&self.handling, self.upstream.opens_from()?) else { return None };
        let introduction = self.introduction.frames(now);
        if self.held.is_empty() && (introduction.is_empty() || self.handle.is_closed()) {
            return None;
        }
        if now < from {
            return Some(from);
        }
        let opening = Link::open(member.env.clone(), master.address.clone(), self.peer, introduction.to_vec());
        self.upstream.open(master, Box::pin(opening));
        None
    }

    /// Arms the timer to wake the session no later than `time`. Returns `true` if the timer has fired.
    fn poll_timer(&mut self, member: &MemberService, time: Option<Duration>, cx: &mut Context<'_>) -> bool {
        if let Some(time) = time.filter(|time| self.timer.as_ref().is_none_or(|(at, _)| time < at)) {
            self.timer = Some((time, member.env.clock.sleep(time.saturating_sub(member.now()))));
        }
        self.timer.take_if(|(_, timer)| timer.as_mut().poll(cx).is_ready()).is_some()
    }
}
