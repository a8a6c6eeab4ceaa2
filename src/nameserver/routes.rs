//! The route table: the registered brokers and their topics, like RocketMQ's `RouteInfoManager`.
//!
//! Connection ids increase in the order of accepting. So once a broker has used a newer connection, a request on an
//! older one is known to be stale, and is ignored.

use std::sync::Arc;
use std::time::Duration;

use crate::config::nameserver::NameServerSettings;
use crate::env::{Canaries, Canary, ConnectionId, LogLimit, Millis, invariant};
use crate::proto::body::DataVersion;
use crate::proto::body::unrouted::UnroutedBroker;

use super::Effect;
use super::brokers::{BrokerTable, MASTER_ID, Member, names_in_cluster};
use super::departed::Departed;
use super::registration::{RegisterError, legal_name};
use super::topics::{PERM_READ, PERM_WRITE, Queues, TopicTable};
use super::unrouted::Unrouted;

/// The routes of one NameServer. `now` is only ever compared with earlier values of itself: pass a clock that does not jump,
/// or a step of the wall clock expires every broker at once.
pub struct RouteTable {
    pub(super) settings: NameServerSettings,
    pub(super) brokers: BrokerTable,
    pub(super) topics: TopicTable,
    /// Rate-limits the warnings about brokers that share one name and id.
    pub(super) conflict_warnings: LogLimit<(Arc<str>, i64)>,
    pub(super) unrouted: Unrouted,
    pub(super) departed: Departed,
    pub(super) canaries: Canaries,
}

/// The interval between warnings of two brokers with the same name and id. The second one tries again every few seconds.
const CONFLICT_WARNING_INTERVAL: Duration = Duration::from_secs(60);

impl RouteTable {
    /// An empty table.
    pub fn new(settings: NameServerSettings) -> Self {
        let brokers = BrokerTable::default();
        let topics = TopicTable::default();
        let conflict_warnings = LogLimit::new(CONFLICT_WARNING_INTERVAL);
        let unrouted = Unrouted::default();
        RouteTable {
            settings,
            brokers,
            topics,
            conflict_warnings,
            unrouted,
            departed: Departed::default(),
            canaries: Canaries::default(),
        }
    }

    /// Unregisters a broker. A stale request is ignored: one for an address or id that is not the registered one, or on
    /// a connection older than the broker's latest.
    pub fn unregister(
        &mut self,
        connection: ConnectionId,
        broker: &str,
        broker_id: i64,
        address: &str,
        effects: &mut Vec<Effect>,
    ) {
        self.unrouted.on_unregistered(address);
        // With failover, the broker's id may have changed since it registered.
        let elected = self.brokers.get(broker).filter(|group| group.epoch.is_some());
        let listed = elected.and_then(|group| group.members.iter().find(|(_, member)| member.address == address));
        let broker_id = listed.map_or(broker_id, |(id, _)| *id);
        let current = self.brokers.get(broker).and_then(|group| group.members.get(&broker_id));
        match current {
            Some(member)
                if member.address == address
                    && (member.connection <= connection || self.canaries.has(Canary::LateGoodbye)) =>
            {
                self.remove(broker, broker_id, "it unregistered", effects);
            }
            _ => {
                crate::sometimes!(current.is_some(), "a late goodbye was left out");
                tracing::info!(broker, id = broker_id, address, "ignored a stale or unknown unregistration");
            }
        }
    }

    /// Removes the brokers whose latest connection was `connection`, which has closed.
    pub fn connection_closed(&mut self, connection: ConnectionId, effects: &mut Vec<Effect>) {
        for (name, id) in self.members_where(|member| member.connection == connection) {
            self.remove_lost(&name, id, "its connection closed", effects);
        }
    }

    /// Removes brokers that were silent for too long, and closes connections that no other broker uses.
    pub fn expire(&mut self, now: Millis, effects: &mut Vec<Effect>) {
        for ((broker, id), times) in self.conflict_warnings.on_tick(now) {
            tracing::warn!(
                broker = &*broker,
                id,
                times,
                "several addresses kept registering under one brokerName and id"
            );
        }
        self.debug_check();
        self.unrouted.on_tick(now);
        let early = if self.canaries.has(Canary::LivingBrokerExpires) { 110_000 } else { 0 };
        for (name, id) in self.members_where(|member| member.expired(now.plus(early))) {
            crate::sometimes!("a silent broker expired");
            let connection = self.brokers[&name].members[&id].connection;
            self.remove_lost(&name, id, "its heartbeat timed out", effects);
            if self.members_where(|member| member.connection == connection).is_empty() {
                effects.push(Effect::Close(connection));
            }
        }
    }

    /// Records a heartbeat, and returns the version of the broker's last registration. `None` for an unknown broker,
    /// which is not added.
    pub fn heard(&mut self, now: Millis, connection: ConnectionId, broker: &str, address: &str) -> Option<DataVersion> {
        let member = self.brokers.get_mut(broker)?.at_mut(address)?;
        member.on_heartbeat(now, connection);
        Some(member.version)
    }

    /// Removes the write permission from all topics of `broker` in this NameServer's routes. Returns the number of
    /// topics.
    pub fn wipe_write_permission(&mut self, broker: &str) -> usize {
        self.topics.change_perm(broker, |perm| perm & !PERM_WRITE)
    }

    /// Gives read and write permission to all topics of `broker`. Returns the number of topics.
    pub fn add_write_permission(&mut self, broker: &str) -> usize {
        self.topics.change_perm(broker, |perm| perm | PERM_READ | PERM_WRITE)
    }

    /// Forgets `topic`, or what the brokers of `cluster` hold of it. A broker that still has it brings it back.
    pub fn delete_topic(&mut self, topic: &str, cluster: Option<&str>) {
        let brokers = cluster.map(|cluster| names_in_cluster(&self.brokers, cluster));
        for broker in self.topics.remove_topic(topic, brokers.as_ref()) {
            self.request_full_table(&broker);
        }
    }

    /// Requests the full topic table with this broker name's next registration, because a tool has changed its routes.
    fn request_full_table(&mut self, broker: &str) {
        if let Some(group) = self.brokers.get_mut(broker) {
            group.table_source = None;
        }
    }

    /// Adds the queues of a single topic for the broker names that are known.
    pub fn register_topic(&mut self, topic: &str, queues: &[(&str, Queues)]) -> Result<(), RegisterError> {
        if !legal_name(topic) {
            return Err(RegisterError::IllegalName("topic name"));
        }
        for (broker, queues) in queues {
            let Some((name, _)) = self.brokers.get_key_value(*broker) else {
                tracing::warn!(topic, broker, "ignored queues of an unknown broker");
                continue;
            };
            if self.topics.entries() >= self.settings.max_route_entries && !self.topics.contains(topic, name) {
                return Err(RegisterError::TooManyTopics(self.settings.max_route_entries));
            }
            crate::sometimes!("a single topic was registered at a NameServer");
            self.topics.accept(topic, name, *queues, true);
            self.request_full_table(broker);
        }
        Ok(())
    }

    /// Number of registered broker processes.
    pub fn member_count(&self) -> usize {
        self.brokers.values().map(|group| group.members.len()).sum()
    }

    /// Number of pairs of topic and broker name.
    #[cfg(feature = "internals")]
    pub fn entry_count(&self) -> usize {
        self.topics.entries()
    }

    /// Removes a broker that did not unregister, and lists it as lost. In a group with failover, the controllers know
    /// the absent members, so only the last member to go is listed, under the master's id.
    fn remove_lost(&mut self, broker: &str, broker_id: i64, why: &str, effects: &mut Vec<Effect>) {
        let group = self.brokers.get(broker).filter(|group| group.epoch.is_none() || group.members.len() == 1);
        if let Some((group, member)) = group.and_then(|group| Some((group, group.members.get(&broker_id)?))) {
            let broker_id = if group.epoch.is_some() { MASTER_ID } else { broker_id };
            let address = member.address.clone();
            let cluster = member.cluster.clone();
            let lost = UnroutedBroker { address, broker_id, broker_name: broker.to_owned(), cluster, lost: true };
            self.unrouted.note(member.last_seen, lost);
        }
        self.remove(broker, broker_id, why, effects);
    }

    fn remove(&mut self, broker: &str, broker_id: i64, why: &str, effects: &mut Vec<Effect>) {
        let Some(group) = self.brokers.get_mut(broker) else { return };
        let was_minimum = group.min_id() == Some(broker_id);
        let Some(gone) = group.members.remove(&broker_id) else { return };
        tracing::info!(broker, id = broker_id, address = gone.address, "broker removed: {why}");
        if group.members.is_empty() {
            self.drop_if_empty(broker);
            return;
        }
        if !group.acting_master {
            return;
        }
        if !group.members.contains_key(&MASTER_ID) {
            self.topics.change_perm(broker, |perm| perm & !PERM_WRITE);
        }
        if was_minimum && self.settings.notify_min_broker_id_changed {
            group.notify_offline(broker, &gone.address, effects);
        }
    }

    /// Forgets a broker name without processes, and with it its queues.
    fn drop_if_empty(&mut self, broker: &str) {
        if self.brokers.get(broker).is_some_and(|group| group.members.is_empty()) {
            self.brokers.remove(broker);
            let topics = self.topics.names_where(|name, _| name == broker).map(str::to_owned).collect();
            let has_keys = self.topics.is_sole_holder_of_ordered_topic(broker);
            self.departed.note(broker, topics, has_keys, self.settings.max_route_entries);
            self.topics.remove_broker_unless(broker, |_| false);
            self.debug_check();
        }
    }

    fn members_where(&self, predicate: impl Fn(&Member) -> bool) -> Vec<(Arc<str>, i64)> {
        let mut found = Vec::new();
        for (name, group) in &self.brokers {
            found.extend(group.members.iter().filter(|(_, m)| predicate(m)).map(|(id, _)| (name.clone(), *id)));
        }
        found
    }

    /// The interned form of a broker name.
    pub(super) fn name_of(&self, broker: &str) -> Arc<str> {
        self.brokers.get_key_value(broker).map_or_else(|| broker.into(), |(name, _)| name.clone())
    }

    /// [`RouteTable::check`] walks all topics, which is too slow for a release build, and for each registration.
    fn debug_check(&self) {
        if cfg!(debug_assertions) {
            self.check();
        }
    }

    /// INV-NS-1: every broker name has a process, and every topic entry belongs to a known broker name.
    pub fn check(&self) {
        self.topics.check();
        for (name, group) in &self.brokers {
            invariant!(!group.members.is_empty(), "INV-NS-1: broker name {name} has no process");
        }
        let known: usize = self.brokers.keys().map(|name| self.topics.count_of(name)).sum();
        invariant!(known == self.topics.entries(), "INV-NS-1: a topic names an unknown broker");
    }
}
