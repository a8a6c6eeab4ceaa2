//! `metaq up`: a NameServer and brokers in one process.

use std::collections::BTreeSet;
use std::future::Future;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;
use std::pin::pin;
use std::process::ExitCode;

use anyhow::{Context, Result};
use futures::FutureExt;
use futures::future::{Either, join, join_all, pending, select, select_all};
use futures::lock::OwnedMutexGuard;

use super::args::UpArgs;
use super::closed::{self, Server};
use super::failure::BrokerFailure;
use super::groups::{self, GroupThread, GrpcTurn};
use super::own_name::{self, Waited};
use super::retired::{self, LateNews};
use super::secure::Secrets;
use super::settings::{self, Given, OfNameServer};
use super::slaves::{master_member, member_config, start_members, until_in_sync};
use super::supervision::stop_needed;
use super::{
    announce_ready, create_store_folder, enforced, exit_code, first_failure, grpc, notify_systemd, peers, print_broker,
    print_nameserver, print_settings, refuse_open_ports, run, standby, stop_members, store_of, temporary,
};
use crate::actors::nameserver::Beside;
use crate::actors::security::with_tls_file;
use crate::admin::address::{reachable, resolve};
use crate::admin::failure::UsageError;
use crate::admin::text::words;
use crate::cli::support::output::{say, tell, write_talk};
use crate::config::broker::BrokerSettings;
use crate::config::pins::Pins;
use crate::env::{Env, Listener, real};
use crate::http::{Host, Http};
use crate::server::node::start_nameserver;
use crate::server::{BrokerHandle, check_history, preview_settings, share_with_nameserver};
use crate::store::format;

/// Runs `metaq up`.
pub fn up(mut args: Given<UpArgs>) -> Result<ExitCode> {
    let UpArgs { log, outside, addresses, set, .. } = &mut *args;
    log.apply();
    outside.add_to(set);
    addresses.add_to(set);
    for (key, flag) in [("listenPort", "--broker"), ("namesrvAddr", "--nameserver")] {
        if args.set.iter().any(|pair| pair.split_once('=').is_some_and(|(set, _)| set.trim() == key)) {
            tell!("warning: `up` takes `{key}` from {flag}, not from --set");
        }
    }
    // The temporary folder has to outlive the servers and their threads.
    let temporary = &temporary::apply(&mut args)?;
    format::check(&*real::env().disk, &args.data)?;
    let OfNameServer { settings: mut of_nameserver, mut pins, .. } =
        settings::nameserver_in(&args.data, args.peers.peers.as_deref(), &args.set)?;
    if let Some(name) = args.standby.clone() {
        return standby::standby(args, name, of_nameserver);
    }
    peers::check_flags(&args, &of_nameserver)?;
    let has_peers = !of_nameserver.peers().is_empty();
    run(async move {
        // Catch signals from here on, so that one that arrives while the store opens also leads to a clean shutdown.
        let mut stop = pin!(stop_needed());
        let env = real::env();
        let broker_address = resolve(&args.broker)?;
        let definition = args.apply.read(&env)?;
        let nameserver_address = up_nameserver_address(&args, broker_address)?;
        let loopbacks = nameserver_loopbacks(&env, &args, nameserver_address, &of_nameserver.peers());
        let master = master_member(&env, &args)?;
        let secrets = Secrets::of(&env, &args.data, &args.secure)?;
        let sets: Vec<String> = secrets.iter().flat_map(Secrets::settings).chain(args.set.iter().cloned()).collect();
        let config_of = |member| member_config(&args, &sets, broker_address, member, member == master, has_peers);
        let mut configs = vec![config_of(master)?];
        for member in (0..=args.slaves).filter(|member| *member != master) {
            configs.push(config_of(member)?);
        }
        if has_peers {
            let security = with_tls_file(&env, &configs[0].security)?;
            peers::check_secrets(&configs[0], &security)?;
            peers::advertise_certified(&env, &mut configs[0].config, &security, &of_nameserver, broker_address)?;
        }
        for group in 2..=args.groups {
            let sets = [sets.clone(), groups::own_settings(&configs[0], &args.data, group)].concat();
            let mut settings = member_config(&args, &sets, broker_address, 0, true, has_peers)?;
            groups::place(&mut settings, &configs[0], group)?;
            configs.push(settings);
        }
        if args.print {
            let mut first = configs[0].clone();
            first.fit_budgets(env.disk.memory(), args.groups + args.slaves);
            if first.config.namesrv_addr.is_empty() {
                first.config.namesrv_addr = peers::nameservers(&of_nameserver, reachable(nameserver_address));
            }
            let in_effect = preview_settings(&env, &first)?;
            print_settings(&in_effect.settings.to_properties(), &in_effect.warnings);
        }
        let other_ports =
            Vec::from_iter(args.grpc.apply(&mut configs[0].config)?.into_iter().chain([nameserver_address]));
        for settings in &configs {
            format::check(&*env.disk, Path::new(&settings.config.store_path_root_dir))?;
            refuse_open_ports(
                settings,
                broker_address,
                other_ports.clone(),
                &args.http,
                Server::Node(&of_nameserver.peers()),
            )?;
        }
        if args.print {
            return Ok(ExitCode::SUCCESS);
        }
        args.grpc.pin(&mut configs[0]);
        if temporary.is_some() {
            // No later start can undo a change.
            pins = Pins::default();
            configs.iter_mut().for_each(|settings| settings.pins.0 = Pins::default());
        }
        if own_name::wait(&env, &configs[0].config, &mut stop).await? == Waited::Stopped {
            return Ok(ExitCode::SUCCESS);
        }
        let (root, is_new) = store_of(&configs[0].config);
        create_store_folder(&env, &args.data);
        let reused = retired::reused(&env, &args.data, &configs[0], args.groups);
        let security = share_with_nameserver(&env, &mut configs[0], &args.data).await?;
        for settings in &mut configs {
            settings.security = security.clone();
            settings.fit_budgets(env.disk.memory(), args.groups + args.slaves);
            settings.other_stores.0 = args.groups - 1 + args.slaves;
            if let Some(secrets) = &secrets {
                secrets.add_administrator(&env, settings).await?;
            }
            if has_peers && settings.config.enable_failover {
                settings.config.namesrv_addr = of_nameserver.peers().join(";");
                check_history(&env, settings).await.context("the broker did not start")?;
            }
        }
        if let Some(secrets) = &secrets {
            secrets.remember(&env).await?;
        }
        let host = Host::of_broker(&configs[0], broker_address)?;
        let http = Http::start(&env, args.http.clone(), broker_address.port() != 0, host, write_talk).await?;
        let default_for = Some(broker_address).filter(|address| address.port() != 0);
        let grpc = args.grpc.listen(&env, &mut configs[0].config, default_for).await?;
        if of_nameserver.outside_port == 0 && !configs[0].config.outside_address.is_empty() {
            of_nameserver.outside_port = default_outside_port(nameserver_address)?;
        }
        let beside = Beside { also_at: loopbacks, pins, ..Beside::default() };
        let (nameserver, opening) =
            start_nameserver(&env, of_nameserver.clone(), nameserver_address, beside, &args.data, &configs)
                .await
                .context("the NameServer did not start")?;
        let nameservers = peers::nameservers(&of_nameserver, reachable(nameserver.address()));
        for settings in &mut configs {
            settings.config.namesrv_addr = nameservers.clone();
        }

        let mut brokers = Brokers::default();
        let started = async {
            let news = retired::leave_out(&env, &args.data, args.groups, reused, &mut configs).await?;
            brokers.start(&env, configs, broker_address, grpc, has_peers).await.context("the broker did not start")?;
            anyhow::Ok(news)
        };
        let news = match started.await {
            Ok(news) => news,
            Err(error) => {
                // If this stop fails, the next start recovers the store.
                let _ = brokers.stop().await;
                nameserver.stop().await;
                return Err(error);
            }
        };
        let others = brokers.others.iter().map(|it| std::sync::Arc::clone(&it.node));
        opening.hand_over_to(brokers.first.iter().map(BrokerHandle::node).chain(others));
        print_nameserver(&nameserver);
        peers::announce(&of_nameserver);
        let broker = &brokers.first[0];
        let slaves = &brokers.first[1..];
        if !until_in_sync(&env, broker, slaves.len()).await {
            tell!("warning: the slaves are not in sync yet; `metaq cluster list` shows their lag");
        }
        print_broker(broker);
        match temporary {
            Some(folder) => folder.announce(),
            None => settings::announce_store(&root, is_new),
        }
        for slave in slaves {
            say!("slave {}     {}", slave.node().role.broker_id(), slave.address());
        }
        for group in &brokers.others {
            print_group(group);
        }
        grpc::announce(broker);
        let watched =
            brokers.first.iter().map(BrokerHandle::watched).chain(brokers.others.iter().map(|it| it.watched.clone()));
        // With peers, report readiness before `--apply` ends. Applying may wait for the next node of a rolling update,
        // which waits for this one to be ready.
        http.set_applying(definition.is_some() && !has_peers);
        if definition.is_some() && has_peers {
            notify_systemd();
        }
        http.serve(nameservers.clone(), Some(&nameserver), watched.collect());
        for line in &http.lines {
            say!("{line}");
        }
        enforced::announce(&security, Some(&broker.node().settings().stored.access));
        let flags = match secrets {
            Some(secrets) => secrets.announce(&broker.node().settings().stored, reachable(nameserver.address()), &root),
            None if has_peers => words!(" -n {}", nameservers),
            None => nameserver_flag(reachable(nameserver.address())),
        };
        let others = brokers.others.iter().map(|it| it.node.settings().config.broker_name.clone()).collect();
        let applying = Box::pin(args.apply.run(&env, definition, broker, others));
        let applied = match select(applying, &mut stop).await {
            Either::Left((applied, _)) => Some(applied),
            Either::Right(_) => None,
        };
        let code = match applied {
            Some(Ok(())) => {
                http.set_applying(false);
                announce_ready(Some(format!("metaq send Orders 'a book'{flags}")));
                brokers.serve_until_stopped(stop, news).await
            }
            Some(Err(error)) => Err(error.context("the file was not applied")),
            None => Ok(ExitCode::SUCCESS),
        };
        // Stop the brokers first, because a master hands over through the controllers. Stop the NameServer even if that
        // failed, so that a controller leader hands over too.
        let stopped = brokers.stop().await;
        nameserver.stop().await;
        stopped.and(code)
    })
}

/// The brokers of this process.
#[derive(Default)]
struct Brokers {
    /// The master and the slaves of the first group.
    first: Vec<BrokerHandle>,
    others: Vec<GroupThread>,
    /// Held while the first group has the gRPC port.
    grpc_turn: Option<OwnedMutexGuard<Option<SocketAddr>>>,
}

impl Brokers {
    /// Starts the first replica group before the others, so that new groups find its users. The others recover their
    /// stores concurrently.
    async fn start(
        &mut self,
        env: &Env,
        configs: Vec<BrokerSettings>,
        address: SocketAddr,
        grpc: Option<Box<dyn Listener>>,
        has_peers: bool,
    ) -> Result<()> {
        let name = configs[0].config.broker_name.clone();
        let (first, others): (Vec<_>, Vec<_>) =
            configs.into_iter().partition(|settings| settings.config.broker_name == name);
        start_members(env, first, address, grpc, has_peers, &mut self.first).await?;
        let turn = GrpcTurn::new(self.first[0].grpc_address().into());
        self.grpc_turn = turn.try_lock_owned();
        let start = |settings: BrokerSettings| {
            let address = SocketAddr::new(address.ip(), settings.config.listen_port);
            GroupThread::start(env, settings, address, !has_peers, GrpcTurn::clone(&turn))
        };
        let mut outcome = Ok(());
        for started in join_all(others.into_iter().map(start)).await {
            match started {
                Ok(group) => self.others.push(group),
                Err(error) => outcome = outcome.and(Err(error)),
            }
        }
        outcome
    }

    /// Waits until the process is asked to stop, or a broker fails. If a replica group is retired, the others keep
    /// running.
    async fn serve_until_stopped(
        &mut self,
        stop: impl Future<Output = io::Result<()>>,
        news: LateNews,
    ) -> Result<ExitCode> {
        let Brokers { first, others, grpc_turn } = self;
        let has_others = !others.is_empty();
        let name = first[0].node().settings().config.broker_name.clone();
        let first_group_failure = async {
            let why = match select(pin!(first_failure(first)), pin!(news.clone().of(&name))).await {
                Either::Left((why, _)) => why,
                Either::Right(_) => BrokerFailure::Retired(format!("{name} is retired")),
            };
            if !has_others || !why.is_retirement() {
                return why;
            }
            tell!("note: {name} is retired; its member here stops");
            if let Err(error) = stop_members(std::mem::take(first)).await {
                tell!("warning: {error:#}");
            }
            *grpc_turn = None;
            pending().await
        };
        let failures = others
            .iter_mut()
            .map(|group| group.failed(news.clone()).boxed_local())
            .chain([first_group_failure.boxed_local()]);
        exit_code(stop, select_all(failures).map(|(why, ..)| why)).await
    }

    async fn stop(self) -> Result<()> {
        let (first, others) = join(stop_members(self.first), GroupThread::stop_all(self.others)).await;
        first.and(others)
    }
}

fn print_group(GroupThread { node, address, .. }: &GroupThread) {
    let settings = node.settings();
    let advertised = Some(settings.config.service_address.clone())
        .filter(|it| !it.is_empty())
        .unwrap_or_else(|| node.route_address());
    say!("group       {} on {address}, clients are told {advertised}", settings.config.broker_name);
}

/// The NameServer's listen address. By default it is open to no other network than the broker.
pub(super) fn up_nameserver_address(args: &Given<UpArgs>, broker: SocketAddr) -> Result<SocketAddr> {
    let mut address = resolve(&args.nameserver)?;
    if !args.has("nameserver") && !broker.ip().is_unspecified() {
        address.set_ip(if closed::is_loopback(broker) { Ipv4Addr::LOCALHOST.into() } else { broker.ip() });
    }
    Ok(address)
}

/// The loopback addresses on which a NameServer at its default `address` listens too: that of the commands, and that of
/// this node's own name among the `peers`, which Debian resolves to 127.0.1.1.
fn nameserver_loopbacks(env: &Env, args: &Given<UpArgs>, address: SocketAddr, peers: &[String]) -> BTreeSet<IpAddr> {
    if args.has("nameserver") || address.ip().is_unspecified() || closed::is_loopback(address) {
        return BTreeSet::new();
    }
    let own = peers.iter().filter(|peer| peers::is_own(env, peers::host_of(peer)));
    let own = own.filter_map(|peer| resolve(peer).ok()).map(|peer| peer.ip()).filter(IpAddr::is_loopback);
    own.chain([Ipv4Addr::LOCALHOST.into()]).collect()
}

fn default_outside_port(nameserver: SocketAddr) -> Result<u16, UsageError> {
    let above = if nameserver.port() == 0 { None } else { nameserver.port().checked_add(1) };
    above.ok_or_else(|| {
        UsageError(format!("with the NameServer at {nameserver}, an outside address needs --outside-port"))
    })
}

/// The ` -n …` option for a hint; empty if the NameServer is at the default address.
fn nameserver_flag(nameserver: SocketAddr) -> String {
    if nameserver == SocketAddr::from(([127, 0, 0, 1], 9876)) { String::new() } else { format!(" -n {nameserver}") }
}

#[cfg(test)]
mod tests {
    use clap::{Args, Command, FromArgMatches};

    use super::*;

    #[test]
    fn the_nameserver_of_up_is_as_local_as_its_broker() {
        for (flags, expected) in [
            (&[][..], "127.0.0.1:9876"),
            (&["--broker", "0.0.0.0:10911"], "0.0.0.0:9876"),
            (&["--broker", "192.0.2.1:10911"], "192.0.2.1:9876"),
            (&["--nameserver", "0.0.0.0:9876"], "0.0.0.0:9876"),
        ] {
            let matches = Given::<UpArgs>::augment_args(Command::new("up")).get_matches_from([&["up"], flags].concat());
            let args = Given::from_arg_matches(&matches).unwrap();
            assert_eq!(up_nameserver_address(&args, resolve(&args.broker).unwrap()).unwrap().to_string(), expected);
        }
    }
}
