//! A broker with small files, for unit tests of code that needs its parts.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::panic::Location;
use std::path::Path;
use std::time::Duration;

use super::BrokerHandle;
use super::colocated::SMALL;
use crate::config::broker::BrokerSettings;
use crate::env::{Env, Point, Retry, real};
use crate::frontend::Backend;
use crate::store::{AppendBatch, SystemTopic};

pub(crate) const LIMIT: Duration = Duration::from_secs(60);
pub(crate) const ANY_PORT: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

/// Starts a broker on `root`, with `more` settings.
pub(crate) async fn start(root: &Path, more: &str) -> BrokerHandle {
    start_in(&real::env(), root, &format!("diskSpaceEnoughBytes=1\n{more}")).await
}

pub(super) async fn start_in(env: &Env, root: &Path, more: &str) -> BrokerHandle {
    let mut settings = BrokerSettings::default();
    settings.config.store_path_root_dir = root.display().to_string();
    settings.apply(&format!("{SMALL}{more}")).unwrap();
    BrokerHandle::start(env, settings, ANY_PORT, None).await.unwrap()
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
    until(|| queue.max().0 == count).await;
}

/// Tries until `condition` holds.
#[track_caller]
pub(crate) fn until(condition: impl FnMut() -> bool) -> impl Future<Output = ()> {
    let caller = Location::caller();
    async move {
        let retry = Retry::every(&real::env().clock, Duration::from_millis(2)).within(LIMIT);
        assert!(retry.until(condition).await, "waited in vain at {caller}");
    }
}
