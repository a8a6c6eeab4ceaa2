//! Keeps a server without users from listening beyond loopback, unless its settings say that it is open.

use std::net::SocketAddr;

use super::peers::{host_of, is_own};
use crate::admin::Failure;
use crate::admin::text::quoted;
use crate::config::keys;
use crate::env::Env;

/// The setting with which an operator chooses a server without users.
const OPEN: &str = "authenticationEnabled=false";

/// A kind of server. Each gets its users in another way.
pub enum Server<'a> {
    /// `metaq up` with these peers, if any.
    Node(&'a [String]),
    /// `metaq up --standby` with this name.
    Standby(&'a str),
    /// `metaq broker` or `metaq nameserver`.
    Separate,
}

/// Refuses the start of a server that has no users and was not told to be open, if one of its `ports` is beyond loopback.
pub fn refuse_beyond_loopback(
    env: &Env,
    ports: impl IntoIterator<Item = SocketAddr>,
    server: Server<'_>,
) -> Result<(), Failure> {
    let Some(port) = ports.into_iter().find(|port| !is_loopback(*port)) else { return Ok(()) };
    let line = command_line();
    let own_name = env.net.own_name();
    let with_folder = |host: &str| format!("  {line} --secure-dir {}", quoted(&format!("secure/{host}")));
    let failure = Failure::usage(format!("this server has no users, so it does not listen on {port}"));
    let failure =
        failure.hint("a cluster that already runs without users takes the open way below: see docs/upgrading.md");
    let failure = match server {
        Server::Node([]) => failure.hint("to require TLS and users:").hint(format!("  {line} --secure")),
        Server::Node(peers) => {
            let hosts = Vec::from_iter(peers.iter().map(|peer| peer.strip_suffix(":9876").unwrap_or(peer)));
            let own = hosts.iter().zip(peers).find(|(_, peer)| is_own(env, host_of(peer)));
            failure
                .hint("to require TLS and users, make the secrets once, and copy each host's folder to it:")
                .hint(format!("  metaq secure init --hosts {} secure", quoted_list(&hosts)))
                .hint(with_folder(&own.map_or_else(|| "HOST".to_owned(), |(host, _)| host.replace(':', "-"))))
        }
        Server::Standby(name) => failure
            .hint("for a cluster with users, make this host's folder from the cluster's, and copy it here:")
            .hint(format!("  metaq secure add {} secure --standby", quoted(name)))
            .hint(with_folder(name)),
        Server::Separate => {
            let names = quoted_list(&[&env.net.own_address().to_string(), "127.0.0.1", "localhost"]);
            failure
                .hint(
                    "to require TLS and users, make the secrets once for all hosts, and copy each host's folder to it:",
                )
                .hint(format!("  metaq secure init --hosts {} --also-name {names} secure", quoted(&own_name)))
                .hint(with_folder(&own_name.to_ascii_lowercase()))
        }
    };
    Err(offer_open(failure)
        .hint(format!("  {line} --set {OPEN}"))
        .hint(format!("a settings file takes `{OPEN}` too, and the environment METAQ_SET_{OPEN}")))
}

/// The refusal of `metaq console` on `port`, for a cluster that has no users.
pub fn refusal_of_console(port: SocketAddr) -> Failure {
    let failure = Failure::usage(format!("the cluster has no users, so the console does not listen on {port}"))
        .hint("to require logins, turn on the cluster's access control, as docs/security.md describes");
    offer_open(failure).hint(format!("  METAQ_SET_{OPEN} {}", command_line()))
}

pub fn is_loopback(port: SocketAddr) -> bool {
    port.ip().to_canonical().is_loopback()
}

fn offer_open(failure: Failure) -> Failure {
    failure.hint("or, on a trusted network, to let every machine read, send and delete:")
}

fn quoted_list(words: &[&str]) -> String {
    Vec::from_iter(words.iter().map(|word| quoted(word))).join(",")
}

/// This process's command line for a shell, without the values of secret settings.
fn command_line() -> String {
    let shown = |word: &str| {
        let pair = word.strip_prefix("--set=").unwrap_or(word);
        match pair.split_once('=') {
            Some((key, value)) => word[..word.len() - value.len()].to_owned() + keys::hidden(key.trim(), value),
            None => word.to_owned(),
        }
    };
    Vec::from_iter(std::env::args_os().map(|word| quoted(&shown(&word.to_string_lossy())))).join(" ")
}
