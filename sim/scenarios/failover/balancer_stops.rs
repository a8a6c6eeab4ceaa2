//! Health goes the clients' way (INV-OP-4): every server is well, and only the balancer in front of them stops.

use std::sync::Arc;

use futures::FutureExt;

use super::balancer::Balancer;
use super::drafts::{cluster, healthy_load};
use crate::checkers::Violation;
use crate::client::Producer;
use crate::kit::operator::Operator;
use crate::plan::{Plan, Send};
use crate::scenarios::Scenario;
use crate::stage::Stage;
use crate::well_known::{BROKER_PORT, GRPC_PORT, TOPIC};
use crate::workload::generated::HEALTH_IS_TRUE;
use crate::world::{Verdict, World};
use crate::{manual, sometimes};

const SETTLES: &str = "a settled cluster is called healthy";

pub const STOPS: Scenario = Scenario {
    play: |world, plan| play(world, plan).boxed_local(),
    ..Scenario::new("failover_balancer_stops", "the balancer stops, and health has to notice", |draft| {
        healthy_load(cluster(draft), 1);
    })
}
.reaches("health warned of a stopped balancer");

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let node = world.add_node("balancer");
    let mut plan = (*plan).clone();
    let address = format!("{}:{BROKER_PORT}", world.ip(node));
    plan.failover.get_or_insert_default().members.insert("serviceAddress".to_owned(), address);
    let stage = Stage::start(&world, &Arc::new(plan)).await?;
    Balancer::start(&stage, node).forward_port(node, GRPC_PORT);
    let workload = stage.begin();
    stage.heal(&workload).await?;

    await_healthy(&stage).await?;
    world.kill(node);
    let warnings = findings(&stage).await?;
    sometimes!(!warnings.is_empty(), "health warned of a stopped balancer");

    world.restart(node);
    Balancer::start(&stage, node).forward_port(node, GRPC_PORT);
    await_healthy(&stage).await?;
    stage.judge(&workload).await
}

async fn await_healthy(stage: &Stage) -> Verdict {
    let deadline = stage.world.now() + manual::RECOVERY;
    loop {
        match findings(stage).await? {
            none if none.is_empty() => return Ok(()),
            some if stage.world.now() > deadline => return Err(Violation::new(SETTLES, some.join("; "))),
            _ => stage.world.sleep(manual::RECOVERY / 20).await,
        }
    }
}

/// The rows of health that are not `ok`. If there is none, a new producer has to get its message acknowledged.
async fn findings(stage: &Stage) -> Result<Vec<String>, Violation> {
    let world = &stage.world;
    let admin = stage.clients.admin;
    let rows = Operator::of(stage).run_in_task("cluster health", &[]).await.expect("bad health is no error");
    let troubled = rows.as_array().into_iter().flatten().filter(|row| row["state"] != "ok");
    let findings = Vec::from_iter(troubled.map(|row| row["what"].to_string()));
    if findings.is_empty() {
        let mut producer = Producer::new(world.clone(), admin, &stage.nameservers(), TOPIC);
        if !producer.send(&Send { message: world.next_message(), bytes: 20, ..Send::default() }).await {
            return Err(Violation::new(HEALTH_IS_TRUE, "after `healthy`, a send by the routes fails"));
        }
    }
    Ok(findings)
}
