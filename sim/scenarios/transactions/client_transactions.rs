//! Transactions of the client library's producer.

use std::future::{pending, ready};
use std::time::Duration;

use metaq::client::{LocalTransaction, Message, Received, TransactionProducer};

use crate::history::Event;
use crate::kit::library::client_in;
use crate::kit::transactions::sellers::{COMMIT, PRODUCERS, ROLLBACK, Seller};
use crate::payload::body_of;
use crate::random::Stream;
use crate::well_known::TOPIC;

impl Seller {
    /// Sends its messages, several at a time, and answers back-checks for ever.
    pub(crate) async fn sell_by_library(self) {
        let env = self.world.env(self.node);
        let client = client_in(&env, &self.nameservers);
        let asked = self.clone();
        // A half message that is sent again may be stored twice, and both would be committed.
        let producer = client.producer(PRODUCERS).retries(0).transactional(move |half| ready(asked.check(&half)));
        let producer = producer.expect("the only one");
        let mut random = Stream::new(env.rng.next_u64(), "seller");
        while self.has_next(&mut random).await {
            let random = Stream::new(random.below(u64::MAX), "local");
            self.world.spawn(self.node, self.clone().transact(producer.clone(), random));
        }
        pending().await
    }

    async fn transact(self, producer: TransactionProducer, mut random: Stream) {
        let message = self.begin();
        let history = self.world.history();
        let commit = random.chance(700);
        let silent = random.chance(self.habits.silent);
        let long = *random.pick(&[1, 50, 2_000, 15_000]);
        let mut ran = false;
        let local = async {
            ran = true;
            history.add(self.node, Event::Prepared(message));
            self.world.sleep(Duration::from_millis(random.below(long))).await;
            self.decide(message, commit);
            match (silent, commit) {
                (true, _) => LocalTransaction::Unknown,
                (false, true) => LocalTransaction::Commit,
                (false, false) => LocalTransaction::Rollback,
            }
        };
        let sent = producer.send(Message::new(TOPIC, body_of(message, 100)), |_| local).await;
        if !ran {
            self.decide(message, false);
            history.add(self.node, Event::Unknown(message));
        } else if !silent && sent.is_ok_and(|sent| sent.told.is_ok()) {
            history.add(self.node, Event::Decided(message, commit));
        }
    }

    fn check(&self, half: &Received) -> LocalTransaction {
        let message = u64::from_be_bytes(*half.body.first_chunk().expect("a body begins with its number"));
        match self.answer(message) {
            COMMIT => LocalTransaction::Commit,
            ROLLBACK => LocalTransaction::Rollback,
            _ => LocalTransaction::Unknown,
        }
    }
}
