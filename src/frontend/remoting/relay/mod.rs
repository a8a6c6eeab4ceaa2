//! The relay: with automatic failover, a slave forwards clients' remoting requests to the master. See
//! docs/internals/replication.md.
//!
//! Clients keep a stale route for up to 30 s after an election, and the relay serves them meanwhile. Their connections
//! stay open while the broker reopens its store.
//!
//! A new master serves each connection's last heartbeat first. But a client that connects anew may pull before its next
//! heartbeat. If Java's client pulls by tags, it gets all tags, and compares them itself. For SQL filters and other
//! languages, the master keeps each group's subscriptions for two minutes, and slaves copy them. Without one, the pull
//! is refused until the heartbeat.
//!
//! A member that stops while another is the master goes on for a moment. Clients that understand `GO_AWAY` get it, and
//! older ones are still relayed. Requests that are still held when their client disconnects are dropped, even one-way
//! requests.

mod connection;
pub(super) mod held;
mod link;
mod local;
mod rules;
mod upstream;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};
use std::task::Context;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::mpsc;

use self::connection::MemberConnection;
use self::local::Run;
pub(crate) use self::rules::handling::{HOLD, Handling};
use super::responses::ReplyTo;
use super::send::{is_one_way_send, reason_of};
use super::service::{BrokerService, has_short_response};
use super::stop_notice::NOTICE;
use crate::actors::failover::{Failover, Standing};
use crate::broker::admin::losses::Losses;
use crate::env::{ConnectionId, Env, LogLimit, Pass, Retry, Subscriber, spawn};
use crate::frontend::Backend;
use crate::net::{Budget, ConnectionHandle, Entrance, Gauge, Output, Service, SessionThreads};
use crate::ops::send::note_lost_one_way;
use crate::proto::remoting::{Head, RawFrame, Response};

/// Memory for the last heartbeats of all clients.
const HEARTBEAT_BYTES_MAX: usize = 64 << 20;
/// How long a stopping member waits, after the [`NOTICE`], for other members to close their links.
const LEAVE_LIMIT: Duration = Duration::from_millis(500);
const LOG_EVERY: Duration = Duration::from_secs(10);

/// Serves the connections of one member, through all of its runs.
pub(crate) struct MemberService {
    env: Env,
    own_address: String,
    standing: Subscriber<Standing>,
    /// The current run, and a sender that closes when the last session has left it.
    run: Mutex<Option<(Arc<Run>, mpsc::Sender<()>)>>,
    /// Counts the changes of `run`.
    runs: AtomicU64,
    connections: Mutex<BTreeMap<ConnectionId, ConnectionHandle>>,
    /// How many connections are links from other members.
    relays: AtomicUsize,
    is_stopping: AtomicBool,
    budget: Arc<Budget>,
    /// Requests that are held, or on their way to the master.
    requests: Arc<Gauge>,
    /// The last heartbeats of all clients.
    heartbeats: Arc<Gauge>,
    threads: Arc<SessionThreads>,
    entrance: Option<Arc<Entrance>>,
    logged: Mutex<LogLimit<()>>,
    losses: Arc<Losses>,
}

impl MemberService {
    /// Creates the service, with `backend` as its first run.
    pub(crate) fn start(backend: &Arc<Backend>, failover: &Failover, threads: Arc<SessionThreads>) -> Arc<Self> {
        let node = &backend.node;
        let service = Arc::new(MemberService {
            env: node.env.clone(),
            own_address: node.route_address(),
            standing: failover.watch(),
            run: Mutex::default(),
            runs: AtomicU64::new(0),
            connections: Mutex::default(),
            relays: AtomicUsize::new(0),
            is_stopping: AtomicBool::new(false),
            budget: BrokerService::budget_of(node),
            requests: Gauge::new(node.settings().config.in_flight_bytes_per_broker),
            heartbeats: Gauge::new(HEARTBEAT_BYTES_MAX),
            threads,
            entrance: node.entrance.clone(),
            logged: Mutex::new(LogLimit::new(LOG_EVERY)),
            losses: Arc::clone(&failover.losses),
        });
        service.attach(backend);
        spawn(wake_at_changes(Arc::downgrade(&service), failover.watch()));
        service
    }

    pub(crate) fn shared_budget(&self) -> Arc<Budget> {
        Arc::clone(&self.budget)
    }

    /// Starts serving with `backend` as the new run.
    pub(crate) fn attach(&self, backend: &Arc<Backend>) {
        let service = Arc::new(BrokerService::of_run(Arc::clone(backend), self.shared_budget()));
        let (left, _entered) = mpsc::channel(1);
        self.replace_run(Some((Arc::new(Run { service, _entered }), left)));
    }

    /// Ends the current run, and returns once no session can start work in it.
    pub(crate) async fn detach(&self) {
        if let Some(left) = self.replace_run(None) {
            left.closed().await;
        }
    }

    fn replace_run(&self, run: Option<(Arc<Run>, mpsc::Sender<()>)>) -> Option<mpsc::Sender<()>> {
        let old = std::mem::replace(&mut *self.run.lock(), run);
        self.runs.fetch_add(1, Ordering::Release);
        self.wake_all();
        let (old, left) = old?;
        old.service.end_run();
        Some(left)
    }

    /// Ends the long polls, and gives clients and relays a moment to switch to the master, if that is another member.
    /// Call it before the ports close.
    pub(crate) async fn give_notice(&self) {
        if self.connections.lock().is_empty() {
            return;
        }
        self.is_stopping.store(true, Ordering::Relaxed);
        let has_other_master = matches!(self.handling(), Handling::Relay(_));
        match self.run() {
            Some(run) if has_other_master => run.service.end_run(),
            Some(run) => run.service.end_polls(),
            None => {}
        }
        self.wake_all();
        self.env.clock.sleep(NOTICE).await;
        let have_left = || !has_other_master || self.relays.load(Ordering::Relaxed) == 0;
        Retry::every(&self.env.clock, Duration::from_millis(20)).within(LEAVE_LIMIT).until(have_left).await;
    }

    fn handling(&self) -> Handling {
        Handling::of(&self.standing.borrow(), &self.own_address)
    }

    fn run(&self) -> Option<Arc<Run>> {
        self.run.lock().as_ref().map(|(run, _)| Arc::clone(run))
    }

    fn wake_all(&self) {
        for connection in self.connections.lock().values() {
            connection.wake();
        }
    }

    fn now(&self) -> Duration {
        self.env.clock.monotonic()
    }

    /// Refuses a request that this member can neither serve nor relay. A one-way send is counted as lost, without its
    /// producer group, since its signature is unchecked.
    fn refuse(&self, head: &Head<'_>, frame: &RawFrame<'_>, refusal: &Response, out: &mut Vec<u8>) {
        if is_one_way_send(head) {
            note_lost_one_way(&self.losses, "", &reason_of(refusal), self.env.clock.monotonic_ms());
        }
        ReplyTo::new(head, frame).write(out, refusal);
    }

    fn log_failure(&self, error: &std::io::Error) {
        if let Some(Pass { held_back }) = self.logged.lock().pass((), self.env.clock.monotonic_ms()) {
            tracing::warn!(error = error.to_string(), held_back, "cannot relay a client to the master");
        }
    }
}

/// Wakes all sessions whenever the standing changes, so that they need not each watch it.
async fn wake_at_changes(service: Weak<MemberService>, mut standing: Subscriber<Standing>) {
    while standing.changed_or_ended().await {
        let Some(service) = service.upgrade() else { return };
        service.wake_all();
    }
}

impl Service for MemberService {
    type Connection = MemberConnection;

    const UNREAD_BYTES_MAX: usize = BrokerService::UNREAD_BYTES_MAX;

    fn has_short_response(&self, code: i32) -> bool {
        has_short_response(code)
    }

    fn budget(&self) -> Option<Arc<Budget>> {
        Some(self.shared_budget())
    }

    fn threads(&self) -> Option<&SessionThreads> {
        Some(&self.threads)
    }

    fn entrance(&self) -> Option<&Arc<Entrance>> {
        self.entrance.as_ref()
    }

    fn connected(&self, handle: ConnectionHandle, peer: SocketAddr) -> MemberConnection {
        self.connections.lock().insert(handle.id(), handle.clone());
        MemberConnection::new(self, handle, peer)
    }

    fn takes_requests(&self, connection: &MemberConnection) -> bool {
        connection.takes_requests()
    }

    fn request(
        &self,
        connection: &mut MemberConnection,
        head: &Head<'_>,
        frame: &RawFrame<'_>,
        output: &mut Output,
    ) -> Result<(), String> {
        connection.request(self, head, frame, output)
    }

    fn submit(&self, connection: &mut MemberConnection, output: &mut Output) {
        connection.submit(output);
    }

    fn answer(&self, connection: &mut MemberConnection, cx: &mut Context<'_>, output: &mut Output) -> bool {
        connection.answer(self, cx, output)
    }

    fn disconnected(&self, mut connection: MemberConnection) {
        connection.refuse_held(self, Duration::MAX, &mut Vec::new());
        self.connections.lock().remove(&connection.local.handle.id());
        self.relays.fetch_sub(usize::from(connection.router.is_from_relay()), Ordering::Relaxed);
        connection.local.disconnected();
    }
}
