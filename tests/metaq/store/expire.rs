//! Deleting old segments, and refusing writes on a full disk.

use std::sync::atomic::Ordering;

use metaq::proto::PhysicalOffset;
use metaq::store::retention::{DiskGuard, RetentionPolicy, RetentionSettings};
use metaq::store::{FlushMode, ReadStatus, StoreError};

use super::support::{Running, SEGMENT, START, World};

/// A store with messages 0.. of 50 bytes in queue 0, and one old message in queue 1.
async fn filled(world: &World, messages: u8) -> Running {
    let mut running = world.open().await;
    running.send("T", 1, b"old").await.unwrap();
    for n in 0..messages {
        running.send("T", 0, &[n; 50]).await.unwrap();
    }
    running.sync().await.unwrap();
    running.maintain(START + 20_000).await;
    running
}

/// Regression test: cleaning removed a segment from the middle of the log.
#[tokio::test]
async fn only_the_oldest_segments_go_and_queues_follow() {
    let world = World::new(FlushMode::Async);
    let mut running = filled(&world, 200).await;
    let facts = running.store.segment_facts().unwrap();
    assert!(facts.len() > 5);
    assert!(facts.windows(2).all(|pair| pair[0].base.0 + pair[0].len == pair[1].base.0));
    let min = running.store.delete_oldest_segments(2).await.unwrap();
    assert_eq!(min, PhysicalOffset(2 * SEGMENT));
    let (first, max) = running.range("T", 0);
    assert_eq!(max, 200);
    let kept = running.offsets("T", 0);
    assert_eq!(kept.len() as u64, 200 - first);
    assert!(kept.iter().all(|(physical, _)| *physical >= min));
    assert_eq!(kept[0].1.0, first, "the first living one is the minimum");
    assert_eq!(running.read("T", 0, first - 1, &mut Vec::new()).status, ReadStatus::OffsetTooSmall);
    // Nothing is left of queue 1, but its offsets go on.
    assert_eq!(running.range("T", 1), (1, 1));
    assert_eq!(running.read("T", 1, 1, &mut Vec::new()).status, ReadStatus::OffsetOverflowOne);
    assert_eq!(running.send("T", 1, b"new").await.unwrap().queue_offset.0, 1);
    let files = world.files("consumequeue/T/0");
    assert!(files[0].0.ends_with(format!("{:020}", first * 20 / 160 * 160)), "{:?}", files[0].0);
    running.close().await;
    let running = world.open().await;
    assert_eq!(running.report.repairs, []);
    assert_eq!(running.range("T", 0), (first, 200));
    assert_eq!(running.range("T", 1), (1, 2));
}

#[tokio::test]
async fn minimums_hold_after_a_kill_and_without_the_table() {
    for table in [true, false] {
        let world = World::new(FlushMode::Async);
        let running = filled(&world, 200).await;
        running.store.delete_oldest_segments(3).await.unwrap();
        let ranges = [running.range("T", 0), running.range("T", 1)];
        drop(running);
        if !table {
            let _ = std::fs::remove_file(world.path("queueTable"));
        }
        let running = world.open().await;
        assert_eq!([running.range("T", 0), running.range("T", 1)], ranges);
        assert_eq!(running.offsets("T", 0).len() as u64, ranges[0].1 - ranges[0].0);
    }
}

#[tokio::test]
async fn the_last_segment_stays() {
    let world = World::new(FlushMode::Async);
    let mut running = filled(&world, 100).await;
    running.store.delete_oldest_segments(1000).await.unwrap();
    assert_eq!(running.store.segment_facts().unwrap().len(), 1);
    assert_eq!(running.send("T", 0, b"x").await.unwrap().queue_offset.0, 100);
}

/// A power cut after the deletion would take queue entries that nothing could make again, and their numbers would be
/// given out twice.
#[tokio::test]
async fn segments_stay_until_their_queue_entries_are_synced() {
    let world = World::new(FlushMode::Sync);
    let mut running = world.open().await;
    for _ in 0..100 {
        running.send("T", 0, &[0; 50]).await.unwrap();
    }
    assert_eq!(running.store.delete_oldest_segments(2).await.unwrap(), PhysicalOffset(0));
    running.sync().await.unwrap();
    assert_eq!(running.store.delete_oldest_segments(2).await.unwrap(), PhysicalOffset(0));
    running.maintain(START + 20_000).await;
    assert_eq!(running.store.delete_oldest_segments(2).await.unwrap(), PhysicalOffset(2 * SEGMENT));
}

/// The refusal names the limit and ends without a restart.
#[tokio::test]
async fn a_full_disk_refuses_until_it_is_not() {
    let world = World::new(FlushMode::Async);
    let mut running = filled(&world, 3).await;
    running.store.set_disk_full(Some("the disk is 91% full, writes stop above 90%".to_owned()));
    let refused = running.send("T", 0, b"x").await.unwrap_err();
    assert!(matches!(refused, StoreError::Refused { .. }) && refused.retryable());
    assert_eq!(refused.to_string(), "the disk is 91% full, writes stop above 90%");
    assert_eq!(running.bodies("T", 0).len(), 3, "reads go on");
    running.store.set_disk_full(None);
    assert_eq!(running.send("T", 0, b"x").await.unwrap().queue_offset.0, 3);
}

/// Where a quota is used up the disk does not look full; what has expired goes all the same, whatever the hour.
#[tokio::test]
async fn no_space_for_a_segment_deletes_what_has_expired() {
    let world = World::new(FlushMode::Async);
    let mut running = filled(&world, 200).await;
    let settings = RetentionSettings { delete_when: String::new(), ..RetentionSettings::default() };
    let policy = RetentionPolicy::new(&settings, &mut Vec::new());
    let mut guard = DiskGuard::new(policy, world.path("commitlog"), world.path("consumequeue"));
    world.clock.0.store(i64::MAX / 2, Ordering::Relaxed);
    running.store.clean(&mut guard).await.unwrap();
    let segments = running.store.segment_facts().unwrap().len();
    world.disk.faults.allocations_fail.store(true, Ordering::Relaxed);
    while running.send("T", 0, &[0; 1000]).await.is_ok() {}
    running.store.clean(&mut guard).await.unwrap();
    assert!(running.store.segment_facts().unwrap().len() < segments);
    assert!(running.store.min().0 > 0);
}

/// A queue file that cannot be written stops sends until it can; no entry is lost.
#[tokio::test]
async fn queue_files_that_cannot_be_written_stop_sends_for_as_long() {
    let world = World::new(FlushMode::Async);
    let mut running = filled(&world, 3).await;
    running.send("T", 2, b"x").await.unwrap();
    world.disk.faults.writes_fail.store(true, Ordering::Relaxed);
    running.maintain(START + 2000).await;
    let refused = running.send("T", 2, b"y").await.unwrap_err();
    assert!(refused.to_string().contains("consume queues"), "{refused}");
    world.disk.faults.writes_fail.store(false, Ordering::Relaxed);
    running.maintain(START + 3000).await;
    running.send("T", 2, b"y").await.unwrap();
    assert_eq!(running.bodies("T", 2), [b"x", b"y"]);
}

#[tokio::test]
async fn a_segment_that_an_operator_has_removed_does_not_stop_retention() {
    let world = World::new(FlushMode::Async);
    let running = filled(&world, 200).await;
    std::fs::remove_file(world.path("commitlog/00000000000000000000")).unwrap();
    assert_eq!(running.store.segment_facts().unwrap()[0].modified.0, 0, "it has expired");
    assert_eq!(running.store.delete_oldest_segments(2).await.unwrap(), PhysicalOffset(2 * SEGMENT));
}

/// A slave's queue whose records have expired on the master, or belong to a topic that was made again since.
#[tokio::test]
async fn a_queue_that_is_only_a_number_costs_no_scan_and_takes_any_first_record() {
    let there = World::new(FlushMode::Async);
    let here = World::new(FlushMode::Async);
    let master = filled(&there, 200).await;
    let min = master.store.delete_oldest_segments(2).await.unwrap();
    let mut expired = master.store.expired_queues();
    assert_eq!(expired.next, [("T".to_owned(), [(1, 1)].into())].into());
    expired.next.get_mut("T").unwrap().insert(0, 5_000);

    let mut slave = here.open().await;
    slave.writer.set_following(true);
    slave.writer.begin_anew(min).await.unwrap();
    slave.writer.number_on(&expired).unwrap();
    slave.writer.append_replicated(min, &there.files("commitlog")[0].1).await.unwrap();
    assert_eq!(slave.firsts("T", 0)[0], master.firsts("T", 0)[0]);
    slave.close().await;
    let slave = here.open().await;
    assert_eq!((slave.range("T", 1), slave.report.records_read), ((1, 1), 0));
}

#[tokio::test]
async fn a_passing_want_of_descriptors_does_not_end_retention() {
    let world = World::new(FlushMode::Async);
    let mut running = filled(&world, 200).await;
    running.send("New", 0, b"x").await.unwrap();
    running.sync().await.unwrap();
    world.disk.faults.no_descriptors.store(true, Ordering::Relaxed);
    running.maintain(START + 40_000).await;
    world.disk.faults.no_descriptors.store(false, Ordering::Relaxed);
    running.maintain(START + 60_000).await;
    assert_eq!(running.store.delete_oldest_segments(2).await.unwrap(), PhysicalOffset(2 * SEGMENT));
    running.close().await;
}

/// The queue table needs the room that only retention can make.
#[tokio::test]
async fn segments_go_though_the_queue_table_finds_no_space() {
    let world = World::new(FlushMode::Async);
    let mut running = filled(&world, 3).await;
    world.disk.faults.quota_used_up.store(true, Ordering::Relaxed);
    for queue in [1, 2].into_iter().chain([0; 200]) {
        running.send("T", queue, &[0; 50]).await.unwrap();
    }
    running.sync().await.unwrap();
    running.maintain(START + 40_000).await;
    assert_eq!(running.store.delete_oldest_segments(2).await.unwrap(), PhysicalOffset(2 * SEGMENT));
    let ranges = [0, 1, 2].map(|queue| running.range("T", queue));
    drop(running);
    let running = world.open().await;
    assert_eq!([0, 1, 2].map(|queue| running.range("T", queue)), ranges);
}

#[tokio::test]
async fn queue_files_that_retention_took_are_not_missed_after_a_kill() {
    let world = World::new(FlushMode::Async);
    let running = filled(&world, 200).await;
    running.store.delete_oldest_segments(3).await.unwrap();
    drop(running);
    let report = world.open().await.report;
    assert_eq!(report.records_read, 0, "{report:?}");
}

/// On ext4 an allocation that fails has taken all free space meanwhile, and retention would see a full disk.
#[tokio::test]
async fn a_segment_that_cannot_fit_is_not_tried_with_every_send() {
    let mut world = World::new(FlushMode::Async);
    world.options.segment_size = (1 << 29) + SEGMENT;
    let mut running = world.open().await;
    running.maintain(START).await;
    assert!(!running.writer.wants_upkeep());
    assert!(running.send("T", 0, b"x").await.unwrap_err().retryable());
}

#[tokio::test]
async fn room_stays_for_copies_of_what_waits_when_no_segment_can_be_made() {
    let world = World::new(FlushMode::Async);
    let mut running = filled(&world, 200).await;
    running.store.pin(Some(PhysicalOffset(0)));
    world.disk.faults.allocations_fail.store(true, Ordering::Relaxed);
    while running.send("T", 0, b"x").await.is_ok() {}
    let left = SEGMENT - running.store.end().0 % SEGMENT;
    assert!((SEGMENT / 16..SEGMENT / 8).contains(&left), "{left} bytes are left");
    running.store.pin(None);
    running.send("T", 0, b"x").await.unwrap();
}

#[tokio::test]
async fn sends_go_on_as_soon_as_a_pass_has_made_room() {
    let world = World::new(FlushMode::Async);
    let mut running = filled(&world, 200).await;
    world.disk.faults.segments_max.store(running.store.segment_facts().unwrap().len() + 1, Ordering::Relaxed);
    let settings = RetentionSettings {
        disk_space_clean_forcibly_ratio: 70,
        disk_space_warning_level_ratio: 75,
        ..RetentionSettings::default()
    };
    let policy = RetentionPolicy::new(&settings, &mut Vec::new());
    let mut guard = DiskGuard::new(policy, world.path("commitlog"), world.path("consumequeue"));
    running.store.clean(&mut guard).await.unwrap();
    assert!(running.store.min().0 > 0);
    running.send("T", 0, b"x").await.unwrap();
}
