//! What a broker tells `metaq cluster health` about itself.

use crate::broker::admin::health::Health;
use crate::broker::BrokerError;
use crate::frontend::Backend;
use crate::proto::message::system::TRANS_HALF_TOPIC;

/// Checks every condition that a send has to pass, whatever its topic, and adds the background work that fails.
pub(super) fn health(backend: &Backend) -> Health {
    let settings = backend.node.settings();
    let mut health = Health { fenced: backend.node.role.is_fenced(), ..Health::default() };
    if health.fenced {
        health.errors.push("fenced: it takes no messages; see its log".to_owned());
    }
    health.errors.extend(backend.log.store.refusal().map(|refusal| refusal.to_string()));
    if backend.node.role.takes_writes() {
        health.known_slaves = backend.replication.group.get().slaves;
        health.errors.extend(backend.replication.ha.quorum().refusal().map(|refusal| refusal.to_string()));
        if backend.node.wall() < settings.send.accept_from {
            health.errors.push(BrokerError::NotAcceptingYet { until_ms: settings.send.accept_from.0 }.to_string());
        }
        if !settings.send.writable {
            health.warnings.push("brokerPermission allows no writes".to_owned());
        }
        if let Some(halves) = backend.log.store.queue(TRANS_HALF_TOPIC, 0) {
            let room = backend.half_messages.check_room(halves.max(), settings.config.half_messages_max);
            health.warnings.extend(room.err().map(|full| full.to_string()));
        }
    }
    health.errors.extend(backend.node.env.failures.current());
    health
}
