//! The `--peers` option of `metaq up` and `metaq nameserver`, and the checks of flags and settings that it needs.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::Path;

use anyhow::{Result, anyhow};
use clap::Args;

use super::args::UpArgs;
use super::settings::Given;
use crate::actors::security::client_options;
use crate::admin::Failure;
use crate::cli::support::output::{say, tell};
use crate::config::broker::{BrokerConfig, BrokerSettings};
use crate::config::nameserver::NameServerSettings;
use crate::config::security::SecurityConfig;
use crate::config::values;
use crate::env::Env;

const SHARED_SECRETS: &str = "`metaq secure init --hosts a,b,c DIR` makes the certificates and secrets of all nodes, and \
                              prints their start lines; docs/security.md lists the keys for files of your own";

/// The option that makes a NameServer a controller.
#[derive(Clone, Debug, Default, Args)]
pub struct PeersArgs {
    /// Take part in automatic failover. Lists the NameServers of all nodes, this one included, separated by `;`; sets
    /// controllerPeers
    #[arg(long, value_name = "HOST:PORT;...", value_parser = listed)]
    pub peers: Option<String>,
}

/// Refuses an empty `--peers`, so that an unset shell variable does not start a node without failover.
fn listed(text: &str) -> Result<String, &'static str> {
    values::addresses(text).next().map(|_| text.to_owned()).ok_or("it lists no address")
}

/// Refuses the flags of `up` that conflict with `--peers`.
pub fn check_flags(args: &Given<UpArgs>, nameserver: &NameServerSettings) -> Result<()> {
    let peers = nameserver.peers();
    let remote = peers.iter().find(|peer| !is_loopback(peer));
    let failure = match remote {
        _ if peers.is_empty() => return Ok(()),
        _ if args.slaves > 0 => Failure::usage("--slaves cannot be used with --peers")
            .hint("each peer is a replica: start one `metaq up --peers` for each"),
        _ if args.secure.secure => {
            Failure::usage("--secure cannot be used with --peers: each node would make its own secrets")
                .hint(SHARED_SECRETS)
        }
        Some(peer) if !args.has("broker") => {
            Failure::usage(format!("the peer {peer} cannot reach a broker on the default address {}", args.broker))
                .hint("add `--broker 0.0.0.0:10911`")
        }
        _ => return Ok(()),
    };
    Err(failure.into())
}

pub fn host_of(address: &str) -> &str {
    address.rsplit_once(':').map_or(address, |(host, _)| host)
}

/// Whether `host` is this machine's name, with or without a domain, or its address.
pub fn is_own(env: &Env, host: &str) -> bool {
    let short = |name: &str| name.split('.').next().map(str::to_ascii_lowercase);
    match values::ip(host) {
        Some(ip) => ip == env.net.own_address(),
        None => short(host) == short(&env.net.own_name()),
    }
}

pub fn is_loopback(address: &str) -> bool {
    let host = host_of(address);
    host == "localhost" || values::ip(host).is_some_and(|ip| ip.is_loopback())
}

/// Refuses settings with which `up` would make secrets that its peers do not have. `security` includes the TLS file's keys.
pub fn check_secrets(settings: &BrokerSettings, security: &SecurityConfig) -> Result<()> {
    let missing = if settings.access.is_on() && !security.has_inner_credentials() {
        "access control needs the inner credentials of all nodes"
    } else if (security.client_tls || security.mode() == "enforcing") && security.server_cert_path.is_empty() {
        "TLS needs a tls.server.certPath that the other nodes trust"
    } else {
        return Ok(());
    };
    Err(Failure::usage(format!("with --peers, {missing}")).hint(SHARED_SECRETS).into())
}

/// Makes the broker advertise a host that its certificate names, so that the other nodes accept it. If the current
/// address is not named and was not chosen explicitly, takes the one peer host that is named. Warns if that is not
/// possible. `security` includes the TLS file's keys.
pub fn advertise_certified(
    env: &Env,
    config: &mut BrokerConfig,
    security: &SecurityConfig,
    nameserver: &NameServerSettings,
    listens_on: SocketAddr,
) -> Result<()> {
    if !security.client_verifies || !security.client_tls && security.mode() != "enforcing" {
        return Ok(());
    }
    let options = client_options(security, None);
    let certificate = Path::new(&security.server_cert_path);
    let misses = |host: &str| options.misses_name(env, certificate, host).map_err(|reason| anyhow!(reason));
    let is_chosen = !config.broker_ip1.is_empty() && values::ip(&config.broker_ip1) != Some(listens_on.ip());
    let own = if config.broker_ip1.is_empty() { env.net.own_address().to_string() } else { config.broker_ip1.clone() };
    if !misses(&own)? {
        return Ok(());
    }
    let peers = nameserver.peers();
    let mut named = BTreeSet::new();
    for host in peers.iter().map(|peer| host_of(peer)) {
        if !misses(host)? {
            named.insert(host);
        }
    }
    match named.first() {
        Some(host) if named.len() == 1 && !is_chosen => config.broker_ip1 = (*host).to_owned(),
        _ => tell!(
            "warning: this broker advertises {own}, which {} does not name. Other nodes and clients that verify it will \
             refuse it: add `--set brokerIP1=NAME` with this node's name in the certificate",
            certificate.display()
        ),
    }
    Ok(())
}

/// The NameServers that this process's broker and tools use: the peers, or else its own.
pub fn nameservers(nameserver: &NameServerSettings, own: SocketAddr) -> String {
    match nameserver.peers().join(";") {
        peers if peers.is_empty() => own.to_string(),
        peers => peers,
    }
}

/// Prints the `peers` line, if there are any.
pub fn announce(nameserver: &NameServerSettings) {
    let peers = nameserver.peers();
    if !peers.is_empty() {
        say!("peers       {}; the first start waits for all of them", peers.join(", "));
    }
}
