//! Push consumers on the gRPC port, whose leases last as long as they show life.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::client::grpc::Channel;
use metaq::proto::grpc::kinds::client_type::PUSH_CONSUMER;
use metaq::proto::grpc::{
    ChangeInvisibleDurationRequest, HeartbeatRequest, MessageQueue, NotifyClientTerminationRequest,
    ReceiveMessageRequest, Resource, Status, Time, code,
};

use super::consumer::Ask;
use super::group::{CONSUMERS, PopGroup, expect, gets};
use crate::checkers::Violation;
use crate::cluster::Cluster;
use crate::faults::{Fault, NetFault};
use crate::kit::promises::RENEWED;
use crate::kit::script::at_step;
use crate::plan::{Plan, broker_name};
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::well_known::{GROUP, STORE, TOPIC};
use crate::workload::pop::seen::{Call, Terms};
use crate::world::{Verdict, World};

pub const RENEWAL: Scenario = Scenario {
    name: "pop_renewal",
    mark: "a renewed message came after its receive's deadline",
    story: "gRPC: of four consumers with auto_renew one gets its response too late, one stays, one terminates and one \
            disconnects; each message becomes visible at its time",
    draft: |d| {
        let for_us = d.lan().usual().random("clog").between(2_100_000, 8_000_000);
        at_step(
            d,
            LATE,
            1,
            0,
            Fault::Net(NetFault::Clog { from: broker_name(0), to: CONSUMERS[0].to_owned(), for_us }),
        );
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const LATE: &str = "a response follows";
const PORT: u16 = 8081;
const LIMIT: Duration = Duration::from_secs(2);
/// How long a message stays invisible once nobody renews it.
const AFTER_LOSS: Duration = Duration::from_secs(60);
/// How long the consumer that stays works on its message.
const WORK: Duration = Duration::from_secs(80);
const SLACK: Duration = Duration::from_millis(200);

fn failed(error: impl std::fmt::Display) -> Violation {
    Violation::new("a calm run has no failures", format!("a gRPC call failed: {error}"))
}

fn is_ok(what: &str, status: Option<Status>) -> Verdict {
    expect(what, status.map(|status| status.code), Some(code::OK))
}

async fn heartbeat(channel: &Channel) -> Verdict {
    let request = HeartbeatRequest { group: Resource::named(GROUP), client_type: PUSH_CONSUMER };
    is_ok("a heartbeat", channel.call(&request, LIMIT).await.map_err(failed)?.status)
}

/// The handle of the one visible message; `None` if no response came in time.
async fn receive(group: &PopGroup, channel: &Channel) -> Option<String> {
    // The checkers count its lease among those that nobody saw.
    let broker = group.master();
    let asked = group.cluster.world.now();
    group.shared.seen().receives.push(Call { broker, asked, answered: None, life: None, is_replicated: false });
    let request = ReceiveMessageRequest {
        group: Resource::named(GROUP),
        message_queue: Some(MessageQueue { topic: Resource::named(TOPIC), id: -1, ..MessageQueue::default() }),
        batch_size: 1,
        auto_renew: true,
        ..ReceiveMessageRequest::default()
    };
    channel.receive(&request, LIMIT).await.ok()?.1.pop()?.system_properties?.receipt_handle
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let settings = format!("grpcServerPort={PORT}\n");
    let path = format!("{STORE}/config/broker.properties");
    let cluster = Cluster::start_with(&world, &plan, &[(path.as_str(), settings.as_bytes())]).await;
    let (group, mut script) = PopGroup::on(&Stage::with_fixed_roles(cluster, &plan), Terms::default()).await?;
    let [_, mut rival, _] = group.consumers();
    gets(&mut rival, Ask::of(-1, 1_000), "a receive from empty queues", &[]).await?;
    let env = world.env(world.find(CONSUMERS[0]).expect("the group has this machine"));
    let address = format!("{}:{PORT}", world.ip(group.master()));
    let connect = async |name: &str| {
        let channel = Channel::connect(&env, &address, name).await.map_err(failed)?;
        heartbeat(&channel).await.map(|()| channel)
    };
    let hold = async |channel: &Channel, queue| {
        group.send(queue, 1, 8).await?;
        receive(&group, channel).await.ok_or_else(|| failed("a receive brought no message"))
    };
    let around = |after: Duration| world.now() + after - SLACK..world.now() + after + SLACK;
    // When the message of each queue has to become visible.
    let mut due: BTreeMap<u32, Range<Duration>> = BTreeMap::new();

    let late = connect("late").await?;
    group.send(0, 1, 8).await?;
    if !script.step(LATE, &[]).await {
        return Ok(());
    }
    let is_late = receive(&group, &late).await.is_none();
    sometimes!(is_late, "a renewed message came after its receive's deadline");
    due.insert(0, world.now()..world.now() + AFTER_LOSS + SLACK);
    script.over().await;

    let stays = connect("stays").await?;
    let first_handle = hold(&stays, 1).await?;
    let work_ends = world.now() + WORK;
    let disconnects = connect("disconnects").await?;
    hold(&disconnects, 2).await?;
    drop(disconnects);
    due.insert(2, around(AFTER_LOSS));
    let terminates = connect("terminates").await?;
    hold(&terminates, 3).await?;
    let goodbye = NotifyClientTerminationRequest { group: Resource::named(GROUP) };
    is_ok("a termination", terminates.call(&goodbye, LIMIT).await.map_err(failed)?.status)?;
    due.insert(3, around(Duration::from_secs(1)));

    let mut watch = async |until: Duration, due: &mut BTreeMap<u32, Range<Duration>>| {
        while world.now() < until {
            let batch = rival.receive(Ask { wait_ms: 5_000, ..Ask::of(-1, 30_000) }).await.unwrap_or_default();
            for handle in &batch {
                let now = world.now();
                let expected = due.remove(&handle.queue);
                if !expected.as_ref().is_some_and(|expected| expected.contains(&now)) {
                    let finding = format!("{} came at {now:.3?}, and was due in {expected:.3?}", handle.message);
                    return Err(Violation::new(RENEWED, finding));
                }
            }
            rival.ack(&batch).await;
            heartbeat(&late).await?;
            heartbeat(&stays).await?;
        }
        let hidden =
            |(queue, expected)| format!("the message of queue {queue} was due in {expected:.3?}, and is invisible");
        due.pop_first().map_or(Ok(()), |missing| Err(Violation::new(RENEWED, hidden(missing))))
    };
    watch(work_ends, &mut due).await?;
    let failure = ChangeInvisibleDurationRequest {
        group: Resource::named(GROUP),
        topic: Resource::named(TOPIC),
        receipt_handle: first_handle,
        invisible_duration: Some(Time::of_ms(1_000)),
        ..ChangeInvisibleDurationRequest::default()
    };
    is_ok("a change with the first handle", stays.call(&failure, LIMIT).await.map_err(failed)?.status)?;
    due.insert(1, around(Duration::from_secs(1)));
    watch(world.now() + Duration::from_millis(500), &mut due).await?;
    group.end().await
}
