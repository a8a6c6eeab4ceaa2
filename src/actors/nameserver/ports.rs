//! A NameServer's listeners: its main port, and an optional one for clients outside the container network.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};

use super::service::NameServerService;
use crate::env::{Env, Listener};
use crate::net::{ListenerHandle, ListenerOptions};

/// How long a shutdown waits for the connections of a port to write their last responses.
const DRAIN_LIMIT: Duration = Duration::from_secs(2);

pub(super) struct Ports<L> {
    pub inside: L,
    pub outside: Option<L>,
}

impl Ports<Box<dyn Listener>> {
    /// Binds the main port and, unless `outside_port` is 0, the port for external clients.
    pub(super) async fn bind(env: &Env, address: SocketAddr, outside_port: u16) -> Result<Self> {
        let inside = env.net.listen(address).await.with_context(|| format!("cannot listen on {address}"))?;
        let mut outside = None;
        if outside_port != 0 {
            let at = SocketAddr::new(address.ip(), outside_port);
            outside =
                Some(env.net.listen(at).await.with_context(|| format!("cannot listen on {at} (--outside-port)"))?);
        }
        Ok(Ports { inside, outside })
    }

    pub(super) async fn serve(self, env: &Env, service: NameServerService) -> Result<Ports<ListenerHandle>> {
        let serve =
            |listener, service| ListenerHandle::serve(env, listener, Arc::new(service), ListenerOptions::default());
        let mut outside = None;
        if let Some(listener) = self.outside {
            outside = Some(serve(listener, service.outside()).await?);
        }
        Ok(Ports { inside: serve(self.inside, service).await?, outside })
    }
}

impl Ports<ListenerHandle> {
    pub(super) async fn drain(&self) {
        for listener in self.outside.iter().chain([&self.inside]) {
            listener.drain(DRAIN_LIMIT).await;
        }
    }
}
