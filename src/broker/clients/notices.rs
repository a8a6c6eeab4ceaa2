//! Decides when a consumer group's members get NOTIFY_CONSUMER_IDS_CHANGED, which makes them rebalance.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::broker::ConnectionId;
use crate::maps::CollectMap;

/// The interval in ms at which collected group changes are sent, with `realTimeNotifyConsumerChange=false`.
pub const TELL_EVERY_MS: u64 = 15_000;

/// The most notices that one group gets immediately within a second. Every change is sent to all members, so without a
/// limit N joins cost N² / 2 notices.
const PER_SECOND_MAX: usize = 256;

/// The group changes whose NOTIFY_CONSUMER_IDS_CHANGED has not been sent yet.
#[derive(Debug, Default)]
pub struct Notices {
    collected: BTreeMap<Arc<str>, Vec<ConnectionId>>,
    /// Groups that are over [`PER_SECOND_MAX`], with their members as of their last change.
    deferred: BTreeMap<Arc<str>, Vec<ConnectionId>>,
    /// Notices in the current second, by group.
    sent: BTreeMap<Arc<str>, usize>,
}

impl Notices {
    /// Records a change of a group with these `members`, and returns the connections to notify now. Without `at_once`,
    /// all wait for [`Notices::on_tick`]. With it, all are returned, unless the group has had too many notices in this
    /// second: then [`Notices::on_second`] covers all its changes with one notice per member.
    pub fn on_changed(&mut self, group: &Arc<str>, members: Vec<ConnectionId>, at_once: bool) -> Vec<ConnectionId> {
        // This notice covers the earlier changes too.
        self.collected.remove(group);
        self.deferred.remove(group);
        if !at_once {
            self.collected.insert(Arc::clone(group), members);
            return Vec::new();
        }
        let sent = self.sent.entry(Arc::clone(group)).or_default();
        if *sent > 0 && *sent + members.len() > PER_SECOND_MAX {
            crate::sometimes!("notices of a rebalance were put off for a second");
            self.deferred.insert(Arc::clone(group), members);
            return Vec::new();
        }
        *sent += members.len();
        members
    }

    /// Every second: the groups whose notices were deferred, each with its members as of its last change.
    pub fn on_second(&mut self) -> BTreeMap<Arc<str>, Vec<ConnectionId>> {
        self.sent = self.deferred.iter().map(|(group, members)| (Arc::clone(group), members.len())).collect_map();
        std::mem::take(&mut self.deferred)
    }

    /// Every [`TELL_EVERY_MS`]: the groups that changed, each with its members as of its last change.
    pub fn on_tick(&mut self) -> BTreeMap<Arc<str>, Vec<ConnectionId>> {
        std::mem::take(&mut self.collected)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: ConnectionId = ConnectionId(1);
    const B: ConnectionId = ConnectionId(2);

    #[test]
    fn joins_within_a_second_cost_one_notice_a_member() {
        let mut notices = Notices::default();
        let group: Arc<str> = "g".into();
        let members = |count: u64| (0..count).map(ConnectionId).collect::<Vec<_>>();
        let at_once: usize = (1..=2000).map(|count| notices.on_changed(&group, members(count), true).len()).sum();
        assert_eq!(at_once, (1..=22).sum::<usize>());
        assert_eq!(notices.on_changed(&"other".into(), vec![A], true), [A], "the bound is per group");
        assert_eq!(notices.on_second(), BTreeMap::from([(group.clone(), members(2000))]));
        assert!(notices.on_second().is_empty());
        assert_eq!(notices.on_changed(&group, members(1999), true).len(), 1999, "a single change is not deferred");
    }

    #[test]
    fn changes_are_told_at_once_or_collected() {
        let mut notices = Notices::default();
        let group: Arc<str> = "g".into();
        assert_eq!(notices.on_changed(&group, vec![A], true), [A]);
        assert!(notices.on_tick().is_empty(), "told already");
        assert_eq!(notices.on_changed(&group, vec![A], false), []);
        assert_eq!(notices.on_changed(&group, vec![A, B], false), []);
        assert_eq!(notices.on_tick(), BTreeMap::from([(group.clone(), vec![A, B])]), "once, the newest members");
        assert!(notices.on_tick().is_empty());
        assert_eq!(notices.on_changed(&group, vec![B], false), []);
        assert_eq!(notices.on_changed(&group, vec![A], true), [A], "the setting was changed meanwhile");
        assert!(notices.on_tick().is_empty());
    }
}
