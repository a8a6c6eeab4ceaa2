//! The first messages of a topic: a crash must not hide them, and an offset from a deleted topic must not skip them.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::select_ok;
use metaq::config::broker::FlushDiskType;
use metaq::proto::message::names::dlq_topic;
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::proto::remoting::{Command, response};

use crate::checkers::Violation;
use crate::client::Remote;
use crate::client::requests::{self, Pull, SendMessage};
use crate::cluster::Cluster;
use crate::history::Event;
use crate::payload::{body_of, message_of};
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::BROKER_PORT;
use crate::world::{Verdict, World};

pub const OUTLIVED: Scenario = Scenario {
    play: |world, plan| outlived(world, plan).boxed_local(),
    ..Scenario::new(
        "topic_outlived",
        "a member keeps its offset in memory while its topic is deleted and created again; it skips nothing",
        |draft| _ = draft.flush(&[FlushDiskType::SyncFlush]),
    )
}
.reaches("a group that outlived its topic began anew");

pub const UNSAVED: Scenario = Scenario {
    play: |world, plan| unsaved(world, plan).boxed_local(),
    ..Scenario::new(
        "topic_unsaved",
        "several sends or dead letters create a topic, and the broker is killed at the first response; the topic is \
         there afterwards",
        |draft| _ = draft.flush(&[FlushDiskType::AsyncFlush]),
    )
}
.reaches("a broker was killed at the first response from a new topic");

pub(crate) const NOT_SKIPPED: &str = "an offset from a deleted topic skips nothing in the new one";
pub(crate) const FOUND: &str = "the topic of an acknowledged message outlasts a crash";

const TOPIC: &str = "anew";
const GROUP: &str = "stayers";
const ROUNDS: u32 = 8;
const LIMIT: Duration = Duration::from_secs(60);
/// Far more than a round's messages and moves need.
const PULLS_MAX: usize = 100;

async fn outlived(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let mut random = world.random("rounds");
    let mut member = Member { remote: connect(&cluster), offset: 0 };
    let mut end = 0;
    for _ in 0..ROUNDS {
        cluster.ask(0, requests::make_topic(TOPIC, 1)).await?;
        let count = random.between(1, 12);
        let is_restarted = random.chance(400);
        if is_restarted {
            restart(&cluster).await?;
            member.remote = connect(&cluster);
        }
        let mut unread = BTreeSet::new();
        for _ in 0..count {
            let message = world.next_message();
            let answer = cluster.ask(0, send(TOPIC, message)).await?;
            let offset = answer.ext("queueOffset").and_then(|offset| offset.parse::<u64>().ok());
            if offset != Some(end) {
                return Err(Violation::new(NOT_SKIPPED, format!("#{message} got the offset {offset:?}, not {end}")));
            }
            end += 1;
            unread.insert(message);
        }
        let stale = member.offset;
        if is_restarted {
            // A client pulls again within seconds, long before its next heartbeat.
            member.consume(&mut unread).await?;
        }
        member.call(requests::consumer_heartbeat(GROUP, "stayer", &[TOPIC])).await?;
        if random.chance(500) {
            member.call(requests::commit(GROUP, TOPIC, 0, member.offset)).await?;
        }
        member.consume(&mut unread).await?;
        if !unread.is_empty() {
            return Err(Violation::new(NOT_SKIPPED, format!("the member came with {stale}, and never got {unread:?}")));
        }
        cluster.ask(0, requests::delete_topic(TOPIC)).await?;
        world.history().add(cluster.admin, Event::MayLose);
    }
    Ok(())
}

/// Consumes the topic's only queue as a push consumer does: it never asks for its offset again.
struct Member {
    remote: Remote,
    offset: u64,
}

impl Member {
    async fn call(&mut self, command: Command) -> Result<Command, Violation> {
        self.remote.call(command, LIMIT).await.map_err(|error| Violation::new("a broker responds", error.to_string()))
    }

    /// Pulls until the broker has nothing more.
    async fn consume(&mut self, unread: &mut BTreeSet<u64>) -> Verdict {
        for _ in 0..PULLS_MAX {
            let pull = Pull { commit: Some(self.offset), ..Pull::new(GROUP, TOPIC, 0, self.offset) };
            let answer = self.call(pull.command()).await?;
            if answer.code == response::PULL_NOT_FOUND {
                break;
            }
            for record in iterate(&answer.body, BodyCrc::Verify).flatten() {
                unread.retain(|message| Some(*message) != message_of(&record).ok());
            }
            self.offset = answer.ext("nextBeginOffset").and_then(|next| next.parse().ok()).unwrap_or(self.offset);
        }
        Ok(())
    }
}

async fn unsaved(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let mut random = world.random("rounds");
    // The log position of a message that the last round has stored.
    let mut stored = None;
    for round in 0..ROUNDS {
        let name = format!("{TOPIC}-{round}");
        let failed = if round % 2 == 1 { stored } else { None };
        let topic = if failed.is_some() { dlq_topic(&name) } else { name.clone() };
        let request = || match failed {
            Some(position) => requests::send_back(&name, TOPIC, position, -1, None),
            None => send(&topic, world.next_message()),
        };
        let produce = async |after: Duration| {
            world.sleep(after).await;
            let answer = connect(&cluster).call(request(), LIMIT).await;
            answer.ok().filter(|answer| answer.code == response::SUCCESS).ok_or(())
        };
        let producers = [0; 3].map(|_| Box::pin(produce(Duration::from_micros(random.below(300)))));
        let is_acknowledged = select_ok(producers).await.is_ok();
        restart(&cluster).await?;
        sometimes!(is_acknowledged, "a broker was killed at the first response from a new topic");
        let pulled = cluster.read(0, Pull::new(GROUP, &topic, 0, 0).command()).await?;
        let body = pulled.map(|answer| answer.body).unwrap_or_default();
        stored = iterate(&body, BodyCrc::Verify).flatten().next().map(|record| record.physical_offset().0);
        if is_acknowledged && stored.is_none() {
            return Err(Violation::new(FOUND, format!("{topic} shows no message")));
        }
    }
    Ok(())
}

/// Kills the broker, and waits until it serves again.
async fn restart(cluster: &Cluster) -> Verdict {
    cluster.world.kill(cluster.brokers[0]);
    cluster.world.boot(cluster.brokers[0]);
    cluster.ask(0, requests::make_group(GROUP)).await.map(drop)
}

fn connect(Cluster { world, admin, brokers, .. }: &Cluster) -> Remote {
    Remote::new(world.env(*admin), format!("{}:{BROKER_PORT}", world.ip(brokers[0])))
}

fn send(topic: &str, message: u64) -> Command {
    SendMessage::new(topic, 0).command(body_of(message, 20))
}
