//! An fsync that takes longer than clients wait is named by health, at masters and slaves (INV-OP-4).

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;

use super::drafts::load;
use super::tools::{await_healthy, await_warning, state_of};
use crate::checkers::Violation;
use crate::draft::Draft;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::stage::Stage;
use crate::workload::generated::HEALTH_IS_TRUE;
use crate::world::{Verdict, World};

const STALL: Duration = Duration::from_secs(12);
/// By then, an fsync has begun and has outlasted the clients' 3 s.
const NOTICED_WITHIN: Duration = Duration::from_secs(5);

pub const SLOW_FSYNC: Scenario = Scenario {
    play: |world, plan| slow_fsync(world, plan).boxed_local(),
    ..Scenario::new(
        "slow_fsync",
        "a master's or a slave's disk stalls, with or without failover; health says so",
        draft,
    )
}
.reaches("health named a recent slow fsync");

fn draft(draft: &mut Draft) {
    load(draft.usual().lan(), 4);
    if draft.plan().seed % 4 < 2 {
        draft.slaves(1..=1);
    } else {
        draft.failover().apart = true;
    }
}

async fn slow_fsync(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    stage.servers().into_iter().for_each(|node| world.disk(node).make_steady());
    await_healthy(&stage).await?;

    let at_master = plan.seed.is_multiple_of(2);
    let master = stage.cluster().brokers[0];
    let node = *stage.members[0].iter().find(|node| (**node == master) == at_master).expect("there is a slave");
    let address = stage.address(node);
    let workload = stage.begin();
    world.sleep(Duration::from_secs(1)).await;
    world.disk(node).stall(STALL);
    world.sleep(NOTICED_WITHIN).await;

    // An elected master has been replaced by now, and serves nothing until it has closed its store.
    if !(at_master && plan.failover.is_some()) {
        let expected = if at_master { "FAILED" } else { "warning" };
        let state = state_of(&stage, &address, "an fsync has been running").await;
        if state.as_deref() != Some(expected) {
            return Err(Violation::new(HEALTH_IS_TRUE, format!("a hanging fsync is {state:?}, not {expected}")));
        }
    }
    await_warning(&stage, &address, "an fsync took").await?;
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}
