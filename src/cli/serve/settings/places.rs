//! Where a server keeps its data if no flag and no setting names a folder.
//!
//! The default is Apache RocketMQ's, in the home folder. Earlier releases used the working folder, so data found there wins.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::cli::support::output::{say, tell};
use crate::config::broker::BrokerConfig;
use crate::env::real;

/// `./store` if it holds a store, else `$HOME/store`.
pub(super) fn default_store() -> Result<PathBuf> {
    let local = absolute(Path::new(&BrokerConfig::default().store_path_root_dir));
    let apache = home().map(|home| home.join("store"));
    if !holds_store(&local, "") {
        return apache;
    }
    let resolved = |path: &Path| real::env().disk.resolve(path).ok();
    if let Some(other) = apache.ok().filter(|other| holds_store(other, "") && resolved(other) != resolved(&local)) {
        tell!(
            "warning: using the store {}; {} holds another one; select one with --data",
            local.display(),
            other.display()
        );
    }
    Ok(local)
}

/// The folder that a NameServer's relative paths start from: `local` if it holds a NameServer's files or the settings name a
/// relative `kvConfigPath`, else the home folder.
pub(super) fn default_nameserver_data(local: &Path, kv_config_path: Option<&str>) -> Result<PathBuf> {
    if has_entries(&local.join("namesrv")) || kv_config_path.is_some_and(|path| Path::new(path).is_relative()) {
        return Ok(local.to_owned());
    }
    home()
}

/// Whether a broker has run on this folder. An empty `commit_log` is the default one.
pub fn holds_store(root: &Path, commit_log: &str) -> bool {
    let log = if commit_log.is_empty() { root.join("commitlog") } else { PathBuf::from(commit_log) };
    real::env().disk.exists(&root.join("config")) || has_entries(&log)
}

/// Prints the `data` line of a broker, and a note if its store is new.
pub fn announce_store(root: &Path, is_new: bool) {
    say!("data        {}", absolute(root).display());
    if is_new {
        say!("note        this store is new; to open an existing one, name it with --data");
    }
}

/// Makes a path absolute. It stays unchanged if the working directory is unknown.
pub(super) fn absolute(path: &Path) -> PathBuf {
    std::path::absolute(path).unwrap_or_else(|_| path.to_owned())
}

fn has_entries(folder: &Path) -> bool {
    real::env().disk.read_dir(folder).is_ok_and(|entries| !entries.is_empty())
}

fn home() -> Result<PathBuf> {
    let home = std::env::home_dir().filter(|home| home.is_absolute());
    home.context("there is no home directory for the data: set HOME, or pass --data")
}
