//! Adds and clears pending changes: changes of topics, consumer groups or users that a replica group has missed
//! (INV-CL-1). They are part of that group's state, so heartbeat responses deliver them.

use std::collections::{BTreeMap, BTreeSet};

use super::groups::{Refusal, because};
use crate::maps::CollectMap;
use crate::proto::controller::Group;
use crate::proto::marks::{
    Edit, KeptFields, MissedChange, PENDING_CHANGES_MAX, PendingChange, Row, SHARED_PENDING_CHANGES_MAX, Served,
};

/// The maximum number of replica groups that a missed change lists as sources to copy from. Any one of them is enough.
const HOLDERS_MAX: usize = 8;
const NAME_BYTES_MAX: usize = 300;

/// Refuses a change that is malformed or too large for the Raft log.
pub(crate) fn check_size(change: &MissedChange) -> Result<(), Refusal> {
    let rows = change.edits.iter().filter_map(|(row, _)| match row {
        Row::Topic(name) | Row::Group(name) | Row::User(name) => Some(name),
        Row::AllUsers => None,
    });
    let mut names = rows.chain(&change.holders).chain(&change.lacking);
    let fits = (1..=PENDING_CHANGES_MAX).contains(&change.edits.len())
        && change.holders.len() + change.lacking.len() <= super::groups::GROUPS_MAX
        && names.all(|name| (1..=NAME_BYTES_MAX).contains(&name.len()))
        && change.edits.iter().all(|(row, edit)| !row.is_about_users() || *edit == Edit::Replace);
    match fits {
        true => Ok(()),
        false => because("a field of the change is missing or out of range"),
    }
}

/// Records a missed metadata change in each replica group that lacks it. On an error, no group is changed.
pub(super) fn add(groups: &mut BTreeMap<String, Group>, change: &MissedChange) -> Result<(), Refusal> {
    let marked = with_change(groups, change, PENDING_CHANGES_MAX)?;
    groups.extend(marked);
    Ok(())
}

/// Like [`add`], but limits the total of missed changes over all replica groups, instead of applying the smaller limit
/// for each group.
pub(super) fn add_shared(groups: &mut BTreeMap<String, Group>, change: &MissedChange) -> Result<(), Refusal> {
    let marked = with_change(groups, change, SHARED_PENDING_CHANGES_MAX)?;
    let before: usize = groups.values().map(|group| group.marks.len()).sum();
    let after: usize = groups.iter().map(|(name, group)| marked.get(name).unwrap_or(group).marks.len()).sum();
    if after > SHARED_PENDING_CHANGES_MAX.max(before) {
        return because(format!(
            "the replica groups would pass their limit of {SHARED_PENDING_CHANGES_MAX} missed changes"
        ));
    }
    groups.extend(marked);
    Ok(())
}

/// Whether [`add`] would refuse the change only because a group has reached its own limit of missed changes.
pub(super) fn needs_shared_room(groups: &BTreeMap<String, Group>, change: &MissedChange) -> bool {
    with_change(groups, change, PENDING_CHANGES_MAX).is_err() && with_change(groups, change, usize::MAX).is_ok()
}

/// Returns copies of the replica groups that lack `change`, with the change recorded as pending. Fails if a group would
/// have more than `limit` pending changes.
fn with_change(
    groups: &BTreeMap<String, Group>,
    change: &MissedChange,
    limit: usize,
) -> Result<BTreeMap<String, Group>, Refusal> {
    if let Some(name) = change.lacking.iter().find(|name| !groups.get(*name).is_some_and(is_managed)) {
        return because(format!("{name} has no automatic failover"));
    }
    let mut marked = BTreeMap::<String, Group>::new();
    for (row, edit) in &change.edits {
        // A group that has missed an earlier change of the same topic, consumer group or user is not up to date after
        // this change either.
        let lacks = |name: &str, group: &Group| {
            change.lacking.contains(name) || group.marks.iter().any(|pending| pending.row.covers(row))
        };
        let lacking = groups.iter().filter(|(name, it)| is_managed(it) && lacks(name, it)).collect_map();
        let holders = change.holders.iter().filter(|name| !lacking.contains_key(name));
        let holders: BTreeSet<String> = holders.take(HOLDERS_MAX).cloned().collect();
        if holders.is_empty() && !edit.deletes() {
            return because(format!("no replica group has all changes of {row}"));
        }
        for (name, group) in lacking {
            let group = marked.entry(name.clone()).or_insert_with(|| next_version(group));
            put(group, row, *edit, change.kept, &holders);
            if group.marks.len() <= limit {
                continue;
            }
            // The group is at its limit of pending changes, but revoking an ACL user must not fail. So replace the
            // pending changes of single users with one that copies all users, which may exceed the limit.
            let has_all_users = |name: &&String| groups.get(*name).is_none_or(has_users);
            let holders: BTreeSet<String> = holders.iter().filter(has_all_users).cloned().collect();
            if row.is_about_users() && !holders.is_empty() {
                crate::sometimes!("one pending change came to stand for all users");
                group.marks.retain(|pending| !pending.row.is_about_users());
                put(group, &Row::AllUsers, Edit::Replace, KeptFields::default(), &holders);
            } else {
                return because(format!("{name} has missed {limit} changes already, which is the limit"));
            }
        }
    }
    Ok(marked)
}

fn is_managed(group: &Group) -> bool {
    !group.manual && !group.retired
}

fn has_users(group: &Group) -> bool {
    group.marks.iter().all(|pending| !pending.row.is_about_users())
}

fn next_version(group: &Group) -> Group {
    Group { version: group.version.saturating_add(1), ..group.clone() }
}

/// Merges `edit` into the change of `row` (a topic, consumer group or user) that the replica group has missed. A
/// pending deletion is kept when the row is created again, because the old messages and offsets must still be deleted.
fn put(group: &mut Group, row: &Row, edit: Edit, kept: KeptFields, holders: &BTreeSet<String>) {
    let earlier = group.marks.iter().position(|pending| pending.row == *row).map(|at| group.marks.remove(at));
    let earlier_deletion = earlier.as_ref().and_then(|pending| pending.deletion);
    let kept = match edit {
        Edit::Update => earlier.as_ref().map_or(kept, |pending| pending.kept.and(kept)),
        _ => KeptFields::default(),
    };
    let (deletion, creates, overwrites) = match edit {
        Edit::Delete => (Some(edit), false, false),
        Edit::DeleteSettings => (earlier_deletion.or(Some(edit)), false, false),
        Edit::Add => (earlier_deletion, true, earlier.is_some()),
        Edit::Update => (earlier_deletion, earlier.is_some_and(|pending| pending.creates), true),
        Edit::Replace => (earlier_deletion, true, true),
    };
    let holders = holders.clone();
    group.marks.push(PendingChange {
        row: row.clone(),
        number: group.version,
        holders,
        deletion,
        creates,
        overwrites,
        kept,
    });
}

/// Removes the pending (missed) changes that the master reports as applied. A pending change that was modified in the
/// meantime is kept unchanged.
pub(super) fn clear(group: &mut Group, served: &[Served]) {
    for step in served {
        let Some(at) = group.marks.iter().position(|pending| Served::next_step_of(pending) == *step) else { continue };
        if group.marks[at].deletion.take().is_none() || !group.marks[at].copies() {
            group.marks.remove(at);
        }
    }
}

/// Finds a replica group that has missed a change which it can copy only from the group `leaving`. Returns the group's
/// name and the changed topic, consumer group or user.
pub(super) fn stranded<'a>(groups: &'a BTreeMap<String, Group>, leaving: &str) -> Option<(&'a str, &'a Row)> {
    let mut pending_changes =
        groups.iter().flat_map(|(name, group)| group.marks.iter().map(move |pending| (name, pending)));
    let stranded = pending_changes.find(|(_, pending)| pending.copies() && pending.holders.iter().eq([leaving]));
    stranded.map(|(name, pending)| (name.as_str(), &pending.row))
}

/// Removes the replica group `leaving` from the groups from which others can copy the metadata changes that they have
/// missed. A change that only `leaving` could supply is dropped.
pub(super) fn drop_holder(groups: &mut BTreeMap<String, Group>, leaving: &str) {
    for group in groups.values_mut().filter(|group| group.marks.iter().any(|pending| pending.holders.contains(leaving)))
    {
        group.version = group.version.saturating_add(1);
        group.marks.retain_mut(|pending| {
            if pending.holders.remove(leaving) && pending.holders.is_empty() {
                pending.creates = false;
                pending.overwrites = false;
            }
            pending.copies() || pending.deletion.is_some()
        });
    }
}

/// Returns the pending change that makes a group copy all ACL users when it returns from retirement. A full copy is
/// needed because secrets revoked in the meantime were not recorded for the group.
pub(super) fn of_returning(groups: &BTreeMap<String, Group>, returning: &Group) -> Option<PendingChange> {
    let others = groups.iter().filter(|(_, it)| is_managed(it) && it.cluster == returning.cluster && has_users(it));
    let holders: BTreeSet<String> = others.take(HOLDERS_MAX).map(|(name, _)| name.clone()).collect();
    let number = returning.version;
    (!holders.is_empty()).then_some(PendingChange {
        row: Row::AllUsers,
        number,
        holders,
        deletion: None,
        creates: true,
        overwrites: true,
        kept: KeptFields::default(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn groups() -> BTreeMap<String, Group> {
        ["a", "b", "c"].map(|name| (name.to_owned(), Group::default())).into()
    }

    fn change(topic: &str, edit: Edit, holders: &str, lacking: &str) -> MissedChange {
        let names = |letters: &str| letters.chars().map(String::from).collect();
        MissedChange {
            edits: vec![(Row::Topic(topic.into()), edit)],
            holders: names(holders),
            lacking: names(lacking),
            kept: KeptFields::default(),
        }
    }

    fn change_of_user(user: &str, holders: &str, lacking: &str) -> MissedChange {
        let edits = vec![(Row::User(user.into()), Edit::Replace)];
        MissedChange { edits, ..change("", Edit::Replace, holders, lacking) }
    }

    fn serve(groups: &mut BTreeMap<String, Group>, step: Served) {
        clear(groups.get_mut("b").unwrap(), &[step]);
    }

    #[test]
    fn a_topic_that_was_deleted_and_created_again_takes_two_steps() {
        let mut groups = groups();
        add(&mut groups, &change("T", Edit::Delete, "ac", "b")).unwrap();
        add(&mut groups, &change("T", Edit::Add, "ac", "b")).unwrap();
        let deletion = Served::next_step_of(&groups["b"].marks[0]);
        assert!(deletion.was_deletion);
        serve(&mut groups, deletion.clone());
        serve(&mut groups, deletion);
        let copy = Served::next_step_of(&groups["b"].marks[0]);
        assert!(!copy.was_deletion);
        serve(&mut groups, copy);
        assert_eq!(groups["b"].marks, []);
    }

    #[test]
    fn a_group_clears_only_the_pending_change_that_it_has_served() {
        let mut groups = groups();
        add(&mut groups, &change("T", Edit::Update, "ac", "b")).unwrap();
        let first = Served::next_step_of(&groups["b"].marks[0]);
        add(&mut groups, &change("T", Edit::Update, "ab", "c")).unwrap();
        serve(&mut groups, first);
        assert!(groups["b"].marks[0].holders.iter().eq(["a"]), "b lacked the first change, so it is no holder");
        assert!(groups["c"].marks[0].holders.iter().eq(["a"]));
    }

    #[test]
    fn a_change_on_top_of_an_old_row_is_refused() {
        let mut groups = groups();
        add(&mut groups, &change("T", Edit::Update, "a", "bc")).unwrap();
        let before = groups.clone();
        assert!(add(&mut groups, &change("T", Edit::Update, "bc", "a")).is_err());
        assert_eq!(groups, before);
        assert_eq!(stranded(&groups, "a").map(|(name, _)| name), Some("b"));
        drop_holder(&mut groups, "a");
        assert_eq!(groups["b"].marks, []);
    }

    #[test]
    fn a_field_is_kept_only_if_no_missed_change_has_touched_it() {
        let mut groups = groups();
        let mut kept_after = |edit, kept| {
            add(&mut groups, &MissedChange { kept, ..change("T", edit, "a", "b") }).unwrap();
            groups["b"].marks[0].kept
        };
        let all = KeptFields { read_queues: true, write_queues: true, permission: true };
        let queues = KeptFields { permission: false, ..all };
        assert_eq!(kept_after(Edit::Update, queues), queues);
        assert_eq!(kept_after(Edit::Update, all), queues);
        assert_eq!(kept_after(Edit::Replace, all), KeptFields::default());
    }

    #[test]
    fn the_shared_room_is_bounded_and_leaves_each_group_its_own() {
        let mut groups = groups();
        add(&mut groups, &change("first", Edit::Add, "a", "b")).unwrap();
        let marks = &mut groups.get_mut("b").unwrap().marks;
        marks.resize(SHARED_PENDING_CHANGES_MAX - 1, marks[0].clone());
        assert!(add_shared(&mut groups, &change("both", Edit::Add, "a", "bc")).is_err());
        let last = change("last", Edit::Add, "a", "b");
        assert!(needs_shared_room(&groups, &last));
        add_shared(&mut groups, &last).unwrap();
        assert!(add_shared(&mut groups, &change("more", Edit::Add, "a", "b")).is_err());
        let other = change("other", Edit::Add, "a", "c");
        assert!(!needs_shared_room(&groups, &other));
        add(&mut groups, &other).unwrap();
        add_shared(&mut groups, &last).expect("a row that is pending takes no more room");
        assert!(!needs_shared_room(&groups, &change("no holder", Edit::Add, "", "b")));
    }

    #[test]
    fn pending_changes_are_bounded() {
        let mut groups = groups();
        for topic in 0..PENDING_CHANGES_MAX {
            add(&mut groups, &change(&topic.to_string(), Edit::Add, "a", "b")).unwrap();
        }
        assert!(add(&mut groups, &change("more", Edit::Add, "a", "bc")).is_err());
        assert_eq!(groups["c"].marks, []);
        add(&mut groups, &change("0", Edit::Update, "a", "b")).unwrap();
        for user in ["one", "two"] {
            add(&mut groups, &change_of_user(user, "a", "b")).unwrap();
            assert_eq!(
                Vec::from_iter(groups["b"].marks[PENDING_CHANGES_MAX..].iter().map(|it| &it.row)),
                [&Row::AllUsers]
            );
        }
        add(&mut groups, &change_of_user("three", "a", "c")).unwrap();
        assert!(add(&mut groups, &change_of_user("four", "c", "b")).is_err(), "c cannot give b all users");
    }

    #[test]
    fn a_missed_creation_outlasts_a_missed_update() {
        for (first, creates) in [(Edit::Add, true), (Edit::Update, false)] {
            let mut groups = groups();
            add(&mut groups, &change("T", first, "ac", "b")).unwrap();
            add(&mut groups, &change("T", Edit::Update, "ac", "b")).unwrap();
            assert_eq!(groups["b"].marks[0].creates, creates, "an update after {first:?}");
        }
    }

    #[test]
    fn a_deletion_needs_no_holder_and_takes_one_step() {
        let mut groups = groups();
        add(&mut groups, &change("T", Edit::Delete, "", "b")).unwrap();
        let deletion = Served::next_step_of(&groups["b"].marks[0]);
        serve(&mut groups, deletion);
        assert_eq!(groups["b"].marks, []);
    }

    #[test]
    fn only_a_managed_group_gets_pending_changes() {
        let mut groups = groups();
        add(&mut groups, &change("T", Edit::Add, "a", "b")).unwrap();
        groups.get_mut("b").unwrap().manual = true;
        groups.insert("r".into(), Group { retired: true, ..Group::default() });
        for lacking in ["b", "r", "x"] {
            assert!(add(&mut groups, &change("T", Edit::Update, "a", lacking)).is_err(), "{lacking}");
        }
        let before = groups["b"].clone();
        add(&mut groups, &change("T", Edit::Update, "a", "c")).unwrap();
        assert_eq!(groups["b"], before);
    }

    #[test]
    fn only_copies_that_have_no_other_holder_are_given_up_with_a_group() {
        use Edit::{Add, Delete};
        // The last column describes the pending change that remains: whether it still deletes the local entry, and
        // whether it still copies the entry from another replica group.
        for (edits, holders, is_stranded, remains) in [
            (&[Add][..], "a", true, None),
            (&[Add], "ac", false, Some((false, true))),
            (&[Add], "c", false, Some((false, true))),
            (&[Delete], "a", false, Some((true, false))),
            (&[Delete, Add], "a", true, Some((true, false))),
        ] {
            let mut groups = groups();
            edits.iter().for_each(|edit| add(&mut groups, &change("T", *edit, holders, "b")).unwrap());
            assert_eq!(stranded(&groups, "a").is_some(), is_stranded, "{edits:?} at {holders}");
            let version = groups["b"].version;
            drop_holder(&mut groups, "a");
            let pending = groups["b"].marks.first();
            assert_eq!(pending.map(|it| (it.deletion.is_some(), it.copies())), remains, "{edits:?} at {holders}");
            assert!(pending.is_none_or(|it| !it.holders.contains("a")));
            assert_eq!(groups["b"].version > version, holders.contains('a'), "a change raises the version");
        }
    }

    #[test]
    fn a_returning_group_copies_only_from_managed_groups_of_its_cluster_that_have_all_users() {
        let mut groups = groups();
        add(&mut groups, &change("T", Edit::Add, "c", "a")).unwrap();
        add(&mut groups, &change_of_user("shop", "a", "b")).unwrap();
        groups.get_mut("c").unwrap().cluster = "other".into();
        groups.insert("r".into(), Group { retired: true, ..Group::default() });
        assert_eq!(of_returning(&groups, &Group::default()).unwrap().holders, ["a".to_owned()].into());
    }

    #[test]
    fn a_request_is_taken_up_to_its_limits() {
        use crate::controller::groups::GROUPS_MAX;
        let valid = || change("T", Edit::Add, "a", "b");
        let edits = |edit: (Row, Edit), count| MissedChange { edits: vec![edit; count], ..valid() };
        let topic = |bytes| (Row::Topic("T".repeat(bytes)), Edit::Add);
        let user = |edit| (Row::User("shop".into()), edit);
        let holders = |count: usize| MissedChange { holders: (0..count).map(|n| n.to_string()).collect(), ..valid() };
        for (what, taken, refused) in [
            ("no edit", edits(topic(1), 1), edits(topic(1), 0)),
            ("edits", edits(topic(1), PENDING_CHANGES_MAX), edits(topic(1), PENDING_CHANGES_MAX + 1)),
            ("name", edits(topic(NAME_BYTES_MAX), 1), edits(topic(NAME_BYTES_MAX + 1), 1)),
            ("groups", holders(GROUPS_MAX - 1), holders(GROUPS_MAX)),
            ("user", edits(user(Edit::Replace), 1), edits(user(Edit::Delete), 1)),
        ] {
            assert!(check_size(&taken).is_ok() && check_size(&refused).is_err(), "{what}");
        }
    }
}
