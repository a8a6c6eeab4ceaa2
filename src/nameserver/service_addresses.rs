//! Puts a replica group's service address, such as a load balancer's, into routes, so that they stay valid when the
//! master changes.

use std::collections::BTreeMap;

use super::brokers::{Group, MASTER_ID};
use super::{Registration, RouteTable};
use crate::proto::body::TopicRouteData;

impl RouteTable {
    /// Turns a route with the brokers' own addresses into one for clients.
    ///
    /// | group | id 0 | slaves |
    /// | --- | --- | --- |
    /// | with failover | the service address, also without a master | left out: clients would wait for a silent one at each heartbeat |
    /// | without | the service address, while there is a master | stay: consumers read there when the master is gone |
    ///
    /// An address that several groups claim is given for none of them. It would lead one group's messages to the other.
    pub(super) fn show_service_addresses(&self, route: &mut TopicRouteData) {
        let mut claims = None;
        for broker in &mut route.broker_datas {
            let Some(group) = self.brokers.get(broker.broker_name.as_str()) else { continue };
            let Some(address) = group.service_address() else { continue };
            if claims.get_or_insert_with(|| self.claims())[address] > 1 {
                crate::sometimes!("two replica groups had the same service address");
                continue;
            }
            if group.epoch.is_some() {
                broker.broker_addrs.clear();
            } else if !group.members.contains_key(&MASTER_ID) {
                continue;
            }
            broker.broker_addrs.insert(MASTER_ID, address.to_owned());
        }
    }

    /// The number of groups that have each service address.
    fn claims(&self) -> BTreeMap<&str, usize> {
        let mut claims = BTreeMap::new();
        for address in self.brokers.values().filter_map(Group::service_address) {
            *claims.entry(address).or_default() += 1;
        }
        claims
    }

    /// Logs what is wrong with a service address, when a broker first registers it.
    pub(super) fn warn_of_conflicts(&self, new: &Registration<'_>, service_address: &str) {
        let members = || self.brokers.get(new.broker).into_iter().flat_map(|group| group.members.values());
        if members().any(|it| it.address == new.address && it.service_address.as_deref() == Some(service_address)) {
            return;
        }
        let mut of_others = members().filter(|it| it.address != new.address).flat_map(|it| &it.service_address);
        if let Some(other) = of_others.find(|other| *other != service_address) {
            tracing::warn!(
                broker = new.broker,
                service_address,
                other,
                "the members of a group differ in serviceAddress, and routes give the master's; give all the same"
            );
        }
        let mut groups = self.brokers.iter().filter(|(name, _)| &***name != new.broker);
        if let Some((other, _)) = groups.find(|(_, group)| group.service_address() == Some(service_address)) {
            tracing::warn!(
                broker = new.broker,
                other = &**other,
                service_address,
                "two groups have the same serviceAddress, so routes give it for neither; give each its own"
            );
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::super::Queues;
    use super::super::registration::RegisterError;
    use super::*;
    use crate::env::{ConnectionId, Millis};

    /// The fields of a registration that these tests vary.
    #[derive(Clone, Copy, Default)]
    pub(in crate::nameserver) struct Declared<'a> {
        pub has_failover: bool,
        pub service_address: Option<&'a str>,
        pub outside_address: Option<&'a str>,
    }

    const ELECTED: Declared<'_> = Declared { has_failover: true, service_address: Some("lb"), outside_address: None };
    const BY_HAND: Declared<'_> = Declared { has_failover: false, ..ELECTED };
    const UNSET: Declared<'_> = Declared { service_address: None, ..ELECTED };

    /// Process `n` has the address `hN` and the connection `n`.
    pub(in crate::nameserver) fn register(
        table: &mut RouteTable,
        n: u64,
        place: (&str, i64),
        declared: Declared<'_>,
    ) -> Result<(), RegisterError> {
        register_part(table, n, place, declared, true)
    }

    fn register_part(
        table: &mut RouteTable,
        n: u64,
        place: (&str, i64),
        declared: Declared<'_>,
        complete: bool,
    ) -> Result<(), RegisterError> {
        let queues = Queues { read: 4, write: 4, perm: 6, system_flag: 0 };
        let new = Registration {
            cluster: "c",
            broker: place.0,
            broker_id: place.1,
            address: &format!("h{n}"),
            acting_master: Some(false),
            topics: &[("T", queues), ("U", queues)],
            complete,
            has_failover: declared.has_failover,
            service_address: declared.service_address,
            outside_address: declared.outside_address,
            ..Registration::default()
        };
        table.register(Millis(0), ConnectionId(n), &new, &mut Vec::new()).map(drop)
    }

    /// Group `a`, whose master is process 0.
    pub(in crate::nameserver) fn group(members: &[Declared<'_>]) -> RouteTable {
        let mut table = RouteTable::new(Default::default());
        for (n, declared) in (0..).zip(members) {
            register(&mut table, n, ("a", n as i64), *declared).unwrap();
        }
        table
    }

    pub(in crate::nameserver) fn lose(table: &mut RouteTable, n: u64) {
        table.connection_closed(ConnectionId(n), &mut Vec::new());
    }

    /// Each group with its permission and addresses, as a client of a NameServer with `standbyRoutes` sees them.
    fn shown(table: &RouteTable) -> String {
        let mut route = table.route("T", None).unwrap();
        table.show_service_addresses(&mut route);
        table.add_standbys("T", &mut route);
        in_words(&route)
    }

    pub(in crate::nameserver) fn in_words(route: &TopicRouteData) -> String {
        let groups = route.broker_datas.iter().zip(&route.queue_datas);
        let groups = groups.map(|(it, queues)| format!("{} {} {:?}", it.broker_name, queues.perm, it.broker_addrs));
        groups.collect::<Vec<_>>().join(", ").replace('"', "")
    }

    #[test]
    fn a_forgotten_master_has_to_bring_its_whole_table() {
        let mut table = group(&[UNSET; 2]);
        assert_eq!(register_part(&mut table, 0, ("a", 0), UNSET, false), Ok(()));
        lose(&mut table, 0);
        assert_eq!(register_part(&mut table, 0, ("a", 0), UNSET, false), Err(RegisterError::SingleTopicFirst));
        assert_eq!(register(&mut table, 0, ("a", 0), UNSET), Ok(()));
    }

    #[test]
    fn a_route_does_not_change_during_an_election() {
        let mut table = group(&[ELECTED; 3]);
        assert_eq!(shown(&table), "a 6 {0: lb}");
        assert_eq!(table.cluster_info().broker_addr_table["a"].broker_addrs[&0], "h0");
        lose(&mut table, 0);
        assert_eq!(shown(&table), "a 6 {0: lb}");
        register(&mut table, 1, ("a", 1), ELECTED).unwrap();
        assert_eq!(shown(&table), "a 6 {0: lb}");
        register(&mut table, 2, ("a", 0), ELECTED).unwrap();
        assert_eq!(shown(&table), "a 6 {0: lb}");
    }

    #[test]
    fn a_nameserver_that_knows_only_a_slave_gives_the_whole_route() {
        let mut table = group(&[]);
        register(&mut table, 2, ("a", 2), ELECTED).unwrap();
        assert_eq!(shown(&table), "a 6 {0: lb}");
    }

    #[test]
    fn without_failover_consumers_still_find_the_slaves() {
        let mut table = group(&[BY_HAND; 2]);
        assert_eq!(shown(&table), "a 6 {0: lb, 1: h1}");
        lose(&mut table, 0);
        register(&mut table, 1, ("a", 1), BY_HAND).unwrap();
        assert_eq!(shown(&table), "a 4 {1: h1}");
    }

    #[test]
    fn the_master_decides_between_members_that_have_an_address() {
        let other = Declared { service_address: Some("other"), ..ELECTED };
        assert_eq!(shown(&group(&[other, ELECTED])), "a 6 {0: other}");
        let mut table = group(&[UNSET, UNSET, ELECTED]);
        assert_eq!(shown(&table), "a 6 {0: lb}");
        register(&mut table, 2, ("a", 2), UNSET).unwrap();
        assert_eq!(shown(&table), "a 6 {0: h0, 1: h1, 2: h2}, a@standby 2 {0: h1}");
    }

    #[test]
    fn each_group_needs_an_address_of_its_own() {
        let mut table = group(&[ELECTED]);
        register(&mut table, 5, ("b", 0), ELECTED).unwrap();
        assert_eq!(shown(&table), "a 6 {0: h0}, b 6 {0: h5}");
        register(&mut table, 5, ("b", 0), Declared { service_address: Some("other"), ..ELECTED }).unwrap();
        assert_eq!(shown(&table), "a 6 {0: lb}, b 6 {0: other}");
        let long = "x".repeat(2_000);
        let endless = Declared { service_address: Some(&long), ..ELECTED };
        assert_eq!(register(&mut table, 5, ("b", 0), endless), Err(RegisterError::IllegalName("serviceAddress")));
    }
}
