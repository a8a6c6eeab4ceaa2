//! A commit of a consumer offset that has got its response holds at every later master (INV-OFF-6).

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;

use super::caller::commit;
use super::cut_off::start;
use super::drafts::{cluster, isolate, kill, power_cut};
use crate::checkers::Violation;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::world::{Verdict, World};

pub const COMMITS: Scenario = Scenario {
    name: "failover_commits",
    mark: "another master was elected",
    story: "the master, or every member, is lost right after a commit's response; the next master has that offset",
    draft: |draft| {
        cluster(draft);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const KEPT: &str = "an election undoes no commit that has got its response";
const MESSAGES: u64 = 8;

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let (stage, caller) = start(&world, &plan).await?;
    let workload = stage.begin();
    let mut random = world.random("commits");
    caller.fill(MESSAGES).await?;
    // Under ASYNC_FLUSH, an offset falls back with the messages that a power cut takes.
    world.sleep(Duration::from_millis(stage.clients.config.flush_interval_commit_log + 500)).await;
    for is_last in [false, true] {
        let offsets = [(); 3].map(|()| random.between(1, MESSAGES) as i64);
        for offset in offsets {
            caller.insist(commit(offset)).await?;
        }
        let master = caller.master();
        if is_last {
            stage.members[0].iter().for_each(|node| power_cut(&world.name(*node), 500).apply(&world));
            world.sleep(Duration::from_secs(1)).await;
        } else {
            let fault = *random.pick(&[kill, power_cut, isolate]);
            fault(&world.name(master), 4_000).apply(&world);
            caller.await_successor(master).await?;
        }
        let found = caller.offset().await?;
        if found != Some(offsets[2]) {
            return Err(Violation::new(KEPT, format!("{offsets:?} were committed, and the offset is {found:?}")));
        }
        stage.become_whole().await?;
    }
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}
