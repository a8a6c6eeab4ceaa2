//! `metaq up`, `nameserver`, `broker` and `console`: servers that run until they are asked to stop.

mod addresses;
mod apply;
pub mod args;
mod closed;
pub mod console;
mod enforced;
mod failure;
mod groups;
mod grpc;
mod own_brokers;
mod own_name;
mod peers;
mod retired;
pub mod secure;
pub mod settings;
mod slaves;
mod standby;
mod supervision;
mod temporary;
pub mod up;

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::process::ExitCode;
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use anyhow::{Result, anyhow};
use futures::future::{Either, LocalBoxFuture, select, select_all};

use self::args::{BrokerArgs, NameserverArgs};
use self::closed::Server;
use self::failure::BrokerFailure;
use self::own_name::Waited;
use self::secure::Secrets;
use self::settings::{Given, OfNameServer};
use self::supervision::{stop_needed, supervise};
use crate::actors::nameserver::{Beside, NameServerHandle};
use crate::actors::security::{own_client_tls, with_tls_file};
use crate::admin::Cluster;
use crate::admin::address::{reachable, resolve, resolve_bind_address};
use crate::admin::cluster::{Limits, ScopeArgs, Session};
use crate::admin::failure::UsageError;
use crate::admin::text::words;
use crate::cli::support::connect::StandardError;
use crate::cli::support::environment;
use crate::cli::support::output::{say, start_logging, tell, write_talk};
use crate::client::ClientOptions;
use crate::config::broker::{BrokerConfig, BrokerSettings};
use crate::config::keys;
use crate::env::{Credentials, Env, Retry, real, spawn};
use crate::http::{Host, Http, HttpArgs, Protection};
use crate::server::{BrokerHandle, OwnHosts, preview_settings};

/// How long a stop may take before the process ends anyway; what is not flushed by then is recovered at the next start.
const STOP_LIMIT: Duration = Duration::from_secs(30);

/// A broker's store folder, and whether its start will make a new store there.
fn store_of(config: &BrokerConfig) -> (PathBuf, bool) {
    let root = PathBuf::from(&config.store_path_root_dir);
    let is_new = !settings::holds_store(&root, &config.store_path_commit_log);
    (root, is_new)
}

/// Makes a new data folder private while it is still empty. Opening the store reports what fails here.
fn create_store_folder(env: &Env, folder: &Path) {
    let _ = env.disk.create_private_dir(folder);
}

/// [`closed::refuse_beyond_loopback`] for a process with these settings, and with its broker at `address`.
fn refuse_open_ports(
    settings: &BrokerSettings,
    address: SocketAddr,
    other_ports: impl IntoIterator<Item = SocketAddr>,
    http: &HttpArgs,
    server: Server<'_>,
) -> Result<()> {
    settings.access.check().map_err(|reason| anyhow!("settings: {reason}"))?;
    if settings.access.is_on() || settings.is_told_open.0 {
        return Ok(());
    }
    let exporter = Host::of_broker(settings, address)?.exporter.map(|(address, _)| address);
    let ports = [address].into_iter().chain(other_ports).chain(http.address()?).chain(exporter);
    Ok(closed::refuse_beyond_loopback(&real::env(), ports, server)?)
}

/// Stops the master and then its slaves.
async fn stop_members(members: Vec<BrokerHandle>) -> Result<()> {
    let mut stopped = Ok(());
    for member in members {
        stopped = stopped.and(member.stop(STOP_LIMIT).await);
    }
    stopped
}

/// Runs `metaq nameserver`.
pub fn nameserver(mut args: Given<NameserverArgs>) -> Result<ExitCode> {
    let NameserverArgs { log, outside, set, .. } = &mut *args;
    log.apply();
    outside.add_to(set);
    let env = real::env();
    let (mut all, data) = settings::nameserver(&args)?;
    let folder = all.settings.kv_config_path.with_file_name("");
    let secrets = Secrets::in_folder(&env, &folder, args.secure_dir.as_deref())?;
    if let Some(secrets) = &secrets {
        args.set.splice(..0, secrets.nameserver_settings());
        (all, _) = settings::nameserver(&args)?;
    }
    let OfNameServer { mut settings, security, is_told_open, mut pins } = all;
    let listen = args.listen.as_deref().map(resolve).transpose()?;
    if let Some(address) = listen {
        settings::override_bind_address(&mut settings.bind_address, "--listen", address);
        settings.listen_port = address.port();
        pins.add("--listen", &settings::LISTEN_KEYS);
    }
    if args.print {
        let security = with_tls_file(&env, &security)?;
        let (settings, warnings) = settings.clone().in_effect();
        print_settings(&(keys::to_properties(&settings) + &security.to_properties()), &warnings);
    }
    let address = listen.map_or_else(|| resolve_bind_address(&settings.bind_address, settings.listen_port), Ok)?;
    if !security.has_inner_credentials() && !is_told_open {
        closed::refuse_beyond_loopback(&env, [address].into_iter().chain(args.http.address()?), Server::Separate)?;
    }
    if args.print {
        return Ok(ExitCode::SUCCESS);
    }
    run(async move {
        // Catch signals from here on, so that one during start-up also leads to a clean shutdown.
        let stop = stop_needed();
        // `kvConfigPath` can also name a file in a folder that is not the NameServer's own.
        if folder.ends_with("namesrv") {
            create_store_folder(&env, &folder);
        }
        let enforced = with_tls_file(&env, &security)?;
        let beside = Beside { pins, ..Beside::default() };
        let nameserver = NameServerHandle::start(&env, settings.clone(), &security, address, &data, beside).await?;
        if let Some(secrets) = &secrets {
            secrets.remember(&env).await?;
        }
        let names = vec![address.ip().to_string()];
        let protection = Protection::Unknown { options: None, may_be_open: is_told_open };
        let host = Host { security, folder, names, protection, exporter: None };
        let http = Http::start(&env, args.http.clone(), false, host, write_talk).await?;
        print_nameserver(&nameserver);
        peers::announce(&settings);
        say!("data        {}", settings.kv_config_path.parent().unwrap_or(&data).display());
        http.serve(reachable(nameserver.address()).to_string(), Some(&nameserver), Vec::new());
        for line in &http.lines {
            say!("{line}");
        }
        let nameservers = peers::nameservers(&settings, reachable(nameserver.address()));
        enforced::announce(&enforced, None);
        let failover = if settings.peers().is_empty() { "" } else { " --set brokerName=broker-a --failover" };
        let access = match &args.secure_dir {
            Some(folder) => words!("--secure-dir {}", folder.display().to_string()),
            None if is_told_open => "--set authenticationEnabled=false".to_owned(),
            None => "--listen 127.0.0.1:10911".to_owned(),
        };
        announce_ready(Some(format!("{}{failover} {access}", words!("metaq broker -n {}", nameservers))));
        stop.await?;
        nameserver.stop().await;
        Ok(ExitCode::SUCCESS)
    })
}

/// Runs `metaq broker`.
pub fn broker(mut args: BrokerArgs) -> Result<ExitCode> {
    args.log.apply();
    args.addresses.add_to(&mut args.set);
    let grpc = args.grpc.clone().on_by_default(args.enable_proxy);
    let mut settings = settings::broker(&args)?;
    let secrets =
        Secrets::in_folder(&real::env(), Path::new(&settings.config.store_path_root_dir), args.secure_dir.as_deref())?;
    if let Some(secrets) = &secrets {
        args.set.splice(..0, secrets.settings());
        settings = settings::broker(&args)?;
    }
    let grpc_address = grpc.apply(&mut settings.config)?;
    grpc.pin(&mut settings);
    let config = &mut settings.config;
    let listen = args.listen.as_deref().map(resolve).transpose()?;
    if let Some(address) = listen {
        settings::override_bind_address(&mut config.bind_address, "--listen", address);
        config.listen_port = address.port();
        settings.pins.0.add("--listen", &settings::LISTEN_KEYS);
    }
    config.check_ports().map_err(UsageError)?;
    crate::store::format::check(&*real::env().disk, Path::new(&config.store_path_root_dir))?;
    if args.print {
        let in_effect = preview_settings(&real::env(), &settings)?;
        print_settings(&in_effect.settings.to_properties(), &in_effect.warnings);
    }
    let port = settings.config.listen_port;
    let address = listen.map_or_else(|| resolve_bind_address(&settings.config.bind_address, port), Ok)?;
    refuse_open_ports(&settings, address, grpc_address, &args.http, Server::Separate)?;
    if args.print {
        return Ok(ExitCode::SUCCESS);
    }
    let config = &mut settings.config;
    config.bind_address = address.ip().to_string();
    if args.listen.is_some() && config.broker_ip1.is_empty() && !address.ip().is_unspecified() {
        config.broker_ip1 = address.ip().to_string();
    }
    run(async move {
        // Catch signals from here on, so that one that arrives while the store opens also leads to a clean shutdown.
        let mut stop = pin!(stop_needed());
        let env = real::env();
        if own_name::wait(&env, &settings.config, &mut stop).await? == Waited::Stopped {
            return Ok(ExitCode::SUCCESS);
        }
        let nameservers = settings.config.namesrv_addr.clone();
        let (root, is_new) = store_of(&settings.config);
        create_store_folder(&env, &root);
        if let Some(secrets) = &secrets {
            secrets.add_administrator(&env, &mut settings).await?;
        }
        let security = with_tls_file(&env, &settings.security)?;
        let access = settings.access.clone();
        let mut address = address;
        if listen.is_none() && address.is_ipv4() && address.ip().is_unspecified() {
            address.set_ip(OwnHosts::resolve(&env, &settings.config).await?.wildcard(&env));
        }
        let http = Http::start(&env, args.http, false, Host::of_broker(&settings, address)?, write_talk).await?;
        let grpc = grpc.listen(&env, &mut settings.config, None).await?;
        let broker = BrokerHandle::start(&env, settings, address, grpc).await?;
        own_brokers::add(&env, &broker);
        if let Some(secrets) = &secrets {
            secrets.remember(&env).await?;
        }
        print_broker(&broker);
        settings::announce_store(&root, is_new);
        grpc::announce(&broker);
        http.serve(nameservers.clone(), None, vec![broker.watched()]);
        for line in &http.lines {
            say!("{line}");
        }
        enforced::announce(&security, Some(&access));
        let members = [broker];
        let announce = async {
            if nameservers.is_empty() {
                tell!("warning: no NameServer is configured: clients will not find this broker; use -n HOST:PORT");
                announce_ready(None);
            } else {
                wait_while_name_is_taken(&env, &members[0]).await;
                announce_ready(Some(format!("NAMESRV_ADDR='{nameservers}' metaq bench produce")));
            }
            std::future::pending().await
        };
        let failure = select(Box::pin(announce), Box::pin(first_failure(&members)));
        let code = exit_code(stop, async { failure.await.factor_first().0 }).await?;
        stop_members(members.into()).await?;
        Ok(code)
    })
}

/// Waits for as long as the NameServers refuse the broker because another one has its name and id.
async fn wait_while_name_is_taken(env: &Env, broker: &BrokerHandle) {
    /// A NameServer that is down or silent does not hold up the start for longer.
    const RESPONSE_LIMIT: Duration = Duration::from_secs(3);
    const LOOK_EVERY: Duration = Duration::from_millis(100);
    let is_taken = || broker.node().is_name_taken.load(Ordering::Relaxed);
    env.clock.timeout(RESPONSE_LIMIT, broker.registered()).await;
    if is_taken() {
        say!(
            "waiting     another broker has this brokerName and id, so clients do not find this one; stop it, or change the name"
        );
        Retry::every(&env.clock, LOOK_EVERY).until(|| !is_taken()).await;
    }
}

/// Prints the settings and their warnings, for `-p`.
fn print_settings(properties: &str, warnings: &[String]) {
    for warning in warnings {
        tell!("warning: {warning}");
    }
    for line in properties.lines() {
        say!("{line}");
    }
}

/// Completes with the reason when one of these brokers fails.
async fn first_failure(members: &[BrokerHandle]) -> BrokerFailure {
    select_all(members.iter().map(|member| Box::pin(BrokerFailure::of(member)))).await.0
}

/// Waits until the process is asked to stop, or a broker has failed.
async fn exit_code(
    stop: impl Future<Output = io::Result<()>>,
    failure: impl Future<Output = BrokerFailure>,
) -> Result<ExitCode> {
    match select(pin!(stop), pin!(failure)).await {
        Either::Left((signal, _)) => {
            signal?;
            tracing::info!("stopping: flushing the store");
            Ok(ExitCode::SUCCESS)
        }
        Either::Right((why, _)) => {
            tell!("error: the broker is stopping: {why}");
            Ok(why.exit_code())
        }
    }
}

/// Connects to the cluster of the broker with these settings. Partial results are accepted, because a node must start
/// while another replica group is down.
fn own_cluster(env: &Env, settings: &BrokerSettings, credentials: Option<Credentials>) -> Result<Cluster> {
    let security = with_tls_file(env, &settings.security)?;
    let tls = own_client_tls(env, &security, Path::new(&settings.config.store_path_root_dir));
    let session = Session {
        nameservers: settings.config.namesrv_addr.clone(),
        options: ClientOptions { credentials, tls, ..ClientOptions::new() },
        scope: ScopeArgs::partial(),
        awaits_brokers: false,
        hint_flags: String::new(),
        limits: Limits::NONE,
        caller: Rc::new(StandardError::default()),
    };
    Ok(session.open(env.clone())?)
}

fn announce_ready(to_try: Option<String>) {
    match to_try {
        Some(line) => say!("ready       try: {line}"),
        None => say!("ready"),
    }
    notify_systemd();
}

/// Tells systemd that a unit of `Type=notify` is ready.
fn notify_systemd() {
    if let Err(error) = real::process::notify_ready() {
        tell!("warning: cannot tell systemd that the server is ready: {error}");
    }
}

fn print_nameserver(nameserver: &NameServerHandle) {
    say!("nameserver  {}", nameserver.address());
    if let Some(address) = nameserver.outside_address() {
        say!("outside     {address}, the NameServer's port for clients outside");
    }
}

fn print_broker(broker: &BrokerHandle) {
    let old_clients = match broker.old_clients_address() {
        Some(address) => format!(" (old clients: {address})"),
        None => String::new(),
    };
    say!("broker      {}{old_clients}, clients are told {}", broker.address(), broker.node().route_address());
    let service_address = &broker.node().settings().config.service_address;
    if !service_address.is_empty() {
        say!("service     {service_address}, which clients' routes give for the whole group");
    }
    let outside_address = &broker.node().settings().config.outside_address;
    if !outside_address.is_empty() {
        say!("note        clients outside are told {outside_address}");
    }
}

pub fn run(serving: impl Future<Output = Result<ExitCode>>) -> Result<ExitCode> {
    // Boxed, so that the runtime's generic code is compiled only once.
    let serving: LocalBoxFuture<'_, _> = Box::pin(serving);
    // The console reads messages with the client library, whose info events do not belong in a server's log.
    start_logging("info,metaq::client=warn");
    if cfg!(debug_assertions) {
        tracing::info!("this is a debug build, about ten times slower than one with `--release`");
    }
    environment::warn_of_missing_prefixes();
    real::process::give_back_large_buffers();
    if let Err(error) = real::process::raise_open_files() {
        tracing::warn!(%error, "cannot raise the open file limit");
    }
    // One thread for sessions and log writer is the fastest on few cores: an actor message to another thread costs more
    // than the work it requests. Fsyncs run on tokio's blocking threads.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let outcome = runtime.block_on(supervise(Box::pin(async move {
        spawn(real::process::keep_trimming_heap());
        serving.await
    })));
    // A task that is still blocked on the disk must not keep a stopped process alive.
    runtime.shutdown_timeout(Duration::from_secs(1));
    outcome
}
