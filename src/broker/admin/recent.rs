//! Counts recent events by the name of a producer group or a consumer group, for a warning of health.

use std::collections::BTreeMap;

use crate::env::Millis;

pub(crate) const HOUR_MS: u64 = 3_600_000;
const GROUPS_MAX: usize = 64;
/// The most groups that a warning lists by name.
const NAMED_MAX: usize = 5;
/// The longest valid name of a group. A longer one is counted under the empty name.
const NAME_BYTES_MAX: usize = 255;

/// Counts one kind of event, such as refused one-way sends, by group. Times are monotonic.
#[derive(Debug)]
pub(crate) struct RecentCounts {
    /// A group's count ends this long after its last event.
    kept_ms: u64,
    /// The empty name collects the events without a group, and the groups that did not fit into the table.
    groups: BTreeMap<String, Count>,
}

#[derive(Debug, Default)]
struct Count {
    events: u64,
    last: Millis,
}

impl RecentCounts {
    pub(crate) fn new(kept_ms: u64) -> RecentCounts {
        RecentCounts { kept_ms, groups: BTreeMap::new() }
    }

    /// Counts events. Returns whether the group's count begins with them.
    pub(crate) fn add(&mut self, group: &str, events: u64, now: Millis) -> bool {
        let kept_ms = self.kept_ms;
        if let Some(count) = self.groups.get_mut(group).filter(|count| now.since(count.last) < kept_ms) {
            *count = Count { events: count.events + events, last: now };
            return false;
        }
        self.groups.retain(|_, count| now.since(count.last) < kept_ms);
        let has_room = self.groups.len() < GROUPS_MAX && group.len() <= NAME_BYTES_MAX;
        let count = self.groups.entry(if has_room { group.to_owned() } else { String::new() }).or_default();
        *count = Count { events: count.events + events, last: now };
        count.events == events
    }

    pub(crate) fn sum(&self, now: Millis) -> u64 {
        self.recent(now).map(|(_, events)| events).sum()
    }

    /// The sum and the groups with the most events, as in ``3, of the producer groups `shop` ``. `kind` is `producer`
    /// or `consumer`. `None` without recent events.
    pub(crate) fn summary(&self, kind: &str, now: Millis) -> Option<String> {
        let sum = Some(self.sum(now)).filter(|sum| *sum > 0)?;
        let mut recent = Vec::from_iter(self.recent(now));
        recent.sort_by_key(|(_, events)| std::cmp::Reverse(*events));
        let names = recent.iter().map(|(group, _)| group).filter(|group| !group.is_empty()).take(NAMED_MAX);
        let mut list = Vec::from_iter(names.map(|group| format!("`{}`", group.escape_debug())));
        if list.is_empty() {
            return Some(sum.to_string());
        }
        if list.len() < recent.len() {
            list.push("others".to_owned());
        }
        Some(format!("{sum}, of the {kind} groups {}", list.join(", ")))
    }

    fn recent(&self, now: Millis) -> impl Iterator<Item = (&str, u64)> {
        let recent = self.groups.iter().filter(move |(_, count)| now.since(count.last) < self.kept_ms);
        recent.map(|(group, count)| (group.as_str(), count.events))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn producer_groups_are_named_for_an_hour() {
        let mut sends = RecentCounts::new(HOUR_MS);
        let firsts = ["a\n", "shop", "shop"].map(|group| sends.add(group, 1, Millis(0)));
        assert_eq!(firsts, [true, true, false]);
        let summary = sends.summary("producer", Millis(3_599_999)).unwrap();
        assert_eq!(summary, "3, of the producer groups `shop`, `a\\n`");
        assert_eq!(sends.summary("producer", Millis(3_600_000)), None);
        assert!(sends.add("shop", 1, Millis(3_600_000)), "its count begins anew");
    }

    #[test]
    fn sends_of_any_number_of_groups_are_counted_in_a_bounded_table() {
        let mut sends = RecentCounts::new(HOUR_MS);
        (0..1_000).for_each(|number| _ = sends.add(&format!("g{number}"), 1, Millis(0)));
        assert_eq!(sends.groups.len(), GROUPS_MAX + 1);
        let summary = sends.summary("producer", Millis(0)).unwrap();
        assert!(summary.starts_with("1000, of") && summary.ends_with(", others"), "{summary}");
    }

    #[test]
    fn a_name_that_no_group_can_have_is_counted_but_not_kept() {
        let mut sends = RecentCounts::new(HOUR_MS);
        sends.add(&"g".repeat(NAME_BYTES_MAX + 1), 1, Millis(0));
        assert_eq!(sends.summary("producer", Millis(0)).as_deref(), Some("1"));
    }
}
