//! Tracks for how long each consumer group has been unused.
//!
//! The saved group table changes only when a group becomes idle and when it is used again. A starting master treats
//! every group that is not saved as idle as just used, so a restart or an election never overstates an idle time.

use std::sync::atomic::{AtomicI64, Ordering};
use std::sync::Arc;

use super::{GroupTable, GroupView};
use crate::broker::Effect;
use crate::env::Millis;
use crate::proto::message::system::is_system_group;

/// A group is stored as idle after this long without use. A long poll is shorter.
const IDLE_AFTER_MS: u64 = 60_000;
/// The time of a group's last use is shared between threads, so it is written at most this often.
const PRECISION_MS: u64 = 1_000;

/// The wall-clock time at which this master last saw a group in use; 0 before the first scan. Equality comparisons
/// ignore it.
#[derive(Debug, Default)]
pub(super) struct LastUse(AtomicI64);

impl LastUse {
    fn get(&self) -> Option<Millis> {
        Some(Millis(self.0.load(Ordering::Relaxed))).filter(|time| time.0 != 0)
    }

    fn set(&self, time: Millis) {
        self.0.store(time.0, Ordering::Relaxed);
    }
}

impl Clone for LastUse {
    fn clone(&self) -> LastUse {
        LastUse(AtomicI64::new(self.0.load(Ordering::Relaxed)))
    }
}

impl PartialEq for LastUse {
    fn eq(&self, _: &LastUse) -> bool {
        true
    }
}

impl GroupView {
    /// Records that a consumer uses the group. Returns `true` if the group is stored as idle: the caller must then have
    /// [`GroupTable::end_idleness`] called.
    #[inline]
    pub(crate) fn note_use(&self, wall: Millis) -> bool {
        if self.last_use.get().is_none_or(|last| wall.0.abs_diff(last.0) >= PRECISION_MS) {
            self.last_use.set(wall);
        }
        self.history.idle_since.is_some()
    }

    /// The time since the group was last used. A group with connected members is marked as used at each scan.
    pub(crate) fn idle_ms(&self, wall: Millis) -> u64 {
        self.history.idle_since.or(self.last_use.get()).map_or(0, |since| wall.since(since))
    }
}

impl GroupTable {
    pub(crate) fn end_idleness(&mut self, group: &str, out: &mut Vec<Effect>) {
        self.change_history(group, out, |history| history.idle_since = None);
    }

    /// Marks unused groups as idle, and groups with members as used. Call it every few seconds.
    pub(crate) fn find_idle(&mut self, wall: Millis, has_members: impl Fn(&str) -> bool, out: &mut Vec<Effect>) {
        if !self.role.takes_writes() {
            // Consumers use the master, so this broker's times of last use would go stale. Clear them.
            return self.groups.values().for_each(|group| group.last_use.set(Millis(0)));
        }
        let mut changes = Vec::new();
        for group in self.groups.values().filter(|group| !is_system_group(&group.name)) {
            let is_stored_idle = group.history.idle_since.is_some();
            if has_members(&group.name) {
                changes.extend(group.note_use(wall).then(|| (Arc::clone(&group.name), None)));
            } else if group.last_use.get().is_none() {
                group.last_use.set(wall);
            } else if !is_stored_idle && group.idle_ms(wall) >= IDLE_AFTER_MS {
                changes.push((Arc::clone(&group.name), group.last_use.get()));
            }
        }
        for (group, idle_since) in changes {
            self.change_history(&group, out, |history| history.idle_since = idle_since);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker::groups::GroupRules;
    use crate::broker::role::Role;

    const RULES: GroupRules = GroupRules { auto_create: true, groups_max: 100 };

    #[test]
    fn a_restart_keeps_an_idle_time_and_never_overstates_one() {
        let at = |seconds: i64| Millis(1_800_000_000_000 + seconds * 1000);
        let mut table = GroupTable::new(RULES, Default::default(), at(0), &mut Vec::new());
        for group in ["left", "runs"] {
            table.find_or_create(group, at(0), &mut Vec::new()).unwrap().note_use(at(0));
        }
        let mut saves = Vec::new();
        (1..=100).for_each(|scan| table.find_idle(at(10 * scan), |group| group == "runs", &mut saves));
        assert_eq!(saves, [Effect::PersistGroups]);
        assert_eq!(table.get("runs").unwrap().idle_ms(at(1000)), 0);

        let mut restarted = GroupTable::load(RULES, table.stored(), at(2000), &mut Vec::new());
        restarted.find_idle(at(2010), |_| false, &mut Vec::new());
        let idle =
            |table: &GroupTable| ["left", "runs"].map(|group| table.get(group).unwrap().idle_ms(at(2015)) / 1000);
        assert_eq!(idle(&restarted), [2015, 5]);

        assert!(restarted.get("left").unwrap().note_use(at(2014)));
        restarted.end_idleness("left", &mut Vec::new());
        assert_eq!(idle(&restarted), [1, 5]);

        let mut deposed = restarted.with_role(Role::slave(1));
        deposed.find_idle(at(2015), |_| false, &mut Vec::new());
        assert_eq!(idle(&deposed), [0, 0], "they may be in use at the new master");
    }
}
