//! A NameServer and a broker that share a process and a folder: the node of `Embedded` and of `metaq::simulation`.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, ensure};

use super::broker::BrokerHandle;
use super::security::share_with_nameserver;
use super::store_name;
use crate::actors::nameserver::{Beside, NameServerHandle};
use crate::actors::settings_file::SettingsFile;
use crate::config::broker::BrokerSettings;
use crate::config::nameserver::NameServerSettings;
use crate::config::pins::Pins;
use crate::config::{properties, values};
use crate::env::{Env, TaskScope};

/// Settings for small files, since a test does not need segments of a gigabyte.
pub(super) const SMALL: &str = "brokerName=broker-a\nbrokerIP1=127.0.0.1\nmappedFileSizeCommitLog=16777216\n\
                     mappedFileSizeConsumeQueue=20000\nmaxHashSlotNum=1000\nmaxIndexNum=4000\n";
const STOP_LIMIT: Duration = Duration::from_secs(30);

/// Where a node listens.
#[derive(Clone)]
pub(crate) struct Addresses {
    pub nameserver: SocketAddr,
    /// With port 0, the broker takes the `listenPort` of its settings, or else a free one.
    pub broker: SocketAddr,
    /// With automatic failover, the NameServers of all nodes, separated by `;`.
    pub peers: Option<String>,
}

/// The two running servers.
pub(crate) struct Colocated {
    pub nameserver: NameServerHandle,
    pub broker: BrokerHandle,
    /// Encloses the scopes of both servers.
    pub tasks: TaskScope,
}

impl Colocated {
    /// Starts both servers in the existing folder `data`. `settings` are lines of broker.conf.
    pub(crate) async fn start(env: &Env, data: &Path, settings: &str, addresses: Addresses) -> Result<Colocated> {
        let start = Box::pin(Colocated::start_in_scope(env, data, settings, addresses));
        TaskScope::nested().run(&*env.clock, start).await?
    }

    async fn start_in_scope(env: &Env, data: &Path, settings: &str, addresses: Addresses) -> Result<Colocated> {
        crate::store::format::check(&*env.disk, data)?;
        let mut all = BrokerSettings::default();
        all.config.store_path_root_dir = data.display().to_string();
        all.config.expect_shared_disk();
        let saved = saved_changes(env, &all.config.settings_path())?;
        let name = store_name::kept_or(env, data, store_name::DEFAULT)?;
        let unknown = all.apply(&format!("{SMALL}{saved}brokerName={name}\n{settings}"))?;
        if let Some(warning) = unknown.first() {
            return Err(anyhow!("{warning}"));
        }
        ensure!(!all.config.exports_metrics(), "settings: an embedded broker has no metrics port");
        // Further threads would neither pause nor crash with the servers.
        ensure!(all.config.session_threads.trim() == "1", "settings: an embedded broker has sessionThreads=1");

        let mut pins = Pins::default();
        pins.add("the program", &["bindAddress", "listenPort", "namesrvAddr"]);
        all.pins.0 = pins.clone();
        all.pins.0.add("the program", &["sessionThreads"]);
        let mut broker_address = addresses.broker;
        for (key, _) in properties::parse(settings) {
            all.pins.0.add("the program", &[&key]);
            if key == "listenPort" && broker_address.port() == 0 {
                broker_address.set_port(all.config.listen_port);
            }
        }

        let mut of_nameserver = NameServerSettings::default();
        of_nameserver.apply(&saved_changes(env, &data.join(&of_nameserver.config_store_path))?)?;
        of_nameserver = of_nameserver.without_failover();
        if let Some(peers) = &addresses.peers {
            of_nameserver.set("controllerPeers", peers)?;
            all.config.enable_failover = true;
        }
        let security = share_with_nameserver(env, &mut all, data).await?;
        let beside = Beside { pins, ..Beside::default() };
        let nameserver =
            NameServerHandle::start(env, of_nameserver, &security, addresses.nameserver, data, beside).await?;

        all.config.namesrv_addr = addresses.peers.unwrap_or_else(|| nameserver.address().to_string());
        match BrokerHandle::start(env, all, broker_address, None).await {
            Ok(broker) => Ok(Colocated { nameserver, broker, tasks: TaskScope::current() }),
            Err(error) => {
                nameserver.stop().await;
                Err(error)
            }
        }
    }

    /// Stops the broker, everything flushed, and then the NameServer.
    pub(crate) async fn stop(self) -> Result<()> {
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
