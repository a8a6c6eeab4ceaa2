//! The state of the simulated network: all hosts, links and connections.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, Weak};
use std::task::Waker;
use std::time::Duration;

use parking_lot::{Mutex, MutexGuard};

use super::connection::{Connection, Connections, Segment, Socket};
use super::faults::{HostFaults, PortFilter};
use super::frames::Rules;
use super::link::{Link, LinkSettings, LinkState};
use super::names::NameFaults;
use crate::agenda::Agenda;
use crate::random::Stream;
use crate::trace::{Trace, What};
use crate::world::NodeId;

/// The first ephemeral port.
const FIRST_FREE_PORT: u16 = 32_768;
/// A listening port.
pub(super) struct Port {
    pub(super) address: SocketAddr,
    /// The accept queue: the ids of established connections that the program has not accepted yet.
    pub(super) queue: VecDeque<u64>,
    pub(super) waker: Option<Waker>,
}

/// A machine as the network sees it.
pub(super) struct Host {
    pub(super) name: String,
    pub(super) ip: Ipv4Addr,
    pub(super) powered: bool,
    pub(super) ports: BTreeMap<u16, Port>,
    pub(super) faults: HostFaults,
    next_port: u16,
}

pub(super) struct Inner {
    pub(super) hosts: BTreeMap<NodeId, Host>,
    pub(super) links: BTreeMap<(NodeId, NodeId), Link>,
    pub(super) connections: Connections,
    pub(super) rules: Rules,
    pub(super) names: NameFaults,
    pub(super) filters: BTreeSet<PortFilter>,
    /// The links that lose large packets, each from one node to another.
    pub(super) narrow_links: BTreeSet<(NodeId, NodeId)>,
    /// The ports whose connections carry no remoting frames, and are exempt from frame rules.
    pub(super) unframed_ports: Vec<u16>,
    /// The machines at a second site, each with its link to the first.
    pub(super) distant: BTreeMap<NodeId, LinkSettings>,
}

/// The network of one simulation.
pub struct Network {
    pub(super) agenda: Arc<Agenda>,
    pub(super) trace: Arc<Trace>,
    pub(super) me: Weak<Network>,
    seed: u64,
    settings: Option<LinkSettings>,
    inner: Mutex<Inner>,
}

impl Network {
    /// Creates a network without hosts. All links get `settings`. With `None`, each link gets random ones.
    pub fn new(seed: u64, settings: Option<LinkSettings>, agenda: Arc<Agenda>, trace: Arc<Trace>) -> Arc<Network> {
        let inner = Inner {
            hosts: BTreeMap::new(),
            links: BTreeMap::new(),
            connections: Connections::default(),
            rules: Rules::new(Stream::new(seed, "frame rules")),
            names: NameFaults::default(),
            filters: BTreeSet::new(),
            narrow_links: BTreeSet::new(),
            unframed_ports: Vec::new(),
            distant: BTreeMap::new(),
        };
        Arc::new_cyclic(|me| Network { agenda, trace, me: me.clone(), seed, settings, inner: Mutex::new(inner) })
    }

    /// Adds a machine, and returns its IP address. Other machines can also reach it by `name`.
    pub fn add_host(&self, node: NodeId, name: &str) -> Ipv4Addr {
        let ip = Ipv4Addr::new(10, 0, (node.0 >> 8) as u8, node.0 as u8);
        let host = Host {
            name: name.to_owned(),
            ip,
            powered: true,
            ports: BTreeMap::new(),
            faults: HostFaults::default(),
            next_port: FIRST_FREE_PORT,
        };
        self.lock().hosts.insert(node, host);
        ip
    }

    /// Opens, cuts or clogs one direction between two nodes.
    pub fn set_link(&self, from: NodeId, to: NodeId, state: LinkState) {
        self.set_link_because(from, to, state, None);
    }

    /// Like [`Network::set_link`], and records the kind of fault that is the cause.
    pub fn set_link_because(&self, from: NodeId, to: NodeId, state: LinkState, cause: Option<&'static str>) {
        self.trace.note(from, What::Link, &[u64::from(to.0)], &format!("{state:?}"));
        let mut inner = self.lock();
        let link = self.link(&mut inner, from, to);
        link.state = state;
        link.cause = cause;
        for way in std::mem::take(&mut link.held) {
            self.schedule_first(&mut inner, way, self.agenda.now());
        }
    }

    /// Sets the latency, loss and bandwidth of one direction between two nodes.
    pub fn set_link_settings(&self, from: NodeId, to: NodeId, settings: LinkSettings) {
        let mut inner = self.lock();
        self.link(&mut inner, from, to).settings = settings;
    }

    /// Moves a machine to a second site behind such a link, or with `None` back. Machines at the first site cannot open
    /// a connection to it. No healing changes that.
    pub(crate) fn set_distant(&self, node: NodeId, link: Option<LinkSettings>) {
        let mut inner = self.lock();
        match link {
            Some(link) => inner.distant.insert(node, link),
            None => inner.distant.remove(&node),
        };
        let pairs = Vec::from_iter(inner.links.keys().copied().filter(|(from, to)| (*from == node) != (*to == node)));
        for (from, to) in pairs {
            let settings = inner.link_between_sites(from, to).or(self.settings).unwrap_or(LinkSettings::LAN);
            let link = self.link(&mut inner, from, to);
            (link.settings, link.healthy) = (settings, settings);
        }
    }

    /// How many sockets a node's process still holds although the peer has closed them or they have failed.
    pub fn dead_sockets(&self, node: NodeId) -> usize {
        let inner = self.lock();
        let ends = inner.connections.ends();
        ends.filter(|end| end.node == node && end.socket.is_held() && (end.ended || end.socket != Socket::Open)).count()
    }

    /// Counts the server's open connections at `port` on which it has sent more than `bytes` without ever blocking on a
    /// full window.
    pub(crate) fn unhindered_connections(&self, server: NodeId, port: u16, bytes: u64) -> usize {
        let is_unhindered = |connection: &&Connection| {
            let end = &connection.ends[1];
            let way = &connection.ways[1];
            let is_served = end.node == server && end.address.port() == port && end.socket == Socket::Open;
            is_served && way.sent > bytes && !way.was_full
        };
        let inner = self.lock();
        inner.connections.ids().filter_map(|id| inner.connections.get(id)).filter(is_unhindered).count()
    }

    /// Cuts two nodes off from each other.
    pub fn cut(&self, a: NodeId, b: NodeId) {
        self.set_link(a, b, LinkState::Cut);
        self.set_link(b, a, LinkState::Cut);
    }

    /// Switches every existing link to another random stream, which `number` selects.
    pub fn branch(&self, number: u64) {
        for ((from, to), link) in &mut self.lock().links {
            link.branch(Stream::new(self.seed ^ number, &format!("link {} {} branch", from.0, to.0)));
        }
    }

    /// Closes the connections and listeners of a node's process, as its kernel does when the process dies.
    pub fn kill(&self, node: NodeId) {
        let mut inner = self.lock();
        for id in inner.connections.ids() {
            for end in 0..2 {
                if inner.connections.get(id).is_some_and(|connection| connection.ends[end].node == node) {
                    self.close(&mut inner, id, end);
                }
            }
        }
        if let Some(host) = inner.hosts.get_mut(&node) {
            host.ports.clear();
        }
    }

    /// Cuts a machine's power. Its sockets vanish without a FIN or a reset.
    pub fn power_off(&self, node: NodeId) {
        let mut inner = self.lock();
        for (_, connection) in inner.connections.iter_mut() {
            for end in connection.ends.iter_mut().filter(|end| end.node == node) {
                end.socket = Socket::Vanished;
                end.input.clear();
            }
        }
        inner.connections.ids().for_each(|id| inner.connections.reap(id));
        if let Some(host) = inner.hosts.get_mut(&node) {
            host.ports.clear();
            host.powered = false;
        }
    }

    /// Powers a machine on again. No program listens on it yet.
    pub fn power_on(&self, node: NodeId) {
        if let Some(host) = self.lock().hosts.get_mut(&node) {
            host.powered = true;
        }
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Inner> {
        self.inner.lock()
    }

    /// The link between two nodes, made on first use.
    pub(super) fn link<'a>(&self, inner: &'a mut Inner, from: NodeId, to: NodeId) -> &'a mut Link {
        let between_sites = inner.link_between_sites(from, to);
        inner.links.entry((from, to)).or_insert_with(|| {
            let mut random = Stream::new(self.seed, &format!("link {} {}", from.0, to.0));
            let settings = match between_sites.or(self.settings) {
                _ if from == to => LinkSettings::LOOPBACK,
                Some(settings) => settings,
                None => LinkSettings::draw(&mut random),
            };
            Link::new(settings, random)
        })
    }

    /// The time one small packet takes from one node to another.
    pub(super) fn packet(&self, from: NodeId, to: NodeId) -> Duration {
        let mut inner = self.lock();
        self.link(&mut inner, from, to).latency()
    }

    /// Sends a FIN after all bytes that were written.
    pub(super) fn shut(&self, inner: &mut Inner, id: u64, end: usize) {
        let Some(connection) = inner.connections.get(id) else { return };
        if connection.ways[end].shut {
            return;
        }
        let from = connection.ends[end].node;
        let to = connection.ends[1 - end].node;
        let held = connection_rest(inner, id, end);
        if !held.is_empty() {
            self.send(inner, (id, end), &held);
        }
        let arrival = self.link(inner, from, to).arrival(self.agenda.now(), 0);
        let Some(connection) = inner.connections.get_mut(id) else { return };
        connection.ways[end].shut = true;
        connection.ways[end].push(arrival, Segment::Fin);
        self.started(inner, (id, end));
    }

    /// Closes one end of a connection. With unread bytes, the peer gets a reset instead of a FIN, as in Linux.
    pub(super) fn close(&self, inner: &mut Inner, id: u64, end: usize) {
        let Some(connection) = inner.connections.get_mut(id) else { return };
        if !connection.ends[end].input.is_empty() {
            self.abort(inner, id, end);
        }
        let Some(connection) = inner.connections.get_mut(id) else { return };
        let before = std::mem::replace(&mut connection.ends[end].socket, Socket::Closed);
        match before {
            Socket::Open => self.shut(inner, id, end),
            Socket::Failed(_) | Socket::Closed => {}
            Socket::Vanished => connection.ends[end].socket = Socket::Vanished,
        }
        inner.connections.reap(id);
    }

    /// Closes an open socket with a reset. The segments that have not arrived are discarded.
    pub(super) fn abort(&self, inner: &mut Inner, id: u64, end: usize) {
        let Some(connection) = inner.connections.get_mut(id) else { return };
        if connection.ends[end].socket == Socket::Open {
            connection.ends[end].socket = Socket::Closed;
            connection.ends[end].input.clear();
            connection.ways[end].segments.clear();
            connection.ways[end].shut = true;
            self.send_reset(inner, id, end);
        }
    }
}

/// Takes the bytes of an incomplete frame that were buffered for the frame rules.
fn connection_rest(inner: &mut Inner, id: u64, end: usize) -> Vec<u8> {
    inner.connections.get_mut(id).map(|connection| connection.ways[end].cutter.rest()).unwrap_or_default()
}

impl Inner {
    /// `None` if both machines are at one site.
    fn link_between_sites(&self, from: NodeId, to: NodeId) -> Option<LinkSettings> {
        self.distant.get(&from).xor(self.distant.get(&to)).copied()
    }

    /// Allocates an ephemeral port on which nothing listens.
    pub(super) fn free_port(&mut self, node: NodeId) -> io::Result<u16> {
        let host = self.hosts.get_mut(&node).ok_or(io::ErrorKind::NotConnected)?;
        loop {
            let port = host.next_port;
            host.next_port = if port == u16::MAX { FIRST_FREE_PORT } else { port + 1 };
            if !host.ports.contains_key(&port) {
                return Ok(port);
            }
        }
    }

    /// Resolves `host:port` on `node` to a socket address, and to the machine that has this address, if any.
    pub(super) fn resolve(&self, node: NodeId, text: &str) -> io::Result<(SocketAddr, Option<NodeId>)> {
        let unknown = || io::Error::new(io::ErrorKind::NotFound, format!("no address for {text}"));
        let (host, port) = text.rsplit_once(':').ok_or_else(unknown)?;
        let port: u16 = port.parse().map_err(|_| unknown())?;
        if let Ok(ip) = host.trim_matches(['[', ']']).parse::<IpAddr>() {
            let owner = if ip.is_loopback() || ip.is_unspecified() {
                Some(node)
            } else {
                self.hosts.iter().find(|(_, host)| IpAddr::V4(host.ip) == ip).map(|(node, _)| *node)
            };
            return Ok((SocketAddr::new(ip, port), owner));
        }
        let (ip, owner) = self.look_up(node, host)?;
        Ok((SocketAddr::new(ip, port), Some(owner)))
    }

    /// The listener on `node` that accepts connections to `address`, if there is one.
    pub(super) fn port(&mut self, node: NodeId, address: SocketAddr) -> Option<&mut Port> {
        let port = self.hosts.get_mut(&node)?.ports.get_mut(&address.port())?;
        let bound = port.address.ip();
        (bound.is_unspecified() || bound == address.ip()).then_some(port)
    }

    pub(super) fn is_powered(&self, node: NodeId) -> bool {
        self.hosts.get(&node).is_some_and(|host| host.powered)
    }
}
