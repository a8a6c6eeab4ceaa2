//! Remembers the topics of broker names that have left the routes, so that a command about one topic can tell whether
//! it needs a replica group that is down. The only route that depends on this is that of the template topic `TBW102`.

use std::collections::{BTreeMap, BTreeSet};

use super::NameServer;
use super::server::json;
use crate::proto::remoting::requests::{GetUnroutedBrokers, GetUnroutedBrokersResponse};
use crate::proto::remoting::{ExtFields, Response};

const NAMES_MAX: usize = 64;

/// The topics of each departed broker name.
#[derive(Default)]
pub(super) struct Departed(BTreeMap<String, DepartedBroker>);

struct DepartedBroker {
    /// The topics of the broker name's last registration.
    topics: BTreeSet<String>,
    /// Whether one of these topics has key queues and is on no other broker.
    has_keys: bool,
}

impl Departed {
    /// Records a departed broker name. If `topics` is empty, only slaves were registered, and the master's topics stay
    /// unknown.
    pub(super) fn note(&mut self, broker: &str, topics: BTreeSet<String>, has_keys: bool, entries_max: usize) {
        self.0.remove(broker);
        let entries = self.0.values().map(|departed| departed.topics.len()).sum::<usize>() + topics.len();
        if self.0.len() >= NAMES_MAX || entries > entries_max {
            self.0.clear();
        }
        if !topics.is_empty() {
            self.0.insert(broker.to_owned(), DepartedBroker { topics, has_keys });
        }
    }

    pub(super) fn with_keys(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter(|(_, departed)| departed.has_keys).map(|(name, _)| name.as_str())
    }
}

impl NameServer {
    /// The response to GET_UNROUTED_BROKERS.
    pub(super) fn unrouted_brokers(&self, ext: &ExtFields<'_>) -> Response {
        let response = json(&self.routes.unrouted.list());
        let Some(topic) = GetUnroutedBrokers::of(ext).topic else { return response };
        let down = self.routes.departed.0.iter().filter(|(name, _)| !self.routes.brokers.contains_key(name.as_str()));
        let without = down.filter(|(_, departed)| !departed.topics.contains(&*topic)).map(|(name, _)| name.as_str());
        let without_topic = Some(serde_json::Value::from_iter(without).to_string().into());
        response.with_ext(&GetUnroutedBrokersResponse { without_topic })
    }
}
