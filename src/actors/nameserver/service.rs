//! The NameServer's front end: applies flow control and access control to each request, and passes it to the
//! `NameServerActor` or the controller.

use std::future::Future;
use std::net::SocketAddr;
use std::sync::Arc;

use futures::FutureExt;
use ractor::ActorRef;
use tokio::sync::oneshot;

use super::guard::{Guard, Verdict};
use super::shedder::Shedder;
use super::{NameServerMessage, Reply, Request, StandbySource};
use crate::access::requests::is_between_servers;
use crate::actors::controller::apache;
use crate::actors::controller::{ControllerHandle, service as controller_service};
use crate::actors::security::Security;
use crate::broker::flow::{ByteBudget, Permit, SessionFlow};
use crate::config::broker::budgets::fitted;
use crate::env::{BoxFuture, ConnectionId, ConnectionSlot, Party, Stream};
use crate::nameserver::{Freshness, Side};
use crate::net::{Answer, Budget, BudgetOptions, Charge, ConnectionHandle, Entrance, Output, Service};
use crate::proto::body::{peers, to_vec};
use crate::proto::remoting::requests::{About, AskedOutside, RegistrationOptions, WantsRelay};
use crate::proto::remoting::{
    Head, RawFrame, Response, Serialization, encode_response, own_request, request, response,
};

/// The limit on request bytes in flight over all connections. It is large because a broker registers all its topics in
/// one request.
const REQUEST_BYTES_MAX: usize = 256 << 20;
/// The limit on request bytes in flight on one connection.
const REQUEST_BYTES_PER_CONNECTION_MAX: usize = 64 << 20;
/// The approximate memory overhead of a request in flight, beyond its frame.
const REQUEST_BYTES: usize = 256;
/// The limit on response bytes that wait for peers to read them.
const UNWRITTEN_BYTES_MAX: usize = 64 << 20;

#[derive(Clone)]
pub(super) struct NameServerService {
    side: Side,
    actor: ActorRef<NameServerMessage>,
    controller: Option<ControllerHandle>,
    shedder: Option<Arc<Shedder>>,
    flow: ByteBudget,
    request_bytes_per_connection_max: usize,
    budget: Arc<Budget>,
    entrance: Arc<Entrance>,
    guard: Option<Arc<Guard>>,
    standby: Option<StandbySource>,
}

/// The NameServer's state for one connection.
pub(super) struct NameServerConnection {
    id: ConnectionId,
    peer: SocketAddr,
    /// Whether the peer is on this machine.
    is_local: bool,
    flow: SessionFlow,
    sends_heartbeats: bool,
    /// The connection's slot within the connection limit; `None` once the peer is identified as a server of the
    /// cluster. A NameServer knows no users, so all other connections count against their IP address.
    slot: Option<Arc<ConnectionSlot>>,
    is_new: bool,
}

/// A request that is ready to be dispatched.
enum Job<F> {
    /// A message for the `NameServerActor`, and the future of its response.
    Routes(NameServerMessage, F),
    /// A request to the controller, or one that needs no actor. It runs when the future is polled.
    Other(BoxFuture<'static, Response>),
}

impl<F: Future<Output = Option<(Response, Charge)>>> Job<F> {
    /// Dispatches the request. The actor gets it before the returned future is polled, so that the requests of one
    /// connection keep their order.
    fn start(self, actor: &ActorRef<NameServerMessage>) -> impl Future<Output = Option<Response>> + use<F> {
        match self {
            Job::Routes(request, response) => {
                let _ = actor.cast(request);
                response.map(|answered| answered.map(|(response, _)| response)).left_future()
            }
            Job::Other(response) => response.map(Some).right_future(),
        }
    }
}

impl NameServerService {
    pub(super) fn new(
        actor: ActorRef<NameServerMessage>,
        controller: Option<ControllerHandle>,
        shedder: Option<Arc<Shedder>>,
        security: &Security,
    ) -> NameServerService {
        let memory = security.env.disk.memory();
        let full = BudgetOptions::default();
        let bounds = BudgetOptions {
            unwritten_bytes_max: fitted(UNWRITTEN_BYTES_MAX, memory),
            frame_bytes_max: fitted(full.frame_bytes_max, memory),
            ..full
        };
        NameServerService {
            side: Side::Inside,
            actor,
            flow: ByteBudget::new(fitted(REQUEST_BYTES_MAX, memory)),
            request_bytes_per_connection_max: fitted(REQUEST_BYTES_PER_CONNECTION_MAX, memory),
            budget: Budget::new(&security.env.clock, bounds),
            entrance: Arc::clone(&security.entrance),
            guard: Guard::new(security, controller.is_some()),
            controller,
            shedder,
            standby: None,
        }
    }

    pub(super) fn of_standby(self, standby: Option<StandbySource>) -> NameServerService {
        NameServerService { standby, ..self }
    }

    /// The response to every request, if this is a standby's port.
    fn response_of_standby(&self, code: i32) -> Option<Response> {
        let status = self.standby.as_ref()?;
        let refusal =
            "this is a standby, which serves no client until it takes over; `metaq standby list` shows its lag";
        Some(match code {
            own_request::GET_STANDBY => Response::success().with_body(to_vec(&status())),
            _ => Response::error(response::SERVICE_NOT_AVAILABLE, refusal),
        })
    }

    /// The service for the port of external clients. Both ports share their memory budgets.
    pub(super) fn outside(&self) -> NameServerService {
        NameServerService { side: Side::Outside, ..self.clone() }
    }

    /// Refuses requests between servers on the outside port: a broker using it would look for its peers at their
    /// outside addresses.
    fn refuse_server_outside(&self, head: &Head<'_>) -> Result<(), Response> {
        if self.side == Side::Outside && is_between_servers(head) {
            let remark = "this is the NameServer's outside port, which serves only clients; servers use its listenPort";
            return Err(Response::error(response::NO_PERMISSION, remark));
        }
        Ok(())
    }

    /// Refuses the registration of a broker whose replica group id differs from the controller's for that broker name.
    /// It belongs to another cluster, and must not take over the name's routes.
    fn refuse_foreign_group(&self, head: &Head<'_>) -> Result<(), Response> {
        let Some(controller) = self.controller.as_ref().filter(|_| head.code == request::REGISTER_BROKER) else {
            return Ok(());
        };
        let claimed = RegistrationOptions::of(&head.ext).group_id;
        let known = About::of(&head.ext).broker_name.and_then(|name| controller.group_id(&name));
        if claimed.zip(known).is_some_and(|(claimed, known)| claimed != known) {
            let remark = "this NameServer belongs to another cluster with the same brokerName; check namesrvAddr";
            return Err(Response::error(response::SYSTEM_ERROR, remark));
        }
        Ok(())
    }

    /// Counts a connection against the connection limit: as one of the cluster's servers, or else under the peer's IP
    /// address. A connection for which there is no room is still served until newer ones evict it, because it may carry
    /// an administrator's command.
    fn claim_slot(&self, connection: &mut NameServerConnection, head: &Head<'_>, body: &[u8]) {
        let Some(slot) = &connection.slot else { return };
        let is_new = std::mem::take(&mut connection.is_new);
        let may_be_server = is_new
            || matches!(
                head.code,
                request::REGISTER_BROKER | own_request::CONTROLLER_HEARTBEAT | own_request::STANDBY_HEARTBEAT
            );
        let is_server = || self.guard.as_ref().map_or_else(|| is_between_servers(head), |it| it.is_member(head, body));
        if self.side == Side::Inside && may_be_server && is_server() {
            slot.claim(Party::Cluster, true);
            connection.slot = None;
        } else if is_new {
            slot.claim(Party::Address(connection.peer.ip().to_canonical()), false);
        }
    }

    /// Builds the actor's message for a request, and the future of its response.
    fn prepare(
        &self,
        connection: &NameServerConnection,
        side: Side,
        code: i32,
        frame: &RawFrame<'_>,
        permit: Permit,
    ) -> (NameServerMessage, impl Future<Output = Option<(Response, Charge)>> + use<>) {
        let (session, answered) = oneshot::channel();
        let reply = Reply { session, unwritten: Arc::clone(self.budget.unwritten()) };
        let serialization = frame.serialization;
        let header = frame.header.to_vec();
        let body = frame.body.to_vec();
        let request = Request {
            connection: connection.id,
            peer: connection.peer.ip().to_canonical(),
            side,
            code,
            serialization,
            header,
            body,
            reply,
            _permit: permit,
        };
        (NameServerMessage::Request(request), async { answered.await.ok() })
    }
}

impl Service for NameServerService {
    type Connection = NameServerConnection;

    fn budget(&self) -> Option<Arc<Budget>> {
        Some(Arc::clone(&self.budget))
    }

    fn entrance(&self) -> Option<&Arc<Entrance>> {
        Some(&self.entrance)
    }

    fn connected(&self, handle: ConnectionHandle, peer: SocketAddr) -> NameServerConnection {
        let id = handle.id();
        let slot = handle.slot.clone();
        self.shedder.iter().for_each(|shedder| shedder.connected(&handle));
        let _ = self.actor.cast(NameServerMessage::Connected { handle });
        let flow = SessionFlow::new(self.request_bytes_per_connection_max, self.flow.clone());
        NameServerConnection { id, peer, is_local: false, flow, sends_heartbeats: false, slot, is_new: true }
    }

    fn inspect_stream(&self, connection: &mut NameServerConnection, stream: &dyn Stream) {
        let peer = connection.peer.ip().to_canonical();
        connection.is_local =
            peer.is_loopback() || stream.local_addr().is_ok_and(|own| own.ip().to_canonical() == peer);
    }

    fn request(
        &self,
        connection: &mut NameServerConnection,
        head: &Head<'_>,
        frame: &RawFrame<'_>,
        output: &mut Output,
    ) -> Result<(), String> {
        self.claim_slot(connection, head, frame.body);
        let serialization = frame.serialization;
        let opaque = head.opaque;
        let oneway = head.is_oneway();
        let note = |shedder: &Arc<Shedder>| shedder.on_request(connection.id, connection.is_local, head);
        let freshness = self.shedder.as_ref().map_or(Freshness::Fresh, note);
        let code = head.code;
        let language = head.language;
        let write = move |response: Response| {
            let response = freshness.apply(code, language, response)?;
            (!oneway).then(|| {
                Box::new(move |out: &mut Vec<u8>| encode_response(out, serialization, opaque, &response)) as Answer
            })
        };
        connection.sends_heartbeats |= head.code == own_request::CONTROLLER_HEARTBEAT;
        let acquire =
            |bytes| connection.flow.acquire(bytes).map_err(|error| Response::error(error.code(), error.to_string()));
        let taken = acquire(frame.len + REQUEST_BYTES).and_then(|permit| {
            if let Some(response) = self.response_of_standby(head.code) {
                return Err(response);
            }
            if let Some(refusal) = self.controller.as_ref().and_then(|_| apache::refusal(head.code)) {
                return Err(refusal);
            }
            self.refuse_server_outside(head)?;
            self.refuse_foreign_group(head)?;
            let verdict = self.guard.as_ref().map(|guard| (guard, guard.judge(connection.peer, head, frame)));
            let check = match verdict {
                None | Some((_, Verdict::Serve)) => None,
                Some((_, Verdict::Refuse(response))) => return Err(response),
                Some((guard, Verdict::AskBrokers(access_check))) => {
                    let code = request::GET_BROKER_CLUSTER_INFO;
                    let header = format!(r#"{{"code":{}}}"#, request::GET_BROKER_CLUSTER_INFO);
                    let lookup =
                        RawFrame { serialization: Serialization::Json, header: header.as_bytes(), body: &[], len: 0 };
                    Some((
                        Arc::clone(guard),
                        access_check,
                        self.prepare(connection, Side::Inside, code, &lookup, acquire(frame.len)?),
                    ))
                }
            };
            if let Some(echo) = peers::echo(frame.body).filter(|_| head.code == own_request::GET_STANDING) {
                let response = Response::success().with_body(echo);
                let response = async move {
                    let _permit = permit;
                    response
                };
                return Ok((check, Job::Other(response.boxed())));
            }
            if let Some(request) = apache::Request::decode(head.code, &head.ext, frame.body) {
                let controller = self.controller.clone().ok_or_else(controller_service::absent)?;
                let request = request?;
                let response = async move {
                    let _permit = permit;
                    request.answer(&controller).await
                };
                return Ok((check, Job::Other(response.boxed())));
            }
            if !controller_service::handles(head.code) {
                let (request, response) = self.prepare(connection, self.side, head.code, frame, permit);
                return Ok((check, Job::Routes(request, response)));
            }
            let controller = self.controller.clone().ok_or_else(controller_service::absent)?;
            let caller = controller_service::Caller {
                connection: connection.id,
                ip: connection.peer.ip().to_canonical(),
                wants_relay: WantsRelay::of(&head.ext).is_set,
            };
            let side = self.side;
            let code = head.code;
            let body = frame.body.to_vec();
            let response = async move {
                let _permit = permit;
                let response = controller.serve(caller, code, &body).await;
                response.with_ext(&AskedOutside { is_set: side == Side::Outside })
            };
            Ok((check, Job::Other(response.boxed())))
        });
        match taken {
            Err(response) => write(response).into_iter().for_each(|write| write(&mut output.bytes)),
            Ok((None, job)) => {
                let response = job.start(&self.actor);
                output.later(Box::pin(async move { write(response.await?) }));
            }
            Ok((Some((guard, access_check, (lookup, clusters))), job)) => {
                let actor = self.actor.clone();
                let controller = self.controller.clone();
                let _ = actor.cast(lookup);
                output.later(Box::pin(async move {
                    if let Err(refusal) = guard.ask_brokers(access_check, &clusters.await?.0, controller).await {
                        return write(refusal);
                    }
                    write(job.start(&actor).await?)
                }));
            }
        }
        Ok(())
    }

    fn submit(&self, _: &mut NameServerConnection, _: &mut Output) {}

    fn disconnected(&self, connection: NameServerConnection) {
        let _ = self.actor.cast(NameServerMessage::Closed { connection: connection.id });
        self.shedder.iter().for_each(|shedder| shedder.disconnected(connection.id));
        if let Some(controller) = self.controller.as_ref().filter(|_| connection.sends_heartbeats) {
            controller.closed(connection.id);
        }
    }
}
