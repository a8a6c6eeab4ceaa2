//! Host names that resolve slowly, or to another node.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::proto::body::route::GetBrokerMemberGroupResponseBody;
use metaq::proto::controller::Overview;
use metaq::proto::remoting::{Command, own_request, request};

use super::drafts::{cluster, load};
use crate::checkers::Violation;
use crate::client::Remote;
use crate::draft::Draft;
use crate::plan::{Plan, broker_name};
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::well_known::NAMESERVER_PORT;
use crate::world::{NodeId, Verdict, World};

/// Each controller follows a leader and hears each member, and each NameServer knows each member.
pub const MESHED: &str = "all nodes find each other once names are right";
const HARMLESS: &str = "wrong names break no right connection";
const ADVICE: &str = "stale names lead to no advice to remove files";

const MESHED_WITHIN: Duration = Duration::from_secs(15);
const WRONG_FOR: Duration = Duration::from_secs(5);
const LOOK_EVERY: Duration = Duration::from_millis(500);

pub const SLOW: Scenario = Scenario {
    play: |world, plan| slow(world, plan).boxed_local(),
    ..Scenario::new("failover_slow_names", "a cluster forms and fails over while each look-up takes seconds", draft)
}
.reaches("a cluster formed with slow names");

pub const STALE: Scenario = Scenario {
    play: |world, plan| stale(world, plan).boxed_local(),
    ..Scenario::new("failover_stale_names", "all nodes restart while their names lead to each other", draft)
}
.reaches("a cluster formed after stale names");

fn draft(draft: &mut Draft) {
    load(cluster(draft).named(), 1);
}

async fn slow(world: World, plan: Arc<Plan>) -> Verdict {
    let delay = *world.random("names").pick(&[1_200, 2_000, 5_000]);
    world.network().slow_names(Duration::from_millis(delay));
    let stage = Stage::start(&world, &plan).await?;
    let workload = stage.begin();
    let master = stage.cluster().brokers[0];
    world.kill(master);
    stage.become_whole().await?;
    world.boot(master);
    become_meshed(&stage).await?;
    sometimes!("a cluster formed with slow names");
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

async fn stale(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    let nodes = &stage.controllers;
    let elections = stage.elections();
    stage.servers().into_iter().for_each(|node| world.disk(node).make_steady());
    become_meshed(&stage).await?;
    // All three rotate, or two or all lead to the last node.
    let leads_to = *world.random("names").pick(&[[1, 2, 0], [2, 1, 2], [2, 2, 2]]);
    nodes.iter().zip(leads_to).for_each(|(node, to)| world.network().mislead_name(*node, nodes[to]));
    world.sleep(WRONG_FOR).await;
    meshed(&stage).await.map_err(|finding| Violation::new(HARMLESS, finding))?;
    if stage.elections() != elections {
        return Err(Violation::new(HARMLESS, "there was an election"));
    }

    stage.servers().into_iter().for_each(|node| world.kill(node));
    world.sleep(LOOK_EVERY).await;
    stage.servers().into_iter().for_each(|node| world.boot(node));
    let until = world.now() + WRONG_FOR;
    while world.now() < until {
        world.sleep(LOOK_EVERY).await;
        for node in nodes {
            if let Some(advice) = overview(&stage, *node).await.trouble.filter(|text| text.contains("remove")) {
                return Err(Violation::new(ADVICE, advice));
            }
        }
    }
    world.network().heal();
    become_meshed(&stage).await?;
    stage.become_whole().await?;
    sometimes!("a cluster formed after stale names");
    let workload = stage.begin();
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

async fn become_meshed(stage: &Stage) -> Verdict {
    let world = &stage.world;
    let deadline = stage.world.now() + MESHED_WITHIN;
    while let Err(finding) = meshed(stage).await {
        if world.now() > deadline {
            return Err(Violation::new(MESHED, format!("after {} s, {finding}", MESHED_WITHIN.as_secs())));
        }
        world.sleep(LOOK_EVERY).await;
    }
    Ok(())
}

async fn meshed(stage: &Stage) -> Result<(), String> {
    let members: BTreeSet<String> = stage.members[0].iter().map(|node| stage.address(*node)).collect();
    for &node in &stage.controllers {
        let name = stage.world.name(node);
        let Overview { leader, groups, trouble, .. } = overview(stage, node).await;
        if leader.is_none() {
            return Err(format!("{name} has no leader: {trouble:?}"));
        }
        let heard = groups.get(&broker_name(0)).map_or(0, |group| group.living.len());
        if heard != members.len() {
            return Err(format!("the controller of {name} hears {heard} members"));
        }
        let registered = registered(stage, node).await;
        if registered != members {
            return Err(format!("the NameServer of {name} knows only {registered:?}"));
        }
    }
    Ok(())
}

async fn overview(stage: &Stage, node: NodeId) -> Overview {
    let body = ask(stage, node, Command::request(own_request::GET_CONTROLLERS)).await;
    serde_json::from_slice(&body).unwrap_or_default()
}

async fn registered(stage: &Stage, node: NodeId) -> BTreeSet<String> {
    let request = Command::request(request::GET_BROKER_MEMBER_GROUP)
        .with("clusterName", stage.clients.config_of(0).broker_cluster_name.as_str())
        .with("brokerName", broker_name(0).as_str());
    let body = ask(stage, node, request).await;
    let known: GetBrokerMemberGroupResponseBody = metaq::proto::body::from_slice(&body).unwrap_or_default();
    known.broker_member_group.broker_addrs.into_values().collect()
}

/// The body of a NameServer's response, asked at its IP address. Empty if there is none.
async fn ask(stage: &Stage, node: NodeId, request: Command) -> Vec<u8> {
    let address = format!("{}:{NAMESERVER_PORT}", stage.world.ip(node));
    let mut remote = Remote::new(stage.world.env(stage.clients.admin), address);
    remote.call(request, Duration::from_secs(1)).await.map(|response| response.body).unwrap_or_default()
}
