//! Sends messages that an operator has written.

use std::cell::Cell;
use std::time::Duration;

use anyhow::{Result, ensure};
use clap::Args;
use tokio::sync::Mutex;

use super::delay;
use super::range::named;
use super::rounds::Rounds;
use super::saved::Content;
use crate::admin::text::{TIME_DIGITS_MIN, When, duration_of, time_meant_by, words};
use crate::admin::topics::order;
use crate::admin::{Cluster, Failure, note, record};
use crate::client::{CompressionType, Durability, Error, Message, MessageQueue, Producer, SendError, Sent};
use crate::proto::grpc::inbound::queue_of_group;
use crate::proto::message::hash::java_hash;
use crate::proto::message::properties::{LITE_TOPIC, SHARDING_KEY};
use crate::proto::remoting::frame::MAX_FRAME_LEN;

/// The longest body that is sent. A broker applies its own `maxMessageSize`, which cannot be larger.
pub const BODY_MAX: usize = MAX_FRAME_LEN;
/// The send time-out for a caller that does not choose its [`SendOptions`].
const TIMEOUT: Duration = Duration::from_secs(5);
/// The `durability` of a send that was flushed and replicated as the broker's settings require.
pub const STORED: &str = "stored";
pub(crate) const NOT_FLUSHED: &str = "stored, not flushed in time";
pub(crate) const NOT_REPLICATED: &str = "stored, not replicated in time";

#[derive(Debug, Args)]
pub struct SendMessages {
    /// Topic name
    pub topic: String,
    /// Message bodies (default: one message per line of standard input)
    #[arg(value_name = "BODY")]
    pub bodies: Vec<String>,
    /// Tag that subscriptions can filter by
    #[arg(short = 't', long)]
    pub tag: Option<String>,
    /// Key for `metaq message find`; repeatable. A space separates keys
    #[arg(short = 'k', long = "key", value_name = "KEY")]
    pub keys: Vec<String>,
    /// User property; repeatable
    #[arg(short = 'p', long = "property", value_name = "NAME=VALUE")]
    pub properties: Vec<String>,
    /// Delay delivery by a duration (`10s`, `5m`, `36h`) or a delay level number. A duration equal to a broker's level
    /// is sent as that level
    #[arg(long, value_name = "DELAY")]
    pub delay: Option<String>,
    /// Deliver at a time: `18:30`, `tomorrow 09:00`, `2026-12-24 18:00`, `+10m`, milliseconds since 1970
    #[arg(long, value_name = "TIME", conflicts_with = "delay", value_parser = delivery_time)]
    pub at: Option<When>,
    /// Priority in a topic of type `priority`: POP consumers receive higher ones first. It chooses the queue
    #[arg(long, value_name = "N", conflicts_with_all = ["delay", "at", "ordered", "queue"])]
    pub priority: Option<u16>,
    /// Send to this lite topic of a topic of type `lite`. Its name chooses the queue
    #[arg(long, value_name = "NAME", conflicts_with_all = ["delay", "at", "priority", "ordered", "queue"])]
    pub lite: Option<String>,
    /// Choose the queue by the first key, which keeps messages with the same key in order. An ordered topic needs no flag
    #[arg(long)]
    pub ordered: bool,
    /// Send to this queue: `BROKER/NUMBER`, or `NUMBER` on the first broker
    #[arg(long, value_name = "QUEUE", conflicts_with = "ordered")]
    pub queue: Option<String>,
    /// Write a message trace of each send, for `metaq message trace`
    #[arg(long)]
    pub trace: bool,
}

/// Parses `--at`. A bare duration is refused: elsewhere `5m` means 5 minutes ago, which makes no sense for a delivery
/// time.
fn delivery_time(text: &str) -> Result<When, String> {
    match duration_of(text) {
        Some(1..) => Err(format!("`{text}` is ambiguous; write `--delay {text}` to deliver after that long")),
        // Keep the parser's own error for a long number, since that one suggests no time in the past.
        _ if text.len() >= TIME_DIGITS_MIN && text.parse::<i64>().is_ok() => text.parse(),
        _ => text.parse().map_err(|_| {
            let forms = "write `+10m`, `18:30`, `tomorrow 09:00`, `2026-12-24 18:00` (the year first) or milliseconds";
            let meant = text.parse().ok().and_then(time_meant_by);
            format!("`{text}` is not a time; {}", meant.as_deref().unwrap_or(forms))
        }),
    }
}

record! {
    /// Where a message was stored.
    SentMessage, "";
    topic: String, "";
    broker: String, "";
    queue: i32, "";
    offset: i64, "";
    id: String, "";
    offset_id: String, "";
    /// The handle with which a scheduled message can be recalled, if the broker allows recalls.
    recall_handle: Option<String>, "";
    /// `stored`, perhaps followed by what was not confirmed in time.
    durability: &'static str, "";
}

impl SentMessage {
    /// The result of a send that the broker has stored, with or without SEND_OK.
    pub(crate) fn of(result: Result<Sent, SendError>) -> Result<SentMessage, SendError> {
        let (sent, durability) = match result {
            Ok(sent) => (sent, STORED),
            Err(SendError { error: Error::Unconfirmed { durability, .. }, mut unconfirmed, .. }) => {
                (unconfirmed.swap_remove(0), shortfall(durability))
            }
            Err(error) => return Err(error),
        };
        Ok(SentMessage {
            topic: sent.queue.topic,
            broker: sent.queue.broker_name,
            queue: sent.queue.queue_id,
            offset: sent.offset,
            id: sent.message_id,
            offset_id: sent.offset_message_id,
            recall_handle: sent.recall_handle,
            durability,
        })
    }

    /// Fails unless the send got SEND_OK.
    pub(crate) fn check_durability(&self) -> Result<()> {
        let SentMessage { broker, queue, offset, id, durability, .. } = self;
        if *durability == STORED {
            return Ok(());
        }
        let what = format!("the broker has not confirmed message {id} at {broker}/{queue}@{offset}: {durability}");
        let failure = Failure::unreachable(what)
            .hint("the message may or may not reach consumers, so sending it again can duplicate it")
            .hint("`metaq cluster health` shows slow disks and missing slaves");
        Err(failure.into())
    }
}

/// Sends the messages in `all` in order, with the options of `args`. The bodies in `args` are ignored.
pub async fn send(
    cluster: &Cluster,
    args: &SendMessages,
    all: impl Iterator<Item = Content>,
    on_sent: impl FnMut(SentMessage),
) -> Result<()> {
    let options = SendOptions { timeout: TIMEOUT, compression: Some(CompressionType::Zlib), bodies_have_keys: false };
    let sender = Sender::start(cluster, args, options).await?;
    match sender.send_in_rounds(all, on_sent).await {
        Ok(()) => Ok(()),
        Err(error) => Err(sender.explained(error).await),
    }
}

pub struct SendOptions {
    /// The time-out of one send, including retries.
    pub timeout: Duration,
    pub compression: Option<CompressionType>,
    /// The caller gives each body a key of its own.
    pub bodies_have_keys: bool,
}

/// The sharding key that selects the queue of an ordered message.
enum Order {
    /// The hash of the message group. It selects the same queue as a gRPC send would.
    Group(i32),
    /// The hash of the lite topic's name. It selects the same queue as a message group of that name would.
    Lite(i32),
    Key(String),
}

/// A message that has not been sent yet.
pub struct Prepared {
    message: Message,
    order: Option<Order>,
}

impl Prepared {
    /// Validates the message locally. The error says why it cannot be sent.
    pub fn checked(self) -> Result<Prepared, String> {
        self.message.check(BODY_MAX).map(|()| self).map_err(|error| error.to_string())
    }
}

/// Sends messages whose bodies arrive one by one, all with the same options.
pub struct Sender<'a> {
    cluster: &'a Cluster,
    args: &'a SendMessages,
    producer: Producer,
    template: Message,
    /// The queue for all messages, if `--queue` was given.
    queue: Option<MessageQueue>,
    /// Whether the topic is ordered. Messages with keys are then sent by key.
    is_topic_ordered: bool,
    /// Whether the last ordered send has failed. The lock is held during each ordered send.
    has_failed: Mutex<bool>,
    has_warned_of_spaces: Cell<bool>,
}

impl<'a> Sender<'a> {
    pub async fn start(cluster: &'a Cluster, args: &'a SendMessages, options: SendOptions) -> Result<Sender<'a>> {
        let mut template = template(args, options.bodies_have_keys)?;
        if args.lite.is_some() {
            // Require that the topic exists: the send would auto-create one that is not a lite parent.
            cluster.route(&args.topic).await?;
        }
        if let Some(delay) = &args.delay {
            template = delay::delayed(cluster, template, delay).await?;
        }
        if let Some(at) = args.at {
            let at = cluster.time(at)?;
            if at < cluster.now() {
                note!(
                    cluster,
                    "warning: that time has passed, so messages are delivered at once; `--delay 10m` counts from now"
                );
            }
            template = template.deliver_at(at.into());
        }
        if args.trace {
            cluster.client.trace()?;
        }
        let producer = cluster.client.producer("metaq-send").timeout(options.timeout).body_max(BODY_MAX);
        let producer = match options.compression {
            Some(kind) => producer.compress_with(kind).start()?,
            None => producer.compress_above(None).start()?,
        };
        let queue = match &args.queue {
            Some(name) => {
                // An ordered topic can have more queues than its keys use.
                let queues =
                    [producer.queues(&args.topic).await?, cluster.admin.queues(&args.topic).await.unwrap_or_default()];
                named(cluster, &args.topic, queues.concat(), name)?.into_iter().next()
            }
            None => None,
        };
        // If in doubt, assume that the topic is ordered: sending by key does an unordered topic no harm.
        let is_topic_ordered = if options.bodies_have_keys {
            order::is_ordered_anywhere(cluster, &args.topic).await.unwrap_or(true)
        } else {
            // A single send asks no broker first, since that would wait for one that hangs.
            !args.keys.is_empty() && order::has_key_queues(cluster, &args.topic).await
        };
        let has_failed = Mutex::new(false);
        let sender = Sender {
            cluster,
            args,
            producer,
            template,
            queue,
            is_topic_ordered,
            has_failed,
            has_warned_of_spaces: Cell::new(false),
        };
        for key in &args.keys {
            sender.warn_of_spaces(key);
        }
        Ok(sender)
    }

    pub async fn send_bodies(&self, on_sent: impl FnMut(SentMessage)) -> Result<()> {
        let bodies = self.args.bodies.iter().map(|body| Content::of_body(body.clone().into_bytes()));
        self.send_in_rounds(bodies, on_sent).await
    }

    /// Stops after the first round in which a send fails or gets no SEND_OK. `on_sent` gets each message that was
    /// stored, in order.
    async fn send_in_rounds(
        &self,
        mut all: impl Iterator<Item = Content>,
        mut on_sent: impl FnMut(SentMessage),
    ) -> Result<()> {
        let mut rounds = Rounds::new();
        loop {
            let sends = Vec::from_iter(all.by_ref().take(rounds.len_max()).map(|content| self.send(content)));
            if sends.is_empty() {
                return Ok(());
            }
            let results = rounds.run(&*self.cluster.env.clock, sends).await;
            let mut outcome: Result<()> = Ok(());
            for result in results {
                let checked = result.and_then(|sent| {
                    let checked = sent.check_durability();
                    on_sent(sent);
                    checked
                });
                outcome = outcome.and(checked);
            }
            outcome?;
        }
    }

    pub async fn send(&self, content: Content) -> Result<SentMessage> {
        self.send_prepared(self.prepare(content)).await
    }

    /// Builds the message, and decides what selects its queue: its lite topic, else its message group, else its first
    /// key if the topic is ordered. With `--ordered`, the key takes precedence over the message group.
    pub fn prepare(&self, content: Content) -> Prepared {
        for key in &content.keys {
            self.warn_of_spaces(key);
        }
        let shared = |name: &str| self.args.properties.iter().find_map(|it| it.strip_prefix(name)?.strip_prefix('='));
        if let Some(name) =
            self.args.lite.as_deref().or(content.property(LITE_TOPIC)).or_else(|| shared(LITE_TOPIC)).map(str::to_owned)
        {
            let order = Some(Order::Lite(java_hash(&name)));
            return Prepared { message: content.fill(&self.template).property(LITE_TOPIC, name), order };
        }
        let group =
            content.message_group().or_else(|| shared(SHARDING_KEY)).map(|group| Order::Group(java_hash(group)));
        let key = content.keys.first().or(self.args.keys.first()).cloned().map(Order::Key);
        let order = if self.args.ordered {
            key.or(group)
        } else if self.is_topic_ordered {
            group.or(key)
        } else {
            group
        };
        Prepared { message: content.fill(&self.template), order }
    }

    /// Sends a prepared message. Ordered messages are sent one at a time, in the order of the calls, and none is sent
    /// after one has failed. The caller has to [check the result](SentMessage::check_durability).
    pub async fn send_prepared(&self, Prepared { message, order }: Prepared) -> Result<SentMessage> {
        if matches!(order, Some(Order::Lite(_))) && (self.queue.is_some() || self.cluster.is_one_broker()) {
            let failure = Failure::usage("a lite topic keeps its order in one queue, which its name chooses");
            return Err(failure.hint("omit `--broker` and `--queue`").into());
        }
        let mut has_failed = if order.is_some() { Some(self.has_failed.lock().await) } else { None };
        ensure!(has_failed.as_deref() != Some(&true), "an earlier ordered message was not sent");
        let sent = match (&self.queue, order) {
            (Some(queue), _) => self.producer.send_to(message, queue).await,
            (None, Some(Order::Key(key))) => self.producer.send_ordered(message, &key).await,
            (None, Some(Order::Group(hash) | Order::Lite(hash))) => {
                self.producer.send_with(message, |queues, _| queue_of_group(hash, queues.len())).await
            }
            (None, None) => self.producer.send(message).await,
        };
        if let Some(has_failed) = &mut has_failed {
            **has_failed = sent.is_err();
        }
        Ok(SentMessage::of(sent)?)
    }

    fn warn_of_spaces(&self, key: &str) {
        if key.contains(' ') && !self.has_warned_of_spaces.replace(true) {
            note!(
                self.cluster,
                "warning: a space separates keys: the message is found by each word of `{key}`, not by the whole"
            );
        }
    }

    /// Adds an explanation and hints to a send error, such as the name of a similar topic.
    pub async fn explained(&self, error: anyhow::Error) -> anyhow::Error {
        let cluster = self.cluster;
        let topic = &self.args.topic;
        let no_route =
            error.downcast_ref::<SendError>().is_some_and(|error| matches!(error.error, Error::NoRoute { .. }));
        if no_route {
            return match cluster.admin.route(topic).await {
                Ok(route) if !route.broker_datas.iter().any(|broker| broker.broker_addrs.contains_key(&0)) => {
                    let failure = Failure::unreachable(format!("no broker of topic `{topic}` has a master"));
                    failure.hint(format!("{} shows what to do", cluster.command("cluster health"))).into()
                }
                Ok(_) => {
                    let update = cluster.command(&words!("topic update {} --perm rw", topic));
                    let failure = Failure::refused(format!("topic `{topic}` is not writable"));
                    let drained = format!(
                        "if its brokers are drained, {} opens one again",
                        cluster.command("broker undrain BROKER")
                    );
                    failure.hint(format!("{update} changes the permission")).hint(drained).into()
                }
                Err(Error::NoRoute { .. }) => cluster.no_topic(topic).await.into(),
                Err(error) => error.into(),
            };
        }
        error
    }
}

/// Builds the template with the parts that all messages share.
fn template(args: &SendMessages, bodies_have_keys: bool) -> Result<Message> {
    let mut message = Message::new(&args.topic, "");
    if let Some(tag) = &args.tag {
        message = message.tag(tag);
    }
    for key in &args.keys {
        message = key.split(' ').fold(message, Message::key);
    }
    for property in &args.properties {
        let Some((name, value)) = property.split_once('=').filter(|(name, _)| !name.is_empty()) else {
            return Err(Failure::usage(format!("the property `{property}` is not NAME=VALUE")).into());
        };
        message = message.property(name, value);
    }
    if let Some(priority) = args.priority {
        message = message.priority(priority);
    }
    if args.ordered && args.keys.is_empty() && !bodies_have_keys {
        return Err(Failure::usage("`--ordered` needs a key to order by")
            .hint("add `--key KEY` or `--split :`")
            .into());
    }
    Ok(message)
}

fn shortfall(durability: Durability) -> &'static str {
    match durability {
        Durability::NotFlushed => NOT_FLUSHED,
        Durability::NotReplicated => NOT_REPLICATED,
        Durability::NoReplica => "stored, no replica there",
    }
}
