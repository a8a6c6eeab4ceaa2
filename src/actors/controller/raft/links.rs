//! One connection to each other controller, opened when it is needed.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use super::formats::{Call, Envelope, Hello, Reply, WIRE_VERSION};
use crate::config::keys::shown;
use crate::env::{Clock, Env};
use crate::net::{ConnectionHandle, Remote, RemoteLimits};
use crate::proto::remoting::{own_request, response, Command};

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
        self.links.lock().unwrap_or_else(PoisonError::into_inner)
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
        match self.call(address, Call::Hello, CALL_LIMIT).await? {
            Reply::Hello(hello) => Ok(hello),
            _ => Err(UNEXPECTED.to_owned()),
        }
    }

    /// Sends a request to the controller at `address`. The error text does not include the address.
    pub(super) async fn call(&self, address: &str, call: Call, limit: Duration) -> Result<Reply, String> {
        let new = || Arc::new(Remote::new(&self.env, address, LIMITS));
        let remote = Arc::clone(self.links().entry(address.to_owned()).or_insert_with(new));
        reply_in(&remote.call(request(call)?, limit).await?)
    }
}

/// The address that the controller at the other end has in its cluster. `None` if no such controller responds.
pub(crate) async fn address_in_cluster(clock: &dyn Clock, connection: &ConnectionHandle) -> Option<String> {
    let answer = connection.call(clock, request(Call::Hello).ok()?, CALL_LIMIT).await.ok()?;
    let Ok(Reply::Hello(mut hello)) = reply_in(&answer) else { return None };
    hello.roster.addresses.remove(&hello.voter)
}

fn request(call: Call) -> Result<Command, String> {
    let body = serde_json::to_vec(&Envelope { version: WIRE_VERSION, call }).map_err(|error| error.to_string())?;
    Ok(Command::request(own_request::CONTROLLER_RAFT).with_body(body))
}

fn reply_in(answer: &Command) -> Result<Reply, String> {
    match answer.code {
        response::SUCCESS => serde_json::from_slice(&answer.body).map_err(|_| UNEXPECTED.to_owned()),
        code => Err(answer.remark.as_deref().map_or_else(|| format!("it responded with code {code}"), shown)),
    }
}

pub(super) const UNEXPECTED: &str = "its response is not a controller's";
