//! Store folders that a broker locks, opens or refuses.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use metaq::config::broker::BrokerSettings;
use metaq::env::real;
use metaq::proto::remoting::{Command, request};
use metaq::server::BrokerHandle;
use metaq::store::OpenError;
use tempfile::TempDir;

use crate::support::{Client, LIMIT, any_port, broker_settings, commit_offset, put, text};

mod checks;
mod locks;
mod refusals;
mod seals;
mod system;

/// Messages in a [`filled`] folder, in four segments.
const MESSAGES: i64 = 40;
const SETTINGS: &str = "mappedFileSizeCommitLog=8192\nmaxMessageSize=1024\n\
                        mappedFileSizeConsumeQueue=2000\nmaxHashSlotNum=100\nmaxIndexNum=400\n";

fn config(root: &Path, settings: &str) -> BrokerSettings {
    broker_settings(root, &format!("{SETTINGS}{settings}"))
}

async fn start(root: &Path, settings: &str) -> (BrokerHandle, Client) {
    let broker = BrokerHandle::start(&real::env(), config(root, settings), any_port(), None).await.unwrap();
    let client = Client::connect(broker.address()).await;
    (broker, client)
}

/// Why a broker does not start, and the hint. The folder has to stay as it was.
async fn refusal(root: &Path, settings: &str) -> String {
    let before = contents(root);
    let Err(error) = BrokerHandle::start(&real::env(), config(root, settings), any_port(), None).await else {
        panic!("the broker has started");
    };
    let after = contents(root);
    let changed: Vec<_> =
        before.keys().chain(after.keys()).filter(|path| before.get(*path) != after.get(*path)).collect();
    assert!(changed.is_empty(), "{error:#}: changed {changed:?}");
    let hint = error.downcast_ref::<OpenError>().and_then(OpenError::hint);
    format!("{error:#}; {}", hint.unwrap_or_default())
}

/// Every name below `root`, with the bytes and the time of a file.
fn contents(root: &Path) -> BTreeMap<PathBuf, Option<(Vec<u8>, SystemTime)>> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(root).into_iter().flatten() {
        let path = entry.unwrap().path();
        let file = path.is_file().then(|| (fs::read(&path).unwrap(), path.metadata().unwrap().modified().unwrap()));
        found.extend(contents(&path));
        found.insert(path, file);
    }
    found
}

/// A stopped broker's folder with [`MESSAGES`] messages in topic `Orders`, and group `cg` at offset 30.
async fn filled() -> TempDir {
    let root = TempDir::new().unwrap();
    let (broker, client) = start(root.path(), "").await;
    for n in 0..MESSAGES {
        client.send("Orders", &format!("{n:400}"), &[]).await;
    }
    client.join("c", "cg", "Orders", metaq::proto::remoting::Language::Java).await;
    client.read_to("cg", 30).await;
    client.get(commit_offset("cg", 30)).await;
    broker.stop(LIMIT).await.unwrap();
    root
}

/// The same without the files that only metaq writes.
async fn apaches() -> TempDir {
    let root = filled().await;
    let own = ["queueTable", "deleted", "epoch", "format-", "queueLocks.json", "replicaGroup.json"];
    for path in contents(root.path()).into_keys() {
        if own.iter().any(|name| path.file_name().unwrap().to_string_lossy().starts_with(name)) {
            fs::remove_file(path).unwrap();
        }
    }
    let _ = fs::remove_dir_all(root.path().join("timer"));
    root
}

/// A [`filled`] folder opens with all that it had.
async fn assert_whole(root: &Path) {
    let (broker, client) = start(root, "").await;
    assert_eq!(client.wait_messages("cg", "Orders", 0).await[0].body.trim(), "0");
    assert_eq!(client.send("Orders", "next", &[]).await.queue_offset, MESSAGES);
    broker.stop(LIMIT).await.unwrap();
    let offsets = fs::read_to_string(root.join("config/consumerOffset.json")).unwrap();
    assert!(offsets.contains("\"0\":30"), "{offsets}");
}
