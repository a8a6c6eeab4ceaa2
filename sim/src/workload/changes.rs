//! An operator's changes. What was acknowledged is found at every later master, and routes come to show the topics.

use std::collections::BTreeMap;
use std::time::Duration;

use metaq::proto::body::{from_slice, SubscriptionGroupConfig, SubscriptionGroupWrapper, TopicConfig};
use metaq::proto::remoting::{request, response, Command};

use crate::checkers::Violation;
use crate::client::{body_of, Routes};
use crate::kit::requests::{self, SendMessage};
use crate::plan::broker_name;
use crate::scenarios::Verdict;
use crate::sometimes;
use crate::stage::failover::checkers::TABLES;
use crate::stage::lasting::Phase;
use crate::stage::{Bounds, Stage};

/// A name with a failed change is exempt.
const ROUTED: &str = "routes match the brokers' topics";
/// Resets move groups within its first queue.
const TOPIC: &str = "ledger";
/// Of queues, retries and offsets.
const VALUE_MAX: u32 = 5;
/// In each phase.
const CHANGES_MAX: u32 = 20;

/// What has a value: a topic's queues, a group's retries, or a group's offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Topic,
    Group,
    Offset,
}

pub(super) async fn prepare(stage: &Stage) -> Verdict {
    for _ in 0..VALUE_MAX {
        stage.insist(0, SendMessage::new(TOPIC, 0).command(body_of(0, 8))).await?;
    }
    Ok(())
}

pub(super) async fn run(stage: &Stage) -> Verdict {
    let world = &stage.world;
    let mut random = stage.world.random("changes");
    // `None` is deleted. A name whose change has failed leaves the map for good: that change may yet take effect.
    let mut values: BTreeMap<(Kind, String), Option<u32>> = BTreeMap::new();
    for phase in [Phase::Faults, Phase::Struck] {
        stage.reach(phase).await;
        for _ in (0..CHANGES_MAX).take_while(|_| stage.phase() == phase) {
            world.sleep(Duration::from_millis(random.below(900))).await;
            let known = values.keys().nth(random.below(2 * values.len() as u64 + 1) as usize).cloned();
            let kind = *random.pick(&[Kind::Topic, Kind::Group, Kind::Offset]);
            let key = known.unwrap_or_else(|| (kind, format!("changed-{}", world.next_message() % 10_000)));
            let deletes = values.remove(&key).flatten().is_some() && key.0 != Kind::Offset && random.chance(500);
            let value = (!deletes).then(|| random.between(1, VALUE_MAX.into()) as u32);
            if change(stage, &key, value).await.is_some() {
                world.note(stage.clients.admin, "history", &[], &format!("set {:?} {} to {value:?}", key.0, key.1));
                world.step(super::CHANGED);
                values.insert(key, value);
            }
        }
    }
    stage.reach(Phase::Settled).await;
    for (key @ (kind, name), value) in &values {
        let found = read(stage, key).await?;
        if found != *value {
            return Err(Violation::new(TABLES, format!("{kind:?} {name} was set to {value:?}, and is {found:?}")));
        }
        sometimes!(stage.elections() > 0, "an acknowledged change was found at the next master");
        if let (Kind::Topic, Some(queues)) = (kind, value) {
            is_routed(stage, name, *queues).await?;
        }
    }
    Ok(())
}

async fn change(stage: &Stage, (kind, name): &(Kind, String), value: Option<u32>) -> Option<Command> {
    let request = match (kind, value) {
        (Kind::Topic, Some(queues)) => requests::make_topic(name, queues),
        (Kind::Topic, None) => requests::delete_topic(name),
        (Kind::Group, Some(retries)) => requests::put_group(&SubscriptionGroupConfig {
            retry_max_times: retries as i32,
            ..SubscriptionGroupConfig::new(name)
        }),
        (Kind::Group, None) => requests::delete_group(name, true),
        (Kind::Offset, _) => {
            stage.ask_master(0, requests::make_group(name)).await?;
            requests::reset(name, TOPIC, 0, value.map(u64::from), 0)
        }
    };
    stage.ask_master(0, request).await
}

async fn read(stage: &Stage, (kind, name): &(Kind, String)) -> Result<Option<u32>, Violation> {
    Ok(match kind {
        Kind::Topic => {
            let request = Command::request(request::GET_TOPIC_CONFIG).with("topic", name);
            let answer = stage.insist_on(0, request, &[response::SUCCESS, response::TOPIC_NOT_EXIST]).await?;
            let topic = from_slice::<TopicConfig>(&answer.body).ok().filter(|_| answer.code == response::SUCCESS);
            topic.map(|topic| topic.write_queue_nums as u32)
        }
        Kind::Group => {
            let answer = stage.insist(0, Command::request(request::GET_ALL_SUBSCRIPTIONGROUP_CONFIG)).await?;
            let groups: SubscriptionGroupWrapper = from_slice(&answer.body).unwrap_or_default();
            groups.subscription_group_table.get(name).map(|group| group.retry_max_times as u32)
        }
        Kind::Offset => {
            let answer = stage.insist(0, requests::query_offset(name, TOPIC, 0, true)).await?;
            answer.ext("offset").and_then(|offset| offset.parse().ok())
        }
    })
}

pub(super) async fn is_routed(stage: &Stage, topic: &str, queues: u32) -> Verdict {
    let world = &stage.world;
    let deadline = stage.world.now() + Bounds::of(&stage.plan).registered;
    for (address, _) in
        stage.nameservers().into_iter().zip(&stage.controllers).filter(|(_, node)| stage.is_spared(**node))
    {
        let mut routes = Routes::new(world.env(stage.clients.admin), std::slice::from_ref(&address));
        loop {
            let all = routes.route(topic).await.map(|route| route.queue_datas).unwrap_or_default();
            match all.iter().find(|it| it.broker_name == broker_name(0)).map(|it| it.write_queue_nums as u32) {
                told if told == Some(queues) => break,
                told if world.now() > deadline => {
                    return Err(Violation::new(
                        ROUTED,
                        format!("{topic} has {queues} queues, and {address} tells {told:?}"),
                    ));
                }
                _ => world.sleep(Duration::from_secs(1)).await,
            }
        }
    }
    Ok(())
}
