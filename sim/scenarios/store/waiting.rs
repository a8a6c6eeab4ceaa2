//! Retention waits for a group that has stopped, while another topic fills the disk (INV-RET-3).

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::env::Disk;
use metaq::proto::remoting::response;

use crate::checkers::Violation;
use crate::client::peer::number;
use crate::client::requests;
use crate::disk::disk_of;
use crate::kit::lone_broker::{LoneBroker, Request};
use crate::kit::promises::OWED_KEPT;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::well_known::{GROUP, STORE, TOPIC};
use crate::world::{Verdict, World};

pub const STOPPED_GROUP: Scenario = Scenario {
    name: "retention_waits",
    mark: "an unread message held the oldest segment of a filling disk",
    story: "finished messages make room, and those of a stopped group do not: sends are refused by its name, through a restart, \
            until it commits, is reset, or loses its topic, in some runs without a free block",
    draft: |d| {
        d.lan().set("cleanFileForciblyEnable", true);
        d.set("mappedFileSizeCommitLog", 16 << 10).set("cleanResourceInterval", 1_000);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const NAMED: &str = "a full disk names the group that holds it";
const GOES_ON: &str = "finished messages make room";
const CAPACITY: u64 = 500 << 10;
const BODY_BYTES: usize = 3_000;
/// Enough sends to fill the disk one and a half times.
const FLOOD: u64 = CAPACITY * 3 / 2 / BODY_BYTES as u64;
/// A deletion waits for the next fsync of the queues, which comes every 10 s.
const ROOM_WITHIN: Duration = Duration::from_secs(30);
/// After a crash, a broker doubts for two minutes a commit of messages that it has not handed out.
const COMMITS_DOUBTED: Duration = Duration::from_secs(125);
const STOPPED: &str = "stopped";
const QUIET: &str = "quiet";
const OWED: u64 = 3;

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let mut lone = LoneBroker::start(&world, &plan).await;
    let mut random = world.random("waiting");
    world.disk(lone.broker).set_capacity(CAPACITY);
    for setup in [requests::make_topic(QUIET, 1), requests::make_group(STOPPED), requests::make_group(GROUP)] {
        lone.cluster.ask(0, setup).await?;
    }
    lone.cluster.ask(0, requests::commit(STOPPED, QUIET, 0, 0)).await?;
    sends_go_on(&mut lone).await?;

    for _ in 0..OWED {
        let send = Request { topic: QUIET, queue: 0, ..Request::new(&world) };
        send_when_there_is_room(&mut lone, &send).await?.map_err(|remark| Violation::new(GOES_ON, remark))?;
    }
    for restarts in [false, true] {
        if restarts {
            lone.restart(&plan, &mut random).await?;
            world.sleep(COMMITS_DOUBTED).await;
        }
        let refusal = flood(&mut lone).await?;
        let min = number(&lone.call(requests::min_offset(QUIET, 0)).await?, "offset");
        if min != Some(0) {
            return Err(Violation::new(
                OWED_KEPT,
                format!("{STOPPED} is owed {QUIET} from offset 0, which begins at {min:?}"),
            ));
        }
        if !refusal.as_ref().is_some_and(|it| it.contains(&format!("`metaq group reset {STOPPED} {QUIET} --to end`"))) {
            return Err(Violation::new(NAMED, format!("sends end with {refusal:?}")));
        }
    }

    let ways_out = [
        requests::commit(STOPPED, QUIET, 0, OWED),
        requests::reset(STOPPED, QUIET, 0, Some(OWED), 0),
        requests::delete_topic(QUIET),
    ];
    if random.chance(500) {
        let space = disk_of(&world, lone.broker).space(Path::new(STORE)).expect("no fault");
        world.disk(lone.broker).set_capacity(space.total - space.available);
    }
    lone.cluster.ask(0, random.pick(&ways_out).clone()).await?;
    sends_go_on(&mut lone).await
}

async fn sends_go_on(lone: &mut LoneBroker) -> Verdict {
    flood(lone).await?.map_or(Ok(()), |remark| Err(Violation::new(GOES_ON, remark)))
}

/// Sends to a topic whose group finishes each message at once. Returns the remark of a refusal that lasts.
async fn flood(lone: &mut LoneBroker) -> Result<Option<String>, Violation> {
    for _ in 0..FLOOD {
        let send = Request { queue: 0, bytes: BODY_BYTES, ..Request::new(&lone.cluster.world) };
        match send_when_there_is_room(lone, &send).await? {
            Ok(offset) => drop(lone.call(requests::commit(GROUP, TOPIC, 0, offset + 1)).await?),
            Err(remark) => return Ok(Some(remark)),
        }
        lone.cluster.world.sleep(Duration::from_millis(300)).await;
    }
    Ok(None)
}

/// Returns the message's offset, or the remark of the last refusal.
async fn send_when_there_is_room(lone: &mut LoneBroker, send: &Request) -> Result<Result<u64, String>, Violation> {
    let world = lone.cluster.world.clone();
    let deadline = world.now() + ROOM_WITHIN;
    loop {
        let answer = lone.call(send.command()).await?;
        match number(&answer, "queueOffset").filter(|_| answer.code == response::SUCCESS) {
            Some(offset) => return Ok(Ok(offset)),
            None if world.now() > deadline => return Ok(Err(answer.remark.unwrap_or_default().to_string())),
            None => world.sleep(Duration::from_secs(1)).await,
        }
    }
}
