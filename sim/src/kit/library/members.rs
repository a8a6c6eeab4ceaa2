//! Members of groups that run the client library, each on a machine of its own.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::channel::oneshot;
use futures::future::{pending, select, Either};
use futures::{FutureExt, StreamExt};
use metaq::client::{
    Action, Client, ConsumeFrom, Error, NextPull, OrderlyAction, PullConsumer, PushConsumer, Received,
    ScheduledConsumer,
};

use crate::checkers::{
    acknowledged_kept, commits_consumed, everything_consumed, nothing_read_early, offsets_dense, Violation,
};
use crate::cluster::{Cluster, GROUP, TOPIC};
use crate::history::{Event, Place, Queue};
use crate::inspect::Ownership;
use crate::random::Stream;
use crate::world::{NodeId, World};

/// How long a listener that ends in order is waited for.
const GRACE: Duration = Duration::from_secs(5);
/// How long it takes until a group has all its queues again: a lock of a dead member lasts a minute, connections that died
/// unseen half a minute, and shares are computed every 20 s.
pub const SETTLE: Duration = Duration::from_secs(180);

const STOP_LIMIT: Duration = Duration::from_secs(60);
/// The step at which a concurrent listener is about to hand its message back.
pub const LISTENER_FAILS: &str = "a listener fails";

/// The step at which an orderly listener of this member begins a call that may outlive its lock.
pub fn long_call_of(member: &str) -> String {
    format!("{member} begins a long call")
}

/// How a message reads in the history.
pub fn number_of(message: &Received) -> Result<u64, Violation> {
    let damaged = || Violation::new("messages arrive whole", format!("{:?} at {}", message.queue, message.offset));
    let number = message.body.first_chunk().map(|bytes| u64::from_be_bytes(*bytes)).ok_or_else(damaged)?;
    message.body[8..].iter().all(|byte| *byte == number as u8).then_some(number).ok_or_else(damaged)
}

pub(crate) fn queue_of(queue: &metaq::client::MessageQueue) -> Queue {
    Queue::new(&queue.broker_name, &queue.topic, queue.queue_id as u32)
}

/// Where a message came from.
pub fn place_of(message: &Received) -> Place {
    (queue_of(&message.queue), message.offset as u64)
}

/// How the members of a group consume.
#[derive(Clone)]
pub enum Listening {
    /// Many at a time; so many of 1,000 calls fail.
    Concurrently(u64),
    /// Many at a time; the history has a message when its call begins, and the call may take long all the same.
    Told,
    /// In order.
    Orderly(Owners),
    /// With pulls on a schedule; some calls take nothing.
    Scheduled,
    /// By polls and streams, which are dropped at any moment.
    Polling,
}

/// A member that runs.
enum Running {
    Push(PushConsumer),
    Scheduled(ScheduledConsumer),
    Polling(PullConsumer),
}

/// A member on its machine. The machine's program is the member, so the plan's process faults work on it.
pub struct Member {
    pub node: NodeId,
}

impl Member {
    /// A machine of its own, and a member on it.
    pub fn start(world: &World, cluster: &Cluster, name: &str, listening: &Listening) -> Member {
        let mut member = Member { node: world.add_node(name) };
        member.run(world, cluster, listening);
        member
    }

    /// Makes the member the program of its machine, and starts it.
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

    /// Stops the member in order. It must end in time, whatever the brokers do. It gets 60 s.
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
    let client = Client::new(&env, &nameservers).expect("the addresses are fine");
    let seed = env.rng.next_u64();
    let random = Arc::new(Mutex::new(Stream::new(seed, "listener")));
    let mut patience = Stream::new(seed, "patience");
    if patience.chance(300) {
        // Given up while it starts, or dropped while it runs: another one takes its place under the same id.
        let longest = *patience.pick(&[10, 1_000, 20_000]);
        let first = async {
            let _running = start(&world, node, &client, Arc::clone(&random), listening.clone()).await;
            pending::<()>().await;
        };
        select(first.boxed(), world.sleep(Duration::from_millis(patience.below(longest))).boxed()).await;
    }
    match start(&world, node, &client, random, listening).await {
        Ok(Running::Push(consumer)) => asked_to_stop.then(|_| consumer.stop(GRACE)).await,
        Ok(Running::Scheduled(consumer)) => asked_to_stop.then(|_| consumer.stop(GRACE)).await,
        Ok(Running::Polling(consumer)) => poll(&world, node, consumer, patience, asked_to_stop).await,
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
        Listening::Told => {
            let listen = move |message| told(world.clone(), node, Arc::clone(&random), message);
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

/// What it is given is consumed before it asks again, commits or closes.
async fn poll(
    world: &World,
    node: NodeId,
    mut consumer: PullConsumer,
    mut random: Stream,
    mut stop: oneshot::Receiver<()>,
) {
    while stop.try_recv() == Ok(None) {
        let patience = world.sleep(Duration::from_millis(random.below(2_000)));
        let asking = match random.chance(500) {
            true => consumer.poll(Duration::from_secs(1)).map(Result::unwrap_or_default).boxed(),
            false => consumer.stream().take(1).collect().boxed(),
        };
        let Either::Left((messages, _)) = select(asking, patience).await else { continue };
        for message in messages {
            world.sleep(pause(&mut random) / 4).await;
            consumed(world, node, &message);
        }
        if random.chance(100) {
            // One that fails is made good by the next.
            let _ = consumer.commit().await;
        }
    }
    consumer.close().await;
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
        let mut random = random.lock().expect("no holder panics");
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

async fn told(world: World, node: NodeId, random: Arc<Mutex<Stream>>, message: Arc<Received>) -> Action {
    consumed(&world, node, &message);
    let pause = pause(&mut random.lock().expect("no holder panics"));
    world.sleep(pause).await;
    Action::Done
}

/// What a call takes: some longer than offsets are committed.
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
        let mut random = random.lock().expect("no holder panics");
        (pause(&mut random), random.chance(failing))
    };
    world.sleep(pause).await;
    match number_of(&message) {
        Err(violation) => world.violated(violation),
        Ok(_) if fails => {
            world.step(LISTENER_FAILS);
            return Action::RetryAtLevel(1);
        }
        // Before the library may commit: it has not been told yet.
        Ok(number) => world.history().add(node, Event::Consumed(GROUP.into(), number, place_of(&message))),
    }
    Action::Done
}

/// Who consumes which queue in order, and how far each is.
#[derive(Clone, Default)]
pub struct Owners(Arc<Mutex<Watched>>);

#[derive(Default)]
struct Watched {
    ownership: Ownership,
    /// No call takes long any more.
    calm: bool,
}

impl Owners {
    /// No call takes long from now on.
    pub fn calm_down(&self) {
        self.table().calm = true;
    }

    fn begin(&self, world: &World, node: NodeId, place: &Place) -> Result<Call, Violation> {
        let number = self.table().ownership.begin(node, place, |other| !world.is_up(other))?;
        Ok(Call { owners: self.clone(), number })
    }

    fn table(&self) -> std::sync::MutexGuard<'_, Watched> {
        self.0.lock().expect("no holder panics")
    }
}

/// Ends a call however it ends.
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
        let mut random = random.lock().expect("no holder panics");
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

/// Ends the faults of links, waits for [`SETTLE`], and judges the group.
pub async fn settle(world: &World, cluster: &Cluster) -> Result<(), Violation> {
    world.network().heal();
    world.sleep(SETTLE).await;
    judge_group(world, cluster).await
}

/// What is true of every history of these scenarios once the group has caught up.
pub async fn judge_group(world: &World, cluster: &Cluster) -> Result<(), Violation> {
    cluster.find_all().await;
    let events = world.history().events();
    acknowledged_kept(&events)?;
    offsets_dense(&events)?;
    // Retry queues are not read at the end, so what came from there has nothing to be compared with.
    let from_topic =
        |event: &&Event| !matches!(event, Event::Consumed(_, _, (queue, _)) if queue.topic.starts_with('%'));
    nothing_read_early(&events.iter().filter(from_topic).cloned().collect::<Vec<_>>())?;
    everything_consumed(&events, GROUP)
}

/// What the group has committed is consumed: asked now, compared with all that was consumed until the answers came. Queues
/// whose broker does not answer are passed over.
pub async fn commits_are_consumed(
    world: &World,
    cluster: &Cluster,
    admin: &Client,
    failing: bool,
) -> Result<(), Violation> {
    // A message that failed is in the retry topic, and its offset may be passed.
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
