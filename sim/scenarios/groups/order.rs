//! Order: queues that are consumed in order have one owner at a time, whoever of owners and brokers dies, and only the owner
//! says how far they are.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::config::broker::FlushDiskType;

use crate::checkers::{Violation, keys_in_order, offsets_committed, one_lock_holder};
use crate::client::Member;
use crate::cluster::Cluster;
use crate::faults::{Fault, ProcessFault};
use crate::history::{Event, Queue};
use crate::kit::exact::{CRASH_POINT, crashes};
use crate::kit::library::converge::converge;
use crate::kit::library::members::{Listening, Member as Participant, Owners};
use crate::kit::library::producers::{key_of, produce_in_order};
use crate::kit::replication::slaves::{Lost, WORKING, bring_back, promote_newest};
use crate::kit::script::{MASTER, Script, at_step, master_is_lost};
use crate::plan::Plan;
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::begin_faults;
use crate::well_known::QUEUES;
use crate::workload::Workload;
use crate::world::{NodeId, Verdict, World};

/// Owners that lose a queue and do not know it.
pub const FENCED: Scenario = Scenario {
    name: "fenced_owners",
    mark: "a former owner commits after the broker's crash",
    story: "owners of a queue stand still, lose their connection or their lock, while the broker dies and comes back; what \
            they commit once another one has the queue does not count",
    draft: |d| {
        d.producers(1..=1, 80..=100, &[1]).set("flushConsumerOffsetInterval", 1_000);
        crashes(d, 5, 600);
    },
    play: |world, plan| fenced(world, plan).boxed_local(),
};

/// Orderly consumers of a broker whose slave takes its place.
pub const PROMOTED: Scenario = Scenario {
    name: "ordered_promotion",
    mark: "a promoted slave granted a lock",
    story: "SYNC_MASTER: members consume in order while the master dies, hangs or is cut off from all but its clients, a slave is \
            promoted and dies in its turn; no queue has two owners, no message is skipped, messages of one key keep their order",
    draft: |d| {
        d.slaves(2..=2).flush(&[FlushDiskType::SyncFlush]);
        d.set("brokerRole", "SYNC_MASTER").set("inSyncReplicas", 2);
        master_is_lost(d, WORKING, 40_000_000);
        let mut random = d.random("promoted");
        if random.chance(500) {
            let kill = ProcessFault::Kill { machine: MASTER.to_owned(), down_us: random.below(2_000_000) };
            at_step(d, OLD_MASTER_BACK, 1, 0, Fault::Process(kill));
        }
    },
    play: |world, plan| promoted(world, plan).boxed_local(),
};

const OLD_MASTER_BACK: &str = "the old master is back";
/// How long after its last renewal somebody else may have a lock.
const LEASE: Duration = Duration::from_secs(61);
/// Longer than a lock can keep others away.
const LOCK_LIMIT: Duration = Duration::from_secs(100);
/// Offsets are saved every second, by one sync.
const SAVED_WITHIN: Duration = Duration::from_secs(5);
/// Messages of each producer.
const COUNT: u64 = 50;

/// Two owners of one queue after the other, as clients of their own machines.
struct Relay {
    world: World,
    broker: NodeId,
    random: Stream,
    queue: Queue,
    /// How far the queue is.
    next: u64,
    end: u64,
}

async fn fenced(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    Workload::start(&cluster, &plan).finished().await;
    begin_faults(&world, &plan);
    let mut random = world.random("fenced");
    let address = format!("{}:10911", world.ip(cluster.brokers[0]));
    let broker_name = cluster.broker_name(0);
    let mut owners = ["first", "second"].map(|name| {
        let node = world.add_node(name);
        Member::new(&world, node, (&broker_name, &address), "ledger", &format!("{name}@{}", node.0))
    });
    let queue = owners[0].queue(random.below(u64::from(QUEUES)) as u32);
    let mut relay = Relay { world: world.clone(), broker: cluster.brokers[0], random, queue, next: 0, end: 0 };
    while relay.end == 0 {
        relay.end = owners[0].range(&relay.queue).await.map_or(0, |(_, end)| end);
        world.sleep(Duration::from_millis(100)).await;
    }
    for _ in 0..relay.random.between(3, 5) {
        let [old, new] = &mut owners;
        relay.own(old).await?;
        relay.lose(old).await;
        relay.own(new).await?;
        relay.commit_late(old).await;
        relay.look(new).await;
        owners.swap(0, 1);
    }
    offsets_committed(&world.history().timed(), SAVED_WITHIN)
}

impl Relay {
    /// `owner` gets the queue and goes on in it.
    async fn own(&mut self, owner: &mut Member) -> Verdict {
        let queue = self.queue.clone();
        let deadline = self.world.now() + LOCK_LIMIT;
        while !owner.holds(&queue) {
            if self.world.now() > deadline {
                let finding = format!("nobody could lock {queue} for {} s", LOCK_LIMIT.as_secs());
                return Err(Violation::new("locks come free", finding));
            }
            // A heartbeat names the connection; without one, the lock does.
            if self.random.chance(700) {
                owner.beat().await;
            }
            owner.lock(std::slice::from_ref(&queue)).await;
            self.world.sleep(Duration::from_millis(self.random.below(2_000))).await;
        }
        for _ in 0..self.random.between(1, 3) {
            owner.pull(&queue, self.next).await;
            self.next = (self.next + 1).min(self.end);
            owner.commit(&queue, self.next).await;
        }
        self.look(owner).await;
        Ok(())
    }

    /// `owner` does not renew for too long, or its lock is taken from it; it hears of neither.
    async fn lose(&mut self, owner: &mut Member) {
        match self.random.below(3) {
            0 => owner.disconnect(),
            1 => owner.unlock(std::slice::from_ref(&self.queue)).await,
            _ => {}
        }
        self.world.sleep(LEASE).await;
        owner.forget();
    }

    /// The former owner wants the queue elsewhere, with the broker as it was or after a crash.
    async fn commit_late(&mut self, former: &mut Member) {
        self.world.step(CRASH_POINT);
        self.world.sleep(Duration::from_millis(1)).await;
        if !self.world.is_serving(self.broker) {
            sometimes!("a former owner commits after the broker's crash");
            while !self.world.is_serving(self.broker) {
                self.world.sleep(Duration::from_millis(10)).await;
            }
        } else if self.random.chance(300) {
            former.disconnect();
        }
        for wanted in [self.end, self.next.saturating_sub(1)] {
            // It may, or may not, say first who it is.
            if self.random.chance(300) {
                former.beat().await;
            }
            while !former.commit_late(&self.queue, wanted).await && self.random.chance(800) {
                self.world.sleep(Duration::from_millis(200)).await;
            }
        }
    }

    async fn look(&mut self, owner: &mut Member) {
        while owner.offset(&self.queue).await.is_none() {
            self.world.sleep(Duration::from_millis(100)).await;
        }
    }
}

async fn promoted(world: World, plan: Arc<Plan>) -> Verdict {
    let mut cluster = Cluster::start(&world, &plan).await;
    let owners = Owners::default();
    let mut random = world.random("promoted");
    let listening = Listening::Orderly(owners.clone());
    let join = |cluster: &Cluster, name: &str| Participant::start(&world, cluster, name, &listening);
    let mut members = vec![join(&cluster, "member-1"), join(&cluster, "member-2")];
    let pace = Duration::from_millis(*random.pick(&[400, 1_600]));
    let sending: Vec<_> =
        (0..2).map(|index| produce_in_order(&world, &cluster, &format!("producer-{index}"), COUNT, pace)).collect();
    world.sleep(Duration::from_secs(20)).await;
    let mut script = Script::begin(&world, &plan);
    let master = cluster.brokers[0];
    lock_for_ever(&cluster, "keeps-to-the-old", master);
    // Clients still reach one that its group and the NameServers do not.
    script.step(WORKING, &[(MASTER, master)]).await;
    let trouble = Lost::of(&world, master);
    world.sleep(Duration::from_millis(random.below(3_000))).await;
    promote_newest(&mut cluster).await?;
    lock_for_ever(&cluster, "goes-to-the-new", cluster.brokers[0]);
    if random.chance(500) {
        members.push(join(&cluster, "member-3"));
    }
    world.sleep(Duration::from_millis(random.between(45_000, 60_000))).await;
    bring_back(&cluster, master, trouble, &mut random).await;
    sometimes!(script.step(OLD_MASTER_BACK, &[(MASTER, cluster.brokers[0])]).await, "a promoted broker dies soon");
    script.over().await;
    for producer in sending {
        producer.await.map_err(|_| Violation::new("clients live", "a producer was killed"))?;
    }
    owners.calm_down();
    // The messages that `converge` sends have no key.
    let keyless = world.next_message();
    world.network().heal();
    converge(&cluster, members.len()).await?;
    for member in &mut members {
        member.stop(&world).await;
    }
    let is_new = |event: &Event| matches!(event, Event::Locked(_, client, ..) if &**client == "goes-to-the-new");
    sometimes!(world.history().events().iter().any(is_new), "a promoted slave granted a lock");
    keys_in_order(&world.history().events(), |message| (message < keyless).then(|| key_of(message)))?;
    one_lock_holder(&world.history().timed())
}

/// A client that knows one broker and wants a queue's lock there, or holds it.
fn lock_for_ever(cluster: &Cluster, name: &str, broker: NodeId) {
    let world = cluster.world.clone();
    let node = cluster.world.add_node(name);
    let address = format!("{}:10911", world.ip(broker));
    let mut member = Member::new(&world, node, (&cluster.broker_name(0), &address), "ledger", name);
    world.clone().spawn(node, async move {
        let queue = member.queue(0);
        loop {
            member.lock(std::slice::from_ref(&queue)).await;
            world.sleep(Duration::from_secs(3)).await;
        }
    });
}
