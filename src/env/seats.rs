//! Who keeps a connection when a process has no room for more (INV-TEAM-1).
//!
//! A newcomer is unknown until its first request, so it enters a small reserve as a *guest*. Then it [claims](Seat::claim) a seat
//! from whoever holds the most.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::Waker;

use futures::task::AtomicWaker;

/// Whom a connection counts for.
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
pub(crate) struct SeatBounds {
    /// From [`Seats::add_server`].
    pub server: usize,
    pub of_process: usize,
    pub guests: usize,
}

/// The client connections of one process.
#[derive(Default)]
pub(crate) struct Seats(Mutex<Table>);

#[derive(Default)]
struct Table {
    last_id: u64,
    all: BTreeMap<u64, Entry>,
    guests: BTreeSet<u64>,
    /// Those that are no guests, by server and party.
    held: BTreeMap<(usize, Party), BTreeSet<u64>>,
    servers: Vec<Server>,
}

struct Server {
    seated: usize,
    max: usize,
}

struct Entry {
    server: usize,
    party: Party,
    ejection: Arc<Ejection>,
}

#[derive(Default)]
struct Ejection {
    is_ordered: AtomicBool,
    waker: AtomicWaker,
}

/// One connection's place.
#[derive(Clone)]
pub struct Seat {
    seats: Arc<Seats>,
    id: u64,
    bounds: SeatBounds,
    ejection: Arc<Ejection>,
}

/// How full a process or one of its servers is.
pub(crate) struct Crowd {
    pub seated: usize,
    pub max: usize,
    /// The bound is that of the open files.
    pub is_process: bool,
    pub largest: (Party, usize),
}

impl fmt::Display for Crowd {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Crowd { seated, max, largest: (party, held), .. } = self;
        let bound = if self.is_process { "ulimit -n" } else { "sessionsMax" };
        write!(out, "{seated} of {max} connections are in use ({bound}), {held} of them by {party}")
    }
}

impl Seats {
    /// For the listeners that share a bound of `max` connections.
    pub(crate) fn add_server(&self, max: usize) -> usize {
        let servers = &mut self.table().servers;
        servers.push(Server { seated: 0, max });
        servers.len() - 1
    }

    /// Also says whether the newcomer is a guest. If the reserve is full, the address with the most guests loses its oldest.
    pub(crate) fn enter(self: &Arc<Self>, address: IpAddr, bounds: SeatBounds) -> (Seat, bool) {
        let mut table = self.table();
        table.last_id += 1;
        let id = table.last_id;
        let ejection = Arc::<Ejection>::default();
        let entry = Entry { server: bounds.server, party: Party::Address(address), ejection: Arc::clone(&ejection) };
        let is_guest = !table.has_room(bounds);
        if is_guest && table.guests.len() >= bounds.guests {
            table.eject_guest();
        }
        table.insert(id, entry, is_guest);
        (Seat { seats: Arc::clone(self), id, bounds, ejection }, is_guest)
    }

    /// A seat for a connection that this process opens for `party`, by the rule of [`Seat::claim`].
    pub(crate) fn take(self: &Arc<Self>, party: Party, bounds: SeatBounds) -> Option<Seat> {
        let mut table = self.table();
        // With its own connections, or it would push those out.
        let own = table.held.iter().filter(|((_, holder), _)| *holder == party).map(|(_, held)| held.len()).sum();
        if !table.has_room(bounds) && !table.make_room(bounds, own, false) {
            return None;
        }
        table.last_id += 1;
        let id = table.last_id;
        let ejection = Arc::<Ejection>::default();
        table.insert(id, Entry { server: bounds.server, party, ejection: Arc::clone(&ejection) }, false);
        Some(Seat { seats: Arc::clone(self), id, bounds, ejection })
    }

    /// The first bound of which at least `percent` are in use.
    pub(crate) fn crowd(&self, of_process: usize, percent: usize) -> Option<Crowd> {
        let table = self.table();
        let servers = table.servers.iter().enumerate().map(|(at, server)| (Some(at), server.seated, server.max));
        let mut bounds = [(None, table.seated(), of_process)].into_iter().chain(servers);
        let (server, seated, max) = bounds.find(|(_, seated, max)| seated * 100 >= max.saturating_mul(percent))?;
        let ((_, party), held) = table.largest(server)?;
        Some(Crowd { seated, max, is_process: server.is_none(), largest: (party.clone(), held.len()) })
    }

    fn table(&self) -> MutexGuard<'_, Table> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Seat {
    /// Says whose connection this is. `false` if it stays a guest: its party holds as many as any other, and `has_priority` is not set.
    pub(crate) fn claim(&self, party: Party, has_priority: bool) -> bool {
        let mut table = self.seats.table();
        let was_guest = table.guests.contains(&self.id);
        let Some(entry) = table.remove(self.id) else { return false };
        let own = table.held.get(&(self.bounds.server, party.clone())).map_or(0, BTreeSet::len);
        let is_seated = !was_guest || table.has_room(self.bounds) || table.make_room(self.bounds, own, has_priority);
        table.insert(self.id, Entry { party, ..entry }, !is_seated);
        is_seated || has_priority
    }

    pub(crate) fn is_ejected(&self) -> bool {
        self.ejection.is_ordered.load(Ordering::Acquire)
    }

    /// Has the task woken at an ejection.
    pub(crate) fn watch(&self, waker: &Waker) {
        self.ejection.waker.register(waker);
    }

    pub(crate) fn leave(&self) {
        self.seats.table().remove(self.id);
    }
}

impl Table {
    fn seated(&self) -> usize {
        self.all.len() - self.guests.len()
    }

    fn is_full(&self, server: usize) -> bool {
        self.servers[server].seated >= self.servers[server].max
    }

    fn has_room(&self, bounds: SeatBounds) -> bool {
        self.seated() < bounds.of_process && !self.is_full(bounds.server)
    }

    /// Among one server's, or all. The cluster's own connections are never taken.
    fn largest(&self, server: Option<usize>) -> Option<(&(usize, Party), &BTreeSet<u64>)> {
        let is_candidate = |(at, party): &(usize, Party)| server.is_none_or(|it| it == *at) && *party != Party::Cluster;
        self.held.iter().filter(|(key, _)| is_candidate(key)).max_by_key(|(_, held)| held.len())
    }

    /// For a party that holds `own` seats.
    fn make_room(&mut self, SeatBounds { server, .. }: SeatBounds, own: usize, has_priority: bool) -> bool {
        let largest = self.largest(self.is_full(server).then_some(server));
        let newest = largest.filter(|(_, held)| has_priority || held.len() > own + 1).and_then(|(_, held)| held.last());
        newest.copied().map(|id| self.eject(id)).is_some()
    }

    fn eject_guest(&mut self) {
        let mut by_party = BTreeMap::<&Party, (usize, u64)>::new();
        for id in &self.guests {
            by_party.entry(&self.all[id].party).or_insert((0, *id)).0 += 1;
        }
        let most = by_party.into_values().max_by_key(|(count, oldest)| (*count, u64::MAX - oldest));
        most.into_iter().for_each(|(_, oldest)| self.eject(oldest));
    }

    fn eject(&mut self, id: u64) {
        if let Some(Entry { ejection, .. }) = self.remove(id) {
            ejection.is_ordered.store(true, Ordering::Release);
            ejection.waker.wake();
        }
    }

    fn insert(&mut self, id: u64, entry: Entry, is_guest: bool) {
        if is_guest {
            self.guests.insert(id);
        } else {
            self.held.entry((entry.server, entry.party.clone())).or_default().insert(id);
            self.servers[entry.server].seated += 1;
        }
        self.all.insert(id, entry);
    }

    fn remove(&mut self, id: u64) -> Option<Entry> {
        let entry = self.all.remove(&id)?;
        if !self.guests.remove(&id) {
            let key = (entry.server, entry.party.clone());
            if self.held.get_mut(&key).is_some_and(|held| held.remove(&id) && held.is_empty()) {
                self.held.remove(&key);
            }
            self.servers[entry.server].seated -= 1;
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
    fn gr_5_a_newcomer_takes_the_seat_of_who_holds_the_most() {
        let seats = Arc::<Seats>::default();
        let bounds = SeatBounds { server: seats.add_server(4), of_process: 100, guests: 2 };
        let enter = || seats.enter([10, 0, 0, 1].into(), bounds).0;
        let leaked = [(); 4].map(|()| enter());
        assert!(leaked.iter().all(|seat| seat.claim(user("leak"), false)));
        assert!(!enter().claim(user("leak"), false));
        assert!(enter().claim(user("shop"), false));
        assert!(enter().claim(Party::Cluster, true));
        assert_eq!(leaked.each_ref().map(Seat::is_ejected), [false, false, true, true]);
        assert!(!enter().claim(user("shop"), false), "it would hold more than the other");
        let crowd = seats.crowd(100, 90).unwrap().to_string();
        assert_eq!(crowd, "4 of 4 connections are in use (sessionsMax), 2 of them by user `leak`");
    }

    #[test]
    fn connections_to_other_brokers_share_the_bound_of_the_process() {
        let seats = Arc::<Seats>::default();
        let bounds = SeatBounds { server: seats.add_server(100), of_process: 4, guests: 2 };
        let outgoing = SeatBounds { server: seats.add_server(usize::MAX), ..bounds };
        let links = [(); 4].map(|()| seats.take(user("wide"), outgoing).unwrap());
        assert!(seats.take(user("wide"), outgoing).is_none());
        assert!(seats.enter([10, 0, 0, 1].into(), bounds).0.claim(user("shop"), false));
        assert!(seats.take(user("shop"), outgoing).is_some());
        assert_eq!(links.each_ref().map(Seat::is_ejected), [false, false, true, true]);

        links[..2].iter().for_each(Seat::leave);
        let own = [(); 2].map(|()| seats.enter([10, 0, 0, 1].into(), bounds).0);
        assert!(own.iter().all(|seat| seat.claim(user("shop"), false)));
        assert!(seats.take(user("shop"), outgoing).is_none(), "it holds all");
    }

    #[test]
    fn silent_guests_of_one_address_push_out_only_each_other() {
        let seats = Arc::<Seats>::default();
        let bounds = SeatBounds { server: seats.add_server(100), of_process: 0, guests: 3 };
        let guests = [2, 1, 1, 1, 1].map(|host| seats.enter([10, 0, 0, host].into(), bounds).0);
        assert_eq!(guests.each_ref().map(Seat::is_ejected), [false, true, true, false, false]);
    }
}
