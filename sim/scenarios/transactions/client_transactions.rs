//! Transactions of the client library's producer.

use std::collections::{BTreeMap, BTreeSet};
use std::future::{pending, ready};
use std::sync::Arc;
use std::time::Duration;

use metaq::client::{LocalTransaction, Message, Received, TransactionProducer};
use parking_lot::Mutex;

use crate::checkers::Violation;
use crate::history::Event;
use crate::kit::library::client_in;
use crate::kit::transactions::sellers::{COMMIT, PRODUCERS, ROLLBACK, Seller};
use crate::payload::body_of;
use crate::random::Stream;
use crate::well_known::TOPIC;
use crate::world::Verdict;

/// The messages whose local transactions run in one process.
type Running = Arc<Mutex<BTreeSet<u64>>>;

impl Seller {
    /// Sends its messages, several at a time, and answers back-checks for ever.
    pub(crate) async fn sell_by_library(self) {
        let env = self.world.env(self.node);
        let client = client_in(&env, &self.nameservers);
        let running = Running::default();
        let (asked, own) = (self.clone(), Arc::clone(&running));
        // A half message that is sent again may be stored twice, and both would be committed.
        let producer = client.producer(PRODUCERS).retries(0).transactional(move |half| ready(asked.check(&half, &own)));
        let producer = producer.expect("the only one");
        let mut random = Stream::new(env.rng.next_u64(), "seller");
        loop {
            if !self.has_next(&mut random).await {
                // `keys_make_progress` asks for more.
                match self.habits.keys {
                    0 => break,
                    _ => continue,
                }
            }
            let random = Stream::new(random.below(u64::MAX), "local");
            self.world.spawn(self.node, self.clone().transact(producer.clone(), Arc::clone(&running), random));
        }
        pending().await
    }

    async fn transact(self, producer: TransactionProducer, running: Running, mut random: Stream) {
        let message = self.begin();
        let history = self.world.history();
        let commit = random.chance(700);
        let silent = random.chance(self.habits.silent);
        let long = *random.pick(&[1, 50, 2_000, 15_000]);
        let mut ran = false;
        let local = async {
            ran = true;
            running.lock().insert(message);
            history.add(self.node, Event::Prepared(message));
            self.world.sleep(Duration::from_millis(random.below(long))).await;
            self.decide(message, commit);
            running.lock().remove(&message);
            match (silent, commit) {
                (true, _) => LocalTransaction::Unknown,
                (false, true) => LocalTransaction::Commit,
                (false, false) => LocalTransaction::Rollback,
            }
        };
        let half = Message::new(TOPIC, body_of(message, 100));
        let sent = match message.checked_rem(self.habits.keys) {
            Some(key) => producer.send_ordered(half.id(format!("sale-{message}")), &key.to_string(), |_| local).await,
            None => producer.send(half, |_| local).await,
        };
        if !ran {
            self.decide(message, false);
            history.add(self.node, Event::Unknown(message));
        } else if !silent && sent.is_ok_and(|sent| sent.told.is_ok()) {
            history.add(self.node, Event::Decided(message, commit));
        }
    }

    fn check(&self, half: &Received, running: &Running) -> LocalTransaction {
        let message = u64::from_be_bytes(*half.body.first_chunk().expect("a body begins with its number"));
        if running.lock().contains(&message) {
            let finding = format!("the application was asked about {message}");
            self.world.violated(Violation::new("a running transaction is not checked", finding));
        }
        match self.answer(message) {
            COMMIT => LocalTransaction::Commit,
            ROLLBACK => LocalTransaction::Rollback,
            _ => LocalTransaction::Unknown,
        }
    }
}

/// Lets the `seller` go on with new ids, until a local transaction of each key has begun. That may take up to `limit`.
pub(super) async fn keys_make_progress(seller: &Seller, limit: Duration) -> Verdict {
    let (world, keys) = (&seller.world, seller.habits.keys);
    let began = world.now();
    let mut blocked = BTreeSet::from_iter(0..keys);
    while let Some(key) = blocked.first() {
        if world.now() > began + limit {
            let finding = format!("key {key} is blocked {} s after the last fault", limit.as_secs());
            return Err(Violation::new("every key makes progress", finding));
        }
        seller.set_left(u64::MAX);
        world.sleep(Duration::from_secs(1)).await;
        seller.set_left(0);
        for (at, event) in world.history().timed() {
            if let Event::Prepared(message) = event
                && at > began
            {
                blocked.remove(&(message % keys));
            }
        }
    }
    Ok(())
}

/// Checks that each queue has the messages of each of the `keys` in the order in which their local transactions began.
pub(super) fn keys_keep_their_order(events: &[Event], keys: u64) -> Verdict {
    let mut places = BTreeMap::new();
    for event in events {
        if let Event::Found(message, place) = event {
            places.entry(*message).or_insert(place);
        }
    }
    let mut latest = BTreeMap::new();
    for event in events {
        let Event::Prepared(message) = event else { continue };
        let (Some(key), Some((queue, offset))) = (message.checked_rem(keys), places.get(message)) else { continue };
        if let Some((earlier, earlier_offset)) = latest.insert((key, queue), (message, offset))
            && earlier_offset > offset
        {
            let finding = format!("{message} has overtaken {earlier} in {queue}");
            return Err(Violation::new("transactions of a key keep their order", finding));
        }
    }
    Ok(())
}
