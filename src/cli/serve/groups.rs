//! `metaq up --groups`: members of several replica groups in one process. The first shares the main thread with the NameServer
//! and has the gRPC port. Each of the others has a thread of its own.

use std::net::SocketAddr;
use std::path::Path;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use futures::channel::oneshot;
use futures::future::{Either, join_all, select};
use futures::lock::{Mutex, OwnedMutexGuard};

use super::addresses::with_port;
use super::failure::BrokerFailure;
use super::retired::LateNews;
use super::{STOP_LIMIT, own_brokers};
use crate::actors::state::Node;
use crate::admin::failure::UsageError;
use crate::cli::support::output::tell;
use crate::config::broker::BrokerSettings;
use crate::config::group_layout::{GROUPS_MAX, folder, name};
use crate::config::properties;
use crate::env::{Env, Executor, Retry};
use crate::server::{BrokerHandle, Watched};

/// The port offset from one replica group to the next.
const PORTS_BETWEEN: u16 = 100;

/// The settings that must differ for each replica group after the first, as `key=value`. They override `--set`.
pub fn own_settings(first: &BrokerSettings, data: &Path, group: u16) -> Vec<String> {
    let pairs = [
        ("brokerName", name(&first.config.broker_name, group)),
        ("storePathRootDir", folder(data, group).display().to_string()),
        ("storePathCommitLog", String::new()),
        ("brokerConfigPath", String::new()),
        ("haListenPort", "0".to_owned()),
    ];
    let line = |(key, value): (&str, String)| {
        let mut line = String::new();
        properties::write(&mut line, key, &value);
        line
    };
    pairs.map(line).into()
}

/// Gives a later replica group the hosts of the first one, with shifted ports.
pub fn place(settings: &mut BrokerSettings, first: &BrokerSettings, group: u16) -> Result<()> {
    let shifted = |port: u16| match port {
        0 => Ok(0),
        port => port
            .checked_add(PORTS_BETWEEN * (group - 1))
            .ok_or_else(|| UsageError(format!("there is no port for group {group} above {port}"))),
    };
    settings.config.broker_ip1.clone_from(&first.config.broker_ip1);
    settings.config.listen_port = shifted(first.config.listen_port)?;
    settings.config.advertised_port = shifted(first.config.advertised_port)?;
    settings.config.grpc_server_port = 0;
    settings.pins.0.add("--groups", &["advertisedPort", "brokerIP1", "grpcServerPort"]);
    for (key, own, of_first) in [
        ("serviceAddress", &mut settings.config.service_address, &first.config.service_address),
        ("outsideAddress", &mut settings.config.outside_address, &first.config.outside_address),
    ] {
        if !of_first.is_empty() {
            *own = with_port(of_first, |port| Ok(shifted(port)?))?;
            settings.pins.0.add("--groups", &[key]);
        }
    }
    Ok(())
}

/// The numbers of the replica groups beyond `--groups` that have a store in `data`.
pub fn left_out(data: &Path, groups: u16) -> Vec<u16> {
    (groups + 1..=GROUPS_MAX).filter(|group| super::settings::holds_store(&folder(data, *group), "")).collect()
}

/// The address of the gRPC port. The member that holds the lock serves it, and another takes over when that one is retired.
pub type GrpcTurn = Arc<Mutex<Option<SocketAddr>>>;

/// Waits for the gRPC port's lock, and then serves the port. `held` receives the lock, and has to outlive the member.
async fn inherit_grpc(
    env: &Env,
    broker: &BrokerHandle,
    turn: GrpcTurn,
    held: &mut Option<OwnedMutexGuard<Option<SocketAddr>>>,
) {
    let Some(address) = **held.insert(turn.lock_owned().await) else { return };
    let mut retry = Retry::every(&env.clock, Duration::from_millis(500));
    while let Err(error) = broker.take_grpc(address).await {
        let line = format!("warning: no gRPC port: cannot listen on {address}: {error:#}; trying again");
        if retry.is_new_reason(&line) {
            tell!("{line}");
        }
        retry.pause().await;
    }
    tell!("note: {} serves the gRPC port now", broker.node().settings().config.broker_name);
}

/// A replica group's member that runs on its own thread.
pub struct GroupThread {
    pub node: Arc<Node>,
    pub address: SocketAddr,
    pub watched: Watched,
    /// The member stops when this is dropped.
    stop: Option<oneshot::Sender<()>>,
    /// Receives the reason when the member fails; `None` if it is retired, which is not an error.
    failure: oneshot::Receiver<Option<BrokerFailure>>,
    stopped: oneshot::Receiver<Result<()>>,
    thread: Box<dyn Executor>,
}

impl GroupThread {
    /// Starts the member. With `registers`, returns only after it has registered with the NameServers.
    pub async fn start(
        env: &Env,
        settings: BrokerSettings,
        address: SocketAddr,
        registers: bool,
        grpc: GrpcTurn,
    ) -> Result<GroupThread> {
        let name = settings.config.broker_name.clone();
        let (stop, stop_requested) = oneshot::channel();
        let (fail, failure) = oneshot::channel();
        let (end, stopped) = oneshot::channel();
        let (start, started) = oneshot::channel();
        let own_env = env.clone();
        let label = name.clone();
        let serve = async move {
            // The span stays entered, so that the log lines of all tasks on this thread name their replica group.
            std::mem::forget(tracing::error_span!("group", name = %label).entered());
            let broker = match BrokerHandle::start(&own_env, settings, address, None).await {
                Ok(broker) => broker,
                Err(error) => return drop(start.send(Err(error))),
            };
            own_brokers::add(&own_env, &broker);
            if registers {
                broker.registered().await;
            }
            let _ = start.send(Ok((broker.node(), broker.address(), broker.watched())));
            let mut grpc_turn = None;
            let inheriting = async {
                inherit_grpc(&own_env, &broker, grpc, &mut grpc_turn).await;
                std::future::pending::<BrokerFailure>().await
            };
            let failing =
                async { select(Box::pin(BrokerFailure::of(&broker)), Box::pin(inheriting)).await.factor_first().0 };
            if let Either::Right((why, _)) = select(stop_requested, pin!(failing)).await {
                if why.is_retirement() {
                    tell!("note: {} is retired; its member here stops", broker.node().settings().config.broker_name);
                }
                let _ = fail.send(Some(why).filter(|why| !why.is_retirement()));
            }
            let _ = end.send(broker.stop(STOP_LIMIT).await);
        };
        let thread = env.net.start_thread(name.clone())?.context("cannot start a thread for the replica group")?;
        thread.spawn(Box::pin(serve));
        let started = started.await.unwrap_or_else(|_| Err(anyhow!("its thread has ended")));
        let (node, address, watched) = started.with_context(|| format!("{name} did not start"))?;
        Ok(GroupThread { node, address, watched, stop: Some(stop), failure, stopped, thread })
    }

    /// Completes with the reason when the member fails. A retired member stops without completing this.
    pub async fn failed(&mut self, news: LateNews) -> BrokerFailure {
        let name = self.node.settings().config.broker_name.clone();
        let Either::Left((failure, _)) = select(&mut self.failure, pin!(news.of(&name))).await else {
            tell!("note: {name} is retired; its member here stops");
            self.stop = None;
            return std::future::pending().await;
        };
        match failure {
            Ok(Some(why)) => why,
            Ok(None) => std::future::pending().await,
            Err(_) => BrokerFailure::Internal("a group's thread has ended".to_owned()),
        }
    }

    /// Stops all members concurrently, and returns the first error.
    pub async fn stop_all(all: Vec<GroupThread>) -> Result<()> {
        join_all(all.into_iter().map(GroupThread::stop)).await.into_iter().collect()
    }

    async fn stop(self) -> Result<()> {
        let GroupThread { stop, stopped, thread: _thread, .. } = self;
        drop(stop);
        stopped.await.unwrap_or(Ok(()))
    }
}
