//! Whatever is lost, short, stale or wrong in the files that derive from the log, a start serves what the log holds and
//! reports its repairs. `folder` explains the pictures, and checks a second start for each.

use metaq::env::Millis;
use metaq::proto::PhysicalOffset;
use metaq::proto::body::ExpiredQueues;
use metaq::store::QueueEntry;

use super::folder::{Folder, QUEUE, Served};
use super::support::{Dice, START};
use crate::mem_disk::now;

const ZEROS: QueueEntry = QueueEntry { physical: PhysicalOffset(0), size: 0, tags_code: 0 };
/// Points into the first record.
const WRONG: QueueEntry = QueueEntry { physical: PhysicalOffset(1), size: 100, tags_code: 0 };
/// Points behind the records of the first segment.
const BEYOND: QueueEntry = QueueEntry { physical: PhysicalOffset(1020), size: 100, tags_code: 0 };
const TEN: &str = "oooo oooo oo..";

fn log(numbers: std::ops::Range<u64>) -> Folder {
    Folder::new().log(numbers)
}

/// A closed store with ten messages in the queue, and one of another topic behind them.
fn ten() -> Folder {
    log(0..10).others(1).closed()
}

/// A closed store in which all messages of the queue have expired.
fn expired(messages: u64) -> Folder {
    log(0..messages).closed().expire().others(1).closed()
}

#[test]
fn any_loss_of_derived_files_is_made_good() {
    lose_derived_files(0..20);
}

#[test]
fn further_losses_of_derived_files_are_made_good() {
    lose_derived_files(20..500);
}

fn lose_derived_files(seeds: std::ops::Range<u64>) {
    for seed in seeds {
        println!("seed {seed}");
        let mut dice = Dice(seed);
        let min = dice.roll(2) * dice.roll(10);
        let in_table = min + 1 + dice.roll(8);
        let max = in_table + dice.roll(6);
        let mut folder = log(0..min).others(1).closed().expire().log(min..in_table).others(dice.roll(3)).closed();
        folder = folder.log(in_table..max);
        folder = if dice.roll(2) == 0 { folder.killed() } else { folder };
        let files = max.div_ceil(4);
        for _ in 0..=dice.roll(3) {
            folder = match dice.roll(6) {
                0 | 1 => folder.lose_file(dice.roll(files)),
                2 => folder.entry(max - 1, ZEROS),
                3 => folder.crashed().entry(max + dice.roll(9), BEYOND),
                4 => folder.without("checkpoint"),
                _ => folder.without_table(),
            };
        }
        // Writing an entry gives its file the full length, so this comes last. Half of the lengths shorten nothing.
        folder = folder.shorten_file(dice.roll(files), dice.roll(160));
        let start = folder.start();
        assert_eq!((&start.served.range, start.served.messages.len() as u64), (&(min..max), max - min));
        start.if_call_fails(1 + dice.roll(start.calls as u64) as usize);
    }
}

#[test]
fn a_queue_that_is_shorter_than_the_table_says_is_made_again_from_its_first_missing_entry() {
    ten().lose_file(2).opens_with(0..10, TEN).reports("extended 8 to 10").reads(3);
    ten().entry(9, ZEROS).entry(5, ZEROS).opens_with(0..10, TEN).reports("extended 5 to 10");
    ten().entry(9, ZEROS).entry(11, WRONG).opens_with(0..10, TEN).reports("extended 9 to 10");
    ten().entry(9, WRONG).opens_with(0..10, TEN).reports("replaced 1, extended 0 to 10");
    ten().lose_file(0).opens_with(0..10, TEN).reports("extended 0 to 10");
    ten().log(10..14).killed().lose_file(1).opens_with(0..14, "oooo oooo oooo oo..");
}

#[test]
fn a_file_that_an_interrupted_start_has_begun_to_make_again_is_not_trusted() {
    ten().shorten_file(1, 30).opens_with(0..10, TEN).whichever_call_fails();
}

#[test]
fn a_file_that_is_too_long_gets_the_length_of_all() {
    let folder = ten();
    let path = "/store/consumequeue/T/0/00000000000000000080";
    folder.disk.put(path, &folder.disk.get(path).unwrap().repeat(2));
    folder.opens_with(0..10, TEN);
}

#[test]
fn a_queue_that_has_what_the_table_says_needs_no_repair() {
    ten().shorten_file(2, 40).opens_with(0..10, TEN).reports("").reads(0).whichever_call_fails();
    ten().without("consumequeue/U").opens_with(0..10, TEN).reports("");
    expired(4).opens_with(4..4, "xxxx").reports("").reads(0);
}

#[test]
fn records_of_a_deleted_topic_stay_out_of_a_queue_that_is_made_again() {
    let folder = log(0..6);
    let running = folder.open();
    now(running.store.delete_topic("T")).unwrap();
    now(running.close());
    folder.log(0..3).closed().lose_file(0).opens_with(0..3, "ooo.").reports("extended 0 to 3");
}

/// RocketMQ does not start with a gap between a queue's files, and reads a file only up to its first zeros.
#[test]
fn expired_entries_stay_only_if_they_lead_up_to_the_first_record() {
    let from = |first| log(0..first).closed().expire().log(first..11).without_table();
    from(6).opens_with(6..11, "xxxx xxoo ooo.").reports("extended 6 to 11");
    from(6).entry(5, ZEROS).opens_with(6..11, "____ x-oo ooo.").reports("extended 5 to 11").whichever_call_fails();
    from(10).lose_file(1).lose_file(2).opens_with(10..11, "____ ____ --o.");
    from(6).closed().without_table().lose_file(1).opens_with(6..11, "____ --oo ooo.");
    from(9).closed().lose_file(1).opens_with(9..11, "____ ____ xoo.").reads(0).whichever_call_fails();
}

#[test]
fn a_stray_file_behind_a_queue_costs_none_of_its_messages() {
    assert_eq!(Served::by(&ten().entry(16, ZEROS).open()).messages.len(), 10);
}

#[test]
fn a_queue_without_records_keeps_its_numbers() {
    // By the table.
    expired(6).lose_file(1).opens_with(6..6, "").reports("extended 0 to 6").whichever_call_fails();
    expired(6).without(QUEUE).opens_with(6..6, "").reports("extended 0 to 6");
    expired(6).without(QUEUE).closed().log(6..8).crashed().opens_with(6..8, "____ --oo").reports("extended 6 to 8");
    // By its files.
    expired(6).without_table().entry(7, WRONG).opens_with(6..6, "xxxx xx..").reports("");
    expired(6).without_table().shorten_file(0, 40).opens_with(6..6, "xx.. xx..").whichever_call_fails();
    expired(4).without_table().entry(4, ZEROS).opens_with(4..4, "xxxx").reports("");
    // By the name of its file, if the log is long enough for that number.
    Folder::new().others(3).entry(4, WRONG).crashed().opens_with(4..4, "").reports("cut 5 to 4");
}

#[test]
fn nothing_stays_behind_the_end_of_a_queue_after_a_crash() {
    log(0..6).closed().log(6..7).killed().lose_from(6).opens_with(0..6, "oooo oo..").whichever_call_fails();
    log(0..6).closed().crashed().entry(12, BEYOND).opens_with(0..6, "oooo oo..");
    Folder::new().others(1).closed().crashed().entry(0, ZEROS).opens_with(0..0, "");
}

#[test]
fn a_queue_that_has_lost_all_entries_takes_the_numbers_of_its_master() {
    let mut slave = Folder::new().others(1).closed().crashed().entry(0, BEYOND).open();
    let mut at_master = ExpiredQueues::default();
    at_master.next.entry("T".to_owned()).or_default().insert(0, 6);
    slave.writer.number_on(&at_master).unwrap();
    assert_eq!(slave.range("T", 0), (6, 6));
}

#[test]
fn entries_of_records_that_the_log_has_lost_are_cut() {
    // Other records have taken their places.
    let folder = expired(3).log(3..6).closed().lose_from(4).others(3).without_table();
    folder.entry(3, QueueEntry::FILLER).entry(5, QueueEntry::FILLER).opens_with(3..3, "xxx.").reports("cut 6 to 3");
    // The log has damage too.
    let folder = expired(3).others(2).log(3..6).closed().lose_from(6).rot(4).without_table();
    folder.opens_with(3..3, "xxx.").reports("damage 4..5, cut 6 to 3").whichever_call_fails();
    // The record of the last entry is whole, but lies behind the log's end.
    let folder = expired(4).without(QUEUE).closed().log(4..8).killed().rot(7);
    folder.opens_with(4..6, "____ oo..").reports("log cut at 7, cut 8 to 6");
    let folder = Folder::new().others(1).closed().others(1).log(0..1).killed().without("abort").zero(1);
    folder.opens_with(0..0, "").reports("cut 1 to 0");
}

#[test]
fn of_two_records_with_one_number_the_newer_counts() {
    log(0..6).log(0..3).opens_with(0..3, "ooo.").reports("back from 6 to 0, extended 0 to 3");
    log(0..6).log(3..8).opens_with(0..8, "oooo oooo").reports("back from 6 to 3, extended 0 to 8");
    log(0..5).log(0..1).opens_with(0..1, "o...").reports("back from 5 to 0, extended 0 to 1");
    log(0..5).log(4..5).opens_with(0..5, "oooo o...").reports("back from 5 to 4, extended 0 to 5");
    let folder = log(0..6).closed().log(0..3).crashed();
    folder.opens_with(0..3, "ooo.").reports("back from 6 to 0, replaced 3, cut 6 to 3").reads(3);
    Folder::new().others(1).expire().log(8..10).log(0..2).opens_with(0..2, "oo..");
    log(0..4).others(4).log(8..9).log(0..2).opens_with(0..2, "oo..");
}

#[test]
fn a_damaged_number_costs_only_its_message() {
    log(0..6).renumber(5, 2).opens_with(0..5, "oooo o...").reports("impossible 2, extended 0 to 5");
    ten().without_table().renumber(0, 5).opens_with(1..10, "xooo oooo oo..").reports("impossible 5");
    log(0..1).closed().without_table().renumber(0, 7).opens_with(0..1, "x...").reports("impossible 7");
    let folder = Folder::new().others(8).log(0..4).renumber(9, 3);
    folder.opens_with(0..4, "o-oo").reports("impossible 3, missing 1..2, extended 0 to 4");
}

#[test]
fn a_damaged_record_keeps_its_entry_or_gets_a_filler() {
    let damaged = || ten().without_table().rot(3);
    damaged().opens_with(0..10, "ooox oooo oo..").reports("damage 3..4");
    for entry in [QueueEntry::FILLER, BEYOND] {
        damaged().entry(3, entry).opens_with(0..10, "ooo- oooo oo..").reports("damage 3..4, missing 3..4");
    }
    (3..13).fold(log(0..14).closed().without_table(), Folder::rot).opens_with(0..14, "ooox xxxx xxxx xo..");
}

#[test]
fn a_gap_at_the_end_of_a_file_costs_no_earlier_message() {
    let start = log(0..3).others(1).log(4..6).opens_with(0..6, "ooo- oo..");
    start.reports("missing 3..4, extended 0 to 6").whichever_call_fails();
}

#[test]
fn a_gap_of_several_files_costs_no_earlier_message() {
    let start = log(0..2).others(8).log(13..16).opens_with(0..16, "oo-- ---- ---- -ooo");
    start.reports("missing 2..13, extended 0 to 16").whichever_call_fails();
    // A file that begins with a filler does not show that the lost one before it had expired.
    log(0..2).others(8).log(13..16).closed().lose_file(0).opens_with(0..16, "oo-- ---- ---- -ooo");
}

#[test]
fn a_leap_that_the_next_record_does_not_continue_gets_no_fillers() {
    let start = log(0..2).others(8).log(2..5).renumber(10, 13).opens_with(0..5, "oo-o o...");
    start.reports("impossible 13, missing 2..3, extended 0 to 5");
    log(0..2).others(8).log(13..14).opens_with(0..2, "oo..").reports("impossible 13, extended 0 to 2");
}

#[test]
fn a_gap_for_which_the_log_has_no_room_gets_no_fillers() {
    log(0..2).others(1).log(13..14).opens_with(0..2, "oo..").reports("impossible 13, extended 0 to 2");
}

#[test]
fn a_gap_behind_expired_messages_gets_no_files_of_fillers() {
    expired(2).others(8).log(13..16).crashed().opens_with(13..16, "____ ____ ____ -ooo");
    expired(2).others(8).log(13..14).crashed().opens_with(13..14, "____ ____ ____ -o..");
}

/// The table may have promised more than the files hold.
#[test]
fn a_gap_behind_the_table_has_the_whole_log_read() {
    log(0..2).closed().others(1).log(3..6).crashed().opens_with(0..6, "oo-o oo..").reads(6);
}

#[test]
fn entries_that_a_killed_process_left_unsynced_are_synced_before_a_table_vouches_for_them() {
    log(0..6).killed().unsynced_file(0).unsynced_file(1).opens_with(0..6, "oooo oo..");
    ten().lose_file(2).unsynced_file(1).crashed().opens_with(0..10, TEN);
}

#[test]
fn on_a_full_disk_entries_wait_in_memory() {
    log(0..10).full().opens_with(0..10, TEN).reports("extended 0 to 10");
    log(0..2).others(1).log(3..6).full().opens_with(0..6, "oo-o oo..").reports("missing 2..3, extended 0 to 6");
    log(0..2).closed().others(1).log(3..6).full().opens_with(0..6, "oo-o oo..");
    log(0..6).killed().entry(5, BEYOND).full().opens_with(0..6, "oooo oo..").reports("replaced 1");
}

#[test]
fn on_a_full_disk_a_queue_may_begin_within_a_file() {
    let slave = || Folder::new().others(1).expire().log(6..9);
    for folder in [slave(), slave().entry(4, ZEROS), slave().entry(4, WRONG).entry(10, BEYOND).crashed()] {
        folder.full().opens_with(6..9, "____ --oo o...");
    }
    expired(2).others(8).log(13..16).crashed().full().opens_with(13..16, "____ ____ ____ -ooo");
}

#[test]
fn a_long_queue_is_compared_and_written_in_pieces() {
    let long = || Folder::sized(40_000, 300).log(0..300);
    let whole = "o".repeat(300);
    long().killed().entry(100, WRONG).opens_with(0..300, &whole).reports("replaced 1").whichever_call_fails();
    assert!(long().full().opens_with(0..300, &whole).calls < 30);
}

/// The check before recovery looks at the first queue only.
#[test]
fn a_queue_file_of_another_size_is_refused_in_any_queue() {
    let folder = ten();
    folder.disk.put("/store/consumequeue/U/0/00000000000000000000", &[0; 160]);
    let refused = folder.open_on(&folder.disk, 0).0.err().expect("it is not opened").to_string();
    assert!(refused.contains("mappedFileSizeConsumeQueue"), "{refused}");
}

#[test]
fn a_lost_index_file_is_made_again_beside_files_of_expired_records() {
    let mut folder = log(0..15);
    // Three records for each file: the third file ends with the first record of the second segment.
    (folder.options.index_enabled, folder.options.index_slots, folder.options.index_entries) = (true, 4, 4);
    let folder = folder.closed().without("commitlog/00000000000000000000");
    let files: Vec<_> = folder.disk.files().into_iter().filter(|file| file.starts_with("/store/index")).collect();
    assert_eq!(files.len(), 5);
    for lost in &files {
        let disk = folder.disk.durable();
        disk.door().remove_file(lost).unwrap();
        let mut running = folder.open_on(&disk, 0).0.unwrap();
        running.dispatcher.drain(Millis(START)).unwrap();
        assert_eq!(running.query("T", "k").len(), 7, "without {}", lost.display());
    }
    let store = folder.open().store;
    assert_eq!(store.dispatched(), store.end(), "a whole index is not made again");
}
