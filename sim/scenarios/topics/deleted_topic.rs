//! A topic's life: it is made, used, deleted and made again, and the broker dies at any of these moments.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::Arc;
use std::time::Duration;

use futures::future::{join, FutureExt};
use madsim::task::JoinHandle;
use metaq::config::broker::FlushDiskType::SyncFlush;

use crate::checkers::Violation;
use crate::client::{Asker, Producer};
use crate::cluster::{Cluster, BROKER_PORT};
use crate::history::Message;
use crate::inspect::Lives;
use crate::model::{Answer, Request};
use crate::plan::{Plan, Send};
use crate::random::Stream;
use crate::scenarios::{Scenario, Verdict};
use crate::sometimes;
use crate::world::World;

/// Scenario 33.
pub const DELETED: Scenario = Scenario {
    name: "deleted_topic",
    mark: "a broker died while it deleted a topic",
    story:
        "a topic is deleted and made again while the broker dies: what it held is gone, what the new one gets is kept",
    draft: |d| {
        d.flush(&[SyncFlush]);
    },
    play: |world, plan| play(world, plan).boxed_local(),
};

const TOPIC: &str = "parcels";
const QUEUES: u32 = 2;
const LIVES: u64 = 5;
/// A broker is there again, and carries out what it is asked, within this time.
const WITHIN: Duration = Duration::from_secs(60);

struct Story {
    world: World,
    cluster: Cluster,
    asker: Asker,
    random: Stream,
    deletions: Stream,
    lives: Lives,
}

async fn play(world: World, plan: Arc<Plan>) -> Verdict {
    let cluster = Cluster::start(&world, &plan).await;
    let asker = asker_of(&cluster);
    let random = world.random("lives");
    let deletions = world.random("deletions");
    let mut story = Story { world, cluster, asker, random, deletions, lives: Lives::default() };
    for _ in 0..LIVES {
        story.until_done(Request::MakeTopic(TOPIC.to_owned())).await?;
        story.perhaps_dies().await;
        story.send_for_later().await;
        story.send().await;
        story.perhaps_dies().await;
        story.read().await?;
        story.delete().await?;
        story.perhaps_dies().await;
        story.is_gone().await?;
    }
    Ok(())
}

fn asker_of(cluster: &Cluster) -> Asker {
    let address = format!("{}:{BROKER_PORT}", cluster.world.ip(cluster.brokers[0]));
    Asker::new(&cluster.world, cluster.admin, &address, &cluster.broker_name(0))
}

impl Story {
    /// Asks again and again: a request that died with the broker may have been carried out or not.
    async fn until_done(&mut self, request: Request) -> Verdict {
        let deadline = self.world.now() + WITHIN;
        // A topic that is not there any more was deleted by a request whose answer did not come.
        while !matches!(self.asker.ask(&request, "admin").await, Some(Answer::Done | Answer::NoTopic)) {
            if self.world.now() > deadline {
                return Err(Violation::new("topics can be made and deleted", format!("{request:?} is not done")));
            }
            self.world.sleep(Duration::from_millis(50)).await;
        }
        Ok(())
    }

    /// Deletes the topic: in peace, or while messages come and the broker dies in the middle of it.
    async fn delete(&mut self) -> Verdict {
        let world = self.world.clone();
        let broker = self.cluster.brokers[0];
        let mut random = Stream::new(self.deletions.draw(), "deletion");
        let is_deleted = Arc::new(AtomicBool::new(false));
        let senders: Vec<_> = (0..random.below(4)).map(|index| self.send_until(index as u32, &is_deleted)).collect();
        let dies = random.chance(600).then(|| (random.chance(500), *random.pick(&[1_000, 3_000, 10_000, 100_000])));
        let death = async {
            let Some((by_power, within_us)) = dies else { return };
            world.sleep(Duration::from_micros(random.below(within_us))).await;
            sometimes!(!is_deleted.load(Ordering::Relaxed), "a broker died while it deleted a topic");
            match by_power {
                true => world.power_cut(broker),
                false => world.kill(broker),
            }
            world.boot(broker);
        };
        let deletion = async {
            let done = self.until_done(Request::DeleteTopic(TOPIC.to_owned())).await;
            is_deleted.store(true, Ordering::Relaxed);
            done
        };
        join(deletion, death).await.0?;
        for sender in senders {
            sender.await.expect("its machine has no faults").into_iter().for_each(|sent| self.lives.stored(sent));
        }
        self.lives.deleted();
        Ok(())
    }

    /// Sends over a connection of its own, which makes no topic, and ends with what was acknowledged.
    fn send_until(&self, index: u32, is_deleted: &Arc<AtomicBool>) -> JoinHandle<Vec<Message>> {
        let world = self.world.clone();
        let is_deleted = Arc::clone(is_deleted);
        let mut asker = asker_of(&self.cluster);
        self.world.spawn(self.cluster.admin, async move {
            let mut stored = Vec::new();
            for sent in (0..).take_while(|_| !is_deleted.load(Ordering::Relaxed)) {
                // Ever more slowly, or a slow deletion would cost thousands of sends.
                world.sleep(Duration::from_micros(20 * sent * sent)).await;
                let message = world.next_message();
                match asker.ask(&Request::Send((TOPIC.to_owned(), index % QUEUES), message, None), "producer").await {
                    Some(Answer::Stored(_)) => stored.push(message),
                    _ => world.sleep(Duration::from_millis(5)).await,
                }
            }
            stored
        })
    }

    async fn perhaps_dies(&mut self) {
        let broker = self.cluster.brokers[0];
        match self.random.below(6) {
            0 => self.world.kill(broker),
            1 => self.world.power_cut(broker),
            2 if self.world.ask_to_stop(broker) => {
                while !self.world.has_stopped(broker) {
                    self.world.sleep(Duration::from_millis(10)).await;
                }
                self.world.power_cut(broker);
            }
            _ => return,
        }
        self.world.boot(broker);
        self.asker.disconnect();
    }

    async fn send(&mut self) {
        for _ in 0..self.random.below(20) {
            let message = self.world.next_message();
            let queue = self.random.below(u64::from(QUEUES)) as u32;
            let request = Request::Send((TOPIC.to_owned(), queue), message, None);
            if let Some(Answer::Stored(_)) = self.asker.ask(&request, "producer").await {
                self.lives.stored(message);
            }
        }
    }

    /// Sends one with a delay level or a time, and sometimes lets what waits become due.
    async fn send_for_later(&mut self) {
        let (delay_level, timer_ms) = *self.random.pick(&[(1, 0), (0, 1_500)]);
        let send = Send { message: self.world.next_message(), delay_level, timer_ms, ..Send::default() };
        let nameservers = self.cluster.nameserver_addresses();
        if Producer::new(self.world.clone(), self.cluster.admin, &nameservers, TOPIC).send(&send).await {
            self.lives.scheduled(send.message);
        }
        self.world.sleep(Duration::from_millis(*self.random.pick(&[0, 0, 900, 3_000]))).await;
    }

    /// Reads the topic from its beginning.
    async fn read(&mut self) -> Verdict {
        let mut found = BTreeSet::new();
        for queue in 0..QUEUES {
            let deadline = self.world.now() + WITHIN;
            let mut from = 0;
            loop {
                let request = Request::Pull((TOPIC.to_owned(), queue), from, BTreeSet::new());
                match self.asker.ask(&request, "consumer").await {
                    Some(Answer::Messages(messages, next)) => {
                        found.extend(messages.into_iter().map(|(_, message)| message));
                        from = next;
                    }
                    Some(Answer::Moved(next)) if next != from => from = next,
                    Some(Answer::NotFound | Answer::Moved(_)) => break,
                    other if self.world.now() > deadline => {
                        return Err(Violation::new("queues can be read", format!("{other:?}")));
                    }
                    _ => self.world.sleep(Duration::from_millis(50)).await,
                }
            }
        }
        self.lives.read(&found)
    }

    async fn is_gone(&mut self) -> Verdict {
        let deadline = self.world.now() + WITHIN;
        loop {
            let request = Request::Pull((TOPIC.to_owned(), 0), 0, BTreeSet::new());
            match self.asker.ask(&request, "consumer").await {
                Some(Answer::NoTopic) => return Ok(()),
                None if self.world.now() < deadline => self.world.sleep(Duration::from_millis(50)).await,
                other => {
                    let finding = format!("the topic was deleted, and a pull is answered by {other:?}");
                    return Err(Violation::new("what was deleted does not come back", finding));
                }
            }
        }
    }
}
