//! A producer starts while the only replica group that has its topic is down.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::proto::message::system::AUTO_CREATE_TOPIC;
use metaq::proto::remoting::response;

use super::caller::TOPIC;
use super::cut_off::start;
use super::drafts::{cluster, kill};
use crate::checkers::Violation;
use crate::client::{Remote, requests};
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::world::{Verdict, World};

pub const MISSING_GROUP: Scenario = Scenario {
    name: "failover_missing_group",
    mark: "the template's route returned with a missing group",
    story: "one of two groups is down, and a NameServer restarts; no producer is led to create its topic at the other",
    draft: |draft| {
        cluster(draft.brokers(2..=2)).failover().apart = true;
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const NO_SECOND_TOPIC: &str = "producers can create topics only while all replica groups are there";
const SECOND: Duration = Duration::from_secs(1);

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let (stage, _) = start(&world, &plan).await?;
    let workload = stage.begin();
    expect_routes(&stage, response::SUCCESS).await?;
    for member in &stage.members[0] {
        kill(&world.name(*member), 6_000).apply(&world);
    }
    kill(&world.name(stage.controllers[0]), 500).apply(&world);
    world.sleep(5 * SECOND).await;
    expect_routes(&stage, response::TOPIC_NOT_EXIST).await?;
    world.sleep(2 * SECOND).await;
    stage.heal(&workload).await?;
    world.sleep(SECOND).await;
    expect_routes(&stage, response::SUCCESS).await?;
    sometimes!("the template's route returned with a missing group");
    stage.judge(&workload).await
}

/// Asks each NameServer as a new producer does.
async fn expect_routes(stage: &Stage, expected: i32) -> Verdict {
    for address in stage.nameservers() {
        let mut remote = Remote::new(stage.world.env(stage.clients.admin), &address);
        for topic in [TOPIC, AUTO_CREATE_TOPIC] {
            let code = remote.call(requests::route(topic), SECOND).await.ok().map(|answer| answer.code);
            if code != Some(expected) {
                return Err(Violation::new(
                    NO_SECOND_TOPIC,
                    format!("{address} gives {code:?} for {topic}, not {expected}"),
                ));
            }
        }
    }
    Ok(())
}
