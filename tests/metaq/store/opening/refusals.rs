//! Options and files for which a start is refused, and similar ones for which it is not.

use std::fs;
use std::time::SystemTime;

use metaq::store::{FlushMode, OpenError};

use super::folder::{Folder, SEGMENT, queue_file, segment};
use super::support::World;

const FIRST: &str = "00000000000000000000";

#[test]
fn impossible_file_sizes_are_refused() {
    for (segment_size, queue_file_size) in [(SEGMENT - 1, 160), (SEGMENT, 0), (SEGMENT, 170)] {
        let mut folder = Folder::new();
        folder.options.segment_size = segment_size;
        folder.options.queue_file_size = queue_file_size;
        assert!(matches!(folder.try_open(), Err(OpenError::Options { .. })), "{segment_size}, {queue_file_size}");
    }
}

#[test]
fn a_comma_in_the_root_does_not_make_a_list_of_folders() {
    assert!(Folder::at("/one,two").try_open().is_ok());
}

#[test]
fn a_segment_of_another_size_is_refused_by_name() {
    // The files as positions and lengths, and which of them is wrong.
    for (files, wrong) in [
        (&[(512, 1024)][..], 512),
        (&[(0, 1024), (1536, 1024)], 1536),
        (&[(0, 2048)], 0),
        (&[(0, 512), (1024, 1024)], 0),
    ] {
        let mut folder = Folder::new();
        folder.mark_crashed();
        files.iter().for_each(|(base, len)| folder.put(&format!("commitlog/{base:020}"), &vec![0; *len]));
        let refused = folder.try_open().err();
        let is_named =
            matches!(&refused, Some(OpenError::Foreign { path, .. }) if path.ends_with(format!("{wrong:020}")));
        assert!(is_named, "{files:?}: {refused:?}");
    }
}

#[test]
fn stray_files_and_folders_are_passed_over() {
    let mut folder = Folder::closed_with(1);
    for stray in ["commitlog/lost+found/1", "consumequeue/notes", "consumequeue/T/7"] {
        folder.put(stray, b"");
    }
    let running = folder.open();
    assert_eq!((running.firsts("T", 0), running.store.statistics().queues), (vec![0], 1));
}

#[test]
fn a_dledger_log_is_told_by_its_header_and_the_record_behind_it() {
    let header = [0, 0, 0, 1];
    let magic = [0xDA, 0xA3, 0x20];
    for (first, second, is_dledger) in [(header, magic, true), (header, [0; 3], false), ([0; 4], magic, false)] {
        let mut folder = Folder::new();
        folder.put("commitlog/.snapshot/1", b"");
        folder.put(&segment(0), &[0; SEGMENT as usize]);
        folder.overwrite(&segment(0), 0, &first);
        folder.overwrite(&segment(0), 52, &second);
        let refused = folder.try_open().err();
        assert_eq!(matches!(refused, Some(OpenError::Unserved { .. })), is_dledger, "{refused:?}");
    }
}

fn put(world: &World, relative: &str, bytes: &[u8]) {
    let path = world.path(relative);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, bytes).unwrap();
}

#[tokio::test]
async fn only_data_counts_as_unserved() {
    let world = World::new(FlushMode::Async);
    put(&world, "config/logs/no-database.log", &[1; 100]);
    put(&world, "kvStore/CURRENT", b"");
    put(&world, "kvStore/folder.log/a-name-that-makes-the-folder-longer-than-an-empty-log", b"");
    put(&world, "batchconsumequeue/T/0/notes", &[1; 100]);
    put(&world, &format!("batchconsumequeue/T/0/{FIRST}"), &[0; 100]);
    assert!(world.try_open().await.is_ok());
}

#[tokio::test]
async fn unserved_data_is_found_behind_a_link() {
    let world = World::new(FlushMode::Async);
    put(&world, &format!("moved/data/{FIRST}"), &[1; 100]);
    std::os::unix::fs::symlink(world.path("moved"), world.path("dledger-n0")).unwrap();
    assert!(matches!(world.try_open().await, Err(OpenError::Unserved { path, .. }) if path.ends_with("dledger-n0")));
}

#[tokio::test]
async fn a_topic_of_metaq_may_be_named_like_a_light_message_queue() {
    let world = World::new(FlushMode::Async);
    let mut running = world.open().await;
    running.send("%LMQ%one", 0, b"kept").await.unwrap();
    running.close().await;
    assert!(world.path(&queue_file("%LMQ%one/0", 0)).exists());
    // After a crash the queue's file is newer than the table.
    fs::File::open(world.path("queueTable")).unwrap().set_modified(SystemTime::UNIX_EPOCH).unwrap();
    assert_eq!(world.open().await.bodies("%LMQ%one", 0), [b"kept"]);
}
