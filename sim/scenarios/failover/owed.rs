//! What gRPC clients are owed arrives, whichever connections and members their calls take.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::proto::body::{ConsumeStats, SubscriptionGroupConfig, from_slice};
use metaq::proto::grpc::kinds::client_type::PUSH_CONSUMER;
use metaq::proto::grpc::{HeartbeatRequest, Message, NotifyClientTerminationRequest, Resource};
use metaq::proto::message::ids;
use metaq::proto::remoting::{Command, request};

use super::caller::{Caller, GROUP, TOPIC, commit, make_topic, send};
use super::cut_off::{a_slave, start, with_grpc, within};
use super::proxied::{Proxied, ack, change};
use super::sticky::{SEND_LIMIT, Sdk};
use crate::checkers::Violation;
use crate::client::requests::{self, SendMessage};
use crate::kit::promises::RENEWED;
use crate::net::{Barred, LinkState};
use crate::payload::body_of;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::BROKER_PORT;
use crate::world::{NodeId, Verdict, World};

/// Only `failover_owed` checks it.
/// INV-POP-12.
pub(crate) const ARRIVES: &str = "what a group is owed counts as lag, and is consumed or becomes a dead letter";
/// Only `failover_silent_group` checks it.
pub(crate) const AVOIDED: &str = "gRPC sends avoid a master while it is silent";

const SECOND: Duration = Duration::from_secs(1);
/// Longer than between two renewals.
const BACKOFF: Duration = Duration::from_secs(30);
/// Longer than a lease that nobody renews.
const WORK: Duration = Duration::from_secs(65);

pub const LEASES: Scenario = Scenario {
    play: |world, plan| leases(world, plan).boxed_local(),
    ..Scenario::new(
        "failover_leases",
        "behind a proxy, a push consumer works long on one message and fails another, while the master or the member \
         that forwarded them is killed",
        |draft| {
            with_grpc(draft);
        },
    )
}
.reaches("a lease outlived a member and many connections");

pub const OWED: Scenario = Scenario {
    play: |world, plan| owed(world, plan).boxed_local(),
    ..Scenario::new(
        "failover_owed",
        "after an election, a push consumer finds the retry of a pulling member, a removed queue, and a message that it \
         cannot read",
        |draft| {
            with_grpc(draft);
        },
    )
}
.reaches("a group got all that it was owed across an election");

pub const SILENT_GROUP: Scenario = Scenario {
    play: |world, plan| silent_group(world, plan).boxed_local(),
    ..Scenario::new("failover_silent_group", "a gRPC port hears nothing from one of two masters for a while", |draft| {
        with_grpc(draft.brokers(2..=2)).apart = true;
    })
}
.reaches("sends returned to a group that had been silent");

#[track_caller]
pub(super) fn ensure(holds: bool, checker: &'static str, otherwise: impl Into<String>) -> Verdict {
    if holds { Ok(()) } else { Err(Violation::new(checker, otherwise)) }
}

/// Kills a member, and starts it again once the group has a master.
pub(super) async fn replace(caller: &Caller, member: NodeId) -> Verdict {
    let was_master = caller.master() == member;
    caller.stage.world.kill(member);
    if was_master {
        caller.await_successor(member).await?;
    }
    caller.stage.world.boot(member);
    caller.stage.become_whole().await
}

async fn leases(world: World, plan: Arc<Plan>) -> Verdict {
    let (stage, caller) = start(&world, &plan).await?;
    let workload = stage.begin();
    let worker = Proxied::new(&stage, "worker");
    let rival = Proxied::new(&stage, "rival");
    let forwarder = a_slave(&stage);
    let heartbeat = HeartbeatRequest { group: Resource::named(GROUP), client_type: PUSH_CONSUMER };
    // The rival has to get `due` at `until`, and nothing before.
    let watch = async |until: Duration, due: Option<&Message>| {
        while world.now() < until + SECOND {
            worker.call(worker.next(), &heartbeat).await;
            if let Some(got) = rival.receive(rival.next(), None).await.pop() {
                let is_due = due.is_some_and(|due| due.body == got.body) && world.now() + SECOND > until;
                return ensure(
                    is_due,
                    RENEWED,
                    format!("a rival got a message at {:.3?} that was not due", world.now()),
                );
            }
            world.sleep(SECOND / 10).await;
        }
        ensure(due.is_none(), RENEWED, format!("a message was due at {until:.3?}, and is invisible"))
    };

    watch(world.now(), None).await?;
    let hold = async || {
        caller.fill(1).await?;
        worker
            .receive(forwarder, None)
            .await
            .pop()
            .ok_or_else(|| Violation::new(RENEWED, "a receive brought no message"))
    };
    let slow = &hold().await?;
    let failed = &hold().await?;
    watch(world.now() + 4 * SECOND, None).await?;
    replace(&caller, if world.random("victim").below(3) == 0 { forwarder } else { caller.master() }).await?;
    let work_ends = world.now() + WORK;
    ensure(worker.call(worker.next(), &change(failed, BACKOFF)).await, RENEWED, "a change was refused")?;
    watch(world.now() + BACKOFF, Some(failed)).await?;
    watch(work_ends, None).await?;
    let goodbye = NotifyClientTerminationRequest { group: Resource::named(GROUP) };
    ensure(worker.call(worker.next(), &goodbye).await, RENEWED, "a termination was refused")?;
    watch(world.now() + SECOND, Some(slow)).await?;
    sometimes!("a lease outlived a member and many connections");
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

async fn lag(caller: &Caller) -> Result<i64, Violation> {
    let answer = caller.insist(Command::request(request::GET_CONSUME_STATS).with("consumerGroup", GROUP)).await?;
    Ok(from_slice::<ConsumeStats>(&answer.body).map_or(-1, |stats| stats.total_diff()))
}

/// Where a queue of the first group ends.
async fn end_of(caller: &Caller, topic: &str) -> Result<u64, Violation> {
    let answer = caller.insist(requests::max_offset(topic, 0)).await?;
    Ok(answer.ext("offset").and_then(|offset| offset.parse().ok()).unwrap_or(0))
}

async fn owed(world: World, plan: Arc<Plan>) -> Verdict {
    let (stage, caller) = start(&world, &plan).await?;
    let workload = stage.begin();
    let [handed_back, unreadable, beside_it, in_removed_queue] = [(); 4].map(|()| world.next_message());
    let queues = |count| requests::make_topic(TOPIC, count);
    let group = SubscriptionGroupConfig { retry_max_times: 1, ..SubscriptionGroupConfig::new(GROUP) };
    caller.insist(requests::put_group(&group)).await?;

    let sent = caller.insist(send(TOPIC, handed_back, &[])).await?;
    let position = sent.ext("msgId").and_then(|id| ids::parse_offset_message_id(id).ok()).map_or(0, |(_, at)| at.0);
    caller.insist(requests::send_back(GROUP, TOPIC, position, 1, None)).await?;
    caller.insist(commit(1)).await?;
    caller.insist(queues(5)).await?;
    for (message, queue) in [(unreadable, 0), (beside_it, 0), (in_removed_queue, 4)] {
        caller.insist(SendMessage::new(TOPIC, queue).command(body_of(message, 20))).await?;
    }
    caller.insist(queues(1)).await?;
    world.sleep(3 * SECOND).await;
    replace(&caller, caller.master()).await?;
    // An election can repeat a retry or a committed message.
    let before = lag(&caller).await?;
    ensure(before >= 4, ARRIVES, format!("4 messages are owed, and the lag is {before}"))?;

    let consumer = Proxied::new(&stage, "consumer");
    let mut attempt_id = 0;
    let mut consumed = Vec::new();
    let consume = async {
        while lag(&caller).await? != 0 {
            let batch = consumer.receive(consumer.next(), Some(attempt_id)).await;
            // As Node's SDK: the whole response fails, and the attempt id stays.
            if batch.iter().all(|message| message.body != body_of(unreadable, 20)) {
                attempt_id += 1;
                for message in batch {
                    consumer.call(consumer.next(), &ack(&message)).await;
                    consumed.push(message.body.to_vec());
                }
            }
            world.sleep(SECOND / 4).await;
        }
        Verdict::Ok(())
    };
    within(&world, 25 * SECOND, ARRIVES, "the group's lag", consume).await??;
    for message in [handed_back, beside_it, in_removed_queue] {
        ensure(consumed.contains(&body_of(message, 20)), ARRIVES, format!("the lag is 0, and {message} has not come"))?;
    }
    let dead = end_of(&caller, &format!("%DLQ%{GROUP}")).await?;
    ensure(dead == 1, ARRIVES, format!("one message is unreadable, and there are {dead} dead letters"))?;
    sometimes!("a group got all that it was owed across an election");
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

async fn silent_group(world: World, plan: Arc<Plan>) -> Verdict {
    let (stage, caller) = start(&world, &plan).await?;
    let workload = stage.begin();
    let silent = caller.master();
    let port = stage.cluster().brokers[1];
    caller.call(port, make_topic(TOPIC)).await;
    world.sleep(SECOND).await;
    let mut sdk = Sdk::new(&stage, "producer", &[port]);
    // Twice round all queues.
    let mut failed_attempts = async || {
        let mut failed = 0;
        for _ in 0..16 {
            failed += u32::from(!sdk.send(world.next_message(), SEND_LIMIT).await);
            world.sleep(SECOND * 3 / 4).await;
        }
        failed
    };
    ensure(failed_attempts().await == 0, AVOIDED, "a send failed without a fault")?;
    world.shut_link(silent, port, LinkState::Cut, "cut");
    // Otherwise the sends would take a detour.
    for slave in stage.members[0].iter().filter(|member| **member != silent) {
        world.network().bar_port(*slave, BROKER_PORT, Some(Barred::Silent));
    }
    let failed = failed_attempts().await;
    ensure(failed <= 1, AVOIDED, format!("{failed} attempts went to the silent master"))?;
    world.open_all_links();
    let before = end_of(&caller, TOPIC).await?;
    ensure(failed_attempts().await == 0, AVOIDED, "a send failed after the repair")?;
    ensure(end_of(&caller, TOPIC).await? > before, AVOIDED, "the master is back and gets no sends")?;
    sometimes!("sends returned to a group that had been silent");
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}
