//! Adds epochs, standby entries and stand-ins for a master to the routes of replica groups with automatic failover.

use std::collections::BTreeMap;

use super::RouteTable;
use super::brokers::MASTER_ID;
use super::topics::PERM_WRITE;
use crate::env::Millis;
use crate::maps::CollectMap;
use crate::proto::body::route::STANDBY_SUFFIX;
use crate::proto::body::{BrokerData, QueueData, TopicRouteData};
use crate::proto::message::names;

/// How long routes bridge the gap between a master's unregistration and the registration of the next.
const SWITCH_OVER_MS: u64 = 2_000;

impl RouteTable {
    /// Notes the time if the broker at `address`, which is about to unregister, is a master with failover.
    pub(super) fn note_if_master_leaves(&mut self, now: Millis, broker: &str, address: &str) {
        let Some(group) = self.brokers.get_mut(broker).filter(|group| group.epoch.is_some()) else { return };
        if group.members.get(&MASTER_ID).is_some_and(|master| master.address == address) {
            group.master_left = Some(now);
        }
    }

    /// Shows a slave as the master during a switch-over. The slave relays requests to the next master. Otherwise a Java
    /// producer that polls its route in the gap would drop the group's queues for 30 s, and its queue selector would
    /// map keys to other queues.
    pub(super) fn bridge_switch_overs(&self, now: Millis, topic: &str, route: &mut TopicRouteData) {
        for (broker, queues) in route.broker_datas.iter_mut().zip(&mut route.queue_datas) {
            let left = self.brokers.get(broker.broker_name.as_str()).and_then(|group| group.master_left);
            if broker.broker_addrs.contains_key(&MASTER_ID) || left.is_none_or(|left| now.since(left) >= SWITCH_OVER_MS)
            {
                continue;
            }
            let Some((_, slave)) = broker.broker_addrs.pop_first() else { continue };
            broker.broker_addrs.insert(MASTER_ID, slave);
            if self.topics.awaits_master(topic, &broker.broker_name) {
                queues.perm |= PERM_WRITE;
            }
        }
    }

    /// The newest known epoch of each replica group with failover in `route`.
    pub(super) fn epochs<'a>(&self, route: &'a TopicRouteData) -> BTreeMap<&'a str, i64> {
        let names = route.broker_datas.iter().map(|broker| broker.broker_name.as_str());
        names.filter_map(|name| Some((name, self.brokers.get(name)?.epoch?))).collect_map()
    }

    /// Adds the write-only broker name `NAME@standby` for each group with failover. It points to a slave, which relays.
    /// A producer whose master has died retries there, without a new route.
    pub(super) fn add_standbys(&self, topic: &str, route: &mut TopicRouteData) {
        // No application sends to a retry topic, and tools sum over its brokers.
        if names::is_retry_topic(topic) {
            return;
        }
        let standbys = route.broker_datas.iter().zip(&route.queue_datas).filter_map(|(broker, queues)| {
            self.brokers.get(broker.broker_name.as_str())?.epoch?;
            let (_, slave) = broker.broker_addrs.iter().find(|(id, _)| **id != MASTER_ID)?;
            let broker_name = format!("{}{STANDBY_SUFFIX}", broker.broker_name);
            let is_wanted = queues.perm & PERM_WRITE != 0 && !self.brokers.contains_key(broker_name.as_str());
            is_wanted.then(|| {
                let queues = QueueData { broker_name: broker_name.clone(), perm: PERM_WRITE, ..queues.clone() };
                (
                    BrokerData { broker_name, broker_addrs: [(MASTER_ID, slave.clone())].into(), ..broker.clone() },
                    queues,
                )
            })
        });
        let (brokers, queues): (Vec<_>, Vec<_>) = standbys.unzip();
        route.broker_datas.extend(brokers);
        route.queue_datas.extend(queues);
    }
}

#[cfg(test)]
mod tests {
    use super::super::{Queues, Registered, Registration};
    use super::*;
    use crate::env::ConnectionId;
    use crate::proto::body::DataVersion;

    fn register(table: &mut RouteTable, connection: u64, id: i64, address: &str, epoch: i64) -> Registered {
        register_as(table, ("a", true), connection, id, address, epoch)
    }

    fn register_as(
        table: &mut RouteTable,
        (broker, has_failover): (&str, bool),
        connection: u64,
        broker_id: i64,
        address: &str,
        state_version: i64,
    ) -> Registered {
        let queues = Queues { read: 4, write: 4, perm: 6, system_flag: 0 };
        let new = Registration {
            cluster: "c",
            broker,
            broker_id,
            address,
            acting_master: Some(false),
            version: DataVersion { state_version, ..DataVersion::default() },
            topics: &[("T", queues), ("%RETRY%g", queues)],
            complete: true,
            has_failover,
            ..Registration::default()
        };
        let registered = table.register(Millis(0), ConnectionId(connection), &new, &mut Vec::new());
        table.check();
        registered.unwrap()
    }

    /// `x` is the master in epoch 1, `y` and `z` are members 2 and 3.
    fn group() -> RouteTable {
        let mut table = RouteTable::new(Default::default());
        for (connection, id, address) in [(1, 0, "x"), (2, 2, "y"), (3, 3, "z")] {
            register(&mut table, connection, id, address, 1);
        }
        table
    }

    fn members(table: &RouteTable) -> String {
        let addresses = table.member_group("c", "a").broker_addrs;
        addresses.iter().map(|(id, address)| format!("{id}={address}")).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn a_new_master_wins_at_once_and_the_deposed_one_is_no_rival() {
        let mut table = group();
        assert_eq!(register(&mut table, 2, 0, "y", 2), Registered::default());
        assert_eq!(members(&table), "0=y 3=z");
        assert_eq!(register(&mut table, 1, 0, "x", 1).outranked_by.as_deref(), Some("y"));
        assert!(table.unrouted.list().is_empty());
        register(&mut table, 4, 1, "x", 2);
        // From the connection of its earlier run.
        register(&mut table, 1, 0, "x", 1);
        table.connection_closed(ConnectionId(1), &mut Vec::new());
        assert_eq!(members(&table), "0=y 1=x 3=z");
        let route = table.route("T", None).unwrap();
        assert_eq!((route.queue_datas[0].perm, table.epochs(&route)), (6, [("a", 2)].into()));
    }

    #[test]
    fn a_member_leaves_under_any_id_and_only_a_whole_group_vanishes() {
        let mut table = group();
        let effects = &mut Vec::new();
        table.unregister(ConnectionId(1), "a", 1, "x", effects);
        table.connection_closed(ConnectionId(2), effects);
        assert_eq!((members(&table).as_str(), table.unrouted.list().len()), ("3=z", 0));
        table.connection_closed(ConnectionId(3), effects);
        assert!(table.unrouted.list()[0].lost);
        register(&mut table, 4, 0, "y", 2);
        assert!(table.unrouted.list().is_empty());
    }

    #[test]
    fn a_switch_over_keeps_the_queues_in_the_route() {
        let mut table = group();
        table.note_if_master_leaves(Millis(0), "a", "x");
        table.unregister(ConnectionId(1), "a", 0, "x", &mut Vec::new());
        register(&mut table, 2, 2, "y", 1);
        for (now, master, perm) in [(1_999, Some("y"), 6), (2_000, None, 4)] {
            let mut route = table.route("T", None).unwrap();
            table.bridge_switch_overs(Millis(now), "T", &mut route);
            assert_eq!(route.broker_datas[0].broker_addrs.get(&0).map(String::as_str), master);
            assert_eq!(route.queue_datas[0].perm, perm);
        }
    }

    #[test]
    fn a_standby_is_write_only_and_only_for_groups_with_failover() {
        let mut table = group();
        register_as(&mut table, ("b", false), 8, 0, "v", 0);
        register_as(&mut table, ("b", false), 9, 1, "w", 0);
        let with_standbys = |table: &RouteTable, topic| {
            let mut route = table.route(topic, None).unwrap();
            table.add_standbys(topic, &mut route);
            route
        };
        let route = with_standbys(&table, "T");
        let queues: Vec<_> = route.queue_datas.iter().map(|queues| (&*queues.broker_name, queues.perm)).collect();
        assert_eq!(queues, [("a", 6), ("b", 6), ("a@standby", 2)]);
        assert_eq!(route.broker_datas[2].broker_addrs, [(0, "y".to_owned())].into());
        assert_eq!(Some(route.without_standbys()), table.route("T", None));
        assert_eq!(with_standbys(&table, "%RETRY%g").queue_datas.len(), 2);
        table.wipe_write_permission("a");
        assert_eq!(with_standbys(&table, "T").queue_datas.len(), 2);
    }
}
