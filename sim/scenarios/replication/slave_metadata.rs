//! Slaves: what they copy of their master's tables while anything may fail between the two.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::proto::body::ConsumerOffsetSerializeWrapper;

use crate::bounds::Bounds;
use crate::checkers::Violation;
use crate::client::{Producer, requests};
use crate::cluster::Cluster;
use crate::kit::draws::trouble;
use crate::kit::replication::slaves::{COPIED, all_offsets, ask, in_sync, make_group, watch_offsets};
use crate::kit::script::power_cut;
use crate::kit::tables::{commit, make_topic};
use crate::plan::{Plan, Send};
use crate::random::Stream;
use crate::routes::{routes_are_true, watch_routes};
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::begin_faults;
use crate::well_known::{GROUP, TOPIC};
use crate::world::{NodeId, Verdict, World};

/// Slaves copy tables while master, slaves, NameServers and links fail.
pub const METADATA: Scenario = Scenario {
    name: "slave_metadata",
    mark: "a group commits at a slave",
    story: "masters and slaves die and are cut off while topics, groups and offsets change; slaves have them all in the \
            end, and no offset ever goes back at a slave",
    draft: |d| {
        // A power cut takes from the master what its slaves have heard already.
        d.nameservers(1..=2).slaves(1..=2).rest(25_000).set("flushConsumerOffsetInterval", 20_000);
        d.own_clients(&[], 20).fault(1..=3, "trouble", trouble);
        d.fault(1..=1, "master", |d| power_cut(&d.roster.brokers[0], d.random.between(3_000_000, 10_000_000)));
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// Messages in the group's queue.
const MESSAGES: i64 = 70;

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let bounds = Bounds::of(&plan);
    make_group(&cluster).await?;
    send_messages(&cluster).await;
    routes_are_true(&cluster, bounds.registered).await?;
    in_sync(&cluster).await?;
    world.spawn_here(watch_routes(cluster.clone(), bounds));
    for slave in &cluster.slaves {
        world.spawn_here(watch_offsets(cluster.clone(), slave.node));
    }
    begin_faults(&world, &plan);
    let mut admin = Administrator::new(&cluster);
    let end = world.now() + plan.faults_end().max(Duration::from_millis(plan.rest_ms));
    while world.now() < end {
        admin.act().await;
    }
    crate::faults::heal(&world);
    routes_are_true(&cluster, bounds.registered).await?;
    // A group that goes on commits at its master what it committed at a slave.
    for _ in 0..10 {
        admin.act().await;
    }
    in_sync(&cluster).await?;
    admin.deleted_are_gone().await
}

/// Messages for the group to consume: it cannot commit beyond them at the master.
async fn send_messages(cluster: &Cluster) {
    let world = &cluster.world;
    let broker = cluster.broker_name(0);
    let nameservers = cluster.nameserver_addresses();
    let mut producer = Producer::new(world.clone(), cluster.admin, &nameservers, TOPIC).only_to(&broker);
    let mut sent = 0;
    while sent < MESSAGES {
        let message = world.next_message();
        let acknowledged = producer.send(&Send { message, bytes: 20, ..Send::default() }).await;
        sent += i64::from(acknowledged);
    }
}

/// Makes topics and groups, and commits offsets as a group does that goes on at a slave while the master is away.
struct Administrator<'a> {
    cluster: &'a Cluster,
    random: Stream,
    made: u64,
    committed: i64,
    /// Groups with an offset that were not asked to be deleted yet.
    groups: Vec<String>,
    /// Those that were deleted with their offsets.
    deleted: Vec<String>,
}

impl<'a> Administrator<'a> {
    fn new(cluster: &'a Cluster) -> Administrator<'a> {
        let random = cluster.world.random("administrator");
        Administrator { cluster, random, made: 0, committed: 0, groups: Vec::new(), deleted: Vec::new() }
    }

    async fn act(&mut self) {
        // Now and then the group is quiet for long enough that a lost commit is not made good by the next one at once.
        let most = *self.random.pick(&[200, 500, 1_000, 8_000]);
        self.cluster.world.sleep(Duration::from_millis(self.random.between(50, most))).await;
        let master = self.cluster.brokers[0];
        self.made += 1;
        match self.random.below(8) {
            0 => drop(ask(self.cluster, master, make_topic(self.made)).await),
            1 => self.make_group(master).await,
            2 if self.groups.len() > 1 => self.delete_group(master).await,
            _ => self.commit(master).await,
        }
    }

    async fn make_group(&mut self, master: NodeId) {
        let name = format!("group-{}", self.made);
        let make = requests::make_group(&name);
        // A request that was not answered may still come, after the deletion.
        if ask(self.cluster, master, make).await.is_some()
            && ask(self.cluster, master, commit(&name, 1)).await.is_some()
        {
            self.groups.push(name);
        }
    }

    async fn delete_group(&mut self, master: NodeId) {
        let name = self.groups.remove(0);
        if ask(self.cluster, master, requests::delete_group(&name, true)).await.is_some() {
            self.deleted.push(name);
        }
    }

    /// No slave has kept offsets of a deleted group, or given them back to its master.
    async fn deleted_are_gone(&self) -> Verdict {
        let world = &self.cluster.world;
        world.sleep(COPIED).await;
        for node in self.cluster.members() {
            let all = all_offsets(self.cluster, node).await.unwrap_or_default();
            let key = |group: &String| ConsumerOffsetSerializeWrapper::key(TOPIC, group);
            if let Some(group) = self.deleted.iter().find(|group| all.offset_table.contains_key(&key(group))) {
                let finding = format!("{} has offsets of {group}", world.name(node));
                return Err(Violation::new("what was deleted does not come back", finding));
            }
        }
        Ok(())
    }

    async fn commit(&mut self, master: NodeId) {
        self.committed = (self.committed + 1).min(MESSAGES);
        let commit = commit(GROUP, self.committed);
        if ask(self.cluster, master, commit.clone()).await.is_some() {
            return;
        }
        let slave = self.random.pick(&self.cluster.slaves).node;
        if ask(self.cluster, slave, commit).await.is_some() {
            sometimes!("a group commits at a slave");
        }
    }
}
