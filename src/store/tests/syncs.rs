//! What the log writer concludes from an fsync.

use super::SEGMENT;
use super::slave::Record::Plain;
use super::slave::Slave;
use crate::env::real::block_on;
use crate::proto::message::encode::blank;
use crate::store::Split;

/// A truncation waits for this. An fsync that outlasted it would vouch for the records that are written there next.
#[test]
fn the_writer_is_syncing_until_its_last_fsync_has_finished() {
    block_on(async {
        let mut slave = Slave::start().await;
        slave.copy(&[Plain("T", 0)]).await;
        let first = slave.writer.start_sync().unwrap();
        slave.copy(&[Plain("T", 1)]).await;
        let second = slave.writer.start_sync().unwrap();
        for (sync, is_syncing) in [(first, true), (second, false)] {
            slave.writer.finish_sync(sync.await).unwrap();
            assert_eq!(slave.writer.is_syncing(), is_syncing);
        }
    });
}

#[test]
fn a_segment_gives_up_its_descriptor_with_the_fsync_that_covers_its_end() {
    block_on(async {
        let mut slave = Slave::start().await;
        let record = slave.encode(&[Plain("T", 0)]);
        let left = SEGMENT as usize - record.len();
        let mut end_marker = blank(left as u32).to_vec();
        end_marker.resize(left, 0);
        for (bytes, is_pinned) in [(record, true), (end_marker, false)] {
            slave.offer(&bytes, Split::Nowhere).await.unwrap();
            let done = slave.writer.start_sync().unwrap().await;
            slave.writer.finish_sync(done).unwrap();
            assert_eq!(slave.store.log.segments().first().unwrap().is_pinned(), is_pinned);
        }
    });
}
