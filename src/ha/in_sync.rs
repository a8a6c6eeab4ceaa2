//! An elected master's view of its in-sync set (Kafka's ISR): the confirmed position, and when to ask the controllers
//! to grow or shrink the set.
//!
//! A write waits for the members of the set that the controllers have committed. It also waits for every member that
//! the master has asked to add, until the master sees a newer version of the group. So it waits for every set that the
//! controllers can have for this epoch (INV-FO-5), and any member that they elect has all confirmed records.
//!
//! The tables (topics, consumer groups and other metadata) are treated as a second log. Each saved change gets a
//! sequence number, its *stamp*, and slaves report the stamp up to which they have saved the tables.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::slowness::Slowness;
use crate::env::{Canaries, Canary, Millis, debug_invariant, invariant};
use crate::proto::controller::{Alter, Group};
use crate::proto::ha::member::Hello;

/// A slave that was slow twice in a row stays out of the set for this many times `haMaxTimeSlaveNotCatchup`, unless it
/// proves fast again. Between two sends, even the slowest slave has caught up.
const SLOW_STAYS_OUT_FACTOR: u64 = 5;

/// Measures how long a position, such as a slave's acknowledged offset, has lagged behind a moving target.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LagTimer(Option<(u64, Millis)>);

impl LagTimer {
    /// Records the current position `has` and its target `required`. Call this regularly. The timer restarts only when
    /// `has` reaches the target that applied when the timer last started.
    pub(crate) fn note(&mut self, has: u64, required: u64, now: Millis) {
        if has >= required {
            self.0 = None;
        } else if self.0.is_none_or(|(target, _)| has >= target) {
            self.0 = Some((required, now));
        }
    }

    /// Returns how long the position has lagged, in ms.
    pub(crate) fn age(&self, now: Millis) -> u64 {
        self.0.map_or(0, |(_, since)| now.since(since))
    }
}

/// The master's own log, and its settings.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MasterLog {
    pub min: u64,
    pub confirmed: u64,
    /// Up to where the log is fsynced.
    pub flushed: u64,
    pub end: u64,
    /// `minInSyncReplicas`.
    pub min_in_sync: usize,
}

/// The master's view of one start (incarnation) of a slave.
#[derive(Default)]
struct Slave {
    /// The slave's newest connection, while it is open.
    connection: Option<u64>,
    /// Whether the slave has ever connected.
    was_connected: bool,
    /// The slave's disk has lost the log before this position; 0 if it has lost nothing.
    lost_before: u64,
    acked: Option<u64>,
    stamp: u64,
    log_lag: Slowness,
    tables_lag: LagTimer,
    /// Whether changes of tables wait for this slave although it is outside the set. Commits can raise the stamp all
    /// the time, and a slave that nobody waits for would always be one behind.
    is_joining: bool,
}

pub(crate) struct InSyncSet {
    own: u64,
    epoch: i32,
    /// Where the log ended at the election. An earlier master may have confirmed up to there.
    epoch_start: u64,
    /// The setting `haMaxTimeSlaveNotCatchup`: a slave that lags this long leaves the in-sync set.
    lag_ms_max: u64,
    group: Arc<Group>,
    requested: Option<Alter>,
    /// The slaves, by member id and the start number that identifies the slave's incarnation. A slave's
    /// acknowledgements count only once the controllers have recorded that incarnation in the group.
    slaves: BTreeMap<(u64, u64), Slave>,
    stamp: u64,
    /// The highest log position and the highest metadata stamp (change number) that were ever returned as replicated.
    highest_confirmed: (u64, u64),
    unconfirmed: LagTimer,
    /// How far the master's fsyncs lag behind those of its slaves.
    own_lag: Slowness,
    ticked_at: Millis,
    /// Since when the in-sync set has been too small, or has had a disconnected or lagging member.
    short_since: Option<Millis>,
    canaries: Canaries,
}

impl InSyncSet {
    /// Creates the in-sync set of a newly elected master, whose member id is `own`.
    pub(crate) fn new(own: u64, group: Arc<Group>, epoch_start: u64, lag_ms_max: u64, canaries: Canaries) -> InSyncSet {
        InSyncSet {
            own,
            epoch: group.epoch,
            epoch_start,
            lag_ms_max,
            group,
            requested: None,
            slaves: BTreeMap::new(),
            stamp: 1,
            highest_confirmed: (0, 1),
            unconfirmed: LagTimer::default(),
            own_lag: Slowness::default(),
            ticked_at: Millis(0),
            short_since: None,
            canaries,
        }
    }

    /// Takes over a newer version of the replica group. A version with another master or epoch is ignored. This deposed
    /// master then keeps waiting for its old in-sync set, which follows it no more, and so cannot confirm writes.
    pub(crate) fn on_group(&mut self, group: Arc<Group>) {
        if group.version > self.group.version && (group.epoch, group.master) == (self.epoch, Some(self.own)) {
            // Acknowledgements from before a slave's restart do not show what the slave has now.
            let replaced = |id, start| start_of(&self.group, id) == Some(start) && start_of(&group, id) != Some(start);
            self.slaves.retain(|(id, start), _| !replaced(*id, *start));
            self.group = group;
            self.requested = None;
        }
    }

    /// Iterates over the members that must acknowledge a write, including the master: the committed in-sync set, and
    /// any member that the master has asked to add.
    pub(crate) fn counted(&self) -> impl Iterator<Item = u64> + '_ {
        let mut one = &self.group.set;
        let mut other = self.requested.as_ref().map_or(&self.group.set, |requested| &requested.set);
        if self.canaries.has(Canary::JoinerNotCounted) {
            other = one;
        } else if self.canaries.has(Canary::ShrinkAtOnce) {
            one = other;
        }
        one.union(other).copied()
    }

    pub(crate) fn group(&self) -> &Group {
        &self.group
    }

    fn slave(&self, id: u64) -> Option<&Slave> {
        self.slaves.get(&(id, start_of(&self.group, id)?))
    }

    /// Returns the state of this start (incarnation) of a slave, and creates it if needed. Returns `None` if the slave
    /// follows another epoch, or gives the master's own id.
    fn entry(&mut self, id: u64, start: u64, epoch: i32) -> Option<&mut Slave> {
        /// How many slave incarnations that the controllers have not recorded in the group may be kept, over all
        /// members, before the disconnected ones among them are dropped.
        const UNKNOWN_MAX: usize = 64;
        if epoch != self.epoch || id == self.own {
            return None;
        }
        if self.slaves.len() >= self.group.members.len() + UNKNOWN_MAX {
            let group = &self.group;
            self.slaves.retain(|(id, start), it| start_of(group, *id) == Some(*start) || it.connection.is_some());
        }
        Some(self.slaves.entry((id, start)).or_default())
    }

    /// Records that a slave has acknowledged the log up to `acked`, over a connection that began with `hello`.
    pub(crate) fn on_acked(&mut self, hello: &Hello, connection: u64, acked: u64) {
        let Some(slave) = self.entry(hello.id, hello.start, hello.epoch) else { return };
        if slave.connection.is_none_or(|newest| newest <= connection) {
            slave.connection = Some(connection);
            slave.was_connected = true;
            slave.acked = Some(acked);
            slave.lost_before = hello.lost_before;
        }
    }

    pub(crate) fn on_closed(&mut self, connection: u64) {
        self.slaves.values_mut().filter(|it| it.connection == Some(connection)).for_each(|it| it.connection = None);
    }

    /// Records that the master has saved a change of its metadata tables. Returns the change's sequence number, its
    /// *stamp*.
    pub(crate) fn on_tables_changed(&mut self) -> u64 {
        self.stamp += 1;
        self.stamp
    }

    pub(crate) fn stamp(&self) -> u64 {
        self.stamp
    }

    pub(crate) fn on_tables_saved(&mut self, id: u64, start: u64, epoch: i32, stamp: u64) {
        let stamp = stamp.min(self.stamp);
        if let Some(slave) = self.entry(id, start, epoch) {
            slave.stamp = slave.stamp.max(stamp);
        }
    }

    fn is_large_enough(&self) -> bool {
        self.group.set.len() >= self.group.min_in_sync || self.canaries.has(Canary::ShrinkBelowMin)
    }

    /// Whether writes need no slave's acknowledgement: the in-sync set is only the master, and `minInSyncReplicas`
    /// allows that.
    pub(crate) fn is_alone(&self) -> bool {
        self.is_large_enough() && self.counted().all(|id| id == self.own)
    }

    /// Returns the minimum of `own` and of the value `of` over all slaves that must acknowledge. Returns 0 if the
    /// in-sync set is smaller than `minInSyncReplicas`.
    fn least(&self, own: u64, of: impl Fn(&Slave) -> u64) -> u64 {
        let all = self.counted().filter(|id| *id != self.own).map(|id| self.slave(id).map_or(0, &of));
        let least = if self.canaries.has(Canary::AnySlaveConfirms) { all.max() } else { all.min() };
        least.map_or(own, |least| least.min(own)) * u64::from(self.is_large_enough())
    }

    /// Returns the position up to which the whole in-sync set has the log. `end` is the end of the master's log. The
    /// caller may confirm up to the result.
    pub(crate) fn replicated(&mut self, end: u64) -> u64 {
        let replicated = self.least(end, |slave| slave.acked.unwrap_or(0));
        invariant!(self.group.epoch == self.epoch, "INV-FO-4: a master confirms by the set of another epoch");
        debug_invariant!(
            self.is_held_by_every_set(replicated, |slave| slave.acked.unwrap_or(0)),
            "INV-FO-5: a member that may be elected lacks what is confirmed"
        );
        self.highest_confirmed.0 = self.highest_confirmed.0.max(replicated);
        replicated
    }

    /// Returns the stamp (change number) up to which the whole in-sync set has saved the metadata tables. The caller
    /// may confirm up to the result.
    pub(crate) fn tables_replicated(&mut self) -> u64 {
        let joining = self.slaves.values().filter(|slave| slave.is_joining);
        let limit = joining.map(|slave| slave.stamp.max(self.highest_confirmed.1)).fold(self.stamp, u64::min);
        let replicated = self.least(limit, |slave| slave.stamp);
        debug_invariant!(
            self.is_held_by_every_set(replicated, |slave| slave.stamp),
            "INV-FO-8: a member that may be elected lacks a confirmed change of a table"
        );
        self.highest_confirmed.1 = self.highest_confirmed.1.max(replicated);
        replicated
    }

    /// Whether an acknowledgement from member `id` could let it join the in-sync set. That requires that no change of
    /// the set is in flight, and that the member is outside the set or may have lost part of its log in a crash.
    pub(crate) fn is_outside(&self, id: u64) -> bool {
        self.requested.is_none() && !self.group.trusts(id)
    }

    /// Updates the lag timers of all slaves. Call this several times a second.
    pub(crate) fn on_tick(&mut self, own: MasterLog, now: Millis) {
        for id in self.group.set.iter().filter(|id| **id != self.own) {
            self.slaves.entry((*id, start_of(&self.group, *id).unwrap_or(0))).or_default();
        }
        for slave in self.slaves.values_mut() {
            // The `+ 1` makes a slave that has never reported lag even behind an empty log.
            slave.log_lag.note(slave.acked.map_or(0, |acked| acked + 1), own.end + 1, self.lag_ms_max, now);
            slave.tables_lag.note(slave.stamp, self.stamp, now);
        }
        self.unconfirmed.note(own.confirmed, own.end, now);
        if self.was_paused(now) {
            self.own_lag = Slowness::default();
        }
        self.ticked_at = now;
        self.own_lag.note(own.flushed, self.synced_without_master(), self.own_lag_ms_max(), now);
        let is_gone =
            |id| id != self.own && self.slave(id).is_none_or(|it| it.connection.is_none() || self.lags(it, now));
        let is_short = !self.is_large_enough() || self.counted().any(is_gone);
        self.short_since = self.short_since.or(Some(now)).filter(|_| is_short);
        self.note_joining(own, now);
    }

    /// A slave is joining from when it lacks only the newest tables, until it is trusted or falls behind.
    fn note_joining(&mut self, own: MasterLog, now: Millis) {
        let is_joining = |id: u64| {
            self.slave(id).is_some_and(|slave| {
                let keeps_up = slave.connection.is_some() && !self.lags(slave, now);
                // A slave's first copy of the tables can take long.
                let begins = slave.stamp > 0 && self.is_ready_but_for_tables(id, own, now);
                !self.group.manual && !self.group.trusts(id) && (begins || slave.is_joining && keeps_up)
            })
        };
        let joining = self.group.members.iter().filter(|(id, _)| is_joining(**id));
        let joining: Vec<(u64, u64)> = joining.map(|(id, member)| (*id, member.start)).collect();
        for (key, slave) in &mut self.slaves {
            slave.is_joining = joining.contains(key);
        }
    }

    /// Whether the master itself has stood still since the last tick. Its fsyncs then only seem to be slow.
    fn was_paused(&self, now: Millis) -> bool {
        now.since(self.ticked_at) >= self.own_lag_ms_max()
    }

    /// Under SYNC_FLUSH: the position up to which enough trusted slaves have fsynced the log to go on without the
    /// master. Otherwise 0.
    fn synced_without_master(&self) -> u64 {
        let syncs = |id: &u64| self.group.members.get(id).is_some_and(|member| member.sync_flush);
        if !syncs(&self.own) {
            return 0;
        }
        let slaves = self.group.trusted().filter(|id| *id != self.own && syncs(id)).filter_map(|id| self.slave(id));
        let mut acked: Vec<u64> = slaves.filter(|it| it.connection.is_some()).filter_map(|it| it.acked).collect();
        acked.sort_unstable_by(|one, other| other.cmp(one));
        acked.get(self.group.min_in_sync.saturating_sub(1)).copied().unwrap_or(0)
    }

    /// The master gets less time than a slave, because a switch-over takes longer than a shrink of the set.
    fn own_lag_ms_max(&self) -> u64 {
        self.lag_ms_max * 3 / 4
    }

    /// Whether sends wait too long for the master's own fsyncs, while its slaves are faster and could do without it.
    pub(crate) fn is_own_disk_slow(&self, now: Millis) -> bool {
        self.own_lag.delay_ms(now) >= self.own_lag_ms_max()
            && !self.was_paused(now)
            && !self.canaries.has(Canary::SlowMasterStays)
    }

    /// Returns for how long the master has been unable to confirm writes, in ms.
    pub(crate) fn stuck_ms(&self, now: Millis) -> u64 {
        self.unconfirmed.age(now).max(self.short_since.map_or(0, |since| now.since(since)))
    }

    fn lags(&self, slave: &Slave, now: Millis) -> bool {
        let tables_lag = if self.canaries.has(Canary::TableLagIgnored) { 0 } else { slave.tables_lag.age(now) };
        slave.log_lag.delay_ms(now).max(tables_lag) >= self.lag_ms_max
    }

    /// Whether a slave has been slow lately, and the set has enough working members without it.
    fn stays_out(&self, slave: &Slave, own: MasterLog, now: Millis) -> bool {
        let works = |id: &u64| {
            *id == self.own || self.slave(*id).is_some_and(|it| it.connection.is_some() && !self.lags(it, now))
        };
        slave.log_lag.is_lasting(SLOW_STAYS_OUT_FACTOR * self.lag_ms_max, now)
            && self.group.trusted().filter(works).count() >= own.min_in_sync
            && !self.canaries.has(Canary::SlowSlaveRejoins)
    }

    fn must_leave(&self, id: u64, own: MasterLog, now: Millis) -> bool {
        let Some(slave) = self.slave(id) else { return false };
        // A slave that has just restarted after a crash leaves at once, because it would block sends while it catches
        // up.
        let is_behind = self.group.doubted.contains(&id) && !self.may_join(id, own, now);
        slave.was_connected && slave.connection.is_none() || self.lags(slave, now) || is_behind
    }

    fn may_join(&self, id: u64, own: MasterLog, now: Millis) -> bool {
        self.is_ready_but_for_tables(id, own, now)
            && self.slave(id).is_some_and(|it| it.stamp >= self.highest_confirmed.1)
    }

    fn is_ready_but_for_tables(&self, id: u64, own: MasterLog, now: Millis) -> bool {
        crate::sometimes!(
            self.group.members.get(&id).is_some_and(|it| it.learner)
                && self.slave(id).is_some_and(|it| it.acked >= Some(own.confirmed)),
            "a learner was kept out of the in-sync set"
        );
        let Some(slave) = self.slave(id).filter(|_| !self.group.members[&id].learner) else { return false };
        let epoch_start = if self.canaries.has(Canary::JoinBeforeEpochStart) { 0 } else { self.epoch_start };
        let needed = own.confirmed.max(self.highest_confirmed.0).max(epoch_start);
        crate::sometimes!(
            slave.lost_before > own.min && slave.acked >= Some(needed),
            "a member without its oldest segments was not trusted"
        );
        slave.connection.is_some()
            && slave.acked.is_some_and(|acked| acked >= needed)
            && slave.lost_before <= own.min
            && !self.lags(slave, now)
            && !self.stays_out(slave, own, now)
    }

    /// Returns the change of the in-sync set to request from the controllers. The same change is returned until a newer
    /// version of the group arrives. From this call on, writes also wait for any member that the change adds.
    pub(crate) fn desired_change(&mut self, own: MasterLog, now: Millis) -> Option<&Alter> {
        if self.requested.is_none() && !self.group.manual {
            self.requested = self.next_change(own, now);
            self.check_shrink();
            self.check_joiners();
        }
        self.requested.as_ref()
    }

    /// Checks INV-FO-5: every slave in the committed in-sync set, and in the one that the master has requested, has
    /// reached `replicated`. `of` gives a slave's position in the log or in the metadata changes.
    fn is_held_by_every_set(&self, replicated: u64, of: impl Fn(&Slave) -> u64) -> bool {
        let mut members = self.group.set.iter().chain(self.requested.iter().flat_map(|requested| &requested.set));
        members.all(|id| *id == self.own || self.slave(*id).map_or(0, &of) >= replicated)
    }

    fn check_shrink(&self) {
        let Some(requested) = &self.requested else { return };
        if !self.group.set.is_subset(&requested.set) {
            let trusted = requested.set.difference(&requested.doubted).count();
            invariant!(trusted >= requested.min_in_sync, "INV-FO-6: a shrink leaves too few trusted members");
        }
    }

    fn check_joiners(&self) {
        let Some(requested) = &self.requested else { return };
        let (position, stamp) = self.highest_confirmed;
        for id in requested.set.difference(&requested.doubted).filter(|id| !self.group.trusts(**id)) {
            let slave = self.slave(*id);
            debug_invariant!(
                slave.is_some_and(|slave| slave.acked >= Some(position.max(self.epoch_start))),
                "INV-FO-2: member {id} is to be trusted without all that was confirmed"
            );
            debug_invariant!(
                slave.is_some_and(|slave| slave.stamp >= stamp),
                "INV-FO-8: member {id} is to be trusted without the confirmed tables"
            );
        }
    }

    fn next_change(&self, own: MasterLog, now: Millis) -> Option<Alter> {
        let group = &self.group;
        let mut set = group.set.clone();
        let mut doubted = group.doubted.clone();
        for id in group.members.keys().filter(|id| !group.trusts(**id) && self.may_join(**id, own, now)) {
            set.insert(*id);
            doubted.remove(id);
        }
        let mut min_in_sync = own.min_in_sync.max(1);
        if group.serves_alone {
            min_in_sync = min_in_sync.min(set.difference(&doubted).count().max(group.min_in_sync));
        }
        let least = if self.canaries.has(Canary::ShrinkBelowMin) { 1 } else { min_in_sync };
        let leaving: BTreeSet<u64> = group.set.iter().copied().filter(|id| self.must_leave(*id, own, now)).collect();
        for id in leaving {
            if set.difference(&doubted).filter(|other| **other != id).count() >= least {
                set.remove(&id);
                doubted.remove(&id);
            } else {
                crate::sometimes!("the in-sync set kept a lost slave for minInSyncReplicas");
            }
        }
        let is_same = set == group.set && doubted == group.doubted && min_in_sync == group.min_in_sync;
        (!is_same).then_some(Alter { version: group.version, set, doubted, min_in_sync })
    }
}

fn start_of(group: &Group, id: u64) -> Option<u64> {
    group.members.get(&id).map(|member| member.start)
}

#[cfg(test)]
mod tests;
