//! One connection to each other controller, opened when it is needed.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::future::{FutureExt, Shared};

use super::formats::{Call, Envelope, Hello, Reply, WIRE_VERSION};
use crate::config::keys::shown;
use crate::env::{BoxFuture, Clock, Env};
use crate::net::{connect, ConnectionHandle, NoRequests, OwnedConnection};
use crate::proto::remoting::{own_request, response, Command};

const CONNECT_LIMIT: Duration = Duration::from_secs(1);
pub(super) const CALL_LIMIT: Duration = Duration::from_secs(1);
/// A connection that has answered nothing for this long is replaced: TCP may take minutes to notice a healed path.
const SILENCE_MAX: Duration = Duration::from_secs(2);
/// A connection attempt that failed is the outcome of all calls for this long.
const REDIAL_AFTER: Duration = Duration::from_millis(700);

struct Link {
    /// Shared, so that a caller that gives up early does not end the handshake.
    connection: Shared<BoxFuture<'static, Result<Arc<OwnedConnection>, String>>>,
    dialed: Duration,
    unanswered_since: Option<Duration>,
}

pub(super) struct Links {
    env: Arc<Env>,
    links: Mutex<BTreeMap<String, Link>>,
}

impl Links {
    pub(super) fn new(env: &Arc<Env>) -> Links {
        Links { env: Arc::clone(env), links: Mutex::default() }
    }

    fn links(&self) -> MutexGuard<'_, BTreeMap<String, Link>> {
        self.links.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Closes the connections to all other addresses.
    pub(super) fn keep(&self, is_needed: impl Fn(&String) -> bool) {
        self.links().retain(|address, _| is_needed(address));
    }

    /// Closes the connection, unless it is a new one. The next call looks the name up again.
    pub(super) fn redial(&self, address: &str) {
        let now = self.env.clock.monotonic();
        self.links().retain(|known, link| known != address || now < link.dialed + REDIAL_AFTER);
    }

    pub(super) async fn hello(&self, address: &str) -> Result<Hello, String> {
        match self.call(address, Call::Hello, CALL_LIMIT).await? {
            Reply::Hello(hello) => Ok(hello),
            _ => Err(UNEXPECTED.to_owned()),
        }
    }

    /// The error is the reason, without the address.
    pub(super) async fn call(&self, address: &str, call: Call, limit: Duration) -> Result<Reply, String> {
        let connection = self.connection(address).await?;
        let answer = send(&*self.env.clock, &connection, call, limit).await?;
        if let Some(link) = self.links().get_mut(address) {
            link.unanswered_since = None;
        }
        reply_in(&answer)
    }

    fn connection(&self, address: &str) -> Shared<BoxFuture<'static, Result<Arc<OwnedConnection>, String>>> {
        let (mut links, now) = (self.links(), self.env.clock.monotonic());
        let is_usable = |link: &&mut Link| {
            let is_recent = now < link.dialed + REDIAL_AFTER;
            link.connection.peek().is_none_or(|made| made.as_ref().map_or(is_recent, |made| !made.is_closed()))
                && link.unanswered_since.is_none_or(|since| now < since + SILENCE_MAX)
        };
        if let Some(link) = links.get_mut(address).filter(is_usable) {
            link.unanswered_since.get_or_insert(now);
            return link.connection.clone();
        }
        let (env, to) = (Arc::clone(&self.env), address.to_owned());
        let connecting = async move {
            let made = connect(&env, &to, Arc::new(NoRequests), CONNECT_LIMIT).await;
            made.map(|made| Arc::new(OwnedConnection(made))).map_err(|error| error.to_string())
        };
        let connection = connecting.boxed().shared();
        links.insert(
            address.to_owned(),
            Link { connection: connection.clone(), dialed: now, unanswered_since: Some(now) },
        );
        connection
    }
}

/// The address that the controller at the other end has in its cluster. `None` if no such controller responds.
pub(crate) async fn address_in_cluster(clock: &dyn Clock, connection: &ConnectionHandle) -> Option<String> {
    let answer = send(clock, connection, Call::Hello, CALL_LIMIT).await.ok()?;
    let Ok(Reply::Hello(mut hello)) = reply_in(&answer) else { return None };
    hello.roster.addresses.remove(&hello.voter)
}

async fn send(
    clock: &dyn Clock,
    connection: &ConnectionHandle,
    call: Call,
    limit: Duration,
) -> Result<Command, String> {
    let body = serde_json::to_vec(&Envelope { version: WIRE_VERSION, call }).map_err(|error| error.to_string())?;
    let request = Command::request(own_request::CONTROLLER_RAFT).with_body(body);
    connection.call(clock, request, limit).await.map_err(|error| error.to_string())
}

fn reply_in(answer: &Command) -> Result<Reply, String> {
    match answer.code {
        response::SUCCESS => serde_json::from_slice(&answer.body).map_err(|_| UNEXPECTED.to_owned()),
        code => Err(answer.remark.as_deref().map_or_else(|| format!("it responded with code {code}"), shown)),
    }
}

pub(super) const UNEXPECTED: &str = "its response is not a controller's";
