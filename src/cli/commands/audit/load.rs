//! The producers and consumers that `metaq audit run` records.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;

use crate::client::{
    Action, Client, ConsumeFrom, Error, Message, MessageQueue, OrderlyAction, Producer, PushConsumer, Received,
    SendError, Sent,
};
use crate::env::Env;

/// The pause of a producer whose send failed.
const AFTER_FAILURE: Duration = Duration::from_millis(50);
/// The number of sends in 1,000 that are batches. `ORDERED` is the number that go to the queue of a key.
const BATCHES: u64 = 100;
const ORDERED: u64 = 300;
/// The maximum number of messages in a batch.
const BATCH_MAX: u64 = 8;

/// The parameters and progress of the workload, shared by its producers and consumers.
pub struct Load {
    pub topic: String,
    pub group: String,
    /// The maximum body size, in bytes.
    pub size: usize,
    /// The minimum interval between two sends of one producer.
    pub pace: Option<Duration>,
    pub orderly: bool,
    /// The number of messages in 1,000 whose first delivery fails.
    pub fail: u32,
    pub retries: u32,
    /// The topic's queues: those that it had at the start, and those that have accepted messages since.
    pub queues: Mutex<BTreeSet<MessageQueue>>,
    pub stop: AtomicBool,
    /// The number of messages acknowledged with SEND_OK.
    pub stored: AtomicU64,
    /// Sends that got an error, or a status other than SEND_OK.
    pub failed: AtomicU64,
    /// Why the last send failed.
    pub last_failure: Mutex<Option<String>>,
    /// When an attempt of a send last failed, on the monotonic clock.
    pub troubled_at: Mutex<Option<Duration>>,
    /// The ids of the messages whose delivery failed and that have not been redelivered yet.
    pub waiting: Mutex<BTreeSet<String>>,
}

impl Load {
    /// Tells the producers to stop after their current send.
    pub fn stop(&self) {
        self.stop.store(true, Ordering::Relaxed);
    }

    /// A one-line summary of the sends.
    pub fn story(&self) -> String {
        let failed = self.failed.load(Ordering::Relaxed);
        let last = self.last_failure.lock().clone();
        let last = last.map_or_else(String::new, |error| format!(", last error: {error}"));
        format!("{} messages acknowledged, {failed} sends failed{last}", self.stored.load(Ordering::Relaxed))
    }

    /// Whether every message whose delivery failed has been redelivered.
    pub fn came_again(&self) -> bool {
        self.waiting.lock().is_empty()
    }

    fn record_queue(&self, sent: &[Sent]) {
        let mut queues = self.queues.lock();
        if let Some(queue) = sent.first().map(|sent| &sent.queue).filter(|queue| !queues.contains(queue)) {
            queues.insert(queue.clone());
        }
    }

    fn send_failed(&self, why: String) {
        self.failed.fetch_add(1, Ordering::Relaxed);
        *self.last_failure.lock() = Some(why);
    }

    /// Decides whether this delivery fails. A redelivery never does.
    fn fails(&self, env: &Env, message: &Received) -> bool {
        let mut waiting = self.waiting.lock();
        if message.reconsume_times > 0 {
            waiting.remove(&message.message_id());
            return false;
        }
        env.rng.below(1_000) < u64::from(self.fail) && waiting.insert(message.message_id())
    }
}

/// Runs one producer until the load is stopped. It mixes single sends, sends ordered by key, and batches.
///
/// # Errors
/// If the producer cannot start.
pub async fn produce(client: Client, load: Arc<Load>) -> Result<(), Error> {
    let env = client.env().clone();
    let producer = client.producer(format!("{}_producers", load.group)).retries(load.retries).start()?;
    let mut due = env.clock.monotonic();
    while !load.stop.load(Ordering::Relaxed) {
        let outcome = send(&env, &producer, &load).await;
        let is_clean_success = |sent: &Sent| sent.failed_attempts.is_empty();
        if !outcome.as_ref().is_ok_and(|sent| sent.iter().all(is_clean_success)) {
            *load.troubled_at.lock() = Some(env.clock.monotonic());
        }
        match outcome {
            Ok(sent) => {
                load.stored.fetch_add(sent.len() as u64, Ordering::Relaxed);
                load.record_queue(&sent);
            }
            Err(error) => {
                load.record_queue(&error.unconfirmed);
                tracing::debug!(%error, "a send failed");
                load.send_failed(error.to_string());
                env.clock.sleep(AFTER_FAILURE).await;
            }
        }
        if let Some(pace) = load.pace {
            // A producer that is behind schedule does not catch up: the rate is an upper bound.
            let now = env.clock.monotonic();
            due = (due + pace).max(now);
            env.clock.sleep(due - now).await;
        }
    }
    client.close().await;
    Ok(())
}

/// Makes one send of a random kind.
async fn send(env: &Env, producer: &Producer, load: &Load) -> Result<Vec<Sent>, SendError> {
    let message = || {
        let body: Vec<u8> = (0..=env.rng.below(load.size as u64)).map(|_| env.rng.next_u64() as u8).collect();
        Message::new(&load.topic, body)
    };
    let kind = env.rng.below(1_000);
    if kind < BATCHES {
        let batch: Vec<Message> = (0..=env.rng.below(BATCH_MAX)).map(|_| message()).collect();
        producer.send_batch(batch).await
    } else if kind < BATCHES + ORDERED {
        let key = env.rng.below(32).to_string();
        producer.send_ordered(message().key(&key), &key).await.map(|sent| vec![sent])
    } else {
        producer.send(message()).await.map(|sent| vec![sent])
    }
}

/// Consumes as a member of the group.
///
/// # Errors
/// If the consumer cannot start.
pub async fn consume(client: &Client, load: &Arc<Load>) -> Result<PushConsumer, Error> {
    let builder = client.push_consumer(&load.group).subscribe(&load.topic, "*").consume_from(ConsumeFrom::First);
    if load.orderly {
        return builder.orderly(|_| async { OrderlyAction::Done }).await;
    }
    let load = Arc::clone(load);
    let env = client.env().clone();
    let listener = move |message: Arc<Received>| {
        let fails = load.fails(&env, &message);
        async move { if fails { Action::RetryAtLevel(1) } else { Action::Done } }
    };
    builder.concurrently(listener).await
}
