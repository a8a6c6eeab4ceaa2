//! Counts sends with a problem that their producers cannot notice: refused one-way sends, and sends acknowledged before
//! fsync or replication. Health warnings use the counts to name the producer groups.

use std::collections::BTreeMap;

use crate::env::Millis;

/// A producer group stays in the health warning for an hour after its last counted send.
const KEPT_MS: u64 = 3_600_000;
const GROUPS_MAX: usize = 64;
/// The most producer groups that a warning lists by name.
const NAMED_MAX: usize = 5;
/// The longest valid name of a producer group. Sends with a longer one are counted under the empty name.
const NAME_BYTES_MAX: usize = 255;

/// Counts one kind of problematic send, such as refused one-way sends, by producer group. Times are monotonic.
#[derive(Debug, Default)]
pub(crate) struct SendCounts {
    /// The counts by producer group. The empty name collects the groups that did not fit into the table.
    groups: BTreeMap<String, Count>,
}

#[derive(Debug, Default)]
struct Count {
    sends: u64,
    last: Millis,
}

impl SendCounts {
    /// Counts one send. Returns whether it is its producer group's first in the last hour.
    pub(crate) fn add(&mut self, group: &str, now: Millis) -> bool {
        if let Some(count) = self.groups.get_mut(group).filter(|count| count.is_recent(now)) {
            *count = Count { sends: count.sends + 1, last: now };
            return false;
        }
        self.groups.retain(|_, count| count.is_recent(now));
        let has_room = self.groups.len() < GROUPS_MAX && group.len() <= NAME_BYTES_MAX;
        let count = self.groups.entry(if has_room { group.to_owned() } else { String::new() }).or_default();
        *count = Count { sends: count.sends + 1, last: now };
        count.sends == 1
    }

    /// The health warning about sends that were acknowledged before fsync or replication. Some client libraries set
    /// `WAIT=false` by mistake.
    pub(crate) fn unconfirmed_warning(&self, now: Millis) -> Option<String> {
        self.summary(now).map(|sends| {
            format!(
                "sends with WAIT=false were acknowledged before their fsync or replication, and a fault can lose them: \
                 {sends}; remove the property, or set allowUnconfirmedSends"
            )
        })
    }

    pub(crate) fn refused_warning(&self, now: Millis) -> Option<String> {
        self.summary(now)
            .map(|sends| format!("one-way sends were refused, and are lost: {sends}; the log has a reason"))
    }

    fn summary(&self, now: Millis) -> Option<String> {
        let mut recent = Vec::from_iter(self.groups.iter().filter(|(_, count)| count.is_recent(now)));
        recent.sort_by_key(|(_, count)| std::cmp::Reverse(count.sends));
        let sends: u64 = recent.iter().map(|(_, count)| count.sends).sum();
        let names = recent.iter().map(|(group, _)| group).filter(|group| !group.is_empty()).take(NAMED_MAX);
        let mut list = Vec::from_iter(names.map(|group| format!("`{}`", group.escape_debug())));
        if list.len() < recent.len() {
            list.push("others".to_owned());
        }
        (sends > 0).then(|| format!("{sends}, of the producer groups {}", list.join(", ")))
    }
}

impl Count {
    fn is_recent(&self, now: Millis) -> bool {
        now.since(self.last) < KEPT_MS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn yr_1_producer_groups_are_named_for_an_hour() {
        let mut sends = SendCounts::default();
        let firsts = ["a\n", "shop", "shop"].map(|group| sends.add(group, Millis(0)));
        assert_eq!(firsts, [true, true, false]);
        let warning = sends.unconfirmed_warning(Millis(3_599_999)).unwrap();
        assert!(warning.contains("3, of the producer groups `shop`, `a\\n`;"), "{warning}");
        assert_eq!(sends.unconfirmed_warning(Millis(3_600_000)), None);
        assert!(sends.add("shop", Millis(3_600_000)), "its count begins anew");
    }

    #[test]
    fn sends_of_any_number_of_groups_are_counted_in_a_bounded_table() {
        let mut sends = SendCounts::default();
        (0..1_000).for_each(|number| _ = sends.add(&format!("g{number}"), Millis(0)));
        assert_eq!(sends.groups.len(), GROUPS_MAX + 1);
        let warning = sends.unconfirmed_warning(Millis(0)).unwrap();
        assert!(warning.contains("1000, of") && warning.contains(", others;"), "{warning}");
    }
}
