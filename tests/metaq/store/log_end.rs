//! A bad record ends the log, unless a whole record behind it was synced. `folder` explains the pictures.

use super::folder::{Folder, QUEUE};
use crate::mem_disk::Op;

fn crashed(records: u64) -> Folder {
    Folder::new().log(0..records).crashed()
}

#[test]
fn a_bad_record_is_damage_if_a_sync_is_known_to_have_covered_the_next() {
    let closed = Folder::new().log(0..6);
    for folder in [closed, crashed(6).checkpoint(4, 0), crashed(6).checkpoint(0, 3)] {
        folder.rot(2).opens_with(0..6, "oo-o oo..").reports("damage 2..3, missing 2..3, extended 0 to 6");
    }
    // A record of the checkpoint's millisecond may have come after the sync.
    crashed(6).checkpoint(3, 2).rot(2).opens_with(0..2, "oo..").reports("log cut at 2, extended 0 to 2");
}

#[test]
fn damage_at_the_end_of_a_segment_is_judged_by_the_first_whole_record_of_the_next() {
    crashed(9).checkpoint(9, 0).rot(7).opens_with(0..9, "oooo ooo- o...");
    crashed(10).checkpoint(10, 0).rot(7).rot(8).opens_with(0..10, "oooo ooo- -o..");
}

/// An operator fills unreadable sectors with zeros.
#[test]
fn zeros_before_a_confirmed_record_cost_only_their_messages() {
    crashed(6)
        .checkpoint(4, 5)
        .zero(3)
        .opens_with(0..6, "ooo- oo..")
        .reports("damage 3..4, missing 3..4, extended 0 to 6");
    crashed(10).checkpoint(9, 9).zero(2).opens_with(0..10, "oo-o oooo oo..");
    crashed(11).checkpoint(10, 10).zero(7).zero(8).opens_with(0..11, "oooo ooo- -oo.").whichever_call_fails();
    Folder::new().log(0..6).closed().without(QUEUE).zero(3).opens_with(0..6, "ooo- oo..");
}

/// Such records are what a power cut or a truncation has left over.
#[test]
fn records_behind_zeros_stay_out_unless_they_were_confirmed_and_synced() {
    // A truncation has lowered the confirmed position to its end, and the clock had gone back before the records behind it.
    crashed(6).checkpoint(9, 3).zero(3).opens_with(0..3, "ooo.");
    Folder::new().log(0..6).checkpoint(9, 3).zero(3).opens_with(0..3, "ooo.");
    // The zeros reach up to the confirmed position.
    crashed(6).checkpoint(9, 4).zero(3).opens_with(0..3, "ooo.");
    // RocketMQ has confirmed what it had not synced.
    crashed(10).checkpoint(0, 9).zero(7).opens_with(0..7, "oooo ooo.");
    crashed(10).checkpoint(10, 0).rot(7).zero(8).opens_with(0..7, "oooo ooo.").reports("log cut at 7, extended 0 to 7");
}

#[test]
fn zeros_before_the_part_that_is_verified_are_damage() {
    let folder = Folder::new().log(0..10).closed().without(QUEUE);
    folder.zero(4).opens_with(0..10, "oooo -ooo oo..");
}

#[test]
fn a_bad_record_behind_a_closed_log_is_cut_once() {
    Folder::new().log(0..6).closed().log(6..7).rot(6).opens_with(0..6, "oooo oo..").reports("log cut at 6");
}

#[test]
fn a_record_whose_topic_cannot_be_a_directory_gets_no_queue() {
    let folder = Folder::new().record("a/b", 0).log(0..1);
    assert_eq!(folder.open().store.topics(), ["T".into()]);
}

/// After a failed sync the kernel takes pages for clean, and only a new write makes the next sync bring them to the disk.
#[test]
fn after_a_crash_what_no_sync_is_known_to_cover_is_written_again() {
    let folder = Folder::new().log(0..8).killed().checkpoint(5, 0);
    let log = folder.disk.get("/store/commitlog/00000000000000000000").unwrap();
    let disk = folder.disk.durable();
    folder.open_on(&disk, 0).0.unwrap();
    let ops = disk.ops();
    let is_written = |part: &[u8]| {
        ops.iter().any(|op| matches!(op, Op::Write { bytes, .. } if bytes.windows(part.len()).any(|it| it == part)))
    };
    for entry in (5..8).map(|number| folder.entry_of(number).unwrap()) {
        assert!(is_written(&log[entry.physical.0 as usize..entry.end().0 as usize]), "the record of {entry:?}");
        assert!(is_written(&entry.encode()), "{entry:?}");
    }
}
