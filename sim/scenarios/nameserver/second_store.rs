//! A second broker starts on a store of its own, under the name and id of one that runs.

use std::future::pending;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::server::BrokerHandle;

use crate::bounds::Bounds;
use crate::checkers::Violation;
use crate::client::{ClientError, Routes};
use crate::cluster::Cluster;
use crate::net::LinkState;
use crate::plan::Plan;
use crate::routes::routes_are_true;
use crate::scenarios::Scenario;
use crate::well_known::BROKER_PORT;
use crate::world::{NodeId, Verdict, World};

pub const SECOND_STORE: Scenario = Scenario {
    play: |world, plan| play(world, plan).boxed_local(),
    ..Scenario::new(
        "second_store",
        "a second master of one name gets no route while the first runs, and replaces it once that is killed or silent",
        |draft| {
            draft.lan().nameservers(1..=2);
        },
    )
}
.reaches("a second broker of one name and id was refused");

const ONE_STORE: &str = "a name has one store";
/// Both brokers register several times in this period.
const WATCHED: Duration = Duration::from_secs(130);
/// A refused broker has tried again within this time.
const RETRIED: Duration = Duration::from_secs(7);
const LOOK_EVERY: Duration = Duration::from_millis(500);

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let bounds = Bounds::of(&plan);
    routes_are_true(&cluster, bounds.registered).await?;
    let first = cluster.brokers[0];
    let second = start_second(&cluster);
    stays_routed(&cluster, first).await?;

    if world.random("second store").chance(500) {
        world.kill(first);
        world.sleep(RETRIED).await;
        is_routed(&cluster, second).await?;
        world.boot(first);
    } else {
        for nameserver in &cluster.nameservers {
            world.shut_link(first, *nameserver, LinkState::Cut, "silence");
        }
        world.sleep(bounds.expired + RETRIED).await;
        is_routed(&cluster, second).await?;
        for nameserver in &cluster.nameservers {
            world.open_link(first, *nameserver, LinkState::Cut, "silence");
        }
    }
    stays_routed(&cluster, second).await
}

fn start_second(cluster: &Cluster) -> NodeId {
    let world = cluster.world.clone();
    let node = world.add_node("second");
    let settings = cluster.settings_of(0);
    let address = SocketAddr::new(world.ip(node).into(), BROKER_PORT);
    cluster.world.spawn(node, async move {
        match BrokerHandle::start(&world.env(node), settings, address, None).await {
            Ok(_running) => pending().await,
            Err(error) => world.violated(Violation::new("a broker starts", format!("{error:#}"))),
        }
    });
    node
}

async fn stays_routed(cluster: &Cluster, broker: NodeId) -> Verdict {
    let end = cluster.world.now() + WATCHED;
    while cluster.world.now() < end {
        is_routed(cluster, broker).await?;
        cluster.world.sleep(LOOK_EVERY).await;
    }
    Ok(())
}

/// Checks that each NameServer that responds routes the broker name to `broker`, and to no other.
async fn is_routed(cluster: &Cluster, broker: NodeId) -> Verdict {
    let world = &cluster.world;
    let expected = format!("{}:{BROKER_PORT}", world.ip(broker));
    for nameserver in cluster.nameserver_addresses() {
        let mut routes = Routes::new(world.env(cluster.admin), std::slice::from_ref(&nameserver));
        // Every broker has a topic of its own name.
        let routed = match routes.route(&cluster.broker_name(0)).await {
            Ok(route) => Vec::from_iter(route.broker_datas.into_iter().flat_map(|it| it.broker_addrs.into_values())),
            Err(ClientError::NoRoute) => Vec::new(),
            Err(_) => continue,
        };
        if routed != [expected.as_str()] {
            return Err(Violation::new(ONE_STORE, format!("{nameserver} routes to {routed:?}, not to {expected}")));
        }
    }
    Ok(())
}
