//! How a broker's registration changes the routes.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::env::{Canary, ConnectionId, Millis, Pass};
use crate::proto::body::DataVersion;
use crate::proto::body::unrouted::UnroutedBroker;

use super::brokers::{Group, MASTER_ID, Member, TableSource};
use super::topics::{PERM_WRITE, Queues};
use super::{Effect, RouteTable};

/// The heartbeat timeout of a broker that specifies none, in milliseconds.
pub const BROKER_TIMEOUT_MS: i64 = 120_000;

/// Longest broker name, cluster name, address, zone or topic name in bytes.
pub const NAME_BYTES_MAX: usize = 1024;

/// Most filter servers of one broker.
pub const FILTER_SERVERS_MAX: usize = 64;

/// The content of a REGISTER_BROKER request.
#[derive(Clone, Debug, Default)]
pub struct Registration<'a> {
    /// Cluster name.
    pub cluster: &'a str,
    /// Broker name, shared by a master and its slaves.
    pub broker: &'a str,
    /// 0 for a master, else a slave.
    pub broker_id: i64,
    /// `ip:port` for clients.
    pub address: &'a str,
    /// `ip:port` for slaves.
    pub ha_address: &'a str,
    /// Zone name.
    pub zone: Option<&'a str>,
    /// The heartbeat timeout in milliseconds; 120 s if absent or not positive.
    pub timeout_ms: Option<i64>,
    /// Whether a slave stands in for a missing master; absent from brokers before 5.0.
    pub acting_master: Option<bool>,
    /// The version of the broker's topic table.
    pub version: DataVersion,
    /// The broker's topics, with their queues.
    pub topics: &'a [(&'a str, Queues)],
    /// True if the broker states that `topics` are all it has, so that others are gone. RocketMQ's brokers never do: they
    /// send single changed topics in the same form.
    pub complete: bool,
    /// The addresses of the broker's filter servers.
    pub filter_servers: &'a [String],

    // The fields that only metaq's brokers send.
    /// Whether controllers elect the master of this broker name.
    pub has_failover: bool,
    /// The broker's `serviceAddress`.
    pub service_address: Option<&'a str>,
    /// The broker's `outsideAddress`.
    pub outside_address: Option<&'a str>,
    /// The attribute `key.queues` of those topics that have it.
    pub key_queues: Option<&'a BTreeMap<&'a str, &'a str>>,
    /// In an incremental registration: the topics that the broker no longer has.
    pub removed: Option<&'a [String]>,
}

/// The master that a slave should follow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Master {
    /// `ip:port` for clients.
    pub address: String,
    /// `ip:port` for replication.
    pub ha_address: String,
}

/// The result of a registration that was not refused.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Registered {
    /// The master to follow, if the registrant is a slave with a known master.
    pub master: Option<Master>,
    /// The previous `ip:port` of this broker name and id, if it differs, as after a promotion.
    pub displaced: Option<String>,
    /// The `ip:port` of the broker that holds the registrant's name and id with a newer epoch: the registration was ignored.
    pub outranked_by: Option<String>,
}

/// Why a registration was refused. A refused registration adds nothing to the routes.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RegisterError {
    /// An unknown broker sent a partial update, such as a single topic, before its full table.
    #[error("register broker failed")]
    SingleTopicFirst,
    /// Another broker holds the name and id, and is still connected.
    #[error(
        "the broker at {holder} is registered as {broker} with id {id}; give this one its own brokerName, or a \
         brokerId of its own as a slave. If that broker is gone, this one takes its place at its time-out"
    )]
    NameTaken {
        /// The broker name.
        broker: String,
        /// The broker id.
        id: i64,
        /// The `ip:port` of the other broker.
        holder: String,
    },
    /// A name or address is empty or too long.
    #[error("{0} must have 1 to {NAME_BYTES_MAX} bytes")]
    IllegalName(&'static str),
    /// Too many filter servers.
    #[error("a broker may have at most {FILTER_SERVERS_MAX} filter servers")]
    FilterServers,
    /// The setting `maxBrokers` is reached.
    #[error("{0} brokers are registered, which is the limit")]
    TooManyBrokers(usize),
    /// The setting `maxRouteEntries` is reached.
    #[error("the route table holds {0} pairs of topic and broker, which is the limit")]
    TooManyTopics(usize),
}

impl RouteTable {
    /// Applies a broker's registration to the routes. With failover, an address moves between id 0 and its member id. A
    /// master of an older epoch is no conflict: it was deposed, and will return as a slave.
    pub fn register(
        &mut self,
        now: Millis,
        connection: ConnectionId,
        new: &Registration<'_>,
        effects: &mut Vec<Effect>,
    ) -> Result<Registered, RegisterError> {
        let Registration { has_failover, service_address, .. } = *new;
        if let Err(refusal) = self.admit(new) {
            // A refused registration still counts as a heartbeat, so that one topic too many does not expire the
            // broker.
            self.heard(now, connection, new.broker, new.address);
            return Err(refusal);
        }
        if let Some(service_address) = service_address {
            self.warn_of_conflicts(new, service_address);
        }
        let name = self.name_of(new.broker);
        let group = self.brokers.entry(name.clone()).or_default();
        if let Some(member) = group.members.get_mut(&new.broker_id).filter(|member| is_late(member, connection, new)) {
            member.on_heartbeat(now, connection);
            return Ok(Registered { master: master_for(new.broker_id, group), ..Registered::default() });
        }
        if has_failover && group.at_mut(new.address).is_some_and(|member| member.connection > connection) {
            return Ok(Registered { master: master_for(new.broker_id, group), ..Registered::default() });
        }
        let min_before = group.min_id();
        let is_promoted = new.broker_id == MASTER_ID && group.at_mut(new.address).is_some();
        // A slave that became master keeps its address.
        group.members.retain(|id, member| *id == new.broker_id || member.address != new.address);
        if is_outranked(group, new) {
            let outranked_by = group.members.get(&new.broker_id).map(|holder| holder.address.clone());
            if has_failover && new.broker_id == MASTER_ID {
                crate::sometimes!("a deposed master's late registration was left out");
                return Ok(Registered { outranked_by, ..Registered::default() });
            }
            if let Some(Pass { held_back }) = self.conflict_warnings.pass((name, new.broker_id), now) {
                tracing::warn!(
                    broker = new.broker,
                    id = new.broker_id,
                    address = new.address,
                    held_back,
                    "ignored a registration: another address holds the id with a newer state version"
                );
            }
            self.unrouted.note(now, rival(new, new.address));
            return Ok(Registered { outranked_by, ..Registered::default() });
        }
        let holder = group.members.get(&new.broker_id).filter(|holder| holder.address != new.address);
        // With failover, the controllers have decided who has an id. Apache's DLedger promotes without a new version.
        if let Some(holder) = holder.filter(|holder| !has_failover && !is_promoted && keeps_id(holder, connection, new))
        {
            crate::sometimes!("a second broker of one name and id was refused");
            let holder = holder.address.clone();
            if let Some(Pass { held_back }) = self.conflict_warnings.pass((name, new.broker_id), now) {
                tracing::warn!(
                    broker = new.broker,
                    id = new.broker_id,
                    holder,
                    address = new.address,
                    held_back,
                    "refused a registration: another broker holds this brokerName and id"
                );
            }
            self.unrouted.note(now, rival(new, new.address));
            return Err(RegisterError::NameTaken { broker: new.broker.to_owned(), id: new.broker_id, holder });
        }
        let is_deposed = |holder: &Member| {
            has_failover && new.broker_id == MASTER_ID && holder.version.state_version < new.version.state_version
        };
        let displaced = holder.filter(|holder| !is_deposed(holder)).map(|holder| holder.address.clone());
        self.unrouted.on_registered(new.broker, new.broker_id, new.address);
        if let Some(was) = &displaced {
            self.unrouted.note(now, rival(new, was));
            crate::sometimes!("a broker took another one's place");
            if let Some(Pass { held_back }) = self.conflict_warnings.pass((Arc::clone(&name), new.broker_id), now) {
                tracing::warn!(
                    broker = new.broker,
                    id = new.broker_id,
                    was,
                    now = new.address,
                    held_back,
                    "another address registered with this brokerName and id; if both brokers run, give each its own \
                     brokerName"
                );
            }
        }
        group.acting_master = new.acting_master == Some(true);
        // While a group switches to or from failover, its members disagree, and the master decides.
        if new.broker_id == MASTER_ID {
            group.epoch = has_failover.then_some(new.version.state_version);
        } else if has_failover && !group.members.contains_key(&MASTER_ID) {
            group.epoch.get_or_insert(0);
        }
        group.zone = new.zone.map(str::to_owned);
        let newest = group.members.get(&new.broker_id).filter(|member| member.address == new.address);
        let connection = newest.map_or(connection, |member| {
            if self.canaries.has(Canary::OldConnectionCounts) {
                member.connection
            } else {
                member.connection.max(connection)
            }
        });
        let fresh = group.members.insert(new.broker_id, member_of(now, connection, new)).is_none();
        if fresh {
            tracing::info!(broker = new.broker, id = new.broker_id, address = new.address, "broker registered");
        }
        if min_before.is_some_and(|min| new.broker_id < min) && self.settings.notify_min_broker_id_changed {
            group.notify_new_min_id(new.broker, effects);
        }
        let is_prime_slave = new.acting_master.is_some() && group.min_id() == Some(new.broker_id);
        let master = master_for(new.broker_id, group);
        if new.broker_id == MASTER_ID || is_prime_slave {
            // Behind a service address, sends reach the next master before this NameServer hears of it.
            let takes_sends = new.broker_id == MASTER_ID || has_failover && group.service_address().is_some();
            let source = TableSource { broker_id: new.broker_id, connection, takes_sends };
            let has_same_source = !fresh && group.table_source == Some(source);
            group.table_source = (new.complete || has_same_source).then_some(source);
            self.apply_topics(&name, new, fresh, takes_sends);
        }
        Ok(Registered { master, displaced, outranked_by: None })
    }

    /// Whether a broker that has just registered can skip sending its full topic table. It can if the routes already
    /// reflect that table, or take their topics from another member.
    pub(super) fn has_table_of(&self, connection: ConnectionId, new: &Registration<'_>) -> bool {
        let Some(group) = self.brokers.get(new.broker) else { return false };
        let is_member = group.members.get(&new.broker_id).is_some_and(|member| member.address == new.address);
        let is_source = |source: TableSource| (source.broker_id, source.connection) == (new.broker_id, connection);
        is_member && (group.min_id() != Some(new.broker_id) || group.table_source.is_some_and(is_source))
    }

    /// Refuses illegal names and registrations beyond the limits, before anything is changed.
    fn admit(&self, new: &Registration<'_>) -> Result<(), RegisterError> {
        check_names(new)?;
        if new.service_address.is_some_and(|address| !legal_name(address)) {
            return Err(RegisterError::IllegalName("serviceAddress"));
        }
        if new.outside_address.is_some_and(|address| !legal_name(address)) {
            return Err(RegisterError::IllegalName("outsideAddress"));
        }
        let known = self.brokers.get(new.broker).is_some_and(|group| group.members.contains_key(&new.broker_id));
        // An elected master states whether its table is complete. After a partial one, the route would show it with
        // read-only queues.
        let is_update = new.topics.len() == 1 || new.has_failover && new.broker_id == MASTER_ID && !new.complete;
        if !known && is_update {
            return Err(RegisterError::SingleTopicFirst);
        }
        if !known && self.member_count() >= self.settings.max_brokers {
            crate::sometimes!("a registration met the limit of brokers");
            return Err(RegisterError::TooManyBrokers(self.settings.max_brokers));
        }
        let added = new.topics.iter().filter(|(topic, _)| !self.topics.contains(topic, new.broker)).count();
        if added > 0 && self.topics.entries() + added > self.settings.max_route_entries {
            crate::sometimes!("a registration met the limit of route entries");
            return Err(RegisterError::TooManyTopics(self.settings.max_route_entries));
        }
        Ok(())
    }

    fn apply_topics(&mut self, name: &Arc<str>, new: &Registration<'_>, fresh: bool, takes_sends: bool) {
        let is_master = new.broker_id == MASTER_ID;
        for (topic, queues) in new.topics {
            // One illegal topic name must not cost the broker its other routes.
            if !legal_name(topic) {
                tracing::warn!(broker = new.broker, topic, "ignored a topic with an illegal name");
                continue;
            }
            if self.canaries.has(Canary::ChangedQueuesIgnored) && !fresh && self.topics.contains(topic, name) {
                continue;
            }
            let perm = if takes_sends { queues.perm } else { queues.perm & !PERM_WRITE };
            self.topics.accept(topic, name, Queues { perm, ..*queues }, fresh);
            self.topics.set_awaits_master(topic, name, perm != queues.perm);
            self.topics.set_key_queues(topic, name, new.key_queues.and_then(|lists| lists.get(topic).copied()));
        }
        // Only a master removes topics: a slave's table may lag behind its master's.
        if is_master {
            for topic in new.removed.unwrap_or_default() {
                self.topics.remove_topic(topic, Some(&BTreeSet::from([&**name])));
            }
        }
        let counts_as_complete = self.settings.delete_topic_with_broker_registration && new.removed.is_none();
        let complete = is_master && (new.complete || counts_as_complete);
        if complete && self.topics.count_of(name) > new.topics.len() {
            let named: BTreeSet<&str> = new.topics.iter().map(|(topic, _)| *topic).collect();
            self.topics.remove_broker_unless(name, |topic| named.contains(topic));
        }
    }
}

/// Describes the process at `address` as an unrouted broker that claims this registration's name and id.
fn rival(new: &Registration<'_>, address: &str) -> UnroutedBroker {
    let address = address.to_owned();
    let broker_name = new.broker.to_owned();
    let cluster = new.cluster.to_owned();
    UnroutedBroker { address, broker_id: new.broker_id, broker_name, cluster, lost: false }
}

/// Whether a name has a legal length.
pub(super) fn legal_name(name: &str) -> bool {
    (1..=NAME_BYTES_MAX).contains(&name.len())
}

fn check_names(new: &Registration<'_>) -> Result<(), RegisterError> {
    let names = [("brokerName", new.broker), ("clusterName", new.cluster), ("brokerAddr", new.address)];
    if let Some((what, _)) = names.iter().find(|(_, name)| !legal_name(name)) {
        return Err(RegisterError::IllegalName(what));
    }
    if new.ha_address.len() > NAME_BYTES_MAX {
        return Err(RegisterError::IllegalName("haServerAddr"));
    }
    if new.zone.is_some_and(|zone| zone.len() > NAME_BYTES_MAX) {
        return Err(RegisterError::IllegalName("zone name"));
    }
    let servers = new.filter_servers;
    if servers.len() > FILTER_SERVERS_MAX || servers.iter().any(|address| !legal_name(address)) {
        return Err(RegisterError::FilterServers);
    }
    Ok(())
}

/// Whether a registration is stale, because the same process has already sent a newer one: on a newer connection, or
/// with a newer table on this one. The latter happens when two of a broker's threads send their snapshots out of order.
/// A master's version never decreases, and a restarted process has a new connection.
fn is_late(member: &Member, connection: ConnectionId, new: &Registration<'_>) -> bool {
    if member.address != new.address || connection > member.connection {
        return false;
    }
    let old = &member.version;
    let version = &new.version;
    let not_newer = version.state_version <= old.state_version
        && version.timestamp <= old.timestamp
        && version.counter <= old.counter;
    let reordered = new.broker_id == MASTER_ID && version != old;
    not_newer && (connection < member.connection || reordered)
}

/// Whether `holder` keeps its id against a registration from another address. It does unless a promotion has raised the
/// state version since, or the registration is the holder's own, on its connection.
fn keeps_id(holder: &Member, connection: ConnectionId, new: &Registration<'_>) -> bool {
    holder.connection != connection && holder.version.state_version >= new.version.state_version
}

/// Whether another process holds the id with a larger state version (the epoch of controller mode).
fn is_outranked(group: &Group, new: &Registration<'_>) -> bool {
    group
        .members
        .get(&new.broker_id)
        .is_some_and(|holder| holder.address != new.address && holder.version.state_version > new.version.state_version)
}

/// The master that the broker with this id should follow: none for the master itself.
fn master_for(broker_id: i64, group: &Group) -> Option<Master> {
    if broker_id == MASTER_ID {
        return None;
    }
    let master = group.members.get(&MASTER_ID)?;
    Some(Master { address: master.address.clone(), ha_address: master.ha_address.clone() })
}

fn member_of(now: Millis, connection: ConnectionId, new: &Registration<'_>) -> Member {
    Member {
        address: new.address.to_owned(),
        ha_address: new.ha_address.to_owned(),
        service_address: new.service_address.map(str::to_owned),
        outside_address: new.outside_address.map(str::to_owned),
        cluster: new.cluster.to_owned(),
        connection,
        last_seen: now,
        timeout_ms: new.timeout_ms.filter(|timeout| *timeout > 0).unwrap_or(BROKER_TIMEOUT_MS),
        version: new.version,
        filter_servers: new.filter_servers.to_vec(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const QUEUES: Queues = Queues { read: 4, write: 4, perm: 6, system_flag: 0 };
    const WHOLE: [(&str, Queues); 3] = [("T", QUEUES), ("U", QUEUES), ("V", QUEUES)];

    /// Registers the whole table, or only what is `removed`. Returns whether the NameServer confirms that it has the table.
    fn register(table: &mut RouteTable, broker_id: i64, removed: Option<&[String]>) -> bool {
        let new = Registration {
            cluster: "c",
            broker: "a",
            broker_id,
            address: &format!("host-{broker_id}"),
            acting_master: Some(false),
            version: DataVersion::default(),
            topics: if removed.is_some() { &[] } else { &WHOLE },
            complete: removed.is_none(),
            removed,
            ..Registration::default()
        };
        let connection = ConnectionId(broker_id as u64);
        table.register(Millis(0), connection, &new, &mut Vec::new()).unwrap();
        table.has_table_of(connection, &new)
    }

    #[test]
    fn changes_are_enough_until_somebody_else_has_changed_the_routes() {
        let mut table = RouteTable::new(Default::default());
        table.settings.delete_topic_with_broker_registration = true;
        assert!(!register(&mut table, 0, Some(&[])), "it has never had the table");
        assert!(register(&mut table, 0, None) && register(&mut table, 1, None));
        assert!(register(&mut table, 1, Some(&["U".to_owned()])), "the routes follow the master");
        assert!(register(&mut table, 0, Some(&["T".to_owned()])));
        assert_eq!(Vec::from_iter(table.topics.names()), ["U", "V"]);

        table.delete_topic("T", None);
        assert!(register(&mut table, 0, Some(&[])), "it was gone already");
        table.delete_topic("U", None);
        assert!(!register(&mut table, 0, Some(&[])));
        assert!(register(&mut table, 0, None));

        table.connection_closed(ConnectionId(0), &mut Vec::new());
        assert!(!register(&mut table, 1, Some(&[])), "the routes still have the master's permissions");
    }

    #[test]
    fn the_whole_table_is_needed_after_a_tool_has_added_a_topic_or_the_master_has_left() {
        let mut table = RouteTable::new(Default::default());
        assert!(register(&mut table, 0, None) && register(&mut table, 1, None));
        table.register_topic("W", &[("a", QUEUES)]).unwrap();
        assert!(!register(&mut table, 0, Some(&[])));

        assert!(register(&mut table, 0, None));
        table.unregister(ConnectionId(0), "a", 0, "host-0", &mut Vec::new());
        assert!(!register(&mut table, 0, Some(&[])));
    }

    #[test]
    fn a_slave_removes_no_topic_even_without_a_master() {
        let mut table = RouteTable::new(Default::default());
        register(&mut table, 1, None);
        register(&mut table, 1, Some(&["U".to_owned()]));
        assert_eq!(Vec::from_iter(table.topics.names()), ["T", "U", "V"]);
    }
}
