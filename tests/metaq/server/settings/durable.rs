//! A send waits for its fsync, unless a setting that somebody wrote says otherwise.

use std::path::Path;

use metaq::config::broker::{BrokerConfig, FlushDiskType};
use metaq::store::{FlushMode, StoreOptions};
use tempfile::TempDir;

use super::{printed, value};
use crate::support::{ANY, Server, metaq};

#[test]
fn only_a_temporary_broker_or_a_written_setting_skips_the_fsync() {
    let in_effect = |server: Server| server.json("cluster config broker-a -k flushDiskType")[0]["value"].clone();
    let temporary = |flags| Server::spawn(metaq(&format!("up --temporary --nameserver {ANY} --broker {ANY} {flags}")));
    assert_eq!(in_effect(Server::start()), "SYNC_FLUSH");
    assert_eq!(in_effect(temporary("")), "ASYNC_FLUSH");
    assert_eq!(in_effect(temporary("--set flushDiskType=SYNC_FLUSH")), "SYNC_FLUSH");

    assert_eq!(value(&printed("broker", "", &[]), "flushDiskType"), "SYNC_FLUSH");
    assert_eq!(value(&printed("broker", "flushDiskType=ASYNC_FLUSH", &[]), "flushDiskType"), "ASYNC_FLUSH");
    assert_eq!(BrokerConfig::default().flush_disk_type, FlushDiskType::SyncFlush);
    assert_eq!(StoreOptions::new("store").flush, FlushMode::Sync);
}

#[test]
fn no_shipped_file_weakens_a_send() {
    let repository = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut paths = vec![repository.join("deploy"), repository.join("compose.yaml")];
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            paths.extend(path.read_dir().unwrap().map(|entry| entry.unwrap().path()));
        } else if path.extension().is_none_or(|extension| extension != "md") {
            let text = String::from_utf8_lossy(&std::fs::read(&path).unwrap()).into_owned();
            for weaker in ["ASYNC_FLUSH", "ASYNC_MASTER", "allowUnconfirmedSends"] {
                assert!(!text.contains(weaker), "{} has {weaker}", path.display());
            }
        }
    }
}

#[test]
fn health_says_that_a_power_cut_can_lose_messages_until_the_broker_syncs() {
    let data = TempDir::new().unwrap();
    let may_lose = |server: &Server| server.done("cluster health").contains("a power cut can lose");
    let server = Server::in_directory(data.path(), &[]);
    server.done("cluster config set broker-a flushDiskType=ASYNC_FLUSH");
    server.stop();
    let server = Server::in_directory(data.path(), &[]);
    server.done("cluster config set broker-a flushDiskType=SYNC_FLUSH");
    assert!(may_lose(&server), "a saved value is not in effect");
    server.stop();
    assert!(!may_lose(&Server::in_directory(data.path(), &[])));
}
