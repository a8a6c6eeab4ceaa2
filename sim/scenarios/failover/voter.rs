//! Faults of one controller: it loses its files, cannot write, or is cut from a broker. And changes of the set.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::env::Disk;
use metaq::proto::controller::{ControllerChange, Order, Overview};
use metaq::proto::remoting::{Command, own_request, response};
use serde_json::{from_slice, to_vec};

use super::drafts::{cluster, cut, healthy_load, load};
use super::tools::{await_healthy, await_warning, may_stop};
use crate::checkers::Violation;
use crate::client::Remote;
use crate::disk::{DriveSettings, disk_of};
use crate::draft::Draft;
use crate::plan::{Plan, broker_name};
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::stage::failover::WHOLE_WITHIN;
use crate::stage::failover::checkers::{LIVELY, VOTERS};
use crate::stage::failover::machines::NAMESERVER_DATA;
use crate::well_known::NAMESERVER_PORT;
use crate::workload::generated::HEALTH_IS_TRUE;
use crate::world::{NodeId, Verdict, World};

/// More entries than a log keeps, so that whoever joins gets a snapshot.
const FILLERS: usize = 50;
const PAUSE: Duration = Duration::from_millis(100);

pub const VOTER: Scenario = Scenario {
    play: |world, plan| play(world, plan).boxed_local(),
    ..Scenario::new("failover_voter", "a controller loses its files; one is added, one removed", draft)
}
.reaches("a controller was replaced, one added and one removed");

fn draft(draft: &mut Draft) {
    healthy_load(cluster(draft), 2).failover().apart = true;
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    let workload = stage.begin();
    let mut random = world.random("controllers");
    let mut controllers = stage.controllers.clone();
    let (leader, before) = settled(&stage, &controllers).await?;
    if random.chance(500) {
        // The rules refuse it only when its entry is applied.
        let filler = to_vec(&Order::Forget { name: broker_name(0), id: 999 }).expect("it is JSON");
        for _ in 0..FILLERS {
            call(&stage, leader, own_request::ORDER_GROUP, filler.clone()).await;
        }
    }

    let lost = *random.pick(&controllers);
    let folder = Path::new(NAMESERVER_DATA).join("controller");
    world.kill(lost);
    if random.chance(500) {
        disk_of(&world, lost).remove_dir_all(&folder).expect("a voter has this folder");
    } else {
        world.disk(lost).flip_bit(&folder.join("state"), random.below(200), 3).expect("a voter has this file");
    }
    world.disk(lost).settle();
    world.sleep(Duration::from_millis(random.below(500))).await;
    world.boot(lost);
    if random.chance(500) {
        // It may strike at any step of the replacement.
        world.sleep(Duration::from_millis(random.below(1_800))).await;
        let struck = *random.pick(&controllers);
        world.power_cut(struck);
        world.boot(struck);
    }
    let (_, after) = settled(&stage, &controllers).await?;
    if let Some(node) = controllers.iter().find(|node| (before[*node] == after[*node]) == (**node == lost)) {
        let finding = format!("{} had the id {}, and has {}", world.name(*node), before[node], after[node]);
        return Err(Violation::new(VOTERS, finding));
    }

    let added = world.add_node("controller-added");
    controllers.push(added);
    let peers = controllers.iter().map(|node| address(&stage, *node)).collect();
    stage.machines().peers.insert(added, peers);
    stage.launch(added);
    change(&stage, &controllers, ControllerChange::Add(address(&stage, added))).await?;
    settled(&stage, &controllers).await?;

    let removed = controllers.remove(random.below(3) as usize);
    let everybody = [&controllers[..], &[removed]].concat();
    if random.chance(500) {
        world.kill(removed);
    }
    change(&stage, &everybody, ControllerChange::Remove(address(&stage, removed))).await?;
    let (_, before) = settled(&stage, &controllers).await?;

    // Each comes back with the line that it had, also the one that was removed.
    for node in everybody {
        if world.is_alive(node) {
            world.power_cut(node);
        }
        world.boot(node);
    }
    if settled(&stage, &controllers).await?.1 != before {
        return Err(Violation::new(VOTERS, "a restart has changed the voters"));
    }
    let master = stage.cluster().brokers[0];
    let elections = stage.elections();
    world.kill(master);
    let is_replaced = || (stage.elections() > elections).then_some(()).ok_or("nobody is elected".to_owned());
    stage.wait(WHOLE_WITHIN, LIVELY, is_replaced).await?;
    world.boot(master);
    sometimes!("a controller was replaced, one added and one removed");
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

pub const UNWRITABLE: Scenario = Scenario {
    play: |world, plan| unwritable(world, plan).boxed_local(),
    ..Scenario::new(
        "failover_unwritable",
        "an idle controller's disk is full or hangs; health and may-stop notice",
        draft,
    )
}
.reaches("health named a controller that could not write");

async fn unwritable(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    let workload = stage.begin();
    stage.heal(&workload).await?;
    await_healthy(&stage).await?;
    let mut controllers = stage.controllers.clone();
    controllers.rotate_left(world.random("story").below(3) as usize);
    let disk = world.disk(controllers[0]);
    match plan.seed % 2 {
        0 => disk.leave_free(0),
        _ => disk.stall(Duration::from_secs(14)),
    }
    await_warning(&stage, &address(&stage, controllers[0]), "cannot write").await?;
    if may_stop(&stage, controllers[1]).await || !may_stop(&stage, controllers[0]).await {
        return Err(Violation::new(HEALTH_IS_TRUE, "`may-stop` counts a controller that cannot write"));
    }
    sometimes!("health named a controller that could not write");
    disk.set_capacity(DriveSettings::SSD.capacity);
    await_healthy(&stage).await?;
    stage.judge(&workload).await
}

pub const RELAYED: Scenario = Scenario {
    play: |world, plan| relayed(world, plan).boxed_local(),
    ..Scenario::new("failover_relayed", "a member is cut from the controllers' leader, and restarts", |draft| {
        load(cluster(draft), 4);
    })
}
.reaches("a member that was cut from the leader rejoined");

async fn relayed(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    let workload = stage.begin();
    let (leader, _) = settled(&stage, &stage.controllers).await?;
    let others = Vec::from_iter(stage.members[0].iter().copied().filter(|node| *node != leader));
    let (member, master) = (others[0], others[1]);
    // The controllers drop an order that comes within a tick of an election.
    world.sleep(Duration::from_secs(1)).await;
    if stage.master(0) != Some(master) {
        stage.promote(master, false).await;
    }
    stage.become_whole().await?;

    cut(&world.name(member), &world.name(leader), 1_000_000).apply(&world);
    world.kill(member);
    world.sleep(Duration::from_millis(world.random("story").below(3_000))).await;
    world.boot(member);
    stage.become_whole().await?;
    sometimes!("a member that was cut from the leader rejoined");
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

/// As the peer lists spell it.
fn address(stage: &Stage, node: NodeId) -> String {
    let listed = stage.controllers.iter().zip(stage.nameservers()).find(|(first, _)| **first == node);
    listed.map_or_else(|| format!("{}:{NAMESERVER_PORT}", stage.world.ip(node)), |(_, address)| address)
}

async fn call(stage: &Stage, node: NodeId, code: i32, body: Vec<u8>) -> Option<Command> {
    let mut remote = Remote::new(stage.world.env(stage.clients.admin), address(stage, node));
    remote.call(Command::request(code).with_body(body), Duration::from_secs(15)).await.ok()
}

/// Asks one controller after the other until one has made the change.
async fn change(stage: &Stage, controllers: &[NodeId], change: ControllerChange) -> Verdict {
    let world = &stage.world;
    let deadline = stage.world.now() + WHOLE_WITHIN;
    let body = to_vec(&change).expect("it is JSON");
    let mut remarks = BTreeMap::new();
    while world.now() < deadline {
        for node in controllers.iter().filter(|node| world.is_alive(**node)) {
            match call(stage, *node, own_request::CHANGE_CONTROLLERS, body.clone()).await {
                Some(Command { code: response::SUCCESS, .. }) => return Ok(()),
                answer => drop(remarks.insert(world.name(*node), answer.and_then(|answer| answer.remark))),
            }
        }
        world.sleep(PAUSE).await;
    }
    Err(Violation::new("an administrator's request is carried out", format!("{change:?} is refused: {remarks:?}")))
}

/// Waits until exactly these machines are the voters, and agree. Returns the leader and their ids.
pub(super) async fn settled(
    stage: &Stage,
    controllers: &[NodeId],
) -> Result<(NodeId, BTreeMap<NodeId, u64>), Violation> {
    let world = &stage.world;
    let deadline = stage.world.now() + WHOLE_WITHIN;
    loop {
        let mut all = Vec::new();
        for node in controllers {
            let answer = call(stage, *node, own_request::GET_CONTROLLERS, Vec::new()).await;
            all.push(answer.and_then(|answer| from_slice::<Overview>(&answer.body).ok()).unwrap_or_default());
        }
        match agreement(stage, controllers, &all) {
            Some(agreed) => return Ok(agreed),
            None if world.now() > deadline => {
                let said: Vec<_> = all.iter().map(|it| (&it.leader, &it.controllers, &it.trouble)).collect();
                return Err(Violation::new(LIVELY, format!("the controllers do not settle: {said:?}")));
            }
            None => world.sleep(PAUSE).await,
        }
    }
}

fn agreement(stage: &Stage, nodes: &[NodeId], all: &[Overview]) -> Option<(NodeId, BTreeMap<NodeId, u64>)> {
    let (leader, leading) = nodes.iter().zip(all).find(|(_, overview)| overview.leads)?;
    let id = |node: &NodeId| {
        let listed = leading.controllers.iter().find(|it| it.address == address(stage, *node))?;
        (listed.votes && listed.reached == Some(true)).then_some((*node, listed.id))
    };
    let group = |overview: &Overview| overview.groups.get(&broker_name(0)).and_then(|report| report.group.clone());
    let agrees = |it: &Overview| {
        let ids = |overview: &Overview| overview.controllers.iter().map(|it| it.id).collect::<Vec<_>>();
        it.leader == leading.leader && ids(it) == ids(leading) && group(it).is_some() && group(it) == group(leading)
    };
    let ids = nodes.iter().map(id).collect::<Option<_>>()?;
    (leading.controllers.len() == nodes.len() && all.iter().all(agrees)).then_some((*leader, ids))
}
