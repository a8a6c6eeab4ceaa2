//! Opens outgoing connections: DNS lookup, TCP connect and TLS handshake. An error names the step that failed.

use std::future::{Future, pending};
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::pin::pin;
use std::time::Duration;

use futures::future::{Either, FutureExt, select, select_all};

use super::{BoxFuture, Env, Pinned, Stream, name_and_port};

/// How long an address of a name may be silent before the next one is tried as well.
const NEXT_ADDRESS_AFTER: Duration = Duration::from_millis(250);

/// Completes when an attempt has taken too long.
type Deadline = BoxFuture<'static, ()>;

/// The step at which a connection attempt has run out of time. It is the cause of the attempt's `io::Error`.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DialTimeout {
    #[error("the look-up of the name timed out")]
    LookUp,
    #[error("connecting timed out")]
    Connect,
    #[error("the TLS handshake timed out")]
    Handshake,
}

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
        let shared = Pinned::parse(address).map(|pinned| pinned.shared_address());
        let address = shared.as_deref().unwrap_or(address);
        match &self.identity {
            Some(identity) => before(deadline, DialTimeout::Handshake, identity.secure(stream, address)).await,
            None => Ok(stream),
        }
    }

    /// Tries the addresses of a name in turn, until one accepts or the time is up.
    async fn open_plain(&self, address: &str, deadline: &mut Deadline) -> io::Result<Box<dyn Stream>> {
        if let Some(at) = Pinned::parse(address).map(|pinned| pinned.at).or_else(|| self.own_servers.locate(address)) {
            return before(deadline, DialTimeout::Connect, self.net.connect(&at.to_string())).await;
        }
        let Some((name, port)) = name_and_port(address) else {
            return before(deadline, DialTimeout::Connect, self.net.connect(address)).await;
        };
        let found = match before(deadline, DialTimeout::LookUp, self.resolve(name).boxed()).await {
            Err(error) if error.kind() == ErrorKind::Unsupported => {
                return before(deadline, DialTimeout::Connect, self.net.connect(address)).await;
            }
            found => found?,
        };
        let mut at = String::new();
        let each = async {
            let mut failure = io::Error::from(ErrorKind::NotFound);
            let mut attempts = Vec::new();
            let mut untried = found.into_iter();
            while untried.len() > 0 || !attempts.is_empty() {
                if let Some(ip) = untried.next() {
                    at = SocketAddr::new(ip, port).to_string();
                    let at = at.clone();
                    attempts.push(async move { self.net.connect(&at).await }.boxed());
                }
                let next = if untried.len() > 0 { self.clock.sleep(NEXT_ADDRESS_AFTER) } else { pending().boxed() };
                attempts = match select(select_all(attempts), next).await {
                    Either::Left(((Ok(stream), ..), _)) => return Ok(stream),
                    Either::Left(((Err(error), _, running), _)) => {
                        failure = error;
                        running
                    }
                    Either::Right((_, running)) => running.into_inner(),
                };
            }
            Err(failure)
        };
        let connected = before(deadline, DialTimeout::Connect, each).await;
        connected.map_err(|error| io::Error::new(error.kind(), format!("{error} at {at}")))
    }
}

async fn before<T>(
    deadline: &mut Deadline,
    step: DialTimeout,
    work: impl Future<Output = io::Result<T>>,
) -> io::Result<T> {
    match select(pin!(work), deadline).await {
        Either::Left((done, _)) => done,
        Either::Right(_) => Err(io::Error::new(ErrorKind::TimedOut, step)),
    }
}
