//! Routes requests to a master that runs but is unreachable from this machine through one of its slaves, which relays
//! them: a *detour*.
//!
//! A gRPC client has one connection for all replica groups, so it cannot work around a broken link by itself.
//!
//! A link with a send under way is reset when a detour begins, or when later sends take another link. That send could
//! otherwise be stored behind them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join;
use futures::stream::{FuturesUnordered, StreamExt};
use parking_lot::Mutex;

use super::places::Master;
use crate::actors::broker::members::ask;
use crate::actors::broker::reach::reaches;
use crate::env::{Canary, Env, Millis, spawn};
use crate::frontend::Backend;
use crate::proto::body::peers::PeerReport;
use crate::proto::remoting::requests::{ProbePeers, ProbeScope};
use crate::proto::remoting::{Command, own_request};

/// The pause between two reachability tests of one master.
const TEST_AGAIN_MS: u64 = 2_000;
/// How long a slave may take to confirm that it reaches its master.
const SLAVE_LIMIT: Duration = Duration::from_secs(1);
const ENTRIES_MAX: usize = 10_000;

/// The path to each master, by broker name.
#[derive(Default)]
pub(super) struct Detours(Mutex<BTreeMap<String, Way>>);

#[derive(Default)]
struct Way {
    /// The addresses of the master and of the slave that relays to it.
    detour: Option<(String, String)>,
    /// When the last test ended; `None` while one runs.
    tested: Option<Millis>,
}

impl Detours {
    /// The address to connect to for this master: its own, or that of a relaying slave.
    pub(super) fn address_for(&self, master: &Master) -> String {
        let ways = self.0.lock();
        let detour = ways.get(&master.name).and_then(|way| way.detour.as_ref());
        detour.filter(|(to, _)| *to == master.address).map_or(&master.address, |(_, slave)| slave).clone()
    }

    /// Marks a test as running if one is due. Returns `true` for only one caller.
    fn begin_test(&self, name: &str, now: Millis) -> bool {
        let mut ways = self.0.lock();
        if let Some(way) = ways.get_mut(name) {
            return way.tested.take_if(|tested| now.since(*tested) >= TEST_AGAIN_MS).is_some();
        }
        if ways.len() >= ENTRIES_MAX {
            ways.clear();
        }
        ways.insert(name.to_owned(), Way::default());
        true
    }
}

/// Tests the path to a master in the background, unless that was done just now. Only groups with failover can relay.
pub(super) fn test_soon(backend: &Arc<Backend>, master: &Master) {
    let node = &backend.node;
    let is_on = node.failover.is_some() && !node.env.canary(Canary::NoDetour);
    if !is_on || !backend.grpc.detours.begin_test(&master.name, node.now()) {
        return;
    }
    let (watched, env, master) = (Arc::downgrade(backend), node.env.clone(), master.clone());
    // The task holds the broker only between network waits, so that it does not delay closing the store.
    spawn(async move {
        let mut slave = None;
        if !reaches(&env, &master.address).await {
            let Some(backend) = watched.upgrade() else { return };
            let slaves = slaves_of(&backend, &master).await;
            drop(backend);
            slave = first_that_relays(&env, slaves, &master).await;
        }
        if let Some(backend) = watched.upgrade() {
            note(&backend, master, slave);
        }
    });
}

fn note(backend: &Backend, master: Master, slave: Option<String>) {
    let detours = &backend.grpc.detours;
    if slave.is_some() && detours.address_for(&master) == master.address {
        crate::sometimes!("gRPC calls took a detour through a slave");
        tracing::warn!(master = master.address, slave, "cannot reach a master; forwarding gRPC calls through a slave");
        // No call waits for a send whose client has gone away, but a repaired link would still deliver it.
        for client in backend.grpc.all() {
            client.links.give_up_direct(&master);
        }
    }
    let detour = slave.map(|slave| (master.address, slave));
    detours.0.lock().insert(master.name, Way { detour, tested: Some(backend.node.now()) });
}

/// The slaves to try as relays. If the one in use is still listed, only that is returned, so that a working detour does
/// not change.
async fn slaves_of(backend: &Backend, master: &Master) -> Vec<String> {
    let in_use = backend.grpc.detours.address_for(master);
    let listed = backend.routes.brokers_of(&backend.node, &master.name).await.unwrap_or_default();
    let slaves = Vec::from_iter(listed.into_values().filter(|address| *address != master.address));
    if slaves.contains(&in_use) { vec![in_use] } else { slaves }
}

async fn first_that_relays(env: &Env, slaves: Vec<String>, master: &Master) -> Option<String> {
    let mut asked: FuturesUnordered<_> = slaves.into_iter().map(|slave| if_it_relays(env, slave, master)).collect();
    while let Some(found) = asked.next().await {
        if found.is_some() {
            return found;
        }
    }
    None
}

async fn if_it_relays(env: &Env, slave: String, master: &Master) -> Option<String> {
    let header = ProbePeers { scope: Some(ProbeScope::Master), member: None };
    let question = Command::request(own_request::PROBE_PEERS).with_ext(&header);
    let (response, is_reached) = join(ask(env, &slave, question, SLAVE_LIMIT), reaches(env, &slave)).await;
    let report = serde_json::from_slice::<PeerReport>(&response?.body).ok()?;
    (is_reached && report.relays_to? == master.address).then_some(slave)
}
