//! Clients of the library that send every kind of message and consume in every way, and what they have seen.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::{join5, ready};
use metaq::client::{Action, Client, ConsumeFrom, LocalTransaction, Message, OrderlyAction, Received};
use parking_lot::{Mutex, MutexGuard};

use super::{EMPTY, IN_ORDER, UNSKIPPED};
use crate::checkers::Violation;
use crate::security;
use crate::stage::Stage;
use crate::world::Verdict;

pub const PLAIN: &str = "Plain";
pub const FIFO: &str = "Fifo";
/// It is created at the old broker during the move.
pub const LATE: &str = "Late";
/// It fails some messages once.
const LIVE: &str = "live";
/// It comes back after the drain, and would begin at the end of a queue in which it has no offset.
pub const AWAY: &str = "away";
const POPPING: &str = "popping";
/// It comes back long after the pause has begun.
const ORDERLY: &str = "orderly";
const TARDY: &str = "tardy";
pub const GROUPS: [(&str, &str); 5] = [(LIVE, PLAIN), (AWAY, PLAIN), (POPPING, PLAIN), (ORDERLY, FIFO), (TARDY, LATE)];

const KEYS: u64 = 3;
const TIMER_MS_MAX: u64 = 130_000;
/// After the last send: a timer, a rebalance and a lock.
const CONSUMED_WITHIN: Duration = Duration::from_secs(240);
const PAUSE: Duration = Duration::from_millis(700);

#[derive(Default)]
pub struct Book {
    pub has_late: bool,
    pub may_overtake: bool,
    pub paused_at: Option<Duration>,
    pub drained_at: Option<Duration>,
    is_ending: bool,
    /// Each acknowledged message's topic and broker.
    sent: BTreeMap<u64, (&'static str, String)>,
    /// By group.
    delivered: BTreeSet<(&'static str, u64)>,
    consumed: BTreeSet<(&'static str, u64)>,
    /// The first deliveries to the orderly group.
    sequence: Vec<u64>,
}

impl Book {
    fn lacking<'a>(&'a self, from: &'a BTreeSet<(&str, u64)>) -> impl Iterator<Item = (&'static str, u64, &'a String)> {
        let owed = self.sent.iter().flat_map(|(number, (topic, broker))| {
            GROUPS.iter().filter(move |(_, own)| own == topic).map(move |(group, _)| (*group, *number, broker))
        });
        owed.filter(|(group, number, _)| !from.contains(&(group, *number)))
    }

    /// A message that has failed may wait for its retry at the other broker.
    pub fn is_done_with(&self, broker: &str) -> Verdict {
        match self.lacking(&self.delivered).find(|(.., own)| *own == broker) {
            Some((group, number, _)) => {
                Err(Violation::new(EMPTY, format!("group {group} has not got #{number} of {broker}")))
            }
            None => Ok(()),
        }
    }

    fn is_in_order(&self) -> Verdict {
        let mut newest = BTreeMap::new();
        for number in self.sequence.iter().filter(|number| self.sent.contains_key(number) && !self.may_overtake) {
            if let Some(later) = newest.insert(number % KEYS, number).filter(|last| *last > number) {
                return Err(Violation::new(IN_ORDER, format!("#{later} came before #{number}")));
            }
        }
        Ok(())
    }
}

#[derive(Clone)]
pub struct App {
    stage: Stage,
    book: Arc<Mutex<Book>>,
}

impl App {
    pub fn start(stage: &Stage) -> App {
        let app = App { stage: stage.clone(), book: Arc::default() };
        let node = stage.world.add_node("application");
        let own = app.clone();
        stage.world.spawn_local(node, move || async move {
            let nameservers = own.stage.nameservers().join(";");
            let options = security::admin_options();
            let client = Client::with_options(&nameservers, options.env(&own.stage.world.env(node)))
                .expect("the addresses are fine");
            let absent = futures::future::join(own.push(&client, AWAY), own.push(&client, TARDY));
            join5(own.produce(&client), own.push(&client, LIVE), own.push(&client, ORDERLY), own.pop(&client), absent)
                .await;
        });
        app
    }

    pub fn book(&self) -> MutexGuard<'_, Book> {
        self.book.lock()
    }

    /// Stops the producers, and waits until every group has every message.
    pub async fn finish(&self) -> Verdict {
        self.book().is_ending = true;
        let all_consumed = || {
            let book = self.book();
            let first = book.lacking(&book.consumed).next();
            first.map_or(Ok(()), |(group, number, broker)| Err(format!("group {group} lacks #{number} of {broker}")))
        };
        self.stage.wait(CONSUMED_WITHIN, UNSKIPPED, all_consumed).await?;
        self.book().is_in_order()
    }

    async fn produce(&self, client: &Client) {
        let world = &self.stage.world;
        let mut random = self.stage.world.random("sends");
        let producer = client.producer("shop").start().expect("the only one");
        let seller =
            client.producer("seller").transactional(|_| ready(LocalTransaction::Commit)).expect("the only one");
        while !self.book().is_ending {
            let number = world.next_message();
            let kind = random.below(8);
            let topic = match kind {
                0 | 1 => FIFO,
                2 if self.book().has_late => LATE,
                _ => PLAIN,
            };
            let message = Message::new(topic, number.to_string());
            let is_drained = self.book().drained_at.is_some();
            let decision = *random.pick(&[LocalTransaction::Commit, LocalTransaction::Unknown]);
            let sent = match kind {
                0 | 1 => producer.send_ordered(message, &(number % KEYS).to_string()).await.ok(),
                3 => producer.send(message.delay_level(random.between(1, 4) as u8)).await.ok(),
                4 if !is_drained => {
                    producer.send(message.delay(Duration::from_millis(random.between(1_000, TIMER_MS_MAX)))).await.ok()
                }
                5 => seller.send(message, |_| ready(decision)).await.ok().map(|done| done.half),
                _ => producer.send(message).await.ok(),
            };
            if let Some(sent) = sent {
                self.book().sent.insert(number, (topic, sent.queue.broker_name));
            }
            world.sleep(PAUSE).await;
        }
        // The seller still answers back-checks.
        futures::future::pending().await
    }

    /// Whether the group is done with it. Two of the groups fail every fifth message once.
    fn deliver(&self, group: &'static str, message: &Received) -> bool {
        let number = String::from_utf8_lossy(&message.body).parse().expect("it is a number");
        let mut book = self.book();
        let is_first = book.delivered.insert((group, number));
        book.sequence.extend((is_first && group == ORDERLY).then_some(number));
        let is_done = !(is_first && number % 5 == 0 && [LIVE, POPPING].contains(&group));
        book.consumed.extend(is_done.then_some((group, number)));
        is_done
    }

    async fn push(&self, client: &Client, group: &'static str) {
        let world = &self.stage.world;
        let topic = GROUPS.iter().find(|(own, _)| *own == group).expect("it is listed").1;
        let is_due = |book: &Book| match group {
            AWAY => book.drained_at.is_some() || book.is_ending,
            ORDERLY => book.paused_at.is_some_and(|at| world.now() > at + Duration::from_secs(55)) || book.is_ending,
            TARDY => book.has_late,
            _ => true,
        };
        loop {
            world.sleep(PAUSE).await;
            if !is_due(&self.book()) {
                continue;
            }
            let builder = client.push_consumer(group).subscribe(topic, "*").consume_from(ConsumeFrom::Last);
            let app = self.clone();
            let started = match group {
                ORDERLY => {
                    builder
                        .orderly(move |message| ready(app.deliver(group, &message)).map(|_| OrderlyAction::Done))
                        .await
                }
                _ => {
                    builder
                        .concurrently(move |message| {
                            ready(if app.deliver(group, &message) { Action::Done } else { Action::RetryAtLevel(2) })
                        })
                        .await
                }
            };
            if started.is_ok() {
                return futures::future::pending().await;
            }
        }
    }

    async fn pop(&self, client: &Client) {
        let start =
            || client.simple_consumer(POPPING).subscribe(PLAIN, "*").invisible_for(Duration::from_secs(10)).start();
        let consumer = loop {
            match start().await {
                Ok(consumer) => break consumer,
                Err(_) => self.stage.world.sleep(PAUSE).await,
            }
        };
        loop {
            for leased in consumer.receive(Duration::from_secs(5)).await.unwrap_or_default() {
                if self.deliver(POPPING, &leased) {
                    let _ = consumer.ack(&leased).await;
                }
            }
            self.stage.world.sleep(PAUSE).await;
        }
    }
}
