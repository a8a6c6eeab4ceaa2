//! How far a start trusts the queue table and the queues' files.

use std::collections::BTreeMap;

use metaq::files::snapshot::{self, Kind};
use metaq::store::{CQ_UNIT_SIZE, Repair};
use serde::{Deserialize, Serialize};

use super::disk::Call::{Remove, SyncDir};
use super::folder::{Folder, RECORD, SEGMENT, queue_file, save_table, segment, send};
use crate::mem_disk::now;

const ENTRY: u64 = CQ_UNIT_SIZE as u64;

/// The stored format of `queueTable`.
#[derive(Serialize, Deserialize)]
struct Table {
    log_end: u64,
    last_record: u64,
    last_store_time: i64,
    index: (u64, u64),
    queues: BTreeMap<(String, u32), [u64; 3]>,
}

fn edit_table(folder: &mut Folder, edit: impl FnOnce(&mut Table)) {
    let kind = Kind { magic: *b"metaqCQT", version: 1 };
    let mut table = snapshot::decode(kind, &folder.get("queueTable")).unwrap();
    edit(&mut table);
    folder.put("queueTable", &snapshot::encode(kind, &table).unwrap());
}

fn entry(folder: &Folder, queue: &str, number: usize) -> [u8; CQ_UNIT_SIZE] {
    folder.get(&queue_file(queue, 0)).as_chunks().0[number]
}

#[test]
fn the_table_outlasts_a_start_that_is_killed() {
    let folder = Folder::closed_with(3);
    for _ in 0..2 {
        assert_eq!(folder.open().report.records_read, 0);
    }
}

/// Such a table could seem right once the log has grown.
#[test]
fn a_table_that_does_not_fit_the_log_is_removed_for_good() {
    let mut crashed = Folder::closed_with(12);
    crashed.remove(&segment(0));
    crashed.mark_crashed();
    type Edit = fn(&mut Table);
    let cases: [(&str, Edit); 5] = [
        ("its last record is another", |table| table.last_store_time += 1),
        ("it ends within a record", |table| table.log_end -= 1),
        ("it ends behind the log", |table| table.log_end = 3 * SEGMENT),
        ("its records have expired", |table| table.log_end = SEGMENT),
        ("it ends before the log", |table| (table.log_end, table.queues) = (0, BTreeMap::new())),
    ];
    for (case, edit) in cases {
        let mut folder = crashed.copy();
        edit_table(&mut folder, edit);
        folder.put("queueTable.bak", &folder.get("queueTable"));
        assert_eq!(folder.open().firsts("T", 0), [7, 8, 9, 10, 11], "{case}");
        folder.cut_power();
        assert!(!folder.exists("queueTable") && !folder.exists("queueTable.bak"), "{case}");
    }
}

#[test]
fn a_store_opens_with_a_damaged_table() {
    let mut folder = Folder::closed_with(3);
    folder.put("queueTable", b"damaged");
    assert_eq!(folder.open().firsts("T", 0), [0, 1, 2]);
}

#[test]
fn a_short_queue_is_rebuilt_from_the_start_if_its_last_entry_is_not_its_own() {
    let mut closed = Folder::closed_with(8);
    let of_deleted_topic = entry(&closed, "T/0", 7);
    closed.remove("consumequeue/T");
    closed.put_tombstone("T", SEGMENT + RECORD);
    // The new topic begins at 0, as an earlier release has created it.
    now(closed.open().close());
    closed.remove("deletedQueues");
    let mut running = closed.open();
    for (topic, id, count) in [("T", 0, 9), ("T", 1, 8), ("U", 0, 8)] {
        send(&mut running, topic, id, 0..count);
    }
    now(running.close());
    let own_with = |change: fn(&mut [u8])| {
        let mut own = entry(&closed, "T/0", 7);
        change(&mut own);
        own
    };
    for (case, wrong) in [
        ("of another topic", entry(&closed, "U/0", 7)),
        ("of another queue", entry(&closed, "T/1", 7)),
        ("of another message", entry(&closed, "T/0", 6)),
        ("of a deleted topic", of_deleted_topic),
        ("of another size", own_with(|entry| entry[11] += 1)),
        ("torn in its tag", own_with(|entry| entry[16..].fill(0))),
    ] {
        let mut folder = closed.copy();
        folder.remove(&queue_file("T/0", 1));
        folder.overwrite(&queue_file("T/0", 0), 7 * ENTRY, &wrong);
        assert_eq!(folder.open().report.read_from.0, 0, "{case}");
        assert_eq!(folder.files("consumequeue"), closed.files("consumequeue"), "{case}");
    }
}

/// The table goes on vouching for the entries, so they have to be synced at once.
#[test]
fn all_short_queues_are_rebuilt_and_synced() {
    let mut folder = Folder::new();
    let mut running = folder.open();
    for id in [1, 0, 2] {
        send(&mut running, "T", id, 0..9);
    }
    now(running.close());
    let whole = folder.files("consumequeue");
    (0..3).for_each(|id| folder.remove(&queue_file(&format!("T/{id}"), 1)));
    folder.open();
    folder.cut_power();
    assert_eq!(folder.files("consumequeue"), whole);
}

#[test]
fn a_queue_that_the_table_of_a_closed_store_lacks_keeps_its_messages() {
    let mut folder = Folder::closed_with(3);
    edit_table(&mut folder, |table| table.queues.clear());
    assert_eq!(folder.open().firsts("T", 0), [0, 1, 2]);
}

#[test]
fn after_a_crash_the_files_of_a_queue_that_is_newer_than_the_table_count_for_nothing() {
    let mut folder = Folder::new();
    // Recovery looks only one page beyond the end of a queue that it trusts.
    folder.options.queue_file_size = 400 * ENTRY;
    now(folder.open().close());
    let empty_table = folder.get("queueTable");
    let mut running = folder.open();
    send(&mut running, "T", 0, 0..3);
    now(running.close());
    let whole = folder.files("consumequeue");

    folder.put("queueTable", &empty_table);
    folder.mark_crashed();
    folder.overwrite(&queue_file("T/0", 0), ENTRY + 16, &[0; 4]);
    folder.put(&queue_file("U/0", 0), &[&[0; 300 * CQ_UNIT_SIZE][..], &entry(&folder, "T/0", 0)].concat());
    folder.open();
    assert!(folder.files("consumequeue") == whole);
}

#[test]
fn the_whole_log_is_read_if_it_shows_that_the_table_lacks_entries() {
    let mut folder = Folder::closed_with(1);
    folder.remove("consumequeue/T");
    folder.put_tombstone("T", RECORD);
    let mut running = folder.open();
    send(&mut running, "T", 0, 1..3);
    save_table(&mut running);
    send(&mut running, "T", 0, 3..4);
    drop(running);
    // The table has lost the second message, and the log has a torn tail.
    edit_table(&mut folder, |table| table.queues = BTreeMap::from([(("T".into(), 0), [0, 1, 2 * RECORD])]));
    folder.overwrite(&queue_file("T/0", 0), ENTRY, &[0; CQ_UNIT_SIZE]);
    folder.overwrite(&segment(0), 4 * RECORD, &[1; 8]);

    let running = folder.open();
    assert_eq!(running.firsts("T", 0), [1, 2, 3]);
    assert!(matches!(running.report.repairs[0], Repair::TailCut { .. }), "{:?}", running.report);
    now(running.close());
    assert_eq!(folder.open().report.repairs, []);
}

#[test]
fn entries_without_a_record_go_unless_the_log_is_damaged() {
    let mut closed = Folder::new();
    let mut running = closed.open();
    send(&mut running, "U", 0, 0..1);
    send(&mut running, "T", 0, 0..2);
    now(running.close());
    closed.remove_table();

    let mut torn = closed.copy();
    torn.put(&queue_file("V/0", 0), &torn.get(&queue_file("U/0", 0)));
    torn.overwrite(&segment(0), 3 * RECORD, &[1; 8]);
    assert_eq!(torn.open().range("V", 0), (0, 0));

    closed.overwrite(&segment(0), 4, &[1; 4]);
    assert_eq!(closed.open().range("U", 0).1, 1, "the offset of the damaged message is not given out again");
}

#[test]
fn the_folder_of_a_deleted_topic_is_removed_for_good_and_other_topics_stay() {
    let mut folder = Folder::closed_with(2);
    let mut running = folder.open();
    send(&mut running, "U", 0, 0..2);
    now(running.close());
    folder.mark_crashed();
    folder.put_tombstone("T", 4 * RECORD);
    let running = folder.open();
    assert_eq!((running.range("T", 0), running.firsts("U", 0)), ((2, 2), vec![0, 1]));
    assert!(folder.has_seen(&[(Remove, "consumequeue/T"), (SyncDir, "consumequeue")]));
}

#[test]
fn an_expired_deletion_leaves_the_offsets_of_a_newer_topic() {
    let mut folder = Folder::new();
    let mut running = folder.open();
    send(&mut running, "U", 0, 0..1);
    send(&mut running, "T", 0, 0..3);
    send(&mut running, "U", 0, 1..7);
    now(running.close());
    folder.put_tombstone("T", RECORD);
    folder.remove(&segment(0));
    folder.remove_table();
    assert_eq!(folder.open().range("T", 0), (3, 3));
}

#[test]
fn a_tombstone_removes_nothing_outside_the_store() {
    let mut folder = Folder::closed_with(1);
    folder.put("/elsewhere/file", b"");
    folder.put_tombstone("/elsewhere", RECORD);
    folder.open();
    assert!(folder.exists("/elsewhere/file"));
}

#[test]
fn the_limit_of_queues_applies_only_to_new_ones() {
    let mut folder = Folder::closed_with(1);
    folder.options.queues_max = 0;
    let running = folder.open();
    assert_eq!(running.firsts("T", 0), [0]);
    assert!(running.store.queue_or_create("T", 1).is_err());
}
