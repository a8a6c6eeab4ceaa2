//! Copies of a host: it returns from a snapshot, or a second machine runs under its address.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;

use super::drafts::{cluster, healthy_load};
use super::tools::{await_healthy, await_warning, may_stop};
use super::voter::settled;
use crate::checkers::Violation;
use crate::draft::Draft;
use crate::manual::RECOVERY;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::workload::generated::HEALTH_IS_TRUE;
use crate::world::{NodeId, Verdict, World};

pub const RENEWED: &str = "a voter that has lost entries draws a new id";
/// INV-FO-15.
pub const KEPT_OUT: &str = "a twin exits, and changes nothing";

pub const SNAPSHOT: Scenario = Scenario {
    play: |world, plan| snapshot(world, plan).boxed_local(),
    ..Scenario::new(
        "failover_snapshot",
        "a follower, the leader, both followers, or the leader and a follower return from snapshots; then a host is lost",
        draft,
    )
}
.reaches("a host could be lost after a return from snapshots");

fn draft(draft: &mut Draft) {
    healthy_load(cluster(draft), 4);
}

async fn snapshot(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    stage.servers().into_iter().for_each(|node| world.disk(node).make_steady());
    let workload = stage.begin();
    let mut random = world.random("story");
    let snapshots = Vec::from_iter(stage.controllers.iter().map(|node| (*node, world.disk(*node).snapshot())));
    // The restart gives the controllers entries that the snapshots lack.
    stage.restart(*random.pick(&stage.members[0]), Duration::from_millis(100)).await?;
    stage.become_whole().await?;
    settled(&stage, &stage.controllers).await?;
    world.sleep(Duration::from_secs(1)).await;

    let (leader, ids) = settled(&stage, &stage.controllers).await?;
    let followers = Vec::from_iter(stage.controllers.iter().copied().filter(|node| *node != leader));
    let restored = match plan.seed % 4 {
        0 => vec![followers[0]],
        1 => vec![leader],
        2 => followers.clone(),
        _ => vec![leader, followers[0]],
    };
    for (node, snapshot) in snapshots.into_iter().filter(|(node, _)| restored.contains(node)) {
        stage.restore(node, snapshot);
    }
    for node in &restored {
        let longest_ms = *random.pick(&[50, 4_000]);
        world.sleep(Duration::from_millis(random.below(longest_ms))).await;
        world.boot(*node);
    }
    stage.become_whole().await?;
    await_healthy(&stage).await?;
    let (_, after) = settled(&stage, &stage.controllers).await?;
    if restored == followers[..1] && after[&followers[0]] == ids[&followers[0]] {
        return Err(Violation::new(RENEWED, format!("{} has kept its id", world.name(followers[0]))));
    }

    let intact = *stage.controllers.iter().find(|node| !restored.contains(node)).expect("one of three is left");
    if !may_stop(&stage, intact).await {
        return Err(Violation::new(HEALTH_IS_TRUE, "a host of a healthy cluster may not stop"));
    }
    // Each of these losses needs a new entry at the controllers that have returned.
    world.kill(intact);
    if stage.layout().apart {
        world.kill(stage.present_master(0));
    }
    stage.become_whole().await?;
    sometimes!("a host could be lost after a return from snapshots");
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

pub const TWIN: Scenario = Scenario {
    play: |world, plan| twin(world, plan).boxed_local(),
    ..Scenario::new(
        "failover_twin",
        "a second machine runs under a member's address, empty or with a clone of its disk; then the member restarts",
        draft,
    )
}
.reaches("a twin stayed out while its original restarted");

async fn twin(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    stage.servers().into_iter().for_each(|node| world.disk(node).make_steady());
    let workload = stage.begin();
    let mut random = world.random("story");
    let original = *random.pick(&stage.members[0]);
    let twin = world.add_node("twin");
    if plan.seed.is_multiple_of(2) {
        world.disk(twin).clone_from_disk(&world.disk(original));
    }

    let before = stage.group(0);
    let mut ended = stage.launch_twin(twin, original);
    let deadline = world.now() + RECOVERY;
    let why = loop {
        if stage.group(0).map(|it| it.members.clone()) != before.as_ref().map(|it| it.members.clone()) {
            return Err(Violation::new(KEPT_OUT, "the group's members have changed"));
        }
        match ended.try_recv() {
            Ok(Some(why)) => break why,
            _ if world.now() > deadline => return Err(Violation::new(KEPT_OUT, "the twin still runs")),
            _ => world.sleep(Duration::from_millis(50)).await,
        }
    };
    if !why.contains(&format!("runs on the machine {}", world.ip(original))) {
        return Err(Violation::new(KEPT_OUT, format!("the twin ends with: {why}")));
    }
    world.kill(twin);
    await_warning(&stage, &stage.address(original), &world.ip(twin).to_string()).await?;

    // A service manager starts the twin again, and the original is away meanwhile.
    world.restart(twin);
    let _ended = stage.launch_twin(twin, original);
    restart_slowly(&stage, original, random.chance(500)).await?;
    if stage.group(0).map(|it| it.members.len()) != before.map(|it| it.members.len()) {
        return Err(Violation::new(KEPT_OUT, "the twin has joined while its original restarted"));
    }
    sometimes!("a twin stayed out while its original restarted");
    world.kill(twin);
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

async fn restart_slowly(stage: &Stage, node: NodeId, is_clean: bool) -> Verdict {
    let down = Duration::from_secs(4);
    if is_clean {
        stage.restart(node, down).await?;
    } else {
        stage.world.power_cut(node);
        stage.world.sleep(down).await;
        stage.world.boot(node);
    }
    stage.become_whole().await
}
