//! Meters and limits each user's connections and send rate (INV-TEAM-2). Without access control, usage is counted by
//! address.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use parking_lot::Mutex;

use crate::env::{ConnectionId, Party};

/// The burst allowance: a sender may be this far ahead of its rate limit before its sends wait.
const BURST: Duration = Duration::from_secs(1);
/// The most meters without a connection that are kept.
const IDLE_MAX: usize = 16_384;
/// The console's connections that a user may have beside its limit. A browser makes six requests at a time.
const CONSOLE_CONNECTIONS_MAX: usize = 32;

#[derive(Default)]
pub(crate) struct Usage(Mutex<Meters>);

#[derive(Default)]
struct Meters {
    by_party: BTreeMap<Party, Arc<Meter>>,
    /// The number of meters that were in use when the idle ones were last evicted.
    busy: usize,
}

/// The usage of one user or address. The counters are totals since the meter was created.
#[derive(Debug, Default)]
pub(crate) struct Meter {
    pub requests: AtomicU64,
    pub sends: AtomicU64,
    pub sent_bytes: AtomicU64,
    pub waited_us: AtomicU64,
    pub refusals: AtomicU64,
    /// The time by which the rate limit will have covered all bytes sent so far, in monotonic ns.
    paid_at: AtomicU64,
    /// The rate that `paid_at` was computed with. A change of the rate resets `paid_at`.
    rate: AtomicU64,
    /// The open connections, each with the number of its [`Presence`] guards.
    connections: Mutex<BTreeMap<ConnectionId, usize>>,
    /// The number of connections that a [`Silence`] guard excludes from the count.
    silent: AtomicUsize,
    /// The connection limit at the time of the last connection; 0 if there was none.
    connections_max: AtomicUsize,
    /// The console's open connections, which are not among `connections`.
    of_console: AtomicUsize,
}

/// A guard that counts a connection for its user until it is dropped.
#[derive(Debug)]
pub(crate) struct Presence {
    pub meter: Arc<Meter>,
    /// `None` for one of the console's connections.
    connection: Option<ConnectionId>,
}

/// A guard that excludes one unresponsive connection from the count until it is dropped.
pub(crate) struct Silence<'a>(&'a Meter);

impl Usage {
    /// Counts a connection for `party`. Returns `None` if the party already has `limit` other connections.
    pub(crate) fn enter(&self, party: &Party, connection: ConnectionId, limit: Option<i64>) -> Option<Presence> {
        let meter = self.0.lock().get_or_create(party);
        let mut connections = meter.connections.lock();
        meter.connections_max.store(limit.unwrap_or(0) as usize, Relaxed);
        let counted = connections.len().saturating_sub(meter.silent.load(Relaxed));
        if limit.is_some_and(|limit| counted as i64 >= limit) && !connections.contains_key(&connection) {
            crate::sometimes!("a user was refused a connection beyond its limit");
            meter.refusals.fetch_add(1, Relaxed);
            return None;
        }
        *connections.entry(connection).or_default() += 1;
        drop(connections);
        Some(Presence { meter, connection: Some(connection) })
    }

    /// Counts a connection of the console apart from the limit, so that a user at its limit can find out why. Returns
    /// `None` if the party has too many of these.
    pub(crate) fn enter_console(&self, party: &Party) -> Option<Presence> {
        let meter = self.0.lock().get_or_create(party);
        let one_more = |open: usize| (open < CONSOLE_CONNECTIONS_MAX).then_some(open + 1);
        meter.of_console.try_update(Relaxed, Relaxed, one_more).ok()?;
        Some(Presence { meter, connection: None })
    }

    pub(crate) fn all(&self) -> BTreeMap<Party, Arc<Meter>> {
        self.0.lock().by_party.clone()
    }
}

impl Meters {
    fn get_or_create(&mut self, party: &Party) -> Arc<Meter> {
        if self.by_party.len() >= self.busy + IDLE_MAX {
            self.by_party.retain(|_, meter| Arc::strong_count(meter) > 1);
            self.busy = self.by_party.len();
        }
        Arc::clone(self.by_party.entry(party.clone()).or_default())
    }
}

impl Meter {
    pub(crate) fn connections(&self) -> usize {
        self.connections.lock().len().saturating_sub(self.silent.load(Relaxed))
    }

    /// Whether more than half of the connection limit is in use, so that not all clients could connect a second time.
    pub(crate) fn is_near_connection_limit(&self) -> bool {
        2 * self.connections.lock().len() > self.connections_max.load(Relaxed)
    }

    pub(crate) fn silence(&self) -> Silence<'_> {
        self.silent.fetch_add(1, Relaxed);
        Silence(self)
    }

    #[inline]
    pub(crate) fn count_send(&self, bytes: usize) {
        self.sends.fetch_add(1, Relaxed);
        self.sent_bytes.fetch_add(bytes as u64, Relaxed);
    }

    /// Charges a send to the limit of `rate` bytes a second, and returns how long it must wait. Returns `None`, and
    /// charges nothing, if the wait would exceed `wait_max`. The wait depends on earlier sends, not on this one's size.
    /// `now` is monotonic.
    pub(crate) fn take_turn(&self, bytes: usize, rate: i64, wait_max: Duration, now: Duration) -> Option<Duration> {
        if self.rate.swap(rate as u64, Relaxed) != rate as u64 {
            self.paid_at.store(0, Relaxed);
        }
        let cost = (bytes as u128 * 1_000_000_000 / rate.max(1) as u128) as u64;
        let wait = |paid_at| Duration::from_nanos(paid_at).saturating_sub(now + BURST);
        let pay = |paid_at: u64| (wait(paid_at) <= wait_max).then(|| paid_at.max(now.as_nanos() as u64) + cost);
        let wait = self.paid_at.try_update(Relaxed, Relaxed, pay).ok().map(wait);
        crate::sometimes!(wait.is_none(), "a send was refused at its user's rate");
        match wait {
            Some(wait) => self.waited_us.fetch_add(wait.as_micros() as u64, Relaxed),
            None => self.refusals.fetch_add(1, Relaxed),
        };
        wait
    }
}

impl Drop for Silence<'_> {
    fn drop(&mut self) {
        self.0.silent.fetch_sub(1, Relaxed);
    }
}

impl Drop for Presence {
    fn drop(&mut self) {
        let Some(connection) = self.connection else {
            self.meter.of_console.fetch_sub(1, Relaxed);
            return;
        };
        let mut connections = self.meter.connections.lock();
        match connections.get_mut(&connection) {
            Some(count) if *count > 1 => *count -= 1,
            _ => drop(connections.remove(&connection)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sends_wait_once_a_second_of_the_rate_is_used() {
        let meter = Meter::default();
        let wait_ms = |at| {
            let wait = meter.take_turn(1_000, 1_000, Duration::from_secs(2), Duration::from_secs(at));
            wait.map(|wait| wait.as_millis())
        };
        let waits = [10, 10, 10, 10, 10, 11, 99].map(wait_ms);
        assert_eq!(waits, [Some(0), Some(0), Some(1_000), Some(2_000), None, Some(2_000), Some(0)]);
        let wait = |rate| meter.take_turn(1_000_000, rate, Duration::ZERO, Duration::from_secs(200));
        assert_eq!([1_000, 1_000, 2_000].map(wait), [Some(Duration::ZERO), None, Some(Duration::ZERO)]);
    }

    #[test]
    fn a_connection_does_not_count_while_it_is_silent() {
        let usage = Usage::default();
        let enter = |id| usage.enter(&Party::User("shop".into()), ConnectionId(id), Some(1));
        let link = enter(1).unwrap();
        let silence = link.meter.silence();
        assert_eq!([enter(2), enter(3)].map(|entered| entered.is_some()), [true, false]);
        drop(silence);
        assert!(enter(2).is_none());
    }

    #[test]
    fn a_closed_connection_of_the_console_makes_room_for_another() {
        let usage = Usage::default();
        let enter = || usage.enter_console(&Party::User("shop".into()));
        let mut open = Vec::from_iter((0..CONSOLE_CONNECTIONS_MAX).map(|_| enter().unwrap()));
        assert!(enter().is_none());
        open.pop();
        assert!(enter().is_some());
    }

    #[test]
    fn a_connection_counts_once() {
        let usage = Usage::default();
        let enter = |id| usage.enter(&Party::User("shop".into()), ConnectionId(id), Some(1));
        let [first, again] = [enter(1), enter(1)].map(Option::unwrap);
        drop(first);
        assert!(enter(2).is_none());
        drop(again);
        assert!(enter(2).is_some());
    }
}
