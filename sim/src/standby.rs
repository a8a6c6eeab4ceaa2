//! Runs the product's standby on a simulated machine at a second site.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::channel::oneshot;
use metaq::config::broker::BrokerSettings;
use metaq::server::standby::Standby;
use metaq::server::standby::StandbySetup;

use crate::net::LinkSettings;
use crate::plan::Plan;
use crate::well_known::NAMESERVER_PORT;
use crate::world::{NodeId, World};

/// The name of the standby, and of its machine.
pub(crate) const STANDBY: &str = "standby";
/// The standby's data folder, which a node has after a take-over.
pub(crate) const DATA: &str = "/data/node";
/// The round trips between the two sites.
pub(crate) const ROUND_TRIPS_MS: [u64; 4] = [2, 40, 100, 200];

/// The name of the checker that a standby is in no route and no replica group, and that no send counts it (INV-SB-1).
pub(crate) const UNCOUNTED: &str = "nothing counts a standby";
/// The name of the checker that a standby has all that was acknowledged before the moment that it reports (INV-SB-3).
pub(crate) const TRUE_LAG: &str = "a standby's reported lag is true";
pub(crate) const CATCHES_UP: &str = "a standby catches up";
const RUNS: &str = "a standby keeps running";

/// Adds a machine at the second site. Half of the seeds lose one packet in a hundred on the way.
pub(crate) fn add_distant(world: &World, name: &str, round_trip_ms: u64) -> NodeId {
    let node = world.add_node(name);
    let latency_max = Duration::from_millis(round_trip_ms) / 2;
    let loss_per_mille = *world.random("distant link").pick(&[0, 10]);
    let link = LinkSettings { latency_min: latency_max * 9 / 10, latency_max, loss_per_mille, ..LinkSettings::LAN };
    world.network().set_distant(node, Some(link));
    node
}

/// Makes `metaq up --standby` a machine's program, and starts it. `settings` gives those of a node's first broker, whose
/// NameServers are the standby's peers.
pub(crate) fn launch(
    world: &World,
    node: NodeId,
    plan: &Plan,
    settings: impl Fn() -> anyhow::Result<BrokerSettings> + Clone + Send + Sync + 'static,
) {
    let nameserver = plan.nameserver_config().expect("a plan has good settings");
    world.set_program(node, move |world| {
        let (stop, mut asked_to_stop) = oneshot::channel();
        world.can_be_stopped(node, stop);
        let (own, nameserver, settings) = (world.clone(), nameserver.clone(), settings.clone());
        world.spawn_local(node, move || async move {
            let serve = async {
                let first = settings()?;
                let setup = StandbySetup {
                    name: STANDBY.to_owned(),
                    data: DATA.into(),
                    peers: first.config.namesrv_addr.split(';').map(str::to_owned).collect(),
                    address: SocketAddr::new(own.ip(node).into(), NAMESERVER_PORT),
                    nameserver,
                    settings: first,
                    settings_of: Box::new(move |_, _| settings()),
                };
                let mut standby = Standby::start(&own.env(node), setup).await?;
                while asked_to_stop.try_recv() == Ok(None) {
                    standby.step().await?;
                }
                standby.stop().await
            };
            match serve.await {
                Ok(()) => own.stopped(node),
                Err(error) => {
                    crate::cluster::ended(&own, node, crate::checkers::Violation::new(RUNS, format!("{error:#}")));
                }
            }
        });
    });
    world.run_program(node);
}

/// A replica group's store in the standby's folder `stores`, `new` or `old`.
pub(crate) fn store(folder: &str, broker: &str) -> PathBuf {
    Path::new(DATA).join("standby").join(folder).join(broker)
}
