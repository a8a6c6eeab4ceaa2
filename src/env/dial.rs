//! Opens outgoing connections: DNS lookup, TCP connect and TLS handshake. An error names the step that failed.

use std::future::{pending, Future};
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::pin::pin;
use std::time::Duration;

use futures::future::{select, Either, FutureExt};

use super::{name_and_port, BoxFuture, Env, Stream};

/// Completes when an attempt has taken too long.
type Deadline = BoxFuture<'static, ()>;

impl Env {
    /// Connects to `host:port`, with TLS if this process is configured for it. Bound it by a timeout.
    pub(crate) async fn connect(&self, address: &str) -> io::Result<Box<dyn Stream>> {
        self.open(address, &mut pending().boxed()).await
    }

    /// Like [`Env::connect`], but fails with `TimedOut` after `limit`.
    pub(crate) async fn connect_within(&self, address: &str, limit: Duration) -> io::Result<Box<dyn Stream>> {
        self.open(address, &mut self.clock.sleep(limit)).await
    }

    /// Connects to `host:port` without TLS. Bound it by a timeout.
    pub(crate) async fn connect_plain(&self, address: &str) -> io::Result<Box<dyn Stream>> {
        self.open_plain(address, &mut pending().boxed()).await
    }

    async fn open(&self, address: &str, deadline: &mut Deadline) -> io::Result<Box<dyn Stream>> {
        let stream = self.open_plain(address, deadline).await?;
        match &self.identity {
            Some(identity) => before(deadline, "the TLS handshake", identity.secure(stream, address)).await,
            None => Ok(stream),
        }
    }

    /// Tries the addresses of a name in turn, until one accepts or the time is up.
    async fn open_plain(&self, address: &str, deadline: &mut Deadline) -> io::Result<Box<dyn Stream>> {
        let Some((name, port)) = name_and_port(address) else {
            return before(deadline, "connecting", self.net.connect(address)).await;
        };
        let found = match before(deadline, "the look-up of the name", self.resolve(name).boxed()).await {
            Err(error) if error.kind() == ErrorKind::Unsupported => {
                return before(deadline, "connecting", self.net.connect(address)).await;
            }
            found => found?,
        };
        let mut at = String::new();
        let each = async {
            let mut failure = io::Error::from(ErrorKind::NotFound);
            for ip in found {
                at = SocketAddr::new(ip, port).to_string();
                match self.net.connect(&at).await {
                    Ok(stream) => return Ok(stream),
                    Err(error) => failure = error,
                }
            }
            Err(failure)
        };
        let connected = before(deadline, "connecting", each).await;
        connected.map_err(|error| io::Error::new(error.kind(), format!("{error} at {at}")))
    }
}

async fn before<T>(deadline: &mut Deadline, step: &str, work: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    match select(pin!(work), deadline).await {
        Either::Left((done, _)) => done,
        Either::Right(_) => Err(io::Error::new(ErrorKind::TimedOut, format!("{step} timed out"))),
    }
}
