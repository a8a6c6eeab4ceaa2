//! [`Embedded`]: a NameServer and a broker inside the calling process.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};

use super::broker::BrokerHandle;
use super::security::share_with_nameserver;
use super::store_name;
use crate::actors::nameserver::{Beside, NameServerHandle};
use crate::actors::settings_file::SettingsFile;
use crate::config::broker::BrokerSettings;
use crate::config::nameserver::NameServerSettings;
use crate::config::pins::Pins;
use crate::config::{properties, values};
use crate::env::{Env, TaskScope, ambient, internal};

/// Settings for small files, since a test does not need segments of a gigabyte.
pub(super) const SMALL: &str = "brokerName=broker-a\nbrokerIP1=127.0.0.1\nmappedFileSizeCommitLog=16777216\n\
                     mappedFileSizeConsumeQueue=20000\nmaxHashSlotNum=1000\nmaxIndexNum=4000\n";
const STOP_LIMIT: Duration = Duration::from_secs(30);

/// A NameServer and a broker in this process, on free ports of 127.0.0.1: what `metaq up` runs, for tests of applications
/// and for small tools.
///
/// ```
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// use metaq::client::{Client, Message};
///
/// let data = tempfile::tempdir()?;
/// let settings = "enablePropertyFilter=true\ndiskSpaceEnoughBytes=1";
/// let cluster = metaq::Embedded::start(data.path(), settings).await?;
/// let client = Client::new(cluster.nameserver())?;
/// let sent = client.producer("shop").start()?.send(Message::new("Orders", "a book")).await?;
/// assert_eq!(sent.offset, 0);
/// client.close().await;
/// cluster.stop().await?;
/// # Ok(())
/// # }
/// ```
pub struct Embedded {
    nameserver: NameServerHandle,
    address: String,
    pub(super) broker: BrokerHandle,
    /// Encloses the scopes of both servers.
    tasks: TaskScope,
}

impl Embedded {
    /// Starts both servers in the existing folder `data`. When this returns, clients can find the broker.
    ///
    /// `settings` are additional lines of broker.conf. Files are small unless they say otherwise. Unless they set a
    /// disk ratio, a disk with 16 GiB free never counts as full; `diskSpaceEnoughBytes` sets another amount.
    /// Changes that requests have saved in `data` apply too.
    ///
    /// # Errors
    /// If the settings are invalid, or one of the servers cannot start.
    pub async fn start(data: impl AsRef<Path>, settings: &str) -> Result<Embedded> {
        Embedded::start_in(&ambient(), data.as_ref(), settings).await
    }

    internal! {
        /// [`Embedded::start`] on a simulated machine, or on one with injected faults.
        pub async fn start_in(env: &Env, data: &Path, settings: &str) -> Result<Embedded> {
            TaskScope::nested().run(&*env.clock, Box::pin(Embedded::start_in_scope(env, data, settings))).await?
        }
    }

    async fn start_in_scope(env: &Env, data: &Path, settings: &str) -> Result<Embedded> {
        crate::store::format::check(&*env.disk, data)?;
        let any_port = SocketAddr::from(([127, 0, 0, 1], 0));
        let mut all = BrokerSettings::default();
        all.config.store_path_root_dir = data.display().to_string();
        all.config.expect_shared_disk();
        let saved = saved_changes(env, &all.config.settings_path())?;
        let name = store_name::kept_or(env, data, store_name::DEFAULT)?;
        let unknown = all.apply(&format!("{SMALL}{saved}brokerName={name}\n{settings}"))?;
        if let Some(warning) = unknown.first() {
            return Err(anyhow!("{warning}"));
        }
        anyhow::ensure!(!all.config.exports_metrics(), "settings: an embedded broker has no metrics port");
        let mut pins = Pins::default();
        pins.add("the program", &["bindAddress", "listenPort", "namesrvAddr"]);
        all.pins.0 = pins.clone();
        for (key, _) in properties::parse(settings) {
            all.pins.0.add("the program", &[&key]);
        }
        let mut of_nameserver = NameServerSettings::default();
        of_nameserver.apply(&saved_changes(env, &data.join(&of_nameserver.config_store_path))?)?;
        let security = share_with_nameserver(env, &mut all, data).await?;
        let beside = Beside { pins, ..Beside::default() };
        let nameserver =
            NameServerHandle::start(env, of_nameserver.without_failover(), &security, any_port, data, beside).await?;
        let address = nameserver.address().to_string();
        all.config.namesrv_addr = address.clone();
        let broker = match BrokerHandle::start(env, all, any_port, None).await {
            Ok(broker) => broker,
            Err(error) => {
                nameserver.stop().await;
                return Err(error);
            }
        };
        broker.registered().await;
        Ok(Embedded { nameserver, address, broker, tasks: TaskScope::current() })
    }

    /// The NameServer's address for clients, as `HOST:PORT`.
    pub fn nameserver(&self) -> &str {
        &self.address
    }

    /// Completes with the reason if an actor or task of either server has died. Stop them then.
    pub async fn failed(&self) -> String {
        self.tasks.failed().await.to_string()
    }

    /// Stops the broker, everything flushed, and the NameServer.
    ///
    /// # Errors
    /// If the store cannot be flushed, or a server has [failed](Embedded::failed).
    pub async fn stop(self) -> Result<()> {
        let stopped = self.broker.stop(STOP_LIMIT).await;
        self.nameserver.stop().await;
        self.tasks.failure().map_or(stopped, |failure| Err(failure.into()))
    }
}

/// The run-time changes in the file at `path`, without a store's path and without values that are no longer valid.
fn saved_changes(env: &Env, path: &Path) -> Result<String> {
    let saved = SettingsFile::read_if_there(&*env.disk, path);
    let saved = saved.with_context(|| format!("settings file {} cannot be read", path.display()))?;
    let mut text = String::new();
    for (key, value) in properties::parse(&saved) {
        if !values::is_path(&key) && values::check(&key, &value).is_ok() {
            properties::write(&mut text, &key, &value);
        }
    }
    Ok(text)
}
