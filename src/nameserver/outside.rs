//! Gives clients of the outside port the brokers' outside addresses, such as mapped ports or a public load balancer's.

use std::collections::{BTreeMap, BTreeSet};

use super::RouteTable;
use super::brokers::{Group, MASTER_ID};
use super::topics::PERM_WRITE;
use crate::proto::body::{BrokerData, ClusterInfo, TopicRouteData};

/// The port of a NameServer at which a request has arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Side {
    Inside,
    Outside,
}

/// The replica groups that have each outside address.
type Claims<'a> = BTreeMap<&'a str, BTreeSet<&'a str>>;

impl RouteTable {
    /// Turns a route with the brokers' own addresses into one for clients outside.
    ///
    /// With failover, an outside address that all members share leads to the next master even before that master
    /// registers here. The route of such a group therefore does not change during an election.
    pub(super) fn show_outside_route(&self, topic: &str, route: &mut TopicRouteData) {
        let claims = self.outside_claims();
        for (broker, queues) in route.broker_datas.iter_mut().zip(&mut route.queue_datas) {
            let Some(group) = self.open_to_outside(&broker.broker_name, &claims) else { continue };
            group.show_outside(broker);
            if group.epoch.is_none() {
                continue;
            }
            if let Some(shared) = group.shared_outside_address() {
                broker.broker_addrs = [(MASTER_ID, shared.to_owned())].into();
                if self.topics.awaits_master(topic, &broker.broker_name) {
                    queues.perm |= PERM_WRITE;
                }
            }
        }
    }

    /// [`RouteTable::cluster_info`] for tools outside.
    pub(super) fn outside_cluster_info(&self) -> ClusterInfo {
        let claims = self.outside_claims();
        let mut info = self.cluster_info();
        for (name, broker) in &mut info.broker_addr_table {
            if let Some(group) = self.open_to_outside(name, &claims) {
                group.show_outside(broker);
            }
        }
        info
    }

    /// The outside address of the broker that is registered with the address `inside`.
    pub(super) fn outside_address_of(&self, inside: &str) -> Option<&str> {
        self.brokers.values().find_map(|group| group.outside_address_of(inside))
    }

    /// Warnings about brokers that clients of the outside port cannot use.
    pub(crate) fn outside_warnings(&self) -> Vec<String> {
        let lacks_address = |group: &Group| group.members.values().any(|member| member.outside_address.is_none());
        let lacking = self.brokers.iter().filter(|(_, group)| lacks_address(group));
        let lacking = Vec::from_iter(lacking.map(|(name, _)| &**name));
        let mut warnings = Vec::new();
        if !lacking.is_empty() {
            warnings
                .push(format!("it has an outside port, but members of {} have no outsideAddress", lacking.join(", ")));
        }
        for (address, groups) in self.outside_claims().into_iter().filter(|(_, groups)| groups.len() > 1) {
            let groups = Vec::from_iter(groups).join(", ");
            warnings
                .push(format!("{groups} have the same outsideAddress {address}, so routes give it for none of them"));
        }
        warnings
    }

    fn outside_claims(&self) -> Claims<'_> {
        let mut claims = Claims::new();
        for (name, group) in &self.brokers {
            for address in group.outside_addresses() {
                claims.entry(address).or_default().insert(name);
            }
        }
        claims
    }

    /// Returns the group if it has outside addresses, and no other group claims one of them: a shared address would
    /// send its messages to the other group. Any other group keeps its inside addresses in the route, since producers
    /// would move their keys if its queues were left out.
    fn open_to_outside(&self, name: &str, claims: &Claims<'_>) -> Option<&Group> {
        let group = self.brokers.get(name).filter(|group| group.outside_addresses().next().is_some())?;
        group.outside_addresses().all(|address| claims[address].len() == 1).then_some(group)
    }
}

impl Group {
    fn outside_addresses(&self) -> impl Iterator<Item = &str> {
        self.members.values().filter_map(|member| member.outside_address.as_deref())
    }

    fn outside_address_of(&self, inside: &str) -> Option<&str> {
        self.members.values().find(|member| member.address == inside)?.outside_address.as_deref()
    }

    fn shared_outside_address(&self) -> Option<&str> {
        let mut addresses = self.outside_addresses();
        let first = addresses.next()?;
        addresses.all(|other| other == first).then_some(first)
    }

    /// Lists each outside address once, and leaves out the slaves that have none.
    fn show_outside(&self, broker: &mut BrokerData) {
        let relay = if self.epoch.is_some() { self.outside_addresses().next() } else { None };
        let mut listed = BTreeSet::new();
        broker.broker_addrs.retain(|id, address| {
            let is_master = *id == MASTER_ID;
            let fallback = if is_master { relay } else { None };
            let Some(outside) = self.outside_address_of(address).or(fallback) else {
                return is_master;
            };
            outside.clone_into(address);
            listed.insert(outside)
        });
    }
}

#[cfg(test)]
mod tests {
    use super::super::registration::{NAME_BYTES_MAX, RegisterError};
    use super::super::service_addresses::tests::{Declared, group, in_words, lose, register};
    use super::*;

    fn member(has_failover: bool, address: &str) -> Declared<'_> {
        Declared { has_failover, outside_address: Some(address).filter(|it| !it.is_empty()), ..Declared::default() }
    }

    fn shown(table: &RouteTable) -> String {
        let mut route = table.route("T", None).unwrap();
        table.show_outside_route("T", &mut route);
        in_words(&route)
    }

    #[test]
    fn each_member_is_shown_at_its_outside_address() {
        for (has_failover, addresses, expected) in [
            (true, ["x", "y", "z"], "a 6 {0: x, 1: y, 2: z}"),
            (true, ["", "y", "z"], "a 6 {0: y, 2: z}"),
            (false, ["x", "", "z"], "a 6 {0: x, 2: z}"),
            (false, ["", "y", "z"], "a 6 {0: h0, 1: y, 2: z}"),
            (false, ["", "", ""], "a 6 {0: h0, 1: h1, 2: h2}"),
        ] {
            let table = group(&addresses.map(|address| member(has_failover, address)));
            assert_eq!(shown(&table), expected);
            assert_eq!(table.outside_warnings().len(), usize::from(addresses.contains(&"")));
        }
    }

    #[test]
    fn a_shared_address_stays_during_an_election() {
        let mut table = group(&[member(true, "lb"); 3]);
        assert_eq!(shown(&table), "a 6 {0: lb}");
        lose(&mut table, 0);
        assert_eq!(shown(&table), "a 6 {0: lb}");
        register(&mut table, 1, ("a", 1), member(true, "lb")).unwrap();
        assert_eq!(shown(&table), "a 6 {0: lb}");
        assert_eq!(table.outside_cluster_info().broker_addr_table["a"].broker_addrs, [(1, "lb".to_owned())].into());
    }

    #[test]
    fn an_address_of_two_groups_is_given_for_neither() {
        let mut table = group(&[member(true, "lb")]);
        register(&mut table, 5, ("b", 0), member(true, "lb")).unwrap();
        assert_eq!(shown(&table), "a 6 {0: h0}, b 6 {0: h5}");
        assert!(table.outside_warnings()[0].starts_with("a, b have the same outsideAddress lb"));
    }

    #[test]
    fn without_failover_a_shared_address_takes_no_sends_while_the_master_is_gone() {
        let mut table = group(&[member(false, "lb"); 2]);
        lose(&mut table, 0);
        register(&mut table, 1, ("a", 1), member(false, "lb")).unwrap();
        assert_eq!(shown(&table), "a 4 {1: lb}");
    }

    #[test]
    fn an_outside_address_is_bounded() {
        let long = "x".repeat(NAME_BYTES_MAX + 1);
        let refused = register(&mut group(&[]), 0, ("a", 0), member(true, &long));
        assert_eq!(refused, Err(RegisterError::IllegalName("outsideAddress")));
    }
}
