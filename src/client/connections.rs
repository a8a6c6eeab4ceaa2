//! The client's connection pool. A connection is opened on first use, and again after it breaks.
//!
//! `crate::net` handles framing, matches responses to pending requests, and dispatches requests from the server.

use std::collections::{BTreeMap, BTreeSet};
use std::pin::pin;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::future::{Either, select};
use parking_lot::Mutex;
use tracing::Instrument;

use super::error::{ConnectionFailure, Error};
use super::instance::Shared;
use super::rules::backoff::Backoff;
use super::server_requests::ServerRequests;
use super::timing::Deadline;
use crate::env::{Changes, Env};
use crate::net::{CallError, ConnectionHandle, Request, connect};
use crate::proto::remoting::{Command, response};

/// The most pending requests on one connection.
const IN_FLIGHT_MAX: usize = 65_535;

/// All connections of one client.
pub(super) struct Connections {
    env: Env,
    service: Arc<ServerRequests>,
    client: Weak<Shared>,
    links: Mutex<BTreeMap<String, Arc<Link>>>,
}

/// One server and the connection to it.
struct Link {
    address: String,
    /// The live connection, if there is one.
    handle: Mutex<Option<ConnectionHandle>>,
    /// Held during a connection attempt, so that concurrent callers share that attempt.
    connecting: tokio::sync::Mutex<Backoff>,
    in_flight: AtomicUsize,
    /// When the last response arrived, in monotonic ms.
    last_response_at: AtomicU64,
    /// The value of `last_response_at` at the last call of [`Connections::take_activity`].
    reported_response_at: AtomicU64,
    has_failed: AtomicBool,
    /// The kind of the last connection attempt's failure, for the callers that make no attempt of their own.
    connect_failure: Mutex<Option<ConnectionFailure>>,
    abandoned: Changes,
}

/// The activity of a server's connection since the last call of `Connections::take_activity`.
#[derive(Default)]
pub(super) struct Activity {
    /// A request waits for a response or a connection now.
    pub is_waiting: bool,
    pub has_answered: bool,
    /// A request got no response, `SYSTEM_ERROR` or `GO_AWAY`. Each may mean that the master is lost.
    pub has_failed: bool,
}

impl Connections {
    pub fn new(env: &Env, client: Weak<Shared>) -> Connections {
        let service = Arc::new(ServerRequests::new(Weak::clone(&client)));
        Connections { env: env.clone(), service, client, links: Mutex::default() }
    }

    /// Sends a request and returns its response, whatever the response code. `limit` includes the time to connect.
    pub async fn call(&self, address: &str, command: Command, limit: Duration) -> Result<Command, Error> {
        self.call_with_body(address, command, None, limit).await
    }

    /// As [`Connections::call`], with a shared body that the caller can reuse for a retry.
    pub async fn call_with_body(
        &self,
        address: &str,
        command: Command,
        body: Option<Arc<Vec<u8>>>,
        limit: Duration,
    ) -> Result<Command, Error> {
        let span = tracing::debug_span!("request", code = command.code, address);
        let request = match body {
            Some(body) => Request::with_shared_body(command, body),
            None => command.into(),
        };
        self.exchange(address, request, limit).instrument(span).await
    }

    async fn exchange(&self, address: &str, request: Request, limit: Duration) -> Result<Command, Error> {
        let link = self.link(address)?;
        let answer = self.exchange_over(&link, request, limit).await;
        if !answer.as_ref().is_ok_and(|answer| !matches!(answer.code, response::SYSTEM_ERROR | response::GO_AWAY)) {
            link.has_failed.store(true, Ordering::Relaxed);
        }
        answer
    }

    async fn exchange_over(&self, link: &Link, request: Request, limit: Duration) -> Result<Command, Error> {
        let deadline = Deadline::after(&*self.env.clock, limit);
        let (handle, asked_at) = match link.live() {
            Some(handle) => (handle, deadline.at().saturating_sub(limit)),
            None => (self.connected(link, deadline, limit).await?, self.env.clock.monotonic()),
        };
        let _in_flight = InFlight::enter(link)?;
        match handle.call_until(request, deadline.at()).await {
            Ok(answer) => {
                link.last_response_at.fetch_max(self.now_ms(), Ordering::Relaxed);
                Ok(answer)
            }
            Err(CallError::Closed) => Err(Error::Disconnected { address: link.address.clone() }),
            Err(CallError::Busy) => Err(Error::Busy { address: link.address.clone() }),
            Err(CallError::TimedOut) => {
                // No response of any kind has arrived since this request was sent. Drop the connection: the peer or the
                // network path is gone, and TCP may notice only much later.
                if link.last_response_at.load(Ordering::Relaxed) < asked_at.as_millis() as u64 {
                    link.forget(&handle);
                }
                Err(Error::TimedOut { address: link.address.clone(), limit_ms: limit.as_millis() as u64 })
            }
        }
    }

    /// Sends a one-way request. `Ok` means only that it was handed to the connection.
    pub async fn send_one_way(&self, address: &str, request: Request, limit: Duration) -> Result<(), Error> {
        let link = self.link(address)?;
        let handle = self.connected(&link, Deadline::after(&*self.env.clock, limit), limit).await?;
        handle.send_one_way(request).map_err(|error| match error {
            CallError::Busy => Error::Busy { address: address.to_owned() },
            CallError::Closed | CallError::TimedOut => Error::Disconnected { address: address.to_owned() },
        })
    }

    pub fn take_activity(&self, address: &str) -> Activity {
        let Some(link) = self.known(address) else { return Activity::default() };
        let last_response_at = link.last_response_at.load(Ordering::Relaxed);
        let is_connecting = link.connecting.try_lock().is_err();
        Activity {
            is_waiting: is_connecting || link.in_flight.load(Ordering::Relaxed) > 0,
            has_answered: link.reported_response_at.swap(last_response_at, Ordering::Relaxed) != last_response_at,
            has_failed: link.has_failed.swap(false, Ordering::Relaxed),
        }
    }

    /// Fails all pending requests and connection attempts to `address`, and resets its connection.
    pub fn abandon(&self, address: &str) {
        if let Some(link) = self.known(address) {
            link.abandoned.add();
            if let Some(handle) = link.live() {
                link.forget(&handle);
            }
        }
    }

    fn known(&self, address: &str) -> Option<Arc<Link>> {
        self.links.lock().get(address).cloned()
    }

    /// Closes the connections to servers that are not in `needed`, unless they have pending requests.
    pub fn keep_only(&self, needed: &BTreeSet<String>) {
        self.links.lock().retain(|address, link| {
            let keep = needed.contains(address) || link.in_flight.load(Ordering::Relaxed) > 0;
            if !keep {
                link.close();
            }
            keep
        });
    }

    /// Closes all connections. Pending requests fail.
    pub fn close(&self) {
        let mut links = self.links.lock();
        for link in std::mem::take(&mut *links).values() {
            link.close();
        }
    }

    fn link(&self, address: &str) -> Result<Arc<Link>, Error> {
        if self.client.upgrade().is_none_or(|client| client.is_closed()) {
            return Err(Error::Closed);
        }
        let mut links = self.links.lock();
        if let Some(link) = links.get(address) {
            return Ok(Arc::clone(link));
        }
        let link = Arc::new(Link {
            address: address.to_owned(),
            handle: Mutex::default(),
            connecting: tokio::sync::Mutex::default(),
            in_flight: AtomicUsize::new(0),
            last_response_at: AtomicU64::new(0),
            reported_response_at: AtomicU64::new(0),
            has_failed: AtomicBool::new(false),
            connect_failure: Mutex::default(),
            abandoned: Changes::default(),
        });
        links.insert(address.to_owned(), Arc::clone(&link));
        Ok(link)
    }

    /// Returns the link's live connection, and connects if there is none.
    async fn connected(&self, link: &Link, deadline: Deadline, limit: Duration) -> Result<ConnectionHandle, Error> {
        if let Some(handle) = link.live() {
            return Ok(handle);
        }
        let abandoned = pin!(link.abandoned.since(link.abandoned.count()));
        match select(Box::pin(self.connect(link, deadline, limit)), abandoned).await {
            Either::Left((handle, _)) => handle,
            Either::Right(_) => Err(Error::Unreachable {
                address: link.address.clone(),
                reason: "it is no longer in the routes".to_owned(),
                failure: None,
            }),
        }
    }

    async fn connect(&self, link: &Link, deadline: Deadline, limit: Duration) -> Result<ConnectionHandle, Error> {
        let clock = &*self.env.clock;
        let unreachable = |reason: &str| Error::Unreachable {
            address: link.address.clone(),
            reason: reason.to_owned(),
            failure: *link.connect_failure.lock(),
        };
        let late = || unreachable(&format!("no connection within {} ms", limit.as_millis()));
        let asked_at = clock.monotonic();
        let mut backoff = clock.timeout(deadline.left(clock), link.connecting.lock()).await.ok_or_else(late)?;
        if let Some(handle) = link.live() {
            return Ok(handle);
        }
        if backoff.failed_since(asked_at) {
            return Err(unreachable("a concurrent connection attempt has just failed"));
        }
        let pause = backoff.pause(clock.monotonic());
        if pause >= deadline.left(clock) {
            return Err(unreachable("backing off after failed connection attempts"));
        }
        if !pause.is_zero() {
            clock.sleep(pause).await;
        }
        match connect(&self.env, &link.address, Arc::clone(&self.service), deadline.left(clock)).await {
            Ok(handle) => {
                backoff.on_success();
                *link.connect_failure.lock() = None;
                *link.handle.lock() = Some(handle.clone());
                tracing::debug!(address = link.address, "connected");
                if let Some(client) = self.client.upgrade() {
                    client.on_connected(&link.address);
                }
                Ok(handle)
            }
            Err(error) => {
                backoff.on_failure(clock.monotonic());
                let failure = ConnectionFailure::of(&error);
                *link.connect_failure.lock() = failure;
                Err(Error::Unreachable { address: link.address.clone(), reason: error.to_string(), failure })
            }
        }
    }

    fn now_ms(&self) -> u64 {
        self.env.clock.monotonic().as_millis() as u64
    }
}

impl Link {
    fn live(&self) -> Option<ConnectionHandle> {
        self.handle.lock().clone().filter(|handle| !handle.is_closed())
    }

    /// Resets the connection `dead`, and removes it from the link unless a newer one has replaced it.
    fn forget(&self, dead: &ConnectionHandle) {
        let mut handle = self.handle.lock();
        if handle.as_ref().is_some_and(|handle| handle.id() == dead.id()) {
            *handle = None;
        }
        dead.reset();
    }

    fn close(&self) {
        if let Some(handle) = self.handle.lock().take() {
            handle.close();
        }
    }
}

impl Drop for Connections {
    fn drop(&mut self) {
        // Close explicitly: a connection's session keeps running even when no caller is left.
        self.close();
    }
}

/// Counts a request as pending until this guard is dropped, so also if the caller is cancelled.
struct InFlight<'a>(&'a Link);

impl<'a> InFlight<'a> {
    fn enter(link: &'a Link) -> Result<InFlight<'a>, Error> {
        let entered = InFlight(link);
        if link.in_flight.fetch_add(1, Ordering::Relaxed) >= IN_FLIGHT_MAX {
            crate::sometimes!("a client had too many requests in flight");
            return Err(Error::Busy { address: link.address.clone() });
        }
        Ok(entered)
    }
}

impl Drop for InFlight<'_> {
    fn drop(&mut self) {
        self.0.in_flight.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_above_the_limit_is_refused_and_takes_no_room() {
        let link = Link {
            address: "b:1".to_owned(),
            handle: Mutex::default(),
            connecting: tokio::sync::Mutex::default(),
            in_flight: AtomicUsize::new(0),
            last_response_at: AtomicU64::new(0),
            reported_response_at: AtomicU64::new(0),
            has_failed: AtomicBool::new(false),
            connect_failure: Mutex::default(),
            abandoned: Changes::default(),
        };
        let mut waiting: Vec<_> = (0..IN_FLIGHT_MAX).map(|_| InFlight::enter(&link).unwrap()).collect();
        assert!(matches!(InFlight::enter(&link), Err(Error::Busy { .. })));
        waiting.pop();
        assert!(InFlight::enter(&link).is_ok());
    }
}
