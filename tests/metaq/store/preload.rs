//! Consumers that work off a backlog.

use std::sync::atomic::Ordering;

use metaq::proto::QueueOffset;
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::store::{AppendBatch, FlushMode, ReadLimits};

use super::support::{FIRST_SEGMENT, World, message, overwrite};

/// Reads of the file fail here, so whatever is read came through the mapping.
#[tokio::test]
async fn old_records_are_loaded_ahead_of_their_reader_and_still_verified() {
    let mut world = World::new(FlushMode::Async);
    world.options.segment_size = 16 << 20;
    world.options.memory_window = 0;
    let mut running = world.open().await;
    let mut places = Vec::new();
    for n in 0..100 {
        places.push(running.send("T", 0, &[n; 100_000]).await.unwrap().physical.0);
    }
    overwrite(&world, FIRST_SEGMENT, places[61] + 500, &[0]);
    let store = &running.store;
    let queue = running.store.queue("T", 0).unwrap();
    let read = |from: u64| {
        let mut out = Vec::new();
        store.read(&queue, QueueOffset(from), &ReadLimits::new(2, 1 << 20), &mut |_: &_| true, &mut out).ok()?;
        Some(iterate(&out, BodyCrc::Verify).map(|record| record.unwrap().body()[0]).collect::<Vec<_>>())
    };

    assert_eq!(read(0), Some(vec![0, 1]));
    assert!(store.preload_job(&queue, 0..2).is_none(), "a look at a few messages loads nothing");
    assert!(read(2).is_some() && read(4).is_some());
    world.disk.faults.log_reads_fail.store(true, Ordering::SeqCst);
    assert_eq!(read(50), None);
    store.preload_job(&queue, 4..6).expect("a reader goes through the log").await;
    if !cfg!(linux_calls) {
        return assert_eq!(read(50), None, "only Linux says whether a mapping is readable, so others read the file");
    }
    assert_eq!(read(50), Some(vec![50, 51]));
    assert_eq!(read(60), Some(vec![60, 62]), "nobody gets a damaged record");
    assert_eq!(read(90), None, "it lies beyond what is loaded");
}

#[tokio::test]
async fn entries_are_loaded_at_each_step_but_not_from_the_file_in_work() {
    const STEP: u64 = 1 << 15;
    let mut world = World::new(FlushMode::Async);
    world.options.segment_size = 16 << 20;
    world.options.queue_file_size = 20 * 70_000;
    let mut running = world.open().await;
    let mut batch = AppendBatch::default();
    (0..70_001).for_each(|_| running.add(&mut batch, &message("T", 0, b"x", "")));
    running.append(&mut batch).await;
    let queue = running.store.queue("T", 0).unwrap();
    let job = |from: u64| running.store.preload_job(&queue, from..from + 32);
    assert!(job(STEP - 33).is_none() && job(STEP).is_none() && job(2 * STEP - 1).is_none());
    job(STEP - 1).expect("up to the end of the first file").await;
}
