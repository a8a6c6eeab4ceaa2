//! A group's rate holds over all masters, and its pause holds without errors, across a cut link and elections.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{Either, join_all, select};
use metaq::proto::body::SubscriptionGroupConfig;
use metaq::proto::message::record::{BodyCrc, iterate};
use metaq::proto::remoting::{Command, response};

use super::drafts::{cluster, cut, kill};
use super::owed::ensure;
use crate::client::Remote;
use crate::client::requests::{self, Pop, Pull, SendMessage};
use crate::payload::body_of;
use crate::plan::Plan;
use crate::scenarios::Scenario;
use crate::sometimes;
use crate::stage::Stage;
use crate::world::{NodeId, Verdict, World};

pub(crate) const AT_MOST: &str = "a group gets no more than its rate";
const AT_LEAST: &str = "a group with a backlog gets its rate, and each of its queues a part";
pub(crate) const PAUSED: &str = "a paused group gets no message";
const NO_ERROR: &str = "a pause or a rate refuses no request";

pub const THROTTLE: Scenario = Scenario {
    name: "failover_throttle",
    mark: "a pause and a rate outlasted their master",
    story: "a group with a rate consumes at several masters, across a cut link and an election; then it is paused",
    draft: |draft| {
        cluster(draft.brokers(2..=3));
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const TOPIC: &str = "replayed";
const GROUP: &str = "careful";
const QUEUES: u32 = 2;
const RATE: u64 = 8;
/// The messages in each queue. They last for the whole run.
const BACKLOG: u64 = 150;
const LONG_POLL: Duration = Duration::from_secs(3);
/// How long the masters may take to divide the rate anew.
const SETTLING: Duration = Duration::from_secs(4);
const MEASURING: Duration = Duration::from_secs(8);

struct Delivery {
    at: Duration,
    /// The replica group and the queue id.
    queue: (usize, u32),
}

/// The members of the group, and what they have got.
struct Members {
    stage: Stage,
    node: NodeId,
    /// The members read the first so many replica groups.
    brokers: Cell<usize>,
    deliveries: RefCell<Vec<Delivery>>,
    /// When requests have failed.
    failures: RefCell<Vec<Duration>>,
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let stage = Stage::start(&world, &plan).await?;
    let workload = stage.begin();
    stage.insist_everywhere(requests::make_topic(TOPIC, QUEUES)).await?;
    stage.insist_everywhere(change("+rate", &RATE.to_string())).await?;
    let node = world.add_node("members");
    for broker in 0..stage.members.len() {
        let mut producer = stage.follower(node, broker);
        for number in 0..BACKLOG * u64::from(QUEUES) {
            let send = SendMessage::new(TOPIC, (number % u64::from(QUEUES)) as i32);
            let command = send.command(body_of(world.next_message(), 20));
            producer.call_until(command, |answer| answer.code == response::SUCCESS).await?;
        }
    }

    let members = Members {
        stage: stage.clone(),
        node,
        brokers: Cell::new(1),
        deliveries: RefCell::default(),
        failures: RefCell::default(),
    };
    let uses_pop = world.random("throttle").chance(500);
    let queues = (0..stage.members.len()).flat_map(|broker| (0..QUEUES).map(move |queue| (broker, queue)));
    let consuming = join_all(queues.map(|queue| members.consume(queue, uses_pop)));
    if let Either::Left((verdict, _)) = select(Box::pin(members.observe()), consuming).await {
        verdict?;
    }
    sometimes!("a pause and a rate outlasted their master");
    stage.heal(&workload).await?;
    stage.judge(&workload).await
}

/// The request that makes one change to the group's attributes.
fn change(key: &str, value: &str) -> Command {
    let mut config = SubscriptionGroupConfig::new(GROUP);
    config.attributes.insert(key.to_owned(), value.to_owned());
    requests::put_group(&config)
}

impl Members {
    async fn observe(&self) -> Verdict {
        let stage = &self.stage;
        let world = &stage.world;
        let begun = world.now();
        self.expect_full_rate().await?;
        self.brokers.set(stage.members.len());
        self.expect_full_rate().await?;
        self.expect_no_failure_since(begun)?;

        let masters = stage.cluster().brokers;
        let cut_at = world.now();
        cut(&world.name(masters[0]), &world.name(masters[1]), MEASURING.as_millis() as u64).apply(world);
        world.sleep(MEASURING).await;
        self.lose_a_master().await?;
        self.expect_at_most_the_rate_since(cut_at)?;
        self.expect_full_rate().await?;

        stage.insist_everywhere(change("+paused", "true")).await?;
        // A response may still be on its way.
        let paused_at = world.now() + Duration::from_secs(1);
        world.sleep(2 * LONG_POLL).await;
        self.expect_no_failure_since(paused_at)?;
        self.lose_a_master().await?;
        world.sleep(2 * LONG_POLL).await;
        let got = self.count_since(paused_at);
        ensure(got == 0, PAUSED, format!("it got {got} messages"))?;

        stage.insist_everywhere(change("-paused", "")).await?;
        self.expect_full_rate().await
    }

    async fn lose_a_master(&self) -> Verdict {
        let world = &self.stage.world;
        kill(&world.name(self.stage.present_master(0)), 4_000).apply(world);
        world.sleep(Duration::from_secs(5)).await;
        self.stage.become_whole().await
    }

    async fn expect_full_rate(&self) -> Verdict {
        let world = &self.stage.world;
        world.sleep(SETTLING).await;
        let since = world.now();
        world.sleep(MEASURING).await;
        self.expect_at_most_the_rate_since(since)?;
        let got = self.count_since(since);
        let deliveries = self.deliveries.borrow();
        let served = BTreeSet::from_iter(deliveries.iter().filter(|it| it.at >= since).map(|it| it.queue));
        let is_enough = got * 10 >= RATE * MEASURING.as_secs() * 9;
        let is_fair = served.len() == self.brokers.get() * QUEUES as usize;
        ensure(is_enough && is_fair, AT_LEAST, format!("it got {got} messages in {MEASURING:?}, from {served:?}"))
    }

    /// Allows for the credit of one second, and for another second in which the masters disagree.
    fn expect_at_most_the_rate_since(&self, since: Duration) -> Verdict {
        let time = self.stage.world.now() - since;
        let got = self.count_since(since);
        let allowed = RATE as f64 * (time.as_secs_f64() + 2.0);
        ensure(got as f64 <= allowed, AT_MOST, format!("it got {got} messages in {time:?}, at a rate of {RATE}"))
    }

    fn expect_no_failure_since(&self, since: Duration) -> Verdict {
        let failed = self.failures.borrow().iter().filter(|at| **at >= since).count();
        ensure(failed == 0, NO_ERROR, format!("{failed} requests have failed"))
    }

    fn count_since(&self, since: Duration) -> u64 {
        self.deliveries.borrow().iter().filter(|it| it.at >= since).count() as u64
    }

    /// Long-polls one queue at its master for ever.
    async fn consume(&self, (broker, queue): (usize, u32), uses_pop: bool) {
        let world = &self.stage.world;
        while broker >= self.brokers.get() {
            world.sleep(Duration::from_millis(100)).await;
        }
        let mut next = 0;
        loop {
            let master = self.stage.address(self.stage.present_master(broker));
            let mut remote = Remote::new(world.env(self.node), master);
            loop {
                let request = long_poll(queue, next, uses_pop);
                let answer = remote.call(request, 2 * LONG_POLL).await.ok();
                let normal = [response::SUCCESS, response::PULL_NOT_FOUND, response::POLLING_TIMEOUT];
                let Some(answer) = answer.filter(|answer| normal.contains(&answer.code)) else { break };
                for record in iterate(&answer.body, BodyCrc::Verify).flatten() {
                    next = record.queue_offset().0 + 1;
                    self.deliveries.borrow_mut().push(Delivery { at: world.now(), queue: (broker, queue) });
                }
            }
            self.failures.borrow_mut().push(world.now());
            world.sleep(Duration::from_millis(200)).await;
        }
    }
}

fn long_poll(queue: u32, from: u64, uses_pop: bool) -> Command {
    if uses_pop {
        let poll_ms = LONG_POLL.as_millis() as u64;
        return Pop { queue: queue as i32, poll_ms, ..Pop::new(GROUP, TOPIC, 600_000) }.command();
    }
    Pull { hold: Some(LONG_POLL), ..Pull::new(GROUP, TOPIC, queue, from) }.command()
}
