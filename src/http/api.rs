//! `/api/v1`: reads a request, checks who may make it, and runs its operation.

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use http_body_util::{BodyExt, Limited};
use hyper::body::{Bytes, Incoming};
use hyper::header::{HeaderValue, SET_COOKIE};
use hyper::http::request::Parts;
use hyper::{Request, StatusCode};
use percent_encoding::percent_decode_str;
use schemars::JsonSchema;
use serde::Serialize;
use serde_json::json;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::guard::{Peer, header};
use super::operation::Operation;
use super::operations::OPERATIONS;
use super::parameters::{self, Parameters};
use super::reply::{Problem, Reply, reply, report, success};
use super::{Site, login, openapi};
use crate::access::SMALL_BODY_BYTES;
use crate::client::{ClientOptions, Credentials};
use crate::env::real::process::on_blocking_thread;

pub(super) const PREFIX: &str = "/api/v1/";
/// Maximum number of operations that run concurrently. Each has a thread.
pub(super) const OPERATIONS_MAX: usize = 4;
/// Maximum number of concurrent [`FAN_OUT_READS`], in addition to the other operations.
pub(super) const FAN_OUT_READS_MAX: usize = 16;
/// Reads that query every server, and so wait for an unresponsive one. Their results are small.
const FAN_OUT_READS: [&str; 4] = ["/health", "/brokers", "/stats", "/replica-groups"];
/// Maximum number of concurrent sends, in addition to the other operations. Those that run together share an fsync.
pub(super) const SENDS_MAX: usize = 32;
/// A send counts once for each such part of its parameters, so that large ones need no more memory than other operations.
const SEND_UNIT_BYTES: usize = BODY_BYTES_MAX * OPERATIONS_MAX / SENDS_MAX;
const BODY_BYTES_MAX: usize = 1 << 20;
/// Maximum body size of a login request, which needs no authentication.
const LOGIN_BYTES_MAX: usize = 32 << 10;
/// How long a body may take to arrive, and how long an operation may wait for a permit to run.
const WAIT_LIMIT: Duration = Duration::from_secs(10);

pub(super) async fn respond(site: &Arc<Site>, peer: Peer, request: Request<Incoming>) -> Result<Reply, Problem> {
    let (head, body) = request.into_parts();
    let method = head.method.as_str();
    let path = &head.uri.path()[PREFIX.len() - 1..];
    if (method, path) == ("GET", "/openapi.json") {
        // This path needs no login, so the document is generated only once.
        static DOCUMENT: LazyLock<String> = LazyLock::new(|| format!("{}\n", openapi::document()));
        return Ok(reply(StatusCode::OK, "application/json", DOCUMENT.as_str()));
    }
    let servers = site.servers.get().ok_or_else(|| Problem::new(StatusCode::SERVICE_UNAVAILABLE, "starting"))?;
    if path == "/session" {
        return session(site, peer, &head, body).await;
    }
    let (operation, subject) = find(method, path)?;
    let credentials = if login::is_required(site).await {
        Some(login::identify(site, peer.remote, &head.headers).await?.ok_or_else(|| {
            Problem::new(StatusCode::UNAUTHORIZED, "log in first").hint("programs use HTTP Basic authentication")
        })?)
    } else {
        None
    };
    let changes = method != "GET";
    if changes && credentials.is_none() && !may_change_anonymously(site, peer, &head) {
        let problem = Problem::forbidden("without access control, only the server's own machine may make changes");
        return Err(problem.hint("turn access control on, or start with `--http-allow-changes`"));
    }
    let takes_json =
        |name: &str| operation.parameters().iter().any(|(own, arg)| own == name && Operation::takes_json(arg));
    let body = read(site, body, BODY_BYTES_MAX).await?;
    let mut permits = Vec::new();
    // The plan for a definition file needs more than a hundred times the file's size in memory.
    if operation.path == "/definition" && body.len() > SMALL_BODY_BYTES {
        permits.push(acquire_permit(site, &site.large_definitions, 1).await?);
    }
    // Parsed parameters need many times the body's size in memory, so parse them only once the operation has a permit.
    let is_fan_out_read = !changes && body.is_empty() && FAN_OUT_READS.contains(&operation.path);
    let query = head.uri.query().unwrap_or_default();
    let (pool, count) = match operation.command {
        "send" => (&site.sends, (query.len() + body.len()).div_ceil(SEND_UNIT_BYTES).max(1) as u32),
        _ if is_fan_out_read => (&site.fan_out_reads, 1),
        _ => (&site.operations, 1),
    };
    permits.push(acquire_permit(site, pool, count).await?);
    if body.len() > SMALL_BODY_BYTES
        && let Some(credentials) = &credentials
    {
        login::require_any_right(site, peer.remote, credentials).await?;
    }
    let parameters = parameters::parse(query, &body, takes_json)?;
    let is_dry_run = parameters.get("dryRun").is_some_and(|values| *values == ["true"]);
    let user = credentials.as_ref().map_or("-".to_owned(), |credentials| credentials.user.clone());
    // Logged before it runs: the operation goes on if the client disconnects.
    if changes && !is_dry_run {
        tracing::info!(user, peer = %peer.remote, method, path, "a change is requested over HTTP");
    }
    let connection = (servers.nameservers.clone(), site.client_for(peer.remote, credentials));
    let result = run(Arc::clone(site), permits, operation, subject, parameters, connection).await;
    if changes
        && !is_dry_run
        && let Err(problem) = &result
    {
        tracing::info!(user, method, path, status = problem.status().as_u16(), "the change has failed");
        if [StatusCode::BAD_GATEWAY, StatusCode::GATEWAY_TIMEOUT].contains(&problem.status()) {
            return result.map_err(|problem| problem.hint("the change may be incomplete"));
        }
    }
    result
}

fn may_change_anonymously(site: &Site, peer: Peer, head: &Parts) -> bool {
    site.args.http_allow_changes || peer.is_local(&head.headers)
}

fn find(method: &str, path: &str) -> Result<(&'static Operation, Option<String>), Problem> {
    let matching: Vec<_> =
        OPERATIONS.iter().filter_map(|operation| Some((operation, operation.matches(path)?))).collect();
    match matching.iter().find(|(operation, _)| operation.method == method) {
        Some((operation, subject)) => {
            Ok((operation, subject.map(|subject| percent_decode_str(subject).decode_utf8_lossy().into_owned())))
        }
        None if matching.is_empty() => {
            Err(Problem::new(StatusCode::NOT_FOUND, "no such operation").hint("/api/v1/openapi.json lists all"))
        }
        None => {
            let methods: Vec<&str> = matching.iter().map(|(operation, _)| operation.method).collect();
            Err(Problem::new(StatusCode::METHOD_NOT_ALLOWED, format!("this path takes {}", methods.join(", "))))
        }
    }
}

async fn read(site: &Site, body: Incoming, len_max: usize) -> Result<Bytes, Problem> {
    match site.env.clock.timeout(WAIT_LIMIT, Limited::new(body, len_max).collect()).await {
        Some(Ok(body)) => Ok(body.to_bytes()),
        Some(Err(_)) => {
            let reason = format!("the body is incomplete or larger than {} KiB", len_max >> 10);
            Err(Problem::new(StatusCode::PAYLOAD_TOO_LARGE, reason))
        }
        None => Err(Problem::new(StatusCode::REQUEST_TIMEOUT, "the body did not arrive in time")),
    }
}

async fn acquire_permit(site: &Site, permits: &Arc<Semaphore>, count: u32) -> Result<OwnedSemaphorePermit, Problem> {
    match site.env.clock.timeout(WAIT_LIMIT, Arc::clone(permits).acquire_many_owned(count)).await {
        Some(permit) => permit.map_err(|_| Problem::internal()),
        None => Err(Problem::new(StatusCode::TOO_MANY_REQUESTS, "too many operations are running")),
    }
}

async fn run(
    site: Arc<Site>,
    permits: Vec<OwnedSemaphorePermit>,
    operation: &'static Operation,
    subject: Option<String>,
    parameters: Parameters,
    connection: (String, ClientOptions),
) -> Result<Reply, Problem> {
    let work = move || {
        let _permits = permits;
        operation.run(subject, parameters, connection, &site.plans)
    };
    on_blocking_thread(work).await.ok_or_else(Problem::internal)?
}

/// Who is logged in, and what they may do.
#[derive(Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct SessionState {
    user: Option<String>,
    login_required: bool,
    may_change: bool,
    /// The server's version.
    version: &'static str,
}

/// Shows, begins or ends a login.
async fn session(site: &Site, peer: Peer, head: &Parts, body: Incoming) -> Result<Reply, Problem> {
    let is_required = login::is_required(site).await;
    let (user, cookie) = match head.method.as_str() {
        "GET" if is_required => {
            (login::identify(site, peer.remote, &head.headers).await.ok().flatten().map(|it| it.user), None)
        }
        "GET" => (None, None),
        "POST" if is_required => {
            let body = read(site, body, LOGIN_BYTES_MAX).await?;
            let mut given = parameters::parse(head.uri.query().unwrap_or_default(), &body, |_| false)?;
            let [user, secret] = ["user", "secret"].map(|name| given.remove(name).unwrap_or_default().concat());
            (Some(user.clone()), Some(login::begin(site, peer.remote, Credentials::new(user, secret)).await?))
        }
        "POST" => return Err(Problem::bad_request("this cluster has no access control, so there is no login")),
        "DELETE" => {
            login::end(site, &head.headers);
            (None, Some("; Max-Age=0".to_owned()))
        }
        _ => return Err(Problem::new(StatusCode::METHOD_NOT_ALLOWED, "this path takes GET, POST, DELETE")),
    };
    let may_change = if is_required { user.is_some() } else { may_change_anonymously(site, peer, head) };
    let version = env!("CARGO_PKG_VERSION");
    let data = json!(SessionState { user, login_required: is_required, may_change, version });
    let mut reply = success(report(data.to_string().as_bytes(), Vec::new(), None));
    if let Some(value) = cookie {
        let is_https = header(&head.headers, "origin").is_some_and(|origin| origin.starts_with("https:"));
        let secure = if is_https { "; Secure" } else { "" };
        let cookie =
            format!("{}={value}; Path=/api; HttpOnly; SameSite=Strict{secure}", login::cookie_name(&head.headers));
        reply.headers_mut().insert(SET_COOKIE, HeaderValue::try_from(cookie).map_err(|_| Problem::internal())?);
    }
    Ok(reply)
}
