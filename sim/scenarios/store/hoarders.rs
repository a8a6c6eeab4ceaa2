//! Peers that hold a broker's memory: they do not read their responses, or do not complete their frames.

use std::future::{pending, poll_fn};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::BrokerSettings;
use metaq::env::{Env, Stream};
use metaq::proto::message::BodyCrc;
use metaq::proto::message::record::iterate;
use metaq::proto::remoting::{Command, Serialization, response};
use metaq::server::BrokerHandle;

use crate::checkers::Violation;
use crate::client::Remote;
use crate::client::requests::{Pull, SendMessage};
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::well_known::{BROKER_PORT, GROUP, STORE, TOPIC};
use crate::world::{Verdict, World};

/// Slow readers and stalled frames.
pub const HOARDERS: Scenario = Scenario {
    name: "hoarders",
    mark: "a stalled connection was closed",
    story: "peers stop or trickle while they read responses or send frames, until a broker's budgets are used up; another \
            client keeps its connection, and its large sends and pulls are served in bounded time",
    draft: |d| {
        d.lan().set("maxMessageSize", 32 << 10).set("mappedFileSizeCommitLog", 128 << 10);
        d.set("inFlightBytesPerSession", 64 << 10);
        d.set("inFlightBytesPerBroker", *d.random("frames").pick(&[64 << 10, 256 << 10]));
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const SERVED: &str = "stalled peers do not stop other clients";
const ADDRESS: &str = "server:10911";
const STALL_PERIOD: Duration = Duration::from_secs(1);
/// A listener wakes sessions without a timer this often.
const SWEEP: Duration = Duration::from_secs(10);
const ROUNDS: i64 = 30;

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let mut random = world.random("hoarders");
    let mut settings = BrokerSettings::from(plan.config().expect("a plan has good settings"));
    settings.config.store_path_root_dir = STORE.to_owned();
    settings.config.unwritten_bytes_per_broker = *random.pick(&[16 << 10, 256 << 10]);
    settings.config.stalled_connection_millis = STALL_PERIOD.as_millis() as u64;
    let [server, client, peers] = ["server", "client", "hoarders"].map(|name| world.add_node(name));
    let env = world.env(server);
    let address = SocketAddr::new(world.ip(server).into(), BROKER_PORT);
    let started = world.spawn(server, async move { BrokerHandle::start(&env, settings, address, None).await });
    let _broker =
        started.await.expect("nobody kills it").map_err(|error| Violation::new(SERVED, format!("{error:#}")))?;

    let hoarders = random.between(4, 24);
    // Each one is closed after a period in which it stood still, and may have used the period before.
    let limit = SWEEP + STALL_PERIOD * 2 * hoarders as u32;
    let mut remote = Remote::new(world.env(client), ADDRESS);
    send_and_pull(&mut remote, 0, 16 << 10, limit).await?;
    for _ in 0..hoarders {
        let bytes = if random.chance(500) { pulls(40) } else { begun_frame(random.between(100, 90_000) as usize) };
        let after = Duration::from_millis(random.below(5_000));
        let trickles = random.chance(300);
        world.spawn(peers, hoard(world.env(peers), after, bytes, trickles));
    }
    for offset in 1..ROUNDS {
        world.sleep(Duration::from_millis(random.below(500))).await;
        send_and_pull(&mut remote, offset, random.between(1, 24 << 10) as usize, limit).await?;
    }
    Ok(())
}

/// Sends the message that gets `offset`, and reads it back.
async fn send_and_pull(remote: &mut Remote, offset: i64, len: usize, limit: Duration) -> Verdict {
    let mut call = async |what: &str, command| match remote.call(command, limit).await {
        Ok(answer) if answer.code == response::SUCCESS => Ok(answer),
        Ok(answer) => Err(Violation::new(SERVED, format!("{what} {offset}: code {} {:?}", answer.code, answer.remark))),
        Err(error) => Err(Violation::new(SERVED, format!("{what} {offset} of {len} bytes: {error}"))),
    };
    let send = SendMessage { group: "shop", template_queues: 1, ..SendMessage::new(TOPIC, 0) };
    let body = vec![offset as u8; len];
    call("send", send.command(body.clone())).await?;
    let pulled = call("pull", pull(offset)).await?;
    let is_whole = iterate(&pulled.body, BodyCrc::Verify).flatten().next().is_some_and(|record| record.body() == body);
    is_whole.then_some(()).ok_or_else(|| Violation::new(SERVED, format!("message {offset} came back changed")))
}

fn pull(offset: i64) -> Command {
    Pull { most: 1, hold: Some(Duration::from_secs(5)), ..Pull::new(GROUP, TOPIC, 0, offset as u64) }.command()
}

fn pulls(count: usize) -> Vec<u8> {
    let mut bytes = Vec::new();
    pull(0).encode(Serialization::Json, &mut bytes).expect("a short request");
    bytes.repeat(count)
}

/// The first `len` bytes of a frame of 4 MiB.
fn begun_frame(len: usize) -> Vec<u8> {
    let mut bytes = (4_u32 << 20).to_be_bytes().to_vec();
    bytes.resize(len, 0);
    bytes
}

/// Writes `bytes`, then does nothing, or reads and writes a few bytes now and then.
async fn hoard(env: Env, after: Duration, bytes: Vec<u8>, trickles: bool) -> io::Result<()> {
    env.clock.sleep(after).await;
    let mut stream = env.net.connect(ADDRESS).await?;
    write(&mut stream, &bytes).await?;
    let is_frame = bytes.starts_with(&begun_frame(4));
    for _ in 0..if trickles { 500 } else { 0 } {
        env.clock.sleep(Duration::from_millis(200)).await;
        if is_frame {
            write(&mut stream, &[0; 16]).await?;
        } else {
            poll_fn(|cx| stream.poll_read(cx, &mut [0; 16])).await?;
        }
    }
    pending().await
}

async fn write(stream: &mut Box<dyn Stream>, mut bytes: &[u8]) -> io::Result<()> {
    while !bytes.is_empty() {
        bytes = &bytes[poll_fn(|cx| stream.poll_write(cx, bytes)).await?..];
    }
    Ok(())
}
