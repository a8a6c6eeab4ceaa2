//! A disk that spoils what it was given, in any file of a store that has no other copy.

use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::FutureExt;
use metaq::env::OpenMode;
use metaq::proto::message::DelayLevels;
use metaq::store::check::{CheckOptions, check_store};
use metaq::store::{Opened, open};

use super::store_crash::read_one;
use crate::checkers::Violation;
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::small_store::{KEY, append, by_key, maintain, options};
use crate::sometimes;
use crate::world::{NodeId, Verdict, World};

/// The log is all that counts.
pub const DAMAGED: Scenario = Scenario {
    name: "store_damaged",
    mark: "a store with a whole log and other damage was opened",
    story: "writes are lost or misdirected, bits rot, sectors go bad; nothing panics and no message is given for another; if the \
            log is whole, `store check` tells of what is missed, and all comes back once the other files are removed",
    draft: |_| {},
    play: |world, _| play(world).boxed_local(),
};

const MESSAGES: u64 = 40;

async fn play(world: World) -> Verdict {
    let node = world.add_node("broker");
    let mut random = world.random("damage");
    fill(&world, node, &mut random).await.map_err(|error| Violation::new("the store opens", error.to_string()))?;
    let log = contents(&world, node, is_log);
    world.power_cut(node);
    world.restart(node);
    spoil(&world, node, &mut random);
    let log_is_whole = contents(&world, node, is_log) == log;
    sometimes!(log_is_whole && world.disk(node).is_corrupt(), "a store with a whole log and other damage was opened");
    let checked = check_store(&world.env(node).disk, &options().root, &CheckOptions::new(DelayLevels::default()));
    if readable(&world, node).await? == MESSAGES || !log_is_whole {
        return Ok(());
    }
    sometimes!("damaged queues hid messages of a whole log");
    if checked.is_ok_and(|report| report.is_sound()) {
        return Err(Violation::new("damage is told of", "messages are missed in a store that its check calls sound"));
    }
    world.kill(node);
    for path in world.disk(node).paths().iter().filter(|path| !is_log(path)) {
        world.disk(node).lose_file(path).expect("it was there");
    }
    world.restart(node);
    match readable(&world, node).await? {
        MESSAGES => Ok(()),
        found => Err(Violation::new(
            "queues and log agree",
            format!("{found} of {MESSAGES} messages came back from the log"),
        )),
    }
}

/// Stores the messages and closes the store. In every other run some writes go astray meanwhile.
async fn fill(world: &World, node: NodeId, random: &mut Stream) -> anyhow::Result<()> {
    let env = world.env(node);
    let disk = world.disk(node);
    let astray = random.chance(150);
    let Opened { mut writer, mut dispatcher, .. } = open(&env, options()).await?;
    let mut tempt = || match random.below(if astray { 60 } else { 1 }) {
        1 => disk.misdirect_writes(1),
        2 => disk.lose_writes(1),
        _ => {}
    };
    for message in 0..MESSAGES {
        append(&env, &mut writer, message, 8 * message as usize, KEY).await?;
        let sync = writer.start_sync().expect("something to sync");
        writer.finish_sync(sync.await)?;
        dispatcher.drain(env.clock.now())?;
        world.sleep(Duration::from_secs(6)).await;
        tempt();
        maintain(&env, &mut writer).await;
    }
    writer.close().await?;
    disk.repair();
    Ok(())
}

/// Flips bits and spoils sectors.
fn spoil(world: &World, node: NodeId, random: &mut Stream) {
    let files = contents(world, node, |_| true);
    let disk = world.disk(node);
    // In most runs the log is spared, so that all messages have to come back.
    let spares_log = random.chance(900);
    let files: Vec<_> = files.into_iter().filter(|(path, _)| !(spares_log && is_log(path))).collect();
    for _ in 0..random.between(1, 4) {
        let (path, bytes) = random.pick(&files);
        let Some(used) = bytes.iter().rposition(|byte| *byte != 0) else { continue };
        let at = random.between(0, used as u64);
        let spoiled = match random.chance(100) {
            true => disk.fail_sector(path, at),
            false => disk.flip_bit(path, at, random.below(8) as u8),
        };
        spoiled.expect("it is there");
    }
}

/// How many messages can be read; none of a store that refuses to open.
async fn readable(world: &World, node: NodeId) -> Result<u64, Violation> {
    let env = world.env(node);
    let Ok(Opened { store, mut writer, mut dispatcher, .. }) = open(&env, options()).await else { return Ok(0) };
    let mut found = 0;
    for asked in 0..MESSAGES {
        match read_one(&store, 0, asked) {
            Ok(Some((offset, message))) if offset != message || offset < asked => {
                return Err(Violation::new(
                    "reads give what was written",
                    format!("{message} was given at {offset}, for {asked}"),
                ));
            }
            Ok(Some((offset, _))) => found += u64::from(offset == asked),
            Ok(None) | Err(_) => {}
        }
    }
    // These may fail, but have to end, and without a panic.
    let _ = (dispatcher.drain(env.clock.now()), by_key(&store), append(&env, &mut writer, MESSAGES, 8, KEY).await);
    Ok(found)
}

fn is_log(path: &Path) -> bool {
    path.starts_with(options().commit_log_dir)
}

/// The files that can be read.
fn contents(world: &World, node: NodeId, wanted: fn(&Path) -> bool) -> Vec<(PathBuf, Vec<u8>)> {
    let read = |path: PathBuf| {
        let file = world.env(node).disk.open(&path, OpenMode::Read).ok()?;
        let mut bytes = vec![0; file.len().ok()? as usize];
        file.read_at(0, &mut bytes).ok().map(|_| (path, bytes))
    };
    world.disk(node).paths().into_iter().filter(|path| wanted(path)).filter_map(read).collect()
}
