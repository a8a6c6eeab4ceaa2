//! Brings the tables that earlier releases have stored into today's form, so that no other rule has to know them.

use std::sync::Arc;

use super::groups::GroupTable;
use super::offsets::OffsetTable;
use crate::proto::body::group_history::{GroupStart, Readers, TopicDeletion};

/// Removes the starts that no longer tell where their groups read. Format 9 had no positions for a group that chooses its
/// first offsets and never commits, so such a group may have read far beyond its start. It has to begin anew.
///
/// A start whose offsets a crash has taken looks the same, and has to hold. So call this only at the first opening of a
/// store of an earlier format, after a clean stop, and not with a copy of another broker's offsets. A start that is left
/// shows as lag until its group pulls, and skips nothing.
pub(crate) fn drop_outdated_starts(groups: &mut GroupTable, offsets: &OffsetTable) {
    let mut outdated = Vec::new();
    for (group, topic, start) in groups.starts() {
        let needs_offsets = start.readers == Readers::Choosing && !start.is_first && start.deletion.is_none();
        if needs_offsets && offsets.offsets(group, topic).next().is_none() {
            outdated.push((Arc::clone(group), topic.to_owned()));
        }
    }
    for (group, topic) in outdated {
        groups.replace_start(&group, &topic, None);
    }
}

/// Migrates what its content shows to be old, before a broker serves as a master. The store's format does not tell, since
/// a slave or a restored store has the tables of another broker. The next save of the groups has the result.
pub(crate) fn migrate(groups: &mut GroupTable, offsets: &OffsetTable) {
    let has_offsets = |group: &str, topic: &str| offsets.offsets(group, topic).next().is_some();
    let mut changes = Vec::new();
    for (group, topic, start) in groups.starts() {
        if let Some(deletion) = start.deletion
            && deletion.is_outlived
            && start.readers == Readers::Broadcasting
            && has_offsets(&format!("{group}@broadcast"), topic)
        {
            // Format 9 recorded under that name that the members were already led back in the new topic.
            let deletion = Some(TopicDeletion { is_outlived: false, ..deletion });
            changes.push((Arc::clone(group), topic.to_owned(), Some(GroupStart { deletion, ..*start })));
        }
    }
    for (group, topic, start) in changes {
        groups.replace_start(&group, &topic, start);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::broker::groups::GroupRules;
    use crate::broker::role::Role;
    use crate::env::Millis;
    use crate::proto::body::ConsumerOffsetSerializeWrapper;
    use crate::proto::body::config_files::ConfigFile;

    #[test]
    fn only_the_starts_of_format_9_change_and_only_once() {
        let of = |readers| GroupStart { readers, ..GroupStart::default() };
        let deleted = |readers, is_outlived| GroupStart {
            deletion: Some(TopicDeletion { time: Millis(1), is_outlived }),
            ..of(readers)
        };
        let kept = |topic, start| (topic, start, Some(start));
        let rows = [
            ("uncommitted", of(Readers::Choosing), None),
            ("led", deleted(Readers::Broadcasting, true), Some(deleted(Readers::Broadcasting, false))),
            kept("committed", of(Readers::Choosing)),
            kept("first", GroupStart { is_first: true, ..of(Readers::Choosing) }),
            kept("told", of(Readers::Told)),
            kept("awaited", deleted(Readers::Choosing, true)),
            kept("unled", deleted(Readers::Broadcasting, true)),
            kept("shared", deleted(Readers::Told, true)),
        ];
        let file = br#"{"offsetTable":{"committed@g":{0:7},"led@g@broadcast":{0:7},"shared@g@broadcast":{0:7}}}"#;
        let offsets = OffsetTable::load(ConsumerOffsetSerializeWrapper::parse(file).unwrap(), 1, 100);
        let out = &mut Vec::new();
        let rules = GroupRules { auto_create: true, groups_max: 100 };
        let mut groups = GroupTable::new(rules, Default::default(), Millis(1), out);
        groups.find_or_create("g", Millis(1), out);
        for (topic, start, _) in rows {
            groups.begin("g", topic, start, 100, out);
        }

        // A broker is still a slave while it is being promoted.
        let mut groups = groups.with_role(Role::slave(1));
        let before = groups.changes();
        for _ in 0..2 {
            drop_outdated_starts(&mut groups, &offsets);
            migrate(&mut groups, &offsets);
            for (topic, _, migrated) in rows {
                assert_eq!(groups.start_of("g", topic), migrated, "{topic}");
            }
            assert_eq!(groups.changes(), before + 2);
        }
    }
}
