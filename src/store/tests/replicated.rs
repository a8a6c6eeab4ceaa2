//! What a slave makes of its master's records.

use futures::future::join;

use super::SEGMENT;
use super::slave::Record::{Linked, Origin, Plain};
use super::slave::Slave;
use crate::env::real::block_on;
use crate::proto::PhysicalOffset;
use crate::proto::body::ExpiredQueues;
use crate::store::Split;

#[test]
fn a_slave_appends_half_a_batch_only_where_the_rest_may_never_come() {
    block_on(async {
        let mut slave = Slave::start().await;
        let bytes = slave.encode(&[Linked("T", 0), Linked("T", 1), Linked("T", 2)]);
        let (first, rest) = bytes.split_at(bytes.len() / 3);
        assert_eq!(slave.offer(&bytes, Split::Nowhere).await.unwrap(), 0);
        let first_end = slave.end_after(first);
        assert_eq!(slave.offer(&bytes, Split::At(first_end)).await.unwrap(), first.len());
        assert_eq!(slave.offer(rest, Split::Anywhere).await.unwrap(), rest.len());
    });
}

#[test]
fn a_slave_shows_each_record_as_soon_as_its_master_has_confirmed_it() {
    block_on(async {
        let mut slave = Slave::start().await;
        slave.writer.set_confirm_limit(Some(PhysicalOffset(0)));
        slave.copy(&[Plain("T", 0), Plain("T", 1), Plain("T", 2)]).await;
        slave.writer.set_confirm_limit(Some(PhysicalOffset(slave.store.end().0 - 1)));
        assert_eq!(slave.range("T"), 0..2);
    });
}

/// Its master deletes a segment only once the dead letters that it has copied out of it are replicated.
#[test]
fn a_full_slave_takes_a_whole_batch_of_dead_letters_and_no_ordinary_message() {
    block_on(async {
        let mut slave = Slave::start().await;
        slave.store.set_disk_full(Some("the disk is full".to_owned()));
        let bytes = slave.encode(&[Linked("%DLQ%g", 0), Plain("%DLQ%g", 1), Plain("T", 0)]);
        assert!(slave.offer(&bytes, Split::Nowhere).await.is_err());
        assert_eq!([slave.range("%DLQ%g"), slave.range("T")], [0..2, 0..0]);
    });
}

#[test]
fn a_faulty_master_makes_no_queue_with_an_impossible_name_or_offset() {
    block_on(async {
        let mut slave = Slave::start().await;
        let mut expired = ExpiredQueues::default();
        expired.next.insert("a/b".to_owned(), [(0, 5)].into());
        expired.next.insert("T".to_owned(), [(0, u64::MAX)].into());
        slave.writer.number_on(&expired).unwrap();
        slave.copy(&[Plain("a/b", 0)]).await;
        assert!(slave.store.topics().is_empty());
    });
}

/// Apache's broker shows that a topic was created again only by a second record with offset 0.
#[test]
fn a_repeated_or_impossible_offset_gets_no_entry_unless_it_is_0() {
    block_on(async {
        let mut slave = Slave::start().await;
        slave.copy(&[Plain("T", 0), Plain("T", 1), Plain("T", 2)]).await;
        for (number, range) in [(1, 0..3), (1_000, 0..3), (3, 0..4), (0, 0..1)] {
            slave.copy(&[Plain("T", number)]).await;
            assert_eq!(slave.range("T"), range, "after offset {number}");
        }
    });
}

#[test]
fn the_first_record_of_a_new_topic_hides_the_old_topic_s_right_before_it() {
    block_on(async {
        let mut slave = Slave::start().await;
        slave.copy(&[Plain("T", 0), Plain("T", 1), Origin("T", 2)]).await;
        assert_eq!(slave.range("T"), 2..3);
        assert!(slave.store.take_topics_begun_anew().await.contains("T"));
    });
}

#[test]
fn a_slave_that_never_had_the_deleted_topic_keeps_the_origin_of_the_new_one() {
    block_on(async {
        let mut slave = Slave::start().await;
        slave.copy(&[Plain("U", 0), Plain("U", 1), Origin("T", 2)]).await;
        assert_eq!(slave.store.origin("T", 0), 2);
        assert!(slave.store.take_topics_begun_anew().await.is_empty(), "its copied offsets are the new topic's");
        assert_eq!(slave.restart().await.store.origin("T", 0), 2);
    });
}

#[test]
fn a_deletion_right_behind_a_queue_s_last_record_removes_the_queue() {
    block_on(async {
        let mut slave = Slave::start().await;
        slave.copy(&[Plain("T", 0)]).await;
        slave.store.delete_topic_below("T", slave.store.end()).await.unwrap();
        assert!(slave.store.topics().is_empty());
    });
}

#[test]
fn an_empty_queue_begins_behind_the_deleted_records_that_arrive_later() {
    block_on(async {
        let mut slave = Slave::start().await;
        slave.store.delete_topic_below("T", PhysicalOffset(SEGMENT)).await.unwrap();
        slave.store.queue_or_create("T", 0).unwrap();
        slave.copy(&[Plain("T", 0), Plain("T", 1)]).await;
        assert_eq!((slave.range("T"), slave.store.origin("T", 0)), (2..2, 2));
    });
}

#[test]
fn a_second_deletion_hides_the_record_for_which_a_slave_is_just_deleting_the_topic() {
    block_on(async {
        let mut slave = Slave::start().await;
        slave.copy(&[Plain("T", 0), Plain("T", 1)]).await;
        // With files, the first deletion waits for the disk after it has saved its tombstone.
        let mut slave = slave.restart().await;
        let bytes = slave.encode(&[Origin("T", 2)]);
        let deletion = slave.store.delete_topic_below("T", slave.end_after(&bytes));
        let (appended, deleted) = join(slave.writer.append_replicated(slave.store.end(), &bytes), deletion).await;
        appended.unwrap();
        deleted.unwrap();
        assert_eq!(slave.range("T"), 3..3);
    });
}
