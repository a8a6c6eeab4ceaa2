//! The commit log and the checkpoint after a start.

use std::io::ErrorKind::TimedOut;

use metaq::env::Millis;
use metaq::store::Repair;

use super::disk::Call::{ForgetCached, Fsync, SyncDir, Write};
use super::folder::{Folder, RECORD, SEGMENT, queue_file, segment, send};
use super::support::START;
use crate::mem_disk::now;

/// Where a record has its store time and its body.
const STORE_TIME_AT: u64 = 56;
const BODY_AT: u64 = 88;

/// An earlier start may have made the names, and died before its fsync.
#[test]
fn a_start_syncs_every_name_that_leads_to_its_files() {
    let mut folder = Folder::closed_with(1);
    folder.put("config/topics.json", b"{}");
    folder.open();
    for directory in ["/", "/data", "", "commitlog", "config"] {
        assert!(folder.has_seen(&[(SyncDir, directory)]), "{directory}");
    }
    folder.cut_power();
    assert!(folder.exists("abort"));

    let relative = Folder::at("store");
    relative.open();
    assert!(relative.watch.calls.lock().contains(&(SyncDir, ".".into())));
}

/// After a failed fsync the kernel takes pages for clean, so only a new write makes the next fsync cover them.
#[test]
fn the_unsynced_log_of_a_killed_process_is_written_again_and_synced() {
    let mut folder = Folder::new();
    send(&mut folder.open(), "T", 0, 0..20);
    folder.open();
    for path in [0, 1, 2].map(segment) {
        assert!(folder.has_seen(&[(Write, &path), (Fsync, &path)]), "{path}");
    }
    folder.cut_power();
    assert_eq!(folder.open().firsts("T", 0), Vec::from_iter(0..20));
}

/// On ext4, even a new write to the pages of a failed fsync may never be stored.
#[test]
fn all_entries_that_are_replayed_after_a_kill_go_to_new_pages() {
    let folder = Folder::new();
    let mut running = folder.open();
    // More entries than recovery writes at once.
    (0..2).for_each(|_| send(&mut running, "T", 0, 0..132));
    drop(running);
    folder.open();
    for path in [0, 32].map(|number| queue_file("T/0", number)) {
        assert!(folder.has_seen(&[(ForgetCached, &path), (Write, &path)]), "{path}");
    }
}

#[test]
fn a_stop_whose_last_fsync_of_the_log_fails_counts_as_a_crash() {
    let folder = Folder::new();
    let mut running = folder.open();
    send(&mut running, "T", 0, 0..1);
    folder.fail(Fsync, &segment(0), 1, TimedOut);
    now(running.writer.close()).unwrap_err();
    assert!(folder.exists("abort"));
}

#[test]
fn a_torn_record_ends_the_log_in_any_segment_that_the_checkpoint_does_not_cover() {
    let killed = Folder::new();
    send(&mut killed.open(), "T", 0, 0..20);
    for store_time in [START, 0] {
        let mut folder = killed.copy();
        folder.overwrite(&segment(0), 2 * RECORD + BODY_AT, &[99]);
        folder.overwrite(&segment(2), STORE_TIME_AT, &store_time.to_be_bytes());
        assert_eq!(folder.open().store.end().0, 2 * RECORD, "the last segment begins at time {store_time}");
    }
}

/// Bytes behind the end could be taken for records once the log has grown up to them.
#[test]
fn only_zeros_follow_the_end_of_the_log() {
    let end = 3 * RECORD;
    let closed = Folder::closed_with(2);
    let old_table = closed.get("queueTable");
    let mut running = closed.open();
    send(&mut running, "T", 0, 2..3);
    now(running.close());

    type Change<'a> = &'a dyn Fn(&mut Folder);
    let cases: [(&str, Change<'_>); 4] = [
        ("a crash", &Folder::mark_crashed),
        ("another broker's store", &Folder::remove_table),
        ("another broker ran last", &|folder| folder.put("queueTable", &old_table)),
        ("a broken record", &|folder| folder.overwrite(&segment(0), end, &[1; 8])),
    ];
    for (case, change) in cases {
        let mut folder = closed.copy();
        folder.overwrite(&segment(0), end + 200, &[1; 8]);
        change(&mut folder);
        assert_eq!(folder.open().store.end().0, end, "{case}");
        assert!(folder.get(&segment(0))[end as usize..].iter().all(|byte| *byte == 0), "{case}");
    }
}

#[test]
fn segments_without_records_are_removed_for_good_and_reported() {
    let mut closed = Folder::closed_with(10);
    closed.mark_crashed();
    closed.remove_table();
    let path = closed.path(&segment(1));
    let sized = Repair::SegmentSized { path: path.clone(), was: 100, is: SEGMENT };
    let removed = Repair::SegmentRemoved { path: path.clone() };
    for (len, repairs) in [
        (0, vec![Repair::EmptySegmentRemoved { path }]),
        (100, vec![sized, removed.clone()]),
        (SEGMENT as usize, vec![removed]),
    ] {
        let mut folder = closed.copy();
        folder.put(&segment(1), &vec![0; len]);
        let report = folder.open().report;
        assert!(report.repairs.starts_with(&repairs), "{report:?}");
        folder.cut_power();
        assert!(!folder.exists(&segment(1)), "{len} bytes");
    }
}

#[test]
fn several_empty_files_may_follow_the_log() {
    let mut folder = Folder::closed_with(1);
    (1..4).for_each(|number| folder.put(&segment(number), b""));
    assert_eq!(folder.open().firsts("T", 0), [0]);
}

/// The name of a slave's first segment says where its master's log begins.
#[test]
fn the_only_segment_stays_although_it_has_no_record() {
    let mut folder = Folder::new();
    folder.put(&segment(3), &[0; SEGMENT as usize]);
    for _ in 0..2 {
        assert_eq!(folder.open().store.end().0, 3 * SEGMENT);
    }
}

/// A slave copies a lost tail again with its old store times, for which the checkpoint must not vouch.
#[test]
fn the_checkpoint_goes_back_with_the_log_but_still_says_that_there_was_one() {
    let mut folder = Folder::closed_with(2);
    folder.edit_checkpoint(|checkpoint| checkpoint.physic_msg_timestamp = Millis(START + 1));
    folder.open();
    assert_eq!(folder.checkpoint().physic_msg_timestamp, Millis(START));

    folder.overwrite(&segment(0), RECORD, &[0; RECORD as usize]);
    folder.open();
    assert_eq!(folder.checkpoint().confirmed().0, RECORD);

    folder.put(&segment(0), &[0; SEGMENT as usize]);
    folder.open();
    assert!((1..START).contains(&folder.checkpoint().physic_msg_timestamp.0));
}

#[test]
fn a_new_store_opens_again_after_a_kill() {
    let folder = Folder::new();
    for _ in 0..2 {
        assert_eq!(folder.open().store.end().0, 0);
    }
}
