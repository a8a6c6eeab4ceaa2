//! Rules of an open store that its public interface does not show.

mod queues;
mod replicated;
pub(super) mod slave;
mod syncs;

use tempfile::TempDir;

use super::checkpoint::Checkpoint;
use super::recovery::{LogOwner, admit};
use super::timer::LogScan;
use super::{Opened, StoreOptions, paths};
use crate::env::{Millis, OpenMode, real};
use crate::proto::message::{NewRecord, encode_record, patch_offsets};
use crate::proto::{PhysicalOffset, QueueOffset};

const SEGMENT: u64 = 4096;
/// The bytes of each record.
const RECORD: u64 = 100;

/// The record with this offset in queue 0 of topic `T`, for this position of the log.
fn record(number: u64, position: u64, time: i64) -> Vec<u8> {
    let host = "127.0.0.1:10911".parse().unwrap();
    let message = NewRecord::plain("T", &[7; 8], "", host, Millis(1));
    let mut bytes = Vec::new();
    assert_eq!(encode_record(&mut bytes, &message).unwrap() as u64, RECORD);
    patch_offsets(&mut bytes, QueueOffset(number), PhysicalOffset(position), Millis(time));
    bytes
}

/// Opens a store whose log is fsynced and confirmed. Each item of `times` becomes a record in queue 0 of topic `T` with
/// that store time, or a record-sized range of zeros if it is `None`.
fn open_log(owner: LogOwner, times: &[Option<i64>]) -> (TempDir, Opened) {
    let env = real::env();
    let root = tempfile::tempdir().unwrap();
    let options = StoreOptions {
        segment_size: SEGMENT,
        queue_file_size: 160,
        index_enabled: false,
        ..StoreOptions::new(root.path())
    };
    env.disk.create_dir_all(&options.commit_log_dir).unwrap();
    let segment = env.disk.open(&options.commit_log_dir.join(paths::file_name(0)), OpenMode::CreateNew).unwrap();
    segment.set_len(SEGMENT).unwrap();
    for (number, time) in (0..).zip(times) {
        let Some(time) = time else { continue };
        segment.write_at(number * RECORD, &record(number, number * RECORD, *time)).unwrap();
    }
    let checkpoint = Checkpoint {
        physic_msg_timestamp: Millis(1000),
        confirm_phy_offset: times.len() as i64 * RECORD as i64,
        ..Checkpoint::default()
    };
    let file = env.disk.open(&paths::checkpoint(root.path()), OpenMode::CreateNew).unwrap();
    file.write_at(0, &checkpoint.encode()).unwrap();
    let opened = real::block_on(async { admit(&env, options, owner).await.unwrap().open(&env).await.unwrap() });
    (root, opened)
}

/// A slave truncates its log at the zeros, and replicates the rest again. If it kept the hole, it could be elected
/// master although it lacks those messages.
#[test]
fn only_a_master_keeps_the_confirmed_records_behind_zeros() {
    for (owner, end) in [(LogOwner::Master, 3 * RECORD), (LogOwner::Slave, RECORD)] {
        let (_root, opened) = open_log(owner, &[Some(10), None, Some(30)]);
        assert_eq!(opened.store.end().0, end, "{owner:?}");
    }
}

#[test]
fn a_message_comes_after_a_moment_by_its_time_or_by_its_place_in_the_log() {
    let (_root, opened) = open_log(LogOwner::Master, &[10, 20, 20, 30].map(Some));
    let queue = opened.store.queue("T", 0).unwrap();
    for (time, records_then, first) in [(5, 4, 0), (20, 4, 3), (30, 4, 4), (20, 2, 2), (99, 1, 1)] {
        let found = opened.store.first_after(&queue, Millis(time), records_then * RECORD).unwrap();
        assert_eq!(found.0, first, "at {time}, with {records_then} records in the log");
    }
}

/// At a start, the timer for timed messages scans the log to learn which of them it has already delivered. If the scan
/// stopped at a corrupt record, the timer would repeat the deliveries after it.
#[test]
fn a_scan_of_the_log_resumes_at_the_record_after_a_corrupt_one() {
    let (_root, opened) = open_log(LogOwner::Master, &[Some(10), None, Some(30)]);
    let mut scan = LogScan::new(&opened.store, PhysicalOffset(0));
    let mut times = Vec::new();
    while scan.step(&opened.store, &mut |record| times.push(record.store_timestamp().0)).unwrap() {}
    assert_eq!(times, [10, 30]);
}

/// A new master stamps no message with an earlier time, and learns from this one whether store times can tell where a
/// consumer group begins.
#[test]
fn the_last_store_time_is_the_logs_latest_after_a_start_a_truncation_and_replication() {
    let (_root, Opened { store, mut writer, .. }) = open_log(LogOwner::Slave, &[10, 20, 30].map(Some));
    assert_eq!(store.last_store_time(), Millis(30));
    real::block_on(async {
        writer.set_following(true);
        writer.unconfirm(PhysicalOffset(2 * RECORD)).unwrap();
        writer.truncate(PhysicalOffset(2 * RECORD)).await.unwrap();
        assert_eq!(store.last_store_time(), Millis(20));
        for (number, time) in [(2, 25), (3, 15)] {
            let position = number * RECORD;
            writer.append_replicated(PhysicalOffset(position), &record(number, position, time)).await.unwrap();
            assert_eq!(store.last_store_time(), Millis(25));
        }
    });
}

/// An operator chooses the node to recover by this.
#[cfg(feature = "operations")]
#[test]
fn the_extent_of_a_log_is_that_of_its_last_record_also_before_an_empty_segment() {
    use crate::proto::message::record::MAGIC_BLANK;

    let disk = real::env().disk;
    let folder = tempfile::tempdir().unwrap();
    let end_marker = [((SEGMENT - RECORD) as u32).to_be_bytes(), MAGIC_BLANK.to_be_bytes()].concat();
    let contents = [[record(0, 0, 10), end_marker].concat(), record(1, SEGMENT, 20), Vec::new()];
    for (number, mut bytes) in (0..).zip(contents) {
        bytes.resize(SEGMENT as usize, 0);
        let path = folder.path().join(paths::file_name(number * SEGMENT));
        disk.open(&path, OpenMode::CreateNew).unwrap().write_at(0, &bytes).unwrap();
    }
    let extent = super::check::extent(&disk, folder.path()).unwrap();
    assert_eq!((extent.end, extent.last_stored), (SEGMENT + RECORD, Some(Millis(20))));
}
