//! Which path leads where.

use std::sync::Arc;

use hyper::body::Incoming;
use hyper::{Method, Request, StatusCode};

use super::guard::{self, Peer};
use super::reply::{Problem, Reply};
use super::{api, pages, probes, Purpose, Site};

pub(super) async fn respond(site: &Arc<Site>, purpose: Purpose, peer: Peer, request: Request<Incoming>) -> Reply {
    route(site, purpose, peer, request).await.unwrap_or_else(Problem::into_reply)
}

async fn route(site: &Arc<Site>, purpose: Purpose, peer: Peer, request: Request<Incoming>) -> Result<Reply, Problem> {
    guard::check_host(peer, request.headers(), &site.args.http_host)?;
    let only_reads = [Method::GET, Method::HEAD].contains(request.method());
    if !only_reads {
        guard::check_origin(request.headers())?;
    }
    let (path, is_console) = (request.uri().path(), purpose == Purpose::Console);
    if is_console && path.starts_with(api::PREFIX) {
        return api::respond(site, peer, request).await;
    }
    if !only_reads {
        return Err(Problem::new(StatusCode::METHOD_NOT_ALLOWED, "this path takes only GET"));
    }
    match path {
        "/metrics" => probes::metrics(site).await,
        "/healthz" => Ok(probes::liveness(site).await),
        "/readyz" => probes::readiness(site).await,
        "/masterz" => Ok(probes::mastership(site).await),
        _ => {
            pages::find(path).filter(|_| is_console).ok_or_else(|| Problem::new(StatusCode::NOT_FOUND, "no such page"))
        }
    }
}
