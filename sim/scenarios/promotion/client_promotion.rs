//! A slave is promoted while the client library sends: how soon sends go on.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType::SyncFlush;

use crate::bounds::Bounds;
use crate::checkers::{Violation, works_again};
use crate::cluster::Cluster;
use crate::history::Event;
use crate::kit::library::producers::produce;
use crate::kit::replication::slaves::{WORKING, promote_newest};
use crate::kit::script::{MASTER, Script, at_step, kill};
use crate::plan::Plan;
use crate::routes::routes_are_true;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::world::{NodeId, Verdict, World};

/// After a promotion sends go on within seconds, however many routes without a master clients have seen.
pub const CLIENTS: Scenario = Scenario {
    name: "promotion_clients",
    mark: "producers of the library sent across a promotion",
    story: "the only master dies and a slave is promoted later: sends of the client library go on within 5 s of it",
    draft: |d| {
        d.nameservers(1..=2).brokers(1..=1).slaves(1..=1).flush(&[SyncFlush]);
        at_step(d, WORKING, 1, d.random("master").between(500_000, 5_000_000), kill(MASTER));
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// The new master tells the NameServers at once; a client that waits for it asks them several times a second.
const GOES_ON_WITHIN: Duration = Duration::from_secs(5);
const MESSAGES: u64 = 70;
const PACE: Duration = Duration::from_millis(400);

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = Cluster::start(&world, &plan).await;
    let bounds = Bounds::of(&plan);
    let mut random = world.random("promotion");
    routes_are_true(&cluster, bounds.registered).await?;
    let senders = [0, 1].map(|index| produce(&world, &cluster, &format!("producer-{index}"), MESSAGES, PACE));
    // It dies in its process: the NameServers see the connection end, and name a broker without a master.
    Script::begin(&world, &plan).step(WORKING, &[(MASTER, cluster.brokers[0])]).await;
    world.sleep(Duration::from_millis(random.below(6_000))).await;
    promote_newest(&mut cluster).await?;
    world.history().add(NodeId::WORLD, Event::Healed);
    sometimes!(senders.iter().any(|it| !it.is_finished()), "producers of the library sent across a promotion");
    for sender in senders {
        sender.await.map_err(|_| Violation::new("clients live", "a producer was killed"))?;
    }
    works_again(&world.history().timed(), GOES_ON_WITHIN)
}
