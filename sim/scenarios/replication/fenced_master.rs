//! A master that starts with less than a slave has confirmed takes no messages, and the slave gives nothing up.

use std::sync::Arc;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::{AsyncFlush, SyncFlush};
use metaq::proto::remoting::response;

use crate::checkers::Violation;
use crate::commit_log::log_length;
use crate::kit::replication::calm::{self, AT_ONCE, REJOINED, send_some};
use crate::kit::replication::slaves::{send_to, started, tables};
use crate::kit::script::{Script, at_step, kill, stop};
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::TOPIC;
use crate::world::{Verdict, World};

pub const FENCED: Scenario = Scenario {
    name: "master_fenced",
    mark: "a master came back with less than a slave has",
    story: "the master starts with the disk of a slave that lacks one message; it refuses sends, and the other slave keeps its \
            log and its tables",
    draft: |d| {
        d.lan().slaves(2..=2).flush(&[SyncFlush, AsyncFlush]).draw("brokerRole", &["SYNC_MASTER", "ASYNC_MASTER"]);
        at_step(d, COPIED, 1, 0, kill("broker-0-slave-1"));
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// Slaves that do not respond at the master's start do not count.
const FENCES: &str = "a master that has lost confirmed messages takes no more";
const COPIED: &str = "both slaves have the log";

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = calm::begin(&world, &plan).await?;
    let master = cluster.brokers[0];
    let old = cluster.slaves[0].node;
    let whole = cluster.slaves[plan.slaves - 1].node;
    send_some(&cluster, 2).await?;
    world.sleep(AT_ONCE).await;
    Script::begin(&world, &plan).step(COPIED, &[]).await;
    send_some(&cluster, 1).await?;
    // An ASYNC_MASTER confirms it after its next fsync.
    world.sleep(REJOINED).await;
    let had = log_length(&world, whole);
    let own_tables = tables(&cluster, whole).await.unwrap_or_default();
    [old, master].into_iter().for_each(|node| stop(&world, node));
    let has_lost = log_length(&world, old) < had;
    sometimes!(has_lost, "a master came back with less than a slave has");
    world.disk(master).swap_with(&world.disk(old));
    started(&cluster, master).await;
    world.sleep(REJOINED).await;
    let code = send_to(&cluster, master, TOPIC).await;
    let length = log_length(&world, master);
    if !has_lost {
        return Ok(());
    }
    let name = world.name(whole);
    let has = log_length(&world, whole);
    if code == Some(response::SUCCESS) || length >= had || has != had {
        let finding = format!(
            "the master responds to a send with {code:?}, and its log ends at {length}; that of {name} ended at {had}, and \
             now at {has}"
        );
        return Err(Violation::new(FENCES, finding));
    }
    let kept = tables(&cluster, whole).await.unwrap_or_default().are_those_of(&own_tables);
    kept.map_err(|finding| Violation::new(FENCES, format!("{name} {finding}")))
}
