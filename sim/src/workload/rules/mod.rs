//! Checks, call by call, the gRPC responses that docs/grpc.md, docs/pop.md and docs/bounds.md describe.
//! It runs after the last fault. The topics are at the first broker, and the calls go to any healthy member of any
//! replica group.

mod receiving;
mod sending;

use std::fmt::Debug;
use std::time::Duration;

use futures::FutureExt;
use futures::future::try_join_all;
use metaq::proto::body::SubscriptionGroupConfig;
use metaq::proto::grpc::{Message, Rpc, SendResultEntry, SystemProperties, code};

use crate::checkers::Violation;
use crate::client::requests;
use crate::client::sdk::Sdk;
use crate::faults::{Fault, SiteFault};
use crate::kit::calls;
use crate::manual::RECOVERY;
use crate::plan::Phase;
use crate::sometimes;
use crate::stage::Stage;
use crate::world::Verdict;

/// The name of this workload's checker. It runs only after the servers have recovered from the last fault.
const DOCUMENTED: &str = "a gRPC call gets its documented response";
const BROKER: &str = "broker-0";
/// The `retryMaxTimes` of every consumer group in this workload.
const RETRIES: i32 = 1;

/// The workload's topics, as (name, number of queues, message type). Each has a consumer group of the same name.
const TOPICS: [(&str, u32, Option<&str>); 7] = [
    ("sends", 1, None),
    ("decisions", 1, None),
    ("handles", 1, None),
    ("polls", 1, None),
    ("repeats", 1, None),
    ("fifo", 2, Some("FIFO")),
    ("priority", 3, Some("PRIORITY")),
];

pub(super) async fn prepare(stage: &Stage) -> Verdict {
    for (name, queues, kind) in TOPICS {
        let mut topic = requests::topic_header(name, queues);
        let mut group = SubscriptionGroupConfig::new(name);
        topic.attributes = kind.map(|kind| format!("+message.type={kind}").into());
        group.retry_max_times = RETRIES;
        group.consume_message_orderly = name == "fifo";
        stage.insist(0, requests::put_topic(&topic)).await?;
        stage.insist_everywhere(requests::put_group(&group)).await?;
    }
    Ok(())
}

pub(super) async fn run(stage: &Stage) -> Verdict {
    stage.reach(Phase::Settled).await;
    if stage.plan.faults.iter().any(|it| matches!(it.fault, Fault::Site(SiteFault::StaleNames { .. }))) {
        // A broker that stale DNS names led to the wrong server notices that within 2 s. It is missing from the routes
        // until it has registered again.
        stage.world.sleep(Duration::from_secs(4)).await;
    }
    let check_topic = async |topic: &'static str| {
        let client = &mut Client::start(stage, topic).await?;
        match topic {
            "sends" => sending::sends(client).await,
            "decisions" => sending::decisions(client).await,
            "handles" => receiving::handles(client).await,
            "polls" => receiving::polls(client).await,
            "repeats" => receiving::repeats(client).await,
            "fifo" => receiving::fifo(client).await,
            _ => receiving::priority(client).await,
        }
    };
    try_join_all(TOPICS.map(|(topic, ..)| check_topic(topic).boxed_local())).await?;
    sometimes!("all steps of the gRPC rules were taken");
    Ok(())
}

/// A gRPC client for one topic and the consumer group of the same name.
struct Client<'a> {
    stage: &'a Stage,
    topic: &'static str,
    sdk: Sdk,
}

impl<'a> Client<'a> {
    /// Creates a client, and waits until its endpoint reaches the master and a NameServer. A network partition may have
    /// only just healed.
    async fn start(stage: &'a Stage, topic: &'static str) -> Result<Client<'a>, Violation> {
        let world = &stage.world;
        let mut members = stage.members.concat();
        members.retain(|member| stage.is_well(*member));
        members.push(stage.present_master(0));
        let sdk = Sdk::new(world, stage.clients.admin, topic, &[*world.random(topic).pick(&members)]);
        let mut client = Client { stage, topic, sdk };
        let deadline = world.now() + 2 * RECOVERY;
        // Probe with another group, so that the topic's own group is still new when the checks begin.
        while client.sdk.receive(&calls::receive("scouts", topic, BROKER, Some(1_000), 0)).await.is_none()
            || client.sdk.code(&calls::route("missing")).await == Some(code::INTERNAL_SERVER_ERROR)
        {
            client.expect("a healthy member serves in time", world.now() < deadline, true)?;
            client.sleep(500).await;
        }
        Ok(client)
    }

    fn expect<T: PartialEq + Debug>(&self, what: &str, outcome: T, expected: T) -> Verdict {
        match outcome == expected {
            true => Ok(()),
            false => {
                Err(Violation::new(DOCUMENTED, format!("topic {}, {what}: {outcome:?}, not {expected:?}", self.topic)))
            }
        }
    }

    async fn sleep(&self, ms: u64) {
        self.stage.world.sleep(Duration::from_millis(ms)).await;
    }

    async fn gets_code<T: Rpc>(&mut self, what: &str, request: T, expected: i32) -> Verdict {
        let code = self.sdk.code(&request).await;
        self.expect(what, code, Some(expected))
    }

    fn message(&self, change: impl FnOnce(&mut SystemProperties)) -> Message {
        calls::message(self.topic, self.stage.world.next_message(), change)
    }

    /// Sends one message, adjusted by `change`, and expects success. Returns the message's number and its entry in the
    /// response.
    async fn send(&mut self, change: impl FnOnce(&mut SystemProperties)) -> Result<(u64, SendResultEntry), Violation> {
        let message = self.message(change);
        let number = calls::number_of(&message);
        let mut response = self.sdk.call(&calls::send([message])).await.unwrap_or_default();
        self.expect(
            "a send",
            response.status.map(|status| (status.code, status.message)),
            Some((code::OK, "OK".into())),
        )?;
        let entry = response.entries.pop().unwrap_or_default();
        self.expect("the id of a sent message", &entry.message_id, &calls::id_of(number))?;
        Ok((number, entry))
    }

    async fn send_several<const N: usize>(&mut self, change: fn(&mut SystemProperties)) -> Result<[u64; N], Violation> {
        let mut numbers = [0; N];
        for number in &mut numbers {
            *number = self.send(change).await?.0;
        }
        Ok(numbers)
    }
}
