//! Reports the connected producers and consumers, and their subscriptions.

use std::collections::BTreeSet;

use crate::broker::BrokerError;
use crate::broker::clients::{Clients, Connection as Known};
use crate::env::Millis;
use crate::maps::CollectMap;
use crate::proto::body::client::QuerySubscriptionResponseBody;
use crate::proto::body::{Connection, ConsumerConnection, ProducerConnection, ProducerInfo, ProducerTableInfo};

/// Lists a consumer group's connections and subscriptions. A slave passes its clients' requests on to the master over
/// extra connections. Such a connection is listed only if its client has no other.
pub fn consumer_connections(group: &str, clients: &Clients) -> Result<ConsumerConnection, BrokerError> {
    let info = clients.consumers.info(group);
    let info = info.ok_or_else(|| BrokerError::ConsumerNotOnline { group: group.to_owned() })?;
    let direct = info.members.iter().filter(|member| !member.is_secondary);
    let mut clients_listed: BTreeSet<&str> = direct.map(|member| &*member.client).collect();
    let listed =
        info.members.iter().copied().filter(|&member| !member.is_secondary || clients_listed.insert(&*member.client));
    Ok(ConsumerConnection {
        connection_set: listed.map(|member| connection(&member.client, member.connection)).collect(),
        consume_from_where: info.consume_from_where,
        consume_type: info.consume_type,
        message_model: info.message_model,
        subscription_table: info.subscriptions.iter().map(|data| (data.topic.clone(), (*data).clone())).collect_map(),
    })
}

pub fn producer_connections(group: &str, clients: &Clients) -> Result<ProducerConnection, BrokerError> {
    let members = clients.producers.members(group).map(|member| connection(&member.client, member.connection));
    let connection_set: Vec<Connection> = members.collect();
    if connection_set.is_empty() {
        return Err(BrokerError::NoProducer { group: group.to_owned() });
    }
    Ok(ProducerConnection { connection_set })
}

/// Lists all connected producers. Their last-seen times are kept in monotonic time (`now`), and are converted to the
/// wall clock (`wall`) for tools.
pub fn all_producers(clients: &Clients, now: Millis, wall: Millis) -> ProducerTableInfo {
    let mut table = ProducerTableInfo::default();
    for (group, members) in clients.producers.iter() {
        let info = members.map(|member| ProducerInfo {
            client_id: member.client.to_string(),
            language: member.connection.language.name().to_owned(),
            last_update_timestamp: wall.plus(-(now.since(member.last_seen) as i64)).0,
            remote_ip: member.connection.peer.ip().to_string(),
            version: member.connection.version,
        });
        table.data.insert(group.to_string(), info.collect());
    }
    table
}

/// Returns the group's subscription to `topic` from its heartbeats, or otherwise from its pull requests. A missing
/// subscription is not an error.
pub fn subscription(group: &str, topic: &str, clients: &Clients) -> QuerySubscriptionResponseBody {
    let info = clients.consumers.info(group);
    let registered = info.iter().flat_map(|info| &info.subscriptions).find(|data| data.topic == topic).copied();
    QuerySubscriptionResponseBody {
        group: group.to_owned(),
        subscription_data: registered.or_else(|| clients.pull_subscriptions.get(group, topic)).cloned(),
        topic: topic.to_owned(),
    }
}

fn connection(client: &str, known: Known) -> Connection {
    Connection {
        client_addr: known.peer.to_string(),
        client_id: client.to_owned(),
        language: known.language.name().to_owned(),
        version: known.version,
    }
}
