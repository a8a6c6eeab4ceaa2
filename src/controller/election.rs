//! Master election: decides when a replica group needs a new master, and which member is elected.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::groups::Step;
use super::spread::Load;
use crate::env::{Canaries, Canary};
use crate::maps::CollectMap;
use crate::proto::PhysicalOffset;
use crate::proto::controller::{Fitness, Group, Report};
use crate::store::epoch::{Epochs, Lineage};

/// The input of an election: a replica group, and the heartbeat reports of its live members.
pub(super) struct Ballot<'a> {
    pub group: &'a Group,
    pub living: BTreeMap<u64, &'a Report>,
    /// The address of a broker of this name that has a log, and is still opening it or waiting to be admitted.
    pub arriving: Option<&'a str>,
    pub canaries: &'a Canaries,
}

impl Ballot<'_> {
    /// Whether the group has no master, or both this controller and at least one slave have lost contact with the
    /// master.
    pub(super) fn master_is_lost(&self) -> bool {
        let Some(master) = self.group.master else { return true };
        if self.canaries.has(Canary::SlaveLossElects) && self.group.set.iter().any(|id| !self.living.contains_key(id)) {
            return true;
        }
        let misses_this_master = |report: &&Report| report.epoch == self.group.epoch && report.misses_master;
        !self.living.contains_key(&master) && self.living.values().any(misses_this_master)
    }

    /// Returns the longest time, in ms, for which a member of the in-sync set has seen replication make no progress.
    pub(super) fn stuck_ms(&self) -> u64 {
        let reports = self.group.set.iter().filter_map(|id| self.living.get(id));
        reports.filter(|report| report.epoch == self.group.epoch).map(|report| report.stuck_ms).max().unwrap_or(0)
    }

    pub(super) fn master_is_promoting(&self) -> bool {
        self.group.master.and_then(|id| self.living.get(&id)).is_some_and(|report| report.promoting)
    }

    /// Whether member `id` can become the master without losing an acknowledged message.
    pub(super) fn can_take_over(&self, id: u64) -> bool {
        self.group.trusts(id) && self.is_ready(id)
    }

    pub(super) fn is_ready(&self, id: u64) -> bool {
        let is_learner = self.group.members.get(&id).is_none_or(|member| member.learner);
        self.group.master != Some(id) && !is_learner && self.living.get(&id).is_some_and(|report| report.ready)
    }

    /// Returns the fitness (the ability to store messages) of each slave that is ready for promotion, by member id.
    pub(super) fn fitness(&self) -> BTreeMap<u64, Fitness> {
        self.living.iter().filter(|(id, _)| self.is_ready(**id)).map(|(id, report)| (*id, report.fitness)).collect_map()
    }

    /// Returns the best of the members that can become the master without losing an acknowledged message.
    pub(super) fn successor(&self, load: &Load<'_>) -> Option<u64> {
        self.best_of(self.group.trusted().filter(|id| self.is_ready(*id)), load)
    }

    /// Returns the member that a forced election picks if the operator names none.
    pub(super) fn forced_choice(&self) -> Option<u64> {
        let ready = || self.living.keys().copied().filter(|id| self.is_ready(*id));
        let newest = |ids: &mut dyn Iterator<Item = u64>| ids.max_by_key(|id| self.living[id].end);
        // Among equal logs, prefer a member of the in-sync set: another member may lack the topics, offsets and other
        // metadata.
        let (inside, outside): (Vec<u64>, Vec<u64>) = ready().partition(|id| self.group.set.contains(id));
        self.successor(&Load::default())
            .or_else(|| best_log(inside.into_iter().chain(outside).filter_map(|id| Some((id, self.log_of(id)?)))))
            .or_else(|| newest(&mut ready().filter(|id| self.group.set.contains(id))))
            .or_else(|| newest(&mut ready()))
    }

    /// If the log of member `id` is empty: the address of a running broker that has one (INV-FO-13).
    pub(super) fn outranks_empty(&self, id: u64) -> Option<&str> {
        if self.living.get(&id)?.end > 0 || self.canaries.has(Canary::EmptyMemberElected) {
            return None;
        }
        self.with_longer_log(id).next().map(|other| self.group.members[&other].address.as_str()).or(self.arriving)
    }

    /// The address of a running broker that may have a longer log than member `id`, and will be ready for an election
    /// soon.
    pub(super) fn still_starting(&self, id: u64) -> Option<&str> {
        let is_starting = |other: &u64| {
            self.group.master != Some(*other) && !self.group.members[other].learner && !self.is_ready(*other)
        };
        let starting = self.with_longer_log(id).find(is_starting);
        let starting = starting.map(|other| self.group.members[&other].address.as_str()).or(self.arriving);
        starting.filter(|_| !self.canaries.has(Canary::EmptyMemberElected))
    }

    /// A running member that has confirmed messages. A learner does not count: no election can wait for it.
    fn with_confirmed(&self) -> Option<u64> {
        let counts = |(id, report): &(&u64, &&Report)| report.has_confirmed && !self.group.members[*id].learner;
        self.living.iter().find(counts).map(|(id, _)| *id)
    }

    fn with_longer_log(&self, id: u64) -> impl Iterator<Item = u64> + '_ {
        let end = self.living.get(&id).map_or(0, |report| report.end);
        self.living.iter().filter(move |(_, report)| report.end > end).map(|(other, _)| *other)
    }

    /// Returns the best candidate for master. In order of priority, it prefers a member:
    ///
    /// - with better fitness (the ability to store messages);
    /// - that is not on a host which an operator wants free of masters;
    /// - that did not win the last election, because that promotion may have failed;
    /// - whose settings are no weaker than the master's, for example in retention;
    /// - whose log begins earlier, because the other member may have deleted unread messages;
    /// - that can deliver timed messages at once;
    /// - on a host with fewer masters;
    /// - with a longer log.
    fn best_of(&self, ids: impl Iterator<Item = u64>, load: &Load<'_>) -> Option<u64> {
        ids.min_by_key(|id| {
            let report = self.living[id];
            let fitness = if self.canaries.has(Canary::FullMemberElected) { Fitness::Fit } else { report.fitness };
            let was_master = *id == self.group.elected;
            let load = self.load_at(*id, load);
            let shortcomings = (report.promises_less, report.begin, report.timer_lags);
            (fitness, self.is_vacated(*id), was_master, shortcomings, load, Reverse(report.end), *id)
        })
    }

    /// Returns the epoch history of a member's log, but only once the member has stopped replicating, so that the log
    /// cannot change before the next election.
    fn log_of(&self, id: u64) -> Option<Lineage> {
        let is_final = |report: &&&Report| self.group.master.is_none() && report.version >= self.group.masterless_since;
        let report = self.living.get(&id).filter(is_final).filter(|report| report.ready)?;
        let epochs = Epochs::decode(report.epochs.as_ref()?.as_bytes()).ok()?;
        Some(epochs.up_to(PhysicalOffset(report.end)))
    }

    /// Returns how many members of the in-sync set must report their logs for an election after all of them have
    /// crashed.
    ///
    /// Under SYNC_FLUSH, every member still has all confirmed messages after a crash. A second log is required in case
    /// one disk lost data despite the fsync. But the set of a group that was just adopted may have members that were
    /// still copying.
    fn logs_needed(&self) -> usize {
        let set = &self.group.set;
        let all_sync = set.iter().all(|id| self.group.members.get(id).is_some_and(|member| member.sync_flush));
        match all_sync {
            _ if self.canaries.has(Canary::FirstBackWins) => 1,
            _ if self.canaries.has(Canary::TwoLogsSuffice) => set.len().min(2),
            true if self.group.elected != 0 || self.canaries.has(Canary::EmptyMemberElected) => set.len().min(2),
            _ => set.len(),
        }
    }

    /// Returns the next step towards replacing a lost master, or `None` if the group has to wait.
    pub(super) fn replacement(&self, load: &Load<'_>) -> Option<Step> {
        let Group { version, set, master, .. } = self.group;
        let elect = |id| Step::Elect { version: *version, id, forced: false };
        if let Some(id) = self.successor(load) {
            return Some(elect(id));
        }
        // A live member that is known to have all acknowledged messages will be ready soon, so wait for it.
        if self.group.trusted().any(|id| self.living.contains_key(&id)) {
            return None;
        }
        if master.is_some() {
            let ready = set.iter().filter(|id| self.is_ready(**id)).count();
            crate::sometimes!(
                (2..self.logs_needed()).contains(&ready),
                "an election under ASYNC_FLUSH waited for more than two logs"
            );
            return (ready >= self.logs_needed()).then_some(Step::Depose { version: *version });
        }
        let mut logs: Vec<_> = set.iter().filter_map(|id| Some((*id, self.log_of(*id)?))).collect();
        logs.sort_by_key(|(id, _)| {
            let report = self.living[id];
            (report.fitness, report.promises_less, report.begin, self.load_at(*id, load))
        });
        crate::sometimes!(
            (self.logs_needed()..set.len()).contains(&logs.len()),
            "two logs sufficed for an election under SYNC_FLUSH"
        );
        let best = best_log(logs.iter().cloned()).filter(|_| logs.len() >= self.logs_needed());
        // Another log proves no loss if nothing of it was confirmed.
        let may_have_lost = self.arriving.is_some() || self.with_confirmed().is_some();
        best.filter(|id| !may_have_lost || self.outranks_empty(*id).is_none()).map(elect)
    }

    /// Describes, for an operator, the absent members that an election waits for. Returns `None` if the master is alive
    /// or a successor is ready.
    pub(super) fn awaited(&self) -> Option<String> {
        if self.group.master.is_some_and(|id| self.living.contains_key(&id)) {
            return None;
        }
        let absent = self.group.set.iter().filter(|id| !self.living.contains_key(id));
        let named = absent.filter_map(|id| Some(format!("member {id} at {}", self.group.members.get(id)?.address)));
        let named: Vec<String> = named.collect();
        if self.successor(&Load::default()).is_some() {
            return None;
        }
        let is_set_empty = self.group.set.iter().all(|id| self.living.get(id).is_some_and(|report| report.end == 0));
        if let Some(id) = self.with_confirmed().filter(|_| is_set_empty) {
            return Some(format!("a decision: the in-sync set has lost its logs, and member {id} has messages"));
        }
        (!named.is_empty()).then(|| named.join(", "))
    }
}

/// Returns the id of the member with the most up-to-date log. Among equal logs, the first wins.
fn best_log(logs: impl Iterator<Item = (u64, Lineage)>) -> Option<u64> {
    logs.reduce(|best, next| if next.1.compare(&best.1).is_gt() { next } else { best }).map(|(id, _)| id)
}
