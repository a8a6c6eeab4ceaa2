//! Clients that keep their routes, and the client library, which does not.

use std::cell::Cell;
use std::future::Future;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{Either, join, select};
use metaq::client::{ConsumeFrom, Message, MessageQueue, Producer, PullConsumer};
use metaq::proto::body::{ConsumerConnection, from_slice};
use metaq::proto::controller::Order;
use metaq::proto::remoting::{Command, request, response};

use super::drafts::cluster;
use crate::checkers::Violation;
use crate::client::requests::{self, Pull, SendMessage};
use crate::client::{Remote, Routes};
use crate::draft::Draft;
use crate::history::{Event, Queue};
use crate::kit::library::client_in;
use crate::payload::body_of;
use crate::plan::{Plan, broker_name};
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::well_known::TOPIC;
use crate::world::{NodeId, Verdict, World};

const RELAYS: &str = "a member that is not the master relays";
const FOLLOWS: &str = "the client library follows the master";
const GROUP: &str = "stale";
const CLIENT: &str = "stale-client";
/// Java's time-out of a send.
const SEND_LIMIT: Duration = Duration::from_secs(3);
/// From the loss of a master, which may lead the controllers too, to the next acknowledged send.
const PAUSE_MAX: Duration = Duration::from_secs(7);

pub const STALE_ROUTES: Scenario = Scenario {
    play: |world, plan| stale(world, plan).boxed_local(),
    ..Scenario::new(
        "failover_stale_routes",
        "a client keeps one connection while the master moves away and back",
        draft,
    )
}
.reaches("a client kept its connection through all roles of a member");

pub const STANDBY: Scenario = Scenario {
    play: |world, plan| standby(world, plan).boxed_local(),
    ..Scenario::new("failover_standby", "a producer with an old route sends to the standby of a dead master", draft)
}
.reaches("a send went through a standby route");

pub const LIBRARY: Scenario = Scenario {
    play: |world, plan| library(world, plan).boxed_local(),
    ..Scenario::new("failover_library", "the client library under a rolling restart and a silent master", draft)
}
.reaches("the client library left a silent master");

fn draft(draft: &mut Draft) {
    cluster(draft).failover().controllers.insert("standbyRoutes".to_owned(), "true".to_owned());
}

async fn stale(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = start(&world, &plan).await?;
    let workload = stage.begin();
    let (first, others) = roles(&stage);
    let [mut client, mut puller] = [(); 2].map(|()| Remote::new(world.env(stage.clients.admin), stage.address(first)));
    let beat = client.call(requests::consumer_heartbeat(GROUP, CLIENT, &[]), SEND_LIMIT).await;
    require(RELAYS, beat.is_ok_and(|answer| answer.code == response::SUCCESS), || "no heartbeat".into())?;

    // Onto the relay, on to another master, and off the relay.
    let mut next = 0;
    for heir in [others[0], others[1], first] {
        let sends = async || {
            let offsets = burst(&stage, &mut client).await;
            let expected: Vec<_> = (next..).take(offsets.len()).map(Ok).collect();
            next += offsets.len() as u64;
            require(RELAYS, offsets == expected, || format!("a switch-over gave {offsets:?}, not {expected:?}"))
        };
        let switch = async {
            // A long poll that comes after the switch-over would wait for all of its 15 s.
            world.sleep(Duration::from_millis(200)).await;
            switch_to(&stage, heir).await
        };
        let (moved, pulled) = join(during(&world, switch, sends), long_poll(&mut puller)).await;
        moved.and(pulled)?;
        is_known_once(&stage).await?;
    }

    switch_to(&stage, others[0]).await?;
    world.kill(others[0]);
    resumes(&stage, &mut client).await?;
    is_known_once(&stage).await?;
    let connections = client.connections() + puller.connections();
    require(RELAYS, connections == 2, || format!("two clients needed {connections} connections"))?;
    sometimes!("a client kept its connection through all roles of a member");
    world.boot(others[0]);
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

async fn standby(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = start(&world, &plan).await?;
    let workload = stage.begin();
    let env = world.env(stage.clients.admin);
    let route = Routes::new(env.clone(), &stage.nameservers()).route(TOPIC).await.unwrap_or_default();
    let standby = route.broker_datas.iter().find(|data| data.broker_name == broker_name(0) + "@standby");
    let address = standby.and_then(|data| data.broker_addrs.get(&0));
    let address = address.ok_or_else(|| Violation::new(RELAYS, format!("no standby in {route:?}")))?;
    let mut client = Remote::new(env, address);
    let (master, _) = roles(&stage);
    resumes(&stage, &mut client).await?;
    world.power_cut(master);
    resumes(&stage, &mut client).await?;
    sometimes!("a send went through a standby route");
    world.boot(master);
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

async fn library(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = start(&world, &plan).await?;
    let workload = stage.begin();
    let client = client_in(&world.env(stage.clients.admin), &stage.nameservers().join(";"));
    let producer = client.producer("producers").start().expect("the only one");
    let consumer = client.pull_consumer(GROUP).subscribe(TOPIC, "*").consume_from(ConsumeFrom::First).start().await;
    let mut consumer = consumer.map_err(|error| Violation::new(FOLLOWS, error.to_string()))?;

    let (first, others) = roles(&stage);
    let roll = async {
        for node in [first, others[0], others[1]] {
            stage.restart(node, Duration::from_millis(300)).await?;
            stage.become_whole().await?;
        }
        Ok(())
    };
    during(&world, roll, async || send(&world, &stage, &producer).await.map(drop)).await?;
    receives(&world, &mut consumer, send(&world, &stage, &producer).await?).await?;

    let silent = roles(&stage).0;
    let lost = world.now();
    world.pause(silent);
    let message = loop {
        match send(&world, &stage, &producer).await {
            Err(violation) if world.now() > lost + PAUSE_MAX => return Err(violation),
            Err(_) => {}
            Ok(message) => break message,
        }
    };
    receives(&world, &mut consumer, message).await?;
    sometimes!("the client library left a silent master");
    world.resume(silent);
    let _ = consumer.close().await;
    client.close().await;
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

/// With steady disks: a slow fsync would fail sends that no change of the master has touched.
async fn start(world: &World, plan: &Arc<Plan>) -> Result<Stage, Violation> {
    let stage = Stage::start(world, plan).await?;
    stage.servers().into_iter().for_each(|node| world.disk(node).make_steady());
    Ok(stage)
}

fn require(checker: &'static str, holds: bool, finding: impl FnOnce() -> String) -> Verdict {
    holds.then_some(()).ok_or_else(|| Violation::new(checker, finding()))
}

/// The master and the slaves.
fn roles(stage: &Stage) -> (NodeId, Vec<NodeId>) {
    let master = stage.cluster().brokers[0];
    (master, stage.members[0].iter().copied().filter(|node| *node != master).collect())
}

async fn switch_to(stage: &Stage, heir: NodeId) -> Verdict {
    let id = stage.status(heir).and_then(|status| status.standing.id);
    stage.order(&Order::Promote { name: broker_name(0), id, force: false }, PAUSE_MAX).await;
    let is_elected = || (stage.master(0) == Some(heir)).then_some(()).ok_or("the switch-over has not happened".into());
    stage.wait(PAUSE_MAX, RELAYS, is_elected).await?;
    stage.become_whole().await
}

/// Repeats `step` until `change` has ended, and once more.
async fn during(
    world: &World,
    change: impl Future<Output = Verdict>,
    mut step: impl AsyncFnMut() -> Verdict,
) -> Verdict {
    let has_ended = Cell::new(false);
    let steps = pin!(async {
        while !has_ended.get() {
            step().await?;
            world.sleep(Duration::from_millis(15)).await;
        }
        step().await
    });
    match select(pin!(change), steps).await {
        Either::Left((changed, steps)) => {
            has_ended.set(true);
            changed.and(steps.await)
        }
        Either::Right((failed, _)) => failed,
    }
}

/// Sends to the first queue in one write. Each send gives its offset, or what went wrong.
async fn burst(stage: &Stage, client: &mut Remote) -> Vec<Result<u64, String>> {
    let world = &stage.world;
    let node = stage.clients.admin;
    let send = SendMessage { template: "", template_queues: 0, ..SendMessage::new(TOPIC, 0) };
    let messages = [(); 3].map(|()| world.next_message());
    let mut requests = messages.map(|message| {
        world.history().add(node, Event::Sending(message));
        send.command(body_of(message, 20))
    });
    let mut answers = [None, None, None];
    // Long enough for a relay that waits for an election; a time-out would close the connection.
    let _ = client.call_all(&mut requests, &mut answers, PAUSE_MAX).await;
    let outcome = |(message, answer): (_, Option<Command>)| {
        let stored = answer.as_ref().filter(|answer| answer.code == response::SUCCESS);
        let offset = stored.and_then(|answer| answer.ext("queueOffset")?.parse().ok());
        let acknowledged = |offset| Event::Acknowledged(message, (Queue::new(&broker_name(0), TOPIC, 0), offset));
        world.history().add(node, offset.map_or(Event::Unknown(message), acknowledged));
        offset.ok_or_else(|| format!("{:?}", answer.map(|answer| (answer.code, answer.remark))))
    };
    messages.into_iter().zip(answers).map(outcome).collect()
}

/// Sends until a burst is acknowledged.
async fn resumes(stage: &Stage, client: &mut Remote) -> Verdict {
    let deadline = stage.world.now() + PAUSE_MAX;
    loop {
        let sent = burst(stage, client).await;
        require(RELAYS, stage.world.now() <= deadline, || format!("after {PAUSE_MAX:?} sends give {sent:?}"))?;
        if sent.iter().all(Result::is_ok) {
            return Ok(());
        }
        stage.world.sleep(Duration::from_millis(50)).await;
    }
}

/// A pull of an empty queue, which the change of the master must end without an error.
async fn long_poll(puller: &mut Remote) -> Verdict {
    let pull = Pull { most: 1, hold: Some(Duration::from_secs(15)), ..Pull::new("waiting", TOPIC, 1, 0) };
    let answer = puller.call(pull.command(), PAUSE_MAX * 3).await;
    let is_harmless =
        |answer: &Command| (answer.code, answer.ext("nextBeginOffset")) == (response::PULL_NOT_FOUND, Some("0"));
    require(RELAYS, answer.as_ref().is_ok_and(is_harmless), || format!("a long poll ended with {answer:?}"))
}

/// The master knows the client by its own address, although its only heartbeat went to an earlier one.
async fn is_known_once(stage: &Stage) -> Verdict {
    let request = Command::request(request::GET_CONSUMER_CONNECTION_LIST).with("consumerGroup", GROUP);
    let known: ConsumerConnection = from_slice(&stage.cluster().ask(0, request).await?.body).unwrap_or_default();
    let host = format!("{}:", stage.world.ip(stage.clients.admin));
    let own =
        known.connection_set.iter().map(|member| member.client_id == CLIENT && member.client_addr.starts_with(&host));
    require(RELAYS, own.eq([true]), || format!("the master knows {:?}", known.connection_set))
}

/// To a given queue, so a send whose outcome is in doubt is not repeated.
async fn send(world: &World, stage: &Stage, producer: &Producer) -> Result<u64, Violation> {
    let node = stage.clients.admin;
    let message = world.next_message();
    let queue = MessageQueue { topic: TOPIC.to_owned(), broker_name: broker_name(0), queue_id: 0 };
    world.history().add(node, Event::Sending(message));
    let sent = producer.send_to(Message::new(TOPIC, body_of(message, 20)), &queue).await;
    let place = |offset: i64| (Queue::new(&queue.broker_name, TOPIC, 0), offset as u64);
    let event = sent.as_ref().map_or(Event::Unknown(message), |sent| Event::Acknowledged(message, place(sent.offset)));
    world.history().add(node, event);
    sent.map(|_| message).map_err(|error| Violation::new(FOLLOWS, format!("{error:?}")))
}

async fn receives(world: &World, consumer: &mut PullConsumer, message: u64) -> Verdict {
    let deadline = world.now() + SEND_LIMIT;
    let body = body_of(message, 20);
    while world.now() < deadline {
        let polled = consumer.poll(Duration::from_millis(100)).await.unwrap_or_default();
        if polled.iter().any(|received| received.body == body) {
            return Ok(());
        }
    }
    Err(Violation::new(FOLLOWS, format!("a consumer lacks message {message} after {SEND_LIMIT:?}")))
}
