//! [`BrokerHandle`]: starts, inspects and stops a broker.

use std::net::SocketAddr;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use futures::FutureExt;
use futures::future::{Either, select};

use super::front::Front;
use super::identity::OwnHosts;
use super::run::{Run, Setup};
use super::runs::{Runs, Watched};
use super::security;
use super::settings::at_start;
use crate::actors::failover::Failover;
#[cfg(feature = "internals")]
use crate::actors::failover::FailoverStatus;
use crate::actors::ha::{HaStatus, StandbyCopy};
use crate::config::broker::{BrokerSettings, InEffect};
use crate::env::{Env, Listener, Published, TaskScope};
use crate::frontend::Backend;
use crate::proto::controller::Group;

/// A running broker.
pub struct BrokerHandle {
    runs: Arc<Runs>,
    tasks: TaskScope,
}

impl BrokerHandle {
    /// Opens and recovers the store, and serves on `address`, where `bindAddress` replaces a wildcard. It serves gRPC
    /// clients on `grpc`, if given, in place of `grpcServerPort`. Returns once the broker listens and has begun to
    /// register.
    ///
    /// # Errors
    /// If the broker cannot start. The error names the cause.
    pub async fn start(
        env: &Env,
        settings: BrokerSettings,
        address: SocketAddr,
        grpc: Option<Box<dyn Listener>>,
    ) -> Result<Self> {
        let start = BrokerHandle::start_in_scope(env, settings, address, grpc, None).boxed();
        TaskScope::nested().run(&*env.clock, start).await?
    }

    /// Starts one of a standby's brokers, which copies `group`. Its failure does not fail the caller's task scope.
    #[cfg(feature = "operations")]
    pub(super) async fn start_as_copy(
        env: &Env,
        settings: BrokerSettings,
        address: SocketAddr,
        copy: Arc<StandbyCopy>,
        group: Group,
    ) -> Result<Self> {
        let start = BrokerHandle::start_in_scope(env, settings, address, None, Some((copy, group))).boxed();
        TaskScope::default().run(&*env.clock, start).await?
    }

    async fn start_in_scope(
        env: &Env,
        given: BrokerSettings,
        address: SocketAddr,
        grpc: Option<Box<dyn Listener>>,
        standby: Option<(Arc<StandbyCopy>, Group)>,
    ) -> Result<Self> {
        let env = &env.with_own_failures().with_own_slow_syncs().with_checked_clock();
        let (InEffect { mut settings, warnings }, group_settings) = at_start(env, &given)?;
        for warning in warnings {
            tracing::warn!("{warning}");
        }
        let is_segment_size_open = settings.leaves_segment_size_open();
        let (env, protection, authentication) = security::open(env, &settings).await?;
        let env = &env;
        let config = &mut settings.config;
        let address = config.bind(address).map_err(|reason| anyhow::anyhow!("settings: {reason}"))?;
        let hosts = OwnHosts::resolve(env, config).await?;
        env.look_up_servers(config.name_servers().collect()).await;
        // Bind first: a port conflict is reported before any file is touched, and port 0 resolves to the port to
        // advertise. Clients that connect meanwhile wait in the backlog.
        let listener = env.net.listen(address).await.with_context(|| format!("cannot listen on {address}"))?;
        let address = listener.local_addr()?;
        let grpc = match (grpc, SocketAddr::new(address.ip(), config.grpc_server_port)) {
            (None, at) if at.port() != 0 => {
                Some(env.net.listen(at).await.with_context(|| format!("cannot listen on {at} (grpcServerPort)"))?)
            }
            (given, _) => given,
        };
        let mut advertised = hosts.advertised(env, address);
        let failure = Published::default();
        if config.advertised_port != 0 {
            advertised.set_port(config.advertised_port);
        }
        let (copy, copied_group) = standby.unzip();
        let failover =
            group_settings.map(|shared_settings| Failover::new(env, &settings, shared_settings, failure.clone(), copy));
        if let Some((failover, group)) = failover.as_ref().zip(copied_group) {
            failover.take_group(group);
        }
        let authentication = Arc::new(authentication);
        let setup = Setup {
            env: env.clone(),
            hosts,
            address,
            advertised,
            protection,
            authentication,
            failover,
            is_segment_size_open,
            failure,
        };
        let end_heartbeats = |_: &anyhow::Error| {
            if let Some(failover) = &setup.failover {
                failover.stop();
            }
        };
        let (run, file) = Run::start(&setup, settings, None).await.inspect_err(end_heartbeats)?;
        let front = Front::open(env, &run.backend, listener, grpc).await.inspect_err(end_heartbeats)?;
        run.announce(file).await?;
        Ok(BrokerHandle { runs: Runs::new(setup, front, run), tasks: TaskScope::current() })
    }

    /// The broker's listen address.
    pub fn address(&self) -> SocketAddr {
        self.runs.front.address()
    }

    /// The address advertised to clients, with a host name resolved.
    pub fn advertised(&self) -> SocketAddr {
        self.runs.setup.advertised
    }

    /// The address for clients before RocketMQ 4.5, two ports below the main one; `None` if that port was taken.
    pub fn old_clients_address(&self) -> Option<SocketAddr> {
        self.runs.front.old_clients_address()
    }

    /// The listen address for gRPC clients; `None` if the broker has no gRPC port.
    pub fn grpc_address(&self) -> Option<SocketAddr> {
        self.runs.front.grpc_address()
    }

    /// Opens the gRPC port at `address`, which a retired broker of this process has released. Needs failover.
    #[cfg(feature = "tokio")]
    pub(crate) async fn take_grpc(&self, address: SocketAddr) -> Result<()> {
        self.tasks.run(&*self.runs.setup.env.clock, Box::pin(self.runs.take_grpc(address))).await?
    }

    /// Completes once the broker has sent its current state to its NameServers.
    pub async fn registered(&self) {
        let _ = self.runs.current_run().children.owner.registrar.registered().await;
    }

    /// The listen address for replication to slaves (the HA port); `None` if that port was taken.
    #[cfg(feature = "internals")]
    pub fn ha_address(&self) -> Option<SocketAddr> {
        self.runs.current_run().replication.master.as_ref().map(|master| master.address())
    }

    /// The current state of replication.
    pub fn ha_status(&self) -> HaStatus {
        self.runs.current_run().replication.ha.status()
    }

    /// The broker's metrics in Prometheus's text format. It may read the disk.
    #[cfg(feature = "internals")]
    pub fn metrics(&self) -> String {
        use crate::frontend::metrics::{Report, add_broker};
        let mut report = Report::default();
        add_broker(&mut report, &self.backend(), None);
        report.into_text()
    }

    /// A weak reference to the broker, which does not keep its files open after it has stopped.
    pub(crate) fn watched(&self) -> Watched {
        Watched(Arc::downgrade(&self.runs))
    }

    /// The broker's state in its replica group; `None` without failover.
    #[cfg(feature = "internals")]
    pub fn failover_status(&self) -> Option<FailoverStatus> {
        let standing = self.runs.setup.failover.as_ref()?.standing();
        let run = self.runs.current_run();
        let ha = &run.replication.ha;
        let store = &run.backend.log.store;
        let end = store.end().0;
        let confirmed = store.confirmed().0;
        Some(FailoverStatus { standing, counted: ha.quorum().counted(), epochs: ha.epochs(), end, confirmed })
    }

    /// The broker's parts. With failover, they are current until it reopens its store.
    pub fn backend(&self) -> Arc<Backend> {
        Arc::clone(&self.runs.current_run().backend)
    }

    /// The controllers' refusal of this broker, if that is why it has [failed](BrokerHandle::failed).
    #[cfg(feature = "operations")]
    pub(crate) fn start_refusal(&self) -> Option<crate::ha::member::messages::StartRefusal> {
        self.runs.setup.failover.as_ref()?.start_refusal()
    }

    /// The broker's addresses, settings and role.
    #[cfg(feature = "operations")]
    pub fn node(&self) -> Arc<crate::actors::state::Node> {
        Arc::clone(&self.backend().node)
    }

    /// Completes with the reason if the broker cannot go on: one of its actors or tasks has died. Stop it then.
    pub async fn failed(&self) -> String {
        let mut member_failure = self.runs.setup.failure.subscribe();
        let member_failure = pin!(member_failure.wait_for(Option::clone));
        let task_failure = pin!(self.tasks.failed());
        let first = select(task_failure, member_failure).await;
        match first {
            Either::Left((failure, _)) => failure.to_string(),
            Either::Right((reason, _)) => reason,
        }
    }

    /// Stops the broker: unregisters from the NameServers, sends the outstanding responses, saves the config files,
    /// then flushes and closes the store.
    ///
    /// # Errors
    /// If something could not be saved. The next start recovers it.
    pub async fn stop(self, limit: Duration) -> Result<()> {
        self.tasks.run(&*self.runs.setup.env.clock, Box::pin(self.runs.stop(limit))).await?
    }
}
