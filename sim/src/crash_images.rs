//! Tests recovery exhaustively: for short sequences of store operations, on every disk image that a power cut can
//! leave.

use std::cell::Cell;
use std::future::{Future, poll_fn};
use std::path::Path;
use std::pin::pin;
use std::task::Poll;
use std::time::Duration;

use metaq::files::config_file::ConfigFile;
use metaq::proto::PhysicalOffset;
use metaq::store::{Opened, open};

use crate::disk::{Choose, Odometer};
use crate::payload::properties_of;
use crate::scenarios::store::store_crash::{TOPIC, read_one};
use crate::small_store::{KEY, append, by_key, maintain, options};
use crate::testing::simulate;
use crate::world::{NodeId, World};

/// The limit of disk images per test. If a test exceeds it, shorten its sequence of steps.
const IMAGES_MAX: usize = 3_000;

#[derive(Clone, Copy, Debug)]
enum Step {
    /// Appends a message whose body has this many bytes.
    Append(usize),
    /// Appends a message with a body of 8 bytes and this many bytes of properties.
    Properties(usize),
    /// Fsyncs the log, which acknowledges all messages so far.
    Sync,
    /// Writes queue entries to their files.
    Upkeep,
    /// Makes all writes so far durable.
    Settle,
    /// Writes index entries.
    Index,
    /// Waits until the checkpoint and the queue table (the saved offset range of each queue) are due to be saved, and
    /// saves them.
    Table,
    /// Closes the store. This must be the last step.
    Close,
    /// Replicates a message with a body of this many bytes from a master.
    Follow(usize),
    /// Deletes this many of the oldest segments.
    Expire(usize),
    /// Truncates the log to this many messages.
    Truncate(u64),
    /// Kills the process and recovers.
    Reopen,
    /// From this step on, the power may also be cut wherever a step waits for the disk.
    Anytime,
}
use Step::{Anytime, Append, Close, Expire, Follow, Index, Properties, Reopen, Settle, Sync, Table, Truncate, Upkeep};

/// The bounds on the messages that recovery may find, given the steps so far.
#[derive(Default)]
struct Promised {
    /// The number of messages appended. Recovery cannot find more.
    appended: Cell<u64>,
    /// The number of messages acknowledged. Recovery must find all of them, except expired ones.
    acknowledged: Cell<u64>,
    /// The first message that cannot have expired.
    first_unexpired: Cell<u64>,
    anytime: Cell<bool>,
}

async fn carry_out(world: &World, node: NodeId, steps: &[Step], promised: &Promised) {
    let Promised { appended, acknowledged, first_unexpired, anytime } = promised;
    let mut env = world.env(node);
    let mut opened = open(&env, options()).await.unwrap();
    let mut master = None;
    let mut ends = Vec::new();
    let next = || appended.replace(appended.get() + 1);
    for step in steps {
        let Opened { writer, dispatcher, store, .. } = &mut opened;
        match *step {
            Append(len) => ends.push(append(&env, writer, next(), len, KEY).await.unwrap().end),
            Properties(len) => {
                let properties = properties_of(appended.get(), len) + KEY;
                ends.push(append(&env, writer, next(), 8, &properties).await.unwrap().end);
            }
            Follow(len) => {
                let bytes = from_master(world, &mut master, next(), len).await;
                writer.set_following(true);
                assert_eq!(writer.append_replicated(writer.end(), &bytes).await.unwrap(), bytes.len());
            }
            Sync => {
                let sync = writer.start_sync().expect("something to sync");
                writer.finish_sync(sync.await).unwrap();
                acknowledged.set(appended.get());
            }
            Upkeep => maintain(&env, writer).await,
            Settle => world.disk(node).settle(),
            Index => {
                dispatcher.drain(env.clock.now()).unwrap();
                // Index entries are buffered for a second before they are written to the file.
                world.sleep(Duration::from_millis(1_100)).await;
                dispatcher.drain(env.clock.now()).unwrap();
            }
            Table => {
                world.sleep(Duration::from_secs(11)).await;
                maintain(&env, writer).await;
                maintain(&env, writer).await;
            }
            Expire(count) => {
                let min = PhysicalOffset(count as u64 * options().segment_size);
                first_unexpired.set(ends.partition_point(|end| *end <= min) as u64);
                assert_eq!(store.delete_oldest_segments(count).await.unwrap(), min);
            }
            Truncate(left) => {
                acknowledged.set(left);
                ends.truncate(left as usize);
                writer.unconfirm(ends[ends.len() - 1]).unwrap();
                writer.truncate(ends[ends.len() - 1]).await.unwrap();
                appended.set(left);
            }
            Reopen => {
                world.kill(node);
                world.restart(node);
                env = world.env(node);
                opened = open(&env, options()).await.unwrap();
                acknowledged.set(appended.get());
            }
            Anytime => anytime.set(true),
            Close => {
                opened.writer.close().await.unwrap();
                return acknowledged.set(appended.get());
            }
        }
    }
}

/// Appends a message to a master's store on another machine, and returns the new bytes of its log.
async fn from_master(world: &World, master: &mut Option<Opened>, message: u64, len: usize) -> Vec<u8> {
    let env = world.env(world.find("master").unwrap_or_else(|| world.add_node("master")));
    if master.is_none() {
        *master = open(&env, options()).await.ok();
    }
    let Opened { writer, store, .. } = master.as_mut().unwrap();
    let from = writer.end().0;
    let mut bytes = Vec::new();
    append(&env, writer, message, len, KEY).await.unwrap();
    // Copy byte by byte, since the range may cross the end of a segment.
    (from..writer.end().0).for_each(|at| assert!(store.transfer(PhysicalOffset(at), 1, &mut bytes).unwrap()));
    bytes
}

/// Carries the steps out and cuts the power.
async fn run(world: &World, node: NodeId, steps: &[Step], promised: &Promised, odometer: &mut Odometer) {
    let mut steps = pin!(carry_out(world, node, steps, promised));
    poll_fn(|cx| match steps.as_mut().poll(cx) {
        Poll::Pending if promised.anytime.get() && odometer.choose(2) == 0 => Poll::Ready(()),
        polled => polled,
    })
    .await;
    world.power_cut_by(node, odometer);
    world.restart(node);
}

/// Recovers the store and checks it: it has all acknowledged messages, any later ones follow without a gap, the index
/// finds exactly these, and another append succeeds.
async fn check(world: &World, node: NodeId, promised: &Promised) {
    let env = world.env(node);
    let Opened { store, mut writer, mut dispatcher, .. } = open(&env, options()).await.unwrap();
    let first = store.queue(TOPIC, 0).map_or(0, |queue| queue.min().0);
    assert!(first <= promised.first_unexpired.get(), "the queue begins at {first}");
    let mut next = first;
    while let Some((offset, message)) = read_one(&store, 0, next).unwrap() {
        assert_eq!((offset, message), (next, next), "a gap or a message in a foreign place");
        next += 1;
    }
    let allowed = promised.acknowledged.get()..=promised.appended.get();
    assert!(allowed.contains(&next), "{next} messages, and not {allowed:?}");
    dispatcher.drain(env.clock.now()).unwrap();
    assert_eq!(by_key(&store).unwrap(), Vec::from_iter(first..next), "found by their key");
    assert_eq!(append(&env, &mut writer, next, 8, KEY).await.unwrap().queue_offset.0, next);
}

/// Checks recovery on every disk image that a power cut after `steps` can leave, and returns the number of images.
fn images(steps: &[Step]) -> usize {
    let mut odometer = Odometer::default();
    for count in 1.. {
        assert!(count <= IMAGES_MAX, "too many images of {steps:?}");
        let choices = &mut odometer;
        simulate(1, |world| async move {
            let node = world.add_node("broker");
            let promised = Promised::default();
            run(&world, node, steps, &promised, choices).await;
            check(&world, node, &promised).await;
        });
        if !odometer.advance() {
            return count;
        }
    }
    unreachable!("the loop counts for ever")
}

#[test]
fn unsynced_messages_come_whole_and_in_a_row_or_not_at_all() {
    let sizes = [8, 150, 60, 200, 8, 100, 8, 100, 40].map(Append);
    assert!(images(&[&[Append(8), Sync, Settle], &sizes[..]].concat()) >= 200);
}

/// A record's checksum does not cover its properties, so torn properties need a test of their own.
#[test]
fn properties_come_whole_or_not_at_all() {
    let sizes = [Properties(400), Properties(330), Append(8), Properties(390), Properties(100), Append(100)];
    assert!(images(&[&[Append(8), Sync, Settle], &sizes[..]].concat()) >= 50);
    // Here one record has two sectors that contain only properties.
    let alone = [Append(8), Settle, Properties(1_100), Append(8)];
    assert!(images(&alone) >= 8);
}

#[test]
fn a_synced_message_survives_whatever_happens_behind_it() {
    let behind = [265, 8, 8, 8, 393, 8].map(Append);
    assert!(images(&[&[Append(286), Settle, Append(8), Sync], &behind[..]].concat()) >= 90);
}

#[test]
fn a_new_segment_is_there_before_its_first_message_counts() {
    let behind = [370, 240, 8, 340, 8].map(Append);
    assert!(images(&[&[Append(370), Append(370), Sync, Settle], &behind[..]].concat()) >= 100);
    assert!(images(&[&[Append(370), Append(370), Settle, Append(370), Sync], &behind[..]].concat()) >= 100);
}

#[test]
fn queue_files_land_in_any_way() {
    assert!(images(&[Append(8), Append(8), Sync, Settle, Upkeep, Append(8), Upkeep]) >= 26);
    let twice = [Append(8), Upkeep, Settle, Append(8), Sync, Upkeep, Append(8), Append(8), Append(100), Upkeep];
    assert!(images(&twice) >= 9);
}

#[test]
fn an_index_lands_in_any_way() {
    assert!(images(&[Append(8), Append(8), Sync, Upkeep, Settle, Append(8), Sync, Index]) >= 2);
    assert!(images(&[Append(8), Sync, Index, Settle, Append(8), Sync, Index, Append(8)]) >= 2);
}

#[test]
fn a_queue_table_vouches_for_nothing_that_can_be_lost() {
    let before = [Append(8), Append(8), Sync, Settle, Append(8), Sync];
    assert!(images(&[&before[..], &[Table, Append(8), Append(200)]].concat()) >= 4);
    assert!(images(&[&before[..], &[Table, Append(8), Sync, Upkeep, Append(8)]].concat()) >= 4);
}

#[test]
fn a_closed_store_has_nothing_to_lose() {
    assert!(images(&[Append(8), Append(400), Sync, Append(8), Upkeep, Append(8), Close]) >= 1);
}

#[test]
fn a_new_segment_a_queue_table_and_a_close_may_be_cut_short() {
    for last in [Append(1_000), Table, Close] {
        assert!(images(&[Append(8), Upkeep, Append(1_000), Sync, Settle, Anytime, last]) >= 8, "{last:?}");
    }
}

#[test]
fn a_recovery_may_be_cut_short() {
    assert!(images(&[Append(8), Sync, Table, Settle, Append(8), Sync, Append(400), Anytime, Reopen]) >= 20);
}

#[test]
fn retention_may_be_cut_short() {
    assert!(images(&[&[Append(250); 12][..], &[Sync, Table, Settle, Anytime, Expire(2)]].concat()) >= 4);
}

#[test]
fn what_was_cut_off_a_log_does_not_come_back() {
    assert!(
        images(&[&[Append(250); 12][..], &[Sync, Table, Settle, Anytime, Truncate(3), Append(250)]].concat()) >= 20
    );
}

#[test]
fn a_slave_has_what_it_synced() {
    assert!(images(&[Follow(900), Sync, Settle, Follow(400), Follow(600), Follow(8)]) >= 20);
}

/// After a power cut at any moment of a save, a config file holds a complete version. Once the save has returned, that
/// is the new version.
#[test]
fn config_files_are_complete_at_every_moment() {
    const PATH: &str = "/data/topics.json";
    let parse = |bytes: &[u8]| match bytes {
        [b'v', version, rest @ ..] if rest.len() == 3_000 => Ok(*version),
        _ => Err("incomplete"),
    };
    let version = |number: u8| [&[b'v', number][..], &[number; 3_000]].concat();
    let mut images = 0;
    for moment in 0..40 {
        let mut odometer = Odometer::default();
        loop {
            let choices = &mut odometer;
            simulate(1, |world| async move {
                let node = world.add_node("broker");
                let saved = Cell::new(1);
                let env = world.env(node);
                env.disk.create_dir_all(Path::new("/data")).unwrap();
                let (mut file, _) = ConfigFile::open(env.disk.clone(), PATH.into(), 10_000, parse).unwrap();
                file.save(&version(1)).await.unwrap();
                world.disk(node).settle();
                let saving = async {
                    for number in 2..=4 {
                        file.save(&version(number)).await.unwrap();
                        saved.set(number);
                    }
                };
                let stop = world.sleep(Duration::from_micros(moment * 40));
                futures::future::select(pin!(saving), stop).await;
                world.power_cut_by(node, choices);
                world.restart(node);
                let disk = world.env(node).disk;
                let (_, loaded) = ConfigFile::open(disk, PATH.into(), 10_000, parse).unwrap();
                let there = loaded.into_value().expect("some version");
                assert!((saved.get()..=saved.get() + 1).contains(&there), "{there}, saved {}", saved.get());
            });
            images += 1;
            if !odometer.advance() {
                break;
            }
        }
    }
    assert!(images >= 100, "{images}");
}
