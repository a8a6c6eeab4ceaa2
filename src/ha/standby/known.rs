//! What a standby knows of its cluster (`standby/groups.json`), and whether the controllers that it hears are that
//! cluster's.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::proto::controller::Group;
use crate::proto::standby::Completeness;

/// The layout of the file that this release writes.
pub(crate) const FORMAT: u32 = 1;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct KnownCluster {
    pub format: u32,
    /// The standby's setting `brokerName`: the replica group whose store becomes a node's first.
    pub first_name: String,
    /// By `brokerName`, retired ones too.
    pub groups: BTreeMap<String, KnownGroup>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct KnownGroup {
    pub group: Group,
    /// Of the store that a take-over would use.
    pub completeness: Completeness,
    /// Where that store's confirmed log ends.
    pub end: u64,
}

impl KnownGroup {
    /// Whether it has an elected master to copy.
    pub(crate) fn is_copied(&self) -> bool {
        !self.group.retired && !self.group.manual
    }

    /// Makes the copy no more complete than the same group's copy was `earlier`.
    pub(crate) fn limit_to(&mut self, earlier: Option<&KnownGroup>) {
        let earlier = earlier.filter(|it| it.group.id == self.group.id).map(|it| it.completeness).unwrap_or_default();
        self.completeness.whole_at = self.completeness.whole_at.min(earlier.whole_at);
        self.completeness.offsets_at = self.completeness.offsets_at.min(earlier.offsets_at);
    }
}

/// Why the stores of a standby cannot follow a cluster.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Misfit {
    OtherCluster,
    /// The cluster has been recovered from another folder since.
    Recovered,
    /// The cluster has a new replica group of this name, and none of those that the standby knows.
    FoundedAnew(String),
}

impl KnownCluster {
    /// Takes what is new among the groups that a controller has sent. Returns the *successors*, which it has not taken:
    /// new groups whose names still have the stores of former ones. After an error nothing has changed.
    pub(crate) fn on_groups(
        &mut self,
        sent: BTreeMap<String, Group>,
        has_store: impl Fn(&str) -> bool,
    ) -> Result<BTreeMap<String, Group>, Misfit> {
        self.check(&sent, &has_store)?;
        let mut successors = BTreeMap::new();
        for (name, group) in sent {
            match self.groups.get_mut(&name) {
                Some(known) if known.group.id != group.id && has_store(&name) => drop(successors.insert(name, group)),
                Some(known) if known.group.id != group.id => self.add(name, group),
                // Controllers that have lost their files may count versions anew, but never epochs.
                Some(known) if (known.group.epoch, known.group.version) < (group.epoch, group.version) => {
                    known.group = group;
                }
                Some(_) => {}
                None => self.add(name, group),
            }
        }
        Ok(successors)
    }

    /// Adds a group that has no store yet, in place of a former one of its name.
    pub(crate) fn add(&mut self, name: String, group: Group) {
        self.groups.insert(name, KnownGroup { group, ..KnownGroup::default() });
    }

    /// Whether the group's copy has caught up once.
    pub(crate) fn is_whole(&self, name: &str) -> bool {
        self.groups.get(name).is_some_and(|known| known.completeness.whole_at.is_some())
    }

    pub(crate) fn set_completeness(&mut self, name: &str, completeness: Completeness) {
        if let Some(known) = self.groups.get_mut(name) {
            known.completeness = completeness;
        }
    }

    /// The same, but no copy is more complete than in `earlier`.
    pub(crate) fn with_completeness_of(&self, earlier: &KnownCluster) -> KnownCluster {
        let mut known = self.clone();
        for (name, group) in &mut known.groups {
            group.limit_to(earlier.groups.get(name));
        }
        known
    }

    /// Whether both know the same groups, and copy the same ones.
    pub(crate) fn has_same_groups(&self, other: &KnownCluster) -> bool {
        let identity = |(name, it): (&String, &KnownGroup)| (name.clone(), it.group.id, it.is_copied());
        self.first_name == other.first_name && self.groups.iter().map(identity).eq(other.groups.iter().map(identity))
    }

    fn check(&self, sent: &BTreeMap<String, Group>, has_store: impl Fn(&str) -> bool) -> Result<(), Misfit> {
        let is_same = |(name, known): (&String, &KnownGroup)| sent.get(name).is_some_and(|it| it.id == known.group.id);
        let is_same_cluster = self.groups.iter().any(is_same);
        let mut stored = self.groups.iter().filter(|(name, _)| has_store(name)).peekable();
        let has_stores = stored.peek().is_some();
        for (name, KnownGroup { group: own, .. }) in stored {
            match sent.get(name).filter(|group| group.id != own.id) {
                Some(group) if group.former_ids.contains(&own.id) => return Err(Misfit::Recovered),
                Some(_) if !is_same_cluster && (own.retired || own.manual) => {
                    return Err(Misfit::FoundedAnew(name.clone()));
                }
                _ => {}
            }
        }
        if has_stores && !sent.is_empty() && !is_same_cluster {
            return Err(Misfit::OtherCluster);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::env::Millis;

    fn groups(all: &[(&str, u64)]) -> BTreeMap<String, Group> {
        all.iter().map(|(name, id)| ((*name).to_owned(), Group { id: *id, ..Group::default() })).collect()
    }

    fn known() -> KnownCluster {
        let mut known = KnownCluster::default();
        known.on_groups(groups(&[("a", 1), ("b", 2)]), |_| false).unwrap();
        known
    }

    /// Like [`known`], but the group `a` has this id, and its copy is complete up to `time`.
    fn known_with(id: u64, time: Option<i64>) -> KnownCluster {
        let mut known = known();
        let copy = known.groups.get_mut("a").unwrap();
        copy.group.id = id;
        copy.completeness = Completeness { whole_at: time.map(Millis), offsets_at: time.map(Millis) };
        known
    }

    #[test]
    fn stores_follow_only_the_groups_that_they_were_copied_from() {
        let mut recovered = groups(&[("a", 5)]);
        recovered.get_mut("a").unwrap().former_ids.push(1);
        for (sent, expected) in [
            (groups(&[]), Ok(())),
            (groups(&[("a", 1)]), Ok(())),
            (groups(&[("a", 1), ("b", 2), ("c", 3)]), Ok(())),
            (groups(&[("a", 5), ("b", 6)]), Err(Misfit::OtherCluster)),
            (groups(&[("x", 5)]), Err(Misfit::OtherCluster)),
            (recovered, Err(Misfit::Recovered)),
        ] {
            let mut own = known();
            assert_eq!(own.on_groups(sent, |_| true).map(drop), expected);
            assert!(expected.is_ok() || own == known());
        }
        assert_eq!(
            known().on_groups(groups(&[("a", 5)]), |_| false),
            Ok(groups(&[])),
            "without stores, any cluster fits"
        );
    }

    #[test]
    fn a_group_that_was_founded_anew_waits_for_the_former_store_and_holds_up_no_other() {
        let mut own = known();
        assert_eq!(own.on_groups(groups(&[("a", 1), ("b", 6), ("c", 3)]), |_| true), Ok(groups(&[("b", 6)])));
        assert_eq!(Vec::from_iter(own.groups.values().map(|known| known.group.id)), [1, 2, 3]);
    }

    #[test]
    fn a_name_whose_store_was_moved_away_is_copied_anew() {
        let mut own = known();
        own.groups.get_mut("b").unwrap().completeness.whole_at = Some(Millis(1));
        own.on_groups(groups(&[("a", 1), ("b", 6)]), |name| name == "a").unwrap();
        assert_eq!((own.groups["b"].group.id, own.groups["b"].completeness.whole_at), (6, None));
    }

    #[test]
    fn a_controller_that_lags_takes_no_election_back() {
        let mut own = known();
        let mut epoch_after = |epoch, version| {
            own.on_groups([("a".to_owned(), Group { id: 1, epoch, version, ..Group::default() })].into(), |_| true)
                .unwrap();
            own.groups["a"].group.epoch
        };
        assert_eq!([epoch_after(2, 20), epoch_after(1, 19), epoch_after(3, 5)], [2, 2, 3]);
    }

    #[test]
    fn a_retired_or_manual_group_is_not_copied_and_its_successor_is_not_taken_for_another_cluster() {
        for (retired, manual) in [(true, false), (false, true)] {
            let mut own = known();
            own.groups.get_mut("a").unwrap().group = Group { id: 1, retired, manual, ..Group::default() };
            assert_eq!(["a", "b"].map(|name| own.groups[name].is_copied()), [false, true]);
            assert!(!own.has_same_groups(&known()));
            assert_eq!(own.on_groups(groups(&[("a", 5)]), |_| true), Err(Misfit::FoundedAnew("a".to_owned())));
            let beside_known = own.on_groups(groups(&[("a", 5), ("b", 2)]), |_| true);
            assert_eq!(beside_known, Ok(groups(&[("a", 5)])), "the other group shows that it is the same cluster");
        }
    }

    #[test]
    fn a_new_id_or_first_name_changes_the_groups_and_progress_does_not() {
        let renamed = KnownCluster { first_name: "b".to_owned(), ..known() };
        let others = [known_with(5, None), renamed, known_with(1, Some(9))];
        assert_eq!(others.map(|other| other.has_same_groups(&known())), [false, false, true]);
    }

    #[test]
    fn only_a_copy_that_has_caught_up_is_whole() {
        let mut own = known();
        own.set_completeness("a", Completeness { whole_at: Some(Millis(5)), offsets_at: None });
        assert_eq!(["a", "b", "unknown"].map(|name| own.is_whole(name)), [true, false, false]);
    }

    #[test]
    fn a_copy_counts_as_no_more_complete_than_it_is_or_than_the_same_groups_copy_was() {
        for (earlier_id, earlier, now, expected) in [
            (1, Some(5), Some(9), Some(5)),
            (1, Some(5), None, None),
            (1, None, Some(9), None),
            (7, Some(5), Some(9), None),
        ] {
            let capped = known_with(1, now).with_completeness_of(&known_with(earlier_id, earlier));
            assert_eq!(capped, known_with(1, expected), "{earlier_id} {earlier:?} {now:?}");
        }
    }
}
