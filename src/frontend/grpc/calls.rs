//! Dispatches a gRPC call: reads its headers, verifies its signature, decodes the request, and calls the method's
//! handler.

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use futures::future::BoxFuture;
use h2::RecvStream;
use h2::server::SendResponse;

use super::client::{Client, Visit};
use super::connection::Connection;
use super::exchange::{Reader, Responder, Unread, discard};
use super::links::Forwarder;
use super::{acks, lite, members, receive, routes, send, telemetry, transactions};
use crate::access::{Caller, Denied, Meter, Need, SMALL_BODY_BYTES, shown};
use crate::actors::state::Node;
use crate::broker::admin::statistics::Protocol;
use crate::broker::flow::Permit;
use crate::env::Millis;
use crate::frontend::Backend;
use crate::frontend::callers::Opener;
use crate::frontend::metrics::Stopwatch;
use crate::ops::access::Ticket;
use crate::proto::grpc::code::{self, transport};
use crate::proto::grpc::frame::{self, FrameError};
use crate::proto::grpc::headers::{self, Known, Signed};
use crate::proto::grpc::{Method, Resource, Rpc, Status, StatusResponse, inbound};
use crate::proto::remoting::request;

/// Approximate memory of a call in progress, besides its request.
const CALL_BYTES: usize = 4 << 10;
const CLIENT_ID_BYTES_MAX: usize = 255;
/// How long a client may take to send a request.
const READ_LIMIT: Duration = Duration::from_secs(30);

/// One call that has passed authentication.
pub(super) struct Call {
    pub connection: Arc<Connection>,
    pub client: Arc<Client>,
    /// The caller, and the rights that it has been granted. `None` if access control is off.
    pub ticket: Option<Ticket>,
    pub meter: Arc<Meter>,
    /// When the client gives up, in monotonic time.
    pub deadline: Option<Millis>,
    pub permit: Permit,
    /// Whether the request's messages may be compressed with gzip.
    pub is_gzip: bool,
    _visit: Arc<Visit>,
}

impl Call {
    pub(super) fn backend(&self) -> &Backend {
        &self.connection.backend
    }

    pub(super) fn node(&self) -> &Node {
        &self.connection.backend.node
    }

    /// `None` if access control is off.
    pub(super) fn caller(&self) -> Option<&Caller> {
        self.ticket.as_ref().map(|ticket| &ticket.caller)
    }

    /// A forwarder that sends requests to other brokers with this call's user and address.
    pub(super) fn forwarder(&self) -> Forwarder {
        Forwarder {
            client: Arc::clone(&self.client),
            caller: self.ticket.as_ref().map_or_else(|| Caller::trusted(self.connection.peer), |it| it.caller.clone()),
        }
    }

    /// The valid name of a topic in a namespace that the cluster serves.
    pub(super) fn topic<'a>(&self, topic: &'a Option<Resource>) -> Result<&'a str, Status> {
        self.check_namespaces(topic)?;
        inbound::topic(topic)
    }

    /// The valid name of a consumer group in a namespace that the cluster serves.
    pub(super) fn group<'a>(&self, group: &'a Option<Resource>) -> Result<&'a str, Status> {
        self.check_namespaces(group)?;
        inbound::group(group)
    }

    pub(super) fn check_namespaces<'a>(&self, resources: impl IntoIterator<Item = &'a Resource>) -> Result<(), Status> {
        resources.into_iter().try_for_each(|resource| check_namespace(self.backend(), &resource.resource_namespace))
    }

    /// Checks `needs` against the current access rules. Needs that name a stored message are left for a later check.
    pub(super) fn require<'a>(&mut self, needs: impl IntoIterator<Item = Need<'a>>) -> Result<(), Status> {
        let (Some(ticket), access) = (&mut self.ticket, &self.connection.backend.node.access) else { return Ok(()) };
        ticket.needs.clear();
        let checked = ticket.renew(access).and_then(|()| {
            ticket.needs.extend(needs.into_iter().map(Need::into_owned));
            let mut rights = ticket.needs.iter().filter(|need| !matches!(need, Need::Message { .. }));
            rights.try_for_each(|need| ticket.seen.rules.permit(&ticket.caller, ticket.code, need))
        });
        checked.map_err(|denied| self.refuse(&denied))
    }

    pub(super) fn permit_large_body(&self) -> Result<(), Denied> {
        self.ticket.as_ref().map_or(Ok(()), |ticket| ticket.seen.rules.permit_large_body(&ticket.caller, ticket.code))
    }

    /// Logs a refusal, and returns its status.
    pub(super) fn refuse(&self, denied: &Denied) -> Status {
        if let Some(Ticket { caller, code, needs, .. }) = &self.ticket {
            self.node().access.audit.refused(caller.peer, caller.name(), *code, denied);
            self.node().access.audit.refused_consumer(caller.peer, needs, denied);
        }
        denial(denied)
    }
}

/// Serves one HTTP request.
pub(super) async fn serve(
    connection: Arc<Connection>,
    request: http::Request<RecvStream>,
    respond: SendResponse<Bytes>,
) {
    let mut responder = Responder::new(&connection.responses, respond);
    let (head, mut body) = request.into_parts();
    let known = Known::of(&head.headers);
    let is_grpc = head.method == http::Method::POST && known.content_type.starts_with(headers::CONTENT_TYPE);
    match Method::of_path(head.uri.path()) {
        _ if !is_grpc => responder.refuse_http(),
        _ if connection.is_draining.load(Ordering::Relaxed) => {
            return responder.finish(transport::UNAVAILABLE, "the broker is stopping, or is cut off from its group");
        }
        None => responder.finish(transport::UNIMPLEMENTED, &format!("unknown method {}", shown(head.uri.path()))),
        Some(method) => {
            let admitted = admit(&connection, method, &known);
            drop(head);
            let stopwatch = Stopwatch::start(&connection.backend.node, Protocol::Grpc, request_code(method));
            let served = match admitted {
                Ok(call) => dispatch(method, call, &mut body, &mut responder).await,
                Err(Unadmitted::Other(status)) => Err(status),
                Err(Unadmitted::Login(denied)) => {
                    Box::pin(super::strangers::note(&connection, method, &mut body, &denied)).await;
                    Err(denial(&denied))
                }
            };
            if let Some(stopwatch) = &stopwatch {
                stopwatch.stop();
            }
            if let Err(status) = served {
                refuse(method, status, &mut responder);
            }
        }
    }
    // Drain the request: `h2` treats data for a stream that it has forgotten as an error of the whole connection.
    if !body.is_end_stream() && !connection.is_draining.load(Ordering::Relaxed) {
        connection.backend.node.env.clock.timeout(READ_LIMIT, discard(&mut body)).await;
    }
}

/// The remoting request that stands for a method in the whitelists and in the audit log.
fn request_code(method: Method) -> i32 {
    match method {
        Method::QueryRoute => request::GET_ROUTEINFO_BY_TOPIC,
        Method::Heartbeat | Method::Telemetry => request::HEART_BEAT,
        Method::SyncLiteSubscription => request::LITE_SUBSCRIPTION_CTL,
        Method::SendMessage => request::SEND_MESSAGE_V2,
        Method::QueryAssignment => request::QUERY_ASSIGNMENT,
        Method::ReceiveMessage => request::POP_MESSAGE,
        Method::AckMessage => request::ACK_MESSAGE,
        Method::ChangeInvisibleDuration => request::CHANGE_MESSAGE_INVISIBLETIME,
        Method::ForwardMessageToDeadLetterQueue => request::CONSUMER_SEND_MSG_BACK,
        Method::EndTransaction => request::END_TRANSACTION,
        Method::RecallMessage => request::RECALL_MESSAGE,
        Method::NotifyClientTermination => request::UNREGISTER_CLIENT,
        Method::PullMessage => request::PULL_MESSAGE,
        Method::UpdateOffset => request::UPDATE_CONSUMER_OFFSET,
        Method::GetOffset => request::QUERY_CONSUMER_OFFSET,
        Method::QueryOffset => request::SEARCH_OFFSET_BY_TIMESTAMP,
    }
}

enum Unadmitted {
    Login(Denied),
    Other(Status),
}

impl From<Status> for Unadmitted {
    fn from(status: Status) -> Unadmitted {
        Unadmitted::Other(status)
    }
}

/// Authenticates a call and accounts it to its client. The request's body is not buffered until this has succeeded.
fn admit(connection: &Arc<Connection>, method: Method, all: &Known<'_>) -> Result<Call, Unadmitted> {
    let node = &connection.backend.node;
    let id = all.client_id;
    if id.is_empty() || id.len() > CLIENT_ID_BYTES_MAX {
        let why = format!("the header {} is required, with at most {CLIENT_ID_BYTES_MAX} bytes", headers::CLIENT_ID);
        return Err(Status::refusal(code::CLIENT_ID_REQUIRED, why).into());
    }
    let ticket = authenticate(connection, request_code(method), all).map_err(Unadmitted::Login)?;
    let meter = meter_of(connection, ticket.as_ref().map(|ticket| &ticket.caller))?;
    meter.requests.fetch_add(1, Ordering::Relaxed);
    let permit = connection.requests.acquire(CALL_BYTES).map_err(Status::from)?;
    let language = headers::language(all.language);
    check_namespace(&connection.backend, all.namespace)?;
    let visit = Visit::of(connection, id, language, ticket.as_ref().map(|ticket| &ticket.caller))?;
    let timeout_ms = headers::timeout_ms(all.timeout);
    let deadline = timeout_ms.map(|ms| node.now().plus(i64::try_from(ms).unwrap_or(i64::MAX)));
    let client = Arc::clone(&visit.0);
    let is_gzip = all.encoding == headers::GZIP;
    Ok(Call { connection: Arc::clone(connection), client, ticket, meter, deadline, permit, is_gzip, _visit: visit })
}

fn check_namespace(backend: &Backend, namespace: &str) -> Result<(), Status> {
    backend.check_namespace(namespace).map_err(|foreign| Status::refusal(code::FORBIDDEN, foreign.to_string()))
}

fn meter_of(connection: &Connection, caller: Option<&Caller>) -> Result<Arc<Meter>, Status> {
    let mut callers = connection.callers.lock();
    if let Some(meter) = callers.meter(caller.and_then(Caller::name)) {
        return Ok(Arc::clone(meter));
    }
    let entered =
        callers.enter(&connection.backend.node, caller.unwrap_or(&Caller::trusted(connection.peer)), Opener::Client);
    connection.is_turned_away.store(callers.is_empty(), Ordering::Relaxed);
    Ok(entered?)
}

fn authenticate(connection: &Connection, code: i32, all: &Known<'_>) -> Result<Option<Ticket>, Denied> {
    let Some(mut seen) = connection.seen.as_ref().map(|seen| seen.lock()) else { return Ok(None) };
    let access = &connection.backend.node.access;
    access.refresh(&mut seen);
    let signed = Signed::of(all.authorization, all.date_time);
    let name = signed.as_ref().map(|signed| signed.user);
    let is_by = |secret: &_| signed.as_ref().is_some_and(|signed| signed.is_by(secret));
    match seen.rules.authenticate(connection.peer, code, name, is_by) {
        Ok(caller) => Ok(Some(Ticket { caller, code, needs: Vec::new(), seen: seen.clone() })),
        Err(denied) => {
            access.audit.refused(connection.peer, name, code, &denied);
            Err(denied)
        }
    }
}

fn denial(denied: &Denied) -> Status {
    let code = if matches!(denied, Denied::Withheld(_)) { code::HA_NOT_AVAILABLE } else { code::UNAUTHORIZED };
    Status::refusal(code, denied.to_string())
}

/// Starts the method's handler. Each is boxed separately, so a call takes only the memory of its own future.
fn dispatch<'a>(
    method: Method,
    call: Call,
    body: &'a mut RecvStream,
    responder: &'a mut Responder,
) -> BoxFuture<'a, Result<(), Status>> {
    let unserved = |why: &str| {
        let why = format!("{} is not supported: {why}", method.name());
        std::future::ready(Err(Status::refusal(code::NOT_IMPLEMENTED, why))).boxed()
    };
    match method {
        Method::QueryRoute => unary(call, body, responder, routes::query_route).boxed(),
        Method::QueryAssignment => unary(call, body, responder, routes::query_assignment).boxed(),
        Method::Heartbeat => unary(call, body, responder, members::heartbeat).boxed(),
        Method::NotifyClientTermination => unary(call, body, responder, members::terminate).boxed(),
        Method::SendMessage => unary(call, body, responder, send::send).boxed(),
        Method::EndTransaction => unary(call, body, responder, transactions::end).boxed(),
        Method::RecallMessage => unary(call, body, responder, transactions::recall).boxed(),
        Method::AckMessage => unary(call, body, responder, acks::ack).boxed(),
        Method::ChangeInvisibleDuration => unary(call, body, responder, acks::change).boxed(),
        Method::ForwardMessageToDeadLetterQueue => unary(call, body, responder, acks::give_up).boxed(),
        Method::ReceiveMessage => receive::receive(call, body, responder).boxed(),
        Method::Telemetry => telemetry::serve(call, body, responder).boxed(),
        Method::SyncLiteSubscription => unary(call, body, responder, lite::sync).boxed(),
        Method::PullMessage | Method::UpdateOffset | Method::GetOffset | Method::QueryOffset => {
            unserved("use ReceiveMessage, or a client of the remoting protocol")
        }
    }
}

async fn unary<T: Rpc, F: Future<Output = Result<T::Response, Status>>>(
    mut call: Call,
    body: &mut RecvStream,
    responder: &mut Responder,
    handler: impl FnOnce(Call, T) -> F,
) -> Result<(), Status> {
    let request = read(&mut call, body, responder).await?;
    let responses = call.connection.responses.clone();
    let is_long = matches!(T::METHOD, Method::QueryRoute | Method::QueryAssignment);
    let response = responses.with_room(is_long, handler(call, request)).await?;
    responder.respond(&response);
    Ok(())
}

/// Reads a request of one message.
pub(super) async fn read<T: Rpc>(
    call: &mut Call,
    body: &mut RecvStream,
    responder: &mut Responder,
) -> Result<T, Status> {
    let large_body = call.permit_large_body();
    let len_max = if large_body.is_ok() { frame::MESSAGE_BYTES_MAX } else { SMALL_BODY_BYTES };
    let mut reader = Reader::new(body, len_max, call.is_gzip);
    let clock = &call.connection.backend.node.env.clock;
    let read = clock.timeout(READ_LIMIT, reader.only(&mut call.permit)).await.unwrap_or(Err(Unread::Late));
    read.map_err(|unread| match (unread, large_body) {
        (Unread::Frame(FrameError::TooLong { .. }), Err(denied)) => call.refuse(&denied),
        (unread, _) => unread_status(T::METHOD, unread, responder),
    })
}

/// The status for a request that could not be read. An unknown compression is refused right here, as gRPC prescribes.
pub(super) fn unread_status(method: Method, unread: Unread, responder: &mut Responder) -> Status {
    let code = match unread {
        Unread::Memory(error) => return error.into(),
        Unread::Frame(FrameError::Compressed) => {
            responder.finish(transport::UNIMPLEMENTED, &unread.to_string());
            code::NOT_IMPLEMENTED
        }
        Unread::Frame(FrameError::TooLong { .. }) if method == Method::SendMessage => code::MESSAGE_BODY_TOO_LARGE,
        Unread::Frame(FrameError::TooLong { .. } | FrameError::TooHeavy) => code::PAYLOAD_TOO_LARGE,
        Unread::Frame(FrameError::Malformed(_)) | Unread::Incomplete => code::BAD_REQUEST,
        Unread::Late => code::REQUEST_TIMEOUT,
    };
    Status::refusal(code, unread.to_string())
}

/// Sends a refusal as a `Status` in the response. ChangeInvisibleDuration uses the gRPC trailers instead, and Telemetry
/// uses both.
fn refuse(method: Method, status: Status, responder: &mut Responder) {
    let transport = match status.code {
        code::UNAUTHORIZED => transport::UNAUTHENTICATED,
        code::TOO_MANY_REQUESTS => transport::RESOURCE_EXHAUSTED,
        code::NOT_IMPLEMENTED => transport::UNIMPLEMENTED,
        code::INTERNAL_SERVER_ERROR.. => transport::UNAVAILABLE,
        _ => transport::INVALID_ARGUMENT,
    };
    let message = status.message.clone();
    let response = StatusResponse { status: Some(status) };
    match method {
        // Java's SDK would replace its receipt handle with the response's empty one.
        Method::ChangeInvisibleDuration => responder.finish(transport, &message),
        // Some SDKs show only the status, and some only the trailers.
        Method::Telemetry => {
            let _ = responder.send(frame::encode(&response));
            responder.finish(transport, &message);
        }
        _ => responder.respond(&response),
    }
}
