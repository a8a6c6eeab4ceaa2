//! One connection to each other controller, opened when it is needed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};

use super::formats::{Call, Envelope, Hello, Reply, WIRE_VERSION};
use crate::config::keys::shown;
use crate::env::{Clock, Env};
use crate::net::{ConnectionHandle, Remote, RemoteLimits};
use crate::proto::remoting::{Command, own_request, response};

pub(super) const CALL_LIMIT: Duration = Duration::from_secs(1);
const LIMITS: RemoteLimits = RemoteLimits {
    connect: Duration::from_secs(1),
    redial_after: Duration::from_millis(700),
    silence: Some(Duration::from_secs(2)),
};

pub(super) struct Links {
    env: Arc<Env>,
    links: Mutex<BTreeMap<String, Arc<Remote>>>,
}

impl Links {
    pub(super) fn new(env: &Arc<Env>) -> Links {
        Links { env: Arc::clone(env), links: Mutex::default() }
    }

    fn links(&self) -> MutexGuard<'_, BTreeMap<String, Arc<Remote>>> {
        self.links.lock()
    }

    /// Closes the connections to the addresses for which `is_needed` is false.
    pub(super) fn keep(&self, is_needed: impl Fn(&String) -> bool) {
        self.links().retain(|address, _| is_needed(address));
    }

    /// Closes the connection to `address`, so that the next call connects anew.
    pub(super) fn redial(&self, address: &str) {
        self.links().get(address).inspect(|remote| remote.disconnect());
    }

    pub(super) async fn hello(&self, address: &str) -> Result<Hello, String> {
        self.greet(address).await?
    }

    /// Like [`Links::hello`], but the inner error is a refusal, and the outer one the lack of a response.
    pub(super) async fn greet(&self, address: &str) -> Result<Result<Hello, String>, String> {
        Ok(self.exchange(address, Call::Hello, CALL_LIMIT).await?.and_then(|body| hello_in(&body)))
    }

    /// Sends a request to the controller at `address`. The error text does not include the address.
    pub(super) async fn call(&self, address: &str, call: Call, limit: Duration) -> Result<Reply, String> {
        reply_in(&self.exchange(address, call, limit).await??)
    }

    /// Like [`Links::call`], but returns the body of the response. The inner error is a refusal.
    pub(super) async fn exchange(
        &self,
        address: &str,
        call: Call,
        limit: Duration,
    ) -> Result<Result<Vec<u8>, String>, String> {
        let new = || Arc::new(Remote::new(&self.env, address, LIMITS));
        let remote = Arc::clone(self.links().entry(address.to_owned()).or_insert_with(new));
        remote.call(request(call)?, limit).await.map(body_of)
    }
}

/// The address that the controller at the other end has in its cluster. `None` if no such controller responds.
pub(crate) async fn address_in_cluster(clock: &dyn Clock, connection: &ConnectionHandle) -> Option<String> {
    let answer = connection.call(clock, request(Call::Hello).ok()?, CALL_LIMIT).await.ok()?;
    let mut hello = hello_in(&body_of(answer).ok()?).ok()?;
    hello.roster.addresses.remove(&hello.voter)
}

fn request(call: Call) -> Result<Command, String> {
    let body = serde_json::to_vec(&Envelope { version: WIRE_VERSION, call }).map_err(|error| error.to_string())?;
    Ok(Command::request(own_request::CONTROLLER_RAFT).with_body(body))
}

fn hello_in(body: &[u8]) -> Result<Hello, String> {
    match reply_in(body)? {
        Reply::Hello(hello) => Ok(hello),
        _ => Err(UNEXPECTED.to_owned()),
    }
}

fn reply_in(body: &[u8]) -> Result<Reply, String> {
    serde_json::from_slice(body).map_err(|_| UNEXPECTED.to_owned())
}

fn body_of(answer: Command) -> Result<Vec<u8>, String> {
    match answer.code {
        response::SUCCESS => Ok(answer.body),
        code => Err(answer.remark.as_deref().map_or_else(|| format!("it responded with code {code}"), shown)),
    }
}

pub(super) const UNEXPECTED: &str = "its response is not a controller's";
