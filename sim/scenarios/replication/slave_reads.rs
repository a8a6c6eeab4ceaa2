//! Groups that read at slaves while their master is away, and come back to it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType;
use metaq::proto::body::{ConsumerOffsetSerializeWrapper, from_slice};
use metaq::proto::remoting::requests::GetMaxOffset;
use metaq::proto::remoting::{Command, own_request, request};

use crate::bounds::Bounds;
use crate::checkers::Violation;
use crate::cluster::Cluster;
use crate::history::Event;
use crate::kit::library::client_in;
use crate::kit::library::members::{Listening, Member, commits_are_consumed, settle};
use crate::kit::library::producers::produce;
use crate::kit::replication::slaves::{ask, in_sync, make_group, offsets};
use crate::net::LinkState;
use crate::plan::Plan;
use crate::random::Stream;
use crate::routes::routes_are_true;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::{GROUP, TOPIC};
use crate::world::{NodeId, Verdict, World};

/// The master goes and comes, and the group goes on.
pub const READS: Scenario = Scenario {
    name: "slave_reads",
    mark: "a group consumed at a slave while its master was away",
    story: "a master dies, hangs or is cut off again and again while a group consumes: the group goes on at a slave and comes \
            back, skips nothing, and what it committed there is not lost",
    draft: |d| {
        d.slaves(1..=2).flush(&[FlushDiskType::SyncFlush]);
        let enabled = d.random("reads").below(2) == 0;
        d.set("slaveReadEnable", enabled).set("flushConsumerOffsetInterval", 1_000);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

/// An offset beyond the end of the slave's queue is exempt, and so are the earlier commits that it has replaced.
const STAYS: &str = "what is committed at a slave stays";
/// A broker that serves again has asked its slaves, which takes no longer than this.
const SERVES_WITHIN: Duration = Duration::from_secs(30);

/// An offset that a slave keeps for its master, and the end of that slave's queue while the master is away.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Kept {
    offset: i64,
    queue_end: i64,
}

impl Kept {
    /// Whether the slave's present offset comes from a later commit beyond the end of its queue, which it does not keep.
    fn is_replaced_by(self, at_slave: Option<i64>) -> bool {
        at_slave.is_some_and(|offset| offset > self.queue_end)
    }
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let bounds = Bounds::of(&plan);
    let mut random = world.random("reads");
    routes_are_true(&cluster, bounds.registered).await?;
    make_group(&cluster).await?;
    in_sync(&cluster).await?;
    let nameservers = cluster.nameserver_addresses().join(";");
    let admin = client_in(&world.env(cluster.admin), &nameservers);
    let producing = produce(&world, &cluster, "producer", 120, Duration::from_millis(400));
    let listening = Listening::Concurrently(0);
    let mut members: Vec<Member> =
        (0..2).map(|index| Member::start(&world, &cluster, &format!("member-{index}"), &listening)).collect();
    world.sleep(Duration::from_secs(5)).await;
    for round in 0..2 {
        world.sleep(Duration::from_millis(random.below(8_000))).await;
        if round == 0 {
            // The group falls behind, so that it has something to consume at a slave.
            members.iter().for_each(|member| world.pause(member.node));
            world.sleep(Duration::from_secs(2)).await;
            let nodes: Vec<NodeId> = members.iter().map(|member| member.node).collect();
            world.later(Duration::from_millis(1), move |world| nodes.iter().for_each(|node| world.resume(*node)));
        }
        away(&cluster, &mut random, &mut members, &listening).await?;
        commits_are_consumed(&world, &cluster, &admin, false).await?;
    }
    producing.await.map_err(|error| Violation::new("clients do not panic", error.to_string()))?;
    settle(&world, &cluster).await?;
    commits_are_consumed(&world, &cluster, &admin, false).await?;
    for member in &mut members {
        member.stop(&world).await;
    }
    admin.close().await;
    Ok(())
}

/// The master is away for a while, and comes back.
async fn away(cluster: &Cluster, random: &mut Stream, members: &mut [Member], listening: &Listening) -> Verdict {
    let world = &cluster.world;
    let master = cluster.brokers[0];
    let consumed = consumed(world);
    let ended = *random.pick(&[0, 0, 1, 1, 2, 3]);
    match ended {
        0 => world.kill(master),
        1 => world.power_cut(master),
        2 => world.pause(master),
        _ => set_links(cluster, LinkState::Cut),
    }
    let left = random.between(8_000, 40_000);
    let ends = world.now() + Duration::from_millis(left);
    // A member that begins now finds out where the group is from a slave.
    if random.chance(400) {
        world.sleep(Duration::from_millis(random.below(left))).await;
        let member = &mut members[random.below(2) as usize];
        world.kill(member.node);
        world.restart(member.node);
        member.run(world, cluster, listening);
    }
    let mut committed = BTreeMap::new();
    loop {
        for slave in &cluster.slaves {
            for (queue, kept) in kept(cluster, slave.node).await {
                let most = committed.entry((slave.node, queue)).or_insert(kept);
                *most = kept.max(*most);
            }
        }
        if world.now() >= ends {
            break;
        }
        world.sleep(Duration::from_secs(2).min(ends - world.now())).await;
    }
    sometimes!(self::consumed(world) > consumed, "a group consumed at a slave while its master was away");
    match ended {
        0 | 1 => world.boot(master),
        2 => world.resume_fully(master),
        _ => set_links(cluster, LinkState::Open),
    }
    // One that never ended hears of it with the group's next commits.
    if ended > 1 {
        return Ok(());
    }
    has_what_was_committed(cluster, master, &committed).await
}

/// Offsets of the group's queues that it committed at a slave, and that the slave says its master does not have. One above
/// the end of the slave's queue is not promised to stay, and goes at the slave's next look.
async fn kept(cluster: &Cluster, slave: NodeId) -> BTreeMap<i32, Kept> {
    let answer = ask(cluster, slave, Command::request(own_request::GET_KEPT_OFFSETS)).await;
    let kept = answer.and_then(|answer| from_slice::<ConsumerOffsetSerializeWrapper>(&answer.body).ok());
    let key = ConsumerOffsetSerializeWrapper::key(TOPIC, GROUP);
    let mut within = BTreeMap::new();
    for (queue_id, offset) in kept.and_then(|mut kept| kept.offset_table.remove(&key)).unwrap_or_default() {
        let end = GetMaxOffset { topic: TOPIC.into(), queue_id, committed: false };
        let end = ask(cluster, slave, Command::request(request::GET_MAX_OFFSET).with_ext(&end)).await;
        if let Some(queue_end) = end.and_then(|end| end.ext("offset")?.parse().ok()).filter(|end| offset <= *end) {
            within.insert(queue_id, Kept { offset, queue_end });
        }
    }
    within
}

fn consumed(world: &World) -> usize {
    world.history().events().iter().filter(|event| matches!(event, Event::Consumed(..))).count()
}

fn set_links(cluster: &Cluster, state: LinkState) {
    let world = &cluster.world;
    let master = cluster.brokers[0];
    if state == LinkState::Open {
        return world.open_all_links();
    }
    for node in world.nodes_by_name().into_values().filter(|node| *node != master) {
        world.shut_link(master, node, state, "master cut off");
        world.shut_link(node, master, state, "master cut off");
    }
}

/// A master that serves again has at least what the group committed at slaves.
async fn has_what_was_committed(
    cluster: &Cluster,
    master: NodeId,
    committed: &BTreeMap<(NodeId, i32), Kept>,
) -> Verdict {
    let world = &cluster.world;
    let deadline = world.now() + SERVES_WITHIN;
    let now = loop {
        if let Some(offsets) = offsets(cluster, master).await {
            break offsets;
        }
        if world.now() > deadline {
            return Err(Violation::new("a broker starts", "it does not answer"));
        }
        world.sleep(Duration::from_millis(20)).await;
    };
    for ((slave, queue), kept) in committed {
        let has = now.get(queue).copied().unwrap_or(0);
        if has >= kept.offset {
            continue;
        }
        let at_slave = offsets(cluster, *slave).await.and_then(|offsets| offsets.get(queue).copied());
        // A member that got the queue before another one's last commit goes back to where it began, at the slave too.
        if !kept.is_replaced_by(at_slave) && !went_back(cluster, *queue, has).await {
            let finding = format!("queue {queue}: {} at a slave, {has} at the master that came back", kept.offset);
            return Err(Violation::new(STAYS, finding));
        }
    }
    Ok(())
}

/// Whether no slave has more of the group's offset, either.
async fn went_back(cluster: &Cluster, queue: i32, has: i64) -> bool {
    for slave in &cluster.slaves {
        let at_slave = offsets(cluster, slave.node).await;
        if at_slave.is_none_or(|at_slave| at_slave.get(&queue).is_some_and(|offset| *offset > has)) {
            return false;
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use super::Kept;

    #[test]
    fn only_a_commit_beyond_the_slaves_queue_excuses_a_lost_offset() {
        let kept = Kept { offset: 11, queue_end: 12 };
        assert!(kept.is_replaced_by(Some(13)));
        for at_slave in [None, Some(6), Some(11), Some(12)] {
            assert!(!kept.is_replaced_by(at_slave), "{at_slave:?}");
        }
    }
}
