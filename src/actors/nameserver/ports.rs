//! A NameServer's listeners: its main port, and an optional one for clients outside the container network.

use std::collections::BTreeSet;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use futures::FutureExt;
use futures::future::select;

use super::service::NameServerService;
use crate::env::{BoxFuture, Env, Listener, Stream};
use crate::net::{ListenerHandle, ListenerOptions};

/// How long a shutdown waits for the connections of a port to write their last responses.
const DRAIN_LIMIT: Duration = Duration::from_secs(2);

pub(super) struct Ports<L> {
    pub inside: L,
    pub outside: Option<L>,
}

impl Ports<Box<dyn Listener>> {
    /// Binds the main port, also at the addresses `also_at`, and the port for external clients unless that is 0.
    pub(super) async fn bind(
        env: &Env,
        address: SocketAddr,
        also_at: &BTreeSet<IpAddr>,
        outside_port: u16,
    ) -> Result<Self> {
        let listen = |at| env.net.listen(at).map(move |bound| bound.with_context(|| format!("cannot listen on {at}")));
        let mut inside = listen(address).await?;
        for ip in also_at {
            let further = listen(SocketAddr::new(*ip, inside.local_addr()?.port())).await?;
            inside = Box::new(Both(inside, further));
        }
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

/// One port at two addresses. The first is its own.
struct Both(Box<dyn Listener>, Box<dyn Listener>);

impl Listener for Both {
    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }

    fn accept(&mut self) -> BoxFuture<'_, io::Result<(Box<dyn Stream>, SocketAddr)>> {
        Box::pin(select(self.1.accept(), self.0.accept()).map(|either| either.factor_first().0))
    }
}

#[cfg(target_os = "linux")]
#[cfg(test)]
mod tests {
    use super::*;
    use crate::env::real;

    #[tokio::test]
    async fn the_main_port_accepts_at_its_further_addresses_too() {
        let env = real::env();
        let [own, further] = [1, 2].map(|host: u8| IpAddr::from([127, 0, 0, host]));
        let mut ports = Ports::bind(&env, SocketAddr::new(own, 0), &BTreeSet::from([further]), 0).await.unwrap();
        let port = ports.inside.local_addr().unwrap().port();
        for address in [own, further].map(|ip| SocketAddr::new(ip, port)) {
            let _client = env.net.connect(&address.to_string()).await.unwrap();
            let (accepted, _) = ports.inside.accept().await.unwrap();
            assert_eq!(accepted.local_addr().unwrap(), address);
        }
    }
}
