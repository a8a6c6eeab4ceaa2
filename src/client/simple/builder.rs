//! The options of a simple consumer, and its start.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::{Notify, oneshot};

use super::member::Member;
use super::sources::Sources;
use super::{Core, SimpleConsumer};
use crate::client::consumer::check_subscribed;
use crate::client::rules::ranges::in_range;
use crate::client::{Client, ConsumeFrom, Error};
use crate::env::spawn;
use crate::proto::filter::{ExpressionType, SubscriptionData};
use crate::proto::message::names::validate_group;

/// The longest invisible time that brokers accept.
pub(super) const INVISIBLE_MAX: Duration = Duration::from_secs(12 * 3_600);

pub(super) struct Settings {
    pub consume_from: ConsumeFrom,
    pub invisible: Duration,
    pub batch_size: usize,
    pub is_fifo: bool,
}

/// Configures and starts a [`SimpleConsumer`].
#[must_use = "call `start` to start the consumer"]
pub struct SimpleConsumerBuilder {
    client: Client,
    group: String,
    subscriptions: Vec<(String, ExpressionType, String)>,
    settings: Settings,
}

impl fmt::Debug for SimpleConsumerBuilder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SimpleConsumerBuilder").field("group", &self.group).finish_non_exhaustive()
    }
}

impl Client {
    /// Returns a builder for a consumer of `group` that acknowledges each message. Brokers need to be metaq or RocketMQ 5.
    pub fn simple_consumer(&self, group: impl Into<String>) -> SimpleConsumerBuilder {
        let invisible = Duration::from_secs(30);
        let settings = Settings { consume_from: ConsumeFrom::Last, invisible, batch_size: 16, is_fifo: false };
        SimpleConsumerBuilder { client: self.clone(), group: group.into(), subscriptions: Vec::new(), settings }
    }
}

impl SimpleConsumerBuilder {
    /// Subscribes to a topic with a tag expression: `a || b`, or `*` for all messages. A message that no connected
    /// member of the group wants is skipped for the whole group.
    pub fn subscribe(mut self, topic: impl Into<String>, tags: impl Into<String>) -> Self {
        self.subscriptions.push((topic.into(), ExpressionType::Tag, tags.into()));
        self
    }

    /// Subscribes to a topic with an SQL92 filter on message properties. The brokers must allow such filters.
    pub fn subscribe_sql(mut self, topic: impl Into<String>, expression: impl Into<String>) -> Self {
        self.subscriptions.push((topic.into(), ExpressionType::Sql92, expression.into()));
        self
    }

    /// Where a new group starts: [`ConsumeFrom::First`], or by default [`ConsumeFrom::Last`].
    pub fn consume_from(mut self, from: ConsumeFrom) -> Self {
        self.settings.consume_from = from;
        self
    }

    /// How long a received message stays invisible to the group: 1 ms to 12 hours, default 30 s.
    pub fn invisible_for(mut self, time: Duration) -> Self {
        self.settings.invisible = time;
        self
    }

    /// The most messages of one receive: 1 to 32, default 16.
    pub fn batch_size(mut self, messages: usize) -> Self {
        self.settings.batch_size = messages;
        self
    }

    /// Keeps each queue's order: the group gets no later message of a queue until those before it are acknowledged.
    /// Process the messages of a receive in their order. All members of a group have to agree on this option. In an orderly
    /// group it holds anyway, and a group that nobody has created becomes orderly in an ordered topic.
    pub fn fifo(mut self) -> Self {
        self.settings.is_fifo = true;
        self
    }

    /// Starts the consumer. A missing topic is no error: receives keep looking for its route.
    ///
    /// # Errors
    /// [`Error::Invalid`] for a bad option, or if this client already has a consumer of the group.
    /// [`Error::NoNameServer`]. [`Error::Refused`] for a missing right.
    pub async fn start(self) -> Result<SimpleConsumer, Error> {
        let subscriptions = self.checked()?;
        let SimpleConsumerBuilder { client: Client { shared: client }, group, settings, .. } = self;
        let mut sources = Sources::default();
        for topic in subscriptions.keys() {
            match client.fresh_route(topic).await {
                Ok(_) => {}
                Err(Error::NoRoute { topic }) => sources.missing = Some(topic),
                Err(error) => return Err(error),
            }
        }
        let core = Arc::new(Core {
            started_at: client.env.clock.now(),
            client,
            group,
            settings,
            subscriptions,
            sources: Mutex::new(sources),
            outage: Mutex::default(),
            changed: Notify::new(),
            has_ended: AtomicBool::new(false),
        });
        let membership = core.client.join_consumers(&core.group, Arc::new(Member(Arc::downgrade(&core)))).await?;
        let (alive, dropped) = oneshot::channel();
        let consumer = SimpleConsumer { core: Arc::clone(&core), membership, _alive: alive };
        spawn(async move {
            let _ = dropped.await;
            core.client.leave_consumers(&core.group, membership).await;
        });
        let denial = consumer.core.client.heartbeat_all().await;
        denial.map_or(Ok(consumer), Err)
    }

    /// Checks the options, and compiles the subscriptions.
    fn checked(&self) -> Result<BTreeMap<String, SubscriptionData>, Error> {
        validate_group(&self.group).map_err(|error| Error::Invalid(error.to_string()))?;
        in_range("batch_size", self.settings.batch_size, 1..=32)?;
        in_range("invisible_for", self.settings.invisible, Duration::from_millis(1)..=INVISIBLE_MAX)?;
        if matches!(self.settings.consume_from, ConsumeFrom::Time(_)) {
            let what = "a simple consumer cannot start at a time; reset its group's offsets to that time instead";
            return Err(Error::Invalid(what.into()));
        }
        if self.subscriptions.is_empty() {
            return Err(Error::Invalid("a consumer must subscribe to at least one topic".into()));
        }
        let version = self.client.env().clock.now().0;
        let compile = |(topic, kind, expression): &(String, ExpressionType, String)| {
            check_subscribed(topic)?;
            let subscription = SubscriptionData::new(topic, kind.clone(), expression, version);
            Ok((topic.clone(), subscription.map_err(|error| Error::Invalid(error.to_string()))?))
        };
        self.subscriptions.iter().map(compile).collect()
    }
}
