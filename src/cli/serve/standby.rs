//! `metaq up --standby`: a copy of a whole cluster at a second site.

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::pin::pin;
use std::process::ExitCode;

use anyhow::{Context, Result};
use futures::FutureExt;

use super::args::UpArgs;
use super::closed::Server;
use super::secure::Secrets;
use super::settings::{self, Given};
use super::supervision::stop_needed;
use super::up::up_nameserver_address;
use super::{announce_ready, create_store_folder, peers, print_settings, refuse_open_ports, run};
use crate::actors::security::with_tls_file;
use crate::admin::Failure;
use crate::admin::address::{reachable, resolve};
use crate::admin::text::words;
use crate::cli::support::output::{say, tell, write_talk};
use crate::cli::support::{EXIT_BUG, EXIT_REFUSED};
use crate::config::broker::{BrokerConfig, BrokerSettings};
use crate::config::nameserver::NameServerSettings;
use crate::env::{Env, real};
use crate::http::{Host, Http, Protection};
use crate::server::share_with_nameserver;
use crate::server::standby::{Standby, StandbyFailure, StandbySetup};

/// How long a starting standby waits to learn whether the cluster refuses it, in ms.
const FIRST_CONTACT_MS: u64 = 5_000;

pub(super) fn standby(args: Given<UpArgs>, name: String, nameserver: NameServerSettings) -> Result<ExitCode> {
    let peers = nameserver.peers();
    if peers.is_empty() {
        return Err(Failure::usage("--standby needs --peers")
            .hint("name the NameServers of the cluster to copy")
            .into());
    }
    run(async move {
        let stop = stop_needed();
        let env = real::env();
        let listens_on = resolve(&args.broker)?;
        let secrets = Secrets::of(&env, &args.data, &args.secure)?;
        let sets = Vec::from_iter(secrets.iter().flat_map(Secrets::settings).chain(args.set.iter().cloned()));
        let mut settings = shared_settings(&env, &args.data, &sets)?;
        let name = if name.is_empty() { env.net.own_name() } else { name };
        let address = up_nameserver_address(&args, listens_on)?;
        if args.print {
            print_settings(&settings.to_properties(), &[]);
        }
        refuse_open_ports(&settings, listens_on, [address], &args.http, Server::Standby(&name))?;
        if args.print {
            return Ok(ExitCode::SUCCESS);
        }
        create_store_folder(&env, &args.data);
        share_with_nameserver(&env, &mut settings, &args.data).await?;

        let security = settings.security.clone();
        let enforced = with_tls_file(&env, &security)?;
        let access = settings.access.clone();
        let nameservers = peers.join(";");
        let settings_of = Box::new(move |_: &str, store: &Path| {
            let mut settings = settings::member(BrokerConfig::default(), store, &sets, true)?;
            settings.config.namesrv_addr.clone_from(&nameservers);
            settings.security = security.clone();
            Ok(settings)
        });
        // The HTTP port needs no protection. It serves only the standby's lag, which the controllers also give to any
        // client.
        let host = Host { protection: Protection::Off, ..Host::of_broker(&settings, listens_on)? };
        let data = args.data.clone();
        let setup =
            StandbySetup { name: name.clone(), data, peers: peers.clone(), address, nameserver, settings, settings_of };
        let mut standby = Standby::start(&env, setup).await.context("the standby did not start")?;

        let serving = async {
            if let Some(secrets) = &secrets {
                secrets.remember(&env).await?;
            }
            let http = Http::start(&env, args.http.clone(), listens_on.port() != 0, host, write_talk).await?;
            let address = standby.nameserver().address();
            http.serve(reachable(address).to_string(), Some(standby.nameserver()), Vec::new());
            say!("standby     {name}, of {}", peers.join(", "));
            say!("status      {address}, which serves no client");
            settings::announce_store(&args.data, false);
            for line in &http.lines {
                say!("{line}");
            }
            super::enforced::announce(&enforced, Some(&access));
            serve(&env, &mut standby, address, stop).await
        };
        let code = serving.await;
        let stopped = standby.stop().await;
        code.and_then(|code| stopped.map(|()| code))
    })
}

/// The settings that a node's first broker would have.
fn shared_settings(env: &Env, data: &Path, sets: &[String]) -> Result<BrokerSettings> {
    let defaults = BrokerConfig { broker_name: "broker-a".to_owned(), ..BrokerConfig::default() };
    let settings = settings::member(defaults, data, sets, true)?;
    let config = &settings.config;
    let refused = if !config.store_path_commit_log.is_empty() || Path::new(&config.store_path_root_dir) != data {
        Some("a standby has all its stores in --data: remove storePathCommitLog and storePathRootDir")
    } else if !settings.config.enable_failover {
        Some("a standby follows the controllers: remove enableFailover=false")
    } else {
        None
    };
    if let Some(why) = refused {
        return Err(Failure::usage(why).into());
    }
    peers::check_secrets(&settings, &with_tls_file(env, &settings.security)?)?;
    Ok(settings)
}

/// Runs until the process is asked to stop, or the standby fails.
async fn serve(
    env: &Env,
    standby: &mut Standby,
    address: SocketAddr,
    stop: impl Future<Output = io::Result<()>>,
) -> Result<ExitCode> {
    let mut stop = pin!(stop);
    let began = env.clock.monotonic_ms();
    let mut is_ready = false;
    loop {
        if let Some(signal) = stop.as_mut().now_or_never() {
            signal?;
            tracing::info!("stopping: flushing the stores");
            return Ok(ExitCode::SUCCESS);
        }
        if let Err(why) = standby.step().await {
            tell!("error: the standby is stopping: {}", why.to_string().escape_debug());
            return Ok(ExitCode::from(if matches!(why, StandbyFailure::Refused(_)) { EXIT_REFUSED } else { EXIT_BUG }));
        }
        if !is_ready && (standby.has_begun() || env.clock.monotonic_ms().since(began) >= FIRST_CONTACT_MS) {
            is_ready = true;
            if !standby.has_begun() {
                tell!("warning: the standby does not copy all replica groups yet; it keeps trying");
            }
            announce_ready(Some(words!("metaq standby list -n {}", reachable(address).to_string())));
        }
    }
}
