//! Brings the tables that earlier releases have stored into today's form, so that no other rule has to know them.
//!
//! A broker migrates before it serves as a master: when its store opens, or in its promotion. The store's format does not
//! tell whether that is needed, since a slave or a restored store has the tables of another broker. So each step
//! recognizes old data by its content, and finds nothing when it is repeated.

use std::sync::Arc;

use super::groups::GroupTable;
use super::offsets::OffsetTable;
use crate::proto::body::group_history::{GroupStart, Readers, TopicDeletion};

/// Migrates the tables in memory. The next save of the groups has the result.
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
            kept("uncommitted", of(Readers::Choosing)),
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
            migrate(&mut groups, &offsets);
            for (topic, _, migrated) in rows {
                assert_eq!(groups.start_of("g", topic), migrated, "{topic}");
            }
            assert_eq!(groups.changes(), before + 1);
        }
    }
}
