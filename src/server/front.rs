//! A broker's listeners and client connections. In failover mode they outlive each run of the broker.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};

use crate::env::{Env, Listener};
use crate::frontend::grpc::GrpcPort;
use crate::frontend::remoting::service::BrokerService;
use crate::frontend::Backend;
use crate::net::{ListenerHandle, ListenerOptions, SessionThreads};

/// The main listener, one two ports below for clients of RocketMQ before 4.5, and the gRPC port.
pub(super) struct Front {
    listener: ListenerHandle,
    old_clients: Option<ListenerHandle>,
    grpc: Option<GrpcPort>,
}

impl Front {
    /// Starts to serve clients with `backend`.
    pub(super) async fn open(
        env: &Env,
        backend: &Arc<Backend>,
        listener: Box<dyn Listener>,
        grpc: Option<Box<dyn Listener>>,
    ) -> Result<Front> {
        let config = &backend.node.settings().config;
        let options = ListenerOptions {
            connections_max: config.sessions_max,
            idle_max: match config.server_channel_max_idle_time_seconds {
                0 => Duration::MAX,
                seconds => Duration::from_secs(seconds),
            },
            large_frame_bytes_max: config.in_flight_bytes_per_broker,
        };
        let threads = backend.node.extra().session_thread_count(env.net.cores());
        let threads = Arc::new(SessionThreads::start(&*env.net, threads).context("cannot start the sessionThreads")?);
        let service = Arc::new(BrokerService::serving(Arc::clone(backend)).on_threads(Arc::clone(&threads)));
        let grpc = grpc.map(|grpc| GrpcPort::serve(backend, grpc, service.shared_budget(), threads)).transpose()?;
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
        Ok(Front { listener, old_clients, grpc })
    }

    pub(super) fn address(&self) -> SocketAddr {
        self.listener.address()
    }

    pub(super) fn old_clients_address(&self) -> Option<SocketAddr> {
        self.old_clients.as_ref().map(ListenerHandle::address)
    }

    pub(super) fn grpc_address(&self) -> Option<SocketAddr> {
        self.grpc.as_ref().map(GrpcPort::address)
    }

    /// Accepts no more connections, and ends each after the answers that it is owed. Each port gets at most `limit`.
    pub(super) async fn drain(&self, limit: Duration) {
        if let Some(grpc) = &self.grpc {
            grpc.drain(limit).await;
        }
        self.listener.drain(limit).await;
        if let Some(old_clients) = &self.old_clients {
            old_clients.drain(limit).await;
        }
    }
}
