//! A *flow* is a simulated application: a [`producer`], a topic, and a group of two [`puller`]s or [`receiver`]s. Its
//! clients behave like Apache's clients, and have only the rights that they need.

pub(crate) mod book;
mod content;
pub(crate) mod ending;
mod leases;
mod losses;
mod producer;
mod puller;
mod receiver;
mod transactions;

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{join, try_join};
use metaq::proto::body::SubscriptionGroupConfig;
use parking_lot::{Mutex, MutexGuard};

use self::book::Book;
use super::pop::seen::{Seen, Terms};
use crate::client::requests::{self, Pop};
use crate::client::sdk::Sdk;
use crate::client::stubborn::Stubborn;
use crate::kit::users;
use crate::plan::{Consumes, Flow, Phase, Sends, Via};
use crate::random::Stream;
use crate::security::{self, Security};
use crate::stage::Stage;
use crate::trace::What;
use crate::world::{NodeId, Verdict};

/// The number of queues of a flow's topic at each broker, unless the topic is resized.
const QUEUES: u32 = 2;
const QUEUES_MAX: u32 = 4;
/// The time from the start of the run until queues are first added to the topic.
const FIRST_RESIZE: Duration = Duration::from_secs(1);
/// The number of deliveries after which a failing message is dead-lettered.
const ATTEMPTS: u32 = 3;
/// A client's pause after an error.
const PAUSE: Duration = Duration::from_millis(700);

/// The state that a flow's clients share. It survives crashes of their processes.
#[derive(Default)]
struct Shared {
    book: Book,
    /// The POP requests and deliveries that consumers recorded, by broker index.
    seen: Vec<Seen>,
    /// How many messages that the group must consume were sent successfully since the servers recovered from the last
    /// fault.
    late_messages: usize,
    is_sent: bool,
    /// For each of the two consumers, whether it has stopped pulling in order to switch to POP.
    switched: [bool; 2],
    /// A [`Consumes::SlowPush`] consumer works very long on one message, and then sets a very long backoff for one.
    /// This counts how many of the two have begun.
    slow_tasks: u32,
    is_over: bool,
}

/// The context of one of a flow's clients: the cluster, the flow's settings, and the client's machine and user.
#[derive(Clone)]
struct App {
    stage: Stage,
    flow: Arc<Flow>,
    node: NodeId,
    user: String,
    shared: Arc<Mutex<Shared>>,
}

/// A client's connection to the brokers, over one of the two protocols.
enum Link {
    Remoting(Box<Stubborn>),
    Grpc(Box<Sdk>),
}

pub(super) async fn prepare(stage: &Stage, flow: &Flow) -> Verdict {
    for name in flow.machines() {
        stage.world.add_node(&name);
    }
    let topic = flow.topic.as_str();
    let is_ordered = flow.consumes == Consumes::Fifo;
    let mut group = SubscriptionGroupConfig::new(topic);
    group.retry_max_times = ATTEMPTS as i32 - 1;
    group.consume_message_orderly = is_ordered;
    let mut make_topic = requests::make_topic(topic, QUEUES);
    if flow.sends == Sends::Ordered {
        make_topic.ext.set("attributes", "+message.type=FIFO");
        group.set_orderly(is_ordered);
    }
    let mut steps = vec![make_topic, requests::put_group(&group)];
    // Make the brokers know the group before the first send, so that its lag is reported from the start.
    match flow.consumes.is_pop() {
        true => steps.push(Pop { is_ordered, ..Pop::new(topic, topic, 1_000) }.command()),
        false => steps.extend((0..QUEUES).map(|queue| requests::reset(topic, topic, queue as i32, Some(0), 0))),
    }
    if stage.plan.security != Security::Open {
        let [producer, consumer] = users_of(flow);
        let resources = [format!("Topic:{topic}"), format!("Group:{topic}")];
        steps.extend([users::create(&producer), users::decide(&producer, "Allow", &["Pub"], &resources[..1])]);
        steps.extend([users::create(&consumer), users::decide(&consumer, "Allow", &["Sub"], &resources)]);
    }
    for step in steps {
        stage.insist_everywhere(step).await?;
    }
    Ok(())
}

fn users_of(flow: &Flow) -> [String; 2] {
    ["producer", "consumer"].map(|role| format!("{role}-{}", flow.topic))
}

pub(super) async fn run(stage: &Stage, flow: Flow) -> Verdict {
    let is_ordered = flow.consumes == Consumes::Fifo;
    let has_failover = stage.plan.failover.is_some();
    let terms = Terms { is_ordered, attempts_max: ATTEMPTS, has_failover, ..Terms::default() };
    let seen = stage.members.iter().map(|_| Seen { terms, ..Seen::default() }).collect();
    let [producing, consuming @ ..] = flow.machines();
    let [producer, consumer] = users_of(&flow);
    let flow = Arc::new(flow);
    let shared = Arc::new(Mutex::new(Shared { seen, ..Shared::default() }));
    let app = App { stage: stage.clone(), flow, node: stage.clients.admin, user: "admin".to_owned(), shared };

    app.launch(&producing, &producer, async |app| {
        transactions::roll_back_undecided(&app);
        join(producer::produce(&app), transactions::answer_back_checks(&app)).await;
    });
    for (index, machine) in consuming.iter().enumerate() {
        app.launch(machine, &consumer, move |app| async move { app.consume(index).await });
    }
    let verdict = try_join(ending::judge(&app), app.resize()).await;
    app.shared().is_over = true;
    verdict.map(drop)
}

impl App {
    fn shared(&self) -> MutexGuard<'_, Shared> {
        self.shared.lock()
    }

    fn is_over(&self) -> bool {
        self.shared().is_over
    }

    fn now(&self) -> Duration {
        self.stage.world.now()
    }

    async fn sleep(&self, duration: Duration) {
        self.stage.world.sleep(duration).await;
    }

    /// Adds a line to the run's trace.
    fn trace(&self, words: &str) {
        self.stage.world.note(self.node, What::History, &[], words);
    }

    /// The client id, which differs after each restart of the client's process.
    fn client_id(&self) -> String {
        format!("{}@{}", self.stage.world.name(self.node), self.stage.world.incarnation(self.node))
    }

    fn random(&self, purpose: &str) -> Stream {
        self.stage.world.random(&format!("{} {purpose}", self.client_id()))
    }

    fn stubborn(&self) -> Stubborn {
        Stubborn::new(&self.stage.world, self.node, &self.stage.nameservers(), &self.user, &self.flow.topic)
    }

    fn sdk(&self) -> Sdk {
        let mut members = self.stage.members.concat();
        let first = self.random("endpoint").below(members.len() as u64);
        members.rotate_left(first as usize);
        let mut sdk = Sdk::new(&self.stage.world, self.node, &self.client_id(), &members);
        sdk.user = security::credentials(&self.user);
        sdk
    }

    fn link(&self, via: Via) -> Link {
        if via == Via::Remoting {
            return Link::Remoting(Box::new(self.stubborn()));
        }
        let mut sdk = Box::new(self.sdk());
        sdk.is_proxied = via == Via::Proxy;
        Link::Grpc(sdk)
    }

    /// Runs `program` on a machine, and again after each of its crashes.
    fn launch<F: Future<Output = ()> + 'static>(
        &self,
        machine: &str,
        user: &str,
        program: impl Fn(App) -> F + Copy + Send + Sync + 'static,
    ) {
        let world = &self.stage.world;
        let node = world.find(machine).expect("it was added when the flow was prepared");
        let app = App { node, user: user.to_owned(), ..self.clone() };
        world.set_program(node, move |world| {
            let app = app.clone();
            world.spawn_local(node, move || program(app));
        });
        world.run_program(node);
    }

    async fn consume(&self, index: usize) {
        if !self.flow.consumes.is_pop() {
            puller::pull(self, index).await;
            self.shared().switched[index] = true;
            while self.shared().switched.contains(&false) {
                self.sleep(PAUSE).await;
            }
        }
        receiver::receive(self).await;
    }

    /// If the flow is resized, adds queues 1 s into the fault phase, and removes all but one queue 6 s later.
    async fn resize(&self) -> Verdict {
        if !self.flow.resized {
            return Ok(());
        }
        let stage = &self.stage;
        let topic = &self.flow.topic;
        for (pause, queues) in [(FIRST_RESIZE, QUEUES_MAX), (Duration::from_secs(6), 1)] {
            self.sleep(pause).await;
            for broker in 0..stage.members.len() {
                while stage.phase() == Phase::Faults
                    && stage.ask_master(broker, requests::make_topic(topic, queues)).await.is_none()
                {
                    self.sleep(PAUSE).await;
                }
            }
        }
        Ok(())
    }
}
