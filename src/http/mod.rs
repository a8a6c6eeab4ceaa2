//! The HTTP port: metrics, health checks, the JSON API and the console. It has a thread of its own, so no page delays a send.

mod api;
mod data;
mod guard;
mod listen;
mod login;
mod openapi;
mod operation;
mod operations;
mod pages;
mod parameters;
mod plans;
mod probes;
mod probes_failover;
mod reply;
mod routes;
mod scraper;
mod standby_metrics;

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use anyhow::{Context, Result};
use clap::Args;
use tokio::runtime::Handle;
use tokio::sync::{Semaphore, oneshot};

pub(crate) use self::login::Protection;
use crate::actors::controller::ControllerHandle;
use crate::actors::nameserver::{NameServerHandle, StandbySource};
use crate::actors::security::{self, Security, with_tls_file};
use crate::admin::address::{reachable, resolve, resolve_bind_address};
use crate::client::{ClientOptions, Credentials};
use crate::config::broker::{BrokerConfig, BrokerSettings};
use crate::config::security::SecurityConfig;
use crate::env::{Env, Executor, Millis, Secret, spawn};
use crate::net::Entrance;
use crate::server::{Watched, new_secret};

/// Where `up` and `console` listen unless told otherwise. RocketMQ's dashboard has this port.
pub(crate) const DEFAULT_ADDRESS: &str = "127.0.0.1:8082";
const HEADING: &str = "HTTP";

/// The HTTP options of a server.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct HttpArgs {
    /// Serve the console, the API, /metrics, /healthz, /readyz and /masterz at this address, or `off` (default:
    /// 127.0.0.1:8082 for `up` and `console`, otherwise off)
    #[arg(long, value_name = "HOST:PORT", help_heading = HEADING)]
    pub http: Option<String>,
    /// Without access control, accept changes from other machines too
    #[arg(long, help_heading = HEADING)]
    http_allow_changes: bool,
    /// A host name, besides `localhost` and the server's own, that requests may use, such as a reverse proxy's; repeatable
    #[arg(long, value_name = "NAME", help_heading = HEADING)]
    http_host: Vec<String>,
}

impl HttpArgs {
    /// The address that `--http` names.
    pub(crate) fn address(&self) -> Result<Option<SocketAddr>> {
        self.http.as_deref().filter(|address| *address != "off").map(resolve).transpose()
    }
}

/// The settings that the HTTP port takes from the broker, NameServer or console that it belongs to.
pub(crate) struct Host {
    pub security: SecurityConfig,
    /// The folder of the server's self-signed certificate.
    pub folder: PathBuf,
    /// The host names for the self-signed certificate.
    pub names: Vec<String>,
    pub protection: Protection,
    /// The address of the metrics port that `metricsExporterType` enables, and the value of `metricsPlainText`.
    pub exporter: Option<(SocketAddr, bool)>,
}

impl Host {
    pub(crate) fn of_broker(settings: &BrokerSettings, address: SocketAddr) -> Result<Host> {
        let BrokerSettings { config, security, access, .. } = settings;
        let exporter = config.exports_metrics().then(|| exporter_address(config, address)).transpose()?;
        Ok(Host {
            security: security.clone(),
            folder: config.store_path_root_dir.as_str().into(),
            names: settings.host_names(),
            protection: Protection::of(access),
            exporter: exporter.map(|address| (address, config.metrics_plain_text)),
        })
    }
}

fn exporter_address(config: &BrokerConfig, broker: SocketAddr) -> Result<SocketAddr> {
    match config.metrics_prom_exporter_host.trim() {
        "" => Ok(SocketAddr::new(broker.ip(), config.metrics_prom_exporter_port)),
        host => resolve_bind_address(host, config.metrics_prom_exporter_port),
    }
}

/// What a port serves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Purpose {
    Console,
    /// Only metrics and health checks. With `is_plain`, metrics need no TLS.
    Exporter {
        is_plain: bool,
    },
}

/// The servers of this process, once they have started.
struct Servers {
    /// The NameServers that the API connects to.
    nameservers: String,
    own_nameserver: Option<SocketAddr>,
    nameserver_security: Option<Security>,
    controller: Option<ControllerHandle>,
    standby: Option<StandbySource>,
    brokers: Vec<Watched>,
    /// The distinct broker names of `brokers`.
    groups: Vec<String>,
}

/// The state that all HTTP requests share.
struct Site {
    env: Env,
    args: HttpArgs,
    entrance: Arc<Entrance>,
    /// How the API connects to the cluster, without credentials.
    client: ClientOptions,
    /// The environment with which the API reports a visitor's address to the brokers. It has the inner credentials only
    /// if there is no whitelist: one that lists a reverse proxy's address would give every visitor all rights.
    vouching_env: Env,
    logins: login::Logins,
    /// The key of the pseudonyms in metrics. It is random, so that nobody can test a guess of a name or a secret.
    pseudonyms: ring::hmac::Key,
    plans: plans::Plans,
    servers: OnceLock<Servers>,
    /// The file of `up --apply` is not applied yet.
    is_applying: AtomicBool,
    /// The runtime of the servers.
    runtime: Handle,
    started: Millis,
    operations: Arc<Semaphore>,
    fan_out_reads: Arc<Semaphore>,
    sends: Arc<Semaphore>,
    large_definitions: Arc<Semaphore>,
    scrapes: Arc<Semaphore>,
    /// The memory budget for responses that clients have not read, in KiB.
    unread: Arc<Semaphore>,
}

impl Site {
    /// How the API connects for a visitor, whose address then counts for rights and in the brokers' logs.
    fn client_for(&self, visitor: SocketAddr, credentials: Option<Credentials>) -> ClientOptions {
        ClientOptions { credentials, on_behalf: Some(self.vouching_env.on_behalf_of(visitor)), ..self.client.clone() }
    }
}

/// The HTTP ports of this process. Dropping it closes them.
#[derive(Default)]
pub(crate) struct Http {
    running: Option<(Box<dyn Executor>, Arc<Site>)>,
    /// Lines for standard output that announce the ports.
    pub lines: Vec<String>,
}

impl Http {
    /// Opens the ports at once, so that health checks get responses while a store recovers. With `by_default`, it tries
    /// the default address if `args` names none. `note` receives warnings for the operator.
    pub(crate) async fn start(env: &Env, args: HttpArgs, by_default: bool, host: Host, note: fn(&str)) -> Result<Http> {
        let console =
            args.http.as_deref().or(by_default.then_some(DEFAULT_ADDRESS)).filter(|address| *address != "off");
        let console = console.map(resolve).transpose()?.map(|address| (Purpose::Console, address));
        let exporter = host.exporter.map(|(address, is_plain)| (Purpose::Exporter { is_plain }, address));
        let ports: Vec<_> = console.into_iter().chain(exporter).collect();
        if ports.is_empty() {
            return Ok(Http::default());
        }
        let thread = env.net.start_thread("http".to_owned())?.context("cannot start a thread for the HTTP server")?;
        let env = env.clone();
        let runtime = Handle::current();
        let (started, outcome) = oneshot::channel();
        thread.spawn(Box::pin(async move {
            let _ = started.send(open(env, runtime, args, host, ports, note).await);
        }));
        let (site, lines) = outcome.await??;
        Ok(Http { running: Some((thread, site)), lines })
    }

    /// Marks the file of `up --apply` as being applied. `/readyz` fails meanwhile.
    pub(crate) fn set_applying(&self, is_applying: bool) {
        if let Some((_, site)) = &self.running {
            site.is_applying.store(is_applying, Ordering::Relaxed);
        }
    }

    /// Whether a broker serves a request without a login.
    pub(crate) async fn is_cluster_open(&self) -> bool {
        let Some((_, site)) = &self.running else { return false };
        login::serves_anybody(site).await.unwrap_or(false)
    }

    /// Attaches the started NameServer and brokers, so that the API and the probes use them from now on.
    pub(crate) fn serve(&self, nameservers: String, own: Option<&NameServerHandle>, brokers: Vec<Watched>) {
        if let Some((_, site)) = &self.running {
            let names =
                brokers.iter().filter_map(Watched::upgrade).map(|it| it.node.settings().config.broker_name.clone());
            let mut groups: Vec<String> = names.collect();
            groups.dedup();
            let own_nameserver = own.map(|own| reachable(own.address()));
            let controller = own.and_then(NameServerHandle::controller);
            let nameserver_security = own.map(|own| own.security.clone());
            site.servers.get_or_init(|| Servers {
                nameservers,
                own_nameserver,
                nameserver_security,
                controller,
                standby: own.and_then(|own| own.standby.clone()),
                brokers,
                groups,
            });
        }
    }
}

/// Binds the ports and starts serving. Runs on the HTTP thread, which then owns the sockets.
async fn open(
    env: Env,
    runtime: Handle,
    mut args: HttpArgs,
    Host { security, folder, mut names, protection, .. }: Host,
    ports: Vec<(Purpose, SocketAddr)>,
    note: fn(&str),
) -> Result<(Arc<Site>, Vec<String>)> {
    let mut listeners = Vec::new();
    for (purpose, address) in ports {
        names.push(address.ip().to_string());
        match env.net.listen(address).await {
            Ok(listener) => listeners.push((purpose, listener)),
            Err(error) if purpose == Purpose::Console && args.http.is_none() => {
                note(&format!(
                    "warning: no console: cannot listen on {address}: {error}; choose an address with --http"
                ));
            }
            Err(error) => return Err(error).with_context(|| format!("cannot listen on {address}")),
        }
    }
    // No foreign site controls the names of the server itself.
    args.http_host.extend(names.iter().cloned().chain([env.net.own_name()]).filter(|name| !name.is_empty()));
    let security = with_tls_file(&env, &security)?;
    let place = security::Site { folder: &folder, names, member_cas: "" };
    let Security { entrance, env: member, .. } = Security::open(&env, &security, place).await?;
    let is_enforcing = security.mode() == "enforcing";
    let tls = security::own_client_tls(&env, &security, &folder);
    let site = Arc::new(Site {
        client: protection.client().unwrap_or(ClientOptions { tls, ..ClientOptions::new() }),
        vouching_env: if protection.is_strict() { member } else { env.clone() },
        logins: login::Logins::new(protection),
        pseudonyms: Secret::new(new_secret(&env)).derive("metaq metrics pseudonyms"),
        plans: plans::Plans::new(env.clone()),
        servers: OnceLock::new(),
        is_applying: AtomicBool::new(false),
        started: env.clock.now(),
        operations: Arc::new(Semaphore::new(api::OPERATIONS_MAX)),
        sends: Arc::new(Semaphore::new(api::SENDS_MAX)),
        fan_out_reads: Arc::new(Semaphore::new(api::FAN_OUT_READS_MAX)),
        large_definitions: Arc::new(Semaphore::new(1)),
        scrapes: Arc::new(Semaphore::new(1)),
        unread: Arc::new(Semaphore::new(listen::UNREAD_BYTES_MAX >> 10)),
        env,
        args,
        entrance,
        runtime,
    });
    let mut lines = Vec::new();
    for (purpose, listener) in listeners {
        let needs_tls = is_enforcing && purpose != Purpose::Exporter { is_plain: true };
        if needs_tls && purpose != Purpose::Console {
            note("note: /metrics needs TLS, like the other ports; `metricsPlainText=true` serves it without");
        }
        let address = listener.local_addr()?;
        let url = format!("{}://{}", if needs_tls { "https" } else { "http" }, reachable(address));
        let others = if address.ip().is_unspecified() {
            format!(" and every other address of this machine ({address})")
        } else {
            String::new()
        };
        lines.push(match purpose {
            Purpose::Console => format!("console     {url}{others}"),
            Purpose::Exporter { .. } => format!("metrics     {url}/metrics{others}"),
        });
        spawn(listen::accept(Arc::clone(&site), listener, purpose));
    }
    Ok((site, lines))
}
