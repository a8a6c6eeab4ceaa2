//! How the log writer treats a disk that copies blocks, or fails.

use std::sync::atomic::Ordering;

use metaq::proto::PhysicalOffset;
use metaq::store::{FlushMode, ReplicateError};

use super::support::{FIRST_SEGMENT, World};

/// They would use up the segment's preallocated space, so that a full disk fails the write of a record.
#[tokio::test]
async fn a_copy_on_write_disk_gets_no_zeros_ahead_of_the_records() {
    for is_copy_on_write in [false, true] {
        let world = World::new(FlushMode::Sync);
        world.disk.faults.shows_copy_on_write.store(is_copy_on_write, Ordering::Relaxed);
        world.open().await.send("T", 0, b"body").await.unwrap();
        assert_eq!(world.disk.faults.made_log_pages.load(Ordering::Relaxed), !is_copy_on_write);
    }
}

#[tokio::test]
async fn a_slave_reports_a_record_that_it_could_not_write() {
    let (there, here) = (World::new(FlushMode::Sync), World::new(FlushMode::Sync));
    let end = there.open().await.send("T", 0, b"body").await.unwrap().end;
    let log = std::fs::read(there.path(FIRST_SEGMENT)).unwrap();
    let mut slave = here.open().await;
    slave.writer.set_following(true);
    here.disk.faults.no_free_blocks.store(true, Ordering::Relaxed);
    let appended = slave.writer.append_replicated(PhysicalOffset(0), &log[..end.0 as usize]).await;
    assert!(matches!(appended, Err(ReplicateError::Store(_))), "{appended:?}");
    assert_eq!(slave.store.end().0, 0);
}
