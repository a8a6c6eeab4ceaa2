//! A topic that is created again continues at the ends of its deleted queues, at a master and at its slaves.

use std::io::ErrorKind::TimedOut;
use std::path::Path;
use std::sync::atomic::Ordering;

use metaq::proto::PhysicalOffset;
use metaq::store::FlushMode;

use super::check::check;
use super::deleted::{after_deletion, send};
use super::folder::Folder;
use super::support::{FIRST_SEGMENT, Running, START, World, overwrite};
use crate::mem_disk::{MemDisk, Op, now};

/// Copies the master's log, from the slave's end up to `end`.
async fn copy(master: &World, slave: &mut Running, end: PhysicalOffset) {
    let from = slave.store.end();
    let log = Vec::from_iter(master.files("commitlog").into_iter().flat_map(|(_, segment)| segment));
    slave.writer.set_following(true);
    slave.writer.append_replicated(from, &log[from.0 as usize..end.0 as usize]).await.unwrap();
}

#[tokio::test]
async fn the_ends_outlast_the_deleted_messages_and_a_restart() {
    for is_closed in [true, false] {
        let world = World::new(FlushMode::Async);
        let mut running = after_deletion(&world).await;
        send(&mut running, "other", 0, 30..90).await;
        running.sync().await.unwrap();
        running.maintain(START + 20_000).await;
        assert!(running.store.delete_oldest_segments(1).await.unwrap() > PhysicalOffset(0));
        if is_closed {
            running.close().await;
        } else {
            drop(running);
        }
        let mut running = world.open().await;
        assert_eq!([0, 1, 2].map(|id| running.range("T", id)), [(10, 10), (5, 5), (0, 0)]);
        assert_eq!(running.store.topics(), ["other".into()], "a look at a deleted queue does not bring its topic back");
        send(&mut running, "T", 1, 40..42).await;
        assert_eq!((running.range("T", 1), running.firsts("T", 1)), ((5, 7), vec![40, 41]));
    }
}

#[tokio::test]
async fn a_slave_that_joins_after_the_deleted_messages_have_expired_learns_the_ends() {
    let (there, here) = (World::new(FlushMode::Async), World::new(FlushMode::Async));
    let mut master = after_deletion(&there).await;
    send(&mut master, "other", 0, 30..90).await;
    master.sync().await.unwrap();
    master.maintain(START + 20_000).await;
    let min = master.store.delete_oldest_segments(1).await.unwrap();

    let mut slave = here.open().await;
    slave.writer.set_following(true);
    slave.writer.begin_anew(min).await.unwrap();
    slave.writer.number_on(&master.store.expired_queues()).unwrap();
    slave.writer.append_replicated(min, &there.files("commitlog")[0].1).await.unwrap();
    slave.close().await;
    let slave = here.open().await;
    assert_eq!([0, 1].map(|id| slave.range("T", id)), [(10, 10), (5, 5)]);
    assert_eq!(slave.store.topics(), ["other".into()]);
}

#[tokio::test]
async fn a_queue_whose_new_messages_a_power_cut_takes_begins_at_the_old_end_again() {
    let world = World::new(FlushMode::Async);
    let mut running = after_deletion(&world).await;
    running.sync().await.unwrap();
    running.maintain(START + 20_000).await;
    let synced = running.store.end().0;
    send(&mut running, "T", 0, 30..31).await;
    running.maintain(START + 22_000).await;
    let end = running.store.end().0;
    drop(running);
    overwrite(&world, FIRST_SEGMENT, synced, &vec![0; (end - synced) as usize]);
    let mut running = world.open().await;
    send(&mut running, "T", 0, 40..41).await;
    assert_eq!((running.range("T", 0), running.firsts("T", 0)), ((10, 11), vec![40]));
    running.close().await;
    assert!(check(&world).is_sound());
}

#[tokio::test]
async fn a_slave_shows_only_the_new_messages_whenever_it_learns_of_the_deletion() {
    let there = World::new(FlushMode::Async);
    let mut master = there.open().await;
    send(&mut master, "T", 0, 0..4).await;
    let early = master.store.end();
    send(&mut master, "T", 0, 4..10).await;
    send(&mut master, "T", 1, 10..15).await;
    master.store.delete_topic("T").await.unwrap();
    let deleted_at = master.store.end();
    send(&mut master, "T", 0, 30..33).await;

    for learns_at in [PhysicalOffset(0), early, deleted_at, master.store.end()] {
        let here = World::new(FlushMode::Async);
        let mut slave = here.open().await;
        copy(&there, &mut slave, learns_at).await;
        slave.store.delete_topic_below("T", deleted_at).await.unwrap();
        copy(&there, &mut slave, master.store.end()).await;
        for restart in ["none", "a kill", "a stop"] {
            let shown = ([0, 1].map(|id| slave.range("T", id)), slave.firsts("T", 0));
            assert_eq!(shown, ([(10, 13), (5, 5)], vec![30, 31, 32]), "at {learns_at:?}, after {restart}");
            if restart == "none" {
                drop(slave);
            } else {
                slave.close().await;
            }
            slave = here.open().await;
        }
    }
}

#[tokio::test]
async fn a_slave_knows_of_a_deletion_from_the_log_and_hides_what_a_crash_brings_back() {
    let (there, here) = (World::new(FlushMode::Async), World::new(FlushMode::Async));
    let mut master = after_deletion(&there).await;
    let deleted_at = master.store.end();
    send(&mut master, "T", 0, 30..33).await;
    let mut slave = here.open().await;
    copy(&there, &mut slave, master.store.end()).await;
    assert_eq!(slave.firsts("T", 0), [30, 31, 32]);

    drop(slave);
    std::fs::remove_file(here.path("deletedTopics")).unwrap();
    let mut slave = here.open().await;
    assert_eq!(slave.range("T", 0), (0, 13));
    slave.sync().await.unwrap();
    slave.maintain(START + 20_000).await;
    slave.store.delete_topic_below("T", deleted_at).await.unwrap();
    assert_eq!(slave.firsts("T", 0), [30, 31, 32]);
    drop(slave);
    assert_eq!(here.open().await.firsts("T", 0), [30, 31, 32]);
}

#[tokio::test]
async fn a_deletion_fails_if_it_cannot_read_which_messages_to_hide() {
    let world = World::new(FlushMode::Async);
    let mut running = world.open().await;
    send(&mut running, "T", 0, 0..3).await;
    let deleted_at = running.offsets("T", 0)[2].0;
    running.close().await;
    let running = world.open().await;
    let faults = &world.disk.faults;
    faults.failing_call.store(faults.calls.load(Ordering::Relaxed) + 1, Ordering::Relaxed);
    running.store.delete_topic_below("T", deleted_at).await.unwrap_err();
    running.store.delete_topic_below("T", deleted_at).await.unwrap();
    assert_eq!(running.firsts("T", 0), [2]);
}

#[test]
fn a_start_hides_deleted_messages_or_fails() {
    let folder = Folder::new().log(0..6).closed();
    now(folder.open().store.delete_topic_below("T", PhysicalOffset(folder.at(3)))).unwrap();
    folder.opens_with(3..6, "xxxo oo..").whichever_call_fails();
}

#[tokio::test]
async fn a_truncation_below_an_end_empties_its_queue_and_no_other_or_fails() {
    let is_of_queue = |path: &Path| path.parent().is_some_and(|folder| folder.ends_with("T/0"));
    for can_remove in [true, false] {
        let disk = MemDisk::new();
        let world = World::on(disk.door(), tempfile::tempdir().unwrap(), FlushMode::Async);
        let mut running = world.open().await;
        running.writer.set_confirm_limit(Some(PhysicalOffset(0)));
        send(&mut running, "other", 0, 20..21).await;
        send(&mut running, "T", 0, 0..2).await;
        let common = running.store.end();
        send(&mut running, "T", 0, 2..3).await;
        let deleted_at = running.store.end();
        send(&mut running, "T", 0, 30..31).await;
        running.store.delete_topic_below("T", deleted_at).await.unwrap();
        running.maintain(START).await;

        disk.refuse(move |op| {
            matches!(op, Op::Remove { path } if !can_remove && is_of_queue(path)).then_some(TimedOut)
        });
        assert_eq!(running.writer.truncate(common).await.is_ok(), can_remove);
        if can_remove {
            running.writer.set_confirm_limit(None);
            assert_eq!([running.range("T", 0), running.range("other", 0)], [(0, 0), (0, 1)]);
            assert!(!disk.files().iter().any(|path| is_of_queue(path)));
        }
    }
}

/// A former master has deleted the topic and created it again, and its successor lacks the old topic's last message.
#[tokio::test]
async fn an_end_that_a_truncation_takes_leaves_out_no_record_of_the_next_master() {
    let (there, here) = (World::new(FlushMode::Async), World::new(FlushMode::Async));
    let mut master = there.open().await;
    send(&mut master, "T", 0, 0..3).await;
    let common = master.store.end();
    let mut former = here.open().await;
    copy(&there, &mut former, common).await;
    former.writer.set_following(false);
    send(&mut former, "T", 0, 3..6).await;
    former.store.delete_topic("T").await.unwrap();
    send(&mut former, "T", 0, 30..33).await;
    former.close().await;

    let mut former = here.open().await;
    former.writer.unconfirm(common).unwrap();
    former.writer.truncate(common).await.unwrap();
    send(&mut master, "T", 0, 50..52).await;
    copy(&there, &mut former, master.store.end()).await;
    former.close().await;
    assert_eq!(here.open().await.firsts("T", 0), [50, 51]);
}

/// Apache's broker and release 0.7.0 begin such a topic at 0.
#[tokio::test]
async fn a_slave_follows_a_master_that_begins_at_0_again() {
    let (there, here) = (World::new(FlushMode::Async), World::new(FlushMode::Async));
    let master = after_deletion(&there).await;
    let deleted_at = master.store.end();
    master.close().await;
    let mut slave = here.open().await;
    copy(&there, &mut slave, deleted_at).await;
    slave.store.delete_topic_below("T", deleted_at).await.unwrap();
    std::fs::remove_file(there.path("deletedQueues")).unwrap();
    let mut master = there.open().await;
    send(&mut master, "T", 0, 30..33).await;
    assert_eq!(master.range("T", 0), (0, 3));

    copy(&there, &mut slave, master.store.end()).await;
    assert_eq!((slave.range("T", 0), slave.firsts("T", 0)), ((0, 3), vec![30, 31, 32]));
    drop(slave);
    assert_eq!(here.open().await.firsts("T", 0), [30, 31, 32]);
}

#[tokio::test]
async fn the_file_of_version_11_opens() {
    let world = World::new(FlushMode::Async);
    let mut running = world.open().await;
    send(&mut running, "other", 0, 0..60).await;
    running.close().await;
    let released = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/11/deletedQueues");
    std::fs::copy(released, world.path("deletedQueues")).unwrap();
    let running = world.open().await;
    assert_eq!([0, 1].map(|id| running.range("T", id)), [(10, 10), (5, 5)]);
}
