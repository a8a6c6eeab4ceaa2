//! One broker on a good network, for scenarios that know the exact response to each request.
//!
//! The faults of these scenarios wait for the step [`CRASH_POINT`], so no request is in flight when the broker goes
//! down.

use std::sync::Arc;
use std::time::Duration;

use crate::checkers::Violation;
use crate::client::peer::Peer;
use crate::cluster::{Cluster, START_LIMIT, STOP_LIMIT};
use crate::draft::Draft;
use crate::faults::{Fault, ProcessFault};
use crate::plan::Plan;
use crate::random::Stream;
use crate::stage::{Stage, begin_faults};
use crate::triggers::{Moment, Trigger};
use crate::world::{NodeId, World};

/// The delay that a disk without faults may add to anything that waits for a save: a few slow fsyncs in a row.
pub(crate) const DISK_SLACK: Duration = Duration::from_secs(3);
pub(crate) const CRASH_POINT: &str = "crash point";

/// A fault's trigger that fires as soon as the scenario reaches `step` for the `nth` time.
pub(crate) fn at_step(step: &str, nth: u32) -> Option<Trigger> {
    Some(Trigger { event: Moment::Step(step.to_owned()), on: None, nth, delay_us: 0, within_us: 0 })
}

/// Plans a kill, a power cut or a clean stop of the broker for each of the first `points` times that the scenario calls
/// [`Stage::crash_point`], each with a probability of `per_mille` in 1,000.
pub(crate) fn crashes(draft: &mut Draft, points: u32, per_mille: u64) {
    let mut random = draft.random("crashes");
    for nth in 1..=points {
        let machine = "broker-0".to_owned();
        let down_us = random.between(20_000, 500_000);
        let fault = match random.below(4) {
            0 => ProcessFault::Kill { machine, down_us },
            1 => ProcessFault::CleanStop { machine, down_us },
            _ => ProcessFault::PowerCut { machine, down_us },
        };
        if random.chance(per_mille) {
            draft.push(0, at_step(CRASH_POINT, nth), Fault::Process(fault));
        }
    }
}

/// The random stream for a scenario's own choices. The stream's name determines its numbers, so renaming it would
/// change the runs of saved plans.
pub(crate) fn choices(world: &World) -> Stream {
    world.random("bench")
}

/// A restart of the broker: when it went down, when it served again, and whether it stopped cleanly.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Restart {
    pub down_at: Duration,
    pub up_at: Duration,
    pub was_clean: bool,
}

impl Stage {
    /// Starts the servers and the plan's faults, but no clients. The scenario runs those itself.
    pub async fn without_workload(world: &World, plan: &Arc<Plan>) -> Stage {
        let stage = Stage::with_fixed_roles(Cluster::start(world, plan).await, plan);
        begin_faults(world, plan);
        stage
    }

    /// A client on `node` that sends each retry to the broker's master of that moment.
    pub fn follower(&self, node: NodeId, broker: usize) -> Peer {
        let stage = self.clone();
        Peer::following(&self.world, node, move || stage.address(stage.cluster().brokers[broker]))
    }

    /// A new connection from the machine `name`, which is also the client id.
    pub fn peer(&self, name: &str) -> Peer {
        let node = self.world.find(name).unwrap_or_else(|| self.world.add_node(name));
        self.follower(node, 0)
    }

    /// How long a change of consumer offsets or queue locks may stay unsaved.
    pub fn saved_within(&self) -> Duration {
        Duration::from_millis(self.clients.config.flush_consumer_offset_interval) + DISK_SLACK
    }

    /// Lets a planned fault take the broker down here, and waits until it is back; `None` if no fault came. All
    /// connections are dead after a restart.
    pub async fn crash_point(&self) -> Result<Option<Restart>, Violation> {
        let world = &self.world;
        let broker = self.clients.brokers[0];
        let down_at = world.now();
        let life = world.incarnation(broker);
        world.step(CRASH_POINT);
        world.sleep(Duration::from_millis(2)).await;
        if world.is_serving(broker) && world.incarnation(broker) == life {
            return Ok(None);
        }
        let was_clean = world.is_alive(broker) && world.incarnation(broker) == life;
        while world.incarnation(broker) == life || self.peer("probe").max_offset(0).await.is_err() {
            if world.now() > down_at + STOP_LIMIT + START_LIMIT {
                return Err(Violation::new("a broker starts", "broker-0 does not answer after its restart"));
            }
            world.sleep(Duration::from_millis(100)).await;
        }
        Ok(Some(Restart { down_at, up_at: world.now(), was_clean }))
    }
}
