//! Moves clients to another NameServer by closing their connections, for example while this one's routes may be stale.
//! The [`Shedding`] rules choose the connections.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;

use crate::actors::controller::ControllerHandle;
use crate::env::{Canary, ConnectionId, Env, spawn};
use crate::nameserver::{Freshness, Shedding};
use crate::net::ConnectionHandle;
use crate::proto::remoting::Head;

const TICK: Duration = Duration::from_millis(250);

pub(super) struct Shedder {
    env: Env,
    rules: Mutex<Shedding>,
    connections: Mutex<BTreeMap<ConnectionId, ConnectionHandle>>,
}

impl Shedder {
    /// Starts the periodic scan for client connections to close. Returns `None` if none ever needs closing: the
    /// NameServer runs no controller, and `closeClientsBesideMaster` is off.
    pub(super) fn start(
        env: &Env,
        controller: Option<ControllerHandle>,
        closes_beside_master: bool,
    ) -> Option<Arc<Shedder>> {
        if controller.is_none() && !closes_beside_master || env.canary(Canary::StaleNameServerKeepsClients) {
            return None;
        }
        let rules = Mutex::new(Shedding::new(closes_beside_master));
        let shedder = Arc::new(Shedder { env: env.clone(), rules, connections: Mutex::default() });
        spawn(tick(Arc::downgrade(&shedder), controller));
        Some(shedder)
    }

    pub(super) fn connected(&self, handle: &ConnectionHandle) {
        self.connections.lock().insert(handle.id(), handle.clone());
    }

    /// Records a request, and returns whether this NameServer's routes may be stale.
    pub(super) fn on_request(&self, connection: ConnectionId, is_local: bool, head: &Head<'_>) -> Freshness {
        let mut rules = self.rules.lock();
        rules.on_request(connection, is_local, head, self.env.clock.monotonic_ms());
        rules.freshness()
    }

    pub(super) fn disconnected(&self, connection: ConnectionId) {
        self.rules.lock().on_closed(connection);
        self.connections.lock().remove(&connection);
    }

    async fn scan(&self, controller: Option<&ControllerHandle>) {
        let overview = match controller {
            Some(controller) => controller.overview().await.ok(),
            None => None,
        };
        let now = self.env.clock.monotonic_ms();
        let mut rules = self.rules.lock();
        let was_fresh = rules.freshness() == Freshness::Fresh;
        if let Some(overview) = &overview {
            rules.on_overview(overview, now);
        }
        match (was_fresh, rules.freshness() == Freshness::Fresh) {
            (true, false) => tracing::warn!(
                "this NameServer has lost contact with the controllers' leader or a master, so its routes may be stale; \
                 disconnecting clients so that they try other NameServers"
            ),
            (false, true) => tracing::info!("this NameServer is in contact with its cluster again"),
            _ => {}
        }
        let due = rules.on_tick(now);
        let connections = self.connections.lock();
        due.iter().filter_map(|id| connections.get(id)).for_each(ConnectionHandle::close);
    }
}

async fn tick(shedder: Weak<Shedder>, controller: Option<ControllerHandle>) {
    while let Some(pause) = shedder.upgrade().map(|shedder| shedder.env.clock.sleep(TICK)) {
        pause.await;
        let Some(shedder) = shedder.upgrade() else { return };
        shedder.scan(controller.as_ref()).await;
    }
}
