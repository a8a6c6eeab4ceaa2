//! Remembers the NameServers that have let a request time out, so that a command waits for each only once.
//!
//! Requests skip such a silent NameServer. A task keeps probing it, and it is used again after its first response.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};

use super::error::Error;
use super::instance::Shared;
use super::remote::ANSWER_LIMIT;
use crate::env::{Retry, spawn};
use crate::proto::remoting::{Command, request};

/// A NameServer is skipped only if its request took this long to fail. A faster failure, as at a closed port, is cheap.
pub(crate) const SLOW_FAILURE: Duration = Duration::from_secs(1);
/// The pause between two probes of a silent NameServer.
const PROBE_PAUSE: Duration = Duration::from_millis(100);
/// How long a NameServer is skipped after a failed probe. It is longer than the next probe takes, and lets a command
/// keep skipping that NameServer after the client that probed has closed.
const SILENT_FOR: Duration = Duration::from_secs(10);

/// The silent NameServers. The clients of one command share it.
#[derive(Debug, Default)]
pub(crate) struct Silence(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// Until when each address is skipped, in monotonic time.
    silent_until: BTreeMap<String, Duration>,
    /// The addresses that a task is probing.
    watched: BTreeSet<String>,
}

impl Silence {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock()
    }
}

impl Shared {
    /// Whether requests skip this NameServer. If all are silent, none is skipped.
    pub fn is_skipped(&self, nameserver: &str) -> bool {
        let state = self.silence.state();
        let is_silent =
            |address: &str| state.silent_until.get(address).is_some_and(|until| self.env.clock.monotonic() < *until);
        is_silent(nameserver) && !self.all_nameservers().iter().all(|address| is_silent(address))
    }

    /// Requests the cluster information from one NameServer, and records whether it is silent.
    pub async fn probe(&self, nameserver: &str) -> Result<Command, Error> {
        let began = self.env.clock.monotonic();
        let answer = self.ask(nameserver, Command::request(request::GET_BROKER_CLUSTER_INFO), ANSWER_LIMIT).await;
        let now = self.env.clock.monotonic();
        let has_response = matches!(answer, Ok(_) | Err(Error::Refused { .. }));
        if has_response {
            self.silence.state().silent_until.remove(nameserver);
        } else if now.saturating_sub(began) >= SLOW_FAILURE {
            self.silence.state().silent_until.insert(nameserver.to_owned(), now + SILENT_FOR);
            self.watch(nameserver);
        }
        answer
    }

    /// Probes a slow NameServer in a task, unless one does so already.
    pub fn watch(&self, nameserver: &str) {
        let is_new = self.silence.state().watched.insert(nameserver.to_owned());
        if is_new {
            let retry = Retry::every(&self.env.clock, PROBE_PAUSE);
            spawn(probe_while_silent(Weak::clone(&self.own), Arc::clone(&self.silence), nameserver.to_owned(), retry));
        }
    }
}

async fn probe_while_silent(client: Weak<Shared>, silence: Arc<Silence>, nameserver: String, mut retry: Retry) {
    while let Some(client) = client.upgrade().filter(|client| !client.is_closed()) {
        if client.probe(&nameserver).await.is_ok() || !client.is_skipped(&nameserver) {
            break;
        }
        drop(client);
        retry.pause().await;
    }
    silence.state().watched.remove(&nameserver);
}
