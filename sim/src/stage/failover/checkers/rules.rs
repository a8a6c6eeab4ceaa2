//! Checks that each change between two versions of a replica group's state is legal.

use metaq::proto::controller::Group;

use super::{ELECTED, MINIMUM, ONE_MASTER};
use crate::checkers::Violation;
use crate::world::Verdict;

/// What the checker needs to know about a change of a replica group's state, besides the state before and after it.
pub(super) struct Facts<'a> {
    /// An operator has forced the election of the new master.
    pub is_forced: bool,
    pub is_sync_flush: bool,
    /// Given a member's id, returns whether that member has been running at any time since the group last had a working
    /// master.
    pub is_back: &'a dyn Fn(u64) -> bool,
}

/// Checks that two controllers have the same state for one version of a replica group.
pub(super) fn same(one: &Group, other: &Group) -> Verdict {
    match one == other {
        true => Ok(()),
        false => Err(Violation::new(ONE_MASTER, format!("controllers disagree: {one:?} and {other:?}"))),
    }
}

/// Checks that `after` is a legal successor of the replica group's version `before`.
pub(super) fn change(before: &Group, after: &Group, facts: &Facts<'_>) -> Verdict {
    let start = |group: &Group| group.master.zip(group.master_member().map(|master| master.start));
    if after.version != before.version + 1 || after.epoch < before.epoch {
        return Err(Violation::new(ONE_MASTER, "a version or an epoch is out of order"));
    }
    if after.epoch == before.epoch && after.master.is_some() && start(after) != start(before) {
        return Err(Violation::new(ONE_MASTER, "the master or its start has changed within an epoch"));
    }
    if facts.is_forced {
        return Ok(());
    }
    if !before.set.is_subset(&after.set) && after.trusted().count() < after.min_in_sync {
        return Err(Violation::new(MINIMUM, format!("minInSyncReplicas is {}", after.min_in_sync)));
    }
    let Some(elected) = after.master.filter(|id| after.epoch > before.epoch && !before.trusts(*id)) else {
        return Ok(());
    };
    let back = before.set.iter().filter(|id| (facts.is_back)(**id)).count();
    let needed = if facts.is_sync_flush { before.set.len().min(2) } else { before.set.len() };
    if !before.set.contains(&elected) {
        Err(Violation::new(ELECTED, format!("member {elected} was not in the set")))
    } else if back < needed {
        Err(Violation::new(ELECTED, format!("member {elected} is doubted, and only {back} of the set were back")))
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use metaq::proto::controller::Member;

    use super::*;
    use crate::inspect::judges;

    /// A replica group in short: epoch, master id (0 for none), the id of the master's current run, the in-sync set,
    /// and the members that have crashed since they joined that set.
    type Short = (i32, u64, u64, &'static [u64], &'static [u64]);

    fn group(version: u64, (epoch, master, start, set, doubted): Short) -> Group {
        let mut group = Group::default();
        let mut member = Member::default();
        member.start = start;
        group.version = version;
        group.epoch = epoch;
        group.min_in_sync = 2;
        group.master = (master > 0).then_some(master);
        group.members = [(master, member)].into();
        group.set = set.iter().copied().collect();
        group.doubted = doubted.iter().copied().collect();
        group
    }

    /// Checks a change while members 1 and 2 are running. In `flags`, `f` means a forced election and `s` means
    /// SYNC_FLUSH.
    fn check((before, after, flags): &(Short, Short, &str)) -> Verdict {
        let facts = Facts { is_forced: flags.contains('f'), is_sync_flush: flags.contains('s'), is_back: &|id| id < 3 };
        change(&group(1, *before), &group(2, *after), &facts)
    }

    #[test]
    fn changes_keep_to_the_rules() {
        let whole: Short = (5, 1, 7, &[1, 2, 3], &[]);
        let two: Short = (5, 1, 7, &[1, 2], &[]);
        let crashed: Short = (5, 0, 7, &[1, 2, 3], &[1, 2]);
        judges(
            check,
            &[
                ((whole, (5, 2, 7, &[1, 2, 3], &[]), ""), "the epoch has a second master"),
                ((whole, (5, 1, 8, &[1, 2, 3], &[]), ""), "the master has restarted within its epoch"),
                ((whole, (4, 2, 7, &[1, 2, 3], &[]), "f"), "the epoch went back"),
                ((two, (5, 1, 7, &[1], &[]), ""), "the master goes on alone"),
                (((5, 1, 7, &[1, 2, 3], &[2]), (5, 1, 7, &[1, 2], &[2]), ""), "one trusted member is left"),
                ((two, (6, 3, 7, &[1, 2, 3], &[]), ""), "the new master was not in the set"),
                ((crashed, (6, 1, 7, &[1, 2, 3], &[2]), ""), "a member of the set is not back"),
            ],
            &[
                ((whole, two, ""), "a slave leaves"),
                ((two, whole, ""), "a slave joins"),
                ((whole, (6, 2, 7, &[2, 3], &[]), ""), "a trusted member takes over"),
                ((two, (5, 0, 7, &[1, 2], &[1]), ""), "the master has crashed"),
                ((crashed, (6, 1, 7, &[1, 2, 3], &[2]), "s"), "two are enough under SYNC_FLUSH"),
                ((two, (6, 3, 7, &[3], &[]), "f"), "it is forced"),
            ],
        );
    }
}
