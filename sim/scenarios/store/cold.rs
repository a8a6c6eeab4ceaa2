//! Data that is not in the page cache: only the request that wants it waits for the device.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{Either, join, select};
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};
use metaq::proto::message::{ids, sys_flag};
use metaq::proto::remoting::{Command, request, response};

use crate::checkers::Violation;
use crate::client::peer::{Peer, Pulled, pull_one};
use crate::client::requests::{self, Pull, SendMessage};
use crate::faults::{DiskFault, Fault, Limit, ProcessFault};
use crate::kit::exact::{at_step, choices};
use crate::kit::transactions::halves::{half, prepared};
use crate::payload::body_of;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::{self, Stage};
use crate::trace::What;
use crate::well_known::{GROUP, TOPIC};
use crate::world::{Verdict, World};

/// Every reader of the store meets cold pages, and all other promises hold meanwhile.
pub const CACHE: Scenario = Scenario {
    name: "cold_cache",
    mark: "a page was read from the device",
    story: "brokers lose their page cache again and again under consumers, delayed and timed messages; no thread that \
            serves connections waits for the device",
    draft: |d| {
        d.slaves(0..=1).flush(&[SyncFlush, AsyncFlush]).consumer(GROUP, 200).producers(1..=2, 50..=100, &[300]);
        d.delayed(200).timed(200, 1_000..=20_000).faults(4..=8, &["cold_cache"]);
    },
    play: |world, plan| {
        async move {
            stage::play(world.clone(), plan).await?;
            never_blocked(&world)
        }
        .boxed_local()
    },
};

/// A backlog slows nobody else down.
pub const NEIGHBOURS: Scenario = Scenario {
    name: "cold_neighbours",
    mark: "warm requests were served beside cold ones",
    story: "on a very slow device clients read a backlog, query, commit, delete and expire, and a slave catches up; a \
            producer and its consumer notice nothing",
    draft: |d| {
        d.usual().lan().slaves(1..=1).flush(&[AsyncFlush]).set("mappedFileSizeCommitLog", 256 << 10);
        d.draw("accessMessageInMemoryMaxRatio", &[40, 0]).draw("mappedFileSizeConsumeQueue", &[1_280, 10_240]);
        let machine = d.plan().roster().slaves[0].clone();
        let for_us = (SETTLED + READ).as_micros() as u64;
        d.push(0, at_step(FILL, 1), Fault::Process(ProcessFault::Pause { machine, for_us }));
        for nth in 1..=EVICTIONS {
            let cold = Limit { machine: "broker-0".to_owned(), amount: READ.as_micros() as u64, for_us: 30_000_000 };
            d.push(0, at_step(EVICT, nth), Fault::Disk(DiskFault::ColdCache(cold)));
        }
    },
    play: |world, plan| neighbours(world, plan).boxed_local(),
};

/// Only `cold_cache` and `cold_neighbours` check this and the next promise. No broker restarts in them.
pub(crate) const NEVER_BLOCKED: &str = "no thread that serves connections waits for the device";
pub(crate) const WARM_WAITS: &str = "a warm request waits for no cold read";
/// Only `cold_neighbours` checks this and the next promise.
pub(crate) const SIDE_BY_SIDE: &str = "the reads of one pull run side by side";
pub(crate) const SHARED: &str = "connections share the device fairly";
const SERVED: &str = "cold requests are served";

const FILL: &str = "fill";
const EVICT: &str = "evict";
const EVICTIONS: u32 = 12;
/// What one read from the device takes: far more than anything else here.
const READ: Duration = Duration::from_millis(400);
/// By then the backlog is synced, and its queue entries have left the broker's memory.
const SETTLED: Duration = Duration::from_secs(25);
const BACKLOG: u64 = 200;
/// One message in so many goes to queue 0, far from the one before; the others go to queue 1.
const SPARSE: u64 = 6;
const WARM_QUEUE: u32 = 2;

fn never_blocked(world: &World) -> Verdict {
    world.nodes_by_name().into_iter().try_for_each(|(name, node)| match world.disk(node).blocked().first() {
        Some(blocked) => {
            Err(Violation::new(NEVER_BLOCKED, format!("{name} at {:?}, for {}", blocked.at, blocked.path.display())))
        }
        None => Ok(()),
    })
}

async fn neighbours(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::without_workload(&world, &plan).await;
    let mut random = choices(&world);
    let broker = stage.clients.brokers[0];
    let frozen = world.clone();
    // The machine's one thread stands still for as long as it waits.
    world.disk(broker).on_blocked(move |time| {
        frozen.later(Duration::ZERO, move |world| world.pause(broker));
        frozen.later(time, move |world| world.resume(broker));
    });
    world.step(FILL);
    let mut peer = stage.peer("cold");
    let mut positions = Vec::new();
    let half = peer.ask(half(BACKLOG, 3, None, &mut random)).await?;
    peer.ask(send("Gone", 0, 0)).await?;
    for message in 0..BACKLOG {
        let sent = peer.ask(send(TOPIC, i32::from(message % SPARSE != 0), message)).await?;
        positions.extend(sent.ext("msgId").and_then(|id| ids::parse_offset_message_id(id).ok()).map(|(_, at)| at.0));
    }
    world.sleep(SETTLED).await;
    let commit = prepared(BACKLOG, &half).expect("it is stored").end(sys_flag::TRANSACTION_COMMIT);
    let cold = async {
        sparse_pull(&world, &mut peer).await?;
        beside_a_greedy_one(&world, &mut peer, stage.peer("greedy"), positions[0]).await?;
        other_readers(&world, &mut peer, positions[50], commit).await
    };
    let (Either::Left((verdict, _)) | Either::Right((verdict, _))) =
        select(pin!(cold), pin!(warm(&world, stage.peer("warm")))).await;
    verdict?;
    sometimes!("warm requests were served beside cold ones");
    never_blocked(&world)
}

/// Sends a message and reads it back, again and again. Ends only with a violation.
async fn warm(world: &World, mut peer: Peer) -> Verdict {
    for message in 1_000.. {
        let began = world.now();
        let offset = peer.send(WARM_QUEUE, message, "warm").await?;
        let pulled = peer.pull(pull_one(GROUP, WARM_QUEUE, offset)).await?;
        // Its own page may have been evicted in between.
        let was_evicted = world.noted(world.find("broker-0").expect("it runs"), |noted| {
            (noted.what == What::DiskFault && noted.at >= began).then_some(())
        });
        let took = world.now() - began;
        if pulled.messages != [(offset, message)] || took > READ / 2 + READ * 2 * was_evicted.len() as u32 {
            return Err(Violation::new(WARM_WAITS, format!("message {message} took {took:?}: {pulled:?}")));
        }
        world.sleep(READ / 3).await;
    }
    Ok(())
}

async fn evict(world: &World) {
    world.step(EVICT);
    world.sleep(READ / 2).await;
}

async fn sparse_pull(world: &World, peer: &mut Peer) -> Verdict {
    evict(world).await;
    let began = world.now();
    let Pulled { messages, .. } = peer.pull(Pull { most: 32, ..pull_one(GROUP, 0, 0) }).await?;
    let took = world.now() - began;
    if messages.is_empty() || !messages.iter().copied().eq((0..messages.len() as u64).map(|at| (at, at * SPARSE))) {
        return Err(Violation::new(SERVED, format!("a pull got {messages:?}")));
    }
    // One read for the entries, one for all records.
    match took < READ * 3 {
        true => Ok(()),
        false => Err(Violation::new(SIDE_BY_SIDE, format!("{} records took {took:?}", messages.len()))),
    }
}

async fn beside_a_greedy_one(world: &World, peer: &mut Peer, mut greedy: Peer, position: u64) -> Verdict {
    evict(world).await;
    // Not neighbours in the log: those share pages.
    let mut pulls: Vec<Command> = (5..85).map(|at| pull_one(GROUP, 1, at * 2 - 5).command()).collect();
    let mut answers = vec![None; pulls.len()];
    let modest = async {
        world.sleep(READ / 4).await;
        let began = world.now();
        peer.ask(with(request::VIEW_MESSAGE_BY_ID, &[("offset", &position.to_string())])).await?;
        Ok::<_, Violation>(world.now() - began)
    };
    let (all, took) = join(greedy.remote.call_all(&mut pulls, &mut answers, READ * 100), modest).await;
    let found = answers.iter().flatten().filter(|answer| answer.code == response::SUCCESS).count();
    let took = took?;
    if all.is_err() || found < answers.len() {
        return Err(Violation::new(SERVED, format!("{found} of {} pulls found their message", answers.len())));
    }
    // A record's head, then its rest.
    match took < READ * 3 {
        true => Ok(()),
        false => Err(Violation::new(SHARED, format!("a single read took {took:?}"))),
    }
}

/// Every other kind of request that needs the device.
async fn other_readers(world: &World, peer: &mut Peer, position: u64, commit: Command) -> Verdict {
    let topic = ("topic", TOPIC);
    let queue = ("queueId", "0");
    let never = i64::MAX.to_string();
    let key = [topic, ("key", "key-50"), ("maxNum", "8"), ("beginTimestamp", "0"), ("endTimestamp", &never)];
    let requests = [
        Pull { most: 32, tags: Some("tag-50"), ..pull_one(GROUP, 1, 0) }.command(),
        with(request::QUERY_MESSAGE, &key),
        with(request::SEARCH_OFFSET_BY_TIMESTAMP, &[topic, queue, ("timestamp", "1")]),
        with(request::GET_TOPIC_STATS_INFO, &[topic]),
        with(request::GET_BROKER_RUNTIME_INFO, &[]),
        requests::send_back(GROUP, TOPIC, position, 1, None),
        commit,
        requests::delete_topic("Gone"),
        requests::configure("fileReservedTime=0"),
        with(request::DELETE_EXPIRED_COMMITLOG, &[]),
    ];
    for request in requests {
        evict(world).await;
        peer.ask(request).await?;
    }
    let deadline = world.now() + Duration::from_secs(120);
    while peer.ask(requests::min_offset(TOPIC, 0)).await?.ext("offset") == Some("0") {
        if world.now() > deadline {
            return Err(Violation::new(SERVED, "no segment has expired"));
        }
        world.sleep(READ).await;
    }
    Ok(())
}

fn with(code: i32, fields: &[(&str, &str)]) -> Command {
    let mut command = Command::request(code);
    fields.iter().for_each(|(name, value)| command.ext.set(name, value));
    command
}

/// A message of about a page.
fn send(topic: &str, queue_id: i32, message: u64) -> Command {
    let properties = format!("TAGS\u{1}tag-{message}\u{2}KEYS\u{1}key-{message}\u{2}");
    SendMessage { properties, ..SendMessage::new(topic, queue_id) }.command(body_of(message, 4_200))
}
