//! [`Embedded`]: a NameServer and a broker inside the calling process.

use std::fmt;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Context, Result};

use super::colocated::{Addresses, Colocated};
use crate::env::real::{Isolated, ReservedPort};
use crate::env::{Env, ambient, internal};

/// A NameServer and a broker in this process, on free ports of 127.0.0.1: what `metaq up` runs, for tests of applications
/// and for small tools. A test can [crash](Embedded::crash), [restart](Embedded::restart) and [pause](Embedded::pause)
/// them, and have them [deliver every message twice](Embedded::deliver_twice).
///
/// The servers have a thread of their own, and follow the system's clock. Dropping them is a crash, after which their
/// folder is free.
///
/// ```
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// use metaq::client::{Client, Message};
///
/// let data = tempfile::tempdir()?;
/// let mut cluster = metaq::Embedded::start(data.path(), "diskSpaceEnoughBytes=1").await?;
/// let client = Client::new(cluster.nameserver())?;
/// let producer = client.producer("shop").start()?;
/// producer.send(Message::new("Orders", "a book")).await?;
///
/// cluster.crash();
/// cluster.restart().await?;
/// producer.send(Message::new("Orders", "a pen")).await?;
/// cluster.stop().await?;
/// # Ok(())
/// # }
/// ```
#[must_use = "the servers crash when this is dropped"]
pub struct Embedded {
    env: Env,
    data: PathBuf,
    settings: String,
    /// After the first start, these have the ports that it took.
    addresses: Addresses,
    nameserver: String,
    stores_twice: Arc<AtomicBool>,
    running: Option<Running>,
    /// Keeps the ports for the next start while the servers are down.
    reserved: Vec<ReservedPort>,
}

struct Running {
    servers: Colocated,
    thread: Isolated,
}

impl Embedded {
    /// Starts both servers in the existing folder `data`. When this returns, clients can find the broker.
    ///
    /// `settings` are additional lines of broker.conf. Files are small unless they say otherwise. Unless they set a
    /// disk ratio, a disk with 16 GiB free never counts as full; `diskSpaceEnoughBytes` sets another amount.
    /// `listenPort` gives the broker a fixed port. Changes that requests have saved in `data` apply too.
    ///
    /// # Errors
    /// If the settings are invalid, or one of the servers cannot start.
    pub async fn start(data: impl AsRef<Path>, settings: &str) -> Result<Embedded> {
        Embedded::start_in(&ambient(), data.as_ref(), settings).await
    }

    internal! {
        /// [`Embedded::start`] on a machine with injected faults.
        pub async fn start_in(env: &Env, data: &Path, settings: &str) -> Result<Embedded> {
            let any_port = SocketAddr::from(([127, 0, 0, 1], 0));
            let stores_twice = Arc::default();
            let mut env = env.clone();
            env.stores_twice = Some(Arc::clone(&stores_twice));
            let mut embedded = Embedded {
                env,
                data: data.to_owned(),
                settings: settings.to_owned(),
                addresses: Addresses { nameserver: any_port, broker: any_port, peers: None },
                nameserver: String::new(),
                stores_twice,
                running: None,
                reserved: Vec::new(),
            };
            embedded.restart().await?;
            Ok(embedded)
        }
    }

    /// The NameServer's address for clients, as `HOST:PORT`. A restart keeps it.
    pub fn nameserver(&self) -> &str {
        &self.nameserver
    }

    /// Ends both servers as `kill -9` does: connections break, and nothing more is saved. Their ports refuse
    /// connections until [`Embedded::restart`], which recovers the store.
    pub fn crash(&mut self) {
        if let Some(Running { servers, thread }) = self.running.take() {
            thread.adopt(servers);
            drop(thread);
            let Addresses { nameserver, broker, .. } = self.addresses;
            self.reserved = [nameserver, broker].into_iter().flat_map(ReservedPort::bind).collect();
        }
    }

    /// Starts the servers again on their ports, so that existing clients go on. Servers that run are stopped cleanly
    /// first.
    ///
    /// # Errors
    /// As [`Embedded::stop`] and [`Embedded::start`]. The servers are then down, and the call can be repeated.
    pub async fn restart(&mut self) -> Result<()> {
        self.shut_down().await?;
        let thread = Isolated::start("metaq-embedded").context("cannot start a thread")?;
        let env = self.env.clone();
        let data = self.data.clone();
        let settings = self.settings.clone();
        let addresses = self.addresses.clone();
        self.reserved.clear();
        let start = async move {
            let servers = Colocated::start(&env, &data, &settings, addresses).await?;
            servers.broker.registered().await;
            anyhow::Ok(servers)
        };
        let servers = thread.run(Box::pin(start)).await?;
        self.addresses.nameserver = servers.nameserver.address();
        self.addresses.broker = servers.broker.address();
        self.nameserver = self.addresses.nameserver.to_string();
        self.running = Some(Running { servers, thread });
        Ok(())
    }

    /// Freezes both servers as SIGSTOP does. Connections stay open, and requests wait until [`Embedded::resume`]. So a
    /// send can time out, and be stored all the same.
    pub async fn pause(&mut self) {
        if let Some(running) = &mut self.running {
            running.thread.pause().await;
        }
    }

    /// Ends a [pause](Embedded::pause).
    pub fn resume(&mut self) {
        if let Some(running) = &mut self.running {
            running.thread.resume();
        }
    }

    /// While this is on, the broker stores each new message twice, with the same id. Every consumer group then gets it
    /// twice, which shows whether a handler is idempotent.
    ///
    /// The copies of messages that arrive together follow all of them, as in a redelivery. A transactional or delayed
    /// message gets its copy when it is published. Retries and dead letters get none.
    pub fn deliver_twice(&self, is_on: bool) {
        self.stores_twice.store(is_on, Ordering::Relaxed);
    }

    /// Completes with the reason if an actor or task of either server has died. Stop them then.
    pub async fn failed(&self) -> String {
        match &self.running {
            Some(running) => running.servers.tasks.failed().await.to_string(),
            None => std::future::pending().await,
        }
    }

    /// Stops the broker, everything flushed, and the NameServer.
    ///
    /// # Errors
    /// If the store cannot be flushed, or a server has [failed](Embedded::failed).
    pub async fn stop(mut self) -> Result<()> {
        self.shut_down().await
    }

    async fn shut_down(&mut self) -> Result<()> {
        let Some(Running { servers, mut thread }) = self.running.take() else { return Ok(()) };
        thread.resume();
        thread.run(Box::pin(servers.stop())).await
    }

    #[cfg(test)]
    pub(super) fn broker(&self) -> &super::BrokerHandle {
        &self.running.as_ref().expect("the servers run").servers.broker
    }
}

impl Drop for Embedded {
    fn drop(&mut self) {
        self.crash();
    }
}

impl fmt::Debug for Embedded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Embedded")
            .field("nameserver", &self.nameserver)
            .field("data", &self.data)
            .finish_non_exhaustive()
    }
}
