//! Protects the HTTP port from cross-site requests and DNS rebinding, by checking `Origin` and `Host`.

use std::net::{IpAddr, SocketAddr};

use hyper::HeaderMap;
use hyper::http::uri::Authority;

use super::reply::Problem;

/// The two ends of a connection.
#[derive(Clone, Copy, Debug)]
pub(super) struct Peer {
    pub remote: SocketAddr,
    pub local: SocketAddr,
    /// `false` for a plain-text connection while TLS is enforced. Such a connection can reach only the probes.
    pub meets_tls_mode: bool,
}

impl Peer {
    pub(super) fn is_over_loopback(self) -> bool {
        self.local.ip().to_canonical().is_loopback()
    }

    /// Whether the request was made on this machine. One that a reverse proxy passes on was not.
    pub(super) fn is_local(self, headers: &HeaderMap) -> bool {
        let is_forwarded = ["forwarded", "x-forwarded-for", "x-real-ip"].iter().any(|name| headers.contains_key(*name));
        self.remote.ip().to_canonical().is_loopback() && !is_forwarded
    }
}

/// A header's value, or an empty string if it is not visible ASCII.
pub(super) fn header<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name).map(|value| value.to_str().unwrap_or_default())
}

/// Refuses names that a foreign site could point at this machine (DNS rebinding).
pub(super) fn check_host(headers: &HeaderMap, allowed: &[String]) -> Result<(), Problem> {
    let Some(host) = header(headers, "host") else {
        return Ok(());
    };
    let is_known = |name: &str| {
        name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok()
            || allowed.iter().map(String::as_str).chain(["localhost"]).any(|known| known.eq_ignore_ascii_case(name))
    };
    match host.parse::<Authority>() {
        Ok(authority) if is_known(authority.host()) => Ok(()),
        _ => Err(Problem::forbidden("this host name is not served").hint("allow it with `--http-host NAME`")),
    }
}

/// Refuses a request that a page of another origin has caused. Programs send neither header.
pub(super) fn check_origin(headers: &HeaderMap) -> Result<(), Problem> {
    let is_own_site = header(headers, "sec-fetch-site").is_none_or(|site| ["same-origin", "none"].contains(&site));
    let is_own_origin = header(headers, "origin").is_none_or(|origin| {
        let both = origin.split_once("://").zip(header(headers, "host"));
        both.is_some_and(|((_, origin), host)| origin.eq_ignore_ascii_case(host))
    });
    if is_own_site && is_own_origin {
        Ok(())
    } else {
        Err(Problem::forbidden("a request from another origin may not change anything"))
    }
}
