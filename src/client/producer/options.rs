//! A producer's options, and its builder.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Semaphore;

use super::gather::Gathering;
use super::{Choices, Inner, Producer, SendError, Target};
use crate::audit::{self, file::Entry};
use crate::client::members::Checker;
use crate::client::rules::memberships::Membership;
use crate::client::rules::ranges::in_range;
use crate::client::{Client, CompressionType, Error, Message};
use crate::proto::message::names::validate_group;
use crate::proto::remoting::frame::MAX_FRAME_LEN;

/// The upper limit of the `timeout` option.
const TIME_MAX: Duration = Duration::from_secs(60 * 60);
/// The upper limit of the size options. A larger body does not fit in a frame.
const BODY_MAX: usize = MAX_FRAME_LEN;
/// The most queues that a topic can have on one broker.
const QUEUES_MAX: i32 = 16_384;

/// A producer's options. The defaults are those of RocketMQ's clients.
#[derive(Clone, Debug)]
pub(super) struct Settings {
    pub timeout: Duration,
    pub retries: u32,
    pub compress_above: Option<usize>,
    pub compress_with: CompressionType,
    pub body_max: usize,
    pub default_queues: i32,
    pub auto_batch: Option<AutoBatch>,
    pub in_flight_max: usize,
    pub in_flight_bytes_max: usize,
}

impl Settings {
    /// Checks that every option is in its range.
    fn check(&self) -> Result<(), Error> {
        let millisecond = Duration::from_millis(1);
        in_range("timeout", self.timeout, millisecond..=TIME_MAX)?;
        in_range("retries", self.retries, 0..=1000)?;
        in_range("body_max", self.body_max, 1..=BODY_MAX)?;
        in_range("default_queues", self.default_queues, 1..=QUEUES_MAX)?;
        in_range("in_flight_max: messages", self.in_flight_max, 1..=1_000_000)?;
        in_range("in_flight_max: bytes", self.in_flight_bytes_max, 1024..=u32::MAX as usize)?;
        if let Some(batch) = self.auto_batch {
            in_range("auto_batch: bytes", batch.bytes, 1..=BODY_MAX)?;
            in_range("auto_batch: hold", batch.hold, millisecond..=Duration::from_secs(30))?;
        }
        Ok(())
    }
}

/// When an automatic batch is sent; see [`ProducerBuilder::auto_batch`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AutoBatch {
    /// The batch is sent at this many bytes of bodies and properties (like Kafka's `batch.size`). Default 32 KiB; 1
    /// byte to 16 MiB, capped at the body limit.
    pub bytes: usize,
    /// How long the first message waits for others (like Kafka's `linger.ms`). Default 10 ms; 1 ms to 30 s.
    pub hold: Duration,
}

impl Default for AutoBatch {
    fn default() -> AutoBatch {
        AutoBatch { bytes: 32 * 1024, hold: Duration::from_millis(10) }
    }
}

/// Configures and starts a [`Producer`].
///
/// ```
/// # use std::time::Duration;
/// # use metaq::client::{AutoBatch, Client, CompressionType};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), metaq::client::Error> {
/// # let client = Client::new("127.0.0.1:9876")?;
/// let producer = client
///     .producer("order-service")
///     .timeout(Duration::from_secs(5))
///     .retries(3)
///     .compress_with(CompressionType::Lz4)
///     .auto_batch(AutoBatch { hold: Duration::from_millis(2), ..AutoBatch::default() })
///     .start()?;
/// # assert_eq!(producer.group(), "order-service");
/// # Ok(())
/// # }
/// ```
#[must_use = "call `start` to start the producer"]
pub struct ProducerBuilder {
    client: Client,
    group: String,
    settings: Settings,
}

impl fmt::Debug for ProducerBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ProducerBuilder").field("group", &self.group).finish_non_exhaustive()
    }
}

impl Client {
    /// Returns a builder for a producer of `group`.
    pub fn producer(&self, group: impl Into<String>) -> ProducerBuilder {
        let settings = Settings {
            timeout: Duration::from_secs(3),
            retries: 2,
            compress_above: Some(4096),
            compress_with: CompressionType::Zlib,
            body_max: 4 * 1024 * 1024,
            default_queues: 4,
            auto_batch: None,
            in_flight_max: 1024,
            in_flight_bytes_max: 100 * 1024 * 1024,
        };
        ProducerBuilder { client: self.clone(), group: group.into(), settings }
    }
}

impl ProducerBuilder {
    /// The timeout of a send, over all its attempts. Default 3 s; 1 ms to 1 h. A broker with `SYNC_FLUSH` may take 5 s
    /// to respond.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.settings.timeout = timeout;
        self
    }

    /// How many times a failed send is retried. Default 2; at most 1000. An attempt that reaches no broker does not
    /// count, so a send waits for a restart or an election until its timeout.
    pub fn retries(mut self, retries: u32) -> Self {
        self.settings.retries = retries;
        self
    }

    /// Compresses bodies of at least this many bytes, if that makes them smaller. Default 4096; `None` turns
    /// compression off.
    pub fn compress_above(mut self, bytes: Option<usize>) -> Self {
        self.settings.compress_above = bytes;
        self
    }

    /// The compression codec. Default zlib; other client libraries may not support the others.
    pub fn compress_with(mut self, kind: CompressionType) -> Self {
        self.settings.compress_with = kind;
        self
    }

    /// The size limit of a body or a batch, in bytes. Default 4 MiB, as on brokers; 1 byte to 16 MiB.
    pub fn body_max(mut self, bytes: usize) -> Self {
        self.settings.body_max = bytes;
        self
    }

    /// The queues per broker of a topic that the first send creates. Default 4; 1 to 16384. A broker may allow fewer.
    pub fn default_queues(mut self, queues: i32) -> Self {
        self.settings.default_queues = queues;
        self
    }

    /// Makes [`Producer::send`] batch the messages of a topic. Each call returns when its batch is stored. A delayed
    /// message, or one with [an id](Message::id), is sent alone.
    pub fn auto_batch(mut self, batch: AutoBatch) -> Self {
        self.settings.auto_batch = Some(batch);
        self
    }

    /// Limits the sends in flight. Further sends wait, within their timeout.
    ///
    /// - `messages`: default 1024; 1 to 1,000,000.
    /// - `bytes` of bodies: default 100 MiB; 1 KiB to 4 GiB.
    pub fn in_flight_max(mut self, messages: usize, bytes: usize) -> Self {
        self.settings.in_flight_max = messages;
        self.settings.in_flight_bytes_max = bytes;
        self
    }

    /// Starts the producer. It registers with brokers on connecting and with the next heartbeat.
    ///
    /// # Errors
    /// [`Error::Invalid`] for an illegal group name or an option out of range, or if this client already has a producer
    /// of the group.
    pub fn start(self) -> Result<Producer, Error> {
        self.join(None)
    }

    pub(super) fn join(self, checker: Option<Checker>) -> Result<Producer, Error> {
        validate_group(&self.group).map_err(|error| Error::Invalid(error.to_string()))?;
        self.settings.check()?;
        let client = Arc::clone(&self.client.shared);
        let membership = client.join_producers(&self.group, checker)?;
        if let Some(recorder) = client.recorder.get() {
            let timeout_us = self.settings.timeout.as_micros() as u64;
            recorder.add_entry(Entry::Producer(audit::file::Producer { retries: self.settings.retries, timeout_us }));
        }
        Ok(self.build(Some(membership)))
    }

    /// Sends one of the library's internal messages, without joining the group, recording or tracing.
    pub(in crate::client) async fn send_internal(self, message: Message) -> Result<(), SendError> {
        let producer = self.build(None);
        producer.inner.send_internal(message, Target::Any).await.map(drop)
    }

    fn build(self, membership: Option<Membership>) -> Producer {
        let gathering = Gathering::new(self.settings.auto_batch.unwrap_or_default().bytes.min(self.settings.body_max));
        Producer {
            inner: Arc::new(Inner {
                client: self.client.shared,
                group: self.group,
                membership,
                choices: Mutex::new(Choices::default()),
                gathering: Mutex::new(gathering),
                messages: Semaphore::new(self.settings.in_flight_max),
                kib: Semaphore::new(self.settings.in_flight_bytes_max / 1024),
                settings: self.settings,
            }),
        }
    }
}
