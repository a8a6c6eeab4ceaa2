//! One client connection at a broker with failover. It carries out what its [`Router`] decides.

use std::net::SocketAddr;
use std::sync::atomic::Ordering;
use std::task::Context;
use std::time::Duration;

use futures::future::BoxFuture;

use super::MemberService;
use super::held::{Held, LastHeartbeat, Request, put, requests_in};
use super::link::{Link, OUTPUT_BYTES_MAX, put_signal};
use super::local::Local;
use super::rules::Router;
use super::rules::handling::{HOLD, Handling, Kind};
use super::rules::messages::{BrokerState, ChangeCommand, ClientState, Command, Diversion, Facts, Refusal, Verdict};
use super::upstream::{Polled, Upstream};
use crate::actors::failover::Standing;
use crate::broker::BrokerError;
use crate::env::Subscriber;
use crate::frontend::callers::Callers;
use crate::frontend::remoting::owed::Owed;
use crate::frontend::remoting::responses::{ReplyTo, refusal};
use crate::frontend::remoting::service::callers_of;
use crate::net::{Charge, ConnectionHandle, Output};
use crate::proto::remoting::{Head, RawFrame, Response, own_request, request, response};

/// The bytes of one client's held or relayed requests above which no more are read.
const REQUEST_BYTES_MAX: usize = 4 << 20;

pub(crate) struct MemberConnection {
    pub(super) router: Router,
    pub(super) local: Local,
    upstream: Upstream,
    held: Held,
    heartbeat: LastHeartbeat,
    standing: Subscriber<Standing>,
    /// The value of [`MemberService::runs`] at the last refresh.
    runs_seen: Option<u64>,
    /// Accounts the connection for requests that are not served here.
    callers: Callers,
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
            router: Router::new(),
            local: Local::new(handle, peer),
            upstream: Upstream::new(member.budget.unwritten().charge(0)),
            held: Held::default(),
            heartbeat: LastHeartbeat::new(&member.heartbeats),
            standing: member.standing.clone(),
            runs_seen: None,
            counted: 0,
            requests: member.requests.charge(0),
            responses: member.budget.unwritten().charge(0),
            timer: None,
        }
    }

    #[inline]
    fn facts(&self, member: &MemberService) -> Facts {
        Facts {
            has_held: !self.held.is_empty(),
            link: self.upstream.state(),
            is_stopping: member.is_stopping.load(Ordering::Relaxed),
            is_memory_full: self.requests.gauge().is_full(),
            allows_slave_reads: false,
        }
    }

    /// Reading the settings takes a lock, so only pulls and rounds ask for this.
    fn allows_slave_reads(&self) -> bool {
        self.local.service().is_some_and(|service| service.node().settings().config.slave_read_enable)
    }

    /// Tells the router of a change of run or standing. It runs before each request, so none is served here once the
    /// phase has changed.
    #[inline]
    fn refresh(&mut self, member: &MemberService, output: &mut Output) {
        let runs = Some(member.runs.load(Ordering::Acquire));
        if runs != self.runs_seen || self.standing.has_changed() {
            self.runs_seen = runs;
            self.follow_broker(member, output);
        }
    }

    fn follow_broker(&mut self, member: &MemberService, output: &mut Output) {
        let run = member.run();
        let has_service_address =
            run.as_ref().is_some_and(|run| !run.service.node().settings().config.service_address.is_empty());
        let standing = self.standing.borrow_and_update();
        let broker = BrokerState {
            handling: Handling::of(&standing, &member.own_address),
            has_run: run.is_some(),
            has_run_changed: !self.local.is_in(run.as_ref()),
            is_cut_off: standing.is_cut_off,
            has_service_address,
        };
        drop(standing);

        let now = member.now();
        for command in self.router.on_broker_changed(broker) {
            match command {
                ChangeCommand::HoldPacedSends => self.hold_paced_sends(now + HOLD, output),
                ChangeCommand::EnterRun => self.local.enter(run.clone(), output),
                ChangeCommand::LeaveLink => self.upstream.leave(now),
            }
        }
    }

    fn hold_paced_sends(&mut self, until: Duration, output: &mut Output) {
        while let Some(bytes) = self.local.pop_waiting(output) {
            for (head, frame) in requests_in(&bytes) {
                self.held.push(Request::of(&head, &frame), until);
            }
        }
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
        if is_registration(head) {
            self.heartbeat.note(head, frame, member.now());
        }
        let allows_slave_reads =
            Kind::of(head.code) == Kind::Pull && !self.router.is_master() && self.allows_slave_reads();
        let facts = Facts { allows_slave_reads, ..self.facts(member) };
        match self.router.on_request(head, frame, &facts) {
            Verdict::Serve => return self.local.request(head, frame, output),
            Verdict::Divert(diversion) => self.divert(member, diversion, head, frame, &mut output.bytes),
            Verdict::Refuse(why) => member.refuse(head, frame, &why.response(), &mut output.bytes),
            Verdict::RefuseAndClose(why) => {
                member.refuse(head, frame, &why.response(), &mut output.bytes);
                self.local.handle.close();
            }
            Verdict::OpenRelay => {
                let response = self.accept_relay(member, head, frame).err().unwrap_or_else(Response::success);
                ReplyTo::new(head, frame).write(&mut output.bytes, &response);
            }
            Verdict::Close => self.local.handle.close(),
        }
        Ok(())
    }

    /// Handles RELAY_OPEN, which makes this connection another member's link. The error is the response to send.
    fn accept_relay(&mut self, member: &MemberService, head: &Head<'_>, frame: &RawFrame<'_>) -> Result<(), Response> {
        let service = self.local.service().ok_or_else(|| Refusal::Reopening.response())?;
        service.admit_server(self.local.peer, head, frame.body)?;
        let client = self.router.on_relay_open(head, self.local.has_served());
        self.local.peer = client.map_err(Refusal::response)?;
        self.local.is_relayed = true;
        self.heartbeat.adopt(frame.body, member.now());
        member.relays.fetch_add(1, Ordering::Relaxed);
        Ok(())
    }

    fn divert(
        &mut self,
        member: &MemberService,
        diversion: Diversion,
        head: &Head<'_>,
        frame: &RawFrame<'_>,
        out: &mut Vec<u8>,
    ) {
        if let Err(error) = self.identify(head, frame) {
            member.refuse(head, frame, &refusal(&error), out);
            self.local.handle.close();
            return;
        }
        match diversion {
            Diversion::Relay => self.upstream.usable_link().send(frame, Owed::of(head, frame), member.now()),
            Diversion::Hold => self.held.push(Request::of(head, frame), member.now() + HOLD),
            Diversion::Return => {
                self.return_held(out);
                put_signal(out, own_request::RELAY_RETURN);
                put(out, frame);
            }
            Diversion::Refuse(why) => member.refuse(head, frame, &why.response(), out),
        }
    }

    /// Counts the connection against its user's limits at this member, although the master serves its requests.
    fn identify(&mut self, head: &Head<'_>, frame: &RawFrame<'_>) -> Result<(), BrokerError> {
        match self.local.service() {
            Some(service) if self.callers.is_empty() => {
                service.identify(&mut self.callers, self.local.peer, head, frame.body)
            }
            _ => Ok(()),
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
        let counted = self.held.len() + self.upstream.link().map_or(0, Link::awaited);
        output.outstanding = output.outstanding + counted - std::mem::replace(&mut self.counted, counted);
        self.requests.set(self.request_bytes());
    }

    pub(super) fn answer(&mut self, member: &MemberService, cx: &mut Context<'_>, output: &mut Output) -> bool {
        self.refresh(member, output);
        let facts = self.facts(member);
        let mut has_progress = false;
        if !self.router.is_direct(&facts) {
            let facts = Facts { allows_slave_reads: self.allows_slave_reads(), ..facts };
            has_progress = self.run_round(member, facts, cx, output);
            self.submit(output);
        }
        self.local.answer(cx, output) || has_progress
    }

    /// Moves the held requests on, polls the link, and arms the timer. Returns whether there was progress.
    fn run_round(&mut self, member: &MemberService, facts: Facts, cx: &mut Context<'_>, output: &mut Output) -> bool {
        let now = member.now();
        let held_before = self.held.len();
        let mut has_progress = false;
        let mut wake_at = None;

        let client = ClientState {
            is_closed: self.local.handle.is_closed(),
            has_heartbeat: !self.heartbeat.frames(now).is_empty(),
        };
        for command in self.router.on_round(&facts, client, now) {
            match command {
                Command::ReplayHeartbeat => self.replay_heartbeat(now, output),
                Command::RepeatRound => has_progress = true,
                Command::ServeHeld => self.serve_held(cx, output),
                Command::RelayHeld => self.relay_held(now),
                Command::ReturnHeld => self.return_held(&mut output.bytes),
                Command::OpenLink { address } => {
                    let heartbeat = self.heartbeat.frames(now).to_vec();
                    self.upstream.open(Box::pin(Link::open(member.env.clone(), address, self.local.peer, heartbeat)));
                }
                Command::EndLongPolls => {
                    self.upstream.usable_link().end_long_polls(&mut output.bytes, &Refusal::Stopping.response())
                }
                Command::WakeAt(time) => wake_at = Some(time),
            }
        }

        has_progress |= self.poll_link(member, now, cx, &mut output.bytes);
        self.refuse_held(member, now, &mut output.bytes);
        let times = [self.held.first_until(), wake_at, self.upstream.link().and_then(Link::deadline)];
        has_progress |= self.poll_timer(member, times.into_iter().flatten().min(), cx);
        has_progress || self.held.len() != held_before
    }

    fn replay_heartbeat(&mut self, now: Duration, output: &mut Output) {
        for (head, frame) in requests_in(self.heartbeat.frames(now)) {
            if head.is_oneway() && is_registration(&head) {
                // A failure leaves the client unknown until its next heartbeat.
                let _ = self.local.request(&head, &frame, output);
                self.router.on_heartbeat_replayed();
            }
        }
    }

    fn serve_held(&mut self, cx: &mut Context<'_>, output: &mut Output) {
        while output.bytes.len() < OUTPUT_BYTES_MAX && !self.responses.poll_full(cx) {
            let Some(request) = self.held.pop() else { return };
            for (head, frame) in requests_in(&request.frame) {
                if self.local.request(&head, &frame, output).is_err() {
                    self.local.handle.close();
                }
            }
        }
    }

    fn relay_held(&mut self, now: Duration) {
        let link = self.upstream.usable_link();
        while let Some(request) = self.held.pop() {
            for (_, frame) in requests_in(&request.frame) {
                link.send(&frame, request.owed, now);
            }
        }
    }

    fn return_held(&mut self, out: &mut Vec<u8>) {
        while let Some(request) = self.held.pop() {
            put_signal(out, own_request::RELAY_RETURN);
            out.extend_from_slice(&request.frame);
        }
    }

    /// Refuses the held requests whose wait for a master ends at `now` or before.
    pub(super) fn refuse_held(&mut self, member: &MemberService, now: Duration, out: &mut Vec<u8>) {
        while let Some(late) = self.held.pop_due(now) {
            let refusal = Response::error(response::SYSTEM_ERROR, self.router.why_no_master());
            for (head, frame) in requests_in(&late.frame) {
                member.refuse(&head, &frame, &refusal, out);
            }
        }
    }

    /// Returns whether there was progress.
    fn poll_link(&mut self, member: &MemberService, now: Duration, cx: &mut Context<'_>, out: &mut Vec<u8>) -> bool {
        match self.upstream.poll(cx, now, &self.local.handle, out) {
            Polled::Idle => return false,
            Polled::Moved => {}
            Polled::Opened => self.router.on_link_opened(),
            Polled::NotOpened(error) => {
                member.log_failure(&error);
                self.router.on_link_failed(&error, now);
            }
            Polled::Ended { error, returned } => {
                self.held.put_back(returned, now + HOLD);
                self.router.on_link_failed(&error, now);
            }
        }
        true
    }

    /// Arms the timer to wake the session no later than `time`. Returns `true` if the timer has fired.
    fn poll_timer(&mut self, member: &MemberService, time: Option<Duration>, cx: &mut Context<'_>) -> bool {
        if let Some(time) = time.filter(|time| self.timer.as_ref().is_none_or(|(at, _)| time < at)) {
            self.timer = Some((time, member.env.clock.sleep(time.saturating_sub(member.now()))));
        }
        self.timer.take_if(|(_, timer)| timer.as_mut().poll(cx).is_ready()).is_some()
    }
}

fn is_registration(head: &Head<'_>) -> bool {
    matches!(head.code, request::HEART_BEAT | request::UNREGISTER_CLIENT)
}
