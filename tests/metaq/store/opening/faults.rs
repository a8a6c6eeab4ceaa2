//! A start on a disk that fails, is full, or is shared with another broker.

use std::io::ErrorKind::{PermissionDenied, StorageFull, TimedOut, Unsupported, WouldBlock};

use metaq::env::{Disk, Millis};
use metaq::store::{AppendBatch, OpenError};

use super::disk::Call::{self, ForgetCached, Fsync, List, Lock, MakeDir, Open, Remove, SetLen, SyncDir, Write};
use super::folder::{Folder, SEGMENT, queue_file, segment, send};
use super::support::{START, message};
use crate::mem_disk::now;

/// Each row is a call, its path, and which of such calls fails. The start has to end with that error.
#[track_caller]
pub(super) fn assert_refused(folder: &Folder, rows: &[(Call, &str, usize)]) {
    for &(call, path, nth) in rows {
        let folder = folder.copy();
        folder.fail(call, path, nth, TimedOut);
        let refused = folder.try_open().err();
        let has_cause = matches!(&refused, Some(OpenError::Io { error, .. }) if error.kind() == TimedOut);
        assert!(has_cause, "{call:?} {nth} of `{path}`: {refused:?}");
    }
}

/// A copy of `folder` after a change.
fn changed(folder: &Folder, change: impl FnOnce(&mut Folder)) -> Folder {
    let mut copy = folder.copy();
    change(&mut copy);
    copy
}

fn put_checkpoint_ahead_of_log(folder: &mut Folder) {
    folder.edit_checkpoint(|checkpoint| checkpoint.physic_msg_timestamp = Millis(START + 1));
}

#[test]
fn a_store_that_cannot_be_made_locked_and_marked_is_refused() {
    let new = Folder::new();
    assert_refused(&new, &[(MakeDir, "commitlog", 1), (Open, "lock", 1), (Lock, "commitlog", 1), (Open, "abort", 1)]);
    assert_refused(&new, &[(SyncDir, "", 1), (SyncDir, "", 2), (SyncDir, "", 3)]);
}

#[test]
fn a_store_records_its_format_durably_or_as_soon_as_its_disk_has_room() {
    let mut folder = Folder::closed_with(3);
    folder.remove("format-11");
    assert_refused(&folder, &[(Open, "format-11", 1)]);

    folder.fail(Open, "format-11", 1, StorageFull);
    now(folder.open().close());
    assert!(!folder.exists("format-11"));
    drop(folder.open());
    folder.cut_power();
    assert!(folder.exists("format-11"));
    assert!(folder.open().report.had_format, "a later start is no upgrade");

    folder.put("format-12", b"");
    let before = folder.files("");
    assert!(matches!(folder.try_open(), Err(OpenError::LaterFormat { format: 12, .. })));
    assert!(folder.files("") == before);
}

#[test]
fn a_store_whose_repair_fails_is_refused() {
    let closed = Folder::closed_with(10);
    let spare = &segment(2);
    for len in [0, SEGMENT as usize] {
        let folder = changed(&closed, |folder| folder.put(spare, &vec![0; len]));
        assert_refused(&folder, &[(Remove, spare, 1), (SyncDir, "commitlog", 2)]);
    }
    assert_refused(&changed(&closed, |folder| folder.put(spare, &[0; 100])), &[(SetLen, spare, 1)]);

    let mut lite = changed(&closed, |folder| folder.put("lite/table", b""));
    assert_refused(&lite, &[(List, "lite", 1)]);
    lite.move_to_fetched(0);
    lite.put("index/notes", b"");
    assert_refused(&lite, &[(SyncDir, "", 3), (Remove, "lite/table", 1), (List, "index", 1)]);

    let mut crashed = changed(&closed, Folder::mark_crashed);
    crashed.remove_table();
    assert_refused(&crashed, &[(SetLen, &segment(1), 1), (Write, &segment(0), 1), (Fsync, &segment(0), 1)]);
    assert_refused(&crashed, &[(ForgetCached, &queue_file("T/0", 0), 1)]);

    let mut index_off = crashed;
    index_off.options.index_enabled = false;
    index_off.put("index/notes", b"");
    assert_refused(&index_off, &[(Remove, "index", 1)]);

    let mut deleted = changed(&closed, |folder| folder.put_tombstone("T", 5 * SEGMENT));
    deleted.put("consumequeue/.deleted-1/0/0", b"");
    assert_refused(&deleted, &[(Remove, "consumequeue/.deleted-1", 1), (Remove, "consumequeue/T", 1)]);
    assert_refused(&deleted, &[(SyncDir, "consumequeue", 1), (Write, "deletedTopics.tmp", 1)]);

    let last_entries = &queue_file("T/0", 1);
    assert_refused(&changed(&closed, |folder| folder.remove(last_entries)), &[(Fsync, last_entries, 1)]);

    assert_refused(&changed(&closed, put_checkpoint_ahead_of_log), &[(Write, "checkpoint", 1)]);
    let mut ahead_of_index = closed.copy();
    ahead_of_index.edit_checkpoint(|checkpoint| checkpoint.index_msg_timestamp = Millis(START));
    assert_refused(&ahead_of_index, &[(Write, "checkpoint", 1)]);
}

#[test]
fn a_store_is_refused_if_a_record_of_a_batch_cannot_get_its_entry() {
    let folder = Folder::new();
    let mut running = folder.open();
    let mut batch = AppendBatch::default();
    (0..2).for_each(|body| running.add(&mut batch, &message("T", 0, &[body], "")));
    let group = batch.items[0].group;
    batch.items[1].group = group;
    batch.link(group);
    now(running.append(&mut batch));
    assert_refused(&folder, &[(List, "consumequeue/T/0", 1)]);
}

#[test]
fn a_store_is_refused_if_a_folder_that_may_hold_unserved_data_cannot_be_listed() {
    let places = ["dledger-n0", "config/rdb", "consumequeue_rocksdb", "kvStore", "rocksdbstore", "batchconsumequeue"];
    let mut folder = Folder::closed_with(1);
    places.iter().for_each(|place| folder.put(&format!("{place}/CURRENT"), b""));
    folder.put(&queue_file("rmq_sys_wheel_timer/0", 0), &folder.get(&queue_file("T/0", 0)));
    assert_refused(&folder, &places.map(|place| (List, place, 1)));
}

/// Retention can make room only in a store that is open.
#[test]
fn a_store_opens_although_a_full_disk_refuses_its_derived_files() {
    let closed = Folder::closed_with(10);
    let last_entries = &queue_file("T/0", 1);
    let mut crashed = changed(&closed, Folder::mark_crashed);
    crashed.remove_table();
    for (folder, call, path) in [
        (closed.copy(), Write, "checkpoint"),
        (changed(&closed, put_checkpoint_ahead_of_log), Write, "checkpoint"),
        (changed(&closed, |folder| folder.put_tombstone("U", 5 * SEGMENT)), Write, "deletedTopics.tmp"),
        (changed(&closed, |folder| folder.remove(last_entries)), Fsync, last_entries),
        (crashed, ForgetCached, last_entries),
    ] {
        folder.fail(call, path, 1, StorageFull);
        assert_eq!(folder.open().firsts("T", 0), Vec::from_iter(0..10), "{path}");
    }
}

#[test]
fn entries_that_a_full_disk_refused_at_the_start_are_written_later() {
    let folder = Folder::new();
    send(&mut folder.open(), "T", 0, 0..3);
    folder.fail(Write, &queue_file("T/0", 0), 1, StorageFull);
    now(folder.open().close());
    let running = folder.open();
    assert_eq!((running.firsts("T", 0), running.report.repairs), (vec![0, 1, 2], vec![]));
}

#[test]
fn a_store_opens_without_locks_on_folders_and_below_a_folder_of_another_user() {
    for (call, path, kind) in [(Lock, "commitlog", Unsupported), (SyncDir, "/data", PermissionDenied)] {
        let folder = Folder::new();
        folder.fail(call, path, 1, kind);
        folder.open();
        assert!(folder.has_seen(&[(call, path)]));
    }
}

#[test]
fn a_new_store_locks_its_folders_before_it_uses_them() {
    let folder = Folder::new();
    folder.open();
    for locked in ["lock", "commitlog", "consumequeue"] {
        assert!(folder.has_seen(&[(Lock, locked), (Open, "abort")]), "{locked}");
    }
    assert_eq!(folder.get("lock"), b"lock", "as RocketMQ writes it");
}

#[test]
fn a_folder_that_appears_during_the_start_is_locked_too() {
    let folder = Folder::new();
    let disk = folder.disk.clone();
    let config = folder.path("config");
    folder.fail_if(move |call, path| {
        if path.ends_with("abort") {
            disk.create_dir_all(&config).unwrap();
        }
        (call == Lock && path == config).then_some(WouldBlock)
    });
    assert!(matches!(folder.try_open(), Err(OpenError::FolderLocked { directory }) if directory.ends_with("config")));
}

#[test]
fn a_store_keeps_to_its_share_of_descriptors_and_keeps_the_last_segment_open() {
    let mut folder = Folder::new();
    let mut running = folder.open();
    (0..12).for_each(|id| send(&mut running, "T", id, 0..1));
    now(running.close());
    // Four queue files and one old segment.
    folder.env = folder.env.clone().with_open_files_max(16);
    let running = folder.open();
    assert_eq!(running.firsts("T", 0), [0]);
    let open = folder.watch.open_files();
    assert!(open.iter().filter(|path| path.starts_with(folder.path("consumequeue"))).count() <= 4, "{open:?}");
    assert!(open.contains(&folder.path(&segment(1))), "only an open descriptor is sure to get a write-back error");
}
