//! Injects and heals faults of hosts, links, connections and frames.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use super::connection::{Segment, Socket, WINDOW, WayId};
use super::frames::{FrameFault, FrameRule, Piece};
use super::link::{LinkSettings, LinkState};
use super::names::NameFaults;
use super::network::{Inner, Network};
use crate::marks;
use crate::trace::{What, tap};
use crate::world::NodeId;

/// The default accept backlog of a port. Further SYNs are dropped.
const BACKLOG: usize = 128;

/// How a firewall blocks new connections to a port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Barred {
    /// The firewall responds with a reset.
    Refused,
    /// The firewall drops the SYN.
    Silent,
}

/// A firewall rule that drops one direction of the connections from one machine to one port of another, including
/// established ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PortFilter {
    pub client: NodeId,
    pub server: NodeId,
    pub port: u16,
    /// Whether the server's packets are dropped. Otherwise the client's are.
    pub drops_responses: bool,
}

/// The active network faults of one machine.
pub(super) struct HostFaults {
    /// The ports at which a firewall blocks new connections.
    pub(super) barred: BTreeMap<u16, Barred>,
    /// Whether name resolution fails on this machine.
    pub(super) no_names: bool,
    /// The limit of open connections for the machine's process.
    pub(super) sockets_max: usize,
    /// The accept backlog of each port.
    pub(super) backlog: usize,
    /// The receive window of the machine's connections, in bytes.
    pub(super) window: u64,
}

impl Default for HostFaults {
    fn default() -> HostFaults {
        HostFaults {
            barred: BTreeMap::new(),
            no_names: false,
            sockets_max: usize::MAX,
            backlog: BACKLOG,
            window: WINDOW,
        }
    }
}

impl Network {
    /// Ends all network faults: of links, ports, frames and name resolution. Connections that broke stay broken.
    pub fn heal(&self) {
        let nodes: BTreeSet<NodeId> = self.lock().hosts.keys().copied().collect();
        self.lock().rules.clear();
        self.lock().filters.clear();
        self.lock().narrow_links.clear();
        self.lock().names = NameFaults::default();
        self.heal_among(&nodes);
    }

    /// Like [`Network::heal`], but only for the machines in `core` and the links between them. Rules for frames stay in
    /// force.
    pub fn heal_among(&self, core: &BTreeSet<NodeId>) {
        let links: Vec<_> = {
            let mut inner = self.lock();
            for (_, host) in inner.hosts.iter_mut().filter(|(node, _)| core.contains(node)) {
                host.faults = HostFaults::default();
            }
            for (_, connection) in inner.connections.iter_mut() {
                for way in 0..2 {
                    if core.contains(&connection.ends[1 - way].node) {
                        connection.ways[way].window = 0;
                        if let Some(writer) = connection.ends[way].writer.take() {
                            writer.wake();
                        }
                    }
                }
            }
            let inside = |(from, to): &(NodeId, NodeId)| core.contains(from) && core.contains(to);
            for (_, link) in inner.links.iter_mut().filter(|(pair, _)| inside(pair)) {
                link.settings = link.healthy;
                link.degraded = None;
            }
            inner.links.iter().filter(|(pair, link)| inside(pair) && !link.is_open()).map(|(pair, _)| *pair).collect()
        };
        for (from, to) in links {
            self.set_link(from, to, LinkState::Open);
        }
    }

    /// Adds a rule that drops, delays, duplicates or corrupts frames, until [`Network::heal`].
    pub fn add_frame_rule(&self, rule: FrameRule) {
        let node = rule.from.or(rule.to).unwrap_or(NodeId::WORLD);
        self.trace.note(node, What::FrameRule, &[u64::from(rule.left)], &rule.to_string());
        self.lock().rules.add(rule);
    }

    /// Exempts the connections to this port from frame rules. Their bytes are not remoting frames, so a rule would
    /// stall them.
    pub(crate) fn exempt_from_frame_rules(&self, port: u16) {
        self.lock().unframed_ports.push(port);
    }

    /// Removes a rule that [`Network::add_frame_rule`] added.
    pub fn remove_frame_rule(&self, rule: &FrameRule) {
        self.lock().rules.remove(rule);
    }

    /// Degrades one direction of a link with these settings, on behalf of the named kind of fault. `None` restores its
    /// original settings.
    pub fn degrade(&self, from: NodeId, to: NodeId, change: Option<(LinkSettings, &'static str)>) {
        let mut inner = self.lock();
        let link = self.link(&mut inner, from, to);
        (link.settings, link.degraded) = match change {
            Some((settings, kind)) => (settings, Some(kind)),
            None => (link.healthy, None),
        };
        self.trace.note(from, What::LinkQuality, &[u64::from(to.0)], link.degraded.unwrap_or("healthy"));
    }

    /// The original settings of one direction of a link, without any fault.
    pub fn healthy_link(&self, from: NodeId, to: NodeId) -> LinkSettings {
        let mut inner = self.lock();
        self.link(&mut inner, from, to).healthy
    }

    /// Blocks new connections to a port, as a firewall does. `None` unblocks it.
    pub fn bar_port(&self, node: NodeId, port: u16, barred: Option<Barred>) {
        let state = match barred {
            Some(Barred::Refused) => "refuses connections",
            Some(Barred::Silent) => "ignores connections",
            None => "open",
        };
        self.trace.note(node, What::PortBarred, &[u64::from(port)], state);
        if let Some(host) = self.lock().hosts.get_mut(&node) {
            host.faults.barred.remove(&port);
            host.faults.barred.extend(barred.map(|barred| (port, barred)));
        }
    }

    /// Adds a firewall rule, which lasts until [`Network::heal`].
    pub(crate) fn add_filter(&self, filter: PortFilter) {
        let direction = if filter.drops_responses { "responses" } else { "requests" };
        self.trace.note(filter.client, What::PortFiltered, &[filter.server.0.into(), filter.port.into()], direction);
        self.lock().filters.insert(filter);
    }

    /// Makes a link lose its large packets, as a wrong MTU does, until [`Network::heal`].
    pub(crate) fn lose_large_packets(&self, from: NodeId, to: NodeId) {
        self.trace.note(from, What::LargePacketsLost, &[to.0.into()], "");
        self.lock().narrow_links.insert((from, to));
    }

    /// Makes name resolution fail on `node`, or work again. IP addresses are not affected.
    pub fn fail_names(&self, node: NodeId, failing: bool) {
        self.trace.note(node, What::NamesFail, &[u64::from(failing)], "");
        if let Some(host) = self.lock().hosts.get_mut(&node) {
            host.faults.no_names = failing;
        }
    }

    /// Limits the process on `node` to `most` connections. Further ones fail with "too many open files".
    pub fn limit_sockets(&self, node: NodeId, most: usize) {
        self.trace.note(node, What::SocketsLimited, &[most as u64], "");
        if let Some(host) = self.lock().hosts.get_mut(&node) {
            host.faults.sockets_max = most;
        }
    }

    /// Limits the accept backlog on `node`, beyond which SYNs are dropped. `None` restores the default.
    pub fn limit_backlog(&self, node: NodeId, most: Option<usize>) {
        let most = most.unwrap_or(BACKLOG);
        self.trace.note(node, What::BacklogLimited, &[most as u64], "");
        if let Some(host) = self.lock().hosts.get_mut(&node) {
            host.faults.backlog = most;
        }
    }

    /// Limits the receive window of `node`, so that writes to it block early. `None` restores the default.
    pub fn limit_window(&self, node: NodeId, bytes: Option<u64>) {
        let bytes = bytes.unwrap_or(WINDOW).max(1);
        self.trace.note(node, What::WindowLimited, &[bytes], "");
        let mut inner = self.lock();
        if let Some(host) = inner.hosts.get_mut(&node) {
            host.faults.window = bytes;
        }
        for (_, connection) in inner.connections.iter_mut() {
            for way in 0..2 {
                if connection.ends[1 - way].node == node {
                    connection.ways[way].window = bytes;
                    if let Some(writer) = connection.ends[way].writer.take() {
                        writer.wake();
                    }
                }
            }
        }
    }

    /// Silently drops the connections between two machines, as a NAT that loses its state does. No packet passes any
    /// more, and neither side is notified. Returns the number of connections.
    pub fn forget_connections(&self, a: NodeId, b: NodeId) -> usize {
        let mut inner = self.lock();
        let mut count = 0;
        for (_, connection) in inner.connections.iter_mut().filter(|(_, connection)| connection.is_between(a, b)) {
            connection.forgotten = true;
            count += 1;
        }
        self.trace.note(a, What::NetForgotten, &[u64::from(b.0), count as u64], "");
        count
    }

    /// Resets the connections between two machines at both ends, as a middlebox may. Returns the number of connections.
    pub fn reset_connections(&self, a: NodeId, b: NodeId) -> usize {
        let mut inner = self.lock();
        let mut ids = Vec::new();
        for (id, connection) in inner.connections.iter_mut().filter(|(_, connection)| connection.is_between(a, b)) {
            for end in 0..2 {
                connection.ends[end].fail(io::ErrorKind::ConnectionReset);
                connection.ways[end].segments.clear();
            }
            ids.push(id);
        }
        if !ids.is_empty() {
            marks::mattered("reset_connections");
        }
        self.trace.note(a, What::NetResetBoth, &[u64::from(b.0), ids.len() as u64], "");
        ids.iter().for_each(|id| inner.connections.reap(*id));
        ids.len()
    }

    /// Sends the bytes that a program wrote. While frame rules exist, the bytes are first split into frames and the
    /// rules are applied.
    pub(super) fn written(&self, inner: &mut Inner, id: WayId, bytes: &[u8]) {
        let hold = !inner.rules.is_empty();
        let Some(connection) = inner.connections.get_mut(id.0) else { return };
        let is_unframed = connection.ends.iter().any(|end| inner.unframed_ports.contains(&end.address.port()));
        if is_unframed || !hold && connection.ways[id.1].cutter.passes(bytes) {
            return self.send(inner, id, bytes);
        }
        let nodes = (connection.ends[id.1].node, connection.ends[1 - id.1].node);
        for piece in connection.ways[id.1].cutter.cut(bytes, hold) {
            match piece {
                Piece::Through(bytes) => self.send(inner, id, &bytes),
                Piece::Frame(frame) => self.send_frame(inner, id, nodes, frame),
            }
        }
    }

    fn send_frame(&self, inner: &mut Inner, id: WayId, nodes: (NodeId, NodeId), mut frame: Vec<u8>) {
        let Inner { rules, connections, .. } = inner;
        let Some(connection) = connections.get_mut(id.0) else { return };
        let [first, second] = &mut connection.ways;
        let (there, back) = if id.1 == 0 { (first, second) } else { (second, first) };
        let Some((fault, code, kind)) = rules.judge(nodes, &frame, &mut there.cutter, &mut back.cutter) else {
            return self.send(inner, id, &frame);
        };
        marks::mattered(kind);
        let numbers = [id.0, id.1 as u64, code as u64];
        tap::payload(&frame, 0);
        match fault {
            FrameFault::Drop => self.trace.note(nodes.0, What::FrameDropped, &numbers, ""),
            FrameFault::Delay(wait) => {
                self.trace.note(nodes.0, What::FrameDelayed, &numbers, "");
                self.send_later(wait, id, frame);
            }
            FrameFault::Duplicate(wait) => {
                self.trace.note(nodes.0, What::FrameDoubled, &numbers, "");
                self.send(inner, id, &frame);
                self.send_later(wait, id, frame);
            }
            FrameFault::Damage => {
                self.trace.note(nodes.0, What::FrameDamaged, &numbers, "");
                rules.corrupt(&mut frame);
                self.send(inner, id, &frame);
            }
        }
    }

    fn send_later(&self, wait: std::time::Duration, id: WayId, frame: Vec<u8>) {
        self.later(self.agenda.now() + wait, move |network, inner| network.send(inner, id, &frame));
    }

    /// Splits bytes into segments, and queues them behind those in flight.
    pub(super) fn send(&self, inner: &mut Inner, id: WayId, bytes: &[u8]) {
        let Some(connection) = inner.connections.get(id.0) else { return };
        if connection.ways[id.1].shut || connection.ends[id.1].socket != Socket::Open {
            return;
        }
        let from = connection.ends[id.1].node;
        let to = connection.ends[1 - id.1].node;
        let now = self.agenda.now();
        let mut rest = bytes;
        while !rest.is_empty() {
            let link = self.link(inner, from, to);
            let (segment, after) = rest.split_at(link.segment(rest.len()));
            let arrival = link.arrival(now, segment.len());
            rest = after;
            let Some(connection) = inner.connections.get_mut(id.0) else { return };
            connection.ways[id.1].push(arrival, Segment::Data(segment.to_vec()));
        }
        self.started(inner, id);
    }
}

impl Inner {
    /// Whether a [`PortFilter`] drops the packets in this direction of a connection.
    pub(super) fn is_filtered(&self, (id, way): WayId) -> bool {
        let Some([client, server]) = self.connections.get(id).map(|connection| &connection.ends) else { return false };
        let port = server.address.port();
        self.filters.contains(&PortFilter { client: client.node, server: server.node, port, drops_responses: way == 1 })
    }

    /// True if `more` further connections would put the process on `node` over its limit of sockets. Connections that
    /// wait for `accept` are included.
    pub(super) fn lacks_sockets(&self, node: NodeId, more: usize) -> bool {
        let Some(most) = self.hosts.get(&node).map(|host| host.faults.sockets_max) else { return false };
        if most == usize::MAX {
            return false;
        }
        let ends = self.connections.ends();
        ends.filter(|end| end.node == node && end.socket.is_held()).count() + more > most
    }

    /// The receive window for a host's new connections.
    pub(super) fn window(&self, node: NodeId) -> u64 {
        self.hosts.get(&node).map_or(WINDOW, |host| host.faults.window)
    }
}

impl super::connection::Connection {
    fn is_between(&self, a: NodeId, b: NodeId) -> bool {
        let nodes = [self.ends[0].node, self.ends[1].node];
        nodes == [a, b] || nodes == [b, a]
    }
}
