//! A client's remoting connections to other masters.
//!
//! Each client has its own, so that the master sees one member for it and sends its back-checks there. A request is signed
//! with the client's credentials, never with the broker's: the master checks it as if the client had sent it. Each takes a
//! slot among the process's client connections.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::{Either, select};
use parking_lot::Mutex;

use super::client::Client;
use super::places::{self, Master};
use super::status::of_response;
use super::{detours, lite, relays};
use crate::access::Caller;
use crate::env::{Millis, Party};
use crate::frontend::Backend;
use crate::frontend::remoting::relay::HOLD;
use crate::frontend::remoting::responses::ReplyTo;
use crate::net::{CallError, ConnectionHandle, Output, OwnedConnection, Request, Service, admission, serve_dialed};
use crate::proto::grpc::handles::TransactionHandle;
use crate::proto::grpc::{Status, code};
use crate::proto::remoting::requests::{CheckTransactionState, NotifyUnsubscribeLite};
use crate::proto::remoting::{Command, Head, RawFrame, own_request, request, response};

/// How long a master may take to respond to a request that writes nothing.
pub(super) const SHORT_LIMIT_MS: u64 = 2_000;
/// How long a master may take to respond to a request that waits for the disk and for slaves.
pub(super) const WRITE_LIMIT_MS: u64 = 15_000;
const CONNECT_LIMIT: Duration = Duration::from_secs(1);
/// How long a master counts as unreachable after a failed attempt to connect.
const CONNECT_AGAIN_MS: u64 = 2_000;
/// The timeout of a liveness probe.
const SIGN_OF_LIFE_LIMIT: Duration = Duration::from_millis(500);

/// How long a request waits for its response before the path to its master is tested.
const WAY_DOUBTED_AFTER: Duration = Duration::from_secs(1);

/// A client's links, by broker name.
#[derive(Default)]
pub(super) struct Links(Mutex<BTreeMap<String, Arc<tokio::sync::Mutex<Slot>>>>);

#[derive(Default)]
struct Slot {
    master: String,
    /// The address to connect to: the master's, or that of a slave on a detour.
    address: String,
    link: Option<Arc<Link>>,
    failed: Option<(Millis, Status)>,
}

/// A client's connection to one master. It closes once its last request has ended and it has left its slot.
pub(super) struct Link {
    connection: OwnedConnection,
    master: Master,
    /// The address that the link is connected to.
    address: String,
    /// Whether a request has timed out or was abandoned. A master that lost power leaves the connection open and
    /// silent.
    is_suspect: AtomicBool,
    /// The number of sends without a response, whether or not a caller still waits for it.
    unanswered_sends: AtomicUsize,
}

impl Drop for Link {
    fn drop(&mut self) {
        if *self.is_suspect.get_mut() || *self.unanswered_sends.get_mut() > 0 {
            self.connection.reset();
        }
    }
}

impl Links {
    /// Removes and returns the open links. Later requests open new ones.
    pub(super) async fn take_all(&self) -> Vec<Arc<Link>> {
        let slots = std::mem::take(&mut *self.0.lock());
        let mut links = Vec::new();
        for slot in slots.into_values() {
            links.extend(slot.lock().await.link.take());
        }
        links
    }

    /// Gives up the direct link to `master`, if there is one.
    pub(super) fn give_up_direct(&self, master: &Master) {
        let Some(slot) = self.0.lock().get(&master.name).cloned() else { return };
        // Whoever holds the slot is about to make a request, which tests the path itself.
        let Ok(slot) = slot.try_lock() else { return };
        if let Some(link) = slot.link.as_ref().filter(|link| link.address == master.address) {
            link.give_up();
        }
    }
}

/// Sends a client's requests to other masters. A client's calls can come from several addresses, so this holds the
/// caller of one call.
#[derive(Clone)]
pub(super) struct Forwarder {
    pub client: Arc<Client>,
    pub caller: Caller,
}

impl Client {
    /// A forwarder for the broker's background work between the client's calls.
    pub(super) fn forwarder(self: &Arc<Self>) -> Forwarder {
        Forwarder { client: Arc::clone(self), caller: self.caller().unwrap_or_else(|| Caller::trusted(self.peer)) }
    }

    /// The user or address to which the client's links are accounted.
    fn party(&self) -> Party {
        let user = self.caller().and_then(|caller| caller.name().map(Arc::from));
        user.map_or(Party::Address(self.peer.ip().to_canonical()), Party::User)
    }

    /// Returns the link to a master, connecting if needed. After an error, nothing was sent.
    pub(super) async fn link(self: &Arc<Self>, master: &Master) -> Result<Arc<Link>, Status> {
        let name = &master.name;
        let address = &self.backend.grpc.detours.address_for(master);
        if *address != master.address {
            detours::test_soon(&self.backend, master);
        }
        let node = &self.backend.node;
        let slot = Arc::clone(self.links.0.lock().entry(name.clone()).or_default());
        let mut slot = slot.lock().await;
        if slot.master != master.address || slot.address != *address {
            let begins_detour = slot.master == master.address && slot.address == master.address;
            match &slot.link {
                Some(link) if begins_detour => link.give_up(),
                _ => {}
            }
            *slot = Slot { master: master.address.clone(), address: address.clone(), ..Slot::default() };
        }
        match &*slot {
            Slot { link: Some(link), .. }
                if !link.connection.is_closed() && !link.is_suspect.load(Ordering::Relaxed) =>
            {
                return Ok(Arc::clone(link));
            }
            Slot { failed: Some((at, status)), .. } if node.now().since(*at) < CONNECT_AGAIN_MS => {
                return Err(status.clone());
            }
            _ => {}
        }
        if let Some(link) = slot.link.take() {
            link.give_up();
        }
        let relay = Arc::new(Relay { client: Arc::downgrade(self), broker_name: name.clone() });
        match admission::forwarding(&node.env, self.party(), node.env.connect_within(address, CONNECT_LIMIT)).await {
            Ok(stream) => {
                let connection = OwnedConnection(serve_dialed(&node.env, stream, address, relay));
                let link = Link {
                    connection,
                    master: master.clone(),
                    address: address.clone(),
                    is_suspect: false.into(),
                    unanswered_sends: 0.into(),
                };
                Ok(Arc::clone(slot.link.insert(Arc::new(link))))
            }
            // The master is not at fault, so other clients do not avoid it.
            Err(error) if error.kind() == io::ErrorKind::QuotaExceeded => {
                Err(Status::refusal(code::TOO_MANY_REQUESTS, format!("cannot connect to broker {name}: {error}")))
            }
            Err(error) => {
                let status =
                    Status::refusal(code::PROXY_TIMEOUT, format!("cannot reach broker {name} at {address}: {error}"));
                self.backend.grpc.avoided.on_silence(name, node.now());
                detours::test_soon(&self.backend, master);
                slot.failed = Some((node.now(), status.clone()));
                Err(status)
            }
        }
    }
}

impl Forwarder {
    /// Forwards a request, and returns the response if it is a success.
    pub(super) async fn ask(&self, master: &Master, command: Command, limit_ms: u64) -> Result<Command, Status> {
        successful(self.client.link(master).await?.call(self, command, limit_ms).await?)
    }

    fn signed(&self, command: Command) -> Request {
        let command = Command { language: self.client.language, ..command };
        Request::forwarded(self.caller.forwarded(&self.client.backend.node.env, command))
    }
}

pub(super) fn successful(response: Command) -> Result<Command, Status> {
    match response.code {
        response::SUCCESS => Ok(response),
        _ => Err(of_response(response)),
    }
}

/// The status for a response of another broker that cannot be read.
pub(super) fn unreadable(error: impl std::fmt::Display) -> Status {
    Status::refusal(code::INTERNAL_SERVER_ERROR, format!("the response of another broker cannot be read: {error}"))
}

impl Link {
    /// Sends a request and waits for its response. Requests are sent in the order in which their futures are first
    /// polled.
    pub(super) async fn call(&self, by: &Forwarder, command: Command, limit_ms: u64) -> Result<Command, Status> {
        let backend = &*by.client.backend;
        let until = backend.node.env.clock.monotonic() + Duration::from_millis(limit_ms);
        let name = &self.master.name;
        let sends = usize::from(command.code == request::SEND_MESSAGE_V2);
        self.unanswered_sends.fetch_add(sends, Ordering::Relaxed);
        let response = pin!(self.connection.call_until(by.signed(command), until));
        let ended = select(Box::pin(self.given_up(backend)), Box::pin(self.bypassed(&by.client.backend)));
        let Either::Left((response, _)) = select(response, ended).await else {
            self.give_up();
            let why =
                format!("the master of broker {name} has changed, or the way to it; the request may have taken effect");
            return Err(Status::refusal(code::HA_NOT_AVAILABLE, why));
        };
        if !matches!(response, Err(CallError::TimedOut)) {
            self.unanswered_sends.fetch_sub(sends, Ordering::Relaxed);
        }
        response.map_err(|error| {
            if error == CallError::TimedOut {
                self.give_up();
                backend.grpc.avoided.on_silence(name, backend.node.now());
            }
            let code = if error == CallError::Busy { code::TOO_MANY_REQUESTS } else { code::PROXY_TIMEOUT };
            Status::refusal(code, format!("broker {name} did not respond: {error}"))
        })
    }

    /// Makes later requests use a new link. A send still in flight here must not arrive after them, so it causes a
    /// reset.
    fn give_up(&self) {
        self.is_suspect.store(true, Ordering::Relaxed);
        if self.unanswered_sends.load(Ordering::Relaxed) > 0 {
            self.connection.reset();
        }
    }

    /// Completes when no more responses are expected. After a switch-over, the old master still relays the requests
    /// that it has held.
    async fn given_up(&self, backend: &Backend) {
        places::replaced(backend, &self.master).await;
        if self.shows_life(backend).await {
            backend.node.env.clock.sleep(HOLD).await;
        }
    }

    /// Completes when new links take another path to the master.
    async fn bypassed(&self, backend: &Arc<Backend>) {
        if backend.node.failover.is_none() {
            return std::future::pending().await;
        }
        loop {
            backend.node.env.clock.sleep(WAY_DOUBTED_AFTER).await;
            detours::test_soon(backend, &self.master);
            if backend.grpc.detours.address_for(&self.master) != self.address {
                return;
            }
        }
    }

    /// Whether the master responds at once, with whatever code.
    pub(super) async fn shows_life(&self, backend: &Backend) -> bool {
        let clock = &*backend.node.env.clock;
        let question = Command::request(own_request::GET_STANDING);
        let lives = self.connection.call(clock, question, SIGN_OF_LIFE_LIMIT).await.is_ok();
        self.is_suspect.fetch_or(!lives, Ordering::Relaxed);
        lives
    }

    /// Sends a request whose outcome does not matter.
    pub(super) fn tell(&self, by: &Forwarder, command: Command) {
        let _ = self.connection.send_one_way(by.signed(command.oneway()));
    }
}

/// Passes a master's back-checks and lite displacements, and the requests of admin tools, on to the client.
struct Relay {
    client: Weak<Client>,
    broker_name: String,
}

impl Service for Relay {
    type Connection = ();

    fn connected(&self, _: ConnectionHandle, _: SocketAddr) {}

    fn request(&self, _: &mut (), head: &Head<'_>, frame: &RawFrame<'_>, output: &mut Output) -> Result<(), String> {
        let Some(client) = self.client.upgrade() else { return Ok(()) };
        if head.code == request::NOTIFY_UNSUBSCRIBE_LITE {
            // If this fails, the master repeats the notice.
            let _ = NotifyUnsubscribeLite::decode(&head.ext).map(|notice| lite::displaced(&client, &notice.lite_topic));
        } else if head.code != request::CHECK_TRANSACTION_STATE {
            // Other one-way requests, such as notices about the group, mean nothing to a POP consumer.
            if !head.is_oneway() {
                let reply = ReplyTo::new(head, frame);
                let command = Command::of(head, frame);
                output.hold(Box::pin(async move { reply.answer(relays::answer(client, command).await) }));
            }
        } else if let Ok(check) = CheckTransactionState::decode(&head.ext) {
            let handle = TransactionHandle {
                broker_name: &self.broker_name,
                queue_offset: check.tran_state_table_offset,
                position: check.commit_log_offset,
                id: check.transaction_id.as_deref().or(check.msg_id.as_deref()).unwrap_or_default(),
            };
            // If this fails, the master repeats the back-check.
            let _ = client.check_transaction(handle, frame.body);
        }
        Ok(())
    }

    fn submit(&self, _: &mut (), _: &mut Output) {}

    fn disconnected(&self, _: ()) {}
}
