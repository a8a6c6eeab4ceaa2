//! Gives pulled records a store host at which their consumer reaches this broker.
//!
//! C++'s client and Go's orderly consumer send a failed message back to its store host. The stored one may be that of a
//! former master, or lie behind a load balancer or in a container network. Java's client goes by the route, and gets the
//! records as they are, so that its offset ids stay those of the send.

use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use super::service::BrokerConnection;
use crate::actors::broker::route_lookup::side_of;
use crate::actors::state::Node;
use crate::broker::pull::PullRequest;
use crate::env::Millis;
use crate::frontend::Backend;
use crate::nameserver::Sighting;
use crate::proto::message::encode::set_store_hosts;
use crate::proto::message::names::{is_retry_topic, retry_topic};
use crate::proto::remoting::Language;

/// How long a guessed store host is used before the next lookup. A NameServer that has just started learns within 30 s
/// whether a client is inside or outside the cluster's network.
const GUESS_MS: u64 = 10_000;
const RESOLVE_LIMIT: Duration = Duration::from_secs(1);

/// The store host for one connection.
#[derive(Default)]
pub(super) struct StoreHost {
    certain: OnceLock<SocketAddr>,
    /// The last guess and its time. It is locked during a look-up, so that the pulls of a connection share one.
    guess: tokio::sync::Mutex<Option<(SocketAddr, Millis)>>,
}

/// The store host for one pull.
pub(super) enum Host {
    AsStored,
    Known(SocketAddr),
    Unknown(Box<LookUp>),
}

pub(super) struct LookUp {
    of_connection: Arc<StoreHost>,
    client: IpAddr,
    /// A topic whose route the client has requested.
    topic: String,
}

impl Host {
    #[inline]
    pub(super) fn for_pull(
        backend: &Backend,
        connection: &BrokerConnection,
        language: Language,
        pull: &PullRequest<'_>,
    ) -> Host {
        // A slave takes no send-backs.
        if language == Language::Java || !backend.tables.is_master() {
            return Host::AsStored;
        }
        if let Some(known) = connection.store_host.certain.get() {
            return Host::Known(*known);
        }
        let config = &backend.node.settings().config;
        if config.outside_address.is_empty() && config.service_address.is_empty() {
            return Host::Known(backend.node.advertised);
        }
        // Only this group's members request its retry topic's route, which distinguishes clients behind one load
        // balancer.
        let retries = retry_topic(pull.group);
        let topic = if backend.tables.topic_directory.get(&retries).is_some() { retries } else { pull.topic.into() };
        let client = connection.peer.ip().to_canonical();
        Host::Unknown(Box::new(LookUp { of_connection: Arc::clone(&connection.store_host), client, topic }))
    }

    #[inline]
    pub(super) fn is_known(&self) -> bool {
        !matches!(self, Host::Unknown(_))
    }

    pub(super) async fn look_up(self, node: &Node) -> Host {
        let Host::Unknown(look_up) = self else { return self };
        let StoreHost { certain, guess } = &*look_up.of_connection;
        let mut guess = guess.lock().await;
        let recent = guess.filter(|(_, at)| node.now().since(*at) < GUESS_MS).map(|(address, _)| address);
        if let Some(address) = certain.get().copied().or(recent) {
            return Host::Known(address);
        }

        let (address, is_certain) = look_up.run(node).await;
        *guess = Some((address, node.now()));
        if is_certain {
            certain.get_or_init(|| address);
        }
        Host::Known(address)
    }

    #[inline]
    pub(super) fn write_into(&self, records: &mut [u8]) {
        if let Host::Known(address) = self {
            set_store_hosts(records, *address);
        }
    }
}

impl LookUp {
    /// Returns the address that the client's route has for this broker, and whether that is certain.
    async fn run(&self, node: &Node) -> (SocketAddr, bool) {
        let settings = node.settings();
        let config = &settings.config;
        let sighting = if config.outside_address.is_empty() {
            Some(Sighting::Inside)
        } else {
            side_of(node, &self.topic, self.client).await
        };
        let routed = match sighting {
            Some(Sighting::Outside | Sighting::GroupOutside) => &config.outside_address,
            Some(Sighting::Inside) | None => &config.service_address,
        };
        let address = if routed.is_empty() { Some(node.advertised) } else { resolve(node, routed).await };
        // Without a retry topic nothing is sent back, and NameServers record only the requests from outside.
        let is_certain = address.is_some() && (sighting > Some(Sighting::GroupOutside) || !is_retry_topic(&self.topic));
        (address.unwrap_or(node.advertised), is_certain)
    }
}

/// Resolves `host:port` to an address of the IP version that this broker's records have.
async fn resolve(node: &Node, address: &str) -> Option<SocketAddr> {
    if let Ok(literal) = address.parse() {
        return Some(literal);
    }
    let (host, port) = address.rsplit_once(':')?;
    let found = node.env.clock.timeout(RESOLVE_LIMIT, node.env.resolve(host)).await?.ok()?;
    let ip = found.into_iter().find(|ip| ip.is_ipv4() == node.advertised.is_ipv4())?;
    Some(SocketAddr::new(ip, port.parse().ok()?))
}
