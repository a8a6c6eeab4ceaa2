//! The rows: each single cut of the production set-up. Where symmetry makes two equal, one is listed.
//!
//! Host 0 has the controllers' leader.

use crate::well_known::{BROKER_PORT, GRPC_PORT, NAMESERVER_PORT};

/// The port of the nodes' health checks.
pub(super) const CHECK_PORT: u16 = 5557;

/// What stands between the clients and the hosts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Front {
    /// With the rules of deploy/haproxy.cfg.
    HaProxy,
    /// The chart's Service: any host that is ready.
    Service,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Machine {
    Balancer,
    Host(usize),
}

/// Whose packets are dropped. With a port between two hosts: whose connections to that port of the other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ways {
    Both,
    FromFirst,
    FromSecond,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Row {
    pub front: Front,
    pub groups: usize,
    /// The host of the first group's master. That of each further group is on the next host.
    pub first_master: usize,
    pub link: (Machine, usize),
    pub ways: Ways,
    /// `None` for all.
    pub port: Option<u16>,
}

const ALL_WAYS: [Ways; 3] = [Ways::Both, Ways::FromFirst, Ways::FromSecond];

pub(super) fn client_port(group: usize) -> u16 {
    BROKER_PORT + 100 * group as u16
}

/// Seeds take the rows in steps of this size, so that a few seeds already play all kinds.
const STRIDE: usize = 37;

pub(super) fn row(seed: u64) -> Row {
    let rows = rows();
    rows[seed as usize % rows.len() * STRIDE % rows.len()]
}

/// A row behind HAProxy that is about all ports of its link.
pub(super) fn row_of_whole_link(seed: u64) -> Row {
    let rows = Vec::from_iter(rows().into_iter().filter(|row| row.front == Front::HaProxy && row.port.is_none()));
    rows[seed as usize % rows.len() * STRIDE % rows.len()]
}

fn rows() -> Vec<Row> {
    let mut rows = Vec::new();
    for groups in [1, 3] {
        rows.extend(of_balancer(groups));
        let member_ports = (0..groups).flat_map(|group| [client_port(group), client_port(group) + 1]);
        for port in [None, Some(NAMESERVER_PORT)].into_iter().chain(member_ports.map(Some)) {
            rows.extend(between_hosts(Front::HaProxy, groups, port));
        }
        // Behind a Service, slaves have clients too.
        rows.extend(between_hosts(Front::Service, groups, None).filter(|row| row.ways == Ways::Both));
        rows.extend(between_hosts(Front::Service, groups, Some(BROKER_PORT)).filter(|row| row.ways != Ways::Both));
    }
    rows
}

/// To the host of the first group's master, and to another.
fn of_balancer(groups: usize) -> Vec<Row> {
    let ports = [NAMESERVER_PORT, GRPC_PORT, CHECK_PORT].into_iter().chain((0..groups).map(client_port));
    // The balancer opens all these connections, so to drop both ways of one port is to drop its requests.
    let single = ports.flat_map(|port| [Ways::FromFirst, Ways::FromSecond].map(|ways| (Some(port), ways)));
    let cuts = ALL_WAYS.into_iter().map(|ways| (None, ways)).chain(single);
    let row = |host, port, ways| Row {
        front: Front::HaProxy,
        groups,
        first_master: 1,
        link: (Machine::Balancer, host),
        ways,
        port,
    };
    cuts.flat_map(|(port, ways)| [1, 0].map(|host| row(host, port, ways))).collect()
}

/// With the first master beside the leader, hosts 1 and 2 are alike.
fn between_hosts(front: Front, groups: usize, port: Option<u16>) -> impl Iterator<Item = Row> {
    let links = [(0, 0, 1), (0, 1, 2), (1, 0, 1), (1, 0, 2), (1, 1, 2)];
    let rows = links.into_iter().flat_map(move |(first_master, first, second)| {
        ALL_WAYS.map(|ways| Row { front, groups, first_master, link: (Machine::Host(first), second), ways, port })
    });
    rows.filter(|row| (row.first_master, row.link.0, row.ways) != (0, Machine::Host(1), Ways::FromSecond))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_full_stage_plays_every_row() {
        let count = super::rows().len();
        let played =
            std::collections::BTreeSet::from_iter((0..count as u64).map(|seed| format!("{:?}", super::row(seed))));
        assert_eq!(played.len(), count);
        let sweep = format!("sweep single_cut --seeds 0..{count} ");
        assert!(include_str!("../../../../.ci/full").contains(&sweep), ".ci/full needs `{sweep}`");
    }
}
