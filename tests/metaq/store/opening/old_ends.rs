//! Where a start lets the queues of a deleted topic continue.

use std::io::ErrorKind::{StorageFull, TimedOut};

use super::disk::Call::{Remove, Write};
use super::faults::assert_refused;
use super::folder::{Folder, RECORD, SEGMENT, queue_file, save_table, segment, send};
use super::support::Running;
use crate::mem_disk::now;

/// The file that a save of the ends writes first.
const NEW_ENDS: &str = "deletedQueues.tmp";

/// Sends three messages to topic `T`, and deletes it.
fn send_and_delete(running: &mut Running) {
    send(running, "T", 0, 0..3);
    now(running.store.delete_topic("T")).unwrap();
}

fn expire_first_segment_and_close(mut running: Running) {
    send(&mut running, "U", 0, 0..10);
    save_table(&mut running);
    assert_eq!(now(running.store.delete_oldest_segments(1)).unwrap().0, SEGMENT);
    now(running.close());
}

#[test]
fn an_end_whose_records_a_crash_took_is_forgotten_for_good() {
    let mut folder = Folder::new();
    let mut running = folder.open();
    send(&mut running, "U", 0, 0..1);
    send_and_delete(&mut running);
    now(running.close());
    folder.mark_crashed();
    folder.overwrite(&segment(0), RECORD, &[0; 3 * RECORD as usize]);

    assert_refused(&folder, &[(Write, NEW_ENDS, 1)]);
    let full = folder.copy();
    full.fail(Write, NEW_ENDS, 1, StorageFull);
    assert_eq!(full.open().range("T", 0), (0, 0));

    send(&mut folder.open(), "U", 0, 1..6);
    assert_eq!(folder.open().range("T", 0), (0, 0), "the log has grown beyond the end");
}

#[test]
fn an_end_that_could_not_be_saved_is_found_in_the_log() {
    for is_closed in [true, false] {
        let folder = Folder::new();
        let mut running = folder.open();
        send_and_delete(&mut running);
        folder.fail_if(|call, path| (call == Write && path.ends_with(NEW_ENDS)).then_some(TimedOut));
        if is_closed {
            now(running.writer.close()).unwrap_err();
        } else {
            save_table(&mut running);
        }
        assert_eq!(folder.open().range("T", 0), (3, 3), "closed: {is_closed}");
    }
}

#[test]
fn a_queue_whose_new_messages_have_expired_does_not_go_back_to_the_old_end() {
    let folder = Folder::new();
    let mut running = folder.open();
    send_and_delete(&mut running);
    send(&mut running, "T", 0, 3..5);
    expire_first_segment_and_close(running);
    assert_eq!(folder.open().range("T", 0), (5, 5));
}

#[test]
fn a_stale_file_of_a_deleted_queue_is_removed_and_does_not_lower_its_end() {
    let mut folder = Folder::closed_with(3);
    let file = &queue_file("T/0", 0);
    let stale = folder.get(file);
    let mut running = folder.open();
    send_and_delete(&mut running);
    expire_first_segment_and_close(running);
    folder.put(file, &stale);
    folder.remove_table();

    assert_refused(&folder, &[(Remove, file, 1)]);
    assert_eq!(folder.open().range("T", 0), (6, 6));
    assert!(!folder.exists(file));
}
