//! A broker with small files, for unit tests of code that needs its parts.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use super::BrokerHandle;
use super::colocated::SMALL;
use crate::config::broker::BrokerSettings;
use crate::env::{Point, real};
use crate::frontend::Backend;
use crate::store::{AppendBatch, SystemTopic};

pub(crate) const LIMIT: Duration = Duration::from_secs(60);

/// Starts a broker on `root`, with `more` settings.
pub(crate) async fn start(root: &Path, more: &str) -> BrokerHandle {
    let mut settings = BrokerSettings::default();
    settings.config.store_path_root_dir = root.display().to_string();
    settings.apply(&format!("{SMALL}diskSpaceEnoughBytes=1\n{more}")).unwrap();
    BrokerHandle::start(&real::env(), settings, SocketAddr::from(([127, 0, 0, 1], 0)), None).await.unwrap()
}

/// Creates a topic of one queue with `count` messages that consumers can read.
pub(crate) async fn fill(backend: &Backend, topic: &str, count: u64) {
    let Backend { node, log, tables, .. } = backend;
    let mut effects = Vec::new();
    tables.topics().ensure(topic, 1, false, 0, node.wall(), &mut effects).unwrap();
    assert!(tables.apply(effects).await.is_ok());
    let target = SystemTopic::open(&log.store, topic, 0, node.advertised).unwrap();
    let mut batch = AppendBatch::default();
    for _ in 0..count {
        target.append_to(&mut batch, node.wall(), b"body", "").unwrap();
    }
    log.append_one(Point::Delivery, batch).await.unwrap();
    let queue = log.queue(topic, 0).unwrap();
    until(backend, || queue.max().0 == count).await;
}

/// Tries until `is_so` holds.
pub(crate) async fn until(backend: &Backend, mut is_so: impl FnMut() -> bool) {
    let clock = &backend.node.env.clock;
    let deadline = clock.monotonic() + LIMIT;
    while !is_so() {
        assert!(clock.monotonic() < deadline, "waited in vain");
        clock.sleep(Duration::from_millis(2)).await;
    }
}
