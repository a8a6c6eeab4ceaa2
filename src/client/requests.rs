//! Request-reply: the client's requests that still wait for their replies.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use tokio::sync::oneshot;

use super::instance::Shared;
use super::message::Received;
use crate::proto::message::properties;

/// The most topics in `Table::introduced`. At this limit the set is cleared, and their brokers get a heartbeat again.
const INTRODUCED_MAX: usize = 1024;

/// The pending request-reply calls of one client.
#[derive(Default)]
pub(super) struct Requests {
    table: Mutex<Table>,
}

#[derive(Default)]
struct Table {
    /// The channel to each waiting caller, by correlation id.
    waiting: BTreeMap<String, oneshot::Sender<Received>>,
    introduced: BTreeSet<String>,
}

impl Requests {
    /// Passes a reply to the caller that waits for it. Drops the reply if there is no such caller.
    pub fn replied(&self, reply: Received) {
        let waiting = reply.property(properties::CORRELATION_ID).and_then(|id| self.table().waiting.remove(id));
        match waiting {
            Some(waiting) => drop(waiting.send(reply)),
            None => tracing::debug!(message = reply.message_id(), "dropped a reply that matches no pending request"),
        }
    }

    /// Whether the topic's brokers have had a heartbeat from this client, which they need to push replies to it.
    pub fn is_introduced(&self, topic: &str) -> bool {
        self.table().introduced.contains(topic)
    }

    /// Records that the topic's brokers have had a heartbeat. A broker that is added later gets one on connecting.
    pub fn introduced(&self, topic: &str) {
        let mut table = self.table();
        if table.introduced.len() >= INTRODUCED_MAX {
            table.introduced.clear();
        }
        table.introduced.insert(topic.to_owned());
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        self.table.lock()
    }
}

/// A pending request-reply call. Dropping it stops waiting for the reply.
pub(super) struct Waiting {
    client: Arc<Shared>,
    id: String,
    reply: oneshot::Receiver<Received>,
}

impl Waiting {
    /// Starts waiting for the reply with the correlation id `id`.
    pub fn new(client: &Arc<Shared>, id: &str) -> Waiting {
        let (replies, reply) = oneshot::channel();
        client.requests.table().waiting.insert(id.to_owned(), replies);
        Waiting { client: Arc::clone(client), id: id.to_owned(), reply }
    }

    /// Waits for the reply.
    pub async fn reply(&mut self) -> Option<Received> {
        (&mut self.reply).await.ok()
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        self.client.requests.table().waiting.remove(&self.id);
    }
}
