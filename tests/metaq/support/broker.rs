//! A broker in this process, so that a test can look inside it and give it another clock or disk.

use std::net::SocketAddr;
use std::path::Path;

use metaq::config::broker::{BrokerConfig, BrokerSettings};
use metaq::env::{Env, real};
use metaq::server::BrokerHandle;
use tempfile::TempDir;

use super::{ANY_DISK_SPACE, Client, LIMIT, SMALL_FILES, SMALL_INDEX, any_port, eventually, session_threads};

/// The settings of a broker on `root`: small files, free ports, and then `more`, `key=value` a line.
pub fn broker_settings(root: &Path, more: &str) -> BrokerSettings {
    let store_path_root_dir = root.display().to_string();
    let mut settings =
        BrokerSettings::from(BrokerConfig { store_path_root_dir, listen_port: 0, ..BrokerConfig::default() });
    settings.config.session_threads = session_threads();
    let small = [SMALL_FILES, SMALL_INDEX].concat().join("\n");
    let lines = format!("brokerName=broker-a\nbrokerIP1=127.0.0.1\n{small}\n{ANY_DISK_SPACE}{more}");
    assert_eq!(settings.apply(&lines).unwrap(), []);
    settings
}

pub struct Broker {
    pub env: Env,
    directory: TempDir,
    settings: String,
    handle: BrokerHandle,
}

impl Broker {
    /// Starts with `settings`, `key=value` a line, on an empty directory.
    pub async fn start(settings: &str) -> Broker {
        Broker::start_in(real::env(), settings).await
    }

    /// The same in another world.
    pub async fn start_in(env: Env, settings: &str) -> Broker {
        Broker::open(env, TempDir::new().unwrap(), settings.to_owned()).await
    }

    /// Starts in any world on any directory.
    pub async fn open(env: Env, directory: TempDir, settings: String) -> Broker {
        let config = broker_settings(directory.path(), &settings);
        let handle = BrokerHandle::start(&env, config, any_port(), None).await.unwrap();
        Broker { env, directory, settings, handle }
    }

    /// Stops in order and starts again on the same directory.
    pub async fn restarted(self) -> Broker {
        self.restarted_after(async |_, _| ()).await
    }

    /// Stops in order, has something done to the directory, starts again.
    pub async fn restarted_after(self, change: impl AsyncFnOnce(&Env, &Path)) -> Broker {
        self.handle.stop(LIMIT).await.unwrap();
        change(&self.env, self.directory.path()).await;
        Broker::open(self.env, self.directory, self.settings).await
    }

    /// Stops in order and starts again on the same directory with other settings.
    pub async fn restarted_with(self, settings: &str) -> Broker {
        self.handle.stop(LIMIT).await.unwrap();
        Broker::open(self.env, self.directory, settings.to_owned()).await
    }

    /// As [`Broker::restarted_after`], with other settings afterwards.
    pub async fn restarted_with_after(mut self, settings: &str, change: impl AsyncFnOnce(&Env, &Path)) -> Broker {
        settings.clone_into(&mut self.settings);
        self.restarted_after(change).await
    }

    /// Stops in order and leaves its directory and its settings.
    pub async fn stop_and_keep(self) -> (TempDir, String) {
        self.handle.stop(LIMIT).await.unwrap();
        (self.directory, self.settings)
    }

    /// Starts on a directory that another one left.
    pub async fn start_again(directory: TempDir, settings: &str) -> Broker {
        Broker::open(real::env(), directory, settings.to_owned()).await
    }

    /// Stops in order; its directory goes.
    pub async fn stop(self) {
        self.handle.stop(LIMIT).await.unwrap();
    }

    pub fn directory(&self) -> &Path {
        self.directory.path()
    }

    pub fn address(&self) -> SocketAddr {
        self.handle.address()
    }

    pub fn handle(&self) -> &BrokerHandle {
        &self.handle
    }

    pub fn backend(&self) -> std::sync::Arc<metaq::frontend::Backend> {
        self.handle.backend()
    }

    pub async fn client(&self) -> Client {
        Client::connect_in(&self.env, self.address()).await
    }

    /// Waits until this master counts so many nodes as in sync, itself included.
    pub async fn wait_in_sync(&self, nodes: usize) {
        eventually(async || self.handle.ha_status().in_sync == nodes).await;
    }
}
