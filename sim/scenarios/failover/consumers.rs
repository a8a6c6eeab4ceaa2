//! An election makes no kind of consumer skip a message, or wait for a lease or a heartbeat.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::join;
use metaq::proto::body::{ConsumerData, HeartbeatData};
use metaq::proto::filter::{ExpressionType, SubscriptionData};
use metaq::proto::grpc::{Message, ReceiveMessageRequest};
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::proto::remoting::{Command, Language};

use super::caller::{Caller, GROUP, TOPIC, make_topic, send};
use super::cut_off::{a_slave, start, with_grpc};
use super::owed::{ensure, replace};
use crate::client::requests::{self, Pull};
use crate::client::sdk::Sdk;
use crate::kit::calls;
use crate::net::LinkState;
use crate::plan::{Plan, broker_name};
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::workload::generated::BEGUN;
use crate::world::{Verdict, World};

/// Only these scenarios check it.
pub(crate) const AT_ONCE: &str = "a consumer waits for no other master, no lost lease and no heartbeat";
/// INV-OFF-4. Only `failover_resumed` checks it.
pub(crate) const ONE_WAY: &str = "a group's pulling and receiving members do not both get a message";

const SECOND: Duration = Duration::from_secs(1);
/// The group that pulls with an SQL filter.
const FILTERED: &str = "filtered";

pub const NEW_GROUP: Scenario = Scenario {
    play: |world, plan| new_group(world, plan).boxed_local(),
    ..Scenario::new(
        "failover_new_group",
        "a simple consumer starts on an old log at two replica groups, just before or after a master is killed",
        |draft| {
            with_grpc(draft.brokers(2..=2)).apart = true;
            draft.set("accessMessageInMemoryMaxRatio", 0);
        },
    )
}
.reaches("a new group began at two masters across an election");

pub const RESUMED: Scenario = Scenario {
    play: |world, plan| resumed(world, plan).boxed_local(),
    ..Scenario::new(
        "failover_resumed",
        "a master dies with a push consumer's response and a pulling member's subscription; then a pulling member joins \
         the push consumer's group",
        |draft| {
            with_grpc(draft.brokers(2..=2)).apart = true;
            draft.set("enablePropertyFilter", true);
        },
    )
}
.reaches("consumers went on at once after an election");

fn numbers(messages: &[Message]) -> Vec<u64> {
    messages.iter().map(calls::number_of).collect()
}

fn pulled(answer: Option<Command>) -> Vec<u64> {
    let body = answer.map(|answer| answer.body).unwrap_or_default();
    let records = iterate(&body, BodyCrc::Trust).flatten();
    records.filter_map(|record| record.body().first_chunk().copied().map(u64::from_be_bytes)).collect()
}

/// The first messages that come within 10 s. Routes can name the old master for a part of that.
async fn receive_soon(world: &World, sdk: &mut Sdk, request: &ReceiveMessageRequest) -> Vec<Message> {
    let until = world.now() + 10 * SECOND;
    while world.now() < until {
        let attempt_id = Some(format!("{:?}", world.now()));
        match sdk.receive(&ReceiveMessageRequest { attempt_id, ..request.clone() }).await {
            Some(messages) if !messages.is_empty() => return messages,
            _ => world.sleep(SECOND / 4).await,
        }
    }
    Vec::new()
}

async fn new_group(world: World, plan: Arc<Plan>) -> Verdict {
    let (stage, caller) = start(&world, &plan).await?;
    let workload = stage.begin();
    let port = stage.cluster().brokers[1];
    caller.call(port, make_topic(TOPIC)).await;
    caller.fill(2).await?;
    // A topic's first group would get the old messages.
    caller.insist(requests::make_group("earlier")).await?;
    caller.insist(requests::commit("earlier", TOPIC, 0, 0)).await?;
    world.sleep(2 * SECOND).await;

    let mut sdk = Sdk::new(&world, stage.clients.admin, "consumer", &[port]);
    let receive = |broker, poll_ms| calls::receive(GROUP, TOPIC, &broker_name(broker), Some(30_000), poll_ms);
    let first_receive = async {
        // In half of the runs, the master is dead before it hears of the group.
        if plan.seed.is_multiple_of(2) {
            sdk.receive(&receive(1, 0)).await;
            replace(&caller, caller.master()).await
        } else {
            join(replace(&caller, caller.master()), sdk.receive(&receive(1, 0))).await.0
        }
    };
    first_receive.await?;
    let first = world.next_message();
    caller.insist(send(TOPIC, first, &[])).await?;
    let got = numbers(&receive_soon(&world, &mut sdk, &receive(0, 0)).await);
    ensure(got == [first], BEGUN, format!("only {first} was sent after the group's start, and it got {got:?}"))?;

    let second = world.next_message();
    let send_later = async {
        world.sleep(2 * SECOND).await;
        caller.insist(send(TOPIC, second, &[])).await.map(|_| world.now())
    };
    let (got, sent_at) = join(sdk.receive(&receive(1, 15_000)), send_later).await;
    let got = numbers(&got.unwrap_or_default());
    let waited = world.now() - sent_at?;
    ensure(
        got == [second] && waited < 3 * SECOND,
        AT_ONCE,
        format!("a receive got {got:?}, {waited:.3?} after the send"),
    )?;
    sometimes!("a new group began at two masters across an election");
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

async fn resumed(world: World, plan: Arc<Plan>) -> Verdict {
    let (stage, caller) = start(&world, &plan).await?;
    let workload = stage.begin();
    let master = caller.master();
    let port = stage.cluster().brokers[1];
    caller.insist(filtered_heartbeat()).await?;
    let mut sdk = Sdk::new(&world, stage.clients.admin, "consumer", &[port]);
    let request = calls::receive(GROUP, TOPIC, &broker_name(0), None, 15_000);

    // The lease reaches the slaves, and the response does not reach the forwarding broker.
    let [lost, wanted] = [(); 2].map(|()| world.next_message());
    let lose_response = async {
        world.sleep(3 * SECOND).await;
        world.shut_link(master, port, LinkState::Cut, "cut");
        caller.insist(send(TOPIC, lost, &[("region", "west")])).await?;
        world.sleep(SECOND).await;
        world.kill(master);
        caller.await_successor(master).await
    };
    let first = ReceiveMessageRequest {
        attempt_id: plan.seed.is_multiple_of(2).then(|| "first".to_owned()),
        ..request.clone()
    };
    join(sdk.receive(&first), lose_response).await.1?;
    world.open_all_links();
    world.boot(master);
    stage.become_whole().await?;
    let got = receive_soon(&world, &mut sdk, &request).await;
    ensure(
        numbers(&got) == [lost],
        AT_ONCE,
        format!(
            "the response with #{lost} was lost, so the next receive has to bring it, but brought {:?}",
            numbers(&got)
        ),
    )?;
    ensure(sdk.is_ok(&calls::ack(GROUP, TOPIC, got.iter().map(calls::handle_of))).await, AT_ONCE, "an ack failed")?;

    caller.insist(send(TOPIC, wanted, &[("region", "east")])).await?;
    // Go's pulls name neither the version nor the type of their subscription.
    let pull = Command { language: Language::Go, ..Pull { tags: None, ..Pull::new(FILTERED, TOPIC, 0, 0) }.command() };
    let got = pulled(caller.call(a_slave(&stage), pull).await);
    ensure(got == [wanted], AT_ONCE, format!("a pull before its heartbeat got {got:?}, not {wanted}"))?;

    pull_beside(&caller, &mut sdk, wanted).await?;
    sometimes!("consumers went on at once after an election");
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

fn filtered_heartbeat() -> Command {
    let subscription = SubscriptionData::new(TOPIC, ExpressionType::Sql92, "region = 'east'", 1).expect("it is valid");
    let member = ConsumerData {
        group_name: FILTERED.to_owned(),
        subscription_data_set: vec![subscription],
        ..Default::default()
    };
    let data = HeartbeatData { consumer_data_set: vec![member], ..Default::default() };
    Command { language: Language::Go, ..requests::heartbeat("filter", data) }
}

/// A pulling member joins the group of `sdk`, gets the `unread` message at offset 1, and dies without a commit.
async fn pull_beside(caller: &Caller, sdk: &mut Sdk, unread: u64) -> Verdict {
    let request = calls::receive(GROUP, TOPIC, &broker_name(0), None, 1_000);
    let mut puller = caller.connect(caller.master());
    let _ = puller.call(requests::consumer_heartbeat(GROUP, "puller", &[TOPIC]), 4 * SECOND).await;
    let got = pulled(puller.call(Pull::new(GROUP, TOPIC, 0, 1).command(), 4 * SECOND).await.ok());
    let received = numbers(&sdk.receive(&request).await.unwrap_or_default());
    ensure(got == [unread] && received.is_empty(), ONE_WAY, format!("{got:?} were pulled, and {received:?} received"))?;
    drop(puller);
    let received = numbers(&receive_soon(&caller.stage.world, sdk, &request).await);
    ensure(received == [unread], ONE_WAY, format!("the puller left {unread} behind, and {received:?} were received"))
}
