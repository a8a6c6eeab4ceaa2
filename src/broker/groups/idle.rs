//! Tracks for how long each consumer group has been unused.
//!
//! The saved group table changes only when a group becomes idle and when it is used again. A starting master treats
//! every group that is not saved as idle as just used, so a restart or an election never overstates an idle time.
//! Neither does a wall clock that is set forward while the master runs: the monotonic clock bounds each idle time, and
//! the next scan corrects the saved one.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use super::{GroupTable, GroupView};
use crate::broker::Effect;
use crate::env::Millis;
use crate::proto::message::system::is_system_group;

/// A group is stored as idle after this long without use. A long poll is shorter.
const IDLE_AFTER_MS: u64 = 60_000;
/// The time of a group's last use is shared between threads, so it is written at most this often.
const PRECISION_MS: u64 = 1_000;
/// A saved idle time is corrected once it is too long by this much. A slewed clock thus causes few saves.
const DRIFT_MS_MAX: u64 = 10_000;

/// When this master last saw a group in use, by both clocks. Equality comparisons ignore it.
#[derive(Debug, Default)]
pub(super) struct LastUse {
    /// 0 before the first use or scan.
    wall: AtomicI64,
    monotonic: AtomicI64,
    /// When the group's pause last held a request, in monotonic time.
    held_by_pause: AtomicI64,
}

impl LastUse {
    fn wall(&self) -> Option<Millis> {
        Some(Millis(self.wall.load(Ordering::Acquire))).filter(|time| time.0 != 0)
    }

    fn monotonic(&self) -> Millis {
        Millis(self.monotonic.load(Ordering::Relaxed))
    }

    fn set(&self, wall: Millis, now: Millis) {
        self.monotonic.store(now.0, Ordering::Relaxed);
        self.wall.store(wall.0, Ordering::Release);
    }

    fn clear(&self) {
        self.wall.store(0, Ordering::Release);
    }
}

impl Clone for LastUse {
    fn clone(&self) -> LastUse {
        let wall = AtomicI64::new(self.wall.load(Ordering::Acquire));
        let held_by_pause = AtomicI64::new(self.held_by_pause.load(Ordering::Relaxed));
        LastUse { wall, monotonic: AtomicI64::new(self.monotonic().0), held_by_pause }
    }
}

impl PartialEq for LastUse {
    fn eq(&self, _: &LastUse) -> bool {
        true
    }
}

impl GroupView {
    /// Records that a consumer uses the group. Returns `true` if the group is stored as idle: the caller must then have
    /// [`GroupTable::end_idleness`] called. `now` reads the monotonic clock, which most calls do not need.
    #[inline]
    pub(crate) fn note_use(&self, wall: Millis, now: impl FnOnce() -> Millis) -> bool {
        if self.last_use.wall().is_none_or(|last| wall.0.abs_diff(last.0) >= PRECISION_MS) {
            self.last_use.set(wall, now());
        }
        self.history.idle_since.is_some()
    }

    pub(crate) fn note_held_by_pause(&self, now: Millis) {
        self.last_use.held_by_pause.store(now.0, Ordering::Relaxed);
    }

    /// The time since a pause last held a request of the group, or else since the monotonic clock began.
    pub(crate) fn unpaused_ms(&self, now: Millis) -> u64 {
        now.since(Millis(self.last_use.held_by_pause.load(Ordering::Relaxed)))
    }

    /// The time since the group was last used, by the wall clock alone. A group with connected members is marked as
    /// used at each scan.
    pub(crate) fn idle_ms(&self, wall: Millis) -> u64 {
        self.last_use.wall().or(self.history.idle_since).map_or(0, |since| wall.since(since))
    }

    /// [`GroupView::idle_ms`], but no longer than the monotonic clock allows.
    pub(crate) fn bounded_idle_ms(&self, wall: Millis, now: Millis) -> u64 {
        let bound = self.last_use.wall().map_or(u64::MAX, |_| now.since(self.last_use.monotonic()));
        self.idle_ms(wall).min(bound)
    }
}

impl GroupTable {
    pub(crate) fn end_idleness(&mut self, group: &str, out: &mut Vec<Effect>) {
        self.change_history(group, out, |history| history.idle_since = None);
    }

    /// Marks unused groups as idle, and groups with members as used. Call it every few seconds.
    pub(crate) fn find_idle(
        &mut self,
        wall: Millis,
        now: Millis,
        has_members: impl Fn(&str) -> bool,
        out: &mut Vec<Effect>,
    ) {
        if !self.role.takes_writes() {
            // Consumers use the master, so this broker's times of last use would go stale. Clear them.
            return self.groups.values().for_each(|group| group.last_use.clear());
        }
        let mut changes = Vec::new();
        for group in self.groups.values().filter(|group| !is_system_group(&group.name)) {
            if has_members(&group.name) {
                changes.extend(group.note_use(wall, || now).then(|| (Arc::clone(&group.name), None)));
                continue;
            }
            let stored = group.history.idle_since;
            if group.last_use.wall().is_none() {
                let since = stored.unwrap_or(wall);
                group.last_use.set(since, now.plus(-(wall.since(since) as i64)));
            }

            let idle_ms = group.bounded_idle_ms(wall, now);
            let since = wall.plus(-(idle_ms as i64));
            let needs_save = match stored {
                None => idle_ms >= IDLE_AFTER_MS,
                // The second case follows a clock that was set forward, and then back.
                Some(stored) => {
                    since.since(stored) >= DRIFT_MS_MAX || idle_ms > 0 && stored.since(since) >= DRIFT_MS_MAX
                }
            };
            if needs_save {
                changes.push((Arc::clone(&group.name), Some(since)));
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

    const DAY: i64 = 86_400;

    fn at(seconds: i64) -> Millis {
        Millis(1_800_000_000_000 + seconds * 1000)
    }

    fn up(seconds: i64) -> Millis {
        Millis(seconds * 1000)
    }

    /// A table whose groups were last used at `wall`, when the monotonic clock began.
    fn used_at(wall: Millis, groups: &[&str]) -> GroupTable {
        let mut table = GroupTable::new(RULES, Default::default(), wall, &mut Vec::new());
        for group in groups {
            table.find_or_create(group, wall, &mut Vec::new()).unwrap().note_use(wall, || up(0));
        }
        table
    }

    fn idle_seconds(table: &GroupTable, group: &str, wall: Millis, now: Millis) -> u64 {
        table.get(group).unwrap().bounded_idle_ms(wall, now) / 1000
    }

    fn after_restart(table: &GroupTable, wall: Millis) -> GroupTable {
        let mut table = GroupTable::load(RULES, table.stored(), wall, &mut Vec::new());
        table.find_idle(wall, up(0), |_| false, &mut Vec::new());
        table
    }

    #[test]
    fn a_restart_keeps_an_idle_time_and_never_overstates_one() {
        let mut table = used_at(at(0), &["left", "runs"]);
        let mut saves = Vec::new();
        (1..=100).for_each(|scan| table.find_idle(at(10 * scan), up(10 * scan), |group| group == "runs", &mut saves));
        assert_eq!(saves, [Effect::PersistGroups]);
        assert_eq!(idle_seconds(&table, "runs", at(1000), up(1000)), 0);

        let mut restarted = after_restart(&table, at(2010));
        let idle = |table: &GroupTable| ["left", "runs"].map(|group| idle_seconds(table, group, at(2015), up(5)));
        assert_eq!(idle(&restarted), [2015, 5]);

        assert!(restarted.get("left").unwrap().note_use(at(2014), || up(4)));
        restarted.end_idleness("left", &mut Vec::new());
        assert_eq!(idle(&restarted), [1, 5]);

        let mut deposed = restarted.with_role(Role::slave(1));
        deposed.find_idle(at(2015), up(5), |_| false, &mut Vec::new());
        assert_eq!(idle(&deposed), [0, 0], "they may be in use at the new master");
    }

    #[test]
    fn an_idle_time_is_never_longer_than_the_monotonic_clock_allows() {
        // The clock is corrected before the group is saved as idle, or after that.
        for corrected in [13, 100] {
            let mut table = used_at(at(-40 * DAY), &["g"]);
            table.find_idle(at(corrected - 40 * DAY), up(corrected), |_| false, &mut Vec::new());
            assert_eq!(idle_seconds(&table, "g", at(corrected), up(corrected)), corrected as u64);

            table.find_idle(at(110), up(110), |_| false, &mut Vec::new());
            assert_eq!(idle_seconds(&after_restart(&table, at(200)), "g", at(200), up(0)), 200);
        }
    }

    #[test]
    fn a_saved_idle_time_outlasts_a_clock_that_is_wrong_for_a_while() {
        let mut table = used_at(at(0), &["g"]);
        table.find_idle(at(100), up(100), |_| false, &mut Vec::new());
        for error in [40 * DAY, -40 * DAY] {
            let mut table = after_restart(&table, at(1000));
            table.find_idle(at(1010 + error), up(10), |_| false, &mut Vec::new());
            assert!(idle_seconds(&table, "g", at(1010 + error), up(10)) <= 1010);
            assert!(idle_seconds(&after_restart(&table, at(1015)), "g", at(1015), up(0)) <= 1015);

            table.find_idle(at(1020), up(20), |_| false, &mut Vec::new());
            assert_eq!(idle_seconds(&table, "g", at(1020), up(20)), 1020);
            assert_eq!(idle_seconds(&after_restart(&table, at(1030)), "g", at(1030), up(0)), 1030);
        }
    }
}
