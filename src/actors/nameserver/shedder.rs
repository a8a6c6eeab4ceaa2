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

#[cfg(test)]
mod tests {
    use std::net::SocketAddr;

    use super::*;
    use crate::env::real;
    use crate::net::{NoRequests, connect};
    use crate::proto::remoting::Serialization;

    const ROUTE: &str = r#"{"code":105,"extFields":{"topic":"T"}}"#;
    const MASTER: &str = r#"{"code":103,"extFields":{"brokerId":"0","failover":"true"}}"#;

    #[tokio::test]
    async fn a_closed_connection_is_forgotten() {
        let env = real::env();
        let listener = env.net.listen(SocketAddr::from(([127, 0, 0, 1], 0))).await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let shedder = Shedder::start(&env, None, true).unwrap();
        let open = async |header: &str| {
            let handle = connect(&env, &address, Arc::new(NoRequests), Duration::from_secs(60)).await.unwrap();
            shedder.connected(&handle);
            shedder.on_request(handle.id(), true, &Head::parse(Serialization::Json, header.as_bytes()).unwrap());
            handle
        };
        let master = open(MASTER).await;
        let client = open(ROUTE).await;
        shedder.disconnected(client.id());
        assert_eq!(Vec::from_iter(shedder.connections.lock().keys().copied()), [master.id()]);
        // An idle client beside a master would be due by then.
        assert!(shedder.rules.lock().on_tick(env.clock.monotonic_ms().plus(60_000)).is_empty());
    }
}
