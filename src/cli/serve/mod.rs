//! `metaq up`, `nameserver`, `broker` and `console`: servers that run until they are asked to stop.

pub mod addresses;
pub mod apply;
pub mod args;
pub mod console;
mod enforced;
pub mod grpc;
mod own_name;
pub mod peers;
pub mod secure;
pub mod settings;

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::pin::pin;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{anyhow, Context, Result};
use futures::future::{select, select_all, Either, LocalBoxFuture};

use self::apply::ApplyAtStart;
use self::args::{BrokerArgs, NameserverArgs, UpArgs};
use self::grpc::GrpcArgs;
use self::own_name::Waited;
use self::peers::PeersArgs;
use self::secure::{Secrets, SecureArgs};
use self::settings::{Given, OfNameServer};
use crate::actors::nameserver::NameServerHandle;
use crate::actors::security::with_tls_file;
use crate::actors::state::KnownGroup;
use crate::admin::address::{reachable, resolve, resolve_bind_address};
use crate::admin::failure::UsageError;
use crate::admin::text::words;
use crate::cli::support::output::{say, start_logging, tell, write_talk};
use crate::cli::support::{signals, EXIT_BUG, EXIT_REFUSED};
use crate::config::broker::{BrokerConfig, BrokerRole, BrokerSettings};
use crate::env::{real, Env, Listener};
use crate::http::{Host, Http, HttpArgs, Protection};
use crate::server::{check_history, share_with_nameserver, BrokerHandle, OwnHosts};

/// How long a stop may take before the process ends anyway; what is not flushed by then is recovered at the next start.
const STOP_LIMIT: Duration = Duration::from_secs(30);

/// How long `up` waits for its slaves.
const SYNC_LIMIT: Duration = Duration::from_secs(60);

/// `metaq up`
pub fn up(
    args: Given<UpArgs>,
    peers: &PeersArgs,
    secure: &SecureArgs,
    apply: &ApplyAtStart,
    grpc: GrpcArgs,
    http: HttpArgs,
) -> Result<ExitCode> {
    for (key, flag) in [("listenPort", "--broker"), ("namesrvAddr", "--nameserver")] {
        if args.set.iter().any(|pair| pair.split_once('=').is_some_and(|(set, _)| set.trim() == key)) {
            tell!("warning: `up` takes `{key}` from {flag}, not from --set");
        }
    }
    let OfNameServer { settings, controller, .. } =
        settings::nameserver_in(&args.data, peers.peers.as_deref(), &args.set)?;
    peers::check_flags(&args, secure.secure, &controller)?;
    let has_peers = !controller.peers().is_empty();
    run(async move {
        // From here on: one that comes while the store is opened must end it in order, too.
        let mut stop = pin!(signals::stop_requested());
        let env = real::env();
        let broker_address = resolve(&args.broker)?;
        let definition = apply.read(&env)?;
        let nameserver_address = up_nameserver_address(&args, broker_address)?;
        let master = master_member(&env, &args)?;
        let secrets = Secrets::of(&env, &args.data, secure)?;
        let sets: Vec<String> = secrets.iter().flat_map(Secrets::settings).chain(args.set.iter().cloned()).collect();
        let config_of = |member| member_config(&args, &sets, broker_address, member, member == master, has_peers);
        let mut configs = vec![config_of(master)?];
        for member in (0..=args.slaves).filter(|member| *member != master) {
            configs.push(config_of(member)?);
        }
        if has_peers {
            let security = with_tls_file(&env, &configs[0].security)?;
            peers::check_secrets(&configs[0], &security)?;
            peers::advertise_certified(&env, &mut configs[0].config, &security, &controller, broker_address)?;
        }
        if own_name::wait(&env, &configs[0].config, &mut stop).await? == Waited::Stopped {
            return Ok(ExitCode::SUCCESS);
        }
        let (root, is_new) = store_of(&configs[0].config);
        let security = share_with_nameserver(&env, &mut configs[0], &args.data).await?;
        for settings in &mut configs {
            settings.security = security.clone();
            if let Some(secrets) = &secrets {
                secrets.add_administrator(&env, settings).await?;
            }
        }
        if has_peers && configs[0].extra.enable_failover {
            configs[0].config.namesrv_addr = controller.peers().join(";");
            check_history(&env, &configs[0]).await.context("the broker did not start")?;
        }
        if let Some(secrets) = &secrets {
            secrets.remember(&env).await?;
            if let Err(error) = env.disk.create_private_dir(&args.data) {
                tell!("warning: other local users may read the messages in {}: {error}", args.data.display());
            }
        }
        let host = Host::of_broker(&configs[0], broker_address)?;
        let http = Http::start(&env, http, broker_address.port() != 0, host, write_talk).await?;
        let default_for = Some(broker_address).filter(|address| address.port() != 0);
        let grpc = grpc.listen(&env, &mut configs[0].extra, default_for).await?;
        let nameserver = NameServerHandle::start_with_controller(
            &env,
            settings,
            &security,
            &controller,
            nameserver_address,
            &args.data,
        )
        .await
        .context("the NameServer did not start")?;
        let mut members = Vec::new();
        let nameservers = peers::nameservers(&controller, reachable(nameserver.address()));
        configs.iter_mut().for_each(|settings| settings.config.namesrv_addr = nameservers.clone());
        let started = start_members(&env, configs, broker_address, grpc, has_peers, &mut members).await;
        if let Err(error) = started {
            // What is not stopped in order is recovered at the next start.
            let _ = stop_members(members).await;
            nameserver.stop().await;
            return Err(error).context("the broker did not start");
        }
        say!("nameserver  {}", nameserver.address());
        peers::announce(&controller);
        let broker = &members[0];
        let slaves = &members[1..];
        if !until_in_sync(&env, broker, slaves.len()).await {
            tell!("warning: the slaves are not in sync yet; `metaq cluster list` shows their lag");
        }
        print_broker(broker);
        settings::announce_store(&root, is_new);
        for slave in slaves {
            say!("slave {}     {}", slave.node().role.broker_id(), slave.address());
        }
        grpc::announce(broker);
        http.serve(nameservers.clone(), Some(&nameserver), &members);
        http.lines.iter().for_each(|line| say!("{line}"));
        enforced::announce(&security, Some(&broker.node().settings().stored.access));
        let flags = match secrets {
            Some(secrets) => secrets.announce(&broker.node().settings().stored, reachable(nameserver.address())),
            None if has_peers => words!(" -n {}", nameservers),
            None => named(reachable(nameserver.address())),
        };
        let applying = Box::pin(apply.run(&env, definition, broker, &nameservers));
        let code = match select(applying, &mut stop).await {
            Either::Left((applied, _)) => Some(applied),
            Either::Right(_) => None,
        };
        let code = match code {
            Some(Ok(())) => {
                say!("ready       try: metaq send Orders 'a book'{flags}");
                serve_until_stopped(&members, stop).await
            }
            Some(Err(error)) => Err(error.context("the file was not applied")),
            None => Ok(ExitCode::SUCCESS),
        };
        // A master hands over through the controllers, and so does their leader, whatever became of the store.
        let stopped = stop_members(members).await;
        nameserver.stop().await;
        stopped.and(code)
    })
}

/// Anybody who reaches a NameServer can change its routes, so by default it is as local as its broker.
fn up_nameserver_address(args: &Given<UpArgs>, broker: SocketAddr) -> Result<SocketAddr> {
    let mut address = resolve(&args.nameserver)?;
    if !args.has("nameserver") && broker.ip().is_loopback() {
        address.set_ip([127, 0, 0, 1].into());
    }
    Ok(address)
}

/// A broker's store folder, and whether its start will make a new store there.
fn store_of(config: &BrokerConfig) -> (PathBuf, bool) {
    let root = PathBuf::from(&config.store_path_root_dir);
    let is_new = !settings::holds_store(&root, &config.store_path_commit_log);
    (root, is_new)
}

/// Ports between one member of a group in one process and the next: each has three, its own, the one above for slaves and
/// the one two below for old clients.
const PORTS_BETWEEN: u16 = 10;

/// The id of member 0 once another one is the master; each of the others has its own number.
const FIRST_MASTER_AS_SLAVE: u64 = 99;

fn member_data(args: &UpArgs, member: u16) -> PathBuf {
    if member == 0 {
        args.data.clone()
    } else {
        args.data.join(format!("slave-{member}"))
    }
}

/// The member that is the master: 0, or the one that was promoted last.
fn master_member(env: &Env, args: &UpArgs) -> Result<u16> {
    let folders = (0..=u16::MAX).map(|member| member_data(args, member));
    let stores: Vec<PathBuf> = folders.take_while(|folder| env.disk.exists(&folder.join("config"))).collect();
    // A store alone may have been promoted in any other group.
    if stores.len() < 2 {
        return Ok(0);
    }
    let groups = stores.iter().map(|store| Ok(KnownGroup::open(env, store)?.get())).collect::<Result<Vec<_>>>()?;
    match groups.iter().max_by_key(|group| group.state_version).map_or(0, |group| group.promoted_id) {
        id if id >= stores.len() as u64 => Ok(0),
        id if id <= u64::from(args.slaves) => Ok(id as u16),
        id => Err(UsageError(format!("slave {id} was promoted to be the master: start with `--slaves {id}`")).into()),
    }
}

/// The settings of a member. A slave stays one whatever `--set brokerRole` asks of its master.
fn member_config(
    args: &UpArgs,
    sets: &[String],
    address: SocketAddr,
    id: u16,
    is_master: bool,
    has_peers: bool,
) -> Result<BrokerSettings> {
    let data = member_data(args, id);
    let mut config = BrokerConfig { broker_name: "broker-a".to_owned(), ..BrokerConfig::default() };
    if !address.ip().is_unspecified() {
        config.broker_ip1 = address.ip().to_string();
    }
    let mut settings = settings::member(config, &data, sets, has_peers)?;
    settings::override_bind_address(&mut settings.extra.bind_address, "--broker", address);
    let config = &mut settings.config;
    config.listen_port = member_port(address.port(), id)?;
    settings.extra.advertised_port = member_port(settings.extra.advertised_port, id)?;
    if !is_master {
        config.broker_id = if id == 0 { FIRST_MASTER_AS_SLAVE } else { u64::from(id) };
        config.broker_role = BrokerRole::Slave;
        // The master's port serves the whole group, also after a promotion.
        settings.extra.grpc_server_port = 0;
    }
    if id > 0 {
        config.store_path_root_dir = data.display().to_string();
        config.store_path_commit_log = String::new();
        config.ha_listen_port = 0;
    }
    Ok(settings)
}

/// The port of a member, from that of member 0. Port 0 names none, and stays.
fn member_port(first: u16, id: u16) -> Result<u16> {
    let above = |port: u16| port.checked_add(PORTS_BETWEEN * id);
    match first {
        0 => Ok(0),
        port => above(port).ok_or_else(|| UsageError(format!("there is no port for slave {id} above {port}")).into()),
    }
}

async fn start_members(
    env: &Env,
    configs: Vec<BrokerSettings>,
    address: SocketAddr,
    mut grpc: Option<Box<dyn Listener>>,
    has_peers: bool,
    members: &mut Vec<BrokerHandle>,
) -> Result<()> {
    for settings in configs {
        let address = SocketAddr::new(address.ip(), settings.config.listen_port);
        let member = BrokerHandle::start_with_grpc(env, settings, address, grpc.take()).await?;
        // The next one asks for its master at once, and who is told that all is ready for a route. Peers may not run yet.
        if !has_peers {
            member.registered().await;
        }
        members.push(member);
    }
    Ok(())
}

/// Waits until all slaves have the master's log, but not for ever: a large one takes its time.
async fn until_in_sync(env: &Env, master: &BrokerHandle, slaves: usize) -> bool {
    let deadline = env.clock.monotonic() + SYNC_LIMIT;
    while master.ha_status().in_sync <= slaves && slaves > 0 {
        if env.clock.monotonic() > deadline {
            return false;
        }
        env.clock.sleep(Duration::from_millis(20)).await;
    }
    true
}

/// Stops the master and then its slaves.
async fn stop_members(members: Vec<BrokerHandle>) -> Result<()> {
    let mut stopped = Ok(());
    for member in members {
        stopped = stopped.and(member.stop(STOP_LIMIT).await);
    }
    stopped
}

/// `metaq nameserver`
pub fn nameserver(args: Given<NameserverArgs>, peers: &PeersArgs, http: HttpArgs) -> Result<ExitCode> {
    let (OfNameServer { mut settings, security, controller }, data) =
        settings::nameserver(&args, peers.peers.as_deref())?;
    let listen = args.listen.as_deref().map(resolve).transpose()?;
    if let Some(address) = listen {
        settings::override_bind_address(&mut settings.bind_address, "--listen", address);
        settings.listen_port = address.port();
    }
    if args.print {
        let security = with_tls_file(&real::env(), &security)?;
        (settings.to_properties() + &controller.to_properties() + &security.to_properties())
            .lines()
            .for_each(|line| say!("{line}"));
        return Ok(ExitCode::SUCCESS);
    }
    let address = listen.map_or_else(|| resolve_bind_address(&settings.bind_address, settings.listen_port), Ok)?;
    run(async move {
        // From here on: one that comes while the store is opened must end it in order, too.
        let stop = signals::stop_requested();
        let env = real::env();
        let enforced = with_tls_file(&env, &security)?;
        let kv_config = settings.kv_config_path.clone();
        let nameserver =
            NameServerHandle::start_with_controller(&env, settings, &security, &controller, address, &data).await?;
        let folder = data.join(&kv_config).with_file_name("");
        let names = vec![address.ip().to_string()];
        let host = Host { security, folder, names, protection: Protection::Unknown(None), exporter: None };
        let http = Http::start(&env, http, false, host, write_talk).await?;
        say!("nameserver  {}", nameserver.address());
        peers::announce(&controller);
        say!("data        {}", kv_config.parent().unwrap_or(&data).display());
        http.serve(reachable(nameserver.address()).to_string(), Some(&nameserver), &[]);
        http.lines.iter().for_each(|line| say!("{line}"));
        let nameservers = peers::nameservers(&controller, reachable(nameserver.address()));
        enforced::announce(&enforced, None);
        if controller.peers().is_empty() {
            say!("ready       try: metaq broker -n {nameservers}");
        } else {
            say!("ready       try: {}", words!("metaq broker -n {} --set brokerName=broker-a --failover", nameservers));
        }
        stop.await?;
        nameserver.stop().await;
        Ok(ExitCode::SUCCESS)
    })
}

/// `metaq broker`
pub fn broker(args: BrokerArgs, failover: bool, grpc: GrpcArgs, http: HttpArgs) -> Result<ExitCode> {
    let mut settings = settings::broker(&args, failover)?;
    grpc.apply(&mut settings.extra)?;
    let config = &mut settings.config;
    let listen = args.listen.as_deref().map(resolve).transpose()?;
    if let Some(address) = listen {
        settings::override_bind_address(&mut settings.extra.bind_address, "--listen", address);
        config.listen_port = address.port();
    }
    config.check_ports().map_err(UsageError)?;
    if args.print {
        settings.access.check().map_err(|reason| anyhow!("settings: {reason}"))?;
        settings.security = with_tls_file(&real::env(), &settings.security)?;
        settings.to_properties().lines().for_each(|line| say!("{line}"));
        return Ok(ExitCode::SUCCESS);
    }
    let address = listen.map_or_else(|| resolve_bind_address(&settings.extra.bind_address, config.listen_port), Ok)?;
    settings.extra.bind_address = address.ip().to_string();
    if args.listen.is_some() && config.broker_ip1.is_empty() && !address.ip().is_unspecified() {
        config.broker_ip1 = address.ip().to_string();
    }
    run(async move {
        // From here on: one that comes while the store is opened must end it in order, too.
        let mut stop = pin!(signals::stop_requested());
        let env = real::env();
        if own_name::wait(&env, &settings.config, &mut stop).await? == Waited::Stopped {
            return Ok(ExitCode::SUCCESS);
        }
        let nameservers = settings.config.namesrv_addr.clone();
        let (root, is_new) = store_of(&settings.config);
        let security = with_tls_file(&env, &settings.security)?;
        let access = settings.access.clone();
        let mut address = address;
        if listen.is_none() && address.is_ipv4() && address.ip().is_unspecified() {
            address.set_ip(OwnHosts::resolve(&env, &settings.config).await?.wildcard(&env));
        }
        let http = Http::start(&env, http, false, Host::of_broker(&settings, address)?, write_talk).await?;
        let grpc = grpc.listen(&env, &mut settings.extra, None).await?;
        let broker = BrokerHandle::start_with_grpc(&env, settings, address, grpc).await?;
        print_broker(&broker);
        settings::announce_store(&root, is_new);
        grpc::announce(&broker);
        http.serve(nameservers.clone(), None, std::slice::from_ref(&broker));
        http.lines.iter().for_each(|line| say!("{line}"));
        enforced::announce(&security, Some(&access));
        if nameservers.is_empty() {
            tell!("warning: no NameServer is configured: clients will not find this broker; use -n HOST:PORT");
            say!("ready");
        } else {
            say!("ready       try: NAMESRV_ADDR='{nameservers}' metaq bench produce");
        }
        let members = [broker];
        let code = serve_until_stopped(&members, stop).await?;
        stop_members(members.into()).await?;
        Ok(code)
    })
}

/// Waits until the process is asked to stop, or a broker can go on no longer.
async fn serve_until_stopped(members: &[BrokerHandle], stop: impl Future<Output = io::Result<()>>) -> Result<ExitCode> {
    let failed = select_all(members.iter().map(|member| Box::pin(member.failed())));
    match select(Box::pin(stop), failed).await {
        Either::Left((signal, _)) => {
            signal?;
            tracing::info!("stopping: flushing the store");
            Ok(ExitCode::SUCCESS)
        }
        Either::Right(((why, ..), _)) => {
            tell!("error: the broker is stopping: {why}");
            let is_refused = why.starts_with(crate::actors::failover::REFUSED);
            Ok(ExitCode::from(if is_refused { EXIT_REFUSED } else { EXIT_BUG }))
        }
    }
}

fn print_broker(broker: &BrokerHandle) {
    let old_clients = match broker.old_clients_address() {
        Some(address) => format!(" (old clients: {address})"),
        None => String::new(),
    };
    say!("broker      {}{old_clients}, clients are told {}", broker.address(), broker.node().route_address());
    let service_address = &broker.node().settings().extra.service_address;
    if !service_address.is_empty() {
        say!("service     {service_address}, which clients' routes give for the whole group");
    }
}

pub fn run(serving: impl Future<Output = Result<ExitCode>>) -> Result<ExitCode> {
    // Boxed, so that the runtime's code is there once.
    let serving: LocalBoxFuture<'_, _> = Box::pin(serving);
    // The console reads messages with the client library, whose progress is no event of a server.
    start_logging("info,metaq::client=warn");
    if cfg!(debug_assertions) {
        tracing::info!("this is a debug build, about ten times slower than one with `--release`");
    }
    real::process::give_back_large_buffers();
    if let Err(error) = real::process::raise_open_files() {
        tracing::warn!(%error, "cannot raise the open file limit");
    }
    // One thread for sessions and log writer is the fastest on few cores: an actor message to another thread costs
    // more than the work it asks for. Syncs run on tokio's blocking threads.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.spawn(real::process::keep_trimming_heap());
    let outcome = runtime.block_on(serving);
    // Whatever still waits on the disk may not keep a stopped process alive.
    runtime.shutdown_timeout(Duration::from_secs(1));
    outcome
}

/// ` -n …`, where tools would look elsewhere for the NameServer.
fn named(nameserver: SocketAddr) -> String {
    if nameserver == SocketAddr::from(([127, 0, 0, 1], 9876)) {
        String::new()
    } else {
        format!(" -n {nameserver}")
    }
}

#[cfg(test)]
mod tests {
    use clap::{Args, Command, FromArgMatches};

    use super::*;

    #[test]
    fn op_16_the_nameserver_of_up_is_as_local_as_its_broker() {
        for (flags, expected) in [
            (&[][..], "127.0.0.1:9876"),
            (&["--broker", "0.0.0.0:10911"], "0.0.0.0:9876"),
            (&["--nameserver", "0.0.0.0:9876"], "0.0.0.0:9876"),
        ] {
            let matches = Given::<UpArgs>::augment_args(Command::new("up")).get_matches_from([&["up"], flags].concat());
            let args = Given::from_arg_matches(&matches).unwrap();
            assert_eq!(up_nameserver_address(&args, resolve(&args.broker).unwrap()).unwrap().to_string(), expected);
        }
    }
}
