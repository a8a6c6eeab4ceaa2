//! Replies that are sent to a broker which does not know their requester.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::client::Message;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};
use metaq::proto::message::properties::{self, CLUSTER, CORRELATION_ID, REPLY_TO_CLIENT};
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::proto::remoting::{Command, request};

use crate::checkers::Violation;
use crate::client::requests::{self, Pull, SendMessage};
use crate::cluster::Cluster;
use crate::kit::library::client_in;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::GROUP;
use crate::world::{Verdict, World};

pub const ELSEWHERE: Scenario = Scenario {
    name: "replies_elsewhere",
    mark: "replies came through another broker",
    story: "only one of three brokers has the requests' topic; the second gets the replies, and the third hangs or dies",
    draft: |d| {
        d.lan().usual().nameservers(1..=1).brokers(3..=3).flush(&[SyncFlush, AsyncFlush]).own_clients(&[], 10);
        d.draw("storeReplyMessageEnable", &[true, false]);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const REACHES: &str = "a reply reaches a requester at any broker";
const QUESTIONS: &str = "questions";
const REQUESTS: u64 = 4;
/// How long RocketMQ's clients wait by default.
const LIMIT: Duration = Duration::from_secs(3);

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let mut random = world.random("roles");
    let first = random.below(3) as usize;
    let [asked, replied_to, third] = [0, 1, 2].map(|step| (first + step) % 3);
    cluster.ask(asked, requests::make_topic(QUESTIONS, 1)).await?;
    world.sleep(Duration::from_secs(2)).await;
    match plan.seed % 3 {
        0 => world.pause(cluster.brokers[third]),
        1 => world.power_cut(cluster.brokers[third]),
        _ => world.kill(cluster.brokers[third]),
    }

    let node = world.add_node("asker");
    let env = world.env(node);
    let nameservers = cluster.nameserver_addresses().join(";");
    let asker = world.spawn(node, async move {
        let client = client_in(&env, &nameservers);
        let producer = client.producer("asker").start().expect("the only one");
        for number in 0..REQUESTS {
            let reply = producer.request(Message::new(QUESTIONS, number.to_be_bytes().to_vec()), LIMIT).await;
            if !reply.as_ref().is_ok_and(|reply| reply.body[..] == number.to_be_bytes()) {
                return Err(Violation::new(REACHES, format!("request {number} got {reply:?}")));
            }
        }
        client.close().await;
        Ok(())
    });
    for offset in 0..REQUESTS {
        let pull = Pull { hold: Some(LIMIT / 2), ..Pull::new(GROUP, QUESTIONS, 0, offset) };
        let Some(pulled) = cluster.read(asked, pull.command()).await? else { break };
        let replied = cluster.ask(replied_to, reply_to(&pulled)).await;
        replied.map_err(|violation| Violation::new(REACHES, violation.to_string()))?;
    }
    asker.await.expect("the asker's machine does not fail")?;
    sometimes!("replies came through another broker");
    Ok(())
}

/// The reply to the first message of a pull, with the same body.
fn reply_to(pulled: &Command) -> Command {
    let request = iterate(&pulled.body, BodyCrc::Trust).flatten().next().expect("a pull that succeeds has a record");
    let text = request.properties();
    let property = |name| properties::find(&text, name).expect("a stored request has it");
    let topic = format!("{}_REPLY_TOPIC", property(CLUSTER));
    let reply = SendMessage::new(&topic, 0).with(CORRELATION_ID, property(CORRELATION_ID));
    let reply = reply.with(REPLY_TO_CLIENT, property(REPLY_TO_CLIENT));
    Command { code: request::SEND_REPLY_MESSAGE_V2, ..reply.command(request.body()) }
}
