//! The old master's response to a request for its tables arrives after the promotion.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;

use crate::checkers::Violation;
use crate::faults::{Fault, NetFault};
use crate::kit::replication::calm::{self, send_some};
use crate::kit::replication::slaves::{in_sync, promote_newest, tables};
use crate::kit::script::{MASTER, Script, at_step, stop};
use crate::kit::tables::{commit, make_topic};
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::GROUP;
use crate::world::{Verdict, World};

pub const LATE_TABLES: Scenario = Scenario {
    name: "promotion_late_tables",
    mark: "the old master's tables were on their way during a promotion",
    story: "the master's tables change behind a clogged link, and the slave is promoted; what arrives late changes nothing",
    draft: |d| {
        let for_us = d.lan().slaves(1..=1).random("clog").between(2_000_000, 6_000_000);
        let to = d.plan().roster().slaves.remove(0);
        at_step(d, COPIED, 1, 0, Fault::Net(NetFault::Clog { from: MASTER.to_owned(), to, for_us }));
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const COPIED: &str = "the slave has the tables";

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = calm::begin(&world, &plan).await?;
    let mut script = Script::begin(&world, &plan);
    let old = cluster.brokers[0];
    send_some(&cluster, 4).await?;
    cluster.ask(0, commit(GROUP, 1)).await?;
    in_sync(&cluster).await?;
    world.sleep(calm::AT_ONCE).await;
    script.step(COPIED, &[(MASTER, old)]).await;
    cluster.ask(0, commit(GROUP, 2)).await?;
    cluster.ask(0, make_topic(1)).await?;
    promote_newest(&mut cluster).await?;
    let new = cluster.brokers[0];
    sometimes!(!world.is_linked(old, new), "the old master's tables were on their way during a promotion");
    cluster.ask(0, commit(GROUP, 4)).await?;
    cluster.ask(0, make_topic(2)).await?;
    let before = tables(&cluster, new).await;
    script.over().await;
    world.sleep(Duration::from_secs(2)).await;
    let both = tables(&cluster, new).await.zip(before).ok_or_else(|| "does not respond".to_owned());
    stop(&world, old);
    both.and_then(|(after, before)| after.are_those_of(&before)).map_err(|finding| {
        Violation::new("a promoted broker takes nothing from its old master", format!("{} {finding}", world.name(new)))
    })
}
