//! The log refuses what the broker appends for a POP consumer.

use std::sync::Arc;

use metaq::env::{BoxFuture, BuggifySite, Canary, Clock, Faults, Millis, Point, real};
use parking_lot::Mutex;

use super::*;
use crate::support::{Broker, create_topic, eventually};

const HOUR: u64 = 3_600_000;

/// Refuses the appends at one point, and has a monotonic clock that can skip time.
struct Machine {
    clock: Arc<dyn Clock>,
    skipped: Mutex<Duration>,
    refused: Mutex<Option<Point>>,
}

impl Faults for Machine {
    fn canary(&self, _: Canary) -> bool {
        false
    }

    fn buggify(&self, _: BuggifySite) -> bool {
        false
    }

    fn refuses(&self, point: Point) -> bool {
        *self.refused.lock() == Some(point)
    }
}

impl Clock for Machine {
    fn now(&self) -> Millis {
        self.clock.now()
    }

    fn monotonic(&self) -> Duration {
        self.clock.monotonic() + *self.skipped.lock()
    }

    fn sleep(&self, duration: Duration) -> BoxFuture<'static, ()> {
        self.clock.sleep(duration)
    }
}

async fn start() -> (Arc<Machine>, Broker) {
    let mut env = real::env();
    let clock = Arc::clone(&env.clock);
    let machine = Arc::new(Machine { clock, skipped: Mutex::default(), refused: Mutex::default() });
    env.clock = machine.clone();
    let broker = Broker::start_in(env.with_faults(machine.clone()), "").await;
    (machine, broker)
}

#[tokio::test]
async fn giving_a_message_up_fails_if_its_dead_letter_is_not_stored() {
    let (machine, broker) = start().await;
    let client = broker.client().await;
    send_many(&client, 2, &[]).await;
    eventually(async || broker.backend().log.store.queue(TOPIC, 0).is_some_and(|queue| queue.max().0 == 2)).await;
    let received = receive(&client, pop(2, HOUR, 0)).await;
    let give_up = |at: usize| change(&received[at], 1_000).with("deadLetter", "true");
    client.get(give_up(0)).await;

    *machine.refused.lock() = Some(Point::PopJournal);
    assert_ne!(client.ask(give_up(1)).await.code, response::SUCCESS);
    assert_eq!((broker.backend().log.store.stored_end("%DLQ%cg", 0), lag(&client).await.0), (1, 1));
}

#[tokio::test]
async fn retries_follow_their_group_to_pop_also_after_a_failed_move() {
    let (machine, broker) = start().await;
    let client = broker.client().await;
    client.get(create_topic(TOPIC, 1, "")).await;
    client.send("%RETRY%cg", "again", &[("RETRY_TOPIC", TOPIC)]).await;
    client.wait_messages("TOOLS_CONSUMER", "%RETRY%cg", 0).await;
    *machine.refused.lock() = Some(Point::RetryMove);
    assert!(receive(&client, pop(1, HOUR, 0)).await.is_empty());

    *machine.refused.lock() = None;
    *machine.skipped.lock() = Duration::from_secs(60);
    let client = broker.client().await;
    let received = eventually(async || receive(&client, pop(1, HOUR, 0)).await.pop()).await;
    assert_eq!(received.message.body, "again");
}
