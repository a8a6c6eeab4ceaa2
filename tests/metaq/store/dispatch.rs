//! The index follows the log.

use std::sync::atomic::Ordering;

use metaq::env::{Millis, OpenMode};
use metaq::store::checkpoint::Checkpoint;
use metaq::store::index::KeyQuery;
use metaq::store::{Dispatched, FlushMode};

use super::support::{Running, SEGMENT, START, World, message};

async fn send(running: &mut Running, topic: &str, key: &str, body: &[u8]) {
    let properties = format!("KEYS\u{1}{key}\u{2}");
    running.send_with(&message(topic, 0, body, &properties)).await.unwrap();
}

fn drain(running: &mut Running) {
    running.dispatcher.drain(Millis(START)).unwrap();
    assert_eq!(running.dispatcher.position(), running.store.confirmed());
}

/// Candidates are compared with topic and key, and each record is found once.
#[tokio::test]
async fn and_2_queries_give_what_was_asked_for() {
    let world = World::new(FlushMode::Async);
    let mut running = world.open().await;
    send(&mut running, "AaTopic", "Aa", b"a").await;
    send(&mut running, "BBTopic", "BB", b"b").await;
    send(&mut running, "T", "k k", b"k1").await;
    send(&mut running, "T", "k", b"k2").await;
    assert!(running.query("T", "k").is_empty());
    drain(&mut running);
    assert!(running.query("AaTopic", "BB").is_empty());
    assert_eq!(running.query("AaTopic", "Aa"), [b"a"]);
    assert_eq!(running.query("T", "k"), [b"k1", b"k2"]);
}

#[tokio::test]
async fn a_query_says_when_it_has_reached_its_limit_or_could_not_read_a_record() {
    let world = World::new(FlushMode::Async);
    let mut running = world.open().await;
    for body in [b"1", b"2", b"3"] {
        send(&mut running, "T", "k", body).await;
    }
    drain(&mut running);
    let answer = |max| {
        let query = KeyQuery { topic: "T", key: "k", max, begin: Millis(0), end: Millis(i64::MAX) };
        let answer = running.store.query_by_key(&query, &mut Vec::new()).unwrap();
        (answer.records, answer.is_cut)
    };
    assert_eq!([answer(64), answer(2)], [(3, false), (2, true)]);

    // Reads go to the file now, and the next one fails.
    running.store.set_memory_window(0);
    let faults = &world.disk.faults;
    faults.failing_call.store(faults.calls.load(Ordering::Relaxed) + 1, Ordering::Relaxed);
    assert_eq!(answer(64), (2, true));
}

#[tokio::test]
async fn nothing_above_the_confirmed_position_is_indexed() {
    let world = World::new(FlushMode::Sync);
    let mut running = world.open().await;
    send(&mut running, "T", "k", b"1").await;
    assert_eq!(running.dispatcher.dispatch_some(Millis(START)).unwrap(), Dispatched::CaughtUp);
    assert_eq!(running.dispatcher.position().0, 0);
    running.sync().await.unwrap();
    drain(&mut running);
    assert_eq!(running.query("T", "k"), [b"1"]);
}

#[tokio::test]
async fn dispatch_goes_on_where_it_was_after_a_clean_exit() {
    let world = World::new(FlushMode::Async);
    let mut running = world.open().await;
    send(&mut running, "T", "k", b"1").await;
    for _ in 0..50 {
        // Without keys nothing in the index tells how far it came.
        running.send_with(&message("T", 0, &[0; 100], "")).await.unwrap();
    }
    running.close().await;
    let files = world.files("index");
    let mut running = world.open().await;
    assert_eq!(running.dispatcher.behind(), 0);
    send(&mut running, "T", "k", b"2").await;
    drain(&mut running);
    assert_eq!(running.query("T", "k"), [b"1", b"2"]);
    running.close().await;
    assert_eq!(world.files("index").len(), files.len());
}

/// Apache loses keys for good here: the index is newer than the checkpoint and only partly made again.
#[tokio::test]
async fn a_missing_index_file_is_made_again_wherever_it_stood() {
    for missing in [None, Some(0), Some(1), Some(2)] {
        let mut world = World::new(FlushMode::Async);
        world.options.index_entries = 11;
        let mut running = world.open().await;
        for n in 0..25 {
            world.clock.0.store(START + i64::from(n), Ordering::Relaxed);
            send(&mut running, "T", &format!("k{n}"), &[n; 50]).await;
            running.send("T", 0, b"without a key").await.unwrap();
        }
        drain(&mut running);
        running.close().await;
        let files = world.files("index");
        assert_eq!(files.len(), 3);
        missing
            .iter()
            .for_each(|file: &usize| std::fs::remove_file(world.path("index").join(&files[*file].0)).unwrap());
        let mut running = world.open().await;
        assert_eq!(running.dispatcher.position() == running.store.confirmed(), missing.is_none(), "{missing:?}");
        let vouched = Checkpoint::decode(&std::fs::read(world.path("checkpoint")).unwrap()).index_msg_timestamp;
        assert_eq!(vouched.0, [0, START + 9, START + 19][missing.unwrap_or(2)], "only for the full files that stay");
        drain(&mut running);
        (0..25).for_each(|n| assert_eq!(running.query("T", &format!("k{n}")), [[n; 50]], "{missing:?}"));
    }
}

#[tokio::test]
async fn after_a_kill_every_key_is_found_again() {
    let world = World::new(FlushMode::Async);
    let mut running = world.open().await;
    for n in 0..100u8 {
        send(&mut running, "T", &format!("k{n}"), &[n]).await;
        running.dispatcher.drain(Millis(START + i64::from(n) * 500)).unwrap();
    }
    assert!(world.files("index").len() > 1);
    drop(running);
    let mut running = world.open().await;
    drain(&mut running);
    for n in 0..100u8 {
        assert_eq!(running.query("T", &format!("k{n}")), [[n]]);
    }
}

/// The dispatch position is below the log's minimum.
#[tokio::test]
async fn dispatch_jumps_over_what_has_expired() {
    let world = World::new(FlushMode::Async);
    let mut running = world.open().await;
    for n in 0..100u8 {
        send(&mut running, "T", &format!("k{n}"), &[n; 50]).await;
    }
    running.sync().await.unwrap();
    running.maintain(START + 20_000).await;
    running.store.delete_oldest_segments(2).await.unwrap();
    drain(&mut running);
    assert!(running.query("T", "k0").is_empty());
    assert_eq!(running.query("T", "k99").len(), 1);
    assert!(running.store.min().0 == 2 * SEGMENT);
}

#[tokio::test]
async fn keys_behind_a_damaged_record_are_found() {
    let world = World::new(FlushMode::Async);
    let mut running = world.open().await;
    for n in 0..3u8 {
        send(&mut running, "T", &format!("k{n}"), &[n]).await;
    }
    let segment = world.env().disk.open(&world.path(&format!("commitlog/{:020}", 0)), OpenMode::Write).unwrap();
    segment.write_at(running.offsets("T", 0)[1].0.0 + 4, b"rot!").unwrap();
    drain(&mut running);
    assert_eq!(running.query("T", "k2"), [[2]]);
}
