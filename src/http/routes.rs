//! Dispatches an HTTP request by its path: to the API, the probes or the console.

use std::sync::Arc;

use hyper::body::Incoming;
use hyper::{Method, Request, StatusCode};

use super::guard::{self, Peer};
use super::reply::{Problem, Reply, reply};
use super::scraper::Scraper;
use super::{Purpose, Site, api, login, pages, probes};

/// A request header that the response echoes, so that a load balancer's check can test large packets in both
/// directions.
const PADDING: &str = "metaq-padding";

pub(super) async fn respond(site: &Arc<Site>, purpose: Purpose, peer: Peer, request: Request<Incoming>) -> Reply {
    let padding = request.headers().get(PADDING).cloned();
    let mut reply = route(site, purpose, peer, request).await.unwrap_or_else(Problem::into_reply);
    if let Some(padding) = padding {
        reply.headers_mut().insert(PADDING, padding);
    }
    reply
}

async fn route(site: &Arc<Site>, purpose: Purpose, peer: Peer, request: Request<Incoming>) -> Result<Reply, Problem> {
    let path = request.uri().path();
    let query = request.uri().query();
    let only_reads = only_reads(&request);
    let scraper = || Scraper::of(peer.remote, request.headers());
    if let Err(problem) = admit(site, peer, &request) {
        return match (purpose, path) {
            (Purpose::Exporter { .. }, "/healthz") if only_reads => Ok(status_only(probes::liveness(site).await)),
            (Purpose::Exporter { .. }, "/readyz") if only_reads => {
                probes::readiness(site, query).await.map(status_only)
            }
            (Purpose::Exporter { is_plain: true }, "/metrics") if only_reads => probes::metrics(site, scraper()).await,
            // For `metaq ready`, which has no certificates.
            (Purpose::Console, "/readyz") if only_reads && !peer.meets_tls_mode => {
                probes::readiness(site, query).await.map(status_only)
            }
            (Purpose::Console, _) if !peer.meets_tls_mode => Ok(reply(
                StatusCode::BAD_REQUEST,
                "text/plain; charset=utf-8",
                "This port needs TLS: use https:// in place of http://\n",
            )),
            _ => Err(problem),
        };
    }
    if !only_reads {
        guard::check_origin(request.headers())?;
    }
    let is_console = purpose == Purpose::Console;
    if is_console && path.starts_with(api::PREFIX) {
        if !peer.is_over_loopback() {
            login::refuse_open_cluster(site).await?;
        }
        return api::respond(site, peer, request).await;
    }
    if !only_reads {
        return Err(Problem::new(StatusCode::METHOD_NOT_ALLOWED, "this path takes only GET"));
    }
    match path {
        "/metrics" => probes::metrics(site, scraper()).await,
        "/healthz" => Ok(probes::liveness(site).await),
        "/readyz" => probes::readiness(site, query).await,
        "/masterz" => {
            let balancer = probes::is_balancer_check(query).then(|| peer.remote.ip());
            Ok(probes::mastership(site, balancer, query).await)
        }
        _ => {
            let page = if is_console { pages::find(path) } else { None };
            page.ok_or_else(|| Problem::new(StatusCode::NOT_FOUND, "no such page"))
        }
    }
}

fn only_reads(request: &Request<Incoming>) -> bool {
    [Method::GET, Method::HEAD].contains(request.method())
}

/// Checks TLS and the host name.
fn admit(site: &Site, peer: Peer, request: &Request<Incoming>) -> Result<(), Problem> {
    if !peer.meets_tls_mode {
        return Err(Problem::forbidden("TLS is enforced").hint("`metricsPlainText=true` serves /metrics without it"));
    }
    // Balancers and Prometheus reach the probes by names that the server does not know.
    let is_probe = ["/metrics", "/healthz", "/readyz", "/masterz"].contains(&request.uri().path());
    if is_probe && !peer.is_over_loopback() {
        return Ok(());
    }
    guard::check_host(request.headers(), &site.args.http_host)
}

/// Drops the reason of a failed check, which can name brokers and paths.
fn status_only(reply: Reply) -> Reply {
    let text = if reply.status().is_success() { "ok\n" } else { "unavailable\n" };
    reply.map(|_| text.into())
}
