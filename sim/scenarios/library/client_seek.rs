//! Members of a group that go on elsewhere in their queues while calls of the listener run.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use metaq::client::{
    Action, Client, ConsumeFrom, Error, MessageQueue, OrderlyAction, Position, PushConsumer, Received,
};
use metaq::config::broker::FlushDiskType;
use parking_lot::Mutex;

use crate::checkers::Violation;
use crate::cluster::Cluster;
use crate::kit::library::client_in;
use crate::kit::library::converge::until;
use crate::kit::library::members::SETTLE;
use crate::kit::library::producers::produce;
use crate::plan::Plan;
use crate::random::Stream;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::well_known::{GROUP, TOPIC};
use crate::world::{NodeId, Verdict, World};

/// Members that seek.
pub const SEEK: Scenario = Scenario {
    name: "client_seek",
    mark: "a member went on at another offset",
    story: "members go on elsewhere in their queues while calls run and others join and leave: the group goes on from there, \
            and nothing that ends late moves it",
    draft: |d| {
        d.in_memory().nameservers(1..=1).brokers(1..=2).flush(&[FlushDiskType::SyncFlush]);
    },
    play: |world, plan| seek(world, plan).boxed_local(),
};

/// Messages sent meanwhile.
const COUNT: u64 = 90;
/// What a group's place has to be after a seek. It tolerates 10 s, and one commit period if the queue had another
/// owner.
const MOVED: &str = "a group is where it was told to be";
/// A member has committed again after this long.
const COMMITTED: Duration = Duration::from_secs(6);
/// How often it is looked at.
const LOOK: Duration = Duration::from_millis(250);

/// A call of a listener: what for, when it began, and whether it came to its end.
struct Call {
    offset: i64,
    began: Duration,
    ended: bool,
}

/// All calls, of all members.
#[derive(Clone, Default)]
struct Calls(Arc<Mutex<BTreeMap<MessageQueue, Vec<Call>>>>);

impl Calls {
    async fn listen(self, world: World, random: Arc<Mutex<Stream>>, message: Arc<Received>) {
        let call = Call { offset: message.offset, began: world.now(), ended: false };
        let number = {
            let mut table = self.0.lock();
            let calls = table.entry((*message.queue).clone()).or_default();
            calls.push(call);
            calls.len() - 1
        };
        let pause = {
            let mut random = random.lock();
            // Some calls outlive the seek that makes them void, and the next commit.
            if random.chance(100) { random.below(12_000) } else { random.below(300) }
        };
        world.sleep(Duration::from_millis(pause)).await;
        if let Some(calls) = self.0.lock().get_mut(&*message.queue) {
            calls[number].ended = true;
        }
    }

    /// Offsets of a queue whose calls began at `since` or later and have ended.
    fn consumed(&self, queue: &MessageQueue, since: Duration) -> BTreeSet<i64> {
        let table = self.0.lock();
        let calls = table.get(queue).map_or(&[][..], |calls| calls);
        calls.iter().filter(|call| call.began >= since && call.ended).map(|call| call.offset).collect()
    }

    /// Whether a call of a queue began at `since` or later.
    fn any(&self, queue: &MessageQueue, since: Duration) -> bool {
        let table = self.0.lock();
        table.get(queue).is_some_and(|calls| calls.iter().any(|call| call.began >= since))
    }
}

struct Member {
    node: NodeId,
    client: Client,
    consumer: PushConsumer,
}

struct Seeking {
    world: World,
    cluster: Cluster,
    plan: Stream,
    in_order: bool,
    calls: Calls,
    members: Vec<Member>,
    joined: usize,
    /// Where each queue was last told to go on, and when.
    told: BTreeMap<MessageQueue, (i64, Duration)>,
}

async fn seek(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let mut plan = world.random("plan");
    let in_order = plan.chance(400);
    let sending = produce(&world, &cluster, "producer", COUNT, Duration::from_millis(600));
    let mut seeking = Seeking {
        world,
        cluster,
        plan,
        in_order,
        calls: Default::default(),
        members: Default::default(),
        joined: 0,
        told: Default::default(),
    };
    seeking.join().await?;
    for _ in 0..seeking.plan.between(6, 10) {
        let pause = seeking.plan.below(5_000);
        seeking.world.sleep(Duration::from_millis(pause)).await;
        match seeking.plan.below(4) {
            0 if seeking.members.len() < 3 => seeking.join().await?,
            1 if seeking.members.len() > 1 => seeking.leave().await,
            _ => seeking.go_elsewhere().await?,
        }
    }
    let sent = sending.await;
    if sent.as_ref().ok() != Some(&COUNT) {
        return Err(Violation::new("producers go on", format!("{sent:?} of {COUNT} were stored")));
    }
    until(&seeking.world, SETTLE, async || seeking.all_came().await).await?;
    while !seeking.members.is_empty() {
        seeking.leave().await;
    }
    Ok(())
}

impl Seeking {
    async fn join(&mut self) -> Verdict {
        self.joined += 1;
        let world = self.world.clone();
        let node = world.add_node(&format!("member-{}", self.joined));
        let random = Arc::new(Mutex::new(world.random(&format!("listener-{}", self.joined))));
        let env = world.env(node);
        let addresses = self.cluster.nameserver_addresses().join(";");
        let calls = self.calls.clone();
        let in_order = self.in_order;
        let started = world.clone().spawn(node, async move {
            let client = client_in(&env, &addresses);
            let builder = client.push_consumer(GROUP).subscribe(TOPIC, "*").consume_from(ConsumeFrom::First);
            let listen = move |message| calls.clone().listen(world.clone(), Arc::clone(&random), message);
            let consumer = if in_order {
                builder.orderly(move |message| listen(message).map(|()| OrderlyAction::Done)).await?
            } else {
                builder.concurrently(move |message| listen(message).map(|()| Action::Done)).await?
            };
            Ok::<_, Error>(Member { node, client, consumer })
        });
        let member = started.await.map_err(|_| Violation::new("clients live", "a member was killed"))?;
        self.members.push(member.map_err(|error| Violation::new("a member starts", error.to_string()))?);
        Ok(())
    }

    async fn leave(&mut self) {
        let at = self.plan.below(self.members.len() as u64) as usize;
        let Member { node, client, consumer } = self.members.remove(at);
        let left = self.world.spawn(node, async move {
            let _ = consumer.stop(Duration::from_secs(5)).await;
            client.close().await;
        });
        let _ = left.await;
    }

    /// A member goes on at another place of one of its queues, and the group with it.
    async fn go_elsewhere(&mut self) -> Verdict {
        let member = &self.members[self.plan.below(self.members.len() as u64) as usize];
        let queues: Vec<_> = member.consumer.queues().into_iter().filter(|queue| queue.topic == TOPIC).collect();
        if queues.is_empty() {
            return Ok(());
        }
        let queue = self.plan.pick(&queues).clone();
        let failed = |error: Error| Violation::new("a broker without faults answers", error.to_string());
        let end = member.client.admin().max_offset(&queue).await.map_err(failed)?;
        let to = self.plan.below(end as u64 + 1) as i64;
        let asked = self.world.now();
        match member.consumer.seek(&queue, Position::Offset(to)).await {
            // It was another member's by then.
            Err(Error::Invalid(_)) => return Ok(()),
            other => other.map_err(failed)?,
        }
        sometimes!("a member went on at another offset");
        let moved = self.world.now();
        self.told.insert(queue.clone(), (to, asked));
        let until = moved + Duration::from_millis(self.plan.below(15_000));
        // The former owner's last pull may have come after this member's first. Then the broker lets the offset go back
        // only with the next commit (INV-OFF-1).
        let first = member.client.admin().committed(GROUP, &queue).await.map_err(failed)?;
        let next_commit = if self.joined > 1 { moved + COMMITTED } else { moved };
        while self.world.now() < until {
            let committed = member.client.admin().committed(GROUP, &queue).await.map_err(failed)?;
            let consumed = self.calls.consumed(&queue, asked);
            let next = (to..).find(|offset| !consumed.contains(offset)).unwrap_or(to);
            // In order the queue moves only once the call that runs is over.
            let has_moved = !self.in_order || self.calls.any(&queue, moved);
            let waits = committed == first && self.world.now() < next_commit;
            if has_moved && !waits && !committed.is_some_and(|offset| (to..=next).contains(&offset)) {
                let finding = format!("{queue:?}: told {to}, consumed from there to {next}, committed {committed:?}");
                return Err(Violation::new(MOVED, finding));
            }
            self.world.sleep(LOOK).await;
        }
        Ok(())
    }

    /// From where each queue was last told to go on, everything came.
    async fn all_came(&self) -> Verdict {
        for (queue, (to, asked)) in &self.told {
            let end = self.members[0].client.admin().max_offset(queue).await;
            let end = end.map_err(|error| Violation::new("a broker without faults answers", error.to_string()))?;
            let consumed = self.calls.consumed(queue, *asked);
            if let Some(missing) = (*to..end).find(|offset| !consumed.contains(offset)) {
                let finding = format!("{queue:?}: told {to}, ends at {end}, {missing} never came");
                return Err(Violation::new(MOVED, finding));
            }
        }
        Ok(())
    }
}
