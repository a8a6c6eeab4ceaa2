//! Catches an offset that a client has kept from a part of the log that is gone (INV-ACC-2).
//!
//! Offsets are *reused* after a lost tail, a forced election or a restore, also those of a deleted topic's end. A
//! master cannot always tell that this has happened, so it marks the end of each queue whenever it may have. Above that
//! mark, a client may bring only an offset that this log has given it. Without a loss, no client has any other.
//!
//! A mark ends after a day, or marks would pile up for abandoned groups. A clustering member that starts later asks for
//! its position anyway.

use std::collections::BTreeMap;

use super::RESET_GUARD_MS;
use super::check::{Reader, Visit};
use crate::env::{ConnectionId, Millis};
use crate::proto::body::accounts::BroadcastReuse;

/// How long a mark waits for a stopped group, or for a stopped member of a broadcasting one.
pub(super) const KEPT_MS: u64 = 86_400_000;
/// How long after a crash or an election the consumers of a group that was lost in it may return.
pub(super) const RETURN_MS: u64 = 600_000;
/// The most connections that one mark knows. A further one ends the mark.
const CONNECTIONS_MAX: usize = 1_024;

/// The mark of reused offsets, for one consumer group in one queue.
#[derive(Debug)]
pub(super) struct Reuse {
    /// The first offset that may have been reused.
    from: i64,
    /// When this process set or loaded the mark.
    since: Millis,
    /// When a consumer first pulled at an offset of this log.
    followed: Option<Millis>,
    /// The highest offset given over each connection that has pulled since.
    given: BTreeMap<ConnectionId, Given>,
    /// For a broadcasting group: the part of the mark that outlasts the running members' first pulls.
    broadcast: Option<BroadcastReuse>,
}

#[derive(Clone, Copy, Debug)]
struct Given {
    client: Option<u32>,
    offset: i64,
}

impl Reuse {
    pub(super) fn load(from: Option<i64>, broadcast: Option<BroadcastReuse>) -> Option<Reuse> {
        let is_marked = from.is_some() || broadcast.is_some();
        let followed = from.is_none().then_some(Millis(i64::MIN / 2));
        let from = from.unwrap_or(i64::MAX);
        is_marked.then(|| Reuse { from, since: Millis(0), followed, given: BTreeMap::new(), broadcast })
    }

    /// The parts to save: the mark until a consumer has followed, and what holds for broadcasting members.
    pub(super) fn stored(&self) -> (Option<i64>, Option<&BroadcastReuse>) {
        (self.followed.is_none().then_some(self.from), self.broadcast.as_ref())
    }

    /// Marks the offsets from `from` on as reused. What an `earlier` mark still waits for stays.
    pub(super) fn mark(earlier: Option<Reuse>, from: i64, broadcasts: bool, now: Millis, wall: Millis) -> Reuse {
        let (waiting, broadcast) = earlier.map_or((None, None), |it| (it.stored().0, it.broadcast));
        let broadcast = broadcast.filter(|it| it.from < from && wall.since(it.time) < KEPT_MS);
        Reuse {
            from: waiting.map_or(from, |waiting| waiting.min(from)),
            since: now,
            followed: None,
            given: BTreeMap::new(),
            broadcast: broadcast.or(broadcasts.then(|| BroadcastReuse { from, time: wall, ..Default::default() })),
        }
    }

    /// Continues a loaded mark at a master that has lost nothing.
    pub(super) fn resume(&mut self, now: Millis) {
        self.since = now;
        self.given.clear();
    }

    pub(super) fn age_ms(&self, now: Millis) -> u64 {
        now.since(self.since)
    }

    pub(super) fn is_over(&self, now: Millis, wall: Millis) -> bool {
        let awaits_members = self.broadcast.as_ref().is_some_and(|it| wall.since(it.time) < KEPT_MS);
        let has_ended = !self.is_fresh(now) && !awaits_members;
        has_ended || self.age_ms(now) >= KEPT_MS || self.given.len() > CONNECTIONS_MAX
    }

    /// Whether running members may still come with offsets from before the mark.
    fn is_fresh(&self, now: Millis) -> bool {
        self.followed.is_none_or(|followed| now.since(followed) <= RESET_GUARD_MS)
    }

    pub(super) fn has_served(&self, connection: ConnectionId) -> bool {
        self.given.contains_key(&connection)
    }

    /// The highest offset that a client can have from this log. `None` if any will do.
    pub(super) fn limit(&self, visit: &Visit<'_>) -> Option<i64> {
        if let Some(given) = self.given.get(&visit.connection) {
            return Some(given.offset);
        }
        // A client that has reconnected is unknown until its heartbeat, and is led back like any other.
        let client = visit.client_hash();
        let is_same = |given: &&Given| client.is_some() && given.client == client;
        let before = self.given.values().filter(is_same).map(|given| given.offset).max();
        let broadcast = self.broadcast.as_ref().filter(|_| visit.reader == Reader::Broadcasting);
        let is_late = |it: &&BroadcastReuse| !offset_file(visit).is_some_and(|file| it.followers.contains(&file));
        before.or(broadcast.filter(is_late).map(|it| it.from)).or(self.is_fresh(visit.now).then_some(self.from))
    }

    /// The first offset that a stopped member of a broadcasting group may lack.
    pub(super) fn broadcast_from(&self) -> Option<i64> {
        self.broadcast.as_ref().map(|it| it.from)
    }

    /// Whether only its heartbeat can tell if a client that brings `offset` is a stopped broadcasting member.
    pub(super) fn awaits_heartbeat(&self, visit: &Visit<'_>, offset: i64) -> bool {
        let is_above = self.broadcast_from().is_some_and(|from| offset > from);
        is_above && visit.client.is_none() && !self.has_served(visit.connection)
    }

    /// Records that a client has been led back from `offset`. Returns whether the saved parts have changed.
    pub(super) fn on_followed(&mut self, offset: i64) -> bool {
        self.broadcast.as_mut().filter(|it| it.brought < offset).map(|it| it.brought = offset).is_some()
    }

    /// Records that a pull at `from` is served. `is_told` says that this master has told the client that offset. Returns
    /// whether the saved parts have changed.
    pub(super) fn on_served(&mut self, visit: &Visit<'_>, from: i64, is_told: bool) -> bool {
        if !is_told && !self.is_fresh(visit.now) && self.awaits_heartbeat(visit, from) {
            return false;
        }
        let client = visit.client_hash();
        let given = self.given.entry(visit.connection).or_insert(Given { client, offset: from });
        *given = Given { client, offset: given.offset.max(from) };
        // A tool's read does not show that the group's consumers have come back.
        let mut is_changed = self.followed.is_none() && visit.reader != Reader::Anonymous;
        if is_changed {
            self.followed = Some(visit.now);
        }
        if let Some((broadcast, file)) = self.broadcast.as_mut().and_then(|it| Some((it, offset_file(visit)?)))
            && (from >= broadcast.brought || visit.is_of_library)
            && !broadcast.followers.contains(&file)
            && broadcast.followers.len() < CONNECTIONS_MAX
        {
            broadcast.followers.push(file);
            is_changed = true;
        }
        is_changed
    }

    pub(super) fn on_handed(&mut self, connection: ConnectionId, next: i64) {
        if let Some(given) = self.given.get_mut(&connection) {
            given.offset = given.offset.max(next);
        }
    }
}

/// Identifies the file in which a broadcasting member keeps its offsets: the CRC-32 of its client id, without the parts
/// that change at each start. Those are the process id in C++'s `PID-ADDRESS@NAME` and `ADDRESS@PID#NAME`, and the
/// random number of metaq's library.
fn offset_file(visit: &Visit<'_>) -> Option<u32> {
    fn without_number(text: &str, separator: char) -> &str {
        let is_number = |(number, _): &(&str, &str)| number.parse::<u32>().is_ok();
        text.split_once(separator).filter(is_number).map_or(text, |(_, rest)| rest)
    }
    let client = visit.client?;
    let (address, instance) = client.split_once('@').unwrap_or((client, ""));
    let instance = if visit.is_of_library { "" } else { without_number(instance, '#') };
    let mut hasher = crc32fast::Hasher::new();
    [without_number(address, '-'), "@", instance].iter().for_each(|part| hasher.update(part.as_bytes()));
    Some(hasher.finalize())
}
