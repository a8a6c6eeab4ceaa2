//! The key index after a start.

use std::sync::Arc;
use std::time::Duration;

use metaq::env::{BoxFuture, Clock, Millis};

use super::folder::{Folder, segment, send};
use super::support::{Running, START, message};
use crate::mem_disk::now;

fn send_with_key(running: &mut Running, key: &str) {
    now(running.send_with(&message("T", 0, key.as_bytes(), &format!("KEYS\u{1}{key}\u{2}")))).unwrap();
}

fn is_found(running: &mut Running, key: &str) -> bool {
    running.dispatcher.drain(Millis(START)).unwrap();
    running.query("T", key) == [key.as_bytes()]
}

/// A closed store with one message, which has the key `first`, and the path of its index file.
fn indexed(folder: Folder) -> (Folder, String) {
    let mut running = folder.open();
    send_with_key(&mut running, "first");
    now(running.close());
    let file = folder.files("index").into_keys().next().unwrap();
    (folder, file.to_str().unwrap().to_owned())
}

#[test]
fn a_damaged_index_file_is_made_again_also_if_that_start_is_killed() {
    let (closed, file) = indexed(Folder::new());
    for kills in 0..2 {
        let mut folder = closed.copy();
        folder.put(&file, b"damaged");
        (0..kills).for_each(|_| drop(folder.open()));
        assert!(is_found(&mut folder.open(), "first"), "{kills} kills");
    }
}

#[test]
fn a_lost_index_of_only_the_first_record_is_made_again() {
    let folder = Folder::new();
    let mut running = folder.open();
    send_with_key(&mut running, "first");
    assert!(is_found(&mut running, "first"));
    now(running.close());
    let mut lost = folder.copy();
    lost.remove("index");
    assert!(is_found(&mut lost.open(), "first"));
    let store = folder.open().store;
    assert_eq!(store.dispatched(), store.end(), "a whole index is not made again");
}

#[test]
fn an_index_that_is_off_stays_until_a_crash() {
    let (mut folder, file) = indexed(Folder::new());
    folder.options.index_enabled = false;
    for stays in [true, false, false] {
        folder.open();
        assert_eq!(folder.exists(&file), stays);
    }
}

#[test]
fn index_files_are_named_by_local_time() {
    struct Beijing;
    impl Clock for Beijing {
        fn now(&self) -> Millis {
            Millis(START)
        }
        fn monotonic(&self) -> Duration {
            Duration::ZERO
        }
        fn sleep(&self, _: Duration) -> BoxFuture<'static, ()> {
            Box::pin(async {})
        }
        fn local_offset_seconds(&self) -> i32 {
            8 * 3600
        }
    }
    let mut folder = Folder::new();
    folder.env.clock = Arc::new(Beijing);
    let (_, file) = indexed(folder);
    assert!(file.ends_with("20231115061320000"), "{file} was made on 2023-11-14 at 22:13:20 UTC");
}

#[test]
fn messages_of_fetched_segments_are_in_their_queues_and_in_the_index() {
    let mut folder = Folder::new();
    let mut running = folder.open();
    send(&mut running, "U", 0, 0..20);
    send_with_key(&mut running, "lost");
    send(&mut running, "U", 0, 20..30);
    send_with_key(&mut running, "kept");
    now(running.close());
    let lost = [0, 1, 2].map(|number| (number, folder.get(&segment(number))));
    lost.iter().for_each(|(number, _)| folder.remove(&segment(*number)));
    folder.remove("index");
    now(folder.open().close());

    for (number, bytes) in lost {
        folder.put(&segment(number), &bytes);
        folder.move_to_fetched(number);
    }
    let mut running = folder.open();
    assert_eq!(running.firsts("U", 0), Vec::from_iter(0..30));
    assert!(is_found(&mut running, "lost") && is_found(&mut running, "kept"));
}
