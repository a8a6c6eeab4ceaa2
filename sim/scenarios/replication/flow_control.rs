//! `haFlowControlEnable`: a slave gets the log at the configured rate, not faster and not slower.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;

use crate::checkers::Violation;
use crate::kit::replication::calm::{self, AT_ONCE, configure};
use crate::kit::replication::ending::slaves_are_copies;
use crate::kit::script::{Script, at_step, kill};
use crate::plan::Plan;
use crate::replicas::log_index::LogIndex;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::workload::Workload;
use crate::world::{Verdict, World};

pub const FLOW_CONTROL: Scenario = Scenario {
    name: "replication_flow_control",
    mark: "flow control held a slave back",
    story: "ASYNC_MASTER: a burst of sends, while the slave follows or is down; it gets them at maxHaTransferByteInSecond",
    draft: |d| {
        d.lan().slaves(1..=1).producers(1..=1, 20..=22, &[1]).sizes(1_800..=2_000);
        d.draw("haFlowControlEnable", &[true, true, false]).draw("maxHaTransferByteInSecond", &[16_000, 20_000]);
        if d.random("away").chance(400) {
            at_step(d, BURST, 1, 0, kill("broker-0-slave-1"));
        }
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// It tolerates a burst of one second, and 0.5 s at the end.
const PACED: &str = "a slave gets the log at the configured rate";
const BURST: &str = "a burst begins";

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = calm::begin(&world, &plan).await?;
    let master = cluster.brokers[0];
    let slave = cluster.slaves[0].node;
    if !cluster.config.ha_flow_control_enable {
        // It also applies to a slave that is connected already.
        configure(&cluster, master, "haFlowControlEnable=true".to_owned()).await?;
    }
    let before = LogIndex::default().update(&world.disk(slave)).end();
    Script::begin(&world, &plan).step(BURST, &[]).await;
    let began = world.now();
    Workload::start(&cluster, &plan).finished().await;
    world.boot(slave);
    let rate = cluster.config.max_ha_transfer_byte_in_second;
    let sent = world.now();
    let total = LogIndex::default().update(&world.disk(master)).end();
    let mut log = LogIndex::default();
    // Half a second is for the slave's start.
    let deadline = sent + Duration::from_millis(total * 1_000 / rate + 500);
    loop {
        let copied = log.update(&world.disk(slave)).end();
        let took = world.now() - began;
        // A link that was idle may send one second's bytes at once.
        let allowed = before + rate * (took.as_millis() as u64 + 1_000) / 1_000;
        if copied > allowed || copied < total && world.now() > deadline {
            let name = world.name(slave);
            let finding = format!("{name} has {copied} of {total} bytes after {took:?}, at {rate} bytes a second");
            return Err(Violation::new(PACED, finding));
        }
        if copied >= total {
            return slaves_are_copies(&cluster, AT_ONCE).await;
        }
        sometimes!(world.now() > sent + AT_ONCE, "flow control held a slave back");
        world.sleep(AT_ONCE / 2).await;
    }
}
