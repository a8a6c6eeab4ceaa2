//! The groups' accounts, when a master takes over and when retention deletes messages.

use super::{Master, WALL};
use crate::broker::QueueKey;
use crate::proto::body::group_history::{GroupStart, Readers, TopicDeletion};
use crate::proto::body::misses::{LITE_QUEUE, Miss};

impl Master {
    /// Records the losses, as after a deletion, and returns those of a group.
    fn misses(&self, group: &str) -> Vec<Miss> {
        self.tables.note_losses(&self.log.store);
        self.tables.offsets().misses(group).flat_map(|queue| queue.misses).collect()
    }
}

#[test]
fn a_new_master_begins_the_awaiting_groups_and_distrusts_only_offsets_that_may_be_of_a_deleted_topic() {
    let master = Master::of(&["T"]);
    let tables = &master.tables;
    for (group, readers, is_outlived) in [
        ("early", Readers::Told, false),
        ("outliving", Readers::Told, true),
        ("unled", Readers::Broadcasting, true),
        ("led", Readers::Broadcasting, true),
    ] {
        master.add_group(group, &[]);
        let deletion = Some(TopicDeletion { time: WALL, is_outlived });
        tables.groups().replace_start(group, "T", Some(GroupStart { readers, deletion, ..GroupStart::default() }));
    }
    // Format 9 recorded in this way that the members were led back in the new topic.
    tables.offsets().reset("led@broadcast", ("T", 0), 1, &mut Vec::new());
    tables.take_over_groups(&master.log.store, false, false);

    assert_eq!(["early", "outliving"].map(|group| tables.offsets().committed_offset(group, "T", 0)), [Some(0); 2]);
    let marked = tables.offsets_file().accounts.into_iter().filter(|(_, accounts)| !accounts.reused.is_empty());
    assert_eq!(Vec::from_iter(marked.map(|(key, _)| key)), ["T@outliving", "T@unled"]);
}

#[test]
fn a_broadcasting_group_misses_nothing_by_the_offsets_that_a_reset_has_stored() {
    let mut master = Master::of(&["T", "T"]);
    master.put("sharing", ("T", 0), 0);
    master.put("broadcasting", ("T", 0), 0);
    master.begin_broadcasting("broadcasting", "T");
    master.log.delete_oldest();
    assert_eq!(["sharing", "broadcasting"].map(|group| master.misses(group).len()), [1, 0]);
}

#[test]
fn a_loss_in_a_lite_topic_is_recorded_once_and_forgotten_with_its_group() {
    let mut master = Master::of(&["Chat/a", "Chat/a"]).with_lite_group();
    master.log.delete_oldest();
    let miss = master.misses("web").remove(0);
    assert_eq!(miss.from..miss.to, 0..1);
    master.tables.offsets().end_miss("web", &QueueKey::new("Chat", LITE_QUEUE), &miss, &mut Vec::new());
    assert!(master.misses("web").is_empty(), "it stays dismissed");

    master.tables.groups().delete("web", true, WALL, &mut Vec::new());
    master.tables.note_losses(&master.log.store);
    assert!(master.tables.lost_below.lock().is_empty());
}
