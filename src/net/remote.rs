//! A connection to another server that opens on demand, and reconnects after a failure.

use std::sync::Arc;
use std::time::Duration;

use futures::future::{FutureExt, Shared};
use parking_lot::{Mutex, MutexGuard};

use super::{NoRequests, OwnedConnection, Request, connect};
use crate::env::{BoxFuture, Env};
use crate::proto::remoting::Command;

/// The timeouts and the reconnection delay of a [`Remote`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct RemoteLimits {
    /// How long a connection attempt may take.
    pub connect: Duration,
    /// After a failed connection attempt, all calls fail with its error for this long.
    pub redial_after: Duration,
    /// A connection without any response for this long is replaced. With `None`, any failed call replaces it. Neither
    /// waits for TCP, which may take minutes to notice a healed path or a peer without power.
    pub silence: Option<Duration>,
}

impl RemoteLimits {
    /// Limits with only a connect timeout: after any failure, the next call reconnects at once.
    pub(crate) const fn connect_within(connect: Duration) -> RemoteLimits {
        RemoteLimits { connect, redial_after: Duration::ZERO, silence: None }
    }
}

/// A connection attempt. It is shared, so that a caller that gives up early does not abort the handshake.
type Attempt = Shared<BoxFuture<'static, Result<Arc<OwnedConnection>, String>>>;

struct Link {
    attempt: Attempt,
    dialed: Duration,
    unanswered_since: Option<Duration>,
}

/// A connection to one server that opens on demand, and closes on drop. Errors are returned as text.
pub(crate) struct Remote {
    env: Env,
    address: String,
    limits: RemoteLimits,
    link: Mutex<Option<Link>>,
}

impl Remote {
    pub(crate) fn new(env: &Env, address: &str, limits: RemoteLimits) -> Remote {
        Remote { env: env.clone(), address: address.to_owned(), limits, link: Mutex::default() }
    }

    pub(crate) fn address(&self) -> &str {
        &self.address
    }

    pub(crate) async fn call(&self, request: Command, limit: Duration) -> Result<Command, String> {
        self.send(request.into(), limit).await
    }

    /// Like [`Remote::call`], also for a request that is forwarded.
    pub(crate) async fn send(&self, request: Request, limit: Duration) -> Result<Command, String> {
        let connection = self.connection().await?;
        let response = connection.call_until(request, self.env.clock.monotonic().saturating_add(limit)).await;
        let mut link = self.link();
        let is_used = |link: &Link| matches!(link.attempt.peek(), Some(Ok(open)) if Arc::ptr_eq(open, &connection));
        match link.as_mut().filter(|link| is_used(link)) {
            Some(link) if response.is_ok() => link.unanswered_since = None,
            Some(_) if self.limits.silence.is_none() => *link = None,
            _ => {}
        }
        response.map_err(|error| error.to_string())
    }

    /// The current or a new connection, for requests that must all reach the same process. After a failure, call
    /// [`Remote::disconnect`].
    pub(crate) fn connection(&self) -> Attempt {
        let mut link = self.link();
        let now = self.env.clock.monotonic();
        if let Some(link) = link.as_mut().filter(|link| self.is_usable(link, now)) {
            link.unanswered_since.get_or_insert(now);
            return link.attempt.clone();
        }
        let env = self.env.clone();
        let address = self.address.clone();
        let limit = self.limits.connect;
        let attempt = async move {
            let made = connect(&env, &address, Arc::new(NoRequests), limit).await;
            made.map(|made| Arc::new(OwnedConnection(made))).map_err(|error| error.to_string())
        };
        link.insert(Link { attempt: attempt.boxed().shared(), dialed: now, unanswered_since: Some(now) })
            .attempt
            .clone()
    }

    /// The age of the current connection or connection attempt.
    pub(crate) fn age(&self) -> Duration {
        self.link().as_ref().map_or(Duration::ZERO, |link| self.env.clock.monotonic().saturating_sub(link.dialed))
    }

    /// Closes the connection, unless it is younger than `redial_after`. The next call looks the name up again.
    pub(crate) fn disconnect(&self) {
        self.link().take_if(|link| self.env.clock.monotonic() >= link.dialed + self.limits.redial_after);
    }

    fn is_usable(&self, link: &Link, now: Duration) -> bool {
        let RemoteLimits { connect, redial_after, silence } = self.limits;
        let is_silent = link.unanswered_since.zip(silence).is_some_and(|(since, silence)| now >= since + silence);
        !is_silent
            && match link.attempt.peek() {
                // An older pending attempt was abandoned by all callers, and would only time out.
                None => now <= link.dialed + connect,
                Some(Ok(connection)) => !connection.is_closed(),
                Some(Err(_)) => now < link.dialed + redial_after,
            }
    }

    fn link(&self) -> MutexGuard<'_, Option<Link>> {
        self.link.lock()
    }
}

#[cfg(all(test, feature = "tokio"))]
mod tests {
    use super::*;
    use crate::env::real;

    #[tokio::test]
    async fn a_silent_peer_is_dialed_again_as_the_limits_say() {
        let env = real::env();
        let hour = Duration::from_secs(3600);
        let listener = env.net.listen("127.0.0.1:0".parse().unwrap()).await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        for (silence, is_replaced) in [(None, true), (Some(Duration::from_millis(20)), true), (Some(hour), false)] {
            let remote = Remote::new(&env, &address, RemoteLimits { silence, ..RemoteLimits::connect_within(hour) });
            let first = remote.connection().await.unwrap();
            assert!(remote.call(Command::request(0), Duration::from_millis(30)).await.is_err());
            assert_eq!(!Arc::ptr_eq(&first, &remote.connection().await.unwrap()), is_replaced, "{silence:?}");
        }
    }
}
