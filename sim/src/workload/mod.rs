//! The clients of a simulated run. A plan describes them as [`Work`]s, or as producers and consumers with every send
//! listed ([`Workload`]).

pub(crate) mod flow;
pub mod generated;
mod kinds;
pub(crate) mod pop;
mod retention;
pub(crate) mod rights;
mod rules;
pub(crate) mod tier;

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use futures::FutureExt;
use futures::future::select;

pub(crate) use self::kinds::{prepare, run, validate};
use crate::checkers::Violation;
use crate::client::{Consumer, Producer};
use crate::cluster::Cluster;
use crate::history::Queue;
use crate::inspect::Seeker;
use crate::plan::{Client, Plan, Send, SendMode};
use crate::well_known::TOPIC;
use crate::world::{NodeId, World};

/// The name of the event that the generated workload reports, through [`World::step`], when a change of the cluster's
/// state was acknowledged. A plan can make a fault strike at that moment.
pub(crate) const CHANGED: &str = "an operator's change is acknowledged";

/// A producer's sends, grouped into bursts. The sends of one burst go out in one socket write.
type Bursts = Arc<[Vec<Send>]>;

/// A producer's progress through its list of sends. It survives crashes of the producer's process.
#[derive(Default)]
struct Progress {
    next: AtomicUsize,
    acknowledged: AtomicU64,
    total: usize,
}

/// The running producers and consumers that a plan lists under `clients`.
pub struct Workload {
    world: World,
    producers: Vec<Arc<Progress>>,
}

impl Workload {
    /// Starts the plan's clients, each on a machine of its own.
    pub fn start(cluster: &Cluster, plan: &Plan) -> Workload {
        let world = cluster.world.clone();
        let mut producers = Vec::new();
        for client in &plan.clients {
            let node = world.add_node(client.name());
            match client {
                Client::Producer { sends, .. } => {
                    let bursts = sends.chunk_by(|_, next| next.manner != SendMode::Alone);
                    let bursts: Bursts = bursts.map(<[Send]>::to_vec).collect();
                    let progress = Arc::new(Progress { total: bursts.len(), ..Progress::default() });
                    producers.push(progress.clone());
                    let nameservers = cluster.nameserver_addresses();
                    world.set_program(node, move |world| {
                        run_producer(world, node, &nameservers, bursts.clone(), progress.clone());
                    });
                    world.run_program(node);
                }
                Client::Consumer { group, hands_back_per_mille, at_us, .. } => {
                    let cluster = cluster.clone();
                    let group = group.clone();
                    let per_mille = *hands_back_per_mille;
                    world.set_program(node, move |_| run_consumer(&cluster, node, &group, per_mille));
                    world.later(Duration::from_micros(*at_us), move |world| world.run_program(node));
                }
                Client::Seeker { pause_ms, .. } => run_seeker(cluster, node, *pause_ms, plan),
            }
        }
        Workload { world, producers }
    }

    /// Waits until all producers have finished their sends.
    pub async fn finished(&self) {
        while !self.is_finished() {
            self.world.sleep(Duration::from_millis(100)).await;
        }
    }

    /// Whether all producers have finished their sends.
    pub fn is_finished(&self) -> bool {
        // `next` advances before each burst is sent, so the last burst is finished only when it exceeds `total`.
        self.producers.iter().all(|progress| progress.next.load(Ordering::Relaxed) > progress.total)
    }

    /// Number of sends that were acknowledged.
    pub fn acknowledged(&self) -> u64 {
        self.producers.iter().map(|progress| progress.acknowledged.load(Ordering::Relaxed)).sum()
    }
}

fn run_producer(world: &World, node: NodeId, nameservers: &[String], bursts: Bursts, progress: Arc<Progress>) {
    let mut producer = Producer::new(world.clone(), node, nameservers, TOPIC);
    let clock = world.env(node).clock;
    world.spawn(node, async move {
        // A restarted producer does not resend the burst during which it crashed, whose outcome is unknown.
        while let Some(burst) = bursts.get(progress.next.fetch_add(1, Ordering::Relaxed)) {
            clock.sleep(Duration::from_micros(burst[0].after_us)).await;
            progress.acknowledged.fetch_add(producer.send_burst(burst).await, Ordering::Relaxed);
        }
    });
}

fn run_consumer(cluster: &Cluster, node: NodeId, group: &str, hands_back_per_mille: u64) {
    let world = &cluster.world;
    let nameservers = cluster.nameserver_addresses();
    let consumer = |queue: Queue| Consumer::new(world.clone(), node, &nameservers, queue, group);
    for queue in cluster.queues() {
        world.spawn(node, consumer(queue).failing(hands_back_per_mille).run());
    }
    if hands_back_per_mille > 0 {
        for queue in cluster.retry_queues(group) {
            world.spawn(node, consumer(queue).run());
        }
    }
}

/// Starts a client that looks messages up at every master and slave, until 2 s after the producers should have
/// finished.
fn run_seeker(cluster: &Cluster, node: NodeId, pause_ms: u64, plan: &Plan) {
    let world = &cluster.world;
    let lasts = Duration::from_micros(plan.workload_us()) + Duration::from_secs(2);
    let slaves = cluster.slaves.iter().map(|slave| (slave.broker, slave.node));
    for (index, broker) in cluster.brokers.iter().copied().enumerate().chain(slaves) {
        let random = world.random(&format!("seeker {}", broker.0));
        let looks = Box::pin(Seeker::new(world, node, broker).run(cluster.queues_of(index), random, pause_ms));
        world.spawn(node, select(looks, world.sleep(lasts)).map(drop));
    }
}

/// Sends to each of these brokers until it has acknowledged one message, and fails if one does not within `limit`.
///
/// # Errors
/// A violation with the name `checker`, if a broker acknowledges no send in time.
pub async fn all_take_messages(
    cluster: &Cluster,
    brokers: &[usize],
    limit: Duration,
    checker: &'static str,
) -> Result<(), Violation> {
    let world = &cluster.world;
    let deadline = world.now() + limit;
    for index in brokers {
        let broker = cluster.broker_name(*index);
        let mut producer =
            Producer::new(world.clone(), cluster.admin, &cluster.nameserver_addresses(), TOPIC).only_to(&broker);
        loop {
            let message = world.next_message();
            let send = Send { message, bytes: 20, queue: message as u32, ..Send::default() };
            if producer.send(&send).await {
                break;
            }
            if world.now() > deadline {
                let finding = format!("{broker} has taken no message for {} s", limit.as_secs());
                return Err(Violation::new(checker, finding));
            }
            world.sleep(Duration::from_secs(1)).await;
        }
    }
    Ok(())
}
