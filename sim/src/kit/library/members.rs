//! Consumers that run the client library, each on a separate machine.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::channel::oneshot;
use futures::future::{Either, pending, select};
use futures::{FutureExt, StreamExt, TryStreamExt};
use metaq::client::{
    Action, Client, ConsumeFrom, Error, NextPull, OrderlyAction, PullConsumer, PushConsumer, Received,
    ScheduledConsumer,
};
use parking_lot::Mutex;

use super::client_in;
use crate::checkers::{
    Violation, acknowledged_kept, commits_consumed, everything_consumed, nothing_read_early, offsets_dense,
};
use crate::cluster::Cluster;
use crate::history::{Event, Place, Queue};
use crate::inspect::Ownership;
use crate::random::Stream;
use crate::well_known::{GROUP, TOPIC};
use crate::world::{NodeId, World};

/// How long a consumer that stops gracefully waits for its running listener calls.
const GRACE: Duration = Duration::from_secs(5);
/// The time within which a group consumes from all its queues again after faults. A dead member's lock lasts a minute,
/// noticing a dead connection takes half a minute, and rebalancing runs every 20 s.
pub const SETTLE: Duration = Duration::from_secs(180);

const STOP_LIMIT: Duration = Duration::from_secs(60);
/// The scenario step, usable as a fault's trigger, at which a concurrent listener is about to fail its message.
pub const LISTENER_FAILS: &str = "a listener fails";

/// The scenario step, usable as a fault's trigger, at which an orderly listener of this member begins a call that may
/// outlive its queue lock.
pub fn long_call_of(member: &str) -> String {
    format!("{member} begins a long call")
}

/// The number that identifies a message in the history. A corrupt body is a violation.
pub fn number_of(message: &Received) -> Result<u64, Violation> {
    let corrupt = || Violation::new("messages arrive whole", format!("{:?} at {}", message.queue, message.offset));
    let number = message.body.first_chunk().map(|bytes| u64::from_be_bytes(*bytes)).ok_or_else(corrupt)?;
    message.body[8..].iter().all(|byte| *byte == number as u8).then_some(number).ok_or_else(corrupt)
}

pub(crate) fn queue_of(queue: &metaq::client::MessageQueue) -> Queue {
    Queue::new(&queue.broker_name, &queue.topic, queue.queue_id as u32)
}

/// The queue and the offset of a received message.
pub fn place_of(message: &Received) -> Place {
    (queue_of(&message.queue), message.offset as u64)
}

/// How the members of a group consume.
#[derive(Clone)]
pub enum Listening {
    /// A concurrent push consumer; this many of 1,000 listener calls fail.
    Concurrently(u64),
    /// A concurrent push consumer that records a message as consumed when its listener call begins. The call may still
    /// take long.
    ConsumedAtStart,
    /// An orderly push consumer.
    Orderly(Owners),
    /// A pull consumer whose pulls run on a schedule. Some of its calls fail, and get their messages again.
    Scheduled,
    /// A pull consumer that uses polls and streams, and cancels them at random moments.
    Polling,
}

/// A started consumer of any kind.
enum Running {
    Push(PushConsumer),
    Scheduled(ScheduledConsumer),
    Polling(PullConsumer),
}

/// A member of a consumer group on a simulated machine. It is registered as the process that the machine runs at each
/// boot, so faults can kill and restart it.
pub struct Member {
    pub node: NodeId,
}

impl Member {
    /// Adds a machine, and starts a member on it.
    pub fn start(world: &World, cluster: &Cluster, name: &str, listening: &Listening) -> Member {
        let mut member = Member { node: world.add_node(name) };
        member.run(world, cluster, listening);
        member
    }

    /// Starts the consumer, and registers it as the process that its machine runs at each boot.
    pub fn run(&mut self, world: &World, cluster: &Cluster, listening: &Listening) {
        let node = self.node;
        let nameservers = cluster.nameserver_addresses().join(";");
        let listening = listening.clone();
        world.set_program(node, move |world| {
            let (stop, asked_to_stop) = oneshot::channel();
            world.can_be_stopped(node, stop);
            world.spawn(node, run(world.clone(), node, nameservers.clone(), listening.clone(), asked_to_stop));
        });
        world.run_program(node);
    }

    /// Stops the member gracefully. It has to exit within 60 s, whatever the brokers do.
    pub async fn stop(&mut self, world: &World) {
        let deadline = world.now() + STOP_LIMIT;
        let is_asked = world.ask_to_stop(self.node);
        while is_asked && !world.has_stopped(self.node) {
            if world.now() > deadline {
                let finding = format!("{} still runs after {STOP_LIMIT:?}", world.name(self.node));
                return world.violated(Violation::new("members stop in time", finding));
            }
            world.sleep(Duration::from_millis(50)).await;
        }
    }
}

async fn run(
    world: World,
    node: NodeId,
    nameservers: String,
    listening: Listening,
    asked_to_stop: oneshot::Receiver<()>,
) {
    let env = world.env(node);
    let client = client_in(&env, &nameservers);
    let seed = env.rng.next_u64();
    let random = Arc::new(Mutex::new(Stream::new(seed, "listener")));
    let mut timing = Stream::new(seed, "patience");
    if timing.chance(300) {
        // Start a first consumer, and drop it while it starts or runs. A second one then takes its place under the same
        // client id.
        let longest = *timing.pick(&[10, 1_000, 20_000]);
        let first = async {
            let _running = start(&world, node, &client, Arc::clone(&random), listening.clone()).await;
            pending::<()>().await;
        };
        select(first.boxed(), world.sleep(Duration::from_millis(timing.below(longest))).boxed()).await;
    }
    // A stop amid faults may leave offsets uncommitted. The audit judges the repeats that follow.
    match start(&world, node, &client, random, listening).await {
        Ok(Running::Push(consumer)) => asked_to_stop.then(|_| consumer.stop(GRACE)).map(drop).await,
        Ok(Running::Scheduled(consumer)) => asked_to_stop.then(|_| consumer.stop(GRACE)).map(drop).await,
        Ok(Running::Polling(consumer)) => poll(&world, node, consumer, timing, asked_to_stop).await,
        Err(error) => world.violated(Violation::new("a member starts", error.to_string())),
    }
    client.close().await;
    world.stopped(node);
}

async fn start(
    world: &World,
    node: NodeId,
    client: &Client,
    random: Arc<Mutex<Stream>>,
    listening: Listening,
) -> Result<Running, Error> {
    let builder = client.push_consumer(GROUP).subscribe(TOPIC, "*").consume_from(ConsumeFrom::First);
    let world = world.clone();
    match listening {
        Listening::Concurrently(failing) => {
            let listen = move |message| concurrently(world.clone(), node, Arc::clone(&random), failing, message);
            builder.max_reconsume_times(i32::MAX).concurrently(listen).await.map(Running::Push)
        }
        Listening::ConsumedAtStart => {
            let listen = move |message| consume_at_start(world.clone(), node, Arc::clone(&random), message);
            builder.concurrently(listen).await.map(Running::Push)
        }
        Listening::Orderly(owners) => {
            let listen = move |message| orderly(world.clone(), node, Arc::clone(&random), owners.clone(), message);
            builder.orderly(listen).await.map(Running::Push)
        }
        Listening::Scheduled => {
            let builder = client.pull_consumer(GROUP).subscribe(TOPIC, "*").consume_from(ConsumeFrom::First);
            let task = move |_, messages| scheduled(world.clone(), node, Arc::clone(&random), messages);
            builder.poll_max(4).scheduled(task).await.map(Running::Scheduled)
        }
        Listening::Polling => {
            let builder = client.pull_consumer(GROUP).subscribe(TOPIC, "*").consume_from(ConsumeFrom::First);
            builder.poll_max(4).flow_control(16, 1 << 20).start().await.map(Running::Polling)
        }
    }
}

/// Consumes with a pull consumer until `stop` fires. All received messages are consumed before the next poll, commit or
/// close.
async fn poll(
    world: &World,
    node: NodeId,
    mut consumer: PullConsumer,
    mut random: Stream,
    mut stop: oneshot::Receiver<()>,
) {
    while stop.try_recv() == Ok(None) {
        let timeout = world.sleep(Duration::from_millis(random.below(2_000)));
        let asking = match random.chance(500) {
            true => consumer.poll(Duration::from_secs(1)).map(Result::unwrap_or_default).boxed(),
            false => consumer.stream().take(1).try_collect::<Vec<_>>().map(Result::unwrap_or_default).boxed(),
        };
        let Either::Left((messages, _)) = select(asking, timeout).await else { continue };
        for message in messages {
            world.sleep(pause(&mut random) / 4).await;
            consumed(world, node, &message);
        }
        if random.chance(100) {
            // A failed commit does no harm, because the next one covers it.
            let _ = consumer.commit().await;
        }
    }
    let _ = consumer.close().await;
}

/// Records that the group has consumed a message.
pub fn consumed(world: &World, node: NodeId, message: &Received) {
    match number_of(message) {
        Err(violation) => world.violated(violation),
        Ok(number) => world.history().add(node, Event::Consumed(GROUP.into(), number, place_of(message))),
    }
}

async fn scheduled(world: World, node: NodeId, random: Arc<Mutex<Stream>>, messages: Vec<Arc<Received>>) -> NextPull {
    let (call, pause, fails) = {
        let mut random = random.lock();
        let call = if random.chance(50) { random.below(12_000) } else { random.below(30) };
        (call, Duration::from_millis(random.below(2_000)), random.chance(200))
    };
    world.sleep(Duration::from_millis(call)).await;
    if fails {
        return NextPull::Again(pause);
    }
    messages.iter().for_each(|message| consumed(&world, node, message));
    NextPull::After(pause)
}

async fn consume_at_start(world: World, node: NodeId, random: Arc<Mutex<Stream>>, message: Arc<Received>) -> Action {
    consumed(&world, node, &message);
    let pause = pause(&mut random.lock());
    world.sleep(pause).await;
    Action::Done
}

/// A random duration of a listener call. Some are longer than the interval between two offset commits.
fn pause(random: &mut Stream) -> Duration {
    Duration::from_millis(if random.chance(50) { random.below(12_000) } else { random.below(30) })
}

async fn concurrently(
    world: World,
    node: NodeId,
    random: Arc<Mutex<Stream>>,
    failing: u64,
    message: Arc<Received>,
) -> Action {
    let (pause, fails) = {
        let mut random = random.lock();
        (pause(&mut random), random.chance(failing))
    };
    world.sleep(pause).await;
    match number_of(&message) {
        Err(violation) => world.violated(violation),
        Ok(_) if fails => {
            world.step(LISTENER_FAILS);
            return Action::RetryAtLevel(1);
        }
        // Record the message before the listener returns, since the library may commit it from then on.
        Ok(number) => world.history().add(node, Event::Consumed(GROUP.into(), number, place_of(&message))),
    }
    Action::Done
}

/// Tracks which member of an orderly group consumes which queue, and how far each queue is consumed.
#[derive(Clone, Default)]
pub struct Owners(Arc<Mutex<Watched>>);

#[derive(Default)]
struct Watched {
    ownership: Ownership,
    /// Once this is set, no further listener call takes long.
    calm: bool,
}

impl Owners {
    /// Makes all further listener calls short.
    pub fn calm_down(&self) {
        self.table().calm = true;
    }

    fn begin(&self, world: &World, node: NodeId, place: &Place) -> Result<Call, Violation> {
        let number = self.table().ownership.begin(node, place, |other| !world.is_up(other))?;
        Ok(Call { owners: self.clone(), number })
    }

    fn table(&self) -> parking_lot::MutexGuard<'_, Watched> {
        self.0.lock()
    }
}

/// A guard that records the end of a listener call, even if the call is cancelled.
struct Call {
    owners: Owners,
    number: u64,
}

impl Drop for Call {
    fn drop(&mut self) {
        self.owners.table().ownership.end(self.number);
    }
}

async fn orderly(
    world: World,
    node: NodeId,
    random: Arc<Mutex<Stream>>,
    owners: Owners,
    message: Arc<Received>,
) -> OrderlyAction {
    let place = place_of(&message);
    let _call = match owners.begin(&world, node, &place) {
        Ok(call) => call,
        Err(violation) => {
            world.violated(violation);
            return OrderlyAction::Done;
        }
    };
    let (pause, fails) = {
        let mut random = random.lock();
        // Some calls take longer than a lock lasts.
        let long = !owners.table().calm && random.chance(60);
        if long {
            world.step(&long_call_of(&world.name(node)));
        }
        (if long { random.between(10_000, 80_000) } else { random.below(30) }, random.chance(50))
    };
    world.sleep(Duration::from_millis(pause)).await;
    match number_of(&message) {
        Err(violation) => world.violated(violation),
        Ok(_) if fails => return OrderlyAction::SuspendFor(Duration::from_millis(50)),
        Ok(number) => {
            owners.table().ownership.done(&place);
            world.history().add(node, Event::Consumed(GROUP.into(), number, place));
        }
    }
    OrderlyAction::Done
}

/// Ends the network faults, waits for [`SETTLE`], and checks the group's history.
pub async fn settle(world: &World, cluster: &Cluster) -> Result<(), Violation> {
    world.network().heal();
    world.sleep(SETTLE).await;
    judge_group(world, cluster).await
}

/// Checks what has to hold once the consumer group has caught up: no acknowledged message is lost, offsets have no
/// gaps, and everything is consumed.
pub async fn judge_group(world: &World, cluster: &Cluster) -> Result<(), Violation> {
    cluster.find_all().await;
    let events = world.history().events();
    acknowledged_kept(&events)?;
    offsets_dense(&events)?;
    // Leave out messages from retry queues: those queues are not read at the end, so there is nothing to compare with.
    let from_topic =
        |event: &&Event| !matches!(event, Event::Consumed(_, _, (queue, _)) if queue.topic.starts_with('%'));
    nothing_read_early(&events.iter().filter(from_topic).cloned().collect::<Vec<_>>())?;
    everything_consumed(&events, GROUP)
}

/// Checks that the group has committed only consumed messages. The offsets are queried now, and compared with all that
/// was consumed until the responses came. Queues whose broker does not respond are skipped.
pub async fn commits_are_consumed(
    world: &World,
    cluster: &Cluster,
    admin: &Client,
    failing: bool,
) -> Result<(), Violation> {
    // Skip the check if listeners fail: a failed message is in the retry topic, so the committed offset may pass it.
    if failing {
        return Ok(());
    }
    let mut committed = BTreeMap::new();
    for queue in cluster.queues() {
        let asked = metaq::client::MessageQueue {
            topic: queue.topic.to_string(),
            broker_name: queue.broker.to_string(),
            queue_id: queue.id as i32,
        };
        if let Ok(Some(offset)) = admin.admin().committed(GROUP, &asked).await {
            committed.insert(queue, offset as u64);
        }
    }
    let mut events = world.history().events();
    events.extend(committed.into_iter().map(|(queue, offset)| Event::Offset(GROUP.into(), queue, Some(offset))));
    commits_consumed(&events, GROUP)
}
