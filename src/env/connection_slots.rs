//! Shares the connection limit fairly, so that no user can lock the others out (INV-TEAM-1).
//!
//! Each client connection takes a slot. When none is free, a new connection waits in a small reserve as *provisional*,
//! until its first request identifies its user. It then [claims](ConnectionSlot::claim) a slot, which can evict the
//! newest connection of the party that holds the most.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Waker;

use futures::task::AtomicWaker;
use parking_lot::{Mutex, MutexGuard};

/// The owner that a connection is accounted to.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Party {
    /// The servers of the cluster.
    Cluster,
    User(Arc<str>),
    Address(IpAddr),
}

impl fmt::Display for Party {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Party::Cluster => out.write_str("the cluster's servers"),
            Party::User(name) => write!(out, "user `{name}`"),
            Party::Address(address) => write!(out, "address {address}"),
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct SlotBounds {
    /// The server's index, from [`ConnectionSlots::add_server`].
    pub server: usize,
    pub of_process: usize,
    pub provisional: usize,
}

/// The client connections of one process.
#[derive(Default)]
pub(crate) struct ConnectionSlots(Mutex<Table>);

#[derive(Default)]
struct Table {
    last_id: u64,
    all: BTreeMap<u64, Entry>,
    provisional: BTreeSet<u64>,
    /// The connections that hold a slot, by server and party.
    held: BTreeMap<(usize, Party), BTreeSet<u64>>,
    servers: Vec<Server>,
}

struct Server {
    in_use: usize,
    max: usize,
}

struct Entry {
    server: usize,
    party: Party,
    eviction: Arc<Eviction>,
}

#[derive(Default)]
struct Eviction {
    is_ordered: AtomicBool,
    waker: AtomicWaker,
}

/// One connection's slot.
#[derive(Clone)]
pub struct ConnectionSlot {
    slots: Arc<ConnectionSlots>,
    id: u64,
    bounds: SlotBounds,
    eviction: Arc<Eviction>,
}

/// How many slots of a process, or of one of its servers, are in use.
pub(crate) struct Occupancy {
    pub in_use: usize,
    pub max: usize,
    /// Whether `max` comes from the process's limit of open files, and not from a server's `sessionsMax`.
    pub is_process: bool,
    pub largest: (Party, usize),
}

impl fmt::Display for Occupancy {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Occupancy { in_use, max, largest: (party, held), .. } = self;
        let bound = if self.is_process { "ulimit -n" } else { "sessionsMax" };
        write!(out, "{in_use} of {max} connections are in use ({bound}), {held} of them by {party}")
    }
}

impl ConnectionSlots {
    /// Registers a server whose listeners share a limit of `max` connections, and returns its index.
    pub(crate) fn add_server(&self, max: usize) -> usize {
        let servers = &mut self.table().servers;
        servers.push(Server { in_use: 0, max });
        servers.len() - 1
    }

    /// Registers an accepted connection, and returns its slot and whether it is provisional. If the reserve is full,
    /// the address with the most provisional connections loses its oldest.
    pub(crate) fn enter(self: &Arc<Self>, address: IpAddr, bounds: SlotBounds) -> (ConnectionSlot, bool) {
        let mut table = self.table();
        table.last_id += 1;
        let id = table.last_id;
        let eviction = Arc::<Eviction>::default();
        let entry = Entry { server: bounds.server, party: Party::Address(address), eviction: Arc::clone(&eviction) };
        let is_provisional = !table.has_room(bounds);
        if is_provisional && table.provisional.len() >= bounds.provisional {
            table.evict_provisional();
        }
        table.insert(id, entry, is_provisional);
        (ConnectionSlot { slots: Arc::clone(self), id, bounds, eviction }, is_provisional)
    }

    /// A slot for a connection that this process opens for `party`, by the rule of [`ConnectionSlot::claim`].
    pub(crate) fn take(self: &Arc<Self>, party: Party, bounds: SlotBounds) -> Option<ConnectionSlot> {
        let mut table = self.table();
        // Count the party's slots at all servers, or it could evict its own incoming connections.
        let own = table.held.iter().filter(|((_, holder), _)| *holder == party).map(|(_, held)| held.len()).sum();
        if !table.has_room(bounds) && !table.make_room(bounds, own, false) {
            return None;
        }
        table.last_id += 1;
        let id = table.last_id;
        let eviction = Arc::<Eviction>::default();
        table.insert(id, Entry { server: bounds.server, party, eviction: Arc::clone(&eviction) }, false);
        Some(ConnectionSlot { slots: Arc::clone(self), id, bounds, eviction })
    }

    /// The occupancy of the first limit that is at least `percent` used: the process's, then each server's.
    pub(crate) fn occupancy(&self, of_process: usize, percent: usize) -> Option<Occupancy> {
        let table = self.table();
        let servers = table.servers.iter().enumerate().map(|(at, server)| (Some(at), server.in_use, server.max));
        let mut bounds = [(None, table.in_use(), of_process)].into_iter().chain(servers);
        let (server, in_use, max) = bounds.find(|(_, in_use, max)| in_use * 100 >= max.saturating_mul(percent))?;
        let ((_, party), held) = table.largest(server)?;
        Some(Occupancy { in_use, max, is_process: server.is_none(), largest: (party.clone(), held.len()) })
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        self.0.lock()
    }
}

impl ConnectionSlot {
    /// Accounts this connection to `party`. If it is provisional and no slot is free, it evicts a connection of the
    /// largest party, provided that one holds at least two more slots or `has_priority` is set.
    ///
    /// Returns whether the connection may be served.
    pub(crate) fn claim(&self, party: Party, has_priority: bool) -> bool {
        let mut table = self.slots.table();
        let was_provisional = table.provisional.contains(&self.id);
        let Some(entry) = table.remove(self.id) else { return false };
        let own = table.held.get(&(self.bounds.server, party.clone())).map_or(0, BTreeSet::len);
        let has_slot =
            !was_provisional || table.has_room(self.bounds) || table.make_room(self.bounds, own, has_priority);
        table.insert(self.id, Entry { party, ..entry }, !has_slot);
        has_slot || has_priority
    }

    pub(crate) fn is_evicted(&self) -> bool {
        self.eviction.is_ordered.load(Ordering::Acquire)
    }

    /// Registers the task to wake when this connection is evicted.
    pub(crate) fn watch(&self, waker: &Waker) {
        self.eviction.waker.register(waker);
    }

    pub(crate) fn leave(&self) {
        self.slots.table().remove(self.id);
    }
}

impl Table {
    fn in_use(&self) -> usize {
        self.all.len() - self.provisional.len()
    }

    fn is_full(&self, server: usize) -> bool {
        self.servers[server].in_use >= self.servers[server].max
    }

    fn has_room(&self, bounds: SlotBounds) -> bool {
        self.in_use() < bounds.of_process && !self.is_full(bounds.server)
    }

    /// The party with the most slots at `server`, or at any server. The cluster's own connections are never evicted, so
    /// they are left out.
    fn largest(&self, server: Option<usize>) -> Option<(&(usize, Party), &BTreeSet<u64>)> {
        let is_candidate = |(at, party): &(usize, Party)| server.is_none_or(|it| it == *at) && *party != Party::Cluster;
        self.held.iter().filter(|(key, _)| is_candidate(key)).max_by_key(|(_, held)| held.len())
    }

    /// Evicts the largest party's newest connection in favour of a party that holds `own` slots, if that is fair or the
    /// party has priority. Returns whether a slot was freed.
    fn make_room(&mut self, SlotBounds { server, .. }: SlotBounds, own: usize, has_priority: bool) -> bool {
        let largest = self.largest(self.is_full(server).then_some(server));
        let newest = largest.filter(|(_, held)| has_priority || held.len() > own + 1).and_then(|(_, held)| held.last());
        newest.copied().map(|id| self.evict(id)).is_some()
    }

    fn evict_provisional(&mut self) {
        let mut by_party = BTreeMap::<&Party, (usize, u64)>::new();
        for id in &self.provisional {
            by_party.entry(&self.all[id].party).or_insert((0, *id)).0 += 1;
        }
        let most = by_party.into_values().max_by_key(|(count, oldest)| (*count, u64::MAX - oldest));
        most.into_iter().for_each(|(_, oldest)| self.evict(oldest));
    }

    fn evict(&mut self, id: u64) {
        if let Some(Entry { eviction, .. }) = self.remove(id) {
            eviction.is_ordered.store(true, Ordering::Release);
            eviction.waker.wake();
        }
    }

    fn insert(&mut self, id: u64, entry: Entry, is_provisional: bool) {
        if is_provisional {
            self.provisional.insert(id);
        } else {
            self.held.entry((entry.server, entry.party.clone())).or_default().insert(id);
            self.servers[entry.server].in_use += 1;
        }
        self.all.insert(id, entry);
    }

    fn remove(&mut self, id: u64) -> Option<Entry> {
        let entry = self.all.remove(&id)?;
        if !self.provisional.remove(&id) {
            let key = (entry.server, entry.party.clone());
            if self.held.get_mut(&key).is_some_and(|held| held.remove(&id) && held.is_empty()) {
                self.held.remove(&key);
            }
            self.servers[entry.server].in_use -= 1;
        }
        Some(entry)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn user(name: &str) -> Party {
        Party::User(name.into())
    }

    #[test]
    fn a_new_connection_takes_a_slot_from_the_party_that_holds_the_most() {
        let slots = Arc::<ConnectionSlots>::default();
        let bounds = SlotBounds { server: slots.add_server(4), of_process: 100, provisional: 2 };
        let enter = || slots.enter([10, 0, 0, 1].into(), bounds).0;
        let leaked = [(); 4].map(|()| enter());
        assert!(leaked.iter().all(|slot| slot.claim(user("leak"), false)));
        assert!(!enter().claim(user("leak"), false));
        assert!(enter().claim(user("shop"), false));
        assert!(enter().claim(Party::Cluster, true));
        assert_eq!(leaked.each_ref().map(ConnectionSlot::is_evicted), [false, false, true, true]);
        assert!(!enter().claim(user("shop"), false), "it would hold more than the other");
        let occupancy = slots.occupancy(100, 90).unwrap().to_string();
        assert_eq!(occupancy, "4 of 4 connections are in use (sessionsMax), 2 of them by user `leak`");
    }

    #[test]
    fn connections_to_other_brokers_share_the_bound_of_the_process() {
        let slots = Arc::<ConnectionSlots>::default();
        let bounds = SlotBounds { server: slots.add_server(100), of_process: 4, provisional: 2 };
        let outgoing = SlotBounds { server: slots.add_server(usize::MAX), ..bounds };
        let links = [(); 4].map(|()| slots.take(user("wide"), outgoing).unwrap());
        assert!(slots.take(user("wide"), outgoing).is_none());
        assert!(slots.enter([10, 0, 0, 1].into(), bounds).0.claim(user("shop"), false));
        assert!(slots.take(user("shop"), outgoing).is_some());
        assert_eq!(links.each_ref().map(ConnectionSlot::is_evicted), [false, false, true, true]);

        links[..2].iter().for_each(ConnectionSlot::leave);
        let own = [(); 2].map(|()| slots.enter([10, 0, 0, 1].into(), bounds).0);
        assert!(own.iter().all(|slot| slot.claim(user("shop"), false)));
        assert!(slots.take(user("shop"), outgoing).is_none(), "it holds all");
    }

    #[test]
    fn provisional_connections_of_one_address_evict_only_each_other() {
        let slots = Arc::<ConnectionSlots>::default();
        let bounds = SlotBounds { server: slots.add_server(100), of_process: 0, provisional: 3 };
        let provisional = [2, 1, 1, 1, 1].map(|host| slots.enter([10, 0, 0, host].into(), bounds).0);
        assert_eq!(provisional.each_ref().map(ConnectionSlot::is_evicted), [false, true, true, false, false]);
    }
}
