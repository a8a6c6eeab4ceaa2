//! A broker's listeners and client connections. With failover, they stay open while the broker reopens its store.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use parking_lot::Mutex;

use crate::env::{BoxFuture, Env, Listener, Stream};
use crate::frontend::Backend;
use crate::frontend::grpc::GrpcPort;
use crate::frontend::remoting::relay::MemberService;
use crate::frontend::remoting::service::BrokerService;
use crate::net::{ListenerHandle, ListenerOptions, Service, SessionThreads};

/// How long gRPC calls get to finish when a run ends.
const DETACH_LIMIT: Duration = Duration::from_millis(300);

/// The main listener, one two ports below for clients of RocketMQ before 4.5, and the gRPC port.
pub(super) struct Front {
    listener: ListenerHandle,
    old_clients: Option<ListenerHandle>,
    grpc_address: Option<SocketAddr>,
    /// The gRPC port of the current run.
    grpc: Mutex<Option<GrpcPort>>,
    remoting: Remoting,
}

/// What serves the remoting ports.
enum Remoting {
    /// Without failover.
    Direct(Arc<BrokerService>),
    Member(Member),
}

/// The parts that a broker with failover keeps while it reopens its store, so that they serve the next run too.
struct Member {
    service: Arc<MemberService>,
    threads: Arc<SessionThreads>,
    grpc: Mutex<Option<KeptListener>>,
}

impl Front {
    /// Starts to serve clients with `backend`.
    pub(super) async fn open(
        env: &Env,
        backend: &Arc<Backend>,
        listener: Box<dyn Listener>,
        grpc: Option<Box<dyn Listener>>,
    ) -> Result<Front> {
        let threads = backend.node.settings().config.session_thread_count(env.net.cores());
        let threads = Arc::new(SessionThreads::start(&*env.net, threads).context("cannot start the sessionThreads")?);
        let grpc_address = grpc.as_ref().map(|grpc| grpc.local_addr()).transpose()?;
        let ((listener, old_clients), grpc, remoting) = match &backend.node.failover {
            None => {
                let service = Arc::new(BrokerService::serving(Arc::clone(backend)).on_threads(Arc::clone(&threads)));
                let grpc = grpc.map(|grpc| GrpcPort::serve(backend, grpc, service.shared_budget(), threads));
                (listen(env, backend, listener, Arc::clone(&service)).await?, grpc, Remoting::Direct(service))
            }
            Some(failover) => {
                let service = MemberService::start(backend, failover, Arc::clone(&threads));
                let kept = grpc.zip(grpc_address).map(|(grpc, address)| KeptListener(Arc::new(grpc.into()), address));
                let member = Member { service: Arc::clone(&service), threads, grpc: Mutex::new(kept) };
                (listen(env, backend, listener, service).await?, member.serve_grpc(backend), Remoting::Member(member))
            }
        };
        Ok(Front { listener, old_clients, grpc_address, grpc: Mutex::new(grpc), remoting })
    }

    fn member(&self) -> Option<&Member> {
        match &self.remoting {
            Remoting::Member(member) => Some(member),
            Remoting::Direct(_) => None,
        }
    }

    pub(super) fn address(&self) -> SocketAddr {
        self.listener.address()
    }

    pub(super) fn old_clients_address(&self) -> Option<SocketAddr> {
        self.old_clients.as_ref().map(ListenerHandle::address)
    }

    pub(super) fn grpc_address(&self) -> Option<SocketAddr> {
        self.grpc_address
    }

    /// Gives a gRPC port to a broker with failover that has started without one.
    #[cfg(feature = "tokio")]
    pub(super) fn take_grpc(&self, backend: &Arc<Backend>, listener: Box<dyn Listener>, address: SocketAddr) {
        if let Some(member) = self.member() {
            *member.grpc.lock() = Some(KeptListener(Arc::new(listener.into()), address));
            *self.grpc.lock() = member.serve_grpc(backend);
        }
    }

    /// Detaches the ports from the current run of a broker with failover. Remoting connections stay open, and gRPC
    /// connections end with GOAWAY. Sends in flight keep the run alive until its log writer has responded or stopped.
    pub(super) async fn detach(&self) {
        if let Some(member) = self.member() {
            member.service.detach().await;
            self.drain_grpc(DETACH_LIMIT).await;
        }
    }

    /// Attaches the ports to the next run.
    pub(super) async fn attach(&self, backend: &Arc<Backend>) {
        if let Some(member) = self.member() {
            self.drain_grpc(DETACH_LIMIT).await;
            member.service.attach(backend);
            *self.grpc.lock() = member.serve_grpc(backend);
        }
    }

    /// Ends the long polls, stops accepting, and closes each connection after its outstanding responses. Each port gets
    /// at most `limit`.
    pub(super) async fn drain(&self, limit: Duration) {
        if let Some(member) = self.member() {
            member.grpc.lock().take();
        }
        self.drain_grpc(limit).await;
        match &self.remoting {
            Remoting::Direct(service) => service.give_notice().await,
            Remoting::Member(member) => member.service.give_notice().await,
        }
        self.listener.drain(limit).await;
        if let Some(old_clients) = &self.old_clients {
            old_clients.drain(limit).await;
        }
    }

    async fn drain_grpc(&self, limit: Duration) {
        let grpc = self.grpc.lock().take();
        if let Some(grpc) = grpc {
            grpc.drain(limit).await;
        }
    }
}

impl Member {
    fn serve_grpc(&self, backend: &Arc<Backend>) -> Option<GrpcPort> {
        let listener = Box::new(self.grpc.lock().clone()?);
        Some(GrpcPort::serve(backend, listener, self.service.shared_budget(), Arc::clone(&self.threads)))
    }
}

/// Serves the remoting protocol on `listener`, and two ports below if that one is free.
async fn listen<S: Service>(
    env: &Env,
    backend: &Backend,
    listener: Box<dyn Listener>,
    service: Arc<S>,
) -> Result<(ListenerHandle, Option<ListenerHandle>)> {
    let config = &backend.node.settings().config;
    let options = ListenerOptions {
        connections_max: config.sessions_max,
        idle_max: match config.server_channel_max_idle_time_seconds {
            0 => Duration::MAX,
            seconds => Duration::from_secs(seconds),
        },
        large_frame_bytes_max: config.in_flight_bytes_per_broker,
    };
    let listener = ListenerHandle::serve(env, listener, Arc::clone(&service), options).await?;
    let address = listener.address();
    let below = SocketAddr::new(address.ip(), address.port().saturating_sub(2));
    let old_clients = match ListenerHandle::start(env, below, service, options).await {
        Ok(listener) => Some(listener),
        Err(error) => {
            tracing::warn!("{error:#}: clients before RocketMQ 4.5 cannot send here");
            None
        }
    };
    Ok((listener, old_clients))
}

/// A listening socket that successive runs share. Connections made between two runs wait in its backlog.
#[derive(Clone)]
struct KeptListener(Arc<tokio::sync::Mutex<Box<dyn Listener>>>, SocketAddr);

impl Listener for KeptListener {
    fn local_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.1)
    }

    fn accept(&mut self) -> BoxFuture<'_, io::Result<(Box<dyn Stream>, SocketAddr)>> {
        Box::pin(async { self.0.lock().await.accept().await })
    }
}
