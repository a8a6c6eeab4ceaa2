//! Balances masters across hosts, one move at a time. Each move lowers the sum of the squares of the hosts' master
//! counts, so balancing terminates (INV-CL-5).

use std::collections::BTreeMap;

use super::election::Ballot;
use crate::env::Canary;
use crate::proto::controller::Fitness;

/// The number of masters on each host.
#[derive(Clone, Debug, Default)]
pub(super) struct Load<'a>(BTreeMap<&'a str, usize>);

impl<'a> Load<'a> {
    pub(super) fn of(hosts: impl Iterator<Item = &'a str>) -> Load<'a> {
        let mut load = Load::default();
        hosts.for_each(|host| *load.0.entry(host).or_default() += 1);
        load
    }

    pub(super) fn at(&self, host: &str) -> usize {
        self.0.get(host).copied().unwrap_or(0)
    }
}

impl Ballot<'_> {
    /// Whether the group has a serving master, and every member except learners is alive and in sync.
    pub(super) fn is_whole(&self) -> bool {
        let mut candidates = self.group.members.iter().filter(|(_, member)| !member.learner);
        self.group.master.is_some()
            && !self.master_is_promoting()
            && candidates.all(|(id, _)| self.group.trusts(*id) && self.living.contains_key(id))
    }

    /// Returns the member that should take over if an operator has vacated the master's host, that is, wants no master
    /// there.
    pub(super) fn successor_if_vacated(&self, load: &Load<'_>) -> Option<u64> {
        let master = self.group.master.filter(|id| self.is_vacated(*id) && !self.master_is_promoting())?;
        let stays = |id: &u64| !self.is_vacated(*id) && !self.living[&master].fitness.relieves(self.living[id].fitness);
        self.successor(load).filter(stays)
    }

    /// Returns a member that should take over because its host has at least two masters fewer. A member whose log
    /// begins later than the master's is skipped, because it may lack unread messages.
    pub(super) fn less_loaded_member(&self, load: &Load<'_>) -> Option<u64> {
        let master = self.group.master.filter(|_| self.group.chosen_epoch != self.group.epoch)?;
        let begin = self.living.get(&master)?.begin;
        let gap = if self.canaries.has(Canary::MastersNeverSettle) { 1 } else { 2 };
        let is_better = |id: &u64| {
            let report = self.living[id];
            report.fitness == Fitness::Fit
                && report.begin <= begin
                && !report.timer_lags
                && !report.promises_less
                && !self.is_vacated(*id)
                && self.load_at(*id, load) + gap <= self.load_at(master, load)
        };
        let better = self.group.trusted().filter(|id| self.is_ready(*id)).filter(is_better);
        better.min_by_key(|id| self.load_at(*id, load))
    }

    pub(super) fn is_vacated(&self, id: u64) -> bool {
        self.living.get(&id).is_some_and(|report| self.group.is_vacated(id, report))
    }

    pub(super) fn load_at(&self, id: u64, load: &Load<'_>) -> usize {
        self.group.members.get(&id).map_or(0, |member| load.at(member.host()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::env::Canaries;
    use crate::proto::controller::{Group, Member, Report};

    #[test]
    fn a_member_whose_timer_lags_gets_a_master_only_if_no_other_can() {
        assert_is_last_resort(|timer_lags| Report { timer_lags, ..Report::default() });
    }

    #[test]
    fn a_member_that_promises_less_gets_a_master_only_if_no_other_can() {
        assert_is_last_resort(|promises_less| Report { promises_less, ..Report::default() });
    }

    /// Asserts that a member with some shortcoming is elected only if no other can be. `report` builds a member's
    /// report with or without the shortcoming.
    fn assert_is_last_resort(report: fn(bool) -> Report) {
        let member = |id| (id, Member { address: format!("host{id}:1"), ..Member::default() });
        let members = [1, 2, 3].map(member).into();
        let group = Group { epoch: 2, master: Some(1), set: [1, 2, 3].into(), members, ..Group::default() };
        let load = Load::of(["host1"; 2].into_iter());
        let chosen = |fall_short: [bool; 3]| {
            let reports = fall_short.map(|falls_short| Report { ready: true, ..report(falls_short) });
            let canaries = &Canaries::default();
            let ballot = Ballot { group: &group, living: (1..).zip(&reports).collect(), arriving: None, canaries };
            (ballot.less_loaded_member(&load), ballot.successor(&load))
        };
        assert_eq!(chosen([false, false, false]), (Some(2), Some(2)));
        assert_eq!(chosen([false, true, false]), (Some(3), Some(3)));
        assert_eq!(chosen([false, true, true]), (None, Some(2)));
    }
}
