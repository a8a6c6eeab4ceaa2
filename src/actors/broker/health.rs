//! What a broker tells `metaq cluster health` about itself.

use std::sync::Arc;
use std::time::Duration;

use super::shared::Shared;
use crate::actors::net::{connect, NoRequests, OwnedConnection};
use crate::broker::admin::health::Health;
use crate::broker::BrokerError;
use crate::proto::body::to_vec;
use crate::proto::body::unrouted::UnroutedBroker;
use crate::proto::message::system::TRANS_HALF_TOPIC;
use crate::proto::remoting::{own_request, Command};

/// How long connecting to a NameServer may take, and how long its response.
const REPORT_LIMIT: Duration = Duration::from_secs(3);

/// Checks every condition that a send has to pass, whatever its topic, and adds the background work that fails.
pub(super) fn health(shared: &Shared) -> Health {
    let settings = shared.settings();
    let mut health = Health { fenced: shared.role.is_fenced(), ..Health::default() };
    if health.fenced {
        health.errors.push("fenced: it takes no messages; see its log".to_owned());
    }
    health.errors.extend(shared.store.refusal().map(|refusal| refusal.to_string()));
    if shared.role.takes_writes() {
        health.known_slaves = shared.replica_group.get().slaves;
        health.errors.extend(shared.ha.quorum().refusal().map(|refusal| refusal.to_string()));
        if shared.wall() < settings.send.accept_from {
            health.errors.push(BrokerError::NotAcceptingYet { until_ms: settings.send.accept_from.0 }.to_string());
        }
        if !settings.send.writable {
            health.warnings.push("brokerPermission allows no writes".to_owned());
        }
        if let Some(halves) = shared.store.queue(TRANS_HALF_TOPIC, 0) {
            let room = shared.half_messages.check_room(halves.max(), settings.config.half_messages_max);
            health.warnings.extend(room.err().map(|full| full.to_string()));
        }
    }
    health.errors.extend(shared.env.failures.current());
    health
}

/// Tells a NameServer that this fenced master still runs. It does not register, so nothing else would show it.
pub(super) async fn report_fenced(shared: Arc<Shared>, nameserver: String) {
    let config = &shared.settings().config;
    let own = UnroutedBroker {
        address: shared.route_address(),
        broker_name: config.broker_name.clone(),
        cluster: config.broker_cluster_name.clone(),
        ..UnroutedBroker::default()
    };
    // A failure needs no handling: the report is repeated each period, and RocketMQ's NameServers do not know it.
    if let Ok(connection) = connect(&shared.env, &nameserver, Arc::new(NoRequests), REPORT_LIMIT).await {
        let report = Command::request(own_request::REPORT_FENCED).with_body(to_vec(&own));
        let _ = OwnedConnection(connection).0.call(&*shared.env.clock, report, REPORT_LIMIT).await;
    }
}
